/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_impl.h"

#include "api/answer.h"
#include "api/history/past_access.h"
#include "api/kube_proto.h"
#include "api/list/exchange_candidates.h"
#include "api/list/exchange_neighbour.h"
#include "api/metrics/exchange_metrics.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "state/object_doc.h"

void exchange_fail_too_large(struct exchange *exchange, uint64_t revision)
{
    static const struct failure_cause cause = {
        .reason = {(const uint8_t *)"ResourceVersionTooLarge", 23},
        .message = {(const uint8_t *)"Too large resource version", 26}};
    struct failure failure = failure_make(&exchange->arena, 504, "Timeout",
        "Timeout: Too large resource version: %llu, current: %llu", (unsigned long long)revision,
        (unsigned long long)view_stat(exchange->view)->revision);

    failure.has_details = true;
    failure.causes = &cause;
    failure.causes_count = 1;
    failure.retry_after_s = 1;
    exchange_fail(exchange, failure);
}

/* -- The query --------------------------------------------------------------------------------- */

/* 422 of the options of a list; the causes are of one field. */
static void fail_options(
    struct exchange *exchange, const struct failure_cause *causes, unsigned causes_count)
{
    struct bytes text = bytes_of_string("");
    struct failure failure;

    for (unsigned i = 0; i < causes_count; i++) {
        text = text_format(&exchange->arena, "%.*s%s%.*s: %.*s", TEXT_OF(text), i > 0 ? ", " : "",
            TEXT_OF(causes[i].field), TEXT_OF(causes[i].message));
    }
    failure = failure_make(&exchange->arena, 422, "Invalid",
        causes_count > 1 ? "ListOptions.meta.k8s.io \"\" is invalid: [%.*s]"
                         : "ListOptions.meta.k8s.io \"\" is invalid: %.*s",
        TEXT_OF(text));
    failure.has_details = true;
    failure.group = bytes_of_string("meta.k8s.io");
    failure.kind = bytes_of_string("ListOptions");
    failure.causes = causes;
    failure.causes_count = causes_count;
    exchange_fail(exchange, failure);
}

static struct failure_cause cause_of(const char *field, const char *reason, struct bytes message)
{
    return (struct failure_cause){
        .reason = bytes_of_string(reason), .message = message, .field = bytes_of_string(field)};
}

static void fail_option_text(
    struct exchange *exchange, const char *field, const char *reason, struct bytes message)
{
    struct failure_cause cause = cause_of(field, reason, message);

    fail_options(exchange, &cause, 1);
}

static void fail_option(
    struct exchange *exchange, const char *field, const char *reason, const char *message)
{
    fail_option_text(exchange, field, reason, bytes_of_string(message));
}

/* A watch that begins with the state must say from when on. */
static void fail_initial(struct exchange *exchange, struct bytes match)
{
    struct failure_cause causes[2] = {
        cause_of("resourceVersionMatch", "FieldValueForbidden",
            bytes_of_string("Forbidden: sendInitialEvents requires setting resourceVersionMatch to "
                            "NotOlderThan")),
        cause_of("resourceVersionMatch", "FieldValueNotSupported",
            text_format(&exchange->arena,
                "Unsupported value: \"%.*s\": supported values: \"NotOlderThan\"",
                TEXT_OF(match)))};

    fail_options(exchange, causes, match.size > 0 ? 2 : 1);
}

/* The key that all listed objects begin with. */
static struct object_key listed_key(const struct exchange *exchange)
{
    return (struct object_key){.group = bytes_of_string(exchange->route.kind->stored_group),
        .resource = bytes_of_string(exchange->route.kind->plural),
        .namespace = exchange->route.namespace};
}

static bool read_continue(struct exchange *exchange, struct bytes text)
{
    struct object_key listed = listed_key(exchange);
    struct error error = {0};
    enum err err =
        continue_token_decode(text, &listed, &exchange->arena, &exchange->list.token, &error);

    if (err == ERR_NO_MEMORY) {
        exchange_fail_err(exchange, err);
    } else if (err != ERR_OK) {
        exchange_fail(
            exchange, failure_bad(&exchange->arena, "invalid continue token: %s", error.text));
    }
    return err == ERR_OK;
}

bool exchange_selects_all(const struct exchange_selector *selector)
{
    return selector->labels.count == 0 && selector->fields.count == 0;
}

bool exchange_selects(const struct exchange_selector *selector, const struct doc *doc)
{
    const struct doc *metadata = doc_get(doc, bytes_of_string("metadata"));

    if (selector->name.size > 0 && !bytes_are_equal(tree_text(metadata, "name"), selector->name)) {
        return false;
    }
    return (selector->labels.count == 0 || label_selector_matches(&selector->labels,
                                               doc_get(metadata, bytes_of_string("labels")))) &&
           (selector->fields.count == 0 || field_selector_matches(&selector->fields, doc));
}

static bool read_selectors(struct exchange *exchange)
{
    struct exchange_selector *selector = &exchange->list.selector;
    struct error error = {0};
    enum err err = label_selector_parse(url_parameter(&exchange->url, "labelSelector"),
        &exchange->arena, &selector->labels, &error);

    if (err == ERR_OK) {
        err = field_selector_parse(url_parameter(&exchange->url, "fieldSelector"),
            exchange->route.kind, &exchange->arena, &selector->fields, &error);
    }
    if (err == ERR_OK) {
        selector->name = field_selector_name(&selector->fields);
    }
    if (err == ERR_OK) {
        return true;
    }
    exchange_fail(exchange, failure_bad(&exchange->arena, "%s", error.text));
    return false;
}

static bool read_number(struct exchange *exchange, const char *name, uint64_t *out_value)
{
    struct bytes text = url_parameter(&exchange->url, name);

    *out_value = 0;
    if (text.size == 0 || text_read_uint(text, out_value)) {
        return true;
    }
    exchange_fail(
        exchange, failure_bad(&exchange->arena,
                      "strconv.ParseInt: parsing \"%.*s\": invalid syntax", TEXT_OF(text)));
    return false;
}

static bool read_revision(struct exchange *exchange)
{
    struct exchange_list *list = &exchange->list;
    struct bytes text = url_parameter(&exchange->url, "resourceVersion");
    struct bytes match = url_parameter(&exchange->url, "resourceVersionMatch");

    list->has_revision = text.size > 0;
    list->has_match = match.size > 0;
    list->is_exact = text_is(match, "Exact");
    if (text.size > 0 && !text_read_uint(text, &list->revision)) {
        exchange_fail(exchange,
            failure_make(&exchange->arena, exchange->route.verb == ROUTE_WATCH ? 500 : 400,
                exchange->route.verb == ROUTE_WATCH ? "" : "BadRequest",
                "%sresourceVersion: Invalid value: \"%.*s\": strconv.ParseUint: parsing "
                "\"%.*s\": invalid syntax",
                exchange->route.verb == ROUTE_WATCH ? "" : "invalid resource version: ",
                TEXT_OF(text), TEXT_OF(text)));
        return false;
    }
    if (list->has_match && !list->has_initial && exchange->route.verb == ROUTE_WATCH) {
        fail_option(exchange, "resourceVersionMatch", "FieldValueForbidden",
            "Forbidden: resourceVersionMatch is forbidden for watch unless sendInitialEvents is "
            "provided");
        return false;
    }
    if (list->has_match && !list->has_revision && exchange->route.verb != ROUTE_WATCH) {
        fail_option(exchange, "resourceVersionMatch", "FieldValueForbidden",
            "Forbidden: resourceVersionMatch is forbidden unless resourceVersion is provided");
        return false;
    }
    if (list->has_match && !list->is_exact && !text_is(match, "NotOlderThan")) {
        fail_option_text(exchange, "resourceVersionMatch", "FieldValueNotSupported",
            text_format(&exchange->arena,
                "Unsupported value: \"%.*s\": supported values: \"Exact\", \"NotOlderThan\", "
                "\"\"",
                TEXT_OF(match)));
        return false;
    }
    if (list->is_exact && list->revision == 0) {
        fail_option(exchange, "resourceVersionMatch", "FieldValueForbidden",
            "Forbidden: resourceVersionMatch \"exact\" is forbidden for resourceVersion \"0\"");
        return false;
    }
    return true;
}

static bool read_initial(struct exchange *exchange)
{
    struct exchange_list *list = &exchange->list;
    struct bytes match = url_parameter(&exchange->url, "resourceVersionMatch");

    list->has_initial = url_has_parameter(&exchange->url, "sendInitialEvents");
    (void)text_read_bool(url_parameter(&exchange->url, "sendInitialEvents"), &list->sends_initial);
    (void)text_read_bool(
        url_parameter(&exchange->url, "allowWatchBookmarks"), &list->allows_bookmarks);
    if (list->has_initial && exchange->route.verb != ROUTE_WATCH) {
        fail_option(exchange, "sendInitialEvents", "FieldValueForbidden",
            "Forbidden: sendInitialEvents is forbidden for list");
        return false;
    }
    if (list->has_initial && !text_is(match, "NotOlderThan")) {
        fail_initial(exchange, match);
        return false;
    }
    return true;
}

bool exchange_read_list_options(struct exchange *exchange)
{
    struct exchange_list *list = &exchange->list;
    struct bytes token = url_parameter(&exchange->url, "continue");

    *list = (struct exchange_list){0};
    if (!read_number(exchange, "limit", &list->limit) || !read_selectors(exchange) ||
        !read_initial(exchange) || !read_revision(exchange)) {
        return false;
    }
    if (token.size > 0 && !read_continue(exchange, token)) {
        return false;
    }
    if (token.size > 0 && list->has_revision) {
        exchange_fail(
            exchange, failure_bad(&exchange->arena,
                          "specifying resource version is not allowed when using continue"));
        return false;
    }
    /* Pages are all of one state: the one that was asked for, where a match does not say else. */
    list->is_exact = list->is_exact || (list->limit > 0 && list->revision > 0 && !list->has_match);
    if (list->has_revision && list->revision == 0) {
        list->limit = 0; /* Any state will do, and all of it, as Kubernetes answers. */
    }
    /* The form /watch/.../NAME is authorized for that name, whatever the selector says. */
    if (exchange->route.name.size > 0) {
        list->selector.name = exchange->route.name;
    }
    return true;
}

/* -- The answer -------------------------------------------------------------------------------- */

/* A page that others follow says how to go on. */
static enum err make_token(struct exchange *exchange, struct bytes *out_token)
{
    struct object_key listed = listed_key(exchange);
    struct continue_token next = {.revision = view_stat(exchange->view)->revision};

    *out_token = bytes_of(NULL, 0);
    if (!exchange->flow.has_more) {
        return ERR_OK;
    }
    next.after = object_key_encoded(exchange->flow.last);
    if (!exchange->past.is_asked) {
        feed_window_keep(&exchange->shared->window, exchange->view);
    }
    return continue_token_encode(&next, &listed, &exchange->arena, out_token);
}

static struct doc make_metadata(struct exchange *exchange, struct tree *tree)
{
    struct doc metadata = doc_object();
    struct bytes token;
    enum err err = make_token(exchange, &token);

    tree->err = tree->err == ERR_OK ? err : tree->err;
    tree_set(tree, &metadata, "resourceVersion",
        tree_format(tree, "%llu", (unsigned long long)view_stat(exchange->view)->revision));
    if (tree->err == ERR_OK && token.size > 0) {
        tree_set(tree, &metadata, "continue", doc_string(token));
        if (exchange_selects_all(&exchange->list.selector)) {
            tree_set(tree, &metadata, "remainingItemCount", doc_uint(exchange->flow.objects.left));
        }
    } else if (exchange->route.kind->custom != NULL && exchange->media.form == MEDIA_PLAIN) {
        tree_set(tree, &metadata, "continue", doc_text("")); /* As in Kubernetes. */
    }
    return metadata;
}

enum err exchange_write_list_head(struct exchange *exchange, struct buffer *out)
{
    const struct schema_kind *kind = exchange->route.kind;
    bool is_table = exchange->media.form == MEDIA_TABLE;
    const char *items = is_table ? ",\"rows\":[" : ",\"items\":[";
    struct doc head = doc_object();
    struct tree tree;
    enum err err;

    tree_init(&tree, &exchange->arena);
    tree_set(&tree, &head, "kind",
        is_table                                 ? doc_text("Table")
        : exchange->media.form == MEDIA_METADATA ? doc_text("PartialObjectMetadataList")
        : kind->custom != NULL                   ? doc_text(kind->custom->list_kind)
                                                 : tree_format(&tree, "%sList", kind->kind));
    tree_set(&tree, &head, "apiVersion",
        exchange->media.form == MEDIA_PLAIN || exchange->media.form >= MEDIA_NEIGHBOURS
            ? doc_string(object_doc_version(kind, &exchange->arena))
            : tree_format(&tree, "meta.k8s.io/%.*s", TEXT_OF(exchange->media.version)));
    tree_set(&tree, &head, "metadata", make_metadata(exchange, &tree));
    if (is_table) {
        tree_set(&tree, &head, "columnDefinitions", exchange_table_columns(exchange, &tree));
    }
    if (tree.err == ERR_OK && exchange->media.is_protobuf) {
        AUTO(protobuf_writer_deinit) struct protobuf_writer writer = {0};

        protobuf_writer_init(&writer, EXCHANGE_REPLY_MAX);
        err = kube_proto_put_list(&writer, &head, exchange->flow.items_size);
        return err == ERR_OK ? buffer_append(out, protobuf_writer_bytes(&writer).base, writer.size)
                             : err;
    }
    err = tree.err == ERR_OK ? doc_json_encode(&head, DOC_JSON_COMPACT, out) : tree.err;
    if (err == ERR_OK) {
        out->size--; /* The closing brace comes behind the items. */
        err = buffer_append(out, items, strlen(items));
    }
    return err;
}

static void answer_list(struct exchange *exchange)
{
    struct view_list list;

    if (exchange_candidates_list(exchange, exchange->list.token.after, &list) != ERR_OK) {
        exchange_fail(exchange, failure_bad(&exchange->arena, "invalid continue token"));
        return;
    }
    exchange_flow_begin(exchange, &list);
}

/* -- Which state ------------------------------------------------------------------------------- */

/* The state of that revision is gone. The list may go on with what there is now, by a token that
 * says so. */
static void fail_expired(struct exchange *exchange)
{
    const struct exchange_list *list = &exchange->list;
    struct failure failure;
    struct tree tree;
    struct doc status;
    struct doc metadata = doc_object();
    struct object_key listed = listed_key(exchange);
    struct continue_token next = {.revision = CONTINUE_TOKEN_NEWEST, .after = list->token.after};
    struct bytes token;

    failure = failure_make(&exchange->arena, 410, "Expired",
        "The provided continue parameter is too old to display a consistent list result. You can "
        "start a new list without the continue parameter, or use the continue token in this "
        "response to retrieve the remainder of the results. Continuing with the provided token "
        "results in an inconsistent list - objects that were created, modified, or deleted between "
        "the time the first chunk was returned and now may show up in the list.");
    tree_init(&tree, &exchange->arena);
    tree.err = continue_token_encode(&next, &listed, &exchange->arena, &token);
    if (tree.err == ERR_OK) {
        tree_set_some(&tree, &metadata, "continue", token);
        tree.err = failure_doc(&failure, &exchange->arena, &status);
    }
    if (tree.err == ERR_OK) {
        tree_set(&tree, &status, "metadata", metadata);
    }
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
        return;
    }
    exchange_answer(exchange, 410, &status);
}

/* The newest state is there; take an older one where that was asked for. */
static void on_newest_read(struct exchange *exchange)
{
    struct exchange_list *list = &exchange->list;
    bool is_continued = list->token.after.size > 0;
    uint64_t wanted = is_continued ? list->token.revision : list->revision;
    const struct feed_window *window = &exchange->shared->window;
    struct view *view;

    if (wanted > view_stat(exchange->view)->revision) {
        exchange_fail_too_large(exchange, wanted);
        return;
    }
    if (!exchange->past.is_asked &&
        ((is_continued && wanted != CONTINUE_TOKEN_NEWEST) || list->is_exact)) {
        bool is_allowed =
            past_access_allows(exchange, wanted, NULL) && past_access_reaches(exchange, wanted);
        if (!is_allowed && !is_continued) {
            exchange_fail(exchange, failure_make(&exchange->arena, 410, "Expired",
                                        "The resourceVersion for the provided list is too old."));
            return;
        }
        view = !is_allowed || (is_continued && wanted < window->pages_floor)
                   ? NULL
                   : feed_window_view(window, exchange->view, wanted);
        if (view == NULL && !is_continued) {
            exchange_read_past(exchange, answer_list); /* past.when says so. */
            return;
        }
        if (view == NULL) {
            fail_expired(exchange);
            return;
        }
        view_unref(exchange->view);
        exchange->view = view;
    }
    answer_list(exchange);
}

static void read_newest(struct exchange *exchange)
{
    const struct exchange_list *list = &exchange->list;
    uint64_t local = view_stat(exchange->shared->window.view)->revision;
    bool may_be_local = list->token.after.size > 0 ? list->token.revision <= local
                                                   : list->has_revision && list->revision <= local;

    exchange_read(exchange, may_be_local, on_newest_read);
}

void exchange_list(struct exchange *exchange)
{
    struct exchange_list *list = &exchange->list;
    unsigned can_protobuf = exchange_has_metrics(exchange) ? 0 : MEDIA_CAN_PROTOBUF;

    if (!exchange_choose_media(exchange, MEDIA_CAN_TABLE | MEDIA_CAN_METADATA | can_protobuf) ||
        !exchange_read_list_options(exchange)) {
        return;
    }
    exchange_neighbour_choose(exchange);
    if (list->token.after.size > 0 || list->is_exact) {
        exchange->past.when = (struct when){
            .revision = list->token.after.size > 0 ? list->token.revision : list->revision};
    }
    read_newest(exchange);
}
