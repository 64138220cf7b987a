/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/sources/image_sources_linux.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/images/sources/provider_config.h"
#include "agent/runtime/command_linux.h"
#include "base/auto.h"
#include "base/gate.h"
#include "base/trace.h"
#include "base/try.h"
#include "schema/schema.h"

enum { FILE_MAX = 1 << 20, ARENA_MAX = 32 << 20, INHERITED_MAX = 128 };

/* A plugin's response. */
struct cached {
    const struct provider *provider;
    char key[REFERENCE_NAME_MAX + 1]; /* The image's name, its registry, or "". */
    uint64_t end_ms;
    struct buffer text;
};

struct image_sources {
    struct arena arena;
    struct registry_config registries;
    struct provider_config providers;
    const char *provider_dir;
    struct gate *gate; /* Protects the cache. */
    struct cached cache[IMAGE_SOURCES_CACHE_MAX];
};

/* -- Reading ----------------------------------------------------------------------------------- */

static enum err check_readable(const char *path, struct error *error)
{
    return access(path, R_OK) == 0 ? ERR_OK : folder_fail(error, "read", path);
}

static enum err read_registries(
    struct image_sources *sources, const char *path, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = FILE_MAX};
    enum err err = folder_read(path, &text, error);

    if (err == ERR_OK) {
        err = registry_config_decode(
            buffer_bytes(&text), &sources->arena, &sources->registries, error);
        error_prefix(error, "%s", path);
    }
    if (err == ERR_OK) {
        err = registry_config_files(&sources->registries, &sources->arena, check_readable, error);
    }
    error_prefix(error, "--private-registry");
    return err;
}

static enum err add_providers(struct image_sources *sources, const char *path, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = FILE_MAX};
    struct provider_config *all = &sources->providers, added;
    enum err err;

    TRY(folder_read(path, &text, error));
    err = provider_config_decode(buffer_bytes(&text), &sources->arena, &added, error);
    if (err == ERR_OK && all->count + added.count > PROVIDER_CONFIG_LIST_MAX) {
        err = error_set(error, ERR_TOO_MANY, "more than %d providers", PROVIDER_CONFIG_LIST_MAX);
    }
    for (size_t i = 0; err == ERR_OK && i < added.count; i++) {
        all->providers[all->count++] = added.providers[i];
    }
    error_prefix(error, "%s", path);
    return err;
}

struct provider_directory {
    struct image_sources *sources;
    const char *path;
    enum err err;
    struct error *error;
};

static void on_provider_file_listed(void *data, const char *name)
{
    static const char *const endings[] = {".json", ".yaml", ".yml", NULL};
    struct provider_directory *directory = data;
    const char *ending = strrchr(name, '.');
    char path[FOLDER_PATH_MAX];

    if (directory->err != ERR_OK || ending == NULL ||
        !schema_list_has(endings, bytes_of_string(ending))) {
        return;
    }
    directory->err = folder_path(path, directory->error, "%s/%s", directory->path, name);
    if (directory->err == ERR_OK) {
        directory->err = add_providers(directory->sources, path, directory->error);
    }
}

static enum err add_directory(struct image_sources *sources, const char *path, struct error *error)
{
    struct provider_directory directory = {.sources = sources, .path = path, .error = error};

    TRY(folder_list(path, on_provider_file_listed, &directory, error));
    if (directory.err == ERR_OK && sources->providers.count == 0) {
        return error_set(error, ERR_NOT_FOUND, "%s has no .json, .yaml or .yml file", path);
    }
    return directory.err;
}

static enum err read_providers(struct image_sources *sources, const char *path, struct error *error)
{
    char program[FOLDER_PATH_MAX];
    struct stat status;
    enum err err = stat(path, &status) == 0 && S_ISDIR(status.st_mode)
                       ? add_directory(sources, path, error)
                       : add_providers(sources, path, error);

    for (size_t i = 0; i < sources->providers.count && err == ERR_OK; i++) {
        err = folder_path(
            program, error, "%s/%s", sources->provider_dir, sources->providers.providers[i].name);
        if (err == ERR_OK && access(program, X_OK) != 0) {
            err = folder_fail(error, "run", program);
        }
    }
    error_prefix(error, "--image-credential-provider-config");
    return err;
}

enum err image_sources_create(const struct image_sources_options *options,
    struct image_sources **out_sources, struct error *error)
{
    AUTO(image_sources_destroy) struct image_sources *sources = calloc(1, sizeof *sources);
    enum err err = ERR_OK;

    if (sources == NULL || gate_create(&sources->gate) != ERR_OK) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    if ((options->provider_config == NULL) != (options->provider_dir == NULL)) {
        return error_set(error, ERR_INVALID,
            "--image-credential-provider-config and --image-credential-provider-bin-dir are needed "
            "together");
    }
    if (options->skips_upstream && options->registries == NULL) {
        return error_set(
            error, ERR_INVALID, "--disable-default-registry-endpoint needs --private-registry");
    }
    arena_init(&sources->arena, ARENA_MAX);
    sources->provider_dir = options->provider_dir;
    if (options->registries != NULL) {
        err = read_registries(sources, options->registries, error);
        sources->registries.skips_upstream = options->skips_upstream;
    }
    TRY(err);
    if (options->provider_config != NULL) {
        TRY(read_providers(sources, options->provider_config, error));
    }
    *out_sources = sources;
    sources = NULL;
    return ERR_OK;
}

void image_sources_destroy(struct image_sources **pointer)
{
    struct image_sources *sources = *pointer;

    *pointer = NULL;
    if (sources == NULL) {
        return;
    }
    for (size_t i = 0; i < IMAGE_SOURCES_CACHE_MAX; i++) {
        buffer_deinit(&sources->cache[i].text);
    }
    gate_destroy(&sources->gate);
    arena_deinit(&sources->arena);
    free(sources);
}

const struct registry_config *image_sources_registries(const struct image_sources *sources)
{
    return sources == NULL ? NULL : &sources->registries;
}

/* -- Plugins ----------------------------------------------------------------------------------- */

/* Look for an unexpired response. `keys` has the image's cache key for each provider_scope. */
static bool cache_get(struct image_sources *sources, const struct provider *provider,
    const char *const keys[PROVIDER_SCOPES], struct buffer *out_text)
{
    bool is_found = false;

    gate_close(sources->gate);
    for (size_t i = 0; i < (size_t)PROVIDER_SCOPES * IMAGE_SOURCES_CACHE_MAX && !is_found; i++) {
        const struct cached *one = &sources->cache[i % IMAGE_SOURCES_CACHE_MAX];

        is_found = one->provider == provider && one->end_ms > command_now_ms() &&
                   strcmp(one->key, keys[i / IMAGE_SOURCES_CACHE_MAX]) == 0 &&
                   buffer_append(out_text, one->text.base, one->text.size) == ERR_OK;
    }
    gate_open(sources->gate);
    return is_found;
}

/* Cache a response in place of the one that expires first. */
static void cache_put(struct image_sources *sources, const struct provider *provider,
    const char *key, uint64_t cache_ms, struct buffer *text)
{
    struct cached *entry = &sources->cache[0];

    gate_close(sources->gate);
    for (size_t i = 1; i < IMAGE_SOURCES_CACHE_MAX; i++) {
        entry = sources->cache[i].end_ms < entry->end_ms ? &sources->cache[i] : entry;
    }
    buffer_deinit(&entry->text);
    *entry =
        (struct cached){.provider = provider, .end_ms = command_now_ms() + cache_ms, .text = *text};
    snprintf(entry->key, sizeof entry->key, "%s", key);
    gate_open(sources->gate);
    *text = (struct buffer){0};
}

/* Run the plugin with its configured variables, followed by the agent's environment. */
static enum err run(const struct image_sources *sources, const struct provider *provider,
    const char *image, struct buffer *out_text, struct error *error)
{
    const char *args[PROVIDER_CONFIG_LIST_MAX + 2] = {0};
    const char *env[PROVIDER_CONFIG_LIST_MAX + INHERITED_MAX + 1] = {0};
    char program[FOLDER_PATH_MAX], request[2 * REFERENCE_NAME_MAX];
    enum err err = folder_path(program, error, "%s/%s", sources->provider_dir, provider->name);
    size_t count = 0;

    args[0] = program;
    for (size_t i = 0; provider->args[i] != NULL; i++) {
        args[i + 1] = provider->args[i];
    }
    for (size_t i = 0; provider->env[i] != NULL; i++) {
        env[count++] = provider->env[i];
    }
    for (size_t i = 0; environ[i] != NULL; i++) {
        if (i == INHERITED_MAX) {
            trace(TRACE_WARNING, "images",
                "credential provider %s gets only %d of the agent's environment variables",
                provider->name, INHERITED_MAX);
            break;
        }
        env[count++] = environ[i];
    }
    /* API versions and image names need no JSON escaping. */
    snprintf(request, sizeof request,
        "{\"kind\":\"CredentialProviderRequest\",\"apiVersion\":\"%s\",\"image\":\"%s\"}\n",
        provider->api_version, image);
    TRY(err);
    return command_ask(&(struct command){.args = args, .env = env}, bytes_of_string(request),
        IMAGE_SOURCES_PLUGIN_MS, out_text, error);
}

static enum err query_provider(struct image_sources *sources, const struct provider *provider,
    const struct reference *reference, struct keyring *keyring, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = FILE_MAX};
    char image[REFERENCE_NAME_MAX + 1];
    const char *const keys[PROVIDER_SCOPES] = {image, reference->domain, ""};
    struct provider_response response;
    bool is_cached;

    reference_write_name(reference, image);
    is_cached = cache_get(sources, provider, keys, &text);
    if (!is_cached) {
        TRY(run(sources, provider, image, &text, error));
    }
    TRY(provider_response_decode(provider, buffer_bytes(&text), keyring, &response, error));
    if (!is_cached && response.cache_ms > 0) {
        cache_put(sources, provider, keys[response.scope], response.cache_ms, &text);
    }
    return ERR_OK;
}

enum err image_sources_credentials(struct image_sources *sources, const struct reference *reference,
    struct keyring *keyring, struct error *error)
{
    enum err err;

    if (sources == NULL) {
        return ERR_OK;
    }
    err = keyring_append(
        keyring, sources->registries.keyring.credentials, sources->registries.keyring.count);
    if (err != ERR_OK) {
        return error_set(error, err, "registry credentials: %s", err_text(err));
    }
    for (size_t i = 0; i < sources->providers.count; i++) {
        const struct provider *provider = &sources->providers.providers[i];
        struct error failure = {0};

        if (provider_config_matches(provider, reference) &&
            query_provider(sources, provider, reference, keyring, &failure) != ERR_OK) {
            err = error_set(error, ERR_IO, "the credential provider %s failed: %s", provider->name,
                failure.text);
        }
    }
    return err;
}
