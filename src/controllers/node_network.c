/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reactor that gives each node its part of the cluster's pod range. Where Services have
 * addresses of IPv6, the node also gets the part of the IPv6 range with the same number.
 *
 * All nodes that wait are served by one decision, in the order in which they came: so two leaders
 * who do not know of one another change the same nodes, and only one of them succeeds.
 */
#include "base/ip.h"
#include "base/text.h"
#include "controllers/cache/key_cache.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_config.h"

enum { WAITING_MAX = 256, PARTS_MAX = 1 << CLUSTER_CONFIG_NODE_BITS_MAX };

#define KEY "node networks"

/* The tables of the cache. Numbers are big-endian, so that they sort. */
enum table {
    FILED = 1, /* By node: the table and the group of its other entry. */
    WAITING,   /* By the revision of their creation: the nodes without a range. */
    TAKEN,     /* By part: how many nodes have it as their only one. */
    WIDE       /* By name: the nodes that have several parts. */
};

enum { NUMBER_SIZE = 8 };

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
};

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_CLUSTER_CONFIG) {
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

static void file_node(const struct pass *pass, const struct object *node)
{
    struct bytes name = lookup_key(node).name;
    uint8_t place[1 + NUMBER_SIZE];
    uint64_t first, count = find_parts(pass, node, &first);

    if (count > 0) {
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
    const struct object *node;
    struct view_list list;

    if (!cache->is_built) {
        lookup_list_all(&list, pass->view, KIND_NODE);
        while ((node = view_list_next(&list)) != NULL) {
            file_node(pass, node);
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
    if (network == pass->parts) {
        event.about = node;
        reaction_note(reaction, input->arena, &event, true, "Node %.*s status is now: %s",
            TEXT_OF(lookup_key(object).name), "CIDRNotAvailable");
        return ERR_OK;
    }
    tree_init(&tree, input->arena);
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
    uint32_t network = 0;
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
    find_nodes(pass);
    if (pass->count > 0) {
        err = find_ipv6(input, pass);
    }
    if (pass->has_ipv6 && pass->parts >> (pass->config.node_mask6 - pass->config.pods6.bits) != 0) {
        pass->parts = 1u << (pass->config.node_mask6 - pass->config.pods6.bits);
    }
    for (uint32_t i = 0; i < pass->count && err == ERR_OK; i++) {
        network = find_free(pass, network);
        err = give(input, pass->waiting[i], network, pass, out_reaction);
        network += network < pass->parts;
    }
    return key_cache_close(input, pass->cache, err);
}

const struct reactor node_network_reactor = {.name = "node-ipam-controller",
    .version = 3,
    .on_change = on_change,
    .react = react,
    .forget = key_cache_forget};
