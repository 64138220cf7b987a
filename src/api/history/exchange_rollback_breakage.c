/* SPDX-License-Identifier: Apache-2.0 */
#include "api/history/exchange_rollback_breakage.h"

#include "api/errors/exchange_errors.h"
#include "api/history/exchange_rollback_impl.h"
#include "base/auto.h"
#include "base/text.h"
#include "schema/history/history_field.h"
#include "writer/admission/dynamic/admission_request.h"

/* An object that the plan recreates does not work now. Its faults count only if others suffer. */
static bool affects_present(const struct view *now, const struct breakage_finding *finding)
{
    struct object_key key;

    return object_map_get(view_map(now), finding->subject) != NULL ||
           strcmp(finding->check, "HostConflict") == 0 ||
           (object_key_decode(finding->subject, &key) == ERR_OK &&
               (text_is(key.group, ADMISSION_GROUP) || text_is(key.resource, "apiservices")));
}

/* A new pod does not work now either. If it must replace one, the result is partial. */
static bool is_about_new_pods(const struct breakage_finding *finding)
{
    return strcmp(finding->check, "PodRefused") == 0 ||
           strcmp(finding->check, "PodUnschedulable") == 0;
}

/* Whether the target state has the same fault. */
static bool was_broken(struct exchange *exchange, const struct breakage_finding *finding)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct breakage_request request = {.before = rollback->now,
        .after = exchange->past.back.then,
        .subject = finding->subject,
        .is_dry_run = true,
        .now_ms = rollback->writing.source.now_ms,
        .decrypter = seal_keys_decrypter(exchange->shared->seal_keys.base),
        .may_read = exchange_rollback_may_read,
        .may_read_keys = exchange_rollback_may_read_keys,
        .data = exchange};
    AUTO(breakage_destroy) struct breakage *former = breakage_create(&request);
    const struct breakage_finding *found;

    while (former != NULL && breakage_step(former)) {
    }
    found = breakage_findings(former);
    while (found != NULL && !breakage_is_same(found, finding)) {
        found = found->next;
    }
    return found != NULL;
}

/* Nobody is there to answer an automatic rollback, and it may have to end a lockout. So it may
 * bring back a fault that the cluster would also have without the apply. */
bool exchange_rollback_is_blocker(struct exchange *exchange, const struct breakage_finding *finding)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;

    return rollback->batch == NULL && !finding->is_uncertain && !finding->is_latent &&
           finding->accepted.size == 0 && affects_present(rollback->now, finding) &&
           !is_about_new_pods(finding) &&
           !(rollback->options.is_exact && was_broken(exchange, finding));
}

bool exchange_rollback_is_blocked(struct exchange *exchange)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct breakage_finding *finding = breakage_findings(rollback->breakage);

    while (finding != NULL && !exchange_rollback_is_blocker(exchange, finding)) {
        finding = finding->next;
    }
    return finding != NULL && !GET_BOOL(&rollback->request, RollbackRequest.allowBreakage);
}

bool exchange_rollback_add_blockers_to_id(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    enum err err = ERR_OK;

    for (const struct breakage_finding *finding = breakage_findings(rollback->breakage);
         err == ERR_OK && finding != NULL && !rollback->options.is_exact; finding = finding->next) {
        if (exchange_rollback_is_blocker(exchange, finding)) {
            err = rollback_plan_id_add(
                &rollback->found_id, finding->subject, finding->id, &exchange->arena);
        }
    }
    return exchange_check(exchange, err);
}
