/* SPDX-License-Identifier: Apache-2.0 */
#include "server/port_guard.h"

#include "api/identity/revocation.h"
#include "server/join_record.h"

static bool is_revoked(void *data, const struct pki_identity *identity)
{
    const struct port_guard *guard = data;
    struct object_key key = revocation_key(bytes_of_string(identity->serial));

    return state_get(state_machine_state(guard->machine), &key) != NULL;
}

static bool is_removed(void *data, uint64_t id)
{
    const struct port_guard *guard = data;
    char name[JOIN_RECORD_NAME_MAX];
    struct object_key key;
    const struct object *server;

    join_record_name_server(id, name);
    key = object_key_of(JOIN_RECORD_GROUP, JOIN_RECORD_SERVERS, "", name);
    server = state_get(state_machine_state(guard->machine), &key);
    return server != NULL && revocation_covers(server);
}

static void on_changed(void *data, const struct change_list *changes)
{
    struct port_guard *guard = data;

    if (changes != NULL && !revocation_is_among(changes)) {
        return;
    }
    peers_review(guard->peers);
    if (guard->desk != NULL) {
        desk_review(guard->desk);
    }
}

void port_guard_init(struct port_guard *guard, struct state_machine *machine, struct peers *peers)
{
    *guard = (struct port_guard){
        .machine = machine, .peers = peers, .listener = {.on_changed = on_changed, .data = guard}};
    state_machine_listen(machine, &guard->listener);
    peers_set_revoked(peers, is_revoked, guard);
    peers_set_removed(peers, is_removed, guard);
}

void port_guard_serve(struct port_guard *guard, struct desk *desk)
{
    guard->desk = desk;
}

void port_guard_deinit(struct port_guard *guard)
{
    state_machine_unlisten(&guard->listener);
}
