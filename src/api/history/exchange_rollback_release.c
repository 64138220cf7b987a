/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the `release` of a rollback request into its objects and revisions. */
#include "api/history/exchange_rollback_impl.h"

#include "api/errors/exchange_errors.h"
#include "schema/history/history_field.h"

static struct rollback_release *release_of(struct exchange *exchange)
{
    return &exchange->past.back.rollback->scan.history.release;
}

bool exchange_rollback_read_release(struct exchange *exchange, const struct doc *request)
{
    static const field_id others[] = {FIELD(RollbackRequest.to), FIELD(RollbackRequest.until),
        FIELD(RollbackRequest.session), FIELD(RollbackRequest.onlyGone)};
    struct rollback_release *release = release_of(exchange);

    /* The `next` of a response repeats the revisions. */
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        if (field_get(request, others[i]) != NULL &&
            (i > 1 || !HAS(request, RollbackRequest.progress))) {
            return exchange_bad_request(
                exchange, "%s: cannot be combined with release", field_key(others[i]));
        }
    }
    release->name = GET_TEXT(request, RollbackRequest.release);
    release->namespace = GET_TEXT(request, RollbackRequest.namespace);
    release->types = view_ref(exchange->shared->window.view);
    return rollback_release_is_valid(release) ||
           exchange_bad_request(
               exchange, "release: expected one such as helm/shop@3 or argocd/shop@COMMIT");
}

static void on_release_read(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct rollback_release *release = release_of(exchange);
    struct tree tree = {.arena = &exchange->arena};

    if ((!HAS(&rollback->request, RollbackRequest.objects) && release->objects.count > 0 &&
            !exchange_rollback_read_objects(exchange, &release->objects)) ||
        !exchange_rollback_authorize_release(exchange)) {
        return;
    }
    if (release->is_truncated || release->has_erased || release->objects.count == 0) {
        struct error why = {.text = "the release changed no object"};

        if (release->is_truncated) {
            (void)coverage_start_fail(&release->start, "the start of the release is ", &why);
        } else if (release->has_erased) {
            (void)error_set(&why, ERR_GONE,
                "a purge has erased data of an object that may belong to the release. To revert "
                "the changes that reckon show lists, name their objects and give --to and --until");
        }
        (void)exchange_reject(exchange, 409, "Conflict", "nothing was changed: %s", why.text);
        return;
    }
    rollback->to = (struct when){.revision = release->to};
    rollback->until = (struct when){.revision = release->until};
    rollback->has_until = true;
    SET_FIELD(&tree, &rollback->request, RollbackRequest.release, doc_string(release->id));
    if (exchange_check(exchange, tree.err)) {
        exchange_rollback_start(exchange);
    }
}

void exchange_rollback_start_release(struct exchange *exchange)
{
    exchange_rollback_find_release(exchange, on_release_read);
}
