/* SPDX-License-Identifier: Apache-2.0 */
/* Reads, validates and compiles the objects that are tested. */
#include "history/backtest/backtest_impl.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/try.h"
#include "crd/crd_validate.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/schema_decode.h"
#include "schema/schema_default.h"
#include "schema/schema_validate.h"
#include "state/registry/type_registry.h"

static struct bytes name_of(const struct doc *object)
{
    return GET_TEXT(object, Object.metadata.name);
}

static enum err check(struct backtest_item *item, struct arena *arena, struct error *error)
{
    struct issues issues;
    struct doc status;

    issues_init(&issues, arena);
    schema_validate(item->kind, &item->doc, NULL, &issues);
    if (item->kind->builtin == KIND_VALIDATING_ADMISSION_POLICY) {
        admission_policy_check_expressions(&item->doc, &issues);
    } else if (item->kind->builtin == KIND_CUSTOM_RESOURCE_DEFINITION) {
        crd_validate(&item->doc, NULL, &issues);
    }
    if (issues.err != ERR_OK || issues.count == 0) {
        return issues.err;
    }
    TRY(issues_status(&issues, item->kind, name_of(&item->doc), arena, &status));
    return error_set(error, ERR_INVALID, "%.*s", TEXT_OF(GET_TEXT(&status, Status.message)));
}

static enum err compile_crd(struct backtest_item *item, struct arena *arena, struct error *error)
{
    AUTO(buffer_deinit) struct buffer packed = {.size_max = DOC_SIZE_MAX};
    struct doc status = doc_object();
    struct tree tree = {.arena = arena};

    tree_fill(
        &tree, &status, "acceptedNames", GET(&item->doc, CustomResourceDefinition.spec.names));
    SET_FIELD(&tree, &item->doc, CustomResourceDefinition.status, status);
    TRY(tree.err);
    TRY(doc_msgpack_encode(&item->doc, DOC_WALK_AS_IS, &packed));
    return crd_compile(buffer_bytes(&packed), &item->crd, error);
}

/* Convert a parameter into a stored object, so that it can be added to historical states. */
static enum err store_parameter(
    struct backtest_item *item, const struct view *types, struct arena *arena, struct error *error)
{
    static const uint8_t uid[OBJECT_UID_SIZE];
    struct object_key_bytes key;
    struct writing writing;

    if (item->kind->is_namespaced && !HAS(&item->doc, Object.metadata.namespace)) {
        return error_set(error, ERR_INVALID, "the parameter %s \"%.*s\" needs metadata.namespace",
            item->kind->kind, TEXT_OF(name_of(&item->doc)));
    }
    writing_init(&writing, &(struct writing_source){.view = types, .arena = arena});
    TRY(writing_put(&writing, item->kind, NULL, uid, &item->doc));
    TRY(object_key_encode(&writing.operations[0].key, &key));
    item->parameter = object_create(&(struct object_parts){.key = object_key_bytes_of(&key),
        .uid = uid,
        .created_revision = 1,
        .revision = 1,
        .body = writing.operations[0].payload});
    if (item->kind->custom != NULL) {
        item->definition = registry_definition(
            types, writing.operations[0].key.group, writing.operations[0].key.resource);
    }
    return ERR_OK;
}

static enum err read_item(struct backtest_item *item, const struct doc *object,
    const struct view *types, struct arena *arena, struct error *error)
{
    struct bytes version = GET_TEXT(object, Object.apiVersion),
                 kind = GET_TEXT(object, Object.kind);
    enum err err;

    item->kind = registry_kind_typed(types, version, kind);
    if (item->kind == NULL || item->kind->plural[0] == '\0') {
        return error_set(error, ERR_INVALID, "unknown kind \"%.*s\" in version \"%.*s\"",
            TEXT_OF(kind), TEXT_OF(version));
    }
    err = schema_decode(item->kind->object, object, arena, &item->doc, NULL, error);
    if (err == ERR_OK) {
        err = schema_default(item->kind->object, &item->doc, arena);
    }
    if (err == ERR_OK) {
        (void)doc_object_remove(&item->doc, bytes_of_string("kind"));
        (void)doc_object_remove(&item->doc, bytes_of_string("apiVersion"));
        err = check(item, arena, error);
    }
    if (err != ERR_OK) {
        return err == ERR_MALFORMED ? ERR_INVALID : err;
    }
    switch (item->kind->builtin) {
    case KIND_VALIDATING_ADMISSION_POLICY:
        return TEXT_IS(&item->doc, ValidatingAdmissionPolicy.spec.paramKind.kind, "Secret")
                   ? error_set(error, ERR_INVALID, "a backtest cannot use Secrets as parameters")
                   : admission_policy_create(&item->doc, &item->policy);
    case KIND_VALIDATING_ADMISSION_POLICY_BINDING:
        return admission_policy_create(&item->doc, &item->binding);
    case KIND_CUSTOM_RESOURCE_DEFINITION:
        return compile_crd(item, arena, error);
    default:
        return strcmp(item->kind->group, ADMISSION_GROUP) == 0
                   ? error_set(error, ERR_INVALID, "a %s cannot be backtested", item->kind->kind)
                   : store_parameter(item, types, arena, error);
    }
}

/* Return the policy of a binding, or a binding of a policy; NULL if there is none. */
static const struct backtest_item *find_partner(
    const struct backtest_input *input, const struct backtest_item *item)
{
    for (uint32_t i = 0; i < input->count; i++) {
        const struct backtest_item *policy = item->policy != NULL ? item : &input->items[i];
        const struct backtest_item *binding = item->policy != NULL ? &input->items[i] : item;

        if (policy->policy != NULL && binding->binding != NULL &&
            bytes_are_equal(name_of(&policy->doc),
                GET_TEXT(&binding->doc, ValidatingAdmissionPolicyBinding.spec.policyName))) {
            return &input->items[i];
        }
    }
    return NULL;
}

static enum err add_binding(struct backtest_input *input, struct bytes policy, struct arena *arena)
{
    static const char *const actions[] = {"Deny", NULL};
    struct backtest_item *item = &input->items[input->count++];
    struct doc metadata = doc_object(), spec = doc_object();
    struct tree tree = {.arena = arena};

    *item = (struct backtest_item){.doc = doc_object()};
    SET_FIELD(&tree, &metadata, ObjectMeta.name, doc_text("backtest"));
    SET_FIELD(&tree, &spec, ValidatingAdmissionPolicyBindingSpec.policyName, doc_string(policy));
    SET_FIELD(&tree, &spec, ValidatingAdmissionPolicyBindingSpec.validationActions,
        tree_strings(&tree, actions));
    SET_FIELD(&tree, &item->doc, ValidatingAdmissionPolicyBinding.metadata, metadata);
    SET_FIELD(&tree, &item->doc, ValidatingAdmissionPolicyBinding.spec, spec);
    TRY(tree.err);
    return admission_policy_create(&item->doc, &item->binding);
}

static enum err pair(struct backtest_input *input, struct arena *arena, struct error *error)
{
    bool has_rule = false;

    for (uint32_t i = 0; i < input->count; i++) {
        const struct backtest_item *item = &input->items[i];

        has_rule = has_rule || item->policy != NULL || item->crd != NULL;
        if (item->policy != NULL && find_partner(input, item) == NULL) {
            TRY(add_binding(input, name_of(&item->doc), arena));
        } else if (item->binding != NULL && find_partner(input, item) == NULL) {
            return error_set(error, ERR_INVALID, "the policy of the binding \"%.*s\" is missing",
                TEXT_OF(name_of(&item->doc)));
        }
    }
    return has_rule ? ERR_OK
                    : error_set(error, ERR_INVALID,
                          "expected a ValidatingAdmissionPolicy or a CustomResourceDefinition");
}

enum err backtest_input_read(struct backtest_input *input, const struct doc *objects,
    const struct view *types, struct arena *arena, struct error *error)
{
    uint32_t count = objects != NULL && objects->type == DOC_ARRAY ? objects->count : 0;

    if (count > BACKTEST_OBJECTS_MAX) {
        return error_set(
            error, ERR_INVALID, "a backtest takes at most %d objects", BACKTEST_OBJECTS_MAX);
    }
    input->items = arena_alloc_array(arena, 2 * (size_t)count, sizeof *input->items);
    if (input->items == NULL) {
        return ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < count; i++) {
        input->items[input->count++] = (struct backtest_item){0};
        TRY(read_item(&input->items[i], &objects->elements[i], types, arena, error));
    }
    return pair(input, arena, error);
}

void backtest_input_deinit(struct backtest_input *input)
{
    for (uint32_t i = 0; i < input->count; i++) {
        admission_policy_destroy(&input->items[i].policy);
        admission_policy_destroy(&input->items[i].binding);
        crd_destroy(&input->items[i].crd);
        object_release(&input->items[i].parameter);
    }
    input->count = 0;
}

bool backtest_input_concerns(const struct backtest_input *input, const struct object_key *key)
{
    for (uint32_t i = 0; i < input->count; i++) {
        const struct backtest_item *item = &input->items[i];
        const struct schema_kind *kind = item->crd != NULL ? crd_storage_kind(item->crd) : NULL;

        if ((kind != NULL && text_is(key->group, kind->group) &&
                text_is(key->resource, kind->plural)) ||
            (item->policy != NULL && admission_policy_names(item->policy, key->resource))) {
            return true;
        }
    }
    return false;
}

struct view *backtest_input_overlay(const struct backtest_input *input, struct view *view)
{
    struct object_map map = {0};
    struct view *overlaid;

    object_map_ref(view_map(view), &map);
    for (uint32_t i = 0; i < input->count; i++) {
        const struct backtest_item *item = &input->items[i];

        if (item->parameter != NULL) {
            object_unref(object_map_put(&map, object_ref(item->parameter)));
        }
        if (item->definition != NULL) {
            object_unref(object_map_put(&map, object_ref(item->definition)));
        }
    }
    overlaid = view_create(&map, NULL, NULL, view_stat(view));
    object_map_deinit(&map);
    return overlaid;
}
