/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the pods and nodes that may still depend on a former CA.
 *
 * Thread   that of the console; blocks.
 */
#ifndef CLI_IDENTITY_CA_DEPENDENTS_H
#define CLI_IDENTITY_CA_DEPENDENTS_H

#include "base/doc.h"
#include "cli/console.h"
#include "state/object_key.h"

/* `key` lasts until the callback returns. */
typedef void (*ca_dependent_fn)(void *data, const struct object_key *key);

/* Report each pod that mounts the cluster's CA bundle and has a container that has run since before
 * `ca`, a PEM certificate, was published. client-go reads the bundle only once. An adopted CA has
 * no predecessor, so nothing is reported for it. Fails like console_query_read(). */
MUST_USE enum err ca_dependents_find_pods(struct console *console, struct bytes ca,
    ca_dependent_fn on_pod, void *data, struct error *error);

/* Whether a Node is run by a kubelet, which does not follow a CA rotation by itself. */
bool ca_dependents_is_kubelet(const struct doc *node);

#endif
