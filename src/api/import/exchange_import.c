/* SPDX-License-Identifier: Apache-2.0 */
#include "api/import/exchange_import.h"

#include "api/answer.h"
#include "api/errors/exchange_errors.h"
#include "api/exchange_access.h"
#include "api/identity/exchange_account.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/config/config_shape.h"
#include "schema/history/history_field.h"
#include "writer/import/import_writing.h"

/* The decoded request is kept in exchange->options, and the response is built in exchange->doc. */

static void on_written(struct exchange *exchange)
{
    const struct core_write *write = &exchange->write;
    bool is_conflict =
        write->is_committed && (write->result == ERR_EXISTS || write->result == ERR_CONFLICT ||
                                   write->result == ERR_NOT_FOUND || write->result == ERR_STALE);

    if (write->result == ERR_OK) {
        exchange_answer(exchange, 200, &exchange->doc);
    } else if (!is_conflict || !exchange_try_again(exchange)) {
        exchange_fail_err(exchange, write->result);
    }
}

/* If exchange->doc is a token Secret, issue a new token, because the other cluster's is not valid
 * here. */
static bool renew_token(struct exchange *exchange, struct writing *writing)
{
    struct tree *tree = &writing->tree;
    const struct doc *given = GET(&exchange->doc, Object.metadata.annotations);
    struct bytes namespace = GET_TEXT(&exchange->doc, Object.metadata.namespace), uid;
    const struct object_key account = {.resource = bytes_of_string("serviceaccounts"),
        .namespace = namespace,
        .name = tree_text(given, SECRET_ACCOUNT_NAME)};
    struct doc annotations;
    bool is_renewed;

    if (!text_is(GET_TEXT(&exchange->doc, Secret.kind), "Secret") ||
        !text_is(GET_TEXT(&exchange->doc, Secret.type), SECRET_OF_ACCOUNT) ||
        object_key_validate(&account) != ERR_OK) {
        return true;
    }
    uid = exchange_account_uid(exchange, writing, namespace, account.name);
    uid = uid.size > 0 ? uid : tree_text(given, SECRET_ACCOUNT_UID);
    annotations = tree_shallow(tree, given);
    tree_set_some(tree, &annotations, SECRET_ACCOUNT_UID, uid);
    exchange->doc = tree_shallow(tree, &exchange->doc);
    answer_set_deep(tree, &exchange->doc, "metadata", "annotations", annotations);
    SET_FIELD(tree, &exchange->doc, Secret.data, doc_object());
    exchange->route.namespace = namespace;
    is_renewed = exchange_fill_secret_of(exchange, writing, uid);
    exchange->route.namespace = bytes_of(NULL, 0);
    return is_renewed;
}

static bool add_objects(struct exchange *exchange, struct writing *writing)
{
    AUTO(import_writing_deinit) struct import_writing import = {0};
    const struct doc *objects = GET(&exchange->options, ImportRequest.items);
    const struct doc *assumed = GET(&exchange->options, ImportRequest.assumed), none = doc_array();
    struct doc results = doc_array(), result;
    const struct doc *assumed_or_none = assumed != NULL ? assumed : &none;
    enum err err = import_writing_init(
        &import, writing, objects, exchange->is_dry_run ? assumed_or_none : NULL);

    import.namespaces = GET(&exchange->options, ImportRequest.namespaces);
    for (uint32_t i = 0; err == ERR_OK && i < objects->count; i++) {
        exchange->doc = objects->elements[i];
        if (!renew_token(exchange, writing)) {
            return false;
        }
        err = import_writing_add(&import, &exchange->doc, &result);
        tree_append(&writing->tree, &results, result);
    }
    exchange->doc = doc_object();
    SET_FIELD(&writing->tree, &exchange->doc, ImportResult.items, results);
    return exchange_check(exchange, err) && exchange_check(exchange, writing->tree.err);
}

static void on_state_read(struct exchange *exchange)
{
    AUTO(view_release) struct view *extended = NULL;
    struct writing writing;
    bool is_begun;

    exchange->route.kind = builtin_kind(KIND_SECRET); /* Selects the encryption key. */
    is_begun = exchange_begin_writing(exchange, &writing);
    exchange->route.kind = NULL;
    if (!is_begun) {
        return;
    }
    if (exchange->is_dry_run) {
        if (import_writing_extend(exchange->view, GET(&exchange->options, ImportRequest.context),
                &exchange->arena, &extended) != ERR_OK) {
            exchange_refuse(exchange, 400, "BadRequest", "context: expected CRDs and ServiceCIDRs");
            return;
        }
        writing.source.view = extended;
    }
    if (!add_objects(exchange, &writing)) {
        return;
    }
    if (exchange->is_dry_run || writing.count == 0) {
        exchange_answer(exchange, 200, &exchange->doc);
    } else {
        exchange_write_all(exchange, &writing, on_written);
    }
}

void exchange_import(struct exchange *exchange)
{
    const struct config_key keys[] = {{KEY_OF(ImportRequest.items), DOC_ARRAY},
        {KEY_OF(ImportRequest.dryRun), DOC_BOOL}, {KEY_OF(ImportRequest.context), DOC_ARRAY},
        {KEY_OF(ImportRequest.assumed), DOC_ARRAY}, {KEY_OF(ImportRequest.namespaces), DOC_ARRAY},
        {0}};
    const struct bytes any = bytes_of_string("*");
    const struct rbac_action everything = {.verb = any, .group = any, .resource = any};
    struct error error = {.text = "items is required"};

    if (!exchange_may(exchange, &everything)) {
        exchange_forbid(exchange, &everything);
        return;
    }
    exchange_expect_many(exchange);
    if (!exchange_choose_media(exchange, MEDIA_CAN_CODES)) {
        return;
    }
    if (doc_json_decode(buffer_bytes(&exchange->body), &exchange->arena, &exchange->options,
            &error) != ERR_OK ||
        config_shape_check(&exchange->options, keys, EXCHANGE_IMPORT_OBJECTS_MAX, &error) !=
            ERR_OK ||
        !HAS(&exchange->options, ImportRequest.items)) {
        exchange_refuse(exchange, 400, "BadRequest", error.text);
        return;
    }
    exchange->is_dry_run = url_has_parameter(&exchange->url, "dryRun") ||
                           GET_BOOL(&exchange->options, ImportRequest.dryRun);
    if (text_is(exchange->actor.command, "kubectl create")) {
        exchange->actor.command = bytes_of_string("reckon import");
    }
    exchange_try(exchange, on_state_read);
}
