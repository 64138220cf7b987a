/* SPDX-License-Identifier: Apache-2.0 */
/* What a tool believes after a rollback has changed its objects, or Helm's records. */
#include "history/releases/undo/release_undo_impl.h"

#include "base/text_match.h"

/* -- Helm's records ---------------------------------------------------------------------------- */

struct helm_records {
    const struct object *latest, *deployed;
};

static uint64_t number_of(const struct object *record)
{
    return release_helm_record_of(record).number;
}

static bool is_deployed(const struct object *record)
{
    return text_is(release_helm_record_of(record).status, "deployed");
}

/* The record with the key `except` does not count. */
static struct helm_records read_records(
    const struct view *view, struct bytes namespace, struct bytes name, struct bytes except)
{
    struct helm_records records = {0};
    struct object_key_range ranges[2];
    const struct object *record;
    struct view_list list;

    if (name.size == 0 || release_helm_ranges(namespace, name, ranges) != ERR_OK) {
        return records;
    }
    for (size_t i = 0;
         i < 2 && view_list_init(&list, view, &ranges[i], bytes_of(NULL, 0), 0) == ERR_OK; i++) {
        while ((record = view_list_next(&list)) != NULL) {
            if (!bytes_are_equal(release_helm_record_of(record).name, name) ||
                bytes_are_equal(object_key_encoded(record), except)) {
                continue;
            }
            records.latest =
                number_of(record) > number_of(records.latest) ? record : records.latest;
            if (is_deployed(record) && number_of(record) > number_of(records.deployed)) {
                records.deployed = record;
            }
        }
    }
    return records;
}

const struct object *release_undo_rival(const struct view *view, const struct object *record)
{
    const struct bytes key = object_key_encoded(record);

    return is_deployed(record) ? read_records(view, release_undo_decode(key).namespace,
                                     release_helm_record_of(record).name, key)
                                     .deployed
                               : NULL;
}

/* See helm pkg/action/upgrade.go, errPending. */
struct bytes release_undo_pending(struct tree *tree, const struct object *record)
{
    if (!text_begins(release_helm_record_of(record).status, "pending-")) {
        return bytes_of(NULL, 0);
    }
    return text_format(tree->arena,
        "the Helm release %.*s returns to %.*s, and Helm will refuse to upgrade it; "
        "for the state before that operation, roll back with --to %llu",
        TEXT_OF(release_helm_record_of(record).name),
        TEXT_OF(release_helm_record_of(record).status),
        (unsigned long long)object_created_revision(record) - 1);
}

static struct bytes rollback_command(struct tree *tree, const struct object *record)
{
    return text_format(tree->arena, "%s rollback %.*s %llu -n %.*s",
        release_undo_helm_program(object_key_encoded(record)),
        TEXT_OF(shell_quote(release_helm_record_of(record).name, tree->arena)),
        (unsigned long long)number_of(record),
        TEXT_OF(release_undo_decode(object_key_encoded(record)).namespace));
}

/* -- Beliefs ----------------------------------------------------------------------------------- */

static struct object_key helm_release_of(struct tree *tree, const struct object *object)
{
    const struct doc annotations = release_undo_peek(tree, object, "metadata", "annotations");

    return (struct object_key){.resource = bytes_of_string("helm"),
        .namespace = tree_text(&annotations, "meta.helm.sh/release-namespace"),
        .name = tree_text(&annotations, "meta.helm.sh/release-name")};
}

struct bytes release_undo_owner(struct tree *tree, const struct object *object)
{
    const struct bytes metadata = object_peek_value(object, "metadata", NULL);
    struct object_key helm;

    if (!text_contains(metadata, "meta.helm.sh/") && !text_contains(metadata, "argoproj.io/") &&
        !text_contains(metadata, "fluxcd.io/")) {
        return bytes_of(NULL, 0);
    }
    helm = helm_release_of(tree, object);
    return helm.name.size > 0 ? release_undo_encode(tree, &helm)
                              : release_undo_tracker(tree, object, bytes_of(NULL, 0));
}

static struct bytes instance_of(const struct object *object)
{
    struct bytes name;

    return object_peek_label(object, bytes_of_string("app.kubernetes.io/instance"), &name)
               ? name
               : bytes_of(NULL, 0);
}

bool release_undo_is_adopted(
    struct tree *tree, enum gitops_tool tool, const struct object *then, const struct object *now)
{
    const struct bytes none = {0};
    struct bytes tracker;

    if (tool == GITOPS_HELM) {
        return !bytes_are_equal(release_undo_owner(tree, then), release_undo_owner(tree, now));
    }
    tracker = release_undo_tracker(tree, now, none);
    /* Argo CD can also track by a label. */
    return tracker.size > 0 ? !bytes_are_equal(release_undo_tracker(tree, then, none), tracker)
                            : !bytes_are_equal(instance_of(then), instance_of(now));
}

/* Whether Helm did nothing between two states, and so has no part in the changes. */
static bool is_idle(struct helm_records then, struct helm_records after)
{
    return !release_helm_record_of(then.latest).is_pending &&
           number_of(then.latest) == number_of(after.latest) &&
           bytes_are_equal(release_helm_record_of(then.latest).status,
               release_helm_record_of(after.latest).status);
}

static struct release_belief belief_of_helm(struct tree *tree, const struct release_views *views,
    const struct object_key *release, const char *overruler)
{
    const struct bytes none = {0}, name = release->name;
    const struct helm_records then = read_records(views->then, release->namespace, name, none);
    const struct helm_records now = read_records(views->planned, release->namespace, name, none);
    const struct helm_records after =
        views->after != NULL ? read_records(views->after, release->namespace, name, none) : now;
    struct bytes text;

    if (number_of(then.deployed) == number_of(now.deployed) ||
        (views->after != NULL && is_idle(then, after))) {
        return (struct release_belief){0};
    }
    if (now.deployed == NULL) {
        return (struct release_belief){then.deployed,
            text_format(tree->arena, "Helm has no deployed revision of %.*s", TEXT_OF(name))};
    }
    text = text_format(tree->arena,
        "Helm still has revision %llu of %.*s as deployed, so its next upgrade can repeat the "
        "change",
        (unsigned long long)number_of(now.deployed), TEXT_OF(name));
    if (overruler != NULL) {
        return (struct release_belief){
            now.deployed, text_format(tree->arena,
                              "%.*s; %s manages this release, and would undo a rollback by Helm",
                              TEXT_OF(text), overruler)};
    }
    /* `helm rollback` restores all objects, undoes later and failed revisions, and deletes what
     * they added. */
    if (views->is_whole && number_of(after.latest) == number_of(now.latest) &&
        then.deployed != NULL && then.deployed == then.latest &&
        object_map_get(view_map(views->planned), object_key_encoded(then.deployed)) != NULL) {
        text = text_format(tree->arena, "%.*s; to make Helm agree, run: %.*s", TEXT_OF(text),
            TEXT_OF(rollback_command(tree, then.deployed)));
    } else {
        text =
            text_format(tree->arena, "%.*s; correct the values or the chart first", TEXT_OF(text));
    }
    return (struct release_belief){now.deployed, text};
}

static struct release_state state_of(
    struct tree *tree, const struct view *view, const struct object_key *tracker)
{
    const enum gitops_tool tool =
        text_is(tracker->resource, "applications") ? GITOPS_ARGO_CD : GITOPS_FLUX;
    struct release_state state = {0};

    if (tree->err == ERR_OK) {
        tree->err =
            release_read_state(view, tool, tracker->namespace, tracker->name, tree->arena, &state);
    }
    return state;
}

static struct release_belief belief_of_tracker(
    struct tree *tree, const struct release_views *views, const struct object_key *tracker)
{
    const struct release_state then = state_of(tree, views->then, tracker);
    const struct release_state now = state_of(tree, views->planned, tracker);
    const struct release_state after =
        views->after != NULL ? state_of(tree, views->after, tracker) : now;

    if (now.latest.size == 0 || bytes_are_equal(then.deployed, now.latest) ||
        (!then.is_pending && !after.is_pending && bytes_are_equal(then.deployed, after.deployed))) {
        return (struct release_belief){0};
    }
    return (struct release_belief){view_get(views->planned, tracker),
        text_format(tree->arena, "%s still wants %.*s, and applies it again %s",
            gitops_tracking_source(tracker)->tool,
            (int)(now.latest.size < RELEASE_UNDO_COMMIT_SIZE ? now.latest.size
                                                             : RELEASE_UNDO_COMMIT_SIZE),
            (const char *)now.latest.base,
            now.corrects_drift ? "unless it is suspended" : "with its next sync")};
}

struct release_belief release_undo_belief(
    struct tree *tree, const struct release_views *views, const struct object *object)
{
    const struct object_key owner = release_undo_decode(release_undo_owner(tree, object));

    if (text_is(owner.resource, "helm")) {
        return belief_of_helm(tree, views, &owner, release_undo_overruler(tree, object));
    }
    return text_is(owner.resource, "applications") || text_is(owner.resource, "kustomizations")
               ? belief_of_tracker(tree, views, &owner)
               : (struct release_belief){0};
}

const char *release_undo_warning(const struct release *release)
{
    return release->tool == GITOPS_HELM
               ? "Helm's record does not change, so its next upgrade can apply the change again"
               : "the next sync will apply the change again, unless it is reverted at its source";
}
