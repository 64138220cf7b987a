/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the records of an exported audit log, for history/mirror/late_authors.h to find. */
#include "server/mirror/mirror_host_impl.h"

#include "api/mirror/source_audit.h"
#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/try.h"
#include "history/mirror/late_authors.h"
#include "history/replay/authors/authorship.h"
#include "schema/history/history_field.h"
#include "server/mirror/mirror_manager.h"
#include "state/mirror.h"

/* A record this close to the start or the end of a period is stored in the adjacent one too,
 * because its change may be looked up there. */
enum { OVERLAP_MS = 10000, END_OVERLAP_MS = 2 * MIRROR_AUDIT_LATE_MS };

/* Whether an audit record is worth storing. What Kubernetes' own components create, and their
 * status writes, are not: managedFields identifies them, and they are not confused with edits. */
static bool is_useful(const struct doc *record)
{
    struct bytes user = tree_text(record, "user");
    struct object_key key;

    if (user.size == 0 || !mirror_audit_read_key(record, &key) || past_scope_is_periodic(&key)) {
        return false;
    }
    return (!text_is(tree_text(record, "change"), "create") &&
               !text_is(tree_text(record, "subresource"), "status")) ||
           mirror_audit_is_expected(record) ||
           !authorship_is_component(tree_text(record, "manager"));
}

/* Append `record` to the batch for `period`. `batches` maps each period's encoded object key to an
 * array of records. */
static void add_to_period(
    struct tree *tree, struct doc *batches, uint64_t period, const struct doc *record)
{
    struct object_key_bytes encoded;
    struct bytes key;

    late_authors_key(period, &encoded);
    key = object_key_bytes_of(&encoded);
    if (doc_get(batches, key) == NULL) {
        struct doc copy = tree_copy_text(tree, key);

        if (tree->err == ERR_OK) {
            tree_set_bytes(tree, batches, doc_bytes(&copy), doc_array());
        }
    }
    if (tree->err == ERR_OK) {
        tree_append(tree, tree_member_bytes(batches, key), *record);
    }
}

/* Queue the creation and immediate deletion of an object that holds the audit records. They then
 * exist only in the log, take no memory, and expire with it. */
static enum err queue_batch(
    struct mirror_host *host, const struct doc_member *batch, struct arena *arena)
{
    AUTO(buffer_deinit) struct buffer packed = {.size_max = OBJECT_BODY_MAX};
    struct mirror_change change = {.type = MIRROR_DELETE, .key = doc_key(batch), .uid = {1}};
    struct mirror_change *deletion, *put;
    struct doc body = doc_object();

    TRY(doc_object_set(&body, arena, bytes_of_string("items"), batch->value));
    TRY(doc_msgpack_encode(&body, DOC_WALK_CANONICAL, &packed));
    deletion = mirror_change_create(&change);
    change.type = MIRROR_PUT;
    change.body = buffer_bytes(&packed);
    put = mirror_change_create(&change);
    if (deletion == NULL || put == NULL) {
        mirror_change_destroy(&deletion);
        mirror_change_destroy(&put);
        return ERR_NO_MEMORY;
    }
    mirror_queue_add_first(&host->queue, deletion);
    mirror_queue_add_first(&host->queue, put);
    return ERR_OK;
}

enum err mirror_host_store_audit(
    struct mirror_host *host, const struct doc *records, struct arena *arena)
{
    uint64_t since_ms = mirror_time_ms(&host->status.fields, KEY_OF(MirrorStatus.since));
    uint64_t until_ms = mirror_time_ms(&host->status.fields, KEY_OF(MirrorStatus.auditLogUntil));
    uint64_t latest_ms =
        mirror_skew_latest(&host->skew, env_wall_ms(host->options.env)) + OVERLAP_MS;
    char until[TIMESTAMP_MS_SIZE + 1];
    struct doc batches = doc_object();
    struct tree tree = {.arena = arena};

    if (records == NULL || records->type != DOC_ARRAY) {
        return ERR_MALFORMED;
    }
    if (records->count > SOURCE_AUDIT_BATCH_MAX || host->queue.size > MIRROR_QUEUE_BUSY) {
        return records->count > SOURCE_AUDIT_BATCH_MAX ? ERR_TOO_BIG : ERR_TOO_MANY;
    }
    for (uint32_t i = 0; i < records->count; i++) {
        const struct doc *record = &records->elements[i];
        uint64_t time_ms = (uint64_t)tree_int(record, "time");

        if (time_ms < since_ms || time_ms > latest_ms || !is_useful(record)) {
            continue;
        }
        until_ms = time_ms > until_ms ? time_ms : until_ms;
        for (uint64_t period = (time_ms - OVERLAP_MS) / LATE_AUTHORS_PERIOD_MS;
             period <= (time_ms + END_OVERLAP_MS) / LATE_AUTHORS_PERIOD_MS; period++) {
            add_to_period(&tree, &batches, period, record);
        }
    }
    for (uint32_t i = 0; i < batches.count && tree.err == ERR_OK; i++) {
        tree.err = queue_batch(host, &batches.members[i], arena);
    }
    if (batches.count > 0) {
        timestamp_write_ms(until_ms, until);
        mirror_status_set(&host->status, KEY_OF(MirrorStatus.auditLogUntil), doc_text(until));
        mirror_host_wake(host);
    }
    return tree.err;
}
