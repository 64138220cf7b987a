/* SPDX-License-Identifier: Apache-2.0 */
#include "crd/crd_schema.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_msgpack.h"
#include "base/doc_number.h"
#include "base/text.h"
#include "cel/regex/cel_regex.h"
#include "crd/crd_fields.h"
#include "crd/crd_schema_impl.h"
#include "schema/field/field.h"
#include "schema/schema_decode.h"

enum {
    MEMORY_MAX = 256 << 20,
    STRING_SIZE_MAX = CRD_REQUEST_SIZE_MAX - 2, /* The largest request, minus two quotes. */
    CHARACTER_SIZE_MAX = 4,
    NAME_LENGTH_MAX = 253
};

const struct doc *crd_schema_keyword(const struct doc *source, field_id keyword, enum doc_type type)
{
    const struct doc *value = field_get(source, keyword);

    return value != NULL && value->type == type ? value : NULL;
}

struct crd_node *crd_schema_property(const struct crd_node *node, struct bytes name)
{
    const struct doc *value = doc_get(node->properties, name);
    const struct doc_member *member;

    if (value == NULL) {
        return NULL;
    }
    member = (const void *)((const char *)value - offsetof(struct doc_member, value));
    CHECK(node->children != NULL);
    return &node->children[member - node->properties->members];
}

struct bytes crd_schema_path(struct arena *arena, const struct location *at)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = ISSUES_TEXT_MAX};

    if (location_write(at, &text) == ERR_NO_MEMORY || text.size == 0) {
        return bytes_of_string("");
    }
    return text_format(arena, "%.*s", TEXT_OF(buffer_bytes(&text)));
}

bool crd_schema_step(struct crd_check *check, uint64_t steps)
{
    check->steps_left -= (int64_t)steps;
    if (!meter_add(check->issues->meter, steps)) {
        check->steps_left = 0;
    }
    return check->steps_left > 0;
}

const struct location *crd_schema_error_path(const struct location *at)
{
    static const struct location root = {.name = {(const uint8_t *)"<nil>", sizeof "<nil>" - 1}};

    return at != NULL ? at : &root;
}

static bool is_space(uint8_t c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

struct bytes crd_schema_trim(struct bytes text)
{
    while (text.size > 0 && is_space(text.base[0])) {
        text = bytes_of(text.base + 1, text.size - 1);
    }
    while (text.size > 0 && is_space(text.base[text.size - 1])) {
        text.size--;
    }
    return text;
}

/* -- CEL types --------------------------------------------------------------------------------- */

static const struct cel_type any_string = {.kind = CEL_STRING, .size_max = STRING_SIZE_MAX};

static const struct cel_type *declared_type(const struct crd_node *node, struct bytes name)
{
    const struct crd_node *child = node == NULL ? NULL : crd_schema_property(node, name);

    return child != NULL && child->has_cel_type ? &child->cel : NULL;
}

/* Rules can always read metadata.name and generateName. They can read other declared metadata
 * fields only if the schema declares both of these. */
static const struct cel_type *metadata_field(const struct cel_type *object, struct bytes name)
{
    static const struct cel_type name_type = {
        .kind = CEL_STRING, .size_max = (uint64_t)NAME_LENGTH_MAX * CHARACTER_SIZE_MAX};
    const struct cel_type *declared = declared_type(object->context, name);

    if (text_is(name, "name") || text_is(name, "generateName")) {
        return declared != NULL && declared->size_max < name_type.size_max ? declared : &name_type;
    }
    return declared_type(object->context, bytes_of_string("name")) != NULL &&
                   declared_type(object->context, bytes_of_string("generateName")) != NULL
               ? declared
               : NULL;
}

static const struct cel_type *object_field(const struct cel_type *object, struct bytes name)
{
    const struct crd_node *node = object->context;
    const struct cel_type *declared = declared_type(node, name);

    if (node->metadata_cel == NULL) {
        return declared;
    }
    if (text_is(name, "metadata")) {
        return node->metadata_cel;
    }
    return declared == NULL && (text_is(name, "apiVersion") || text_is(name, "kind")) ? &any_string
                                                                                      : declared;
}

/* The value of a keyword such as maxItems, or `otherwise`. */
static uint64_t bound(const struct crd_node *node, field_id keyword, uint64_t otherwise)
{
    const struct doc *value = crd_schema_keyword(node->source, keyword, DOC_INT);

    if (value == NULL) {
        return otherwise;
    }
    return value->integer < 0 ? 0 : (uint64_t)value->integer;
}

static uint64_t string_size_max(const struct crd_node *node)
{
    const struct doc *choices =
        crd_schema_keyword(node->source, FIELD(JSONSchemaProps.enum_), DOC_ARRAY);
    uint64_t length = bound(node, FIELD(JSONSchemaProps.maxLength), UINT64_MAX), size = 0;

    if (length != UINT64_MAX) {
        return length > UINT64_MAX / CHARACTER_SIZE_MAX ? UINT64_MAX : length * CHARACTER_SIZE_MAX;
    }
    if (tree_count(choices) == 0 || node->type != CRD_STRING) {
        return STRING_SIZE_MAX;
    }
    for (uint32_t i = 0; i < choices->count; i++) {
        if (choices->elements[i].type == DOC_STRING && choices->elements[i].count > size) {
            size = choices->elements[i].count;
        }
    }
    return size;
}

static void type_string(struct crd_node *node)
{
    /* These are the sizes that Kubernetes assumes for the JSON text. */
    static const struct {
        const char *format;
        enum cel_kind kind;
        uint32_t size_min, size_max;
    } formats[] = {{"duration", CEL_DURATION, 3, 32}, {"date", CEL_TIMESTAMP, 12, 12},
        {"date-time", CEL_TIMESTAMP, 21, 32}};
    struct bytes format = GET_TEXT(node->source, JSONSchemaProps.format);

    node->size_min = 2;
    node->cel.kind = text_is(format, "byte") ? CEL_BYTES : CEL_STRING;
    node->cel.size_max = node->cel.kind == CEL_BYTES
                             ? bound(node, FIELD(JSONSchemaProps.maxLength), STRING_SIZE_MAX)
                             : string_size_max(node);
    for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++) {
        if (text_is(format, formats[i].format)) {
            node->cel.kind = formats[i].kind;
            node->cel.size_max = formats[i].size_max;
            node->size_min = formats[i].size_min;
        }
    }
}

static void type_container(struct crd_node *node, const struct crd_node *element)
{
    static const struct cel_type key = {.kind = CEL_STRING};

    CHECK(node->type == CRD_ARRAY || node->type == CRD_OBJECT);
    node->size_min = 2;
    node->has_cel_type = element != NULL && element->has_cel_type;
    if (!node->has_cel_type) {
        return;
    }
    node->cel.element = &element->cel;
    if (node->type == CRD_ARRAY) {
        node->cel.kind = CEL_LIST;
        node->cel.size_max =
            bound(node, FIELD(JSONSchemaProps.maxItems), STRING_SIZE_MAX / (element->size_min + 1));
        node->cel.is_unordered = node->is_set || node->keys != NULL;
        node->cel.map_keys = node->keys == NULL
                                 ? NULL
                                 : GET(node->source, JSONSchemaProps.x_kubernetes_list_map_keys);
    } else {
        node->cel.kind = CEL_MAP;
        node->cel.key = &key;
        node->cel.size_max = bound(
            node, FIELD(JSONSchemaProps.maxProperties), STRING_SIZE_MAX / (element->size_min + 6));
    }
}

static void type_object(struct tree *tree, struct crd_node *node, bool is_resource)
{
    struct cel_type *metadata = is_resource ? crd_fields_allocate(tree, 1, sizeof *metadata) : NULL;
    uint64_t size = 2;

    node->cel = (struct cel_type){.kind = CEL_OBJECT, .field = object_field, .context = node};
    if (metadata != NULL) {
        *metadata = (struct cel_type){.kind = CEL_OBJECT,
            .field = metadata_field,
            .context = crd_schema_property(node, bytes_of_string("metadata"))};
        node->metadata_cel = metadata;
    }
    for (uint32_t i = 0; i < tree_count(node->required); i++) {
        const struct doc *name = &node->required->elements[i];
        const struct crd_node *child =
            name->type == DOC_STRING ? crd_schema_property(node, doc_bytes(name)) : NULL;

        if (child != NULL && child->has_cel_type && !HAS(child->source, JSONSchemaProps.default_)) {
            size += name->count + strlen("\"\":,") + child->size_min;
        }
    }
    node->size_min = size < CRD_REQUEST_SIZE_MAX ? (uint32_t)size : CRD_REQUEST_SIZE_MAX;
}

/* CEL rules cannot see a node without a type, nor a list or map of such nodes. */
static void type_node(struct tree *tree, struct crd_node *node, bool is_resource)
{
    node->has_cel_type = node->type != CRD_ANY;
    node->size_min = 1;
    switch ((enum crd_type)node->type) {
    case CRD_ANY:
        break;
    case CRD_OBJECT:
        if (node->values != NULL) {
            type_container(node, node->values);
        } else {
            type_object(tree, node, is_resource);
        }
        break;
    case CRD_ARRAY:
        type_container(node, node->items);
        break;
    case CRD_STRING:
        type_string(node);
        break;
    case CRD_INTEGER:
        node->cel.kind = CEL_INT;
        break;
    case CRD_NUMBER:
        node->cel.kind = CEL_DOUBLE;
        break;
    case CRD_BOOLEAN:
        node->cel.kind = CEL_BOOL;
        node->size_min = sizeof "true" - 1;
        break;
    case CRD_INT_OR_STRING:
        node->cel = (struct cel_type){.kind = CEL_DYN, .size_max = string_size_max(node)};
        break;
    }
}

/* -- Nodes ------------------------------------------------------------------------------------- */

static void compile(
    struct tree *tree, const struct doc *source, bool is_root, struct crd_node *node);

static struct crd_node *compile_all(struct tree *tree, const struct doc *sources, uint32_t count)
{
    struct crd_node *nodes = count == 0 ? NULL : crd_fields_allocate(tree, count, sizeof *nodes);

    for (uint32_t i = 0; nodes != NULL && i < count; i++) {
        compile(tree, &sources[i], false, &nodes[i]);
    }
    return nodes;
}

static struct crd_node *compile_child(struct tree *tree, struct crd_node *node, field_id keyword)
{
    const struct doc *source = crd_schema_keyword(node->source, keyword, DOC_OBJECT);
    struct crd_node *child = compile_all(tree, source, source != NULL ? 1 : 0);

    node->features |= child != NULL ? child->features : 0;
    return child;
}

static void compile_properties(struct tree *tree, struct crd_node *node)
{
    const struct doc *properties =
        crd_schema_keyword(node->source, FIELD(JSONSchemaProps.properties), DOC_OBJECT);

    if (tree_count(properties) > 0) {
        node->children = crd_fields_allocate(tree, properties->count, sizeof *node->children);
    }
    node->properties = node->children != NULL ? properties : NULL;
    for (uint32_t i = 0; i < tree_count(node->properties); i++) {
        compile(tree, &properties->members[i].value, false, &node->children[i]);
        node->features |= node->children[i].features;
    }
}

static enum crd_type type_of(const struct doc *source)
{
    static const char *const names[] = {[CRD_OBJECT] = "object",
        [CRD_ARRAY] = "array",
        [CRD_STRING] = "string",
        [CRD_INTEGER] = "integer",
        [CRD_NUMBER] = "number",
        [CRD_BOOLEAN] = "boolean"};
    struct bytes name = GET_TEXT(source, JSONSchemaProps.type);

    if (GET_BOOL(source, JSONSchemaProps.x_kubernetes_int_or_string)) {
        return CRD_INT_OR_STRING;
    }
    for (enum crd_type type = CRD_OBJECT; type <= CRD_BOOLEAN; type++) {
        if (text_is(name, names[type])) {
            return type;
        }
    }
    return CRD_ANY;
}

static struct crd_range range_of(const struct doc *source, field_id lower, field_id upper)
{
    const struct doc *max = crd_schema_keyword(source, upper, DOC_INT);

    return (struct crd_range){field_get_int(source, lower), max != NULL ? max->integer : INT64_MAX};
}

static const struct doc *number_of(const struct doc *source, field_id keyword)
{
    const struct doc *value = field_get(source, keyword);

    return doc_number_is(value) ? value : NULL;
}

static void compile_format(const struct crd_node *node, struct crd_constraints *constraints)
{
    struct bytes name = GET_TEXT(node->source, JSONSchemaProps.format);

    if (node->type == CRD_ANY || node->type == CRD_STRING || node->type == CRD_INT_OR_STRING) {
        constraints->format = crd_format_find(name);
    }
    if (constraints->format != NULL ||
        (node->type == CRD_INTEGER && (text_is(name, "int32") || text_is(name, "int64"))) ||
        (node->type == CRD_NUMBER && (text_is(name, "float") || text_is(name, "double")))) {
        constraints->format_name = name;
    }
}

static bool has_constraints(const struct doc *source)
{
    static const char *const others[] = {"type", "description", "properties", "items", "required",
        "default", "nullable", "title", "example", NULL};

    for (uint32_t i = 0; source->type == DOC_OBJECT && i < source->count; i++) {
        struct bytes key = doc_key(&source->members[i]);

        if (!schema_list_has(others, key) && !text_begins(key, "x-") &&
            !(text_is(key, "additionalProperties") &&
                source->members[i].value.type == DOC_OBJECT)) {
            return true;
        }
    }
    return false;
}

static void compile_constraints(struct tree *tree, struct crd_node *node)
{
    static const field_id combinators[] = {[CRD_ANY_OF] = FIELD(JSONSchemaProps.anyOf),
        [CRD_ONE_OF] = FIELD(JSONSchemaProps.oneOf),
        [CRD_ALL_OF] = FIELD(JSONSchemaProps.allOf),
        [CRD_NOT] = FIELD(JSONSchemaProps.not )};
    const struct doc *source = node->source;
    const struct doc *others =
        crd_schema_keyword(source, FIELD(JSONSchemaProps.additionalProperties), DOC_BOOL);
    const struct doc *choices = crd_schema_keyword(source, FIELD(JSONSchemaProps.enum_), DOC_ARRAY);
    struct crd_constraints *constraints = crd_fields_allocate(tree, 1, sizeof *constraints);

    if (constraints == NULL) {
        return;
    }
    *constraints = (struct crd_constraints){
        .length =
            range_of(source, FIELD(JSONSchemaProps.minLength), FIELD(JSONSchemaProps.maxLength)),
        .items = range_of(source, FIELD(JSONSchemaProps.minItems), FIELD(JSONSchemaProps.maxItems)),
        .properties = range_of(
            source, FIELD(JSONSchemaProps.minProperties), FIELD(JSONSchemaProps.maxProperties)),
        .minimum = number_of(source, FIELD(JSONSchemaProps.minimum)),
        .maximum = number_of(source, FIELD(JSONSchemaProps.maximum)),
        .multiple_of = number_of(source, FIELD(JSONSchemaProps.multipleOf)),
        .choices = doc_array(),
        .pattern = GET_TEXT(source, JSONSchemaProps.pattern),
        .is_minimum_exclusive = GET_BOOL(source, JSONSchemaProps.exclusiveMinimum),
        .is_maximum_exclusive = GET_BOOL(source, JSONSchemaProps.exclusiveMaximum),
        .forbids_others = others != NULL && !others->boolean};
    node->constraints = constraints;
    compile_format(node, constraints);
    if (choices != NULL) { /* Normalize numbers as in decoded objects, for comparison. */
        tree->err = schema_decode_value(
            schema_any(true), choices, tree->arena, &constraints->choices, NULL, NULL);
    }
    for (int i = 0; i < CRD_COMBINATOR_COUNT; i++) {
        const struct doc *value =
            crd_schema_keyword(source, combinators[i], i == CRD_NOT ? DOC_OBJECT : DOC_ARRAY);
        uint32_t count = 0;

        if (value != NULL) {
            count = i == CRD_NOT ? 1 : value->count;
        }
        if (count > 0) {
            constraints->branches[i] =
                compile_all(tree, i == CRD_NOT ? value : value->elements, count);
            constraints->branch_counts[i] = constraints->branches[i] != NULL ? count : 0;
        }
    }
}

static uint8_t own_features(const struct crd_node *node)
{
    uint8_t features = (node->is_embedded ? CRD_HAS_RESOURCES : 0) |
                       (node->is_set || node->keys != NULL ? CRD_HAS_UNIQUE_LISTS : 0);

    for (uint32_t i = 0; i < tree_count(node->rules); i++) {
        struct bytes rule = GET_TEXT(&node->rules->elements[i], ValidationRule.rule);

        features |= CRD_HAS_RULES;
        if (rule.size > 0 && memmem(rule.base, rule.size, "oldSelf", strlen("oldSelf")) != NULL) {
            features |= CRD_HAS_TRANSITIONS;
        }
    }
    return features;
}

/* `node` must be zeroed. DOC_DEPTH_MAX bounds the recursion. */
static void compile(
    struct tree *tree, const struct doc *source, bool is_root, struct crd_node *node)
{
    struct bytes list_type = GET_TEXT(source, JSONSchemaProps.x_kubernetes_list_type);

    CHECK(node->source == NULL);
    node->source = source;
    node->type = (uint8_t)type_of(source);
    node->required = crd_schema_keyword(source, FIELD(JSONSchemaProps.required), DOC_ARRAY);
    node->rules =
        crd_schema_keyword(source, FIELD(JSONSchemaProps.x_kubernetes_validations), DOC_ARRAY);
    node->is_nullable = GET_BOOL(source, JSONSchemaProps.nullable);
    node->is_embedded =
        !is_root && GET_BOOL(source, JSONSchemaProps.x_kubernetes_embedded_resource);
    node->is_set = text_is(list_type, "set");
    if (text_is(list_type, "map")) {
        node->keys =
            crd_fields_strings(tree, GET(source, JSONSchemaProps.x_kubernetes_list_map_keys));
        node->keys = node->keys[0] != NULL ? node->keys : NULL;
    }
    node->features = own_features(node);
    compile_properties(tree, node);
    node->items = compile_child(tree, node, FIELD(JSONSchemaProps.items));
    node->values = compile_child(tree, node, FIELD(JSONSchemaProps.additionalProperties));
    if (has_constraints(source)) {
        compile_constraints(tree, node);
    }
    type_node(tree, node, is_root || node->is_embedded);
}

/* -- Lifetime ---------------------------------------------------------------------------------- */

static struct crd_schema *allocate(void)
{
    struct crd_schema *schema = calloc(1, sizeof *schema);

    CHECK(schema != NULL);
    arena_init(&schema->arena, MEMORY_MAX);
    return schema;
}

/* Compile the source of `schema` if `err` is ERR_OK. On any error, destroy `schema`. */
static enum err finish(struct crd_schema *schema, enum err err, struct crd_schema **out_schema)
{
    struct tree tree = {.arena = &schema->arena, .err = err};

    if (tree.err == ERR_OK) {
        compile(&tree, &schema->source, true, &schema->root);
    }
    if (tree.err != ERR_OK) {
        crd_schema_destroy(&schema);
        return tree.err;
    }
    *out_schema = schema;
    return ERR_OK;
}

enum err crd_schema_create(struct bytes packed, struct crd_schema **out_schema)
{
    struct crd_schema *schema = allocate();

    return finish(
        schema, doc_msgpack_decode(packed, &schema->arena, &schema->source, NULL), out_schema);
}

enum err crd_schema_borrow(const struct doc *source, struct crd_schema **out_schema)
{
    struct crd_schema *schema = allocate();

    schema->source = *source;
    return finish(schema, ERR_OK, out_schema);
}

static void release_regex(struct once *once)
{
    struct cel_regex *regex = once_get(once);

    cel_regex_destroy(&regex);
}

/* Free the lazily compiled rules and patterns of `count` nodes and their descendants. */
static void release(struct crd_node *nodes, uint32_t count)
{
    for (uint32_t i = 0; nodes != NULL && i < count; i++) {
        struct crd_node *node = &nodes[i];
        struct crd_rule *rules = once_get(&node->programs);

        for (uint32_t k = 0; rules != NULL && k < node->rules->count; k++) {
            crd_schema_rule_deinit(&rules[k]);
        }
        free(rules);
        release(node->children, tree_count(node->properties));
        release(node->items, 1);
        release(node->values, 1);
        if (node->constraints == NULL) {
            continue;
        }
        release_regex(&node->constraints->regex);
        release_regex(&node->constraints->format_regex);
        for (int k = 0; k < CRD_COMBINATOR_COUNT; k++) {
            release(node->constraints->branches[k], node->constraints->branch_counts[k]);
        }
    }
}

void crd_schema_destroy(struct crd_schema **schema)
{
    if (*schema == NULL) {
        return;
    }
    release(&(*schema)->root, 1);
    arena_deinit(&(*schema)->arena);
    free(*schema);
    *schema = NULL;
}
