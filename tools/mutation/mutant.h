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
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

struct mutant {
    uint64_t id;
    bool is_logged;
};

enum { MUTANT_LOG_FD = 1000 };

static uint64_t mutant_active;
static bool mutant_has_log;

/* The log is opened at the start, because a test may use up its descriptors or drop privileges. */
__attribute__((constructor)) static void mutant_init(void)
{
    const char *id = getenv("RECKON_MUTANT"), *path = getenv("RECKON_MUTANT_LOG");
    int file = path != NULL ? open(path, O_WRONLY | O_APPEND | O_CREAT, 0600) : -1;

    mutant_active = id != NULL ? strtoull(id, NULL, 16) : 0;
    if (file >= 0) {
        mutant_has_log = dup2(file, MUTANT_LOG_FD) >= 0;
        (void)close(file);
    }
}

/* Call this where `mutant` would make a difference. Returns whether it is active. */
static inline bool mutant_applies(struct mutant *mutant)
{
    if (mutant_has_log && !mutant->is_logged) {
        int saved = errno;

        mutant->is_logged = dprintf(MUTANT_LOG_FD, "%012llx\n", (unsigned long long)mutant->id) > 0;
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

/*
 * Returns `table`, or a copy if one of the `count` mutants from `first` on is active. With mutant
 * i, entry pairs[i][0] has the value of entry pairs[i][1], or zero if that is -1.
 */
static inline const void *mutant_table(struct mutant *first, int count, const int (*pairs)[2],
    const void *table, size_t size, size_t entry_size)
{
    static char *copy;

    for (int i = 0; i < count; i++) {
        if (!mutant_applies(&first[i])) {
            continue;
        }
        if (copy == NULL) {
            /* Tests count and fail the calls of malloc(). */
            char *made =
                mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

            if (made == MAP_FAILED) {
                abort();
            }
            memcpy(made, table, size);
            memset(made + pairs[i][0] * entry_size, 0, entry_size);
            if (pairs[i][1] >= 0) {
                memcpy(
                    made + pairs[i][0] * entry_size, made + pairs[i][1] * entry_size, entry_size);
            }
            copy = made;
        }
        return copy;
    }
    return table;
}

/* Stands for the array `table`, and has its type. */
#define MUTANT_TABLE(table, first, count, ...)                                                     \
    (*(__typeof__(table) *)mutant_table(                                                           \
        first, count, (const int[][2]){__VA_ARGS__}, table, sizeof table, sizeof table[0]))

#endif
