/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the parts of a server share.
 *
 * Owner    server.c; only the files server*.c include this.
 * Thread   loop thread.
 */
#ifndef SERVER_SERVER_IMPL_H
#define SERVER_SERVER_IMPL_H

#include "log/porter.h"
#include "server/address_book.h"
#include "server/api_host.h"
#include "server/api_registrar.h"
#include "server/backup/backup_shipper.h"
#include "server/certificates.h"
#include "server/config/config_keeper.h"
#include "server/doorkeeper.h"
#include "server/entering.h"
#include "server/history/history_hosts.h"
#include "server/joining.h"
#include "server/level_keeper.h"
#include "server/metrics_http.h"
#include "server/port_guard.h"
#include "server/purger.h"
#include "server/quota_alert.h"
#include "server/reactor_host.h"
#include "server/server.h"

enum phase { OPENING, JOINING, RESTORING, SERVING, LEAVING, STOPPED };

struct server {
    struct env *env;
    struct server_options options;
    enum phase phase;
    char address[ENV_ADDRESS_MAX]; /* Advertised. */
    char default_api[ENV_ADDRESS_MAX];
    struct address_book saved; /* The first is our own. */
    struct store *store;
    struct store_start start;
    struct archive_identity identity;
    struct authority authority;
    struct certificates *certificates;
    struct porter *porter;
    struct joining *joining;
    struct peers *peers;
    struct state_machine *machine;
    struct port_guard guard;
    struct purger *purger;
    struct replica *replica;
    struct doorkeeper *doorkeeper;
    struct history_hosts record;
    struct backup_shipper *backup;
    struct desk *desk;
    struct entering *entering;
    struct metrics_http *http;
    struct api_host *api;
    struct api_registrar *registrar;
    struct level_keeper *levels;
    struct config_keeper *config;
    struct quota_alert *quota;
    struct reactor_host *reactors;
    struct env_timer *timer; /* Ends the last phase. */
    struct replica_change transfer;
    bool is_transferring;
    struct error error; /* Why it stops. */
};

/* Stop because of `error`, unless the server is already stopping. */
void server_fail(struct server *server, const struct error *error);

/* The identity is known: restore the state, and serve once it is there. */
MUST_USE enum err server_restore(struct server *server, struct error *error);

/* Open the store; then create a cluster, begin to join one, or go on as its member. */
MUST_USE enum err server_begin(struct server *server, struct error *error);

#endif
