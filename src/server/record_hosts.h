/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a server does with its record beside all other work: it recalls the past, writes chapters,
 * proves the log, and hands its checkpoints to a witness.
 *
 * Owner    the caller's storage; closed before the store is, deinit after it.
 * Thread   loop thread.
 */
#ifndef SERVER_RECORD_HOSTS_H
#define SERVER_RECORD_HOSTS_H

#include "server/cataloguer_host.h"
#include "server/chapter_fetcher.h"
#include "server/notary_host.h"
#include "server/purger.h"
#include "server/recall_host.h"
#include "server/record_writer.h"
#include "server/scribe_host.h"
#include "server/witness_keeper.h"

struct record_hosts {
    struct recall_host *recall; /* There before the others, which are NULL until they are opened. */
    struct scribe_host *scribe;
    struct cataloguer_host *cataloguer;
    struct chapter_fetcher *fetcher;
    struct notary_host *notary;
    struct witness_keeper *witness; /* NULL: nobody is to have checkpoints. */
    struct record_writer writer;    /* Of fixes. */
    struct purger *purger;
};

struct record_hosts_options {
    struct env *env;
    struct store *store;
    struct replica *replica;
    struct state_machine *machine;
    struct purger *purger;
    const struct authority *authority;
    struct tls_context *tls;   /* Towards other servers. */
    const uint8_t *cluster_id; /* 16 bytes. */
    const char *witness;       /* As in witness_keeper_options; NULL: none. */
    uint64_t witness_entries;
};

/* ERR_NO_MEMORY, ERR_TOO_MANY, and errors as notary_host_create(). */
MUST_USE enum err record_hosts_open(
    struct record_hosts *hosts, const struct record_hosts_options *options, struct error *error);

/* Something was removed from the log: what was made of it meanwhile may have it. */
void record_hosts_forget(struct record_hosts *hosts);

/* No more work is begun. Accepts zeroed ones, also more than once. */
void record_hosts_close(struct record_hosts *hosts);
void record_hosts_deinit(struct record_hosts *hosts);

#endif
