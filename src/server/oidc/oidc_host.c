/* SPDX-License-Identifier: Apache-2.0 */
#include "server/oidc/oidc_host.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/env_posix_thread.h"
#include "base/gate.h"
#include "base/metric_text.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "base/utf8.h"
#include "schema/tree.h"
#include "security/pki.h"
#include "server/config/key_file.h"
#include "server/data_dir.h"
#include "server/oidc/oidc_claims.h"
#include "server/oidc/oidc_provider.h"

enum { ARENA_MAX = 4 << 20, METRICS_MAX = 1 << 20 };

struct oidc_host {
    struct authenticator authenticator;
    struct oidc_flags flags;
    unsigned algorithms;
    struct libcurl lib;
    bool has_lib;
    struct env *env;
    struct env_posix_thread *thread;
    struct env_timer *timer;
    struct env_worker *reader;
    struct env_job reading; /* It owns the next two while `is_reading`. */
    struct buffer text;
    struct error read_error;
    bool is_reading;
    struct env_job closing;
    bool is_closed;
    struct oidc_config *config;
    struct oidc_provider *providers[OIDC_CONFIG_LIST_MAX]; /* Parallel to config->issuers. */
    struct list retired;                                   /* Providers that are stopping. */
    struct list waiting;                                   /* Requests that wait for keys. */
    uint8_t seen[SHA256_SIZE]; /* Hash of the file as last read, or of the read error. */
    bool is_file_valid;
    bool has_warned;                /* A rejected token was already logged in this tick. */
    uint64_t reloads[2], tokens[2]; /* Index 0 counts failures, 1 successes. */
    struct gate *gate;              /* The lock for `metrics` and `config`. */
    struct buffer metrics;
};

/* -- Tokens ------------------------------------------------------------------------------------ */

static void answer(struct oidc_host *host, struct authenticator_request *request)
{
    bool is_accepted = request->error.code == ERR_OK;

    host->tokens[is_accepted]++;
    if (!is_accepted && !host->has_warned) {
        host->has_warned = true;
        trace(TRACE_WARNING, "oidc", "rejected a token: %s", request->error.text);
    }
    request->job.on_done = request->on_done;
    env_post(request->home, &request->job);
}

/* The token's key is unknown. Returns ERR_PENDING if a download may still bring it. */
static enum err await_keys(
    struct oidc_host *host, struct oidc_provider *provider, struct authenticator_request *request)
{
    struct error *error = &request->error;

    if (provider->failure.code != ERR_OK) {
        return error_set(error, ERR_UNAUTHORIZED, "no known key signed the token, and %s",
            provider->failure.text);
    }
    if (request->download != 0 && provider->finished >= request->download) {
        return error_set(error, ERR_UNAUTHORIZED, "no key of %.*s signed the token",
            TEXT_OF(provider->fetch.issuer));
    }
    if (host->is_closed || provider->waiting >= OIDC_HOST_WAITING_MAX / host->config->count ||
        env_now_ms(host->env) >= request->deadline_ms) {
        return error_set(error, ERR_UNAUTHORIZED,
            "no known key signed the token, and %.*s has not sent its keys yet",
            TEXT_OF(provider->fetch.issuer));
    }
    if (request->download == 0) {
        request->download = oidc_provider_refresh(provider);
    }
    provider->waiting++;
    request->awaited = provider;
    list_push_back(&host->waiting, &request->link);
    return ERR_PENDING;
}

static enum err authenticate(
    struct oidc_host *host, struct authenticator_request *request, struct arena *arena)
{
    struct error *error = &request->error;
    const struct oidc_issuer *issuer;
    struct oidc_provider *provider;
    struct jws jws;

    TRY(jws_parse(request->token, arena, &jws, error));
    issuer = oidc_config_find(host->config, tree_text(&jws.claims, "iss"));
    if (issuer == NULL) {
        return error_set(error, ERR_UNAUTHORIZED, "the token's issuer is not configured");
    }
    if (!(host->algorithms & 1u << jws.algorithm)) {
        return error_set(error, ERR_UNAUTHORIZED, "%s is not among --oidc-signing-algs",
            jws_algorithm_name(jws.algorithm));
    }
    TRY(oidc_claims_check(issuer, &jws.claims, env_wall_ms(host->env), error));
    provider = host->providers[issuer - host->config->issuers];
    return jws_keys_verify(provider->keys, &jws)
               ? oidc_claims_map(issuer, &jws.claims, &request->arena, &request->user, error)
               : await_keys(host, provider, request);
}

static void attempt(struct oidc_host *host, struct authenticator_request *request)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};

    if (authenticate(host, request, &arena) != ERR_PENDING) {
        answer(host, request);
    }
}

/* Retry the waiting requests, after a key download, a reload or a tick. */
static void attempt_waiting(struct oidc_host *host)
{
    struct list again, *link;

    list_init(&again);
    while ((link = list_pop_front(&host->waiting)) != NULL) {
        struct authenticator_request *request = LIST_ITEM(link, struct authenticator_request, link);
        struct oidc_provider *provider = request->awaited;

        provider->waiting--;
        if (beacon_see(&provider->fetch.stop) != 0) {
            request->download = 0;
        }
        list_push_back(&again, link);
    }
    while ((link = list_pop_front(&again)) != NULL) {
        attempt(host, LIST_ITEM(link, struct authenticator_request, link));
    }
}

static void on_request_arrived(struct env_job *job)
{
    struct authenticator_request *request = LIST_ITEM(job, struct authenticator_request, job);
    struct oidc_host *host = LIST_ITEM(request->authenticator, struct oidc_host, authenticator);

    if (host->is_closed) {
        (void)error_set(&request->error, ERR_SHUTDOWN, "the server is stopping");
        answer(host, request);
        return;
    }
    request->download = 0;
    request->deadline_ms = env_now_ms(host->env) + OIDC_HOST_WAIT_MS;
    attempt(host, request);
}

static void verify(struct authenticator *authenticator, struct authenticator_request *request)
{
    request->authenticator = authenticator;
    request->job.on_done = on_request_arrived;
    env_post(LIST_ITEM(authenticator, struct oidc_host, authenticator)->env, &request->job);
}

static bool has_issuer(struct authenticator *authenticator, struct bytes issuer)
{
    struct oidc_host *host = LIST_ITEM(authenticator, struct oidc_host, authenticator);
    bool is_found;

    gate_enter(host->gate);
    is_found = oidc_config_find(host->config, issuer) != NULL;
    gate_leave(host->gate);
    return is_found;
}

/* -- Metrics ----------------------------------------------------------------------------------- */

static void write_outcomes(
    struct metric_text *text, const char *name, const char *help, const uint64_t counts[2])
{
    metric_text_family(text, name, "counter", help);
    for (unsigned i = 0; i < 2; i++) {
        metric_text_begin(text, name, "");
        metric_text_label(text, "status", bytes_of_string(i == 0 ? "failure" : "success"));
        metric_text_uint(text, counts[i]);
    }
}

static void write_providers(const struct oidc_host *host, struct metric_text *text)
{
    static const char up[] = "reckon_oidc_provider_up", fetches[] = "reckon_oidc_key_fetches_total";

    metric_text_family(
        text, up, "gauge", "Whether the last download of an issuer's keys succeeded");
    for (uint32_t i = 0; i < host->config->count; i++) {
        const struct oidc_provider *provider = host->providers[i];

        metric_text_begin(text, up, "");
        metric_text_label(text, "issuer", provider->fetch.issuer);
        metric_text_uint(text, provider->keys != NULL && provider->failure.code == ERR_OK);
    }
    metric_text_family(text, fetches, "counter", "Downloads of an issuer's keys that were started");
    for (uint32_t i = 0; i < host->config->count; i++) {
        metric_text_begin(text, fetches, "");
        metric_text_label(text, "issuer", host->providers[i]->fetch.issuer);
        metric_text_uint(text, host->providers[i]->started);
    }
}

static void publish_metrics(struct oidc_host *host)
{
    static const char valid[] = "reckon_authentication_config_valid";
    struct metric_text text;

    gate_close(host->gate);
    buffer_clear(&host->metrics);
    metric_text_init(&text, &host->metrics);
    metric_text_single(&text, valid, "gauge",
        "Whether the authentication configuration on disk is in use", host->is_file_valid);
    write_outcomes(&text, "apiserver_authentication_config_controller_automatic_reloads_total",
        "Changes of the authentication configuration", host->reloads);
    write_outcomes(
        &text, "reckon_oidc_tokens_total", "OpenID Connect tokens that were checked", host->tokens);
    write_providers(host, &text);
    gate_open(host->gate);
}

static bool allows_anonymous(struct authenticator *authenticator, struct bytes path)
{
    struct oidc_host *host = LIST_ITEM(authenticator, struct oidc_host, authenticator);
    bool is_allowed;

    gate_enter(host->gate);
    is_allowed = oidc_config_allows_anonymous(host->config, path);
    gate_leave(host->gate);
    return is_allowed;
}

/* -- The configuration ------------------------------------------------------------------------- */

static enum err read_text(
    const struct oidc_host *host, struct buffer *out_text, struct error *error)
{
    AUTO(buffer_deinit) struct buffer file = {.size_max = OIDC_CONFIG_SIZE_MAX / 2};
    const struct oidc_flags *flags = &host->flags;
    struct bytes authority = {0};
    enum err err = ERR_OK;

    if (flags->authentication_config != NULL) {
        return data_dir_read_path(host->env, flags->authentication_config, out_text, error);
    }
    if (flags->ca_file != NULL) {
        err = key_file_read(host->env, flags->ca_file, &file, error);
        authority = buffer_bytes(&file);
        if (err == ERR_OK && (!utf8_is_valid(authority) || !pki_has_certificate(authority))) {
            err = error_set(error, ERR_INVALID, "%s: expected certificates in PEM", flags->ca_file);
        }
        error_prefix(error, "--oidc-ca-file");
    }
    TRY(err);
    if (oidc_config_write_flags(flags, authority, out_text) != ERR_OK) {
        return error_set(error, ERR_INVALID, "the --oidc-* flags are too long, or are not UTF-8");
    }
    return ERR_OK;
}

static void on_download_finished(void *data)
{
    attempt_waiting(data);
    publish_metrics(data);
}

/* The index of an existing provider for this issuer, or -1. */
static int find_provider(const struct oidc_host *host, const struct oidc_issuer *issuer)
{
    for (int i = 0; i < OIDC_CONFIG_LIST_MAX; i++) {
        if (host->providers[i] != NULL && oidc_provider_serves(host->providers[i], issuer)) {
            return i;
        }
    }
    return -1;
}

static void retire(struct oidc_host *host, struct oidc_provider *providers[OIDC_CONFIG_LIST_MAX])
{
    for (unsigned i = 0; i < OIDC_CONFIG_LIST_MAX; i++) {
        if (providers[i] != NULL) {
            oidc_provider_stop(providers[i]);
            list_push_back(&host->retired, &providers[i]->link);
            providers[i] = NULL;
        }
    }
}

/* Switch to the configuration `*config`, reusing the providers of unchanged issuers. On success,
 * `*config` is set to the previous configuration. */
static enum err adopt(struct oidc_host *host, struct oidc_config **config, struct error *error)
{
    struct oidc_provider *providers[OIDC_CONFIG_LIST_MAX] = {0};
    struct oidc_config *next = *config;

    for (uint32_t i = 0; i < next->count; i++) {
        if (find_provider(host, &next->issuers[i]) >= 0) {
            continue;
        }
        providers[i] = oidc_provider_create(
            host->env, &host->lib, &next->issuers[i], on_download_finished, host);
        if (providers[i] == NULL) {
            retire(host, providers);
            return error_set(error, ERR_NO_MEMORY, "out of memory or threads");
        }
    }
    for (uint32_t i = 0; i < next->count; i++) {
        int index = find_provider(host, &next->issuers[i]);

        if (index >= 0) {
            providers[i] = host->providers[index];
            host->providers[index] = NULL;
        }
    }
    retire(host, host->providers);
    memcpy(host->providers, providers, sizeof providers);
    *config = host->config;
    gate_close(host->gate);
    host->config = next;
    gate_open(host->gate);
    return ERR_OK;
}

static enum err parse_and_adopt(struct oidc_host *host, struct bytes text, struct error *error)
{
    AUTO(oidc_config_destroy) struct oidc_config *config = NULL;
    const char *path = host->flags.authentication_config;
    enum err err = oidc_config_parse(text, &config, error);

    if (err == ERR_OK && config->anonymous != NULL && host->flags.anonymous_auth != NULL) {
        err =
            error_set(error, ERR_INVALID, "anonymous and --anonymous-auth are mutually exclusive");
    }
    error_prefix(error, "%s", path != NULL ? path : "the --oidc-* flags");
    TRY(err);
    return adopt(host, &config, error);
}

static void read_file(struct env_job *job)
{
    struct oidc_host *host = LIST_ITEM(job, struct oidc_host, reading);

    buffer_init(&host->text, OIDC_CONFIG_SIZE_MAX);
    host->read_error = (struct error){0};
    host->read_error.code = read_text(host, &host->text, &host->read_error);
}

/* Use the result of read_file(). Returns ERR_EXISTS if the file is unchanged. */
static enum err load(struct oidc_host *host, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = host->text;
    uint8_t hash[SHA256_SIZE];
    enum err err = host->read_error.code;

    host->text = (struct buffer){0};
    *error = host->read_error;
    sha256_of(err == ERR_OK ? buffer_bytes(&text) : bytes_of_string(error->text), hash);
    if (memcmp(hash, host->seen, sizeof hash) == 0) {
        return ERR_EXISTS;
    }
    memcpy(host->seen, hash, sizeof hash);
    if (err == ERR_OK) {
        err = parse_and_adopt(host, buffer_bytes(&text), error);
    }
    host->is_file_valid = err == ERR_OK;
    return err;
}

static void destroy_retired(struct oidc_host *host, bool may_block)
{
    for (struct list *link = host->retired.next; link != &host->retired;) {
        struct oidc_provider *provider = LIST_ITEM(link, struct oidc_provider, link);

        link = link->next;
        if (may_block || provider->started == provider->finished) {
            oidc_provider_destroy(&provider);
        }
    }
}

static void on_file_read(struct env_job *job)
{
    struct oidc_host *host = LIST_ITEM(job, struct oidc_host, reading);
    struct error error = {0};
    enum err err = load(host, &error);

    host->is_reading = false;
    if (err == ERR_OK) {
        trace(TRACE_INFO, "oidc", "reloaded the authentication configuration");
    } else if (err != ERR_EXISTS) {
        trace(TRACE_ERROR, "oidc", "keeping the previous authentication configuration: %s",
            error.text);
    }
    host->reloads[err == ERR_OK] += err != ERR_EXISTS;
    attempt_waiting(host);
    publish_metrics(host);
}

static void on_tick(void *data)
{
    struct oidc_host *host = data;

    if (!host->is_reading) {
        host->is_reading = true;
        host->reading = (struct env_job){.run = read_file, .on_done = on_file_read};
        env_worker_submit(host->reader, &host->reading);
    }
    host->has_warned = false;
    attempt_waiting(host);
    destroy_retired(host, false);
    publish_metrics(host);
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static enum err start(struct oidc_host *host, struct error *error)
{
    enum err err;

    TRY(oidc_config_check_flags(&host->flags, &host->algorithms, error));
    err = libcurl_load(&host->lib, error);
    host->has_lib = err == ERR_OK;
    TRY(err);
    if (gate_create(&host->gate) != ERR_OK || env_posix_create(&host->env) != ERR_OK ||
        env_worker_create(host->env, "oidc-file", &host->reader) != ERR_OK ||
        env_timer_create(host->env, on_tick, host, &host->timer) != ERR_OK) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    read_file(&host->reading);
    TRY(load(host, error));
    publish_metrics(host);
    env_timer_start(host->timer, OIDC_HOST_TICK_MS, OIDC_HOST_TICK_MS);
    err = env_posix_thread_start(host->env, "oidc", &host->thread);
    return err == ERR_OK ? err : error_set(error, err, "cannot start a thread: %s", err_text(err));
}

enum err oidc_host_create(
    const struct oidc_flags *flags, struct oidc_host **out_host, struct error *error)
{
    struct oidc_host *host = calloc(1, sizeof *host);
    enum err err;

    if (host == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    host->authenticator = (struct authenticator){
        .verify = verify, .has_issuer = has_issuer, .allows_anonymous = allows_anonymous};
    host->flags = *flags;
    list_init(&host->retired);
    list_init(&host->waiting);
    buffer_init(&host->metrics, METRICS_MAX);
    err = start(host, error);
    if (err != ERR_OK) {
        oidc_host_destroy(&host);
        return err;
    }
    *out_host = host;
    return ERR_OK;
}

struct authenticator *oidc_host_authenticator(struct oidc_host *host)
{
    return host != NULL ? &host->authenticator : NULL;
}

enum err oidc_host_write_metrics(struct oidc_host *host, struct buffer *out)
{
    enum err err;

    if (host == NULL) {
        return ERR_OK;
    }
    gate_enter(host->gate);
    err = buffer_append(out, host->metrics.base, host->metrics.size);
    gate_leave(host->gate);
    return err;
}

static void on_closed(struct env_job *job)
{
    struct oidc_host *host = LIST_ITEM(job, struct oidc_host, closing);

    host->is_closed = true;
    attempt_waiting(host);
}

void oidc_host_close(struct oidc_host *host)
{
    if (host != NULL) {
        host->closing.on_done = on_closed;
        env_post(host->env, &host->closing);
    }
}

void oidc_host_destroy(struct oidc_host **pointer)
{
    struct oidc_host *host = *pointer;

    *pointer = NULL;
    if (host == NULL) {
        return;
    }
    env_posix_thread_stop(&host->thread);
    env_worker_destroy(&host->reader);
    on_closed(&host->closing);
    retire(host, host->providers);
    destroy_retired(host, true);
    env_timer_destroy(&host->timer);
    env_posix_destroy(&host->env);
    oidc_config_destroy(&host->config);
    gate_destroy(&host->gate);
    buffer_deinit(&host->metrics);
    if (host->has_lib) {
        host->lib.curl_global_cleanup();
    }
    free(host);
}
