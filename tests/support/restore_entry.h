/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The log entry that marks a test's cluster as restored.
 */
#ifndef SUPPORT_RESTORE_ENTRY_H
#define SUPPORT_RESTORE_ENTRY_H

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "state/command.h"
#include "state/incarnation_key.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

/* Returns the content of `out`. */
static inline struct bytes restore_entry(uint64_t wall_ms, struct buffer *out)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1}, salt[16];
    AUTO(buffer_deinit) struct buffer record = {.size_max = 256};
    struct operation put = {.kind = OPERATION_PUT, .key = incarnation_key(), .uid = uid};

    assert_int_equal(doc_msgpack_encode(yaml_doc("{spec: {number: %lld}}", (long long)wall_ms),
                         DOC_WALK_CANONICAL, &record),
        ERR_OK);
    put.payload = buffer_bytes(&record);
    assert_int_equal(buffer_append(out, salt, sizeof salt), ERR_OK);
    assert_int_equal(command_encode(&put, 1, out), ERR_OK);
    return buffer_bytes(out);
}

#endif
