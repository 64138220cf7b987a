/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rollback of Secrets of type kubernetes.io/service-account-token. A recreated ServiceAccount has a
 * new uid, so its old tokens stay invalid, and the token controller deletes a Secret that names the
 * old uid.
 */
#include "history/rollback/rollback_impl.h"

#include "base/text.h"
#include "base/uuid.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/field/field.h"
#include "writer/secret.h"

#define ACCOUNT_NAME "metadata annotations " SECRET_ACCOUNT_NAME
#define ACCOUNT_UID "metadata annotations " SECRET_ACCOUNT_UID

static bool is_issued_for(const struct doc *annotations, const struct object *account)
{
    uint8_t uid[UUID_SIZE];

    return account != NULL && uuid_read(tree_text(annotations, SECRET_ACCOUNT_UID), uid) &&
           memcmp(uid, object_uid(account), sizeof uid) == 0;
}

static bool is_recreated(const struct rollback_planner *planner, const struct object_key *account)
{
    const struct object *then = view_get(planner->source->then, account);

    return then != NULL && !rollback_is_terminating(then) &&
           rollback_scope_covers(planner->scope, account);
}

bool rollback_token_review(struct rollback_planner *planner, const struct rollback_subject *subject,
    struct doc *secret, struct rollback_step *step)
{
    static const char *const issued[] = {ACCOUNT_NAME, ACCOUNT_UID, "data"};
    struct tree *tree = planner->tree;
    const struct doc *annotations = GET(secret, Object.metadata.annotations);
    const struct object_key key = {.resource = bytes_of_string("serviceaccounts"),
        .namespace = subject->key.namespace,
        .name = tree_text(annotations, SECRET_ACCOUNT_NAME)};
    const struct object *account = view_get(planner->source->now, &key);
    bool is_from_fork = planner->source->is_fork && subject->now == NULL;

    if (!text_is(GET_TEXT(secret, Secret.type), SECRET_OF_ACCOUNT)) {
        return true;
    }
    if (subject->now != NULL) { /* A rotation may have retired the CA that it had. */
        doc_path_set(tree, secret, "data ca.crt", doc_path_get(&subject->is, "data ca.crt"));
    }
    if (is_issued_for(annotations, account) && !is_from_fork) {
        if (!doc_is_equal(tree_at(secret, "data.token"), tree_at(&subject->is, "data.token"))) {
            step->why = bytes_of_string("its old token becomes valid again");
        }
        return true;
    }
    if (subject->now != NULL) {
        for (size_t i = 0; i < sizeof issued / sizeof issued[0]; i++) {
            doc_path_set(tree, secret, issued[i], doc_path_get(&subject->is, issued[i]));
        }
        return true;
    }
    if (account == NULL && !is_recreated(planner, &key)) {
        step->why = text_format(tree->arena,
            "ServiceAccount %.*s does not exist: undelete it first", TEXT_OF(key.name));
        return false;
    }
    doc_path_set(tree, secret, ACCOUNT_UID, NULL);
    doc_path_set(tree, secret, "data token", NULL);
    step->needs_token = true;
    step->why = bytes_of_string("gets a new token; the old one stays invalid");
    return true;
}
