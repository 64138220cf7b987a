/* SPDX-License-Identifier: Apache-2.0 */
#include "api/audit/audit_observation.h"

#include "base/pack.h"

/* A member of the record, which is omitted unless `is_present`. */
struct member {
    const char *key;
    bool is_present;
    enum { TEXT, NUMBER, PACKED } type;
    struct bytes bytes;
    uint32_t number;
};

static void write_member(struct pack_writer *writer, const struct member *member)
{
    pack_write_str(writer, bytes_of_string(member->key));
    if (member->type == TEXT) {
        pack_write_str(writer, member->bytes);
    } else if (member->type == NUMBER) {
        pack_write_uint(writer, member->number);
    } else {
        pack_write_raw(writer, member->bytes);
    }
}

enum err audit_observation_encode(
    const struct audit_observation *event, uint32_t count, struct buffer *out)
{
    const struct bytes details = event->actor->details;
    const struct member members[] = {
        {"subresource", true, TEXT, .bytes = event->subresource},
        {"group", true, TEXT, .bytes = event->group},
        {"resource", true, TEXT, .bytes = event->resource},
        {"namespace", true, TEXT, .bytes = event->namespace},
        {"name", true, TEXT, .bytes = event->name},
        {"verb", true, TEXT, .bytes = event->verb},
        {"count", true, NUMBER, .number = count},
        {"path", event->path.size > 0, TEXT, .bytes = event->path},
        {"refused", event->refused != 0, NUMBER, .number = event->refused},
        {"decision", event->refused != 0 && event->refused != 401, TEXT,
            .bytes = bytes_of_string(event->is_unauthorized ? "forbid" : "allow")},
        {"code", event->code != 0, NUMBER, .number = event->code},
        {"timeout", event->timeout_s != 0, NUMBER, .number = event->timeout_s},
        {"lost", event->is_lost, NUMBER, .number = count},
        {"credential", event->credential.size > 0, TEXT, .bytes = event->credential},
        {"annotations", event->annotations.size > 0, PACKED, .bytes = event->annotations},
        {"user", details.size > 0, PACKED, .bytes = details},
    };
    const size_t members_count = sizeof members / sizeof members[0];
    struct pack_writer writer;
    uint32_t present = 0;

    for (size_t i = 0; i < members_count; i++) {
        present += members[i].is_present;
    }
    pack_writer_init(&writer, out);
    pack_write_array(&writer, 0); /* An access record has no operations. */
    pack_write_map(&writer, present);
    for (size_t i = 0; i < members_count; i++) {
        if (members[i].is_present) {
            write_member(&writer, &members[i]);
        }
    }
    return pack_writer_result(&writer);
}
