/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The manifest of a control-plane component as kubeadm writes it: its flags and host paths.
 *
 * Owner    the caller's storage; all texts belong to the arena.
 * Thread   any: pure functions.
 */
#ifndef TAKEOVER_STATIC_POD_H
#define TAKEOVER_STATIC_POD_H

#include "base/error.h"
#include "schema/tree.h"

enum component {
    COMPONENT_ETCD,
    COMPONENT_APISERVER,
    COMPONENT_MANAGER,
    COMPONENT_SCHEDULER,
    COMPONENTS
};

extern const char *const static_pod_names[COMPONENTS];

struct static_pod {
    struct tree tree;
    struct doc doc;
    /* Maps flag names, without dashes, to NUL-terminated values. Commas join repeated flags. */
    struct doc flags;
};

/* Parse a manifest. ERR_INVALID unless it is a pod that runs one program with --name=value flags;
 * also returns the errors of doc_yaml_decode(). */
MUST_USE enum err static_pod_parse(
    struct bytes text, struct arena *arena, struct static_pod *out_pod, struct error *error);

const char *static_pod_flag(const struct static_pod *pod, const char *name, const char *fallback);

/* Where the file that a flag names is on the host; "" if the flag is absent or no volume has it. */
const char *static_pod_path(const struct static_pod *pod, const char *name);

/* The same for a path in the container. */
const char *static_pod_host_path(const struct static_pod *pod, const char *path);

/* Set a flag in the manifest `pod->doc`. An allocation failure is recorded in pod->tree.err. */
void static_pod_set(struct static_pod *pod, const char *name, const char *value);

#endif
