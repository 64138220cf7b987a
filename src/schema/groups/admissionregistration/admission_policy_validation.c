/* SPDX-License-Identifier: Apache-2.0 */
/* Admission policies and their bindings, except for compiling their expressions. */
#include "base/text.h"
#include "schema/validation/validate.h"

enum { ANNOTATIONS_MAX = 20, VALUE_EXPRESSION_MAX = 5 << 10, KIND_MAX = 63 };

static void require_expression(struct validation *validation, const struct doc *object,
    const struct location *at, field_id field)
{
    if (text_trim(field_get_text(object, field)).size == 0) {
        issues_add(validation->issues, ISSUE_REQUIRED,
            field_locate(&(struct location){0}, at, field), NULL, "%s is not specified",
            field_key(field));
    }
}

/* -- Matching ---------------------------------------------------------------------------------- */

void checked_named_rule(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *names = GET(value, NamedRuleWithOperations.resourceNames);
    struct places seen = places_of_strings(&validation->tree, names);

    FOR_EACH_IN (item, element, value, at, NamedRuleWithOperations.resourceNames) {
        checked_syntax(validation, SCHEMA_FORMAT_path_segment, doc_bytes(item), &element);
        validate_unique_text(validation, item, &element, &seen);
    }
    checked_admission_rule(validation, value, at);
}

void checked_policy_constraints(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    if (value != NULL && GET_COUNT(value, MatchResources.resourceRules) == 0) {
        issues_required(validation->issues, PATH_TO(at, MatchResources.resourceRules), "");
    }
}

/* A mutating policy cannot match DELETE, because that request has no object to mutate. */
static void forbid_deletions(struct validation *validation, const struct doc *spec, field_id field,
    const struct location *at)
{
    static const char *const allowed[] = {"*", "CONNECT", "CREATE", "UPDATE", NULL};
    const struct doc *rules = GET(field_get(spec, field), MatchResources.resourceRules);
    struct location match = location_field(at, field_key(field));
    const struct location *list = PATH_TO(&match, MatchResources.resourceRules);

    FOR_EACH (rule, rules) {
        FOR_EACH (operation, GET_LIST(rule, NamedRuleWithOperations.operations)) {
            validate_choice(validation, doc_bytes(operation),
                PATH_TO(list, NamedRuleWithOperations.operations), allowed);
        }
    }
}

/* -- Parameters -------------------------------------------------------------------------------- */

/* Whether `text` is an RFC 1035 DNS label, ignoring case. */
static bool is_identifier(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.base[i];
        bool is_letter = (byte | 0x20) >= 'a' && (byte | 0x20) <= 'z';
        bool is_inner = (byte >= '0' && byte <= '9') || (byte == '-' && i + 1 < text.size);

        if (!is_letter && (i == 0 || !is_inner)) {
            return false;
        }
    }
    return text.size > 0 && text.size <= KIND_MAX;
}

void checked_param_kind(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct location *at_version = PATH_TO(at, ParamKind.apiVersion);
    const struct location *at_kind = PATH_TO(at, ParamKind.kind);
    struct bytes whole = GET_TEXT(value, ParamKind.apiVersion), version = whole, group = {0};
    struct bytes kind = GET_TEXT(value, ParamKind.kind);

    if (whole.size > 0 && memchr(whole.base, '/', whole.size) != NULL) {
        (void)text_next(&version, '/', &group);
    }
    if (whole.size == 0) {
        issues_required(validation->issues, at_version, "");
    } else if (version.size > 0 && memchr(version.base, '/', version.size) != NULL) {
        issues_add(validation->issues, ISSUE_INVALID, at_version, GET(value, ParamKind.apiVersion),
            "unexpected GroupVersion string: %.*s", TEXT_OF(whole));
    } else if (version.size == 0) {
        issues_invalid_text(validation->issues, at_version, whole, "version must be specified");
    } else {
        if (group.size > 0) {
            checked_syntax(validation, SCHEMA_FORMAT_dns_subdomain, group, at_version);
        }
        checked_syntax(validation, SCHEMA_FORMAT_dns_label, version, at_version);
    }
    if (kind.size == 0) {
        issues_required(validation->issues, at_kind, "");
    } else if (!is_identifier(kind)) {
        issues_invalid_text(validation->issues, at_kind, kind,
            "may have mixed case, but should otherwise match a DNS-1035 label");
    }
}

void checked_param_ref(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct location *name = PATH_TO(at, ParamRef.name);
    const struct location *selector = PATH_TO(at, ParamRef.selector);
    bool has_name = GET_TEXT(value, ParamRef.name).size > 0;

    if (has_name && HAS(value, ParamRef.selector)) {
        issues_forbidden(validation->issues, name, "name and selector are mutually exclusive");
        issues_forbidden(validation->issues, selector, "name and selector are mutually exclusive");
    } else if (!has_name && !HAS(value, ParamRef.selector)) {
        issues_required(validation->issues, at, "one of name or selector must be specified");
    }
}

/* -- Expressions ------------------------------------------------------------------------------- */

static bool is_cel_identifier(struct bytes name)
{
    static const char *const reserved[] = {"as", "break", "const", "continue", "else", "false",
        "for", "function", "if", "import", "in", "let", "loop", "namespace", "null", "package",
        "return", "true", "var", "void", "while", NULL};

    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.base[i];

        if (byte != '_' && ((byte | 0x20) < 'a' || (byte | 0x20) > 'z') &&
            (i == 0 || byte < '0' || byte > '9')) {
            return false;
        }
    }
    return !schema_list_has(reserved, name);
}

void checked_policy_variable(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct location *field = PATH_TO(at, Variable.name);
    struct bytes name = GET_TEXT(value, Variable.name);

    if (text_trim(name).size == 0) {
        issues_required(validation->issues, field, "name is not specified");
    } else if (!is_cel_identifier(name)) {
        issues_invalid_text(validation->issues, field, name, "must be a valid CEL identifier");
    }
    require_expression(validation, value, at, FIELD(Variable.expression));
}

void checked_policy_validation(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct location *at_message = PATH_TO(at, Validation.message);
    struct bytes message = GET_TEXT(value, Validation.message), trimmed = message;
    struct bytes computed = GET_TEXT(value, Validation.messageExpression);

    while (trimmed.size > 0 && trimmed.base[trimmed.size - 1] == '\n') {
        trimmed.size--;
    }
    trimmed = text_trim(trimmed);
    require_expression(validation, value, at, FIELD(Validation.expression));
    if (computed.size > 0 && text_trim(computed).size == 0) {
        issues_invalid_text(validation->issues, PATH_TO(at, Validation.messageExpression), computed,
            "must be non-empty if specified");
    }
    if (message.size > 0 && trimmed.size == 0) {
        issues_invalid_text(
            validation->issues, at_message, message, "must be non-empty if specified");
    } else if (trimmed.size > 0 && memchr(trimmed.base, '\n', trimmed.size) != NULL) {
        issues_invalid_text(
            validation->issues, at_message, message, "must not contain line breaks");
    }
}

static void check_annotations(
    struct validation *validation, const struct doc *list, const struct location *at)
{
    struct bytes policy = GET_TEXT(validation->object, Object.metadata.name);
    struct places keys = places_of_member(&validation->tree, list, KEY_OF(AuditAnnotation.key));

    if (tree_count(list) > ANNOTATIONS_MAX) {
        issues_invalid_whole(validation->issues, at, "must not have more than 20 auditAnnotations");
    }
    FOR_EACH_AT (annotation, element, list, at) {
        struct bytes key = text_format(validation->issues->arena, "%.*s/%.*s", TEXT_OF(policy),
            TEXT_OF(GET_TEXT(annotation, AuditAnnotation.key)));

        checked_syntax(
            validation, SCHEMA_FORMAT_qualified_name, key, PATH_TO(&element, AuditAnnotation.key));
        require_expression(
            validation, annotation, &element, FIELD(AuditAnnotation.valueExpression));
        if (GET_TEXT(annotation, AuditAnnotation.valueExpression).size > VALUE_EXPRESSION_MAX) {
            issues_required(validation->issues, PATH_TO(&element, AuditAnnotation.valueExpression),
                "must not exceed 5120 bytes in length");
        }
        validate_unique(validation, annotation, &element, FIELD(AuditAnnotation.key), &keys);
    }
}

/* Each fieldRef must be a JSONPath. Only its first character is checked. */
static void check_field_references(struct validation *validation)
{
    const struct doc *warnings =
        GET(validation->object, ValidatingAdmissionPolicy.status.typeChecking.expressionWarnings);
    struct location list = location_field(NULL, "status.typeChecking.expressionWarnings");

    FOR_EACH_AT (warning, element, warnings, &list) {
        struct bytes path = GET_TEXT(warning, ExpressionWarning.fieldRef);

        if (path.size > 0 && strchr("!#%&()*,/:;<=>?\\]^`{|~", path.base[0]) != NULL) {
            validate_fail(validation, warning, &element, FIELD(ExpressionWarning.fieldRef),
                "invalid JSONPath");
        }
    }
}

void checked_validating_policy(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char detail[] = "validations or auditAnnotations must contain at least one item";
    const struct doc *annotations = GET(value, ValidatingAdmissionPolicySpec.auditAnnotations);
    const struct location *at_annotations =
        PATH_TO(at, ValidatingAdmissionPolicySpec.auditAnnotations);

    if (GET_COUNT(value, ValidatingAdmissionPolicySpec.validations) == 0 &&
        tree_count(annotations) == 0) {
        issues_required(
            validation->issues, PATH_TO(at, ValidatingAdmissionPolicySpec.validations), detail);
        issues_required(validation->issues, at_annotations, detail);
    }
    check_annotations(validation, annotations, at_annotations);
    check_field_references(validation);
}

void checked_validation_actions(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const actions[] = {"Audit", "Deny", "Warn", NULL};
    const struct doc deny = doc_text("Deny"), warn = doc_text("Warn");
    struct places seen = places_of_strings(&validation->tree, value);

    FOR_EACH_AT (item, element, value, at) {
        validate_choice(validation, doc_bytes(item), &element, actions);
        validate_unique_text(validation, item, &element, &seen);
    }
    if (tree_has(value, &deny) && tree_has(value, &warn)) {
        issues_invalid(validation->issues, at, value,
            "must not contain both Deny and Warn (repeating the same validation failure "
            "information in the API response and headers serves no purpose)");
    }
    validate_has_items(validation, value, at, "at least one validation action is required");
}

/* -- Mutations --------------------------------------------------------------------------------- */

void checked_policy_mutation(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const types[] = {"ApplyConfiguration", "JSONPatch"};
    static const char *const fields[] = {"applyConfiguration", "jsonPatch"};

    for (size_t i = 0; i < 2; i++) {
        struct location own = location_field(at, fields[i]);
        struct location other = location_field(at, fields[1 - i]);
        const struct doc *patch = tree_at(value, fields[i]);

        if (!TEXT_IS(value, Mutation.patchType, types[i])) {
            continue;
        }
        if (patch == NULL) {
            issues_add(validation->issues, ISSUE_REQUIRED, &own, NULL,
                "must be specified when patchType is %s", types[i]);
        } else if (text_trim(GET_TEXT(patch, JSONPatch.expression)).size == 0) {
            issues_required(validation->issues, PATH_TO(&own, JSONPatch.expression), "");
        }
        if (tree_at(value, fields[1 - i]) != NULL) {
            struct doc shown = doc_text(i == 0 ? "{jsonPatch}" : "{applyConfiguration}");

            issues_add(validation->issues, ISSUE_INVALID, &other, &shown,
                "must not be specified when patchType is %s", types[i]);
        }
    }
}

void checked_mutating_policy(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    forbid_deletions(validation, value, FIELD(MutatingAdmissionPolicySpec.matchConstraints), at);
    if (GET_COUNT(value, MutatingAdmissionPolicySpec.mutations) == 0) {
        issues_required(validation->issues, PATH_TO(at, MutatingAdmissionPolicySpec.mutations),
            "mutations must contain at least one item");
    }
}

void checked_mutating_binding(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    forbid_deletions(
        validation, value, FIELD(MutatingAdmissionPolicyBindingSpec.matchResources), at);
}
