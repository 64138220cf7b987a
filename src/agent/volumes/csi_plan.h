/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Collects the API objects that are needed to mount a CSI volume. They are fetched in this order:
 * the CSIDriver, the VolumeAttachment, Secrets, and service account tokens.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 */
#ifndef AGENT_VOLUMES_CSI_PLAN_H
#define AGENT_VOLUMES_CSI_PLAN_H

#include "agent/volumes/volumes.h"

enum csi_step {
    CSI_STEP_DRIVER,
    CSI_STEP_ATTACHMENT,
    CSI_STEP_STAGE_SECRET,
    CSI_STEP_PUBLISH_SECRET,
    CSI_STEP_EXPAND_SECRET,
    CSI_STEP_TOKEN,
    CSI_STEP_END /* Everything has been fetched. */
};

struct csi_plan {
    const struct doc *volume; /* The PersistentVolume; synthesized for an inline volume. */
    bool is_inline;           /* An ephemeral inline volume. */
    bool is_registered;       /* Set by the caller if the driver has registered. */
    enum csi_step step;       /* The next object to fetch. */
    uint32_t token;           /* Index into the driver's tokenRequests. */
    struct doc driver;        /* The CSIDriver; null: there is none. */
    struct doc attachment;    /* The attachment metadata, or null. */
    /* The decoded data of each Secret, or null. */
    struct doc stage_secrets, publish_secrets, expand_secrets;
    struct doc tokens; /* By audience. */
};

/* Start a plan for a PersistentVolume. Fails with ERR_NO_MEMORY. */
MUST_USE enum err csi_plan_make(
    const struct doc *volume, struct arena *arena, struct csi_plan **out_plan);

/* Start a plan for the pod's inline volume `name`, whose source is `csi`. */
MUST_USE enum err csi_plan_make_inline(const struct doc *pod, const char *name,
    const struct doc *csi, struct arena *arena, struct csi_plan **out_plan);

/* Describe the next object to fetch. Returns false if the plan is complete. */
bool csi_plan_ask(const struct csi_plan *plan, const struct doc *pod, struct arena *arena,
    struct volumes_ask *out_ask);

/* Pass the fetched object, which is not copied, or NULL if it does not exist. Fails with
 * ERR_INVALID for a missing or malformed Secret, ERR_UNSUPPORTED if the driver lacks the volume's
 * lifecycle mode, or ERR_NO_MEMORY. */
MUST_USE enum err csi_plan_take(
    struct csi_plan *plan, const struct doc *answer, struct arena *arena, struct error *error);

/* Build the volume context and secrets for NodePublishVolume, with the pod information and tokens
 * that the driver requests. Fails with ERR_NO_MEMORY or ERR_TOO_BIG. */
MUST_USE enum err csi_plan_finish(const struct csi_plan *plan, const struct doc *pod,
    struct arena *arena, struct doc *out_attributes, struct doc *out_secrets);

/* Whether the driver sets requiresRepublish. */
bool csi_plan_is_repeated(const struct csi_plan *plan);

/* Whether the claim waits for the node to expand its file system. */
bool csi_plan_is_growing(const struct doc *claim);

/* The merge patch for the claim's status after the expansion. */
struct doc csi_plan_grown(
    const struct csi_plan *plan, const struct doc *claim, struct arena *arena);

/* Whether the node must apply the pod's fsGroup, according to the driver's fsGroupPolicy. */
bool csi_plan_applies_fs_group(const struct csi_plan *plan);

#endif
