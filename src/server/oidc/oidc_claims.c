/* SPDX-License-Identifier: Apache-2.0 */
#include "server/oidc/oidc_claims.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/tree.h"
#include "security/credential.h"

enum { SCRATCH_MAX = 16 << 20 };

#define REJECT(error, ...) error_set(error, ERR_UNAUTHORIZED, __VA_ARGS__)

/* -- Audience and time ------------------------------------------------------------------------- */

static bool read_seconds(const struct doc *value, double *out_seconds)
{
    if (value == NULL || (value->type != DOC_INT && value->type != DOC_FLOAT)) {
        return false;
    }
    *out_seconds = value->type == DOC_INT ? (double)value->integer : value->number;
    return true;
}

static bool has_audience(const struct oidc_issuer *issuer, const struct doc *claim)
{
    for (uint32_t i = 0; claim != NULL && i < issuer->audiences->count; i++) {
        const struct doc *audience = &issuer->audiences->elements[i];

        if (claim->type == DOC_ARRAY ? tree_has(claim, audience) : doc_is_equal(claim, audience)) {
            return true;
        }
    }
    return false;
}

enum err oidc_claims_check(const struct oidc_issuer *issuer, const struct doc *claims,
    uint64_t wall_ms, struct error *error)
{
    const struct doc *start = tree_at(claims, "nbf");
    double now = (double)wall_ms / 1000, seconds;

    if (!has_audience(issuer, tree_at(claims, "aud"))) {
        return REJECT(error, "the token is for another audience");
    }
    if (!read_seconds(tree_at(claims, "exp"), &seconds) || seconds < now) {
        return REJECT(error, "the token has expired");
    }
    if (start != NULL && (!read_seconds(start, &seconds) || seconds > now + OIDC_CLOCK_SLACK_S)) {
        return REJECT(error, "the token is not valid yet");
    }
    return ERR_OK;
}

/* -- Mappings ---------------------------------------------------------------------------------- */

struct mapper {
    const struct oidc_issuer *issuer;
    struct tree tree;
    struct doc claims, user;
    struct error *error;
};

/* In Kubernetes, CEL sees every number of a claim as a double. DOC_DEPTH_MAX bounds the depth. */
static void make_doubles(struct doc *doc)
{
    if (doc->type == DOC_INT || doc->type == DOC_UINT) {
        *doc = doc_float(doc->type == DOC_INT ? (double)doc->integer : (double)doc->natural);
    }
    for (uint32_t i = 0; i < tree_count(doc); i++) {
        make_doubles(doc->type == DOC_ARRAY ? &doc->elements[i] : &doc->members[i].value);
    }
}

static enum err evaluate(struct mapper *mapper, const struct oidc_term *term,
    const struct doc *variable, struct doc *out_value)
{
    struct arena *arena = mapper->tree.arena;
    struct cel_evaluation evaluation = {
        .values = &variable, .arena = arena, .cost_max = CEL_COST_MAX};
    struct cel_context context = {
        .arena = arena, .cost_left = CEL_COST_MAX, .steps_left = CEL_COST_MAX};
    struct error cause = {.text = "its value has no JSON form"};
    struct cel_value value;

    if (cel_evaluate(term->program, &evaluation, &value, &cause) != ERR_OK ||
        cel_value_to_doc(&context, value, out_value) != ERR_OK) {
        return REJECT(
            mapper->error, "cannot evaluate '%.*s': %s", TEXT_OF(term->source), cause.text);
    }
    return ERR_OK;
}

/* Evaluate the term's claim or CEL expression. The result is null if the claim is missing or the
 * term is not configured. */
static enum err value_of(struct mapper *mapper, const struct oidc_term *term, struct doc *out_value)
{
    const struct doc *claim = term->claim.size > 0 ? doc_get(&mapper->claims, term->claim) : NULL;

    *out_value = claim != NULL ? *claim : doc_null();
    return term->program != NULL ? evaluate(mapper, term, &mapper->claims, out_value) : ERR_OK;
}

static enum err reject_value(
    struct mapper *mapper, const struct oidc_term *term, const char *expected)
{
    return REJECT(mapper->error, "the %s '%.*s' is not %s",
        term->program != NULL ? "value of" : "claim",
        TEXT_OF(term->program != NULL ? term->source : term->claim), expected);
}

bool oidc_claims_is_name(const struct doc *value, struct bytes prefix)
{
    if (value->type != DOC_STRING || prefix.size + value->count > CORE_NAME_MAX) {
        return false;
    }
    for (uint32_t i = 0; i < value->count; i++) {
        if (value->text[i] < ' ' || value->text[i] == 0x7f) {
            return false;
        }
    }
    return true;
}

static struct doc prefixed(struct mapper *mapper, struct bytes prefix, const struct doc *value)
{
    return tree_format(&mapper->tree, "%.*s%.*s", TEXT_OF(prefix), TEXT_OF(doc_bytes(value)));
}

static enum err map_username(struct mapper *mapper)
{
    const struct oidc_term *term = &mapper->issuer->username;
    struct doc value;

    TRY(value_of(mapper, term, &value));
    if (!oidc_claims_is_name(&value, term->text) || value.count == 0) {
        return reject_value(mapper, term, "a valid user name");
    }
    if (text_is(term->claim, "email") &&
        doc_get(&mapper->claims, bytes_of_string("email_verified")) != NULL &&
        !tree_is_true(&mapper->claims, "email_verified")) {
        return REJECT(mapper->error, "the email address is not verified");
    }
    tree_set(&mapper->tree, &mapper->user, "username", prefixed(mapper, term->text, &value));
    return ERR_OK;
}

static enum err map_uid(struct mapper *mapper)
{
    const struct oidc_term *term = &mapper->issuer->uid;
    struct doc value = doc_text("");
    enum err err =
        term->claim.size + term->source.size > 0 ? value_of(mapper, term, &value) : ERR_OK;

    if (err == ERR_OK && !oidc_claims_is_name(&value, bytes_of_string(""))) {
        return reject_value(mapper, term, "a valid uid");
    }
    tree_set(&mapper->tree, &mapper->user, "uid", value);
    return err;
}

/* The term's value is null, a string or a list of strings. Empty strings are left out. */
static enum err map_list(
    struct mapper *mapper, const struct oidc_term *term, struct bytes prefix, struct doc *out_list)
{
    struct doc value;
    enum err err = value_of(mapper, term, &value);
    uint32_t count = value.type == DOC_ARRAY ? value.count : value.type != DOC_NULL;

    *out_list = doc_array();
    TRY(err);
    for (uint32_t i = 0; i < count; i++) {
        const struct doc *item = value.type == DOC_ARRAY ? &value.elements[i] : &value;

        if (!oidc_claims_is_name(item, prefix)) {
            return reject_value(mapper, term, "a valid name or a list of them");
        }
        if (item->count > 0) {
            tree_append(&mapper->tree, out_list, prefixed(mapper, prefix, item));
        }
    }
    return ERR_OK;
}

static enum err map_groups(struct mapper *mapper)
{
    const struct oidc_term *term = &mapper->issuer->groups;
    struct doc groups;
    enum err err = map_list(mapper, term, term->text, &groups);

    /* Reject distributed group claims. Treating them as empty could let the token pass a rule that
     * excludes one of the user's groups. */
    if (term->claim.size > 0 && doc_get(&mapper->claims, term->claim) == NULL &&
        doc_get(tree_at(&mapper->claims, "_claim_names"), term->claim) != NULL) {
        return REJECT(mapper->error, "the groups are a distributed claim, which is not supported");
    }
    if (err == ERR_OK && groups.count > OIDC_GROUPS_MAX) {
        return REJECT(mapper->error, "the user has more than %d groups", OIDC_GROUPS_MAX);
    }
    tree_set(&mapper->tree, &mapper->user, "groups", groups);
    return err;
}

static enum err map_extra(struct mapper *mapper)
{
    const struct oidc_terms *terms = &mapper->issuer->extra;
    const struct doc *id = tree_at(&mapper->claims, "jti");
    struct doc extra = doc_object(), values = doc_array();
    struct bytes prefix = bytes_of_string("JTI=");
    enum err err = ERR_OK;

    if (id != NULL && oidc_claims_is_name(id, prefix) && id->count > 0) {
        tree_append(&mapper->tree, &values, prefixed(mapper, prefix, id));
        tree_set(&mapper->tree, &extra, CREDENTIAL_EXTRA_KEY, values);
    }
    for (uint32_t i = 0; err == ERR_OK && i < terms->count; i++) {
        err = map_list(mapper, &terms->items[i], bytes_of_string(""), &values);
        if (values.count > 0) {
            tree_set_bytes(&mapper->tree, &extra, terms->items[i].text, values);
        }
    }
    tree_set(&mapper->tree, &mapper->user, "extra", extra);
    return err;
}

/* -- Rules ------------------------------------------------------------------------------------- */

static enum err check_rule(
    struct mapper *mapper, const struct oidc_term *rule, const struct doc *variable)
{
    struct doc value = doc_string(rule->text);

    if (rule->program == NULL) {
        return doc_is_equal(doc_get(variable, rule->claim), &value)
                   ? ERR_OK
                   : reject_value(mapper, rule, "the required value");
    }
    TRY(evaluate(mapper, rule, variable, &value));
    if (!(value.type == DOC_BOOL && value.boolean)) {
        return REJECT(mapper->error, "the rule '%.*s' failed%s%.*s", TEXT_OF(rule->source),
            rule->text.size > 0 ? ": " : "", TEXT_OF(rule->text));
    }
    return ERR_OK;
}

static enum err check_rules(struct mapper *mapper)
{
    const struct oidc_issuer *issuer = mapper->issuer;

    for (uint32_t i = 0; i < issuer->claim_rules.count; i++) {
        TRY(check_rule(mapper, &issuer->claim_rules.items[i], &mapper->claims));
    }
    for (uint32_t i = 0; i < issuer->user_rules.count; i++) {
        TRY(check_rule(mapper, &issuer->user_rules.items[i], &mapper->user));
    }
    return ERR_OK;
}

enum err oidc_claims_map(const struct oidc_issuer *issuer, const struct doc *claims,
    struct arena *arena, struct doc *out_user, struct error *error)
{
    static enum err (*const steps[])(struct mapper *) = {
        map_username, map_groups, map_uid, map_extra, check_rules};
    AUTO(arena_deinit) struct arena scratch = {.size_max = SCRATCH_MAX};
    AUTO(buffer_deinit) struct buffer packed = {.size_max = OIDC_USER_SIZE_MAX};
    struct mapper mapper = {.issuer = issuer, .user = doc_object(), .error = error};

    tree_init(&mapper.tree, &scratch);
    mapper.tree.err = doc_copy(claims, &scratch, &mapper.claims);
    make_doubles(&mapper.claims);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0] && mapper.tree.err == ERR_OK; i++) {
        TRY(steps[i](&mapper));
    }
    tree_set(&mapper.tree, &mapper.user, "issuer", doc_string(issuer->url));
    tree_set_some(&mapper.tree, &mapper.user, "subject", tree_text(claims, "sub"));
    if (mapper.tree.err != ERR_OK ||
        doc_msgpack_encode(&mapper.user, DOC_WALK_AS_IS, &packed) != ERR_OK ||
        doc_copy(&mapper.user, arena, out_user) != ERR_OK) {
        return REJECT(error, "the user's attributes are larger than %u bytes", OIDC_USER_SIZE_MAX);
    }
    return ERR_OK;
}
