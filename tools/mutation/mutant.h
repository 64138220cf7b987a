/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The run-time switches that tools/mutation/mutants.py inserts into a copy of a source file.
 *
 * RECKON_MUTANT is the hexadecimal ID of the active mutant. RECKON_MUTANT_LOG names a file that
 * receives the ID of each mutant that would have changed a value in this run.
 *
 * Owner    each instrumented file has its own copy of the state.
 */
#ifndef MUTATION_MUTANT_H
#define MUTATION_MUTANT_H

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

struct mutant {
    uint64_t id;
    bool is_logged;
};

static uint64_t mutant_active;
static const char *mutant_log;

__attribute__((constructor)) static void mutant_init(void)
{
    const char *id = getenv("RECKON_MUTANT");

    mutant_active = id != NULL ? strtoull(id, NULL, 16) : 0;
    mutant_log = getenv("RECKON_MUTANT_LOG");
}

/* Call this where `mutant` would make a difference. Returns whether it is active. */
static inline bool mutant_applies(struct mutant *mutant)
{
    if (mutant_log != NULL && !mutant->is_logged) {
        int saved = errno;
        FILE *file = fopen(mutant_log, "ae");

        if (file != NULL) {
            (void)fprintf(file, "%012llx\n", (unsigned long long)mutant->id);
            mutant->is_logged = fclose(file) == 0;
        }
        errno = saved;
    }
    return mutant_active == mutant->id;
}

/* pair[0] replaces the clause with `neutral`, and pair[1] negates it. */
static inline bool mutant_clause(struct mutant *pair, bool neutral, bool value)
{
    if (value != neutral && mutant_applies(&pair[0])) {
        return neutral;
    }
    return value != mutant_applies(&pair[1]);
}

static inline int mutant_result(struct mutant *mutant, int err)
{
    return err != 0 && mutant_applies(mutant) ? 0 : err;
}

#endif
