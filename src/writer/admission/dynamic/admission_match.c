/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/dynamic/admission_match.h"

#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

static enum err read_selector(
    const struct doc *selector, struct arena *arena, struct label_selector *out_selector)
{
    *out_selector = (struct label_selector){0};
    return selector == NULL ? ERR_OK : label_selector_read(selector, arena, out_selector);
}

enum err admission_match_read(const struct doc *source, bool is_webhook, struct arena *arena,
    struct admission_match *out_match)
{
    struct admission_match match = admission_match_read_rules(source, is_webhook);

    TRY(read_selector(GET(source, MatchResources.namespaceSelector), arena, &match.namespaces));
    TRY(read_selector(GET(source, MatchResources.objectSelector), arena, &match.objects));
    *out_match = match;
    return ERR_OK;
}

struct admission_match admission_match_read_rules(const struct doc *source, bool is_webhook)
{
    const struct doc *rules =
        is_webhook ? GET(source, MutatingWebhook.rules) : GET(source, MatchResources.resourceRules);

    return (struct admission_match){.rules = rules,
        .excluded = GET(source, MatchResources.excludeResourceRules),
        .is_equivalent = !TEXT_IS(source, MatchResources.matchPolicy, "Exact"),
        .is_unrestricted = !is_webhook && tree_count(rules) == 0};
}

/* -- Rules ------------------------------------------------------------------------------------- */

static bool is_word_or_any(struct bytes pattern, const char *word)
{
    return text_is(pattern, "*") || text_is(pattern, word);
}

static bool has_word(const struct doc *patterns, const char *word)
{
    FOR_EACH (pattern, patterns) {
        if (is_word_or_any(doc_bytes(pattern), word)) {
            return true;
        }
    }
    return false;
}

static bool has_resource(const struct doc *patterns, const struct admission_request *request)
{
    FOR_EACH (pattern, patterns) {
        struct bytes subresource = doc_bytes(pattern), resource;

        if (text_next(&subresource, '/', &resource) &&
            is_word_or_any(resource, request->resource->plural) &&
            is_word_or_any(
                subresource, request->subresource != NULL ? request->subresource->name : "")) {
            return true;
        }
    }
    return false;
}

/* Whether the request matches the rule, ignoring apiGroups and apiVersions. */
static bool fits(const struct doc *rule, const struct admission_request *request)
{
    static const char *const operations[] = {"CREATE", "UPDATE", "DELETE", "CONNECT"};
    const struct doc *names = GET(rule, NamedRuleWithOperations.resourceNames);
    const struct doc name = doc_string(request->name);

    return has_resource(GET(rule, NamedRuleWithOperations.resources), request) &&
           has_word(
               GET(rule, NamedRuleWithOperations.operations), operations[request->operation]) &&
           !text_is(GET_TEXT(rule, NamedRuleWithOperations.scope),
               request->resource->is_namespaced ? "Cluster" : "Namespaced") &&
           (tree_count(names) == 0 || tree_has(names, &name));
}

static bool names_version(const struct doc *rule, const struct schema_kind *kind)
{
    return has_word(GET(rule, NamedRuleWithOperations.apiGroups), kind->group) &&
           has_word(GET(rule, NamedRuleWithOperations.apiVersions), kind->version);
}

/* Another version of the same objects that `rule` names; NULL if there is none. */
static const struct schema_kind *find_equivalent(
    const struct schema_kind *resource, const struct doc *rule)
{
    const struct schema_custom *custom = resource->custom;
    size_t count = custom != NULL ? custom->version_count : 0;
    const struct schema_kind *kinds = custom != NULL ? custom->versions : schema_kinds(&count);

    for (size_t i = 0; i < count; i++) {
        if (kinds[i].builtin == resource->builtin && names_version(rule, &kinds[i])) {
            return &kinds[i];
        }
    }
    return NULL;
}

/* Return the resource version that `rules` match, or NULL. An exact match in any rule takes
 * precedence over an equivalent version. */
static const struct schema_kind *find_version(
    const struct admission_request *request, const struct doc *rules, bool is_equivalent)
{
    const struct schema_kind *equivalent = NULL;

    FOR_EACH (rule, rules) {
        if (!fits(rule, request)) {
            continue;
        }
        if (names_version(rule, request->resource)) {
            return request->resource;
        }
        if (is_equivalent && equivalent == NULL) {
            equivalent = find_equivalent(request->resource, rule);
        }
    }
    return equivalent;
}

/* -- Selectors --------------------------------------------------------------------------------- */

/* The options of a CONNECT have no metadata, and match only an empty selector. */
static bool selects(const struct label_selector *selector, const struct doc *object)
{
    return HAS(object, Object.metadata) &&
           label_selector_matches(selector, GET(object, Object.metadata.labels));
}

/* Apply every criterion except the namespace selector. Returns the matched version, or NULL. */
static const struct schema_kind *match_request(
    const struct admission_match *match, const struct admission_request *request)
{
    const struct schema_kind *resource =
        match->is_unrestricted ? request->resource
                               : find_version(request, match->rules, match->is_equivalent);

    return resource != NULL &&
                   find_version(request, match->excluded, match->is_equivalent) == NULL &&
                   (match->objects.count == 0 || selects(&match->objects, request->object) ||
                       selects(&match->objects, request->old))
               ? resource
               : NULL;
}

static bool selects_namespace(const struct admission_match *match,
    const struct admission_request *request, const struct doc *namespace)
{
    if (request->resource->builtin == KIND_NAMESPACE) {
        namespace = request->object != NULL && request->subresource == NULL ? request->object
                                                                            : request->old;
    } else if (!request->resource->is_namespaced) {
        return true;
    }
    return label_selector_matches(&match->namespaces, GET(namespace, Namespace.metadata.labels));
}

enum err admission_match_test(const struct admission_match *match, struct admission_chain *chain,
    const struct schema_kind **out_resource)
{
    const struct schema_kind *resource = match_request(match, &chain->request);
    const struct doc *namespace = NULL;
    enum err err = ERR_OK;

    if (resource != NULL && match->namespaces.count > 0) {
        err = admission_chain_namespace(chain, &namespace);
        resource = selects_namespace(match, &chain->request, namespace) ? resource : NULL;
    }
    *out_resource = resource;
    return err;
}

bool admission_match_holds(const struct admission_match *match,
    const struct admission_request *request, const struct doc *namespace)
{
    return match_request(match, request) != NULL && selects_namespace(match, request, namespace);
}
