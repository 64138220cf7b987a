/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/import_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/c_string.h"
#include "agent/images/content/digest_linux.h"
#include "agent/images/content/image_reader.h"
#include "agent/images/plain_text.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"

enum { ARENA_MAX = 64 << 20, NAMES_MAX = 64, BLOB_PATH_MAX = 96 };

static const char BLOBS[] = "blobs/sha256/";
static const char CONTAINERD_NAME[] = "io.containerd.image.name";
static const char OCI_NAME[] = "org.opencontainers.image.ref.name";

/* One archive, unpacked. */
struct import {
    struct image_lease lease;
    struct image_reader reader;
    int root; /* Where it was unpacked. */
    struct arena arena;
    const char *name; /* NULL: those in the archive. */
    uint64_t wall_ms;
    import_fn on_imported;
    void *data;
    struct error *error;
};

/* -- Files of the archive ---------------------------------------------------------------------- */

/* Links in the archive lead around inside of it. */
static enum err open_inside(struct import *import, const char *path, int *out_fd)
{
    enum err err = folder_open_inside(import->root, path, out_fd, import->error);

    if (err != ERR_OK) {
        error_prefix(import->error, "open archive member");
    }
    return err;
}

static enum err read_inside(struct import *import, const char *path, struct buffer *out)
{
    AUTO(folder_close) int fd = -1;
    char link[64];
    enum err err = open_inside(import, path, &fd);

    if (err != ERR_OK) {
        return err;
    }
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return folder_read(link, out, import->error);
}

static bool has_inside(struct import *import, const char *path)
{
    struct stat status;

    return fstatat(import->root, path, &status, AT_SYMLINK_NOFOLLOW) == 0;
}

static void write_blob_path(const char *digest, char out_path[BLOB_PATH_MAX])
{
    (void)snprintf(out_path, BLOB_PATH_MAX, "%s%s", BLOBS, strchr(digest, ':') + 1);
}

static enum err read_blob(void *data, const char *digest, bool is_manifest, struct buffer *out)
{
    char path[BLOB_PATH_MAX];

    (void)is_manifest;
    write_blob_path(digest, path);
    return read_inside(data, path, out);
}

static enum err full(struct import *import)
{
    return error_set(import->error, ERR_TOO_BIG, "the archive's manifests are too large");
}

/* -- An image into the store ------------------------------------------------------------------- */

/* `path` is NULL in an OCI layout, where the digest names the file. */
static enum err take_layer(struct import *import, size_t place, const char *path)
{
    AUTO(digest_deinit) struct digest digest = {0};
    AUTO(folder_close) int fd = -1;
    const struct descriptor *blob = &import->reader.manifest.layers[place];
    char blob_path[BLOB_PATH_MAX];
    enum err err;

    if (path == NULL) {
        write_blob_path(blob->digest, blob_path);
    }
    err = open_inside(import, path != NULL ? path : blob_path, &fd);
    /* Unpacking verifies the diff ID, which is the digest of an uncompressed blob. */
    if (err == ERR_OK && path == NULL &&
        strcmp(blob->digest, import->reader.config.diff_ids[place]) != 0) {
        err = digest_update_from_file(&digest, fd, import->error);
        if (err == ERR_OK) {
            err = digest_verify(&digest, blob->digest, import->error);
        }
    }
    return err == ERR_OK ? image_store_add_layer(&import->lease, fd, import->reader.config.diff_ids,
                               place, NULL, import->error)
                         : err;
}

/* Pods can then refer to the image by `name`, and by the digest of its manifest or index. */
static enum err enter(struct import *import, const char *name)
{
    const struct image_reader *reader = &import->reader;
    const char *const digests[] = {reader->manifest_digest, reader->root_digest};
    struct image_record record = image_reader_record(reader, import->wall_ms);
    char text[REFERENCE_TEXT_MAX + 1];
    char digest_text[REFERENCE_TEXT_MAX + 1];
    struct reference reference;
    enum err err = reference_parse(bytes_of_string(name), &reference, import->error);

    if (err != ERR_OK) {
        return err;
    }
    if (reference.digest[0] != '\0' && strcmp(reference.digest, digests[0]) != 0 &&
        strcmp(reference.digest, digests[1]) != 0) {
        return error_set(
            import->error, ERR_INVALID, "%s: the archive has no manifest with this digest", name);
    }
    if (reference.tag[0] != '\0') {
        reference.digest[0] = '\0';
    }
    reference_write(&reference, text);
    reference.tag[0] = '\0';
    record.is_imported = true;
    for (size_t i = strcmp(digests[0], digests[1]) == 0; i < 2 && err == ERR_OK; i++) {
        memcpy(reference.digest, digests[i], sizeof reference.digest);
        reference_write(&reference, digest_text);
        err = image_store_add(import->lease.store, &record, text,
            digests[i][0] != '\0' ? digest_text : NULL, import->error);
    }
    if (err == ERR_OK) {
        import->on_imported(import->data, text, record.id);
    }
    return err;
}

/* Store the image that the reader has found. `paths` are those of its layers, or NULL. */
static enum err take_image(
    struct import *import, const char *const *own_names, const char *const *paths)
{
    const char *const one[] = {import->name, NULL};
    const char *const *names = import->name != NULL ? one : own_names;
    enum err err;

    if (names == NULL || names[0] == NULL) {
        return error_set(
            import->error, ERR_INVALID, "the archive does not name its image: specify a name");
    }
    err = image_reader_store_config(&import->reader, &import->lease);
    for (size_t i = 0; err == ERR_OK && i < import->reader.manifest.layers_count; i++) {
        err = take_layer(import, i, paths == NULL ? NULL : paths[i]);
    }
    for (size_t i = 0; err == ERR_OK && names[i] != NULL; i++) {
        err = enter(import, names[i]);
    }
    return err;
}

/* -- Docker archives --------------------------------------------------------------------------- */

/* The file name of a configuration usually begins with its digest. */
static enum err read_docker_config(struct import *import, const char *path)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = IMAGE_CONFIG_SIZE_MAX};
    const char *slash = strrchr(path, '/');
    char *digest = import->reader.manifest.config.digest;
    enum err err = read_inside(import, path, &text);

    if (err != ERR_OK) {
        return err;
    }
    (void)snprintf(
        digest, REFERENCE_DIGEST_SIZE + 1, "sha256:%.64s", slash == NULL ? path : slash + 1);
    if (!reference_is_digest(bytes_of_string(digest))) {
        digest_of(buffer_bytes(&text), digest);
    }
    return image_reader_set_config(&import->reader, buffer_bytes(&text));
}

static enum err take_docker_image(struct import *import, const struct doc *doc)
{
    struct descriptor *layers =
        arena_alloc_array(&import->arena, MANIFEST_LAYERS_MAX, sizeof *layers);
    const char *const *names = NULL, *const *paths = NULL;
    const char *config = NULL;
    size_t count = 0;
    enum err err = layers == NULL
                       ? full(import)
                       : plain_text_get(doc, "Config", &import->arena, &config, import->error);

    if (err == ERR_OK) {
        err = plain_text_list(doc, "RepoTags", NAMES_MAX, &import->arena, &names, import->error);
    }
    if (err == ERR_OK) {
        err = plain_text_list(
            doc, "Layers", MANIFEST_LAYERS_MAX, &import->arena, &paths, import->error);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (config == NULL || paths == NULL) {
        return error_set(
            import->error, ERR_MALFORMED, "manifest.json: an image lacks Config or Layers");
    }
    for (; paths[count] != NULL; count++) {
        AUTO(folder_close) int fd = -1;

        err = open_inside(import, paths[count], &fd);
        if (err != ERR_OK) {
            return err;
        }
        layers[count] = (struct descriptor){.size = (uint64_t)lseek(fd, 0, SEEK_END)};
    }
    import->reader.manifest = (struct manifest){.layers = layers, .layers_count = count};
    err = read_docker_config(import, config);
    return err == ERR_OK ? take_image(import, names, paths) : err;
}

static enum err read_document(struct import *import, const char *path, struct doc *out)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    enum err err;

    buffer_init(&text, MANIFEST_SIZE_MAX);
    err = read_inside(import, path, &text);
    if (err == ERR_OK) {
        err = doc_json_decode(buffer_bytes(&text), &import->arena, out, import->error);
    }
    if (err != ERR_OK) {
        error_prefix(import->error, "%.200s", path);
    }
    return err;
}

static enum err take_docker(struct import *import)
{
    struct doc doc;
    enum err err = read_document(import, "manifest.json", &doc);

    if (err != ERR_OK) {
        return err;
    }
    if (doc.type != DOC_ARRAY || doc.count == 0 || doc.count > IMPORT_IMAGES_MAX) {
        return error_set(import->error, ERR_MALFORMED, "manifest.json: not a list of images");
    }
    if (import->name != NULL && doc.count > 1) {
        return error_set(import->error, ERR_INVALID,
            "the archive has %u images, which cannot share one name", doc.count);
    }
    for (uint32_t i = 0; i < doc.count && err == ERR_OK; i++) {
        err = take_docker_image(import, &doc.elements[i]);
    }
    return err;
}

/* -- OCI layouts ------------------------------------------------------------------------------- */

static struct bytes annotation_of(const struct manifest_entry *entry, const char *key)
{
    const struct doc *value = doc_get(entry->annotations, bytes_of_string(key));

    return value != NULL && value->type == DOC_STRING ? doc_bytes(value) : bytes_of_string("");
}

static struct bytes name_of(const struct manifest_entry *entry)
{
    struct bytes name = annotation_of(entry, CONTAINERD_NAME);

    return name.size > 0 ? name : annotation_of(entry, OCI_NAME);
}

/* One word can be a repository ("busybox") or a tag, which does not say what the image is. */
static bool is_tag(const char *name)
{
    return strpbrk(name, "/:") == NULL && (name[0] == '\0' || strcmp(name, "latest") == 0 ||
                                              strspn(name + (name[0] == 'v'), "0123456789") > 0);
}

/* The entries with the name of entry `first` are the platforms of one image. */
static enum err take_oci_image(struct import *import, const struct manifest *index, size_t first)
{
    struct manifest_entry entries[IMPORT_IMAGES_MAX];
    struct manifest platforms = {.entries = entries};
    const struct bytes name = name_of(&index->entries[first]);
    const char *names[] = {c_string_of(&import->arena, name), NULL};
    enum err err;

    for (size_t i = 0; i < index->entries_count; i++) {
        if (bytes_are_equal(name_of(&index->entries[i]), name)) {
            if (i < first) {
                return ERR_OK;
            }
            entries[platforms.entries_count++] = index->entries[i];
        }
    }
    if (names[0] == NULL) {
        return error_set(
            import->error, ERR_MALFORMED, "an image in the archive has an invalid name");
    }
    if (is_tag(names[0])) {
        names[0] = NULL;
    }
    err = platforms.entries_count == 1
              ? image_reader_resolve(&import->reader, entries[0].manifest.digest)
              : image_reader_select(&import->reader, &platforms);
    return err == ERR_OK ? take_image(import, names, NULL) : err;
}

static bool is_same_image(const struct manifest_entry *one, const struct manifest_entry *other)
{
    return strcmp(one->manifest.digest, other->manifest.digest) == 0 ||
           (bytes_are_equal(name_of(one), name_of(other)) &&
               (name_of(one).size > 0 || strcmp(one->architecture, other->architecture) != 0));
}

static enum err take_oci(struct import *import, const struct manifest *index)
{
    enum err err = ERR_OK;

    for (size_t i = 1; i < index->entries_count && import->name != NULL; i++) {
        if (!is_same_image(&index->entries[0], &index->entries[i])) {
            return error_set(import->error, ERR_INVALID,
                "the archive has %zu images, which cannot share one name", index->entries_count);
        }
    }
    for (size_t i = 0; i < (import->name != NULL ? 1 : index->entries_count) && err == ERR_OK;
         i++) {
        err = take_oci_image(import, index, i);
    }
    return err;
}

/* Docker and containerd write both forms. Only the layout has digests, but it may lack names. */
static enum err take_layout(struct import *import)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = MANIFEST_SIZE_MAX};
    struct manifest index = {0};
    bool has_docker_form = has_inside(import, "manifest.json");
    size_t named = 0;
    enum err err = read_inside(import, "index.json", &text);

    if (err == ERR_OK) {
        err = manifest_decode(buffer_bytes(&text), &import->arena, &index, import->error);
    }
    if (err == ERR_OK && (index.entries_count == 0 || index.entries_count > IMPORT_IMAGES_MAX)) {
        err = error_set(import->error, ERR_MALFORMED, "not a list of images");
    }
    for (size_t i = 0; i < index.entries_count; i++) {
        named += annotation_of(&index.entries[i], CONTAINERD_NAME).size > 0;
    }
    if (has_docker_form && (err != ERR_OK || named < index.entries_count)) {
        *import->error = (struct error){0};
        return take_docker(import);
    }
    if (err != ERR_OK) {
        error_prefix(import->error, "index.json");
        return err;
    }
    return take_oci(import, &index);
}

/* -- The whole --------------------------------------------------------------------------------- */

static enum err take_archive(struct import *import, const char *path, const char *work)
{
    AUTO(folder_close) int fd = open(path, O_RDONLY | O_CLOEXEC);
    enum err err;

    if (fd < 0) {
        return folder_fail(import->error, "open", path);
    }
    err = unpack_proxy_run(
        &(struct unpack_job){.fd = fd, .dir = work, .pool = &import->lease.pool}, import->error);
    if (err == ERR_CORRUPT) {
        *import->error = (struct error){0};
        return error_set(import->error, err, "not a tar archive, or an empty or damaged one");
    }
    if (err != ERR_OK) {
        return err;
    }
    import->root = open(work, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (import->root < 0) {
        return folder_fail(import->error, "open", work);
    }
    if (has_inside(import, "index.json")) {
        return take_layout(import);
    }
    if (has_inside(import, "manifest.json")) {
        return take_docker(import);
    }
    return error_set(import->error, ERR_UNSUPPORTED,
        "neither a docker archive nor an OCI layout: it has no manifest.json and no index.json");
}

enum err import_archive(struct image_store *store, const char *path, const char *name,
    uint64_t wall_ms, import_fn on_imported, void *data, struct error *error)
{
    struct import import = {.root = -1,
        .name = name,
        .wall_ms = wall_ms,
        .on_imported = on_imported,
        .data = data,
        .error = error};
    char work[FOLDER_PATH_MAX];
    enum err err = image_lease_init(&import.lease, store, error);

    arena_init(&import.arena, ARENA_MAX);
    import.reader = (struct image_reader){
        .read = read_blob, .data = &import, .arena = &import.arena, .error = error};
    if (err == ERR_OK) {
        err = folder_path(work, error, "%s/archive", import.lease.dir);
    }
    if (err == ERR_OK) {
        err = folder_make(work, error);
    }
    if (err == ERR_OK) {
        err = take_archive(&import, path, work);
    }
    if (err != ERR_OK) {
        error_prefix(error, "%s", path);
    }
    arena_deinit(&import.arena);
    folder_close(&import.root);
    image_lease_deinit(&import.lease);
    return err;
}
