/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/checked.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_json.h"
#include "base/ip.h"
#include "base/json_syntax.h"
#include "base/line_diff.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/internal_form.h"
#include "schema/tree.h"

enum {
    ANNOTATIONS_SIZE_MAX = 256 << 10,
    CONFIG_SIZE_MAX = 1 << 20,
    DIFFERENCE_SIZE_MAX = 64 << 10,
    FORM_TEXT_MAX = 16 << 20
};

void checked_syntax(struct validation *validation, enum schema_format format, struct bytes text,
    const struct location *at)
{
    const char *complaints[SYNTAX_COMPLAINTS_MAX];
    size_t count = syntax_check(format, text, complaints);

    for (size_t i = 0; i < count; i++) {
        issues_invalid_text(validation->issues, at, text, complaints[i]);
    }
}

void checked_port(struct validation *validation, const struct doc *value, const struct location *at)
{
    if (value == NULL) {
        return;
    }
    if (value->type == DOC_INT && (value->integer < 1 || value->integer > 65535)) {
        issues_invalid(validation->issues, at, value, "must be between 1 and 65535, inclusive");
    } else if (value->type == DOC_STRING) {
        checked_syntax(validation, SCHEMA_FORMAT_port_name, doc_bytes(value), at);
    }
}

void checked_address(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const char *special;
    struct ip ip;

    if (!ip_read(doc_bytes(value), &ip)) {
        checked_syntax(validation, SCHEMA_FORMAT_ip, doc_bytes(value), at);
        return;
    }
    special = ip_special(&ip);
    if (special != NULL) {
        issues_invalid(validation->issues, at, value, special);
    }
}

void checked_balancer_name(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct location below = location_field(at, "hostname");
    struct ip ip;

    if (value == NULL || value->count == 0) {
        return;
    }
    checked_syntax(validation, SCHEMA_FORMAT_dns_subdomain, doc_bytes(value), &below);
    if (ip_read(doc_bytes(value), &ip)) {
        issues_invalid(validation->issues, &below, value, "must be a DNS name, not an IP address");
    }
}

void checked_unchanged(struct validation *validation, const char *path, const char *detail)
{
    const struct doc *now, *before;
    struct location at = location_field(NULL, path);

    if (validation->old == NULL) {
        return;
    }
    now = tree_at(validation->object, path);
    before = tree_at(validation->old, path);
    if ((now == NULL) != (before == NULL) || (now != NULL && !doc_is_equal(now, before))) {
        issues_invalid(validation->issues, &at, now, detail);
    }
}

uint32_t checked_one_of(struct validation *validation, const struct doc *value,
    const struct location *at, const char *const *names, const char *detail)
{
    uint32_t count = 0;

    for (; *names != NULL; names++) {
        struct location below = location_field(at, *names);

        if (tree_at(value, *names) != NULL && count++ > 0) {
            issues_forbidden(validation->issues, &below, detail);
        }
    }
    return count;
}

void checked_no_steps_back(
    struct validation *validation, const struct doc *path, const struct location *at)
{
    struct bytes rest = path == NULL ? bytes_of(NULL, 0) : doc_bytes(path);
    struct bytes part;

    while (text_next(&rest, '/', &part)) {
        if (tree_is_word(part, "..")) {
            issues_invalid(validation->issues, at, path, "must not contain '..'");
            return;
        }
    }
}

/* As Kubernetes' own code holds it (internal_form.h). */
static enum err write_form(
    struct tree *tree, const char *structure, const struct doc *value, struct buffer *out)
{
    struct doc shown = internal_form(tree, schema_struct_find(structure), value);

    buffer_init(out, FORM_TEXT_MAX);
    return tree->err == ERR_OK ? doc_json_encode(&shown, DOC_JSON_NARROW, out) : tree->err;
}

void checked_refuse_change(struct validation *validation, const char *structure,
    const struct doc *now, const struct doc *before, const struct location *at, const char *detail)
{
    AUTO(buffer_deinit) struct buffer from = {0};
    AUTO(buffer_deinit) struct buffer to = {0};
    AUTO(buffer_deinit) struct buffer difference = {0};
    struct bytes text;
    struct tree tree;

    tree_init(&tree, validation->issues->arena);
    buffer_init(&difference, DIFFERENCE_SIZE_MAX);
    if (write_form(&tree, structure, before, &from) == ERR_OK &&
        write_form(&tree, structure, now, &to) == ERR_OK) {
        (void)!line_diff_write(buffer_bytes(&from), buffer_bytes(&to), tree.arena, &difference);
    }
    text = text_format(tree.arena, "%s\n%.*s", detail, TEXT_OF(buffer_bytes(&difference)));
    issues_forbidden(validation->issues, at, text.size == 0 ? detail : (const char *)text.base);
}

bool checked_is_root_metadata(const struct location *at)
{
    while (at->above != NULL && at->above->above != NULL) {
        at = at->above;
    }
    return at->above == NULL ? tree_is_word(at->name, "metadata")
                             : tree_is_word(at->above->name, "metadata");
}

/* Without the step "metadata": the labels of a pod template are complained about so. */
static struct location without_metadata(const struct location *at)
{
    struct location short_one = *at;

    if (!checked_is_root_metadata(at) && at->above != NULL &&
        tree_is_word(at->above->name, "metadata")) {
        short_one.above = at->above->above;
    }
    return short_one;
}

/* A prefix is checked as if a suffix followed. Once the name is set, it need only fit into a path.
 */
static void check_name_prefix(
    struct validation *validation, const struct doc *prefix, const struct location *above)
{
    const char *complaints[SYNTAX_COMPLAINTS_MAX];
    struct location at = location_field(above, "generateName");
    enum schema_format format =
        validation->old == NULL ? validation->kind->name_format : SCHEMA_FORMAT_path_segment;
    struct bytes name = doc_bytes(prefix);
    size_t count;

    if (format == SCHEMA_FORMAT_path_segment) {
        name = text_format(validation->tree.arena, "%.*sa", TEXT_OF(name));
    } else if (name.size > 1 && name.base[name.size - 1] == '-') {
        name.size -= 2; /* As in Kubernetes, so that the longest name and a hyphen are a prefix. */
        name = text_format(validation->tree.arena, "%.*sa", TEXT_OF(name));
    }
    count = syntax_check(format, name, complaints);
    for (size_t i = 0; i < count; i++) {
        issues_invalid(validation->issues, &at, prefix, complaints[i]);
    }
}

void checked_object_name(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *prefix = tree_at(validation->object, "metadata.generateName");

    if (validation->kind == NULL || !checked_is_root_metadata(at)) {
        return;
    }
    if (prefix != NULL && prefix->type == DOC_STRING && prefix->count > 0 &&
        !doc_is_equal(prefix, tree_at(validation->old, "metadata.generateName"))) {
        check_name_prefix(validation, prefix, at->above);
    }
    if (value == NULL || value->count == 0) {
        if (prefix == NULL) {
            issues_required(validation->issues, at, "name or generateName is required");
        }
        return;
    }
    checked_syntax(validation, validation->kind->name_format, doc_bytes(value), at);
}

void checked_generation(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    if (value != NULL && value->type == DOC_INT && value->integer < 0) {
        issues_invalid(validation->issues, at, value, "must be greater than or equal to 0");
    }
}

void checked_labels(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct location shown = without_metadata(at);

    for (uint32_t i = 0; i < tree_count(value); i++) {
        checked_syntax(
            validation, SCHEMA_FORMAT_qualified_name, doc_key(&value->members[i]), &shown);
        checked_syntax(
            validation, SCHEMA_FORMAT_label_value, doc_bytes(&value->members[i].value), &shown);
    }
}

void checked_annotations(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct location shown = without_metadata(at);
    /* Client-side apply copies the whole object into an annotation, and many CRDs are larger. */
    bool is_crd =
        validation->kind != NULL && validation->kind->builtin == KIND_CUSTOM_RESOURCE_DEFINITION;
    size_t size = 0;

    for (uint32_t i = 0; i < tree_count(value); i++) {
        struct bytes key = doc_key(&value->members[i]);

        checked_syntax(validation, SCHEMA_FORMAT_qualified_name, key, &shown);
        if (!is_crd || !text_is(key, "kubectl.kubernetes.io/last-applied-configuration")) {
            size += key.size + value->members[i].value.count;
        }
    }
    if (size > ANNOTATIONS_SIZE_MAX) {
        issues_too_long(validation->issues, &shown, ANNOTATIONS_SIZE_MAX);
    }
}

static void check_owner_part(struct validation *validation, const struct doc *owner,
    const char *name, const struct location *at)
{
    struct location below = location_field(at, name);

    if (tree_text(owner, name).size == 0) {
        issues_invalid_text(validation->issues, &below, bytes_of(NULL, 0), "must not be empty");
    }
}

void checked_owner_references(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    uint32_t controllers = 0;

    for (uint32_t i = 0; i < tree_count(value); i++) {
        const struct doc *owner = &value->elements[i];
        struct location version = location_field(at, "apiVersion");

        if (tree_text(owner, "apiVersion").size == 0) {
            issues_invalid_text(
                validation->issues, &version, bytes_of(NULL, 0), "version must not be empty");
        }
        check_owner_part(validation, owner, "kind", at);
        check_owner_part(validation, owner, "name", at);
        check_owner_part(validation, owner, "uid", at);
        controllers += tree_is_true(owner, "controller") ? 1 : 0;
    }
    if (controllers > 1) {
        issues_invalid(
            validation->issues, at, value, "Only one reference can have Controller set to true");
    }
}

void checked_finalizers(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    /* The kinds that extend the API, custom resources and what they embed need no domain. */
    const struct schema_kind *kind = validation->kind;
    bool needs_domain = kind != NULL && kind->custom == NULL &&
                        strcmp(kind->group, "apiextensions.k8s.io") != 0 &&
                        strcmp(kind->group, "admissionregistration.k8s.io") != 0;

    for (uint32_t i = 0; i < tree_count(value); i++) {
        struct bytes name = doc_bytes(&value->elements[i]);
        struct location below = location_index(at, i);

        checked_syntax(validation, SCHEMA_FORMAT_qualified_name, name, needs_domain ? &below : at);
        if (needs_domain && (name.size == 0 || memchr(name.base, '/', name.size) == NULL) &&
            !tree_is_word(name, "orphan") && !tree_is_word(name, "foregroundDeletion") &&
            !tree_is_word(name, "kubernetes")) {
            issues_invalid_text(validation->issues, &below, name,
                "name is neither a standard finalizer name nor is it fully qualified");
        }
    }
}

/* An update may leave out what never changes; the API fills it in before it validates. */
void checked_object_meta(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    (void)value;
    if (validation->kind == NULL || !checked_is_root_metadata(at) || at->above != NULL) {
        return;
    }
    /* Said twice, once for each place that holds the id. */
    checked_unchanged(validation, "metadata.uid", "field is immutable");
    checked_unchanged(validation, "metadata.uid", "field is immutable");
}

static void check_requirement(
    struct validation *validation, const struct doc *requirement, const struct location *at)
{
    struct bytes operator= tree_text(requirement, "operator");
    const struct doc *values = tree_at(requirement, "values");
    struct location key = location_field(at, "key"), at_operator = location_field(at, "operator"),
                    at_values = location_field(at, "values");

    if (tree_is_word(operator, "In") || tree_is_word(operator, "NotIn")) {
        if (tree_count(values) == 0) {
            issues_required(validation->issues, &at_values,
                "must be specified when `operator` is 'In' or 'NotIn'");
        }
    } else if (tree_is_word(operator, "Exists") || tree_is_word(operator, "DoesNotExist")) {
        if (tree_count(values) > 0) {
            issues_forbidden(validation->issues, &at_values,
                "may not be specified when `operator` is 'Exists' or 'DoesNotExist'");
        }
    } else {
        issues_invalid_text(
            validation->issues, &at_operator, operator, "not a valid selector operator");
    }
    checked_syntax(validation, SCHEMA_FORMAT_qualified_name, tree_text(requirement, "key"), &key);
    for (uint32_t i = 0; i < tree_count(values); i++) {
        struct location below = location_index(&at_values, i);

        checked_syntax(
            validation, SCHEMA_FORMAT_label_value, doc_bytes(&values->elements[i]), &below);
    }
}

void checked_label_selector(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *labels = tree_at(value, "matchLabels");
    const struct doc *requirements = tree_at(value, "matchExpressions");
    struct location at_labels = location_field(at, "matchLabels");
    struct location at_requirements = location_field(at, "matchExpressions");

    checked_labels(validation, labels, &at_labels);
    for (uint32_t i = 0; i < tree_count(requirements); i++) {
        struct location below = location_index(&at_requirements, i);

        check_requirement(validation, &requirements->elements[i], &below);
    }
}

/* -- Configuration and secrets ----------------------------------------------------------------- */

static size_t check_keys(struct validation *validation, const struct doc *map, const char *name)
{
    struct location at = location_field(NULL, name);
    size_t size = 0;

    for (uint32_t i = 0; i < tree_count(map); i++) {
        struct bytes key = doc_key(&map->members[i]);
        struct location below = location_key(&at, key);

        checked_syntax(validation, SCHEMA_FORMAT_config_key, key, &below);
        size += map->members[i].value.count;
    }
    return size;
}

static bool is_other(const struct doc *now, const struct doc *before)
{
    static const struct doc none = {.type = DOC_OBJECT};

    return !doc_is_equal(now == NULL ? &none : now, before == NULL ? &none : before);
}

/* What was declared immutable stays so, and so does its data. */
static void check_immutable(struct validation *validation, const char *const *parts)
{
    static const char detail[] = "field is immutable when `immutable` is set";
    struct location at = location_field(NULL, "immutable");

    if (validation->old == NULL || !tree_is_true(validation->old, "immutable")) {
        return;
    }
    if (!tree_is_true(validation->object, "immutable")) {
        issues_forbidden(validation->issues, &at, detail);
    }
    for (; *parts != NULL; parts++) {
        struct location below = location_field(NULL, *parts);

        if (is_other(tree_at(validation->object, *parts), tree_at(validation->old, *parts))) {
            issues_forbidden(validation->issues, &below, detail);
        }
    }
}

void checked_config_map(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const parts[] = {"data", "binaryData", NULL};
    const struct doc *texts = tree_at(value, "data"), *bytes = tree_at(value, "binaryData");
    struct location at_data = location_field(at, "data");
    struct location whole = location_field(at, "");
    size_t size;

    check_immutable(validation, parts);
    size = check_keys(validation, texts, "data");
    for (uint32_t i = 0; i < tree_count(texts); i++) {
        struct bytes key = doc_key(&texts->members[i]);
        struct location below = location_key(&at_data, key);

        if (doc_get(bytes, key) != NULL) {
            issues_invalid_text(
                validation->issues, &below, key, "duplicate of key present in binaryData");
        }
    }
    size += check_keys(validation, bytes, "binaryData") / 4 * 3;
    if (size > CONFIG_SIZE_MAX) {
        issues_too_long(validation->issues, &whole, CONFIG_SIZE_MAX);
    }
}

static void require_key(struct validation *validation, const struct doc *data, const char *key)
{
    struct location at = location_field(NULL, "data");
    struct location below = location_key(&at, bytes_of_string(key));

    if (doc_get(data, bytes_of_string(key)) == NULL) {
        issues_required(validation->issues, &below, "");
    }
}

/* Where registries' passwords stand: an object in JSON, which is not shown. */
static void check_json_key(struct validation *validation, const struct doc *data, const char *key)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    const struct doc *value = doc_get(data, bytes_of_string(key));
    struct doc hidden = doc_text("<secret contents redacted>");
    struct location at = location_field(NULL, "data");
    struct location below = location_key(&at, bytes_of_string(key));
    char fault[JSON_SYNTAX_TEXT_SIZE];
    struct bytes rest;

    require_key(validation, data, key);
    buffer_init(&text, DOC_SIZE_MAX);
    if (value == NULL || value->type != DOC_STRING ||
        base64_decode(doc_bytes(value), &text) != ERR_OK) {
        return;
    }
    rest = text_trim(buffer_bytes(&text));
    if (json_syntax_find(rest, fault)) {
        issues_invalid(validation->issues, &below, &hidden, fault);
    } else if (rest.base[0] != '{' && !text_is(rest, "null")) {
        issues_invalid(validation->issues, &below, &hidden, "must be an object");
    }
}

static void check_secret_type(
    struct validation *validation, struct bytes type, const struct doc *data)
{
    struct location account =
        location_field(NULL, "metadata.annotations[kubernetes.io/service-account.name]");
    const struct doc *annotations = tree_at(validation->object, "metadata.annotations");

    if (tree_is_word(type, "kubernetes.io/service-account-token")) {
        if (tree_text(annotations, "kubernetes.io/service-account.name").size == 0) {
            issues_required(validation->issues, &account, "");
        }
    } else if (tree_is_word(type, "kubernetes.io/dockercfg")) {
        check_json_key(validation, data, ".dockercfg");
    } else if (tree_is_word(type, "kubernetes.io/dockerconfigjson")) {
        check_json_key(validation, data, ".dockerconfigjson");
    } else if (tree_is_word(type, "kubernetes.io/basic-auth")) {
        if (doc_get(data, bytes_of_string("username")) == NULL &&
            doc_get(data, bytes_of_string("password")) == NULL) {
            require_key(validation, data, "username");
            require_key(validation, data, "password");
        }
    } else if (tree_is_word(type, "kubernetes.io/ssh-auth")) {
        require_key(validation, data, "ssh-privatekey");
    } else if (tree_is_word(type, "kubernetes.io/tls")) {
        require_key(validation, data, "tls.crt");
        require_key(validation, data, "tls.key");
    }
}

void checked_secret(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const parts[] = {"data", NULL};
    const struct doc *data = tree_at(value, "data");
    struct location at_data = location_field(at, "data");

    checked_unchanged(validation, "type", "field is immutable");
    check_immutable(validation, parts);
    if (check_keys(validation, data, "data") / 4 * 3 > CONFIG_SIZE_MAX) {
        issues_too_long(validation->issues, &at_data, CONFIG_SIZE_MAX);
    }
    check_secret_type(validation, tree_text(value, "type"), data);
}

/* An event lives in the namespace of what it is about; of the whole cluster's, in default. */
void checked_event(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *involved = tree_at(value, "involvedObject");
    struct bytes namespace = tree_text(tree_at(value, "metadata"), "namespace");
    struct bytes of_object = tree_text(involved, "namespace");
    struct location above = location_field(at, "involvedObject");
    struct location below = location_field(&above, "namespace");

    if (involved == NULL || bytes_are_equal(namespace, of_object)) {
        return;
    }
    if (of_object.size > 0 || !tree_is_word(namespace, "default")) {
        issues_invalid_text(
            validation->issues, &below, of_object, "does not match event.namespace");
    }
}
