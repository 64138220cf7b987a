/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Declarations shared by the files exchange_fairness*.c.
 *
 * Owner    exchange_fairness.c.
 * Thread   the API I/O thread.
 */
#ifndef API_FAIRNESS_EXCHANGE_FAIRNESS_IMPL_H
#define API_FAIRNESS_EXCHANGE_FAIRNESS_IMPL_H

#include "api/fairness/exchange_fairness.h"
#include "api/fairness/flow_schemas.h"

struct exchange_dispatcher {
    struct exchange_shared *shared;
    struct fairness fairness;
    struct flow_schemas schemas;
    uint8_t seed[SIPHASH_KEY_SIZE];
    struct env_job job;
    const struct exchange *resumed; /* The running request; never dereferenced. */
    size_t work;                    /* Work charged since the job last ran. */
    bool is_posted;
    bool is_current; /* `schemas` is up to date. */
};

/* Schedule the dispatcher for the next event loop iteration. */
void exchange_dispatcher_post(struct exchange_dispatcher *dispatcher);

/* Count a request that leaves its queue. */
void exchange_fairness_record_dequeued(struct exchange *exchange, enum fairness_outcome outcome);

#endif
