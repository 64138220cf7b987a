/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/agent_host.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/agent.h"
#include "agent/certificates/renewal.h"
#include "agent/certificates/revocations.h"
#include "agent/confinement/child_service_linux.h"
#include "agent/devices/device_plugins_linux.h"
#include "agent/dns/cluster_dns.h"
#include "agent/dns/dns_holder_linux.h"
#include "agent/dns/dns_link_linux.h"
#include "agent/host/host_linux.h"
#include "agent/images/sources/image_archives_linux.h"
#include "agent/network/arrivals_linux.h"
#include "agent/network/bridge_linux.h"
#include "agent/network/health/health_service.h"
#include "agent/network/packet_filter_linux.h"
#include "agent/network/ports/socket_table_linux.h"
#include "agent/node_doc.h"
#include "agent/probes/probe_service.h"
#include "agent/restore/used_volumes.h"
#include "agent/runtime/cgroup_linux.h"
#include "agent/runtime/runtime_oci.h"
#include "agent/stream/host_log_session_linux.h"
#include "agent/stream/node_server.h"
#include "agent/stream/output_keeper.h"
#include "agent/volumes/csi_linux.h"
#include "agent/volumes/csi_registry_linux.h"
#include "agent/volumes/volumes_host.h"
#include "base/auto.h"
#include "base/env_address.h"
#include "base/env_metrics.h"
#include "base/text.h"
#include "base/trace.h"
#include "cli/host_list.h"
#include "cli/node/api_servers.h"
#include "cli/node/incarnation_file.h"
#include "cli/node/node_address.h"
#include "cli/node/node_load_linux.h"
#include "cli/node/node_login.h"
#include "cli/node/node_settings.h"
#include "security/kubelet/node_certificate.h"
#include "security/pki.h"
#include "security/tls.h"
#include "server/data_dir.h"
#include "server/joining.h"

#define NODE_PREFIX "system:node:"
#define API_NAME "kube-apiserver" /* What the certificates of the servers' APIs say. */

enum { NETWORK_POLL_MS = 1000, NETWORK_POLLS_PER_WARNING = 60 };

_Static_assert(HOST_LIST_MAX <= API_CLIENT_ADDRESSES_MAX, "the client takes every server");

struct agent_host {
    struct env *env;
    struct agent_host_options options;
    struct env_timer *timer; /* Begins to serve, or to fail, outside of callbacks. */
    struct joining *joining;
    bool has_joined;
    unsigned network_polls;
    struct error error;
    char name[PKI_TEXT_MAX + 1];
    char address[HOST_TEXT_MAX];
    char address6[HOST_TEXT_MAX];   /* "": none. */
    struct host_list given_servers; /* Of --server. */
    struct api_servers *servers;    /* NULL with --server. */
    struct host_list registries;    /* Without TLS. */
    struct image_sources *sources;
    struct host_facts facts;
    struct node_load load;
    struct tls_context *tls;        /* Towards the API. */
    struct tls_context *server_tls; /* Of the node's own server. */
    struct node_server *server;
    struct node_guard *guard;
    struct output_keeper *keeper;
    struct incarnation_file incarnation;
    struct api_client *client;
    struct node_settings settings;
    struct renewal *renewal;
    uint64_t due_ms;       /* When the node's certificate is to be renewed. */
    uint64_t end_ms;       /* When it ends. */
    struct buffer trusted; /* PEM of the authorities. */
    struct revocations *revocations;
    struct runtime *runtime;
    struct network *network;
    struct volumes *volumes;
    struct packet_filter *filter;
    struct dns_launcher *dns_launcher;
    struct child_service_launcher probe_launcher, health_launcher;
    struct agent *agent;
};

/* -- Joining ----------------------------------------------------------------------------------- */

static void on_joined(
    void *data, const struct join_reply *reply, struct bytes key, const struct error *error)
{
    struct agent_host *host = data;

    if (reply != NULL) {
        (void)!node_login_save(host->env, host->options.dir, reply, key, &host->error);
    } else {
        host->error = *error;
    }
    host->has_joined = true;
    env_timer_start(host->timer, 0, 0);
}

static const struct host_list *servers_of(const struct agent_host *host)
{
    return host->options.servers == NULL && host->servers != NULL ? api_servers_list(host->servers)
                                                                  : &host->given_servers;
}

static enum err find_address(struct agent_host *host, struct error *error)
{
    return node_address_find(
        host->options.address, servers_of(host), host->options.token, host->address, error);
}

static enum err join(struct agent_host *host, struct error *error)
{
    char address[ENV_ADDRESS_MAX];
    enum err err;

    if (host->options.token == NULL) {
        return error_set(error, ERR_INVALID,
            "%s has no certificate: join with --join TOKEN or --token-file FILE (to create a "
            "token: reckon token create)",
            host->options.dir);
    }
    err = find_address(host, error);
    if (err != ERR_OK) {
        return err;
    }
    snprintf(host->name, sizeof host->name, "%s",
        host->options.name != NULL ? host->options.name : host->facts.hostname);
    snprintf(address, sizeof address,
        strchr(host->address, ':') != NULL ? "[%s]:10250" : "%s:10250", host->address);
    return joining_create(host->env, host->options.token, address, host->name, on_joined, host,
        &host->joining, error);
}

/* -- Serving ----------------------------------------------------------------------------------- */

static enum err read_identity(struct agent_host *host, struct bytes certificate,
    struct pki_identity *out_identity, struct error *error)
{
    size_t prefix = sizeof NODE_PREFIX - 1;
    enum err err = pki_identity_read(certificate, out_identity, error);

    if (err != ERR_OK) {
        return err;
    }
    if (strncmp(out_identity->common_name, NODE_PREFIX, prefix) != 0) {
        return error_set(
            error, ERR_INVALID, "%s/pki/node.crt is not a node certificate", host->options.dir);
    }
    snprintf(host->name, sizeof host->name, "%s", out_identity->common_name + prefix);
    if (host->options.name != NULL && strcmp(host->options.name, host->name) != 0) {
        return error_set(error, ERR_CONFLICT,
            "%s belongs to node %s, not to %s: use another directory or the original name",
            host->options.dir, host->name, host->options.name);
    }
    return ERR_OK;
}

/* Make the context, or have its new sessions follow the options. */
static enum err set_tls(
    struct tls_context **context, const struct tls_options *options, struct error *error)
{
    return *context == NULL ? tls_context_create(options, context, error)
                            : tls_context_renew(*context, options, error);
}

static enum err make_tls(struct agent_host *host, struct error *error)
{
    AUTO(buffer_deinit) struct buffer authority = {0};
    AUTO(pki_secret_deinit) struct buffer certificate = {0};
    AUTO(pki_secret_deinit) struct buffer key = {0};
    struct tls_options options = {
        .accepts = TLS_ACCEPT(PKI_ROLE_CLIENT) | TLS_ACCEPT(PKI_ROLE_SERVER)};
    const char *dir = host->options.dir;
    struct pki_identity identity;
    enum err err;

    buffer_init(&authority, DATA_FILE_SIZE_MAX);
    buffer_init(&certificate, DATA_FILE_SIZE_MAX);
    buffer_init(&key, DATA_FILE_SIZE_MAX);
    err = data_dir_read(host->env, dir, DATA_FILE_AUTHORITY_CERTIFICATE, &authority, error);
    if (err == ERR_OK) {
        err = data_dir_read_node(host->env, dir, &certificate, &key, error);
    }
    if (err == ERR_OK) {
        err = read_identity(host, buffer_bytes(&certificate), &identity, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    options.authority = buffer_bytes(&authority);
    options.certificate = buffer_bytes(&certificate);
    options.key = buffer_bytes(&key);
    options.cluster_id = identity.cluster_id;
    host->due_ms = pki_identity_due_ms(&identity);
    host->end_ms = identity.not_after_ms;
    buffer_clear(&host->trusted);
    err = buffer_append(&host->trusted, authority.base, authority.size);
    if (err != ERR_OK) {
        return err;
    }
    err = set_tls(&host->tls, &options, error);
    if (err != ERR_OK) {
        return err;
    }
    /* Strangers are let in as far as to be told that they are. */
    options.accepts |= TLS_ACCEPT(PKI_ROLE_ANONYMOUS) | TLS_ACCEPT(PKI_ROLE_ADMIN);
    options.allows_tls12 = true;
    return set_tls(&host->server_tls, &options, error);
}

/* The first certificate is the node's, the others are the authorities that it trusts. What has the
 * key in it is written last, as a whole: it counts. */
static bool on_renewed(void *data, struct bytes certificate, struct bytes key)
{
    struct agent_host *host = data;
    const char *dir = host->options.dir;
    AUTO(pki_secret_deinit) struct buffer own = {.size_max = DATA_FILE_SIZE_MAX};
    struct bytes rest = certificate, block = certificate;
    bool is_followed = pki_next(&rest, &block) && rest.size > 1;
    struct error error = {0};
    enum err err = buffer_append(&own, block.base, block.size);

    if (err == ERR_OK) {
        err = buffer_append(&own, "\n", 1);
    }
    if (err == ERR_OK) {
        err = buffer_append(&own, key.base, key.size);
    }
    if (err == ERR_OK && is_followed) {
        err = data_dir_write(host->env, dir, DATA_FILE_AUTHORITY_CERTIFICATE,
            bytes_of(rest.base + 1, rest.size - 1), &error);
    }
    if (err == ERR_OK) {
        err =
            data_dir_write(host->env, dir, DATA_FILE_NODE_CERTIFICATE, buffer_bytes(&own), &error);
    }
    if (err == ERR_OK) {
        err = make_tls(host, &error);
    }
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "agent", "%s/pki: %s", dir,
            error.code != ERR_OK ? error.text : err_text(err));
    }
    return err == ERR_OK;
}

/* The servers' APIs: those of the flag, else those that the cluster told of. */
static enum err find_servers(struct agent_host *host, struct error *error)
{
    const char *given = host->options.servers;
    enum err err = given != NULL
                       ? host_list_read(&host->given_servers, bytes_of_string(given), error)
                       : api_servers_create(host->env, host->options.dir, &host->servers, error);

    if (err != ERR_OK && err != ERR_TOO_MANY) { /* So many are enough. */
        return err;
    }
    if (given != NULL &&
        api_servers_create(host->env, host->options.dir, &host->servers, NULL) == ERR_OK) {
        api_servers_pin(host->servers, &host->given_servers, &host->incarnation.newest);
    }
    return servers_of(host)->count > 0
               ? ERR_OK
               : error_set(
                     error, ERR_INVALID, "no server address is known: specify one with --server");
}

/* Another program's rules would not know of the redirection. */
static uint16_t dns_tcp_port(const struct agent_host_options *options)
{
    return options->leaves_services || bridge_linux_mode(options->pod_network) == BRIDGE_CNI
               ? 0
               : CLUSTER_DNS_REDIRECT_PORT;
}

static bool serves_dns(const struct agent_host *host)
{
    return (host->settings.cluster.disabled & CLUSTER_COMPONENT_DNS) == 0;
}

static void on_load_warned(void *data, const char *reason, const char *text)
{
    trace(TRACE_WARNING, "agent", "%s: %s", reason, text);
    agent_warn(((struct agent_host *)data)->agent, reason, text);
}

static enum err make_parts(struct agent_host *host, struct error *error)
{
    const struct agent_host_options *from = &host->options;
    struct engine_options runtime = {.dir = from->dir,
        .cgroup_parent = from->cgroup_parent != NULL ? from->cgroup_parent : CGROUP_PARENT_DEFAULT,
        .plain_http = host->registries.items,
        .sources = host->sources,
        .handlers = from->kubelet.runtime_handlers,
        .default_handler = from->kubelet.default_runtime_handler,
        .log_links = from->log_links};
    char ranges[CLUSTER_CONFIG_CIDR_SIZE];
    struct bridge_linux_options network = {.dir = from->dir,
        .cluster_cidr = ranges,
        .mode = bridge_linux_mode(from->pod_network),
        .address = host->address,
        .agent_port = from->port != 0 ? from->port : NODE_SERVER_PORT,
        .dns_tcp_port = dns_tcp_port(from),
        .cni_conf_dir = from->cni_conf_dir,
        .cni_bin_dirs = from->cni_bin_dirs};
    enum err err = node_settings_pod_ranges(
        &host->settings, from->cluster_cidr, from->pod_cidr, ranges, error);

    if (err == ERR_OK && !serves_dns(host)) {
        dns_holder_linux_stop(from->dir);
        err = dns_link_linux_remove(error);
    }
    if (err == ERR_OK && from->insecure_registries != NULL) {
        err = host_list_read(&host->registries, bytes_of_string(from->insecure_registries), error);
        error_prefix(error, "--insecure-registry");
    }
    if (err == ERR_OK) {
        err = csi_create_root(CSI_ROOT, error);
    }
    if (err == ERR_OK) {
        err = runtime_oci_create(host->env, &runtime, &host->runtime, error);
    }
    if (err == ERR_OK) {
        err = node_load_init(&host->load, from->dir, runtime.cgroup_parent, &host->facts, error);
        host->load.on_warned = on_load_warned;
        host->load.data = host;
    }
    if (err == ERR_OK) {
        err = bridge_linux_create(host->env, &network, &host->network, error);
    }
    if (err == ERR_OK) {
        err = packet_filter_linux_create(host->env, &host->filter, error);
    }
    if (err == ERR_OK) {
        err = volumes_host_create(host->env, from->dir, &host->volumes, error);
    }
    if (err == ERR_OK) {
        volumes_host_follow_incarnation(host->volumes, &host->incarnation.newest);
    }
    return err;
}

/* "ADDRESS:PORT" of this node. */
static void format_address(
    const struct agent_host *host, uint16_t port, char out_address[ENV_ADDRESS_MAX])
{
    snprintf(out_address, ENV_ADDRESS_MAX, strchr(host->address, ':') != NULL ? "[%s]:%u" : "%s:%u",
        host->address, port);
}

/* Only a registered node gets a certificate without manual approval. */
static void renew_if_outdated(struct agent_host *host)
{
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = DATA_FILE_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = DATA_FILE_SIZE_MAX};

    if (host->renewal != NULL &&
        data_dir_read_node(host->env, host->options.dir, &certificate, &key, NULL) == ERR_OK &&
        node_certificate_is_outdated(buffer_bytes(&certificate), host->address)) {
        renewal_expedite(host->renewal);
    }
}

static void on_registered(void *data)
{
    struct agent_host *host = data;
    char address[ENV_ADDRESS_MAX];

    renew_if_outdated(host);
    format_address(host, node_server_port(host->server), address);
    host->options.on_serving(host->options.data, host->name, address);
}

static void on_outdated(void *data)
{
    const struct agent_host *host = data;

    host->options.on_outdated(host->options.data);
}

static void on_exited(void *data, const char *container_id)
{
    node_server_exited(((struct agent_host *)data)->server, container_id);
}

static enum err find_target(void *data, const struct node_request *request,
    struct stream_target *out_target, struct error *error)
{
    struct agent_host *host = data;
    const struct pod_worker *worker;

    if (agent_is_starting(host->agent)) {
        return error_set(error, ERR_UNAVAILABLE, "the node's agent is starting; try again");
    }
    worker = agent_find(host->agent, request->namespace, request->pod);
    if (worker == NULL) {
        return error_set(error, ERR_NOT_FOUND, "pod \"%.*s\" does not exist on this node",
            TEXT_OF(request->pod));
    }
    return stream_target_find(pod_worker_spec(worker), pod_worker_life(worker),
        pod_worker_netns(worker), host->options.dir, request, out_target, error);
}

/* What Kubernetes' alert rules ask of the certificate, which is for both ways, and of the process.
 */
static enum err add_host_figures(const struct agent_host *host, struct buffer *out)
{
    static const char *const lives[] = {"kubelet_certificate_manager_client_ttl_seconds",
        "kubelet_certificate_manager_server_ttl_seconds"};
    static const char *const failures[] = {
        "kubelet_certificate_manager_client_expiration_renew_errors",
        "kubelet_server_expiration_renew_errors"};
    int64_t left_ms = (int64_t)(host->end_ms - env_wall_ms(host->env));
    struct metric_text text;

    metric_text_init(&text, out);
    for (size_t i = 0; i < 2; i++) {
        metric_text_family(&text, lives[i], "gauge", "Seconds until the certificate expires");
        metric_text_begin(&text, lives[i], "");
        metric_text_int(&text, left_ms / 1000);
        metric_text_family(&text, failures[i], "counter", "Failed certificate renewals");
        metric_text_begin(&text, failures[i], "");
        metric_text_uint(&text, renewal_failures(host->renewal));
    }
    env_metrics_write(&text, NODE_DOC_VERSION);
    return text.err;
}

static enum err read_figures(void *data, enum stats_export_form form, struct buffer *out)
{
    struct agent_host *host = data;
    enum err err = host->agent == NULL ? ERR_UNAVAILABLE : agent_expose(host->agent, form, out);

    return err == ERR_OK && form == STATS_EXPORT_AGENT ? add_host_figures(host, out) : err;
}

static enum err write_document(void *data, enum node_request_kind kind, struct buffer *out)
{
    const struct agent *agent = ((struct agent_host *)data)->agent;

    if (agent == NULL) {
        return ERR_UNAVAILABLE;
    }
    return kind == NODE_REQUEST_PODS ? agent_write_pods(agent, out)
                                     : agent_write_config(agent, out);
}

static bool is_revoked(void *data, const struct pki_identity *identity)
{
    return revocations_has(((struct agent_host *)data)->revocations, identity);
}

static void on_revoked(void *data)
{
    node_server_review(((struct agent_host *)data)->server);
}

static enum err make_server(struct agent_host *host, struct error *error)
{
    char address[ENV_ADDRESS_MAX];
    struct node_server_options options = {.env = host->env,
        .tls = host->server_tls,
        .address = address,
        .runtime = host->runtime,
        .on_target_asked = find_target,
        .on_figures_asked = read_figures,
        .on_document_asked = write_document,
        .logs_dir = HOST_LOG_DIR,
        .is_revoked = is_revoked,
        .data = host};
    enum err err;

    format_address(host, host->options.port == 0 ? NODE_SERVER_PORT : host->options.port, address);
    err = node_server_create(&options, &host->server, error);
    error_prefix(error, "cannot start the kubelet API server (--port)");
    return err;
}

static void find_outputs(void *data, output_keeper_found_fn on_found, void *found_data)
{
    agent_outputs(((struct agent_host *)data)->agent, on_found, found_data);
}

static enum err make_keeper(struct agent_host *host, struct error *error)
{
    const struct output_keeper_options options = {
        .env = host->env, .runtime = host->runtime, .on_looked = find_outputs, .data = host};
    enum err err = output_keeper_create(&options, &host->keeper);

    return err == ERR_OK ? err : error_set(error, err, "cannot start the agent: %s", err_text(err));
}

static enum err make_client(struct agent_host *host, struct error *error)
{
    struct api_client_options client = {.env = host->env,
        .tls = host->tls,
        .server_name = API_NAME,
        .agent = "reckon-agent/" RECKON_VERSION,
        .checks_version = true,
        .addresses = servers_of(host)->items,
        .addresses_count = servers_of(host)->count};
    enum err err;

    host->incarnation = (struct incarnation_file){.env = host->env, .dir = host->options.dir};
    err = incarnation_file_load(&host->incarnation, &client.incarnation, error);
    if (err != ERR_OK) {
        return err;
    }
    err = api_client_create(&client, &host->client);
    host->settings = (struct node_settings){.env = host->env,
        .dir = host->options.dir,
        .on_outdated = host->options.on_outdated,
        .data = host->options.data};
    node_settings_load(&host->settings);
    if (err == ERR_OK) {
        err = node_settings_follow(&host->settings, host->client);
    }
    return err == ERR_OK ? err : error_set(error, err, "cannot start the agent: %s", err_text(err));
}

static enum err make_launchers(struct agent_host *host, struct error *error)
{
    child_service_launcher_init(
        &host->probe_launcher, PROBE_SERVICE_NAME, &probe_service_confinement);
    child_service_launcher_init(
        &host->health_launcher, HEALTH_SERVICE_NAME, &health_service_confinement);
    return dns_holder_linux_create(host->options.dir, &host->dns_launcher, error);
}

static enum err make_agent(struct agent_host *host, struct error *error)
{
    struct agent_options agent = {.env = host->env,
        .client = host->client,
        .cluster = &host->settings.cluster,
        .runtime = host->runtime,
        .network = host->network,
        .volumes = host->volumes,
        .filter = host->filter,
        .leaves_services = host->options.leaves_services,
        .leaves_policies = host->options.leaves_policies,
        .has_cni = bridge_linux_mode(host->options.pod_network) == BRIDGE_CNI,
        .data_dir = host->options.dir,
        .name = host->name,
        .address = host->address,
        .address6 = host->address6,
        .port = node_server_port(host->server),
        .pod_cidr = host->options.pod_cidr,
        .resolv_conf = host->options.resolv_conf,
        .drivers_dir = CSI_ROOT "/" CSI_REGISTRY_FOLDER,
        .device_plugins_dir = CSI_ROOT "/" DEVICE_PLUGINS_FOLDER,
        .unsafe_sysctls = host->options.unsafe_sysctls,
        .on_address_needed = serves_dns(host) ? dns_link_linux_set : NULL,
        .dns_launcher = host->dns_launcher,
        .probe_launcher = &host->probe_launcher.launcher,
        .health_launcher = &host->health_launcher.launcher,
        .dns_tcp_port = dns_tcp_port(&host->options),
        .is_asked = arrivals_linux_has,
        .list_sockets = socket_table_linux_list,
        .host = &host->facts,
        .flags = &host->options.kubelet,
        .on_load_read = node_load_read,
        .load_data = &host->load,
        .on_registered = on_registered,
        .on_exited = on_exited,
        .on_outdated = on_outdated,
        .incarnation = &host->incarnation.newest,
        .data = host};
    struct renewal_options renewal = {.env = host->env,
        .client = host->client,
        .node = host->name,
        .due_ms = host->due_ms,
        .trusted = buffer_bytes(&host->trusted),
        .on_renewed = on_renewed,
        .data = host};
    enum err err = renewal_create(&renewal, &host->renewal);

    host_linux_address6(host->address, host->address6);
    if (err == ERR_OK) {
        err = revocations_create(host->env, host->client, on_revoked, host, &host->revocations);
    }
    if (err == ERR_OK) {
        err = node_guard_create(host->client, host->name, &host->guard);
    }
    if (err == ERR_OK) {
        node_server_set_guard(host->server, host->guard);
        err = agent_create(&agent, &host->agent);
    }
    if (err == ERR_OK && serves_dns(host)) {
        err = node_settings_follow_dns(&host->settings, host->client, host->agent);
    }
    return err == ERR_OK ? err : error_set(error, err, "cannot start the agent: %s", err_text(err));
}

static void on_import_failed(void *data, const struct error *error)
{
    trace(TRACE_WARNING, "images", "%s", error->text);
    agent_warn(((struct agent_host *)data)->agent, "FailedToImportImage", error->text);
}

/* It blocks the loop, so no pod starts before its images are there. */
static enum err import_archives(struct agent_host *host, struct error *error)
{
    const struct image_archives_options options = {.dir = host->options.image_archives,
        .data_dir = host->options.dir,
        .wall_ms = env_wall_ms(host->env),
        .on_failed = on_import_failed,
        .data = host};

    return options.dir == NULL ? ERR_OK : image_archives_import(&options, error);
}

/* The servers are read again each time, because `reckon reconnect` may change them. */
static void wait_for_network(struct agent_host *host, const struct error *cause)
{
    if (host->network_polls++ % NETWORK_POLLS_PER_WARNING == 0) {
        trace(TRACE_WARNING, "agent", "waiting for the network: %s", cause->text);
    }
    api_servers_destroy(&host->servers);
    host->given_servers = (struct host_list){0};
    env_timer_start(host->timer, NETWORK_POLL_MS, 0);
}

static enum err serve(struct agent_host *host, struct error *error)
{
    enum err err = make_tls(host, error);

    if (err == ERR_OK) {
        err = find_servers(host, error);
    }
    if (err == ERR_OK) {
        err = find_address(host, error);
    }
    if (err == ERR_CONNECTION) {
        wait_for_network(host, error);
        return ERR_OK;
    }
    if (err == ERR_OK) {
        err = make_client(host, error);
    }
    if (err != ERR_OK || !host->settings.is_known) {
        return err;
    }
    used_volumes_begin(host->env, host->options.dir, env_wall_ms(host->env) / 1000);
    err = make_parts(host, error);
    if (err == ERR_OK) {
        err = make_server(host, error);
    }
    if (err == ERR_OK) {
        err = make_launchers(host, error);
    }
    if (err == ERR_OK) {
        err = make_agent(host, error);
    }
    if (err == ERR_OK) {
        err = import_archives(host, error);
    }
    if (err == ERR_OK && host->servers != NULL) {
        api_servers_follow(host->servers, host->client, agent_feed(host->agent));
    }
    return err == ERR_OK ? make_keeper(host, error) : err;
}

static void on_timer_expired(void *data)
{
    struct agent_host *host = data;

    joining_destroy(&host->joining);
    if (host->error.code == ERR_OK && serve(host, &host->error) == ERR_OK) {
        host->error =
            (struct error){0}; /* A step may leave the text of a failure that it tolerates. */
    }
    if (host->error.code != ERR_OK) {
        host->options.on_failed(host->options.data, &host->error);
    }
}

/* -- Life -------------------------------------------------------------------------------------- */

/* Whether the directory has a certificate already. */
static bool is_member(struct agent_host *host)
{
    AUTO(buffer_deinit) struct buffer certificate = {0};

    buffer_init(&certificate, DATA_FILE_SIZE_MAX);
    return data_dir_read(host->env, host->options.dir, DATA_FILE_NODE_CERTIFICATE, &certificate,
               NULL) == ERR_OK;
}

enum err agent_host_create(struct env *env, const struct agent_host_options *options,
    struct agent_host **out_host, struct error *error)
{
    struct agent_host *host = calloc(1, sizeof *host);
    enum err err;

    if (host == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    host->env = env;
    host->options = *options;
    buffer_init(&host->trusted, DATA_FILE_SIZE_MAX);
    err = image_sources_create(&options->images, &host->sources, error);
    if (err == ERR_OK) {
        err = data_dir_make(env, options->dir, error);
    }
    if (err == ERR_OK) {
        host_linux_read(options->dir, &host->facts);
        err = kubelet_flags_apply(&options->kubelet, &host->facts, error);
    }
    if (err == ERR_OK) {
        err = env_timer_create(env, on_timer_expired, host, &host->timer);
    }
    if (err == ERR_OK && is_member(host)) {
        env_timer_start(host->timer, 0, 0);
    } else if (err == ERR_OK) {
        err = join(host, error);
    }
    if (err != ERR_OK) {
        agent_host_destroy(&host);
        return err;
    }
    *out_host = host;
    return ERR_OK;
}

void agent_host_destroy(struct agent_host **pointer)
{
    struct agent_host *host = *pointer;

    *pointer = NULL;
    if (host == NULL) {
        return;
    }
    joining_destroy(&host->joining);
    if (host->runtime != NULL) {
        host->runtime->ops->destroy(host->runtime);
    }
    if (host->network != NULL) {
        host->network->ops->destroy(host->network);
    }
    if (host->volumes != NULL) {
        host->volumes->ops->destroy(host->volumes);
    }
    if (host->filter != NULL) {
        host->filter->ops->destroy(host->filter);
    }
    output_keeper_destroy(&host->keeper);
    node_server_destroy(&host->server);
    node_guard_destroy(&host->guard);
    api_servers_destroy(&host->servers);
    node_settings_deinit(&host->settings);
    agent_destroy(&host->agent);
    dns_holder_linux_destroy(&host->dns_launcher);
    child_service_launcher_deinit(&host->probe_launcher);
    child_service_launcher_deinit(&host->health_launcher);
    revocations_destroy(&host->revocations);
    renewal_destroy(&host->renewal);
    api_client_destroy(&host->client);
    tls_context_destroy(&host->tls);
    tls_context_destroy(&host->server_tls);
    env_timer_destroy(&host->timer);
    node_load_deinit(&host->load);
    image_sources_destroy(&host->sources);
    buffer_deinit(&host->trusted);
    free(host);
}

void agent_host_shut_down(
    struct agent_host *host, enum agent_shutdown_kind kind, void (*on_done)(void *data))
{
    if (host->agent == NULL ||
        agent_shut_down(host->agent, kind, on_done, host->options.data) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot stop the pods: the agent does not manage them yet");
        on_done(host->options.data);
    }
}
