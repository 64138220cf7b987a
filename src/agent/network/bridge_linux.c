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
#include "base/trace.h"

enum { LOOK_MS = 30000 };

enum call_kind { CALL_CONFIGURE, CALL_START, CALL_STOP, CALL_ROUTES, CALL_LIST };

struct call_route {
    struct ip_network to;
    struct ip gateway; /* `size` 0: of Services. */
};

struct call_pod {
    char pod_uid[POD_RECORD_UID_MAX + 1];
    uint32_t address;
    struct ip address6;
};

struct call {
    struct env_job job;
    struct bridge *bridge;
    enum call_kind kind;
    struct error error;
    char text[64];             /* podCIDR, or a uid. */
    struct pod_record *record; /* Of the pod to start. */
    struct call_route *routes;
    size_t routes_count;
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
    pods[call->pods_count].address6 = bridge_pod_address6(call->bridge, record->address);
    pods[call->pods_count++].address = record->address;
    return ERR_OK;
}

static void run_start(struct call *call)
{
    struct bridge *bridge = call->bridge;
    struct pod_record *record = call->record;

    call->record = NULL;
    if (record == NULL) {
        return; /* The error says why there is none. */
    }
    call->error.code = bridge_pod_start(bridge, record, &call->error);
    if (call->error.code == ERR_OK) {
        call->error.code = remember(call, bridge_pod_find(bridge, call->text));
    }
}

static void run_list(struct call *call)
{
    struct bridge *bridge = call->bridge;
    enum err err = ERR_OK;

    for (struct list *link = bridge->pods.next; link != &bridge->pods && err == ERR_OK;
         link = link->next) {
        err = remember(call, LIST_ITEM(link, struct pod_record, link));
    }
}

/* Our routes are those through a gateway to a part of the cluster's prefix. */
struct routes {
    const struct bridge *bridge;
    const struct call *call; /* Whose routes are wanted; NULL: none are. */
    struct rtnetlink_route *unwanted;
    size_t unwanted_count;
    bool is_short_of_memory;
};

static bool is_route_wanted(const struct call *call, const struct rtnetlink_route *route)
{
    for (size_t i = 0; call != NULL && i < call->routes_count; i++) {
        const struct call_route *wanted = &call->routes[i];

        if (ip_compare(&wanted->to.base, &route->network) == 0 &&
            wanted->to.bits == route->prefix &&
            ip_compare(&wanted->gateway, &route->gateway) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_of_cluster(const struct bridge *bridge, const struct rtnetlink_route *route)
{
    return route->network.size == IP_V6_SIZE
               ? route->prefix >= bridge->cluster6.bits &&
                     ip_network_contains(&bridge->cluster6, &route->network)
               : route->prefix >= bridge->cluster.bits &&
                     cidr_contains(&bridge->cluster, ip_number(&route->network));
}

static void judge_route(void *data, const struct rtnetlink_route *route)
{
    struct routes *routes = data;
    struct rtnetlink_route *unwanted;

    if (route->gateway.size == 0 || !is_of_cluster(routes->bridge, route) ||
        is_route_wanted(routes->call, route)) {
        return;
    }
    unwanted = realloc(routes->unwanted, (routes->unwanted_count + 1) * sizeof *routes->unwanted);
    if (unwanted == NULL) {
        routes->is_short_of_memory = true;
        return;
    }
    routes->unwanted = unwanted;
    unwanted[routes->unwanted_count++] = *route;
}

/* Remove those that `call` does not want. */
static enum err prune_routes(const struct bridge *bridge, const struct call *call,
    struct rtnetlink *rtnetlink, struct error *error)
{
    struct routes routes = {.bridge = bridge, .call = call};
    enum err err = rtnetlink_list_routes(rtnetlink, judge_route, &routes, error);

    if (err == ERR_OK && routes.is_short_of_memory) {
        err = error_set(error, ERR_NO_MEMORY, "out of memory for the list of routes");
    }
    for (size_t i = 0; i < routes.unwanted_count && err == ERR_OK; i++) {
        err = rtnetlink_remove_route(rtnetlink, &routes.unwanted[i], error);
        err = err == ERR_NOT_FOUND ? ERR_OK : err;
    }
    free(routes.unwanted);
    return err;
}

struct default_route {
    uint8_t size; /* Of its family's addresses. */
    bool is_there;
};

static void find_default_route(void *data, const struct rtnetlink_route *route)
{
    struct default_route *found = data;

    found->is_there = found->is_there || (route->prefix == 0 && route->network.size == found->size);
}

/* Any way will do: what goes out is sent on to an endpoint before it leaves. Where there is a
 * default route, that is it, with the address by which others know the node. */
static enum err set_service_route(const struct bridge *bridge, struct rtnetlink *rtnetlink,
    const struct call_route *route, struct error *error)
{
    struct rtnetlink_route wanted = {.network = route->to.base, .prefix = (uint8_t)route->to.bits};
    struct default_route found = {.size = route->to.base.size};
    enum err err = rtnetlink_list_routes(rtnetlink, find_default_route, &found, error);

    if (err != ERR_OK || found.is_there || !bridge->is_configured) {
        return err;
    }
    err = rtnetlink_find(rtnetlink, bridge->bridge_name, &wanted.link, error);
    return err == ERR_OK ? rtnetlink_set_route(rtnetlink, &wanted, error) : err;
}

static enum err set_route(
    struct rtnetlink *rtnetlink, const struct call_route *route, struct error *error)
{
    struct rtnetlink_route wanted = {
        .network = route->to.base, .prefix = (uint8_t)route->to.bits, .gateway = route->gateway};
    char to[IP_TEXT_MAX];
    char via[IP_TEXT_MAX];
    enum err err = rtnetlink_set_route(rtnetlink, &wanted, error);

    if (err != ERR_OK) {
        ip_write(&route->to.base, to);
        ip_write(&route->gateway, via);
        error_prefix(error, "route to %s/%u via %s: ", to, route->to.bits, via);
    }
    return err;
}

/* Whether it is to this node's own pods. */
static bool is_own(const struct bridge *bridge, const struct call_route *route)
{
    const struct ip_network own[] = {
        {.base = ip_of_v4(bridge->pool.cidr.base), .bits = bridge->pool.cidr.bits}, bridge->pods6};

    for (size_t i = 0; bridge->is_configured && i < sizeof own / sizeof own[0]; i++) {
        if (ip_compare(&own[i].base, &route->to.base) == 0 && own[i].bits == route->to.bits) {
            return true;
        }
    }
    return false;
}

/* One route that cannot be had does not keep the others from being set; the first error counts. */
static void run_routes(struct call *call)
{
    AUTO(rtnetlink_close) struct rtnetlink rtnetlink = {0};
    struct bridge *bridge = call->bridge;
    struct error error = {0};
    struct error first = call->error;

    if (first.code == ERR_OK) {
        first.code = rtnetlink_open(&rtnetlink, &first);
    }
    if (first.code == ERR_OK) {
        first.code = prune_routes(bridge, call, &rtnetlink, &first);
    }
    for (size_t i = 0; i < call->routes_count && rtnetlink.socket != NULL; i++) {
        const struct call_route *route = &call->routes[i];
        bool is_v6 = route->to.base.size == IP_V6_SIZE;
        enum err err = is_own(bridge, route) || (is_v6 && !bridge_has_ipv6()) ? ERR_OK
                       : route->gateway.size == 0
                           ? set_service_route(bridge, &rtnetlink, route, &error)
                           : set_route(&rtnetlink, route, &error);

        if (err != ERR_OK && first.code == ERR_OK) {
            first = error;
        }
    }
    call->error = first;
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
        call->error.code = bridge_pod_stop(call->bridge, call->text, &call->error);
        break;
    case CALL_ROUTES:
        run_routes(call);
        break;
    case CALL_LIST:
        run_list(call);
        break;
    }
}

/* -- On the loop ------------------------------------------------------------------------------- */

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
        call->on_started(call->data, &call->error, &status);
    } else {
        call->on_listed(call->data, &status);
    }
}

static void answer_call(struct env_job *job)
{
    struct call *call = LIST_ITEM(job, struct call, job);

    if (call->error.code == ERR_OK) {
        call->error.text[0] = '\0'; /* Of what failed and did not matter. */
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

static struct call *call_create(
    struct network *network, enum call_kind kind, const char *text, void *data)
{
    struct call *call = calloc(1, sizeof *call);

    CHECK(call != NULL);
    call->bridge = bridge_of(network);
    call->kind = kind;
    call->data = data;
    call->job.run = run_call;
    call->job.on_done = answer_call;
    snprintf(call->text, sizeof call->text, "%s", text);
    return call;
}

static void call_submit(struct call *call)
{
    env_worker_submit(call->bridge->worker, &call->job);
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
    call->error.code = pod_record_create(pod, &call->record, &call->error);
    call_submit(call);
}

static void pod_stop(
    struct network *network, const char *pod_uid, network_done_fn on_done, void *data)
{
    struct call *call = call_create(network, CALL_STOP, pod_uid, data);

    call->on_done = on_done;
    call_submit(call);
}

static void read_routes(struct call *call, const struct network_route *routes, size_t count)
{
    if (count > NETWORK_ROUTES_MAX) {
        error_set(&call->error, ERR_TOO_MANY, "too many routes: %zu, the limit is %d", count,
            NETWORK_ROUTES_MAX);
        return;
    }
    call->routes = calloc(count + 1, sizeof *call->routes);
    if (call->routes == NULL) {
        error_set(&call->error, ERR_NO_MEMORY, "out of memory for %zu routes", count);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        struct call_route *route = &call->routes[i];

        if (!ip_network_read(bytes_of_string(routes[i].cidr), &route->to) ||
            (routes[i].gateway != NULL &&
                (!ip_read(bytes_of_string(routes[i].gateway), &route->gateway) ||
                    route->gateway.size != route->to.base.size))) {
            error_set(&call->error, ERR_INVALID,
                "route to \"%.64s\" via \"%.64s\": invalid address or mixed IP families",
                routes[i].cidr, routes[i].gateway == NULL ? "" : routes[i].gateway);
            return;
        }
    }
    call->routes_count = count;
}

static void set_routes(struct network *network, const struct network_route *routes, size_t count,
    network_done_fn on_done, void *data)
{
    struct call *call = call_create(network, CALL_ROUTES, "", data);

    call->on_done = on_done;
    read_routes(call, routes, count);
    call_submit(call);
}

static void list_pods(struct network *network, network_listed_fn on_listed, void *data)
{
    struct call *call = call_create(network, CALL_LIST, "", data);

    call->on_listed = on_listed;
    call_submit(call);
}

static void bridge_destroy(struct bridge **pointer)
{
    struct bridge *bridge = *pointer;
    struct list *link;

    if (bridge == NULL) {
        return;
    }
    env_timer_destroy(&bridge->timer);
    env_worker_destroy(&bridge->worker);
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
    .destroy = destroy,
};

/* -- Others' packet filters -------------------------------------------------------------------- */

/* Another program may come later, or make its rules anew. */
static void run_look(struct env_job *job)
{
    struct bridge *bridge = LIST_ITEM(job, struct bridge, look);
    struct error error;

    if (bridge->is_configured && forward_rules_open(bridge->bridge_name, &error) != ERR_OK) {
        trace(TRACE_WARNING, "network", "cannot allow pod traffic through the host firewall: %s",
            error.text);
    }
}

static void on_looked(struct env_job *job)
{
    LIST_ITEM(job, struct bridge, look)->is_looking = false;
}

static void on_look_due(void *data)
{
    struct bridge *bridge = data;

    if (!bridge->is_looking) {
        bridge->is_looking = true;
        env_worker_submit(bridge->worker, &bridge->look);
    }
}

/* -- Beginning and end ------------------------------------------------------------------------- */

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
    bridge->mtu_wanted = options->mtu;
    list_init(&bridge->pods);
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
        err = env_worker_create(env, "network", &bridge->worker);
        if (err != ERR_OK) {
            return error_set(error, err, "cannot start the network worker: %s", err_text(err));
        }
        bridge->look = (struct env_job){.run = run_look, .on_done = on_looked};
        err = env_timer_create(env, on_look_due, bridge, &bridge->timer);
        if (err != ERR_OK) {
            return error_set(error, err, "cannot create the network timer: %s", err_text(err));
        }
        env_timer_start(bridge->timer, LOOK_MS, LOOK_MS);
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
        err = prune_routes(bridge, NULL, &rtnetlink, error);
    }
    if (err == ERR_OK) {
        err = bridge_link_delete(&rtnetlink, bridge->bridge_name, error);
    }
    if (err == ERR_OK) {
        err = forward_rules_close(bridge->bridge_name, error);
    }
    if (err == ERR_OK) {
        err = nftables_run(REMOVE("ip"), error);
    }
    return err == ERR_OK && bridge_has_ipv6() ? nftables_run(REMOVE("ip6"), error) : err;
}
