/* SPDX-License-Identifier: Apache-2.0 */
/* Code shared by policies and webhooks: suspension, reinvocation, warnings and annotations. */
#include "writer/admission/dynamic/admission_chain.h"

#include "base/check.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/level.h"
#include "state/object_doc.h"
#include "state/view_resource.h"
#include "writer/admission/dynamic/admission_suspension.h"

struct admission_invocation {
    const void *rule, *part;
    uint32_t changes; /* The value of chain->changes after this rule ran. */
    struct admission_invocation *next;
};

bool admission_chain_has_rules(const struct view *view)
{
    /* The keys of a group's objects start with the group name and a NUL. */
    const struct bytes prefix = bytes_of(ADMISSION_GROUP, sizeof ADMISSION_GROUP);
    struct object_map_cursor cursor;
    const struct object *first;
    struct bytes key;

    object_map_seek(&cursor, view_map(view), prefix);
    first = object_map_next(&cursor);
    key = first == NULL ? bytes_of(NULL, 0) : object_key_encoded(first);
    return key.size > prefix.size && memcmp(key.base, prefix.base, prefix.size) == 0;
}

static void list_resource(
    const struct view *view, const char *group, const char *resource, struct view_list *out_list)
{
    enum err err = view_list_resource(
        out_list, view, bytes_of_string(group), bytes_of_string(resource), VIEW_ALL_NAMESPACES);

    CHECK(err == ERR_OK);
}

void admission_chain_list(const struct view *view, const char *resource, struct view_list *out_list)
{
    list_resource(view, ADMISSION_GROUP, resource, out_list);
}

static void report_suspension(
    struct admission_chain *chain, const struct doc *suspension, const struct object_key *rule)
{
    struct arena *arena = chain->writing->source.arena;
    struct admission_report *report = chain->writing->source.report;
    struct bytes key = text_format(
        arena, "suspended.reckon.dev/%.*s/%.*s", TEXT_OF(rule->resource), TEXT_OF(rule->name));
    struct bytes text = text_format(arena, "suspended until %.*s: %.*s",
        TEXT_OF(GET_TEXT(suspension, AdmissionSuspension.expirationTimestamp)),
        TEXT_OF(GET_TEXT(suspension, AdmissionSuspension.reason)));

    if (report == NULL || doc_get(&report->annotations, key) == NULL) {
        admission_chain_annotate(chain, key, text);
        admission_chain_warn(
            chain, text_format(arena, "skipped %.*s/%.*s, which is %.*s", TEXT_OF(rule->resource),
                       TEXT_OF(rule->name), TEXT_OF(text)));
    }
}

bool admission_chain_is_suspended(struct admission_chain *chain, const struct object *rule)
{
    struct writing *writing = chain->writing;
    const struct object *object;
    struct object_key key;
    struct view_list list;

    if (object_key_decode(object_key_encoded(rule), &key) != ERR_OK) {
        return false;
    }
    list_resource(writing->source.view, LEVEL_GROUP, ADMISSION_SUSPENSIONS, &list);
    while (writing->tree.err == ERR_OK && (object = view_list_next(&list)) != NULL) {
        struct doc suspension;

        writing->tree.err = object_doc_of(
            object, builtin_kind(KIND_ADMISSION_SUSPENSION), 0, writing->source.arena, &suspension);
        if (writing->tree.err == ERR_OK &&
            admission_suspension_covers(&suspension, key.resource, key.name, writing->now)) {
            report_suspension(chain, &suspension, &key);
            return true;
        }
    }
    return false;
}

bool admission_chain_is_due(const struct admission_chain *chain, const void *rule, const void *part)
{
    for (const struct admission_invocation *invocation = chain->invocations;
         chain->round > 0 && invocation != NULL; invocation = invocation->next) {
        if (invocation->rule == rule && invocation->part == part) {
            CHECK(invocation->changes <= chain->changes);
            return invocation->changes < chain->changes;
        }
    }
    return chain->round == 0;
}

void admission_chain_record_call(struct admission_chain *chain, const void *rule, const void *part)
{
    struct admission_invocation *invocation =
        arena_alloc(chain->writing->source.arena, sizeof *invocation);

    if (invocation == NULL) {
        chain->writing->tree.err = ERR_NO_MEMORY;
        return;
    }
    *invocation = (struct admission_invocation){
        .rule = rule, .part = part, .changes = chain->changes, .next = chain->invocations};
    chain->invocations = invocation;
}

void admission_chain_warn(struct admission_chain *chain, struct bytes text)
{
    const struct writing_source *source = &chain->writing->source;

    if (source->caller.on_warning != NULL) {
        source->caller.on_warning(source->data, text);
    }
}

void admission_chain_annotate(struct admission_chain *chain, struct bytes key, struct bytes value)
{
    struct admission_report *report = chain->writing->source.report;

    if (report == NULL || doc_get(&report->annotations, key) != NULL) {
        return;
    }
    if (report->annotations.type != DOC_OBJECT) {
        report->annotations = doc_object();
    }
    tree_set_bytes(&chain->writing->tree, &report->annotations, key, doc_string(value));
}
