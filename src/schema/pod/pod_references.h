/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The API objects that a pod's containers and volumes refer to. The callers choose which of them to
 * visit. The documents need not be valid.
 *
 * Owner    a reference points into the document, and lives until the callback returns.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_POD_POD_REFERENCES_H
#define SCHEMA_POD_POD_REFERENCES_H

#include "base/doc.h"

enum pod_use {
    POD_USE_VARIABLE, /* This and the next three are of a ConfigMap or Secret. */
    POD_USE_ENV_FROM,
    POD_USE_VOLUME,
    POD_USE_PROJECTION,
    POD_USE_OTHER /* Such as a claim, a token or a driver's Secret. Only `resource` is set. */
};

struct pod_reference {
    enum pod_use use;
    const char *resource; /* Such as "secrets". */
    bool is_secret, is_optional;
    struct bytes name;
    struct bytes variable, key; /* Of POD_USE_VARIABLE. */
    const struct doc *items;    /* The keys that a volume or projection selects; may be NULL. */
    const struct doc *mount;    /* Set only by pod_references_of_mounts(). */
};

typedef void (*pod_reference_fn)(void *data, const struct pod_reference *reference);

/* Visit the references of `env`, and then those of `envFrom`. */
void pod_references_of_env(const struct doc *container, pod_reference_fn on_found, void *data);

/* Visit the references of all volumes, mounted or not. */
void pod_references_of_volumes(const struct doc *spec, pod_reference_fn on_found, void *data);

/* Visit the references of the volumes that the container mounts, once for each mount. */
void pod_references_of_mounts(
    const struct doc *spec, const struct doc *container, pod_reference_fn on_found, void *data);

#endif
