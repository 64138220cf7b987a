/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/sources/provider_config.h"

#include "agent/c_string.h"
#include "agent/images/plain_text.h"
#include "base/doc_json.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/config/config_shape.h"
#include "schema/field/field.h"
#include "schema/tree.h"

static const char *const NOTHING[] = {NULL};

static enum err read_list(const struct doc *doc, const char *key, struct arena *arena,
    const char *const **out_list, struct error *error)
{
    TRY(plain_text_list(doc, key, PROVIDER_CONFIG_LIST_MAX, arena, out_list, error));
    if (*out_list == NULL) {
        *out_list = NOTHING;
    }
    return ERR_OK;
}

static enum err read_env(
    const struct doc *list, struct arena *arena, struct provider *provider, struct error *error)
{
    static const struct config_key keys[] = {{"name", DOC_STRING}, {"value", DOC_STRING}, {0}};
    const char **env = arena_alloc_array(arena, tree_count(list) + 1, sizeof *env);

    if (env == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    FOR_EACH (one, list) {
        if (config_shape_check(one, keys, 0, NULL) != ERR_OK ||
            GET_TEXT(one, ExecEnvVar.name).size == 0) {
            return error_set(error, ERR_INVALID, "env: expected a name and a value");
        }
        env[INDEX_OF(one)] = (const char *)text_format(arena, "%.*s=%.*s",
            TEXT_OF(GET_TEXT(one, ExecEnvVar.name)), TEXT_OF(GET_TEXT(one, ExecEnvVar.value)))
                                 .base;
    }
    env[tree_count(list)] = NULL;
    provider->env = env;
    return ERR_OK;
}

static enum err read_provider(
    const struct doc *doc, struct arena *arena, struct provider *provider, struct error *error)
{
    static const struct config_key keys[] = {{"name", DOC_STRING}, {"apiVersion", DOC_STRING},
        {"matchImages", DOC_ARRAY}, {"defaultCacheDuration", DOC_STRING}, {"args", DOC_ARRAY},
        {"env", DOC_ARRAY}, {0}};
    struct bytes name = GET_TEXT(doc, CredentialProvider.name);
    struct bytes version = GET_TEXT(doc, CredentialProvider.apiVersion);

    TRY(config_shape_check(doc, keys, PROVIDER_CONFIG_LIST_MAX, error));
    if (name.size == 0 || name.base[0] == '.' || memchr(name.base, '/', name.size) != NULL) {
        return error_set(error, ERR_INVALID, "name: expected the name of a program");
    }
    if (!text_is(version, "credentialprovider.kubelet.k8s.io/v1") &&
        !text_is(version, "credentialprovider.kubelet.k8s.io/v1beta1") &&
        !text_is(version, "credentialprovider.kubelet.k8s.io/v1alpha1")) {
        return error_set(
            error, ERR_INVALID, "apiVersion: expected credentialprovider.kubelet.k8s.io/v1");
    }
    if (!text_read_duration(
            GET_TEXT(doc, CredentialProvider.defaultCacheDuration), &provider->cache_ms)) {
        return error_set(error, ERR_INVALID, "defaultCacheDuration: expected one such as 12h");
    }
    if (GET_COUNT(doc, CredentialProvider.matchImages) == 0) {
        return error_set(error, ERR_INVALID, "matchImages: at least one pattern is needed");
    }
    provider->name = c_string_of(arena, name);
    provider->api_version = c_string_of(arena, version);
    if (provider->name == NULL || provider->api_version == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    TRY(read_list(doc, "matchImages", arena, &provider->patterns, error));
    TRY(read_list(doc, "args", arena, &provider->args, error));
    return read_env(GET_LIST(doc, CredentialProvider.env), arena, provider, error);
}

enum err provider_config_decode(
    struct bytes text, struct arena *arena, struct provider_config *out_config, struct error *error)
{
    static const struct config_key keys[] = {
        {"apiVersion", DOC_STRING}, {"kind", DOC_STRING}, {"providers", DOC_ARRAY}, {0}};
    struct provider_config config = {0};
    const struct doc *list;
    struct doc doc;
    enum err err;

    TRY(doc_yaml_decode(text, arena, &doc, error));
    TRY(config_shape_check(&doc, keys, PROVIDER_CONFIG_LIST_MAX, error));
    list = GET_LIST(&doc, CredentialProviderConfig.providers);
    if (!TEXT_IS(&doc, CredentialProviderConfig.kind, "CredentialProviderConfig") ||
        tree_count(list) == 0) {
        return error_set(error, ERR_INVALID, "expected a CredentialProviderConfig with providers");
    }
    for (; config.count < list->count; config.count++) {
        err = read_provider(
            &list->elements[config.count], arena, &config.providers[config.count], error);
        if (err != ERR_OK) {
            error_prefix(error, "provider %zu", config.count + 1);
            return err;
        }
    }
    *out_config = config;
    return ERR_OK;
}

bool provider_config_matches(const struct provider *provider, const struct reference *reference)
{
    for (size_t i = 0; provider->patterns[i] != NULL; i++) {
        if (keyring_is_for(
                &(struct runtime_credential){.registry = provider->patterns[i]}, reference)) {
            return true;
        }
    }
    return false;
}

enum err provider_response_decode(const struct provider *provider, struct bytes text,
    struct keyring *keyring, struct provider_response *out_response, struct error *error)
{
    static const char *const scopes[PROVIDER_SCOPES] = {"Image", "Registry", "Global"};
    struct provider_response response = {.cache_ms = provider->cache_ms};
    struct bytes duration;
    struct doc doc;

    if (doc_json_decode(text, keyring->arena, &doc, NULL) != ERR_OK ||
        !TEXT_IS(&doc, CredentialProviderResponse.kind, "CredentialProviderResponse") ||
        !TEXT_IS(&doc, CredentialProviderResponse.apiVersion, provider->api_version)) {
        return error_set(error, ERR_MALFORMED,
            "its output is not a CredentialProviderResponse of %s", provider->api_version);
    }
    while (response.scope < PROVIDER_SCOPES &&
           !TEXT_IS(&doc, CredentialProviderResponse.cacheKeyType, scopes[response.scope])) {
        response.scope++;
    }
    duration = GET_TEXT(&doc, CredentialProviderResponse.cacheDuration);
    if (response.scope == PROVIDER_SCOPES ||
        (duration.size > 0 && !text_read_duration(duration, &response.cache_ms))) {
        return error_set(error, ERR_MALFORMED, "its cacheKeyType or cacheDuration is invalid");
    }
    *out_response = response;
    return HAS(&doc, CredentialProviderResponse.auth)
               ? keyring_add_entries(keyring, GET(&doc, CredentialProviderResponse.auth), error)
               : ERR_OK;
}
