/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_write_impl.h"

#include "api/answer.h"
#include "api/webhook/exchange_webhook_conversion.h"
#include "base/text.h"
#include "state/object_doc.h"

static void on_written(struct exchange *exchange)
{
    const struct core_write *write = &exchange->write;
    bool is_lost =
        write->is_committed && (write->result == ERR_CONFLICT || write->result == ERR_NOT_FOUND ||
                                   write->result == ERR_STALE);

    if (write->result == ERR_OK) {
        if (exchange_set_revision(exchange)) {
            exchange->on_changed(exchange);
        }
    } else if (is_lost && exchange_try_again(exchange)) {
        return;
    } else if (is_lost) {
        exchange_fail(exchange,
            failure_modified(&exchange->arena, exchange->route.kind, exchange->route.name));
    } else {
        exchange_fail_err(exchange, write->result);
    }
}

/* What is wanted stands in exchange->doc, with who manages what. */
static void propose(struct exchange *exchange, const struct object *object, const struct doc *old)
{
    struct writing_change change = {
        .kind = exchange->route.kind, .before = object, .old = old, .is_whole = true};
    struct writing writing;
    enum err err;

    if (!exchange_begin_writing(exchange, &writing)) {
        return;
    }
    writing.field_manager = (struct field_manager){0};
    err = writing_change(&writing, &change, &exchange->doc);
    if (err != ERR_OK) {
        exchange_fail_writing(exchange, &writing, err, exchange->route.name);
        return;
    }
    if (!exchange_set_typed(exchange)) {
        return;
    }
    if (exchange->is_dry_run || writing.count == 0) {
        exchange->on_changed(exchange);
    } else {
        exchange_write_all(exchange, &writing, on_written);
    }
}

static void on_object_read(struct exchange *exchange)
{
    struct object *object = exchange_find_object(exchange), *converted;
    struct tree tree;
    struct doc old;
    enum err err;

    if (object == NULL) {
        exchange_fail(exchange,
            failure_not_found(&exchange->arena, exchange->route.kind, exchange->route.name));
        return;
    }
    converted = exchange_convert_old(exchange, object);
    if (converted == NULL) {
        return;
    }
    err = exchange_doc_of(exchange, converted, OBJECT_DOC_TYPED, &exchange->arena, &old);
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    tree_init(&tree, &exchange->arena);
    exchange->doc = answer_copy(&tree, &old);
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
    } else if (exchange->on_change(exchange)) {
        propose(exchange, object, &old);
    }
}

void exchange_change_object(
    struct exchange *exchange, exchange_change_fn on_change, exchange_step_fn on_changed)
{
    exchange->on_change = on_change;
    exchange->on_changed = on_changed;
    exchange_try(exchange, on_object_read);
}

/* -- What changes have in common --------------------------------------------------------------- */

void exchange_answer_success(struct exchange *exchange, unsigned code)
{
    struct tree tree;
    struct doc status = doc_object();

    tree_init(&tree, &exchange->arena);
    tree_set(&tree, &status, "kind", doc_text("Status"));
    tree_set(&tree, &status, "apiVersion", doc_text("v1"));
    tree_set(&tree, &status, "metadata", doc_object());
    tree_set(&tree, &status, "status", doc_text("Success"));
    tree_set(&tree, &status, "code", doc_uint(code));
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
        return;
    }
    exchange_answer(exchange, code, &status);
}
