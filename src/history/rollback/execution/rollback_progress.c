/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/execution/rollback_progress.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/sha256.h"
#include "base/siphash.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "history/diff/diff.h"
#include "history/releases/gitops_tracking_record.h"
#include "history/releases/release.h"
#include "history/rollback/rollback_impl.h"
#include "schema/builtin.h"

/* It has an odd length, so that a server of 0.11.0, whose items are shorter, refuses the text. */
#define PREFIX "2"

enum {
    ID_SIZE = 8,
    SIGNATURE_SIZE = 3,
    PLAN_ID_SIZE = 4,
    /* With more items, `keep` lines are not listed, so the user sees them a second time. */
    KEEPS_ROOM = ROLLBACK_PROGRESS_ITEMS_MAX / 4,
    ITEMS_OF_OBJECT_MAX = 128 /* Bounds the work for a forged text. */
};

enum flag {
    STEP = 1,
    PENDING = 2,
    WRITTEN = 4, /* Done, and not merely deleted for a replacement. */
    MUTATED = 8, /* What is written differs from what was asked for, so the step would recur. */
    KEPT = 16,   /* The user has seen a `keep` line for the object. */
    HAS_MUTATION = 32, /* The signature is now that of the step that recurs. */
    HAS_VOLUME = 64,   /* A claim returns with its data. */
    FOCUSED = 128      /* Its entry is planned with a focus. */
};

/* The text of a progress is PREFIX and its items in hexadecimal. */
struct item {
    uint8_t id[ID_SIZE];
    uint8_t signature[SIGNATURE_SIZE];
    uint8_t flags;
    uint8_t entry;        /* Of a step. */
    uint8_t namespace[2]; /* A hash. */
};

/* The items of one object. */
struct range {
    struct item *items;
    size_t count;
};

/* -- Items ------------------------------------------------------------------------------------- */

static struct range all_items(const struct rollback_progress *progress)
{
    return (struct range){
        (struct item *)(void *)progress->items.base, progress->items.size / sizeof(struct item)};
}

static void add_to_hash(uint8_t hash[SHA256_SIZE], struct bytes text)
{
    const struct bytes parts[] = {bytes_of(hash, SHA256_SIZE), text};

    sha256_of_parts(parts, sizeof parts / sizeof parts[0], hash);
}

static struct item item_of(const struct object_key *key, const char *effect, struct bytes volume)
{
    const struct bytes slash = bytes_of_string("/");
    const struct bytes parts[] = {key->group, slash, key->resource, slash, key->namespace, slash,
        key->name, slash, bytes_of_string(effect), volume};
    uint8_t hash[SHA256_SIZE];
    struct item item = {0};

    sha256_of_parts(parts, sizeof parts / sizeof parts[0], hash);
    memcpy(item.id, hash, sizeof item.id);
    return item;
}

static struct item item_of_object(const struct object_key *key)
{
    return item_of(key, "", bytes_of(NULL, 0));
}

static struct item item_of_loss(const struct rollback_consequence *loss)
{
    return item_of(
        &loss->key, loss->effect == ROLLBACK_DELETES_DATA ? "delete" : "reuse", loss->volume);
}

static struct item item_of_deletion(const struct rollback_consequence *line)
{
    return item_of(&line->key, "collect", bytes_of(NULL, 0));
}

static bool has_volume(const struct rollback_step *step)
{
    return step->trash != NULL || step->volume != NULL;
}

static void set_signature(struct item *item, uint32_t signature)
{
    for (unsigned i = 0; i < SIGNATURE_SIZE; i++) {
        item->signature[i] = (uint8_t)(signature >> (8 * i));
    }
}

/* A fixed seed is enough, because a collision only makes the planner read more. */
static uint16_t hash_namespace(struct bytes namespace)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];

    return (uint16_t)siphash(seed, namespace);
}

static struct item item_of_step(const struct rollback_step *step)
{
    const uint16_t namespace = hash_namespace(step->key.namespace);
    struct item item = item_of_object(&step->key);

    set_signature(&item, step->signature);
    item.namespace[0] = (uint8_t)(namespace >> 8);
    item.namespace[1] = (uint8_t) namespace;
    item.flags = STEP | (step->verb != ROLLBACK_REPLACE ? WRITTEN : 0) |
                 (step->is_mutated || step->needs_token ? MUTATED : 0) |
                 (has_volume(step) ? HAS_VOLUME : 0);
    return item;
}

static struct range find(const struct rollback_progress *progress, struct item wanted)
{
    const struct range all = all_items(progress);
    size_t begin = 0, end = all.count;

    while (begin < end) {
        const size_t middle = begin + (end - begin) / 2;

        if (memcmp(all.items[middle].id, wanted.id, ID_SIZE) < 0) {
            begin = middle + 1;
        } else {
            end = middle;
        }
    }
    while (end < all.count && end - begin < ITEMS_OF_OBJECT_MAX &&
           memcmp(all.items[end].id, wanted.id, ID_SIZE) == 0) {
        end++;
    }
    return end > begin ? (struct range){all.items + begin, end - begin} : (struct range){0};
}

static struct item *find_step(
    const struct rollback_progress *progress, const struct rollback_step *step)
{
    const struct item wanted = item_of_step(step);
    const struct range range = find(progress, wanted);

    for (size_t i = 0; i < range.count; i++) {
        if ((range.items[i].flags & STEP) != 0 &&
            memcmp(range.items[i].signature, wanted.signature, SIGNATURE_SIZE) == 0) {
            return &range.items[i];
        }
    }
    return NULL;
}

/* Add `flags` to the object's items. Returns the union of the flags that they had. */
static unsigned update_flags(
    struct rollback_progress *progress, const struct object_key *key, unsigned flags)
{
    const struct range range = find(progress, item_of_object(key));
    unsigned before = 0;

    for (size_t i = 0; i < range.count; i++) {
        before |= range.items[i].flags;
        range.items[i].flags |= (uint8_t)flags;
    }
    return before;
}

static enum err append(struct rollback_progress *progress, struct item item)
{
    progress->items.size_max = ROLLBACK_PROGRESS_ITEMS_MAX * sizeof item;
    return buffer_append(&progress->items, &item, sizeof item);
}

static enum err append_step(struct rollback_progress *progress, const struct rollback_step *step,
    uint8_t entry, unsigned flags)
{
    struct item item = item_of_step(step);

    item.entry = entry;
    item.flags |= (uint8_t)flags;
    return append(progress, item);
}

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, ID_SIZE + SIGNATURE_SIZE);
}

static void sort(struct rollback_progress *progress)
{
    const struct range all = all_items(progress);

    if (all.count > 0) {
        qsort(all.items, all.count, sizeof(struct item), compare);
    }
}

void rollback_progress_deinit(struct rollback_progress *progress)
{
    buffer_deinit(&progress->items);
}

/* -- Planning an entry ------------------------------------------------------------------------- */

uint32_t rollback_progress_signature(struct tree *tree, const struct rollback_step *step)
{
    const struct arena_mark mark = arena_mark(tree->arena);
    uint8_t hash[SHA256_SIZE] = {
        (uint8_t)step->verb, has_volume(step), step->is_swap && step->wanted.type == DOC_OBJECT};
    struct diff diff = {0};

    if (step->verb == ROLLBACK_DELETE || step->verb == ROLLBACK_REPLACE) {
        add_to_hash(hash, bytes_of(object_uid(step->now), OBJECT_UID_SIZE));
    } else if (step->verb == ROLLBACK_RESTORE) {
        const struct doc old = rollback_restorable_fields(tree, step->kind, &step->old);
        const struct doc wanted = rollback_restorable_fields(tree, step->kind, &step->wanted);

        diff_find(tree, step->kind, &old, &wanted, DIFF_LEAVES, &diff);
    }
    for (uint32_t i = 0; i < diff.count; i++) {
        add_to_hash(hash, diff.fields[i].path);
    }
    arena_release(tree->arena, mark);
    return hash[0] | (uint32_t)hash[1] << 8 | (uint32_t)hash[2] << 16;
}

enum verdict { TAKE, SKIP, REPORT_DIFFERENCE, REPORT_KEPT };

static enum verdict judge(struct rollback_progress *progress, const struct rollback_step *step)
{
    const unsigned flags = update_flags(progress, &step->key, 0);
    const bool is_written = (flags & WRITTEN) != 0;

    if (step->verb == ROLLBACK_REFUSE && step->needs_operator) {
        return TAKE; /* The rest must wait for this object's finalizer. */
    }
    if (is_written && (flags & MUTATED) != 0 && step->now != NULL &&
        step->verb != ROLLBACK_RESTART &&
        (step->verb != ROLLBACK_RESTORE || (flags & HAS_MUTATION) == 0 ||
            find_step(progress, step) != NULL)) {
        return SKIP;
    }
    if (progress->is_fixed) {
        if ((flags & PENDING) != 0) {
            return TAKE;
        }
        return (flags & STEP) != 0 ? REPORT_DIFFERENCE : REPORT_KEPT;
    }
    if (find_step(progress, step) != NULL ||
        (is_written && (step->verb == ROLLBACK_REFUSE || step->verb == ROLLBACK_REPLACE))) {
        (void)update_flags(progress, &step->key, MUTATED);
        return SKIP;
    }
    return TAKE;
}

static const char *describe_difference(const struct rollback_step *step)
{
    if (step->verb == ROLLBACK_RESTART) {
        return "its pods have loaded old values meanwhile";
    }
    if (step->now == NULL) {
        return "it was deleted meanwhile";
    }
    if (step->then == NULL) {
        return "it was created meanwhile";
    }
    return "it was changed meanwhile";
}

static enum err report(
    struct rollback *plan, const struct rollback_step *step, enum rollback_effect effect)
{
    const char *why = describe_difference(step);

    return rollback_add_consequence(plan,
        &(struct rollback_consequence){
            .effect = effect, .kind = step->kind, .key = step->key, .why = bytes_of_string(why)});
}

/* The entry that wrote an object has said what it leaves of it. Other pods come and go as a result
 * of the earlier entries. */
static bool is_redundant(
    struct rollback_progress *progress, const struct rollback_consequence *line)
{
    const unsigned flags = update_flags(progress, &line->key, progress->is_fixed ? 0 : KEPT);

    if ((flags & STEP) == 0) {
        return progress->items.size > 0 && text_is(line->key.resource, "pods");
    }
    return !progress->is_fixed && (flags & WRITTEN) != 0;
}

static void drop_redundant_keeps(struct rollback_progress *progress, struct rollback *plan)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < plan->consequences_count; i++) {
        const struct rollback_consequence line = plan->consequences[i];

        if (line.effect != ROLLBACK_KEEPS || !is_redundant(progress, &line)) {
            plan->consequences[count++] = line;
        }
    }
    plan->consequences_count = count;
}

enum err rollback_progress_filter(struct rollback_progress *progress, struct rollback *plan)
{
    uint32_t count = 0;
    enum err err = ERR_OK;

    drop_redundant_keeps(progress, plan);
    plan->refused = 0;
    for (uint32_t i = 0; err == ERR_OK && i < plan->count; i++) {
        struct rollback_step step = plan->steps[i];
        enum verdict verdict;

        step.signature = rollback_progress_signature(&plan->tree, &step);
        verdict = judge(progress, &step);
        if (verdict == TAKE) {
            plan->steps[count++] = step;
            plan->refused += step.verb == ROLLBACK_REFUSE;
        } else if (verdict != SKIP) {
            err = report(plan, &step, verdict == REPORT_KEPT ? ROLLBACK_KEEPS : ROLLBACK_DIFFERS);
        }
    }
    plan->count = count;
    TRY(err);
    return plan->tree.err;
}

static enum err add_keeps(struct rollback_progress *progress, const struct rollback *entry)
{
    AUTO(rollback_progress_deinit) struct rollback_progress added = {0};
    enum err err = ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < entry->consequences_count; i++) {
        const struct rollback_consequence *line = &entry->consequences[i];

        if (line->effect == ROLLBACK_KEEPS && update_flags(progress, &line->key, KEPT) == 0 &&
            all_items(progress).count + all_items(&added).count < KEEPS_ROOM) {
            struct item item = item_of_object(&line->key);

            item.flags = KEPT;
            err = append(&added, item);
        }
    }
    for (size_t i = 0; err == ERR_OK && i < all_items(&added).count; i++) {
        err = append(progress, all_items(&added).items[i]);
    }
    sort(progress);
    return err;
}

enum err rollback_progress_predict(struct rollback_progress *progress, const struct rollback *entry,
    uint8_t number, bool is_focused)
{
    enum err err = ERR_OK;

    CHECK(!progress->is_fixed);
    for (uint32_t i = 0; err == ERR_OK && i < entry->count; i++) {
        err = append_step(progress, &entry->steps[i], number, is_focused ? FOCUSED : 0);
    }
    for (uint32_t i = 0; err == ERR_OK && i < entry->consequences_count; i++) {
        if (rollback_loses_data(entry->consequences[i].effect)) {
            err = append(progress, item_of_loss(&entry->consequences[i]));
        } else if (entry->consequences[i].effect == ROLLBACK_COLLECTS) {
            struct item item = item_of_deletion(&entry->consequences[i]);

            item.flags = KEPT; /* rollback_plan_id_add_removals() has it. */
            err = append(progress, item);
        }
    }
    sort(progress);
    TRY(err);
    return add_keeps(progress, entry);
}

void rollback_progress_fix(struct rollback_progress *progress)
{
    const struct range all = all_items(progress);

    for (size_t i = 0; i < all.count; i++) {
        if ((all.items[i].flags & STEP) != 0) {
            all.items[i].flags = (uint8_t)((all.items[i].flags & ~WRITTEN) | PENDING);
        }
    }
    progress->is_fixed = true;
}

/* -- Planning with a focus --------------------------------------------------------------------- */

enum err rollback_progress_schedule(struct rollback_progress *schedule, const struct rollback *plan,
    const uint32_t *parts, uint32_t parts_count)
{
    for (uint32_t i = 0; i < plan->count && parts_count <= UINT8_MAX; i++) {
        if (parts[i] > 0) {
            TRY(append_step(schedule, &plan->steps[i], (uint8_t)parts[i],
                parts[i] + 1 < parts_count ? PENDING | FOCUSED : PENDING));
        }
    }
    sort(schedule);
    return ERR_OK;
}

static bool is_due(const struct rollback_focus *focus, const struct item *item)
{
    return (item->flags & PENDING) != 0 && item->entry == focus->entry;
}

bool rollback_progress_focus(
    const struct rollback_progress *progress, struct rollback_focus *out_focus)
{
    const struct range all = all_items(progress);
    const struct item *first = NULL;

    for (size_t i = 0; i < all.count; i++) {
        if ((all.items[i].flags & PENDING) != 0 &&
            (first == NULL || all.items[i].entry < first->entry)) {
            first = &all.items[i];
        }
    }
    if (first == NULL || (first->flags & FOCUSED) == 0) {
        return false;
    }
    *out_focus = (struct rollback_focus){.progress = progress, .entry = first->entry};
    for (size_t i = 0; i < all.count; i++) {
        const unsigned bit = (unsigned)all.items[i].namespace[0] << 8 | all.items[i].namespace[1];

        if (is_due(out_focus, &all.items[i])) {
            out_focus->namespaces[bit / 8] |= (uint8_t)(1u << bit % 8);
        }
    }
    return true;
}

static bool has_due_step(const struct rollback_focus *focus, const struct object_key *key)
{
    const struct range range = find(focus->progress, item_of_object(key));

    for (size_t i = 0; i < range.count; i++) {
        if (is_due(focus, &range.items[i])) {
            return true;
        }
    }
    return false;
}

/* Steps depend on each other within a namespace. Most bytes are in ConfigMaps and Secrets, which
 * are in the entry of any step that depends on them, or before it. Helm's records are not. An
 * Application or the like brings back objects in other namespaces. */
bool rollback_progress_omits(const struct rollback_focus *focus, const struct object *object)
{
    struct object_key key;
    unsigned bit;

    if (focus == NULL) {
        return false;
    }
    key = lookup_key(object);
    bit = hash_namespace(key.namespace);
    if (gitops_record_is_source(&key)) {
        return false;
    }
    return (focus->namespaces[bit / 8] & 1u << bit % 8) == 0 ||
           (key.group.size == 0 &&
               (text_is(key.resource, "configmaps") || text_is(key.resource, "secrets")) &&
               !release_is_helm_record(object) && !has_due_step(focus, &key));
}

/* Such a step is dropped from any plan: the user may not make it, or admission makes it recur. */
static bool may_be_dropped(
    const struct rollback_progress *progress, const struct rollback_step *step)
{
    const struct range range = find(progress, item_of_object(&step->key));

    return step->is_optional ||
           (step->verb == ROLLBACK_RESTORE && range.count == 1 &&
               (range.items[0].flags & (WRITTEN | MUTATED)) == (WRITTEN | MUTATED));
}

bool rollback_progress_narrow(const struct rollback_progress *progress,
    const struct rollback_focus *focus, struct rollback *plan)
{
    const struct range all = all_items(focus->progress);
    uint32_t steps = 0, lines = 0, due = 0;

    for (uint32_t i = 0; i < plan->count; i++) {
        struct rollback_step step = plan->steps[i];
        const struct item *item;

        step.signature = rollback_progress_signature(&plan->tree, &step);
        item = find_step(focus->progress, &step);
        if (item == NULL && !may_be_dropped(progress, &step)) {
            return false;
        }
        if (item != NULL && is_due(focus, item)) {
            plan->steps[steps++] = step;
        }
    }
    plan->count = steps;
    plan->data_losses = 0;
    for (uint32_t i = 0; i < plan->consequences_count; i++) {
        const struct rollback_consequence line = plan->consequences[i];

        if (has_due_step(focus, &line.key)) {
            plan->consequences[lines++] = line;
            plan->data_losses += rollback_loses_data(line.effect);
        }
    }
    plan->consequences_count = lines;
    for (size_t i = 0; i < all.count; i++) {
        due += is_due(focus, &all.items[i]);
    }
    return steps == due && plan->tree.err == ERR_OK;
}

void rollback_progress_end_focus(
    struct rollback_progress *schedule, const struct rollback_focus *focus)
{
    const struct range all = all_items(schedule);

    for (size_t i = 0; i < all.count; i++) {
        if (is_due(focus, &all.items[i])) {
            all.items[i].flags &= (uint8_t)~PENDING;
        }
    }
}

/* -- Committing an entry ----------------------------------------------------------------------- */

const struct rollback_step *rollback_progress_find_unplanned(
    const struct rollback_progress *progress, const struct rollback *entry)
{
    for (uint32_t i = 0; i < entry->count; i++) {
        const struct item *item = find_step(progress, &entry->steps[i]);

        if (item == NULL || (item->flags & PENDING) == 0) {
            return &entry->steps[i];
        }
    }
    return NULL;
}

const struct rollback_step *rollback_progress_find_premature(
    const struct rollback_progress *progress, const struct rollback *rest)
{
    const struct range all = all_items(progress);
    const struct rollback_step *recreation = NULL;
    int64_t missing = 0;

    for (size_t i = 0; i < all.count; i++) {
        missing += (all.items[i].flags & (PENDING | HAS_VOLUME)) == (PENDING | HAS_VOLUME);
    }
    for (uint32_t i = 0; i < rest->count; i++) {
        missing -= has_volume(&rest->steps[i]);
        recreation = rest->steps[i].replaced != NULL ? &rest->steps[i] : recreation;
    }
    return missing > 0 && rest->refused == 0 ? recreation : NULL;
}

bool rollback_progress_covers_losses(
    const struct rollback_progress *progress, const struct rollback *entry)
{
    for (uint32_t i = 0; i < entry->consequences_count; i++) {
        if (rollback_loses_data(entry->consequences[i].effect) &&
            find(progress, item_of_loss(&entry->consequences[i])).count == 0) {
            return false;
        }
    }
    return true;
}

bool rollback_progress_covers_deletions(
    const struct rollback_progress *progress, const struct rollback *entry)
{
    for (uint32_t i = 0; i < entry->consequences_count; i++) {
        const struct rollback_consequence *line = &entry->consequences[i];
        const struct range own = find(progress, item_of_object(&line->key));

        if (line->effect == ROLLBACK_COLLECTS &&
            find(progress, item_of_deletion(line)).count == 0 &&
            (own.count == 0 || (own.items[0].flags & STEP) == 0)) {
            return false;
        }
    }
    return true;
}

/* Whether the object is in the namespace, or of the CRD, that `step` deletes. */
static bool is_content(const struct rollback_step *step, const struct object_key *key)
{
    struct bytes group = step->key.name, plural = {0};

    if (step->kind->builtin == KIND_NAMESPACE) {
        return bytes_are_equal(key->namespace, step->key.name);
    }
    return text_next(&group, '.', &plural) && bytes_are_equal(key->resource, plural) &&
           bytes_are_equal(key->group, group);
}

static bool deletes_contents(const struct rollback_step *step)
{
    return (step->verb == ROLLBACK_DELETE || step->verb == ROLLBACK_REPLACE) &&
           (step->kind->builtin == KIND_NAMESPACE ||
               step->kind->builtin == KIND_CUSTOM_RESOURCE_DEFINITION);
}

bool rollback_progress_has_unseen_content(
    const struct rollback *entry, const struct view *seen, const struct view *latest)
{
    struct object_map_cursor cursor;
    const struct object *object;
    uint32_t first = 0;

    while (first < entry->count && !deletes_contents(&entry->steps[first])) {
        first++;
    }
    object_map_seek(&cursor, view_map(latest), bytes_of(NULL, 0));
    while (first < entry->count && (object = object_map_next(&cursor)) != NULL) {
        struct object_owner owner;
        struct object_key key;

        if (object_created_revision(object) <= view_stat(seen)->revision ||
            object_peek_controller(object, &owner) ||
            object_key_decode(object_key_encoded(object), &key) != ERR_OK ||
            text_is(key.resource, "events")) {
            continue;
        }
        for (uint32_t i = first; i < entry->count; i++) {
            if (deletes_contents(&entry->steps[i]) && is_content(&entry->steps[i], &key)) {
                return true;
            }
        }
    }
    return false;
}

/* Whether the user must see the line. A `keep` line in place of a step becomes a difference. */
static bool review_line(
    struct rollback_progress *progress, struct rollback_consequence *line, bool is_last)
{
    if (line->effect == ROLLBACK_KEEPS) {
        const unsigned flags = update_flags(progress, &line->key, 0);

        if ((flags & (PENDING | WRITTEN)) != PENDING) {
            (void)update_flags(progress, &line->key, KEPT);
            return (flags & KEPT) == 0 && (is_last || (flags & STEP) != 0);
        }
        line->effect = ROLLBACK_DIFFERS;
    }
    return is_last || line->effect != ROLLBACK_DIFFERS;
}

void rollback_progress_commit(
    struct rollback_progress *progress, struct rollback *entry, bool is_last)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < entry->count; i++) {
        struct item *item = find_step(progress, &entry->steps[i]);

        CHECK(item != NULL);
        item->flags = (uint8_t)((item->flags & ~PENDING) | item_of_step(&entry->steps[i]).flags);
        if (entry->steps[i].is_mutated) {
            set_signature(item, entry->steps[i].mutation);
            item->flags |= HAS_MUTATION;
        }
    }
    for (uint32_t i = 0; i < entry->consequences_count; i++) {
        if (review_line(progress, &entry->consequences[i], is_last)) {
            entry->consequences[count++] = entry->consequences[i];
        }
    }
    entry->consequences_count = count;
}

uint32_t rollback_progress_remaining(const struct rollback_progress *progress)
{
    const struct range all = all_items(progress);
    uint32_t count = 0;

    for (size_t i = 0; i < all.count; i++) {
        count += (all.items[i].flags & PENDING) != 0;
    }
    return count;
}

/* -- Texts ------------------------------------------------------------------------------------- */

struct bytes rollback_progress_plan_id(
    const struct rollback_progress *progress, struct bytes first_id, struct arena *arena)
{
    const struct range all = all_items(progress);
    char digits[2 * PLAN_ID_SIZE + 1] = "";
    uint8_t hash[SHA256_SIZE] = {0};
    struct bytes revision = {0};

    (void)text_next(&first_id, '-', &revision);
    add_to_hash(hash, first_id);
    for (size_t i = 0; i < all.count; i++) {
        if (all.items[i].flags != KEPT) { /* As for one entry, `keep` lines do not count. */
            add_to_hash(hash, bytes_of(&all.items[i], ID_SIZE + SIGNATURE_SIZE));
        }
    }
    text_write_hex(bytes_of(hash, PLAN_ID_SIZE), digits);
    return text_format(arena, "%.*s-%s", TEXT_OF(revision), digits);
}

struct bytes rollback_progress_encode(const struct rollback_progress *progress, struct arena *arena)
{
    const size_t size = strlen(PREFIX) + 2 * progress->items.size;
    char *text = arena_alloc(arena, size + 1);

    if (text == NULL) {
        return bytes_of(NULL, 0);
    }
    text_write_hex(buffer_bytes(&progress->items), stpcpy(text, PREFIX));
    return bytes_of(text, size);
}

enum err rollback_progress_decode(struct bytes text, struct rollback_progress *progress)
{
    const size_t item_size = 2 * sizeof(struct item);
    const bool is_whole = text_begins(text, PREFIX) && text.size > item_size &&
                          text.size % item_size == strlen(PREFIX);
    enum err err = is_whole ? ERR_OK : ERR_MALFORMED;

    for (size_t at = strlen(PREFIX); err == ERR_OK && at < text.size; at += item_size) {
        struct item item = {0};

        for (size_t i = 0; i < sizeof item; i++) {
            unsigned value;

            if (!text_read_hex(bytes_of(text.base + at + 2 * i, 2), &value)) {
                return ERR_MALFORMED;
            }
            ((uint8_t *)&item)[i] = (uint8_t)value;
        }
        err = append(progress, item);
    }
    sort(progress);
    progress->is_fixed = true;
    return err;
}
