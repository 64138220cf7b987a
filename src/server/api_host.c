/* SPDX-License-Identifier: Apache-2.0 */
#include "server/api_host.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/admission/event_limiter.h"
#include "api/exchange.h"
#include "api/front.h"
#include "base/auto.h"
#include "base/env_address.h"
#include "base/env_posix_thread.h"
#include "base/gate.h"
#include "base/ip.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/uninitialized.h"
#include "log/client.h"
#include "log/entry.h"
#include "schema/builtin.h"
#include "schema/tree.h"
#include "server/autoscaler/metric_reader.h"
#include "server/ca_rotation.h"
#include "server/config/default_objects.h"
#include "server/config/manifest_dir.h"
#include "server/data_dir.h"
#include "server/extension/extension_collector.h"
#include "server/kubelet/address_claim.h"
#include "server/kubelet/kubelet_host.h"
#include "server/log_core.h"
#include "server/mirror/mirror_host.h"
#include "server/oidc/oidc_host.h"
#include "server/recovery/incarnation.h"
#include "server/rotation/rotation_view.h"
#include "server/seal_keeper.h"
#include "state/level.h"
#include "state/mirror.h"
#include "state/object_doc.h"
#include "state/view_config.h"
#include "writer/admission/service_alloc.h"

enum { SERVICES_MIN = 16 }; /* Addresses: the first ones have their place. */

/* Fronts that share the connections, one for expensive expressions, and one aside for whatever else
 * may take long. The first has the listener. */
enum { FRONTS = 5, EVALUATOR = FRONTS - 2, ASIDE = FRONTS - 1 };
_Static_assert(FRONTS <= CORE_FRONTS_MAX, "the core knows them all");

struct api_front {
    struct env *env;
    struct front *front;
    struct env_posix_thread *thread;
};

struct api_host {
    struct api_host_options options;
    struct tls_context *tls;
    struct tls_context *node_tls;  /* For connections to nodes. */
    struct tls_context *pod_tls;   /* For connections to pods. */
    struct tls_context *proxy_tls; /* What extension API servers are shown. */
    struct kubelet_settings kubelet_settings;
    struct kubelet_host *kubelets;
    struct metric_reader *metrics;
    struct extension_collector *extensions;
    struct manifest_dir *manifests;
    struct jwt_key *token_key;
    struct signer signer;
    struct beacon audit_losses;
    struct gate *gate;          /* Closed while `authority` is changed. */
    struct authority authority; /* As the fronts sign with it. */
    struct user_tokens *user_tokens;
    struct oidc_host *oidc;
    struct review_host *reviews;
    struct event_limiter *event_limiter;
    struct seal_keeper *seals;
    struct log_core core;
    struct api_front fronts[FRONTS];
    unsigned fronts_running, fronts_draining;
    void (*on_drained)(void *data);
    void (*on_stopped)(void *data);
    void *data;
    struct default_objects defaults;
    char address[ENV_HOST_MAX + 16];   /* As clients reach it. */
    const char *addresses[1];          /* The same as a list. */
    char advertise[ENV_HOST_MAX + 16]; /* Its host stands in for a wildcard. */
    char cluster_address[IP_TEXT_MAX]; /* As in the certificate, */
    struct cluster_config config;      /* and the domain of this. */
    uint64_t incarnation;              /* As in the certificate too. */
    uint64_t rotation;                 /* The revision of the CA rotation that it reflects. */
    struct state_machine_listener listener;
};

struct core *api_host_core(const struct api_host *host)
{
    return host->core.core;
}

void api_host_lead(struct api_host *host)
{
    default_objects_restore(&host->defaults);
}

/* Make the context, or have its new sessions follow the options. */
static enum err set_tls(
    struct tls_context **context, const struct tls_options *options, struct error *error)
{
    return *context == NULL ? tls_context_create(options, context, error)
                            : tls_context_renew(*context, options, error);
}

/* -- Certificates ------------------------------------------------------------------------------ */

/* A node gets the authorities that it is to trust behind its certificate. */
static enum err sign(struct signer *signer, struct env *env, const struct signing *signing,
    struct buffer *out_certificate, struct error *error)
{
    struct api_host *host = LIST_ITEM(signer, struct api_host, signer);
    struct authority authority;
    enum err err;

    gate_enter(host->gate);
    authority = host->authority;
    if (signing->life_ms != 0 && signing->life_ms < authority_life_ms(&authority)) {
        authority.life_ms = signing->life_ms;
    }
    if (signing->is_serving) {
        err = authority_sign_kubelet(env, &authority, signing->subject->common_name,
            signing->request, out_certificate, error);
    } else if (signing->node == NULL || strlen(signing->subject->common_name) >= PKI_NAME_MAX) {
        /* Only a kubelet can have such a long name. */
        err = authority_sign_client(
            env, &authority, signing->subject, signing->request, out_certificate, error);
    } else {
        err = address_claim_renew(
            env, &authority, signing, host->options.tls_sans, out_certificate, error);
    }
    gate_leave(host->gate);
    return err;
}

static enum err follow_authority(struct api_host *host, struct error *error)
{
    enum err err;

    gate_close(host->gate);
    err = authority_copy(host->options.authority, &host->authority);
    gate_open(host->gate);
    return err == ERR_OK ? err : error_set(error, err, "%s", err_text(err));
}

/* Nodes are asked as the server that we are: what it may ends with its membership. Extension API
 * servers are asked as the front proxy. */
static enum err make_client_tls(
    struct api_host *host, const struct authority *issuer, bool is_proxy, struct error *error)
{
    const struct api_host_options *options = &host->options;
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = DATA_FILE_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = DATA_FILE_SIZE_MAX};
    struct tls_options tls = {.authority = buffer_bytes(&options->authority->certificate),
        .accepts = TLS_ACCEPT(PKI_ROLE_CLIENT)};
    enum err err = is_proxy
                       ? authority_issue_proxy(options->env, issuer, &certificate, &key, error)
                       : authority_issue_server(options->env, options->authority,
                             options->server_id, options->advertise, &certificate, &key, error);

    if (err != ERR_OK) {
        return err;
    }
    if (options->access.test_keys != NULL) {
        tls =
            (struct tls_options){.trusts_anybody = true, .accepts = TLS_ACCEPT(PKI_ROLE_ANONYMOUS)};
    }
    tls.certificate = buffer_bytes(&certificate);
    tls.key = buffer_bytes(&key);
    return set_tls(is_proxy ? &host->proxy_tls : &host->node_tls, &tls, error);
}

static enum err set_test_tls(struct api_host *host, struct tls_options tls, struct error *error)
{
    const struct api_test_keys *keys = host->options.access.test_keys;
    AUTO(arena_deinit) struct arena arena = {.size_max = 4 * DATA_FILE_SIZE_MAX};

    if (keys->client_ca.size > 0) {
        tls.authority =
            text_format(&arena, "%.*s%.*s", TEXT_OF(tls.authority), TEXT_OF(keys->client_ca));
    }
    tls.certificate = keys->certificate;
    tls.key = keys->key;
    return set_tls(&host->tls, &tls, error);
}

/* -- Life -------------------------------------------------------------------------------------- */

/* One network, or two with a comma between: first that of IPv4. */
static bool read_networks(struct bytes text, struct ip_network *out_first)
{
    struct ip_network network;
    struct bytes one;
    unsigned count = 0;

    while (text_next(&text, ',', &one)) {
        if (!ip_network_read(one, &network) || ip_network_size(&network) < SERVICES_MIN ||
            count > 1 ||
            (count == 1 &&
                (out_first->base.size != IP_V4_SIZE || network.base.size != IP_V6_SIZE))) {
            return false;
        }
        if (count++ == 0) {
            *out_first = network;
        }
    }
    return count > 0;
}

/* The address by which pods reach the API: the first of the network that Services get theirs from,
 * as the cluster has it or, where this server does not know that yet, as it was told. */
static enum err find_cluster_address(
    struct api_host *host, char out_text[IP_TEXT_MAX], struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct object_key key = object_key_of("networking.k8s.io", "servicecidrs", "", "kubernetes");
    const struct object *object = state_get(state_machine_state(host->options.machine), &key);
    const char *told = host->options.service_cidr;
    struct bytes text = bytes_of_string(told != NULL ? told : SERVICE_ALLOC_RANGE);
    const struct doc *networks = NULL;
    struct ip_network network;
    struct ip ip;
    struct doc doc;

    arena_init(&arena, 1 << 20);
    if (!read_networks(text, &network)) {
        return error_set(error, ERR_INVALID,
            "\"%.128s\" is not a valid Service CIDR: expected one such as " SERVICE_ALLOC_RANGE
            " that is large enough for Services; append \",IPV6_CIDR\" for dual-stack",
            told);
    }
    if (object != NULL &&
        object_doc_of(object, builtin_kind(KIND_SERVICE_CIDR), 0, &arena, &doc) == ERR_OK) {
        networks = tree_at(&doc, "spec.cidrs");
    }
    if (tree_count(networks) > 0) {
        (void)ip_network_read(doc_bytes(&networks->elements[0]), &network);
    }
    ip = ip_network_at(&network, 1);
    ip_write(&ip, out_text);
    return ERR_OK;
}

static struct cluster_config read_config(const struct api_host *host)
{
    AUTO(view_release) struct view *view = state_view(state_machine_state(host->options.machine));

    return view_config(view);
}

static uint64_t read_incarnation(const struct api_host *host)
{
    const struct object_key key = incarnation_key();

    return incarnation_of(state_get(state_machine_state(host->options.machine), &key));
}

static uint64_t read_rotation(const struct api_host *host)
{
    const struct object_key key = ca_rotation_key();
    const struct object *object = state_get(state_machine_state(host->options.machine), &key);

    return object != NULL ? object_revision(object) : 0;
}

static enum err issue_certificates(
    struct api_host *host, const struct authority *issuer, struct error *error)
{
    static const char *const protocols[] = {"h2", "http/1.1", "http/1.0", NULL};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = DATA_FILE_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = DATA_FILE_SIZE_MAX};
    struct tls_options tls = {.authority = buffer_bytes(&host->options.authority->certificate),
        .accepts = TLS_ACCEPT(PKI_ROLE_SERVER) | TLS_ACCEPT(PKI_ROLE_ADMIN) |
                   TLS_ACCEPT(PKI_ROLE_CLIENT) | TLS_ACCEPT(PKI_ROLE_ANONYMOUS),
        .protocols = protocols,
        .tells_refusal = true,
        .has_many_peers = true,
        .proxy_authority = host->options.access.proxy_ca,
        .tls12_ciphers = host->options.access.tls.ciphers,
        .allows_tls12 = !host->options.access.tls.needs_tls13};
    const struct authority_api_names names = {.listen = host->options.listen,
        .advertise = host->advertise,
        .cluster_address = host->cluster_address,
        .domain = host->config.domain,
        .others = host->options.tls_sans,
        .has_rsa_key = host->options.access.tls.needs_rsa_key,
        .incarnation = read_incarnation(host)};
    enum err err = find_cluster_address(host, host->cluster_address, error);

    host->config = read_config(host);
    host->incarnation = names.incarnation;
    if (err == ERR_OK) {
        err = authority_issue_api(host->options.env, issuer, &names, &certificate, &key, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    tls.certificate = buffer_bytes(&certificate);
    tls.key = buffer_bytes(&key);
    err = host->options.access.test_keys != NULL ? set_test_tls(host, tls, error)
                                                 : set_tls(&host->tls, &tls, error);
    if (err == ERR_OK) {
        err = make_client_tls(host, issuer, false, error);
    }
    if (err == ERR_OK) {
        err = make_client_tls(host, issuer, true, error);
    }
    if (err != ERR_OK || (err = follow_authority(host, error)) != ERR_OK) {
        return err;
    }
    if (host->kubelets != NULL) {
        return kubelet_host_renew(host->kubelets, &host->options.access.kubelets, issuer, error);
    }
    return kubelet_host_configure(
        host->options.env, &host->options.access.kubelets, issuer, &host->kubelet_settings, error);
}

static enum err make_tls(struct api_host *host, struct error *error)
{
    AUTO(view_release) struct view *view = state_view(state_machine_state(host->options.machine));
    AUTO(authority_deinit) struct authority issuer = {0};
    enum err err = rotation_view_issuer(
        view, host->options.authority, env_wall_ms(host->options.env), &issuer);

    host->rotation = read_rotation(host);
    return err == ERR_OK ? issue_certificates(host, &issuer, error)
                         : error_set(error, err, "cannot read the CA rotation: %s", err_text(err));
}

void api_host_renew(struct api_host *host)
{
    struct error error = {0};

    if (make_tls(host, &error) != ERR_OK) {
        trace(TRACE_WARNING, "api", "cannot renew the API server's certificates: %s", error.text);
    }
}

void api_host_follow_config(struct api_host *host)
{
    struct cluster_config config = read_config(host);
    char address[IP_TEXT_MAX];

    if (find_cluster_address(host, address, NULL) == ERR_OK &&
        (strcmp(address, host->cluster_address) != 0 ||
            strcmp(config.domain, host->config.domain) != 0)) {
        api_host_renew(host);
    }
}

/* A server may apply a recovery or a CA rotation step only after it has started or joined. */
static void on_state_changed(void *data, const struct change_list *changes)
{
    struct api_host *host = data;

    default_objects_observe(&host->defaults, changes);
    if (read_incarnation(host) != host->incarnation || read_rotation(host) != host->rotation) {
        api_host_renew(host);
    }
}

static enum err read_user_tokens(struct api_host *host, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer text = {0};
    const char *path = host->options.token_auth_file;
    enum err err;

    if (path == NULL) {
        return ERR_OK;
    }
    buffer_init(&text, USER_TOKENS_SIZE_MAX);
    err = data_dir_read_path(host->options.env, path, &text, error);
    if (err == ERR_OK) {
        err = user_tokens_parse(buffer_bytes(&text), &host->user_tokens, error);
        error_prefix(error, "%s", path);
    }
    return err;
}

static bool is_wildcard(const char *name)
{
    return strcmp(name, "0.0.0.0") == 0 || strcmp(name, "::") == 0;
}

/* A single server may keep its own port on loopback, where pods could not reach the API. */
static void choose_advertise(struct api_host *host)
{
    const struct api_host_options *options = &host->options;
    char name[ENV_HOST_MAX], own[ENV_HOST_MAX];
    uint16_t port;
    struct ip ip;

    snprintf(host->advertise, sizeof host->advertise, "%s", options->advertise);
    if (options->machine_address != NULL && options->machine_address[0] != '\0' &&
        env_address_split(options->listen, name, &port, NULL) == ERR_OK && is_wildcard(name) &&
        env_address_split(options->advertise, own, &port, NULL) == ERR_OK &&
        (strcmp(own, "localhost") == 0 ||
            (ip_read(bytes_of_string(own), &ip) && ip_special(&ip) != NULL))) {
        snprintf(host->advertise, sizeof host->advertise, "%s:%u", options->machine_address, port);
    }
}

/* A wildcard is no address that clients could use. */
static enum err find_address(struct api_host *host, struct error *error)
{
    char name[ENV_HOST_MAX], own[ENV_HOST_MAX];
    uint16_t port, own_port;
    enum err err = env_address_split(front_address(host->fronts[0].front), name, &port, error);

    if (err == ERR_OK) {
        err = env_address_split(host->advertise, own, &own_port, error);
    }
    if (err == ERR_OK) {
        const char *used = is_wildcard(name) ? own : name;
        snprintf(host->address, sizeof host->address,
            strchr(used, ':') != NULL ? "[%s]:%u" : "%s:%u", used, port);
        front_set_address(host->fronts[0].front, host->address);
        front_set_external_ips(host->fronts[0].front, host->options.denies_external_ips, own_port);
    }
    return err;
}

/* The first front is made. The one aside comes next, so that the others know it. */
static enum err prepare_fronts(struct api_host *host)
{
    struct front *first = host->fronts[0].front;
    struct api_front *fronts = host->fronts;
    enum err err = front_create_beside(first, fronts[ASIDE].env, true, &fronts[ASIDE].front);

    if (err == ERR_OK) {
        err = front_create_evaluator(first, fronts[EVALUATOR].env, &fronts[EVALUATOR].front);
    }
    for (unsigned i = 1; err == ERR_OK && i < EVALUATOR; i++) {
        err = front_create_beside(first, fronts[i].env, false, &fronts[i].front);
    }
    for (unsigned i = 0; err == ERR_OK && i < FRONTS; i++) {
        const char *name = i == ASIDE ? "aside" : i == EVALUATOR ? "evaluator" : "front";

        err = env_posix_thread_start_suspended(fronts[i].env, name, &fronts[i].thread);
    }
    return err;
}

/* A fork or a mirror asks nobody. */
static struct view *view_of_leader(void *data)
{
    const struct api_host *host = data;
    struct view *view = state_view(state_machine_state(host->options.machine));
    UNINITIALIZED struct replica_status status;

    replica_status(host->options.replica, &status);
    if (status.role != REPLICA_LEADER || view_is_copy(view)) {
        view_release(&view);
    }
    return view;
}

/* For jobs that use this server's own API, as a member. */
static struct api_client_options own_client(struct api_host *host, const char *agent)
{
    host->addresses[0] = host->address;
    return (struct api_client_options){.env = host->options.env,
        .tls = host->node_tls,
        .server_name = host->options.access.test_keys == NULL ? AUTHORITY_API_NAME : NULL,
        .agent = agent,
        .addresses = host->addresses,
        .addresses_count = 1};
}

static enum err make_metric_reader(struct api_host *host)
{
    const struct metric_reader_options options = {
        .client = own_client(host, "reckon-autoscaler/" RECKON_VERSION),
        .adapters = {.env = host->options.env,
            .node_tls = host->node_tls,
            .proxy_tls = host->proxy_tls,
            .server_id = host->options.server_id},
        .on_view_wanted = view_of_leader,
        .data = host};

    return metric_reader_create(&options, &host->metrics);
}

static enum err make_extension_collector(struct api_host *host)
{
    const struct extension_collector_options options = {
        .client = own_client(host, "reckon-garbage-collector/" RECKON_VERSION),
        .on_view_wanted = view_of_leader,
        .data = host};

    return extension_collector_create(&options, &host->extensions);
}

static enum err make_kubelet_host(struct api_host *host)
{
    const struct kubelet_host_options options = {.client = own_client(host, NULL),
        .settings = &host->kubelet_settings,
        .roots = seal_keeper_roots(host->seals),
        .signs_cluster_info = host->options.access.kubelets.accepts_bootstrap_tokens,
        .on_view_wanted = view_of_leader,
        .data = host};

    return kubelet_host_create(&options, &host->kubelets);
}

static enum err follow_manifests(struct api_host *host, struct error *error)
{
    const struct api_client_options client = own_client(host, NULL);

    return host->options.manifests == NULL
               ? ERR_OK
               : manifest_dir_create(host->options.manifests, &client, &host->manifests, error);
}

static enum err follow_source(struct api_host *host)
{
    const struct mirror_host_options options = {.env = host->options.env,
        .replica = host->options.replica,
        .machine = host->options.machine,
        .roots = seal_keeper_roots(host->seals),
        .settings = host->options.mirror,
        .on_failed = host->options.on_mirror_failed,
        .data = host->options.data};

    return options.settings == NULL ? ERR_OK : mirror_host_create(&options, &host->core.mirror);
}

static enum err make_authenticators(struct api_host *host, struct error *error)
{
    uint8_t seed[SIPHASH_KEY_SIZE];
    const struct api_access_flags *access = &host->options.access;
    enum err err =
        access->test_keys != NULL && access->test_keys->token_key.size > 0
            ? jwt_key_adopt(access->test_keys->token_key, &host->token_key, error)
            : jwt_key_derive(buffer_bytes(&host->options.authority->key), &host->token_key, error);

    if (err == ERR_OK) {
        err = read_user_tokens(host, error);
    }
    if (err == ERR_OK) {
        err = review_host_create(access->webhooks, &host->reviews, error);
    }
    env_random(host->options.env, seed, sizeof seed);
    if (err == ERR_OK && event_limiter_create(seed, &host->event_limiter) != ERR_OK) {
        err = error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    return err == ERR_OK && host->options.oidc != NULL
               ? oidc_host_create(host->options.oidc, &host->oidc, error)
               : err;
}

static void set_access(struct api_host *host)
{
    const struct api_access_flags *access = &host->options.access;

    front_set_balancers(host->fronts[0].front, access->balancers);
    front_set_access(host->fronts[0].front,
        &(struct exchange_access_settings){.audiences = access->audiences,
            .reviews = review_host_client(host->reviews),
            .webhook_credentials = &access->webhook_credentials,
            .server_address = host->options.advertise,
            .digest_key = host->options.mirror != NULL ? host->options.mirror->digest_key : NULL,
            .kubelets = &host->kubelet_settings,
            .proxy = &access->proxy,
            .event_limiter = host->event_limiter,
            .audit_policy = host->options.audit_policy,
            .audit_losses = &host->audit_losses,
            .refuses_anonymous = access->refuses_anonymous,
            .has_short_tokens = access->has_short_tokens,
            .accepts_bootstrap_tokens = access->kubelets.accepts_bootstrap_tokens});
}

static enum err begin(struct api_host *host, struct error *error)
{
    const struct tls_options stranger = {
        .trusts_anybody = true, .accepts = TLS_ACCEPT(PKI_ROLE_ANONYMOUS), .allows_tls12 = true};
    enum err err = gate_create(&host->gate);

    if (err == ERR_OK) {
        err = make_tls(host, error);
    }
    if (err == ERR_OK) {
        err = tls_context_create(&stranger, &host->pod_tls, error);
    }
    if (err == ERR_OK) {
        err = make_authenticators(host, error);
    }
    if (err == ERR_OK) {
        err = seal_keeper_create(host->options.env, host->options.dir, host->options.replica,
            host->options.machine, &host->seals, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    err =
        log_core_init(&host->core, host->options.env, host->options.replica, host->options.machine);
    host->core.past_read = host->options.past_read;
    host->core.prover = host->options.prover;
    host->core.on_figures_asked = host->options.on_figures_asked;
    host->core.figures_data = host->options.data;
    if (err == ERR_OK && (host->options.server_id > 1 || host->options.is_recovering)) {
        core_set_joined(host->core.core);
    }
    for (unsigned i = 0; err == ERR_OK && i < FRONTS; i++) {
        err = env_posix_create(&host->fronts[i].env);
    }
    if (err != ERR_OK) {
        return error_set(error, err, "cannot start the API server: %s", err_text(err));
    }
    err = front_create(host->fronts[0].env, host->core.core, host->tls, host->options.listen,
        &host->fronts[0].front, error);
    if (err == ERR_OK) {
        err = find_address(host, error);
    }
    if (err != ERR_OK) {
        error_prefix(error, "cannot start the API server");
        return err;
    }
    front_set_token_key(host->fronts[0].front, host->token_key);
    host->signer.sign = sign;
    front_set_signer(host->fronts[0].front, &host->signer);
    front_set_user_tokens(host->fronts[0].front, host->user_tokens);
    front_set_authenticator(host->fronts[0].front, oidc_host_authenticator(host->oidc));
    set_access(host);
    front_set_seal_keys(host->fronts[0].front, seal_keeper_roots(host->seals));
    front_set_relay_tls(host->fronts[0].front, host->node_tls, host->pod_tls);
    front_set_proxy_tls(host->fronts[0].front, host->proxy_tls);
    err = follow_source(host);
    err = err == ERR_OK ? default_objects_init(
                              &host->defaults, &host->options, host->seals, &host->core.causes)
                        : err;
    err = err == ERR_OK ? prepare_fronts(host) : err;
    err = err == ERR_OK ? make_metric_reader(host) : err;
    err = err == ERR_OK ? make_kubelet_host(host) : err;
    err = err == ERR_OK ? make_extension_collector(host) : err;
    return err == ERR_OK ? err
                         : error_set(error, err, "cannot start the API server: %s", err_text(err));
}

enum err api_host_create(
    const struct api_host_options *options, struct api_host **out_host, struct error *error)
{
    struct api_host *host = calloc(1, sizeof *host);
    enum err err;

    if (host == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    host->options = *options;
    choose_advertise(host);
    err = begin(host, error);
    if (err == ERR_OK) {
        err = follow_manifests(host, error);
    }
    if (err == ERR_OK) {
        err = api_host_check_last_stop(options, host->fronts[0].front, error);
    }
    if (err != ERR_OK) {
        api_host_destroy(&host);
        return err;
    }
    /* Nothing may fail after this: a front that has run ends only through api_host_stop(). */
    for (unsigned i = 0; i < FRONTS; i++) {
        env_posix_thread_resume(host->fronts[i].thread);
    }
    host->fronts_running = FRONTS;
    host->listener = (struct state_machine_listener){.on_changed = on_state_changed, .data = host};
    state_machine_listen(host->options.machine, &host->listener);
    *out_host = host;
    return ERR_OK;
}

const char *api_host_address(const struct api_host *host)
{
    return host->address;
}

uint64_t api_host_strangers(const struct api_host *host)
{
    return core_strangers(host->core.core);
}

enum err api_host_write_metrics(const struct api_host *host, struct buffer *out)
{
    return oidc_host_write_metrics(host->oidc, out);
}

void api_host_call_webhooks(struct api_host *host, struct front_webhook_job *job)
{
    front_call_webhooks(host->fronts[ASIDE].front, job);
}

static void on_front_drained(void *data)
{
    struct api_host *host = data;

    if (--host->fronts_draining == 0) {
        host->on_drained(host->data);
    }
}

void api_host_fail_readiness(struct api_host *host)
{
    for (unsigned i = 0; i < EVALUATOR; i++) {
        front_fail_readiness(host->fronts[i].front);
    }
}

void api_host_drain(struct api_host *host, void (*on_drained)(void *data), void *data)
{
    host->on_drained = on_drained;
    host->data = data;
    host->fronts_draining = EVALUATOR;
    for (unsigned i = 0; i < EVALUATOR; i++) {
        front_drain(host->fronts[i].front, host->options.env, on_front_drained, host);
    }
}

/* Those without connections may still owe the others an answer: they end last, in their order. */
static void on_front_stopped(void *data)
{
    struct api_host *host = data;

    host->fronts_running--;
    if (host->fronts_running == 0) {
        if (beacon_see(&host->audit_losses) == 0) {
            api_host_note_clean_stop(&host->options);
        }
        host->on_stopped(host->data);
    } else if (FRONTS - host->fronts_running >= EVALUATOR) {
        front_stop(host->fronts[FRONTS - host->fronts_running].front, host->options.env,
            on_front_stopped, host);
    }
}

void api_host_stop(struct api_host *host, void (*on_stopped)(void *data), void *data)
{
    host->on_stopped = on_stopped;
    host->data = data;
    state_machine_unlisten(&host->listener);
    default_objects_close(&host->defaults);
    manifest_dir_destroy(&host->manifests);
    metric_reader_destroy(&host->metrics);
    kubelet_host_destroy(&host->kubelets);
    extension_collector_destroy(&host->extensions);
    mirror_host_close(host->core.mirror);
    seal_keeper_close(host->seals);
    oidc_host_close(host->oidc);
    review_host_close(host->reviews);
    log_core_drain(&host->core);
    for (unsigned i = 0; i < EVALUATOR; i++) {
        front_stop(host->fronts[i].front, host->options.env, on_front_stopped, host);
    }
}

void api_host_destroy(struct api_host **pointer)
{
    struct api_host *host = *pointer;

    *pointer = NULL;
    if (host == NULL) {
        return;
    }
    state_machine_unlisten(&host->listener);
    default_objects_close(&host->defaults);
    manifest_dir_destroy(&host->manifests);
    metric_reader_destroy(&host->metrics);
    kubelet_host_destroy(&host->kubelets);
    extension_collector_destroy(&host->extensions);
    for (unsigned i = 0; i < FRONTS; i++) {
        env_posix_thread_stop(&host->fronts[i].thread);
    }
    oidc_host_destroy(&host->oidc);
    review_host_destroy(&host->reviews);
    for (unsigned i = FRONTS; i-- > 0;) {
        front_destroy(&host->fronts[i].front);
        env_posix_destroy(&host->fronts[i].env);
    }
    event_limiter_destroy(&host->event_limiter);
    mirror_host_destroy(&host->core.mirror);
    log_core_deinit(&host->core);
    tls_context_destroy(&host->tls);
    tls_context_destroy(&host->node_tls);
    tls_context_destroy(&host->pod_tls);
    tls_context_destroy(&host->kubelet_settings.tls);
    tls_context_destroy(&host->proxy_tls);
    jwt_key_destroy(&host->token_key);
    seal_keeper_destroy(&host->seals);
    gate_destroy(&host->gate);
    authority_deinit(&host->authority);
    user_tokens_destroy(&host->user_tokens);
    free(host);
}
