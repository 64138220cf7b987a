/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Puts a simulated cluster under the parts of tests/profile/production.yaml that its seed selects.
 * The profile is generous, so the simulation's checks hold with any selection.
 *
 * Owner    kube_sim embeds the selection.
 * Thread   one.
 */
#ifndef SIM_CLUSTER_PROFILE_PRODUCTION_PROFILE_H
#define SIM_CLUSTER_PROFILE_PRODUCTION_PROFILE_H

#include <stdbool.h>
#include <stdint.h>

#define PROFILE_PART_LABEL "profile.reckon.test/part"
#define PROFILE_TEXT_SIZE 160

struct kube_sim;

enum profile_part {
    PROFILE_QUOTA,
    PROFILE_LIMITS,
    PROFILE_POD_SECURITY,
    PROFILE_NETWORK_POLICIES,
    PROFILE_BUDGETS,
    PROFILE_ADMISSION_POLICY,
    PROFILE_WEBHOOK,
    PROFILE_PARTS
};

/* Each scope includes those before it. */
enum profile_scope {
    PROFILE_SCOPE_NONE,
    PROFILE_SCOPE_SETTINGS, /* The parts, and the cluster level. */
    PROFILE_SCOPE_BURSTS,
    PROFILE_SCOPE_ALL /* What needs the random users: early bursts and tight quotas. */
};

/* A zeroed struct is a bare cluster at the newest level. */
struct production_profile {
    bool has[PROFILE_PARTS];
    bool has_tight_quota;    /* A further quota, which refuses pods until the cluster is calm. */
    bool has_burst;          /* See workload_burst.h. */
    bool has_early_burst;    /* The burst also happens while faults are injected. */
    bool has_previous_level; /* The cluster starts at the level before the newest. */
    uint64_t upgrade_ms;     /* When that level is raised; 0: never. */
};

/* Selects with its own generator, so a seed keeps its selection when the servers' code changes. */
struct production_profile production_profile_draw(uint64_t seed, enum profile_scope scope);

/* Create the cluster-wide objects, and those of the namespace "default". Time passes. */
void production_profile_install(struct kube_sim *kube);

/* Create the objects of a new namespace. Time passes. */
void production_profile_apply(struct kube_sim *kube, const char *namespace);

/* The selection as words, for the result line of a seed. Returns `out_text`. */
const char *production_profile_describe(
    const struct production_profile *profile, char out_text[PROFILE_TEXT_SIZE]);

#endif
