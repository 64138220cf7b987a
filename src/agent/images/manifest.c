/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/manifest.h"

#include "agent/images/plain_text.h"
#include "base/doc_json.h"
#include "base/text.h"

/* A type that is not named here is no layer of an image: an attestation, a chart, ... */
static const char *const LAYER_TYPES[] = {
    "application/vnd.oci.image.layer.v1.tar",
    "application/vnd.oci.image.layer.v1.tar+gzip",
    "application/vnd.oci.image.layer.v1.tar+zstd",
    "application/vnd.docker.image.rootfs.diff.tar",
    "application/vnd.docker.image.rootfs.diff.tar.gzip",
    "application/vnd.docker.image.rootfs.diff.tar.zstd",
    "application/vnd.oci.image.layer.nondistributable.v1.tar",
    "application/vnd.oci.image.layer.nondistributable.v1.tar+gzip",
    "application/vnd.oci.image.layer.nondistributable.v1.tar+zstd",
    "application/vnd.docker.image.rootfs.foreign.diff.tar",
    "application/vnd.docker.image.rootfs.foreign.diff.tar.gzip",
};

static enum err read_descriptor(
    const struct doc *doc, const char *what, struct descriptor *out, struct error *error)
{
    const struct doc *digest = doc_lookup(doc, "digest");
    const struct doc *size = doc_lookup(doc, "size");

    if (digest == NULL || digest->type != DOC_STRING || !reference_is_digest(doc_bytes(digest))) {
        return error_set(error, ERR_MALFORMED, "manifest: %s has no sha256 digest", what);
    }
    if (size == NULL || size->type != DOC_INT || size->integer < 0 ||
        (uint64_t)size->integer > MANIFEST_BLOB_MAX) {
        return error_set(error, ERR_MALFORMED, "manifest: %s has no valid size", what);
    }
    memcpy(out->digest, digest->text, REFERENCE_DIGEST_SIZE);
    out->digest[REFERENCE_DIGEST_SIZE] = '\0';
    out->size = (uint64_t)size->integer;
    return ERR_OK;
}

static bool is_layer_type(const struct doc *type)
{
    for (size_t i = 0; i < sizeof LAYER_TYPES / sizeof *LAYER_TYPES; i++) {
        if (text_is(doc_bytes(type), LAYER_TYPES[i])) {
            return true;
        }
    }
    return false;
}

static enum err read_layers(
    const struct doc *layers, struct arena *arena, struct manifest *out, struct error *error)
{
    struct descriptor *read;

    if (layers == NULL || layers->type != DOC_ARRAY) {
        return error_set(error, ERR_MALFORMED, "manifest: there are no layers");
    }
    if (layers->count > MANIFEST_LAYERS_MAX) {
        return error_set(error, ERR_TOO_BIG, "manifest: more than %d layers", MANIFEST_LAYERS_MAX);
    }
    read = arena_alloc_array(arena, layers->count, sizeof *read);
    if (read == NULL) {
        return error_set(error, arena_refusal(arena, sizeof *read), "manifest: out of memory");
    }
    for (uint32_t i = 0; i < layers->count; i++) {
        const struct doc *type = doc_lookup(&layers->elements[i], "mediaType");
        enum err err = read_descriptor(&layers->elements[i], "a layer", &read[i], error);

        if (err != ERR_OK) {
            return err;
        }
        if (type == NULL || type->type != DOC_STRING || !is_layer_type(type)) {
            return error_set(error, ERR_UNSUPPORTED, "manifest: layer %s has an unknown media type",
                read[i].digest);
        }
    }
    out->layers = read;
    out->layers_count = layers->count;
    return ERR_OK;
}

static enum err read_text(const struct doc *doc, const char *path, struct arena *arena,
    const char **out_text, struct error *error)
{
    enum err err = plain_text_get(doc, path, arena, out_text, error);

    if (err == ERR_OK && *out_text == NULL) {
        *out_text = "";
    }
    return err;
}

static enum err read_entry(
    const struct doc *doc, struct arena *arena, struct manifest_entry *out, struct error *error)
{
    enum err err = read_descriptor(doc, "an entry", &out->manifest, error);

    if (err == ERR_OK) {
        err = read_text(doc, "platform.os", arena, &out->os, error);
    }
    if (err == ERR_OK) {
        err = read_text(doc, "platform.architecture", arena, &out->architecture, error);
    }
    out->annotations = doc_lookup(doc, "annotations");
    return err == ERR_OK ? read_text(doc, "platform.variant", arena, &out->variant, error) : err;
}

static enum err read_entries(
    const struct doc *list, struct arena *arena, struct manifest *out, struct error *error)
{
    struct manifest_entry *entries;

    if (list->type != DOC_ARRAY) {
        return error_set(error, ERR_MALFORMED, "manifest list: manifests is not an array");
    }
    if (list->count > MANIFEST_ENTRIES_MAX) {
        return error_set(
            error, ERR_TOO_BIG, "manifest list: more than %d entries", MANIFEST_ENTRIES_MAX);
    }
    entries = arena_alloc_array(arena, list->count, sizeof *entries);
    if (entries == NULL) {
        return error_set(
            error, arena_refusal(arena, sizeof *entries), "manifest list: out of memory");
    }
    for (uint32_t i = 0; i < list->count; i++) {
        const struct doc *digest = doc_lookup(&list->elements[i], "digest");
        enum err err;

        if (digest != NULL && digest->type == DOC_STRING &&
            !text_begins(doc_bytes(digest), "sha256:")) {
            continue; /* Another algorithm, which does not affect the other entries. */
        }
        err = read_entry(&list->elements[i], arena, &entries[out->entries_count++], error);
        if (err != ERR_OK) {
            return err;
        }
    }
    out->is_list = true;
    out->entries = entries;
    return ERR_OK;
}

enum err manifest_decode(
    struct bytes text, struct arena *arena, struct manifest *out_manifest, struct error *error)
{
    struct manifest manifest = {0};
    const struct doc *version;
    const struct doc *config;
    const struct doc *list;
    struct doc doc;
    enum err err;

    if (text.size > MANIFEST_SIZE_MAX) {
        return error_set(error, ERR_TOO_BIG, "manifest: more than %u bytes", MANIFEST_SIZE_MAX);
    }
    err = doc_json_decode(text, arena, &doc, error);
    if (err != ERR_OK) {
        error_prefix(error, "manifest");
        return err;
    }
    version = doc_lookup(&doc, "schemaVersion");
    if (version == NULL || version->type != DOC_INT || version->integer != 2) {
        return error_set(error, ERR_UNSUPPORTED, "manifest: the schema version is not 2");
    }
    list = doc_lookup(&doc, "manifests");
    config = doc_lookup(&doc, "config");
    if (list != NULL && config != NULL) {
        return error_set(
            error, ERR_MALFORMED, "manifest: both an image manifest and a manifest list");
    }
    if (list != NULL) {
        err = read_entries(list, arena, &manifest, error);
    } else {
        err = read_descriptor(config, "the configuration", &manifest.config, error);
        if (err == ERR_OK) {
            err = read_layers(doc_lookup(&doc, "layers"), arena, &manifest, error);
        }
    }
    if (err == ERR_OK) {
        *out_manifest = manifest;
    }
    return err;
}

static const char *canonical_architecture(const char *name)
{
    static const char *const aliases[][2] = {
        {"x86_64", "amd64"}, {"x86-64", "amd64"}, {"aarch64", "arm64"}, {"i386", "386"}};

    for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++) {
        if (strcmp(name, aliases[i][0]) == 0) {
            return aliases[i][1];
        }
    }
    return name;
}

/* "v3" is 3, and "v8.2" is 8. */
static unsigned level_of(const char *variant)
{
    variant += variant[0] == 'v';
    return variant[0] >= '1' && variant[0] <= '9' ? (unsigned)(variant[0] - '0') : 0;
}

unsigned manifest_rank(
    const struct manifest_entry *entry, const char *architecture, const char *variant)
{
    const char *own = canonical_architecture(entry->architecture);

    if (entry->os[0] != '\0' && strcmp(entry->os, "linux") != 0) {
        return MANIFEST_RANKS;
    }
    if (strcmp(own, architecture) == 0 && level_of(entry->variant) <= level_of(variant)) {
        return level_of(entry->variant) + (strchr(entry->variant, '.') != NULL);
    }
    if (own[0] == '\0') {
        return MANIFEST_RANKS - 2;
    }
    return strcmp(own, "386") == 0 && strcmp(architecture, "amd64") == 0 ? MANIFEST_RANKS - 1
                                                                         : MANIFEST_RANKS;
}
