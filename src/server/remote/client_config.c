/* SPDX-License-Identifier: Apache-2.0 */
#include "server/remote/client_config.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/config/config_shape.h"
#include "schema/field/field.h"
#include "schema/tree.h"
#include "server/config/key_file.h"
#include "server/data_dir.h"

enum { ITEMS_MAX = 1000 };

/* -- Decoding ---------------------------------------------------------------------------------- */

/* The item with this name in the list `key`; with an empty name, the list's only item. */
static const struct doc *find_item(const struct doc *config, const char *key, struct bytes name)
{
    const struct doc *list = doc_get(config, bytes_of_string(key));

    FOR_EACH (item, list) {
        if (bytes_are_equal(tree_text(item, "name"), name) ||
            (name.size == 0 && list->count == 1)) {
            return item;
        }
    }
    return NULL;
}

static enum err keep(struct arena *arena, struct bytes bytes, struct bytes *out_copy)
{
    const uint8_t *copy = arena_copy(arena, bytes);

    *out_copy = bytes_of(copy, copy != NULL ? bytes.size : 0);
    return copy != NULL ? ERR_OK : arena_refusal(arena, bytes.size);
}

/* The field `key` names a file, and KEY-data has its content in base64. */
static enum err decode_pem(const struct doc *map, const char *key, struct arena *arena,
    struct client_config_value *out_value, struct error *error)
{
    AUTO(buffer_deinit) struct buffer data = {.size_max = CLIENT_CONFIG_SIZE_MAX};
    const struct doc *encoded = doc_get(map, text_format(arena, "%s-data", key));

    out_value->file = tree_text(map, key);
    if (encoded == NULL || encoded->type != DOC_STRING || encoded->count == 0) {
        return ERR_OK;
    }
    if (out_value->file.size > 0) {
        return error_set(error, ERR_INVALID, "%s and %s-data are mutually exclusive", key, key);
    }
    if (base64_decode(doc_bytes(encoded), &data) != ERR_OK ||
        keep(arena, buffer_bytes(&data), &out_value->data) != ERR_OK) {
        return error_set(error, ERR_INVALID, "%s-data: expected base64", key);
    }
    return ERR_OK;
}

static bool is_given(const struct client_config_value *value)
{
    return value->data.size + value->file.size > 0;
}

/* Like kubectl, ignore unknown keys in the kubeconfig of an API server: other tools keep their own
 * settings there. In a webhook's kubeconfig they are errors. */
static enum err check_keys(
    const struct doc *map, const struct config_key *keys, bool is_api, struct error *error)
{
    if (!is_api || map == NULL || map->type != DOC_OBJECT) {
        return config_shape_check(map, keys, ITEMS_MAX, error);
    }
    for (uint32_t i = 0; i < map->count; i++) {
        struct doc one = *map;

        one.members += i;
        one.count = 1;
        for (const struct config_key *key = keys; key->name != NULL; key++) {
            if (text_is(doc_key(one.members), key->name) &&
                config_shape_check(&one, keys, ITEMS_MAX, error) != ERR_OK) {
                return ERR_INVALID;
            }
        }
    }
    return ERR_OK;
}

static enum err decode_cluster(const struct doc *cluster, bool is_api, struct arena *arena,
    struct client_config *config, struct error *error)
{
    static const struct config_key keys[] = {{"tls-server-name", DOC_STRING},
        {"server", DOC_STRING}, {"proxy-url", DOC_STRING}, {"certificate-authority", DOC_STRING},
        {"certificate-authority-data", DOC_STRING}, {"insecure-skip-tls-verify", DOC_BOOL},
        {"disable-compression", DOC_BOOL}, {"extensions", DOC_ARRAY}, {0}};
    const struct doc *extension = tree_at(
        find_item(cluster, "extensions", bytes_of_string("client.authentication.k8s.io/exec")),
        "extension");
    enum err err = check_keys(cluster, is_api ? keys : keys + 1, is_api, error);

    config->exec_config = extension != NULL ? *extension : doc_null();
    config->server_name = tree_text(cluster, "tls-server-name");
    config->server = tree_text(cluster, "server");
    config->proxy = tree_text(cluster, "proxy-url");
    config->skips_verification = tree_is_true(cluster, "insecure-skip-tls-verify");
    TRY(err);
    TRY(decode_pem(cluster, "certificate-authority", arena, &config->authority, error));
    if (!text_begins(config->server, "https://") && !text_begins(config->server, "http://")) {
        return error_set(error, ERR_INVALID, "server: expected an https:// or http:// URL");
    }
    if (config->skips_verification && is_given(&config->authority)) {
        return error_set(error, ERR_INVALID,
            "insecure-skip-tls-verify and certificate-authority are mutually exclusive");
    }
    return ERR_OK;
}

static enum err check_exec(const struct doc *exec, struct error *error)
{
    static const struct config_key keys[] = {{"apiVersion", DOC_STRING}, {"command", DOC_STRING},
        {"args", DOC_ARRAY}, {"env", DOC_ARRAY}, {"installHint", DOC_STRING},
        {"provideClusterInfo", DOC_BOOL}, {"interactiveMode", DOC_STRING}, {0}};
    struct bytes version = tree_text(exec, "apiVersion");

    TRY(check_keys(exec, keys, true, error));
    if (!text_is(version, "client.authentication.k8s.io/v1") &&
        !text_is(version, "client.authentication.k8s.io/v1beta1")) {
        return error_set(
            error, ERR_INVALID, "apiVersion: expected client.authentication.k8s.io/v1 or v1beta1");
    }
    if (tree_text(exec, "command").size == 0) {
        return error_set(error, ERR_INVALID, "command is required");
    }
    FOR_EACH (arg, tree_at(exec, "args")) {
        if (arg->type != DOC_STRING) {
            return error_set(error, ERR_INVALID, "args[%u]: expected a string", INDEX_OF(arg));
        }
    }
    return text_is(tree_text(exec, "interactiveMode"), "Always")
               ? error_set(error, ERR_INVALID, "interactiveMode: Always is not supported")
               : ERR_OK;
}

/* These keys change who the user is, so ignoring them is not safe. Some tools write empty ones. */
static enum err refuse_unsupported(const struct doc *user, struct error *error)
{
    static const char *const keys[] = {
        "as", "as-uid", "as-groups", "as-user-extra", "auth-provider", NULL};

    for (const char *const *key = keys; *key != NULL; key++) {
        const struct doc *value = doc_get(user, bytes_of_string(*key));
        bool has_size = value != NULL && (value->type == DOC_STRING || value->type == DOC_ARRAY ||
                                             value->type == DOC_OBJECT);

        if (has_size ? value->count > 0 : value != NULL && value->type != DOC_NULL) {
            return error_set(error, ERR_INVALID, "the key \"%s\" is not supported", *key);
        }
    }
    return ERR_OK;
}

static enum err decode_user(const struct doc *user, bool is_api, struct arena *arena,
    struct client_config *config, struct error *error)
{
    static const struct config_key keys[] = {{"exec", DOC_OBJECT},
        {"client-certificate", DOC_STRING}, {"client-certificate-data", DOC_STRING},
        {"client-key", DOC_STRING}, {"client-key-data", DOC_STRING}, {"token", DOC_STRING},
        {"tokenFile", DOC_STRING}, {"username", DOC_STRING}, {"password", DOC_STRING},
        {"as-user-extra", DOC_OBJECT}, {"extensions", DOC_ARRAY}, {0}};
    enum err err = ERR_OK;

    TRY(check_keys(user, is_api ? keys : keys + 1, is_api, error));
    if (refuse_unsupported(user, error) != ERR_OK) {
        return ERR_INVALID;
    }
    if (tree_at(user, "exec") != NULL && tree_at(user, "exec")->type != DOC_NULL) {
        config->exec = *tree_at(user, "exec");
        err = check_exec(&config->exec, error);
        error_prefix(error, "exec");
    }
    config->token.data = tree_text(user, "token");
    config->token.file = tree_text(user, "tokenFile");
    config->username = tree_text(user, "username");
    config->password = tree_text(user, "password");
    TRY(err);
    TRY(decode_pem(user, "client-certificate", arena, &config->certificate, error));
    TRY(decode_pem(user, "client-key", arena, &config->key, error));
    if (is_given(&config->certificate) != is_given(&config->key)) {
        return error_set(
            error, ERR_INVALID, "client-certificate and client-key must be set together");
    }
    if (is_given(&config->token) && config->username.size > 0) {
        return error_set(error, ERR_INVALID, "token and username are mutually exclusive");
    }
    return ERR_OK;
}

static enum err decode_context(const struct doc *doc, const struct client_config_options *options,
    struct arena *arena, struct client_config *config, struct error *error)
{
    struct bytes name = options->context != NULL ? bytes_of_string(options->context)
                                                 : tree_text(doc, "current-context");
    const struct doc *context = tree_at(find_item(doc, "contexts", name), "context");
    const struct doc *cluster = find_item(doc, "clusters", tree_text(context, "cluster"));
    struct bytes user_name = tree_text(context, "user");
    const struct doc *user =
        context != NULL && user_name.size == 0 ? NULL : find_item(doc, "users", user_name);
    enum err err;

    if (context == NULL && name.size > 0) {
        return error_set(error, ERR_INVALID, "there is no context \"%.*s\"", TEXT_OF(name));
    }
    if (cluster == NULL) {
        return error_set(error, ERR_INVALID,
            "expected a kubeconfig whose current-context names one of its clusters");
    }
    if (user == NULL && user_name.size > 0) {
        return error_set(error, ERR_INVALID, "there is no user \"%.*s\"", TEXT_OF(user_name));
    }
    config->context = tree_text(find_item(doc, "contexts", name), "name");
    err = decode_cluster(tree_at(cluster, "cluster"), options->is_api, arena, config, error);
    if (err != ERR_OK) {
        error_prefix(error, "cluster");
        return err;
    }
    err = decode_user(tree_at(user, "user"), options->is_api, arena, config, error);
    if (err != ERR_OK) {
        error_prefix(error, "user");
    }
    return err;
}

enum err client_config_decode(struct bytes text, const struct client_config_options *options,
    struct arena *arena, struct client_config *out_config, struct error *error)
{
    struct client_config config = {0};
    struct doc doc;

    TRY(doc_yaml_decode(text, arena, &doc, error));
    TRY(decode_context(&doc, options, arena, &config, error));
    *out_config = config;
    return ERR_OK;
}

/* -- Files ------------------------------------------------------------------------------------- */

struct loading {
    struct env *env;
    struct arena *arena;
    struct bytes dir; /* The kubeconfig's directory, from client_config_dir(). */
    const struct client_config_visitor *visitor;
};

static enum err load_value(
    const struct loading *loading, struct client_config_value *value, struct error *error)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = CLIENT_CONFIG_SIZE_MAX};
    struct bytes dir = text_begins(value->file, "/") ? bytes_of_string("") : loading->dir;
    struct bytes path;
    enum err err;

    if (value->file.size == 0) {
        return ERR_OK;
    }
    path = text_format(loading->arena, "%.*s%.*s", TEXT_OF(dir), TEXT_OF(value->file));
    if (path.size > 0 && loading->visitor != NULL) {
        loading->visitor->note(loading->visitor->data, (const char *)path.base);
        return ERR_OK;
    }
    err = path.size == 0 ? ERR_NO_MEMORY
                         : key_file_read(loading->env, (const char *)path.base, &content, error);
    if (err == ERR_OK && content.size == 0) {
        return error_set(error, ERR_INVALID, "%.*s is empty", TEXT_OF(path));
    }
    if (err == ERR_OK) {
        err = keep(loading->arena, buffer_bytes(&content), &value->data);
    }
    return err == ERR_NO_MEMORY ? error_set(error, err, "out of memory") : err;
}

static enum err load_pem(const struct loading *loading, const char *name,
    struct client_config_value *value, struct error *error)
{
    static const char mark[] = "-----BEGIN ";

    TRY(load_value(loading, value, error));
    if (value->data.size > 0 &&
        memmem(value->data.base, value->data.size, mark, sizeof mark - 1) == NULL) {
        return error_set(error, ERR_INVALID, "%s: expected PEM", name);
    }
    return ERR_OK;
}

static enum err load_token(
    const struct loading *loading, struct client_config_value *value, struct error *error)
{
    struct bytes *token = &value->data;
    enum err err = load_value(loading, value, error);

    while (token->size > 0 && token->base[token->size - 1] <= ' ') {
        token->size--;
    }
    TRY(err);
    for (size_t i = 0; i < token->size; i++) {
        if (token->base[i] < ' ' || token->base[i] > '~') {
            return error_set(error, ERR_INVALID, "token: expected one line of ASCII");
        }
    }
    return ERR_OK;
}

static enum err load_files(
    const struct loading *loading, struct client_config *config, struct error *error)
{
    TRY(load_pem(loading, "certificate-authority", &config->authority, error));
    TRY(load_pem(loading, "client-certificate", &config->certificate, error));
    TRY(load_pem(loading, "client-key", &config->key, error));
    return load_token(loading, &config->token, error);
}

bool client_config_is_same(const struct client_config *one, const struct client_config *other)
{
    return bytes_are_equal(one->server, other->server) &&
           bytes_are_equal(one->proxy, other->proxy) &&
           bytes_are_equal(one->username, other->username) &&
           bytes_are_equal(one->password, other->password) &&
           one->skips_verification == other->skips_verification &&
           bytes_are_equal(one->authority.data, other->authority.data) &&
           bytes_are_equal(one->certificate.data, other->certificate.data) &&
           bytes_are_equal(one->key.data, other->key.data) &&
           bytes_are_equal(one->token.data, other->token.data);
}

struct bytes client_config_dir(const char *path)
{
    const char *slash = strrchr(path, '/');

    return bytes_of(path, slash != NULL ? (size_t)(slash - path) + 1 : 0);
}

enum err client_config_load_user(struct env *env, const char *path, const struct doc *user,
    const struct client_config_visitor *visitor, struct arena *arena,
    struct client_config *out_config, struct error *error)
{
    const struct loading loading = {env, arena, client_config_dir(path), visitor};

    *out_config = (struct client_config){0};
    TRY(decode_user(user, false, arena, out_config, error));
    return load_files(&loading, out_config, error);
}

enum err client_config_load(struct env *env, const char *path,
    const struct client_config_options *options, struct arena *arena,
    struct client_config *out_config, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = CLIENT_CONFIG_SIZE_MAX};
    const struct client_config_visitor *visitor = options->visitor;
    const struct loading loading = {env, arena, client_config_dir(path), visitor};
    struct client_config config;
    enum err err = visitor != NULL ? visitor->read(visitor->data, path, &text, error)
                                   : data_dir_read_path(env, path, &text, error);

    if (err == ERR_NOT_FOUND && options->is_api && strchr(path, ':') != NULL) {
        error_prefix(error, "expected one file, not a list (merge the files with \"kubectl config "
                            "view --flatten\")");
    }
    TRY(err);
    err = client_config_decode(buffer_bytes(&text), options, arena, &config, error);
    if (err == ERR_OK) {
        err = load_files(&loading, &config, error);
    }
    if (err != ERR_OK) {
        error_prefix(error, "%s", path);
        return err;
    }
    *out_config = config;
    return ERR_OK;
}
