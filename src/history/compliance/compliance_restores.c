/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of the restores and recoveries that may have discarded changes of a report's period. */
#include "history/compliance/compliance_impl.h"

#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "history/replay/entries/marker.h"
#include "state/level.h"

static void describe_restore(struct compliance *compliance, const struct entry_header *header)
{
    const struct actor *actor = &header->actor;
    const bool is_restore = text_is(actor->command, "reckon restore");
    struct doc time;

    if (!text_is(actor->user, MARKER_SERVER) || !text_is(actor->method, "server") ||
        (!is_restore && !text_is(actor->command, "reckon recover"))) {
        return;
    }
    time = compliance_time(&compliance->tree, header->time_ms);
    compliance_omit(compliance, "restore",
        tree_format(&compliance->tree, "the cluster was %s at %.*s, so any changes %s are missing",
            is_restore ? "restored from a backup" : "recovered from one server",
            TEXT_OF(doc_bytes(&time)),
            is_restore ? "between the backup and the restore" : "that only other servers had"));
}

static enum err on_incarnation_changed(void *data, const struct past_change *change)
{
    describe_restore(data, change->header);
    return ERR_OK;
}

static enum err on_next_entry(void *data, const struct archive_entry *entry)
{
    struct entry_header header;

    if (entry->operations == 0 || entry_header_decode(entry->entry.header, &header) != ERR_OK) {
        return ERR_OK;
    }
    describe_restore(data, &header);
    return ERR_CANCELED;
}

enum err compliance_check_restores(struct compliance *compliance)
{
    const struct object_key key = object_key_of(LEVEL_GROUP, "incarnations", "", "current");
    struct object_key_bytes encoded;
    enum err err;

    CHECK(object_key_encode(&key, &encoded) == ERR_OK);
    TRY(compliance_walk(compliance, &(struct past_scope){.key = object_key_bytes_of(&encoded)},
        on_incarnation_changed, compliance));
    /* If the period ends within the lost time, the restore is the next change after it. */
    err =
        past_log_read(compliance->query->log, compliance->to.index + 1, on_next_entry, compliance);
    return err == ERR_CANCELED ? ERR_OK : err;
}
