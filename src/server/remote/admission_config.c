/* SPDX-License-Identifier: Apache-2.0 */
#include "server/remote/admission_config.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/config/config_shape.h"
#include "schema/config/plugin_config.h"
#include "schema/tree.h"
#include "security/tls.h"
#include "server/data_dir.h"

enum { PLUGINS_MAX = 2 };

struct loader {
    struct env *env;
    struct arena *arena;
    struct webhook_credentials credentials;
    struct cluster_settings *settings;
    struct bytes mounts;
    const struct client_config_visitor *visitor;
    struct error *error;
};

/* Replace the longest of the mounts with which `path` begins. Empty if the arena is full. */
static struct bytes on_host(const struct loader *loader, struct bytes path)
{
    struct bytes rest = loader->mounts, found = path, from, to;
    size_t longest = 0;

    while (text_next(&rest, ',', &to) && text_next(&to, '=', &from)) {
        if (from.size > longest && from.size <= path.size &&
            memcmp(path.base, from.base, from.size) == 0 &&
            (from.size == path.size || path.base[from.size] == '/')) {
            longest = from.size;
            found = text_format(loader->arena, "%.*s%.*s", TEXT_OF(to),
                TEXT_OF(bytes_of(path.base + longest, path.size - longest)));
        }
    }
    return found;
}

/* Parse the YAML file `name`. A relative name is resolved against the directory of `*path`, and
 * `*path` is then set to the resolved path. */
static enum err read_yaml(
    struct loader *loader, const char **path, struct bytes name, struct doc *out_doc)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = CLIENT_CONFIG_SIZE_MAX};
    struct bytes dir = client_config_dir(text_begins(name, "/") ? "" : *path);
    struct bytes joined = text_format(loader->arena, "%.*s%.*s", TEXT_OF(dir), TEXT_OF(name));
    enum err err;

    if (joined.size == 0) {
        return error_set(loader->error, ERR_INVALID, "expected the name of a file");
    }
    *path = (const char *)joined.base;
    TRY(loader->visitor != NULL
            ? loader->visitor->read(loader->visitor->data, *path, &text, loader->error)
            : data_dir_read_path(loader->env, *path, &text, loader->error));
    err = doc_yaml_decode(buffer_bytes(&text), loader->arena, out_doc, loader->error);
    if (err != ERR_OK) {
        error_prefix(loader->error, "%s", *path);
    }
    return err;
}

static struct bytes authorization_of(struct arena *arena, const struct client_config *user)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = CLIENT_CONFIG_SIZE_MAX};
    struct bytes pair =
        text_format(arena, "%.*s:%.*s", TEXT_OF(user->username), TEXT_OF(user->password));

    if (user->token.data.size > 0) {
        return text_format(arena, "Bearer %.*s", TEXT_OF(user->token.data));
    }
    return user->username.size > 0 && base64_encode(pair, &encoded) == ERR_OK
               ? text_format(arena, "Basic %.*s", TEXT_OF(buffer_bytes(&encoded)))
               : bytes_of(NULL, 0);
}

static enum err add_user(
    struct loader *loader, const char *path, enum webhook_type type, const struct doc *item)
{
    AUTO(tls_context_destroy) struct tls_context *context = NULL;
    struct client_config user;
    enum err err = client_config_load_user(loader->env, path, tree_at(item, "user"),
        loader->visitor, loader->arena, &user, loader->error);

    if (err == ERR_OK && loader->visitor == NULL && user.certificate.data.size > 0) {
        const struct tls_options tls = {.certificate = user.certificate.data,
            .key = user.key.data,
            .trusts_anybody = true,
            .accepts = TLS_ACCEPT(PKI_ROLE_ANONYMOUS)};

        err = tls_context_create(&tls, &context, loader->error);
    }
    if (err != ERR_OK) {
        error_prefix(loader->error, "%s: user \"%.*s\"", path, TEXT_OF(tree_text(item, "name")));
        return err;
    }
    loader->credentials.items[loader->credentials.count++] =
        (struct webhook_credential){.type = type,
            .pattern = tree_text(item, "name"),
            .certificate = user.certificate.data,
            .key = user.key.data,
            .authorization = authorization_of(loader->arena, &user)};
    return ERR_OK;
}

static enum err add_users(
    struct loader *loader, const char *path, enum webhook_type type, struct bytes name)
{
    struct doc config = doc_null();
    const struct doc *users;

    TRY(read_yaml(loader, &path, on_host(loader, name), &config));
    users = tree_at(&config, "users");
    if (users == NULL || users->type != DOC_ARRAY || users->count > ADMISSION_CONFIG_USERS_MAX) {
        return error_set(loader->error, ERR_INVALID,
            "%s: expected a kubeconfig with at most %u users", path, ADMISSION_CONFIG_USERS_MAX);
    }
    for (uint32_t i = 0; i < users->count; i++) {
        TRY(add_user(loader, path, type, &users->elements[i]));
    }
    return ERR_OK;
}

static enum err add_plugin(struct loader *loader, const char *path, const struct doc *plugin)
{
    static const struct config_key keys[] = {
        {"name", DOC_STRING}, {"path", DOC_STRING}, {"configuration", DOC_OBJECT}, {0}};
    static const struct config_key inner_keys[] = {
        {"apiVersion", DOC_STRING}, {"kind", DOC_STRING}, {"kubeConfigFile", DOC_STRING}, {0}};
    struct bytes name = tree_text(plugin, "name");
    const struct doc *configuration = tree_at(plugin, "configuration");
    bool is_mutating = text_is(name, "MutatingAdmissionWebhook");
    struct doc in_file = doc_null();

    TRY(config_shape_check(plugin, keys, ADMISSION_CONFIG_USERS_MAX, loader->error));
    if (!is_mutating && !text_is(name, "ValidatingAdmissionWebhook") &&
        !plugin_config_is_known(name)) {
        return error_set(loader->error, ERR_INVALID,
            "the plugin \"%.*s\" cannot be configured; only PodSecurity, PodNodeSelector, "
            "EventRateLimit, MutatingAdmissionWebhook and ValidatingAdmissionWebhook can",
            TEXT_OF(name));
    }
    if (configuration == NULL) {
        TRY(read_yaml(loader, &path, on_host(loader, tree_text(plugin, "path")), &in_file));
        configuration = &in_file;
    }
    if (plugin_config_is_known(name)) {
        return plugin_config_parse(
            name, configuration, loader->arena, loader->settings, loader->error);
    }
    TRY(config_shape_check(configuration, inner_keys, ADMISSION_CONFIG_USERS_MAX, loader->error));
    name = tree_text(configuration, "kubeConfigFile");
    return name.size > 0
               ? add_users(loader, path, is_mutating ? WEBHOOK_MUTATING : WEBHOOK_VALIDATING, name)
               : ERR_OK;
}

static enum err add_plugins(struct loader *loader, const char *path, const struct doc *config)
{
    static const struct config_key keys[] = {
        {"apiVersion", DOC_STRING}, {"kind", DOC_STRING}, {"plugins", DOC_ARRAY}, {0}};
    const struct doc *plugins = tree_at(config, "plugins");

    TRY(config_shape_check(config, keys, ADMISSION_CONFIG_USERS_MAX, loader->error));
    if (!text_is(tree_text(config, "kind"), "AdmissionConfiguration")) {
        return error_set(loader->error, ERR_INVALID, "kind: expected AdmissionConfiguration");
    }
    for (uint32_t i = 0; i < tree_count(plugins); i++) {
        for (uint32_t j = 0; j < i; j++) {
            if (bytes_are_equal(tree_text(&plugins->elements[i], "name"),
                    tree_text(&plugins->elements[j], "name"))) {
                return error_set(loader->error, ERR_INVALID, "plugins[%u]: duplicate name", i);
            }
        }
        TRY(add_plugin(loader, path, &plugins->elements[i]));
    }
    return ERR_OK;
}

enum err admission_config_load(struct env *env, struct admission_config_file file,
    struct arena *arena, struct webhook_credentials *out_credentials,
    struct cluster_settings *settings, struct error *error)
{
    struct loader loader = {.env = env,
        .arena = arena,
        .settings = settings,
        .mounts = bytes_of_string(file.mounts != NULL ? file.mounts : ""),
        .visitor = file.visitor,
        .error = error};
    const char *path = file.path, *read = "";
    struct doc config = doc_null();
    enum err err;

    TRY(read_yaml(&loader, &read, bytes_of_string(path), &config));
    for (enum cluster_setting i = SETTING_POD_SECURITY_DEFAULTS; i < SETTING_COUNT; i++) {
        settings->values[i] = bytes_of_string("");
    }
    loader.credentials.items = arena_alloc(
        arena, sizeof *loader.credentials.items * PLUGINS_MAX * ADMISSION_CONFIG_USERS_MAX);
    err = loader.credentials.items != NULL ? add_plugins(&loader, path, &config)
                                           : error_set(error, ERR_NO_MEMORY, "out of memory");
    if (err != ERR_OK) {
        error_prefix(error, "%s", path);
        return err;
    }
    *out_credentials = loader.credentials;
    return ERR_OK;
}
