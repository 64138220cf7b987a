/* SPDX-License-Identifier: Apache-2.0 */
/* Determines the field manager of a request and updates managedFields. */
#include "api/exchange_write_impl.h"

#include "api/errors/exchange_errors.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "schema/managed_fields.h"
#include "state/object_doc.h"

enum { MANAGER_MAX = 128 };

/* The fieldManager parameter, or else the program name from the User-Agent. */
static struct bytes manager_of(const struct exchange *exchange)
{
    struct bytes name = url_parameter(&exchange->url, "fieldManager");
    struct bytes agent = exchange->actor.agent;

    if (name.size > 0) {
        return name;
    }
    (void)text_next(&agent, '/', &name);
    name.size = name.size < MANAGER_MAX ? name.size : MANAGER_MAX;
    return name.size > 0 ? name : bytes_of_string("unknown");
}

struct managed_fields_writer exchange_writer(struct exchange *exchange)
{
    char now[TIMESTAMP_SIZE + 1];
    struct managed_fields_writer writer = {.manager = manager_of(exchange),
        .version = object_doc_version(exchange->route.kind, &exchange->arena)};

    if (exchange->route.subresource != NULL) {
        writer.subresource = bytes_of_string(exchange->route.subresource->name);
    }
    if (!exchange_is_part(exchange, "scale")) {
        timestamp_write(exchange_write_time_ms(exchange), now);
        writer.now = text_format(&exchange->arena, "%s", now);
    }
    return writer;
}

bool exchange_check_manager(struct exchange *exchange)
{
    struct bytes name = url_parameter(&exchange->url, "fieldManager");

    if (name.size > MANAGER_MAX) {
        exchange_fail_option(exchange, "fieldManager", "FieldValueTooLong",
            bytes_of_string("Too long: may not be more than 128 bytes"));
        return false;
    }
    for (size_t i = 0; i < name.size; i++) {
        if (name.base[i] < ' ' || name.base[i] == 0x7f) {
            exchange_fail_option(exchange, "fieldManager", "FieldValueInvalid",
                bytes_of_string("Invalid value: should only contain printable characters"));
            return false;
        }
    }
    return true;
}

bool exchange_read_author(struct exchange *exchange, struct field_manager *out_field_manager)
{
    *out_field_manager =
        (struct field_manager){.writer = exchange_writer(exchange), .asked = exchange->asked};
    if (exchange->is_applied) {
        out_field_manager->managers = exchange->managers;
        return true;
    }
    return exchange_check_manager(exchange);
}

bool exchange_track_fields(struct exchange *exchange, const struct doc *old)
{
    struct field_manager field_manager;
    struct tree tree = {.arena = &exchange->arena};
    enum err err;

    if (!exchange_read_author(exchange, &field_manager)) {
        return false;
    }
    err = field_manager_update(&tree, exchange->route.kind, &field_manager, old, &exchange->doc);
    return exchange_check(exchange, err);
}
