/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/check/rollback_check_impl.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/diff/value_lines.h"
#include "history/releases/release.h"
#include "history/rollback/scope/rollback_filter.h"
#include "history/rollback/scope/rollback_history.h"
#include "history/rollback/scope/rollback_managers.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/registry/type_registry.h"

enum { MEMORY_MAX = 256 << 20, STATES = 3 };

static void check_deinit(struct check *check)
{
    map_deinit(&check->notes);
    map_deinit(&check->releases);
    arena_deinit(&check->arena);
    arena_deinit(&check->scratch);
}

/* -- Fields ------------------------------------------------------------------------------------ */

/* The fields in which two versions differ. */
struct fields {
    struct diff diff;
    struct map by_path;
};

static void fields_deinit(struct fields *fields)
{
    map_deinit(&fields->by_path);
}

static bool is_empty(const struct doc *value)
{
    return value == NULL ||
           ((value->type == DOC_OBJECT || value->type == DOC_ARRAY) && value->count == 0);
}

/* Add to what `fields->diff` has. An empty map or list is the same as none. */
static void find_fields(struct check *check, const struct check_subject *subject,
    const struct doc *old, const struct doc *new, struct fields *fields)
{
    struct diff *diff = &fields->diff;
    uint32_t count = 0;

    check_init_map(check, &fields->by_path);
    diff_find(&check->tree, subject->kind, old, new, DIFF_LEAVES | DIFF_SECRETS, diff);
    for (uint32_t i = 0; i < diff->count && check->tree.err == ERR_OK; i++) {
        struct diff_field *field = &diff->fields[count];

        *field = diff->fields[i];
        if (!is_empty(field->before) || !is_empty(field->after)) {
            check->tree.err = map_set(&fields->by_path, field->path, field);
            count++;
        }
    }
    diff->count = count;
}

enum { TARGET, CHANGED, NOW, END, VERSIONS };

/* Count how often one version of a value has each line or item. */
static void count_lines(
    struct check *check, struct map *lines, const struct doc *value, int version)
{
    const struct sequence own = value_lines_of(&check->tree, value).lines;

    for (uint32_t i = 0; i < own.count && check->tree.err == ERR_OK; i++) {
        struct bytes line = own.items[i];
        int64_t *counts;

        line.size -= line.size > 0 && line.base[line.size - 1] == '\n';
        counts = map_get(lines, line);
        if (counts == NULL) {
            counts = arena_alloc_array(&check->scratch, VERSIONS, sizeof *counts);
            check->tree.err =
                counts == NULL ? ERR_TOO_BIG
                               : map_set(lines, line, memset(counts, 0, VERSIONS * sizeof *counts));
        }
        if (counts != NULL) {
            counts[version]++;
        }
    }
}

/* Whether `done` takes out the lines that `change` put in, and the other way round. A later change
 * may already have done a part of that. */
static bool undoes(
    struct check *check, const struct diff_field *done, const struct diff_field *change)
{
    AUTO(map_deinit) struct map lines = {0};
    uint32_t cursor = 0;
    struct bytes line;
    void *value;
    bool has_evidence = done->before != done->after; /* Counts do not show a mere reordering. */

    check_init_map(check, &lines);
    count_lines(check, &lines, change->before, TARGET);
    count_lines(check, &lines, change->after, CHANGED);
    count_lines(check, &lines, done->before, NOW);
    count_lines(check, &lines, done->after, END);
    while (map_next(&lines, &cursor, &line, &value)) {
        const int64_t *counts = value;
        const int64_t asked = counts[TARGET] - counts[CHANGED], made = counts[END] - counts[NOW];

        if (made != asked && (counts[NOW] == counts[CHANGED] || asked == 0 || made * asked < 0)) {
            return false;
        }
        has_evidence |= asked != 0;
    }
    return has_evidence;
}

/* Whether `change` has already been taken out of a value that has other, later changes. */
static bool is_undone(struct check *check, const struct doc *value, const struct diff_field *change)
{
    return change->before != NULL &&
           undoes(check, &(struct diff_field){.before = value, .after = value}, change);
}

/* An object that an earlier entry has deleted for a replacement keeps its later changes. */
static const struct object *find_present(
    const struct check *check, const struct check_subject *subject, const struct object *otherwise)
{
    const struct object *object = subject->before;

    if (object == NULL && subject->after != NULL && check->options->replaces) {
        object = rollback_history_removed(check->source->history, subject->encoded);
    }
    return object != NULL ? object : otherwise;
}

/* The first field that is not as requested; empty if there is none. The fields that changed from
 * `from` to `to` must be set back, and all others must stay as they are now. */
static struct bytes find_wrong_field(struct check *check, const struct check_subject *subject,
    const struct object *from, const struct object *to)
{
    AUTO(fields_deinit) struct fields asked = {0};
    AUTO(fields_deinit) struct fields done = {0};
    AUTO(fields_deinit) struct fields left = {0};
    AUTO(fields_deinit) struct fields kept = {0};
    const struct object *now = find_present(check, subject, to);
    const struct doc target = check_open(check, subject->kind, from);
    const struct doc changed = to == from ? target : check_open(check, subject->kind, to);
    const struct doc before = now == to ? changed : check_open(check, subject->kind, now);
    const struct doc end = check_open(check, subject->kind, subject->end);
    const struct diff *lists[] = {&asked.diff, &done.diff};

    if (target.type == DOC_NULL || changed.type == DOC_NULL || end.type == DOC_NULL) {
        return bytes_of_string("a version that cannot be read");
    }
    find_fields(check, subject, &target, &changed, &asked);
    find_fields(check, subject, &before, &end, &done);
    find_fields(check, subject, &target, &end, &left);
    for (size_t list = 0; list < 2; list++) {
        for (uint32_t i = 0; i < lists[list]->count; i++) {
            const struct diff_field *field = &lists[list]->fields[i];
            const struct diff_field *rest = map_get(&left.by_path, field->path);
            const struct diff_field *made = map_get(&done.by_path, field->path);
            /* A field that only the write adds is a default, or comes from admission. */
            const bool is_added = field->before == NULL && rest != NULL && rest->before == NULL &&
                                  !subject->is_excluded;
            const bool is_right =
                list == 0 ? rest == NULL || (made != NULL && undoes(check, made, field)) ||
                                (made == NULL && is_undone(check, rest->after, field))
                          : is_added || map_get(&asked.by_path, field->path) != NULL;

            if (is_right || check_allows_field(check, subject, &end, list == 0 ? rest : field)) {
                continue;
            }
            if (kept.diff.capacity == 0) {
                fields_deinit(&kept);
                check_add_kept_fields(check, subject, &kept.diff);
                find_fields(check, subject, NULL, NULL, &kept);
            }
            if (map_get(&kept.by_path, field->path) == NULL) {
                return field->path;
            }
        }
    }
    return bytes_of(NULL, 0);
}

/* -- Objects ----------------------------------------------------------------------------------- */

#define WHY(...) text_format(&check->scratch, __VA_ARGS__)

/* A claim that was not bound at the target has got its volume later. */
static struct bytes compare_volumes(struct check *check, const struct check_subject *subject)
{
    const struct object *last = object_map_get(&check->source->history->last, subject->encoded);
    const struct bytes has = object_peek_text(subject->end, "spec", "volumeName");
    struct bytes had = object_peek_text(subject->then, "spec", "volumeName");

    last = check_is_same(subject->then, subject->before) ? subject->before : last;
    if (had.size == 0 && check_is_same(subject->then, last)) {
        had = object_peek_text(last, "spec", "volumeName");
    } else if (had.size == 0 && !check_is_same(subject->then, subject->end)) {
        return bytes_of_string("it is another claim than at the target, with other data");
    }
    return had.size == 0 || bytes_are_equal(had, has) ||
                   check_find(check, &subject->key)->loses_data
               ? bytes_of(NULL, 0)
               : WHY("it would not have the data of volume %.*s", TEXT_OF(had));
}

/* What is outside the scope must stay. Controllers may react to the plan, which lists that. */
static struct bytes compare_with_present(struct check *check, const struct check_subject *subject)
{
    struct bytes path = {0};

    if (!subject->is_excluded && !check_find(check, &subject->key)->has_step) {
        return path;
    }
    if (subject->before != NULL && subject->end == NULL) {
        return bytes_of_string(subject->is_excluded
                                   ? "it is excluded, but would be deleted with its namespace or "
                                     "owner; --keep-new prevents that"
                                   : "it is outside the scope, but would be deleted");
    }
    if (subject->before != NULL &&
        object_revision(subject->before) != object_revision(subject->end)) {
        path = find_wrong_field(check, subject, subject->before, subject->before);
    }
    return path.size > 0 ? WHY("it should stay as it is, but %.*s would change", TEXT_OF(path))
                         : path;
}

static struct bytes compare_with_target(struct check *check, const struct check_subject *subject)
{
    const struct object *to = subject->after != NULL ? subject->after : subject->before;
    const char *revived = check_find_revived(check, subject);
    struct bytes wrong = {0};

    if (revived != NULL) {
        return bytes_of_string(revived);
    }
    if (subject->then == NULL && subject->end != NULL &&
        !check_is_same(subject->before, subject->end)) {
        return bytes_of_string("it would be deleted, and then created again with another UID");
    }
    if (subject->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM && subject->then != NULL &&
        subject->end != NULL && !check_is_same(subject->then, subject->after)) {
        wrong = compare_volumes(check, subject);
    }
    if (wrong.size > 0 || (subject->then == NULL && subject->end == NULL) ||
        check_allows_object(check, subject)) {
        return wrong;
    }
    if (subject->end == NULL && subject->before != NULL) {
        return bytes_of_string("it existed at the target, but would be deleted");
    }
    if (subject->then == NULL || subject->end == NULL) {
        return bytes_of_string(subject->then == NULL ? "created since" : "deleted since");
    }
    wrong = find_wrong_field(check, subject, subject->then, to != NULL ? to : subject->then);
    return wrong.size > 0 ? WHY("it would differ from the target in %.*s", TEXT_OF(wrong)) : wrong;
}

/* -- The scope --------------------------------------------------------------------------------- */

static bool is_terminating(const struct object *object)
{
    return object != NULL && object_peek_has(object, "metadata", "deletionTimestamp");
}

static const struct object *get_live(const struct view *view, const struct object_key *key)
{
    const struct object_key namespace = lookup_cluster_key(KIND_NAMESPACE, key->namespace);
    const struct object *object = view != NULL ? view_get(view, key) : NULL;

    return object == NULL || is_terminating(object) ||
                   (key->namespace.size > 0 && is_terminating(view_get(view, &namespace)))
               ? NULL
               : object;
}

static bool is_covered(const struct check *check, const struct check_subject *subject)
{
    const struct object_key key = lookup_cluster_key(KIND_NAMESPACE, subject->key.namespace);
    const struct rollback_scope *namespace = check_find(check, &key)->scope;

    return check->scope->kind == NULL || check_find(check, &subject->key)->scope != NULL ||
           (namespace != NULL &&
               (!namespace->omits_contents ||
                   (check->source->after != NULL && get_live(check->source->after, &key) == NULL)));
}

/* A revert asks only for what its changes wrote, and an undelete only for what is gone. */
static bool is_asked_for(const struct check *check, const struct check_subject *subject)
{
    const struct object *then = subject->then, *after = subject->after;

    if (check->options->only_gone) {
        return then != NULL &&
               (subject->before == NULL ||
                   (subject->end != NULL && !check_is_same(subject->before, subject->end)));
    }
    if (check->source->after == NULL || (then == NULL) != (after == NULL)) {
        return true;
    }
    return then != NULL && object_revision(then) != object_revision(after);
}

/* Whether the object belongs to a Helm release whose record goes back to the target. The revert of
 * a release does not ask for what others have edited meanwhile. */
static bool is_member(struct check *check, const struct check_subject *subject)
{
    const struct object *object = subject->then != NULL ? subject->then : subject->before;
    const struct rollback_release *reverted = &check->source->history->release;
    struct bytes namespace, name;
    struct doc annotations;

    if (check->releases.count == 0 || object == NULL ||
        (reverted->is_found && !rollback_release_wrote(reverted, &subject->key)) ||
        doc_msgpack_decode(object_peek_value(object, "metadata", "annotations"), &check->scratch,
            &annotations, NULL) != ERR_OK) {
        return false;
    }
    namespace = tree_text(&annotations, "meta.helm.sh/release-namespace");
    name = tree_text(&annotations, "meta.helm.sh/release-name");
    return name.size > 0 &&
           map_get(&check->releases, WHY("%.*s/%.*s", TEXT_OF(namespace), TEXT_OF(name))) != NULL;
}

static void mark_restored(struct check *check, const struct check_subject *subject)
{
    const struct object_key namespace = lookup_cluster_key(KIND_NAMESPACE, subject->key.namespace);

    if (subject->kind->builtin == KIND_CONFIG_MAP || subject->kind->builtin == KIND_SECRET ||
        rollback_is_workload(subject->kind)) {
        check_add(check, &subject->key)->is_restored = true;
        check_add(check, &namespace)->has_restored = true;
    }
}

static struct bytes compare(struct check *check, struct check_subject *subject)
{
    const struct rollback_source *source = check->source;
    const bool is_in_scope = is_covered(check, subject);
    const bool is_outside = !is_in_scope && is_member(check, subject);
    struct bytes why;

    if (!is_in_scope && !is_outside && subject->before == subject->end) {
        return bytes_of(NULL, 0);
    }
    if (is_in_scope || is_outside
            ? rollback_filter_excludes(source, check->scope, &subject->key)
            : source->filter != NULL && rollback_filter_names(source, &subject->key)) {
        /* A selector does not protect a workload from a restart. */
        subject->is_excluded = subject->end == NULL || rollback_filter_names(source, &subject->key);
        subject->is_named = false;
    } else if ((is_in_scope || is_outside) && is_asked_for(check, subject)) {
        mark_restored(check, subject);
        why = check_allows_kind(subject) ? bytes_of(NULL, 0) : compare_with_target(check, subject);
        return why.size > 0 && is_outside
                   ? WHY("the record of its Helm release goes back, so name it too: %.*s",
                         TEXT_OF(why))
                   : why;
    }
    return check_allows_kind(subject) ? bytes_of(NULL, 0) : compare_with_present(check, subject);
}

static void examine(struct check *check, const struct object *object)
{
    const struct rollback_source *source = check->source;
    struct check_subject subject = {
        .key = lookup_key(object), .encoded = object_key_encoded(object)};
    const struct object_key *key = &subject.key;
    const struct rollback_scope *scope = check_find(check, key)->scope;
    struct bytes why;

    subject.kind = registry_kind_of(check->end, key);
    subject.kind = subject.kind != NULL ? subject.kind : registry_kind_of(source->now, key);
    subject.kind = subject.kind != NULL ? subject.kind : registry_kind_of(source->then, key);
    subject.then = get_live(source->then, key);
    subject.after = get_live(source->after, key);
    subject.before = get_live(source->now, key);
    subject.end = get_live(check->end, key);
    subject.is_named = scope != NULL;
    why = subject.kind != NULL ? compare(check, &subject) : bytes_of(NULL, 0);
    if (why.size > 0) {
        check_report(check, subject.kind, key, why);
    }
    arena_reset(&check->scratch);
}

/* Examine each object that does not have one version in the target, present and end states. */
static void examine_all(struct check *check)
{
    const struct view *views[STATES] = {check->source->then, check->source->now, check->end};
    struct object_map_cursor cursors[STATES];
    const struct object *next[STATES];

    for (int i = 0; i < STATES; i++) {
        object_map_seek(&cursors[i], view_map(views[i]), bytes_of(NULL, 0));
        next[i] = object_map_next(&cursors[i]);
    }
    while (check->tree.err == ERR_OK && (next[0] != NULL || next[1] != NULL || next[2] != NULL)) {
        const struct object *first = next[0];
        int unchanged = 0;

        for (int i = 1; i < STATES; i++) {
            first = rollback_managers_compare_keys(first, next[i]) <= 0 ? first : next[i];
        }
        for (int i = 0; i < STATES; i++) {
            if (next[i] != NULL &&
                bytes_are_equal(object_key_encoded(next[i]), object_key_encoded(first))) {
                unchanged += object_revision(next[i]) == object_revision(first);
                next[i] = object_map_next(&cursors[i]);
            }
        }
        if (unchanged < STATES) {
            examine(check, first);
        }
    }
}

/* -- The request and the plan ------------------------------------------------------------------ */

static void note_step(struct check *check, const struct rollback_step *step)
{
    const struct object *record = view_get(check->source->now, &step->key);
    struct bytes name;

    check_add(check, &step->key)->has_step = true;
    check_add(check, &step->key)->has_restore |= step->verb == ROLLBACK_RESTORE;
    record = record != NULL ? record : view_get(check->end, &step->key);
    if (release_is_helm_record(record) &&
        object_peek_label(record, bytes_of_string("name"), &name) && check->tree.err == ERR_OK) {
        name = text_format(&check->arena, "%.*s/%.*s", TEXT_OF(step->key.namespace), TEXT_OF(name));
        check->tree.err = name.size > 0 ? map_set(&check->releases, name, check) : ERR_TOO_BIG;
    }
}

static void note_line(struct check *check, uint32_t place)
{
    const struct rollback_consequence *line = &check->plan->consequences[place];
    struct check_note *note = check_add(check, &line->key);

    note->loses_data |= line->effect == ROLLBACK_DELETES_DATA;
    note->has_warning |= line->effect == ROLLBACK_WARNS;
    if (line->effect == ROLLBACK_COLLECTS || line->effect == ROLLBACK_DELETES_DATA) {
        note->deletion = place + 1;
    }
    if (line->effect == ROLLBACK_KEEPS) {
        note->line = place + 1;
        note->is_unmet |= line->keep == ROLLBACK_KEEP_UNMET;
    }
}

enum err rollback_check(struct rollback *plan, const struct rollback_source *source,
    const struct rollback_scope *scope, const struct rollback_options *options,
    const struct view *end, rollback_may_read_fn may_read)
{
    AUTO(check_deinit)
    struct check check = {.plan = plan,
        .source = source,
        .scope = scope,
        .options = options,
        .end = end,
        .may_read = may_read,
        .arena.size_max = MEMORY_MAX,
        .scratch.size_max = MEMORY_MAX,
        .tree.arena = &check.scratch};

    check_init_map(&check, &check.notes);
    check_init_map(&check, &check.releases);
    for (; scope != NULL && scope->kind != NULL; scope = scope->also) {
        const struct object_key key = rollback_scope_key(scope);
        const struct object_key namespace = lookup_cluster_key(
            KIND_NAMESPACE, scope->kind->builtin == KIND_NAMESPACE ? key.name : key.namespace);

        check_add(&check, &key)->scope = scope;
        check_add(&check, &namespace)->has_scope = true;
    }
    for (uint32_t i = 0; i < plan->count; i++) {
        note_step(&check, &plan->steps[i]);
    }
    for (uint32_t i = 0; i < plan->consequences_count; i++) {
        note_line(&check, i);
    }
    examine_all(&check);
    if (!plan->is_incomplete) {
        check_pods(&check);
        check_starts(&check);
    }
    return check.tree.err;
}
