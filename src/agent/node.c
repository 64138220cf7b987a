/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/node.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/confinement/child_health.h"
#include "agent/node_doc.h"
#include "agent/status/node_identity.h"
#include "agent/status/status_addresses.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "security/node_revocation.h"

enum { KNOWN_MAX = 64 << 20, QUIET_CONFLICTS_MAX = 5 };
enum { RETRY_MS = 1000, WORK_MAX = 1 << 20, UID_MAX = 40, TEXT_MAX = 256, TARGET_MAX = 400 };

struct node {
    struct node_options options;
    struct env_timer *renew_timer;
    struct env_timer *status_timer; /* Soon, or again. */
    struct api_request *register_request;
    struct api_request *renew_request;
    struct api_request *status_request;
    char uid[UID_MAX];
    uint64_t incarnation; /* Of the cluster when the Node was last seen. */
    bool is_registered;
    bool is_displaced; /* Another machine has the Node. */
    bool is_replaced;  /* It has joined, which has revoked our certificate. */
    bool is_ready;
    bool is_shutting_down, releases_pods;
    bool is_decided;    /* node_set_ready() was called. */
    bool is_resending;  /* The status will be sent again soon: somebody sees us otherwise. */
    uint64_t next_ms;   /* So long behind the answer to status_request the status is sent again. */
    unsigned conflicts; /* Of status updates, in a row. */
    char unready_text[TEXT_MAX];
    char runtime_fault[TEXT_MAX];
    char isolation[2 * TEXT_MAX];
    bool knows_children;
    unsigned skipped; /* Confinement steps. */
    char failed_children[CHILD_HEALTH_TEXT_SIZE];
    struct arena known_arena;
    struct doc known; /* The Node that the API has; null: unknown. */
};

static const char *unready_text(const struct node *node)
{
    if (node->is_ready) {
        return node->runtime_fault;
    }
    if (node->is_decided) {
        return node->unready_text;
    }
    return GET_TEXT(&node->known, Node.spec.podCIDR).size > 0
               ? "the agent is starting"
               : "waiting for a pod CIDR; if none is free, the Node has the event CIDRNotAvailable";
}

static void set_known(struct node *node, const struct doc *doc)
{
    arena_reset(&node->known_arena);
    node->known = doc_null();
    if (doc != NULL && doc_copy(doc, &node->known_arena, &node->known) != ERR_OK) {
        node->known = doc_object();
    }
}

static void fill_facts(struct node *node, struct node_doc_facts *out_facts)
{
    *out_facts = (struct node_doc_facts){.name = node->options.name,
        .address = node->options.address,
        .address6 = GET_COUNT(&node->known, Node.spec.podCIDRs) > 1 ? node->options.address6 : NULL,
        .port = node->options.port,
        .pod_cidr = node->options.pod_cidr,
        .host = node->options.host,
        .flags = node->options.flags,
        .is_ready = node->is_ready && node->runtime_fault[0] == '\0',
        .pressure = node->options.pressure,
        .devices = node->options.devices,
        .unready_text = unready_text(node),
        .releases_pods = node->releases_pods,
        .isolation = node->isolation,
        .wall_ms = env_wall_ms(node->options.env)};
}

static enum err ask(struct node *node, const char *method, const char *target,
    const char *content_type, const struct doc *body, api_answered_fn on_answered,
    struct api_request **out_request)
{
    struct api_ask request = {.method = method,
        .target = target,
        .content_type = content_type,
        .body = body,
        .on_answered = on_answered,
        .data = node};

    return api_client_ask(node->options.client, &request, out_request);
}

/* Whether the API has another list of volumes. */
static bool tell_volumes(const struct node *node, struct tree *tree, struct doc *status)
{
    return node->options.on_volumes_told != NULL &&
           node->options.on_volumes_told(node->options.volumes_data, tree, status);
}

static uint64_t incarnation_of(const struct node *node)
{
    return node->options.incarnation == NULL ? 0 : *node->options.incarnation;
}

static bool may_create(const struct node *node)
{
    return node->uid[0] == '\0' || node->incarnation != incarnation_of(node);
}

static void note_deletion(struct node *node)
{
    if (node->is_registered && !may_create(node)) {
        trace(TRACE_WARNING, "agent", "node %s was deleted: restart the agent to register it again",
            node->options.name);
    }
    node->is_registered = false;
    set_known(node, NULL);
    env_timer_start(node->status_timer, RETRY_MS, 0);
}

static bool was_ready(const struct doc *doc)
{
    return TEXT_IS(condition_find(doc, "Ready"), NodeCondition.status, "True");
}

static bool is_new_node(const struct node *node, const struct doc *doc)
{
    return !may_create(node) && !TEXT_IS(doc, Node.metadata.uid, node->uid);
}

/* An agent whose Node was replaced stays displaced. One that starts cannot tell that from a
 * change of its own address and ID, so it only waits for the other machine to fail. */
static bool check_displaced(struct node *node, const struct doc *doc)
{
    const bool has_new_uid = is_new_node(node, doc);
    const bool was_displaced = node->is_displaced;
    const struct bytes name = bytes_of_string(node->options.name);
    const struct event_about about = {.kind = "Node", .name = name, .uid = name};
    struct node_doc_facts facts;
    char text[2 * TEXT_MAX];

    if (node->is_replaced || (was_displaced && !may_create(node))) {
        return true;
    }
    fill_facts(node, &facts);
    node->is_displaced = (has_new_uid || (may_create(node) && was_ready(doc))) &&
                         node_identity_is_other(&facts, doc, has_new_uid);
    if (!node->is_displaced) {
        return false;
    }
    if (!was_displaced) {
        snprintf(text, sizeof text,
            "node %s now belongs to another machine, so the agent at %s starts no pods: "
            "shut the machine at %s down, or join it under another name",
            node->options.name, node->options.address, node->options.address);
        trace(TRACE_WARNING, "agent", "%s", text);
        if (node->options.recorder != NULL) {
            event_recorder_tell(
                node->options.recorder, &about, true, "NodeNameInUse", bytes_of_string(text));
        }
    }
    node->is_registered = false;
    set_known(node, NULL);
    env_timer_start(node->status_timer, has_new_uid ? NODE_STATUS_MS : NODE_RENEW_MS, 0);
    return true;
}

static bool is_rejoining(const struct node *node)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    char path[PATH_MAX];

    if (node->options.data_dir == NULL) {
        return false;
    }
    (void)snprintf(path, sizeof path, "%s/" NODE_REVOCATION_REJOIN_FILE, node->options.data_dir);
    return env_file_open(node->options.env, path, 0, &file, NULL) == ERR_OK;
}

static bool check_replaced(struct node *node, const struct api_outcome *outcome)
{
    if (node->is_replaced || outcome->result != ERR_UNAUTHORIZED ||
        !text_is(tree_text(outcome->doc, "reason"), NODE_REVOCATION_REASON) || is_rejoining(node)) {
        return node->is_replaced;
    }
    trace(TRACE_WARNING, "agent",
        "another machine has joined as node %s, so this agent stops its pods: shut this machine "
        "down, or join it under another name",
        node->options.name);
    node->is_replaced = node->is_displaced = true;
    node->is_registered = false;
    set_known(node, NULL);
    if (node->options.on_replaced != NULL) {
        node->options.on_replaced(node->options.replaced_data);
    }
    return true;
}

/* -- Status ------------------------------------------------------------------------------------ */

static void get_node(struct node *node);

static void on_status_sent(void *data, const struct api_outcome *outcome)
{
    struct node *node = data;

    node->status_request = NULL;
    if (check_replaced(node, outcome)) {
        return;
    }
    if (outcome->result == ERR_NOT_FOUND) { /* Deleted before a watch knew of it. */
        note_deletion(node);
        return;
    }
    /* Another UID is invalid. */
    node->conflicts =
        outcome->result == ERR_CONFLICT || outcome->result == ERR_INVALID ? node->conflicts + 1 : 0;
    if (node->conflicts > 0) {
        set_known(node, NULL);
    }
    if (node->conflicts > 0 && node->conflicts <= QUIET_CONFLICTS_MAX) {
        node_hurry(node);
        return;
    }
    if (outcome->result != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot update the node status: %s", outcome->text);
        env_timer_start(node->status_timer, RETRY_MS, 0);
        return;
    }
    env_timer_start(node->status_timer, node->next_ms, 0);
}

static void on_status_due(void *data)
{
    struct node *node = data;
    AUTO(arena_deinit) struct arena arena = {0};
    struct node_doc_facts facts;
    struct doc body = doc_object(), metadata, status;
    const struct node_doc_children children = {node->skipped, node->failed_children};
    char target[TARGET_MAX];
    struct tree tree;

    node->is_resending = false;
    if (!node->is_registered) {
        return;
    }
    if (node->status_request != NULL) {
        node->next_ms = 0; /* What is on its way may be older than what is to be told. */
        return;
    }
    if (node->known.type == DOC_NULL) { /* The status depends on what the Node has. */
        get_node(node);
        return;
    }
    node->next_ms = NODE_STATUS_MS;
    arena_init(&arena, WORK_MAX);
    tree_init(&tree, &arena);
    fill_facts(node, &facts);
    status = node_doc_status(&tree, &facts, &node->known);
    (void)tell_volumes(node, &tree, &status);
    metadata = node_doc_metadata(&tree, &facts, node->knows_children ? &children : NULL);
    /* The update must fail on a new Node of this name. */
    SET_FIELD(&tree, &metadata, ObjectMeta.uid, doc_text(node->uid));
    /* A cloud controller manager may be writing addresses at this moment. */
    if (HAS(&status, NodeStatus.addresses) && facts.flags != NULL &&
        facts.flags->has_cloud_provider) {
        SET_FIELD(&tree, &metadata, ObjectMeta.resourceVersion,
            doc_string(GET_TEXT(&node->known, Node.metadata.resourceVersion)));
    }
    tree_set(&tree, &body, "metadata", metadata);
    tree_set(&tree, &body, "status", status);
    snprintf(target, sizeof target, "/api/v1/nodes/%s/status", node->options.name);
    if (tree.err != ERR_OK || ask(node, "PATCH", target, API_CLIENT_STRATEGIC_PATCH, &body,
                                  on_status_sent, &node->status_request) != ERR_OK) {
        env_timer_start(node->status_timer, RETRY_MS, 0);
    }
}

/* -- The Lease --------------------------------------------------------------------------------- */

static void on_lease_made(void *data, const struct api_outcome *outcome)
{
    struct node *node = data;

    node->renew_request = NULL;
    if (outcome->result != ERR_OK && outcome->result != ERR_EXISTS) {
        trace(TRACE_WARNING, "agent", "cannot create the node lease: %s", outcome->text);
        env_timer_start(node->renew_timer, RETRY_MS, NODE_RENEW_MS);
    }
}

static void make_lease(struct node *node)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct node_doc_facts facts;
    struct doc lease;
    struct tree tree;

    arena_init(&arena, WORK_MAX);
    tree_init(&tree, &arena);
    fill_facts(node, &facts);
    lease = node_doc_lease(&tree, &facts, bytes_of_string(node->uid));
    if (tree.err == ERR_OK) {
        (void)ask(node, "POST",
            "/apis/coordination.k8s.io/v1/namespaces/" NODE_DOC_NAMESPACE "/leases", NULL, &lease,
            on_lease_made, &node->renew_request);
    }
}

static void on_renewed(void *data, const struct api_outcome *outcome)
{
    struct node *node = data;

    node->renew_request = NULL;
    if (check_replaced(node, outcome)) {
        return;
    }
    if (outcome->result == ERR_NOT_FOUND) {
        make_lease(node);
    } else if (outcome->result != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot renew the node lease: %s", outcome->text);
        env_timer_start(node->renew_timer, RETRY_MS, NODE_RENEW_MS);
    }
}

static void on_renew_due(void *data)
{
    struct node *node = data;
    AUTO(arena_deinit) struct arena arena = {0};
    struct node_doc_facts facts;
    char target[TARGET_MAX];
    struct doc renewal;
    struct tree tree;

    if (!node->is_registered || node->renew_request != NULL) {
        return;
    }
    arena_init(&arena, WORK_MAX);
    tree_init(&tree, &arena);
    fill_facts(node, &facts);
    renewal = node_doc_renewal(&tree, &facts);
    snprintf(target, sizeof target,
        "/apis/coordination.k8s.io/v1/namespaces/" NODE_DOC_NAMESPACE "/leases/%s",
        node->options.name);
    if (tree.err == ERR_OK) {
        (void)ask(node, "PATCH", target, API_CLIENT_MERGE_PATCH, &renewal, on_renewed,
            &node->renew_request);
    }
}

/* -- Registering ------------------------------------------------------------------------------- */

static void register_node(struct node *node);

static void warn_of_unset_labels(const struct node *node, const struct doc *doc)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = WORK_MAX};
    struct tree tree = {.arena = &arena};
    struct doc given = kubelet_flags_labels(&tree, node->options.flags);
    struct bytes name = bytes_of_string(node->options.name);
    const struct event_about about = {.kind = "Node", .name = name, .uid = name};

    for (uint32_t i = 0; i < given.count; i++) {
        struct bytes key = doc_key(&given.members[i]);
        const struct doc *value = doc_get(doc_lookup(doc, "metadata.labels"), key);

        if (value == NULL || !doc_is_equal(value, &given.members[i].value)) {
            event_recorder_tell(node->options.recorder, &about, true, "NodeLabelNotApplied",
                text_format(&arena,
                    "--node-label %.*s is not applied, because the Node exists: use kubectl label",
                    TEXT_OF(key)));
        }
    }
}

static void warn_of_unset_provider_id(const struct node *node, const struct doc *doc)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = WORK_MAX};
    const char *given = node->options.flags == NULL ? NULL : node->options.flags->provider_id;
    struct bytes name = bytes_of_string(node->options.name);
    struct bytes found = GET_TEXT(doc, Node.spec.providerID);
    const struct event_about about = {.kind = "Node", .name = name, .uid = name};

    if (given != NULL && given[0] != '\0' && !text_is(found, given)) {
        event_recorder_tell(node->options.recorder, &about, true, "ProviderIDNotApplied",
            text_format(&arena, "--provider-id %s is not applied, because the Node exists: %s",
                given,
                found.size == 0 ? "set spec.providerID with kubectl patch"
                                : "it has another ID, which cannot be changed"));
    }
}

static void on_known(void *data, const struct api_outcome *outcome)
{
    struct node *node = data;
    struct bytes uid = tree_text(doc_lookup(outcome->doc, "metadata"), "uid");

    node->register_request = NULL;
    if (check_replaced(node, outcome)) {
        return;
    }
    if (outcome->result == ERR_NOT_FOUND) {
        note_deletion(node);
        return;
    }
    if (outcome->result != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot register the node: %s", outcome->text);
        env_timer_start(node->status_timer, RETRY_MS, 0);
        return;
    }
    if (check_displaced(node, outcome->doc)) {
        return;
    }
    snprintf(node->uid, sizeof node->uid, "%.*s", TEXT_OF(uid));
    node->incarnation = incarnation_of(node);
    if (!node->is_registered) {
        trace(TRACE_INFO, "agent", "registered as node %s", node->options.name);
        warn_of_unset_labels(node, outcome->doc);
        warn_of_unset_provider_id(node, outcome->doc);
        if (node->options.on_registered != NULL) {
            node->options.on_registered(node->options.data);
        }
    }
    node->is_registered = true;
    if (node->known.type == DOC_NULL) {
        set_known(node, outcome->doc);
    }
    if (!node->is_decided) { /* Its pods go on running meanwhile, and to be asked. */
        node->is_ready = was_ready(outcome->doc);
    }
    env_timer_start(node->renew_timer, 0, NODE_RENEW_MS);
    env_timer_start(node->status_timer, 0, 0);
}

static void get_node(struct node *node)
{
    char target[TARGET_MAX];

    if (node->register_request != NULL) {
        return;
    }
    snprintf(target, sizeof target, "/api/v1/nodes/%s", node->options.name);
    if (ask(node, "GET", target, NULL, NULL, on_known, &node->register_request) != ERR_OK) {
        env_timer_start(node->status_timer, RETRY_MS, 0);
    }
}

static void on_registered(void *data, const struct api_outcome *outcome)
{
    struct node *node = data;

    if (outcome->result != ERR_EXISTS) {
        on_known(node, outcome);
        return;
    }
    node->register_request = NULL;
    get_node(node);
}

static void register_node(struct node *node)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct node_doc_facts facts;
    struct doc doc;
    struct tree tree;

    if (node->register_request != NULL) {
        return;
    }
    if (!may_create(node)) {
        get_node(node); /* Somebody else may restore it. */
        return;
    }
    arena_init(&arena, WORK_MAX);
    tree_init(&tree, &arena);
    fill_facts(node, &facts);
    doc = node_doc_node(&tree, &facts);
    if (tree.err != ERR_OK || ask(node, "POST", "/api/v1/nodes", NULL, &doc, on_registered,
                                  &node->register_request) != ERR_OK) {
        env_timer_start(node->status_timer, RETRY_MS, 0);
    }
}

static void on_timer_expired(void *data)
{
    struct node *node = data;

    if (node->is_registered) {
        on_status_due(node);
    } else {
        register_node(node);
    }
}

void node_set_ready(struct node *node, bool is_ready, const char *text)
{
    if (node->is_shutting_down) {
        return;
    }
    node->is_decided = true;
    node->is_ready = is_ready;
    snprintf(node->unready_text, sizeof node->unready_text, "%s", text);
    node_hurry(node);
}

void node_set_shutting_down(struct node *node, bool releases_pods)
{
    node_set_ready(node, false, "node is shutting down");
    node->is_shutting_down = true;
    node->releases_pods = releases_pods;
}

bool node_is_displaced(const struct node *node)
{
    return node->is_displaced;
}

bool node_is_reporting(const struct node *node)
{
    return node->is_registered && (node->status_request != NULL || node->next_ms == 0);
}

void node_set_runtime_fault(struct node *node, const char *text)
{
    node->runtime_fault[0] = '\0';
    if (text[0] != '\0') {
        (void)snprintf(node->runtime_fault, sizeof node->runtime_fault,
            "container runtime is down: %.200s", text);
        trace(TRACE_WARNING, "agent", "%s", node->runtime_fault);
    }
    node_hurry(node);
}

void node_set_isolated(struct node *node, const char *text)
{
    (void)snprintf(node->isolation, sizeof node->isolation, "%s", text);
    node_hurry(node);
}

void node_set_children(struct node *node, unsigned skipped_steps, const char *failed)
{
    if (!node->knows_children || skipped_steps != node->skipped ||
        strcmp(failed, node->failed_children) != 0) {
        node->knows_children = true;
        node->skipped = skipped_steps;
        snprintf(node->failed_children, sizeof node->failed_children, "%s", failed);
        node_hurry(node);
    }
}

void node_hurry(struct node *node)
{
    node->next_ms = 0; /* A response may arrive before the timer fires, and restart it. */
    env_timer_start(node->status_timer, 0, 0);
}

bool node_look(struct node *node, const struct doc *doc)
{
    const struct doc *status = doc_lookup(doc, "status");
    AUTO(arena_deinit) struct arena arena = {0};
    struct node_doc_facts facts;
    struct doc wanted;
    struct tree tree;

    /* Only its status shows whose a new Node is. If none follows, registration takes the Node. */
    if (doc == NULL || (is_new_node(node, doc) && GET_COUNT(doc, Node.status.addresses) == 0)) {
        note_deletion(node);
        return false;
    }
    if (check_displaced(node, doc)) {
        return false;
    }
    if (node->uid[0] != '\0') {
        snprintf(node->uid, sizeof node->uid, "%.*s", TEXT_OF(GET_TEXT(doc, Node.metadata.uid)));
    }
    node->incarnation = incarnation_of(node);
    set_known(node, doc);
    arena_init(&arena, WORK_MAX);
    tree_init(&tree, &arena);
    fill_facts(node, &facts);
    wanted = node_doc_status(&tree, &facts, doc);
    if (tree.err != ERR_OK || !node->is_registered ||
        (!node_doc_differs(&wanted, status) && status_addresses_are_annotated(&tree, &facts, doc) &&
            !tell_volumes(node, &tree, &wanted))) {
        return true;
    }
    if (node->status_request != NULL) {
        node->next_ms = node->next_ms < RETRY_MS ? node->next_ms : RETRY_MS;
    } else if (!node->is_resending) {
        node->is_resending = true;
        env_timer_start(node->status_timer, RETRY_MS, 0);
    }
    return true;
}

/* -- Life -------------------------------------------------------------------------------------- */

enum err node_create(const struct node_options *options, struct node **out_node)
{
    struct node *node = calloc(1, sizeof *node);
    enum err err;

    if (node == NULL) {
        return ERR_NO_MEMORY;
    }
    node->options = *options;
    node->known = doc_null();
    arena_init(&node->known_arena, KNOWN_MAX);
    err = env_timer_create(options->env, on_renew_due, node, &node->renew_timer);
    if (err == ERR_OK) {
        err = env_timer_create(options->env, on_timer_expired, node, &node->status_timer);
    }
    if (err != ERR_OK) {
        node_destroy(&node);
        return err;
    }
    env_timer_start(node->status_timer, 0, 0);
    *out_node = node;
    return ERR_OK;
}

void node_destroy(struct node **pointer)
{
    struct node *node = *pointer;

    *pointer = NULL;
    if (node == NULL) {
        return;
    }
    api_client_cancel(node->options.client, &node->register_request);
    api_client_cancel(node->options.client, &node->renew_request);
    api_client_cancel(node->options.client, &node->status_request);
    env_timer_destroy(&node->renew_timer);
    env_timer_destroy(&node->status_timer);
    arena_deinit(&node->known_arena);
    free(node);
}
