/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rule that all kinds of rollback share: if a part cannot be done, nothing is changed unless
 * the request accepts a partial result. Clients only show what this file decides.
 */
#include "api/history/exchange_rollback_impl.h"

#include "api/history/past_access.h"
#include "base/text_match.h"
#include "history/rollback/check/rollback_check.h"
#include "schema/builtin.h"
#include "schema/history/history_field.h"

/* An apply and a fork's plan have no target in the past. The other plans that this leaves out are
 * refused, or are one entry of several. */
static bool reaches_its_end(const struct exchange_rollback *rollback)
{
    return rollback->batch == NULL && rollback->changes.type == DOC_NULL &&
           rollback->plan.refused == 0 &&
           (rollback->stage == STAGE_PREDICTED ||
               (rollback->part.has_step == NULL &&
                   !rollback_has_verb(&rollback->plan, ROLLBACK_REPLACE)));
}

static bool may_read_since(void *data, struct bytes key, uint64_t revision)
{
    return exchange_rollback_may_read(data, key) && past_access_reaches(data, revision);
}

bool exchange_rollback_check_result(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct rollback_source source = exchange_rollback_source(exchange);
    const struct route route = exchange->route;
    const struct view *end = rollback->now;
    enum err err;

    if (!reaches_its_end(rollback)) {
        return true;
    }
    if (rollback->stage == STAGE_PREDICTED) {
        end = rollback_sequence_view(&rollback->prediction.sequence);
    } else if (rollback->simulation != NULL) {
        end = rollback_simulation_outcome(rollback->simulation)->settled;
    }
    source.now = rollback->now;
    err = rollback_check(
        &rollback->plan, &source, rollback->scopes, &rollback->options, end, may_read_since);
    exchange->route = route;
    if (err != ERR_OK) {
        exchange_rollback_fail(exchange, err);
    }
    return err == ERR_OK;
}

/* Whether the request is for certain changes, and not for the state of a namespace or cluster. An
 * automatic rollback keeps by rule only what would take data with it. */
static bool asks_for_all(const struct exchange_rollback *rollback)
{
    const struct rollback_scope *scope = rollback->scopes;
    const bool is_area =
        scope->kind == NULL || (scope->kind->builtin == KIND_NAMESPACE && !scope->omits_contents);

    return rollback->has_until && !rollback->options.is_exact &&
           (!is_area || HAS(&rollback->request, RollbackRequest.revision) ||
               text_contains(GET_TEXT(&rollback->request, RollbackRequest.command), "revert"));
}

bool exchange_rollback_is_unmet(
    const struct exchange_rollback *rollback, const struct rollback_consequence *line)
{
    return rollback->batch == NULL &&
           rollback_is_unmet(&rollback->plan, line, asks_for_all(rollback));
}

bool exchange_rollback_is_partial(const struct exchange_rollback *rollback)
{
    for (uint32_t i = 0; i < rollback->plan.consequences_count; i++) {
        if (exchange_rollback_is_unmet(rollback, &rollback->plan.consequences[i])) {
            return true;
        }
    }
    return false;
}

const char *exchange_rollback_refuses_partial(const struct exchange_rollback *rollback)
{
    /* All entries of a sequence were judged together, before the first. */
    if (rollback->stage == STAGE_COMMITTING) {
        return NULL;
    }
    if (rollback->options.only_gone && rollback->plan.count == 0) {
        return "there is nothing to undelete at that point; reckon history lists the deletions";
    }
    if (!exchange_rollback_is_partial(rollback)) {
        return NULL;
    }
    if (rollback->plan.count == 0) {
        return "no part of it can be done";
    }
    if (rollback->options.is_exact && !rollback->accepts_partial) {
        return "a part cannot be undone; for the rest, use reckon revert --partial";
    }
    return rollback->accepts_partial ? NULL
                                     : "the result would be partial; to accept that, add --partial";
}
