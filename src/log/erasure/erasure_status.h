/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How far a server has erased the data of the redactions and purges that it has applied
 * (docs/internals/formats/client.md).
 */
#ifndef LOG_ERASURE_ERASURE_STATUS_H
#define LOG_ERASURE_ERASURE_STATUS_H

#include <stdint.h>

/* These numbers are part of the protocol. */
enum erasure_state {
    ERASURE_DONE = 0,
    ERASURE_RUNNING = 1,
    ERASURE_FAILING = 2,    /* A write has failed, and will be retried. */
    ERASURE_QUARANTINED = 3 /* Damaged files are kept until their repair is complete. */
};

struct erasure_status {
    enum erasure_state state;
    uint64_t progress; /* Changes with each completed step. */
};

#endif
