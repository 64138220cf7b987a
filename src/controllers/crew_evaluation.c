/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Offloads a reconcile whose CEL admission expressions are expensive. The reconcile is interrupted
 * and its inputs are saved, as for webhook calls. Another thread repeats it only to record the
 * results of the expressions. The controller manager then runs it again with those results, and
 * gets the same commands as an uninterrupted run.
 */
#include "controllers/crew_impl.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/beacon.h"
#include "base/check.h"
#include "base/crash/activity.h"
#include "writer/admission/dynamic/admission_memo.h"

enum {
    /* A reconcile is offloaded once it exceeds a CEL budget of STEPS_MIN plus STEPS_PER_DECISION
     * for each decision. The latter is roughly the cost of the write itself. */
    STEPS_MIN = 200000,
    STEPS_PER_DECISION = 4000,
    EVALUATIONS_MAX = 64,
    NAMESPACE_EVALUATIONS_MAX = 4
};

struct crew_evaluation {
    struct frozen_run *run;
    const struct reactor *reactor;
    struct admission_memo memo;
    struct meter meter;
    const struct beacon *canceled;
    uint64_t begun_ms; /* On the clock of ops->now(). */
    bool has_webhooks;
    struct bytes key, root_certificate, proxy_ca;
    struct secret_decrypter decrypter;
    uint8_t bytes[]; /* Copies of `key` and `root_certificate`, which may outlive the task. */
};

/* -- On the controller manager's thread -------------------------------------------------------- */

static bool takes_long(struct meter *meter)
{
    const struct crew_job *job = LIST_ITEM(meter, struct crew_job, meter);

    return meter->steps >
           STEPS_MIN + (uint64_t)STEPS_PER_DECISION * job->reconcile.reaction->decisions_count;
}

void crew_evaluation_prepare(struct crew_job *job)
{
    struct crew *crew = job->station->crew;
    struct frozen_run *run = job->run;
    struct reconcile *reconcile = &job->reconcile;
    struct crew_evaluation *evaluation = run->evaluation;

    if (crew->ops->root_certificate != NULL) {
        reconcile->input.root_certificate = crew->ops->root_certificate(crew->data);
    }
    if (crew->ops->proxy_ca != NULL) {
        reconcile->input.proxy_ca = crew->ops->proxy_ca(crew->data);
    }
    if (crew->ops->decrypter != NULL) {
        reconcile->decrypter = crew->ops->decrypter(crew->data);
    }
    job->meter = (struct meter){.should_stop = takes_long};
    if (evaluation == NULL) {
        reconcile->meter = crew->ops->evaluate != NULL ? &job->meter : NULL;
        return;
    }
    /* Evaluation time does not count against the webhook deadline. */
    run->deadline_ms += crew->ops->now(crew->data) - evaluation->begun_ms;
    admission_memo_rewind(&evaluation->memo, NULL);
    reconcile->memo = &evaluation->memo;
    reconcile->input.root_certificate = evaluation->root_certificate;
}

static struct bytes namespace_of(struct bytes encoded)
{
    struct object_key key;

    return object_key_decode(encoded, &key) == ERR_OK ? key.namespace : bytes_of(NULL, 0);
}

static bool has_room(const struct crew *crew, struct bytes namespace)
{
    unsigned all = 0, own = 0;

    for (struct list *link = crew->flying.next; link != &crew->flying; link = link->next) {
        const struct frozen_run *run = LIST_ITEM(link, struct crew_proposal, link)->run;

        if (run != NULL && run->evaluation != NULL) {
            all++;
            own += bytes_are_equal(namespace_of(run->evaluation->key), namespace);
        }
    }
    return all < EVALUATIONS_MAX && own < NAMESPACE_EVALUATIONS_MAX;
}

enum err crew_evaluation_begin(struct crew_proposal *proposal)
{
    struct crew *crew = proposal->crew;
    struct bytes key = crew_task_key(proposal->task), certificate = {0};
    struct crew_evaluation *evaluation;

    if (!has_room(crew, namespace_of(key))) {
        return ERR_BUSY;
    }
    if (crew->ops->root_certificate != NULL) {
        certificate = crew->ops->root_certificate(crew->data);
    }
    evaluation = malloc(sizeof *evaluation + key.size + certificate.size);
    if (evaluation == NULL) {
        return ERR_NO_MEMORY;
    }
    *evaluation = (struct crew_evaluation){.run = proposal->run,
        .reactor = proposal->station->reactor,
        .begun_ms = crew->ops->now(crew->data),
        .key = bytes_of(evaluation->bytes, key.size),
        .root_certificate = bytes_of(evaluation->bytes + key.size, certificate.size)};
    memcpy(evaluation->bytes, key.base, key.size);
    if (certificate.size > 0) {
        memcpy(evaluation->bytes + key.size, certificate.base, certificate.size);
    }
    if (crew->ops->proxy_ca != NULL) {
        evaluation->proxy_ca = crew->ops->proxy_ca(crew->data);
    }
    if (crew->ops->decrypter != NULL) {
        evaluation->decrypter = crew->ops->decrypter(crew->data);
    }
    admission_memo_init(&evaluation->memo);
    evaluation->has_webhooks = crew->ops->call_webhooks != NULL;
    proposal->run->evaluation = evaluation;
    return crew->ops->evaluate(crew->data, proposal, evaluation);
}

void crew_evaluation_destroy(struct crew_evaluation **evaluation)
{
    if (*evaluation != NULL) {
        admission_memo_deinit(&(*evaluation)->memo);
    }
    free(*evaluation);
    *evaluation = NULL;
}

/* -- On the evaluation thread ------------------------------------------------------------------ */

static bool is_canceled(struct meter *meter)
{
    return beacon_see(LIST_ITEM(meter, struct crew_evaluation, meter)->canceled) != 0;
}

/* Discard the command, but return what the controller manager would, so that a denial causes the
 * same retry. */
static enum err drop_command(void *data, uint32_t place, enum err result, struct buffer *body)
{
    (void)data;
    (void)place;
    (void)body;
    return result == ERR_PENDING ? ERR_OK : result;
}

bool crew_evaluation_run(struct crew_evaluation *evaluation, const struct beacon *canceled)
{
    AUTO(activity_end) struct activity activity;
    AUTO(arena_deinit) struct arena arena = {.size_max = CREW_MEMORY_MAX};
    struct frozen_run *run = evaluation->run;
    struct reconcile reconcile = {.reactor = evaluation->reactor,
        .input = {.key = evaluation->key,
            .root_certificate = evaluation->root_certificate,
            .proxy_ca = evaluation->proxy_ca,
            .arena = &arena},
        .seed = run->look.seed,
        .reaction = calloc(1, sizeof *reconcile.reaction),
        .webhook_cache = evaluation->has_webhooks ? &run->cache : NULL,
        .meter = &evaluation->meter,
        .memo = &evaluation->memo,
        .decrypter = evaluation->decrypter,
        .on_command = drop_command};

    activity_begin(&activity, ACTIVITY_RECONCILE, evaluation->reactor->name, evaluation->key);
    CHECK(reconcile.reaction != NULL);
    evaluation->canceled = canceled;
    evaluation->meter = (struct meter){.should_stop = is_canceled};
    admission_memo_rewind(&evaluation->memo, &evaluation->meter);
    (void)!crew_run_frozen(run, &reconcile); /* The final run reports any error. */
    free(reconcile.reaction);
    return !evaluation->meter.is_stopped || evaluation->memo.is_full;
}
