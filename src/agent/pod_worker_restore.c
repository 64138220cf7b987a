/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a pod's worker does when a restore has put the API behind the node.
 */
#include "agent/pod_worker_impl.h"

#include "agent/restore/pod_results.h"
#include "base/trace.h"

static struct pod_results records_of(const struct pod_worker *worker)
{
    return (struct pod_results){.env = worker->shared.env,
        .data_dir = worker->shared.data_dir,
        .incarnation = *worker->shared.incarnation};
}

void pod_worker_save_result(struct pod_worker *worker)
{
    const struct pod_life *life = &worker->life;
    struct pod_results records;
    enum err err;

    if (worker->is_result_saved || worker->shared.incarnation == NULL || !life->is_over ||
        life->is_rejected || !pod_life_is_still(life, &worker->copy->spec)) {
        return;
    }
    worker->is_result_saved = true;
    records = records_of(worker);
    err = pod_results_add(&records, &worker->copy->spec, life);
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot record that pod %s has finished: %s", worker->uid,
            err_text(err));
    }
}

bool pod_worker_load_result(struct pod_worker *worker)
{
    struct pod_results records;

    if (worker->shared.incarnation == NULL || worker->life.has_sandbox ||
        worker->copy->spec.is_finished) {
        return false;
    }
    records = records_of(worker);
    if (!pod_results_find(&records, &worker->copy->spec, &worker->life)) {
        return false;
    }
    worker->is_result_saved = true;
    pod_worker_tell(worker, false, "AlreadyFinished",
        "The pod finished before the cluster was restored, and is not run again");
    pod_worker_step(worker, &(struct pod_input){.kind = POD_INPUT_TICK});
    return true;
}

bool pod_worker_is_ahead(const struct pod_worker *worker, const struct doc *pod)
{
    struct pod_spec spec;

    return worker->shared.incarnation != NULL && *worker->shared.incarnation != 0 &&
           pod_spec_read(pod, &spec) == ERR_OK &&
           ((worker->life.is_deleted && !spec.is_deleted) ||
               (worker->life.was_over && !spec.is_finished) ||
               spec.count < worker->copy->spec.count);
}

void pod_worker_report_again(struct pod_worker *worker)
{
    worker->is_status_due = true;
    pod_worker_wake(worker);
}
