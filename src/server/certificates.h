/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a server shows of itself on the servers' port: its certificate, made where there is none
 * that can be used, and a new one when a third of its life is left.
 *
 * The server has the authority's key, so it asks nobody. Sessions that stand go on with the old
 * certificate, new ones take the new one. The administrator's certificate of the founding server is
 * renewed beside it. What cannot be written, as on a full disk, is tried again within seconds.
 *
 * Owner    create/destroy; the authority outlives it.
 * Thread   loop thread; the TLS context may be used by any.
 */
#ifndef SERVER_CERTIFICATES_H
#define SERVER_CERTIFICATES_H

#include "security/tls.h"
#include "server/authority.h"
#include "server/state_machine.h"

struct certificates;

struct certificates_options {
    struct env *env;
    const char *dir;             /* Data directory. */
    struct authority *authority; /* Changed where another one follows it. */
    uint64_t server_id;
    const char *address; /* Where others reach the server. */
    /* There is a new certificate: whatever else the server shows is as old. */
    void (*on_renewed)(void *data);
    void *data;
};

/* The error names the directory. */
MUST_USE enum err certificates_create(const struct certificates_options *options,
    struct certificates **out_certificates, struct error *error);

/* Leaves NULL; accepts NULL inside. */
void certificates_destroy(struct certificates **certificates);

/* From now on follow what the state says of the authority (ca_rotation.h). The machine stays until
 * after certificates_destroy(). */
void certificates_follow(struct certificates *certificates, struct state_machine *machine);

/* For both sides of connections between servers; the same one for as long as this lives. */
struct tls_context *certificates_tls(const struct certificates *certificates);

/* When the present one ends, and the authority that signed it, since 1970-01-01 UTC. */
uint64_t certificates_end_ms(const struct certificates *certificates);
uint64_t certificates_authority_end_ms(const struct certificates *certificates);

/* Issue a certificate and key for a stopped server and write them to its directory. */
MUST_USE enum err certificates_make_server(
    const struct certificates_options *options, struct error *error);

/* Make the certificate of a new cluster's administrator, or the next one, in the directory. */
MUST_USE enum err certificates_make_admin(
    struct env *env, const char *dir, const struct authority *authority, struct error *error);

#endif
