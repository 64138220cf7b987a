/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node/node_settings.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/field/field.h"

enum { ARENA_MAX = 4 << 20 };

enum err node_settings_forget(struct env *env, const char *dir, struct error *error)
{
    return data_dir_write(env, dir, DATA_FILE_CLUSTER_CONFIG, bytes_of_string(""), error);
}

void node_settings_load(struct node_settings *settings)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct doc doc;
    enum err err;

    settings->cluster = cluster_config_default;
    err = saved_object_load(settings->env, settings->dir, DATA_FILE_CLUSTER_CONFIG, &arena, &doc);
    if (err == ERR_OK) {
        err = cluster_config_read(GET(&doc, Object.spec), &settings->cluster, NULL);
    }
    settings->is_known = err == ERR_OK || err == ERR_NOT_FOUND;
}

static bool on_cluster_changed(void *data, const struct doc *object)
{
    struct node_settings *settings = data;
    struct cluster_config config;
    struct error error = {0};

    if (cluster_config_read(GET(object, Object.spec), &config, &error) != ERR_OK) {
        trace(TRACE_ERROR, "agent", "cannot use the cluster's settings: %s", error.text);
        return false;
    }
    settings->is_outdated =
        !settings->is_known || !cluster_config_is_equal(&config, &settings->cluster);
    return true;
}

static void on_cluster_saved(void *data)
{
    struct node_settings *settings = data;

    if (settings->is_outdated && settings->is_known) {
        trace(TRACE_INFO, "agent", "the cluster's settings changed: restarting; pods keep running");
    }
    if (settings->is_outdated) {
        settings->on_outdated(settings->data);
    }
}

enum err node_settings_follow(struct node_settings *settings, struct api_client *client)
{
    const struct saved_object_options options = {.env = settings->env,
        .client = client,
        .path = "/apis/reckon.dev/v1/" CLUSTER_CONFIG_RESOURCE,
        .name = CLUSTER_CONFIG_NAME,
        .member = "spec",
        .dir = settings->dir,
        .file = DATA_FILE_CLUSTER_CONFIG,
        .on_changed = on_cluster_changed,
        .on_saved = on_cluster_saved,
        .data = settings};

    return saved_object_create(&options, &settings->saved_cluster);
}

static bool on_dns_changed(void *data, const struct doc *object)
{
    return agent_configure_dns(((struct node_settings *)data)->agent, object);
}

enum err node_settings_follow_dns(
    struct node_settings *settings, struct api_client *client, struct agent *agent)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct saved_object_options options = {.env = settings->env,
        .client = client,
        .path = "/api/v1/namespaces/kube-system/configmaps",
        .name = "kube-dns",
        .member = "data",
        .dir = settings->dir,
        .file = DATA_FILE_DNS_CONFIG,
        .on_changed = on_dns_changed,
        .data = settings};
    struct doc doc;

    settings->agent = agent;
    if (saved_object_load(settings->env, settings->dir, options.file, &arena, &doc) == ERR_OK) {
        (void)agent_configure_dns(agent, &doc);
    }
    return saved_object_create(&options, &settings->saved_dns);
}

enum err node_settings_pod_ranges(const struct node_settings *settings, const char *cluster_cidr,
    const char *pod_cidr, char out_text[CLUSTER_CONFIG_CIDR_SIZE], struct error *error)
{
    struct bytes rest = bytes_of_string(cluster_cidr != NULL ? cluster_cidr : ""), text;

    if (cluster_cidr != NULL && pod_cidr != NULL) {
        snprintf(out_text, CLUSTER_CONFIG_CIDR_SIZE, "%s", cluster_cidr);
        return ERR_OK;
    }
    cluster_config_write_cidr(&settings->cluster, out_text);
    while (text_next(&rest, ',', &text)) {
        struct ip_network range;

        if (!ip_network_read(text, &range) ||
            (!ip_network_contains(&settings->cluster.pods, &range.base) &&
                !ip_network_contains(&settings->cluster.pods6, &range.base))) {
            return error_set(error, ERR_INVALID,
                "--cluster-cidr: %.128s is not the cluster's range %s, which is set with reckon "
                "server --cluster-cidr",
                cluster_cidr, out_text);
        }
    }
    return ERR_OK;
}

void node_settings_deinit(struct node_settings *settings)
{
    saved_object_destroy(&settings->saved_cluster);
    saved_object_destroy(&settings->saved_dns);
}
