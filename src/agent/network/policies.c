/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/policies.h"

#include <stdlib.h>

#include "agent/network/policy.h"
#include "base/auto.h"
#include "base/list.h"
#include "base/map.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/tree.h"

#define PLAN_SIZE_MAX (64u << 20)
#define DIGITS 16

/* A policy, pod or namespace that we keep by its key. */
struct member {
    struct list due; /* Of a pod or policy that has to be planned. */
    const struct doc *doc;
    struct policy *policy;
    uint32_t key_size;
    uint8_t key[];
};

struct policies {
    struct table_keeper *keepers[SERVICE_RULES_FAMILIES];
    struct bytes node;
    struct env_timer *timer;
    struct map policies, pods, namespaces;
    struct list due; /* Pods. */
    struct list due_policies;
    bool has_begun, has_told;
    bool has_ipv6; /* Some pod. */
};

/* -- Members ----------------------------------------------------------------------------------- */

static struct bytes key_of(const struct member *member)
{
    return bytes_of(member->key, member->key_size);
}

static struct member *find_member(struct map *map, struct bytes key)
{
    struct member *member = map_get(map, key);
    enum err err;

    if (member != NULL) {
        return member;
    }
    member = calloc(1, sizeof *member + key.size);
    if (member == NULL) {
        return NULL;
    }
    list_init(&member->due);
    memcpy(member->key, key.base, key.size);
    member->key_size = (uint32_t)key.size;
    err = map_set(map, key_of(member), member);
    if (err != ERR_OK) {
        trace(TRACE_ERROR, "policies", "skipping %.*s: %s", TEXT_OF(key), err_text(err));
        free(member);
        return NULL;
    }
    return member;
}

static void remove_member(struct map *map, struct member *member)
{
    (void)map_remove(map, key_of(member));
    list_remove(&member->due);
    policy_destroy(&member->policy);
    free(member);
}

static void remove_all(struct map *map)
{
    struct bytes key;
    uint32_t cursor = 0;
    void *value;

    while (map_next(map, &cursor, &key, &value)) {
        remove_member(map, value);
    }
    map_deinit(map);
}

static void set_due(struct policies *policies, struct list *list, struct member *member)
{
    if (list_is_empty(&member->due)) {
        list_push_back(list, &member->due);
    }
    if (policies->has_begun) {
        env_timer_start(policies->timer, 0, 0);
    }
}

static void set_all_due(struct policies *policies)
{
    struct bytes key;
    uint32_t cursor = 0;
    void *value;

    while (map_next(&policies->pods, &cursor, &key, &value)) {
        set_due(policies, &policies->due, value);
    }
}

/* -- Planning ---------------------------------------------------------------------------------- */

/* The lines of all policies that isolate the pod that way; false where none does. */
static bool write_lines(const struct policies *policies, const struct policy_pod *pod,
    enum policy_way way, struct buffer *buffer)
{
    struct bytes key;
    uint32_t cursor = 0;
    void *value;
    bool is_isolated = false;
    enum err err = ERR_OK;

    while (map_next(&policies->policies, &cursor, &key, &value)) {
        const struct policy *policy = ((const struct member *)value)->policy;

        if (policy != NULL && policy_isolates(policy, way, pod)) {
            is_isolated = true;
            err = err == ERR_OK ? policy_write(policy, way, pod, buffer) : err;
        }
    }
    if (err == ERR_OK && is_isolated) {
        err = buffer_append(buffer, "drop", 4);
    }
    if (err != ERR_OK) {
        trace(TRACE_ERROR, "policies", "dropping the traffic of %s: cannot build its rules: %s",
            pod->address, err_text(err));
        buffer_clear(buffer);
    }
    return is_isolated;
}

static void isolate(const struct policies *policies, const struct policy_pod *pod,
    enum policy_way way, struct rule_list *rules)
{
    AUTO(buffer_deinit) struct buffer lines;
    const char *map = way == POLICY_INGRESS ? "ingress" : "egress";
    uint8_t hash[SHA256_SIZE];
    char digits[DIGITS + 1] = {0};
    struct bytes body = bytes_of_string("drop");
    struct bytes name;

    buffer_init(&lines, RULE_TEXT_MAX);
    if (!write_lines(policies, pod, way, &lines)) {
        return;
    }
    if (lines.size > 0) {
        body = bytes_of(arena_copy(rules->arena, buffer_bytes(&lines)), lines.size);
    }
    if (body.base == NULL) {
        rules->err = ERR_NO_MEMORY;
        return;
    }
    sha256_of(body, hash);
    text_write_hex(bytes_of(hash, DIGITS / 2), digits);
    name = text_format(rules->arena, "%s-%s", map, digits);
    rule_list_add(rules, RULE_CHAIN, name, body);
    rule_list_add(rules, RULE_ELEMENT, text_format(rules->arena, "%s %s", map, pod->address),
        text_format(rules->arena, "jump %.*s", TEXT_OF(name)));
}

static bool read_address(
    const struct doc *doc, const struct service_rules_family *family, char out_text[IP_TEXT_MAX])
{
    struct ip ip;

    if (doc == NULL || doc->type != DOC_STRING || !ip_read(doc_bytes(doc), &ip) ||
        ip.size != family->size) {
        return false;
    }
    ip_write(&ip, out_text);
    return true;
}

/* Whether the pod has an address of its own in that family, which it still uses. */
static bool has_address(
    const struct doc *pod, const struct service_rules_family *family, char out_text[IP_TEXT_MAX])
{
    const struct doc *status = tree_at(pod, "status");
    const struct doc *list = tree_at(status, "podIPs");
    struct bytes phase = tree_text(status, "phase");
    bool is_there = read_address(tree_at(status, "podIP"), family, out_text);

    for (uint32_t i = 0; i < tree_count(list) && !is_there; i++) {
        is_there = read_address(tree_at(&list->elements[i], "ip"), family, out_text);
    }
    return is_there && !tree_is_true(tree_at(pod, "spec"), "hostNetwork") &&
           !text_is(phase, "Succeeded") && !text_is(phase, "Failed");
}

static void plan_pod(const struct policies *policies, const struct doc *doc,
    const struct service_rules_family *family, struct rule_list *rules)
{
    struct bytes namespace = tree_text(tree_at(doc, "metadata"), "namespace");
    const struct member *space = map_get(&policies->namespaces, namespace);
    char address[IP_TEXT_MAX];
    struct policy_pod pod = {.pod = doc,
        .namespace = namespace,
        .namespace_labels = space == NULL ? NULL : tree_at(space->doc, "metadata.labels"),
        .family = family,
        .address = address};
    struct bytes key;
    uint32_t cursor = 0;
    void *value;

    if (!has_address(doc, family, address)) {
        return;
    }
    while (map_next(&policies->policies, &cursor, &key, &value)) {
        const struct policy *policy = ((const struct member *)value)->policy;
        if (policy != NULL) {
            policy_add_member(policy, &pod, rules);
        }
    }
    if (bytes_are_equal(tree_text(tree_at(doc, "spec"), "nodeName"), policies->node)) {
        isolate(policies, &pod, POLICY_INGRESS, rules);
        isolate(policies, &pod, POLICY_EGRESS, rules);
    }
}

/* Owners are told apart from Services by their first word. */
static void claim(
    struct table_keeper *keeper, const char *kind, struct bytes key, const struct rule_list *rules)
{
    struct bytes owner = text_format(rules->arena, "%s %.*s", kind, TEXT_OF(key));

    table_keeper_claim(keeper, owner, bytes_of(NULL, 0), rules);
}

static void plan_policy(struct policies *policies, struct member *member, struct arena *arena)
{
    for (int i = 0; i < SERVICE_RULES_FAMILIES && policies->keepers[i] != NULL; i++) {
        struct rule_list rules;

        arena_reset(arena);
        rule_list_init(&rules, arena);
        if (member->policy != NULL && (i == 0 || policies->has_ipv6)) {
            policy_add_sets(member->policy, &service_rules_families[i], &rules);
        }
        claim(policies->keepers[i], "policy", key_of(member), &rules);
    }
    if (member->policy == NULL) {
        remove_member(&policies->policies, member);
    }
}

static void plan_member(struct policies *policies, struct member *pod, struct arena *arena)
{
    for (int i = 0; i < SERVICE_RULES_FAMILIES && policies->keepers[i] != NULL; i++) {
        struct rule_list rules;

        arena_reset(arena);
        rule_list_init(&rules, arena);
        if (pod->doc != NULL) {
            plan_pod(policies, pod->doc, &service_rules_families[i], &rules);
        }
        claim(policies->keepers[i], "pod", key_of(pod), &rules);
    }
    if (pod->doc == NULL) {
        remove_member(&policies->pods, pod);
    }
}

/* Sets and whoever uses them change in one turn, so that one transaction has both. */
static void on_timer_expired(void *data)
{
    struct policies *policies = data;
    AUTO(arena_deinit) struct arena arena = {0};
    struct list *link;

    arena_init(&arena, PLAN_SIZE_MAX);
    while ((link = list_pop_front(&policies->due_policies)) != NULL) {
        plan_policy(policies, LIST_ITEM(link, struct member, due), &arena);
    }
    while ((link = list_pop_front(&policies->due)) != NULL) {
        plan_member(policies, LIST_ITEM(link, struct member, due), &arena);
    }
    for (int i = 0;
         i < SERVICE_RULES_FAMILIES && policies->keepers[i] != NULL && !policies->has_told; i++) {
        table_keeper_begin(policies->keepers[i]);
    }
    policies->has_told = true;
}

/* -- What has changed -------------------------------------------------------------------------- */

/* In place of one that cannot be read the one before it goes on. */
void policies_take_policy(struct policies *policies, struct bytes key, const struct doc *now)
{
    struct member *member = find_member(&policies->policies, key);
    struct policy *policy = NULL;
    enum err err = now == NULL ? ERR_OK : policy_create(now, &policy);

    if (member == NULL || err != ERR_OK) {
        trace(TRACE_ERROR, "policies", "cannot enforce NetworkPolicy %.*s: %s", TEXT_OF(key),
            err_text(err == ERR_OK ? ERR_NO_MEMORY : err));
        policy_destroy(&policy);
        return;
    }
    policy_destroy(&member->policy);
    member->policy = policy;
    set_due(policies, &policies->due_policies, member);
    set_all_due(policies);
}

/* The sets of IPv6 come with the first pod that may be in them. */
static void look_for_ipv6(struct policies *policies, const struct doc *pod)
{
    char address[IP_TEXT_MAX];
    struct bytes key;
    uint32_t cursor = 0;
    void *value;

    if (policies->has_ipv6 || !has_address(pod, &service_rules_families[1], address)) {
        return;
    }
    policies->has_ipv6 = true;
    while (map_next(&policies->policies, &cursor, &key, &value)) {
        set_due(policies, &policies->due_policies, value);
    }
}

void policies_take_pod(struct policies *policies, struct bytes key, const struct doc *now)
{
    struct member *member = find_member(&policies->pods, key);

    look_for_ipv6(policies, now);
    if (member != NULL) {
        member->doc = now;
        set_due(policies, &policies->due, member);
    }
}

void policies_take_namespace(struct policies *policies, struct bytes key, const struct doc *now)
{
    struct member *member = find_member(&policies->namespaces, key);

    if (member == NULL) {
        return;
    }
    member->doc = now;
    if (now == NULL) {
        remove_member(&policies->namespaces, member);
    }
    set_all_due(policies);
}

void policies_begin(struct policies *policies)
{
    policies->has_begun = true;
    env_timer_start(policies->timer, 0, 0);
}

/* -- Life -------------------------------------------------------------------------------------- */

enum err policies_create(struct env *env,
    struct table_keeper *const keepers[SERVICE_RULES_FAMILIES], const char *node,
    struct policies **out_policies)
{
    struct policies *policies = calloc(1, sizeof *policies);
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err;

    if (policies == NULL) {
        return ERR_NO_MEMORY;
    }
    memcpy(policies->keepers, keepers, sizeof policies->keepers);
    policies->node = bytes_of_string(node);
    list_init(&policies->due);
    list_init(&policies->due_policies);
    env_random(env, seed, sizeof seed);
    map_init(&policies->policies, seed, POLICIES_MAX);
    map_init(&policies->pods, seed, POLICIES_PODS_MAX);
    map_init(&policies->namespaces, seed, POLICIES_PODS_MAX);
    err = env_timer_create(env, on_timer_expired, policies, &policies->timer);
    if (err != ERR_OK) {
        policies_destroy(&policies);
        return err;
    }
    *out_policies = policies;
    return ERR_OK;
}

void policies_destroy(struct policies **pointer)
{
    struct policies *policies = *pointer;

    *pointer = NULL;
    if (policies == NULL) {
        return;
    }
    remove_all(&policies->policies);
    remove_all(&policies->pods);
    remove_all(&policies->namespaces);
    env_timer_destroy(&policies->timer);
    free(policies);
}
