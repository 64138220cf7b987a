/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/image_index.h"

#include "agent/c_string.h"
#include "agent/images/manifest.h"
#include "agent/images/plain_text.h"
#include "base/doc_json.h"
#include "schema/tree.h"

static const char *const NOTHING[] = {NULL};

/* -- Reading ----------------------------------------------------------------------------------- */

static enum err read_count(
    const struct doc *doc, const char *key, uint64_t *out_value, struct error *error)
{
    const struct doc *value = doc_lookup(doc, key);

    if (value == NULL || value->type != DOC_INT || value->integer < 0) {
        return error_set(error, ERR_MALFORMED, "%s: not a number", key);
    }
    *out_value = (uint64_t)value->integer;
    return ERR_OK;
}

static enum err read_list(const struct doc *doc, const char *key, size_t count_max,
    struct arena *arena, const char *const **out_list, struct error *error)
{
    enum err err = plain_text_list(doc, key, count_max, arena, out_list, error);

    if (err == ERR_OK && *out_list == NULL) {
        *out_list = NOTHING;
    }
    return err;
}

static enum err read_record(
    const struct doc *doc, struct arena *arena, struct image_record *out, struct error *error)
{
    enum err err = plain_text_get(doc, "id", arena, &out->id, error);

    if (err == ERR_OK && (out->id == NULL || !reference_is_digest(bytes_of_string(out->id)))) {
        err = error_set(error, ERR_MALFORMED, "id: not a digest");
    }
    if (err == ERR_OK) {
        err = read_list(doc, "names", DOC_COUNT_MAX, arena, &out->names, error);
    }
    if (err == ERR_OK) {
        err = read_list(doc, "digests", DOC_COUNT_MAX, arena, &out->digests, error);
    }
    if (err == ERR_OK) {
        err = read_list(doc, "layers", MANIFEST_LAYERS_MAX, arena, &out->layers, error);
    }
    if (err == ERR_OK) {
        err = read_list(doc, "secrets", DOC_COUNT_MAX, arena, &out->secrets, error);
    }
    if (err == ERR_OK) {
        err = read_list(doc, "platforms", DOC_COUNT_MAX, arena, &out->platforms, error);
    }
    for (size_t i = 0; err == ERR_OK && out->layers[i] != NULL; i++) {
        if (!reference_is_digest(bytes_of_string(out->layers[i]))) {
            err = error_set(error, ERR_MALFORMED, "layers: not a digest");
        }
    }
    if (err == ERR_OK) {
        err = read_count(doc, "size", &out->size, error);
    }
    out->is_imported = tree_is_true(doc, "imported");
    return err == ERR_OK ? read_count(doc, "usedMs", &out->used_ms, error) : err;
}

enum err image_index_decode(
    struct bytes text, struct arena *arena, struct image_index *out_index, struct error *error)
{
    struct image_index index = {0};
    const struct doc *images;
    struct doc doc;
    enum err err = text.size > IMAGE_INDEX_SIZE_MAX
                       ? error_set(error, ERR_TOO_BIG, "image index: too large")
                       : doc_json_decode(text, arena, &doc, error);

    if (err != ERR_OK) {
        error_prefix(error, "image index");
        return err;
    }
    images = doc_lookup(&doc, "images");
    if (images == NULL || images->type != DOC_ARRAY) {
        return error_set(error, ERR_MALFORMED, "image index: the array of images is missing");
    }
    index.records = arena_alloc_array(arena, images->count, sizeof *index.records);
    if (index.records == NULL) {
        return error_set(
            error, arena_refusal(arena, sizeof *index.records), "image index: out of memory");
    }
    for (; index.count < images->count; index.count++) {
        err =
            read_record(&images->elements[index.count], arena, &index.records[index.count], error);
        if (err != ERR_OK) {
            error_prefix(error, "image index, image %zu", index.count);
            return err;
        }
    }
    *out_index = index;
    return ERR_OK;
}

/* -- Writing ----------------------------------------------------------------------------------- */

static enum err set(struct doc *doc, struct arena *arena, const char *key, struct doc value)
{
    return doc_object_set(doc, arena, bytes_of_string(key), value);
}

static enum err set_list(
    struct doc *doc, struct arena *arena, const char *key, const char *const *list)
{
    struct doc array = doc_array();
    enum err err = ERR_OK;

    for (size_t i = 0; list[i] != NULL && err == ERR_OK; i++) {
        err = doc_array_append(&array, arena, doc_text(list[i]));
    }
    return err == ERR_OK ? set(doc, arena, key, array) : err;
}

static enum err write_record(
    const struct image_record *record, struct arena *arena, struct doc *out)
{
    struct doc doc = doc_object();
    enum err err = set(&doc, arena, "id", doc_text(record->id));

    if (err == ERR_OK) {
        err = set_list(&doc, arena, "names", record->names);
    }
    if (err == ERR_OK) {
        err = set_list(&doc, arena, "digests", record->digests);
    }
    if (err == ERR_OK) {
        err = set_list(&doc, arena, "layers", record->layers);
    }
    if (err == ERR_OK && record->secrets[0] != NULL) {
        err = set_list(&doc, arena, "secrets", record->secrets);
    }
    if (err == ERR_OK && record->platforms[0] != NULL) {
        err = set_list(&doc, arena, "platforms", record->platforms);
    }
    if (err == ERR_OK && record->is_imported) {
        err = set(&doc, arena, "imported", doc_bool(true));
    }
    if (err == ERR_OK) {
        err = set(&doc, arena, "size", doc_int((int64_t)record->size));
    }
    if (err == ERR_OK) {
        err = set(&doc, arena, "usedMs", doc_int((int64_t)record->used_ms));
    }
    *out = doc;
    return err;
}

enum err image_index_encode(
    const struct image_index *index, struct arena *arena, struct buffer *out)
{
    struct doc root = doc_object();
    struct doc images = doc_array();
    enum err err = ERR_OK;

    for (size_t i = 0; i < index->count && err == ERR_OK; i++) {
        struct doc record;

        err = write_record(&index->records[i], arena, &record);
        if (err == ERR_OK) {
            err = doc_array_append(&images, arena, record);
        }
    }
    if (err == ERR_OK) {
        err = set(&root, arena, "images", images);
    }
    return err == ERR_OK ? doc_json_encode(&root, DOC_JSON_PRETTY, out) : err;
}

/* -- Names ------------------------------------------------------------------------------------- */

static size_t place_of(const char *const *list, const char *wanted)
{
    size_t place = 0;

    while (list[place] != NULL && strcmp(list[place], wanted) != 0) {
        place++;
    }
    return place;
}

static size_t length_of(const char *const *list)
{
    size_t count = 0;

    while (list[count] != NULL) {
        count++;
    }
    return count;
}

static bool has(const char *const *list, const char *wanted)
{
    return list[place_of(list, wanted)] != NULL;
}

struct image_record *image_index_find(
    const struct image_index *index, const struct reference *reference)
{
    struct reference wanted = *reference;
    char text[REFERENCE_TEXT_MAX + 1];

    if (wanted.digest[0] != '\0') {
        wanted.tag[0] = '\0';
    }
    reference_write(&wanted, text);
    for (size_t i = 0; i < index->count; i++) {
        struct image_record *record = &index->records[i];

        if (has(wanted.digest[0] != '\0' ? record->digests : record->names, text)) {
            return record;
        }
    }
    return NULL;
}

struct image_record *image_index_find_id(const struct image_index *index, const char *id)
{
    for (size_t i = 0; i < index->count; i++) {
        if (strcmp(index->records[i].id, id) == 0) {
            return &index->records[i];
        }
    }
    return NULL;
}

/* The list with one more text; the old one stays as it is. */
static enum err add(struct arena *arena, const char *text, const char *const **list)
{
    size_t count = length_of(*list);
    const char **longer;
    const char *copy;

    if (has(*list, text)) {
        return ERR_OK;
    }
    longer = arena_alloc_array(arena, count + 2, sizeof *longer);
    copy = c_string_of(arena, bytes_of_string(text));
    if (longer == NULL || copy == NULL) {
        return ERR_NO_MEMORY;
    }
    memcpy(longer, *list, count * sizeof *longer);
    longer[count] = copy;
    longer[count + 1] = NULL;
    *list = longer;
    return ERR_OK;
}

static enum err add_record(struct image_index *index, struct arena *arena,
    const struct image_record *record, struct image_record **out_record)
{
    struct image_record *longer;

    longer = arena_alloc_array(arena, index->count + 1, sizeof *longer);
    if (longer == NULL) {
        return ERR_NO_MEMORY;
    }
    if (index->count > 0) {
        memcpy(longer, index->records, index->count * sizeof *longer);
    }
    *out_record = &longer[index->count];
    **out_record = *record;
    (*out_record)->names = NOTHING;
    (*out_record)->digests = NOTHING;
    (*out_record)->secrets = NOTHING;
    (*out_record)->platforms = NOTHING;
    index->records = longer;
    index->count++;
    return ERR_OK;
}

/* -- Who may have it --------------------------------------------------------------------------- */

/* "domain/path" of a name, a digest or a secret's entry. */
static struct bytes repository_of(const char *text)
{
    size_t size = strcspn(text, "@ ");

    if (text[size] == '\0') {
        const char *colon = strrchr(text, ':');

        size = colon == NULL || strchr(colon, '/') != NULL ? size : (size_t)(colon - text);
    }
    return bytes_of(text, size);
}

static bool has_repository(const char *const *list, struct bytes repository)
{
    for (size_t i = 0; list[i] != NULL; i++) {
        if (bytes_are_equal(repository_of(list[i]), repository)) {
            return true;
        }
    }
    return false;
}

bool image_index_is_open(
    const struct image_record *record, const char *repository, const char *secret)
{
    struct bytes wanted = bytes_of_string(repository);

    if (!has_repository(record->secrets, wanted)) {
        return true;
    }
    for (size_t i = 0; secret != NULL && record->secrets[i] != NULL; i++) {
        if (bytes_are_equal(repository_of(record->secrets[i]), wanted) &&
            strcmp(record->secrets[i] + wanted.size + 1, secret) == 0) {
            return true;
        }
    }
    return false;
}

/* Note how the image came from the repository, before it gets its new names. */
static enum err note_secrets(struct image_record *found, struct arena *arena,
    const char *const *secrets, struct bytes repository)
{
    bool is_closed = has_repository(found->secrets, repository);
    bool is_open = !is_closed && (has_repository(found->names, repository) ||
                                     has_repository(found->digests, repository));
    const char **own;
    size_t kept = 0;
    enum err err = ERR_OK;

    if (secrets != NULL) {
        for (size_t i = 0; !is_open && secrets[i] != NULL && err == ERR_OK; i++) {
            err = add(arena, secrets[i], &found->secrets);
        }
        return err;
    }
    if (is_closed) {
        memcpy(&own, &found->secrets, sizeof own);
        for (size_t i = 0; own[i] != NULL; i++) {
            if (!bytes_are_equal(repository_of(own[i]), repository)) {
                own[kept++] = own[i];
            }
        }
        own[kept] = NULL;
    }
    return ERR_OK;
}

enum err image_index_add(struct image_index *index, struct arena *arena,
    const struct image_record *record, const char *name, const char *digest)
{
    struct image_record *found = image_index_find_id(index, record->id);
    enum err err = found == NULL ? add_record(index, arena, record, &found) : ERR_OK;

    if (err != ERR_OK) {
        return err;
    }
    found->size = record->size;
    found->used_ms = record->used_ms;
    found->is_imported = found->is_imported || record->is_imported;
    if (name != NULL || digest != NULL) {
        err = note_secrets(
            found, arena, record->secrets, repository_of(name != NULL ? name : digest));
    }
    if (err == ERR_OK && name != NULL && !has(found->names, name)) {
        (void)image_index_untag(index, name);
        err = add(arena, name, &found->names);
    }
    if (err == ERR_OK && digest != NULL && !has(found->digests, digest)) {
        if (!has(found->names, digest)) { /* A digest can be the name of an import. */
            (void)image_index_untag(index, digest);
        }
        err = add(arena, digest, &found->digests);
    }
    if (err == ERR_OK && record->new_platform != NULL) {
        err = add(arena, record->new_platform, &found->platforms);
    }
    return err;
}

/* Take the text out of the list, in its place: the list is the index's own. */
static bool take_out(const char *const *list, const char *text)
{
    size_t place = place_of(list, text);
    const char **own;

    if (list[place] == NULL) {
        return false;
    }
    memcpy(&own, &list, sizeof own);
    for (; own[place] != NULL; place++) {
        own[place] = own[place + 1];
    }
    return true;
}

/* Before version 0.4.0 imports were not marked, but only they can lack a manifest's digest. */
bool image_index_is_pinned(const struct image_record *record)
{
    return record->names[0] != NULL && (record->is_imported || record->digests[0] == NULL);
}

bool image_index_is_crowded(const struct image_index *index)
{
    enum { RECORD_SIZE = 300, ITEM_SIZE = 12 }; /* Of the JSON around the texts. */
    size_t size = index->count * RECORD_SIZE;

    if (index->count > IMAGE_INDEX_KEPT_COUNT) {
        return true;
    }
    for (size_t i = 0; i < index->count; i++) {
        const struct image_record *record = &index->records[i];
        const char *const *const lists[] = {
            record->names, record->digests, record->layers, record->secrets, record->platforms};

        for (size_t k = 0; k < sizeof lists / sizeof *lists; k++) {
            for (const char *const *item = lists[k]; *item != NULL; item++) {
                size += strlen(*item) + ITEM_SIZE;
            }
        }
    }
    return size > IMAGE_INDEX_KEPT_SIZE;
}

bool image_index_untag(struct image_index *index, const char *name)
{
    for (size_t i = 0; i < index->count; i++) {
        if (take_out(index->records[i].names, name) || take_out(index->records[i].digests, name)) {
            return true;
        }
    }
    return false;
}

void image_index_remove(struct image_index *index, const char *id)
{
    struct image_record *found = image_index_find_id(index, id);

    if (found != NULL) {
        index->count--;
        memmove(found, found + 1, (size_t)(index->records + index->count - found) * sizeof *found);
    }
}
