/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reactors at work on paper: the real state and crew, a log that is a queue, a clock that stands
 * still until it is moved.
 *
 * Commands take effect in the order in which they were proposed, one paper_cluster_step() each, so
 * that a test may look, act or fail between any two.
 *
 * Owner    the test: init/deinit; a failure in here fails the running test.
 */
#ifndef SUPPORT_PAPER_CLUSTER_H
#define SUPPORT_PAPER_CLUSTER_H

#include "controllers/crew.h"
#include "state/state.h"
#include "support/dice.h"

#define PAPER_CLUSTER_START_MS 1800000000000 /* 2027-01-15T08:00:00Z */

struct paper_cluster_flight {
    struct crew_proposal *proposal;
    const struct reactor *reactor;
    uint8_t *body; /* Operations without the salt. */
    size_t size;
    bool has_origin;
};

struct paper_cluster {
    struct state *state;
    struct crew *crew;
    struct dice dice;
    uint64_t now_ms;
    uint64_t index;  /* Of the last entry. */
    uint64_t due_ms; /* When the crew wants a turn. */
    struct paper_cluster_flight flights[CREW_FLYING_MAX];
    uint32_t flights_count;
    uint64_t conflicts; /* Commands whose expectations failed. */
    uint64_t failures;  /* What reactors and commands failed with otherwise. */
    /* Called, where it is set, with every change once it is in the state. */
    void (*on_changed)(void *data, const struct change *change);
    void *data;
};

/* With the namespace "default". The crew leads. */
void paper_cluster_init(struct paper_cluster *rig, const struct reactor *const *reactors,
    uint32_t count, uint64_t seed);
void paper_cluster_deinit(struct paper_cluster *rig);

/* Give the cluster the newest level, which commands with guards need. */
void paper_cluster_raise_level(struct paper_cluster *rig);

/* What a client does, at once; ERR_EXISTS, ERR_CONFLICT, ERR_NOT_FOUND and the like. Objects are
 * typed; created ones get their defaults. */
enum err paper_cluster_create(struct paper_cluster *rig, const char *json);
enum err paper_cluster_create_doc(struct paper_cluster *rig, const struct doc *doc);
enum err paper_cluster_update(struct paper_cluster *rig, const struct doc *doc);
enum err paper_cluster_delete(struct paper_cluster *rig, const struct doc *doc);

/* The object; false where there is none. In the namespace "default" where its kind has any. */
bool paper_cluster_get(struct paper_cluster *rig, const char *group, const char *resource,
    const char *name, struct arena *arena, struct doc *out_doc);

/* All objects of a resource in all namespaces, as an array. */
struct doc paper_cluster_list(
    struct paper_cluster *rig, const char *group, const char *resource, struct arena *arena);

/* Let the first command that is under way take effect; without any, let the crew have a turn. False
 * where neither brought anything. */
bool paper_cluster_step(struct paper_cluster *rig);

/* Step until all is still. Fails the test where that takes too long. */
void paper_cluster_settle(struct paper_cluster *rig);

/* Move the clock; the crew may be due then. */
void paper_cluster_advance(struct paper_cluster *rig, uint64_t ms);

/* The leader is lost: of the commands under way the first `kept` stand in the log, the others are
 * lost; then the next one leads. */
void paper_cluster_change_leader(struct paper_cluster *rig, uint32_t kept);

#endif
