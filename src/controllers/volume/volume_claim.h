/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fields of a PersistentVolumeClaim that binding needs, and the search for matching
 * PersistentVolumes.
 *
 * Owner    documents belong to the arena; objects to the view.
 * Thread   any: pure functions of the view.
 * Limit    a search reads all unbound volumes.
 */
#ifndef CONTROLLERS_VOLUME_VOLUME_CLAIM_H
#define CONTROLLERS_VOLUME_VOLUME_CLAIM_H

#include "controllers/scheduler/node_match.h"
#include "schema/quantity.h"
#include "state/view.h"

/* Who makes the folders of the class `local`: the nodes. */
#define VOLUME_CLAIM_LOCAL "reckon.dev/local"
#define VOLUME_CLAIM_NODE_NOTE "volume.kubernetes.io/selected-node"

enum volume_claim_phase {
    VOLUME_CLAIM_MISSING, /* There is none. */
    VOLUME_CLAIM_OPEN,    /* It has no volume yet. */
    VOLUME_CLAIM_BOUND,   /* It has one. */
    VOLUME_CLAIM_LOST     /* The one it had is gone. */
};

struct volume_claim {
    struct bytes namespace, name;
    enum volume_claim_phase phase;
    struct doc doc;
    const struct doc *spec;
    struct bytes uid;
    struct bytes volume;         /* spec.volumeName. */
    struct bytes class;          /* Its name; empty: none. */
    struct doc of_class;         /* The StorageClass; null where there is none. */
    struct quantity size;        /* That it asks for. */
    struct label_selector asked; /* Labels of volumes. */
    bool has_class;              /* It says which class, be it "". */
    bool is_late;                /* It gets its volume when a pod that uses it gets a node. */
    bool is_going;               /* It is being deleted. */
};

/* A volume that would do for a claim, on nodes that can reach it. */
struct volume_claim_offer {
    struct doc volume;
    struct quantity size;
    struct node_match reach;
    bool is_meant; /* It is kept for this claim. */
};

/* Read the claim. ERR_NO_MEMORY, ERR_TOO_BIG, ERR_CORRUPT. */
MUST_USE enum err volume_claim_read(const struct view *view, struct bytes namespace,
    struct bytes name, struct arena *arena, struct volume_claim *out_claim);

/* Whether nodes make its volumes. */
bool volume_claim_is_local(const struct volume_claim *claim);

/* Why nodes make no folder for the claim, which is of their class; NULL: they do. */
const char *volume_claim_refusal(const struct volume_claim *claim);

/* Whether only one pod at a time may use it. */
bool volume_claim_is_of_one_pod(const struct volume_claim *claim);

/* The volume `name`; null where there is none. Errors as above. */
MUST_USE enum err volume_claim_volume(
    const struct view *view, struct bytes name, struct arena *arena, struct doc *out_volume);

/* Why `volume`, which nobody else has, does not do for the claim: "requested PV is too small";
 * NULL: it does. */
const char *volume_claim_mismatch(const struct volume_claim *claim, const struct doc *volume);

/* Whether `holder`, the claimRef of a volume, is this claim. */
bool volume_claim_is_meant(const struct volume_claim *claim, const struct doc *holder);

/* Which nodes can reach the volume. Errors as above; ERR_INVALID. */
MUST_USE enum err volume_claim_reach(
    const struct doc *volume, struct arena *arena, struct node_match *out_reach);

/* The volumes that would do: those kept for the claim first, then the smallest. Errors as above. */
MUST_USE enum err volume_claim_offers(const struct view *view, const struct volume_claim *claim,
    struct arena *arena, struct volume_claim_offer **out_offers, uint32_t *out_count);

/* Whether the labels of a node are those where the claim's class makes volumes. */
bool volume_claim_allows(const struct volume_claim *claim, const struct doc *labels);

#endif
