/* SPDX-License-Identifier: Apache-2.0 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/uuid.h"
#include "controllers/pod_facts.h"
#include "controllers/rolling.h"
#include "history/replay/entries/command_body.h"
#include "history/verify/decision_check.h"
#include "log/log_cursor.h"
#include "schema/quantity.h"
#include "schema/tree.h"
#include "sim/sim_plane.h"
#include "state/object_doc.h"
#include "state/view_owner.h"

enum { ARENA_MAX = 64 << 20 };

/* One look at a view. */
struct look {
    struct sim_plane *plane;
    const struct view *view;
    struct arena arena;
};

struct counts {
    int64_t active, ready, terminating;
};

static struct doc read_object(struct look *look, const struct object *object)
{
    struct object_key key;
    struct doc doc;

    CHECK(object_key_decode(object_key_encoded(object), &key) == ERR_OK);
    CHECK(object_doc_of(object, object_doc_kind(&key), 0, &look->arena, &doc) == ERR_OK);
    return doc;
}

static bool is_resource(const struct change *change, const char *resource)
{
    struct object_key key;

    return object_key_decode(change_key(change), &key) == ERR_OK && text_is(key.resource, resource);
}

/* The pods of a ReplicaSet. */
static struct counts count_pods(struct look *look, const struct object *set)
{
    struct counts counts = {0};
    struct index_walk walk;
    struct object *object;

    view_find_dependents(&walk, look->view, set);
    while ((object = index_walk_next(&walk)) != NULL) {
        struct pod_facts facts;

        pod_facts_read(object, &facts);
        counts.terminating += facts.is_terminating;
        if (pod_facts_is_active(&facts)) {
            counts.active++;
            counts.ready += facts.is_ready;
        }
    }
    return counts;
}

/* -- Nothing doubled --------------------------------------------------------------------------- */

static void check_created(struct look *look, const struct doc *pod)
{
    const struct doc *controller = tree_at(pod, "metadata.ownerReferences.0");
    struct object_key key = object_key_of("apps", "replicasets", "default", "");
    struct object *object;
    struct counts counts;
    struct doc set;

    if (controller == NULL) {
        return;
    }
    key.name = tree_text(controller, "name");
    object = view_get(look->view, &key);
    if (object == NULL) {
        oracle_report(look->plane->oracle, "a pod is made for the ReplicaSet %.*s, which is gone",
            TEXT_OF(key.name));
        return;
    }
    set = read_object(look, object);
    counts = count_pods(look, object);
    if (counts.active > tree_int(tree_at(&set, "spec"), "replicas")) {
        oracle_report(look->plane->oracle,
            "the ReplicaSet %.*s has %" PRId64 " pods and wants %" PRId64, TEXT_OF(key.name),
            counts.active, tree_int(tree_at(&set, "spec"), "replicas"));
    }
}

static int64_t cpu_of(const struct doc *value)
{
    struct quantity quantity = {0};

    CHECK(value != NULL && quantity_parse(doc_bytes(value), &quantity) == ERR_OK);
    return quantity_millis(&quantity);
}

static void check_node(struct look *look, struct bytes name)
{
    struct object_key key = object_key_of("", "nodes", "", "");
    struct index_walk walk;
    struct object *object;
    struct doc node;
    int64_t used = 0, all;

    key.name = name;
    object = view_get(look->view, &key);
    if (object == NULL) {
        return;
    }
    node = read_object(look, object);
    all = cpu_of(tree_at(&node, "status.allocatable.cpu"));
    view_find(&walk, look->view, INDEX_BY_NODE, name);
    while ((object = index_walk_next(&walk)) != NULL) {
        struct doc pod = read_object(look, object);

        used += cpu_of(tree_at(&pod, "spec.containers.0.resources.requests.cpu"));
    }
    if (used > all) {
        oracle_report(look->plane->oracle, "the node %.*s has %" PRId64 "m and gives %" PRId64 "m",
            TEXT_OF(name), all, used);
    }
}

static void check_pod(struct look *look, const struct change *change)
{
    struct doc before, after;
    struct bytes from = {0}, to;

    if (change->after == NULL) {
        return;
    }
    after = read_object(look, change->after);
    to = tree_text(tree_at(&after, "spec"), "nodeName");
    if (change->before == NULL) {
        check_created(look, &after);
    } else {
        before = read_object(look, change->before);
        from = tree_text(tree_at(&before, "spec"), "nodeName");
    }
    if (from.size > 0 && !bytes_are_equal(from, to)) {
        oracle_report(
            look->plane->oracle, "a pod moves from node %.*s to %.*s", TEXT_OF(from), TEXT_OF(to));
    }
    if (from.size == 0 && to.size > 0) {
        check_node(look, to);
    }
}

/* -- Rollouts ---------------------------------------------------------------------------------- */

static struct counts count_all(struct look *look, const struct object *deployment)
{
    struct counts sum = {0};
    struct index_walk walk;
    struct object *set;

    view_find_dependents(&walk, look->view, deployment);
    while ((set = index_walk_next(&walk)) != NULL) {
        struct counts counts = count_pods(look, set);

        sum.active += counts.active;
        sum.ready += counts.ready;
        sum.terminating += counts.terminating;
    }
    return sum;
}

static struct rolling_amount amount_of(const struct doc *value)
{
    struct rolling_amount amount = {0};

    if (value != NULL && value->type == DOC_INT) {
        amount.value = (int32_t)value->integer;
    } else if (value != NULL) {
        amount = (struct rolling_amount){.value = 25, .is_percent = true};
    }
    return amount;
}

static bool is_complete(const struct doc *deployment)
{
    const struct doc *spec = tree_at(deployment, "spec"), *status = tree_at(deployment, "status");
    int64_t replicas = tree_int(spec, "replicas");

    return tree_int(status, "observedGeneration") ==
               tree_int(tree_at(deployment, "metadata"), "generation") &&
           tree_int(status, "replicas") == replicas &&
           tree_int(status, "updatedReplicas") == replicas &&
           tree_int(status, "availableReplicas") == replicas;
}

static void check_bounds(struct look *look, const struct object *object)
{
    struct doc doc = read_object(look, object);
    const struct doc *rolling_update = tree_at(&doc, "spec.strategy.rollingUpdate");
    struct counts counts = count_all(look, object);
    struct rolling rolling = {0};
    struct bytes name = tree_text(tree_at(&doc, "metadata"), "name");

    rolling_resolve(&rolling, amount_of(tree_at(rolling_update, "maxSurge")),
        amount_of(tree_at(rolling_update, "maxUnavailable")),
        (int32_t)tree_int(tree_at(&doc, "spec"), "replicas"));
    if (counts.active > (int64_t)rolling.replicas + rolling.surge) {
        oracle_report(look->plane->oracle, "%.*s has %" PRId64 " pods, at most %d + %d",
            TEXT_OF(name), counts.active, rolling.replicas, rolling.surge);
    }
    if (counts.ready < (int64_t)rolling.replicas - rolling.unavailable) {
        oracle_report(look->plane->oracle, "%.*s has %" PRId64 " ready pods, at least %d - %d",
            TEXT_OF(name), counts.ready, rolling.replicas, rolling.unavailable);
    }
}

static void list_deployments(const struct view *view, struct view_list *list)
{
    struct object_key_range range;

    CHECK(object_key_range_of(bytes_of_string("apps"), bytes_of_string("deployments"),
              bytes_of_string("default"), &range) == ERR_OK);
    CHECK(view_list_init(list, view, &range, bytes_of(NULL, 0), 0) == ERR_OK);
}

void sim_plane_check(
    struct sim_plane *plane, const struct view *view, const struct change_list *changes)
{
    struct look look = {.plane = plane, .view = view};
    bool is_of_pods = false;

    arena_init(&look.arena, ARENA_MAX);
    for (uint32_t i = 0; i < changes->count; i++) {
        if (is_resource(&changes->items[i], "pods")) {
            is_of_pods = true;
            check_pod(&look, &changes->items[i]);
        }
    }
    if (is_of_pods && plane->has_bounds) {
        struct view_list list;
        struct object *object;

        list_deployments(view, &list);
        while ((object = view_list_next(&list)) != NULL) {
            check_bounds(&look, object);
        }
    }
    arena_deinit(&look.arena);
}

/* -- The end ----------------------------------------------------------------------------------- */

/* How many objects there are of a resource in the namespace "default". */
static int64_t count_of(const struct view *view, const char *group, const char *resource)
{
    struct object_key_range range;
    struct view_list list;

    CHECK(object_key_range_of(bytes_of_string(group), bytes_of_string(resource),
              bytes_of_string("default"), &range) == ERR_OK);
    CHECK(view_list_init(&list, view, &range, bytes_of(NULL, 0), 0) == ERR_OK);
    return (int64_t)list.left;
}

bool sim_plane_is_settled(struct sim_plane *plane)
{
    AUTO(view_release) struct view *view = sim_plane_view(plane);
    struct look look = {.plane = plane, .view = view};
    struct view_list list;
    struct object *object;
    bool is_settled = view != NULL;
    int64_t pods = 0, deployments = 0;

    if (view == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < plane->servers_count; i++) {
        is_settled = is_settled && plane->servers[i]->is_up;
    }
    arena_init(&look.arena, ARENA_MAX);
    list_deployments(view, &list);
    while ((object = view_list_next(&list)) != NULL) {
        struct doc doc = read_object(&look, object);
        struct counts counts = count_all(&look, object);
        int64_t replicas = tree_int(tree_at(&doc, "spec"), "replicas");

        is_settled = is_settled && is_complete(&doc) && counts.active == replicas &&
                     counts.ready == replicas && counts.terminating == 0;
        pods += replicas;
        deployments++;
    }
    arena_deinit(&look.arena);
    return is_settled && deployments > 0 && count_of(view, "", "pods") == pods;
}

/* -- Decisions --------------------------------------------------------------------------------- */

/* The log of a server, as the worker of its archive reads it. */
struct reading {
    struct store_job job;
    struct decision_check decision_check;
    struct buffer *entries;
    uint64_t size, origins_size; /* Bytes of all entries, and of their origins. */
    uint64_t unexplained;        /* An entry by a reactor with neither a cause nor a look. */
    bool is_done;
    enum err result;
};

static enum err weigh(void *data, const struct archive_entry *entry)
{
    struct reading *reading = data;
    AUTO(command_body_deinit) struct command_body body = {0};
    struct command_reader reader;
    struct entry_header header;
    struct operation operation;

    reading->size += entry->entry.header.size + entry->entry.body.size;
    if (entry->operations == 0 || entry_header_decode(entry->entry.header, &header) != ERR_OK) {
        return ERR_OK;
    }
    command_body_open_entry(&body, header.kind, entry);
    command_body_read(&body, &reader);
    while (command_reader_next(&reader, &operation)) {
    }
    reading->origins_size += command_reader_end(&reader) == ERR_OK ? reader.origin.size : 0;
    if (header.causes.reactor.size > 0 && header.causes.count == 0 && reader.origin.size == 0) {
        reading->unexplained = entry->index;
    }
    return ERR_OK;
}

static enum err run_retrial(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    const struct past_log log = {.ops = ops, .archive = archive};
    const struct decision_check_task task = {.log = &log};
    struct reading *reading = LIST_ITEM(job, struct reading, job);
    enum err err = decision_check_run(&task, &reading->decision_check);

    return err == ERR_OK && reading->decision_check.first > 0
               ? past_log_read(&log, reading->decision_check.first, weigh, reading)
               : err;
}

static void on_log_read(struct store_job *job, enum err result)
{
    struct reading *reading = LIST_ITEM(job, struct reading, job);

    reading->is_done = true;
    reading->result = result;
}

static void read_log(struct sim_plane *plane, struct reading *reading)
{
    store_submit(plane->servers[0]->store, &reading->job, false);
    while (!reading->is_done) {
        CHECK(env_sim_step(plane->sim));
    }
}

uint64_t sim_plane_retry(struct sim_plane *plane)
{
    struct reading reading = {.job = {.run = run_retrial, .on_done = on_log_read}};
    const struct decision_check *decision_check = &reading.decision_check;
    uint64_t same;

    read_log(plane, &reading);
    if (reading.result != ERR_OK) {
        oracle_report(plane->oracle, "behind entry %" PRIu64 " nothing can be decided again: %s",
            decision_check->last, err_text(reading.result));
    } else if (decision_check->difference.size > 0) {
        oracle_report(plane->oracle, "entry %" PRIu64 ": %.*s", decision_check->last,
            TEXT_OF(buffer_bytes(&decision_check->difference)));
    } else if (decision_check->silent + decision_check->strangers_count + decision_check->purged >
               0) {
        oracle_report(plane->oracle, "%" PRIu64 " decisions do not say what they looked at",
            decision_check->silent);
    } else if (reading.unexplained != 0) {
        oracle_report(plane->oracle, "entry %" PRIu64 " of a reactor does not say what led to it",
            reading.unexplained);
    }
    plane->origins_permille = reading.size == 0 ? 0 : 1000 * reading.origins_size / reading.size;
    same = decision_check->same;
    decision_check_deinit(&reading.decision_check);
    return same;
}

static enum err copy_entry(void *data, const struct archive_entry *entry)
{
    return log_cursor_encode(entry, true, data);
}

static enum err run_copy(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    return ops->read(
        archive, 1, UINT64_MAX, copy_entry, LIST_ITEM(job, struct reading, job)->entries);
}

void sim_plane_copy_log(struct sim_plane *plane, struct buffer *out)
{
    struct reading reading = {.job = {.run = run_copy, .on_done = on_log_read}, .entries = out};

    read_log(plane, &reading);
    CHECK(reading.result == ERR_OK);
}

static void tell_all(struct look *look, const char *group, const char *resource)
{
    struct object_key_range range;
    struct view_list list;
    struct object *object;

    CHECK(object_key_range_of(bytes_of_string(group), bytes_of_string(resource), bytes_of(NULL, 0),
              &range) == ERR_OK);
    CHECK(view_list_init(&list, look->view, &range, bytes_of(NULL, 0), 0) == ERR_OK);
    while ((object = view_list_next(&list)) != NULL) {
        AUTO(buffer_deinit) struct buffer text = {0};
        struct doc doc = read_object(look, object);
        const struct doc *status = tree_at(&doc, "status");

        buffer_init(&text, ARENA_MAX);
        CHECK(status == NULL || doc_json_encode(status, DOC_JSON_COMPACT, &text) == ERR_OK);
        fprintf(stderr, "%s %.*s: generation %" PRId64 ", replicas %" PRId64 ", node %.*s, %.*s\n",
            resource, TEXT_OF(tree_text(tree_at(&doc, "metadata"), "name")),
            tree_int(tree_at(&doc, "metadata"), "generation"),
            tree_int(tree_at(&doc, "spec"), "replicas"),
            TEXT_OF(tree_text(tree_at(&doc, "spec"), "nodeName")), TEXT_OF(buffer_bytes(&text)));
    }
}

void sim_plane_tell(struct sim_plane *plane)
{
    AUTO(view_release) struct view *view = sim_plane_view(plane);
    struct look look = {.plane = plane, .view = view};

    if (view == NULL) {
        return;
    }
    arena_init(&look.arena, ARENA_MAX);
    tell_all(&look, "", "nodes");
    tell_all(&look, "apps", "deployments");
    tell_all(&look, "apps", "replicasets");
    tell_all(&look, "", "pods");
    arena_deinit(&look.arena);
}
