/* SPDX-License-Identifier: Apache-2.0 */
#include "server/rotation/rotation_view.h"

#include "base/auto.h"
#include "server/ca_rotation.h"
#include "state/command.h"
#include "state/state.h"
#include "support/posix_world.h"
#include "unit/unit.h"

static struct posix_world world;
static struct authority authority;
static struct arena arena;
static struct ca_rotation rotation;
static struct view *view;
static uint64_t revision;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    posix_world_init(&world);
    arena_init(&arena, 1 << 20);
    authority_init(&authority, (uint8_t[16]){1});
    assert_int_equal(authority_make(world.env, &authority, NULL), ERR_OK);
    assert_int_equal(ca_rotation_begin(world.env, &authority, &arena, &rotation, NULL), ERR_OK);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    view_release(&view);
    authority_deinit(&authority);
    arena_deinit(&arena);
    posix_world_deinit(&world);
    return 0;
}

/* Make `view` a state that has only the rotation object. */
static void store(enum ca_rotation_phase phase)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1 << 20};
    AUTO(buffer_deinit) struct buffer command = {.size_max = 1 << 20};
    AUTO(state_destroy) struct state *state = state_create();
    AUTO(change_list_deinit) struct change_list changes = {0};
    struct operation operation = {
        .kind = OPERATION_PUT, .key = ca_rotation_key(), .uid = (uint8_t[OBJECT_UID_SIZE]){1}};

    rotation.phase = phase;
    assert_int_equal(ca_rotation_encode(0, &rotation, &body), ERR_OK);
    operation.payload = buffer_bytes(&body);
    assert_int_equal(command_encode(&operation, 1, &command), ERR_OK);
    assert_int_equal(state_apply(state,
                         &(struct state_entry){.index = 1,
                             .first_revision = ++revision,
                             .operations = 1,
                             .body = buffer_bytes(&command)},
                         &changes, &(uint32_t){0}),
        ERR_OK);
    view_release(&view);
    view = state_view(state);
}

static void follow(void)
{
    bool is_changed;

    assert_int_equal(ca_rotation_apply(&authority, &rotation, &is_changed, NULL), ERR_OK);
}

TEST_WITH(the_bundle_follows_the_object_before_the_files_do, setup, teardown)
{
    AUTO(published_bundle_deinit) struct published_bundle bundle = {0};
    const struct bytes first = rotation.previous;

    store(CA_ROTATION_SIGNING);
    published_bundle_update(&bundle, view, &authority);
    assert_true(ca_rotation_is_in(first, buffer_bytes(&bundle.pem)));
    assert_true(ca_rotation_is_in(rotation.certificate, buffer_bytes(&bundle.pem)));
    follow();
    store(CA_ROTATION_ALONE);
    published_bundle_update(&bundle, view, &authority);
    assert_true(ca_rotation_is_in(buffer_bytes(&bundle.pem), rotation.certificate));
}

TEST_WITH(a_server_that_missed_the_last_step_drops_the_retired_ca, setup, teardown)
{
    AUTO(authority_deinit) struct authority other = {0};
    const struct bytes first = rotation.previous;
    bool is_changed;

    rotation.phase = CA_ROTATION_SIGNING;
    follow();
    rotation.phase = CA_ROTATION_ALONE;
    assert_int_equal(authority_copy(&authority, &other), ERR_OK);
    assert_int_equal(ca_rotation_apply(&other, &rotation, &is_changed, NULL), ERR_OK);
    assert_int_equal(ca_rotation_begin(world.env, &other, &arena, &rotation, NULL), ERR_OK);
    follow();
    assert_false(ca_rotation_is_in(first, buffer_bytes(&authority.certificate)));
}

TEST_WITH(the_object_of_another_ca_is_ignored, setup, teardown)
{
    AUTO(published_bundle_deinit) struct published_bundle bundle = {0};
    AUTO(authority_deinit) struct authority other = {0};
    AUTO(authority_deinit) struct authority issuer = {0};

    assert_int_equal(
        ca_rotation_cross_sign(world.env, &authority, &arena, &rotation, NULL), ERR_OK);
    store(CA_ROTATION_ALONE);
    authority_init(&other, authority.cluster_id);
    assert_int_equal(authority_make(world.env, &other, NULL), ERR_OK);
    published_bundle_update(&bundle, view, &other);
    assert_true(bytes_are_equal(buffer_bytes(&bundle.pem), buffer_bytes(&other.certificate)));
    assert_int_equal(rotation_view_issuer(view, &other, 0, &issuer), ERR_OK);
    assert_int_equal(issuer.chain.size, 0);
}

TEST_WITH(without_a_cross_certificate_the_old_ca_signs_until_it_expires, setup, teardown)
{
    AUTO(authority_deinit) struct authority issuer = {0};
    uint64_t cutover_ms;

    store(CA_ROTATION_SIGNING);
    follow();
    cutover_ms = rotation_view_cutover_ms(&authority);
    assert_int_equal(rotation_view_issuer(view, &authority, cutover_ms - 1, &issuer), ERR_OK);
    assert_true(ca_rotation_is_in(authority_signing(&issuer), rotation.previous));
    assert_int_equal(rotation_view_issuer(view, &authority, cutover_ms, &issuer), ERR_OK);
    assert_true(ca_rotation_is_in(authority_signing(&issuer), rotation.certificate));
}
