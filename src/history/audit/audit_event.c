/* SPDX-License-Identifier: Apache-2.0 */
#include "history/audit/audit_event.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "base/pack.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/controller_user.h"
#include "history/audit/audit_event_impl.h"
#include "history/audit/session_arguments.h"
#include "history/replay/authors/impersonation.h"
#include "history/replay/entries/command_body.h"
#include "history/replay/entries/marker.h"
#include "log/purge.h"
#include "schema/field/field.h"

static struct bytes unsalted_body(const struct archive_entry *stored)
{
    struct bytes body = stored->entry.body;

    return body.size < ENTRY_SALT_SIZE
               ? bytes_of(NULL, 0)
               : bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE);
}

/* Returns a null document if `packed` is not a valid map. */
static struct doc decode_map(struct audit_source *source, struct bytes packed)
{
    struct doc map;
    enum err err = packed.size == 0 ? ERR_NOT_FOUND
                                    : doc_msgpack_decode(packed, source->tree.arena, &map, NULL);

    if (err == ERR_NO_MEMORY) {
        source->tree.err = err;
    }
    return err == ERR_OK && map.type == DOC_OBJECT ? map : doc_null();
}

/* Build a UserInfo. `details` is the user map of a command's origin
 * (docs/internals/formats/body.md), or NULL. */
static struct doc user_info(
    struct tree *tree, struct bytes name, const struct doc *groups, const struct doc *details)
{
    struct doc user = doc_object();

    tree_set_some(tree, &user, "username", name);
    tree_set_some(tree, &user, "uid", tree_text(details, "uid"));
    if (tree_count(groups) > 0 && groups->type == DOC_ARRAY) {
        SET_FIELD(tree, &user, UserInfo.groups, *groups);
    }
    if (tree_count(tree_at(details, "extra")) > 0) {
        SET_FIELD(tree, &user, UserInfo.extra, *tree_at(details, "extra"));
    }
    return user;
}

/* Report a controller under its Kubernetes user name, such as system:kube-scheduler, because audit
 * policies and detection rules match those names. */
static void name_controller(struct audit_source *source)
{
    struct tree *tree = &source->tree;
    struct doc groups = doc_array();
    struct controller_user storage;
    struct admission_caller caller;
    char name[CONTROLLER_USER_MAX];

    (void)snprintf(name, sizeof name, "%.*s", TEXT_OF(source->entry->header->causes.reactor));
    caller = controller_user_init(&storage, name);
    if (caller.user.size == 0) {
        return;
    }
    for (uint32_t i = 0; i < caller.groups_count; i++) {
        tree_append(tree, &groups, tree_copy_text(tree, caller.groups[i]));
    }
    SET_FIELD(tree, &source->user, UserInfo.username, tree_copy_text(tree, caller.user));
    SET_FIELD(tree, &source->user, UserInfo.groups, groups);
}

static void read_users(struct audit_source *source, const struct doc *details)
{
    const struct actor *actor = &source->entry->header->actor;
    struct tree *tree = &source->tree;
    const struct doc impersonator = impersonation_find(tree, actor, details);
    struct doc groups = doc_array();

    for (uint32_t i = 0; i < actor->groups_count; i++) {
        tree_append(tree, &groups, doc_string(actor->groups[i]));
    }
    source->user = user_info(tree, actor->user, &groups, details);
    if (text_is(actor->method, "reactor")) {
        name_controller(source);
    } else if (impersonator.type != DOC_NULL) {
        details = &impersonator;
        source->impersonator_credential = tree_text(details, "credential");
        source->impersonated = source->user;
        source->user =
            user_info(tree, tree_text(details, "username"), tree_at(details, "groups"), details);
    }
    source->issuer = tree_text(details, "issuer");
    source->subject = tree_text(details, "subject");
}

/* Leave the origin zeroed if the entry has none, or was purged. */
static void read_origin(struct audit_source *source, const struct command_body *body)
{
    struct command_reader reader;
    struct pack_reader uri;
    struct operation operation;

    if (!body->has_origin) {
        return;
    }
    command_body_read(body, &reader);
    while (command_reader_next(&reader, &operation)) {
    }
    if (command_reader_end(&reader) != ERR_OK ||
        origin_decode(reader.origin, &source->origin) != ERR_OK) {
        return;
    }
    pack_reader_init(&uri, source->origin.audit);
    source->uri = pack_read_str(&uri, ORIGIN_TEXT_MAX);
    source->annotations = decode_map(source, source->origin.annotations);
}

static enum err write_changes(struct audit_source *source)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct doc details;

    command_body_open_entry(&body, source->entry->header->kind, source->entry->stored);
    read_origin(source, source->entry->remains != NULL ? source->entry->remains : &body);
    details = decode_map(source, source->origin.user);
    read_users(source, &details);
    TRY(source->tree.err);
    return audit_event_write_changes(source);
}

/* Only the header remains of an erased access record: who made a request, and when. */
static enum err write_erased_access(struct audit_source *source)
{
    struct audit_draft draft = {.uri = bytes_of_string("/"),
        .status = doc_object(),
        .request = {.verb = bytes_of_string("unknown"), .path = bytes_of_string("/")}};

    read_users(source, NULL);
    return audit_draft_select(source, &draft) ? audit_draft_write(source, &draft)
                                              : source->tree.err;
}

static enum err write_access(struct audit_source *source)
{
    struct pack_reader reader;
    struct doc record;

    pack_reader_init(&reader, unsalted_body(source->entry->stored));
    pack_read_array_of(&reader, 0);
    record = decode_map(source, pack_read_value(&reader));
    if (record.type != DOC_OBJECT) {
        return source->entry->stored->is_purged ? write_erased_access(source) : source->tree.err;
    }
    read_users(source, tree_at(&record, "user"));
    if (tree_at(&record, "options") != NULL) {
        record =
            session_arguments_read(source->entry->stored, source->entry->keys, source->tree.arena);
    }
    return audit_event_write_access(source, &record);
}

/* One event for each entry whose body is erased. */
static enum err write_purge(struct audit_source *source)
{
    const struct audit_entry *entry = source->entry;
    struct purge purge;

    if (purge_decode(unsalted_body(entry->stored), entry->header->kind == COMMAND_REDACTION,
            &purge) != ERR_OK) {
        return ERR_OK; /* A malformed purge erased nothing. */
    }
    read_users(source, NULL);
    for (uint32_t i = 0; i < purge.count; i++) {
        struct audit_draft draft = {.position = i,
            .is_name_in_uri = true,
            .name = text_format(source->tree.arena, "%" PRIu64, purge.indices[i]),
            .version = bytes_of_string("v1"),
            .status = audit_draft_status(&source->tree, 200),
            .request = {.verb = bytes_of_string("delete"),
                .group = bytes_of_string("reckon.dev"),
                .resource = bytes_of_string("logentries")}};

        if (audit_draft_select(source, &draft)) {
            TRY(audit_draft_write(source, &draft));
        }
    }
    return ERR_OK;
}

enum err audit_event_write(
    const struct audit_policy *policy, const struct audit_entry *entry, struct buffer *out)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = AUDIT_ARENA_MAX};
    struct audit_source source = {
        .policy = policy, .entry = entry, .hash = merkle_leaf(&entry->stored->entry), .out = out};
    uint32_t kind = entry->header->kind;

    tree_init(&source.tree, &arena);
    if (kind == COMMAND_ACCESS) {
        return write_access(&source);
    }
    if (kind == COMMAND_PURGE || kind == COMMAND_REDACTION) {
        return write_purge(&source);
    }
    return entry->changes->count > 0 ? write_changes(&source) : ERR_OK;
}

enum err audit_event_write_gap(uint64_t first, uint64_t last, uint64_t now_ms, struct buffer *out)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = AUDIT_ARENA_MAX};
    struct doc event = doc_object(), user = doc_object(), annotations = doc_object(), status;
    struct bytes range = text_format(&arena, "%" PRIu64 "-%" PRIu64, first, last);
    struct tree tree;

    tree_init(&tree, &arena);
    status = audit_draft_status(&tree, 410);
    SET_FIELD(&tree, &status, Status.reason, doc_text("Gone"));
    SET_FIELD(&tree, &status, Status.message,
        tree_format(&tree, "the audit events of log entries %.*s are lost", TEXT_OF(range)));
    SET_FIELD(&tree, &user, UserInfo.username, doc_text(MARKER_SERVER));
    tree_set_some(&tree, &annotations, "reckon.dev/lost-entries", range);
    tree_set(&tree, &event, "kind", doc_text("Event"));
    tree_set(&tree, &event, "apiVersion", doc_text("audit.k8s.io/v1"));
    tree_set(&tree, &event, "level", doc_text("Metadata"));
    tree_set(&tree, &event, "auditID", audit_draft_id(&tree, range, 0));
    tree_set(&tree, &event, "stage", doc_text("ResponseComplete"));
    tree_set(&tree, &event, "requestURI", doc_text("/apis/reckon.dev/v1/logentries"));
    tree_set(&tree, &event, "verb", doc_text("list"));
    tree_set(&tree, &event, "user", user);
    tree_set(&tree, &event, "responseStatus", status);
    tree_set(&tree, &event, "requestReceivedTimestamp", audit_draft_time(&tree, now_ms));
    tree_set(&tree, &event, "stageTimestamp", audit_draft_time(&tree, now_ms));
    tree_set(&tree, &event, "annotations", annotations);
    TRY(tree.err);
    return audit_draft_append(&event, out);
}

enum err audit_event_truncate(struct bytes line, struct buffer *out)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = AUDIT_ARENA_MAX};
    struct doc event, *annotations;
    struct tree tree;
    bool has_request, has_response;

    TRY(doc_json_decode(line, &arena, &event, NULL));
    tree_init(&tree, &arena);
    event = tree_shallow(&tree, &event);
    has_request = doc_object_remove(&event, bytes_of_string("requestObject"));
    has_response = doc_object_remove(&event, bytes_of_string("responseObject"));
    if (!has_request && !has_response) {
        return ERR_NOT_FOUND;
    }
    annotations = tree_object_in(&tree, &event, "annotations");
    if (annotations != NULL) {
        tree_set(&tree, annotations, AUDIT_TRUNCATED, doc_text("true"));
    }
    TRY(tree.err);
    return audit_draft_append(&event, out);
}

enum err audit_event_substitute(struct bytes line, struct buffer *out)
{
    static const char *const kept[] = {"kind", "apiVersion", "level", "auditID", "stage", "verb",
        "requestReceivedTimestamp", "stageTimestamp"};
    AUTO(arena_deinit) struct arena arena = {.size_max = AUDIT_ARENA_MAX};
    struct doc event, substitute = doc_object(), annotations = doc_object();
    struct tree tree;

    TRY(doc_json_decode(line, &arena, &event, NULL));
    tree_init(&tree, &arena);
    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        tree_set_some(&tree, &substitute, kept[i], tree_text(&event, kept[i]));
    }
    tree_set(&tree, &substitute, "requestURI", doc_text("/"));
    tree_set(&tree, &substitute, "user", doc_object());
    tree_set(&tree, &annotations, "reckon.dev/refused-by-sink", doc_text("true"));
    tree_set(&tree, &substitute, "annotations", annotations);
    TRY(tree.err);
    return audit_draft_append(&substitute, out);
}
