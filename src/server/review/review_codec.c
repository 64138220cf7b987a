/* SPDX-License-Identifier: Apache-2.0 */
#include "server/review/review_codec.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "server/oidc/oidc_claims.h"

enum { SCRATCH_MAX = 64 << 20 };

enum err review_codec_encode(enum review_kind kind, bool is_v1beta1, const struct doc *spec,
    struct arena *arena, struct bytes *out_body)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = REVIEW_SIZE_MAX};
    const struct doc *groups = GET(spec, SubjectAccessReviewSpec.groups);
    struct doc review = doc_object(), sent;
    struct tree tree = {.arena = arena};

    sent = tree_shallow(&tree, spec);
    if (is_v1beta1 && groups != NULL) {
        (void)doc_object_remove(&sent, bytes_of_string("groups"));
        tree_set(&tree, &sent, "group", *groups);
    }
    SET_FIELD(&tree, &review, Object.kind,
        doc_text(kind == REVIEW_TOKEN ? "TokenReview" : "SubjectAccessReview"));
    SET_FIELD(&tree, &review, Object.apiVersion,
        tree_format(&tree, "%s.k8s.io/%s",
            kind == REVIEW_TOKEN ? "authentication" : "authorization",
            is_v1beta1 ? "v1beta1" : "v1"));
    SET_FIELD(&tree, &review, Object.metadata, doc_object());
    SET_FIELD(&tree, &review, Object.spec, sent);
    TRY(tree.err);
    TRY(doc_json_encode(&review, DOC_JSON_COMPACT, &text));
    *out_body = bytes_of(arena_copy(arena, buffer_bytes(&text)), text.size);
    return out_body->base != NULL ? ERR_OK : ERR_NO_MEMORY;
}

/* The member `key`; NULL if it is absent or null. Sets `problem` if it has another type. */
static const struct doc *member(
    const struct doc *object, const char *key, enum doc_type type, const char **problem)
{
    const struct doc *value = object != NULL ? doc_get(object, bytes_of_string(key)) : NULL;

    if (value != NULL && value->type != type && value->type != DOC_NULL) {
        *problem = key;
    }
    return value != NULL && value->type == type ? value : NULL;
}

static bool is_name(const struct doc *value)
{
    return oidc_claims_is_name(value, bytes_of(NULL, 0));
}

static bool are_names(const struct doc *list)
{
    FOR_EACH (item, list) {
        if (!is_name(item)) {
            return false;
        }
    }
    return true;
}

static bool is_extra(const struct doc *extra)
{
    for (uint32_t i = 0; i < tree_count(extra); i++) {
        const struct doc key = doc_string(doc_key(&extra->members[i]));
        const struct doc *values = &extra->members[i].value;

        if (!is_name(&key) || values->type != DOC_ARRAY || !are_names(values)) {
            return false;
        }
    }
    return true;
}

static struct doc read_user(struct tree *tree, const struct doc *user, const char **problem)
{
    AUTO(buffer_deinit) struct buffer packed = {.size_max = OIDC_USER_SIZE_MAX};
    const struct doc *name = member(user, "username", DOC_STRING, problem);
    const struct doc *uid = member(user, "uid", DOC_STRING, problem);
    const struct doc *groups = member(user, "groups", DOC_ARRAY, problem);
    const struct doc *extra = member(user, "extra", DOC_OBJECT, problem);
    struct doc read = doc_object();

    if (name == NULL || name->count == 0 || !is_name(name)) {
        *problem = "username";
    } else if (uid != NULL && !is_name(uid)) {
        *problem = "uid";
    } else if (tree_count(groups) > OIDC_GROUPS_MAX || !are_names(groups)) {
        *problem = "groups";
    } else if (!is_extra(extra)) {
        *problem = "extra";
    } else {
        SET_FIELD(tree, &read, UserInfo.username, *name);
        tree_set_some(tree, &read, "uid", GET_TEXT(user, UserInfo.uid));
        SET_FIELD(tree, &read, UserInfo.groups, groups != NULL ? *groups : doc_array());
        SET_FIELD(tree, &read, UserInfo.extra, extra != NULL ? *extra : doc_object());
    }
    if (doc_msgpack_encode(&read, DOC_WALK_AS_IS, &packed) != ERR_OK) {
        *problem = "user";
    }
    return read;
}

/* Returns the name of an invalid field, or NULL. */
static const char *read_status(
    struct tree *tree, enum review_kind kind, const struct doc *review, struct doc *out_status)
{
    static const struct {
        const char *key;
        enum review_kind kind;
        enum doc_type type;
    } fields[] = {{"authenticated", REVIEW_TOKEN, DOC_BOOL}, {"audiences", REVIEW_TOKEN, DOC_ARRAY},
        {"error", REVIEW_TOKEN, DOC_STRING}, {"allowed", REVIEW_ACCESS, DOC_BOOL},
        {"denied", REVIEW_ACCESS, DOC_BOOL}, {"reason", REVIEW_ACCESS, DOC_STRING}};
    const char *problem = NULL;
    const struct doc *status = member(review, "status", DOC_OBJECT, &problem);

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        const struct doc *value =
            fields[i].kind == kind ? member(status, fields[i].key, fields[i].type, &problem) : NULL;

        if (value != NULL) {
            tree_set(tree, out_status, fields[i].key, *value);
        }
    }
    if (GET_BOOL(out_status, TokenReviewStatus.authenticated)) {
        SET_FIELD(tree, out_status, TokenReviewStatus.user,
            read_user(tree, member(status, "user", DOC_OBJECT, &problem), &problem));
    }
    if (!are_names(GET(out_status, TokenReviewStatus.audiences))) {
        return "audiences";
    }
    return GET_BOOL(out_status, SubjectAccessReviewStatus.allowed) &&
                   GET_BOOL(out_status, SubjectAccessReviewStatus.denied)
               ? "denied"
               : problem;
}

enum err review_codec_decode(enum review_kind kind, struct bytes response, struct arena *arena,
    struct doc *out_status, struct error *error)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = SCRATCH_MAX};
    struct doc review, status = doc_object();
    const char *problem;
    struct tree tree;

    if (doc_json_decode(response, &scratch, &review, NULL) != ERR_OK || review.type != DOC_OBJECT) {
        return error_set(error, ERR_MALFORMED, "the response is not a JSON object");
    }
    tree_init(&tree, &scratch);
    problem = read_status(&tree, kind, &review, &status);
    if (problem != NULL) {
        return error_set(
            error, ERR_MALFORMED, "the response's field \"%s\" is invalid or too large", problem);
    }
    if (tree.err != ERR_OK || doc_copy(&status, arena, out_status) != ERR_OK) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    return ERR_OK;
}
