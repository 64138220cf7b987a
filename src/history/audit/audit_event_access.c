/* SPDX-License-Identifier: Apache-2.0 */
/* The audit event of an access record (docs/internals/formats/entry.md). */
#include "history/audit/audit_event_impl.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "history/replay/entries/access_record.h"
#include "state/registry/type_registry.h"

enum { QUERY_MAX = 4 * ENTRY_BODY_MAX, NUMBER_SIZE = 24 };

/* Percent-encode `value` as HTML forms and Go's clients do. */
static enum err append_escaped(struct bytes value, struct buffer *query)
{
    for (size_t i = 0; i < value.size; i++) {
        uint8_t byte = value.base[i];
        char text[4] = {(char)(byte == ' ' ? '+' : byte)};

        if (!(byte >= 'a' && byte <= 'z') && !(byte >= 'A' && byte <= 'Z') &&
            !(byte >= '0' && byte <= '9') && (byte == 0 || strchr(" -_.~", byte) == NULL)) {
            (void)snprintf(text, sizeof text, "%%%02X", byte);
        }
        TRY(buffer_append(query, text, strlen(text)));
    }
    return ERR_OK;
}

static enum err append_parameter(struct bytes name, const struct doc *value, struct buffer *query)
{
    char number[NUMBER_SIZE];
    struct bytes text = bytes_of_string("true");

    if (value->type == DOC_STRING) {
        text = doc_bytes(value);
    } else if (value->type == DOC_INT) {
        (void)snprintf(number, sizeof number, "%" PRId64, value->integer);
        text = bytes_of_string(number);
    } else if (value->type != DOC_BOOL || !value->boolean) {
        return ERR_OK;
    }
    if (buffer_append(query, query->size == 0 ? "?" : "&", 1) != ERR_OK ||
        append_escaped(name, query) != ERR_OK) {
        return ERR_NO_MEMORY;
    }
    TRY(buffer_append(query, "=", 1));
    return append_escaped(text, query);
}

/* Write the query string of an exec, attach or port-forward request. */
static enum err write_query(const struct doc *options, struct buffer *query)
{
    for (uint32_t i = 0; options->type == DOC_OBJECT && i < options->count; i++) {
        const struct doc *value = &options->members[i].value;
        struct bytes name = doc_key(&options->members[i]);

        if (value->type != DOC_ARRAY) {
            TRY(append_parameter(name, value, query));
        }
        for (uint32_t k = 0; value->type == DOC_ARRAY && k < value->count; k++) {
            TRY(append_parameter(name, &value->elements[k], query));
        }
    }
    return ERR_OK;
}

static struct bytes version_of(const struct view *view, const struct audit_request *request)
{
    const struct object_key key = {.group = request->group, .resource = request->resource};
    const struct schema_kind *kind =
        request->resource.size > 0 ? registry_kind_of(view, &key) : NULL;

    return bytes_of_string(kind != NULL ? kind->version : "v1");
}

static struct audit_draft begin_draft(const struct doc *record)
{
    struct audit_draft draft = {.name = tree_text(record, "name"),
        .is_name_in_uri = true,
        .uri = tree_text(record, "path"),
        .request = {.verb = tree_text(record, "verb"),
            .group = tree_text(record, "group"),
            .resource = tree_text(record, "resource"),
            .subresource = tree_text(record, "subresource"),
            .namespace = tree_text(record, "namespace")}};
    struct audit_request *request = &draft.request;
    struct bytes query = draft.uri;

    (void)text_next(&query, '?', &request->path);
    if (request->verb.size == 0 && request->resource.size > 0) {
        request->verb = bytes_of_string("create"); /* The verb that authorizes exec sessions. */
    }
    draft.is_stream = tree_at(record, "options") != NULL ||
                      (text_is(request->verb, "watch") && tree_int(record, "refused") == 0);
    if (text_is(request->verb, "watch")) {
        draft.query = bytes_of_string("?watch=true");
    }
    return draft;
}

static bool is_read(struct bytes verb)
{
    return text_is(verb, "get") || text_is(verb, "list") || text_is(verb, "watch");
}

static void add_response(
    struct audit_source *source, const struct doc *record, struct audit_draft *draft)
{
    int64_t refused = tree_int(record, "refused"), count = tree_int(record, "count");
    int64_t code = refused != 0 ? refused : tree_int(record, "code");
    struct tree *tree = &source->tree;

    if (tree_int(record, "lost") > 0) {
        draft->status = audit_draft_status(tree, 410);
        audit_draft_annotate(source, draft, "reckon.dev/lost-requests",
            text_format(tree->arena, "%" PRId64, tree_int(record, "lost")));
        return;
    }
    if (code == 0) {
        code = tree_at(record, "options") != NULL ? 101 : 200;
    }
    draft->status = audit_draft_status(tree, (unsigned)code);
    /* Denials logged before release 0.4.0 do not say whether authorization or admission refused. */
    audit_draft_annotate(source, draft, "authorization.k8s.io/decision",
        refused == 0 ? bytes_of_string("allow") : tree_text(record, "decision"));
    audit_draft_annotate(
        source, draft, "reckon.dev/impersonator-credential", tree_text(record, "credential"));
    if (count > 1) {
        tree_set(
            tree, &draft->annotations, "reckon.dev/count", tree_format(tree, "%" PRId64, count));
    }
    if (code < 400 && !draft->is_stream && !is_read(draft->request.verb) &&
        access_record_token(record).id.size == 0) {
        tree_set(tree, &draft->annotations, "reckon.dev/unchanged", doc_text("true"));
    }
}

enum err audit_event_write_access(struct audit_source *source, const struct doc *record)
{
    AUTO(buffer_deinit) struct buffer query = {.size_max = QUERY_MAX};
    const struct doc *options = tree_at(record, "options");
    struct audit_draft draft = begin_draft(record);

    if (!audit_draft_select(source, &draft)) {
        return ERR_OK;
    }
    if (options != NULL) {
        TRY(write_query(options, &query));
        draft.query = buffer_bytes(&query);
    }
    if (draft.request.resource.size == 0 && draft.uri.size == 0) {
        draft.uri = bytes_of_string("/"); /* The record aggregates many different paths. */
    }
    draft.version = version_of(source->entry->view, &draft.request);
    add_response(source, record, &draft);
    return audit_draft_write(source, &draft);
}
