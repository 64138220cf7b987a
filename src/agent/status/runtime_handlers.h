/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A Node's status.runtimeHandlers.
 *
 * Owner    the tree's arena and the flags.
 * Thread   any: a pure function.
 */
#ifndef AGENT_STATUS_RUNTIME_HANDLERS_H
#define AGENT_STATUS_RUNTIME_HANDLERS_H

#include "agent/config/kubelet_flags.h"

/* The default handler, whose name is empty, the built-in one, and those of --runtime-handler. The
 * features of the latter are unknown and left out. The host has an OCI runtime; `flags` may be
 * NULL. */
struct doc runtime_handlers_of(
    struct tree *tree, const struct host_facts *host, const struct kubelet_flags *flags);

#endif
