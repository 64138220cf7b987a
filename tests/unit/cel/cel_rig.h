/* SPDX-License-Identifier: Apache-2.0 */
/*
 * For the tests of src/cel: JSON, the public test data, and types from OpenAPI schemas.
 *
 * Owner    the arena that is passed.
 */
#ifndef UNIT_CEL_CEL_RIG_H
#define UNIT_CEL_CEL_RIG_H

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "cel/cel.h"

#define RIG_ARENA_MAX (512u << 20)
#define RIG_DATA "/../../shared/extend/"
#define RIG_REQUEST_MAX (3u << 20) /* Bounds what a schema leaves unbounded, as in Kubernetes. */

static inline const struct doc *rig_json(struct arena *arena, struct bytes text)
{
    struct doc *doc = arena_alloc(arena, sizeof *doc);

    CHECK(doc != NULL);
    text.base = arena_copy(arena, text);
    CHECK(doc_json_decode(text, arena, doc, NULL) == ERR_OK);
    return doc;
}

/* The next line of `file`, or NULL at its end. */
static inline const struct doc *rig_next(struct arena *arena, FILE *file)
{
    char *line = NULL;
    size_t capacity = 0;
    ssize_t size = getline(&line, &capacity, file);
    const struct doc *doc = size > 0 ? rig_json(arena, bytes_of(line, (size_t)size)) : NULL;

    free(line);
    return doc;
}

/* Empty if there is none. */
static inline struct bytes rig_text(const struct doc *doc, const char *path)
{
    doc = doc_lookup(doc, path);
    return doc != NULL && doc->type == DOC_STRING ? doc_bytes(doc) : bytes_of_string("");
}

static inline bool rig_flag(const struct doc *doc, const char *path)
{
    doc = doc_lookup(doc, path);
    return doc != NULL && doc->type == DOC_BOOL && doc->boolean;
}

struct rig_type {
    struct cel_type type;
    const struct doc *properties;
    const struct cel_type **fields; /* One for each property. */
    bool is_resource;
};

static inline const struct cel_type *rig_field(const struct cel_type *object, struct bytes name)
{
    static const struct cel_type name_type = {.kind = CEL_STRING, .size_max = 253};
    static const struct cel_type metadata = {
        .kind = CEL_MAP, .size_max = 2, .key = &name_type, .element = &name_type};
    const struct rig_type *rig = object->context;

    if (rig->is_resource && text_is(name, "metadata")) {
        return &metadata;
    }
    for (size_t i = 0; rig->properties != NULL && i < rig->properties->count; i++) {
        if (bytes_are_equal(doc_key(&rig->properties->members[i]), name)) {
            return rig->fields[i];
        }
    }
    return rig->is_resource && (text_is(name, "kind") || text_is(name, "apiVersion")) ? &name_type
                                                                                      : NULL;
}

static inline enum cel_kind rig_kind(const struct doc *schema)
{
    static const struct {
        const char *type, *format;
        enum cel_kind kind;
    } kinds[] = {{"string", "byte", CEL_BYTES}, {"string", "duration", CEL_DURATION},
        {"string", "date", CEL_TIMESTAMP}, {"string", "date-time", CEL_TIMESTAMP},
        {"string", NULL, CEL_STRING}, {"integer", NULL, CEL_INT}, {"number", NULL, CEL_DOUBLE},
        {"boolean", NULL, CEL_BOOL}, {"array", NULL, CEL_LIST}, {"object", NULL, CEL_OBJECT}};
    const struct doc *values = doc_lookup(schema, "additionalProperties");

    if (values != NULL && values->type == DOC_OBJECT) {
        return CEL_MAP;
    }
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (text_is(rig_text(schema, "type"), kinds[i].type) &&
            (kinds[i].format == NULL || text_is(rig_text(schema, "format"), kinds[i].format))) {
            return kinds[i].kind;
        }
    }
    return CEL_DYN;
}

/* The fewest bytes of JSON that a value takes, with its required properties. */
static inline uint64_t rig_json_size(const struct doc *schema)
{
    const struct doc *required = doc_lookup(schema, "required");
    uint64_t size = 2;

    for (size_t i = 0; required != NULL && i < required->count; i++) {
        struct bytes name = doc_bytes(&required->elements[i]);

        size += name.size + strlen("\"\":,") +
                rig_json_size(doc_get(doc_lookup(schema, "properties"), name));
    }
    return size;
}

static inline const char *rig_size_keyword(enum cel_kind kind)
{
    switch (kind) {
    case CEL_LIST:
        return "maxItems";
    case CEL_MAP:
        return "maxProperties";
    default:
        return "maxLength";
    }
}

static inline uint64_t rig_size(const struct doc *schema, enum cel_kind kind)
{
    const struct doc *limit = doc_lookup(schema, rig_size_keyword(kind));
    const struct doc *choices = doc_lookup(schema, "enum");
    uint64_t size = 0;

    if (limit != NULL) {
        return (uint64_t)limit->integer;
    }
    for (size_t i = 0; kind == CEL_STRING && choices != NULL && i < choices->count; i++) {
        size = choices->elements[i].count > size ? choices->elements[i].count : size;
    }
    if (kind == CEL_LIST || kind == CEL_MAP) {
        return RIG_REQUEST_MAX / (rig_json_size(doc_lookup(schema, "items")) + 1);
    }
    if (size > 0) {
        return size;
    }
    return kind == CEL_STRING || kind == CEL_BYTES || kind == CEL_DYN ? RIG_REQUEST_MAX : 1;
}

/* The depth of `schema` is bounded by DOC_DEPTH_MAX. */
static inline const struct cel_type *rig_type(
    struct arena *arena, const struct doc *schema, bool is_root)
{
    static const struct cel_type key = {.kind = CEL_STRING};
    struct rig_type *rig = arena_alloc(arena, sizeof *rig);
    enum cel_kind kind = rig_kind(schema);
    struct bytes list_type = rig_text(schema, "x-kubernetes-list-type");

    CHECK(rig != NULL);
    *rig = (struct rig_type){.type = {.kind = kind,
                                 .size_max = rig_size(schema, kind),
                                 .field = rig_field,
                                 .context = rig},
        .properties = doc_lookup(schema, "properties"),
        .is_resource = is_root || rig_flag(schema, "x-kubernetes-embedded-resource")};
    rig->type.map_keys = doc_lookup(schema, "x-kubernetes-list-map-keys");
    rig->type.is_unordered = text_is(list_type, "set") || text_is(list_type, "map");
    if (kind == CEL_LIST || kind == CEL_MAP) {
        rig->type.key = kind == CEL_MAP ? &key : NULL;
        rig->type.element = rig_type(
            arena, doc_lookup(schema, kind == CEL_MAP ? "additionalProperties" : "items"), false);
    }
    if (rig->properties != NULL) {
        rig->fields = arena_alloc_array(arena, rig->properties->count, sizeof *rig->fields);
        for (size_t i = 0; i < rig->properties->count; i++) {
            rig->fields[i] = rig_type(arena, &rig->properties->members[i].value, false);
        }
    }
    return &rig->type;
}

struct rig_outcome {
    enum err err;
    bool is_compiled, is_true;
    uint64_t estimate, cost;
    struct error error;
};

/* Compile and evaluate `source`; `schema` and `self` are JSON. */
static inline struct rig_outcome rig_run(const char *source, const char *schema, const char *self)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(cel_program_destroy) struct cel_program *program = NULL;
    struct cel_variable variable = {"self"};
    const struct doc *doc;
    struct cel_evaluation evaluation = {.values = &doc, .arena = &arena, .cost_max = CEL_COST_MAX};
    struct rig_outcome outcome = {0};
    struct cel_value value;

    arena_init(&arena, RIG_ARENA_MAX);
    variable.type = rig_type(&arena, rig_json(&arena, bytes_of_string(schema)), false);
    doc = rig_json(&arena, bytes_of_string(self));
    outcome.err = cel_compile(
        bytes_of_string(source), &(struct cel_environment){&variable, 1}, &program, &outcome.error);
    if (outcome.err != ERR_OK) {
        return outcome;
    }
    outcome.is_compiled = true;
    outcome.err = cel_evaluate(program, &evaluation, &value, &outcome.error);
    outcome.is_true = outcome.err == ERR_OK && value.kind == CEL_BOOL && value.boolean;
    outcome.estimate = cel_program_cost(program);
    outcome.cost = evaluation.cost;
    return outcome;
}

#endif
