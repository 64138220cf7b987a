/* SPDX-License-Identifier: Apache-2.0 */
#include "server/oidc/oidc_provider.h"

#include <stdlib.h>

#include "base/text.h"
#include "base/trace.h"

static void download(struct env_job *job)
{
    struct oidc_provider *provider = LIST_ITEM(job, struct oidc_provider, job);

    provider->next_failure = (struct error){0};
    (void)!oidc_fetch_keys(&provider->fetch, &provider->next_keys, &provider->next_failure);
}

static void schedule(struct oidc_provider *provider)
{
    uint64_t now_ms = env_now_ms(provider->env), due_ms = provider->finished_ms;

    if (provider->failure.code != ERR_OK) {
        due_ms += OIDC_PROVIDER_RETRY_MS;
    } else {
        due_ms += provider->is_wanted ? OIDC_PROVIDER_PAUSE_MS : OIDC_PROVIDER_REFRESH_MS;
    }
    env_timer_start(provider->timer, due_ms > now_ms ? due_ms - now_ms : 0, 0);
}

static void on_downloaded(struct env_job *job)
{
    struct oidc_provider *provider = LIST_ITEM(job, struct oidc_provider, job);
    bool was_failing = provider->failure.code != ERR_OK;

    provider->finished++;
    if (beacon_see(&provider->fetch.stop) != 0) {
        return;
    }
    provider->finished_ms = env_now_ms(provider->env);
    provider->failure = provider->next_failure;
    if (provider->failure.code != ERR_OK) {
        if (!was_failing) {
            trace(TRACE_WARNING, "oidc", "cannot fetch the provider's keys: %s",
                provider->failure.text);
        }
    } else {
        if (was_failing || provider->keys == NULL) {
            trace(TRACE_INFO, "oidc", "fetched the keys of %.*s", TEXT_OF(provider->fetch.issuer));
        }
        jws_keys_destroy(&provider->keys);
        provider->keys = provider->next_keys;
        provider->next_keys = NULL;
    }
    schedule(provider);
    provider->on_finished(provider->data);
}

static void on_timer_expired(void *data)
{
    struct oidc_provider *provider = data;

    provider->is_wanted = false;
    provider->started++;
    provider->job = (struct env_job){.run = download, .on_done = on_downloaded};
    env_worker_submit(provider->worker, &provider->job);
}

static bool keep(struct arena *arena, struct bytes text, struct bytes *out_copy)
{
    *out_copy = bytes_of(arena_copy(arena, text), text.size);
    return out_copy->base != NULL;
}

struct oidc_provider *oidc_provider_create(struct env *env, const struct libcurl *lib,
    const struct oidc_issuer *issuer, void (*on_finished)(void *data), void *data)
{
    struct oidc_provider *provider = calloc(1, sizeof *provider);

    if (provider == NULL) {
        return NULL;
    }
    provider->env = env;
    provider->fetch.lib = lib;
    provider->on_finished = on_finished;
    provider->data = data;
    list_init(&provider->link);
    arena_init(&provider->arena, (size_t)4 * OIDC_CONFIG_SIZE_MAX);
    if (!keep(&provider->arena, issuer->url, &provider->fetch.issuer) ||
        !keep(&provider->arena, issuer->discovery_url, &provider->fetch.discovery_url) ||
        !keep(&provider->arena, issuer->authority, &provider->fetch.authority) ||
        env_worker_create(env, "oidc-keys", &provider->worker) != ERR_OK ||
        env_timer_create(env, on_timer_expired, provider, &provider->timer) != ERR_OK) {
        oidc_provider_destroy(&provider);
        return NULL;
    }
    env_timer_start(provider->timer, 0, 0);
    return provider;
}

void oidc_provider_stop(struct oidc_provider *provider)
{
    beacon_show(&provider->fetch.stop, 1);
    env_timer_destroy(&provider->timer);
}

void oidc_provider_destroy(struct oidc_provider **pointer)
{
    struct oidc_provider *provider = *pointer;

    *pointer = NULL;
    if (provider == NULL) {
        return;
    }
    oidc_provider_stop(provider);
    env_worker_destroy(&provider->worker);
    list_remove(&provider->link);
    jws_keys_destroy(&provider->keys);
    jws_keys_destroy(&provider->next_keys);
    arena_deinit(&provider->arena);
    free(provider);
}

bool oidc_provider_serves(const struct oidc_provider *provider, const struct oidc_issuer *issuer)
{
    return bytes_are_equal(provider->fetch.issuer, issuer->url) &&
           bytes_are_equal(provider->fetch.discovery_url, issuer->discovery_url) &&
           bytes_are_equal(provider->fetch.authority, issuer->authority);
}

uint64_t oidc_provider_refresh(struct oidc_provider *provider)
{
    provider->is_wanted = true;
    if (provider->started == provider->finished && provider->started > 0) {
        schedule(provider);
    }
    return provider->started + 1;
}
