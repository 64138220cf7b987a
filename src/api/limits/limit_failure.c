/* SPDX-License-Identifier: Apache-2.0 */
#include "api/limits/limit_failure.h"

#include "base/doc.h"
#include "base/memory_budget.h"
#include "base/text.h"
#include "state/object.h"

enum { RESPONSE_ROOM = 1 << 20, MIB_SHIFT = 20 };

static struct failure too_large(struct arena *arena, const struct error *detail)
{
    bool has_detail = detail != NULL && detail->code != ERR_OK;
    size_t memory_mib = arena->size_max >> MIB_SHIFT;
    struct failure failure;

    arena->size_max += RESPONSE_ROOM;
    failure = failure_of(arena, ERR_TOO_BIG);
    failure.message = text_format(arena,
        "%s (limits: %zu MiB of memory for the request, %u members in a map, %u items in a list%s)",
        has_detail ? detail->text : "the request is too large", memory_mib, DOC_MEMBERS_MAX,
        DOC_COUNT_MAX,
        has_detail ? ""
                   : ", 2 MiB for a stored object, 4 MiB for a log entry, 8 MiB for one request to "
                     "a webhook and 128 MiB for all");
    return failure;
}

struct failure limit_failure_of(struct arena *arena, enum err err, const struct error *detail)
{
    /* An arena that reached its limit often yields ERR_NO_MEMORY; report that as a size error. */
    if (err == ERR_TOO_BIG ||
        (err == ERR_NO_MEMORY && arena_refusal(arena, OBJECT_BODY_MAX) == ERR_TOO_BIG)) {
        return too_large(arena, detail);
    }
    if (err == ERR_TOO_DEEP) {
        return failure_bad(arena, "nested deeper than the limit of %d levels", DOC_DEPTH_MAX);
    }
    return failure_of(arena, err);
}

struct failure limit_failure_history(struct arena *arena, enum err err)
{
    const size_t query_mib = memory_budget_size() / 3 * 2 >> MIB_SHIFT;
    struct failure failure = failure_of(arena, err);

    if (err == ERR_TOO_MANY) {
        failure.message = text_format(arena,
            "too many history queries are running or waiting: the limit is 32 for one user and 512 "
            "for all, and one user gets at most %zu MiB of the server's memory budget",
            query_mib);
    } else if (err == ERR_TOO_BIG) {
        failure.message = text_format(arena,
            "the query is too large (limits: %zu MiB of memory, which is a third of the server's "
            "memory limit, and 64 MiB for the result): ask for fewer objects or a shorter range, "
            "or give the server more memory",
            query_mib);
    } else if (err == ERR_TIMEOUT) {
        failure.message = bytes_of_string(
            "the query did not finish in time (the limit is 5 minutes, or the shorter timeout "
            "parameter): ask for fewer objects or a shorter range");
    }
    return failure;
}
