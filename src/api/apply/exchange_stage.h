/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What makes a request one document of POST /record/apply. It takes the path of any server-side
 * apply, but reads the state after the documents before it, and its command is not proposed.
 *
 * It is authorized by the roles and bindings of the cluster, not by those of earlier documents.
 *
 * Owner    exchange_batch.c; only the files exchange*.c include this.
 * Thread   the front's thread.
 */
#ifndef API_APPLY_EXCHANGE_STAGE_H
#define API_APPLY_EXCHANGE_STAGE_H

#include "api/exchange_impl.h"
#include "writer/batch/command_batch.h"

struct exchange_stage {
    struct exchange *parent;
    struct command_batch commands;
    struct rights roles; /* Of commands.view, to find the role of a binding. */
    /* Takes the place of exchange_write(), and calls `on_step` before it returns. */
    void (*write)(struct exchange *exchange, exchange_step_fn on_step);
};

#endif
