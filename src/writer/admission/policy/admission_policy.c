/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/policy/admission_policy_impl.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"

enum { MEMORY_MAX = 256 << 20 };

static const struct {
    const char *list, *field;
    enum admission_result result;
} parts[POLICY_PARTS] = {
    [POLICY_VARIABLES] = {"variables", "expression", ADMISSION_RESULT_ANY},
    [POLICY_VALIDATIONS] = {"validations", "expression", ADMISSION_RESULT_BOOL},
    [POLICY_MESSAGES] = {"validations", "messageExpression", ADMISSION_RESULT_MESSAGE},
    [POLICY_ANNOTATIONS] = {"auditAnnotations", "valueExpression", ADMISSION_RESULT_ANNOTATION},
    [POLICY_MUTATIONS] = {"mutations", "expression", ADMISSION_RESULT_OBJECT},
};

static bool is_json_patch(const struct doc *mutation)
{
    return TEXT_IS(mutation, Mutation.patchType, "JSONPatch");
}

static const char *patch_field(const struct doc *mutation)
{
    return is_json_patch(mutation) ? "jsonPatch" : "applyConfiguration";
}

static enum err compile_part(struct admission_policy *policy, enum policy_part part,
    struct admission_environment *environment)
{
    const struct doc *list = tree_at(policy->spec, parts[part].list);
    struct admission_expression *expressions =
        arena_alloc_array(&policy->arena, tree_count(list), sizeof *expressions);

    if (expressions == NULL) {
        return ERR_NO_MEMORY;
    }
    policy->expressions[part] = expressions;
    for (uint32_t i = 0; i < tree_count(list); i++, policy->counts[part]++) {
        const struct doc *element = &list->elements[i];
        bool is_mutation = part == POLICY_MUTATIONS;
        struct bytes source = tree_text(
            is_mutation ? tree_at(element, patch_field(element)) : element, parts[part].field);

        expressions[i] = (struct admission_expression){0};
        if (source.size > 0) {
            admission_expression_init(&expressions[i], environment, source,
                is_mutation && is_json_patch(element) ? ADMISSION_RESULT_PATCH
                                                      : parts[part].result);
        }
        if (part == POLICY_VARIABLES) {
            admission_environment_add(
                environment, GET_TEXT(element, Variable.name), &expressions[i]);
        }
    }
    return ERR_OK;
}

static const struct doc *match_source(const struct doc *spec)
{
    const struct doc *match = GET(spec, MutatingAdmissionPolicySpec.matchConstraints);

    return match != NULL ? match : GET(spec, MutatingAdmissionPolicyBindingSpec.matchResources);
}

static enum err compile(struct admission_policy *policy, const struct cel_type *object_type,
    const struct cel_type *params_type)
{
    const struct doc *spec = policy->spec;
    const struct doc *conditions = GET(spec, MutatingAdmissionPolicySpec.matchConditions);
    bool has_params = HAS(spec, MutatingAdmissionPolicySpec.paramKind);
    struct admission_environment environment;
    uint64_t count = 0;
    enum err err;

    for (size_t part = 0; part < POLICY_PARTS; part++) {
        count += part == POLICY_MESSAGES ? 0 : tree_count(tree_at(spec, parts[part].list));
    }
    policy->match = admission_match_read_rules(match_source(spec), false);
    err = admission_match_read(match_source(spec), false, &policy->arena, &policy->match);
    if (count + tree_count(conditions) > ADMISSION_POLICY_EXPRESSIONS_MAX) {
        return ERR_TOO_MANY;
    }
    TRY(err);
    TRY(admission_conditions_init(&policy->conditions, conditions, has_params, &policy->arena));
    TRY(admission_environment_init(&environment, object_type, has_params ? params_type : NULL,
        GET_COUNT(spec, MutatingAdmissionPolicySpec.variables), &policy->arena));
    environment.has_initializers = HAS(spec, MutatingAdmissionPolicySpec.mutations);
    for (enum policy_part part = 0; part < POLICY_PARTS; part++) {
        TRY(compile_part(policy, part, &environment));
    }
    return ERR_OK;
}

static void destroy_derived(struct object_derived *derived)
{
    /* `derived` is the first member of the policy. */
    struct admission_policy *policy = (struct admission_policy *)derived;

    admission_policy_destroy(&policy);
}

static struct admission_policy *allocate(void)
{
    struct admission_policy *policy = calloc(1, sizeof *policy);

    CHECK(policy != NULL);
    policy->derived.destroy = destroy_derived;
    arena_init(&policy->arena, MEMORY_MAX);
    return policy;
}

static enum err create(const struct doc *object, const struct cel_type *object_type,
    const struct cel_type *params_type, bool is_stored, struct admission_policy **out_policy)
{
    struct admission_policy *policy = allocate();
    enum err err = doc_copy(object, &policy->arena, &policy->object);

    if (err == ERR_OK) {
        policy->spec = GET(&policy->object, Object.spec);
        policy->name = GET_TEXT(&policy->object, Object.metadata.name);
        policy->problem = compile(policy, object_type, params_type);
        err = is_stored && policy->problem != ERR_NO_MEMORY ? ERR_OK : policy->problem;
    }
    if (err != ERR_OK) {
        admission_policy_destroy(&policy);
        return err;
    }
    CHECK(policy->problem != ERR_OK ||
          policy->counts[POLICY_MESSAGES] == policy->counts[POLICY_VALIDATIONS]);
    *out_policy = policy;
    return ERR_OK;
}

enum err admission_policy_create_stored(
    const struct doc *object, struct admission_policy **out_policy)
{
    return create(object, cel_type_of(CEL_DYN), cel_type_of(CEL_DYN), true, out_policy);
}

enum err admission_policy_create_typed(const struct doc *object, const struct cel_type *object_type,
    const struct cel_type *params_type, struct admission_policy **out_policy)
{
    return create(object, object_type, params_type, false, out_policy);
}

enum err admission_policy_create(const struct doc *object, struct admission_policy **out_policy)
{
    return admission_policy_create_typed(
        object, cel_type_of(CEL_DYN), cel_type_of(CEL_DYN), out_policy);
}

void admission_policy_destroy(struct admission_policy **policy)
{
    if (*policy == NULL) {
        return;
    }
    for (size_t part = 0; part < POLICY_PARTS; part++) {
        for (uint32_t i = 0; i < (*policy)->counts[part]; i++) {
            admission_expression_deinit(&(*policy)->expressions[part][i]);
        }
    }
    admission_conditions_deinit(&(*policy)->conditions);
    arena_deinit(&(*policy)->arena);
    free(*policy);
    *policy = NULL;
}

bool admission_policy_names(const struct admission_policy *policy, struct bytes plural)
{
    const struct doc *rules = policy->match.rules;

    FOR_EACH (rule, rules) {
        FOR_EACH (pattern, GET_LIST(rule, NamedRuleWithOperations.resources)) {
            struct bytes rest = doc_bytes(pattern), resource;

            if (text_next(&rest, '/', &resource) &&
                (text_is(resource, "*") || bytes_are_equal(resource, plural))) {
                return true;
            }
        }
    }
    return false;
}

const struct location *admission_policy_locate(const struct admission_policy *policy,
    enum policy_part part, uint32_t index, struct location storage[5])
{
    const struct doc *element = &tree_at(policy->spec, parts[part].list)->elements[index];
    const struct location *above = &storage[2];

    CHECK(index < policy->counts[part]);
    storage[0] = location_field(NULL, KEY_OF(Object.spec));
    storage[1] = location_field(&storage[0], parts[part].list);
    storage[2] = location_index(&storage[1], index);
    if (part == POLICY_MUTATIONS) {
        storage[3] = location_field(above, patch_field(element));
        above = &storage[3];
    }
    storage[4] = location_field(above, parts[part].field);
    return &storage[4];
}
