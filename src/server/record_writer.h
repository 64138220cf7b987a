/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes what a server has to say of itself and of the others: objects of the group `reckon.dev`,
 * in the name of the server, one at a time.
 *
 * Nobody hears whether it came about: who writes looks at the state now and then, and writes again
 * what it lacks.
 *
 * Owner    embedded by the caller; init before the replica serves, deinit after it went.
 * Thread   loop thread.
 */
#ifndef SERVER_RECORD_WRITER_H
#define SERVER_RECORD_WRITER_H

#include "log/replica.h"
#include "server/state_machine.h"
#include "state/origin.h"

struct record_writer {
    struct env *env;
    struct replica *replica;
    const struct state_machine *machine;
    struct proposal proposal;
    struct buffer actor;
    struct buffer causes;
    struct buffer body;
    bool is_busy; /* What was written last is under way. */
};

/* ERR_NO_MEMORY. */
MUST_USE enum err record_writer_init(struct record_writer *writer, struct env *env,
    struct replica *replica, const struct state_machine *machine);

/* Accepts a zeroed writer. */
void record_writer_deinit(struct record_writer *writer);

/* The object that the state has; NULL: none. */
const struct object *record_writer_find(
    const struct record_writer *writer, const char *resource, const char *name);

/* Propose to make the object, or to replace the one that the state has, as long as it is that one.
 * Only while the writer is not busy (checked). */
void record_writer_put(
    struct record_writer *writer, const char *resource, const char *name, struct bytes payload);

/* As record_writer_put(), for an object of any group. */
void record_writer_put_key(
    struct record_writer *writer, const struct object_key *key, struct bytes payload);

/* As record_writer_put(), to delete it. */
void record_writer_delete(struct record_writer *writer, const struct object *object);

/* As record_writer_put(), for a marker entry (history/replay/marker.h). */
void record_writer_marker(struct record_writer *writer, const struct origin *origin);

#endif
