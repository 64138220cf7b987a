/* SPDX-License-Identifier: Apache-2.0 */
/* The changes around an incident: the release that contains its cause, or else the latest ones. */
#include "history/incidents/result/incidents_result.h"

#include "base/text.h"
#include "history/releases/gitops_tracking.h"
#include "state/mirror.h"
#include "state/object_peek.h"

enum {
    RELEASE_MS = 120000, /* Maximum distance from a change to the start or end of its release. */
    PAUSE_MS = 10000,    /* Maximum gap between the writes of a tool that sends no session ID. */
    RECENT_MS = 900000,
    RECENT_MAX = 5,
    CHANGES_MAX = 2048
};

/* -- Releases ---------------------------------------------------------------------------------- */

struct collection {
    struct incident_search *search;
    struct incident_release release;
    bool is_tool;     /* The release's author is a deployment tool. */
    uint64_t time_ms; /* Time of the last change that was added. */
    uint32_t changes;
};

/* Whether the change counts as part of a release. Helm's own release Secrets do not. */
static bool is_deployed(const struct incident_search *search, const struct past_change *change)
{
    struct object_owner owner;

    return query_is_visible(search->query, change) &&
           !text_is(change->header->actor.method, MIRROR_BY_INITIAL) &&
           !text_begins(incidents_parts(change->key).name, "sh.helm.release.") &&
           !object_peek_controller(change->after != NULL ? change->after : change->before, &owner);
}

static enum err on_release_change(void *data, const struct past_change *change)
{
    struct collection *collection = data;
    struct incident_search *search = collection->search;
    struct incident_release *release = &collection->release;
    const struct actor *actor = &change->header->actor;
    uint64_t time_ms = change->header->time_ms;

    if (++collection->changes > CHANGES_MAX ||
        (collection->is_tool && (time_ms > collection->time_ms + PAUSE_MS ||
                                    time_ms + PAUSE_MS < collection->time_ms))) {
        return ERR_CANCELED;
    }
    if (!is_deployed(search, change) ||
        (collection->is_tool && !gitops_tracking_is_deploy_tool(actor->agent) &&
            !gitops_tracking_is_deploy_tool(actor->user))) {
        return ERR_OK;
    }
    collection->time_ms = time_ms;
    release->first = change->revision < release->first ? change->revision : release->first;
    release->last = change->revision > release->last ? change->revision : release->last;
    tree_set_bytes(&search->tree, &release->objects, incidents_copy_text(search, change->key),
        doc_bool(change->after == NULL ||
                 object_peek_has(change->after, "metadata", "deletionTimestamp")));
    return search->tree.err;
}

static struct incident_release read_release(
    struct incident_search *search, const struct incident_candidate *cause, struct bytes namespace)
{
    const struct doc *who = tree_at(&cause->item, "who");
    struct bytes with = tree_text(who, "with"), user = tree_text(who, "user");
    struct collection collection = {.search = search,
        .release = {doc_object(), cause->revision, cause->revision, with.size > 0 ? with : user,
            user, namespace},
        .time_ms = cause->time_ms};
    struct past_walk walk = {.scope = {.namespace = namespace, .excludes_noise = true},
        .after = incidents_before_entry(search, cause->revision),
        .to = cause->revision,
        .who = {.actor = user, .session = tree_text(who, "session"), .is_asking = true},
        .on_change = on_release_change,
        .data = &collection};
    struct past_walk earlier = walk;
    struct past_point entry;

    collection.is_tool = walk.who.session.size == 0 && (gitops_tracking_is_deploy_tool(with) ||
                                                           gitops_tracking_is_deploy_tool(user));
    tree_set_bytes(
        &search->tree, &collection.release.objects, cause->key, doc_bool(cause->is_deletion));
    if (walk.who.session.size > 0 || collection.is_tool) {
        earlier.after = incidents_revision_at(search, cause->time_ms - RELEASE_MS);
        earlier.is_newest_first = true;
        incidents_walk(search, earlier);
        collection.time_ms = cause->time_ms;
        walk.to = incidents_revision_at(search, cause->time_ms + RELEASE_MS);
    } else if (incidents_point(search, (struct when){.revision = walk.to}, &entry) == ERR_OK) {
        walk.to = entry.revision;
    }
    incidents_walk(search, walk);
    return collection.release;
}

struct incident_release *incidents_find_release(
    struct incident_search *search, const struct incident_candidate *cause, struct bytes namespace)
{
    struct incident_release *release;

    for (release = search->releases; release != NULL; release = release->next) {
        if (cause->revision >= release->first && cause->revision <= release->last &&
            bytes_are_equal(release->namespace, namespace) &&
            bytes_are_equal(release->user, tree_text(tree_at(&cause->item, "who"), "user")) &&
            doc_get(&release->objects, cause->key) != NULL) {
            return release;
        }
    }
    release = incidents_alloc(search, sizeof *release);
    if (release != NULL) {
        *release = read_release(search, cause, namespace);
        release->next = search->releases;
        search->releases = release;
    }
    return release;
}

/* -- Recent changes ---------------------------------------------------------------------------- */

struct listing {
    struct incident_search *search;
    struct doc items;
    uint32_t changes;
};

static enum err on_recent_change(void *data, const struct past_change *change)
{
    struct listing *listing = data;
    struct incident_search *search = listing->search;
    struct doc item = is_deployed(search, change) ? incidents_describe(search, change) : doc_null();

    if (item.type == DOC_OBJECT) {
        tree_append(&search->tree, &listing->items, item);
    }
    return listing->items.count == RECENT_MAX || ++listing->changes == CHANGES_MAX
               ? ERR_CANCELED
               : search->tree.err;
}

struct doc incidents_recent_changes(struct incident_search *search, const struct incident *incident)
{
    struct listing listing = {.search = search, .items = doc_array()};

    incidents_walk(
        search, (struct past_walk){.scope = {.namespace = incidents_parts(incident->key).namespace,
                                       .excludes_noise = true},
                    .after = incidents_revision_at(search, incident->start.time_ms - RECENT_MS),
                    .to = incident->start.revision - 1,
                    .is_newest_first = true,
                    .who.is_asking = true,
                    .on_change = on_recent_change,
                    .data = &listing});
    return listing.items;
}
