/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/scheduler/rule.h"

#include "base/try.h"
#include "controllers/scheduler/node_cache.h"
#include "schema/tree.h"

#define REQUIRED_APART "podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution"

/* Terms of the pod, and how many pods they speak of at each value of their label. */
struct counted {
    struct placement_terms terms;
    const struct placement_topology **topologies; /* Of each term. */
    uint32_t **counts;                            /* Of each term, by the place of the value. */
};

struct affinity {
    struct counted attracted, repelled;
    int64_t *preferences;     /* Of each node; NULL: none. */
    int64_t *refused;         /* Each node: by how many pods that are there; NULL: none is. */
    struct counted unchecked; /* The terms of `repelled`, for pods that are cut; or no terms. */
    uint32_t companions;      /* Pods anywhere that it wants to be with. */
    bool is_own; /* It wants to be with pods like itself: the first one goes anywhere. */
};

static const struct doc *terms_at(const struct rule_search *search, const char *which)
{
    return tree_at(tree_at(search->pod->spec, "affinity"), which);
}

static enum err read_counted(
    struct rule_search *search, const struct doc *list, struct counted *counted)
{
    enum err err = placement_terms_read(
        list, false, 0, search->pod->kin.namespace, search->arena, &counted->terms);
    uint32_t count = counted->terms.count;

    if (err != ERR_OK || count == 0) {
        return err;
    }
    counted->topologies = arena_alloc_array(search->arena, count, sizeof *counted->topologies);
    counted->counts = arena_alloc_array(search->arena, count, sizeof *counted->counts);
    if (counted->topologies == NULL || counted->counts == NULL) {
        return arena_refusal(search->arena, count * sizeof *counted->counts);
    }
    for (uint32_t i = 0; i < count && err == ERR_OK; i++) {
        err = node_cache_topology(
            search->placement->cache, counted->terms.items[i].key, &counted->topologies[i]);
        if (err == ERR_OK) {
            size_t size = counted->topologies[i]->count * sizeof **counted->counts;

            counted->counts[i] = arena_alloc(search->arena, size);
            if (counted->counts[i] == NULL) {
                return arena_refusal(search->arena, size);
            }
            memset(counted->counts[i], 0, size);
        }
    }
    return err;
}

/* Count the pods of a kin for the term, or (`change` is -1) no longer. */
static void count_kin(
    struct counted *counted, uint32_t term, const struct placement_kin *kin, int change)
{
    for (uint32_t i = 0; i < kin->places_count; i++) {
        uint32_t place = counted->topologies[term]->places[kin->places[i].node];

        if (place != PLACEMENT_NOWHERE) {
            counted->counts[term][place] += (uint32_t)change * kin->places[i].count;
        }
    }
}

static bool matches_all(const struct rule_search *search, const struct placement_terms *terms,
    const struct placement_kin *kin)
{
    for (uint32_t i = 0; i < terms->count; i++) {
        if (!placement_term_matches(search->placement, &terms->items[i], kin)) {
            return false;
        }
    }
    return terms->count > 0;
}

static bool is_any_wide(const struct placement_terms *terms)
{
    for (uint32_t i = 0; i < terms->count; i++) {
        if (placement_term_is_wide(&terms->items[i])) {
            return true;
        }
    }
    return false;
}

/* Walk the kins that a term may match, in the pod's namespace or in all. */
static enum err walk_kins(struct rule_search *search, const struct placement_term *term,
    bool is_wide, struct placement_walk *out_walk)
{
    return placement_walk_kins(search->placement,
        is_wide ? bytes_of(NULL, 0) : search->pod->kin.namespace, &term->selector, out_walk);
}

/* The pod wants to be with those of the kin. */
static void count_companions(struct affinity *affinity, const struct placement_kin *kin, int change)
{
    for (uint32_t i = 0; i < kin->places_count; i++) {
        affinity->companions += (uint32_t)change * kin->places[i].count;
    }
    for (uint32_t i = 0; i < affinity->attracted.terms.count; i++) {
        count_kin(&affinity->attracted, i, kin, change);
    }
}

/* The pod keeps away from those whose labels are beyond the limits. */
static enum err count_unchecked(
    struct rule_search *search, struct counted *unchecked, uint32_t term, struct placement_kin *kin)
{
    if (unchecked->terms.count == 0) {
        TRY(read_counted(search, terms_at(search, REQUIRED_APART), unchecked));
    }
    TRY(placement_find_places(search->placement, kin));
    count_kin(unchecked, term, kin, 1);
    return ERR_OK;
}

static enum err count_repelled(
    struct rule_search *search, struct affinity *affinity, uint32_t term, bool is_wide)
{
    struct counted *repelled = &affinity->repelled;
    struct placement_walk walk;
    struct placement_kin *kin;
    enum err err = walk_kins(search, &repelled->terms.items[term], is_wide, &walk);

    while (err == ERR_OK && (kin = placement_next_kin(&walk)) != NULL) {
        if (placement_term_is_unchecked(search->placement, &repelled->terms.items[term], kin)) {
            err = count_unchecked(search, &affinity->unchecked, term, kin);
        } else if (placement_term_matches(search->placement, &repelled->terms.items[term], kin)) {
            err = placement_find_places(search->placement, kin);
            count_kin(repelled, term, kin, 1);
        }
    }
    return err;
}

static enum err count_pods(struct rule_search *search, struct affinity *affinity)
{
    struct counted *attracted = &affinity->attracted, *repelled = &affinity->repelled;
    const bool is_wide = is_any_wide(&attracted->terms) || is_any_wide(&repelled->terms);
    struct placement_walk walk;
    struct placement_kin *kin;
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < repelled->terms.count && err == ERR_OK; i++) {
        err = count_repelled(search, affinity, i, is_wide);
    }
    if (err != ERR_OK || attracted->terms.count == 0) {
        return err;
    }
    err = walk_kins(search, &attracted->terms.items[0], is_wide, &walk);
    while (err == ERR_OK && (kin = placement_next_kin(&walk)) != NULL) {
        if (!kin->is_expected && !kin->is_cut && matches_all(search, &attracted->terms, kin)) {
            err = placement_find_places(search->placement, kin);
            count_companions(affinity, kin, 1);
        }
    }
    affinity->is_own = matches_all(search, &attracted->terms, &search->pod->kin);
    return err;
}

/* Sums of nodes that are the same for all with the same value of a label. */
struct near {
    const struct placement_topology *topology;
    int64_t *at_home;       /* By the place of the value. */
    struct arena_mark mark; /* Of the search's arena, before it. */
};

/* Begin with zeros, also where `sums` of nodes are none yet. */
static enum err near_begin(
    const struct rule_search *search, struct bytes key, int64_t **sums, struct near *out_near)
{
    size_t size = search->placement->nodes_count * sizeof **sums;
    enum err err = node_cache_topology(search->placement->cache, key, &out_near->topology);

    if (err == ERR_OK && *sums == NULL) {
        *sums = arena_alloc(search->arena, size);
        if (*sums == NULL) {
            return arena_refusal(search->arena, size);
        }
        memset(*sums, 0, size);
    }
    if (err != ERR_OK) {
        return err;
    }
    out_near->mark = arena_mark(search->arena);
    size = out_near->topology->count * sizeof *out_near->at_home;
    out_near->at_home = arena_alloc(search->arena, size);
    if (out_near->at_home == NULL) {
        return arena_refusal(search->arena, size);
    }
    memset(out_near->at_home, 0, size);
    return ERR_OK;
}

/* Add `factor` for each pod of the kin. */
static void near_add(struct near *near, const struct placement_kin *kin, int64_t factor)
{
    for (uint32_t i = 0; i < kin->places_count; i++) {
        uint32_t place = near->topology->places[kin->places[i].node];

        if (place != PLACEMENT_NOWHERE) {
            near->at_home[place] += factor * kin->places[i].count;
        }
    }
}

static void near_end(const struct rule_search *search, const struct near *near, int64_t *sums)
{
    for (uint32_t i = 0; i < search->placement->nodes_count; i++) {
        uint32_t place = near->topology->places[i];

        sums[i] += place == PLACEMENT_NOWHERE ? 0 : near->at_home[place];
    }
    arena_release(search->arena, near->mark);
}

/* Add for each term of the kin that speaks of the pod. */
static enum err hear_terms(const struct rule_search *search, int64_t **sums,
    const struct placement_terms *terms, struct placement_kin *kin, int64_t factor)
{
    struct near near;
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < terms->count && err == ERR_OK; i++) {
        const struct placement_term *term = &terms->items[i];

        if (placement_term_matches(search->placement, term, &search->pod->kin)) {
            err = placement_find_places(search->placement, kin);
            if (err == ERR_OK) {
                err = near_begin(search, term->key, sums, &near);
            }
            if (err == ERR_OK) {
                near_add(&near, kin, factor * term->weight);
                near_end(search, &near, *sums);
            }
        }
    }
    return err;
}

static enum err hear_others(struct rule_search *search, struct affinity *affinity)
{
    struct placement_walk walk;
    struct placement_kin *other;
    enum err err = placement_walk_picky(search->placement, &search->pod->kin, &walk);

    while (err == ERR_OK && (other = placement_next_kin(&walk)) != NULL) {
        err = hear_terms(search, &affinity->refused, &other->repelled, other, 1);
        for (int i = 0; i < PLACEMENT_WISHES && err == ERR_OK && !other->is_expected; i++) {
            err = hear_terms(search, &affinity->preferences, &other->wishes[i], other, 1);
        }
    }
    return err;
}

/* Add the weight of one of the pod's own preferences. */
static enum err prefer(
    struct rule_search *search, struct affinity *affinity, const struct placement_term *term)
{
    struct placement *placement = search->placement;
    struct placement_walk walk;
    struct placement_kin *kin;
    struct near near;
    enum err err = near_begin(search, term->key, &affinity->preferences, &near);

    if (err == ERR_OK) {
        err = walk_kins(search, term, placement_term_is_wide(term), &walk);
    }
    while (err == ERR_OK && (kin = placement_next_kin(&walk)) != NULL) {
        if (!kin->is_expected && placement_term_matches(placement, term, kin)) {
            err = placement_find_places(placement, kin);
            near_add(&near, kin, term->weight);
        }
    }
    if (err == ERR_OK) {
        near_end(search, &near, affinity->preferences);
    }
    return err;
}

/* What the pod must have is no preference of its own, but one of those that are there. */
static enum err prefer_all(struct rule_search *search, struct affinity *affinity)
{
    const struct placement_terms *wishes = search->pod->kin.wishes;
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < wishes[PLACEMENT_NEAR].count && err == ERR_OK; i++) {
        err = prefer(search, affinity, &wishes[PLACEMENT_NEAR].items[i]);
    }
    for (uint32_t i = 0; i < wishes[PLACEMENT_FAR].count && err == ERR_OK; i++) {
        err = prefer(search, affinity, &wishes[PLACEMENT_FAR].items[i]);
    }
    return err;
}

static enum err prepare(struct rule_search *search, void **out_state)
{
    struct affinity *affinity;
    enum err err;

    if (search->pod->kin.repelled.count == 0 && terms_at(search, "podAffinity") == NULL &&
        terms_at(search, "podAntiAffinity") == NULL && search->placement->caring_count == 0 &&
        search->placement->cache->constrained_kins.count == 0) {
        return ERR_OK;
    }
    affinity = arena_alloc(search->arena, sizeof *affinity);
    if (affinity == NULL) {
        return arena_refusal(search->arena, sizeof *affinity);
    }
    *affinity = (struct affinity){0};
    err = read_counted(search,
        terms_at(search, "podAffinity.requiredDuringSchedulingIgnoredDuringExecution"),
        &affinity->attracted);
    if (err == ERR_OK) {
        err = read_counted(search, terms_at(search, REQUIRED_APART), &affinity->repelled);
    }
    if (err == ERR_OK) {
        err = count_pods(search, affinity);
    }
    if (err == ERR_OK) {
        err = hear_others(search, affinity);
    }
    if (err == ERR_OK) {
        err = prefer_all(search, affinity);
    }
    /* Where nothing speaks for or against a node the rule is not asked. */
    if (affinity->attracted.terms.count > 0 || affinity->repelled.terms.count > 0 ||
        affinity->refused != NULL || affinity->preferences != NULL) {
        *out_state = affinity;
    }
    return err;
}

/* A pod just like this one refuses no node that the pod's own terms do not refuse. */
static bool follow(
    const struct rule_search *search, void *state, const struct placement_kin *kin, int change)
{
    struct affinity *affinity = state;
    struct placement_kin there = *kin;
    bool is_alike = kin->repelled.items == search->pod->kin.repelled.items;
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < affinity->repelled.terms.count; i++) {
        if (placement_term_matches(search->placement, &affinity->repelled.terms.items[i], kin)) {
            count_kin(&affinity->repelled, i, kin, change);
        }
    }
    if (matches_all(search, &affinity->attracted.terms, kin)) {
        count_companions(affinity, kin, change);
    }
    if (!is_alike) {
        err = hear_terms(search, &affinity->refused, &there.repelled, &there, change);
    }
    return err == ERR_OK && affinity->preferences == NULL;
}

/* Whether all of the terms find somebody at the node; a node without the label never does. */
static bool is_attracted(const struct affinity *affinity, uint32_t node)
{
    const struct counted *counted = &affinity->attracted;
    bool is_met = true;

    for (uint32_t i = 0; i < counted->terms.count; i++) {
        uint32_t place = counted->topologies[i]->places[node];

        if (place == PLACEMENT_NOWHERE) {
            return false;
        }
        is_met = is_met && counted->counts[i][place] > 0;
    }
    return is_met || (affinity->is_own && affinity->companions == 0);
}

static bool is_repelled(const struct counted *counted, uint32_t node)
{
    for (uint32_t i = 0; i < counted->terms.count; i++) {
        uint32_t place = counted->topologies[i]->places[node];

        if (place != PLACEMENT_NOWHERE && counted->counts[i][place] > 0) {
            return true;
        }
    }
    return false;
}

static void judge(const struct rule_search *search, const void *state, uint32_t node,
    struct rule_reasons *reasons)
{
    const struct affinity *affinity = state;

    (void)search;
    if (!is_attracted(affinity, node)) {
        rule_refuse_finally(reasons, "node(s) didn't match pod affinity rules");
    } else if (is_repelled(&affinity->unchecked, node)) {
        rule_refuse_finally(
            reasons, "node(s) were near pods with too many labels to check anti-affinity");
    } else if (is_repelled(&affinity->repelled, node)) {
        rule_refuse(reasons, "node(s) didn't match pod anti-affinity rules");
    } else if (affinity->refused != NULL && affinity->refused[node] > 0) {
        rule_refuse(reasons, "node(s) didn't satisfy existing pods anti-affinity rules");
    }
}

static int64_t score(const struct rule_search *search, const void *state, uint32_t node)
{
    const struct affinity *affinity = state;

    (void)search;
    return affinity->preferences == NULL ? 0 : affinity->preferences[node];
}

static void add_selected(const struct placement_terms *terms, struct retry_events *events)
{
    for (uint32_t i = 0; i < terms->count; i++) {
        const struct placement_term *term = &terms->items[i];

        retry_events_add_selected(events,
            placement_term_is_wide(term) ? bytes_of(NULL, 0) : term->own_namespace,
            &term->selector);
    }
}

static void add_events(
    const struct rule_search *search, const void *state, struct retry_events *events)
{
    const struct affinity *affinity = state;
    const struct placement_kin *other;
    struct placement_walk walk;

    retry_events_add(events, RETRY_EVENT_NODE);
    retry_events_add(events, RETRY_EVENT_NAMESPACE);
    add_selected(&affinity->attracted.terms, events);
    add_selected(&affinity->repelled.terms, events);
    if (affinity->unchecked.terms.count > 0) {
        retry_events_add(events, RETRY_EVENT_POD);
    }
    if (placement_walk_picky(search->placement, &search->pod->kin, &walk) != ERR_OK) {
        events->is_any = true;
        return;
    }
    while (!events->is_any && (other = placement_next_kin(&walk)) != NULL) {
        for (uint32_t i = 0; i < other->repelled.count; i++) {
            if (placement_term_matches(
                    search->placement, &other->repelled.items[i], &search->pod->kin)) {
                retry_events_add_labelled(events, other->namespace, other->labels);
            }
        }
    }
}

const struct rule rule_pod_affinity = {
    .name = "InterPodAffinity",
    .prepare = prepare,
    .judge = judge,
    .score = score,
    .follow = follow,
    .add_events = add_events,
    .scale = RULE_SCALE_SPAN,
    .is_wide = true,
};
