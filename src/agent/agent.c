/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/agent.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/agent_impl.h"
#include "agent/pod_output.h"
#include "agent/probes/handler.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/tree.h"

enum { RETRY_MS = 2000 };

static void begin(struct agent *agent);

/* -- Pods -------------------------------------------------------------------------------------- */

static struct bytes uid_of(const struct doc *doc)
{
    return tree_text(doc_lookup(doc, "metadata"), "uid");
}

static void vanish(struct agent *agent, struct bytes uid)
{
    struct pod_worker *worker = map_get(&agent->workers, uid);

    if (worker != NULL) {
        pod_worker_vanish(worker);
    }
}

static void on_pod_changed(
    void *data, struct bytes key, const struct doc *before, const struct doc *now)
{
    struct agent *agent = data;
    struct pod_worker *worker;

    host_port_conflict_check_pod(&agent->conflicts, before, now);
    if (agent->shared.isolation != NULL) {
        pod_isolation_take_pod(agent->shared.isolation, before, now);
    }
    if (!agent->has_begun) {
        return; /* All are looked at when it begins. */
    }
    if (before != NULL && (now == NULL || !bytes_are_equal(uid_of(before), uid_of(now)))) {
        vanish(agent, uid_of(before));
    }
    if (now == NULL) {
        return;
    }
    worker = map_get(&agent->workers, uid_of(now));
    if (worker != NULL && agent->shutdown != NULL) {
        if (!node_shutdown_defers(worker, now)) {
            node_shutdown_prepare_update(agent->shutdown, worker, now);
            pod_worker_update(worker, now);
        }
    } else if (worker != NULL) {
        if (pod_worker_spec(worker)->is_deleted || !pod_drain_hold(agent->pod_drain, key, now)) {
            pod_worker_update(worker, now);
        }
    } else if (agent->shutdown == NULL && !orphans_is_removing(agent->found_orphans, uid_of(now))) {
        agent_workers_add(agent, now, false);
    }
}

static bool is_served(void *data, struct bytes address)
{
    const struct agent *agent = data;

    return agent->services != NULL && service_source_serves(agent->services, address);
}

static bool is_asked(void *data, struct bytes address)
{
    const struct agent *agent = data;

    return agent->options.is_asked != NULL && agent->options.is_asked(address);
}

/* No Service leads to the pod any more: it may hear that it is deleted. */
static void on_departure_due(void *data, struct bytes key)
{
    struct agent *agent = data;
    char text[REFLECTOR_KEY_MAX];
    const struct doc *pod;
    struct pod_worker *worker;

    snprintf(text, sizeof text, "%.*s", TEXT_OF(key));
    pod = reflector_get(agent->pods, text);
    worker = pod == NULL ? NULL : map_get(&agent->workers, uid_of(pod));
    if (worker != NULL) {
        pod_worker_update(worker, pod);
    }
}

static void on_pods_synced(void *data)
{
    begin(data);
}

static const struct reflector_hooks pod_hooks = {
    .on_changed = on_pod_changed, .on_synced = on_pods_synced};

/* -- The network ------------------------------------------------------------------------------- */

static void on_configured(void *data, const struct error *error)
{
    struct agent *agent = data;
    char text[AGENT_TEXT_MAX];

    agent->is_configuring = false;
    if (error != NULL && error->code != ERR_OK) {
        snprintf(text, sizeof text, "container runtime network not ready: %.400s", error->text);
        if (strcmp(text, agent->unready) != 0) {
            trace(TRACE_WARNING, "agent", "%s", text);
            node_set_ready(agent->node, false, text);
        }
        memcpy(agent->unready, text, sizeof text);
        if (error->code == ERR_STALE) {
            orphans_release_addresses(agent->found_orphans);
        }
        agent->is_network_ready = agent->awaits_cni = error->code == ERR_BUSY;
        begin(agent);
        env_timer_start(agent->timer, RETRY_MS, 0);
        return;
    }
    agent->is_network_ready = true;
    agent->awaits_cni = false;
    node_set_ready(agent->node, true, "");
    begin(agent);
}

static void configure(struct agent *agent)
{
    if (agent->pod_cidrs[0] == '\0' || agent->is_configuring ||
        (agent->is_network_ready && !agent->awaits_cni)) {
        return;
    }
    if (!agent->has_begun && !orphans_are_gone(agent->found_orphans)) {
        env_timer_start(agent->timer, RETRY_MS, 0); /* Pods are giving up their addresses. */
        return;
    }
    agent->is_configuring = true;
    agent->options.network->ops->configure(
        agent->options.network, agent->pod_cidrs, on_configured, agent);
}

static void on_routes_synced(void *data)
{
    struct agent *agent = data;

    agent->are_routes_due = true;
    env_timer_start(agent->timer, 0, 0);
}

static void on_route_changed(
    void *data, struct bytes key, const struct doc *before, const struct doc *now)
{
    (void)key;
    (void)before;
    (void)now;
    ((struct agent *)data)->are_nodes_due = true;
    on_routes_synced(data);
}

static const struct reflector_hooks route_hooks = {
    .on_changed = on_route_changed, .on_synced = on_routes_synced};

/* A text of more than two networks is none that the network takes. */
static void keep_pod_cidrs(struct agent *agent, struct bytes first, const struct doc *second)
{
    bool is_dual = second != NULL && second->type == DOC_STRING;
    struct bytes more = is_dual ? doc_bytes(second) : bytes_of_string("");

    snprintf(agent->pod_cidrs, sizeof agent->pod_cidrs, "%.*s%s%.*s", TEXT_OF(first),
        is_dual ? "," : "", TEXT_OF(more));
    if (is_dual && agent->options.address6 != NULL) {
        snprintf(agent->address6, sizeof agent->address6, "%s", agent->options.address6);
    }
}

static bool is_own_range(const struct agent *agent, struct bytes cidr)
{
    return bytes_are_equal(cidr, bytes_of(agent->pod_cidrs, strcspn(agent->pod_cidrs, ",")));
}

static void on_node_changed(
    void *data, struct bytes key, const struct doc *before, const struct doc *now)
{
    struct agent *agent = data;
    struct bytes cidr;

    (void)key;
    (void)before;
    now = node_look(agent->node, now) ? now : NULL;
    agent_workers_set_displaced(agent, node_is_displaced(agent->node));
    cidr = tree_text(doc_lookup(now, "spec"), "podCIDR");
    agent->options.volumes->source.node = now;
    attachments_look(agent->attachments, doc_lookup(now, "status"));
    agent->inventory.node = now;
    listening_ports_set_node(&agent->listening, now);
    stats_collector_look(agent->stats_collector, now);
    if (agent->csi_node != NULL) {
        csi_node_look(agent->csi_node, now);
    }
    if (agent->services != NULL) {
        service_source_look(agent->services, now);
    }
    if (cidr.size > 0 && agent->pod_cidrs[0] == '\0') {
        keep_pod_cidrs(agent, cidr, tree_at(now, "spec.podCIDRs.1"));
        configure(agent);
    } else if (cidr.size > 0 && !is_own_range(agent, cidr) && agent->options.on_outdated != NULL) {
        trace(TRACE_WARNING, "agent", "the node's podCIDR has changed to %.*s", TEXT_OF(cidr));
        agent->options.on_outdated(agent->options.data);
    }
}

static const struct doc *find_node(void *data)
{
    const struct doc *node;
    struct bytes key;
    uint32_t cursor = 0;

    return reflector_next(((struct agent *)data)->nodes, &cursor, &key, &node) ? node : NULL;
}

static const struct reflector_hooks node_hooks = {.on_changed = on_node_changed};

static void on_timer_expired(void *data)
{
    struct agent *agent = data;

    configure(agent);
    if (agent->are_nodes_due && agent->services != NULL) {
        agent->are_nodes_due = false;
        service_source_set_routes(agent->services, agent->routes);
    }
    if (agent->are_routes_due && agent->is_network_ready) {
        agent_routes_update(agent);
    }
}

/* -- Containers -------------------------------------------------------------------------------- */

static void on_exited(void *data, const struct runtime_status *status)
{
    struct agent *agent = data;
    struct pod_worker *worker = map_get(&agent->workers, bytes_of_string(status->pod_uid));

    if (agent->options.on_exited != NULL) {
        agent->options.on_exited(agent->options.data, status->id);
    }
    if (worker != NULL) {
        pod_worker_exited(worker, status);
        return;
    }
    orphans_exited(agent->found_orphans, status);
}

static void on_health_changed(void *data, const char *fault)
{
    node_set_runtime_fault(((struct agent *)data)->node, fault);
}

static bool is_known(void *data, const char *pod_uid)
{
    struct agent *agent = data;

    return map_get(&agent->workers, bytes_of_string(pod_uid)) != NULL;
}

/* Everything is known: look after the pods. */
static void begin(struct agent *agent)
{
    const struct doc *pod;
    struct bytes key;
    uint32_t cursor = 0;

    agent_isolation_begin(agent);
    agent_workers_stop_found(agent);
    if (agent->has_begun || !orphans_are_listed(agent->found_orphans) || !agent->is_network_ready ||
        agent->pods == NULL || !reflector_is_synced(agent->pods) ||
        !cluster_dns_is_known(agent->names) || agent->is_displaced) {
        return;
    }
    agent->has_begun = true;
    agent_workers_avoid_addresses(agent);
    /* Pods that are here already come first: new ones must not take their host ports. */
    while (reflector_next(agent->pods, &cursor, &key, &pod)) {
        if (orphans_has(agent->found_orphans, uid_of(pod))) {
            agent_workers_add(agent, pod, true);
        }
    }
    for (cursor = 0; reflector_next(agent->pods, &cursor, &key, &pod);) {
        if (map_get(&agent->workers, uid_of(pod)) == NULL) {
            agent_workers_add(agent, pod, false);
        }
    }
    orphans_set_on_removed(agent->found_orphans, agent_workers_add_returned);
    orphans_clean(agent->found_orphans, is_known, agent);
    pod_output_remove_orphans(agent->options.env, agent->options.data_dir, is_known, agent);
    agent_routes_update(agent);
}

static void on_listed(void *data)
{
    begin(data);
}

/* -- Life -------------------------------------------------------------------------------------- */

static enum err create_reflectors(struct agent *agent)
{
    struct reflector_options pods = {.env = agent->options.env,
        .client = agent->options.client,
        .path = "/api/v1/pods",
        .hooks = &pod_hooks,
        .data = agent};
    struct reflector_options nodes = {.env = agent->options.env,
        .client = agent->options.client,
        .path = "/api/v1/nodes",
        .hooks = &node_hooks,
        .data = agent};
    struct reflector_options routes = {.env = agent->options.env,
        .client = agent->options.client,
        .path = "/apis/reckon.dev/v1/noderoutes",
        .hooks = &route_hooks,
        .data = agent};
    char query[320];
    enum err err;

    snprintf(query, sizeof query, "fieldSelector=spec.nodeName%%3D%s", agent->options.name);
    pods.query = query;
    err = reflector_create(&pods, &agent->pods);
    if (err == ERR_OK) {
        snprintf(query, sizeof query, "fieldSelector=metadata.name%%3D%s", agent->options.name);
        nodes.query = query;
        err = reflector_create(&nodes, &agent->nodes);
    }
    if (err == ERR_OK) {
        err = reflector_create(&routes, &agent->routes);
    }
    return err == ERR_OK ? agent_source_check_start(agent) : err;
}

static enum err create_services(struct agent *agent)
{
    const struct service_source_options options = {.env = agent->options.env,
        .feed = agent->feed,
        .client = agent->options.client,
        .filter = agent->options.filter,
        .node = agent->options.name,
        .bridge = NETWORK_BRIDGE,
        .cluster = agent->options.cluster,
        .leaves_services = agent->options.leaves_services,
        .leaves_policies = agent->options.leaves_policies,
        .is_guarded = !agent->options.leaves_policies && !agent->options.has_cni,
        .recorder = agent->recorder,
        .health = agent->health,
        .on_pod_isolated = agent_isolation_wake_pod,
        .data = agent,
        .port = agent->options.port};

    const struct pod_drain_options pod_drain = {.env = agent->options.env,
        .is_served = is_served,
        .is_asked = is_asked,
        .on_due = on_departure_due,
        .data = agent};
    enum err err = pod_drain_create(&pod_drain, &agent->pod_drain);

    agent->listening = (struct listening_ports){.client = options.client,
        .name = options.node,
        .list = agent->options.list_sockets,
        .pods = &agent->pods};
    if (err == ERR_OK && agent->listening.list != NULL) {
        err = listening_ports_start(&agent->listening, options.env);
    }
    host_port_conflict_begin(&agent->conflicts, agent->feed, &agent->pods, agent->recorder);
    service_range_begin(&agent->range, agent->feed, on_routes_synced, agent);
    return err != ERR_OK || options.filter == NULL
               ? err
               : service_source_create(&options, &agent->services);
}

static void on_names_known(void *data)
{
    begin(data);
}

static struct pod_worker *next_worker(void *data, uint32_t *cursor)
{
    const struct agent *agent = data;
    struct bytes key;
    void *value;

    return map_next(&agent->workers, cursor, &key, &value) ? value : NULL;
}

/* Pods in the host's network share an address, so their lookups cannot be told apart. */
static void on_name_found(void *data, const struct ip *client, const char *name)
{
    struct agent *agent = data;
    const struct pod_worker *worker;
    char address[IP_TEXT_MAX];

    ip_write(client, address);
    for (uint32_t cursor = 0; (worker = next_worker(agent, &cursor)) != NULL;) {
        const struct pod_life *life = pod_worker_life(worker);
        const struct pod_spec *spec = pod_worker_spec(worker);

        if (strcmp(client->size == IP_V4_SIZE ? life->address : life->address6, address) == 0 &&
            !spec->is_host_network && !spec->is_finished && !spec->is_deleted) {
            call_reporter_note(&agent->calls, spec->pod, name);
            return;
        }
    }
}

static enum err create_names(struct agent *agent)
{
    const struct cluster_dns_options options = {.env = agent->options.env,
        .feed = agent->feed,
        .data_dir = agent->options.data_dir,
        .domain = agent->options.cluster->domain,
        .resolv_conf = agent->options.resolv_conf,
        .on_address_needed = agent->options.on_address_needed,
        .tcp_port = agent->options.dns_tcp_port,
        .launcher = agent->options.dns_launcher,
        .observer = agent_children_observer(agent),
        .on_name_found = on_name_found,
        .on_known = on_names_known,
        .recorder = agent->recorder,
        .data = agent};

    agent->calls = (struct call_reporter){
        .env = options.env, .client = agent->options.client, .node = agent->options.name};
    return cluster_dns_create(&options, &agent->names);
}

static void on_pressure_changed(void *data)
{
    node_hurry(((struct agent *)data)->node);
}

static enum err create_eviction_manager(struct agent *agent)
{
    const struct eviction_manager_options options = {.env = agent->options.env,
        .runtime = agent->options.runtime,
        .recorder = agent->recorder,
        .node = agent->options.name,
        .pressure = &agent->pressure,
        .on_load_read = agent->options.on_load_read,
        .load_data = agent->options.load_data,
        .on_pod_wanted = next_worker,
        .on_pressure_changed = on_pressure_changed,
        .trash = &agent->trash,
        .client = agent->options.client,
        .data_dir = agent->options.data_dir,
        .data = agent};

    agent->trash = (struct trash_purge){.env = options.env,
        .client = agent->options.client,
        .reclaim = agent->reclaim,
        .data_dir = agent->options.data_dir,
        .node = options.node};
    return options.on_load_read == NULL
               ? ERR_OK
               : eviction_manager_create(&options, &agent->eviction_manager);
}

static enum err create_stats(struct agent *agent)
{
    const struct stats_collector_options options = {.env = agent->options.env,
        .runtime = agent->options.runtime,
        .client = agent->options.client,
        .node = agent->options.name,
        .on_pod_wanted = next_worker,
        .data = agent};
    const struct volume_stats_options of_volumes = {.env = agent->options.env,
        .volumes = agent->options.volumes,
        .on_pod_wanted = next_worker,
        .data = agent};
    enum err err = stats_collector_create(&options, &agent->stats_collector);

    return err == ERR_OK ? volume_stats_create(&of_volumes, &agent->volume_stats) : err;
}

static void on_volumes_changed(void *data)
{
    node_hurry(((struct agent *)data)->node);
}

/* What an earlier agent has left may still be mounted: until it is gone the old word holds. */
static bool on_volumes_told(void *volumes_data, struct tree *tree, struct doc *out_status)
{
    const struct agent *agent = volumes_data;

    return agent->has_begun && orphans_are_gone(agent->found_orphans) &&
           attachments_tell(agent->attachments, tree, out_status);
}

static void on_volume_limit_reached(void *data)
{
    const struct agent *agent = data;

    if (agent->csi_node != NULL) {
        csi_node_refresh_limits(agent->csi_node);
    }
}

static enum err create_attachments(struct agent *agent)
{
    const struct attachments_options options = {.env = agent->options.env,
        .source = &agent->objects,
        .on_changed = on_volumes_changed,
        .on_limit_reached = on_volume_limit_reached,
        .data = agent};

    agent->objects = (struct volumes_source){.fetch = object_source_fetch, .data = agent->source};
    return attachments_create(&options, &agent->attachments);
}

static enum err create_csi_node(struct agent *agent)
{
    const struct csi_node_options options = {.env = agent->options.env,
        .client = agent->options.client,
        .name = agent->options.name,
        .folder = agent->options.drivers_dir};

    return options.folder == NULL ? ERR_OK : csi_node_create(&options, &agent->csi_node);
}

static void on_content_changed(
    void *data, enum volumes_kind kind, struct bytes namespace, struct bytes name)
{
    struct agent *agent = data;
    struct bytes key;
    uint32_t cursor = 0;
    void *worker;

    while (map_next(&agent->workers, &cursor, &key, &worker)) {
        pod_worker_content_changed(worker, kind, namespace, name);
    }
}

static enum err create_parts(struct agent *agent)
{
    const struct agent_options *options = &agent->options;
    struct node_options node = {.env = options->env,
        .client = options->client,
        .name = options->name,
        .address = options->address,
        .address6 = options->address6,
        .pod_cidr = options->pod_cidr,
        .port = options->port,
        .host = options->host,
        .flags = options->flags,
        .pressure = &agent->pressure,
        .incarnation = options->incarnation,
        .on_volumes_told = on_volumes_told,
        .volumes_data = agent,
        .on_replaced = agent_workers_set_replaced,
        .replaced_data = agent,
        .data_dir = options->data_dir,
        .on_registered = options->on_registered,
        .data = options->data};
    enum err err = event_recorder_create(
        options->env, options->client, "kubelet", options->name, &agent->recorder);

    if (err == ERR_OK) {
        event_recorder_set_limit(agent->recorder, &agent->event_limit);
        err = agent_children_create(agent);
    }
    if (err == ERR_OK) {
        err = object_source_create(
            options->env, options->client, on_content_changed, agent, &agent->source);
    }
    if (err == ERR_OK) {
        err = env_timer_create(options->env, on_timer_expired, agent, &agent->timer);
    }
    if (err == ERR_OK) {
        err = agent_devices_create(agent);
    }
    if (err == ERR_OK) {
        node.recorder = agent->recorder;
        node.devices = device_manager_counts(agent->devices);
        err = node_create(&node, &agent->node);
    }
    if (err == ERR_OK) {
        err = reclaim_create(options->env, options->client, options->data_dir, &agent->reclaim);
    }
    err = err == ERR_OK ? create_eviction_manager(agent) : err;
    err = err == ERR_OK ? create_stats(agent) : err;
    err = err == ERR_OK ? create_attachments(agent) : err;
    err = err == ERR_OK ? agent_restore_start(agent) : err;
    err = err == ERR_OK ? create_csi_node(agent) : err;
    err = err == ERR_OK ? service_feed_create(options->env, options->client, &agent->feed) : err;
    err = err == ERR_OK ? create_services(agent) : err;
    err = err == ERR_OK ? create_names(agent) : err;
    return err == ERR_OK ? create_reflectors(agent) : err;
}

static void set_hooks(struct agent *agent)
{
    const struct agent_options *options = &agent->options;

    options->network->hooks = agent_routes_hooks(agent);
    options->runtime->on_exited = on_exited;
    options->runtime->on_health_changed = on_health_changed;
    options->runtime->data = agent;
    options->volumes->source = (struct volumes_source){.host = options->host,
        .fetch = attachments_fetch,
        .data = agent->attachments,
        .on_removed = attachments_release,
        .on_mount_found = attachments_restore,
        .find_driver = agent->csi_node == NULL ? NULL : csi_node_find,
        .patch_claim = agent->csi_node == NULL ? NULL : csi_node_patch_claim,
        .driver_data = agent->csi_node,
        .recorder = agent->recorder};
}

enum err agent_create(const struct agent_options *options, struct agent **out_agent)
{
    struct agent *agent = calloc(1, sizeof *agent);
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err;

    if (agent == NULL) {
        return ERR_NO_MEMORY;
    }
    agent->options = *options;
    agent->options.cluster = options->cluster != NULL ? options->cluster : &cluster_config_default;
    list_init(&agent->orphans);
    list_init(&agent->commands);
    env_random(options->env, seed, sizeof seed);
    map_init(&agent->workers, seed, AGENT_PODS_MAX);
    err = create_parts(agent);
    if (err != ERR_OK) {
        agent_destroy(&agent);
        return err;
    }
    agent->gate = (struct pod_admission){.unsafe_sysctls = options->unsafe_sysctls,
        .pressure = &agent->pressure,
        .lacks_apparmor = options->host->lacks_apparmor,
        .find_node = find_node,
        .data = agent};
    agent->shared = (struct pod_worker_shared){.env = options->env,
        .client = options->client,
        .runtime = options->runtime,
        .network = options->network,
        .incarnation = options->incarnation,
        .isolation = service_source_isolation(agent->services),
        .volumes = options->volumes,
        .recorder = agent->recorder,
        .data_dir = options->data_dir,
        .host_address = options->address,
        .host_address6 = agent->address6,
        .cluster_domain = agent->options.cluster->domain,
        .resolver = cluster_dns_facts(agent->names),
        .feed = agent->feed,
        .host = options->host,
        .gate = &agent->gate,
        .orphans = &agent->orphans,
        .commands = &agent->commands,
        .probes = agent->probes,
        .devices = agent->devices,
        .next_worker = next_worker,
        .on_gone = agent_workers_remove,
        .data = agent};
    set_hooks(agent);
    err = orphans_create(options->env, options->runtime, options->network, options->volumes,
        on_listed, agent, &agent->found_orphans);
    if (err != ERR_OK) {
        agent_destroy(&agent);
        return err;
    }
    *out_agent = agent;
    return ERR_OK;
}

void agent_destroy(struct agent **pointer)
{
    struct agent *agent = *pointer;
    struct bytes key;
    uint32_t cursor = 0;
    void *value;

    *pointer = NULL;
    if (agent == NULL) {
        return;
    }
    node_shutdown_destroy(&agent->shutdown);
    eviction_manager_destroy(&agent->eviction_manager);
    stats_collector_destroy(&agent->stats_collector);
    volume_stats_destroy(&agent->volume_stats);
    while (map_next(&agent->workers, &cursor, &key, &value)) {
        struct pod_worker *worker = value;
        (void)map_remove(&agent->workers, key);
        pod_worker_destroy(&worker);
    }
    map_deinit(&agent->workers);
    device_manager_destroy(&agent->devices);
    pod_worker_drop_orphans(&agent->orphans);
    handler_commands_free(&agent->commands);
    reflector_destroy(&agent->pods);
    reflector_destroy(&agent->nodes);
    reflector_destroy(&agent->routes);
    reflector_destroy(&agent->exempt_namespaces);
    env_timer_destroy(&agent->exempt_timer);
    listening_ports_deinit(&agent->listening);
    host_port_conflict_end(&agent->conflicts);
    pod_drain_destroy(&agent->pod_drain);
    probe_relay_destroy(&agent->probes);
    service_source_destroy(&agent->services);
    health_relay_destroy(&agent->health);
    cluster_dns_destroy(&agent->names);
    call_reporter_deinit(&agent->calls);
    service_range_end(&agent->range);
    service_feed_destroy(&agent->feed);
    node_destroy(&agent->node);
    env_timer_destroy(&agent->restore_timer);
    volume_inventory_deinit(&agent->inventory);
    csi_node_destroy(&agent->csi_node);
    trash_purge_deinit(&agent->trash);
    reclaim_destroy(&agent->reclaim);
    attachments_destroy(&agent->attachments);
    object_source_destroy(&agent->source);
    event_recorder_destroy(&agent->recorder);
    env_timer_destroy(&agent->timer);
    orphans_destroy(&agent->found_orphans);
    free(agent);
}

bool agent_configure_dns(struct agent *agent, const struct doc *config_map)
{
    return cluster_dns_configure(agent->names, config_map);
}

struct service_feed *agent_feed(struct agent *agent)
{
    return agent->feed;
}

bool agent_is_starting(const struct agent *agent)
{
    return agent == NULL || !agent->has_begun;
}

enum err agent_expose(struct agent *agent, enum stats_export_form form, struct buffer *out)
{
    const struct stats_export_source source = {.stats_collector = agent->stats_collector,
        .volumes = agent->volume_stats,
        .node = agent->options.name,
        .host = agent->options.host,
        .on_pod_wanted = next_worker,
        .data = agent};
    struct metric_text text;
    enum err err = stats_export_write(&source, form, out);

    if (err != ERR_OK || form != STATS_EXPORT_AGENT) {
        return err;
    }
    metric_text_init(&text, out);
    eviction_manager_expose(agent->eviction_manager, &text);
    api_client_expose(agent->options.client, &text);
    cluster_dns_expose(agent->names, &text);
    if (agent->services != NULL) {
        service_source_expose(agent->services, &text);
    }
    return text.err;
}

uint32_t agent_pods_count(const struct agent *agent)
{
    return agent->workers.count;
}
