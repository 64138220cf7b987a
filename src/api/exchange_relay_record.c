/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Relayed requests that stand in the log.
 */
#include "api/exchange_relay.h"

#include "api/exchange_write_impl.h"
#include "base/doc_msgpack.h"
#include "base/pack.h"

static void on_recorded(struct exchange *exchange)
{
    if (exchange->write.result == ERR_OK) {
        exchange_relay_begin(exchange, &exchange->relay.peer, exchange->relay.target);
    } else {
        exchange_fail_err(exchange, exchange->write.result);
    }
}

static enum err add_user(struct exchange *exchange, struct doc *access)
{
    struct doc user;
    enum err err = doc_msgpack_decode(exchange->actor.details, &exchange->arena, &user, NULL);

    return err == ERR_OK ? doc_object_set(access, &exchange->arena, bytes_of_string("user"), user)
                         : err;
}

static enum err encode_access(struct exchange *exchange, const struct doc *options)
{
    const struct route *route = &exchange->route;
    const struct {
        const char *key;
        struct doc value;
    } members[] = {{"subresource", doc_text(route->subresource->name)},
        {"group", doc_text(route->kind->group)}, {"resource", doc_text(route->kind->plural)},
        {"namespace", doc_string(route->namespace)}, {"name", doc_string(route->name)},
        {"options", *options}};
    struct doc access = doc_object();
    struct pack_writer writer;
    enum err err = exchange_begin_command(exchange);

    for (size_t i = 0; i < sizeof members / sizeof members[0] && err == ERR_OK; i++) {
        err = doc_object_set(
            &access, &exchange->arena, bytes_of_string(members[i].key), members[i].value);
    }
    if (err == ERR_OK && exchange->actor.details.size > 0) {
        err = add_user(exchange, &access);
    }
    if (err != ERR_OK) {
        return err;
    }
    pack_writer_init(&writer, &exchange->command);
    pack_write_array(&writer, 0); /* Operations. */
    err = pack_writer_result(&writer);
    return err == ERR_OK ? doc_msgpack_encode(&access, DOC_WALK_AS_IS, &exchange->command) : err;
}

void exchange_relay_recorded(struct exchange *exchange, const struct exchange_peer *peer,
    struct bytes target, const struct doc *options)
{
    uint8_t *copy = arena_copy(&exchange->arena, target);
    enum err err = copy == NULL ? ERR_NO_MEMORY : encode_access(exchange, options);

    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    exchange->relay.peer = *peer;
    exchange->relay.target = bytes_of(copy, target.size);
    exchange_write_access(exchange, on_recorded);
}
