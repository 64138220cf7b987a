/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/cluster/kube_sim.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/text.h"
#include "sim/cluster/incident_sim.h"

enum { USER_MS = 1500, SETTLE_MS = 5000, NODE_MS = 400 };

/* The link between any two machines while faults are injected. */
static const struct env_sim_link bad_link = {
    .latency_min_us = 50, .latency_max_us = 30000, .breaks_per_million = 2000};
static const struct env_sim_link good_link = {.latency_min_us = 50, .latency_max_us = 500};

uint64_t realm_now_ms(const struct realm *realm)
{
    return env_sim_now_ns(realm->plane->sim) / ENV_SIM_MS;
}

uint64_t realm_chance(struct realm *realm, uint64_t bound)
{
    return env_sim_random(realm->plane->sim, bound);
}

static void note_deleted_node(struct realm *realm, const struct change *change)
{
    struct object_key key;

    if (change->after != NULL || object_key_decode(change_key(change), &key) != ERR_OK ||
        !text_is(key.resource, "nodes")) {
        return;
    }
    for (uint32_t i = 0; i < realm->options.nodes_count; i++) {
        realm->nodes[i].is_deleted |= text_is(key.name, realm->nodes[i].name);
    }
}

static void check(void *data, const struct view *view, const struct change_list *changes)
{
    struct realm *realm = data;

    realm->last_entry_ms = realm->plane == NULL ? 0 : realm_now_ms(realm);
    if (realm->plane != NULL && realm->incidents == NULL) {
        realm_check(realm, view, changes);
        for (uint32_t i = 0; i < changes->count; i++) {
            note_deleted_node(realm, &changes->items[i]);
        }
    }
}

static void act(void *data, bool is_calm)
{
    struct realm *realm = data;
    uint64_t now_ms = realm_now_ms(realm);

    if (realm->back.kills_ms != 0 && now_ms >= realm->back.kills_ms) {
        realm->back.kills_ms = 0;
        realm->kills += realm->back.is_asked && sim_plane_kill_leader(realm->plane);
    }
    if (now_ms >= realm->next_user_ms && realm->rollback == NULL) {
        realm->next_user_ms = now_ms + (is_calm ? SETTLE_MS : 1 + realm_chance(realm, USER_MS));
        if (is_calm) {
            realm_user_settle(realm);
        } else {
            realm_user_act(realm);
        }
    }
    if (now_ms >= realm->next_node_ms) {
        realm->next_node_ms = now_ms + 1 + realm_chance(realm, NODE_MS);
        for (uint32_t i = 0; i < realm->options.nodes_count; i++) {
            if (realm->incidents != NULL) {
                realm_incidents_act(&realm->nodes[i]);
            } else {
                realm_node_act(&realm->nodes[i]);
            }
        }
    }
}

void realm_run(struct realm *realm, uint64_t ms, bool is_calm)
{
    realm->is_calm = is_calm;
    env_sim_set_link(realm->plane->sim, NULL, NULL, is_calm ? &good_link : &bad_link);
    sim_plane_run(realm->plane, ms, is_calm);
}

static void connect_user(struct realm *realm)
{
    struct api_client_options options = {.agent = "user",
        .addresses = sim_plane_addresses,
        .addresses_count = realm->options.servers_count};

    realm->desk = env_sim_host_create(realm->plane->sim, "desk");
    options.env = env_sim_host_env(realm->desk);
    CHECK(api_client_create(&options, &realm->user) == ERR_OK);
}

struct realm *realm_create(const struct realm_options *options)
{
    static const struct sim_plane_guest guest = {.check = check, .act = act};
    struct realm *realm = calloc(1, sizeof *realm);
    struct sim_plane_options plane = {.seed = options->seed,
        .is_verbose = options->is_verbose,
        .servers_count = options->servers_count,
        .journal_size = options->journal_size,
        .guest = &guest,
        .guest_data = realm};

    CHECK(realm != NULL);
    CHECK(options->nodes_count <= REALM_NODES_MAX);
    realm->options = *options;
    realm->plane = sim_plane_create(&plane);
    connect_user(realm);
    for (uint32_t i = 0; i < options->nodes_count; i++) {
        realm_node_create(realm, i);
    }
    return realm;
}

void realm_destroy(struct realm **pointer)
{
    struct realm *realm = *pointer;

    *pointer = NULL;
    if (realm == NULL) {
        return;
    }
    for (uint32_t i = 0; i < realm->options.nodes_count; i++) {
        realm_node_destroy(&realm->nodes[i]);
    }
    api_client_destroy(&realm->user);
    realm_back_end(realm);
    sim_plane_destroy(&realm->plane);
    free(realm);
}
