/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The recent failures of each kind of the agent's children, as the Node's annotation
 * CHILD_HEALTH_ANNOTATION lists them: "reckon-dns=down,reckon-pull=replaced".
 * While pulls are delayed, it also counts them: "slow-pulls=2,waiting-pulls=1".
 *
 * Owner    the caller's storage, zeroed at first.
 * Thread   any: pure functions. The caller supplies the time.
 */
#ifndef AGENT_CONFINEMENT_CHILD_HEALTH_H
#define AGENT_CONFINEMENT_CHILD_HEALTH_H

#include "base/bytes.h"

#define CHILD_HEALTH_ANNOTATION "reckon.dev/failed-children"
#define CHILD_HEALTH_SLOW_PULLS "slow-pulls"
#define CHILD_HEALTH_WAITING_PULLS "waiting-pulls"
#define CHILD_HEALTH_RECENT_MS 600000
#define CHILD_HEALTH_TEXT_SIZE 256
#define CHILD_HEALTH_KINDS 7

enum child_state {
    CHILD_WORKING,
    CHILD_REPLACED, /* One has failed within CHILD_HEALTH_RECENT_MS. */
    CHILD_DOWN,     /* One has failed, and no other has answered since. */
};

struct child_health {
    struct {
        bool has_failed, is_down;
        uint64_t failed_ms;
    } kinds[CHILD_HEALTH_KINDS];
    uint32_t slow_pulls, waiting_pulls;
};

/* The process name of a kind. */
const char *child_health_name(size_t kind);

/* The kind of a process name, or CHILD_HEALTH_KINDS. The other functions ignore such a name. */
size_t child_health_kind(const char *name);

void child_health_note_failure(struct child_health *health, const char *name, uint64_t now_ms);
void child_health_note_alive(struct child_health *health, const char *name);

/* The annotation's value; empty if all kinds work. */
void child_health_write(
    const struct child_health *health, uint64_t now_ms, char out_text[CHILD_HEALTH_TEXT_SIZE]);

/* The state of `kind` in that value. An unknown word counts as CHILD_DOWN. */
enum child_state child_health_read(struct bytes text, size_t kind);

/* The count with this name in that value; 0 if it is missing or invalid. */
uint32_t child_health_read_count(struct bytes text, const char *name);

#endif
