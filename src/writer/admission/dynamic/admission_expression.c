/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/dynamic/admission_expression_impl.h"

#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "base/uuid.h"
#include "schema/field/field.h"
#include "writer/admission/dynamic/admission_memo.h"

enum slot { OBJECT, OLD_OBJECT, REQUEST, NAMESPACE, PARAMS, AUTHORIZER, REQUEST_RESOURCE, NAMED };

enum {
    SCOPE_MEMORY_MAX = 64 << 20,
    /* The total nesting of an expression and the variables that it evaluates. */
    DEPTH_MAX = 2 * CEL_DEPTH_MAX,
    DOC_STEPS_MAX = 1000000
};

/* -- Compiling --------------------------------------------------------------------------------- */

enum err admission_environment_init(struct admission_environment *environment,
    const struct cel_type *object, const struct cel_type *params, size_t variables_max,
    struct arena *arena)
{
    struct cel_variable *all = arena_alloc_array(arena, NAMED + variables_max, sizeof *all);

    if (all == NULL) {
        return ERR_NO_MEMORY;
    }
    all[OBJECT] = (struct cel_variable){"object", object};
    all[OLD_OBJECT] = (struct cel_variable){"oldObject", object};
    all[REQUEST] = (struct cel_variable){"request", &admission_types_request};
    all[NAMESPACE] = (struct cel_variable){"namespaceObject", &admission_types_namespace};
    all[PARAMS] = (struct cel_variable){params != NULL ? "params" : "", params};
    all[AUTHORIZER] = (struct cel_variable){"", cel_type_of(CEL_AUTHORIZER)};
    all[REQUEST_RESOURCE] = (struct cel_variable){"", cel_type_of(CEL_RESOURCE_CHECK)};
    *environment = (struct admission_environment){.arena = arena, .variables = all, .count = NAMED};
    return ERR_OK;
}

void admission_environment_add(struct admission_environment *environment, struct bytes name,
    const struct admission_expression *expression)
{
    struct bytes qualified = text_format(environment->arena, "variables.%.*s", TEXT_OF(name));
    const struct cel_type *type =
        expression->program != NULL ? cel_program_type(expression->program) : cel_type_of(CEL_DYN);

    /* As in Kubernetes, a variable of an object type is declared as dyn, so its fields are checked
     * only at run time. */
    environment->variables[environment->count++] =
        (struct cel_variable){.name = qualified.size > 0 ? (const char *)qualified.base : "",
            .type = type->kind == CEL_OBJECT ? cel_type_of(CEL_DYN) : type};
}

static bool has_type(const struct cel_type *type, enum admission_result result)
{
    switch (result) {
    case ADMISSION_RESULT_BOOL:
        return type->kind == CEL_BOOL;
    case ADMISSION_RESULT_MESSAGE:
        return type->kind == CEL_STRING;
    case ADMISSION_RESULT_ANNOTATION:
        return type->kind == CEL_STRING || type->kind == CEL_NULL;
    case ADMISSION_RESULT_OBJECT:
        return type == &admission_types_object;
    case ADMISSION_RESULT_PATCH:
        return type->kind == CEL_LIST && type->element == &admission_types_patch;
    default:
        return true;
    }
}

/* cel-go quotes the line of an error and points at its column. */
static struct bytes explain(struct arena *arena, struct bytes source, const struct error *error)
{
    static const char prefix[] = "ERROR: <input>:";
    struct bytes rest = bytes_of_string(error->text), number, text = {0};
    uint64_t line = 0, column = 0;
    uint8_t *dots;

    if (text_begins(rest, prefix)) {
        rest = bytes_of(rest.base + strlen(prefix), rest.size - strlen(prefix));
        (void)(text_next(&rest, ':', &number) && text_read_uint(number, &line) &&
               text_next(&rest, ':', &number) && text_read_uint(number, &column));
    }
    while (line > 0 && text_next(&source, '\n', &text)) {
        line--;
    }
    dots = column == 0 ? NULL : arena_alloc_text(arena, column);
    if (dots == NULL) {
        return text_format(arena, "compilation failed: %s", error->text);
    }
    memset(dots, '.', column - 1);
    return text_format(arena, "compilation failed: %s\n | %.*s\n | %.*s^", error->text,
        TEXT_OF(text), (int)column - 1, dots);
}

void admission_expression_init(struct admission_expression *expression,
    struct admission_environment *environment, struct bytes source, enum admission_result result)
{
    static const char *const expected[] = {
        "", "bool", "string", "one of [string null_type]", "Object", "list(JSONPatch)"};
    const struct cel_environment cel = {.variables = environment->variables,
        .count = environment->count,
        .find_type = environment->has_initializers ? admission_types_find : NULL};
    bool has_authorizer = result != ADMISSION_RESULT_MESSAGE;
    char type[CEL_TYPE_TEXT_MAX];
    struct error error;

    *expression = (struct admission_expression){.source = source};
    environment->variables[AUTHORIZER].name = has_authorizer ? "authorizer" : "";
    environment->variables[REQUEST_RESOURCE].name =
        has_authorizer ? "authorizer.requestResource" : "";
    if (cel_compile(source, &cel, &expression->program, &error) != ERR_OK) {
        expression->failure = explain(environment->arena, source, &error);
    } else if (!has_type(cel_program_type(expression->program), result)) {
        cel_type_write(cel_program_type(expression->program), type);
        expression->failure = text_format(
            environment->arena, "must evaluate to %s but got %s", expected[result], type);
        cel_program_destroy(&expression->program);
    }
}

void admission_expression_deinit(struct admission_expression *expression)
{
    cel_program_destroy(&expression->program);
}

void admission_expression_check(
    const struct admission_expression *expression, const struct location *at, struct issues *issues)
{
    if (expression->program == NULL && text_trim(expression->source).size > 0) {
        issues_invalid_text(issues, at, expression->source,
            expression->failure.size > 0 ? (const char *)expression->failure.base : "");
    }
}

/* -- Evaluating -------------------------------------------------------------------------------- */

static enum err run(const struct admission_expression *expression, struct admission_scope *scope,
    struct cel_value *out_value, struct error *error);

static struct cel_value read_named(
    struct admission_scope *scope, struct cel_context *context, size_t index)
{
    const struct admission_expression *expression = &scope->variables[index];
    struct bytes name = GET_TEXT(&scope->variable_list->elements[index], Variable.name);
    struct cel_value *value = &scope->values[index];
    struct error error;

    if (value->kind != CEL_DYN) {
        return *value;
    }
    if (expression->program == NULL) {
        *value = cel_text(CEL_ERROR,
            text_format(&scope->arena, "composited variable \"%.*s\" fails to compile: %.*s",
                TEXT_OF(name), TEXT_OF(expression->failure)));
    } else if (run(expression, scope, value, &error) != ERR_OK) {
        /* Each nested variable prefixes the error with its name. Stop adding prefixes once the
         * message is long, so that the root cause is not truncated. */
        bool is_long = text_begins(bytes_of_string(error.text), "composited variable") &&
                       strlen(error.text) > ERROR_TEXT_MAX / 2;

        *value =
            cel_text(CEL_ERROR, is_long ? text_format(&scope->arena, "%s", error.text)
                                        : text_format(&scope->arena,
                                              "composited variable \"%.*s\" fails to evaluate: %s",
                                              TEXT_OF(name), error.text));
    }
    context->pins++;
    return scope->is_over_budget ? cel_abort(context, ERR_QUOTA, "cost budget exceeded") : *value;
}

static struct cel_value read_authorizer(
    const struct admission_scope *scope, struct cel_context *context, bool has_resource)
{
    const struct admission_request *request = &scope->chain->request;
    struct cel_access access = {0};

    if (has_resource) {
        access.group = bytes_of_string(request->resource->group);
        access.resource = bytes_of_string(request->resource->plural);
        access.subresource = tree_text(&scope->subject->request, "subResource");
        access.namespace = tree_text(&scope->subject->request, "namespace");
        access.name = request->name;
    }
    return cel_opaque(
        context, has_resource ? CEL_RESOURCE_CHECK : CEL_AUTHORIZER, &access, sizeof access);
}

/* A controller writes objects in their stored form. Expressions see them decrypted, except Secrets.
 */
static enum err decrypt(struct admission_scope *scope, const struct doc **object)
{
    const struct writing_source *source = &scope->chain->writing->source;
    uint8_t uid[UUID_SIZE];
    struct doc *copy;

    if (source->decrypter.open == NULL || !secret_is_optional(scope->chain->request.resource) ||
        !secret_is_in_doc(*object) || !uuid_read(GET_TEXT(*object, Object.metadata.uid), uid)) {
        return ERR_OK;
    }
    copy = arena_alloc(&scope->arena, sizeof *copy);
    if (copy == NULL) {
        return ERR_NO_MEMORY;
    }
    *copy = **object;
    *object = copy;
    return source->decrypter.open(source->decrypter.data, source->view, uid, &scope->arena, copy);
}

static struct cel_value read_variable(void *data, struct cel_context *context, size_t index)
{
    struct admission_scope *scope = data;
    const struct admission_subject *subject = scope->subject;
    const struct doc *docs[] = {
        &subject->object, &subject->old, &subject->request, NULL, scope->params};

    if (index >= NAMED) {
        CHECK(index - NAMED < tree_count(scope->variable_list));
        return read_named(scope, context, index - NAMED);
    }
    if (index >= AUTHORIZER) {
        return read_authorizer(scope, context, index == REQUEST_RESOURCE);
    }
    if (index == NAMESPACE && admission_chain_namespace(scope->chain, &docs[index]) != ERR_OK) {
        return cel_error("the namespace cannot be read");
    }
    if ((docs[index] == &subject->object || docs[index] == &subject->old) &&
        decrypt(scope, &docs[index]) != ERR_OK) {
        return cel_error("the object cannot be decrypted");
    }
    return docs[index] == NULL ? (struct cel_value){.kind = CEL_NULL}
                               : cel_value_of_doc(context, docs[index], cel_type_of(CEL_DYN));
}

static bool is_allowed(void *data, const struct cel_access *access)
{
    const struct admission_scope *scope = data;

    return admission_chain_authorize(scope->chain->writing, access);
}

static enum err run(const struct admission_expression *expression, struct admission_scope *scope,
    struct cel_value *out_value, struct error *error)
{
    const struct cel_host host = {.read = read_variable, .is_allowed = is_allowed, .data = scope};
    struct cel_evaluation evaluation = {.host = &host,
        .arena = &scope->arena,
        .meter = scope->chain->writing->source.meter,
        .cost_max = CEL_COST_MAX};
    uint32_t depth = cel_program_depth(expression->program);
    enum err err;

    if (scope->depth + depth > DEPTH_MAX) {
        return error_set(
            error, ERR_TOO_DEEP, "variables are nested more than %d levels deep", DEPTH_MAX);
    }
    scope->depth += depth;
    err = cel_evaluate(expression->program, &evaluation, out_value, error);
    CHECK(scope->depth >= depth);
    scope->depth -= depth;
    evaluation.work = err == ERR_QUOTA ? CEL_COST_MAX : evaluation.work;
    scope->chain->cost += evaluation.work;
    scope->spent += evaluation.work;
    /* Treat an interruption like an exhausted budget. The admission chain discards the result. */
    scope->is_over_budget =
        scope->is_over_budget || scope->spent > scope->budget || err == ERR_CANCELED;
    return err;
}

static bool begin(struct admission_scope *scope)
{
    size_t count = tree_count(scope->variable_list);

    if (scope->arena.size_max == 0) {
        arena_init(&scope->arena, SCOPE_MEMORY_MAX);
    }
    if (scope->values == NULL && count > 0) {
        scope->values = arena_alloc_array(&scope->arena, count, sizeof *scope->values);
        for (size_t i = 0; scope->values != NULL && i < count; i++) {
            scope->values[i] = (struct cel_value){.kind = CEL_DYN};
        }
    }
    return scope->values != NULL || count == 0;
}

void admission_scope_deinit(struct admission_scope *scope)
{
    arena_deinit(&scope->arena);
    scope->values = NULL;
}

static enum err evaluate(const struct admission_expression *expression,
    struct admission_scope *scope, struct cel_value *out_value, struct bytes *out_why)
{
    struct arena *arena = scope->chain->writing->source.arena;
    struct meter *meter = scope->chain->writing->source.meter;
    struct error error;
    enum err err;

    if (expression->program == NULL) {
        *out_why = text_format(arena, "compilation error: %.*s", TEXT_OF(expression->failure));
        return ERR_INVALID;
    }
    err = begin(scope) ? run(expression, scope, out_value, &error)
                       : error_set(&error, ERR_NO_MEMORY, "out of memory");
    if (meter_is_stopped(meter)) {
        *out_why = bytes_of_string("operation interrupted");
        if (meter->rule.code == ERR_OK) {
            (void)error_set(
                &meter->rule, ERR_CANCELED, "expression '%.*s'", TEXT_OF(expression->source));
        }
    } else if (scope->is_over_budget) {
        *out_why = text_format(arena,
            "validation failed due to running out of cost budget, no further validation rules will "
            "be run (limit: %llu) after expression '%.*s'",
            (unsigned long long)scope->budget, TEXT_OF(expression->source));
    } else if (err != ERR_OK) {
        *out_why = text_format(arena, "expression '%.*s' resulted in error: %s",
            TEXT_OF(expression->source), error.text);
    }
    return err != ERR_OK || scope->is_over_budget ? ERR_INVALID : ERR_OK;
}

static enum err evaluate_doc(const struct admission_expression *expression,
    struct admission_scope *scope, struct doc *out_doc, struct bytes *out_why)
{
    struct arena *arena = scope->chain->writing->source.arena;
    struct cel_context context = {.arena = &scope->arena, .steps_left = DOC_STEPS_MAX};
    struct cel_value value = {0};
    struct doc doc;
    enum err err;

    TRY(evaluate(expression, scope, &value, out_why));
    err = cel_value_to_doc(&context, value, &doc);
    if (err == ERR_OK) {
        err = doc_copy(&doc, arena, out_doc);
    }
    if (err != ERR_OK) {
        *out_why = text_format(arena, "the result of expression '%.*s' has no JSON form: %s",
            TEXT_OF(expression->source), err_text(err));
    }
    return err == ERR_OK ? ERR_OK : ERR_INVALID;
}

/* -- With a memo ------------------------------------------------------------------------------- */

/* Evaluate the expression, and set `out_doc` only if the result is a boolean or a string. Callers
 * need no other types. */
static enum err evaluate_scalar(const struct admission_expression *expression,
    struct admission_scope *scope, struct doc *out_doc, struct bytes *out_why)
{
    struct cel_value value = {0};

    TRY(evaluate(expression, scope, &value, out_why));
    if (value.kind == CEL_BOOL) {
        *out_doc = doc_bool(value.boolean);
    } else if (value.kind == CEL_STRING) {
        *out_doc = doc_string(cel_bytes(value));
    }
    return ERR_OK;
}

static struct admission_outcome recall_or_evaluate(
    const struct admission_expression *expression, struct admission_scope *scope, bool is_scalar)
{
    const struct writing_source *source = &scope->chain->writing->source;
    struct admission_outcome outcome = {.result = doc_null()};

    if (admission_memo_recall(source->memo, source->arena, &outcome)) {
        scope->is_over_budget = outcome.is_over_budget;
        return outcome;
    }
    outcome.err = is_scalar ? evaluate_scalar(expression, scope, &outcome.result, &outcome.why)
                            : evaluate_doc(expression, scope, &outcome.result, &outcome.why);
    outcome.is_over_budget = scope->is_over_budget;
    admission_memo_record(source->memo, &outcome);
    return outcome;
}

enum err admission_expression_evaluate(const struct admission_expression *expression,
    struct admission_scope *scope, struct cel_value *out_value, struct bytes *out_why)
{
    struct admission_outcome outcome = recall_or_evaluate(expression, scope, true);

    if (outcome.err != ERR_OK) {
        *out_why = outcome.why;
    } else if (outcome.result.type == DOC_STRING) {
        *out_value = cel_text(CEL_STRING, doc_bytes(&outcome.result));
    } else {
        *out_value = outcome.result.type == DOC_BOOL ? cel_bool(outcome.result.boolean)
                                                     : (struct cel_value){.kind = CEL_NULL};
    }
    return outcome.err;
}

enum err admission_expression_evaluate_doc(const struct admission_expression *expression,
    struct admission_scope *scope, struct doc *out_doc, struct bytes *out_why)
{
    struct admission_outcome outcome = recall_or_evaluate(expression, scope, false);

    if (outcome.err != ERR_OK) {
        *out_why = outcome.why;
    } else {
        *out_doc = outcome.result;
    }
    return outcome.err;
}
