/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/bridge_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/network/bridge_linux_impl.h"
#include "agent/network/forward_rules_linux.h"
#include "agent/network/nftables_linux.h"
#include "agent/network/ruleset.h"
#include "agent/network/service_rules.h"
#include "base/auto.h"
#include "base/check.h"

enum call_kind {
    CALL_CONFIGURE,
    CALL_START,
    CALL_STOP,
    CALL_ROUTES,
    CALL_LIST,
    CALL_EXEMPT,
    CALL_AVOID
};

/* A call that needs CNI plugins leaves the worker for them, and returns to it. */
enum call_step { STEP_FIRST, STEP_PLUGINS, STEP_LAST };

struct call_pod {
    char pod_uid[POD_RECORD_UID_MAX + 1];
    uint32_t address;
    struct ip address6;
};

struct call {
    struct env_job job;
    struct bridge *bridge;
    struct list link; /* In bridge.pod_calls. */
    enum call_kind kind;
    enum call_step step;
    struct error error;
    struct error unchecked;    /* A copy of bridge.unchecked after pod_start(). */
    char text[64];             /* podCIDR, or a uid. */
    struct pod_record *record; /* Of the pod to start. */
    struct cni_pod names;
    struct bridge_route *routes;
    size_t routes_count;
    struct buffer namespaces;
    struct call_pod *pods; /* Result of list() and pod_start(). */
    size_t pods_count;
    union {
        network_done_fn on_done;
        network_started_fn on_started;
        network_listed_fn on_listed;
    };
    void *data;
};

static struct bridge *bridge_of(struct network *network)
{
    return LIST_ITEM(network, struct bridge, network);
}

/* -- On the worker ----------------------------------------------------------------------------- */

static enum err remember(struct call *call, const struct pod_record *record)
{
    struct call_pod *pods = realloc(call->pods, (call->pods_count + 1) * sizeof *call->pods);

    if (pods == NULL) {
        return error_set(&call->error, ERR_NO_MEMORY, "out of memory for the list of pods");
    }
    call->pods = pods;
    memcpy(pods[call->pods_count].pod_uid, record->pod_uid, sizeof record->pod_uid);
    pods[call->pods_count].address6 = call->bridge->mode == BRIDGE_CNI
                                          ? record->address6
                                          : bridge_pod_address6(call->bridge, record->address);
    pods[call->pods_count++].address = record->address;
    return ERR_OK;
}

static void run_start(struct call *call)
{
    struct bridge *bridge = call->bridge;
    struct pod_record *record = call->record;

    if (record == NULL) {
        return; /* The error says why there is none. */
    }
    if (!bridge->is_configured) {
        (void)error_set(&call->error, ERR_UNAVAILABLE, "the node has no podCIDR yet");
    } else if (call->step == STEP_LAST) {
        call->record = NULL;
        call->error.code = bridge_pod_adopt(bridge, record, call->error.code, &call->error);
    } else if (bridge->mode != BRIDGE_CNI) {
        call->record = NULL;
        call->error.code = bridge_pod_start(bridge, record, &call->error);
    } else if (!bridge_pod_is_connected(bridge, call->text)) {
        call->step = STEP_PLUGINS;
        return;
    }
    if (call->error.code == ERR_OK) {
        call->error.code = remember(call, bridge_pod_find(bridge, call->text));
        call->unchecked = bridge->unchecked;
    }
}

static void run_stop(struct call *call)
{
    if (call->step == STEP_FIRST && cni_has_pod(&call->bridge->cni, call->text)) {
        call->step = STEP_PLUGINS;
    } else if (call->error.code == ERR_OK) {
        call->error.code = bridge_pod_stop(call->bridge, call->text, &call->error);
    }
}

/* On a thread of the CNI pool. */
static void run_plugins(struct env_job *job)
{
    struct call *call = LIST_ITEM(job, struct call, job);

    call->error.code =
        call->kind == CALL_START
            ? bridge_pod_connect(call->bridge, call->record, &call->names, &call->error)
            : bridge_pod_disconnect(call->bridge, call->text, &call->error);
    call->step = STEP_LAST;
}

static void run_avoid(struct call *call)
{
    uint32_t address;

    if (call->bridge->is_configured && cidr_read_address(call->text, &address) &&
        address_pool_reserve(&call->bridge->pool, address) == ERR_OK) {
        address_pool_free(&call->bridge->pool, address);
    }
}

static void run_list(struct call *call)
{
    struct bridge *bridge = call->bridge;
    enum err err = ERR_OK;

    for (struct list *link = bridge->pods.next; link != &bridge->pods && err == ERR_OK;
         link = link->next) {
        struct pod_record record = *LIST_ITEM(link, struct pod_record, link);

        /* After a reboot, a CNI plugin may have given the addresses to another pod. */
        if (bridge->mode == BRIDGE_CNI && !bridge_pod_is_connected(bridge, record.pod_uid)) {
            record.address = 0;
            record.address6 = (struct ip){0};
        }
        err = remember(call, &record);
    }
}

static void run_routes(struct call *call)
{
    struct bridge *bridge = call->bridge;

    if (call->routes == NULL) {
        return; /* The error says why there are none. */
    }
    free(bridge->routes);
    bridge->routes = call->routes;
    bridge->routes_count = call->routes_count;
    call->routes = NULL;
    for (size_t i = 0; i < bridge->routes_count; i++) {
        bridge->dns = bridge->routes[i].is_dns ? bridge->routes[i].to.base : bridge->dns;
    }
    bridge->has_routes = true;
    call->error.code = bridge->is_configured ? bridge_node_reconcile(bridge, &call->error)
                                             : error_set(&call->error, ERR_UNAVAILABLE,
                                                   "the node has no podCIDR yet");
}

static void run_call(struct env_job *job)
{
    struct call *call = LIST_ITEM(job, struct call, job);

    switch (call->kind) {
    case CALL_CONFIGURE:
        call->error.code = bridge_configure(call->bridge, call->text, &call->error);
        break;
    case CALL_START:
        run_start(call);
        break;
    case CALL_STOP:
        run_stop(call);
        break;
    case CALL_ROUTES:
        run_routes(call);
        break;
    case CALL_LIST:
        run_list(call);
        break;
    case CALL_EXEMPT:
        buffer_deinit(&call->bridge->exempt_namespaces);
        call->bridge->exempt_namespaces = call->namespaces;
        call->bridge->has_exemptions = true;
        break;
    case CALL_AVOID:
        run_avoid(call);
        break;
    }
}

/* -- On the loop ------------------------------------------------------------------------------- */

static void report_addresses(const struct call *call, const struct network_status *status)
{
    const struct network_hooks *hooks = &call->bridge->network.hooks;

    if (status != NULL && hooks->on_sources_checked != NULL) {
        hooks->on_sources_checked(hooks->data, &call->unchecked);
    }
    if (hooks->on_addresses_changed != NULL) {
        hooks->on_addresses_changed(hooks->data, call->text, status);
    }
}

static void tell_pod(struct call *call, size_t place)
{
    const struct call_pod *pod = &call->pods[place];
    char address[CIDR_TEXT_MAX];
    char address6[IP_TEXT_MAX] = "";
    char path[NETWORK_PATH_MAX];
    struct network_status status = {
        .pod_uid = pod->pod_uid, .netns = path, .address = address, .address6 = address6};

    cidr_write_address(pod->address, address);
    if (pod->address6.size > 0) {
        ip_write(&pod->address6, address6);
    }
    bridge_pod_path(call->bridge->netns_dir, pod->pod_uid, path);
    if (call->kind == CALL_START) {
        report_addresses(call, &status);
        call->on_started(call->data, &call->error, &status);
    } else {
        call->on_listed(call->data, &status);
    }
}

static void answer_call(struct call *call)
{
    if (call->kind == CALL_CONFIGURE &&
        (call->error.code == ERR_OK || call->error.code == ERR_BUSY) &&
        call->bridge->repair == NULL && !call->bridge->is_closing) {
        enum err err = bridge_repair_start(call->bridge, &call->error);

        call->error.code = err != ERR_OK ? err : call->error.code;
    }
    if (call->error.code == ERR_OK) {
        call->error.text[0] = '\0'; /* Of what failed and did not matter. */
    }
    if (call->kind == CALL_STOP && call->error.code == ERR_OK) {
        report_addresses(call, NULL);
    }
    if (call->kind == CALL_LIST) {
        for (size_t i = 0; i < call->pods_count; i++) {
            tell_pod(call, i);
        }
        call->on_listed(call->data, NULL);
    } else if (call->kind != CALL_START) {
        call->on_done(call->data, &call->error);
    } else if (call->error.code != ERR_OK) {
        call->on_started(call->data, &call->error, NULL);
    } else {
        tell_pod(call, 0);
    }
    pod_record_destroy(&call->record);
    free(call->routes);
    free(call->pods);
    free(call);
}

/* The oldest unanswered call for the pod; NULL if there is none. */
static struct call *first_call_for(const struct bridge *bridge, const char *pod_uid)
{
    for (struct list *link = bridge->pod_calls.next; link != &bridge->pod_calls;
         link = link->next) {
        if (strcmp(LIST_ITEM(link, struct call, link)->text, pod_uid) == 0) {
            return LIST_ITEM(link, struct call, link);
        }
    }
    return NULL;
}

/* Answer the call, and start the next one for its pod. */
static void finish_call(struct call *call)
{
    struct bridge *bridge = call->bridge;
    bool is_listed = call->link.next != &call->link;
    struct call *next;

    list_remove(&call->link);
    next = is_listed && !bridge->is_closing ? first_call_for(bridge, call->text) : NULL;
    if (next != NULL) {
        env_worker_submit(bridge->worker, &next->job);
    }
    answer_call(call);
}

static void cancel_call(struct call *call)
{
    (void)error_set(&call->error, ERR_CANCELED, "the agent is stopping");
    finish_call(call);
}

static void on_step_done(struct env_job *job)
{
    struct call *call = LIST_ITEM(job, struct call, job);
    struct bridge *bridge = call->bridge;
    bool is_from_plugins = job->run == run_plugins;
    enum err err;

    job->run = call->step == STEP_PLUGINS ? run_plugins : run_call;
    if (call->step == STEP_PLUGINS && bridge->is_closing) {
        cancel_call(call);
    } else if (call->step == STEP_PLUGINS) {
        err = cni_pool_submit(&bridge->cni_pool, job);
        if (err != ERR_OK) {
            (void)error_set(&call->error, err, "cannot start a thread for CNI: %s", err_text(err));
            finish_call(call);
        }
    } else if (is_from_plugins && !bridge->is_closing) {
        env_worker_submit(bridge->worker, job);
    } else {
        if (is_from_plugins) {
            run_call(job); /* The worker is gone. */
        }
        finish_call(call);
    }
}

static struct call *call_create(
    struct network *network, enum call_kind kind, const char *text, void *data)
{
    struct call *call = calloc(1, sizeof *call);

    CHECK(call != NULL);
    call->bridge = bridge_of(network);
    call->kind = kind;
    call->data = data;
    call->job.run = run_call;
    call->job.on_done = on_step_done;
    list_init(&call->link);
    snprintf(call->text, sizeof call->text, "%s", text);
    return call;
}

static void call_submit(struct call *call)
{
    struct bridge *bridge = call->bridge;

    if (bridge->mode == BRIDGE_CNI && (call->kind == CALL_START || call->kind == CALL_STOP)) {
        list_push_back(&bridge->pod_calls, &call->link);
        if (first_call_for(bridge, call->text) != call) {
            return;
        }
    }
    env_worker_submit(bridge->worker, &call->job);
}

static void configure(
    struct network *network, const char *pod_cidr, network_done_fn on_done, void *data)
{
    struct call *call = call_create(network, CALL_CONFIGURE, pod_cidr, data);

    call->on_done = on_done;
    call_submit(call);
}

static void pod_start(struct network *network, const struct network_pod *pod,
    network_started_fn on_started, void *data)
{
    struct call *call = call_create(network, CALL_START, pod->pod_uid, data);

    call->on_started = on_started;
    (void)snprintf(call->names.namespace, sizeof call->names.namespace, "%s",
        pod->namespace != NULL ? pod->namespace : "");
    (void)snprintf(
        call->names.name, sizeof call->names.name, "%s", pod->name != NULL ? pod->name : "");
    call->error.code = pod_record_create(pod, &call->record, &call->error);
    if (call->error.code == ERR_OK) {
        call->record->has_user_namespace = pod->has_user_namespace;
    }
    call_submit(call);
}

static void pod_stop(
    struct network *network, const char *pod_uid, network_done_fn on_done, void *data)
{
    struct call *call = call_create(network, CALL_STOP, pod_uid, data);

    call->on_done = on_done;
    call_submit(call);
}

static void set_routes(struct network *network, const struct network_route *routes, size_t count,
    network_done_fn on_done, void *data)
{
    struct call *call = call_create(network, CALL_ROUTES, "", data);

    call->on_done = on_done;
    call->error.code = bridge_routes_read(routes, count, &call->routes, &call->error);
    if (call->error.code == ERR_OK) {
        call->routes_count = count;
        bridge_repair_set_peers(call->bridge, call->routes, count);
    }
    call_submit(call);
}

static void list_pods(struct network *network, network_listed_fn on_listed, void *data)
{
    struct call *call = call_create(network, CALL_LIST, "", data);

    call->on_listed = on_listed;
    call_submit(call);
}

static void on_exempted(void *data, const struct error *error)
{
    (void)error;
    bridge_repair_links(data);
}

static void exempt(struct network *network, struct buffer *namespaces)
{
    struct call *call = call_create(network, CALL_EXEMPT, "", bridge_of(network));

    call->on_done = on_exempted;
    call->namespaces = *namespaces;
    *namespaces = (struct buffer){0};
    call_submit(call);
}

static void on_avoided(void *data, const struct error *error)
{
    (void)data, (void)error;
}

static void avoid(struct network *network, struct bytes address)
{
    struct call *call = call_create(network, CALL_AVOID, "", NULL);

    (void)snprintf(
        call->text, sizeof call->text, "%.*s", (int)address.size, (const char *)address.base);
    call->on_done = on_avoided;
    call_submit(call);
}

static void bridge_destroy(struct bridge **pointer)
{
    struct bridge *bridge = *pointer;
    struct list *link;

    if (bridge == NULL) {
        return;
    }
    bridge->is_closing = true;
    bridge_repair_stop(bridge);
    env_worker_destroy(&bridge->worker);
    cni_pool_deinit(&bridge->cni_pool);
    while (!list_is_empty(&bridge->pod_calls)) {
        cancel_call(LIST_ITEM(bridge->pod_calls.next, struct call, link));
    }
    bridge_repair_destroy(bridge);
    free(bridge->routes);
    buffer_deinit(&bridge->filter);
    buffer_deinit(&bridge->exempt_namespaces);
    while ((link = list_pop_front(&bridge->pods)) != NULL) {
        struct pod_record *record = LIST_ITEM(link, struct pod_record, link);

        pod_record_destroy(&record);
    }
    if (bridge->home >= 0) {
        close(bridge->home);
    }
    free(bridge);
    *pointer = NULL;
}

static void destroy(struct network *network)
{
    struct bridge *bridge = bridge_of(network);

    bridge_destroy(&bridge);
}

static const struct network_ops bridge_ops = {
    .configure = configure,
    .pod_start = pod_start,
    .pod_stop = pod_stop,
    .routes = set_routes,
    .list = list_pods,
    .exempt = exempt,
    .avoid = avoid,
    .destroy = destroy,
};

/* -- Beginning and end ------------------------------------------------------------------------- */

enum bridge_mode bridge_linux_mode(const char *name)
{
    static const char *const names[] = {
        [BRIDGE_DIRECT] = "direct", [BRIDGE_VXLAN] = "vxlan", [BRIDGE_CNI] = "cni"};

    for (enum bridge_mode mode = BRIDGE_DIRECT; name != NULL && mode <= BRIDGE_CNI; mode++) {
        if (strcmp(name, names[mode]) == 0) {
            return mode;
        }
    }
    return BRIDGE_AUTO;
}

static enum err make_dir(
    struct env *env, const char *dir, const char *name, char *out_path, struct error *error)
{
    int size = snprintf(out_path, NETWORK_PATH_MAX, "%s/%s", dir, name);
    enum err err;

    /* A pod's file in it has to have a path, too. */
    if (size < 0 || size + 1 + POD_RECORD_UID_MAX + 1 > NETWORK_PATH_MAX) {
        return error_set(error, ERR_TOO_BIG, "the path %.64s... is too long", dir);
    }
    err = env_dir_make(env, out_path);
    return err == ERR_OK || err == ERR_EXISTS
               ? ERR_OK
               : error_set(error, err, "%s: %s", out_path, err_text(err));
}

static bool read_cluster(struct bridge *bridge, const char *cidrs)
{
    const char *comma = strchrnul(cidrs, ',');
    char first[CIDR_TEXT_MAX];

    (void)snprintf(first, sizeof first, "%.*s", (int)(comma - cidrs), cidrs);
    return cidr_read(first, &bridge->cluster) &&
           ip_network_read(
               bytes_of_string(*comma == '\0' ? NETWORK_CLUSTER6 : comma + 1), &bridge->cluster6) &&
           bridge->cluster6.base.size == IP_V6_SIZE;
}

static enum err bridge_create(struct env *env, const struct bridge_linux_options *options,
    struct bridge **out_bridge, struct error *error)
{
    AUTO(bridge_destroy) struct bridge *bridge = calloc(1, sizeof *bridge);
    const char *name = options->bridge == NULL ? NETWORK_BRIDGE : options->bridge;
    enum err err;

    if (bridge == NULL) {
        return error_set(error, ERR_NO_MEMORY, "cannot set up the network: out of memory");
    }
    bridge->network.ops = &bridge_ops;
    bridge->env = env;
    bridge->mtu = options->mtu;
    bridge->mode = options->mode;
    bridge->agent_port = options->agent_port;
    bridge->dns_tcp_port = options->dns_tcp_port;
    if (options->address == NULL || !ip_read(bytes_of_string(options->address), &bridge->address)) {
        bridge->address = (struct ip){0};
    }
    list_init(&bridge->pods);
    list_init(&bridge->pod_calls);
    cni_pool_init(&bridge->cni_pool, env);
    bridge->home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    if (bridge->home < 0) {
        return error_set(
            error, err_from_errno(errno), "/proc/thread-self/ns/net: %s", strerror(errno));
    }
    if (name[0] == '\0' || strlen(name) >= IF_NAMESIZE || strpbrk(name, "/\"\n ") != NULL) {
        return error_set(error, ERR_INVALID, "\"%.64s\" is not a valid bridge name", name);
    }
    memcpy(bridge->bridge_name, name, strlen(name) + 1);
    if (!read_cluster(bridge, options->cluster_cidr)) {
        return error_set(error, ERR_INVALID,
            "\"%.128s\" is not a CIDR such as 10.244.0.0/16; append \",IPV6_CIDR\" for dual-stack",
            options->cluster_cidr);
    }
    err = make_dir(env, options->dir, "netns", bridge->netns_dir, error);
    if (err == ERR_OK) {
        err = make_dir(env, options->dir, "network", bridge->record_dir, error);
    }
    if (err == ERR_OK) {
        err = cni_init(
            &bridge->cni, options->dir, options->cni_conf_dir, options->cni_bin_dirs, error);
    }
    if (err == ERR_OK) {
        bridge_pod_path(bridge->record_dir, ".freed", bridge->freed_path);
        err = bridge_pods_load(bridge, error);
    }
    if (err == ERR_OK) {
        *out_bridge = bridge;
        bridge = NULL;
    }
    return err;
}

enum err bridge_linux_create(struct env *env, const struct bridge_linux_options *options,
    struct network **out_network, struct error *error)
{
    AUTO(bridge_destroy) struct bridge *bridge = NULL;
    enum err err = bridge_create(env, options, &bridge, error);

    if (err == ERR_OK) {
        err = env_worker_create(env, "reckon-network", &bridge->worker);
        if (err != ERR_OK) {
            return error_set(error, err, "cannot start the network worker: %s", err_text(err));
        }
        *out_network = &bridge->network;
        bridge = NULL;
    }
    return err;
}

/* A table is made before it is deleted, so that the deletion cannot fail. */
#define REMOVE_TABLE(name) "table " name " {\n}\ndelete table " name "\n"
#define REMOVE(family)                                                                             \
    REMOVE_TABLE(family " " RULESET_TABLE) REMOVE_TABLE(family " " SERVICE_RULES_TABLE)

enum err bridge_linux_remove(
    struct env *env, const struct bridge_linux_options *options, struct error *error)
{
    AUTO(bridge_destroy) struct bridge *bridge = NULL;
    AUTO(rtnetlink_close) struct rtnetlink rtnetlink = {0};
    enum err err = bridge_create(env, options, &bridge, error);

    while (err == ERR_OK && !list_is_empty(&bridge->pods)) {
        char pod_uid[POD_RECORD_UID_MAX + 1];

        memcpy(pod_uid, LIST_ITEM(bridge->pods.next, struct pod_record, link)->pod_uid,
            sizeof pod_uid);
        err = bridge_pod_stop(bridge, pod_uid, error);
    }
    if (err == ERR_OK) {
        err = rtnetlink_open(&rtnetlink, error);
    }
    if (err == ERR_OK) {
        err = bridge_routes_reconcile(bridge, &rtnetlink, error); /* It has none. */
    }
    if (err == ERR_OK) {
        err = bridge_link_delete(&rtnetlink, bridge->bridge_name, error);
    }
    if (err == ERR_OK) {
        err = forward_rules_close(bridge->bridge_name, error);
    }
    if (err == ERR_OK) {
        err = forward_rules_close(NETWORK_TUNNEL, error);
    }
    if (err == ERR_OK) {
        err = nftables_run(REMOVE("ip"), error);
    }
    return err == ERR_OK && bridge_has_ipv6() ? nftables_run(REMOVE("ip6"), error) : err;
}
