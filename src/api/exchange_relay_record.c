/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Relayed requests that stand in the log.
 */
#include <inttypes.h>

#include "api/audit/audit.h"
#include "api/audit/exchange_audit.h"
#include "api/exchange_relay.h"
#include "api/exchange_write_impl.h"
#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/pack.h"
#include "base/text.h"
#include "base/try.h"
#include "history/audit/session_arguments.h"
#include "state/level.h"

static void on_recorded(struct exchange *exchange)
{
    if (exchange->write.result == ERR_OK) {
        exchange->relay.is_recorded = true;
        exchange->relay.began_ms = env_now_ms(exchange->shared->env);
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

/* The command has its salt already. */
static enum err encrypt_arguments(struct exchange *exchange, struct doc *options)
{
    const struct view *view = exchange->shared->window.view;
    const struct seal_key *key = NULL;

    if (view_level(view) >= LEVEL_0_12) {
        TRY(seal_keys_current(&exchange->shared->seal_keys, view, &key));
    }
    return key != NULL
               ? session_arguments_close(key, exchange->command.base, &exchange->arena, options)
               : ERR_OK;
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
    if (err == ERR_OK) {
        err = encrypt_arguments(exchange, tree_member(&access, "options"));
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

void exchange_relay_record_end(struct exchange *exchange)
{
    AUTO(buffer_deinit) struct buffer packed = {.size_max = ADMISSION_ANNOTATIONS_MAX};
    const struct route *route = &exchange->route;
    struct exchange_shared *shared = exchange->shared;
    struct audit_observation event;
    struct doc annotations = doc_object();
    struct tree tree = {.arena = &exchange->arena};

    if (shared->audit == NULL) {
        return;
    }
    exchange->relay.is_recorded = false;
    event = (struct audit_observation){.actor = &exchange->actor,
        .code = exchange->reply.code != 0 ? exchange->reply.code : 504,
        .verb = bytes_of_string("create"),
        .resource = bytes_of_string(route->kind->plural),
        .subresource = bytes_of_string(route->subresource->name),
        .namespace = route->namespace,
        .name = route->name,
        .path = exchange_audit_proxy_path(exchange)};
    if (text_is(exchange->actor.method, "impersonation")) {
        event.credential = exchange->credential;
    }
    tree_set(&tree, &annotations, "reckon.dev/session-start",
        tree_format(&tree, "%" PRIu64, exchange->write.index));
    tree_set(&tree, &annotations, "reckon.dev/session-seconds",
        tree_format(
            &tree, "%" PRIu64, (env_now_ms(shared->env) - exchange->relay.began_ms) / 1000));
    if (tree.err == ERR_OK && doc_msgpack_encode(&annotations, DOC_WALK_AS_IS, &packed) == ERR_OK) {
        event.annotations = buffer_bytes(&packed);
    }
    audit_record(shared->audit, AUDIT_NOTABLE, AUDIT_SINGLE, &event);
}
