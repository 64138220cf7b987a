/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node/node_removal.h"

#include "agent/dns/dns_holder_linux.h"
#include "agent/dns/dns_link_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/network/bridge_linux.h"
#include "agent/pod/orphans.h"
#include "agent/runtime/cgroup_linux.h"
#include "agent/runtime/log_link_linux.h"
#include "agent/runtime/runtime_oci.h"
#include "agent/volumes/volumes_host.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "base/try.h"
#include "cli/node/node_settings.h"

enum { POLL_MS = 50 };

struct removal {
    struct env *env;
    struct runtime *runtime;
    struct network *network;
    struct volumes *volumes;
    struct orphans *orphans;
    struct env_timer *timer;
};

static bool is_known(void *data, const char *pod_uid)
{
    (void)data;
    (void)pod_uid;
    return false;
}

static void on_listed(void *data)
{
    struct removal *removal = data;

    orphans_clean(removal->orphans, is_known, NULL);
    env_timer_start(removal->timer, 0, POLL_MS);
}

static void on_timer_expired(void *data)
{
    struct removal *removal = data;

    if (orphans_are_gone(removal->orphans)) {
        env_posix_stop(removal->env);
    }
}

static enum err remove_pods(struct removal *removal, const struct engine_options *engine,
    const struct bridge_linux_options *bridge, struct error *error)
{
    TRY(env_timer_create(removal->env, on_timer_expired, removal, &removal->timer));
    TRY(runtime_oci_create(removal->env, engine, &removal->runtime, error));
    TRY(bridge_linux_create(removal->env, bridge, &removal->network, error));
    TRY(volumes_host_create(removal->env, engine->dir, &removal->volumes, error));
    removal->volumes->source.is_node_removed = true;
    TRY(orphans_create(NULL, removal->runtime, removal->network, removal->volumes, on_listed,
        removal, &removal->orphans));
    env_posix_run(removal->env);
    return orphans_failures(removal->orphans) == 0
               ? ERR_OK
               : error_set(error, ERR_BUSY,
                     "%u pods could not be removed; see above, and try again",
                     orphans_failures(removal->orphans));
}

static void close_parts(struct removal *removal)
{
    if (removal->runtime != NULL) {
        removal->runtime->ops->destroy(removal->runtime);
    }
    if (removal->network != NULL) {
        removal->network->ops->destroy(removal->network);
    }
    if (removal->volumes != NULL) {
        removal->volumes->ops->destroy(removal->volumes);
    }
    orphans_destroy(&removal->orphans);
    env_timer_destroy(&removal->timer);
}

/* Remove the parent cgroup of all pods. */
static enum err remove_cgroup(const char *parent, struct error *error)
{
    AUTO(cgroup_destroy) struct cgroup *cgroup = NULL;

    TRY(cgroup_create(parent, &cgroup, error));
    return cgroup_remove_all(cgroup, error);
}

static void remove_log_links(const struct engine_options *engine)
{
    char logs[FOLDER_PATH_MAX];
    struct error ignored;

    if (engine->log_links != NULL &&
        folder_path(logs, &ignored, "%s/logs", engine->dir) == ERR_OK) {
        log_link_end(engine->log_links, logs);
    }
}

enum err node_removal_run(
    struct env *env, const struct agent_host_options *options, struct error *error)
{
    const struct engine_options engine = {.dir = options->dir,
        .cgroup_parent =
            options->cgroup_parent != NULL ? options->cgroup_parent : CGROUP_PARENT_DEFAULT,
        .log_links = options->log_links};
    char pod_ranges[CLUSTER_CONFIG_CIDR_SIZE];
    const struct bridge_linux_options bridge = {.dir = options->dir,
        .mode = bridge_linux_mode(options->pod_network),
        .cluster_cidr = options->cluster_cidr != NULL ? options->cluster_cidr : pod_ranges};
    struct node_settings settings = {.env = env, .dir = options->dir};
    struct removal removal = {.env = env};
    enum err err;

    node_settings_load(&settings);
    cluster_config_write_cidr(&settings.cluster, pod_ranges);
    err = remove_pods(&removal, &engine, &bridge, error);
    close_parts(&removal);
    TRY(err);
    TRY(bridge_linux_remove(env, &bridge, error));
    dns_holder_linux_stop(options->dir);
    TRY(dns_link_linux_remove(error));
    TRY(remove_cgroup(engine.cgroup_parent, error));
    remove_log_links(&engine);
    return ERR_OK;
}
