/* SPDX-License-Identifier: Apache-2.0 */
/* The breaking changes of the incidents simulation, and the failures that no change causes. */
#include "sim/cluster/incident_sim.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "state/object_peek.h"

#define SHOP INCIDENT_SIM_SHOP
#define ADMISSION "/apis/admissionregistration.k8s.io/v1/"
#define RBAC "/apis/rbac.authorization.k8s.io/v1"
#define POD_RULE                                                                                   \
    "'apiGroups':[''],'apiVersions':['v1'],'operations':['CREATE'],'resources':['pods']"
#define ASK(...) incident_sim_ask(run, __VA_ARGS__)

/* Send the breaking change, which concerns the object `object`. */
#define BREAK(object, ...) (run->name = (object), ASK(__VA_ARGS__))

enum {
    DEPLOYMENT = 1 << KUBE_SIM_DEPLOYMENT,
    SCALED = DEPLOYMENT | 1 << KUBE_SIM_STATEFUL_SET,
    SERVERS = SCALED | 1 << KUBE_SIM_DAEMON_SET,
    CRON_JOB = 1 << KUBE_SIM_CRON_JOB,
    TARGET_MAX = 400
};

/* -- Restarts ---------------------------------------------------------------------------------- */

/* A running pod of shop/web. */
static const struct object *find_pod(const struct view *view)
{
    struct object_key_range range;
    const struct object *pod;
    struct view_list list;
    struct bytes app;

    CHECK(object_key_range_of(bytes_of(NULL, 0), bytes_of_string("pods"), bytes_of_string("shop"),
              &range) == ERR_OK);
    CHECK(view_list_init(&list, view, &range, bytes_of(NULL, 0), 0) == ERR_OK);
    while ((pod = view_list_next(&list)) != NULL) {
        if (object_peek_label(pod, bytes_of_string("app"), &app) && text_is(app, "web") &&
            kube_sim_is_serving(pod)) {
            break;
        }
    }
    CHECK(pod != NULL);
    return pod;
}

static void delete_pods(struct incident_sim *run)
{
    AUTO(view_release) struct view *view = sim_plane_view(run->kube->plane);
    char target[TARGET_MAX] = "/api/v1" SHOP "pods?labelSelector=app%3Dweb";
    struct object_key key;

    if (dice_below(&run->dice, 2) == 0) {
        CHECK(object_key_decode(object_key_encoded(find_pod(view)), &key) == ERR_OK);
        (void)snprintf(target, sizeof target, "/api/v1" SHOP "pods/%.*s", TEXT_OF(key.name));
    }
    ASK("DELETE", target, "{}");
}

static void replace_pods(struct incident_sim *run)
{
    if (dice_below(&run->dice, 3) == 0) {
        run->web.restarts++;
        incident_sim_apply(run);
    } else {
        delete_pods(run);
    }
}

static void restart_container(struct incident_sim *run)
{
    if (run->web.kind == KUBE_SIM_CRON_JOB) {
        return;
    }
    if (dice_below(&run->dice, 4) == 0) {
        run->kills_one = true;
    } else {
        replace_pods(run);
    }
}

/* -- The workload itself ----------------------------------------------------------------------- */

static void set_field(struct incident_sim *run, const char **field, const char *value)
{
    *field = value;
    run->name = "web";
    incident_sim_apply(run);
}

static void set_missing_image(struct incident_sim *run)
{
    set_field(run, &run->web.image, "missing");
}

static void set_crashing_image(struct incident_sim *run)
{
    set_field(run, &run->web.image, "broken");
}

static void set_argument(struct incident_sim *run)
{
    set_field(run, &run->web.argument, "broken");
}

static void set_variable(struct incident_sim *run)
{
    set_field(run, &run->web.level, "broken");
}

static void lower_memory(struct incident_sim *run)
{
    set_field(run, &run->web.memory, "16Mi");
}

static void raise_cpu(struct incident_sim *run)
{
    set_field(run, &run->web.cpu, "3");
}

static void set_probe(struct incident_sim *run)
{
    set_field(run, &run->web.probe, "broken");
}

static void set_node_selector(struct incident_sim *run)
{
    set_field(run, &run->web.placement, "'nodeSelector':{'disk':'tape'},");
}

static void set_label(struct incident_sim *run)
{
    set_field(run, &run->web.label, "back");
}

static void ask_much_cpu(struct incident_sim *run)
{
    run->web.cpu = "700m";
}

static void scale_up(struct incident_sim *run)
{
    run->web.replicas = 8;
    set_field(run, &run->web.cpu, run->web.cpu);
}

static void add_ingress(struct incident_sim *run)
{
    ASK("POST", "/apis/networking.k8s.io/v1" SHOP "ingresses",
        "{'metadata':{'name':'public'},'spec':{'defaultBackend':{'service':{'name':'web','port':{'"
        "number':80}}}}}");
}

static void scale_to_zero(struct incident_sim *run)
{
    run->web.replicas = 0;
    set_field(run, &run->web.cpu, run->web.cpu);
}

/* -- The workload's dependencies --------------------------------------------------------------- */

static void edit_config_map(struct incident_sim *run)
{
    BREAK("settings", "PATCH", "/api/v1" SHOP "configmaps/settings", "{'data':{'mode':'broken'}}");
}

static void remove_key(struct incident_sim *run)
{
    BREAK("settings", "PATCH", "/api/v1" SHOP "configmaps/settings", "{'data':{'mode':null}}");
}

static void edit_mounted_file(struct incident_sim *run)
{
    BREAK("files", "PATCH", "/api/v1" SHOP "configmaps/files", "{'data':{'web.conf':'broken'}}");
}

static void edit_secret(struct incident_sim *run)
{
    BREAK("db", "PATCH", "/api/v1" SHOP "secrets/db", "{'stringData':{'PASSWORD':'broken'}}");
}

static void delete_secret(struct incident_sim *run)
{
    BREAK("db", "DELETE", "/api/v1" SHOP "secrets/db", "{}");
}

static void set_selector(struct incident_sim *run)
{
    BREAK("web", "PATCH", "/api/v1" SHOP "services/web", "{'spec':{'selector':{'app':'wbe'}}}");
}

static void delete_account(struct incident_sim *run)
{
    BREAK("web", "DELETE", "/api/v1" SHOP "serviceaccounts/web", "{}");
}

static void add_claim(struct incident_sim *run)
{
    ASK("POST", "/api/v1/persistentvolumes",
        "{'metadata':{'name':'disk'},'spec':{'accessModes':['ReadWriteMany'],'capacity':{'storage':"
        "'1Mi'},'storageClassName':'','hostPath':{'path':'/disk'}}}");
    ASK("POST", "/api/v1" SHOP "persistentvolumeclaims",
        "{'metadata':{'name':'data'},'spec':{'accessModes':['ReadWriteMany'],'storageClassName':'',"
        "'resources':{'requests':{'storage':'1Mi'}}}}");
    run->web.volume = "{'name':'data','persistentVolumeClaim':{'claimName':'data'}},";
}

static void delete_claim(struct incident_sim *run)
{
    BREAK("data", "DELETE", "/api/v1" SHOP "persistentvolumeclaims/data", "{}");
}

/* -- Admission --------------------------------------------------------------------------------- */

static void lower_quota(struct incident_sim *run)
{
    BREAK("limits", "PATCH", "/api/v1" SHOP "resourcequotas/limits",
        "{'spec':{'hard':{'pods':'2'}}}");
}

static void add_limit_range(struct incident_sim *run)
{
    BREAK("small", "POST", "/api/v1" SHOP "limitranges",
        "{'metadata':{'name':'small'},'spec':{'limits':[{'type':'Container','max':{'memory':"
        "'32Mi'}}]}}");
}

static void enforce_security(struct incident_sim *run)
{
    BREAK("shop", "PATCH", "/api/v1/namespaces/shop",
        "{'metadata':{'labels':{'pod-security.kubernetes.io/enforce':'restricted'}}}");
}

static void add_policy(struct incident_sim *run)
{
    ASK("POST", ADMISSION "validatingadmissionpolicies",
        "{'metadata':{'name':'one'},'spec':{'matchConstraints':{'resourceRules':[{" POD_RULE "}]},"
        "'validations':[{'expression':'size(object.spec.containers) > 1'}]}}");
}

static void bind_policy(struct incident_sim *run)
{
    BREAK("one", "POST", ADMISSION "validatingadmissionpolicybindings",
        "{'metadata':{'name':'one'},'spec':{'policyName':'one','validationActions':['Deny']}}");
}

/* -- Nodes ------------------------------------------------------------------------------------- */

static void pin(struct incident_sim *run)
{
    run->web.placement = "'nodeSelector':{'disk':'ssd'},";
}

static void taint_node(struct incident_sim *run)
{
    BREAK("n0", "PATCH", "/api/v1/nodes/n0",
        "{'spec':{'taints':[{'key':'reserved','effect':'NoExecute'}]}}");
}

static void cordon_node(struct incident_sim *run)
{
    BREAK("n0", "PATCH", "/api/v1/nodes/n0", "{'spec':{'unschedulable':true}}");
}

static void unlabel_node(struct incident_sim *run)
{
    BREAK("n0", "PATCH", "/api/v1/nodes/n0", "{'metadata':{'labels':{'disk':null}}}");
}

/* -- Changes whose rollback would do harm ------------------------------------------------------ */

static void pin_with_cpu(struct incident_sim *run)
{
    pin(run);
    run->web.cpu = "300m";
    ASK("POST", "/apis/scheduling.k8s.io/v1/priorityclasses",
        "{'metadata':{'name':'high'},'value':9}");
}

static void preempt(struct incident_sim *run)
{
    BREAK("big", "POST", "/apis/apps/v1" SHOP "deployments",
        "{'metadata':{'name':'big'},'spec':{'selector':{'matchLabels':{'app':'big'}},'template':{'"
        "metadata':{'labels':{'app':'big'}},'spec':{%s'priorityClassName':'high','containers':[{'"
        "name':'app','image':'example.org/app:0','resources':{'requests':{'cpu':'1800m'}}}]}}}}",
        run->web.placement);
}

static void add_binding(struct incident_sim *run)
{
    run->web.argument = "secrets";
    ASK("POST", RBAC SHOP "rolebindings",
        "{'metadata':{'name':'edit'},'roleRef':{'kind':'ClusterRole','name':'edit'},'subjects':[{'"
        "kind':'ServiceAccount','name':'web','namespace':'shop'}]}");
}

static void delete_binding(struct incident_sim *run)
{
    BREAK("edit", "DELETE", RBAC SHOP "rolebindings/edit", "{}");
    run->is_unready = true;
}

const struct kube_sim_scenario kube_sim_breaking_changes[] = {
    {"image that does not exist", SERVERS, NULL, set_missing_image, NULL},
    {"image that crashes", SERVERS | CRON_JOB, NULL, set_crashing_image, NULL},
    {"wrong argument", SERVERS | CRON_JOB, NULL, set_argument, NULL},
    {"wrong environment variable", SERVERS | CRON_JOB, NULL, set_variable, NULL},
    {"memory limit too low", SERVERS | CRON_JOB, NULL, lower_memory, NULL},
    {"CPU request too high", SERVERS, NULL, raise_cpu, NULL},
    {"wrong readiness probe", SERVERS, NULL, set_probe, NULL},
    {"wrong node selector", SCALED, NULL, set_node_selector, NULL},
    {"pod label no longer selected", SERVERS, NULL, set_label, NULL},
    {"scaled beyond the nodes", SCALED, ask_much_cpu, scale_up, NULL, true},
    {"scaled to zero", SCALED, add_ingress, scale_to_zero, NULL},
    {"ConfigMap value, at restart", SERVERS | CRON_JOB, NULL, edit_config_map, restart_container,
        true},
    {"ConfigMap key removed", SERVERS, NULL, remove_key, restart_container},
    {"mounted ConfigMap", SERVERS | CRON_JOB, NULL, edit_mounted_file, NULL, true},
    {"Secret value, at restart", SERVERS | CRON_JOB, NULL, edit_secret, restart_container, true},
    {"Secret deleted", SERVERS, NULL, delete_secret, restart_container},
    {"wrong Service selector", SERVERS, NULL, set_selector, NULL},
    {"service account deleted", SERVERS, NULL, delete_account, replace_pods},
    {"claim deleted", SCALED, add_claim, delete_claim, replace_pods},
    {"quota lowered", SERVERS, NULL, lower_quota, replace_pods},
    {"limit range added", SERVERS, NULL, add_limit_range, replace_pods},
    {"Pod Security enforced", SERVERS, NULL, enforce_security, replace_pods},
    {"admission policy bound", SERVERS, add_policy, bind_policy, replace_pods},
    {"node tainted", SCALED, pin, taint_node, NULL},
    {"node drained", SCALED, pin, cordon_node, delete_pods},
    {"node label removed", SCALED, pin, unlabel_node, replace_pods},
    {"preempted by a healthy workload", SCALED, pin_with_cpu, preempt, NULL},
    {"binding deleted, without a denial", SERVERS, add_binding, delete_binding, NULL, true},
    {NULL, 0, NULL, NULL, NULL},
};

/* -- Failures without a cause ------------------------------------------------------------------ */

static void fail_node(struct incident_sim *run)
{
    AUTO(view_release) struct view *view = sim_plane_view(run->kube->plane);
    struct bytes name = object_peek_text(find_pod(view), "spec", "nodeName");

    for (uint32_t i = 0; i < run->kube->options.nodes_count; i++) {
        if (text_is(name, run->kube->nodes[i].name)) {
            simulated_node_set_silent(&run->kube->nodes[i], true);
        }
    }
}

static void begin_crashing(struct incident_sim *run)
{
    run->crashes_from_ms = kube_sim_now_ms(run->kube);
}

static void begin_leaking(struct incident_sim *run)
{
    run->is_out_of_memory = true;
    begin_crashing(run);
}

static void stop_answering(struct incident_sim *run)
{
    run->is_unready = true;
}

static void fail_registry(struct incident_sim *run)
{
    for (uint32_t i = 0; i < run->kube->options.nodes_count; i++) {
        runtime_paper_hide_images(run->kube->nodes[i].paper, "example.org/web");
    }
}

const struct kube_sim_scenario kube_sim_failures[] = {
    {"node fails", SCALED, NULL, fail_node, NULL},
    {"program begins to crash", SERVERS, NULL, begin_crashing, NULL},
    {"program runs out of memory", SERVERS, NULL, begin_leaking, NULL},
    {"program stops answering", SERVERS, NULL, stop_answering, NULL},
    {"registry fails", SERVERS, NULL, fail_registry, replace_pods},
    {"run of a CronJob fails", CRON_JOB, NULL, begin_crashing, NULL},
    {NULL, 0, NULL, NULL, NULL},
};
