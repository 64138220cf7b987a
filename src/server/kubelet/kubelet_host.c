/* SPDX-License-Identifier: Apache-2.0 */
#include "server/kubelet/kubelet_host.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/env_posix_thread.h"
#include "base/trace.h"
#include "base/try.h"
#include "server/config/key_file.h"
#include "server/kubelet/bootstrap_signer.h"
#include "server/kubelet/kubelet_scraper.h"
#include "server/rotation/ca_copies.h"

enum { STEP_MS = 1000 };

struct kubelet_host {
    struct kubelet_host_options options;
    struct env_timer *timer;
    struct env_posix_thread *thread;
    /* The following fields are used only on `thread`. */
    struct env *env;
    struct env_worker *renewer; /* Of the creator's loop; NULL until it is needed. */
    struct api_client *client;
    struct kubelet_scraper *scraper;
    struct bootstrap_signer signer;
    struct ca_copies ca_copies;
};

/* Carries a view to the thread. */
struct step {
    struct env_job job;
    struct kubelet_host *host;
    struct view *view;
};

static enum err read_client(struct env *env, const struct kubelet_options *flags,
    struct buffer *out_certificate, struct buffer *out_key, struct error *error)
{
    enum err err = key_file_read(env, flags->certificate_file, out_certificate, error);

    if (err == ERR_OK) {
        err = key_file_read(env, flags->key_file, out_key, error);
    }
    if (err == ERR_OK) {
        err = pki_key_match(buffer_bytes(out_certificate), buffer_bytes(out_key), error);
    }
    if (err != ERR_OK) {
        error_prefix(error, "--kubelet-client-certificate and --kubelet-client-key");
    }
    return err;
}

/* Read a CA file. Reject one without certificates, because an empty CA would make TLS trust the
 * system's roots. */
static enum err read_ca(struct env *env, const char *path, struct buffer *out, struct error *error)
{
    TRY(key_file_read(env, path, out, error));
    if (out->size == 0 || !pki_has_certificate(buffer_bytes(out))) {
        return error_set(error, ERR_MALFORMED, "%s has no PEM certificate", path);
    }
    return ERR_OK;
}

enum err kubelet_host_configure(struct env *env, const struct kubelet_options *flags,
    const struct authority *authority, struct kubelet_settings *settings, struct error *error)
{
    AUTO(buffer_deinit) struct buffer ca = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    /* The host name is a placeholder. Each connection derives its own TLS context from this one,
     * with the kubelet's real host. */
    struct tls_options tls = {.host = "kubelet", .accepts = TLS_ACCEPT(PKI_ROLE_ANONYMOUS)};

    TRY(flags->certificate_file != NULL
            ? read_client(env, flags, &certificate, &key, error)
            : authority_issue_client(env, authority, KUBELET_CLIENT_NAME, KUBELET_CLIENT_GROUP,
                  &certificate, &key, error));
    if (flags->ca_file != NULL) {
        TRY(read_ca(env, flags->ca_file, &ca, error));
    }
    tls.authority = buffer_bytes(flags->ca_file != NULL ? &ca : &authority->certificate);
    tls.certificate = buffer_bytes(&certificate);
    tls.key = buffer_bytes(&key);
    if (settings->tls != NULL) {
        return tls_context_renew(settings->tls, &tls, error);
    }
    settings->address_types = flags->address_types;
    settings->skips_verification = flags->skips_verification;
    return tls_context_create(&tls, &settings->tls, error);
}

struct renewal {
    struct env_job job;
    struct env *env;
    const struct kubelet_options *flags;
    struct kubelet_settings settings;
    struct authority authority;
};

static void run_renewal(struct env_job *job)
{
    struct renewal *renewal = LIST_ITEM(job, struct renewal, job);
    struct error error = {0};

    if (kubelet_host_configure(renewal->env, renewal->flags, &renewal->authority,
            &renewal->settings, &error) != ERR_OK) {
        trace(TRACE_WARNING, "api", "cannot renew the certificate for kubelets: %s", error.text);
    }
}

static void free_renewal(struct env_job *job)
{
    struct renewal *renewal = LIST_ITEM(job, struct renewal, job);

    authority_deinit(&renewal->authority);
    free(renewal);
}

enum err kubelet_host_renew(struct kubelet_host *host, const struct kubelet_options *flags,
    const struct authority *authority, struct error *error)
{
    struct env *env = host->options.client.env;
    struct kubelet_settings settings = *host->options.settings;
    struct renewal *renewal;

    if (flags->certificate_file == NULL && flags->ca_file == NULL) {
        return kubelet_host_configure(env, flags, authority, &settings, error);
    }
    renewal = malloc(sizeof *renewal);
    CHECK(renewal != NULL);
    *renewal = (struct renewal){.job = {.run = run_renewal, .on_done = free_renewal},
        .env = env,
        .flags = flags,
        .settings = settings};
    if (authority_copy(authority, &renewal->authority) != ERR_OK ||
        (host->renewer == NULL &&
            env_worker_create(env, "kubelet-files", &host->renewer) != ERR_OK)) {
        free_renewal(&renewal->job);
        return error_set(error, ERR_NO_MEMORY, "out of memory or threads");
    }
    env_worker_submit(host->renewer, &renewal->job);
    return ERR_OK;
}

static void on_step_posted(struct env_job *job)
{
    struct step *step = LIST_ITEM(job, struct step, job);
    struct kubelet_host *host = step->host;

    if (host->scraper != NULL) { /* NULL while the host is being destroyed. */
        kubelet_scraper_step(host->scraper, step->view);
        if (step->view != NULL) {
            ca_copies_step(&host->ca_copies, step->view);
        }
        if (step->view != NULL && host->options.signs_cluster_info) {
            bootstrap_signer_step(&host->signer, step->view, env_wall_ms(host->env));
        }
    }
    view_release(&step->view);
    free(step);
}

static void on_timer_expired(void *data)
{
    struct kubelet_host *host = data;
    struct step *step = malloc(sizeof *step);

    if (step != NULL) {
        *step = (struct step){.job.on_done = on_step_posted,
            .host = host,
            .view = host->options.on_view_wanted(host->options.data)};
        env_post(host->env, &step->job);
    }
}

static enum err start(struct kubelet_host *host)
{
    struct api_client_options client = host->options.client;
    enum err err = ERR_OK;

    TRY(env_timer_create(client.env, on_timer_expired, host, &host->timer));
    if (err != ERR_OK || (err = env_posix_create(&host->env)) != ERR_OK) {
        return err;
    }
    client.env = host->env;
    client.agent = "reckon-kubelets/" RECKON_VERSION;
    TRY(api_client_create(&client, &host->client));
    host->signer = (struct bootstrap_signer){.client = host->client, .roots = host->options.roots};
    host->ca_copies = (struct ca_copies){.client = host->client, .roots = host->options.roots};
    TRY(kubelet_scraper_create(host->env, host->client, host->options.settings, &host->scraper));
    return env_posix_thread_start(host->env, "kubelets", &host->thread);
}

enum err kubelet_host_create(
    const struct kubelet_host_options *options, struct kubelet_host **out_host)
{
    struct kubelet_host *host = calloc(1, sizeof *host);
    enum err err;

    if (host == NULL) {
        return ERR_NO_MEMORY;
    }
    host->options = *options;
    err = start(host);
    if (err != ERR_OK) {
        kubelet_host_destroy(&host);
        return err;
    }
    env_timer_start(host->timer, STEP_MS, STEP_MS);
    *out_host = host;
    return ERR_OK;
}

void kubelet_host_destroy(struct kubelet_host **pointer)
{
    struct kubelet_host *host = *pointer;

    *pointer = NULL;
    if (host == NULL) {
        return;
    }
    env_timer_destroy(&host->timer);
    env_worker_destroy(&host->renewer);
    env_posix_thread_stop(&host->thread);
    kubelet_scraper_destroy(&host->scraper);
    api_client_destroy(&host->client);
    env_posix_destroy(&host->env);
    free(host);
}
