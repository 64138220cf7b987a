/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/attachments.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "schema/field/field.h"

enum { POLL_MS = 250, STALE_MS = 2000, KNOWN_SIZE_MAX = 4 << 20 };

enum { RESOURCE_EXHAUSTED = 8 }; /* The gRPC status code. */

/* A pod that uses a volume. */
struct use {
    struct list link;
    char *volume; /* The name in status.volumesInUse. */
    char *pod_uid;
    bool needs_attachment; /* Unknown for a restored one. */
};

/* A fetch that waits for its volume to be attached. */
struct wait {
    struct list link;
    struct attachments *owner;
    char *name, *volume;
    uint64_t end_ms;
    bool is_fetching;
    char why[256]; /* The attacher's error message, or "". */
    char driver[64];
    volumes_answer_fn on_answered;
    void *data;
};

struct attachments {
    struct attachments_options options;
    struct env_timer *timer;
    struct env_timer *stale_timer; /* Runs while the stored list is out of date. */
    struct list uses, waits;
    struct arena arena; /* Holds `known`. */
    struct doc known;   /* The stored status.volumesInUse, or null. */
};

/* -- Volumes in use ---------------------------------------------------------------------------- */

static void drop_use(struct use *use)
{
    list_remove(&use->link);
    free(use->volume);
    free(use->pod_uid);
    free(use);
}

/* Find or add the entry. */
static struct use *get_use(struct attachments *self, const char *volume, const char *pod_uid)
{
    struct use *use;

    for (struct list *link = self->uses.next; link != &self->uses; link = link->next) {
        use = LIST_ITEM(link, struct use, link);
        if (strcmp(use->volume, volume) == 0 && strcmp(use->pod_uid, pod_uid) == 0) {
            return use;
        }
    }
    use = calloc(1, sizeof *use);
    CHECK(use != NULL);
    list_push_back(&self->uses, &use->link);
    use->volume = strdup(volume);
    use->pod_uid = strdup(pod_uid);
    CHECK(use->volume != NULL);
    CHECK(use->pod_uid != NULL);
    return use;
}

static void add_use(struct attachments *self, const char *volume, const char *pod_uid)
{
    struct use *use = get_use(self, volume, pod_uid);

    if (!use->needs_attachment) {
        use->needs_attachment = true;
        self->options.on_changed(self->options.data);
    }
}

void attachments_restore(void *attachments, const char *pod_uid, const char *volume)
{
    (void)get_use(attachments, volume, pod_uid);
}

void attachments_release(void *attachments, const char *pod_uid)
{
    struct attachments *self = attachments;
    bool has_changed = false;

    for (struct list *link = self->uses.next; link != &self->uses;) {
        struct use *use = LIST_ITEM(link, struct use, link);

        link = link->next;
        if (strcmp(use->pod_uid, pod_uid) == 0) {
            drop_use(use);
            has_changed = true;
        }
    }
    if (has_changed) {
        self->options.on_changed(self->options.data);
    }
}

/* List the distinct volumes in use. Returns true if the stored list differs.
 * See kubernetes pkg/kubelet/volumemanager/volume_manager.go, GetVolumesInUse(). */
static bool list_volumes(const struct attachments *self, struct tree *tree, struct doc *out_list)
{
    struct doc list = doc_array();

    for (struct list *link = self->uses.next; link != &self->uses; link = link->next) {
        const struct use *use = LIST_ITEM(link, struct use, link);
        struct doc name = doc_text(use->volume);

        if ((use->needs_attachment || tree_has(&self->known, &name)) && !tree_has(&list, &name)) {
            tree_append(tree, &list, name);
        }
    }
    *out_list = list;
    return list.count == 0 ? tree_count(&self->known) > 0 : !doc_is_equal(&list, &self->known);
}

bool attachments_tell(const struct attachments *self, struct tree *tree, struct doc *out_status)
{
    struct doc list;
    bool is_new = list_volumes(self, tree, &list);

    SET_FIELD(tree, out_status, NodeStatus.volumesInUse, list.count > 0 ? list : doc_null());
    return is_new;
}

/* Request status updates until the stored list is correct. Nothing else would remove entries that
 * an earlier agent left. */
static void on_stale(void *data)
{
    struct attachments *self = data;
    AUTO(arena_deinit) struct arena arena = {.size_max = KNOWN_SIZE_MAX};
    struct doc list;
    struct tree tree = {.arena = &arena};

    if (list_volumes(self, &tree, &list)) {
        self->options.on_changed(self->options.data);
        env_timer_start(self->stale_timer, STALE_MS, 0);
    }
}

void attachments_look(struct attachments *self, const struct doc *status)
{
    const struct doc *list = GET(status, NodeStatus.volumesInUse);

    arena_reset(&self->arena);
    if (list == NULL || doc_copy(list, &self->arena, &self->known) != ERR_OK) {
        self->known = doc_null();
    }
    env_timer_start(self->stale_timer, STALE_MS, 0);
    if (!list_is_empty(&self->waits)) {
        env_timer_start(self->timer, 0, 0);
    }
}

/* -- Waiting ----------------------------------------------------------------------------------- */

static void end_wait(struct wait *wait, const struct error *error, const struct doc *doc)
{
    list_remove(&wait->link);
    if (wait->on_answered != NULL) {
        wait->on_answered(wait->data, error, doc);
    }
    free(wait->name);
    free(wait->volume);
    free(wait);
}

static void end_if_late(struct wait *wait)
{
    struct error late;

    if (env_now_ms(wait->owner->options.env) >= wait->end_ms) {
        error_set(&late, ERR_TIMEOUT, "volume attachment is not complete yet%s%s",
            wait->why[0] == '\0' ? ": waiting for the external-attacher of its driver" : ": ",
            wait->why);
        end_wait(wait, &late, NULL);
    }
}

/* Only such a driver's limit tells the scheduler to put the pod's replacement elsewhere.
 * See kubernetes pkg/volume/csi/csi_plugin.go, VerifyExhaustedResource(). */
static void on_driver_found(void *data, const struct error *error, const struct doc *doc)
{
    struct wait *wait = data;
    const struct attachments_options *options = &wait->owner->options;
    struct error full;

    wait->is_fetching = false;
    if (error->code != ERR_OK ||
        GET_INT(doc, CSIDriver.spec.nodeAllocatableUpdatePeriodSeconds) <= 0) {
        end_if_late(wait);
        return;
    }
    if (options->on_limit_reached != NULL) {
        options->on_limit_reached(options->data);
    }
    error_set(&full, ERR_QUOTA, "the node has reached its volume attachment limit: %s", wait->why);
    end_wait(wait, &full, NULL);
}

static void on_found(void *data, const struct error *error, const struct doc *doc)
{
    struct wait *wait = data;
    const struct doc *status = error->code == ERR_OK ? GET(doc, VolumeAttachment.status) : NULL;
    struct bytes why = GET_TEXT(status, VolumeAttachmentStatus.attachError.message);
    const struct volumes_source *source = wait->owner->options.source;

    wait->is_fetching = false;
    if (GET_BOOL(status, VolumeAttachmentStatus.attached) &&
        !HAS(doc, VolumeAttachment.metadata.deletionTimestamp)) {
        end_wait(wait, error, doc);
        return;
    }
    (void)snprintf(wait->why, sizeof wait->why, "%.*s", TEXT_OF(why));
    /* A detach may soon make room, and pods that fail at once are replaced twice a second. */
    if (env_now_ms(wait->owner->options.env) < wait->end_ms ||
        GET_INT(status, VolumeAttachmentStatus.attachError.errorCode) != RESOURCE_EXHAUSTED) {
        end_if_late(wait);
        return;
    }
    (void)snprintf(wait->driver, sizeof wait->driver, "%.*s",
        TEXT_OF(GET_TEXT(doc, VolumeAttachment.spec.attacher)));
    wait->is_fetching = true;
    source->fetch(source->data, &(struct volumes_ask){.kind = VOLUMES_DRIVER, .name = wait->driver},
        on_driver_found, wait);
}

static void on_time(void *data)
{
    struct attachments *self = data;
    const struct volumes_source *source = self->options.source;
    uint64_t now_ms = env_now_ms(self->options.env);

    for (struct list *link = self->waits.next; link != &self->waits;) {
        struct wait *wait = LIST_ITEM(link, struct wait, link);
        const struct volumes_ask ask = {.kind = VOLUMES_ATTACHMENT, .name = wait->name};
        struct doc volume = doc_text(wait->volume);

        link = link->next;
        if (wait->is_fetching) {
            continue;
        }
        if (tree_has(&self->known, &volume)) {
            wait->is_fetching = true;
            source->fetch(source->data, &ask, on_found, wait);
        } else if (now_ms >= wait->end_ms) {
            struct error late;

            error_set(&late, ERR_TIMEOUT, "timed out reporting the volume as in use by the node");
            end_wait(wait, &late, NULL);
        }
    }
    if (!list_is_empty(&self->waits)) {
        env_timer_start(self->timer, POLL_MS, 0);
    }
}

void attachments_fetch(void *attachments, const struct volumes_ask *ask,
    volumes_answer_fn on_answered, void *answer_data)
{
    struct attachments *self = attachments;
    const struct volumes_source *source = self->options.source;
    struct wait *wait;

    if (ask->kind != VOLUMES_ATTACHMENT) {
        source->fetch(source->data, ask, on_answered, answer_data);
        return;
    }
    wait = calloc(1, sizeof *wait);
    CHECK(wait != NULL);
    *wait = (struct wait){.owner = self,
        .name = strdup(ask->name),
        .volume = strdup(ask->volume),
        .end_ms = env_now_ms(self->options.env) + ATTACHMENTS_WAIT_MS,
        .on_answered = on_answered,
        .data = answer_data};
    CHECK(wait->name != NULL);
    CHECK(wait->volume != NULL);
    list_push_back(&self->waits, &wait->link);
    add_use(self, ask->volume, ask->pod_uid);
    env_timer_start(self->timer, 0, 0);
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err attachments_create(
    const struct attachments_options *options, struct attachments **out_attachments)
{
    struct attachments *self = calloc(1, sizeof *self);
    enum err err;

    CHECK(self != NULL);
    self->options = *options;
    self->known = doc_null();
    list_init(&self->uses);
    list_init(&self->waits);
    arena_init(&self->arena, KNOWN_SIZE_MAX);
    err = env_timer_create(options->env, on_time, self, &self->timer);
    if (err == ERR_OK) {
        err = env_timer_create(options->env, on_stale, self, &self->stale_timer);
    }
    if (err != ERR_OK) {
        attachments_destroy(&self);
        return err;
    }
    *out_attachments = self;
    return ERR_OK;
}

void attachments_destroy(struct attachments **pointer)
{
    struct attachments *self = *pointer;

    *pointer = NULL;
    if (self == NULL) {
        return;
    }
    while (!list_is_empty(&self->waits)) {
        struct wait *wait = LIST_ITEM(self->waits.next, struct wait, link);
        const struct error none = {0};

        wait->on_answered = NULL;
        end_wait(wait, &none, NULL);
    }
    while (!list_is_empty(&self->uses)) {
        drop_use(LIST_ITEM(self->uses.next, struct use, link));
    }
    env_timer_destroy(&self->timer);
    env_timer_destroy(&self->stale_timer);
    arena_deinit(&self->arena);
    free(self);
}
