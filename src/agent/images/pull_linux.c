/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/pull_linux.h"

#include <errno.h>
#include <openssl/evp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/keyring.h"
#include "base/auto.h"
#include "base/platform.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/trace.h"

enum {
    ARENA_MAX = 64 << 20,
    ATTEMPTS_MAX = 5,
    CHUNK = 64 << 10,
    LISTS_MAX = 4,
    WAIT_STEP_MS = 200,
    WAIT_MAX_MS = 60000
};

const char *pull_architecture(void)
{
    return PLATFORM_ARCHITECTURE;
}

const char *pull_variant(void)
{
#if defined(__aarch64__)
    return "v8";
#else
    return "";
#endif
}

/* One pull. */
struct pull {
    struct image_store *store;
    const struct registry_options *options;
    struct registry *registry;
    struct reference reference;
    struct arena arena;
    char digest[REFERENCE_DIGEST_SIZE + 1]; /* Of the manifest that the reference led to. */
    struct manifest manifest;
    struct image_config config;
    struct error *error;
};

static void write_digest(const uint8_t hash[SHA256_SIZE], char out_text[REFERENCE_DIGEST_SIZE + 1])
{
    (void)snprintf(out_text, 8, "sha256:");
    for (size_t i = 0; i < SHA256_SIZE; i++) {
        (void)snprintf(out_text + 7 + 2 * i, 3, "%02x", hash[i]);
    }
}

/* -- Manifests --------------------------------------------------------------------------------- */

/* A registry that is asked too often may say when it answers again; false: it does not, or so late
 * that others should not wait for this pull. */
static bool wait_as_told(const struct pull *pull, enum err err)
{
    uint64_t left_ms = registry_retry_after_s(pull->registry) * 1000;

    if ((err != ERR_TOO_MANY && err != ERR_UNAVAILABLE) || left_ms == 0 || left_ms > WAIT_MAX_MS) {
        return false;
    }
    for (; left_ms > 0; left_ms -= WAIT_STEP_MS) {
        if (pull->options->is_canceled != NULL && pull->options->is_canceled(pull->options->data)) {
            return false;
        }
        (void)poll(NULL, 0, WAIT_STEP_MS);
    }
    return true;
}

/* `digest` is what the manifest must have; "": any. */
static enum err get_manifest(struct pull *pull, const char *tag, const char *digest,
    char out_digest[REFERENCE_DIGEST_SIZE + 1])
{
    AUTO(buffer_deinit) struct buffer text = {0};
    uint8_t hash[SHA256_SIZE];
    int attempts = 0;
    enum err err;

    buffer_init(&text, MANIFEST_SIZE_MAX);
    do {
        err = registry_get_manifest(
            pull->registry, digest[0] != '\0' ? digest : tag, &text, pull->error);
    } while (err != ERR_OK && ++attempts < ATTEMPTS_MAX && wait_as_told(pull, err));
    if (err != ERR_OK) {
        return err;
    }
    sha256_of(buffer_bytes(&text), hash);
    write_digest(hash, out_digest);
    if (digest[0] != '\0' && strcmp(digest, out_digest) != 0) {
        return error_set(
            pull->error, ERR_CORRUPT, "the manifest has the digest %s, not %s", out_digest, digest);
    }
    return manifest_decode(buffer_bytes(&text), &pull->arena, &pull->manifest, pull->error);
}

/* A list may lead to lists. */
static enum err find_manifest(struct pull *pull)
{
    char ignored[REFERENCE_DIGEST_SIZE + 1];
    enum err err = get_manifest(pull, pull->reference.tag, pull->reference.digest, pull->digest);

    for (int i = 0; i < LISTS_MAX && err == ERR_OK && pull->manifest.is_list; i++) {
        const struct manifest_entry *entry =
            manifest_select(&pull->manifest, "linux", pull_architecture(), pull_variant());

        if (entry == NULL) {
            return error_set(pull->error, ERR_UNSUPPORTED, "there is no image for linux/%s",
                pull_architecture());
        }
        err = get_manifest(pull, "", entry->manifest.digest, ignored);
    }
    if (err == ERR_OK && pull->manifest.is_list) {
        err = error_set(
            pull->error, ERR_UNSUPPORTED, "manifest lists are nested more than %d deep", LISTS_MAX);
    }
    return err;
}

/* -- Blobs ------------------------------------------------------------------------------------- */

/* A blob on its way into its part, hashed as it comes. */
struct arrival {
    int fd;
    EVP_MD_CTX *hash;
    uint64_t size;     /* Bytes that are there. */
    uint64_t size_max; /* What the manifest says. */
};

static void arrival_deinit(struct arrival *arrival)
{
    folder_close(&arrival->fd);
    EVP_MD_CTX_free(arrival->hash);
}

/* Hash what came in before. */
static enum err take_up(struct arrival *arrival)
{
    unsigned char chunk[CHUNK];

    arrival->size = 0;
    if (EVP_DigestInit_ex(arrival->hash, EVP_sha256(), NULL) != 1) {
        return ERR_NO_MEMORY;
    }
    for (;;) {
        ssize_t size = pread(arrival->fd, chunk, sizeof chunk, (off_t)arrival->size);

        if (size < 0 && errno == EINTR) {
            continue;
        }
        if (size < 0) {
            return err_from_errno(errno);
        }
        if (size == 0) {
            return ERR_OK;
        }
        if (EVP_DigestUpdate(arrival->hash, chunk, (size_t)size) != 1) {
            return ERR_NO_MEMORY;
        }
        arrival->size += (uint64_t)size;
    }
}

static enum err begin_anew(struct arrival *arrival)
{
    arrival->size = 0;
    if (ftruncate(arrival->fd, 0) != 0) {
        return err_from_errno(errno);
    }
    return EVP_DigestInit_ex(arrival->hash, EVP_sha256(), NULL) == 1 ? ERR_OK : ERR_NO_MEMORY;
}

static enum err on_begin(void *data, uint64_t offset)
{
    struct arrival *arrival = data;
    enum err err = offset == arrival->size ? ERR_OK : begin_anew(arrival);

    if (err == ERR_OK && lseek(arrival->fd, (off_t)arrival->size, SEEK_SET) < 0) {
        err = err_from_errno(errno);
    }
    return err;
}

static enum err on_bytes(void *data, struct bytes bytes)
{
    struct arrival *arrival = data;

    if (bytes.size > arrival->size_max - arrival->size) {
        return ERR_TOO_BIG;
    }
    arrival->size += bytes.size;
    if (EVP_DigestUpdate(arrival->hash, bytes.base, bytes.size) != 1) {
        return ERR_NO_MEMORY;
    }
    return folder_write_all(arrival->fd, bytes);
}

static bool is_passing(enum err err)
{
    return err == ERR_CONNECTION || err == ERR_TIMEOUT || err == ERR_UNAVAILABLE;
}

/* As long as a broken transfer has brought something it is taken up again. */
static enum err transfer(struct pull *pull, const struct descriptor *blob, struct arrival *arrival)
{
    const struct registry_sink sink = {.on_begin = on_begin, .on_bytes = on_bytes, .data = arrival};
    unsigned failures = 0;

    for (;;) {
        uint64_t before = arrival->size;
        enum err err;

        if (arrival->size == blob->size && blob->size > 0) {
            return ERR_OK;
        }
        err = registry_get_blob(pull->registry, blob->digest, arrival->size, &sink, pull->error);
        failures = arrival->size > before ? 0 : failures + 1;
        if (failures == ATTEMPTS_MAX || (!is_passing(err) && !wait_as_told(pull, err))) {
            return err;
        }
    }
}

static bool has_digest(struct arrival *arrival, const char *digest)
{
    char text[REFERENCE_DIGEST_SIZE + 1];
    uint8_t hash[EVP_MAX_MD_SIZE];
    unsigned size;

    if (EVP_DigestFinal_ex(arrival->hash, hash, &size) != 1 || size != SHA256_SIZE) {
        return false;
    }
    write_digest(hash, text);
    return strcmp(text, digest) == 0;
}

/* Have the whole verified blob in the arrival's file. */
static enum err fetch(struct pull *pull, const struct descriptor *blob, struct arrival *arrival)
{
    enum err err;

    arrival->size_max = blob->size;
    arrival->hash = EVP_MD_CTX_new();
    err = arrival->hash == NULL ? ERR_NO_MEMORY : take_up(arrival);
    if (err == ERR_OK && arrival->size > blob->size) {
        err = begin_anew(arrival);
    }
    if (err != ERR_OK) {
        return error_set(pull->error, err, "%s: %s", blob->digest, err_text(err));
    }
    err = transfer(pull, blob, arrival);
    if (err != ERR_OK) {
        return err;
    }
    if (arrival->size != blob->size || !has_digest(arrival, blob->digest)) {
        image_store_drop_part(pull->store, blob->digest);
        return error_set(pull->error, ERR_CORRUPT,
            "%s: the downloaded data does not match the digest", blob->digest);
    }
    return ERR_OK;
}

static enum err get_config(struct pull *pull)
{
    const struct descriptor *blob = &pull->manifest.config;
    AUTO(arrival_deinit) struct arrival arrival = {.fd = -1};
    AUTO(buffer_deinit) struct buffer text = {0};
    enum err err;

    if (blob->size > IMAGE_CONFIG_SIZE_MAX) {
        return error_set(pull->error, ERR_TOO_BIG, "the configuration has more than %u bytes",
            IMAGE_CONFIG_SIZE_MAX);
    }
    if (!image_store_has_blob(pull->store, blob->digest)) {
        char path[64];

        err = image_store_open_part(pull->store, blob->digest, &arrival.fd, pull->error);
        if (err == ERR_OK) {
            err = fetch(pull, blob, &arrival);
        }
        if (err != ERR_OK) {
            return err;
        }
        buffer_init(&text, IMAGE_CONFIG_SIZE_MAX);
        (void)snprintf(path, sizeof path, "/proc/self/fd/%d", arrival.fd);
        err = folder_read(path, &text, pull->error);
        if (err == ERR_OK) {
            err = image_store_put_blob(pull->store, blob->digest, buffer_bytes(&text), pull->error);
        }
        image_store_drop_part(pull->store, blob->digest);
        if (err != ERR_OK) {
            return err;
        }
    }
    return image_store_config(pull->store, blob->digest, &pull->arena, &pull->config, pull->error);
}

static enum err get_layer(struct pull *pull, size_t place)
{
    const struct descriptor *blob = &pull->manifest.layers[place];
    const char *diff_id = pull->config.diff_ids[place];
    AUTO(arrival_deinit) struct arrival arrival = {.fd = -1};
    enum err err;

    if (image_store_has_layer(pull->store, diff_id)) {
        return ERR_OK;
    }
    err = image_store_open_part(pull->store, blob->digest, &arrival.fd, pull->error);
    if (err != ERR_OK) {
        return err;
    }
    /* Whoever had the part while we waited may have brought the layer in. */
    if (!image_store_has_layer(pull->store, diff_id)) {
        err = fetch(pull, blob, &arrival);
        if (err == ERR_OK && lseek(arrival.fd, 0, SEEK_SET) < 0) {
            err = folder_fail(pull->error, "seek", blob->digest);
        }
        if (err == ERR_OK) {
            err = image_store_add_layer(
                pull->store, arrival.fd, pull->config.diff_ids, place, pull->error);
        }
    }
    if (err == ERR_OK || err == ERR_CORRUPT || err == ERR_INVALID) {
        image_store_drop_part(pull->store, blob->digest);
    }
    return err;
}

/* -- The image --------------------------------------------------------------------------------- */

static enum err enter_image(
    struct pull *pull, const char *secret, uint64_t wall_ms, struct pull_outcome *out)
{
    char name[REFERENCE_NAME_MAX + 1];
    const char *secrets[2] = {NULL};
    struct image_record record = {.id = pull->manifest.config.digest,
        .layers = pull->config.diff_ids,
        .size = pull->manifest.config.size,
        .used_ms = wall_ms};
    struct reference by_tag = pull->reference;
    struct reference by_digest = pull->reference;
    char tag_text[REFERENCE_TEXT_MAX + 1];

    for (size_t i = 0; i < pull->manifest.layers_count; i++) {
        record.size += pull->manifest.layers[i].size;
    }
    by_tag.digest[0] = '\0';
    by_digest.tag[0] = '\0';
    memcpy(by_digest.digest, pull->digest, sizeof by_digest.digest);
    reference_write(&by_tag, tag_text);
    reference_write(&by_digest, out->repo_digest);
    if (secret != NULL) {
        reference_write_name(&pull->reference, name);
        secrets[0] = (const char *)text_format(&pull->arena, "%s %s", name, secret).base;
        if (secrets[0] == NULL) {
            return error_set(pull->error, ERR_NO_MEMORY, "out of memory");
        }
        record.secrets = secrets;
    }
    memcpy(out->image_id, record.id, sizeof out->image_id);
    out->was_pulled = true;
    out->size = record.size;
    return image_store_add(pull->store, &record,
        pull->reference.digest[0] == '\0' ? tag_text : NULL, out->repo_digest, pull->error);
}

static enum err pull_all(
    struct pull *pull, const char *secret, uint64_t wall_ms, struct pull_outcome *out)
{
    enum err err = find_manifest(pull);

    if (err == ERR_OK) {
        err = get_config(pull);
    }
    if (err == ERR_OK && pull->config.layers_count != pull->manifest.layers_count) {
        err = error_set(pull->error, ERR_CORRUPT,
            "the manifest has %zu layers, but the image configuration has %zu",
            pull->manifest.layers_count, pull->config.layers_count);
    }
    for (size_t i = 0; i < pull->manifest.layers_count && err == ERR_OK; i++) {
        err = get_layer(pull, i);
    }
    return err == ERR_OK ? enter_image(pull, secret, wall_ms, out) : err;
}

/* Whether the image that is here, if any, is still what the registry has under its name. That is
 * asked without getting anything, where the registry can tell. */
static enum err check_present(
    struct pull *pull, const struct pull_outcome *present, bool *out_is_present)
{
    const char *digest = strrchr(present->repo_digest, '@');
    char now[REFERENCE_DIGEST_SIZE + 1];
    struct error error = {0};
    enum err err;

    *out_is_present = false;
    if (digest == NULL) {
        return ERR_OK;
    }
    err = registry_find_digest(pull->registry,
        pull->reference.digest[0] != '\0' ? pull->reference.digest : pull->reference.tag, now,
        &error);
    if (err == ERR_CONNECTION || err == ERR_TIMEOUT || err == ERR_TLS || err == ERR_CANCELED) {
        *pull->error = error; /* Asking for more would go the same way. */
        return err;
    }
    *out_is_present = err == ERR_OK && strcmp(digest + 1, now) == 0;
    return ERR_OK;
}

/* With one credential after the other until the registry accepts one; without any where there is
 * none for the image. */
static enum err pull_in_turn(struct pull *pull, const struct registry_endpoint *endpoint,
    const struct keyring *keyring, uint64_t wall_ms, struct pull_outcome *out)
{
    const struct pull_outcome present = *out;
    const struct runtime_credential *all = keyring->credentials;
    const struct reference *remote = &endpoint->reference;
    size_t count = keyring->count;
    const struct runtime_credential *next = keyring_next(all, count, remote, NULL);
    struct registry_options own = *pull->options;
    bool is_present = false;
    bool is_refused;
    enum err err;

    own.endpoint = endpoint;
    do {
        own.credential = next;
        *pull->error = (struct error){0};
        err = registry_create(remote, &own, &pull->registry, pull->error);
        if (err == ERR_OK) {
            err = check_present(pull, &present, &is_present);
        }
        if (err == ERR_OK && !is_present) {
            err = pull_all(pull, next == NULL ? NULL : next->secret, wall_ms, out);
        }
        registry_destroy(&pull->registry);
        is_refused = err == ERR_UNAUTHORIZED || err == ERR_FORBIDDEN;
        next = next == NULL ? NULL : keyring_next(all, count, remote, next);
        /* Some registries do not know an image that they do not give. */
    } while (next != NULL && (is_refused || err == ERR_NOT_FOUND));
    if (is_refused && own.credential == NULL) {
        error_prefix(pull->error, "without credentials");
    }
    out->was_pulled = err == ERR_OK;
    return err;
}

/* Credentials go only to the host that they name, so a mirror never sees those of its registry. */
static enum err pull_from(struct pull *pull, const struct runtime_image_request *image_request,
    const struct registry_endpoint *endpoint, uint64_t wall_ms, struct pull_outcome *out)
{
    struct keyring keyring = {.arena = &pull->arena};
    struct error plugin = {0};
    enum err err =
        keyring_append(&keyring, image_request->credentials, image_request->credentials_count);

    if (err != ERR_OK) {
        return error_set(pull->error, err, "out of memory");
    }
    if (image_sources_credentials(
            pull->options->sources, &endpoint->reference, &keyring, &plugin) != ERR_OK) {
        trace(TRACE_WARNING, "images", "%s", plugin.text);
    }
    err = pull_in_turn(pull, endpoint, &keyring, wall_ms, out);
    if (err != ERR_OK && plugin.code != ERR_OK) {
        error_prefix(pull->error, "%s", plugin.text);
    }
    return err;
}

/* From the mirrors, then from the registry itself. The error has the first and the last failure. */
static enum err pull_from_any(struct pull *pull, const struct runtime_image_request *image_request,
    uint64_t wall_ms, struct pull_outcome *out)
{
    const struct registry_config *config = image_sources_registries(pull->options->sources);
    const struct pull_outcome present = *out;
    struct registry_endpoint endpoint;
    struct error first = {0};
    size_t place = 0;

    for (;; place++) {
        enum err err = registry_config_endpoint(
            config, &pull->reference, place, &pull->arena, &endpoint, pull->error);

        if (err == ERR_NOT_FOUND) {
            break;
        }
        *out = present;
        err = err == ERR_OK ? pull_from(pull, image_request, &endpoint, wall_ms, out) : err;
        if (err == ERR_OK && place > 0) {
            trace(TRACE_WARNING, "images", "%s came from %s, because a mirror failed: %s",
                image_request->reference, endpoint.reference.domain, first.text);
        }
        if (err == ERR_OK || err == ERR_CANCELED || err == ERR_NO_SPACE) {
            return err;
        }
        first = place == 0 ? *pull->error : first;
    }
    if (place > 1) {
        error_prefix(pull->error, "%s; last endpoint", first.text);
    }
    return pull->error->code;
}

/* Whether the pod need not ask the registry for the image that is here. */
static bool is_open(const struct image_record *record, const struct reference *reference,
    const struct runtime_image_request *image_request)
{
    char name[REFERENCE_NAME_MAX + 1];
    bool is_found;

    reference_write_name(reference, name);
    is_found = image_index_is_open(record, name, NULL);
    for (size_t i = 0; i < image_request->credentials_count && !is_found; i++) {
        const struct runtime_credential *credential = &image_request->credentials[i];

        is_found = (credential->registry == NULL || keyring_is_for(credential, reference)) &&
                   image_index_is_open(record, name, credential->secret);
    }
    return is_found;
}

/* What the index says of it; also ERR_NOT_FOUND where a part of it is gone, or it came with
 * credentials that the request does not have. */
static enum err find_present(struct pull *pull, const struct runtime_image_request *image_request,
    uint64_t wall_ms, struct pull_outcome *out, struct error *error)
{
    const struct reference *reference = &pull->reference;
    struct image_record record;
    struct error ignored;
    char name[REFERENCE_NAME_MAX + 1];
    size_t size;
    enum err err = image_store_find(pull->store, reference, &pull->arena, &record, error);

    if (err != ERR_OK) {
        return err;
    }
    for (size_t i = 0; record.layers[i] != NULL; i++) {
        if (!image_store_has_layer(pull->store, record.layers[i])) {
            return error_set(error, ERR_NOT_FOUND, "a layer of the image is missing");
        }
    }
    if (!is_open(&record, reference, image_request)) {
        return error_set(error, ERR_NOT_FOUND, "the image was pulled with different credentials");
    }
    /* A container is made of it soon. On a full disk that cannot be noted, and need not fail. */
    (void)!image_store_note_use(pull->store, &record, wall_ms, &ignored);
    *out = (struct pull_outcome){.size = record.size};
    memcpy(out->image_id, record.id, sizeof out->image_id);
    reference_write_name(reference, name);
    size = strlen(name);
    for (size_t i = 0; record.digests[i] != NULL; i++) {
        if (strncmp(record.digests[i], name, size) == 0 && record.digests[i][size] == '@') {
            (void)snprintf(out->repo_digest, sizeof out->repo_digest, "%s", record.digests[i]);
        }
    }
    return ERR_OK;
}

enum err pull_image(struct image_store *store, const struct runtime_image_request *image_request,
    const struct registry_options *options, uint64_t wall_ms, struct pull_outcome *out_outcome,
    struct error *error)
{
    struct pull pull = {.store = store, .options = options, .error = error};
    struct pull_outcome outcome = {0};
    AUTO(folder_close) int inside = -1;
    enum err err =
        reference_parse(bytes_of_string(image_request->reference), &pull.reference, error);

    if (err != ERR_OK) {
        return err;
    }
    arena_init(&pull.arena, ARENA_MAX);
    err = image_store_enter(store, &inside, error);
    if (err == ERR_OK) {
        err = find_present(&pull, image_request, wall_ms, &outcome, error);
    }
    if (err == ERR_OK ? image_request->pull == RUNTIME_PULL_ALWAYS
                      : err == ERR_NOT_FOUND && image_request->pull != RUNTIME_PULL_NEVER) {
        err = pull_from_any(&pull, image_request, wall_ms, &outcome);
        if (err == ERR_NOT_FOUND) {
            error->code = err = ERR_UNAVAILABLE;
        }
        if (err != ERR_OK) {
            error_prefix(error, "%s", image_request->reference);
        }
    }
    arena_deinit(&pull.arena);
    if (err == ERR_OK) {
        *out_outcome = outcome;
    }
    return err;
}
