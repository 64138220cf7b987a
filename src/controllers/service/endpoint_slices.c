/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the EndpointSlices of a Service with a selector.
 *
 * An endpoint stays in its slice, so a change of one pod rewrites one slice. New endpoints go first
 * into slices that are being written anyway, then into the fullest slice with room for all of them,
 * then into new slices.
 */
#include "base/pack.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/arena_array.h"
#include "controllers/lookup.h"
#include "controllers/name_suffix.h"
#include "controllers/ownership.h"
#include "controllers/reaction.h"
#include "controllers/service/endpoint.h"
#include "controllers/service/slice_labels.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/places.h"
#include "state/object_doc.h"
#include "state/view_owner.h"

enum { SLICE_MAX = 100 }; /* Endpoints in one slice. */

static const char *const families[] = {"IPv4", "IPv6"};

/* An existing or planned EndpointSlice. */
struct slice {
    struct doc doc;       /* The existing object; null for a new slice. */
    struct doc endpoints; /* The endpoints to write. */
    uint32_t group;       /* The index of its port group; UINT32_MAX if none matches. */
    bool is_changed;
    bool is_gone; /* Its object was reused for a new slice. */
};

/* The slices of one IP family. */
struct slices {
    struct endpoint_set *set;
    struct reaction *reaction;
    int family;
    struct slice *items;
    uint32_t count, capacity;
    bool *is_placed;      /* Per endpoint of the set: whether a slice has it. */
    struct doc *docs;     /* Per endpoint of the set: its document in a slice. */
    bool is_shared;       /* The Service requests topology-aware routing. */
    struct bytes *shares; /* The result of endpoint_topology_assign(); may be NULL. */
    struct places names;
    struct name_suffix suffix;
};

/* -- Endpoints --------------------------------------------------------------------------------- */

static void add_zone(struct tree *tree, struct doc *hints, struct bytes zone)
{
    struct doc list = doc_array(), one = doc_object();

    if (zone.size > 0) {
        SET_FIELD(tree, &one, ForZone.name, doc_string(zone));
        tree_append(tree, &list, one);
        SET_FIELD(tree, hints, EndpointHints.forZones, list);
    }
}

/* Add zone and node hints, from topology-aware routing or from spec.trafficDistribution. */
static void add_hints(struct slices *slices, uint32_t at, struct doc *doc)
{
    const struct endpoint *endpoint = &slices->set->items[at];
    struct bytes distribution = GET_TEXT(&slices->set->service, Service.spec.trafficDistribution);
    bool is_near = text_is(distribution, "PreferSameNode");
    struct tree *tree = slices->set->tree;
    struct doc hints = doc_object(), list = doc_array(), other = doc_object();

    if (slices->is_shared) {
        add_zone(tree, &hints, slices->shares == NULL ? bytes_of(NULL, 0) : slices->shares[at]);
    } else if (distribution.size > 0 && endpoint->is_ready) {
        add_zone(tree, &hints, endpoint->zone);
    }
    if (!slices->is_shared && is_near && endpoint->is_ready && endpoint->pod.node.size > 0) {
        SET_FIELD(tree, &other, ForNode.name, doc_string(endpoint->pod.node));
        tree_append(tree, &list, other);
        SET_FIELD(tree, &hints, EndpointHints.forNodes, list);
    }
    if (hints.count > 0) {
        SET_FIELD(tree, doc, Endpoint.hints, hints);
    }
}

static struct doc make_endpoint(struct slices *slices, uint32_t at)
{
    const struct endpoint *endpoint = &slices->set->items[at];
    struct tree *tree = slices->set->tree;
    struct doc doc = doc_object(), addresses = doc_array(), conditions = doc_object();

    tree_append(tree, &addresses, doc_string(endpoint->pod.addresses[slices->family]));
    SET_FIELD(tree, &conditions, EndpointConditions.ready, doc_bool(endpoint->is_ready));
    SET_FIELD(tree, &conditions, EndpointConditions.serving, doc_bool(endpoint->pod.is_ready));
    SET_FIELD(
        tree, &conditions, EndpointConditions.terminating, doc_bool(endpoint->pod.is_terminating));
    SET_FIELD(tree, &doc, Endpoint.addresses, addresses);
    SET_FIELD(tree, &doc, Endpoint.conditions, conditions);
    if (endpoint_set_has_name(slices->set, endpoint)) {
        SET_FIELD(tree, &doc, Endpoint.hostname, doc_string(endpoint->pod.hostname));
    }
    SET_FIELD(tree, &doc, Endpoint.targetRef, endpoint_set_target(tree, endpoint));
    if (endpoint->pod.node.size > 0) {
        SET_FIELD(tree, &doc, Endpoint.nodeName, doc_string(endpoint->pod.node));
    }
    if (endpoint->zone.size > 0) {
        SET_FIELD(tree, &doc, Endpoint.zone, doc_string(endpoint->zone));
    }
    add_hints(slices, at, &doc);
    return doc;
}

/* -- Existing slices --------------------------------------------------------------------------- */

static struct slice *add_slice(struct slices *slices)
{
    struct slice *items = arena_array_reserve(
        slices->set->input->arena, slices->items, slices->count, &slices->capacity, sizeof *items);

    if (items == NULL) {
        return NULL;
    }
    slices->items = items;
    slices->items[slices->count] = (struct slice){.endpoints = doc_array(), .group = UINT32_MAX};
    return &slices->items[slices->count++];
}

static uint32_t group_of(const struct endpoint_set *set, const struct doc *ports)
{
    struct doc none = doc_array();

    for (uint32_t i = 0; i < set->groups_count; i++) {
        if (doc_is_equal(&set->groups[i], ports == NULL ? &none : ports)) {
            return i;
        }
    }
    return UINT32_MAX;
}

/* Keep and update the endpoints that still belong in the slice, and drop the others. */
static void keep_endpoints(struct slices *slices, struct slice *slice)
{
    FOR_EACH (one, GET_LIST(&slice->doc, EndpointSlice.endpoints)) {
        uint32_t at = places_first(&slices->names, GET_TEXT(one, Endpoint.targetRef.name));

        if (at == PLACES_NONE || slices->is_placed[at] ||
            slices->set->items[at].group != slice->group) {
            slice->is_changed = true;
            continue;
        }
        slices->is_placed[at] = true;
        slice->is_changed = slice->is_changed || !doc_is_equal(one, &slices->docs[at]);
        tree_append(slices->set->tree, &slice->endpoints, slices->docs[at]);
    }
}

/* Whether the slice's addressType is this IP family. The slice is not decoded. */
static bool has_family(const struct object *slice, int family)
{
    struct pack_reader reader;

    pack_reader_init(&reader, object_body(slice));
    return pack_enter(&reader, "addressType") &&
           text_is(pack_read_str(&reader, SIZE_MAX), families[family]);
}

static enum err read_slices(struct slices *slices)
{
    const struct endpoint_set *set = slices->set;
    const struct object *object;
    struct index_walk walk;

    view_find_dependents(&walk, set->input->view, set->object);
    while ((object = index_walk_next(&walk)) != NULL) {
        struct object_key key = lookup_key(object);
        struct slice *slice;
        struct doc doc;

        if (!text_is(key.resource, "endpointslices") || !has_family(object, slices->family)) {
            continue;
        }
        TRY(object_doc_of(object, builtin_kind(KIND_ENDPOINT_SLICE), 0, set->input->arena, &doc));
        if (!slice_labels_is_managed_by(&doc, SLICE_LABELS_CONTROLLER)) {
            continue;
        }
        slice = add_slice(slices);
        if (slice == NULL) {
            return ERR_NO_MEMORY;
        }
        slice->doc = doc;
        slice->group = group_of(set, GET(&doc, EndpointSlice.ports));
    }
    return ERR_OK;
}

/* -- New endpoints ----------------------------------------------------------------------------- */

static uint32_t next_missing(const struct slices *slices, uint32_t group, uint32_t from)
{
    while (from < slices->set->count &&
           (slices->is_placed[from] || slices->set->items[from].group != group ||
               slices->set->items[from].pod.addresses[slices->family].size == 0)) {
        from++;
    }
    return from;
}

static uint32_t count_missing(const struct slices *slices, uint32_t group)
{
    uint32_t count = 0;

    for (uint32_t at = next_missing(slices, group, 0); at < slices->set->count;
         at = next_missing(slices, group, at + 1)) {
        count++;
    }
    return count;
}

/* Add unassigned endpoints of its group to the slice until it is full. */
static void fill(struct slices *slices, struct slice *slice)
{
    uint32_t at = next_missing(slices, slice->group, 0);

    while (at < slices->set->count && slice->endpoints.count < SLICE_MAX &&
           slices->set->tree->err == ERR_OK) {
        slices->is_placed[at] = true;
        slice->is_changed = true;
        tree_append(slices->set->tree, &slice->endpoints, slices->docs[at]);
        at = next_missing(slices, slice->group, at + 1);
    }
}

/* Return the group's fullest slice with room for `needed` more endpoints, or NULL. */
static struct slice *find_room(struct slices *slices, uint32_t group, uint32_t needed)
{
    struct slice *best = NULL;

    for (uint32_t i = 0; i < slices->count; i++) {
        struct slice *slice = &slices->items[i];

        if (slice->group == group && slice->endpoints.count + needed <= SLICE_MAX &&
            (best == NULL || slice->endpoints.count > best->endpoints.count)) {
            best = slice;
        }
    }
    return best;
}

static enum err place_group(struct slices *slices, uint32_t group)
{
    uint32_t missing;

    for (uint32_t i = 0; i < slices->count; i++) {
        if (slices->items[i].group == group && slices->items[i].is_changed) {
            fill(slices, &slices->items[i]);
        }
    }
    while ((missing = count_missing(slices, group)) > 0 && slices->set->tree->err == ERR_OK) {
        struct slice *slice = missing < SLICE_MAX ? find_room(slices, group, missing) : NULL;

        slice = slice == NULL ? add_slice(slices) : slice;
        if (slice == NULL) {
            return ERR_NO_MEMORY;
        }
        slice->group = group;
        fill(slices, slice);
    }
    return slices->set->tree->err;
}

/* -- Decisions --------------------------------------------------------------------------------- */

/* Reuse emptied slices in place of creating new ones. */
static void reuse(struct slices *slices)
{
    uint32_t old = 0;

    for (uint32_t i = 0; i < slices->count; i++) {
        struct slice *slice = &slices->items[i];

        if (slice->doc.type != DOC_NULL || slice->is_gone) {
            continue;
        }
        while (old < slices->count && (slices->items[old].doc.type == DOC_NULL ||
                                          slices->items[old].endpoints.count > 0)) {
            old++;
        }
        if (old == slices->count) {
            return;
        }
        slice->doc = slices->items[old].doc;
        slices->items[old].doc = doc_null();
        slices->items[old].is_gone = true;
    }
}

/* Names are derived from the Service's UID, so if two leaders create the same slice, one fails. */
static struct bytes choose_name(struct slices *slices, struct bytes prefix)
{
    struct object_key key = {.group = bytes_of_string("discovery.k8s.io"),
        .resource = bytes_of_string("endpointslices"),
        .namespace = lookup_key(slices->set->object).namespace};

    do {
        key.name = name_suffix_next(&slices->suffix, prefix, slices->set->input->arena);
    } while (key.name.size > 0 && view_get(slices->set->input->view, &key) != NULL);
    return key.name;
}

static struct doc make_slice(
    struct slices *slices, const struct slice *slice, const struct doc *labels)
{
    struct endpoint_set *set = slices->set;
    struct tree *tree = set->tree;
    struct object_key key = lookup_key(set->object);
    struct doc doc = slice->doc.type == DOC_NULL ? doc_object() : tree_shallow(tree, &slice->doc);
    struct doc *metadata = tree_object_in(tree, &doc, "metadata");
    struct bytes prefix = text_format(set->input->arena, "%.*s-", TEXT_OF(key.name));

    if (metadata == NULL) {
        return doc;
    }
    *metadata = tree_shallow(tree, metadata);
    if (slice->doc.type == DOC_NULL) {
        SET_FIELD(tree, metadata, ObjectMeta.name, doc_string(choose_name(slices, prefix)));
        SET_FIELD(tree, metadata, ObjectMeta.generateName, doc_string(prefix));
        SET_FIELD(tree, metadata, ObjectMeta.namespace, doc_string(key.namespace));
        SET_FIELD(tree, &doc, EndpointSlice.addressType, doc_text(families[slices->family]));
        ownership_add_controller(tree, &doc, builtin_kind(KIND_SERVICE), &set->service);
        metadata = tree_member(&doc, "metadata");
    }
    SET_FIELD(tree, metadata, ObjectMeta.labels, *labels);
    SET_FIELD(tree, &doc, EndpointSlice.endpoints, slice->endpoints);
    SET_FIELD(tree, &doc, EndpointSlice.ports,
        slice->group < set->groups_count ? set->groups[slice->group] : doc_array());
    if (!doc_is_equal(&doc, &slice->doc)) {
        endpoint_set_stamp(set, &doc);
    }
    return doc;
}

/* Whether the slice is known to be up to date, without building and comparing it. */
static bool is_up_to_date(
    const struct slices *slices, const struct slice *slice, const struct doc *labels)
{
    const struct doc *given = GET(&slice->doc, EndpointSlice.metadata.labels);

    return slice->doc.type != DOC_NULL && !slice->is_changed && slice->endpoints.count > 0 &&
           slice->group < slices->set->groups_count && given != NULL && doc_is_equal(given, labels);
}

static enum err decide(struct slices *slices)
{
    const struct schema_kind *kind = builtin_kind(KIND_ENDPOINT_SLICE);
    struct endpoint_set *set = slices->set;
    struct doc labels = slice_labels_make(set->tree, &set->service, SLICE_LABELS_CONTROLLER);
    uint32_t kept = 0;

    for (uint32_t i = 0; i < slices->count; i++) {
        kept += slices->items[i].endpoints.count > 0;
    }
    for (uint32_t i = 0;
         i < slices->count && slices->reaction->decisions_count < REACTOR_DECISIONS_MAX - 1; i++) {
        struct slice *slice = &slices->items[i];
        bool is_empty = slice->endpoints.count == 0;

        if (slice->is_gone || is_up_to_date(slices, slice, &labels)) {
            continue;
        }
        /* Keep one empty slice if there is no other, to show that the Service was processed. */
        if (is_empty && kept > 0) {
            TRY(reaction_decide(slices->reaction, DECISION_DELETE, kind, slice->doc));
            continue;
        }
        kept += is_empty;
        TRY(reaction_decide(slices->reaction,
            slice->doc.type == DOC_NULL ? DECISION_CREATE : DECISION_UPDATE, kind,
            make_slice(slices, slice, &labels)));
    }
    return set->tree->err;
}

static enum err decide_family(struct endpoint_set *set, struct reaction *reaction, int family)
{
    struct arena *arena = set->input->arena;
    struct slices slices = {.set = set,
        .reaction = reaction,
        .family = family,
        .is_placed = arena_alloc_array(arena, (size_t)set->count + 1, sizeof(bool)),
        .docs = arena_alloc_array(arena, (size_t)set->count + 1, sizeof(struct doc)),
        .names = places_make(set->tree, set->count)};
    uint64_t seed;

    if (slices.is_placed == NULL || slices.docs == NULL) {
        return ERR_NO_MEMORY;
    }
    slices.is_shared = endpoint_topology_is_enabled(set->object);
    if (slices.is_shared) {
        TRY(endpoint_topology_assign(set, family, &slices.shares));
    }
    memcpy(&seed, object_uid(set->object), sizeof seed);
    name_suffix_init(&slices.suffix, seed + (uint64_t)family);
    for (uint32_t i = 0; i < set->count; i++) {
        slices.is_placed[i] = false;
        slices.docs[i] = make_endpoint(&slices, i);
        if (set->items[i].pod.addresses[family].size > 0) {
            places_add(&slices.names, set->items[i].pod.key.name, i);
        }
    }
    TRY(read_slices(&slices));
    for (uint32_t i = 0; i < slices.count; i++) {
        keep_endpoints(&slices, &slices.items[i]);
    }
    for (uint32_t i = 0; i < set->groups_count; i++) {
        TRY(place_group(&slices, i));
    }
    if (slices.count == 0 && add_slice(&slices) == NULL) {
        return ERR_NO_MEMORY;
    }
    reuse(&slices);
    return decide(&slices);
}

/* Delete the slices of a family that the Service does not have. */
static enum err delete_family(struct endpoint_set *set, struct reaction *reaction, int family)
{
    struct slices slices = {.set = set, .family = family};

    TRY(read_slices(&slices));
    for (uint32_t i = 0; i < slices.count && reaction->decisions_count < REACTOR_DECISIONS_MAX - 1;
         i++) {
        TRY(reaction_decide(
            reaction, DECISION_DELETE, builtin_kind(KIND_ENDPOINT_SLICE), slices.items[i].doc));
    }
    return ERR_OK;
}

enum err endpoint_slices_decide(struct endpoint_set *set, struct reaction *reaction)
{
    const struct doc *given = GET(&set->service, Service.spec.ipFamilies);

    for (int family = 0; family < 2; family++) {
        struct doc name = doc_text(families[family]);

        if (given == NULL ? family == 0 : tree_has(given, &name)) {
            TRY(decide_family(set, reaction, family));
        } else {
            TRY(delete_family(set, reaction, family));
        }
    }
    return ERR_OK;
}
