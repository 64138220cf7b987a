/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The write path: builds one atomic command from creates, updates and deletes.
 *
 * The API server, the controllers and the bootstrap code all write through this module, so the same
 * rules apply to all of them. Each object passes these steps:
 *
 *   defaults -> field manager -> mutation -> validation -> operations -> quota
 *
 * Mutation and validation each have built-in steps (admission/admission_rules.h), followed by
 * policies and webhooks (admission/dynamic/admission_chain.h). A step may add operations, such as
 * the IPAddress of a new Service; all take effect together or not at all.
 *
 * The module reads an immutable view and takes no locks. Each write requires its object to be as
 * the view shows it, so the second of two conflicting commands fails and is rebuilt. Only charges
 * to a quota are exempt (admission/admission_quota.h). The module does no I/O either: a write that
 * needs a webhook returns ERR_PENDING, and the caller repeats it once the response is cached. Times
 * and random values are fixed here, which keeps applying the log deterministic.
 *
 * Owner    the caller's storage; all results belong to the arena.
 * Thread   any: pure functions of their input, which includes the random seed.
 * Limit    COMMAND_OPERATIONS_MAX operations and COMMAND_SIZE_MAX bytes.
 * Promise  after an error the results must not be used.
 */
#ifndef WRITER_WRITING_H
#define WRITER_WRITING_H

#include "base/buffer.h"
#include "schema/issues.h"
#include "schema/removal.h"
#include "security/seal.h"
#include "state/command.h"
#include "state/guard.h"
#include "state/view.h"
#include "writer/admission/admission_quota.h"
#include "writer/admission/dynamic/admission_request.h"
#include "writer/failure.h"
#include "writer/field_manager.h"
#include "writer/secret.h"

struct admission_answer;
struct admission_memo;
struct webhook_cache;

/* A server's settings for admission_external_ips.h. */
struct writing_external_ips {
    bool is_denied;     /* No Service gets a new external IP. */
    uint16_t peer_port; /* Where this server's peers connect; 0: not known. */
};

/* The inputs from which a command is built. */
struct writing_source {
    const struct view *view;
    uint64_t now_ms;                                               /* Wall clock. */
    void (*on_chance_wanted)(void *data, void *base, size_t size); /* Fill in random bytes. */
    void *data;
    struct arena *arena;
    /* Encrypts objects at rest (secret.h). If NULL, they are stored as given. */
    const struct seal_key *seal;
    struct writing_external_ips external_ips;
    struct admission_caller caller;
    struct admission_report *report;     /* Collects admission results; may be NULL. */
    struct webhook_cache *webhook_cache; /* May be NULL. */
    /* Convert custom resources to the storage version by webhook. Otherwise they keep the request's
     * version. */
    bool converts_to_storage;
    struct secret_keys secret_keys; /* Decrypts Secrets for policies; may be zeroed. */
    /* Without those keys, decrypts all but Secrets for expressions; may be zeroed. */
    struct secret_decrypter decrypter;
    /* Limits CEL and regex evaluation; the write fails with ERR_CANCELED if it stops. May be
     * NULL. */
    struct meter *meter;
    struct admission_memo *memo; /* Results of expressions that are known already. May be NULL. */
};

struct writing {
    struct writing_source source;
    struct field_manager field_manager; /* Applies to all objects; zeroed for no manager. */
    const struct object *restored;      /* The earlier version that a rollback writes; else NULL. */
    struct tree tree;
    struct bytes now; /* RFC 3339. */
    struct operation *operations;
    uint32_t count, capacity;
    struct guard *guards;
    uint32_t guards_count;
    bool is_admitted; /* Some write was subject to policies and webhooks. */
    bool is_denied;   /* After ERR_FORBIDDEN: whether a policy or webhook caused it. */
    struct admission_answer *answers;       /* Cached by admission_chain_authorize(). */
    struct issues issues;                   /* After ERR_INVALID: what is wrong with the object. */
    struct failure failure;                 /* After ERR_FORBIDDEN: why it is refused. */
    struct admission_quota admission_quota; /* The ResourceQuota usage of the command. */
    bool is_heartbeat;                      /* The last update was only a heartbeat. */
};

void writing_init(struct writing *writing, const struct writing_source *source);

/* Create `object`, which must come from schema_decode() and not be shared. It is modified into what
 * will be stored, with a name from generateName if it has none. Its operation precedes those that
 * admission adds. A name conflict is detected only when the command is applied. ERR_INVALID: see
 * `issues`. ERR_FORBIDDEN: see `failure`. ERR_PENDING: a webhook has yet to respond. ERR_TOO_BIG,
 * ERR_NO_MEMORY, ERR_CORRUPT. */
MUST_USE enum err writing_create(
    struct writing *writing, const struct schema_kind *kind, struct doc *object);

/* The fields that a recreated object keeps from its deleted predecessor. */
struct writing_past {
    const uint8_t *uid;   /* If NULL, a new UID is generated. */
    struct bytes created; /* RFC 3339; empty: now. */
    bool has_status;
};

/* Like writing_create(), but recreates a deleted object. */
MUST_USE enum err writing_create_again(struct writing *writing, const struct schema_kind *kind,
    const struct writing_past *past, struct doc *object);

/* Describes an update of a stored object. */
struct writing_change {
    const struct schema_kind *kind;
    const struct object *before; /* The stored object in the view. */
    const struct doc *old;       /* Its decoded form, which is not modified. */
    const char *part;            /* The subresource that is written (part.h); NULL: the object. */
    bool is_whole; /* A controller's write, which may change spec and status together. */
    bool is_fence; /* Write even if nothing changes, to detect conflicts. */
};

/* Update a stored object to the decoded `object`, which is modified into what will be stored.
 * Fields that the update may not change are reset, and the generation is advanced if needed.
 * Existing validation errors are tolerated (validation/ratchet.h). A no-op adds no operation, and a
 * terminating object is deleted once nothing delays that. Fails like writing_create(). */
MUST_USE enum err writing_change(
    struct writing *writing, const struct writing_change *change, struct doc *object);

/* Delete `before`, or mark it as terminating if it has a grace period or finalizers
 * (schema/removal.h). `object` is its decoded form, and is updated. Fails like writing_create(). */
MUST_USE enum err writing_remove(struct writing *writing, const struct schema_kind *kind,
    const struct object *before, const struct removal_options *options, struct doc *object,
    enum removal_outcome *out_outcome);

/* Run policies and webhooks for a request that is not a plain write, such as an eviction. Set
 * source.caller.is_admitted for the writes that follow. Fails like writing_create(). */
MUST_USE enum err writing_admit(struct writing *writing, const struct admission_request *request);

/* Have the command fail with ERR_STALE unless the object `key` is at `revision` (0: does not exist)
 * when it takes effect. The key's texts must live as long as the writing. Does nothing below
 * LEVEL_EXTENSIONS. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err writing_guard(
    struct writing *writing, const struct object_key *key, uint64_t revision);

/* -- For admission ----------------------------------------------------------------------------- */

/* Add an operation that replaces `before` with `object` or, if `before` is NULL, creates it with
 * `uid`. No defaulting, admission or validation runs. ERR_MALFORMED: the name is invalid.
 * ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err writing_put(struct writing *writing, const struct schema_kind *kind,
    const struct object *before, const uint8_t *uid, const struct doc *object);

/* Replace the payload of the operation at index `place`. Fails like writing_put(). */
MUST_USE enum err writing_put_again(struct writing *writing, uint32_t place,
    const struct schema_kind *kind, const struct object *before, const struct doc *object);

/* Add an operation as it is. Errors as above. */
MUST_USE enum err writing_add(struct writing *writing, const struct operation *operation);

/* Return `prefix` plus five random characters, as Kubernetes does for generateName. */
struct bytes writing_name(struct writing *writing, struct bytes prefix);

/* The same for a new object. Like Kubernetes, it tries up to 8 names until one is not taken. */
struct bytes writing_free_name(struct writing *writing, const struct schema_kind *kind,
    struct bytes namespace, struct bytes prefix);

/* -- The command ------------------------------------------------------------------------------- */

/* Append the command's body: salt, operations and guards. Appends nothing if there are no
 * operations. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err writing_encode(struct writing *writing, struct buffer *out_body);

#endif
