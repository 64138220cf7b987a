/* SPDX-License-Identifier: Apache-2.0 */
/* The CEL rules in the schema of a CRD: whether they compile, and what they may cost. */
#include "crd/crd_validate_impl.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "schema/field/field.h"

/* Kubernetes' limit for the estimated cost of all rules of a schema. */
#define TOTAL_COST_MAX UINT64_C(100000000)

enum { EXPENSIVE_MAX = 4, FACTOR_SHOWN_MAX = 100 };

struct expense {
    uint64_t cost;
    struct bytes path;
};

struct estimate {
    struct issues *issues;
    uint64_t total;
    struct expense expensive[EXPENSIVE_MAX]; /* Costliest first; unused entries are zero. */
};

struct cursor {
    const struct crd_node *node;
    const struct location *at;
    uint64_t cardinality; /* Maximum occurrences in one object, or CEL_UNBOUNDED. */
    /* The outermost enclosing list without map keys, or NULL. Its items cannot be matched with
     * their old values. */
    const struct location *uncorrelated;
};

/* Saturates at CEL_UNBOUNDED - 1. */
static uint64_t multiply(uint64_t a, uint64_t b)
{
    return a != 0 && b >= CEL_UNBOUNDED / a ? CEL_UNBOUNDED - 1 : a * b;
}

static void report_cost(struct issues *issues, const struct location *at, const char *what,
    uint64_t cost, uint64_t limit)
{
    uint64_t millionths = cost / (limit / 1000000), tenths = (cost / (limit / 100) + 5) / 10;
    char factor[64] = "more than 100";

    CHECK(cost > limit);
    if (cost < limit + limit / 2) {
        (void)snprintf(factor, sizeof factor, "1.%06u", (unsigned)(millionths % 1000000));
    } else if (cost <= limit * FACTOR_SHOWN_MAX) {
        (void)snprintf(
            factor, sizeof factor, "%u.%u", (unsigned)(tenths / 10), (unsigned)(tenths % 10));
    }
    issues_add(issues, ISSUE_FORBIDDEN, at, NULL,
        "%s exceeds budget by factor of %sx (try simplifying the rule, or adding maxItems, "
        "maxProperties, and maxLength where arrays, maps, and strings are declared); the budget is "
        "%llu",
        what, factor, (unsigned long long)limit);
}

static void charge(
    struct estimate *estimate, const struct location *at, const char *what, uint64_t cost)
{
    struct expense expense = {.cost = cost};

    if (cost > CEL_ESTIMATED_COST_MAX) {
        report_cost(estimate->issues, at, what, cost, CEL_ESTIMATED_COST_MAX);
    }
    estimate->total = cost > UINT64_MAX - estimate->total ? UINT64_MAX : estimate->total + cost;
    if (cost < TOTAL_COST_MAX / 100 || cost <= estimate->expensive[EXPENSIVE_MAX - 1].cost) {
        return;
    }
    expense.path = crd_schema_path(estimate->issues->arena, at);
    for (size_t i = 0; i < EXPENSIVE_MAX; i++) {
        if (expense.cost > estimate->expensive[i].cost) {
            struct expense displaced = estimate->expensive[i];

            estimate->expensive[i] = expense;
            expense = displaced;
        }
    }
}

/* Report an invalid rule. As in Kubernetes, the whole rule is printed, with Go field names. */
static void report_failure(
    struct issues *issues, const struct doc *source, const struct location *at, const char *detail)
{
    static const char *const names[][2] = {{"Rule", "rule"}, {"Message", "message"},
        {"MessageExpression", "messageExpression"}, {"Reason", "reason"},
        {"FieldPath", "fieldPath"}, {"OptionalOldSelf", "optionalOldSelf"}};
    struct tree tree = {.arena = issues->arena};
    struct doc shown = doc_object();

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const struct doc *value = tree_at(source, names[i][1]);
        bool is_pointer =
            strcmp(names[i][0], "Reason") == 0 || strcmp(names[i][0], "OptionalOldSelf") == 0;
        struct doc unset = is_pointer ? doc_null() : doc_text("");

        tree_set(&tree, &shown, names[i][0], value != NULL ? *value : unset);
    }
    issues_invalid_form(issues, at, &shown, detail);
}

static void check_rule(struct estimate *estimate, struct cursor cursor, const struct doc *source,
    const struct location *above)
{
    AUTO(crd_schema_rule_deinit) struct crd_rule rule = {0};
    const struct location *at = PATH_TO(above, ValidationRule.rule);
    const struct location *at_message = PATH_TO(above, ValidationRule.messageExpression);
    uint64_t count = cursor.cardinality != CEL_UNBOUNDED
                         ? cursor.cardinality
                         : CRD_REQUEST_SIZE_MAX / (cursor.node->size_min + 1);
    struct error error = {0};
    enum err err =
        crd_schema_compile_rule(cursor.node, source, &rule, estimate->issues->meter, &error);

    if (err == ERR_NO_MEMORY || meter_is_stopped(estimate->issues->meter)) {
        estimate->issues->err = err == ERR_NO_MEMORY ? err : ERR_CANCELED;
        return;
    }
    if (rule.program != NULL) {
        charge(
            estimate, at, "estimated rule cost", multiply(count, cel_program_cost(rule.program)));
    }
    if (err != ERR_OK) {
        report_failure(
            estimate->issues, source, rule.program == NULL ? at : at_message, error.text);
    } else if (rule.message != NULL) {
        charge(estimate, at_message, "estimated messageExpression cost",
            cel_program_cost(rule.message));
    }
    if (rule.is_transition && cursor.uncorrelated != NULL) {
        issues_add(estimate->issues, ISSUE_INVALID, at, GET(source, ValidationRule.rule),
            "oldSelf cannot be used on the uncorrelatable portion of the schema within %.*s",
            TEXT_OF(crd_schema_path(estimate->issues->arena, cursor.uncorrelated)));
    } else if (!rule.is_transition && HAS(source, ValidationRule.optionalOldSelf)) {
        issues_invalid(estimate->issues, PATH_TO(above, ValidationRule.optionalOldSelf),
            GET(source, ValidationRule.optionalOldSelf),
            "may not be set if oldSelf is not used in rule");
    }
}

/* How many times a child of this schema can occur in one object. */
static uint64_t cardinality_below(struct cursor cursor)
{
    const struct doc *source = cursor.node->source, *bound;

    if (cursor.node->type == CRD_ARRAY) {
        bound = GET(source, JSONSchemaProps.maxItems);
    } else if (cursor.node->type == CRD_OBJECT &&
               HAS(source, JSONSchemaProps.additionalProperties)) {
        bound = GET(source, JSONSchemaProps.maxProperties);
    } else {
        return cursor.cardinality;
    }
    if (bound == NULL || cursor.cardinality == CEL_UNBOUNDED) {
        return CEL_UNBOUNDED;
    }
    return multiply(cursor.cardinality, bound->integer < 0 ? 0 : (uint64_t)bound->integer);
}

/* CRD_DEPTH_MAX bounds the recursion. */
static void visit(struct estimate *estimate, struct cursor cursor)
{
    const struct crd_node *node = cursor.node;
    struct cursor child = cursor;
    struct location at;

    if (node == NULL || (node->features & CRD_HAS_RULES) == 0) {
        return;
    }
    child.cardinality = cardinality_below(cursor);
    at = location_field(cursor.at, KEY_OF(JSONSchemaProps.additionalProperties));
    visit(estimate, (struct cursor){node->values, &at, child.cardinality, cursor.uncorrelated});
    at = location_field(cursor.at, KEY_OF(JSONSchemaProps.properties));
    for (uint32_t i = 0; i < tree_count(node->properties); i++) {
        struct location key = location_key(&at, doc_key(&node->properties->members[i]));

        visit(estimate,
            (struct cursor){&node->children[i], &key, child.cardinality, cursor.uncorrelated});
    }
    if (node->keys == NULL && cursor.uncorrelated == NULL) {
        child.uncorrelated = cursor.at;
    }
    at = location_field(cursor.at, KEY_OF(JSONSchemaProps.items));
    visit(estimate, (struct cursor){node->items, &at, child.cardinality, child.uncorrelated});
    at = location_field(cursor.at, "x-kubernetes-validations");
    for (uint32_t i = 0; i < tree_count(node->rules); i++) {
        struct location index = location_index(&at, i);

        check_rule(estimate, cursor, &node->rules->elements[i], &index);
    }
}

void crd_validate_rules(
    struct crd_review *review, const struct crd_node *root, const struct location *at)
{
    struct estimate estimate = {.issues = review->issues};

    visit(&estimate, (struct cursor){.node = root, .at = at, .cardinality = 1});
    if (estimate.total <= TOTAL_COST_MAX) {
        return;
    }
    for (size_t i = 0; i < EXPENSIVE_MAX && estimate.expensive[i].cost > 0; i++) {
        struct location rule = {.name = estimate.expensive[i].path};

        issues_forbidden(review->issues, &rule,
            "contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 "
            "schema");
    }
    report_cost(review->issues, at,
        "x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema",
        estimate.total, TOTAL_COST_MAX);
}
