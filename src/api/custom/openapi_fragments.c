/* SPDX-License-Identifier: Apache-2.0 */
#include "api/custom/openapi_fragments.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/try.h"
#include "crd/crd_openapi.h"
#include "schema/builtin.h"
#include "schema/openapi_paths.h"
#include "schema/openapi_v2.h"
#include "schema/openapi_v2_json.h"
#include "schema/schema_decode.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"

enum { PATH_SIZE_MAX = 324 }; /* "apis/", a subdomain, "/", a label. */

enum section { SECTION_PATHS, SECTION_DEFINITIONS, SECTION_COUNT };

struct text {
    uint8_t *base; /* NULL until it is rendered. */
    /* The size of each section in `base`. JSON sections are object members without the braces.
     * Protobuf uses only the first section. */
    size_t sizes[SECTION_COUNT];
};

struct openapi_fragment {
    struct object *definition;      /* A counted reference to the CRD. */
    const struct schema_kind *kind; /* Owned by `definition`. */
    uint8_t hash[SHA256_SIZE];      /* Covers all inputs of the rendered texts. */
    struct text texts[OPENAPI_FORM_COUNT];
    char path[PATH_SIZE_MAX];
};

/* -- Updating ---------------------------------------------------------------------------------- */

static int compare(const void *a, const void *b)
{
    const struct openapi_fragment *left = a, *right = b;
    int order = strcmp(left->path, right->path);

    return order != 0 ? order : strcmp(left->kind->plural, right->kind->plural);
}

/* Count the served versions, and describe them if `out_items` is not NULL. */
static size_t collect(const struct view *view, struct openapi_fragment *out_items)
{
    struct registry_walk walk;
    size_t count = 0;

    registry_walk_init(&walk, view, bytes_of(NULL, 0));
    for (const struct registry_entry *entry; (entry = registry_walk_next(&walk)) != NULL;) {
        for (uint32_t i = 0; i < entry->count; i++) {
            const struct schema_kind *kind = &entry->versions[i];

            if (kind->custom->is_served && out_items != NULL) {
                out_items[count].definition = object_ref(walk.object);
                out_items[count].kind = kind;
                (void)snprintf(
                    out_items[count].path, PATH_SIZE_MAX, "apis/%s/%s", kind->group, kind->version);
            }
            count += kind->custom->is_served ? 1 : 0;
        }
    }
    return count;
}

static struct bytes terminated(const char *text)
{
    return bytes_of(text, strlen(text) + 1);
}

/* Compute the hash of `fragment`, and reuse the rendered texts of `old` (may be NULL) if its hash
 * is equal. A status update does not change the hash. */
static void inherit(struct openapi_fragment *fragment, struct openapi_fragment *old)
{
    if (old != NULL && old->definition == fragment->definition) {
        memcpy(fragment->hash, old->hash, SHA256_SIZE);
    } else {
        const struct schema_kind *kind = fragment->kind;
        const struct bytes parts[] = {terminated(fragment->path), terminated(kind->plural),
            terminated(kind->kind), terminated(kind->custom->list_kind),
            object_peek_value(fragment->definition, "spec", "scope"),
            object_peek_value(fragment->definition, "spec", "versions")};

        sha256_of_parts(parts, sizeof parts / sizeof parts[0], fragment->hash);
    }
    if (old != NULL && memcmp(old->hash, fragment->hash, SHA256_SIZE) == 0) {
        memcpy(fragment->texts, old->texts, sizeof old->texts);
        memset(old->texts, 0, sizeof old->texts);
    }
}

enum err openapi_fragments_update(struct openapi_fragments *fragments, const struct view *view)
{
    size_t count = collect(view, NULL);
    struct openapi_fragment *items = calloc(count + 1, sizeof *items);

    if (items == NULL) {
        return ERR_NO_MEMORY;
    }
    CHECK(collect(view, items) == count);
    qsort(items, count, sizeof *items, compare);
    for (size_t i = 0; i < count; i++) {
        inherit(&items[i], fragments->count == 0 ? NULL
                                                 : bsearch(&items[i], fragments->items,
                                                       fragments->count, sizeof *items, compare));
    }
    openapi_fragments_deinit(fragments);
    *fragments = (struct openapi_fragments){.items = items, .count = count};
    return ERR_OK;
}

void openapi_fragments_deinit(struct openapi_fragments *fragments)
{
    for (size_t i = 0; i < fragments->count; i++) {
        for (int form = 0; form < OPENAPI_FORM_COUNT; form++) {
            free(fragments->items[i].texts[form].base);
        }
        object_unref(fragments->items[i].definition);
    }
    free(fragments->items);
    *fragments = (struct openapi_fragments){0};
}

struct openapi_selection openapi_fragments_next(
    struct openapi_selection *rest, const char **out_path)
{
    struct openapi_selection first = {.items = rest->items, .count = 1};

    CHECK(rest->count > 0);
    while (first.count < rest->count &&
           strcmp(rest->items[first.count].path, first.items[0].path) == 0) {
        first.count++;
    }
    *rest = (struct openapi_selection){rest->items + first.count, rest->count - first.count};
    *out_path = first.items[0].path;
    return first;
}

void openapi_fragments_hash(struct openapi_selection selection, const char *base_hash,
    char out_hash[OPENAPI_FRAGMENTS_HASH_SIZE + 1])
{
    uint8_t hash[SHA256_SIZE];

    sha256_of(bytes_of_string(base_hash), hash);
    for (size_t i = 0; i < selection.count; i++) {
        const struct bytes parts[] = {
            bytes_of(hash, sizeof hash), bytes_of(selection.items[i].hash, SHA256_SIZE)};

        sha256_of_parts(parts, 2, hash);
    }
    text_write_hex(bytes_of(hash, sizeof hash), out_hash);
    out_hash[OPENAPI_FRAGMENTS_HASH_SIZE] = '\0';
}

/* -- Rendering --------------------------------------------------------------------------------- */

/* Append the members of the non-empty `object` as JSON, without the braces. */
static enum err write_members(const struct doc *object, struct buffer *buffer, size_t *out_size)
{
    size_t start = buffer->size;

    TRY(doc_json_encode(object, DOC_JSON_COMPACT, buffer));
    *out_size = buffer->size - start - strlen("{}");
    memmove(buffer->base + start, buffer->base + start + 1, *out_size);
    buffer->size = start + *out_size;
    return ERR_OK;
}

static enum err write_fragment(const struct openapi_fragment *fragment, enum openapi_form form,
    struct buffer *buffer, size_t out_sizes[SECTION_COUNT])
{
    AUTO(arena_deinit) struct arena arena = {.size_max = OPENAPI_FRAGMENTS_WORK_MAX};
    const struct schema_kind *kind = fragment->kind;
    struct doc versions, version, definitions, paths = doc_object();
    struct tree tree = {.arena = &arena};
    enum err err;

    TRY(doc_msgpack_decode(
        object_peek_value(fragment->definition, "spec", "versions"), &arena, &versions, NULL));
    /* Type-check the CRD version first. The OpenAPI encoders assume well-typed schema keywords, but
     * `reckon object put` can store anything. */
    TRY(schema_decode(
        schema_field_at(builtin_kind(KIND_CUSTOM_RESOURCE_DEFINITION)->object, "spec.versions")
            ->object,
        &versions.elements[kind - registry_entry_of(fragment->definition)->versions], &arena,
        &version, NULL, NULL));
    definitions = crd_openapi_definitions(&tree, kind, &version, form != OPENAPI_V3_JSON);
    if (form == OPENAPI_V2_PROTOBUF) {
        err = tree.err;
        if (err == ERR_OK) {
            err = openapi_v2_write_custom(kind, &definitions, buffer);
        }
        out_sizes[0] = buffer->size;
        return err;
    }
    openapi_paths_add_kind(&tree, kind, &paths);
    if (form == OPENAPI_V2_JSON) {
        paths = openapi_v2_json_paths(&tree, &paths);
    }
    TRY(tree.err);
    TRY(write_members(&paths, buffer, &out_sizes[SECTION_PATHS]));
    return write_members(&definitions, buffer, &out_sizes[SECTION_DEFINITIONS]);
}

/* Only a lack of memory is an error: one CRD that cannot be rendered must not hide the others. */
static enum err render(struct openapi_fragment *fragment, enum openapi_form form)
{
    AUTO(buffer_deinit) struct buffer buffer = {.size_max = OPENAPI_FRAGMENTS_WORK_MAX};
    struct text text = {0};
    enum err err;

    if (fragment->texts[form].base != NULL) {
        return ERR_OK;
    }
    err = write_fragment(fragment, form, &buffer, text.sizes);
    if (err == ERR_NO_MEMORY) {
        return err;
    }
    if (err != ERR_OK) {
        text = (struct text){0};
        buffer.size = 0;
    }
    text.base = malloc(buffer.size + 1); /* Copied to drop the buffer's spare capacity. */
    if (text.base == NULL) {
        return ERR_NO_MEMORY;
    }
    if (buffer.size > 0) {
        memcpy(text.base, buffer.base, buffer.size);
    }
    fragment->texts[form] = text;
    return ERR_OK;
}

/* -- Joining ----------------------------------------------------------------------------------- */

/* Append one section of all fragments. In the JSON form, a comma follows each. */
static enum err append_section(struct openapi_selection selection, enum openapi_form form,
    enum section section, struct buffer *out)
{
    for (size_t i = 0; i < selection.count; i++) {
        const struct text *text = &selection.items[i].texts[form];

        TRY(render(&selection.items[i], form));
        if (text->sizes[section] > 0) {
            TRY(buffer_append(
                out, text->base + (section == 0 ? 0 : text->sizes[0]), text->sizes[section]));
        }
        if (text->sizes[section] > 0 && form != OPENAPI_V2_PROTOBUF) {
            TRY(buffer_append(out, ",", 1));
        }
    }
    return ERR_OK;
}

enum err openapi_fragments_join(struct openapi_selection selection, enum openapi_form form,
    struct bytes base, struct buffer *out)
{
    /* The fragments are inserted after these strings. In `base`, the first occurrence of each is
     * the section itself, never a nested key. */
    const char *const openings[SECTION_COUNT] = {
        "\"paths\":{", form == OPENAPI_V3_JSON ? "\"schemas\":{" : "\"definitions\":{"};

    if (form == OPENAPI_V2_PROTOBUF) {
        TRY(buffer_append(out, base.base, base.size));
        return append_section(selection, form, 0, out);
    }
    for (enum section section = 0; section < SECTION_COUNT; section++) {
        const uint8_t *found =
            memmem(base.base, base.size, openings[section], strlen(openings[section]));
        size_t size;

        CHECK(found != NULL);
        size = (size_t)(found - base.base) + strlen(openings[section]);
        TRY(buffer_append(out, base.base, size));
        TRY(append_section(selection, form, section, out));
        base = bytes_of(base.base + size, base.size - size);
        if (base.base[0] == '}' && out->base[out->size - 1] == ',') {
            out->size--;
        }
    }
    return buffer_append(out, base.base, base.size);
}
