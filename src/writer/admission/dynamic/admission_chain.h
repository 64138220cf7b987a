/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Dynamic admission of one request: the policies and webhooks that the view holds, in their order.
 *
 *   mutating policies ──▶ mutating webhooks ──▶ once more if any changed the object
 *   validating policies ──▶ validating webhooks
 *
 * writing.c runs the built-in steps before, between and after the two phases.
 *
 * Owner    the caller's storage; all results belong to the arena of the writing.
 * Thread   any but the core thread, because the first use of a rule compiles it.
 * Errors   ERR_FORBIDDEN: writing->failure says why. ERR_PENDING: a webhook has yet to respond.
 *          ERR_CANCELED: the meter is stopped. ERR_NO_MEMORY, ERR_TOO_BIG, ERR_CORRUPT.
 */
#ifndef WRITER_ADMISSION_DYNAMIC_ADMISSION_CHAIN_H
#define WRITER_ADMISSION_DYNAMIC_ADMISSION_CHAIN_H

#include "writer/writing.h"

#define ADMISSION_CHAIN_PATHS_MAX 64

/* The request as a rule sees it, in the version that the rule matched. */
struct admission_subject {
    const struct schema_kind *resource;
    const struct schema_kind *kind; /* The kind of `object` and `old`; NULL for a CONNECT. */
    struct doc object, old;         /* With apiVersion and kind, Secrets decrypted; or null. */
    struct doc request;             /* An AdmissionRequest without uid, object and oldObject. */
};

struct admission_invocation;
struct cel_access; /* cel/cel_value.h */

struct admission_chain {
    struct writing *writing;
    struct admission_request request;
    bool is_active;   /* The request is not exempt, and the view has rules. */
    unsigned round;   /* The mutation round: 0, or 1 during reinvocation. */
    uint32_t changes; /* How often the object has been changed. */
    uint64_t cost;    /* The total cost of the CEL expressions so far. */
    /* Private. */
    struct admission_invocation *invocations;
    struct admission_subject subject; /* A cached subject; invalid if its resource is NULL. */
    struct admission_mutation *first_mutation;
    struct doc namespace;
    bool has_namespace;
};

/* Built-in mutation of request.object, which runs again before the second round. */
typedef enum err (*admission_chain_fill_fn)(void *data);

/* Whether the view has any policy, binding or webhook configuration. */
bool admission_chain_has_rules(const struct view *view);

/* Begin admission. Unless the request is exempt, the command will fail if the admission rules
 * change before it is applied. */
void admission_chain_init(struct admission_chain *chain, struct writing *writing,
    const struct admission_request *request);

/* The two phases; they do nothing unless the chain is active. `on_fill` may be NULL. */
MUST_USE enum err admission_chain_mutate(
    struct admission_chain *chain, admission_chain_fill_fn on_fill, void *data);
MUST_USE enum err admission_chain_validate(struct admission_chain *chain);

/* -- For policies and webhooks ----------------------------------------------------------------- */

/* Walk the objects of a resource of ADMISSION_GROUP, in the order of their names. */
void admission_chain_list(
    const struct view *view, const char *resource, struct view_list *out_list);

/* Whether the policy or webhook configuration `rule` is suspended. Call it for a rule that matches:
 * the request gets a warning and an audit annotation. */
bool admission_chain_is_suspended(struct admission_chain *chain, const struct object *rule);

/* Whether the mutating rule identified by `rule` and `part` runs in this round. All rules run in
 * the first round. A rule runs again only if admission_chain_record_call() recorded it and the
 * object has changed since. */
bool admission_chain_is_due(
    const struct admission_chain *chain, const void *rule, const void *part);

/* Record that a rule with reinvocationPolicy IfNeeded has run. Call it after applying its
 * changes. */
void admission_chain_record_call(struct admission_chain *chain, const void *rule, const void *part);

/* The request in the version `resource`, as admission_match_test() returned it. */
MUST_USE enum err admission_chain_subject(struct admission_chain *chain,
    const struct schema_kind *resource, struct admission_subject *out_subject);

/* The Namespace that the request is in; null if there is none. */
MUST_USE enum err admission_chain_namespace(
    struct admission_chain *chain, const struct doc **out_namespace);

/* Whether the request's object is encrypted at rest, so that the log must not quote it. */
bool admission_chain_is_encrypted(const struct admission_chain *chain);

/* Replace the request's object with `patched`, a modified subject->object: decode, default and
 * convert it, and report the paths that the rule `by` changed. ERR_MALFORMED, with `error`: it does
 * not fit its kind, or changes an immutable field. */
MUST_USE enum err admission_chain_replace(struct admission_chain *chain,
    const struct admission_subject *subject, const struct doc *patched, bool is_webhook,
    struct bytes by, struct error *error);

/* The first ADMISSION_CHAIN_PATHS_MAX paths at which two objects differ: an array of JSON pointers.
 * Elements that were inserted into a list are named by their index in `after`. */
struct doc admission_chain_paths(
    struct tree *tree, const struct doc *before, const struct doc *after);

/* Whether the caller, or the service account that `access` names, has that access. A failure is
 * recorded in writing->tree. */
bool admission_chain_authorize(struct writing *writing, const struct cel_access *access);

void admission_chain_warn(struct admission_chain *chain, struct bytes text);

/* Add an audit annotation, unless `key` already has a value. The key and value are not copied, so
 * they must live as long as the admission report. */
void admission_chain_annotate(struct admission_chain *chain, struct bytes key, struct bytes value);

#endif
