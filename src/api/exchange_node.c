/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Subresources of a pod that its node answers: the output of containers, commands in them, their
 * ports. Rights and the pod are checked here; the rest is between the client and the node.
 */
#include "api/exchange_node.h"

#include "api/admission/exchange_admission.h"
#include "api/exchange_access.h"
#include "api/exchange_parameters.h"
#include "api/exchange_special.h"
#include "api/exchange_write_impl.h"
#include "api/identity/exchange_authorizer.h"
#include "api/kubelet/kubelet_endpoint.h"
#include "base/auto.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/location.h"
#include "state/object_doc.h"

enum { TARGET_MAX = 2 * HTTP_HEAD_SIZE_MAX };

struct service {
    const char *subresource;
    const char *path;    /* At the node. */
    const char *options; /* The kind of what stands in the query. */
    bool has_container;
    bool is_stream;   /* In a protocol of its own, behind a 101. */
    const char *word; /* What a true option is sent as. */
};

static const struct service services[] = {
    {"attach", "attach", "PodAttachOptions", true, true, "1"},
    {"exec", "exec", "PodExecOptions", true, true, "1"},
    {"log", "containerLogs", "PodLogOptions", true, false, "true"},
    {"portforward", "portForward", "PodPortForwardOptions", false, true, "1"},
};

bool exchange_may_stream(struct exchange *exchange, exchange_step_fn on_retry)
{
    const struct route *route = &exchange->route;
    struct rbac_action action = {.verb = bytes_of_string("create"),
        .group = bytes_of_string(route->kind->group),
        .resource = bytes_of_string(route->kind->plural),
        .subresource = bytes_of_string(route->subresource->name),
        .namespace = route->namespace,
        .name = route->name};

    return route->verb == ROUTE_CREATE || exchange_require(exchange, &action, on_retry);
}

static const struct service *service_of(const struct exchange *exchange)
{
    const struct service *service = services;

    while (strcmp(service->subresource, exchange->route.subresource->name) != 0) {
        service++;
    }
    return service;
}

/* -- The node ---------------------------------------------------------------------------------- */

static bool find_kubelet(
    struct exchange *exchange, const struct object *node, struct exchange_peer *peer)
{
    struct kubelet_settings settings = *exchange->shared->access.kubelets;
    struct error error = {0};

    if (tree_is_true(&exchange->options, "insecureSkipTLSVerifyBackend")) {
        settings.skips_verification = true;
    }
    tls_context_destroy(&exchange->backend_tls);
    if (kubelet_endpoint_address(&settings, node, &exchange->arena, &peer->address, &error) !=
            ERR_OK ||
        kubelet_endpoint_tls(&settings, peer->address, &exchange->backend_tls, &error) != ERR_OK) {
        exchange_fail(exchange, failure_make(&exchange->arena, 500, "InternalError",
                                    "Internal error occurred: %s", error.text));
        return false;
    }
    peer->tls = exchange->backend_tls;
    /* Through nodes/proxy the client also chooses the path (CVE-2022-3294). */
    peer->may_be_local = !settings.skips_verification && exchange->route.kind->builtin != KIND_NODE;
    peer->has_plain_errors = strcmp(exchange->route.subresource->name, "log") == 0;
    return true;
}

static bool find_agent(struct exchange *exchange, struct bytes name, struct exchange_peer *peer)
{
    struct arena *arena = &exchange->arena;
    enum err err = backend_find_agent(exchange->view, name, arena, &peer->address, &peer->name);

    if (err == ERR_NOT_FOUND) {
        exchange_fail(exchange, failure_not_found(arena, builtin_kind(KIND_NODE), name));
    } else if (err == ERR_UNAVAILABLE) {
        exchange_fail(exchange,
            failure_make(arena, 500, "InternalError",
                "Internal error occurred: node \"%.*s\" does not report the address of its agent",
                TEXT_OF(name)));
    } else if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
    }
    peer->may_be_local = true; /* Its certificate must have the node's name. */
    return err == ERR_OK;
}

bool exchange_find_node(
    struct exchange *exchange, struct bytes name, struct exchange_peer *out_peer)
{
    const struct object_key key = {.resource = bytes_of_string("nodes"), .name = name};
    const struct object *node = view_get(exchange->view, &key);

    *out_peer = (struct exchange_peer){.is_node = true,
        .tls = exchange->shared->node_tls,
        .failure = "error dialing backend: ",
        .failure_code = 500,
        .failure_reason = ""};
    return exchange->shared->access.kubelets != NULL && kubelet_endpoint_exists(node)
               ? find_kubelet(exchange, node, out_peer)
               : find_agent(exchange, name, out_peer);
}

/* -- The container ----------------------------------------------------------------------------- */

static bool has_container(const struct doc *spec, struct bytes name)
{
    static const char *const lists[] = {
        "containers", "initContainers", "ephemeralContainers", NULL};

    for (const char *const *list = lists; *list != NULL; list++) {
        const struct doc *containers = tree_at(spec, *list);
        for (uint32_t i = 0; i < tree_count(containers); i++) {
            if (bytes_are_equal(tree_text(&containers->elements[i], "name"), name)) {
                return true;
            }
        }
    }
    return false;
}

/* "[a b]" */
static struct bytes names_of(struct arena *arena, const struct doc *containers)
{
    struct bytes text = bytes_of_string("[");

    for (uint32_t i = 0; i < tree_count(containers); i++) {
        text = text_format(arena, "%.*s%s%.*s", TEXT_OF(text), i > 0 ? " " : "",
            TEXT_OF(tree_text(&containers->elements[i], "name")));
    }
    return text_format(arena, "%.*s]", TEXT_OF(text));
}

/* The container that was asked for, or the only one. False: 400 was answered. */
static bool choose_container(
    struct exchange *exchange, const struct doc *pod, struct bytes *out_container)
{
    struct bytes wanted = tree_text(&exchange->options, "container");
    const struct doc *spec = tree_at(pod, "spec");
    const struct doc *containers = tree_at(spec, "containers");
    const struct doc *first = tree_at(spec, "initContainers");
    struct arena *arena = &exchange->arena;
    struct failure failure;

    if (wanted.size == 0 && tree_count(containers) == 1) {
        wanted = tree_text(&containers->elements[0], "name");
    }
    if (wanted.size > 0 && has_container(spec, wanted)) {
        *out_container = wanted;
        return true;
    }
    if (wanted.size > 0) {
        failure = failure_bad(arena, "container %.*s is not valid for pod %.*s", TEXT_OF(wanted),
            TEXT_OF(exchange->route.name));
    } else {
        failure = failure_bad(arena,
            "a container name must be specified for pod %.*s, choose one of: %.*s%s%.*s",
            TEXT_OF(exchange->route.name), TEXT_OF(names_of(arena, containers)),
            tree_count(first) > 0 ? " or one of the init containers: " : "",
            TEXT_OF(tree_count(first) > 0 ? names_of(arena, first) : bytes_of(NULL, 0)));
    }
    exchange_fail(exchange, failure);
    return false;
}

/* -- What the node is asked -------------------------------------------------------------------- */

/* As the kubelet names the option; NULL: it is not for the node. */
static const char *name_at_node(struct bytes option)
{
    static const struct {
        const char *option;
        const char *name;
    } names[] = {{"container", NULL}, {"insecureSkipTLSVerifyBackend", NULL}, {"stdin", "input"},
        {"stdout", "output"}, {"stderr", "error"}, {"ports", "port"}, {"tty", "tty"},
        {"command", "command"}, {"follow", "follow"}, {"previous", "previous"},
        {"timestamps", "timestamps"}, {"sinceSeconds", "sinceSeconds"}, {"sinceTime", "sinceTime"},
        {"tailLines", "tailLines"}, {"limitBytes", "limitBytes"}, {"stream", "stream"}};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (text_is(option, names[i].option)) {
            return names[i].name;
        }
    }
    return NULL;
}

static enum err add_text(struct buffer *target, const char *text)
{
    return buffer_append(target, text, strlen(text));
}

static enum err add_value(
    struct exchange *exchange, struct buffer *target, const char *name, const struct doc *value)
{
    struct bytes text = value->type == DOC_STRING ? doc_bytes(value)
                        : value->type == DOC_BOOL
                            ? bytes_of_string(service_of(exchange)->word)
                            : text_format(&exchange->arena, "%lld", (long long)value->integer);
    enum err err;

    if (value->type == DOC_BOOL && !value->boolean) {
        return ERR_OK;
    }
    err = add_text(target, memchr(target->base, '?', target->size) == NULL ? "?" : "&");
    err = err == ERR_OK ? add_text(target, name) : err;
    err = err == ERR_OK ? add_text(target, "=") : err;
    return err == ERR_OK ? url_escape(text, target) : err;
}

static enum err add_options(struct exchange *exchange, struct buffer *target)
{
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < exchange->options.count && err == ERR_OK; i++) {
        const struct doc_member *member = &exchange->options.members[i];
        const char *name = name_at_node(doc_key(member));
        uint32_t count = member->value.type == DOC_ARRAY ? member->value.count : 1;
        for (uint32_t j = 0; name != NULL && j < count && err == ERR_OK; j++) {
            err = add_value(exchange, target, name,
                member->value.type == DOC_ARRAY ? &member->value.elements[j] : &member->value);
        }
    }
    return err;
}

/* "/exec/NAMESPACE/POD/CONTAINER?command=a" */
static enum err write_target(
    struct exchange *exchange, struct bytes container, struct buffer *target)
{
    const struct bytes parts[] = {bytes_of_string(service_of(exchange)->path),
        exchange->route.namespace, exchange->route.name, container};
    enum err err = ERR_OK;

    for (size_t i = 0; i < sizeof parts / sizeof parts[0] && err == ERR_OK; i++) {
        if (parts[i].size > 0) {
            err = add_text(target, "/");
            err = err == ERR_OK ? url_escape(parts[i], target) : err;
        }
    }
    return err == ERR_OK ? add_options(exchange, target) : err;
}

static void ask(struct exchange *exchange, struct bytes node, struct bytes container)
{
    AUTO(buffer_deinit) struct buffer target = {0};
    const struct service *service = service_of(exchange);
    struct exchange_peer peer;
    enum err err;

    if (!exchange_find_node(exchange, node, &peer)) {
        return;
    }
    if (service->is_stream && !exchange_wants_upgrade(exchange)) {
        exchange_fail(exchange, failure_bad(&exchange->arena, "Upgrade request required"));
        return;
    }
    buffer_init(&target, TARGET_MAX);
    err = write_target(exchange, container, &target);
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    if (!service->is_stream) {
        if (exchange_socket_begin(exchange, EXCHANGE_SOCKET_PIECES)) {
            exchange_relay_begin(exchange, &peer, buffer_bytes(&target));
        }
        return;
    }
    err = container.size == 0 ? ERR_OK
                              : doc_object_set(&exchange->options, &exchange->arena,
                                    bytes_of_string("container"), doc_string(container));
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    exchange_relay_recorded(exchange, &peer, buffer_bytes(&target), &exchange->options);
}

static void on_state_read(struct exchange *exchange)
{
    const struct service *service = service_of(exchange);
    struct object *object = exchange_find_object(exchange);
    struct arena *arena = &exchange->arena;
    struct bytes container = bytes_of(NULL, 0);
    struct bytes node;
    struct doc pod;
    enum err err;

    if (object == NULL) {
        exchange_fail(
            exchange, failure_not_found(arena, exchange->route.kind, exchange->route.name));
        return;
    }
    err = object_doc_of(object, exchange->route.kind, 0, arena, &pod);
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    if (service->has_container && !choose_container(exchange, &pod, &container)) {
        return;
    }
    node = tree_text(tree_at(&pod, "spec"), "nodeName");
    if (node.size > 0) {
        ask(exchange, node, container);
    } else if (service->is_stream) {
        exchange_fail(exchange, failure_bad(arena, "pod %.*s does not have a host assigned",
                                    TEXT_OF(exchange->route.name)));
    } else {
        exchange_answer_body(exchange, 204, NULL);
    }
}

/* -- The client -------------------------------------------------------------------------------- */

/* Rules that the fields do not have: Kubernetes' ValidatePodLogOptions. */
static bool check_output_options(struct exchange *exchange, const struct schema_kind *kind)
{
    static const struct {
        const char *name;
        int64_t min;
        const char *text;
    } numbers[] = {{"tailLines", 0, "must be greater than or equal to 0"},
        {"limitBytes", 1, "must be greater than 0"}, {"sinceSeconds", 1, "must be greater than 0"}};
    static const char *const streams[] = {"All", "Stderr", "Stdout", NULL};
    const struct doc *options = &exchange->options;
    const struct doc *stream = tree_at(options, "stream");
    struct location whole = location_field(NULL, "");
    struct location stream_at = location_field(NULL, "stream");
    struct issues issues;

    issues_init(&issues, &exchange->arena);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        struct location at = location_field(NULL, numbers[i].name);
        const struct doc *value = tree_at(options, numbers[i].name);
        if (value != NULL && value->integer < numbers[i].min) {
            issues_invalid(&issues, &at, value, numbers[i].text);
        }
    }
    if (tree_at(options, "sinceSeconds") != NULL && tree_at(options, "sinceTime") != NULL) {
        issues_forbidden(
            &issues, &whole, "at most one of `sinceTime` or `sinceSeconds` may be specified");
    }
    if (stream != NULL && !schema_list_has(streams, doc_bytes(stream))) {
        issues_unsupported(&issues, &stream_at, doc_bytes(stream), streams);
    } else if (stream != NULL && !text_is(doc_bytes(stream), "All") &&
               tree_at(options, "tailLines") != NULL) {
        issues_forbidden(
            &issues, &whole, "`tailLines` and specific `stream` are mutually exclusive for now");
    }
    return exchange_judge(exchange, kind, &issues, exchange->route.name);
}

static void on_connect_attempt(struct exchange *exchange)
{
    struct doc options = exchange->options;

    if (exchange_admit(exchange, ADMISSION_CONNECT, &options, NULL)) {
        exchange->options = options;
        on_state_read(exchange);
    }
}

/* GET pods/NAME/log; GET or POST pods/NAME/exec, attach and portforward. */
void exchange_ask_node(struct exchange *exchange)
{
    const struct service *service = service_of(exchange);
    const struct schema_kind *kind = schema_kind_find(
        bytes_of_string(""), bytes_of_string("v1"), bytes_of_string(service->options));

    if ((service->is_stream && !exchange_may_stream(exchange, exchange_ask_node)) ||
        !exchange_read_parameters(exchange, kind->object, &exchange->options) ||
        (!service->is_stream && !check_output_options(exchange, kind))) {
        return;
    }
    exchange_try(exchange, service->is_stream ? on_connect_attempt : on_state_read);
}
