/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/dynamic/admission_chain.h"

#include "base/check.h"
#include "base/meter.h"
#include "base/try.h"
#include "state/level.h"
#include "writer/admission/dynamic/admission_memo.h"
#include "writer/admission/policy/admission_policy.h"
#include "writer/webhook/webhook.h"

/* Whether the resource bypasses policies and webhooks. These groups do, so that a broken rule can
 * always be repaired or suspended. */
static bool is_exempt(const struct schema_kind *resource)
{
    return strcmp(resource->group, ADMISSION_GROUP) == 0 ||
           strcmp(resource->group, LEVEL_GROUP) == 0;
}

void admission_chain_init(
    struct admission_chain *chain, struct writing *writing, const struct admission_request *request)
{
    const struct admission_caller *caller = &writing->source.caller;

    *chain = (struct admission_chain){.writing = writing, .request = *request};
    admission_memo_begin_write(writing->source.memo);
    if (caller->user.size > 0 && !is_exempt(request->resource)) {
        writing->is_admitted = true;
        chain->is_active = !caller->is_admitted && admission_chain_has_rules(writing->source.view);
    }
}

/* An interrupted evaluation has no valid result, so it is canceled regardless of failurePolicy. */
static enum err conclude(struct admission_chain *chain, enum err err)
{
    err = meter_is_stopped(chain->writing->source.meter) ? ERR_CANCELED : err;
    chain->writing->is_denied = err == ERR_FORBIDDEN;
    if (chain->writing->source.report != NULL) {
        chain->writing->source.report->is_denied = err == ERR_FORBIDDEN;
    }
    TRY(chain->writing->tree.err);
    return err;
}

static enum err mutate_round(struct admission_chain *chain)
{
    enum err err = admission_policy_mutate(chain);

    if (err == ERR_OK) {
        err = webhook_mutate(chain);
    }
    return conclude(chain, err);
}

/* Run built-in mutation again, so that it covers anything that the first round of policies and
 * webhooks added, such as a sidecar. */
static enum err fill_again(
    struct admission_chain *chain, admission_chain_fill_fn on_fill, void *data)
{
    struct doc before;
    enum err err = doc_copy(chain->request.object, chain->writing->source.arena, &before);

    if (err == ERR_OK) {
        err = on_fill(data);
    }
    if (err == ERR_OK && !doc_is_equal(&before, chain->request.object)) {
        chain->changes++;
    }
    chain->subject.resource = NULL;
    return err;
}

enum err admission_chain_mutate(
    struct admission_chain *chain, admission_chain_fill_fn on_fill, void *data)
{
    if (chain->is_active) {
        TRY(mutate_round(chain));
    }
    if (chain->changes == 0) {
        return ERR_OK;
    }
    CHECK(chain->round == 0); /* Rules are reinvoked at most once. */
    CHECK(chain->request.object != NULL);
    chain->round = 1;
    if (on_fill != NULL) {
        TRY(fill_again(chain, on_fill, data));
    }
    return mutate_round(chain);
}

enum err admission_chain_validate(struct admission_chain *chain)
{
    enum err err = ERR_OK;

    if (!chain->is_active) {
        return ERR_OK;
    }
    chain->subject.resource = NULL; /* The object may have changed since it was cached. */
    for (struct admission_mutation *mutation = chain->first_mutation; mutation != NULL;
         mutation = mutation->next) {
        mutation->name = chain->request.name;
    }
    err = admission_policy_validate(chain);
    if (err == ERR_OK) {
        err = webhook_validate(chain);
    }
    return conclude(chain, err);
}
