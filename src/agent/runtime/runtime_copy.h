/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies of what an agent asks of a runtime, for work that outlives the call.
 *
 * Owner    the arena: every text and list of a copy lies in it.
 * Thread   any: pure functions.
 * Limit    the arena's bound; lists of at most RUNTIME_COPY_COUNT_MAX elements.
 */
#ifndef AGENT_RUNTIME_RUNTIME_COPY_H
#define AGENT_RUNTIME_RUNTIME_COPY_H

#include "agent/runtime/runtime.h"
#include "base/arena.h"

#define RUNTIME_COPY_COUNT_MAX 65536

/* All of these: ERR_TOO_BIG, ERR_NO_MEMORY; the copy is not to be used then. */
MUST_USE enum err runtime_copy_image_request(struct arena *arena,
    const struct runtime_image_request *request, struct runtime_image_request *out_copy);
MUST_USE enum err runtime_copy_sandbox(
    struct arena *arena, const struct runtime_sandbox *sandbox, struct runtime_sandbox *out_copy);
MUST_USE enum err runtime_copy_container(struct arena *arena,
    const struct runtime_container *container, struct runtime_container *out_copy);
MUST_USE enum err runtime_copy_resize(
    struct arena *arena, const struct runtime_resize *resize, struct runtime_resize *out_copy);
MUST_USE enum err runtime_copy_exec(
    struct arena *arena, const struct runtime_exec *exec, struct runtime_exec *out_copy);

/* A NULL-ended list of texts; NULL stays NULL. */
MUST_USE enum err runtime_copy_texts(
    struct arena *arena, const char *const *texts, const char *const **out_copy);

#endif
