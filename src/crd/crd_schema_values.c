/* SPDX-License-Identifier: Apache-2.0 */
/* Validates values against the OpenAPI keywords. */
#include "crd/crd_schema_impl.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/doc_number.h"
#include "base/number.h"
#include "base/text.h"
#include "cel/regex/cel_regex.h"
#include "schema/field/field.h"

#define FLOAT32_MAX 0x1.fffffep127
#define EXACT_INTEGER_MAX 0x1p53
#define MULTIPLE_TOLERANCE 1e-9

enum { DETAIL_MAX = 4096, BYTES_PER_STEP = 16 };

/* One walk of a value. The branches of anyOf, oneOf and not are tried without messages. */
struct walk {
    struct crd_check *check;
    const struct location *base; /* Locations of values are relative to this. */
    bool is_silent;
    uint64_t errors;
    /* The number of checks that applied. If all branches of a combinator fail, Kubernetes reports
     * the one with the highest score. */
    uint64_t score;
};

static void visit(struct walk *walk, struct crd_node *node, struct crd_value value);

/* -- Messages ---------------------------------------------------------------------------------- */

/* Count an error, and return whether it needs a message. If so, `out_at` is the full field path,
 * and its `name` is the path relative to `walk->base`. */
static bool locate(struct walk *walk, const struct location *at, struct location *out_at)
{
    walk->errors++;
    if (walk->is_silent || walk->check->issues->count >= ISSUES_MAX) {
        return false;
    }
    *out_at = (struct location){
        .above = walk->base, .name = crd_schema_path(walk->check->tree.arena, at)};
    return true;
}

static const struct location *error_path(const struct walk *walk, const struct location *at)
{
    if (at != NULL && at->name.size > 0) {
        return at;
    }
    return crd_schema_error_path(walk->base);
}

/* Report an error in the form "PATH in body ...". */
__attribute__((format(printf, 4, 5))) static void report(
    struct walk *walk, enum issue_type type, struct crd_value value, const char *format, ...)
{
    char detail[DETAIL_MAX];
    struct location at;
    va_list arguments;

    if (!locate(walk, value.at, &at)) {
        return;
    }
    va_start(arguments, format);
    (void)vsnprintf(detail, sizeof detail, format, arguments);
    va_end(arguments);
    issues_add(walk->check->issues, type, error_path(walk, &at), value.now, "%.*s in body %s",
        TEXT_OF(at.name), detail);
}

/* Report an error that Kubernetes does not attach to its field. The message is `before`, the path,
 * and `after`. */
static void report_at_base(
    struct walk *walk, const struct location *where, const char *before, const char *after)
{
    struct doc empty = doc_text("");
    struct location at;

    if (locate(walk, where, &at)) {
        issues_add(walk->check->issues, ISSUE_INVALID, error_path(walk, NULL), &empty, "%s%.*s%s",
            before, TEXT_OF(at.name), after);
    }
}

static void report_type(
    struct walk *walk, const struct location *at, struct bytes expected, struct doc found)
{
    struct bytes quoted = walk->is_silent || walk->check->issues->count >= ISSUES_MAX
                              ? bytes_of_string("")
                              : places_key(&walk->check->tree, &found);

    report(walk, ISSUE_TYPE_INVALID, (struct crd_value){.now = &found, .at = at},
        "must be of type %.*s: %.*s", TEXT_OF(expected), TEXT_OF(quoted));
}

static void check_count(
    struct walk *walk, struct crd_range range, struct crd_value value, const char *noun)
{
    struct doc count = doc_int(value.now->count);
    struct location at;

    CHECK(value.now->type == DOC_ARRAY || value.now->type == DOC_OBJECT);
    if (count.integer < range.min) {
        report(walk, ISSUE_INVALID, (struct crd_value){.now = &count, .at = value.at},
            "should have at least %lld %s", (long long)range.min, noun);
    }
    if (count.integer > range.max && locate(walk, value.at, &at)) {
        issues_add(walk->check->issues, ISSUE_TOO_MANY, error_path(walk, &at), &count,
            "must have at most %lld item%s", (long long)range.max, range.max == 1 ? "" : "s");
    }
}

/* -- Types and enums --------------------------------------------------------------------------- */

static enum crd_type type_of(const struct doc *value)
{
    switch (value->type) {
    case DOC_NULL:
        return CRD_ANY;
    case DOC_BOOL:
        return CRD_BOOLEAN;
    case DOC_INT:
        return CRD_INTEGER;
    case DOC_UINT:
    case DOC_FLOAT:
        return CRD_NUMBER;
    case DOC_ARRAY:
        return CRD_ARRAY;
    case DOC_OBJECT:
        return CRD_OBJECT;
    default:
        return CRD_STRING;
    }
}

static const char *number_format(enum crd_type type)
{
    switch (type) {
    case CRD_INTEGER:
        return "int64";
    case CRD_NUMBER:
        return "float64";
    default:
        return "";
    }
}

static void check_type(struct walk *walk, const struct crd_node *node, struct crd_value value)
{
    static const char *const names[] = {[CRD_ANY] = "null",
        [CRD_OBJECT] = "object",
        [CRD_ARRAY] = "array",
        [CRD_STRING] = "string",
        [CRD_INTEGER] = "integer",
        [CRD_NUMBER] = "number",
        [CRD_BOOLEAN] = "boolean",
        [CRD_INT_OR_STRING] = "integer,string"};
    enum crd_type found = type_of(value.now), expected = node->type;
    bool has_format = node->constraints != NULL && node->constraints->format_name.size > 0;
    bool blames_format =
        has_format && found != CRD_ANY && found != CRD_STRING && found != CRD_ARRAY;
    bool fits = found == expected || (found == CRD_INTEGER && expected == CRD_NUMBER) ||
                (expected == CRD_INT_OR_STRING && (found == CRD_INTEGER || found == CRD_STRING)) ||
                (found == CRD_ANY && node->is_nullable) || (expected == CRD_ANY && !blames_format);

    if (expected != CRD_ANY || has_format) {
        walk->score += fits ? 2 : 1;
    }
    if (!fits && blames_format) {
        report_type(walk, value.at, node->constraints->format_name, doc_text(number_format(found)));
    } else if (!fits) {
        report_type(walk, value.at, bytes_of_string(names[expected]), doc_text(names[found]));
    }
}

/* Report a value that is not in the enum. The message quotes every choice, whatever its type. */
static void report_enum(struct walk *walk, const struct doc *choices, struct crd_value value)
{
    AUTO(buffer_deinit) struct buffer list = {0};
    struct tree *tree = &walk->check->tree;
    enum err err = ERR_OK;
    struct location at;

    if (!locate(walk, value.at, &at)) {
        return;
    }
    buffer_init(&list, 2 * (size_t)DETAIL_MAX);
    for (uint32_t i = 0; err == ERR_OK && i < choices->count; i++) {
        const struct doc *choice = &choices->elements[i];
        struct doc text =
            choice->type == DOC_STRING ? *choice : doc_string(places_key(tree, choice));

        err = i > 0 ? buffer_append(&list, ", ", 2) : ERR_OK;
        if (err == ERR_OK) {
            err = doc_json_encode(&text, DOC_JSON_CANONICAL, &list);
        }
    }
    issues_add(walk->check->issues, ISSUE_UNSUPPORTED, error_path(walk, &at), value.now,
        "supported values: %.*s", TEXT_OF(buffer_bytes(&list)));
}

/* As in Kubernetes, null is never among the choices. */
static void check_enum(struct walk *walk, const struct doc *choices, struct crd_value value)
{
    for (uint32_t i = 0; value.now->type != DOC_NULL && i < choices->count; i++) {
        (void)crd_schema_step(walk->check, 1 + tree_count(&choices->elements[i]));
        if (doc_is_equal(value.now, &choices->elements[i])) {
            return;
        }
    }
    if (choices->count > 0) {
        report_enum(walk, choices, value);
    }
}

/* -- Strings ----------------------------------------------------------------------------------- */

static bool on_regex_work(void *check, uint64_t steps)
{
    return crd_schema_step(check, steps);
}

/* Return the pattern, compiled on first use, or NULL if it is invalid (crd_validate() rejects such
 * CRDs). A successful compilation is not charged to the object's step budget, because only the
 * first object would pay for it. */
static const struct cel_regex *regex_of(struct walk *walk, struct once *once, struct bytes pattern)
{
    struct cel_regex *regex = once_get(once);

    if (regex != NULL) {
        return regex;
    }
    if (cel_regex_create(pattern, &regex, NULL) != ERR_OK) {
        (void)crd_schema_step(walk->check, CEL_RE2_MEMORY_MAX / BYTES_PER_STEP);
        return NULL;
    }
    (void)meter_add(walk->check->issues->meter, cel_regex_size(regex) * CRD_STEPS_PER_INSTRUCTION);
    if (!once_offer(once, regex)) {
        cel_regex_destroy(&regex);
    }
    return once_get(once);
}

/* A search that runs into a limit is reported here, and counts as a match. */
static bool matches(
    struct walk *walk, struct once *once, struct bytes pattern, struct crd_value value)
{
    struct crd_check *check = walk->check;
    AUTO(cel_regex_search_deinit)
    struct cel_regex_search search = {.regex = regex_of(walk, once, pattern),
        .text = doc_bytes(value.now),
        .on_work = on_regex_work,
        .data = check};
    struct location at;
    bool is_match;

    if (search.regex == NULL || check->steps_left <= 0) {
        return search.regex != NULL;
    }
    is_match = cel_regex_find(&search, 0, NULL);
    if (!search.is_stopped) {
        return is_match;
    }
    at = (struct location){
        .above = walk->base, .name = crd_schema_path(check->tree.arena, value.at)};
    if (meter_is_stopped(check->issues->meter)) {
        (void)error_set(&check->issues->meter->rule, ERR_CANCELED, "%.*s: pattern '%.*s'",
            TEXT_OF(at.name), TEXT_OF(pattern));
    } else {
        issues_add(check->issues, ISSUE_FORBIDDEN, error_path(walk, &at), NULL,
            "matching the pattern '%.*s' was stopped at the step limit", TEXT_OF(pattern));
    }
    return true;
}

static void check_string(
    struct walk *walk, struct crd_constraints *constraints, struct crd_value value)
{
    const struct crd_format *format = constraints->format;
    struct bytes text = doc_bytes(value.now);
    int64_t length = (int64_t)cel_size(cel_text(CEL_STRING, text));
    struct location at;

    CHECK(value.now->type == DOC_STRING);
    (void)crd_schema_step(walk->check, text.size / BYTES_PER_STEP);
    if (length > constraints->length.max) {
        if (locate(walk, value.at, &at)) {
            issues_add(walk->check->issues, ISSUE_TOO_LONG, error_path(walk, &at), NULL,
                "may not be more than %lld byte%s", (long long)constraints->length.max,
                constraints->length.max == 1 ? "" : "s");
        }
    } else if (length < constraints->length.min) {
        report(walk, ISSUE_INVALID, value, "should be at least %lld chars long",
            (long long)constraints->length.min);
    } else if (constraints->pattern.size > 0 &&
               !matches(walk, &constraints->regex, constraints->pattern, value)) {
        report(walk, ISSUE_INVALID, value, "should match '%.*s'", TEXT_OF(constraints->pattern));
    }
    if (format == NULL) {
        return;
    }
    walk->score++;
    if ((format->pattern != NULL &&
            !matches(walk, &constraints->format_regex, bytes_of_string(format->pattern), value)) ||
        (format->check != NULL && !format->check(text))) {
        report_type(walk, value.at, constraints->format_name, doc_string(text));
    }
}

/* -- Numbers ----------------------------------------------------------------------------------- */

static void check_range(struct walk *walk, const struct crd_node *node, struct crd_value value)
{
    const struct crd_constraints *constraints = node->constraints;
    struct bytes format = constraints != NULL ? constraints->format_name : bytes_of(NULL, 0);
    double real = doc_number_value(value.now);
    char text[128] = "Checked value must be of type integer (default format) in ";
    bool fits = true;

    if (node->type == CRD_INTEGER) {
        fits = value.now->type == DOC_INT &&
               (!text_is(format, "int32") || (real >= INT32_MIN && real <= INT32_MAX));
    } else if (node->type == CRD_NUMBER && text_is(format, "float")) {
        fits = real >= -FLOAT32_MAX && real <= FLOAT32_MAX;
    }
    if (!fits && format.size > 0) {
        (void)snprintf(text, sizeof text, "Checked value must be of type %s with format %.*s in ",
            node->type == CRD_INTEGER ? "integer" : "number", TEXT_OF(format));
    }
    if (!fits) {
        report_at_base(walk, value.at, text, "");
    }
}

/* Return the bound to compare `value` with. As in Kubernetes, the bound is truncated if `value` is
 * an integer. */
static struct doc operand_for(const struct doc *keyword, const struct doc *value)
{
    double real = doc_number_value(keyword);

    if (value->type == DOC_INT && real > -EXACT_INTEGER_MAX && real < EXACT_INTEGER_MAX) {
        return doc_int(doc_number_truncate(keyword));
    }
    return *keyword;
}

static const char *number_text(const struct doc *number, char text[NUMBER_TEXT_MAX + 1])
{
    text[number->type == DOC_INT ? number_write_int(number->integer, text)
                                 : number_write_float(doc_number_value(number), text)] = '\0';
    return text;
}

static bool is_multiple(const struct doc *value, const struct doc *factor)
{
    double quotient = doc_number_value(value) / doc_number_value(factor), difference;

    if (value->type == DOC_INT && factor->type == DOC_INT) {
        CHECK(factor->integer > 0);
        return value->integer % factor->integer == 0;
    }
    quotient = quotient < 0 ? -quotient : quotient;
    if (quotient >= EXACT_INTEGER_MAX) {
        return false;
    }
    difference = quotient - (double)(int64_t)(quotient + 0.5);
    return (difference < 0 ? -difference : difference) <= quotient * MULTIPLE_TOLERANCE;
}

static void check_multiple(struct walk *walk, const struct crd_node *node, struct crd_value value)
{
    const struct doc *keyword = node->constraints->multiple_of;
    struct doc factor = operand_for(keyword, value.now);
    char text[NUMBER_TEXT_MAX + 1];
    struct location at;

    if (doc_number_value(&factor) == 0) {
        factor = *keyword; /* A factor such as 0.5 was truncated to 0, so use its exact value. */
    }
    if (doc_number_value(&factor) <= 0) {
        if (locate(walk, value.at, &at)) {
            issues_add(walk->check->issues, ISSUE_INVALID, error_path(walk, &at), &factor,
                "factor MultipleOf declared for %.*s must be positive: %s", TEXT_OF(at.name),
                number_text(&factor, text));
        }
    } else if (!is_multiple(value.now, &factor)) {
        report(
            walk, ISSUE_INVALID, value, "should be a multiple of %s", number_text(&factor, text));
    }
}

static void check_bound(
    struct walk *walk, const struct crd_node *node, struct crd_value value, bool is_upper)
{
    const struct crd_constraints *constraints = node->constraints;
    struct doc bound =
        operand_for(is_upper ? constraints->maximum : constraints->minimum, value.now);
    bool is_exclusive =
        is_upper ? constraints->is_maximum_exclusive : constraints->is_minimum_exclusive;
    int order = doc_number_compare(value.now, &bound);
    char text[NUMBER_TEXT_MAX + 1];

    if (order == (is_upper ? 1 : -1) || (order == 0 && is_exclusive)) {
        report(walk, ISSUE_INVALID, value, "should be %s than %s%s", is_upper ? "less" : "greater",
            is_exclusive ? "" : "or equal to ", number_text(&bound, text));
    }
}

static void check_number(struct walk *walk, const struct crd_node *node, struct crd_value value)
{
    check_range(walk, node, value);
    if (node->constraints == NULL) {
        return;
    }
    if (node->constraints->multiple_of != NULL) {
        check_multiple(walk, node, value);
    }
    if (node->constraints->minimum != NULL) {
        check_bound(walk, node, value, false);
    }
    if (node->constraints->maximum != NULL) {
        check_bound(walk, node, value, true);
    }
}

/* -- Containers -------------------------------------------------------------------------------- */

static void check_array(struct walk *walk, struct crd_node *node, struct crd_value value)
{
    struct crd_correlation correlation = crd_schema_correlate(node, value.old);

    for (uint32_t i = 0; node->items != NULL && i < value.now->count && walk->check->steps_left > 0;
         i++) {
        const struct doc *item = &value.now->elements[i];
        struct location at = location_index(value.at, i);

        visit(walk, node->items,
            (struct crd_value){item, crd_schema_old_item(walk->check, &correlation, item, i), &at});
    }
    if (node->constraints != NULL) {
        check_count(walk, node->constraints->items, value, "items");
    }
}

static void check_required(struct walk *walk, const struct doc *required, struct crd_value value)
{
    (void)crd_schema_step(walk->check, tree_count(required));
    FOR_EACH (item, required) {
        struct location below = {.above = value.at}, at;

        if (item->type != DOC_STRING) {
            continue;
        }
        below.name = doc_bytes(item);
        if (doc_get(value.now, below.name) == NULL && locate(walk, &below, &at)) {
            issues_required(walk->check->issues, &at, "");
        }
    }
}

static void report_forbidden(struct walk *walk, const struct location *where, struct bytes key)
{
    struct doc name = doc_string(key);
    struct location at;

    if (locate(walk, where, &at)) {
        issues_add(walk->check->issues, ISSUE_INVALID, error_path(walk, &at), &name,
            "%.*s.%.*s in body is a forbidden property", TEXT_OF(at.name), TEXT_OF(key));
    }
}

static void check_object(struct walk *walk, struct crd_node *node, struct crd_value value)
{
    if (node->constraints != NULL) {
        check_count(walk, node->constraints->properties, value, "properties");
    }
    (void)crd_schema_step(walk->check, value.now->count);
    for (uint32_t i = 0; i < value.now->count; i++) {
        const struct doc_member *member = &value.now->members[i];
        struct location at = {.above = value.at, .name = doc_key(member)};
        struct crd_node *child = crd_schema_property(node, at.name);

        child = child != NULL ? child : node->values;
        if (child != NULL) {
            visit(
                walk, child, (struct crd_value){&member->value, doc_get(value.old, at.name), &at});
        } else if (node->constraints != NULL && node->constraints->forbids_others) {
            report_forbidden(walk, value.at, at.name);
        }
    }
    check_required(walk, node->required, value);
}

/* -- anyOf, oneOf, allOf and not --------------------------------------------------------------- */

struct trial {
    uint32_t valid_count;
    struct crd_node *best; /* The first valid branch, or else the one with the highest score. */
    uint64_t score;        /* The score of `best`. */
};

static struct trial try_branches(const struct walk *walk, const struct crd_constraints *constraints,
    enum crd_combinator combinator, struct crd_value value)
{
    struct trial trial = {0};

    for (uint32_t i = 0; i < constraints->branch_counts[combinator] && walk->check->steps_left > 0;
         i++) {
        struct walk branch = {.check = walk->check, .is_silent = true};

        visit(&branch, &constraints->branches[combinator][i], value);
        if (trial.valid_count == 0 &&
            (branch.errors == 0 || trial.best == NULL || branch.score > trial.score)) {
            trial.best = &constraints->branches[combinator][i];
            trial.score = branch.score;
        }
        trial.valid_count += branch.errors == 0 ? 1 : 0;
        if (combinator == CRD_ANY_OF && trial.valid_count > 0) {
            break;
        }
    }
    return trial;
}

static void check_alternatives(struct walk *walk, const struct crd_constraints *constraints,
    enum crd_combinator combinator, struct crd_value value)
{
    struct trial trial = try_branches(walk, constraints, combinator, value);
    char text[128];

    CHECK(combinator != CRD_ANY_OF || trial.valid_count <= 1);
    if (trial.best == NULL) {
        return;
    }
    if (trial.valid_count > 1) {
        (void)snprintf(text, sizeof text,
            "\" must validate one and only one schema (oneOf). Found %u valid alternatives",
            trial.valid_count);
        report_at_base(walk, value.at, "\"", text);
        return;
    }
    if (trial.valid_count == 0) {
        report_at_base(walk, value.at, "\"",
            combinator == CRD_ANY_OF
                ? "\" must validate at least one schema (anyOf)"
                : "\" must validate one and only one schema (oneOf). Found none valid");
    }
    if (trial.valid_count == 0 && !walk->is_silent) {
        visit(walk, trial.best, value);
    } else {
        walk->score += trial.score;
    }
}

/* Nothing is ratcheted inside a branch, because that could invert its result. */
static void check_combinators(
    struct walk *walk, const struct crd_constraints *constraints, struct crd_value value)
{
    uint32_t valid_count = 0;

    value.old = NULL;
    check_alternatives(walk, constraints, CRD_ANY_OF, value);
    check_alternatives(walk, constraints, CRD_ONE_OF, value);
    for (uint32_t i = 0; i < constraints->branch_counts[CRD_ALL_OF] && walk->check->steps_left > 0;
         i++) {
        uint64_t errors = walk->errors;

        visit(walk, &constraints->branches[CRD_ALL_OF][i], value);
        valid_count += walk->errors == errors ? 1 : 0;
    }
    if (valid_count != constraints->branch_counts[CRD_ALL_OF]) {
        report_at_base(walk, value.at, "\"",
            valid_count == 0 ? "\" must validate all the schemas (allOf). None validated"
                             : "\" must validate all the schemas (allOf)");
    }
    if (try_branches(walk, constraints, CRD_NOT, value).valid_count > 0) {
        report_at_base(walk, value.at, "\"", "\" must not validate the schema (not)");
    }
}

/* The depth of the schema bounds the recursion. */
static void visit(struct walk *walk, struct crd_node *node, struct crd_value value)
{
    struct crd_constraints *constraints = node->constraints;

    if (!crd_schema_step(walk->check, 1) ||
        (value.old != NULL && doc_is_equal(value.now, value.old))) {
        return;
    }
    check_type(walk, node, value);
    walk->score += value.now->type == DOC_NULL ? 0 : 5;
    if (constraints != NULL && value.now->type != DOC_NULL) {
        check_combinators(walk, constraints, value);
    }
    if (constraints != NULL && value.now->type == DOC_STRING) {
        check_string(walk, constraints, value);
    } else if (doc_number_is(value.now)) {
        walk->score++;
        check_number(walk, node, value);
    } else if (value.now->type == DOC_ARRAY) {
        walk->score++;
        check_array(walk, node, value);
    }
    if (constraints != NULL) {
        check_enum(walk, &constraints->choices, value);
    }
    if (value.now->type == DOC_OBJECT) {
        check_object(walk, node, value);
    }
}

void crd_schema_check_values(struct crd_check *check, struct crd_node *node, struct crd_value value)
{
    struct walk walk = {.check = check, .base = value.at};

    value.at = NULL;
    visit(&walk, node, value);
}
