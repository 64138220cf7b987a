/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the parts of pod_worker share.
 */
#ifndef AGENT_POD_WORKER_IMPL_H
#define AGENT_POD_WORKER_IMPL_H

#include "agent/container_env.h"
#include "agent/images/keyring.h"
#include "agent/pod/env_cache.h"
#include "agent/pod_files.h"
#include "agent/pod_worker.h"
#include "agent/probes/prober.h"
#include "agent/resize/pod_resize.h"
#include "agent/secrets/secret_mask.h"
#include "agent/storage_limits.h"

#define POD_WORKER_DOC_MAX (128u << 20)

/* One state of the Pod; lives as long as somebody works with it. */
struct pod_copy {
    unsigned refs;
    struct arena arena;
    struct doc doc; /* With the allocated size. */
    struct pod_spec spec;
    struct doc desired; /* The spec that the API has. */
    bool is_resized;    /* Its size is not the allocated one. */
};

/* Something under way with a callback that is still to come. */
struct pod_call {
    struct list link;          /* In worker.calls, or among the orphans. */
    struct pod_worker *worker; /* NULL: nobody wants to know. */
    struct pod_copy *copy;
    enum pod_order_kind kind;
    uint32_t container;
    uint32_t volume; /* PULL: as in the order. */
    struct arena arena;
    struct container_env_ref *refs; /* CREATE: what the environment refers to. */
    const struct doc **found;       /* The same: what there is. */
    uint32_t refs_count, refs_done;
    struct beacon stop;     /* PULL: cancels it. */
    struct keyring keyring; /* PULL: what the pod's secrets have. */
    struct bytes unread;    /* The same: names of those that are missing or have nothing. */
    struct error error;     /* Of one of them. */
    const char *const *env;
    size_t env_count;
    struct handler *handler;       /* Hooks. */
    struct pod_use *use;           /* Of a measurement. */
    struct runtime_resize *resize; /* Of a resize. */
    struct runtime_gauge *pod_gauge;
    struct volumes_gauge *volume_gauges;
    size_t volume_gauges_count;
    bool is_weighing; /* It is for evictions. */
    bool with_disk;
    /* CREATE: what waits for the volumes' contents, and the call that renews them; each other's. */
    struct pod_call *partner;
    struct env_timer *patience;
    void (*go_on)(struct pod_call *call);
    struct pod_input *held; /* CREATE: its result, while the pod is not isolated. */
    bool is_done;           /* To be released by the worker. */
};

/* An input that waits for the next turn. */
struct pod_late {
    struct list link;
    struct pod_input input;
    struct error error;
};

struct pod_worker {
    struct pod_worker_shared shared;
    char uid[37];
    struct pod_copy *copy;
    struct pod_life life;
    struct env_timer *due;             /* Runs what is to be done outside of callbacks. */
    struct env_timer *alarm;           /* The life's. */
    struct env_timer *clock;           /* For the volumes' contents. */
    struct env_timer *stats_collector; /* For what the pod has written. */
    struct env_timer *resize_timer;    /* For a resize that is deferred or has failed. */
    struct list calls;
    struct list late;
    struct prober **probers; /* POD_PROBES for each container. */
    struct prober_link {
        struct pod_worker *worker;
        uint32_t container;
        enum pod_spec_probe probe;
        uint32_t attempt;            /* Of the container that is probed. */
        struct prober_counts counts; /* Of all attempts. */
    } * prober_links;
    struct secret_mask secret_mask;
    struct env_cache env_cache;
    char netns[NETWORK_PATH_MAX];
    struct pod_use weight; /* As of pod_worker_weigh(). */
    struct pod_resize resize;
    uint64_t resize_retry_ms; /* Loop clock; 0: no attempt has failed. */
    bool is_resize_due;       /* The cgroups may not have the allocated size. */
    bool is_resizing;         /* The runtime is changing them. */
    bool has_grown;           /* The pod's cgroup has room for the allocated size. */
    bool is_weighed;
    bool is_started;
    bool has_awaited_labels; /* Its admission has waited for the Node to change. */
    bool is_adopted;
    bool is_forgetting;    /* The API is to be asked to forget the Pod. */
    bool may_be_undeleted; /* By a restore, so only the version in `copy` may be deleted. */
    bool is_status_due;
    bool is_result_saved; /* In pod_results.h. */
    bool is_prepare_due;  /* The volumes of an adopted pod could not all be checked yet. */
    bool is_refreshing;   /* Volumes. */
    bool is_refresh_due;  /* There was news while they were filled, or before the pod ran. */
    struct api_request *status_request;
    struct api_request *forget_request;
    struct arena sent_arena; /* Of the status that was sent last. */
    struct doc sent;
    uint64_t sent_revision;      /* Of the Pod with it; 0: not told yet. */
    uint64_t incarnation;        /* Of the cluster that has received a whole status. */
    uint64_t quiet_until_ms;     /* No status is sent before; loop clock. */
    uint64_t retry_ms;           /* Pause before the status is sent again. */
    uint64_t refusal_warning_ms; /* From when refused writes are logged; 0: none was refused. */
};

/* Feed the life and carry out its orders. */
void pod_worker_step(struct pod_worker *worker, struct pod_input *input);

/* The pod's status has changed: what is not ready yet may be so now. */
void pod_worker_hurry_probers(struct pod_worker *worker);

/* Have on_due run soon. */
void pod_worker_wake(struct pod_worker *worker);

/* Feed the life in the next turn: an order could not even be begun. */
void pod_worker_fail_later(struct pod_worker *worker, enum pod_input_kind kind, uint32_t container,
    const struct error *error, const char *reason);

/* Replace the copy with one of `pod` that has the sizes of the spec `allocated`. False, with no
 * change, if that is not possible. */
bool pod_worker_replace_copy(
    struct pod_worker *worker, const struct doc *pod, const struct doc *allocated);

/* The next other pod that counts against the node's resources and ports; NULL after the last. */
const struct pod_worker *pod_worker_next_active(const struct pod_worker *worker, uint32_t *cursor);

/* Record an event about the pod. */
void pod_worker_tell(
    const struct pod_worker *worker, bool is_warning, const char *reason, const char *message);

/* A call that holds the present copy; NULL without memory. */
struct pod_call *pod_worker_begin_call(
    struct pod_worker *worker, enum pod_order_kind kind, uint32_t container);
/* Its callback has come. Accepts NULL. */
void pod_worker_end_call(struct pod_call *call);

/* Take the result of a call in. */
void pod_worker_answer(
    struct pod_call *call, enum pod_input_kind kind, const struct error *error, const char *reason);

/* -- Orders ------------------------------------------------------------------------------------ */

void pod_worker_prepare(struct pod_worker *worker);
void pod_worker_begin_sandbox(struct pod_worker *worker);
void pod_worker_clean(struct pod_worker *worker);
/* `volume`: as in the order. */
void pod_worker_pull(struct pod_worker *worker, uint32_t container, uint32_t volume);
void pod_worker_cancel_pulls(struct pod_worker *worker);
void pod_worker_create_container(struct pod_worker *worker, uint32_t container);
void pod_worker_start_container(struct pod_worker *worker, uint32_t container);
void pod_worker_kill_container(struct pod_worker *worker, uint32_t container, int signal);
void pod_worker_remove_container(struct pod_worker *worker, uint32_t container, struct bytes id);
void pod_worker_run_hook(struct pod_worker *worker, enum pod_order_kind kind, uint32_t container);

/* Fetch what the variables of adopted containers refer to, for a restart without the API. */
void pod_worker_fill_env_cache(struct pod_worker *worker);

/* Where the volumes' contents may have changed: look. */
void pod_worker_refresh(struct pod_worker *worker);

/* Renew the volumes' contents for a container that is to be created, then `go_on` in a later turn;
 * after a second also without. `call` may have lost its worker by then. */
void pod_worker_renew_for(struct pod_call *call, void (*go_on)(struct pod_call *call));

/* -- NetworkPolicies (pod_worker_isolation.c) -------------------------------------------------- */

/* If the pod is not isolated yet, keep the call and a copy of its successful result, so that the
 * container does not start, and return true. */
bool pod_worker_hold_container(struct pod_call *call, const struct pod_input *created);

/* Pass the kept results on if the pod is isolated now, or is stopping. */
void pod_worker_release_containers(struct pod_worker *worker);

/* -- In-place resize (pod_worker_resize.c) ----------------------------------------------------- */

/* Allocate the desired size if it fits, and take the next step to put the allocated one in effect.
 */
void pod_worker_resize(struct pod_worker *worker);

/* Before the start: take the sizes in effect from the status that an earlier agent has written. */
void pod_worker_recover_sizes(struct pod_worker *worker);

/* -- Restores (pod_worker_restore.c) ----------------------------------------------------------- */

/* Once the pod has finished, record that on the node. */
void pod_worker_save_result(struct pod_worker *worker);

/* If the pod finished before a restore, start the worker with that result and return true. */
bool pod_worker_load_result(struct pod_worker *worker);

/* Whether `pod` undoes a change that a worker cannot undo, such as a deletion. The worker must then
 * end, and the agent creates another. */
bool pod_worker_is_ahead(const struct pod_worker *worker, const struct doc *pod);

/* `pod` with the ephemeral containers that a restore has removed from it. They run until they exit.
 */
struct doc pod_worker_keep_ephemeral(
    const struct pod_worker *worker, struct tree *tree, const struct doc *pod);

/* -- Admission (pod_worker_admission.c) -------------------------------------------------------- */

/* Admit or reject the new pod, or set the alarm to decide later. */
void pod_worker_admit(struct pod_worker *worker);

/* -- What the pod has written (pod_worker_storage.c) ------------------------------------------- */

/* Have it measured from time to time, where the pod has a limit. */
void pod_worker_watch_storage(struct pod_worker *worker);
/* Measure; who has written too much is evicted. */
void pod_worker_measure(struct pod_worker *worker);

/* -- The API ----------------------------------------------------------------------------------- */

/* Send the status where it differs; when told to, have the Pod forgotten behind that. */
void pod_worker_report(struct pod_worker *worker);

/* Postpone the next status if `pod` changes an image. */
void pod_worker_delay_report(struct pod_worker *worker, const struct doc *pod);

#endif
