/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/cluster/kube_sim.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "sim/cluster/incident_sim.h"
#include "sim/cluster/profile/profile_webhook.h"
#include "sim/cluster/profile/quota_oracle.h"
#include "state/level.h"

enum { USER_MS = 1500, SETTLE_MS = 5000, NODE_MS = 400 };

/* The link between any two machines while faults are injected. */
static const struct env_sim_link bad_link = {
    .latency_min_us = 50, .latency_max_us = 30000, .breaks_per_million = 2000};
static const struct env_sim_link good_link = {.latency_min_us = 50, .latency_max_us = 500};

uint64_t kube_sim_now_ms(const struct kube_sim *kube)
{
    return env_sim_now_ns(kube->plane->sim) / ENV_SIM_MS;
}

int64_t kube_sim_wall_s(const struct kube_sim *kube)
{
    return (int64_t)(env_wall_ms(env_sim_host_env(kube->desk)) / 1000);
}

uint64_t kube_sim_random(struct kube_sim *kube, uint64_t bound)
{
    return env_sim_random(kube->plane->sim, bound);
}

static void note_deleted_node(struct kube_sim *kube, const struct change *change)
{
    struct object_key key;

    if (change->after != NULL || object_key_decode(change_key(change), &key) != ERR_OK ||
        !text_is(key.resource, "nodes")) {
        return;
    }
    for (uint32_t i = 0; i < kube->options.nodes_count; i++) {
        kube->nodes[i].is_deleted |= text_is(key.name, kube->nodes[i].name);
    }
}

static void check_admission(
    struct kube_sim *kube, const struct view *view, const struct change_list *changes)
{
    AUTO(cluster_queries_deinit) struct cluster_queries look = {0};

    cluster_queries_init(&look, kube, view);
    quota_oracle_check_entry(&look, changes);
    if (kube->webhook != NULL) {
        profile_webhook_check(&look, changes);
    }
}

static void check(void *data, const struct view *view, const struct change_list *changes)
{
    struct kube_sim *kube = data;

    kube->last_entry_ms = kube->plane == NULL ? 0 : kube_sim_now_ms(kube);
    if (kube->plane != NULL) {
        check_admission(kube, view, changes);
    }
    if (kube->plane != NULL && kube->incidents == NULL) {
        kube_sim_check(kube, view, changes);
        for (uint32_t i = 0; i < changes->count; i++) {
            note_deleted_node(kube, &changes->items[i]);
        }
    }
}

/* Finish a rolling upgrade. A crash or a restore may undo that, so it is checked again and again.
 */
static void raise_level(struct kube_sim *kube)
{
    AUTO(view_release) struct view *view = sim_plane_view(kube->plane);

    if (view != NULL && view_level(view) < LEVEL_NEWEST) {
        sim_plane_raise_level(kube->plane, LEVEL_NEWEST);
    }
}

static void act(void *data, bool is_calm)
{
    struct kube_sim *kube = data;
    uint64_t now_ms = kube_sim_now_ms(kube);

    if (kube->back.kills_ms != 0 && now_ms >= kube->back.kills_ms) {
        kube->back.kills_ms = 0;
        kube->kills += kube->back.is_asked && sim_plane_kill_leader(kube->plane);
    }
    if (now_ms >= kube->next_user_ms && kube->rollback == NULL && !kube->are_users_paused) {
        kube->next_user_ms = now_ms + (is_calm ? SETTLE_MS : 1 + kube_sim_random(kube, USER_MS));
        if (is_calm) {
            simulated_user_settle(kube);
        } else {
            simulated_user_act(kube);
        }
    }
    if (now_ms >= kube->next_node_ms) {
        kube->next_node_ms = now_ms + 1 + kube_sim_random(kube, NODE_MS);
        if (kube->profile.upgrade_ms != 0 && now_ms >= kube->profile.upgrade_ms) {
            raise_level(kube);
        }
        for (uint32_t i = 0; i < kube->options.nodes_count; i++) {
            if (kube->incidents != NULL) {
                incident_sim_act(&kube->nodes[i]);
            } else {
                simulated_node_act(&kube->nodes[i]);
            }
        }
    }
}

static enum err call_webhooks(void *data, struct sim_server *server, struct front_webhook_job *job)
{
    struct kube_sim *kube = data;

    return kube->webhook == NULL ? ERR_UNAVAILABLE
                                 : profile_webhook_call(kube->webhook, server, job);
}

static void on_server_closing(void *data, struct sim_server *server)
{
    struct kube_sim *kube = data;

    if (kube->webhook != NULL) {
        profile_webhook_disconnect(kube->webhook, server);
    }
}

void kube_sim_run(struct kube_sim *kube, uint64_t ms, bool is_calm)
{
    kube->is_calm = is_calm;
    env_sim_set_link(kube->plane->sim, NULL, NULL, is_calm ? &good_link : &bad_link);
    sim_plane_run(kube->plane, ms, is_calm);
}

static void connect_user(struct kube_sim *kube)
{
    struct api_client_options options = {.agent = "user",
        .addresses = sim_plane_addresses,
        .addresses_count = kube->options.servers_count};

    kube->desk = env_sim_host_create(kube->plane->sim, "desk");
    options.env = env_sim_host_env(kube->desk);
    CHECK(api_client_create(&options, &kube->user) == ERR_OK);
}

struct kube_sim *kube_sim_create(const struct kube_sim_options *options)
{
    static const struct sim_plane_guest guest = {.check = check,
        .act = act,
        .call_webhooks = call_webhooks,
        .on_server_closing = on_server_closing};
    struct kube_sim *kube = calloc(1, sizeof *kube);
    struct sim_plane_options plane = {.seed = options->seed,
        .is_verbose = options->is_verbose,
        .servers_count = options->servers_count,
        .journal_size = options->journal_size,
        .guest = &guest,
        .guest_data = kube};

    CHECK(kube != NULL);
    CHECK(options->nodes_count <= KUBE_SIM_NODES_MAX);
    kube->options = *options;
    kube->profile = production_profile_draw(options->seed, options->profile_scope);
    plane.level = kube->profile.has_previous_level ? LEVEL_NEWEST - 1 : LEVEL_NEWEST;
    kube->plane = sim_plane_create(&plane);
    connect_user(kube);
    for (uint32_t i = 0; i < options->nodes_count; i++) {
        simulated_node_create(kube, i);
    }
    if (kube->profile.has[PROFILE_WEBHOOK]) {
        kube->webhook = profile_webhook_create(kube->plane->sim);
    }
    production_profile_install(kube);
    return kube;
}

void kube_sim_destroy(struct kube_sim **pointer)
{
    struct kube_sim *kube = *pointer;

    *pointer = NULL;
    if (kube == NULL) {
        return;
    }
    for (uint32_t i = 0; i < kube->options.nodes_count; i++) {
        simulated_node_destroy(&kube->nodes[i]);
    }
    api_client_destroy(&kube->user);
    rollback_client_end(kube);
    profile_webhook_destroy(&kube->webhook);
    sim_plane_destroy(&kube->plane);
    free(kube);
}
