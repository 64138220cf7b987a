/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The purger: carries out on this server what entries of kinds 2 and 6 say, the removal of bodies.
 *
 * A body goes when the archive has its entry and an image holds what the entry did: the state can
 * be had without it then, and a follower that is behind gets the image. One whose entry is not here
 * waits while history is being fetched: it may come with its body. What is still to be done
 * survives a restart: it stands in a file that the archive's worker writes before any image that
 * was begun later. Once all bodies are gone, and an image holds nothing that was before the purge,
 * the archive is written anew, so that nothing of them is left in pages that are not in use. The
 * journal's files are overwritten too (log/store_scrub.h); if that ends later, so is the archive.
 *
 * Owner    the server; create, add, start when there is a replica, close before that goes, destroy
 *          after the store.
 * Thread   loop thread; the work is done on the archive's worker.
 * Limit    PURGER_PENDING_MAX bodies still to be removed; what is beyond is dropped with a warning.
 */
#ifndef SERVER_PURGER_H
#define SERVER_PURGER_H

#include "log/erasure/erasure_status.h"
#include "log/purge.h"
#include "log/replica.h"

#define PURGER_PENDING_MAX (1u << 24)

struct purger;

/* Reads what was left to do. Errors of the file; ERR_CORRUPT. */
MUST_USE enum err purger_create(struct env *env, const char *dir, struct store *store,
    struct purger **out_purger, struct error *error);

/* The bodies of these entries are to go; `purge` was committed. */
void purger_add(struct purger *purger, const struct purge *purge);

/* Then the archive is to be written anew: entry `index` is the purge. */
void purger_clean(struct purger *purger, uint64_t index);

/* Clean if fetched entries erase data: a server that got a snapshot instead of applying them may
 * have that data from before, in unused pages and in its journal. */
void purger_see_fetched(struct purger *purger, const struct run *run);

/* To be told when a body is gone, and when the archive was written anew without its shelf: what
 * others made of them must go, too. Before the start. */
void purger_on_removed(struct purger *purger, void (*on_removed)(void *data), void *data);

/* From now on the work is done. */
void purger_start(struct purger *purger, struct replica *replica);

/* Begin nothing any more: the replica goes. */
void purger_close(struct purger *purger);

/* After the store, which has answered what was under way. Leaves NULL; accepts NULL inside. */
void purger_destroy(struct purger **purger);

struct erasure_status purger_status(const struct purger *purger);

/* Bodies still to be removed. */
size_t purger_pending(const struct purger *purger);
/* Whether one of them is of an entry from `first` to `last`. */
bool purger_has_pending(const struct purger *purger, uint64_t first, uint64_t last);

#endif
