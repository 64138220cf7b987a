/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/archive_faults.h"

#include "base/check.h"

static struct {
    struct env *env;
    struct archive_faults *faults;
} registry[ARCHIVE_FAULTS_MAX];

void archive_faults_set(struct env *env, struct archive_faults *faults)
{
    size_t place = ARCHIVE_FAULTS_MAX;

    for (size_t i = 0; i < ARCHIVE_FAULTS_MAX; i++) {
        if (registry[i].env == env) {
            place = i;
            break;
        }
        if (registry[i].env == NULL && place == ARCHIVE_FAULTS_MAX) {
            place = i;
        }
    }
    CHECK(place < ARCHIVE_FAULTS_MAX);
    registry[place].env = faults == NULL ? NULL : env;
    registry[place].faults = faults;
}

const struct archive_faults *archive_faults_of(const struct env *env)
{
    static const struct archive_faults none;

    for (size_t i = 0; i < ARCHIVE_FAULTS_MAX; i++) {
        if (registry[i].env == env) {
            return registry[i].faults;
        }
    }
    return &none;
}

void archive_faults_repair(const struct env *env, uint64_t first, uint64_t last)
{
    for (size_t i = 0; i < ARCHIVE_FAULTS_MAX; i++) {
        struct archive_faults *faults = registry[i].faults;

        if (registry[i].env == env && faults != NULL && faults->corrupt_index >= first &&
            faults->corrupt_index <= last) {
            faults->corrupt_index = 0;
        }
    }
}
