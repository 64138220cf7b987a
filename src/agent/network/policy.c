/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/policy.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/network/number_ranges.h"
#include "base/auto.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/label_selector.h"
#include "schema/pod/named_ports.h"

enum { DIGITS = 16, PROTOCOLS = 3, WORDS_SIZE = 96 };
enum { NAMED_PORT_TERMS = 10 }; /* Cost of a rule with named ports: it walks a pod's ports. */

static const char *const protocol_kinds[PROTOCOLS] = {"TCP", "UDP", "SCTP"};
static const struct doc everything = {.type = DOC_OBJECT};

/* A peer that selects pods. */
struct peer {
    struct label_selector pods;
    struct label_selector namespaces; /* The namespace selector. */
    bool has_namespaces;              /* If false, only the policy's own namespace matches. */
};

struct named_port {
    struct bytes name;
    const struct service_rules_protocol *protocol;
};

struct policy_rule {
    struct peer *peers;
    struct named_port *names; /* Sorted. */
    uint32_t peers_count, names_count;
    /* The ipBlock ranges of each IP family, in nft(8) syntax; may be empty. */
    struct bytes blocks[SERVICE_RULES_FAMILIES];
    struct bytes ports[PROTOCOLS]; /* Port ranges per protocol, in nft(8) syntax. */
    bool is_any_peer, is_any_port;
    /* Name suffixes of the rule's "peers-" and "ends-" sets; "" if it has no such set. */
    char peers_name[DIGITS + 1], ends_name[DIGITS + 1];
};

struct policy {
    struct arena arena;
    struct bytes namespace;
    struct label_selector pods;
    bool isolates[POLICY_DIRECTIONS];
    struct policy_rule *rules[POLICY_DIRECTIONS];
    uint32_t rules_count[POLICY_DIRECTIONS];
    struct policy_cost cost;
    enum err failure;
};

/* -- Reading ----------------------------------------------------------------------------------- */

/* Merge the ranges and keep their text. */
static enum err keep_ranges(struct policy *policy, struct number_range *items, uint32_t count,
    unsigned size, struct bytes *out_text)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = POLICY_MEMORY_MAX};

    TRY(number_ranges_write(items, number_ranges_merge(items, count), size, &text));
    if (count == 0) {
        return ERR_OK;
    }
    *out_text = bytes_of(arena_copy(&policy->arena, buffer_bytes(&text)), text.size);
    return out_text->base == NULL ? arena_refusal(&policy->arena, text.size) : ERR_OK;
}

/* Returns false unless `doc` is a CIDR of this IP family. */
static bool read_cidr(const struct doc *doc, unsigned size, struct number_range *out_range)
{
    struct ip_network network;

    if (doc == NULL || doc->type != DOC_STRING || !ip_network_read(doc_bytes(doc), &network) ||
        network.base.size != size) {
        return false;
    }
    *out_range = number_ranges_of_network(&network);
    return true;
}

/* The ipBlocks among `peers`, without their exceptions. */
static enum err read_blocks(
    struct policy *policy, const struct doc *peers, unsigned size, struct bytes *out_text)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = POLICY_MEMORY_MAX};
    struct number_range *items, *holes, whole;
    size_t room = 0;
    uint32_t count = 0;

    FOR_EACH (peer, peers) {
        room += 1 + GET_COUNT(peer, NetworkPolicyPeer.ipBlock.except);
    }
    items = arena_alloc_array(&scratch, 2 * room, sizeof *items);
    if (items == NULL) {
        return arena_refusal(&scratch, 2 * room * sizeof *items);
    }
    holes = items + room;
    FOR_EACH (item, peers) {
        uint32_t holes_count = 0;

        if (!read_cidr(GET(item, NetworkPolicyPeer.ipBlock.cidr), size, &whole)) {
            continue;
        }
        FOR_EACH (element, GET_LIST(item, NetworkPolicyPeer.ipBlock.except)) {
            holes_count += read_cidr(element, size, &holes[holes_count]);
        }
        count += number_ranges_subtract(
            whole, holes, number_ranges_merge(holes, holes_count), items + count);
    }
    return keep_ranges(policy, items, count, size, out_text);
}

static enum err read_selector(
    struct policy *policy, const struct doc *doc, struct label_selector *out_selector)
{
    TRY(label_selector_read(doc == NULL ? &everything : doc, &policy->arena, out_selector));
    for (uint32_t i = 0; i < out_selector->count; i++) {
        policy->cost.terms +=
            out_selector->items[i].value_count + (out_selector->items[i].value_count == 0);
    }
    return ERR_OK;
}

static enum err read_peers(struct policy *policy, const struct doc *peers, struct policy_rule *rule)
{
    rule->is_any_peer = tree_count(peers) == 0;
    rule->peers = arena_alloc_array(&policy->arena, tree_count(peers), sizeof *rule->peers);
    if (rule->peers == NULL) {
        return arena_refusal(&policy->arena, tree_count(peers) * sizeof *rule->peers);
    }
    for (uint32_t i = 0; i < tree_count(peers); i++) {
        const struct doc *namespaces =
            GET(&peers->elements[i], NetworkPolicyPeer.namespaceSelector);
        struct peer *peer = &rule->peers[rule->peers_count];

        if (HAS(&peers->elements[i], NetworkPolicyPeer.ipBlock)) {
            continue;
        }
        rule->peers_count++;
        policy->cost.terms++;
        *peer = (struct peer){.has_namespaces = namespaces != NULL};
        TRY(read_selector(
            policy, GET(&peers->elements[i], NetworkPolicyPeer.podSelector), &peer->pods));
        TRY(read_selector(policy, namespaces, &peer->namespaces));
    }
    for (int i = 0; i < SERVICE_RULES_FAMILIES; i++) {
        TRY(read_blocks(policy, peers, service_rules_families[i].size, &rule->blocks[i]));
    }
    return ERR_OK;
}

static int compare_names(const void *a, const void *b)
{
    const struct named_port *one = a, *other = b;
    int order = bytes_compare(one->name, other->name);

    return order != 0 ? order : strcmp(one->protocol->name, other->protocol->name);
}

static const struct service_rules_protocol *protocol_at(int index)
{
    return service_rules_find_protocol(bytes_of_string(protocol_kinds[index]));
}

static struct number_range range_of_port(const struct doc *port)
{
    uint16_t first = (uint16_t)GET_INT(port, NetworkPolicyPort.port);
    int64_t last = GET_INT(port, NetworkPolicyPort.endPort);

    if (first == 0) {
        return (struct number_range){0, UINT16_MAX};
    }
    return (struct number_range){
        first, last > first && last <= UINT16_MAX ? (uint16_t)last : first};
}

static enum err read_ports(struct policy *policy, const struct doc *ports, struct policy_rule *rule)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = POLICY_MEMORY_MAX};
    struct number_range *items = arena_alloc_array(&scratch, tree_count(ports), sizeof *items);
    enum err err = ERR_OK;

    rule->is_any_port = tree_count(ports) == 0;
    rule->names = arena_alloc_array(&policy->arena, tree_count(ports), sizeof *rule->names);
    if (items == NULL || rule->names == NULL) {
        return ERR_TOO_BIG;
    }
    for (int index = 0; index < PROTOCOLS && err == ERR_OK; index++) {
        const struct service_rules_protocol *protocol = protocol_at(index);
        uint32_t count = 0;

        FOR_EACH (port, ports) {
            struct bytes name = GET_TEXT(port, NetworkPolicyPort.port);

            if (service_rules_find_protocol(GET_TEXT(port, NetworkPolicyPort.protocol)) !=
                protocol) {
                continue;
            }
            if (name.size > 0) {
                rule->names[rule->names_count++] = (struct named_port){name, protocol};
            } else {
                items[count++] = range_of_port(port);
            }
        }
        err = keep_ranges(policy, items, count, NUMBER_RANGES_PORT_SIZE, &rule->ports[index]);
    }
    qsort(rule->names, rule->names_count, sizeof *rule->names, compare_names);
    return err;
}

/* Append a line to the text that is hashed into a set's name. */
static enum err describe(struct buffer *text, struct bytes part)
{
    if (part.size != 0) {
        TRY(buffer_append(text, part.base, part.size));
    }
    return buffer_append(text, "\n", 1);
}

static enum err describe_peer(
    const struct policy *policy, const struct peer *peer, struct buffer *text)
{
    TRY(label_selector_write(&peer->pods, text));
    TRY(describe(text, bytes_of(NULL, 0)));
    TRY(label_selector_write(&peer->namespaces, text));
    return describe(text, peer->has_namespaces ? bytes_of_string("*") : policy->namespace);
}

static void name_set(struct policy *policy, const struct buffer *text, char out_name[DIGITS + 1])
{
    uint8_t hash[SHA256_SIZE];

    sha256_of(buffer_bytes(text), hash);
    text_write_hex(bytes_of(hash, DIGITS / 2), out_name);
    out_name[DIGITS] = '\0';
    policy->cost.sets++;
}

/* Name the rule's sets after a hash of its selectors and named ports, so that equal rules share
 * their sets. */
static enum err name_sets(
    struct policy *policy, enum policy_direction direction, struct policy_rule *rule)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = POLICY_MEMORY_MAX};
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < rule->peers_count && err == ERR_OK; i++) {
        err = describe_peer(policy, &rule->peers[i], &text);
    }
    if (rule->peers_count > 0) {
        name_set(policy, &text, rule->peers_name);
    }
    if (direction == POLICY_INGRESS || rule->names_count == 0 ||
        (rule->peers_count == 0 && !rule->is_any_peer)) {
        return err;
    }
    for (uint32_t i = 0; i < rule->names_count && err == ERR_OK; i++) {
        err = describe(&text, bytes_of_string(rule->names[i].protocol->kind));
        if (err == ERR_OK) {
            err = describe(&text, rule->names[i].name);
        }
    }
    name_set(policy, &text, rule->ends_name);
    return err;
}

static enum err read_rules(
    struct policy *policy, enum policy_direction direction, const struct doc *list)
{
    uint32_t count = tree_count(list);
    struct policy_rule *rules = arena_alloc_array(&policy->arena, count, sizeof *rules);
    enum err err = rules == NULL ? arena_refusal(&policy->arena, count * sizeof *rules) : ERR_OK;

    for (uint32_t i = 0; i < count && err == ERR_OK; i++) {
        const struct doc *doc = &list->elements[i];

        rules[i] = (struct policy_rule){0};
        err = read_peers(policy,
            direction == POLICY_INGRESS ? GET(doc, NetworkPolicyIngressRule.from)
                                        : GET(doc, NetworkPolicyEgressRule.to),
            &rules[i]);
        if (err == ERR_OK) {
            err = read_ports(policy, GET(doc, NetworkPolicyIngressRule.ports), &rules[i]);
        }
        if (err == ERR_OK) {
            err = name_sets(policy, direction, &rules[i]);
        }
        /* A rule without selectors costs one term. Selectors have already been counted. */
        policy->cost.terms += rules[i].peers_count == 0;
        policy->cost.terms += rules[i].names_count > 0 ? NAMED_PORT_TERMS : 0;
    }
    policy->rules[direction] = rules;
    policy->rules_count[direction] = count;
    return err;
}

enum err policy_create(const struct doc *doc, struct policy **out_policy)
{
    struct policy *policy = calloc(1, sizeof *policy);
    const struct doc *spec = GET(doc, NetworkPolicy.spec);
    const struct doc *types = GET(spec, NetworkPolicySpec.policyTypes);

    if (policy == NULL) {
        return ERR_NO_MEMORY;
    }
    arena_init(&policy->arena, POLICY_MEMORY_MAX);
    policy->namespace = GET_TEXT(doc, NetworkPolicy.metadata.namespace);
    policy->failure =
        read_selector(policy, GET(spec, NetworkPolicySpec.podSelector), &policy->pods);
    /* spec.podSelector adds no cost, because only local pods are matched against it. */
    policy->cost.terms = 0;
    if (policy->failure != ERR_OK) {
        policy->pods = (struct label_selector){0}; /* All pods of the namespace. */
    }
    for (int direction = 0; direction < POLICY_DIRECTIONS; direction++) {
        const struct doc *list = direction == POLICY_INGRESS ? GET(spec, NetworkPolicySpec.ingress)
                                                             : GET(spec, NetworkPolicySpec.egress);
        const struct doc type = doc_text(direction == POLICY_INGRESS ? "Ingress" : "Egress");

        policy->isolates[direction] = types == NULL
                                          ? direction == POLICY_INGRESS || tree_count(list) > 0
                                          : tree_has(types, &type);
        if (policy->failure == ERR_OK && policy->isolates[direction]) {
            policy->failure = read_rules(policy, (enum policy_direction)direction, list);
        }
    }
    if (policy->failure != ERR_OK) {
        memset(policy->rules_count, 0, sizeof policy->rules_count);
    }
    *out_policy = policy;
    return ERR_OK;
}

enum err policy_failure(const struct policy *policy)
{
    return policy->failure;
}

struct policy_cost policy_cost(const struct policy *policy)
{
    return policy->cost;
}

void policy_destroy(struct policy **pointer)
{
    struct policy *policy = *pointer;

    *pointer = NULL;
    if (policy != NULL) {
        arena_deinit(&policy->arena);
        free(policy);
    }
}

/* -- Sets of peers ----------------------------------------------------------------------------- */

static const struct doc *labels_of(const struct policy_pod *pod)
{
    return GET(pod->pod, Pod.metadata.labels);
}

struct ip policy_pod_address(const struct doc *pod, const struct service_rules_family *family)
{
    struct bytes phase = GET_TEXT(pod, Pod.status.phase);
    struct ip ip;

    if (GET_BOOL(pod, Pod.spec.hostNetwork) || text_is(phase, "Succeeded") ||
        text_is(phase, "Failed")) {
        return (struct ip){0};
    }
    FOR_EACH (item, GET_LIST(pod, Pod.status.podIPs)) {
        if (ip_read(GET_TEXT(item, PodIP.ip), &ip) && ip.size == family->size) {
            return ip;
        }
    }
    return ip_read(GET_TEXT(pod, Pod.status.podIP), &ip) && ip.size == family->size
               ? ip
               : (struct ip){0};
}

bool policy_isolates(
    const struct policy *policy, enum policy_direction direction, const struct policy_pod *pod)
{
    return policy->isolates[direction] && bytes_are_equal(policy->namespace, pod->namespace) &&
           label_selector_matches(&policy->pods, labels_of(pod));
}

void policy_add_sets(
    const struct policy *policy, const struct service_rules_family *family, struct rule_list *rules)
{
    for (int direction = 0; direction < POLICY_DIRECTIONS; direction++) {
        for (uint32_t i = 0; i < policy->rules_count[direction]; i++) {
            const struct policy_rule *rule = &policy->rules[direction][i];

            if (rule->peers_name[0] != '\0') {
                rule_list_add(rules, RULE_SET,
                    text_format(rules->arena, "peers-%s", rule->peers_name),
                    text_format(rules->arena, "type %s", family->type));
            }
            if (rule->ends_name[0] != '\0') {
                rule_list_add(rules, RULE_SET,
                    text_format(rules->arena, "ends-%s", rule->ends_name),
                    text_format(rules->arena, "type %s . inet_proto . inet_service", family->type));
            }
        }
    }
}

/* A walk over the ports of a pod that a rule names. */
struct port_walk {
    const struct policy_rule *rule;
    struct named_ports ports;
    const struct service_rules_protocol *protocol; /* The protocol of the last match. */
    uint16_t number;                               /* The port number of the last match. */
};

static struct port_walk walk_ports(const struct policy_rule *rule, const struct policy_pod *pod)
{
    return (struct port_walk){.rule = rule, .ports.pod = rule->names_count == 0 ? NULL : pod->pod};
}

static bool next_port(struct port_walk *walk)
{
    for (const struct doc *port; (port = named_ports_next(&walk->ports)) != NULL;) {
        struct named_port wanted = {GET_TEXT(port, ContainerPort.name),
            service_rules_find_protocol(GET_TEXT(port, ContainerPort.protocol))};

        walk->protocol = wanted.protocol;
        walk->number = (uint16_t)GET_INT(port, ContainerPort.containerPort);
        if (wanted.protocol != NULL && walk->number != 0 &&
            bsearch(&wanted, walk->rule->names, walk->rule->names_count, sizeof wanted,
                compare_names) != NULL) {
            return true;
        }
    }
    return false;
}

static bool is_peer(
    const struct policy *policy, const struct policy_rule *rule, const struct policy_pod *pod)
{
    const struct doc *labels = labels_of(pod);
    bool is_own = bytes_are_equal(policy->namespace, pod->namespace);

    for (uint32_t i = 0; i < rule->peers_count; i++) {
        const struct peer *peer = &rule->peers[i];

        if ((peer->has_namespaces
                    ? !pod->is_namespace_unknown &&
                          label_selector_matches(&peer->namespaces, pod->namespace_labels)
                    : is_own) &&
            label_selector_matches(&peer->pods, labels)) {
            return true;
        }
    }
    return rule->is_any_peer;
}

static void add_member(
    const struct policy_rule *rule, const struct policy_pod *pod, struct rule_list *rules)
{
    struct port_walk walk = walk_ports(rule, pod);

    if (rule->peers_name[0] != '\0') {
        rule_list_add(rules, RULE_ELEMENT,
            text_format(rules->arena, "peers-%s %s", rule->peers_name, pod->address),
            bytes_of(NULL, 0));
    }
    while (rule->ends_name[0] != '\0' && rules->err == ERR_OK && next_port(&walk)) {
        rule_list_add(rules, RULE_ELEMENT,
            text_format(rules->arena, "ends-%s %s . %s . %u", rule->ends_name, pod->address,
                walk.protocol->number, walk.number),
            bytes_of(NULL, 0));
    }
}

void policy_add_member(
    const struct policy *policy, const struct policy_pod *pod, struct rule_list *rules)
{
    for (int direction = 0; direction < POLICY_DIRECTIONS && policy->cost.sets > 0; direction++) {
        for (uint32_t i = 0; i < policy->rules_count[direction]; i++) {
            if (is_peer(policy, &policy->rules[direction][i], pod)) {
                add_member(&policy->rules[direction][i], pod, rules);
            }
        }
    }
}

/* -- Rules of an isolated pod ------------------------------------------------------------------ */

struct writer {
    struct buffer *buffer;
    enum policy_direction direction;
    const struct policy_pod *pod;
    enum err err;
};

/* Append `left`, `right` and `value`, each followed by a space, unless `value` is empty. */
static void put_match(
    struct writer *writer, const char *left, const char *right, struct bytes value)
{
    const struct bytes parts[] = {bytes_of_string(left), bytes_of_string(right), value};

    for (size_t i = 0; i < 3 && value.size > 0 && writer->err == ERR_OK; i++) {
        writer->err = buffer_append(writer->buffer, parts[i].base, parts[i].size);
        if (writer->err == ERR_OK) {
            writer->err = buffer_append(writer->buffer, " ", 1);
        }
    }
}

static void put_return(struct writer *writer)
{
    if (writer->err == ERR_OK) {
        writer->err = buffer_append(writer->buffer, "return\n", strlen("return\n"));
    }
}

/* An empty `peers` stands for any address, an empty `ports` for any protocol and port. */
static void put_line(
    struct writer *writer, struct bytes peers, const char *protocol, struct bytes ports)
{
    put_match(writer, writer->pod->family->field,
        writer->direction == POLICY_INGRESS ? "saddr" : "daddr", peers);
    if (text_is(ports, "0-65535")) {
        put_match(writer, "meta", "l4proto", bytes_of_string(protocol));
    } else {
        put_match(writer, protocol, "dport", ports);
    }
    put_return(writer);
}

/* Write the rules that allow `peers` on the rule's ports. Named ports refer to the destination pod,
 * so they are resolved here only for ingress, where that is the isolated pod. */
static void put_ports(struct writer *writer, const struct policy_rule *rule, struct bytes peers)
{
    struct port_walk walk = walk_ports(rule, writer->pod);
    char number[WORDS_SIZE];

    if (rule->is_any_port) {
        put_line(writer, peers, "", bytes_of(NULL, 0));
    }
    for (int index = 0; index < PROTOCOLS; index++) {
        if (rule->ports[index].size > 0) {
            put_line(writer, peers, protocol_at(index)->name, rule->ports[index]);
        }
    }
    while (writer->direction == POLICY_INGRESS && writer->err == ERR_OK && next_port(&walk)) {
        (void)snprintf(number, sizeof number, "%u", walk.number);
        put_line(writer, peers, walk.protocol->name, bytes_of_string(number));
    }
}

static void put_rule(struct writer *writer, const struct policy_rule *rule)
{
    const struct service_rules_family *family = writer->pod->family;
    struct bytes blocks = rule->blocks[family - service_rules_families];
    char set[WORDS_SIZE];

    if (rule->is_any_peer) {
        put_ports(writer, rule, bytes_of(NULL, 0));
    }
    if (blocks.size > 0) {
        put_ports(writer, rule, blocks);
    }
    if (rule->peers_name[0] != '\0') {
        (void)snprintf(set, sizeof set, "@peers-%s", rule->peers_name);
        put_ports(writer, rule, bytes_of_string(set));
    }
    if (rule->ends_name[0] != '\0') {
        (void)snprintf(set, sizeof set, "@ends-%s", rule->ends_name);
        put_match(writer, family->field, "daddr . meta l4proto . th dport", bytes_of_string(set));
        put_return(writer);
    }
}

enum err policy_write(const struct policy *policy, enum policy_direction direction,
    const struct policy_pod *pod, struct buffer *buffer)
{
    struct writer writer = {.buffer = buffer, .direction = direction, .pod = pod};

    for (uint32_t i = 0; i < policy->rules_count[direction] && writer.err == ERR_OK; i++) {
        put_rule(&writer, &policy->rules[direction][i]);
    }
    return writer.err;
}
