/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Collects the API objects that are needed to mount a CSI volume. They are fetched in this order:
 * the CSIDriver, Secrets, and service account tokens.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 */
#ifndef AGENT_VOLUMES_CSI_PLAN_H
#define AGENT_VOLUMES_CSI_PLAN_H

#include "agent/volumes/volumes.h"

enum csi_step {
    CSI_STEP_DRIVER,
    CSI_STEP_STAGE_SECRET,
    CSI_STEP_PUBLISH_SECRET,
    CSI_STEP_EXPAND_SECRET,
    CSI_STEP_TOKEN,
    CSI_STEP_END /* Everything has been fetched. */
};

struct csi_plan {
    const struct doc *volume; /* The PersistentVolume; synthesized for an inline volume. */
    bool is_inline;           /* An ephemeral inline volume. */
    bool is_mounted;          /* Set by the caller to skip what only a first mount needs. */
    enum csi_step step;       /* The next object to fetch. */
    uint32_t token;           /* Index into the driver's tokenRequests. */
    struct doc driver;        /* The CSIDriver; null: there is none. */
    /* The decoded data of each Secret, or null. */
    struct doc stage_secrets, publish_secrets, expand_secrets;
    struct doc tokens;         /* By audience. */
    struct error expand_error; /* Why `expand_secrets` is missing. That stops only an expansion. */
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

/* The next object cannot be fetched. Returns true if the plan goes on without it. */
bool csi_plan_skip(struct csi_plan *plan, const struct error *cause);

/* Build the volume context and secrets for NodePublishVolume, with the pod information and tokens
 * that the driver requests. Fails with ERR_NO_MEMORY or ERR_TOO_BIG. */
MUST_USE enum err csi_plan_finish(const struct csi_plan *plan, const struct doc *pod,
    struct arena *arena, struct doc *out_attributes, struct doc *out_secrets);

/* Whether the driver sets requiresRepublish. */
bool csi_plan_is_repeated(const struct csi_plan *plan);

/* Whether the node must apply the pod's fsGroup, according to the driver's fsGroupPolicy. */
bool csi_plan_applies_fs_group(const struct csi_plan *plan);

#endif
