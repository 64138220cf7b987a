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

/* The provisioner of the StorageClass `local`: the nodes create the directories. */
#define VOLUME_CLAIM_LOCAL "reckon.dev/local"
#define VOLUME_CLAIM_SELECTED_NODE "volume.kubernetes.io/selected-node"

/* Why a pod is unschedulable, as in Kubernetes. Its condition has no other field for the cause. */
#define VOLUME_CLAIM_UNBOUND "pod has unbound immediate PersistentVolumeClaims"

enum volume_claim_phase {
    VOLUME_CLAIM_MISSING, /* The claim does not exist. */
    VOLUME_CLAIM_OPEN,    /* Not bound yet. */
    VOLUME_CLAIM_BOUND,   /* Bound to a volume. */
    VOLUME_CLAIM_LOST     /* Its volume is gone. */
};

struct volume_claim {
    struct bytes namespace, name;
    enum volume_claim_phase phase;
    struct doc doc;
    const struct doc *spec;
    struct bytes uid;
    struct bytes volume;         /* spec.volumeName. */
    struct bytes class;          /* The StorageClass name, or empty. */
    struct doc of_class;         /* The StorageClass, or null if it does not exist. */
    struct quantity size;        /* The requested storage. */
    struct label_selector asked; /* Selects volumes by label. */
    bool has_class;              /* It names a StorageClass, even if that is "". */
    bool is_late;                /* WaitForFirstConsumer: bound when its pod is scheduled. */
    bool is_going;               /* It is being deleted. */
};

/* A volume that matches a claim, with the nodes that can access it. */
struct volume_claim_offer {
    struct doc volume;
    struct bytes name;
    struct quantity size;
    struct node_match reach;
    bool is_meant; /* It is reserved for this claim. */
};

/* Which of the matching volumes a search returns. Zeroed: all of them. */
struct volume_claim_filter {
    const struct placement_node *node; /* Only those that this node can access. */
    bool is_meant;                     /* Only those that are reserved for the claim. */
};

/* Read the claim. ERR_NO_MEMORY, ERR_TOO_BIG, ERR_CORRUPT. */
MUST_USE enum err volume_claim_read(const struct view *view, struct bytes namespace,
    struct bytes name, struct arena *arena, struct volume_claim *out_claim);

/* Whether the claim's StorageClass uses the built-in local provisioner. */
bool volume_claim_is_local(const struct volume_claim *claim);

/* Return why the local provisioner cannot serve this claim, or NULL if it can. */
const char *volume_claim_refusal(const struct volume_claim *claim);

/* Whether the claim has the access mode ReadWriteOncePod. */
bool volume_claim_is_single_pod(const struct volume_claim *claim);

/* The PersistentVolume `name`; null if it does not exist. Errors as above. */
MUST_USE enum err volume_claim_volume(
    const struct view *view, struct bytes name, struct arena *arena, struct doc *out_volume);

/*
 * Why the unbound `volume` does not match the claim, such as "requested PV is too small"; NULL: it
 * matches.
 */
const char *volume_claim_mismatch(const struct volume_claim *claim, const struct doc *volume);

/* Whether `holder`, the claimRef of a volume, is this claim. */
bool volume_claim_matches_reference(const struct volume_claim *claim, const struct doc *holder);

/* Which nodes can access the volume. Errors as above; ERR_INVALID. */
MUST_USE enum err volume_claim_node_affinity(
    const struct doc *volume, struct arena *arena, struct node_match *out_reach);

/* The matching volumes: those reserved for the claim first, then the smallest. Errors as above. */
MUST_USE enum err volume_claim_offers(const struct view *view, const struct volume_claim *claim,
    struct volume_claim_filter filter, struct arena *arena, struct volume_claim_offer **out_offers,
    uint32_t *out_count);

/* Whether the claim's StorageClass provisions volumes for a node with these labels. */
bool volume_claim_allows(const struct volume_claim *claim, const struct doc *labels);

#endif
