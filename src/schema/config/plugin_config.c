/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/config/plugin_config.h"

#include <inttypes.h>

#include "base/text.h"
#include "base/try.h"
#include "schema/config/config_shape.h"
#include "schema/pod/pod_security.h"
#include "schema/syntax.h"

enum { ITEMS_MAX = 1000, CACHE_SIZE_DEFAULT = 4096 };

struct parser {
    struct tree tree;
    struct bytes *values;
    struct error *error;
};

static void append(struct parser *parser, enum cluster_setting setting, struct doc item)
{
    struct bytes *list = &parser->values[setting];

    if (parser->tree.err == ERR_OK && list->size > 0) {
        item = tree_format(&parser->tree, "%.*s%c%.*s", TEXT_OF(*list),
            setting == SETTING_POD_NODE_SELECTORS ? ';' : ',', TEXT_OF(doc_bytes(&item)));
    }
    if (parser->tree.err == ERR_OK) {
        *list = doc_bytes(&item);
    }
}

/* -- PodSecurity ------------------------------------------------------------------------------- */

static enum err parse_defaults(struct parser *parser, const struct doc *defaults)
{
    static const struct config_key keys[] = {{"enforce", DOC_STRING},
        {"enforce-version", DOC_STRING}, {"audit", DOC_STRING}, {"audit-version", DOC_STRING},
        {"warn", DOC_STRING}, {"warn-version", DOC_STRING}, {0}};

    TRY(config_shape_check(defaults, keys, ITEMS_MAX, parser->error));
    for (const struct config_key *key = keys; key->name != NULL; key++) {
        struct bytes value = tree_text(defaults, key->name);
        const char *problem = pod_security_label_error(
            text_format(parser->tree.arena, POD_SECURITY_PREFIX "%s", key->name), value);

        if (value.size == 0) {
            continue;
        }
        if (problem != NULL) {
            return error_set(parser->error, ERR_INVALID, "defaults.%s: %s", key->name, problem);
        }
        append(parser, SETTING_POD_SECURITY_DEFAULTS,
            tree_format(&parser->tree, "%s=%.*s", key->name, TEXT_OF(value)));
    }
    return ERR_OK;
}

static enum err parse_exemptions(struct parser *parser, const struct doc *exemptions)
{
    static const struct config_key keys[] = {
        {"namespaces", DOC_ARRAY}, {"usernames", DOC_ARRAY}, {"runtimeClasses", DOC_ARRAY}, {0}};
    static const enum cluster_setting settings[] = {
        SETTING_EXEMPT_NAMESPACES, SETTING_EXEMPT_USERNAMES, SETTING_EXEMPT_RUNTIME_CLASSES};

    TRY(config_shape_check(exemptions, keys, ITEMS_MAX, parser->error));
    for (size_t k = 0; k < sizeof settings / sizeof settings[0]; k++) {
        const struct doc *list = tree_at(exemptions, keys[k].name);

        for (uint32_t i = 0; i < tree_count(list); i++) {
            const struct doc *name = &list->elements[i];

            if (name->type != DOC_STRING || name->count == 0 ||
                memchr(name->text, ',', name->count) != NULL ||
                memchr(name->text, '\0', name->count) != NULL) {
                return error_set(parser->error, ERR_INVALID,
                    "exemptions.%s[%u]: expected a name without a comma", keys[k].name, i);
            }
            append(parser, settings[k], *name);
        }
    }
    return ERR_OK;
}

static enum err parse_pod_security(struct parser *parser, const struct doc *config)
{
    static const struct config_key keys[] = {{"apiVersion", DOC_STRING}, {"kind", DOC_STRING},
        {"defaults", DOC_OBJECT}, {"exemptions", DOC_OBJECT}, {0}};

    TRY(config_shape_check(config, keys, ITEMS_MAX, parser->error));
    TRY(parse_defaults(parser, tree_at(config, "defaults")));
    return parse_exemptions(parser, tree_at(config, "exemptions"));
}

/* -- PodNodeSelector --------------------------------------------------------------------------- */

static enum err parse_node_selectors(struct parser *parser, const struct doc *config)
{
    static const struct config_key keys[] = {{"podNodeSelectorPluginConfig", DOC_OBJECT}, {0}};
    const struct doc *selectors = tree_at(config, keys[0].name);

    TRY(config_shape_check(config, keys, ITEMS_MAX, parser->error));
    for (uint32_t i = 0; i < tree_count(selectors); i++) {
        const struct doc *selector = &selectors->members[i].value;
        struct bytes name = doc_key(&selectors->members[i]);
        struct doc labels;

        if (selector->type == DOC_NULL) {
            continue;
        }
        if (!syntax_is_right(SCHEMA_FORMAT_label_value, name) || selector->type != DOC_STRING ||
            !cluster_setting_read_labels(&parser->tree, doc_bytes(selector), &labels)) {
            return error_set(parser->error, ERR_INVALID,
                "%.*s: expected a namespace with labels such as zone=a,disk=ssd", TEXT_OF(name));
        }
        append(parser, SETTING_POD_NODE_SELECTORS,
            tree_format(&parser->tree, "%.*s:%.*s", TEXT_OF(name), TEXT_OF(doc_bytes(selector))));
    }
    return ERR_OK;
}

/* -- EventRateLimit ---------------------------------------------------------------------------- */

static enum err parse_limit(struct parser *parser, const struct doc *given)
{
    static const struct config_key keys[] = {
        {"type", DOC_STRING}, {"qps", DOC_INT}, {"burst", DOC_INT}, {"cacheSize", DOC_INT}, {0}};
    int64_t cache_size = tree_int(given, "cacheSize");
    struct bytes text = text_format(parser->tree.arena, "%.*s:%" PRId64 ":%" PRId64 ":%" PRId64,
        TEXT_OF(tree_text(given, "type")), tree_int(given, "qps"), tree_int(given, "burst"),
        cache_size != 0 ? cache_size : CACHE_SIZE_DEFAULT);
    struct event_limit limit;
    enum err err = config_shape_check(given, keys, ITEMS_MAX, parser->error);

    append(parser, SETTING_EVENT_RATE_LIMITS, doc_string(text));
    TRY(err);
    if (!(plugin_config_next_limit(&text, &limit) &&
            bytes_are_equal(limit.type_name, tree_text(given, "type")))) {
        return error_set(parser->error, ERR_INVALID,
            "limits: expected the type Server, Namespace, User or SourceAndObject, and a positive "
            "qps and burst");
    }
    return ERR_OK;
}

static enum err parse_limits(struct parser *parser, const struct doc *config)
{
    static const struct config_key keys[] = {
        {"apiVersion", DOC_STRING}, {"kind", DOC_STRING}, {"limits", DOC_ARRAY}, {0}};
    const struct doc *limits = tree_at(config, "limits");

    TRY(config_shape_check(config, keys, EVENT_LIMITS_MAX, parser->error));
    for (uint32_t i = 0; i < tree_count(limits); i++) {
        TRY(parse_limit(parser, &limits->elements[i]));
    }
    return ERR_OK;
}

/* -- Entry points ------------------------------------------------------------------------------ */

bool plugin_config_is_known(struct bytes name)
{
    return cluster_setting_has(bytes_of_string("PodSecurity,PodNodeSelector,EventRateLimit"), name);
}

enum err plugin_config_parse(struct bytes name, const struct doc *config, struct arena *arena,
    struct cluster_settings *settings, struct error *error)
{
    struct parser parser = {.tree = {.arena = arena}, .values = settings->values, .error = error};
    enum err err;

    if (text_is(name, "PodSecurity")) {
        err = parse_pod_security(&parser, config);
    } else if (text_is(name, "PodNodeSelector")) {
        err = parse_node_selectors(&parser, config);
    } else {
        err = parse_limits(&parser, config);
    }
    if (err == ERR_OK && parser.tree.err != ERR_OK) {
        err = error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    if (err != ERR_OK) {
        error_prefix(error, "%.*s", TEXT_OF(name));
    }
    return err;
}

static bool next_number(struct bytes *rest, uint64_t *out_number)
{
    struct bytes text;

    return text_next(rest, ':', &text) && text_read_uint(text, out_number) && *out_number > 0 &&
           *out_number <= INT32_MAX;
}

bool plugin_config_next_limit(struct bytes *rest, struct event_limit *out_limit)
{
    static const char *const types[] = {"Server", "Namespace", "User", "SourceAndObject"};
    struct bytes item;

    *out_limit = (struct event_limit){0};
    if (!text_next(rest, ',', &item) || !text_next(&item, ':', &out_limit->type_name)) {
        return false;
    }
    while (out_limit->type < EVENT_LIMIT_TYPES &&
           !text_is(out_limit->type_name, types[out_limit->type])) {
        out_limit->type++;
    }
    return out_limit->type < EVENT_LIMIT_TYPES && next_number(&item, &out_limit->qps) &&
           next_number(&item, &out_limit->burst) && next_number(&item, &out_limit->cache_size);
}
