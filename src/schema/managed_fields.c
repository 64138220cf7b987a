/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/managed_fields.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/text.h"
#include "schema/field_compare.h"
#include "schema/field_merge.h"
#include "schema/field_set.h"
#include "schema/schema_decode.h"

#define ANCIENT "ancient-changes"
#define BEFORE_FIRST_APPLY "before-first-apply"

struct manager {
    struct bytes name;
    struct bytes version;
    struct bytes subresource;
    struct bytes time; /* Empty: none. */
    bool is_applier;
    struct doc set;
    struct field_comparison change; /* Of the present write, in its version. */
};

struct managers {
    struct manager *items;
    uint32_t count;
    uint32_t capacity;
};

/* -- To and from documents ----------------------------------------------------------------------
 */

static struct manager *add(struct tree *tree, struct managers *managers, struct manager manager)
{
    if (managers->count == managers->capacity) {
        uint32_t capacity = managers->capacity == 0 ? 16 : 2 * managers->capacity;
        struct manager *bigger = arena_alloc_array(tree->arena, capacity, sizeof *bigger);
        if (bigger == NULL) {
            tree->err = tree->err == ERR_OK ? ERR_NO_MEMORY : tree->err;
            return NULL;
        }
        if (managers->count > 0) {
            memcpy(bigger, managers->items, managers->count * sizeof *bigger);
        }
        managers->items = bigger;
        managers->capacity = capacity;
    }
    managers->items[managers->count] = manager;
    return &managers->items[managers->count++];
}

static bool read_entry(const struct doc *entry, struct manager *out_manager)
{
    const struct doc *set = doc_get(entry, bytes_of_string("fieldsV1"));
    struct bytes operation = tree_text(entry, "operation");

    *out_manager = (struct manager){.name = tree_text(entry, "manager"),
        .version = tree_text(entry, "apiVersion"),
        .subresource = tree_text(entry, "subresource"),
        .time = tree_text(entry, "time"),
        .is_applier = text_is(operation, "Apply")};
    if (!text_is(tree_text(entry, "fieldsType"), "FieldsV1") || !field_set_is_valid(set) ||
        (!out_manager->is_applier && !text_is(operation, "Update"))) {
        return false;
    }
    out_manager->set = *set;
    return true;
}

/* False where the list is none, or anything in it is malformed. */
static bool read_managers(struct tree *tree, const struct doc *list, struct managers *out_managers)
{
    *out_managers = (struct managers){0};
    if (tree_count(list) > MANAGED_FIELDS_ALL_MAX) {
        return false;
    }
    for (uint32_t i = 0; i < tree_count(list); i++) {
        struct manager manager;
        if (!read_entry(&list->elements[i], &manager)) {
            *out_managers = (struct managers){0};
            return false;
        }
        (void)add(tree, out_managers, manager);
    }
    return true;
}

static int compare_managers(const void *a, const void *b)
{
    const struct manager *left = a;
    const struct manager *right = b;
    int order = left->is_applier == right->is_applier ? 0 : left->is_applier ? -1 : 1;

    order = order != 0 ? order : bytes_compare(left->time, right->time);
    order = order != 0 ? order : bytes_compare(left->name, right->name);
    order = order != 0 ? order : bytes_compare(left->version, right->version);
    return order != 0 ? order : bytes_compare(left->subresource, right->subresource);
}

static struct doc write_managers(struct tree *tree, struct managers *managers)
{
    struct doc list = doc_array();

    if (managers->count > 0) {
        qsort(managers->items, managers->count, sizeof *managers->items, compare_managers);
    }
    for (uint32_t i = 0; i < managers->count; i++) {
        const struct manager *manager = &managers->items[i];
        struct doc entry = doc_object();
        tree_set_some(tree, &entry, "manager", manager->name);
        tree_set(tree, &entry, "operation", doc_text(manager->is_applier ? "Apply" : "Update"));
        tree_set_some(tree, &entry, "apiVersion", manager->version);
        tree_set_some(tree, &entry, "time", manager->time);
        tree_set(tree, &entry, "fieldsType", doc_text("FieldsV1"));
        tree_set(tree, &entry, "fieldsV1", manager->set);
        tree_set_some(tree, &entry, "subresource", manager->subresource);
        tree_append(tree, &list, entry);
    }
    return list;
}

/* -- Managers -----------------------------------------------------------------------------------
 */

/* An applier is the same whatever version it applies. */
static struct manager *find(
    const struct managers *managers, const struct managed_fields_writer *writer, bool is_applier)
{
    for (uint32_t i = 0; i < managers->count; i++) {
        struct manager *manager = &managers->items[i];
        if (manager->is_applier == is_applier && bytes_are_equal(manager->name, writer->manager) &&
            bytes_are_equal(manager->subresource, writer->subresource) &&
            (is_applier || bytes_are_equal(manager->version, writer->version))) {
            return manager;
        }
    }
    return NULL;
}

static void drop_empty(struct managers *managers)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < managers->count; i++) {
        if (!field_set_is_empty(&managers->items[i].set)) {
            managers->items[kept++] = managers->items[i];
        }
    }
    managers->count = kept;
}

/* What nobody owns: the object's identity and what the server alone decides. */
static struct doc strip(struct tree *tree, struct doc set)
{
    static const char *const own[] = {"f:name", "f:namespace", "f:creationTimestamp", "f:selfLink",
        "f:uid", "f:clusterName", "f:generation", "f:managedFields", "f:resourceVersion", "."};
    const struct doc *there = doc_get(&set, bytes_of_string("f:metadata"));
    struct doc metadata;

    set = tree_shallow(tree, &set);
    (void)doc_object_remove(&set, bytes_of_string("f:apiVersion"));
    (void)doc_object_remove(&set, bytes_of_string("f:kind"));
    (void)doc_object_remove(&set, bytes_of_string("."));
    if (there == NULL || tree->err != ERR_OK) {
        return set;
    }
    metadata = tree_shallow(tree, there);
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++) {
        (void)doc_object_remove(&metadata, bytes_of_string(own[i]));
    }
    if (metadata.count == 0) {
        (void)doc_object_remove(&set, bytes_of_string("f:metadata"));
    } else {
        tree_set(tree, &set, "f:metadata", metadata);
    }
    return set;
}

static void strip_all(struct tree *tree, struct managers *managers)
{
    for (uint32_t i = 0; i < managers->count; i++) {
        managers->items[i].set = strip(tree, managers->items[i].set);
    }
    drop_empty(managers);
}

/* What any of these sets has; pairs of pairs, so that no set is copied once for each other one. The
 * sets are used up. */
static struct doc unite(struct tree *tree, struct doc *sets, uint32_t count)
{
    for (uint32_t step = 1; tree->err == ERR_OK && step < count; step *= 2) {
        for (uint32_t i = 0; i + step < count; i += 2 * step) {
            sets[i] = field_set_union(tree, &sets[i], &sets[i + step]);
        }
    }
    return count == 0 ? doc_object() : sets[0];
}

static struct doc *room_for_sets(struct tree *tree, const struct managers *managers)
{
    struct doc *sets = arena_alloc_array(tree->arena, managers->count, sizeof *sets);

    if (sets == NULL && tree->err == ERR_OK) {
        tree->err = arena_refusal(tree->arena, managers->count * sizeof *sets);
    }
    return sets;
}

/* Too many that updated: the oldest become one. */
static void put_together(struct tree *tree, struct managers *managers)
{
    uint32_t updaters = 0, count = 0;
    struct manager *ancient = NULL;
    struct doc *sets;

    for (uint32_t i = 0; i < managers->count; i++) {
        updaters += !managers->items[i].is_applier;
    }
    if (updaters <= MANAGED_FIELDS_UPDATERS_MAX) {
        return;
    }
    sets = room_for_sets(tree, managers);
    if (sets == NULL) {
        return;
    }
    qsort(managers->items, managers->count, sizeof *managers->items, compare_managers);
    for (uint32_t i = 0; i < managers->count && updaters > MANAGED_FIELDS_UPDATERS_MAX; i++) {
        struct manager *manager = &managers->items[i];
        if (manager->is_applier) {
            continue;
        }
        if (ancient == NULL) {
            ancient = manager;
            ancient->name = bytes_of_string(ANCIENT);
            ancient->subresource = bytes_of(NULL, 0);
            sets[count++] = manager->set;
            continue;
        }
        sets[count++] = manager->set;
        ancient->time = manager->time;
        manager->set = doc_object();
        updaters--;
    }
    ancient->set = unite(tree, sets, count);
    drop_empty(managers);
}

/* -- Updates ------------------------------------------------------------------------------------
 */

static bool is_in_other_version(
    const struct manager *manager, const struct managed_fields_writer *writer)
{
    return writer->converter.convert != NULL && !bytes_are_equal(manager->version, writer->version);
}

/* Metadata has the same paths in all versions. */
static bool is_only_metadata(const struct field_comparison *change)
{
    const struct doc *const sets[] = {&change->added, &change->modified, &change->removed};

    for (size_t i = 0; i < sizeof sets / sizeof sets[0]; i++) {
        if (sets[i]->count > (doc_get(sets[i], bytes_of_string("f:metadata")) != NULL ? 1U : 0U)) {
            return false;
        }
    }
    return true;
}

/* Compare in the writer's version, and for each manager in its own. */
static struct field_comparison compare_for_all(struct tree *tree, struct managers *managers,
    const struct field_version *before, const struct doc *after,
    const struct managed_fields_writer *writer)
{
    struct field_comparison change;

    field_compare(tree, before->object, &before->doc, after, &change);
    for (uint32_t i = 0; i < managers->count; i++) {
        struct manager *manager = &managers->items[i];
        uint32_t first = 0;

        manager->change = change;
        if (!is_in_other_version(manager, writer) || is_only_metadata(&change)) {
            continue;
        }
        while (!bytes_are_equal(managers->items[first].version, manager->version)) {
            first++;
        }
        if (first < i) {
            manager->change = managers->items[first].change;
        } else {
            (void)field_versions_compare(
                tree, &writer->converter, before, after, manager->version, &manager->change);
        }
    }
    return change;
}

/* Others lose what was changed or is gone. */
static void take_from_others(
    struct tree *tree, struct managers *managers, const struct manager *self)
{
    for (uint32_t i = 0; i < managers->count; i++) {
        struct manager *manager = &managers->items[i];
        if (manager != self) {
            struct doc left = field_set_difference(tree, &manager->set, &manager->change.modified);
            left = field_set_difference(tree, &left, &manager->change.added);
            manager->set = field_set_difference(tree, &left, &manager->change.removed);
        }
    }
}

static void note_update(struct tree *tree, struct managers *managers,
    const struct schema_struct *object, const struct doc *before, const struct doc *after,
    const struct managed_fields_writer *writer)
{
    struct manager *self = find(managers, writer, false);
    struct field_comparison comparison;
    struct doc changed;
    struct doc set;

    comparison = compare_for_all(
        tree, managers, &(struct field_version){writer->version, object, *before}, after, writer);
    changed = field_set_union(tree, &comparison.modified, &comparison.added);
    changed = strip(tree, changed);
    take_from_others(tree, managers, self);
    if (self == NULL) {
        if (!field_set_is_empty(&changed)) {
            (void)add(tree, managers,
                (struct manager){.name = writer->manager,
                    .version = writer->version,
                    .subresource = writer->subresource,
                    .time = writer->now,
                    .set = changed});
        }
    } else {
        set = field_set_difference(tree, &self->set, &comparison.removed);
        set = field_set_union(tree, &set, &changed);
        if (writer->dates_ownership ? !doc_is_equal(&set, &self->set)
                                    : !field_set_is_empty(&changed)) {
            self->time = writer->now;
        }
        self->set = set;
    }
    strip_all(tree, managers);
}

static const struct doc *list_of(const struct doc *object)
{
    return doc_get(doc_get(object, bytes_of_string("metadata")), bytes_of_string("managedFields"));
}

/* Somebody wants no fields to be managed: the list has one empty entry. */
static bool is_reset(const struct doc *list)
{
    return list != NULL && list->type == DOC_ARRAY && list->count == 1 &&
           list->elements[0].type == DOC_OBJECT && list->elements[0].count == 0;
}

struct doc managed_fields_update(struct tree *tree, const struct schema_struct *object,
    const struct doc *before, const struct doc *after, bool is_new,
    const struct managed_fields_writer *writer)
{
    const struct doc *given = writer->subresource.size > 0 ? NULL : list_of(after);
    struct managers managers;

    if (is_reset(given)) {
        return doc_array();
    }
    if (!read_managers(tree, given, &managers) || managers.count == 0) {
        (void)read_managers(tree, list_of(before), &managers);
    }
    if (managers.count == 0 && !is_new) {
        return doc_array();
    }
    note_update(tree, &managers, object, before, after, writer);
    put_together(tree, &managers);
    return write_managers(tree, &managers);
}

/* -- Applying -----------------------------------------------------------------------------------
 */

static struct bytes shown(struct tree *tree, const struct manager *manager)
{
    struct bytes text = text_format(tree->arena, "\"%.*s\"", TEXT_OF(manager->name));

    if (manager->subresource.size > 0) {
        text = text_format(tree->arena, "%.*s with subresource \"%.*s\"", TEXT_OF(text),
            TEXT_OF(manager->subresource));
    }
    return manager->is_applier ? text
                               : text_format(tree->arena, "%.*s using %.*s", TEXT_OF(text),
                                     TEXT_OF(manager->version));
}

/* For `count` conflicts more. */
static bool make_room(
    struct tree *tree, struct managed_fields_apply *apply, uint32_t count, uint32_t *capacity)
{
    uint32_t wanted = apply->conflicts_count + count;
    struct managed_fields_conflict *bigger;

    if (wanted <= *capacity) {
        return true;
    }
    bigger = arena_alloc_array(tree->arena, 2 * (size_t)wanted, sizeof *bigger);
    if (bigger == NULL) {
        tree->err = tree->err == ERR_OK ? ERR_NO_MEMORY : tree->err;
        return false;
    }
    if (apply->conflicts_count > 0) {
        memcpy(bigger, apply->conflicts, apply->conflicts_count * sizeof *bigger);
    }
    apply->conflicts = bigger;
    *capacity = 2 * wanted;
    return true;
}

/* What others own of the changed fields, in the order of the managers' names. */
static void find_conflicts(struct tree *tree, const struct managers *managers,
    const struct manager *self, const struct doc *contested,
    const struct managed_fields_writer *writer, struct managed_fields_apply *apply)
{
    uint32_t capacity = 0;

    for (uint32_t i = 0; i < managers->count; i++) {
        const struct manager *manager = &managers->items[i];
        struct doc changed =
            is_in_other_version(manager, writer)
                ? field_set_union(tree, &manager->change.modified, &manager->change.added)
                : *contested;
        struct doc both = field_set_intersection(tree, &manager->set, &changed);
        struct doc paths = doc_array();
        struct bytes name;
        if (manager == self || field_set_is_empty(&both)) {
            continue;
        }
        field_set_paths(tree, &both, &paths);
        name = shown(tree, manager);
        if (!make_room(tree, apply, paths.count, &capacity)) {
            return;
        }
        for (uint32_t j = 0; j < paths.count; j++) {
            CHECK(apply->conflicts_count < capacity);
            apply->conflicts[apply->conflicts_count++] = (struct managed_fields_conflict){
                .manager = name, .field = doc_bytes(&paths.elements[j])};
        }
    }
}

static struct doc prune_versions(struct tree *tree, const struct field_version *merged,
    const struct managers *managers, const struct manager *last,
    const struct managed_fields_writer *writer)
{
    struct field_owned *owned = arena_alloc_array(tree->arena, managers->count, sizeof *owned);
    uint32_t count = 0;

    if (owned == NULL) {
        tree->err = tree->err == ERR_OK ? ERR_NO_MEMORY : tree->err;
        return merged->doc;
    }
    for (uint32_t i = 0; i < managers->count; i++) {
        const struct manager *manager = &managers->items[i];
        uint32_t at = 0;

        while (at < count && !bytes_are_equal(owned[at].version, manager->version)) {
            at++;
        }
        if (at == count) {
            owned[count++] = (struct field_owned){manager->version, doc_object()};
        }
        owned[at].set = field_set_union(tree, &owned[at].set, &manager->set);
    }
    return field_versions_prune(tree, &writer->converter, merged,
        &(struct field_owned){last->version, last->set}, owned, count);
}

/* What the manager said before, says no longer, and nobody else owns goes. */
static struct doc prune(struct tree *tree, const struct schema_struct *object,
    const struct doc *merged, const struct managers *managers, const struct manager *last,
    const struct managed_fields_writer *writer)
{
    struct doc *sets = room_for_sets(tree, managers);
    bool has_versions = is_in_other_version(last, writer);
    struct doc owned;
    struct doc gone;

    for (uint32_t i = 0; i < managers->count; i++) {
        has_versions = has_versions || is_in_other_version(&managers->items[i], writer);
    }
    if (has_versions && !field_set_is_empty(&last->set)) {
        return prune_versions(tree, &(struct field_version){writer->version, object, *merged},
            managers, last, writer);
    }
    for (uint32_t i = 0; sets != NULL && i < managers->count; i++) {
        sets[i] = managers->items[i].set;
    }
    owned = unite(tree, sets, sets == NULL ? 0 : managers->count);
    owned = field_set_named(tree, object, &owned);
    gone = field_set_named(tree, object, &last->set);
    gone = field_set_difference(tree, &gone, &owned);
    return field_set_is_empty(&gone) ? *merged : field_prune(tree, object, merged, &gone);
}

/* Managers of an object that nobody managed so far: all there is was there before. */
static void begin_managing(struct tree *tree, struct managers *managers,
    const struct schema_struct *object, const struct doc *live,
    const struct managed_fields_writer *writer)
{
    struct managed_fields_writer before = *writer;
    struct doc nothing = doc_object();
    struct doc empty;

    if (schema_decode(object, &nothing, tree->arena, &empty, NULL, NULL) != ERR_OK) {
        tree->err = tree->err == ERR_OK ? ERR_NO_MEMORY : tree->err;
        return;
    }
    before.manager = bytes_of_string(BEFORE_FIRST_APPLY);
    before.subresource = bytes_of(NULL, 0);
    note_update(tree, managers, object, &empty, live, &before);
}

enum err managed_fields_apply(struct tree *tree, const struct schema_struct *object,
    const struct doc *live, const struct doc *config, const struct managed_fields_writer *writer,
    struct managed_fields_apply *apply, struct error *error)
{
    struct field_comparison comparison;
    struct managers managers;
    struct manager *self;
    struct manager last = {.name = writer->manager,
        .version = writer->version,
        .subresource = writer->subresource,
        .is_applier = true,
        .set = doc_object()};
    struct doc merged, changed, set, kept;
    enum err err = field_set_of(tree, object, config, &set, error);

    if (err != ERR_OK) {
        return err;
    }
    (void)read_managers(tree, list_of(live), &managers);
    if (managers.count == 0 &&
        tree_text(doc_get(live, bytes_of_string("metadata")), "uid").size > 0) {
        begin_managing(tree, &managers, object, live, writer);
    }
    self = find(&managers, writer, true);
    last = self != NULL ? *self : last;
    self = self != NULL ? self : add(tree, &managers, last);
    if (self == NULL || tree->err != ERR_OK) {
        return tree->err;
    }
    self->set = set;
    self->version = writer->version;
    merged = field_merge(tree, object, live, config);
    kept = strip(tree, set);
    if (!doc_is_equal(&kept, &last.set)) {
        merged = prune(tree, object, &merged, &managers, &last, writer);
    }
    if (tree->err != ERR_OK) {
        return tree->err;
    }
    err = schema_decode(object, &merged, tree->arena, &apply->merged, NULL, error);
    if (err != ERR_OK) {
        return err;
    }
    comparison = compare_for_all(tree, &managers,
        &(struct field_version){writer->version, object, *live}, &apply->merged, writer);
    changed = field_set_union(tree, &comparison.modified, &comparison.added);
    if (!apply->is_forced) {
        /* An applied empty value is not stored, but it changes the field all the same. */
        struct doc emptied = field_set_intersection(tree, &comparison.removed, &set);
        struct doc contested = field_set_union(tree, &changed, &emptied);

        find_conflicts(tree, &managers, self, &contested, writer, apply);
        if (apply->conflicts_count > 0) {
            return tree->err == ERR_OK ? ERR_CONFLICT : tree->err;
        }
    }
    take_from_others(tree, &managers, self);
    if (!field_set_is_empty(&changed) || !field_set_is_empty(&comparison.removed)) {
        self->time = writer->now;
    }
    strip_all(tree, &managers);
    apply->managers = write_managers(tree, &managers);
    return tree->err;
}

/* -- Comparing objects --------------------------------------------------------------------------
 */

static struct doc without_times(struct tree *tree, const struct doc *object)
{
    const struct doc *there = doc_get(object, bytes_of_string("metadata"));
    const struct doc *list = list_of(object);
    struct doc copy = tree_shallow(tree, object);
    struct doc metadata = there == NULL ? doc_object() : tree_shallow(tree, there);
    struct doc entries = doc_array();

    for (uint32_t i = 0; i < tree_count(list); i++) {
        struct doc entry = tree_shallow(tree, &list->elements[i]);
        if (entry.type == DOC_OBJECT) {
            (void)doc_object_remove(&entry, bytes_of_string("time"));
        }
        tree_append(tree, &entries, entry);
    }
    tree_set(tree, &metadata, "managedFields", entries);
    tree_set(tree, &copy, "metadata", metadata);
    return copy;
}

bool managed_fields_are_alike(struct tree *tree, const struct doc *a, const struct doc *b)
{
    struct doc left;
    struct doc right;

    /* Most writes differ here, which saves comparing the managed fields. */
    if (!doc_is_equal(tree_at(a, "status"), tree_at(b, "status")) ||
        !doc_is_equal(tree_at(a, "spec"), tree_at(b, "spec"))) {
        return false;
    }
    if (doc_is_equal(a, b)) {
        return true;
    }
    if (tree_count(list_of(a)) == 0 && tree_count(list_of(b)) == 0) {
        return false;
    }
    left = without_times(tree, a);
    right = without_times(tree, b);
    return doc_is_equal(&left, &right);
}

static bool is_same_manager(const struct doc *a, const struct doc *b)
{
    static const char *const identity[] = {"manager", "operation", "apiVersion", "subresource"};

    for (size_t i = 0; i < sizeof identity / sizeof identity[0]; i++) {
        if (!bytes_are_equal(tree_text(a, identity[i]), tree_text(b, identity[i]))) {
            return false;
        }
    }
    return true;
}

static const struct doc *find_entry(const struct doc *list, const struct doc *entry)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (is_same_manager(&list->elements[i], entry)) {
            return &list->elements[i];
        }
    }
    return NULL;
}

bool managed_fields_reorder(
    struct tree *tree, const struct doc *object, const struct doc *old, struct doc *out_object)
{
    const struct doc *list = list_of(object), *order = list_of(old);
    const uint32_t count = tree_count(list);
    struct doc entries = doc_array(), metadata;
    uint32_t same = 0;

    if (count != tree_count(order) || count > MANAGED_FIELDS_ALL_MAX) {
        return false;
    }
    while (same < count && is_same_manager(&list->elements[same], &order->elements[same])) {
        same++;
    }
    if (same == count) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct doc *entry = find_entry(list, &order->elements[i]);

        if (entry == NULL || find_entry(order, &list->elements[i]) == NULL) {
            return false;
        }
        tree_append(tree, &entries, *entry);
    }
    metadata = tree_shallow(tree, doc_get(object, bytes_of_string("metadata")));
    tree_set(tree, &metadata, "managedFields", entries);
    *out_object = tree_shallow(tree, object);
    tree_set(tree, out_object, "metadata", metadata);
    return tree->err == ERR_OK;
}
