/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The life cycle of one CSI volume on a node. Pods publish the volume while it is STAGED or
 * EXPANDING.
 *
 *   DETACHED ──▶ ATTACHING ◀──▶ STAGING ──▶ STAGED ◀──▶ EXPANDING
 *      ▲          ▲  ▲  │          │           │
 *      │   RESTORED  │  ▼          │           │
 *      │       └──▶ UNSTAGING ◀────┴───────────┘
 *      └───────────────┘
 *
 * A volume that no pod uses and that is surely not staged goes straight to DETACHED. A STAGED one
 * returns to ATTACHING if its driver comes to need attachments, and to check its attachment for a
 * new pod. If that check passes at the first attempt, it is STAGED again without a driver call.
 *
 * Owner    the caller's storage; a zeroed struct is DETACHED.
 * Thread   any: pure functions.
 * Promise  at most one driver call is outstanding. The volume is not unstaged while a pod uses it,
 *          and not detached while it may be staged.
 */
#ifndef AGENT_VOLUMES_CSI_VOLUME_LIFE_H
#define AGENT_VOLUMES_CSI_VOLUME_LIFE_H

#include "agent/volumes/csi/csi_outcome.h"

#define VOLUME_RETRY_FIRST_MS 500
#define VOLUME_RETRY_MAX_MS 60000
#define VOLUME_RETRY_UNSENT_MAX_MS 4000 /* While the driver is not listening. */
/* The claim may show a finished expansion as pending for so long. */
#define VOLUME_RESIZE_SETTLE_MS 10000

enum volume_phase {
    VOLUME_DETACHED,
    VOLUME_RESTORED, /* An earlier agent may have staged it, and no pod has asked for it since. */
    VOLUME_ATTACHING,
    VOLUME_STAGING,
    VOLUME_STAGED,
    VOLUME_EXPANDING,
    VOLUME_UNSTAGING,
    VOLUME_PHASES
};

enum volume_action {
    VOLUME_DO_NOTHING,
    VOLUME_DO_ATTACH, /* Report the volume as in use, and wait for its attachment. */
    VOLUME_DO_STAGE,
    VOLUME_DO_EXPAND,
    VOLUME_DO_UNSTAGE,
    VOLUME_DO_DETACH, /* Stop reporting the volume as in use. This has no result. */
    VOLUME_ACTIONS
};

/* What to write to the claim's status. */
enum volume_resize_report {
    VOLUME_RESIZE_NO_REPORT,
    VOLUME_RESIZE_DONE,
    VOLUME_RESIZE_FAILED,
    VOLUME_RESIZE_INFEASIBLE
};

enum volume_staging {
    VOLUME_NOT_STAGED,
    VOLUME_MAYBE_STAGED, /* A call had no clear result. A final error of the next one settles it. */
    VOLUME_WAS_STAGED    /* Only unstaging ends this. */
};

struct volume_backoff {
    uint32_t failures;
    uint64_t not_before_ms;
};

struct volume_life {
    enum volume_phase phase;
    enum volume_action running; /* The action whose result is outstanding. */
    enum volume_staging staging;
    bool is_attached;            /* Its attachment was seen before it was staged. */
    bool is_check_due;           /* A new pod waits for a check of the attachment. */
    struct volume_backoff retry; /* Of attaching, staging and unstaging. */
    struct volume_backoff resize_retry;
    int64_t resize_bytes;   /* The size of the last expansion. */
    bool is_resize_refused; /* The driver cannot reach that size while the volume is in use. */
    bool has_resize_failed; /* Expanding to that size has had a final error. */
};

/* What the pods and the API objects currently ask for. */
struct volume_demand {
    bool is_used;          /* A pod waits for the volume, or may have it published. */
    bool is_requested;     /* The parameters for staging are known. */
    bool needs_attachment; /* According to the CSIDriver. */
    int64_t resize_bytes;  /* The size to expand to, or 0. */
    bool is_resize_stale;  /* The claim has come to ask for another size than that. */
};

/* Without a `finished` action, the input is a change of the demand or the time. */
struct volume_input {
    uint64_t now_ms;
    struct volume_demand demand;
    enum volume_action finished; /* Ignored unless it is the running one. */
    enum csi_outcome outcome;
};

struct volume_output {
    enum volume_action action;
    enum volume_resize_report report;
    bool has_failed;     /* Attaching or staging has failed: tell the pods that wait. */
    uint64_t wake_at_ms; /* When to step again, or 0. */
};

/* Initialize the life of a volume that an earlier agent left. */
void volume_life_restore(struct volume_life *life);

/* Another pod is about to publish a volume that needs an attachment. The volume may have been
 * detached by force since it was staged, so it is not ready until that is checked. Step next. */
void volume_life_request_check(struct volume_life *life);

void volume_life_step(
    struct volume_life *life, const struct volume_input *input, struct volume_output *out_output);

/* Whether pods can publish the volume. */
bool volume_life_is_ready(const struct volume_life *life);

#endif
