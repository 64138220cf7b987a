/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A mirror is a read-only copy of another Kubernetes cluster, its source, which gives that cluster
 * a history. This component watches the source and records each change as a log entry:
 *
 *   discovery, CRDs ──▶ a list_watch per resource ──▶ mirror_queue ──▶ author ──▶ entry
 *
 * The queue restores the order of changes across resources, and leaves time for audit events to
 * name their authors. A period in which changes may have been missed is recorded as a gap.
 *
 * Owner    create/close/destroy; closed before the replica, destroyed after it.
 * Thread   loop thread. A mirror has no Raft peers, so slow work there is acceptable
 *          (docs/internals/decisions/0175-mirror.md).
 * Promise  outside gaps, the mirror goes through the same states as the source, except for the
 *          objects that its status lists as problems.
 */
#ifndef SERVER_MIRROR_MIRROR_HOST_H
#define SERVER_MIRROR_MIRROR_HOST_H

#include "api/client/api_client.h"
#include "api/encryption/seal_keys.h"
#include "log/replica.h"
#include "server/mirror/mirror_object.h"
#include "server/state_machine.h"

struct mirror_host;

/* The settings and their pointers must outlive the host. */
struct mirror_settings {
    uint64_t watches_max; /* At this count no more custom resources are followed; 0: no limit. */
    struct api_client *client;
    const char *server; /* The source's URL. */
    bool keeps_secrets;
    bool skips_secrets; /* Do not list Secrets at all. */
    uint8_t digest_key[MIRROR_OBJECT_KEY_SIZE];
    uint64_t stopped_ms; /* Wall time of the last entry before this start; 0: there is none. */
};

struct mirror_host_options {
    struct env *env;
    struct replica *replica;
    struct state_machine *machine;
    const struct seal_keys *roots;
    const struct mirror_settings *settings;
    /* Called if the source is not the cluster that this mirror has recorded so far. */
    void (*on_failed)(void *data, const struct error *error);
    void *data;
};

/* Fails with ERR_NO_MEMORY or ERR_CORRUPT. */
MUST_USE enum err mirror_host_create(
    const struct mirror_host_options *options, struct mirror_host **out_host);

/* Take audit records of the source, packed (api/mirror/source_audit.h): an array from its webhook,
 * or an AuditRecordList. Fails with ERR_MALFORMED, ERR_TOO_BIG, ERR_TOO_MANY or ERR_NO_MEMORY. */
MUST_USE enum err mirror_host_take_audit(struct mirror_host *host, struct bytes records);

/* Stop following. Accepts NULL. */
void mirror_host_close(struct mirror_host *host);

/* Frees `*host` and sets it to NULL. It may already be NULL. */
void mirror_host_destroy(struct mirror_host **host);

#endif
