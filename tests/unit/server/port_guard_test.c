/* SPDX-License-Identifier: Apache-2.0 */
#include "server/port_guard.h"

#include "base/auto.h"
#include "log/entry.h"
#include "state/command.h"
#include "support/packed.h"
#include "support/posix_world.h"
#include "unit/unit.h"

/* Make or delete an object in the entry `index`. */
static void apply(struct state_machine *machine, uint64_t index, enum operation_kind kind)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    struct operation operation = {.kind = kind,
        .key = object_key_of("reckon.dev", "revocations", "", "0a1b"),
        .uid = kind == OPERATION_PUT ? (const uint8_t *)"0123456789abcdef" : NULL,
        .payload = bytes_of("\x80", kind == OPERATION_PUT ? 1 : 0)};
    struct machine_entry entry = {
        .kind = COMMAND_OBJECTS, .operations = 1, .index = index, .revision = index};

    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    entry.body = buffer_bytes(&body);
    assert_int_equal(
        state_machine_of(machine)->ops->apply(state_machine_of(machine), &entry), ERR_OK);
}

TEST(the_state_decides_which_certificates_are_accepted)
{
    const struct pki_identity lost = {.role = PKI_ROLE_ADMIN, .serial = "0a1b"};
    const struct pki_identity other = {.role = PKI_ROLE_ADMIN, .serial = "0a1c"};
    struct peers_options options = {.id = 1, .address = "192.0.2.1:1"};
    struct state_machine *machine = NULL;
    struct port_guard guard = {0};
    struct peers *peers = NULL;
    struct posix_world world;
    struct error error = {0};

    port_guard_deinit(&guard);
    posix_world_init(&world);
    assert_int_equal(state_machine_create(NULL, &machine), ERR_OK);
    assert_int_equal(peers_create(world.env, &options, &peers), ERR_OK);
    port_guard_init(&guard, machine, peers);
    assert_false(peers_is_revoked(peers, &lost, &error));
    apply(machine, 1, OPERATION_PUT);
    assert_true(peers_is_revoked(peers, &lost, &error));
    assert_int_equal(error.code, ERR_UNAUTHORIZED);
    assert_false(peers_is_revoked(peers, &other, &error));
    assert_false(peers_is_revoked(peers, NULL, &error));
    apply(machine, 2, OPERATION_DELETE);
    assert_false(peers_is_revoked(peers, &lost, &error));
    port_guard_deinit(&guard);
    peers_destroy(&peers);
    state_machine_destroy(&machine);
    posix_world_deinit(&world);
}

/* A server without a leader accepts servers that it does not know, which may have joined since. */
TEST(a_removed_server_is_not_accepted_as_a_guest)
{
    AUTO(buffer_deinit) struct buffer record = {.size_max = 4096};
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of("reckon.dev", "servers", "", "2"),
        .uid = (const uint8_t *)"0123456789abcdef",
        .payload = packed(&record, "{'removed': true}")};
    struct machine_entry entry = {
        .kind = COMMAND_OBJECTS, .operations = 1, .index = 1, .revision = 1};
    struct peers_options options = {.id = 1, .address = "192.0.2.1:1"};
    struct state_machine *machine = NULL;
    struct port_guard guard = {0};
    struct peers *peers = NULL;
    struct posix_world world;

    posix_world_init(&world);
    assert_int_equal(state_machine_create(NULL, &machine), ERR_OK);
    assert_int_equal(peers_create(world.env, &options, &peers), ERR_OK);
    port_guard_init(&guard, machine, peers);
    peers_set_open(peers, true);
    assert_true(peers_is_welcome(peers, 2));
    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    entry.body = buffer_bytes(&body);
    assert_int_equal(
        state_machine_of(machine)->ops->apply(state_machine_of(machine), &entry), ERR_OK);
    assert_false(peers_is_welcome(peers, 2));
    assert_true(peers_is_welcome(peers, 3));
    port_guard_deinit(&guard);
    peers_destroy(&peers);
    state_machine_destroy(&machine);
    posix_world_deinit(&world);
}
