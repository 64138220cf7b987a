/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_impl.h"

#include "api/kube_proto.h"
#include "api/metrics/exchange_metrics.h"
#include "api/webhook/exchange_webhook_conversion.h"
#include "base/text.h"
#include "state/object_doc.h"

void exchange_answer_object(struct exchange *exchange, unsigned code, const struct doc *doc)
{
    struct doc answer = *doc;
    enum err err = ERR_OK;

    if (exchange->media.form == MEDIA_TABLE) {
        err = exchange_table(exchange, &exchange->arena, doc, true, &answer);
    } else if (exchange->media.form == MEDIA_METADATA) {
        err = object_doc_metadata(doc, &exchange->arena, &answer);
    }
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    exchange_answer(exchange, code, &answer);
}

/* Copy the bytes that are kept with the object. */
static void answer_kept(struct exchange *exchange, struct object *object)
{
    struct buffer *body = &exchange->reply.body;
    enum err err;

    buffer_clear(body);
    err = exchange_append_kept(exchange, NULL, object, body);
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    exchange_answer_body(
        exchange, 200, exchange->media.is_protobuf ? KUBE_PROTO_TYPE : "application/json");
}

/* The document, and in it what is secret. */
static enum err read_doc(struct exchange *exchange, struct object *object, struct doc *out_doc)
{
    struct arena *arena = &exchange->arena;
    enum err err;

    if (exchange_has_metrics(exchange)) {
        return exchange_metrics_doc(exchange, object, arena, out_doc);
    }
    err = object_doc_of(object, exchange->route.kind, OBJECT_DOC_TYPED, arena, out_doc);
    return err == ERR_OK ? exchange_unseal(exchange, object, arena, out_doc) : err;
}

static void answer_view(struct exchange *exchange)
{
    struct object *object = exchange_find_object(exchange);
    uint64_t revision = 0;
    struct doc doc;
    enum err err = ERR_NOT_FOUND;

    if (text_read_uint(url_parameter(&exchange->url, "resourceVersion"), &revision) &&
        revision > view_stat(exchange->view)->revision) {
        exchange_fail_too_large(exchange, revision);
        return;
    }
    if (object != NULL && (object = exchange_convert_read(exchange, object, answer_view)) == NULL) {
        return;
    }
    if (object != NULL && !exchange_has_metrics(exchange) && exchange_takes_kept(exchange)) {
        answer_kept(exchange, object);
        return;
    }
    if (object != NULL) {
        err = read_doc(exchange, object, &doc);
    }
    if (err == ERR_NOT_FOUND) {
        exchange_fail(exchange,
            failure_not_found(&exchange->arena, exchange->route.kind, exchange->route.name));
    } else if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
    } else {
        exchange_answer_object(exchange, 200, &doc);
    }
}

void exchange_get(struct exchange *exchange)
{
    struct bytes version = url_parameter(&exchange->url, "resourceVersion");
    unsigned codes = exchange_has_metrics(exchange) ? MEDIA_CAN_YAML : MEDIA_CAN_CODES;

    if (!exchange_choose_media(exchange, MEDIA_CAN_TABLE | MEDIA_CAN_METADATA | codes)) {
        return;
    }
    exchange_read(exchange, text_is(version, "0"), answer_view);
}
