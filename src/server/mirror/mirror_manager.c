/* SPDX-License-Identifier: Apache-2.0 */
#include "server/mirror/mirror_manager.h"

#include "base/doc_json.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "schema/schema.h"

/* The maximum number of elements compared per field manager. Beyond it, the manager is chosen by
 * the timestamps in managedFields. */
enum { WORK_MAX = 1 << 20 };

/* A set of fields (FieldsV1), and the two values that it describes. */
struct frame {
    const struct doc *set, *before, *after;
    uint32_t next;
};

struct search {
    struct arena *arena;
    uint32_t work;
    bool is_renewed; /* The entry has a new time. */
};

static bool has_keys(const struct doc *element, const struct doc *keys)
{
    for (uint32_t i = 0; i < keys->count; i++) {
        if (!doc_is_equal(doc_get(element, doc_key(&keys->members[i])), &keys->members[i].value)) {
            return false;
        }
    }
    return true;
}

/* The part of `value` that "f:NAME", "k:KEYS" or "v:VALUE" names. */
static const struct doc *find_part(
    struct search *search, const struct doc *value, struct bytes step)
{
    struct bytes rest;
    struct doc expected;

    if (value == NULL || step.size < 2) {
        return NULL;
    }
    rest = bytes_of(step.base + 2, step.size - 2);
    if (step.base[0] == 'f') {
        return doc_get(value, rest);
    }
    if (value->type != DOC_ARRAY ||
        doc_json_decode(rest, search->arena, &expected, NULL) != ERR_OK) {
        return NULL;
    }
    for (uint32_t i = 0; i < value->count; i++, search->work++) {
        if (step.base[0] == 'k' && expected.type == DOC_OBJECT
                ? has_keys(&value->elements[i], &expected)
                : doc_is_equal(&value->elements[i], &expected)) {
            return &value->elements[i];
        }
    }
    return NULL;
}

/* Whether the set has a field that was added or changed. */
static bool owns_change(struct search *search, struct frame first)
{
    struct frame frames[DOC_DEPTH_MAX];
    unsigned depth = first.set != NULL && first.set->type == DOC_OBJECT;

    frames[0] = first;
    while (depth > 0 && search->work < WORK_MAX) {
        struct frame *frame = &frames[depth - 1], part = {0};
        const struct doc_member *member;

        if (frame->next == frame->set->count) {
            depth--;
            continue;
        }
        member = &frame->set->members[frame->next++];
        part.set = &member->value;
        part.before = find_part(search, frame->before, doc_key(member));
        part.after = find_part(search, frame->after, doc_key(member));
        if (part.set->type != DOC_OBJECT || part.after == NULL ||
            doc_is_equal(part.before, part.after)) {
            continue;
        }
        /* Whoever created an empty struct still owns it when others change its members. */
        if (part.before == NULL ||
            (part.set->count == 0 && (search->is_renewed || part.after->type != DOC_OBJECT))) {
            return true;
        }
        if (depth < DOC_DEPTH_MAX) {
            frames[depth++] = part;
        }
    }
    return false;
}

/* Whether this managedFields entry is missing from `former`, or has a different timestamp there. */
static bool is_renewed(const struct doc *entry, const struct doc *former)
{
    static const field_id keys[] = {FIELD(ManagedFieldsEntry.manager),
        FIELD(ManagedFieldsEntry.operation), FIELD(ManagedFieldsEntry.subresource),
        FIELD(ManagedFieldsEntry.time)};

    FOR_EACH (old, former) {
        size_t same = 0;

        while (
            same < sizeof keys / sizeof keys[0] &&
            bytes_are_equal(field_get_text(entry, keys[same]), field_get_text(old, keys[same]))) {
            same++;
        }
        if (same == sizeof keys / sizeof keys[0]) {
            return false;
        }
    }
    return true;
}

/* Break a tie between two managedFields entries: prefer the later one for an update, and the
 * earlier one for a new object. */
static bool is_likelier(const struct doc *entry, const struct doc *best, bool is_new)
{
    int order = bytes_compare(
        GET_TEXT(entry, ManagedFieldsEntry.time), GET_TEXT(best, ManagedFieldsEntry.time));

    return is_new ? order < 0 && GET_TEXT(entry, ManagedFieldsEntry.time).size > 0 : order > 0;
}

const struct doc *mirror_manager_find(
    const struct doc *before, const struct doc *after, struct arena *arena)
{
    const struct doc *former = GET(before, Object.metadata.managedFields), *best = NULL;
    unsigned best_score = 0;

    FOR_EACH (entry, GET(after, Object.metadata.managedFields)) {
        const struct frame all = {
            .set = GET(entry, ManagedFieldsEntry.fieldsV1), .before = before, .after = after};
        struct search search = {.arena = arena, .is_renewed = is_renewed(entry, former)};
        unsigned score = (owns_change(&search, all) ? 4 : 0) + (search.is_renewed ? 2 : 0);

        /* Prefer other writers to status writers, which usually just react to them. */
        score += score > 0 && !TEXT_IS(entry, ManagedFieldsEntry.subresource, "status");
        if (score > best_score ||
            (score > 0 && score == best_score && is_likelier(entry, best, before == NULL))) {
            best = entry;
            best_score = score;
        }
    }
    return best;
}

bool mirror_manager_owns_change(
    const struct doc *entry, const struct doc *before, const struct doc *after, struct arena *arena)
{
    struct search search = {.arena = arena,
        .is_renewed = is_renewed(entry, GET(before, Object.metadata.managedFields))};

    return owns_change(&search,
        (struct frame){
            .set = GET(entry, ManagedFieldsEntry.fieldsV1), .before = before, .after = after});
}
