/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/trace.h"
#include "sim/cluster/cluster_queries.h"
#include "sim/cluster/profile/workload_burst.h"

enum {
    BODY_MAX = 4096,
    TARGET_MAX = 320,
    ARENA_MAX = 1 << 20,
    EACH = 2,
    CRON_JOBS_MAX = 2,
    SMALL_CPU = 50,
    WEB_CPU = 100,
    LARGE_CPU = 450
};

/* Lets a pod preempt others, because it must run on one particular node. */
#define CRITICAL "\"priorityClassName\":\"system-cluster-critical\","

static void on_answered(void *data, const struct api_outcome *outcome)
{
    struct kube_sim *kube = data;

    if (outcome->result != ERR_OK) {
        kube->refusals++;
        trace(TRACE_DEBUG, "user", "%u %s", outcome->code, outcome->text);
    }
}

__attribute__((format(printf, 5, 6))) static void ask(struct kube_sim *kube, const char *method,
    const char *type, const char *target, const char *format, ...)
{
    AUTO(arena_deinit) struct arena arena = {0};
    char body[BODY_MAX];
    struct doc doc;
    struct api_ask request = {.method = method,
        .target = target,
        .content_type = type,
        .body = &doc,
        .on_answered = on_answered,
        .data = kube};
    va_list arguments;
    int size;

    va_start(arguments, format);
    size = vsnprintf(body, sizeof body, format, arguments);
    va_end(arguments);
    CHECK(size > 0 && (size_t)size < sizeof body);
    arena_init(&arena, ARENA_MAX);
    CHECK(doc_json_decode(bytes_of_string(body), &arena, &doc, NULL) == ERR_OK);
    trace(TRACE_DEBUG, "user", "%s %s %s", method, target, body);
    /* Occasionally send the request twice, like a client that retries. */
    for (int times = kube_sim_random(kube, 10) == 0 ? 2 : 1; times > 0; times--) {
        kube->requests++;
        CHECK(api_client_ask(kube->user, &request, NULL) == ERR_OK);
    }
}

/* `target` is the collection for MAKE and the object for EDIT. */
#define MAKE(...) ask(kube, "POST", API_CLIENT_JSON, target, __VA_ARGS__)
#define EDIT(...) ask(kube, "PATCH", API_CLIENT_MERGE_PATCH, target, __VA_ARGS__)

/* -- Pods -------------------------------------------------------------------------------------- */

/* Format arguments: app label, extra spec fields, grace period, container name, image tag and
 * millicores. The short tolerations evict pods from lost nodes quickly. */
#define POD_TEMPLATE                                                                               \
    "{\"metadata\":{\"labels\":{\"app\":\"%s\"}},\"spec\":{%s\"terminationGracePeriodSeconds\":"   \
    "%d,\"tolerations\":[{\"key\":\"node.kubernetes.io/unreachable\",\"operator\":\"Exists\","     \
    "\"effect\":\"NoExecute\",\"tolerationSeconds\":3},{\"key\":\"node.kubernetes.io/not-ready\"," \
    "\"operator\":\"Exists\",\"effect\":\"NoExecute\",\"tolerationSeconds\":3}],\"containers\":["  \
    "{\"name\":\"%s\",\"image\":\"example.org/it:%d\",\"resources\":{\"requests\":{\"cpu\":"       \
    "\"%dm\"}}}]}}"

static int below(struct kube_sim *kube, int bound)
{
    return (int)kube_sim_random(kube, (uint64_t)bound);
}

static void edit_image(struct kube_sim *kube, const char *target, const char *container)
{
    ask(kube, "PATCH", API_CLIENT_STRATEGIC_PATCH, target,
        "{\"spec\":{\"template\":{\"spec\":{\"containers\":[{\"name\":\"%s\",\"image\":"
        "\"example.org/it:%d\"}]}}}}",
        container, 1 + below(kube, 3));
}

/* -- Deployments ------------------------------------------------------------------------------- */

static void make_deployment(struct kube_sim *kube, const char *target, const char *name)
{
    static const char *const strategies[] = {
        "{\"type\":\"RollingUpdate\"}",
        "{\"rollingUpdate\":{\"maxSurge\":1,\"maxUnavailable\":0}}",
        "{\"rollingUpdate\":{\"maxSurge\":0,\"maxUnavailable\":2}}",
        "{\"type\":\"Recreate\"}",
    };

    MAKE(
        "{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"replicas\":%d,\"revisionHistoryLimit\":%d,"
        "\"strategy\":%s,\"selector\":{\"matchLabels\":{\"app\":\"%s\"}},\"template\":" POD_TEMPLATE
        "}}",
        name, below(kube, 7), below(kube, 3), strategies[below(kube, 4)], name, name, "",
        10 * below(kube, 3), "web", 1 + below(kube, 3), WEB_CPU);
}

static void edit_deployment(struct kube_sim *kube, const char *target)
{
    switch (below(kube, 4)) {
    case 0:
        EDIT("{\"spec\":{\"replicas\":%d}}", below(kube, 8));
        break;
    case 1:
        EDIT("{\"spec\":{\"paused\":%s}}", below(kube, 4) == 0 ? "true" : "false");
        break;
    default:
        edit_image(kube, target, "web");
    }
}

/* Create a Deployment of large pods, at most one per node, which preempt others. */
static void make_large(struct kube_sim *kube, const char *target, const char *name)
{
    char more[512];

    snprintf(more, sizeof more,
        CRITICAL "\"affinity\":{\"podAntiAffinity\":{"
                 "\"requiredDuringSchedulingIgnoredDuringExecution\":[{\"topologyKey\":"
                 "\"kubernetes.io/hostname\",\"labelSelector\":{\"matchLabels\":{\"app\":\"%s\"}}}]"
                 "}},",
        name);
    MAKE("{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"replicas\":%d,\"strategy\":{\"type\":"
         "\"Recreate\"},"
         "\"selector\":{\"matchLabels\":{\"app\":\"%s\"}},\"template\":" POD_TEMPLATE "}}",
        name, 1 + below(kube, 3), name, name, more, 0, "web", 1, LARGE_CPU);
}

static void edit_large(struct kube_sim *kube, const char *target)
{
    EDIT("{\"spec\":{\"replicas\":%d}}", below(kube, 4));
}

static void make_autoscaler(struct kube_sim *kube, const char *target, const char *name)
{
    MAKE("{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"minReplicas\":%d,\"maxReplicas\":%d,"
         "\"targetCPUUtilizationPercentage\":50,\"scaleTargetRef\":{\"apiVersion\":\"apps/v1\","
         "\"kind\":\"Deployment\",\"name\":\"%s\"}}}",
        name, 1 + below(kube, 2), 3 + below(kube, 4), name);
}

static void edit_autoscaler(struct kube_sim *kube, const char *target)
{
    EDIT("{\"spec\":{\"maxReplicas\":%d}}", 3 + below(kube, 4));
}

/* -- Jobs -------------------------------------------------------------------------------------- */

#define JOB_SPEC                                                                                   \
    "{\"parallelism\":%d,\"completions\":%d,\"completionMode\":\"%s\",\"backoffLimit\":%d,"        \
    "\"template\":" POD_TEMPLATE "}"

static const char *job_restart(struct kube_sim *kube)
{
    return below(kube, 2) == 0 ? "\"restartPolicy\":\"Never\","
                               : "\"restartPolicy\":\"OnFailure\",";
}

static void make_job(struct kube_sim *kube, const char *target, const char *name)
{
    MAKE("{\"metadata\":{\"name\":\"%s\"},\"spec\":" JOB_SPEC "}", name, 1 + below(kube, 4),
        1 + below(kube, 6), below(kube, 2) == 0 ? "Indexed" : "NonIndexed", below(kube, 7), name,
        job_restart(kube), 10 * below(kube, 3), "work", 1, SMALL_CPU);
}

static void edit_job(struct kube_sim *kube, const char *target)
{
    if (below(kube, 2) == 0) {
        EDIT("{\"spec\":{\"suspend\":%s}}", below(kube, 3) == 0 ? "true" : "false");
    } else {
        EDIT("{\"spec\":{\"parallelism\":%d}}", below(kube, 5));
    }
}

static void make_cron_job(struct kube_sim *kube, const char *target, const char *name)
{
    static const char *const policies[] = {"Allow", "Forbid", "Replace"};

    MAKE("{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"schedule\":\"* * * * *\","
         "\"concurrencyPolicy\":\"%s\",\"successfulJobsHistoryLimit\":%d,"
         "\"failedJobsHistoryLimit\":%d,\"jobTemplate\":{\"spec\":" JOB_SPEC "}}}",
        name, policies[below(kube, 3)], below(kube, CRON_JOBS_MAX), below(kube, CRON_JOBS_MAX), 1,
        1 + below(kube, 2), "NonIndexed", below(kube, 2), name, job_restart(kube), 0, "work", 1,
        SMALL_CPU);
}

static void edit_cron_job(struct kube_sim *kube, const char *target)
{
    EDIT("{\"spec\":{\"suspend\":%s}}", below(kube, 4) == 0 ? "true" : "false");
}

/* -- DaemonSets and StatefulSets --------------------------------------------------------------- */

static void make_daemon_set(struct kube_sim *kube, const char *target, const char *name)
{
    static const char *const strategies[] = {
        "{\"type\":\"RollingUpdate\"}",
        "{\"rollingUpdate\":{\"maxSurge\":1,\"maxUnavailable\":0}}",
        "{\"rollingUpdate\":{\"maxUnavailable\":2}}",
        "{\"type\":\"OnDelete\"}",
    };

    MAKE("{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"revisionHistoryLimit\":%d,"
         "\"updateStrategy\":%s,\"selector\":{\"matchLabels\":{\"app\":\"%s\"}},"
         "\"template\":" POD_TEMPLATE "}}",
        name, below(kube, 3), strategies[below(kube, 4)], name, name, CRITICAL, 10 * below(kube, 3),
        "agent", 1 + below(kube, 3), SMALL_CPU);
}

static void edit_daemon_set(struct kube_sim *kube, const char *target)
{
    edit_image(kube, target, "agent");
}

#define CLAIM                                                                                      \
    "\"volumeClaimTemplates\":[{\"metadata\":{\"name\":\"data\"},\"spec\":{\"accessModes\":["      \
    "\"ReadWriteOnce\"],\"resources\":{\"requests\":{\"storage\":\"1Gi\"}}}}],"

/* The grace period is never zero, because that would void the guarantee of at most one running pod
 * per name. */
static void make_stateful_set(struct kube_sim *kube, const char *target, const char *name)
{
    static const char *const strategies[] = {
        "{\"type\":\"RollingUpdate\"}",
        "{\"rollingUpdate\":{\"maxUnavailable\":2}}",
        "{\"rollingUpdate\":{\"partition\":1}}",
        "{\"type\":\"OnDelete\"}",
    };
    static const char *const claims[] = {
        "",
        CLAIM "\"persistentVolumeClaimRetentionPolicy\":{\"whenDeleted\":\"Delete\"},",
        CLAIM "\"persistentVolumeClaimRetentionPolicy\":{\"whenScaled\":\"Delete\"},",
    };

    MAKE("{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"replicas\":%d,\"revisionHistoryLimit\":%d,"
         "\"serviceName\":\"%s\",\"podManagementPolicy\":\"%s\",\"ordinals\":{\"start\":%d},"
         "%s\"updateStrategy\":%s,\"selector\":{\"matchLabels\":{\"app\":\"%s\"}},"
         "\"template\":" POD_TEMPLATE "}}",
        name, below(kube, 4), below(kube, 3), name,
        below(kube, 2) == 0 ? "OrderedReady" : "Parallel", below(kube, 2), claims[below(kube, 3)],
        strategies[below(kube, 4)], name, name, CRITICAL, 5 + 10 * below(kube, 2), "db",
        1 + below(kube, 3), SMALL_CPU);
}

static void edit_stateful_set(struct kube_sim *kube, const char *target)
{
    if (below(kube, 2) == 0) {
        EDIT("{\"spec\":{\"replicas\":%d}}", below(kube, 5));
    } else {
        edit_image(kube, target, "db");
    }
}

/* -- Budgets, Services and quotas -------------------------------------------------------------- */

static void make_budget(struct kube_sim *kube, const char *target, const char *name)
{
    MAKE("{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"%s\":%d,\"selector\":{\"matchLabels\":{"
         "\"app\":\"%s\"}}}}",
        name, below(kube, 2) == 0 ? "minAvailable" : "maxUnavailable", below(kube, 4), name);
}

static void edit_budget(struct kube_sim *kube, const char *target)
{
    EDIT("{\"metadata\":{\"labels\":{\"edited\":\"%d\"}}}", below(kube, 3));
}

static void make_service(struct kube_sim *kube, const char *target, const char *name)
{
    MAKE("{\"metadata\":{\"name\":\"%s\"},\"spec\":{%s\"selector\":{\"app\":\"%s\"},\"ports\":[{"
         "\"port\":80}]}}",
        name, below(kube, 2) == 0 ? "\"clusterIP\":\"None\"," : "", name);
}

static void edit_service(struct kube_sim *kube, const char *target)
{
    EDIT("{\"spec\":{\"publishNotReadyAddresses\":%s}}", below(kube, 4) == 0 ? "true" : "false");
}

static void make_quota(struct kube_sim *kube, const char *target, const char *name)
{
    MAKE("{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"hard\":{\"pods\":\"%d\"}}}", name,
        10 + below(kube, 20));
}

static void edit_quota(struct kube_sim *kube, const char *target)
{
    EDIT("{\"spec\":{\"hard\":{\"pods\":\"%d\"}}}", 10 + below(kube, 20));
}

/* -- Choosing a request ------------------------------------------------------------------------ */

/* The objects that users create and edit. Each is named `word` followed by a number. */
static const struct line {
    const char *group, *resource, *word;
    void (*make)(struct kube_sim *kube, const char *target, const char *name);
    void (*edit)(struct kube_sim *kube, const char *target);
} lines[] = {
    {"apps", "deployments", "web", make_deployment, edit_deployment},
    {"batch", "jobs", "job", make_job, edit_job},
    {"apps", "daemonsets", "agent", make_daemon_set, edit_daemon_set},
    {"apps", "statefulsets", "db", make_stateful_set, edit_stateful_set},
    {"batch", "cronjobs", "cron", make_cron_job, edit_cron_job},
    {"policy", "poddisruptionbudgets", "web", make_budget, edit_budget},
    {"", "services", "db", make_service, edit_service},
    {"", "services", "web", make_service, edit_service},
    {"apps", "deployments", "large", make_large, edit_large},
    {"autoscaling", "horizontalpodautoscalers", "web", make_autoscaler, edit_autoscaler},
    {"", "resourcequotas", "quota", make_quota, edit_quota},
};

enum { LINES = sizeof lines / sizeof lines[0] };

static void remove_object(struct kube_sim *kube, const char *target)
{
    static const char *const policies[] = {"Background", "Background", "Foreground", "Orphan"};

    ask(kube, "DELETE", API_CLIENT_JSON, target, "{\"propagationPolicy\":\"%s\"}",
        policies[below(kube, 4)]);
}

static void act_on_line(struct kube_sim *kube, const struct view *view, const struct line *line)
{
    struct object_key key = object_key_of(line->group, line->resource, "default", "");
    char name[16], target[TARGET_MAX];
    int size = snprintf(target, sizeof target, "%s%s/v1/namespaces/default/%s",
        line->group[0] == '\0' ? "/api" : "/apis/", line->group, line->resource);

    snprintf(name, sizeof name, "%s%d", line->word, below(kube, EACH));
    key.name = bytes_of_string(name);
    if (view_get(view, &key) == NULL) {
        line->make(kube, target, name);
        return;
    }
    snprintf(target + size, sizeof target - (size_t)size, "/%s", name);
    if (below(kube, 6) == 0) {
        remove_object(kube, target);
    } else {
        line->edit(kube, target);
    }
}

/* Delete or evict a random pod, or delete a random ReplicaSet. */
static void act_on_some(struct kube_sim *kube, const struct view *view, const char *resource)
{
    struct cluster_queries look;
    struct view_list list;
    struct object *object = NULL;
    struct object_key key;
    char target[TARGET_MAX];

    cluster_queries_init(&look, kube, view);
    kube_sim_list(&look, resource, &list);
    for (uint64_t i = list.left == 0 ? 0 : 1 + kube_sim_random(kube, list.left); i > 0; i--) {
        object = view_list_next(&list);
    }
    if (object != NULL && object_key_decode(object_key_encoded(object), &key) == ERR_OK) {
        int size = snprintf(target, sizeof target, "%s%.*s/v1/namespaces/%.*s/%.*s/%.*s",
            key.group.size == 0 ? "/api" : "/apis/", TEXT_OF(key.group), TEXT_OF(key.namespace),
            TEXT_OF(key.resource), TEXT_OF(key.name));

        if (text_is(key.resource, "pods") && below(kube, 2) == 0) {
            snprintf(target + size, sizeof target - (size_t)size, "/eviction");
            ask(kube, "POST", API_CLIENT_JSON, target,
                "{\"apiVersion\":\"policy/v1\",\"kind\":\"Eviction\",\"metadata\":{\"name\":"
                "\"%.*s\"}}",
                TEXT_OF(key.name));
        } else {
            ask(kube, "DELETE", API_CLIENT_JSON, target, "{}");
        }
    }
    cluster_queries_deinit(&look);
}

/* A Node that replaces a deleted one asks for a pod range. It has no agent, and gets no pods. */
#define SPARE_NODE "spare"

static void remove_spare_node(struct kube_sim *kube, const struct view *view)
{
    const struct object_key key = object_key_of("", "nodes", "", SPARE_NODE);

    if (view_get(view, &key) != NULL) {
        ask(kube, "DELETE", API_CLIENT_JSON, "/api/v1/nodes/" SPARE_NODE, "{}");
    }
}

static void act_on_node(struct kube_sim *kube)
{
    char target[TARGET_MAX];

    snprintf(target, sizeof target, "/api/v1/nodes/%s",
        kube->nodes[kube_sim_random(kube, kube->options.nodes_count)].name);
    if (below(kube, 6) == 0) {
        ask(kube, "DELETE", API_CLIENT_JSON, target, "{}");
        ask(kube, "POST", API_CLIENT_JSON, "/api/v1/nodes",
            "{\"metadata\":{\"name\":\"" SPARE_NODE "\"},\"spec\":{\"taints\":[{\"key\":\"spare\","
            "\"effect\":\"NoSchedule\"}]}}");
    } else {
        EDIT("{\"spec\":{\"unschedulable\":%s}}", below(kube, 2) == 0 ? "true" : "null");
    }
}

/* Change one of the objects that rollback_client.c rolls back. */
static void act_on_back(struct kube_sim *kube, const struct view *view)
{
    static const char *const resources[] = {"deployments", "poddisruptionbudgets", "services"};
    const char *resource = resources[below(kube, 3)];

    for (size_t i = 0; i < LINES; i++) {
        if (strcmp(lines[i].resource, resource) == 0 && strcmp(lines[i].word, "web") == 0) {
            act_on_line(kube, view, &lines[i]);
        }
    }
}

void simulated_user_act(struct kube_sim *kube)
{
    AUTO(view_release) struct view *view = sim_plane_view(kube->plane);

    if (view == NULL) {
        return;
    }
    if (kube->options.is_back) {
        if (below(kube, 4) == 0) {
            rollback_client_act(kube, view);
        } else {
            act_on_back(kube, view);
        }
        return;
    }
    workload_burst_act(kube, view);
    switch (below(kube, 16)) {
    case 0:
        act_on_node(kube);
        break;
    case 1:
        act_on_some(kube, view, "replicasets");
        break;
    case 2:
    case 3:
        act_on_some(kube, view, "pods");
        break;
    case 4:
        if (!kube->options.is_restore) { /* Its checks assume one history. */
            rollback_client_act(kube, view);
        }
        break;
    default:
        act_on_line(kube, view, &lines[below(kube, LINES)]);
    }
}

/* -- Letting the cluster converge -------------------------------------------------------------- */

/* Set or clear the spec field `flag` in every object of the resource. */
static void settle_all(struct kube_sim *kube, const struct view *view, const char *resource,
    const char *collection, const char *flag, bool is_set)
{
    struct cluster_queries look;
    struct view_list list;
    struct object *object;

    cluster_queries_init(&look, kube, view);
    kube_sim_list(&look, resource, &list);
    while ((object = view_list_next(&list)) != NULL) {
        struct doc doc = kube_sim_read(&look, object);
        struct bytes name = tree_text(tree_at(&doc, "metadata"), "name");
        char target[TARGET_MAX];

        if (tree_is_true(tree_at(&doc, "spec"), flag) == is_set) {
            continue;
        }
        snprintf(target, sizeof target, "%s/%.*s", collection, TEXT_OF(name));
        EDIT("{\"spec\":{\"%s\":%s}}", flag, is_set ? "true" : "null");
    }
    cluster_queries_deinit(&look);
}

/* Raise the quotas so that they block no pod. The profile's stay as they are, because a change
 * would make the controller count again, and so hide a wrong status. */
static void widen_quotas(struct kube_sim *kube, const struct view *view)
{
    struct cluster_queries look;
    struct view_list list;
    struct object *object;

    cluster_queries_init(&look, kube, view);
    kube_sim_list(&look, "resourcequotas", &list);
    while ((object = view_list_next(&list)) != NULL) {
        struct doc doc = kube_sim_read(&look, object);
        const struct doc *hard = tree_at(&doc, "spec.hard");
        char target[TARGET_MAX];

        if (kube_sim_label(&doc, PROFILE_PART_LABEL).size == 0 &&
            !text_is(tree_text(hard, "pods"), "1k")) {
            snprintf(target, sizeof target, "/api/v1/namespaces/default/resourcequotas/%.*s",
                TEXT_OF(tree_text(tree_at(&doc, "metadata"), "name")));
            EDIT("{\"spec\":{\"hard\":{\"pods\":\"1k\"%s}}}",
                tree_text(hard, "requests.cpu").size > 0 ? ",\"requests.cpu\":\"1k\"" : "");
        }
    }
    cluster_queries_deinit(&look);
}

void simulated_user_settle(struct kube_sim *kube)
{
    AUTO(view_release) struct view *view = sim_plane_view(kube->plane);

    if (view != NULL) {
        settle_all(
            kube, view, "cronjobs", "/apis/batch/v1/namespaces/default/cronjobs", "suspend", true);
        settle_all(kube, view, "deployments", "/apis/apps/v1/namespaces/default/deployments",
            "paused", false);
        settle_all(kube, view, "nodes", "/api/v1/nodes", "unschedulable", false);
        widen_quotas(kube, view);
        remove_spare_node(kube, view);
    }
}
