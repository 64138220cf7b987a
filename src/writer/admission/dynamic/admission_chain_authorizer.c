/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the checks of the CEL variable `authorizer`. */
#include "base/auto.h"
#include "base/text.h"
#include "cel/cel_value.h"
#include "writer/admission/dynamic/admission_chain.h"
#include "writer/rbac/rbac_selection.h"
#include "writer/view_rbac.h"

enum { ANSWERS_MAX = 64 /* Cached results to search. */ };

struct admission_answer {
    struct bytes question;
    bool is_allowed;
    struct admission_answer *next;
};

static struct bytes question_of(struct arena *arena, const struct cel_access *access)
{
    return text_format(arena, "%.*s\n%.*s\n%.*s\n%.*s\n%.*s\n%.*s\n%.*s\n%.*s\n%.*s",
        TEXT_OF(access->account_namespace), TEXT_OF(access->account), TEXT_OF(access->path),
        TEXT_OF(access->group), TEXT_OF(access->resource), TEXT_OF(access->subresource),
        TEXT_OF(access->namespace), TEXT_OF(access->name), TEXT_OF(access->verb));
}

/* Results are cached, because compiling RBAC rules is slow and a command tends to repeat its
 * checks. */
static bool authorize_from_view(struct writing *writing, struct bytes question,
    const struct rbac_user *user, const struct rbac_action *action)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = RBAC_SELECTION_MEMORY_MAX};
    AUTO(rbac_destroy) struct rbac *rbac = NULL;
    struct admission_answer *answer = writing->answers;
    enum err err;

    for (unsigned i = 0; answer != NULL && i < ANSWERS_MAX; answer = answer->next, i++) {
        if (bytes_are_equal(answer->question, question)) {
            return answer->is_allowed;
        }
    }
    rbac = rbac_create();
    answer = arena_alloc(writing->source.arena, sizeof *answer);
    err = rbac == NULL || answer == NULL || question.size == 0
              ? ERR_NO_MEMORY
              : view_rbac_compile(writing->source.view, &arena, rbac);
    if (err != ERR_OK) {
        writing->tree.err = err;
        return false;
    }
    *answer = (struct admission_answer){.question = question,
        .is_allowed = rbac_allows(rbac, user, action),
        .next = writing->answers};
    writing->answers = answer;
    return answer->is_allowed;
}

bool admission_chain_authorize(struct writing *writing, const struct cel_access *access)
{
    const struct admission_caller *caller = &writing->source.caller;
    struct arena *arena = writing->source.arena;
    struct bytes groups[2] = {bytes_of_string("system:serviceaccounts")};
    struct rbac_user user = {caller->user, caller->groups, caller->groups_count};
    const struct rbac_action action = {.verb = access->verb,
        .group = access->group,
        .resource = access->resource,
        .subresource = access->subresource,
        .namespace = access->namespace,
        .name = access->name,
        .path = access->path};

    if (access->account.size > 0) {
        groups[1] =
            text_format(arena, "system:serviceaccounts:%.*s", TEXT_OF(access->account_namespace));
        user = (struct rbac_user){.name = text_format(arena, "system:serviceaccount:%.*s:%.*s",
                                      TEXT_OF(access->account_namespace), TEXT_OF(access->account)),
            .groups = groups,
            .groups_count = 2};
    }
    return caller->is_allowed != NULL
               ? caller->is_allowed(writing->source.data, &user, &action)
               : authorize_from_view(writing, question_of(arena, access), &user, &action);
}
