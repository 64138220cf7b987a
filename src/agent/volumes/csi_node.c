/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi_node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/volumes/csi_node_doc.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "schema/field/field.h"

#define PATH "/apis/storage.k8s.io/v1/csinodes"

enum { ROUND_MS = 1000, DRIVER_LIST_MS = 60000, WORK_MAX = 2 << 20, TARGET_MAX = 400 };
enum { CLAIM_PATCHES_MAX = 1024 };

/* The patches are sent one at a time. That which marks the start of an expansion is for one version
 * of the claim, and would be refused if the result overtook it. */
struct claim_patch {
    struct list link;
    struct arena arena;
    struct doc body;
    char target[2 * TARGET_MAX];
};

struct csi_node {
    struct csi_node_options options;
    struct env_timer *timer;
    struct env_worker *worker;
    struct grpc_stop stop;
    struct env_job job;
    struct csi_registry *registry; /* Owned by the worker while the job runs. */
    bool has_changed;              /* The last scan found a change in the drivers. */
    bool has_scanned;
    bool is_published; /* The API is up to date, or the write is in flight. */
    struct api_request *request;
    struct api_request *driver_list; /* Lists the CSIDrivers. */
    uint64_t driver_list_ms;         /* When to list them again. */
    bool is_scanning;                /* The job runs. */
    bool are_limits_due;
    struct csi_driver drivers[CSI_REGISTRY_MAX]; /* In the order of their names. */
    size_t count;
    struct csi_driver dra_drivers[CSI_REGISTRY_MAX];
    size_t dra_count;
    struct arena node_arena;
    struct doc node; /* A Node with only its metadata, or null. */
    struct arena seen_arena;
    struct doc seen; /* See csi_node_info. */
    struct list claim_patches;
    size_t claim_patches_count;
    struct api_request *claim_request;
};

/* -- Publishing -------------------------------------------------------------------------------- */

/* Select the drivers whose topology does not conflict with the Node's labels.
 * See kubernetes pkg/volume/csi/nodeinfomanager/nodeinfomanager.go, updateTopologyLabels(). */
static struct csi_node_info select_drivers(const struct csi_node *self, struct csi_driver *selected)
{
    struct csi_node_info info = {
        .name = self->options.name, .drivers = selected, .seen = &self->seen};

    for (size_t i = 0; i < self->count; i++) {
        const struct csi_segment *conflict = csi_node_doc_conflict(&self->node, &self->drivers[i]);

        if (conflict == NULL) {
            selected[info.count++] = self->drivers[i];
        } else {
            trace(TRACE_WARNING, "agent",
                "skipping CSI driver %s: its topology label %s=%s conflicts with a label of the "
                "node",
                self->drivers[i].name, conflict->key, conflict->value);
        }
    }
    return info;
}

static void keep_node(struct csi_node *self, const struct doc *node)
{
    const struct doc *metadata = GET(node, Node.metadata);
    struct tree tree;
    struct doc copy = doc_null(), kept = doc_object();

    arena_reset(&self->node_arena);
    tree_init(&tree, &self->node_arena);
    if (metadata != NULL && doc_copy(metadata, &self->node_arena, &copy) == ERR_OK) {
        SET_FIELD(&tree, &kept, Node.metadata, copy);
    }
    self->node = tree.err == ERR_OK && copy.type != DOC_NULL ? kept : doc_null();
}

/* Returns false if the request cannot be sent now. The next scan retries. */
static bool send_request(struct csi_node *self, const char *method, const char *target,
    const struct doc *body, api_answered_fn on_answered)
{
    struct api_ask request_options = {.method = method,
        .target = target,
        .content_type = strcmp(method, "PATCH") == 0 ? API_CLIENT_MERGE_PATCH : NULL,
        .body = body,
        .on_answered = on_answered,
        .data = self};

    return api_client_ask(self->options.client, &request_options, &self->request) == ERR_OK;
}

static void trace_failure(const struct api_outcome *outcome)
{
    if (outcome->result != ERR_OK && outcome->result != ERR_CONFLICT) {
        trace(TRACE_WARNING, "agent", "cannot report the node's CSI drivers: %s", outcome->text);
    }
}

static void on_written(void *data, const struct api_outcome *outcome)
{
    struct csi_node *self = data;

    self->request = NULL;
    trace_failure(outcome);
    self->is_published = self->is_published && outcome->result == ERR_OK;
}

static void on_fetched(void *data, const struct api_outcome *outcome)
{
    struct csi_node *self = data;
    AUTO(arena_deinit) struct arena arena = {.size_max = WORK_MAX};
    const struct doc *before = outcome->result == ERR_OK ? outcome->doc : NULL;
    struct csi_driver *selected;
    struct csi_node_info info;
    char target[TARGET_MAX];
    struct doc desired;
    struct tree tree = {.arena = &arena};

    self->request = NULL;
    if (outcome->result != ERR_NOT_FOUND && before == NULL) {
        trace_failure(outcome);
        return;
    }
    selected = arena_alloc_array(&arena, CSI_REGISTRY_MAX, sizeof *selected);
    if (selected == NULL) {
        return;
    }
    info = select_drivers(self, selected);
    desired = csi_node_doc_make(&tree, &info, &self->node, before);
    if (tree.err != ERR_OK) {
        return;
    }
    (void)snprintf(target, sizeof target, PATH "/%s", self->options.name);
    self->is_published = before == NULL
                             ? send_request(self, "POST", PATH, &desired, on_written)
                             : doc_is_equal(&desired, before) ||
                                   send_request(self, "PUT", target, &desired, on_written);
}

static void publish_next(struct csi_node *self);

static void on_patched(void *data, const struct api_outcome *outcome)
{
    struct csi_node *self = data;

    self->request = NULL;
    trace_failure(outcome);
    if (outcome->result == ERR_OK && outcome->doc != NULL) {
        keep_node(self, outcome->doc);
        publish_next(self);
    }
}

/* Send the next update that the API needs, if any. For the Node's and the CSINode's fields, see
 * kubernetes pkg/volume/csi/nodeinfomanager/nodeinfomanager.go, InstallCSIDriver(). */
static void publish_next(struct csi_node *self)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = WORK_MAX};
    struct csi_driver *selected;
    struct csi_node_info info;
    char target[TARGET_MAX];
    struct doc patch;
    struct tree tree = {.arena = &arena};

    if (!self->has_scanned || self->is_published || self->request != NULL ||
        self->node.type == DOC_NULL) {
        return;
    }
    selected = arena_alloc_array(&arena, CSI_REGISTRY_MAX, sizeof *selected);
    if (selected == NULL) {
        return;
    }
    info = select_drivers(self, selected);
    patch = csi_node_doc_patch(&tree, &info, &self->node);
    if (tree.err != ERR_OK) {
        return;
    }
    if (patch.type != DOC_NULL) {
        (void)snprintf(target, sizeof target, "/api/v1/nodes/%s", self->options.name);
        (void)send_request(self, "PATCH", target, &patch, on_patched);
    } else {
        (void)snprintf(target, sizeof target, PATH "/%s", self->options.name);
        (void)send_request(self, "GET", target, NULL, on_fetched);
    }
}

void csi_node_look(struct csi_node *self, const struct doc *node)
{
    struct bytes before = GET_TEXT(&self->node, Node.metadata.uid);

    if (!bytes_are_equal(before, GET_TEXT(node, Node.metadata.uid))) {
        self->is_published = false; /* The Node was replaced. */
    }
    keep_node(self, node);
    publish_next(self);
}

/* -- Discovery --------------------------------------------------------------------------------- */

/* Runs on the worker thread. */
static void run_scan(struct env_job *job)
{
    struct csi_node *self = LIST_ITEM(job, struct csi_node, job);

    self->has_changed = csi_registry_scan(self->registry);
}

static int compare_names(const void *one, const void *other)
{
    return strcmp(((const struct csi_driver *)one)->name, ((const struct csi_driver *)other)->name);
}

/* Read from the CSIDrivers how often each driver's volume limit must be refreshed.
 * See kubernetes pkg/volume/csi/csi_node_updater.go, syncDriverUpdater(). */
static void on_drivers_listed(void *data, const struct api_outcome *outcome)
{
    struct csi_node *self = data;
    const struct doc *drivers =
        outcome->result == ERR_OK ? GET(outcome->doc, ObjectList.items) : NULL;

    self->driver_list = NULL;
    if (self->is_scanning) { /* Retry when the worker has released the registry. */
        self->driver_list_ms = 0;
        return;
    }
    FOR_EACH (driver, drivers) {
        int64_t seconds = GET_INT(driver, CSIDriver.spec.nodeAllocatableUpdatePeriodSeconds);

        csi_registry_set_period(self->registry, GET_TEXT(driver, CSIDriver.metadata.name),
            seconds > 0 ? (uint64_t)seconds * 1000 : 0);
    }
}

static void list_drivers(struct csi_node *self)
{
    const struct api_ask request_options = {.method = "GET",
        .target = "/apis/storage.k8s.io/v1/csidrivers",
        .on_answered = on_drivers_listed,
        .data = self};
    uint64_t now_ms = env_now_ms(self->options.env);

    if (self->count > 0 && self->driver_list == NULL && now_ms >= self->driver_list_ms &&
        api_client_ask(self->options.client, &request_options, &self->driver_list) == ERR_OK) {
        self->driver_list_ms = now_ms + DRIVER_LIST_MS;
    }
}

/* Without memory, the driver's entry outlasts its registration. */
static void remember_drivers(struct csi_node *self)
{
    struct tree tree = {.arena = &self->seen_arena};

    for (size_t i = 0; i < self->count; i++) {
        const struct bytes name = bytes_of_string(self->drivers[i].name);

        if (doc_get(&self->seen, name) == NULL) {
            const struct bytes copy = text_format(tree.arena, "%.*s", TEXT_OF(name));

            tree_set_bytes(&tree, &self->seen, copy, doc_bool(true));
        }
    }
}

static void on_scanned(struct env_job *job)
{
    struct csi_node *self = LIST_ITEM(job, struct csi_node, job);

    self->is_scanning = false;
    if (self->are_limits_due) {
        self->are_limits_due = false;
        csi_registry_expire_limits(self->registry);
    }
    if (self->has_changed || !self->has_scanned) {
        self->count = csi_registry_list(self->registry, self->drivers);
        qsort(self->drivers, self->count, sizeof self->drivers[0], compare_names);
        remember_drivers(self);
        self->dra_count = csi_registry_list_dra(self->registry, self->dra_drivers);
        self->has_scanned = true;
        self->is_published = false;
    }
    publish_next(self);
    list_drivers(self);
    env_timer_start(self->timer, ROUND_MS, 0);
}

static void on_time(void *data)
{
    struct csi_node *self = data;

    self->job = (struct env_job){.run = run_scan, .on_done = on_scanned};
    self->is_scanning = true;
    env_worker_submit(self->worker, &self->job);
}

void csi_node_refresh_limits(struct csi_node *csi_node)
{
    csi_node->are_limits_due = true; /* The worker may be using the registry. */
}

const char *csi_node_find(void *csi_node, struct bytes driver)
{
    struct csi_node *self = csi_node;

    for (size_t i = 0; i < self->count; i++) {
        if (text_is(driver, self->drivers[i].name)) {
            return self->drivers[i].socket;
        }
    }
    return NULL;
}

const struct csi_driver *csi_node_dra_driver(const struct csi_node *self, size_t index)
{
    return self != NULL && index < self->dra_count ? &self->dra_drivers[index] : NULL;
}

/* -- Claims ------------------------------------------------------------------------------------ */

static void drop_first_patch(struct csi_node *self)
{
    struct claim_patch *patch =
        LIST_ITEM(list_pop_front(&self->claim_patches), struct claim_patch, link);

    self->claim_patches_count--;
    arena_deinit(&patch->arena);
    free(patch);
}

static void on_claim_patched(void *data, const struct api_outcome *outcome);

/* If a patch is lost, the claim stays pending and is handled again. */
static void patch_next_claim(struct csi_node *self)
{
    while (self->claim_request == NULL && self->claim_patches_count > 0) {
        const struct claim_patch *patch =
            LIST_ITEM(self->claim_patches.next, struct claim_patch, link);
        const struct api_ask request_options = {.method = "PATCH",
            .target = patch->target,
            .content_type = API_CLIENT_STRATEGIC_PATCH,
            .body = &patch->body,
            .on_answered = on_claim_patched,
            .data = self};

        (void)!api_client_ask(self->options.client, &request_options, &self->claim_request);
        drop_first_patch(self);
    }
}

static void on_claim_patched(void *data, const struct api_outcome *outcome)
{
    struct csi_node *self = data;

    (void)outcome;
    self->claim_request = NULL;
    patch_next_claim(self);
}

void csi_node_patch_claim(void *csi_node, const struct doc *claim, const struct doc *patch)
{
    struct csi_node *self = csi_node;
    struct claim_patch *queued = calloc(1, sizeof *queued);

    CHECK(queued != NULL);
    arena_init(&queued->arena, WORK_MAX);
    if (self->claim_patches_count == CLAIM_PATCHES_MAX ||
        doc_copy(patch, &queued->arena, &queued->body) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot report the expansion of a claim: too many wait");
        arena_deinit(&queued->arena);
        free(queued);
        return;
    }
    (void)snprintf(queued->target, sizeof queued->target,
        "/api/v1/namespaces/%.*s/persistentvolumeclaims/%.*s/status",
        TEXT_OF(GET_TEXT(claim, PersistentVolumeClaim.metadata.namespace)),
        TEXT_OF(GET_TEXT(claim, PersistentVolumeClaim.metadata.name)));
    list_push_back(&self->claim_patches, &queued->link);
    self->claim_patches_count++;
    patch_next_claim(self);
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static enum err start(struct csi_node *self, const struct csi_node_options *options)
{
    self->registry = csi_registry_create(options->folder, &self->stop);
    TRY(env_worker_create(options->env, "drivers", &self->worker));
    return env_timer_create(options->env, on_time, self, &self->timer);
}

enum err csi_node_create(const struct csi_node_options *options, struct csi_node **out_csi_node)
{
    struct csi_node *self = calloc(1, sizeof *self);
    enum err err;

    CHECK(self != NULL);
    err = grpc_stop_init(&self->stop);
    if (err != ERR_OK) {
        free(self);
        return err;
    }
    self->options = *options;
    self->node = doc_null();
    self->seen = doc_object();
    arena_init(&self->seen_arena, WORK_MAX);
    list_init(&self->claim_patches);
    arena_init(&self->node_arena, WORK_MAX);
    err = start(self, options);
    if (err != ERR_OK) {
        csi_node_destroy(&self);
        return err;
    }
    env_timer_start(self->timer, 0, 0);
    *out_csi_node = self;
    return ERR_OK;
}

void csi_node_destroy(struct csi_node **pointer)
{
    struct csi_node *self = *pointer;

    *pointer = NULL;
    if (self == NULL) {
        return;
    }
    grpc_stop_raise(&self->stop);
    env_worker_destroy(&self->worker);
    env_timer_destroy(&self->timer);
    api_client_cancel(self->options.client, &self->request);
    api_client_cancel(self->options.client, &self->driver_list);
    api_client_cancel(self->options.client, &self->claim_request);
    while (self->claim_patches_count > 0) {
        drop_first_patch(self);
    }
    csi_registry_destroy(&self->registry);
    grpc_stop_deinit(&self->stop);
    arena_deinit(&self->node_arena);
    arena_deinit(&self->seen_arena);
    free(self);
}
