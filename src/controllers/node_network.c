/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reactor that gives each node its part of the cluster's pod range. Where Services have
 * addresses of IPv6, the node also gets the part of the IPv6 range with the same number.
 *
 * All nodes that wait are served by one decision, in the order in which they came: so two leaders
 * who do not know of one another change the same nodes, and only one of them succeeds.
 *
 * Services and NetworkPolicies know a pod by its address, so a part is not reused while a pod lists
 * an address in it. Only that pod's own node may get it back. Parts are assigned in rotation,
 * because other nodes' rules and clients' caches outlast the pods.
 */
#include <stdio.h>

#include "base/ip.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/cache/key_cache.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "controllers/service/endpoint_pod.h"
#include "schema/builtin.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_config.h"

enum { WAITING_MAX = 256, PARTS_MAX = 1 << CLUSTER_CONFIG_NODE_BITS_MAX };

#define KEY "node networks"

/* The tables of the cache. Numbers are big-endian, so that they sort. */
enum table {
    FILED = 1,  /* By node: the table and the group of its other entry. */
    WAITING,    /* By the revision of their creation: the nodes without a range. */
    TAKEN,      /* By part: how many nodes have it as their only one, plus its HELD_COUNT. */
    WIDE,       /* By name: the nodes that have several parts. */
    HELD,       /* By node, which may be gone: the parts outside its range that its pods use. */
    HELD_COUNT, /* By part: its entries in HELD. */
    CURSOR      /* One entry: the cursor of the rotation. */
};

/* A cursor has two numbers: the creation revision of the newest node that was seen with a range,
 * and the part after that range. */
enum { NUMBER_SIZE = 8, CURSOR_SIZE = 2 * NUMBER_SIZE };

/* What a pass over the nodes finds. */
struct pass {
    const struct view *view;
    struct key_cache *cache;
    bool has_ipv6; /* The cluster. */
    struct cluster_config config;
    uint32_t parts;           /* That the range has for nodes. */
    bool is_taken[PARTS_MAX]; /* By a node in WIDE. */
    const struct object *waiting[WAITING_MAX];
    uint32_t count;
    uint32_t start, passed; /* Where the rotation began, and how many parts it has passed. */
};

/* Find the part that `pod` holds: it has an address there, outside the range of its node. A pod
 * that is newer than its node holds none, because then a CNI plugin has ignored that range. */
static bool find_held_part(const struct view *view, const struct cluster_config *config,
    const struct object *pod, uint64_t *out_part)
{
    struct cluster_config own_config;
    struct endpoint_pod facts;
    struct ip_network range;
    struct object_key key;
    const struct object *node;
    struct ip ip;

    if (pod == NULL ||
        !(object_peek_has(pod, "status", "podIP") || object_peek_has(pod, "status", "podIPs"))) {
        return false;
    }
    endpoint_pod_read(pod, &facts);
    if (facts.is_finished || facts.node.size == 0 || !ip_read(facts.addresses[0], &ip)) {
        return false;
    }
    key = lookup_cluster_key(KIND_NODE, facts.node);
    node = view_get(view, &key);
    if (node != NULL && ip_network_read(object_peek_text(node, "spec", "podCIDR"), &range) &&
        (ip_network_contains(&range, &ip) ||
            object_created_revision(pod) > object_created_revision(node))) {
        return false;
    }
    if (config == NULL) { /* Few pods get here, so the change handler reads it only now. */
        own_config = view_config(view);
        config = &own_config;
    }
    *out_part =
        (ip_number(&ip) - ip_number(&config->pods.base)) >> (IP_V4_SIZE * 8 - config->node_mask);
    return ip_network_contains(&config->pods, &ip);
}

static void on_pod_change(
    const struct change *change, const struct view *view, struct reactor_touch *touch)
{
    const struct object *const versions[] = {change->before, change->after};
    uint64_t part;

    if (lookup_is_unchanged(change, "status", "podIPs") &&
        lookup_is_unchanged(change, "status", "podIP") &&
        lookup_is_unchanged(change, "status", "phase") &&
        lookup_is_unchanged(change, "spec", "nodeName")) {
        return;
    }
    for (size_t i = 0; i < 2; i++) {
        if (find_held_part(view, NULL, versions[i], &part)) {
            key_cache_mark(touch, bytes_of_string(KEY),
                (struct key_cache_entry){
                    .group = object_peek_text(versions[i], "spec", "nodeName")});
        }
    }
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_POD) {
        on_pod_change(change, view, touch);
    } else if (kind->builtin == KIND_CLUSTER_CONFIG) {
        key_cache_drop(touch, bytes_of_string(KEY));
    } else if (kind->builtin == KIND_NODE &&
               (!lookup_is_unchanged(change, "spec", "podCIDR") ||
                   !lookup_is_unchanged(change, "metadata", "deletionTimestamp"))) {
        /* Also where one was served: there may be more than one pass serves. */
        key_cache_mark(touch, bytes_of_string(KEY),
            (struct key_cache_entry){
                .group = lookup_key(change->after != NULL ? change->after : change->before).name});
    }
}

/* A range that a node asked for may have any size. Returns how many parts it overlaps. */
static uint64_t find_parts(const struct pass *pass, const struct object *node, uint64_t *out_first)
{
    unsigned shift = IP_V4_SIZE * 8 - pass->config.node_mask;
    uint64_t base = ip_number(&pass->config.pods.base), first, end;
    struct ip_network network;

    *out_first = 0;
    if (!ip_network_read(object_peek_text(node, "spec", "podCIDR"), &network) ||
        network.base.size != IP_V4_SIZE) {
        return 0;
    }
    first = ip_number(&network.base);
    end = first + ip_network_size(&network);
    first = first > base ? (first - base) >> shift : 0;
    end = end > base ? ((end - base - 1) >> shift) + 1 : 0;
    end = end < pass->parts ? end : pass->parts;
    *out_first = first;
    return end > first ? end - first : 0;
}

static const struct object *get_node(const struct pass *pass, struct bytes name)
{
    const struct object_key key = lookup_cluster_key(KIND_NODE, name);

    return view_get(pass->view, &key);
}

/* Add or remove the entry that `place`, a value of FILED, describes. */
static void set_entry(
    struct key_cache *cache, struct bytes name, const uint8_t *place, bool is_added)
{
    const struct key_cache_entry entry = {
        .group = place[0] == WIDE ? name : bytes_of(place + 1, NUMBER_SIZE), .name = name};

    if (place[0] == TAKEN) {
        key_cache_add(cache, TAKEN, entry.group, is_added ? 1 : -1);
    } else if (is_added) {
        key_cache_put(cache, place[0], entry);
    } else {
        key_cache_remove(cache, place[0], entry);
    }
}

/* The cursor in `cache`, which may be NULL. Empty if there is none. */
static struct bytes get_cursor(const struct key_cache *cache)
{
    struct key_cache_entry entry;

    return cache != NULL && key_cache_next_group(cache, CURSOR, NULL, &entry) ? entry.value
                                                                              : bytes_of(NULL, 0);
}

static void advance_cursor(struct key_cache *cache, struct bytes cursor)
{
    struct bytes old = get_cursor(cache);

    if (cursor.size == CURSOR_SIZE &&
        (old.size == 0 || memcmp(cursor.base, old.base, CURSOR_SIZE) > 0)) {
        key_cache_put(cache, CURSOR,
            (struct key_cache_entry){.group = bytes_of_string(KEY), .value = cursor});
    }
}

/* The cursor may come from a deleted node, so a replay needs it in the log. A new leader continues
 * after the newest node that exists. */
static enum err measure(const struct reactor_input *input, struct buffer *out_measured)
{
    struct bytes cursor = get_cursor(key_cache_get(*input->memory, input->key));

    return cursor.size == 0 ? ERR_OK : buffer_append(out_measured, cursor.base, cursor.size);
}

static void count_hold(struct key_cache *cache, struct bytes part, int64_t delta)
{
    key_cache_add(cache, TAKEN, part, delta);
    key_cache_add(cache, HELD_COUNT, part, delta);
}

static void file_pod(const struct pass *pass, const struct object *pod)
{
    uint8_t number[NUMBER_SIZE];
    uint64_t part, before;
    char name[16];

    if (!find_held_part(pass->view, &pass->config, pod, &part)) {
        return;
    }
    (void)snprintf(name, sizeof name, "%u", (unsigned)part);
    before = key_cache_count(pass->cache, HELD);
    key_cache_put(pass->cache, HELD,
        (struct key_cache_entry){.group = object_peek_text(pod, "spec", "nodeName"),
            .name = bytes_of_string(name),
            .value = key_cache_number(part, number)});
    if (key_cache_count(pass->cache, HELD) > before) {
        count_hold(pass->cache, bytes_of(number, sizeof number), 1);
    }
}

static void refile_pods(const struct pass *pass, struct bytes node)
{
    struct key_cache_entry held;
    struct index_walk walk;
    const struct object *pod;

    while (key_cache_find(pass->cache, HELD, node, &held)) {
        count_hold(pass->cache, held.value, -1);
        key_cache_remove(pass->cache, HELD, held);
    }
    view_find(&walk, pass->view, INDEX_BY_NODE, node);
    while ((pod = index_walk_next(&walk)) != NULL) {
        file_pod(pass, pod);
    }
}

static void file_node(const struct pass *pass, const struct object *node)
{
    struct bytes name = lookup_key(node).name;
    uint8_t place[1 + NUMBER_SIZE];
    uint64_t first, count = find_parts(pass, node, &first);

    if (count > 0) {
        uint8_t cursor[CURSOR_SIZE];

        bytes_put_key_u64(cursor, object_created_revision(node));
        bytes_put_key_u64(cursor + NUMBER_SIZE, first + count);
        advance_cursor(pass->cache, bytes_of(cursor, sizeof cursor));
        place[0] = count == 1 ? TAKEN : WIDE;
        bytes_put_key_u64(place + 1, first);
    } else if (object_peek_text(node, "spec", "podCIDR").size == 0 &&
               !object_peek_has(node, "metadata", "deletionTimestamp")) {
        place[0] = WAITING;
        bytes_put_key_u64(place + 1, object_created_revision(node));
    } else {
        return;
    }
    set_entry(pass->cache, name, place, true);
    key_cache_put(pass->cache, FILED,
        (struct key_cache_entry){.group = name, .value = bytes_of(place, sizeof place)});
}

static void refresh_cache(const struct pass *pass)
{
    struct key_cache *cache = pass->cache;
    struct key_cache_entry mark, filed;
    const struct object *node, *pod;
    struct view_list list;

    if (!cache->is_built) {
        lookup_list_all(&list, pass->view, KIND_NODE);
        while ((node = view_list_next(&list)) != NULL) {
            file_node(pass, node);
        }
        lookup_list_all(&list, pass->view, KIND_POD);
        while ((pod = view_list_next(&list)) != NULL) {
            file_pod(pass, pod);
        }
        cache->is_built = true;
    }
    while (key_cache_next_group(cache, KEY_CACHE_MARKED, NULL, &mark)) {
        if (key_cache_find(cache, FILED, mark.group, &filed)) {
            set_entry(cache, mark.group, filed.value.base, false);
            key_cache_remove(cache, FILED, filed);
        }
        node = get_node(pass, mark.group);
        if (node != NULL) {
            file_node(pass, node);
        }
        refile_pods(pass, mark.group);
        key_cache_remove(cache, KEY_CACHE_MARKED, mark);
    }
}

/* Where too many wait, the youngest go on waiting. */
static void find_nodes(struct pass *pass)
{
    struct key_cache_entry entry;

    refresh_cache(pass);
    for (bool is_found = key_cache_next_group(pass->cache, WAITING, NULL, &entry);
         is_found && pass->count < WAITING_MAX;
         is_found = key_cache_next(pass->cache, WAITING, &entry)) {
        pass->waiting[pass->count++] = get_node(pass, entry.name);
    }
    for (bool is_found = key_cache_next_group(pass->cache, WIDE, NULL, &entry);
         is_found && pass->count > 0; is_found = key_cache_next(pass->cache, WIDE, &entry)) {
        uint64_t first, count = find_parts(pass, get_node(pass, entry.name), &first);

        memset(pass->is_taken + first, true, count);
    }
}

/* How many of the parts before `part` are not in TAKEN. */
static uint64_t count_free(const struct pass *pass, uint32_t part)
{
    uint8_t number[NUMBER_SIZE];

    bytes_put_key_u64(number, part);
    return part - key_cache_rank(pass->cache, TAKEN, bytes_of(number, sizeof number));
}

/* Return the first free part from `low` on, or `pass->parts`. */
static uint32_t find_free(const struct pass *pass, uint32_t low)
{
    while (low < pass->parts) {
        uint64_t before = count_free(pass, low);
        uint32_t high = pass->parts;

        while (low < high) {
            uint32_t middle = low + (high - low) / 2;

            if (count_free(pass, middle + 1) > before) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        if (low == pass->parts || !pass->is_taken[low]) {
            break;
        }
        while (low < pass->parts && pass->is_taken[low]) {
            low++;
        }
    }
    return low;
}

/* Return the next free part in the rotation, or `pass->parts` after a full turn. */
static uint32_t take_next(struct pass *pass)
{
    while (pass->passed < pass->parts) {
        uint32_t low = (pass->start + pass->passed) % pass->parts, part = find_free(pass, low);

        pass->passed += part - low;
        if (part < pass->parts && pass->passed < pass->parts) {
            pass->passed++;
            return part;
        }
    }
    return pass->parts;
}

/* Whether the part of an entry in HELD is taken by exactly `holds` such entries, and by no node. */
static bool is_only_held(const struct pass *pass, const struct key_cache_entry *held, int64_t holds)
{
    uint64_t part = bytes_get_key_u64(held->value.base);

    return part < pass->parts && !pass->is_taken[part] &&
           key_cache_counter(pass->cache, TAKEN, held->value) == holds;
}

/* A node that registers again gets the part that only its own pods use, so they keep running. */
static uint32_t choose_part(struct pass *pass, const struct object *node)
{
    struct key_cache_entry held;

    return key_cache_find(pass->cache, HELD, lookup_key(node).name, &held) &&
                   is_only_held(pass, &held, 1)
               ? (uint32_t)bytes_get_key_u64(held.value.base)
               : take_next(pass);
}

static enum err find_ipv6(const struct reactor_input *input, struct pass *pass)
{
    struct object_key key = object_key_of("networking.k8s.io", "servicecidrs", "", "kubernetes");
    const struct object *object;
    const struct doc *networks;
    struct doc doc;
    enum err err = lookup_object(input, &key, &doc, &object);

    networks = err == ERR_OK ? tree_at(&doc, "spec.cidrs") : NULL;
    for (uint32_t i = 0; i < tree_count(networks); i++) {
        struct ip_network network;
        pass->has_ipv6 =
            pass->has_ipv6 || (ip_network_read(doc_bytes(&networks->elements[i]), &network) &&
                                  network.base.size == IP_V6_SIZE);
    }
    return err;
}

static struct doc make_part(
    struct tree *tree, const struct ip_network *all, unsigned mask, uint32_t number)
{
    struct ip ip = all->base;
    char text[IP_TEXT_MAX];

    for (unsigned bit = mask; number != 0; number >>= 1) {
        bit--;
        ip.bytes[bit / 8] |= (uint8_t)((number & 1) << (7 - bit % 8));
    }
    ip_write(&ip, text);
    return tree_format(tree, "%s/%u", text, mask);
}

/* Name a part that becomes free with its pods, as the end of a message. Empty if there is none. */
static struct doc describe_hold(const struct pass *pass, struct tree *tree)
{
    struct key_cache_entry held;

    for (bool is_found = key_cache_next_group(pass->cache, HELD, NULL, &held); is_found;
         is_found = key_cache_next(pass->cache, HELD, &held)) {
        if (is_only_held(pass, &held, key_cache_counter(pass->cache, HELD_COUNT, held.value))) {
            struct doc range = make_part(tree, &pass->config.pods, pass->config.node_mask,
                (uint32_t)bytes_get_key_u64(held.value.base));

            return tree_format(tree,
                ": waiting for %.*s, in which pods of node %.*s still have addresses",
                TEXT_OF(doc_bytes(&range)), TEXT_OF(held.group));
        }
    }
    return doc_text("");
}

static enum err give(const struct reactor_input *input, const struct object *object,
    uint32_t network, const struct pass *pass, struct reaction *reaction)
{
    const struct schema_kind *kind = builtin_kind(KIND_NODE);
    struct doc node, networks = doc_array();
    struct doc *spec;
    struct tree tree;
    struct reactor_event event = {.schema = kind, .reason = "CIDRNotAvailable"};
    enum err err = object_doc_of(object, kind, 0, input->arena, &node);

    if (err != ERR_OK) {
        return err;
    }
    tree_init(&tree, input->arena);
    if (network == pass->parts) {
        struct doc hold = describe_hold(pass, &tree);

        TRY(tree.err);
        event.about = node;
        reaction_note(reaction, input->arena, &event, true, "Node %.*s status is now: %s%.*s",
            TEXT_OF(lookup_key(object).name), "CIDRNotAvailable", TEXT_OF(doc_bytes(&hold)));
        return ERR_OK;
    }
    spec = tree_object_in(&tree, &node, "spec");
    if (spec != NULL) {
        struct doc text = make_part(&tree, &pass->config.pods, pass->config.node_mask, network);
        tree_append(&tree, &networks, text);
        if (pass->has_ipv6) {
            tree_append(&tree, &networks,
                make_part(&tree, &pass->config.pods6, pass->config.node_mask6, network));
        }
        tree_set(&tree, spec, "podCIDR", text);
        tree_set(&tree, spec, "podCIDRs", networks);
    }
    return tree.err != ERR_OK ? tree.err : reaction_decide(reaction, DECISION_UPDATE, kind, node);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct pass *pass = arena_alloc(input->arena, sizeof *pass);
    struct bytes cursor;
    enum err err = ERR_OK;

    if (pass == NULL) {
        return ERR_NO_MEMORY;
    }
    memset(pass, 0, sizeof *pass);
    pass->config = view_config(input->view);
    if ((pass->config.disabled & CLUSTER_COMPONENT_NODE_IPAM) != 0) {
        return ERR_OK;
    }
    pass->parts = 1u << (pass->config.node_mask - pass->config.pods.bits);
    pass->view = input->view;
    pass->cache = key_cache_open(input);
    if (pass->cache == NULL) {
        return ERR_NO_MEMORY;
    }
    advance_cursor(pass->cache, input->measured);
    find_nodes(pass);
    if (pass->count > 0) {
        err = find_ipv6(input, pass);
    }
    if (pass->has_ipv6 && pass->parts >> (pass->config.node_mask6 - pass->config.pods6.bits) != 0) {
        pass->parts = 1u << (pass->config.node_mask6 - pass->config.pods6.bits);
    }
    cursor = get_cursor(pass->cache);
    if (cursor.size > 0) {
        pass->start = (uint32_t)(bytes_get_key_u64(cursor.base + NUMBER_SIZE) % pass->parts);
    }
    for (uint32_t i = 0; i < pass->count && err == ERR_OK; i++) {
        const struct object *node = pass->waiting[i];

        err = give(input, node, choose_part(pass, node), pass, out_reaction);
    }
    return key_cache_close(input, pass->cache, err);
}

const struct reactor node_network_reactor = {.name = "node-ipam-controller",
    .version = 5,
    .on_change = on_change,
    .measure = measure,
    .react = react,
    .forget = key_cache_forget};
