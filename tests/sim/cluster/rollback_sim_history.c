/* SPDX-License-Identifier: Apache-2.0 */
/* The random changes that the rollback property undoes. */
#include "sim/cluster/rollback_sim.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "state/object_peek.h"

enum { TARGET_MAX = 320, NAME_SIZE = 16 };

/* One change of an object, which may not exist yet. */
struct edit {
    struct rollback_sim *run;
    char name[NAME_SIZE];
    char target[TARGET_MAX];
};

#define CREATE(...) rollback_sim_ask(edit->run, "POST", edit->target, __VA_ARGS__)
#define PATCH(...) rollback_sim_ask(edit->run, "PATCH", edit->target, __VA_ARGS__)

#define NAMED "{\"metadata\":{\"name\":\"%s\"},"
#define CLAIM_SPEC                                                                                 \
    "\"spec\":{\"accessModes\":[\"ReadWriteOnce\"],\"resources\":{\"requests\":{\"storage\":"      \
    "\"1Mi\"}}}"
/* Format arguments: the label, extra spec fields, and the container's name. */
#define TEMPLATE                                                                                   \
    "\"template\":{\"metadata\":{\"labels\":{\"app\":\"%s\"}},\"spec\":{%s"                        \
    "\"terminationGracePeriodSeconds\":1,\"containers\":[{\"name\":\"%s\",\"image\":"              \
    "\"example.org/it:1\",\"resources\":{\"requests\":{\"cpu\":\"10m\"}}}]}}"
#define SELECTOR "\"selector\":{\"matchLabels\":{\"app\":\"%s\"}},"

static int below(const struct edit *edit, int bound)
{
    return (int)kube_sim_random(edit->run->kube, (uint64_t)bound);
}

static const char *policy(const struct edit *edit)
{
    return below(edit, 2) == 0 ? "Delete" : "Retain";
}

/* -- Workloads --------------------------------------------------------------------------------- */

static void create_set(struct edit *edit)
{
    const char *when_scaled = policy(edit), *when_deleted = policy(edit);
    int replicas = 1 + below(edit, 3);

    CREATE(NAMED "\"spec\":{\"replicas\":%d,\"podManagementPolicy\":\"%s\","
                 "\"persistentVolumeClaimRetentionPolicy\":{\"whenScaled\":\"%s\",\"whenDeleted\":"
                 "\"%s\"},\"volumeClaimTemplates\":[" NAMED CLAIM_SPEC "}]," SELECTOR TEMPLATE "}}",
        edit->name, replicas, below(edit, 4) == 0 ? "Parallel" : "OrderedReady", when_scaled,
        when_deleted, "d", edit->name, edit->name, "", "db");
}

static void create_deployment(struct edit *edit)
{
    static const char volume[] =
        "\"volumes\":[{\"name\":\"v\",\"persistentVolumeClaim\":{\"claimName\":\"data0\"}}],";
    int replicas = 1 + below(edit, 2);

    CREATE(NAMED "\"spec\":{\"replicas\":%d,\"revisionHistoryLimit\":1," SELECTOR TEMPLATE "}}",
        edit->name, replicas, edit->name, edit->name, below(edit, 2) == 0 ? volume : "", "web");
}

static void change_workload(struct edit *edit)
{
    if (below(edit, 3) == 0) {
        PATCH(
            "{\"spec\":{\"template\":{\"metadata\":{\"labels\":{\"v\":\"%d\"}}}}}", below(edit, 3));
    } else {
        PATCH("{\"spec\":{\"replicas\":%d}}", below(edit, 4));
    }
}

static void change_set(struct edit *edit)
{
    const char *when = below(edit, 2) == 0 ? "whenScaled" : "whenDeleted";

    if (below(edit, 5) == 0) {
        PATCH("{\"spec\":{\"persistentVolumeClaimRetentionPolicy\":{\"%s\":\"%s\"}}}", when,
            policy(edit));
    } else {
        change_workload(edit);
    }
}

static void create_job(struct edit *edit)
{
    CREATE(NAMED "\"spec\":{%s" TEMPLATE "}}", edit->name,
        below(edit, 2) == 0 ? "\"ttlSecondsAfterFinished\":0," : "", edit->name,
        "\"restartPolicy\":\"OnFailure\",", "work");
}

static void change_job(struct edit *edit)
{
    PATCH("{\"spec\":{\"suspend\":%s}}", below(edit, 2) == 0 ? "true" : "false");
}

/* No pod has the container "none", so the autoscaler has no metric and only enforces its bounds. */
static void create_autoscaler(struct edit *edit)
{
    int least = 1 + below(edit, 2);

    CREATE(NAMED "\"spec\":{\"minReplicas\":%d,\"maxReplicas\":%d,\"metrics\":[{\"type\":"
                 "\"ContainerResource\",\"containerResource\":{\"container\":\"none\",\"name\":"
                 "\"memory\",\"target\":{\"type\":"
                 "\"Utilization\",\"averageUtilization\":50}}}],\"scaleTargetRef\":{\"apiVersion\":"
                 "\"apps/v1\",\"kind\":\"%s\",\"name\":\"%s\"}}}",
        edit->name, least, least + below(edit, 2),
        edit->name[0] == 'd' ? "StatefulSet" : "Deployment", edit->name);
}

static void change_autoscaler(struct edit *edit)
{
    int least = 1 + below(edit, 2);

    PATCH("{\"spec\":{\"minReplicas\":%d,\"maxReplicas\":%d}}", least, least + below(edit, 2));
}

/* -- Services and claims ----------------------------------------------------------------------- */

static void create_service(struct edit *edit)
{
    CREATE(NAMED "\"spec\":{\"type\":\"NodePort\",\"selector\":{\"app\":\"%s\"},\"ports\":[{"
                 "\"port\":80}]}}",
        edit->name, edit->name);
}

static void change_service(struct edit *edit)
{
    PATCH("{\"spec\":{\"type\":\"%s\"}}", below(edit, 2) == 0 ? "NodePort" : "ClusterIP");
}

static void create_claim(struct edit *edit)
{
    CREATE(NAMED CLAIM_SPEC "}", edit->name);
}

static void grow_claim(struct edit *edit)
{
    PATCH("{\"spec\":{\"resources\":{\"requests\":{\"storage\":\"%dMi\"}}}}", 2 + below(edit, 3));
}

/* -- Choosing a change ------------------------------------------------------------------------- */

static const struct line {
    const char *group, *version, *resource, *word;
    int names;
    void (*create)(struct edit *edit); /* NULL: a controller creates it. */
    void (*change)(struct edit *edit);
} lines[] = {
    {"apps", "v1", "statefulsets", "db", 1, create_set, change_set},
    {"apps", "v1", "statefulsets", "db", 1, create_set, change_set},
    {"apps", "v1", "statefulsets", "db", 2, create_set, change_set},
    {"apps", "v1", "deployments", "web", 1, create_deployment, change_workload},
    {"batch", "v1", "jobs", "job", 2, create_job, change_job},
    {"autoscaling", "v2", "horizontalpodautoscalers", "web", 1, create_autoscaler,
        change_autoscaler},
    {"autoscaling", "v2", "horizontalpodautoscalers", "db", 2, create_autoscaler,
        change_autoscaler},
    {"", "v1", "services", "web", 1, create_service, change_service},
    {"", "v1", "persistentvolumeclaims", "data", 1, create_claim, grow_claim},
    {"", "v1", "persistentvolumeclaims", "d-db0-", 3, NULL, grow_claim},
};

static void delete_object(struct edit *edit)
{
    static const char *const policies[] = {"Background", "Background", "Foreground", "Orphan"};

    rollback_sim_ask(edit->run, "DELETE", edit->target, "{\"propagationPolicy\":\"%s\"}",
        policies[below(edit, 4)]);
}

static void change_object(struct edit *edit, const struct view *view, const char *namespace)
{
    const struct line *line = &lines[below(edit, sizeof lines / sizeof lines[0])];
    int size = snprintf(edit->target, TARGET_MAX, "%s%s/%s/namespaces/%s/%s",
        line->group[0] == '\0' ? "/api" : "/apis/", line->group, line->version, namespace,
        line->resource);
    struct object_key key;

    (void)snprintf(edit->name, NAME_SIZE, "%s%d", line->word, below(edit, line->names));
    key = object_key_of(line->group, line->resource, namespace, edit->name);
    if (view_get(view, &key) == NULL) {
        if (line->create != NULL) {
            line->create(edit);
        }
        return;
    }
    (void)snprintf(edit->target + size, (size_t)(TARGET_MAX - size), "/%s", edit->name);
    if (below(edit, 4) == 0) {
        delete_object(edit);
    } else {
        line->change(edit);
    }
}

/* Act as an administrator: retain volumes, make released ones available, delete erased ones. */
static void change_volumes(struct edit *edit, const struct view *view)
{
    AUTO(cluster_queries_deinit) struct cluster_queries look = {0};
    struct view_list volumes;
    struct object *volume;

    cluster_queries_init(&look, edit->run->kube, view);
    kube_sim_list(&look, "persistentvolumes", &volumes);
    while ((volume = view_list_next(&volumes)) != NULL) {
        struct doc doc = kube_sim_read(&look, volume);
        struct bytes phase = object_peek_text(volume, "status", "phase");

        (void)snprintf(edit->target, TARGET_MAX, "/api/v1/persistentvolumes/%.*s",
            TEXT_OF(tree_text(tree_at(&doc, "metadata"), "name")));
        if (below(edit, 3) == 0) {
            continue;
        }
        if (text_is(phase, "Bound")) {
            PATCH("{\"metadata\":{\"resourceVersion\":\"%llu\"},\"spec\":{"
                  "\"persistentVolumeReclaimPolicy\":\"Retain\"}}",
                (unsigned long long)object_revision(volume));
        } else if (text_is(tree_text(tree_at(&doc, "spec"), "persistentVolumeReclaimPolicy"),
                       "Retain")) {
            PATCH("{\"metadata\":{\"resourceVersion\":\"%llu\"},\"spec\":{\"claimRef\":null}}",
                (unsigned long long)object_revision(volume));
        } else if (text_is(phase, "Released")) {
            rollback_sim_ask(edit->run, "DELETE", edit->target, "{}");
        }
    }
}

void rollback_sim_change(struct rollback_sim *run)
{
    AUTO(view_release) struct view *view = sim_plane_view(run->kube->plane);
    struct edit edit = {.run = run};
    const char *namespace = below(&edit, 6) == 0 ? "extra" : "shop";
    const struct object_key key = object_key_of("", "namespaces", "", namespace);
    int choice = below(&edit, 40);

    if (view == NULL) {
        return;
    }
    if (choice < 6) {
        change_volumes(&edit, view);
    } else if (view_get(view, &key) == NULL) {
        if (choice < 20) {
            rollback_sim_ask(run, "POST", "/api/v1/namespaces", NAMED "\"spec\":{}}", namespace);
            if (run->code == 201) {
                production_profile_apply(run->kube, namespace);
            }
            change_object(&edit, view, namespace);
        }
    } else if (choice == 6) {
        (void)snprintf(edit.target, TARGET_MAX, "/api/v1/namespaces/%s", namespace);
        rollback_sim_ask(run, "DELETE", edit.target, "{}");
    } else {
        change_object(&edit, view, namespace);
    }
}
