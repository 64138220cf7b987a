/* SPDX-License-Identifier: Apache-2.0 */
/* What the agent's server shows: the kubelet's /pods and /configz, single pods and their logs. */
#include "agent/agent_impl.h"

#include "agent/node_doc.h"
#include "agent/pod_files.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"

enum { ARENA_MAX = 16 << 20 };

static enum err encode(const struct tree *tree, const struct doc *doc, struct buffer *out)
{
    TRY(tree->err);
    return doc_json_encode(doc, DOC_JSON_COMPACT, out);
}

enum err agent_write_pods(const struct agent *agent, struct buffer *out)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct tree tree = {.arena = &arena};
    struct doc list = doc_object(), items = doc_array();
    const struct doc *pod;
    struct bytes key;
    uint32_t cursor = 0;

    if (agent_is_starting(agent)) {
        return ERR_UNAVAILABLE;
    }
    while (reflector_next(agent->pods, &cursor, &key, &pod)) {
        tree_append(&tree, &items, *pod);
    }
    tree_set(&tree, &list, "kind", doc_text("PodList"));
    tree_set(&tree, &list, "apiVersion", doc_text("v1"));
    tree_set(&tree, &list, "metadata", doc_object());
    tree_set(&tree, &list, "items", items);
    return encode(&tree, &list, out);
}

static struct doc split(struct tree *tree, const char *text)
{
    struct bytes rest = bytes_of_string(text == NULL ? "" : text), part;
    struct doc list = doc_array();

    while (text_next(&rest, ',', &part)) {
        tree_append(tree, &list, doc_string(part));
    }
    return list;
}

/* Only the fields of a KubeletConfiguration that have a counterpart in the agent. */
enum err agent_write_config(const struct agent *agent, struct buffer *out)
{
    const struct agent_options *options = &agent->options;
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct tree tree = {.arena = &arena};
    struct doc config = doc_object(), whole = doc_object();

    tree_set(&tree, &config, "kind", doc_text("KubeletConfiguration"));
    tree_set(&tree, &config, "apiVersion", doc_text("kubelet.config.k8s.io/v1beta1"));
    tree_set(&tree, &config, "address", doc_text(options->address));
    tree_set(&tree, &config, "port", doc_int(options->port));
    tree_set(&tree, &config, "clusterDomain",
        doc_text(options->cluster != NULL ? options->cluster->domain : CLUSTER_CONFIG_DOMAIN));
    tree_set(&tree, &config, "clusterDNS", split(&tree, cluster_dns_facts(agent->names)->server));
    tree_set(&tree, &config, "podCIDR", doc_text(agent->pod_cidrs));
    tree_set(&tree, &config, "maxPods", doc_int(options->host->pods));
    tree_set(&tree, &config, "podPidsLimit",
        doc_int(options->host->pod_pids > 0 ? options->host->pod_pids : -1));
    tree_set(&tree, &config, "cgroupDriver", doc_text("cgroupfs"));
    tree_set(&tree, &config, "allowedUnsafeSysctls", split(&tree, options->unsafe_sysctls));
    tree_set(&tree, &config, "nodeLeaseDurationSeconds", doc_int(NODE_DOC_LEASE_S));
    tree_set(&tree, &config, "nodeStatusReportFrequency",
        tree_format(&tree, "%ds", NODE_STATUS_MS / 1000));
    tree_set(&tree, &whole, "kubeletconfig", config);
    return encode(&tree, &whole, out);
}

const struct pod_worker *agent_find(
    const struct agent *agent, struct bytes namespace, struct bytes name)
{
    struct bytes key;
    uint32_t cursor = 0;
    void *value;

    while (map_next(&agent->workers, &cursor, &key, &value)) {
        const struct pod_spec *spec = pod_worker_spec(value);
        if (bytes_are_equal(spec->namespace, namespace) && bytes_are_equal(spec->name, name) &&
            !pod_worker_life(value)->is_vanished) {
            return value;
        }
    }
    return NULL;
}

void agent_outputs(const struct agent *agent,
    void (*on_found)(void *data, const char *container_id, const char *path), void *data)
{
    struct bytes key;
    uint32_t cursor = 0;
    void *value;

    while (map_next(&agent->workers, &cursor, &key, &value)) {
        const struct pod_spec *spec = pod_worker_spec(value);
        const struct pod_life *life = pod_worker_life(value);
        for (uint32_t i = 0; i < spec->count; i++) {
            const struct pod_life_container *container = &life->containers[i];
            char path[POD_FILES_PATH_MAX];
            if (container->stage == CONTAINER_RUNNING &&
                pod_files_output(agent->options.data_dir, spec, spec->containers[i].name,
                    container->attempt, path) == ERR_OK) {
                on_found(data, container->id, path);
            }
        }
    }
}
