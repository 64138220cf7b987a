/* SPDX-License-Identifier: Apache-2.0 */
/* Type checking of a validating policy against the schemas of the kinds that it names. */
#include "writer/admission/policy/admission_policy_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "state/registry/type_registry.h"

enum { KINDS_MAX = 10 /* As in Kubernetes. */, MEMORY_MAX = 64 << 20 };

#define DYN cel_type_of(CEL_DYN)

/* A cache of CEL types, created on first use. Each schema structure gets one type, because object
 * types are compared by address. */
struct types {
    struct arena arena;
    struct object_type *first;
};

struct object_type {
    struct cel_type type; /* Its `context` is this struct. */
    struct types *types;
    const struct schema_struct *structure;
    struct object_type *next;
};

static void types_deinit(struct types *types)
{
    arena_deinit(&types->arena);
}

static const struct cel_type *find_field(const struct cel_type *object, struct bytes name);

static const struct cel_type *type_of_struct(
    struct types *types, const struct schema_struct *structure)
{
    struct object_type *known = types->first;

    while (known != NULL && known->structure != structure) {
        known = known->next;
    }
    if (known != NULL || structure == NULL || structure->is_union) {
        return known != NULL ? &known->type : DYN;
    }
    known = arena_alloc(&types->arena, sizeof *known);
    if (known == NULL) {
        return DYN;
    }
    *known = (struct object_type){
        .type = {.kind = CEL_OBJECT, .size_max = 1, .field = find_field, .context = known},
        .types = types,
        .structure = structure,
        .next = types->first};
    types->first = known;
    return &known->type;
}

/* The CEL type of a schema field. Times, bytes and quantities are dyn, because they are strings at
 * run time but Kubernetes type-checks some of them as other types. */
static const struct cel_type *type_of_value(struct types *types, const struct schema_field *field)
{
    switch (field->type) {
    case SCHEMA_STRING:
        return cel_type_of(CEL_STRING);
    case SCHEMA_BOOL:
        return cel_type_of(CEL_BOOL);
    case SCHEMA_INT32:
    case SCHEMA_INT64:
        return cel_type_of(CEL_INT);
    case SCHEMA_OBJECT:
        return type_of_struct(types, field->object);
    default:
        return DYN;
    }
}

static const struct cel_type *type_of_field(struct types *types, const struct schema_field *field)
{
    struct cel_type *type;

    if (field->shape == SCHEMA_ONE) {
        return type_of_value(types, field);
    }
    type = arena_alloc(&types->arena, sizeof *type);
    if (type == NULL) {
        return DYN;
    }
    *type = (struct cel_type){.kind = field->shape == SCHEMA_LIST ? CEL_LIST : CEL_MAP,
        .size_max = CEL_UNBOUNDED,
        .key = field->shape == SCHEMA_MAP ? cel_type_of(CEL_STRING) : NULL,
        .element = field->element != NULL ? type_of_field(types, field->element)
                                          : type_of_value(types, field)};
    return type;
}

static const struct cel_type *find_field(const struct cel_type *object, struct bytes name)
{
    const struct object_type *type = object->context;
    const struct schema_field *field = schema_field_find(type->structure, name);

    if (field != NULL) {
        return type_of_field(type->types, field);
    }
    return type->structure->other != NULL ? DYN : NULL;
}

/* -- Kinds ------------------------------------------------------------------------------------- */

struct kinds {
    const struct schema_kind *items[KINDS_MAX];
    size_t count;
};

static void add_kind(struct kinds *kinds, const struct schema_kind *kind)
{
    size_t i = 0;

    while (i < kinds->count && kinds->items[i] != kind) {
        i++;
    }
    if (kind != NULL && i == kinds->count && i < KINDS_MAX) {
        kinds->items[kinds->count++] = kind;
    }
}

/* Add the kinds that `rule` names, ignoring wildcards and subresources. Only the first KINDS_MAX
 * elements of each list are read. */
static void add_rule(struct kinds *kinds, const struct view *view, const struct doc *rule)
{
    const struct doc *groups = GET(rule, NamedRuleWithOperations.apiGroups),
                     *versions = GET(rule, NamedRuleWithOperations.apiVersions);
    const struct doc *resources = GET(rule, NamedRuleWithOperations.resources);

    for (uint32_t g = 0; g < tree_count(groups) && g < KINDS_MAX; g++) {
        for (uint32_t v = 0; v < tree_count(versions) && v < KINDS_MAX; v++) {
            for (uint32_t r = 0; r < tree_count(resources) && r < KINDS_MAX; r++) {
                add_kind(kinds,
                    registry_resource(view, doc_bytes(&groups->elements[g]),
                        doc_bytes(&versions->elements[v]), doc_bytes(&resources->elements[r])));
            }
        }
    }
}

/* -- Warnings ---------------------------------------------------------------------------------- */

/* Append `failure` to the warning for the expression at `at`. `texts` maps field paths to
 * warnings. */
static void add_warning(struct tree *tree, struct doc *texts, const struct location *at,
    const struct schema_kind *kind, struct bytes failure)
{
    static const char prefix[] = "compilation failed: ";
    AUTO(buffer_deinit) struct buffer path = {.size_max = ERROR_TEXT_MAX};
    struct doc key;
    const struct doc *before;

    if (tree->err == ERR_OK) {
        tree->err = location_write(at, &path);
    }
    key = tree_copy_text(tree, buffer_bytes(&path));
    if (tree->err != ERR_OK) {
        return;
    }
    if (text_begins(failure, prefix)) {
        failure = bytes_of(failure.base + strlen(prefix), failure.size - strlen(prefix));
    }
    before = doc_get(texts, doc_bytes(&key));
    tree_set_bytes(tree, texts, doc_bytes(&key),
        tree_format(tree, "%.*s%s%s/%s, Kind=%s: %.*s\n",
            TEXT_OF(before != NULL ? doc_bytes(before) : bytes_of_string("")),
            before != NULL ? "\n" : "", kind->group, kind->version, kind->kind, TEXT_OF(failure)));
}

static void check_kind(struct tree *tree, const struct doc *object, const struct schema_kind *kind,
    const struct schema_kind *params, struct doc *texts)
{
    AUTO(types_deinit) struct types types = {.arena = {.size_max = MEMORY_MAX}};
    AUTO(admission_policy_destroy) struct admission_policy *policy = NULL;
    struct location storage[5];
    enum err err = admission_policy_create_typed(object, type_of_struct(&types, kind->object),
        type_of_struct(&types, params != NULL ? params->object : NULL), &policy);

    if (err != ERR_OK) {
        tree->err = err;
        return;
    }
    for (uint32_t i = 0; i < policy->counts[POLICY_VALIDATIONS]; i++) {
        for (enum policy_part part = POLICY_VALIDATIONS; part <= POLICY_MESSAGES; part++) {
            struct bytes failure = policy->expressions[part][i].failure;

            if (failure.size > 0) {
                add_warning(
                    tree, texts, admission_policy_locate(policy, part, i, storage), kind, failure);
            }
        }
    }
}

struct doc admission_policy_check_types(
    struct tree *tree, const struct view *view, const struct doc *object)
{
    const struct doc *rules =
        GET(object, ValidatingAdmissionPolicy.spec.matchConstraints.resourceRules);
    const struct doc *param_kind = GET(object, ValidatingAdmissionPolicy.spec.paramKind);
    const struct schema_kind *params = registry_kind_typed(
        view, GET_TEXT(param_kind, ParamKind.apiVersion), GET_TEXT(param_kind, ParamKind.kind));
    struct doc texts = doc_object(), warnings = doc_array(), result = doc_object();
    struct kinds kinds = {0};

    for (uint32_t i = 0; i < tree_count(rules) && kinds.count < KINDS_MAX; i++) {
        add_rule(&kinds, view, &rules->elements[i]);
    }
    for (size_t i = 0; i < kinds.count && tree->err == ERR_OK; i++) {
        check_kind(tree, object, kinds.items[i], params, &texts);
    }
    for (uint32_t i = 0; i < texts.count; i++) {
        struct doc warning = doc_object();

        SET_FIELD(
            tree, &warning, ExpressionWarning.fieldRef, doc_string(doc_key(&texts.members[i])));
        SET_FIELD(tree, &warning, ExpressionWarning.warning, texts.members[i].value);
        tree_append(tree, &warnings, warning);
    }
    if (warnings.count > 0) {
        SET_FIELD(tree, &result, TypeChecking.expressionWarnings, warnings);
    }
    return result;
}
