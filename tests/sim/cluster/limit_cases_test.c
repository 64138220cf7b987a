/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Objects at and beyond each limit, in a simulated cluster. While they exist, a bystander in
 * another namespace must get a node, run, and become the endpoint of its LoadBalancer Service.
 * Afterwards the objects must be deletable, and the log's decisions must replay.
 *
 * Simulated nodes have no packet filter: tests/unit/agent/network has those limits.
 *
 * usage: sim_limits [PART OF A CASE'S NAME]
 */
#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/uuid.h"
#include "sim/cluster/cluster_queries.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "support/repeated.h"

enum { STEP_MS = 250, PATIENCE_MS = 20000, DELETION_MS = 120000, DIRECT_SIZE = 200 << 10 };

enum outcome {
    RUNS,        /* The first object, a pod, becomes ready. */
    REFUSED,     /* The API's answer contains `text`. */
    WARNED,      /* A Warning event in the namespace contains `text`. */
    HAS_SLICE,   /* The first object, a Service, gets an endpoint. */
    HAS_ADDRESS, /* The first object, a Service, gets a load balancer address. */
    STAYS        /* The first object still exists. */
};

/* Patterns are those of repeated.h, without the outer braces and the metadata's name. */
struct limit_case {
    const char *name;
    const char *resource;
    const char *metadata, *rest;
    int copies;
    enum outcome outcome;
    const char *text;
};

#define CONTAINER "{'name':'a','image':'example.org/it:1'}"
#define POD(spec) "'spec':{" spec "'containers':[" CONTAINER "]}"
#define CONTAINERS(count)                                                                          \
    "'spec':{'containers':[<" count ":{'name':'c#','image':'example.org/it:1'}>]}"
#define CLAIMS(count)                                                                              \
    "'volumes':[<" count ":{'name':'v#','persistentVolumeClaim':{'claimName':'c#'}}>],"
#define AFFINITY(count)                                                                            \
    "'affinity':{'podAntiAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':[<" count     \
    ":{'labelSelector':{'matchLabels':{'a':'#'}},'topologyKey':'a'}>]}},"
#define PORTS(count, more)                                                                         \
    "'spec':{" more "'selector':{'app':'target'},'ports':[<" count ":{'name':'p#','port':#}>]}"
#define OWNERS(count)                                                                              \
    ",'ownerReferences':[<" count ":{'apiVersion':'v1','kind':'ConfigMap','name':'gone#','uid':"   \
    "'00000000-0000-4000-8000-00000000ab@'}>,{'apiVersion':'v1','kind':'Namespace','name':"        \
    "'tenant','uid':'$'}]"

static const struct limit_case cases[] = {
    {"65 containers", "pods", "", CONTAINERS("65"), 1, RUNS},
    {"256 containers", "pods", "", CONTAINERS("256"), 1, RUNS},
    {"257 containers", "pods", "", CONTAINERS("257"), 1, REFUSED, "the limit is 256"},
    {"2560 containers", "pods", "", CONTAINERS("2560"), 1, REFUSED, "the limit is 256"},
    {"a template with 257 containers", "replicationcontrollers", "",
        "'spec':{'template':{'metadata':{'labels':{'a':'b'}}," CONTAINERS("257") "}}", 1, WARNED,
        "the limit is 256"},
    {"256 claims", "pods", "", POD(CLAIMS("256")), 1, WARNED, "\"c1\" not found"},
    {"257 claims", "pods", "", POD(CLAIMS("257")), 1, WARNED, "more than 256"},
    {"2560 claims", "pods", "", POD(CLAIMS("2560")), 1, WARNED, "more than 256"},
    {"257 claims on a node", "pods", "", POD(CLAIMS("257") "'nodeName':'n0',"), 1, STAYS},
    {"60 KiB of affinity", "pods", "", POD(AFFINITY("1150")), 1, RUNS},
    {"1.2 MB of affinity", "pods", "", POD(AFFINITY("23000")), 3, WARNED, "exceed 64 KiB"},
    {"1.2 MB of affinity on a node", "pods", "", POD(AFFINITY("23000") "'nodeName':'idle',"), 30,
        WARNED, "affinity is ignored"},
    {"5 MB of affinity in a namespace", "pods", "", POD(AFFINITY("1150") "'nodeName':'idle',"), 90,
        WARNED, "affinity is ignored"},
    {"large pods that wait", "pods", "",
        "'spec':{'nodeSelector':{'a':'b'},'containers':[{'name':'a','image':'a','args':"
        "['<1200000*a>']}]}",
        30, WARNED, "didn't match"},
    {"a pod with no room for a status", "pods", "",
        "'spec':{'containers':[{'name':'a','image':'a','args':['<2090000*a>']}]}", 3, WARNED,
        "no room for"},
    {"25 kinds of resources", "pods", "",
        "'spec':{'containers':[{'name':'a','image':'a','resources':{'limits':"
        "{<25:'example.org/r#':'1'>}}}]}",
        1, WARNED, "Insufficient"},
    {"240 kinds of resources", "pods", "",
        "'spec':{'containers':[{'name':'a','image':'a','resources':{'limits':"
        "{<240:'example.org/r#':'1'>}}}]}",
        1, WARNED, "Insufficient"},
    {"33 labels", "pods", ",'labels':{<33:'l#':'a'>}", POD(""), 1, RUNS},
    {"1024 host ports", "pods", "",
        "'spec':{'containers':[{'name':'a','image':'example.org/it:1','ports':"
        "[<1024:{'containerPort':#,'hostPort':1#}>]}]}",
        1, RUNS},
    {"1025 host ports", "pods", "",
        "'spec':{'containers':[{'name':'a','image':'example.org/it:1','ports':"
        "[<1025:{'containerPort':#,'hostPort':1#}>]}]}",
        1, WARNED, "the limit is 1024"},
    {"9999 host ports", "pods", "",
        "'spec':{'containers':[{'name':'a','image':'example.org/it:1','ports':"
        "[<9999:{'containerPort':#,'hostPort':1#}>]}]}",
        1, WARNED, "the limit is 1024"},
    {"32 owners", "configmaps", OWNERS("31"), "'data':{}", 1, STAYS},
    {"33 owners", "configmaps", OWNERS("32"), "'data':{}", 1, STAYS},
    {"101 ports", "services", "", PORTS("101", ""), 1, HAS_SLICE},
    {"20000 ports", "services", "", PORTS("20000", ""), 1, HAS_SLICE},
    {"20001 ports", "services", "", PORTS("20001", ""), 1, WARNED, "at most 20000 items"},
    {"10000 ports of a load balancer", "services", "",
        "'spec':{'type':'LoadBalancer','allocateLoadBalancerNodePorts':false,'ports':"
        "[<9995:{'name':'p#','port':#,'protocol':'UDP'}>]}",
        1, HAS_ADDRESS},
    {"the DNS address as an external IP", "services", "",
        PORTS("1", "'externalIPs':['10.96.0.10'],"), 1, REFUSED, "Service network"},
    {"a node's port as an external IP", "services", "",
        "'spec':{'externalIPs':['192.0.2.1'],'ports':[{'port':10250}]}", 1, REFUSED, "reserved"},
};

struct run {
    struct kube_sim *kube;
    const struct limit_case *of;
    struct arena arena;
    bool is_answered;
    char answer[512]; /* The error of the last failed request. */
};

/* -- Writing ----------------------------------------------------------------------------------- */

static void on_answered(void *data, const struct api_outcome *outcome)
{
    struct run *run = data;

    run->is_answered = true;
    if (outcome->result != ERR_OK) {
        snprintf(run->answer, sizeof run->answer, "%s", outcome->text);
    }
}

static void ask(struct run *run, const char *method, const char *target, const struct doc *body)
{
    const struct api_ask request = {
        .method = method, .target = target, .body = body, .on_answered = on_answered, .data = run};

    run->is_answered = false;
    CHECK(api_client_ask(run->kube->user, &request, NULL) == ERR_OK);
    while (!run->is_answered) {
        kube_sim_run(run->kube, 10, true);
    }
}

static struct doc decode(struct run *run, const char *pattern)
{
    struct doc doc;

    CHECK(doc_json_decode(bytes_of_string(repeated_text(&run->arena, pattern)), &run->arena, &doc,
              NULL) == ERR_OK);
    return doc;
}

static void post(struct run *run, const char *target, const char *pattern)
{
    struct doc doc = decode(run, pattern);

    ask(run, "POST", target, &doc);
}

static struct object *find(
    const struct view *view, const char *resource, const char *namespace, const char *name)
{
    struct object_key key = object_key_of("", resource, namespace, name);

    return view_get(view, &key);
}

/* Large objects go straight to the writer: the simulated network is slow for them. Each copy has
 * labels of its own, so that the scheduler cannot treat them as one. */
static void create_copy(struct run *run, int number)
{
    AUTO(view_release) struct view *view = sim_plane_view(run->kube->plane);
    struct object_key key = object_key_of("", run->of->resource, "", "");
    struct decision decision = {.kind = DECISION_CREATE, .schema = object_doc_kind(&key)};
    char uid[UUID_TEXT_SIZE + 1], labels[64] = "", target[128];
    const char *metadata = run->of->metadata, *mark = strchr(metadata, '$');
    const char *pattern;

    uuid_write(object_uid(find(view, "namespaces", "", "tenant")), uid);
    if (run->of->copies > 1) {
        snprintf(labels, sizeof labels, ",'labels':{'copy':'%d'}", number);
    }
    arena_reset(&run->arena);
    pattern = (const char *)text_format(&run->arena,
        "{'metadata':{'namespace':'tenant','name':'x%d'%s%.*s%s%s},%s}%c", number, labels,
        (int)strcspn(metadata, "$"), metadata, mark == NULL ? "" : uid,
        mark == NULL ? "" : mark + 1, run->of->rest, 0)
                  .base;
    decision.doc = decode(run, pattern);
    if (run->arena.size < 4 * DIRECT_SIZE && run->of->copies == 1) {
        snprintf(target, sizeof target, "/api/v1/namespaces/tenant/%s", run->of->resource);
        ask(run, "POST", target, &decision.doc);
        return;
    }
    sim_plane_propose(run->kube->plane, COMMAND_OBJECTS, view, &decision, &run->arena);
    kube_sim_run(run->kube, 100, true);
}

/* -- Checks ------------------------------------------------------------------------------------ */

static bool contains(struct bytes text, const char *part)
{
    return text.size > 0 && memmem(text.base, text.size, part, strlen(part)) != NULL;
}

/* Whether a stored object of the namespace contains both texts. */
static bool has_object(
    const struct view *view, struct object_key key, const char *one, const char *other)
{
    struct object_key_range range;
    struct view_list list;
    const struct object *object;

    CHECK(object_key_range_of(key.group, key.resource, key.namespace, &range) == ERR_OK);
    CHECK(view_list_init(&list, view, &range, bytes_of(NULL, 0), 0) == ERR_OK);
    while ((object = view_list_next(&list)) != NULL) {
        if (contains(object_body(object), one) && contains(object_body(object), other)) {
            return true;
        }
    }
    return false;
}

static bool has_endpoint(const struct view *view, const char *namespace)
{
    return has_object(
        view, object_key_of("discovery.k8s.io", "endpointslices", namespace, ""), "targetRef", "");
}

static bool has_address(const struct object *service)
{
    return service != NULL && object_peek_has(service, "status", "loadBalancer");
}

static bool is_ready(const struct object *pod)
{
    return pod != NULL && kube_sim_is_serving(pod);
}

static bool is_bystander_served(struct run *run, const struct view *view)
{
    (void)run;
    return is_ready(find(view, "pods", "other", "web")) && has_endpoint(view, "other") &&
           has_address(find(view, "services", "other", "web"));
}

static bool has_outcome(struct run *run, const struct view *view)
{
    const struct object *first = find(view, run->of->resource, "tenant", "x0");

    switch (run->of->outcome) {
    case RUNS:
        return is_ready(first);
    case REFUSED:
        return strstr(run->answer, run->of->text) != NULL;
    case WARNED:
        return has_object(
            view, object_key_of("", "events", "tenant", ""), "Warning", run->of->text);
    case HAS_SLICE:
        return has_endpoint(view, "tenant");
    case HAS_ADDRESS:
        return has_address(first);
    case STAYS:
        return first != NULL;
    }
    return false;
}

static bool is_last_copy_stored(struct run *run, const struct view *view)
{
    char name[16];

    snprintf(name, sizeof name, "x%d", run->of->copies - 1);
    return run->of->outcome == REFUSED || find(view, run->of->resource, "tenant", name) != NULL;
}

static bool is_target_ready(struct run *run, const struct view *view)
{
    (void)run;
    return is_ready(find(view, "pods", "tenant", "target"));
}

static bool is_tenant_gone(struct run *run, const struct view *view)
{
    (void)run;
    return find(view, "namespaces", "", "tenant") == NULL;
}

static bool await(struct run *run, bool (*is_done)(struct run *, const struct view *), int limit_ms)
{
    for (int ms = 0; ms < limit_ms; ms += STEP_MS) {
        AUTO(view_release) struct view *view = NULL;

        kube_sim_run(run->kube, STEP_MS, true);
        view = sim_plane_view(run->kube->plane);
        if (view != NULL && is_done(run, view)) {
            return true;
        }
    }
    return false;
}

/* -- A case ------------------------------------------------------------------------------------ */

/* Run one case. Returns the failure, or NULL on success. The Node "idle" has no agent. */
static const char *play(struct run *run)
{
    kube_sim_run(run->kube, 5000, true);
    post(run, "/api/v1/nodes", "{'metadata':{'name':'idle'}}");
    post(run, "/api/v1/namespaces", "{'metadata':{'name':'tenant'}}");
    post(run, "/api/v1/namespaces", "{'metadata':{'name':'other'}}");
    kube_sim_run(run->kube, 1000, true);
    post(run, "/api/v1/namespaces/tenant/pods",
        "{'metadata':{'name':'target','labels':{'app':'target'}}," POD("") "}");
    if (!await(run, is_target_ready, PATIENCE_MS)) {
        return "the cluster does not start";
    }
    for (int i = 0; i < run->of->copies; i++) {
        create_copy(run, i);
    }
    if (!await(run, is_last_copy_stored, PATIENCE_MS)) {
        return "the objects are not stored";
    }
    post(run, "/api/v1/namespaces/other/pods",
        "{'metadata':{'name':'web','labels':{'app':'web'}}," POD(AFFINITY("1")) "}");
    post(run, "/api/v1/namespaces/other/services",
        "{'metadata':{'name':'web'},'spec':{'type':'LoadBalancer','selector':{'app':'web'},"
        "'ports':[<10:{'name':'p#','port':#}>]}}");
    if (!await(run, is_bystander_served, PATIENCE_MS)) {
        return "the bystander is not served";
    }
    if (!await(run, has_outcome, PATIENCE_MS)) {
        return "the outcome is another one";
    }
    ask(run, "DELETE", "/api/v1/nodes/idle", NULL);
    ask(run, "DELETE", "/api/v1/namespaces/tenant", NULL);
    if (!await(run, is_tenant_gone, DELETION_MS)) {
        return "the objects cannot be deleted";
    }
    (void)sim_plane_retry(run->kube->plane);
    return sim_plane_fault(run->kube->plane);
}

/* Disable the simulation's default users and checks, which expect only their own objects. */
static void check_nothing(void *data, const struct view *view, const struct change_list *changes)
{
    (void)data;
    (void)view;
    (void)changes;
}

static void do_nothing(void *data, bool is_calm)
{
    (void)data;
    (void)is_calm;
}

int main(int argc, char **argv)
{
    const struct kube_sim_options options = {
        .seed = 1, .servers_count = 1, .nodes_count = 2, .journal_size = 64 << 20};
    static const struct sim_plane_guest guest = {.check = check_nothing, .act = do_nothing};
    int failed = 0, selected = 0;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct run run = {.of = &cases[i], .arena = {.size_max = 1u << 30}};
        const char *fault;

        if (argc > 1 && strstr(cases[i].name, argv[1]) == NULL) {
            continue;
        }
        selected++;
        run.kube = kube_sim_create(&options);
        run.kube->plane->options.guest = &guest;
        fault = play(&run);
        printf("%s: %s %s\n", cases[i].name, fault == NULL ? "ok" : fault,
            fault == NULL ? "" : run.answer);
        fflush(stdout);
        failed += fault != NULL;
        kube_sim_destroy(&run.kube);
        arena_deinit(&run.arena);
    }
    if (selected == 0) {
        (void)fprintf(stderr, "no case is named like '%s'\n", argv[1]);
        return 2;
    }
    return failed > 0;
}
