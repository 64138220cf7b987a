/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends the same SubjectAccessReviews to both control planes. For each subject of a binding, they
 * ask for every rule of its role, and for some permissions that few should have. For each pod, they
 * ask whether its node and another one may read its volumes.
 */
#include "base/auto.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_resource.h"
#include "takeover/comparison.h"

#define RBAC "rbac.authorization.k8s.io"
#define REVIEWS "/apis/authorization.k8s.io/v1/subjectaccessreviews"

enum { ARENA_MAX = 1 << 30 };

struct review {
    struct comparison *comparison;
    struct tree tree;
    uint64_t stride; /* Every stride-th question is asked; 0 only counts them. */
    uint64_t count;
    const struct object *basis[2]; /* The objects that the current questions are derived from. */
    struct bytes user, group;
};

/* With a `path`, only `verb` counts. */
struct question {
    struct bytes verb, group, resource, namespace, name, path;
};

static struct doc make_request(struct review *review, const struct question *question)
{
    struct tree *tree = &review->tree;
    struct doc request = doc_object(), spec = doc_object(), attributes = doc_object();
    struct doc groups = doc_array();
    struct bytes subresource = question->resource, resource = {0};

    tree_set_some(tree, &attributes, "verb", question->verb);
    tree_set_some(tree, &attributes, "path", question->path);
    if (question->path.size == 0) {
        (void)text_next(&subresource, '/', &resource);
        tree_set_some(tree, &attributes, "group", question->group);
        tree_set_some(tree, &attributes, "resource", resource);
        tree_set_some(tree, &attributes, "subresource", subresource);
        tree_set_some(tree, &attributes, "namespace", question->namespace);
        tree_set_some(tree, &attributes, "name", question->name);
    }
    tree_append(tree, &groups, doc_string(review->group));
    tree_set_some(tree, &spec, "user", review->user);
    tree_set(tree, &spec, "groups", groups);
    tree_set(tree, &spec, question->path.size > 0 ? "nonResourceAttributes" : "resourceAttributes",
        attributes);
    tree_set(tree, &request, "spec", spec);
    return request;
}

/* Whether the source has changed or deleted the object since it was copied. */
static bool is_outdated(struct review *review, const struct object *object)
{
    struct json_client *source = review->comparison->source;
    const struct object_key key = lookup_key(object);
    struct doc path = tree_format(&review->tree, "%s/v1%s%.*s/%.*s/%.*s",
        key.group.size > 0 ? "/apis/" RBAC : "/api", key.namespace.size > 0 ? "/namespaces/" : "",
        TEXT_OF(key.namespace), TEXT_OF(key.resource), TEXT_OF(key.name));
    enum err err = path.type == DOC_STRING ? json_client_call(source, (const char *)path.text, NULL)
                                           : ERR_NO_MEMORY;
    uint64_t revision;

    *source->error = (struct error){0};
    return err == ERR_NOT_FOUND ||
           (text_read_uint(
                GET_TEXT(&source->response, Object.metadata.resourceVersion), &revision) &&
               revision != object_revision(object));
}

static bool is_allowed(struct review *review, struct json_client *client, const struct doc *request)
{
    if (review->tree.err == ERR_OK) {
        review->tree.err = json_client_call(client, REVIEWS, request);
    }
    return GET_BOOL(&client->response, SubjectAccessReview.status.allowed);
}

static void ask(struct review *review, const struct question *question)
{
    struct comparison *comparison = review->comparison;
    struct bytes who = review->user.size > 0 ? review->user : review->group;
    struct bytes what = question->path.size > 0 ? question->path : question->resource;
    struct doc request;
    bool was_allowed;

    review->count++;
    if (review->stride == 0 || review->count % review->stride != 0) {
        return;
    }
    request = make_request(review, question);
    was_allowed = is_allowed(review, comparison->source, &request);
    comparison->decisions++;
    if (was_allowed == is_allowed(review, comparison->target, &request) ||
        review->tree.err != ERR_OK || is_outdated(review, review->basis[0]) ||
        (review->basis[1] != NULL && is_outdated(review, review->basis[1]))) {
        return;
    }
    findings_add(comparison->findings, comparison->severity,
        "%s would %s %.*s to %.*s %.*s; see %s", comparison->target_name,
        was_allowed ? "no longer allow" : "newly allow", TEXT_OF(who), TEXT_OF(question->verb),
        TEXT_OF(what), findings_name(comparison->findings, review->basis[0]));
}

static struct doc read_object(struct review *review, const struct object *object)
{
    struct doc doc = doc_null();

    if (object != NULL && review->tree.err == ERR_OK) {
        const struct object_key key = lookup_key(object);

        review->tree.err =
            object_doc_of(object, object_doc_kind(&key), 0, review->tree.arena, &doc);
    }
    return doc;
}

/* -- Bindings ---------------------------------------------------------------------------------- */

static struct bytes last_of(const struct doc *list)
{
    const struct doc *last = tree_count(list) > 0 ? &list->elements[list->count - 1] : NULL;

    return last != NULL && last->type == DOC_STRING ? doc_bytes(last) : bytes_of_string("");
}

static void ask_for_role(struct review *review, const struct doc *role, struct bytes namespace)
{
    static const char *const sensitive[][2] = {
        {"list", "secrets"}, {"create", "pods/exec"}, {"impersonate", "users"}};

    FOR_EACH (rule, GET_LIST(role, ClusterRole.rules)) {
        const struct question question = {.verb = last_of(GET_LIST(rule, PolicyRule.verbs)),
            .group = last_of(GET_LIST(rule, PolicyRule.apiGroups)),
            .resource = last_of(GET_LIST(rule, PolicyRule.resources)),
            .namespace = namespace,
            .name = last_of(GET_LIST(rule, PolicyRule.resourceNames)),
            .path = last_of(GET_LIST(rule, PolicyRule.nonResourceURLs))};

        if (question.path.size == 0 || namespace.size == 0) {
            ask(review, &question);
        }
    }
    for (size_t i = 0;
         !review->comparison->asks_only_granted && i < sizeof sensitive / sizeof sensitive[0];
         i++) {
        ask(review, &(struct question){.verb = bytes_of_string(sensitive[i][0]),
                        .resource = bytes_of_string(sensitive[i][1]),
                        .namespace = bytes_of_string("kube-system")});
    }
}

static void ask_for_binding(struct review *review, const struct object *object)
{
    const struct doc binding = read_object(review, object);
    bool is_local = TEXT_IS(&binding, RoleBinding.roleRef.kind, "Role");
    struct bytes namespace = lookup_key(object).namespace;
    struct doc role;

    review->basis[1] =
        view_get_named(review->comparison->expected, RBAC, is_local ? "roles" : "clusterroles",
            is_local ? namespace : VIEW_NO_NAMESPACE, GET_TEXT(&binding, RoleBinding.roleRef.name));
    role = read_object(review, review->basis[1]);
    FOR_EACH (subject, GET_LIST(&binding, RoleBinding.subjects)) {
        struct bytes name = GET_TEXT(subject, RbacSubject.name);
        struct bytes home = GET_TEXT(subject, RbacSubject.namespace);

        review->user = name;
        review->group = bytes_of_string("system:authenticated");
        if (TEXT_IS(subject, RbacSubject.kind, "Group")) {
            review->user = bytes_of_string("");
            review->group = name;
        } else if (TEXT_IS(subject, RbacSubject.kind, "ServiceAccount")) {
            home = home.size > 0 ? home : namespace;
            review->user = text_format(review->tree.arena, "system:serviceaccount:%.*s:%.*s",
                TEXT_OF(home), TEXT_OF(name));
        }
        ask_for_role(review, &role, namespace);
    }
}

/* -- Nodes ------------------------------------------------------------------------------------- */

static void ask_for_volume(struct review *review, const char *resource, struct bytes name)
{
    struct bytes node = object_peek_text(review->basis[0], "spec", "nodeName");
    const struct question question = {.verb = bytes_of_string("get"),
        .resource = bytes_of_string(resource),
        .namespace = lookup_key(review->basis[0]).namespace,
        .name = name};

    if (name.size == 0) {
        return;
    }
    review->group = bytes_of_string("system:nodes");
    review->user = text_format(review->tree.arena, "system:node:%.*s", TEXT_OF(node));
    ask(review, &question);
    if (!review->comparison->asks_only_granted) {
        review->user = bytes_of_string("system:node:another.invalid");
        ask(review, &question);
    }
}

static void ask_for_pod(struct review *review, const struct object *object)
{
    struct doc pod;

    if (!text_is(object_peek_text(object, "status", "phase"), "Running") ||
        !object_peek_has(object, "spec", "nodeName")) {
        return;
    }
    pod = read_object(review, object);
    FOR_EACH (volume, GET_LIST(&pod, Pod.spec.volumes)) {
        ask_for_volume(review, "secrets", GET_TEXT(volume, Volume.secret.secretName));
        ask_for_volume(review, "configmaps", GET_TEXT(volume, Volume.configMap.name));
        ask_for_volume(review, "persistentvolumeclaims",
            GET_TEXT(volume, Volume.persistentVolumeClaim.claimName));
    }
}

static void ask_all(struct review *review)
{
    static const enum builtin kinds[] = {KIND_CLUSTER_ROLE_BINDING, KIND_ROLE_BINDING, KIND_POD};

    review->count = 0;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const struct object *object;
        struct view_list list;

        CHECK(view_list_kind(&list, review->comparison->expected, builtin_kind(kinds[i]),
                  VIEW_ALL_NAMESPACES) == ERR_OK);
        while (review->tree.err == ERR_OK && (object = view_list_next(&list)) != NULL) {
            arena_reset(review->tree.arena);
            review->basis[0] = object;
            review->basis[1] = NULL;
            (kinds[i] == KIND_POD ? ask_for_pod : ask_for_binding)(review, object);
        }
    }
}

enum err comparison_access(struct comparison *comparison)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct review review = {.comparison = comparison, .tree = {.arena = &arena}};

    CHECK(comparison->decisions_max > 0);
    ask_all(&review);
    comparison->decisions_total = review.count;
    review.stride = (review.count + comparison->decisions_max - 1) / comparison->decisions_max;
    ask_all(&review);
    return review.tree.err;
}
