/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When the controller manager repeats a failed reconcile, and which ones keep failing.
 *
 * A conflict means that another writer was faster, and is retried at once. From the third in a row,
 * the losers among a controller's keys run one at a time, so that each sees the write before it.
 * From the fifth, a loser first waits for a random time of at most a second. Other failures and
 * refused writes back off exponentially to 30 s. A key that has failed for a minute is stalled: it
 * has a Warning event, and backs off whatever the cause.
 *
 * Thread   the crew's.
 */
#ifndef CONTROLLERS_RETRY_CREW_RETRY_H
#define CONTROLLERS_RETRY_CREW_RETRY_H

#include "controllers/crew.h"

#define CREW_RETRY_STALLED_MS 60000
#define CREW_RETRY_TEXT_MAX 256

struct crew_retry_report {
    struct {
        const char *name;
        uint64_t conflicts; /* Reconciles that ended in one, since the start. */
        uint32_t stalled;   /* Keys. */
    } controllers[CREW_REACTORS_MAX];
    uint32_t controllers_count;
    uint32_t stalled;                  /* Keys of all controllers. */
    char example[CREW_RETRY_TEXT_MAX]; /* "CONTROLLER: KEY: ERROR" of one of them. */
};

void crew_retry_report(const struct crew *crew, struct crew_retry_report *out_report);

/* Write a controller's key as text, with slashes between its parts. Long keys are truncated. */
void crew_retry_name(struct bytes key, char out_name[CREW_RETRY_TEXT_MAX]);

#endif
