/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/keyring.h"

#include <fnmatch.h>
#include <stdio.h>

#include "agent/c_string.h"
#include "agent/images/plain_text.h"
#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"

enum { TEXT_SIZE_MAX = 4 << 20, LABEL_MAX = 255 };

/* -- Reading ----------------------------------------------------------------------------------- */

static uint8_t url_safe_digit(uint8_t digit)
{
    switch (digit) {
    case '+':
        return '-';
    case '/':
        return '_';
    default:
        return digit;
    }
}

/* Accepts line breaks and missing padding, which common tools produce. */
static enum err decode_base64(struct bytes text, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer plain = {.size_max = TEXT_SIZE_MAX};

    while (text.size > 0 && text.base[text.size - 1] == '=') {
        text.size--;
    }
    for (size_t i = 0; i < text.size; i++) {
        uint8_t digit = url_safe_digit(text.base[i]);

        if (digit != '\r' && digit != '\n') {
            TRY(buffer_append(&plain, &digit, 1));
        }
    }
    return base64_decode_url_loose(buffer_bytes(&plain), out);
}

/* Normalize a registry key. All aliases of Docker Hub, such as "https://index.docker.io/v1/",
 * become "docker.io". */
static const char *read_registry(struct bytes key, struct arena *arena)
{
    static const char *const schemes[] = {"https://", "http://"};
    static const char *const versions[] = {"/v1/", "/v2/"};
    struct bytes host;
    struct bytes path;
    size_t size = 0;

    for (size_t i = 0; i < 2; i++) {
        if (text_begins(key, schemes[i])) {
            key = bytes_of(key.base + strlen(schemes[i]), key.size - strlen(schemes[i]));
            break;
        }
    }
    while (size < key.size && key.base[size] != '/') {
        size++;
    }
    host = bytes_of(key.base, size);
    path = bytes_of(key.base + size, key.size - size);
    for (size_t i = 0; i < 2; i++) {
        if (text_begins(path, versions[i])) {
            path = bytes_of(path.base + 3, path.size - 3);
            break;
        }
    }
    if (text_is(path, "/") || text_is(path, "/v1") || text_is(path, "/v2")) {
        path.size = 0;
    }
    if (text_is_alike(host, "index.docker.io") || text_is_alike(host, "registry-1.docker.io")) {
        host = bytes_of_string("docker.io");
    }
    return (const char *)text_format(arena, "%.*s%.*s", TEXT_OF(host), TEXT_OF(path)).base;
}

/* "auth" holds user and password, and takes precedence over "username" and "password". */
static enum err read_entry(
    const struct doc *entry, struct arena *arena, struct runtime_credential *out)
{
    AUTO(buffer_deinit) struct buffer plain = {0};
    struct bytes user = GET_TEXT(entry, RegistryAuth.username);
    struct bytes password = GET_TEXT(entry, RegistryAuth.password);
    struct bytes both = GET_TEXT(entry, RegistryAuth.auth);

    if (entry->type != DOC_OBJECT) {
        return ERR_MALFORMED;
    }
    if (both.size > 0) {
        const uint8_t *colon;

        buffer_init(&plain, TEXT_SIZE_MAX);
        TRY(decode_base64(both, &plain));
        colon = plain.size == 0 ? NULL : memchr(plain.base, ':', plain.size);
        if (colon == NULL) {
            return ERR_MALFORMED;
        }
        user = bytes_of(plain.base, (size_t)(colon - plain.base));
        password = bytes_of(colon + 1, plain.size - user.size - 1);
    }
    out->password = c_string_of(arena, password);
    if (user.size > 0) {
        out->user = c_string_of(arena, user);
    }
    return out->password == NULL || (user.size > 0 && out->user == NULL) ? ERR_MALFORMED : ERR_OK;
}

/* Copy the credentials into a new array with room for `more`. */
static struct runtime_credential *make_longer(const struct keyring *keyring, size_t more)
{
    struct runtime_credential *longer =
        arena_alloc_array(keyring->arena, keyring->count + more, sizeof *longer);

    if (longer != NULL && keyring->count > 0) {
        memcpy(longer, keyring->credentials, keyring->count * sizeof *longer);
    }
    return longer;
}

static enum err add_all(
    struct keyring *keyring, const struct doc *entries, const char *secret, struct error *error)
{
    size_t count = keyring->count;
    struct runtime_credential *longer;

    if (entries == NULL || entries->type != DOC_OBJECT) {
        return error_set(error, ERR_MALFORMED, "the registry credentials are not a JSON object");
    }
    if (entries->count + count > KEYRING_COUNT_MAX) {
        return error_set(error, ERR_TOO_MANY, "more than %d registries", KEYRING_COUNT_MAX);
    }
    longer = make_longer(keyring, entries->count);
    if (longer == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    for (uint32_t i = 0; i < entries->count; i++) {
        struct runtime_credential credential = {.secret = secret};
        enum err err = ERR_NO_MEMORY;

        credential.registry = read_registry(doc_key(&entries->members[i]), keyring->arena);
        if (credential.registry != NULL) {
            err = read_entry(&entries->members[i].value, keyring->arena, &credential);
        }
        if (err != ERR_OK) {
            return error_set(error, err, "registry %u: %s", i + 1, err_text(err));
        }
        if (credential.user != NULL) {
            longer[count++] = credential;
        }
    }
    keyring->credentials = longer;
    keyring->count = count;
    return ERR_OK;
}

/* The JSON decoder's message is dropped, because it could quote a password. */
static enum err read_json(
    struct bytes text, struct arena *arena, struct doc *out_doc, struct error *error)
{
    enum err err =
        text.size > TEXT_SIZE_MAX ? ERR_TOO_BIG : doc_json_decode(text, arena, out_doc, NULL);

    return err == ERR_OK ? ERR_OK : error_set(error, err, "not JSON: %s", err_text(err));
}

enum err keyring_decode(
    struct keyring *keyring, struct bytes text, const char *secret, struct error *error)
{
    struct doc doc;

    TRY(read_json(text, keyring->arena, &doc, error));
    return add_all(keyring, GET(&doc, DockerConfig.auths), secret, error);
}

enum err keyring_add_entries(
    struct keyring *keyring, const struct doc *entries, struct error *error)
{
    return add_all(keyring, entries, NULL, error);
}

enum err keyring_append(
    struct keyring *keyring, const struct runtime_credential *credentials, size_t count)
{
    struct runtime_credential *longer = make_longer(keyring, count);

    if (longer == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < count; i++) {
        longer[keyring->count++] = credentials[i];
    }
    keyring->credentials = longer;
    return ERR_OK;
}

enum err keyring_add_secret(
    struct keyring *keyring, const struct doc *doc, const char *secret, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = TEXT_SIZE_MAX};
    struct bytes type = GET_TEXT(doc, Secret.type);
    const struct doc *data = GET(doc, Secret.data);
    bool is_old = text_is(type, "kubernetes.io/dockercfg");
    struct doc entries;
    enum err err;

    /* The Secret's name is required: without it, any pod could use the pulled image. */
    if (secret == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    if (!is_old && !text_is(type, "kubernetes.io/dockerconfigjson")) {
        return error_set(error, ERR_INVALID, "its type is not kubernetes.io/dockerconfigjson");
    }
    err = decode_base64(tree_text(data, is_old ? ".dockercfg" : ".dockerconfigjson"), &text);
    if (err != ERR_OK) {
        return error_set(error, err, "%s", err_text(err));
    }
    if (!is_old) {
        return keyring_decode(keyring, buffer_bytes(&text), secret, error);
    }
    TRY(read_json(buffer_bytes(&text), keyring->arena, &entries, error));
    return add_all(keyring, &entries, secret, error);
}

enum err keyring_add_unread(struct keyring *keyring, const char *secret)
{
    struct runtime_credential *longer;

    if (keyring->count >= KEYRING_COUNT_MAX) {
        return ERR_TOO_MANY;
    }
    longer = make_longer(keyring, 1);
    if (longer == NULL || secret == NULL) {
        return ERR_NO_MEMORY;
    }
    longer[keyring->count++] = (struct runtime_credential){.secret = secret};
    keyring->credentials = longer;
    return ERR_OK;
}

/* -- Choosing ---------------------------------------------------------------------------------- */

/* Remove the port from `host` and return it, or an empty string. */
static struct bytes take_port(struct bytes *host)
{
    for (size_t i = host->size; i > 0 && host->base[i - 1] != ']'; i--) {
        if (host->base[i - 1] == ':') {
            struct bytes port = bytes_of(host->base + i, host->size - i);

            host->size = i - 1;
            return port;
        }
    }
    return bytes_of(NULL, 0);
}

static bool is_label_alike(struct bytes pattern, struct bytes label)
{
    char texts[2][LABEL_MAX + 1];

    if (pattern.size > LABEL_MAX || label.size > LABEL_MAX) {
        return false;
    }
    (void)snprintf(texts[0], sizeof texts[0], "%.*s", TEXT_OF(pattern));
    (void)snprintf(texts[1], sizeof texts[1], "%.*s", TEXT_OF(label));
    return fnmatch(texts[0], texts[1], FNM_CASEFOLD) == 0;
}

static bool is_host_alike(struct bytes pattern, const char *domain)
{
    struct bytes host = bytes_of_string(domain);
    struct bytes port;
    struct bytes parts[2];

    if (text_is_alike(pattern, domain)) {
        return true;
    }
    port = take_port(&pattern);
    if (!bytes_are_equal(port, take_port(&host))) {
        return false;
    }
    while (text_next(&pattern, '.', &parts[0])) {
        if (!text_next(&host, '.', &parts[1]) || !is_label_alike(parts[0], parts[1])) {
            return false;
        }
    }
    return host.size == 0;
}

bool keyring_is_for(const struct runtime_credential *credential, const struct reference *reference)
{
    const char *registry = credential->registry;
    size_t size = registry == NULL ? 0 : strcspn(registry, "/");

    return size > 0 && is_host_alike(bytes_of(registry, size), reference->domain) &&
           (registry[size] == '\0' ||
               text_begins(bytes_of_string(reference->path), registry + size + 1));
}

/* Descending order puts a longer path before its prefix, and letters and digits before "*". */
static bool is_before(const struct runtime_credential *a, const struct runtime_credential *b)
{
    int order = strcmp(a->registry, b->registry);

    return order > 0 || (order == 0 && a < b);
}

const struct runtime_credential *keyring_next(const struct runtime_credential *credentials,
    size_t count, const struct reference *reference, const struct runtime_credential *previous)
{
    const struct runtime_credential *best = NULL;

    for (size_t i = 0; i < count; i++) {
        const struct runtime_credential *one = &credentials[i];

        if (keyring_is_for(one, reference) && (previous == NULL || is_before(previous, one)) &&
            (best == NULL || is_before(one, best))) {
            best = one;
        }
    }
    return best;
}
