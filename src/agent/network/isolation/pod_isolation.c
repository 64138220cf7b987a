/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/isolation/pod_isolation.h"

#include <stdlib.h>

#include "agent/network/isolation/former_peers.h"
#include "agent/network/isolation/policy_barrier.h"
#include "agent/network/policy_source.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/map.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/pod/named_ports.h"

/* Sandboxes without a known Pod are in this namespace. No real one can have its name. */
#define UNKNOWN "(unknown)"

static const char deny_unknown[] = "{\"metadata\":{\"namespace\":\"" UNKNOWN "\"},"
                                   "\"spec\":{\"policyTypes\":[\"Ingress\",\"Egress\"]}}";

enum { FAMILIES = SERVICE_RULES_FAMILIES, RETRY_MS = 1000 };

enum phase { READING, COMMITTING, CLEANING, READY };

/* Exists while the API has the Pod or the sandbox has an address. */
struct sandbox {
    enum phase phase;
    struct arena arena;
    struct doc pod;                /* What policies read of a Pod, with the sandbox's addresses. */
    struct ip addresses[FAMILIES]; /* `size` 0: none. */
    uint64_t barrier_request;
    uint64_t versions[FAMILIES]; /* The tables' versions that have its rules. */
    bool is_in_api, is_new;
    char uid[];
};

struct pod_isolation {
    struct pod_isolation_options options;
    struct policies *policies;
    struct policy_source *source;
    struct policy_barrier *barrier;
    struct former_peers former_peers;
    struct env_timer *timer;
    struct map sandboxes; /* By pod UID. */
    struct arena arena;
    struct doc deny_unknown;
    struct error cleaning_error, source_error;
    bool knows_sandboxes, denies_unknown, is_cleaning;
};

/* -- Sandboxes --------------------------------------------------------------------------------- */

static struct sandbox *next_sandbox(const struct pod_isolation *isolation, uint32_t *cursor)
{
    struct bytes key;
    void *sandbox;

    return map_next(&isolation->sandboxes, cursor, &key, &sandbox) ? sandbox : NULL;
}

static struct sandbox *ensure_sandbox(struct pod_isolation *isolation, struct bytes uid)
{
    struct sandbox *sandbox = map_get(&isolation->sandboxes, uid);
    enum err err;

    if (sandbox == NULL) {
        sandbox = calloc(1, sizeof *sandbox + uid.size + 1);
        CHECK(sandbox != NULL);
        memcpy(sandbox->uid, uid.base, uid.size);
        sandbox->pod = doc_object();
        err = map_set(&isolation->sandboxes, bytes_of_string(sandbox->uid), sandbox);
        CHECK(err == ERR_OK);
    }
    return sandbox;
}

static void free_sandbox(struct pod_isolation *isolation, struct sandbox *sandbox)
{
    (void)map_remove(&isolation->sandboxes, bytes_of_string(sandbox->uid));
    arena_deinit(&sandbox->arena);
    free(sandbox);
}

static bool has_address(const struct sandbox *sandbox)
{
    return sandbox->addresses[0].size > 0 || sandbox->addresses[1].size > 0;
}

static struct doc describe_addresses(struct tree *tree, const struct sandbox *sandbox)
{
    struct doc status = doc_object(), list = doc_array();
    char text[IP_TEXT_MAX];

    for (int family = 0; family < FAMILIES; family++) {
        struct doc item = doc_object();

        if (sandbox->addresses[family].size > 0) {
            ip_write(&sandbox->addresses[family], text);
            SET_FIELD(tree, &item, PodIP.ip, tree_copy_text(tree, bytes_of_string(text)));
            tree_append(tree, &list, item);
        }
    }
    SET_FIELD(tree, &status, PodStatus.podIPs, list);
    return status;
}

/* The result borrows from `pod`. */
static struct doc describe_pod(struct tree *tree, const struct doc *pod, const char *node)
{
    struct doc result = doc_object(), metadata = doc_object(), spec = doc_object();
    const struct doc *namespace = GET(pod, Pod.metadata.namespace);

    SET_FIELD(
        tree, &metadata, ObjectMeta.namespace, namespace != NULL ? *namespace : doc_text(UNKNOWN));
    tree_fill(tree, &metadata, KEY_OF(ObjectMeta.labels), GET(pod, Pod.metadata.labels));
    SET_FIELD(tree, &spec, PodSpec.containers, named_ports_as_containers(tree, pod));
    SET_FIELD(tree, &spec, PodSpec.nodeName, doc_text(node));
    SET_FIELD(tree, &result, Pod.metadata, metadata);
    SET_FIELD(tree, &result, Pod.spec, spec);
    return result;
}

/* The key for policies.h differs from those of API objects, and stays in one namespace. */
static struct bytes key_of(struct arena *arena, const struct sandbox *sandbox)
{
    return text_format(arena, "%s %s", sandbox->uid,
        TEXT_IS(&sandbox->pod, Pod.metadata.namespace, UNKNOWN) ? "unknown" : "known");
}

/* Pass the sandbox to the policies, with the labels and ports of `pod`. May free the sandbox. */
static void update(struct pod_isolation *isolation, struct sandbox *sandbox, const struct doc *pod)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = REFLECTOR_OBJECT_MAX};
    struct tree tree = {.arena = &scratch};
    struct doc described = describe_pod(&tree, pod, isolation->options.node);

    SET_FIELD(&tree, &described, Pod.status, describe_addresses(&tree, sandbox));
    CHECK(tree.err == ERR_OK);
    if (!doc_is_equal(&described, &sandbox->pod)) {
        struct arena former = sandbox->arena;
        enum err err;

        policies_take_pod(isolation->policies, key_of(&scratch, sandbox), NULL);
        arena_init(&sandbox->arena, REFLECTOR_OBJECT_MAX);
        err = doc_copy(&described, &sandbox->arena, &sandbox->pod);
        CHECK(err == ERR_OK);
        arena_deinit(&former);
        if (has_address(sandbox)) {
            policies_take_pod(isolation->policies, key_of(&scratch, sandbox), &sandbox->pod);
        }
        pod_isolation_wake(isolation);
    }
    if (!sandbox->is_in_api && !has_address(sandbox)) {
        free_sandbox(isolation, sandbox);
    }
}

/* -- Phases ------------------------------------------------------------------------------------ */

static void set_ready(struct pod_isolation *isolation, struct sandbox *sandbox)
{
    sandbox->phase = READY;
    sandbox->is_new = false;
    isolation->options.on_ready(isolation->options.data, bytes_of_string(sandbox->uid));
}

static void on_cleaned(void *data, const struct error *error, struct bytes listing)
{
    struct pod_isolation *isolation = data;
    struct sandbox *sandbox;

    (void)listing;
    isolation->is_cleaning = false;
    isolation->cleaning_error = *error;
    for (uint32_t cursor = 0; (sandbox = next_sandbox(isolation, &cursor)) != NULL;) {
        if (sandbox->phase == CLEANING) {
            /* The rules are checked again, because they may have been flushed meanwhile. */
            sandbox->phase = COMMITTING;
            sandbox->is_new = error->code != ERR_OK;
        }
    }
    env_timer_start(isolation->timer, error->code == ERR_OK ? 0 : RETRY_MS, 0);
}

/* The first table that lacks the sandbox's rules, or NULL. */
static const struct table_sync *find_uncommitted(
    const struct pod_isolation *isolation, const struct sandbox *sandbox)
{
    for (int family = 0; family < FAMILIES; family++) {
        const struct table_sync *table = isolation->options.tables[family];

        if (sandbox->addresses[family].size > 0 &&
            !table_sync_has_committed(table, sandbox->versions[family])) {
            return table;
        }
    }
    return NULL;
}

/* Appends the addresses whose conntrack entries must be deleted to `dirty`. */
static void advance(struct pod_isolation *isolation, struct sandbox *sandbox, struct buffer *dirty)
{
    enum err err;

    if (sandbox->phase == READING && has_address(sandbox) &&
        policy_barrier_has_passed(isolation->barrier,
            GET_TEXT(&sandbox->pod, Pod.metadata.namespace), sandbox->barrier_request)) {
        sandbox->phase = COMMITTING;
        for (int family = 0; family < FAMILIES; family++) {
            sandbox->versions[family] = table_sync_version(isolation->options.tables[family]);
        }
    }
    if (sandbox->phase != COMMITTING) {
        return;
    }
    if (!policy_source_has_policies(isolation->source)) {
        set_ready(isolation, sandbox);
        return;
    }
    if (isolation->source_error.code != ERR_OK || find_uncommitted(isolation, sandbox) != NULL) {
        return;
    }
    if (!sandbox->is_new) {
        set_ready(isolation, sandbox);
    } else if (!isolation->is_cleaning) {
        sandbox->phase = CLEANING;
        err = buffer_append(dirty, sandbox->addresses, sizeof sandbox->addresses);
        CHECK(err == ERR_OK);
    }
}

static void on_timer_expired(void *data)
{
    struct pod_isolation *isolation = data;
    struct packet_filter *filter = isolation->options.filter;
    struct sandbox *sandbox;
    AUTO(buffer_deinit)
    struct buffer dirty = {.size_max = isolation->sandboxes.count * sizeof sandbox->addresses};

    if (!isolation->knows_sandboxes || !policy_source_is_synced(isolation->source)) {
        return;
    }
    policies_begin(isolation->policies);
    policies_plan_now(isolation->policies);
    for (uint32_t cursor = 0; (sandbox = next_sandbox(isolation, &cursor)) != NULL;) {
        advance(isolation, sandbox, &dirty);
    }
    if (dirty.size > 0) {
        isolation->is_cleaning = true;
        filter->ops->delete_flows(filter, &dirty, false, on_cleaned, isolation);
    }
}

static void on_policies_changed(void *data)
{
    struct pod_isolation *isolation = data;

    /* The first policy would drop what it allows until its peers have been listed. */
    if (!policy_source_is_synced(isolation->source)) {
        policies_pause(isolation->policies);
    }
    if (isolation->denies_unknown != policy_source_has_policies(isolation->source)) {
        isolation->denies_unknown = !isolation->denies_unknown;
        policies_take_policy(isolation->policies, bytes_of_string(UNKNOWN),
            isolation->denies_unknown ? &isolation->deny_unknown : NULL);
    }
    pod_isolation_wake(isolation);
}

static void on_peer_changed(void *data, const struct doc *before, const struct doc *now)
{
    former_peers_take_pod(&((struct pod_isolation *)data)->former_peers, before, now);
}

/* -- Interface --------------------------------------------------------------------------------- */

static enum err start(struct pod_isolation *isolation)
{
    const struct pod_isolation_options *options = &isolation->options;
    struct policy_source_options source = {.env = options->env,
        .client = options->client,
        .node = options->node,
        .on_changed = on_policies_changed,
        .on_peer_changed = on_peer_changed,
        .data = isolation};
    struct policy_barrier_options barrier = {.env = options->env,
        .client = options->client,
        .on_passed = on_policies_changed,
        .data = isolation};

    TRY(doc_json_decode(
        bytes_of_string(deny_unknown), &isolation->arena, &isolation->deny_unknown, NULL));
    TRY(policies_create(options->env, options->tables, options->node, &isolation->policies));
    policies_set_sink(isolation->policies, options->sink);
    source.policies = isolation->policies;
    TRY(policy_source_create(&source, &isolation->source));
    barrier.policies = policy_source_policies(isolation->source);
    TRY(policy_barrier_create(&barrier, &isolation->barrier));
    TRY(former_peers_init(&isolation->former_peers, options->env, options->filter));
    return env_timer_create(options->env, on_timer_expired, isolation, &isolation->timer);
}

enum err pod_isolation_create(
    const struct pod_isolation_options *options, struct pod_isolation **out_isolation)
{
    struct pod_isolation *isolation = calloc(1, sizeof *isolation);
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err;

    if (isolation == NULL) {
        return ERR_NO_MEMORY;
    }
    isolation->options = *options;
    env_random(options->env, seed, sizeof seed);
    map_init(&isolation->sandboxes, seed, MAP_COUNT_MAX);
    arena_init(&isolation->arena, REFLECTOR_OBJECT_MAX);
    err = start(isolation);
    if (err != ERR_OK) {
        pod_isolation_destroy(&isolation);
        return err;
    }
    *out_isolation = isolation;
    return ERR_OK;
}

void pod_isolation_destroy(struct pod_isolation **pointer)
{
    struct pod_isolation *isolation = *pointer;
    struct sandbox *sandbox;

    *pointer = NULL;
    if (isolation == NULL) {
        return;
    }
    former_peers_deinit(&isolation->former_peers);
    policy_barrier_destroy(&isolation->barrier);
    policy_source_destroy(&isolation->source);
    policies_destroy(&isolation->policies);
    for (uint32_t cursor = 0; (sandbox = next_sandbox(isolation, &cursor)) != NULL;) {
        free_sandbox(isolation, sandbox);
    }
    map_deinit(&isolation->sandboxes);
    arena_deinit(&isolation->arena);
    env_timer_destroy(&isolation->timer);
    free(isolation);
}

void pod_isolation_take_pod(
    struct pod_isolation *isolation, const struct doc *before, const struct doc *now)
{
    struct bytes uid = GET_TEXT(now, Pod.metadata.uid);
    struct sandbox *sandbox =
        before == NULL ? NULL : map_get(&isolation->sandboxes, GET_TEXT(before, Pod.metadata.uid));

    if (sandbox != NULL && !text_is(uid, sandbox->uid)) {
        sandbox->is_in_api = false;
        update(isolation, sandbox, before);
    }
    if (uid.size == 0 || GET_BOOL(now, Pod.spec.hostNetwork)) {
        return;
    }
    sandbox = ensure_sandbox(isolation, uid);
    /* A pod in another phase has run under an earlier agent, and so is older than our first list.
     */
    if (!sandbox->is_in_api && TEXT_IS(now, Pod.status.phase, "Pending")) {
        sandbox->barrier_request =
            policy_barrier_request(isolation->barrier, GET_TEXT(now, Pod.metadata.namespace));
    }
    sandbox->is_in_api = true;
    update(isolation, sandbox, now);
}

static struct ip read_address(const char *text)
{
    struct ip ip;

    /* A sandbox that has lost its address from a CNI plugin is listed with 0.0.0.0. */
    return strcmp(text, "0.0.0.0") != 0 && ip_read(bytes_of_string(text), &ip) ? ip
                                                                               : (struct ip){0};
}

void pod_isolation_take_addresses(
    struct pod_isolation *isolation, const char *pod_uid, const struct network_status *status)
{
    struct sandbox *sandbox = ensure_sandbox(isolation, bytes_of_string(pod_uid)), *other;

    sandbox->addresses[0] = read_address(status == NULL ? "" : status->address);
    sandbox->addresses[1] = read_address(status == NULL ? "" : status->address6);
    sandbox->phase = READING;
    /* A CNI plugin can reuse an address before the stop of its former sandbox is reported. */
    for (int family = 0; family < FAMILIES; family++) {
        const struct ip *address = &sandbox->addresses[family];

        for (uint32_t cursor = 0; (other = next_sandbox(isolation, &cursor)) != NULL;) {
            if (other != sandbox && address->size > 0 &&
                ip_compare(address, &other->addresses[family]) == 0) {
                other->addresses[family] = (struct ip){0};
                update(isolation, other, &other->pod);
            }
        }
    }
    update(isolation, sandbox, &sandbox->pod);
    pod_isolation_wake(isolation);
}

void pod_isolation_take_source_check(struct pod_isolation *isolation, const struct error *failure)
{
    if (failure->code != isolation->source_error.code) {
        isolation->source_error = *failure;
        pod_isolation_wake(isolation);
    }
}

void pod_isolation_begin(struct pod_isolation *isolation)
{
    isolation->knows_sandboxes = true;
    pod_isolation_wake(isolation);
}

void pod_isolation_wake(struct pod_isolation *isolation)
{
    env_timer_start(isolation->timer, 0, 0);
}

void pod_isolation_reset(struct pod_isolation *isolation, const char *pod_uid)
{
    struct sandbox *sandbox = map_get(&isolation->sandboxes, bytes_of_string(pod_uid));

    if (sandbox != NULL) {
        sandbox->phase = READING;
        sandbox->is_new = true;
        pod_isolation_wake(isolation);
    }
}

const char *pod_isolation_wait_reason(const struct pod_isolation *isolation, const char *pod_uid)
{
    const struct sandbox *sandbox = map_get(&isolation->sandboxes, bytes_of_string(pod_uid));
    const struct table_sync *table;

    if (sandbox == NULL || !has_address(sandbox)) {
        return "the pod has no address of its own";
    }
    if (sandbox->phase == READY) {
        return NULL;
    }
    if (sandbox->phase == READING) {
        return "the node is reading policies and their peers from the API";
    }
    if (isolation->source_error.code != ERR_OK) {
        return isolation->source_error.text;
    }
    table = find_uncommitted(isolation, sandbox);
    if (table != NULL) {
        return table_sync_failure(table) != NULL ? table_sync_failure(table)
                                                 : "the node is writing its nftables rules";
    }
    return isolation->cleaning_error.code != ERR_OK ? isolation->cleaning_error.text
                                                    : "the node is deleting conntrack entries";
}
