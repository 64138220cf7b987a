/* SPDX-License-Identifier: Apache-2.0 */
#include "state/registry/registry_entry.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_msgpack.h"
#include "base/once.h"
#include "base/pack.h"
#include "base/text.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "state/level.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

enum { SCRATCH_MAX = 64 << 20, VERSIONS_MAX = 4096 };

struct cached {
    struct object_derived derived;
    struct registry_entry entry;
    /* The compiled struct crd. Points to this struct itself to record that compilation failed. */
    struct once crd;
    struct block *blocks; /* Everything that `entry` points to. */
};

/* Separate allocations are used because an arena's first chunk is far larger than a CRD's names. */
struct block {
    struct block *next;
    _Alignas(max_align_t) uint8_t bytes[];
};

static const char *const verbs[] = {
    "delete", "deletecollection", "get", "list", "patch", "create", "update", "watch", NULL};
static const char *const subresource_verbs[] = {"get", "patch", "update", NULL};
static const struct schema_subresource scale = {.name = "scale",
    .group = "autoscaling",
    .version = "v1",
    .kind = "Scale",
    .verbs = subresource_verbs};

/* Aborts if memory runs out, because this server must not decide differently from the others. The
 * CRD's size bounds `size`. */
static void *allocate(struct cached *cached, size_t size)
{
    struct block *block = calloc(1, sizeof *block + size);

    CHECK(block != NULL);
    block->next = cached->blocks;
    cached->blocks = block;
    return block->bytes;
}

static const char *copy_text(struct cached *cached, struct bytes text)
{
    char *copy = allocate(cached, text.size + 1);

    if (text.size > 0) {
        memcpy(copy, text.base, text.size);
    }
    return copy;
}

static const char *const *copy_words(struct cached *cached, const struct doc *words)
{
    uint32_t count = words != NULL && words->type == DOC_ARRAY ? words->count : 0;
    const char **copy = allocate(cached, (count + 1) * sizeof *copy);

    for (uint32_t i = 0; i < count; i++) {
        const struct doc *word = &words->elements[i];
        copy[i] = copy_text(cached, word->type == DOC_STRING ? doc_bytes(word) : bytes_of(NULL, 0));
    }
    return copy;
}

static struct doc read_packed(struct bytes packed, struct arena *arena)
{
    struct doc doc;

    return packed.size > 0 && doc_msgpack_decode(packed, arena, &doc, NULL) == ERR_OK ? doc
                                                                                      : doc_null();
}

/* One member of a packed map, without decoding the others: a version's schema is large. */
static struct doc read_member(struct bytes map, const char *key, struct arena *arena)
{
    struct pack_reader reader;

    pack_reader_init(&reader, map);
    return pack_enter(&reader, key) ? read_packed(pack_read_value(&reader), arena) : doc_null();
}

static bool is_true(struct doc doc)
{
    return doc.type == DOC_BOOL && doc.boolean;
}

static void read_version(
    struct cached *cached, struct bytes packed, struct arena *arena, struct schema_kind *kind)
{
    struct schema_subresource *subresources = allocate(cached, 2 * sizeof *subresources);
    struct doc name = read_member(packed, "name", arena);
    struct doc declared = read_member(packed, "subresources", arena);

    kind->version =
        copy_text(cached, name.type == DOC_STRING ? doc_bytes(&name) : bytes_of(NULL, 0));
    kind->subresources = subresources;
    if (HAS(&declared, CustomResourceSubresources.status)) {
        subresources[kind->subresource_count++] = (struct schema_subresource){.name = "status",
            .group = "",
            .version = "",
            .kind = kind->kind,
            .verbs = subresource_verbs};
    }
    if (HAS(&declared, CustomResourceSubresources.scale)) {
        subresources[kind->subresource_count++] = scale;
    }
    if (is_true(read_member(packed, "storage", arena))) {
        cached->entry.storage = kind;
    }
}

static void read_versions(struct cached *cached, const struct object *definition,
    const struct schema_kind *shared, const char *list_kind, struct arena *arena)
{
    struct pack_reader reader;
    struct schema_kind *versions;
    struct schema_custom *customs;
    uint32_t count;

    pack_reader_init(&reader, object_peek_value(definition, "spec", "versions"));
    count = pack_read_array(&reader, VERSIONS_MAX);
    versions = allocate(cached, count * sizeof *versions);
    customs = allocate(cached, count * sizeof *customs);
    for (uint32_t i = 0; i < count; i++) {
        struct bytes packed = pack_read_value(&reader);

        versions[i] = *shared;
        versions[i].custom = &customs[i];
        customs[i].list_kind = list_kind;
        customs[i].is_served = is_true(read_member(packed, "served", arena));
        read_version(cached, packed, arena, &versions[i]);
    }
    if (pack_reader_result(&reader) == ERR_OK && cached->entry.storage != NULL) {
        for (uint32_t i = 0; i < count; i++) {
            customs[i].storage = cached->entry.storage;
        }
        cached->entry.versions = versions;
        cached->entry.count = count;
        cached->entry.is_established = true;
    }
}

static bool is_established(const struct doc *conditions)
{
    return TEXT_IS(condition_find_in(conditions, "Established"), Condition.status, "True");
}

static void read_names(struct cached *cached, const struct object *definition)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    struct doc names =
        read_packed(object_peek_value(definition, "status", "acceptedNames"), &arena);
    struct doc conditions =
        read_packed(object_peek_value(definition, "status", "conditions"), &arena);
    struct bytes group = object_peek_text(definition, "spec", "group");
    struct schema_kind shared = {.verbs = verbs,
        .object = schema_struct_find("io.k8s.apimachinery.pkg.apis.meta.v1.PartialObjectMetadata"),
        .is_namespaced = text_is(object_peek_text(definition, "spec", "scope"), "Namespaced")};

    if (!is_established(&conditions) ||
        registry_entry_is_reserved(group, GET_TEXT(&names, CustomResourceDefinitionNames.plural))) {
        return;
    }
    shared.list = shared.object;
    shared.group = shared.stored_group = copy_text(cached, group);
    shared.kind = copy_text(cached, GET_TEXT(&names, CustomResourceDefinitionNames.kind));
    shared.plural = copy_text(cached, GET_TEXT(&names, CustomResourceDefinitionNames.plural));
    shared.singular = copy_text(cached, GET_TEXT(&names, CustomResourceDefinitionNames.singular));
    shared.short_names = copy_words(cached, GET(&names, CustomResourceDefinitionNames.shortNames));
    shared.categories = copy_words(cached, GET(&names, CustomResourceDefinitionNames.categories));
    read_versions(cached, definition, &shared,
        copy_text(cached, GET_TEXT(&names, CustomResourceDefinitionNames.listKind)), &arena);
}

static void destroy(struct object_derived *derived)
{
    struct cached *cached = (struct cached *)derived;
    struct crd *crd = once_get(&cached->crd);

    if (crd != (void *)cached) {
        crd_destroy(&crd);
    }
    while (cached->blocks != NULL) {
        struct block *block = cached->blocks;
        cached->blocks = block->next;
        free(block);
    }
    free(cached);
}

static struct cached *cached_of(struct object *definition)
{
    struct cached *cached = (struct cached *)object_derived(definition);

    if (cached != NULL) {
        return cached;
    }
    cached = calloc(1, sizeof *cached);
    CHECK(cached != NULL);
    cached->derived.destroy = destroy;
    once_init(&cached->crd);
    read_names(cached, definition);
    return (struct cached *)object_keep_derived(definition, &cached->derived);
}

const struct registry_entry *registry_entry_of(struct object *definition)
{
    return &cached_of(definition)->entry;
}

const struct crd *registry_entry_compile(struct object *definition)
{
    struct cached *cached = cached_of(definition);
    struct crd *crd = once_get(&cached->crd);

    if (crd == NULL && cached->entry.is_established) {
        struct error error;
        enum err err = crd_compile(object_body(definition), &crd, &error);

        if (err == ERR_NO_MEMORY) {
            return NULL;
        }
        if (!once_offer(&cached->crd, err == ERR_OK ? (void *)crd : cached)) {
            crd_destroy(&crd);
        }
        crd = once_get(&cached->crd);
    }
    return crd == (void *)cached ? NULL : crd;
}

bool registry_entry_is_reserved(struct bytes group, struct bytes plural)
{
    struct object_key key = {.group = group, .resource = plural};

    return group.size == 0 || plural.size == 0 || text_is(group, LEVEL_GROUP) ||
           object_doc_kind(&key) != NULL;
}
