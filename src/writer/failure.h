/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An API error in the form of Kubernetes' metav1.Status (API conventions, "Response Status Kind").
 *
 * Owner    texts are borrowed, mostly from the request's arena.
 * Thread   any: pure functions.
 */
#ifndef WRITER_FAILURE_H
#define WRITER_FAILURE_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/doc.h"
#include "schema/schema.h"

#define FAILURE_CAUSES_MAX 256

struct object;
struct webhook_call;

struct failure_cause {
    struct bytes reason;
    struct bytes message;
    struct bytes field;
};

struct failure {
    unsigned code;        /* HTTP status. */
    const char *reason;   /* metav1.StatusReason; "" for none. */
    struct bytes message; /* Human-readable. */
    bool has_details;     /* Send the following fields as `details`, omitting empty ones. */
    struct bytes name;
    struct bytes group;
    struct bytes kind; /* Usually the resource's plural; the kind for an invalid object. */
    struct bytes uid;
    const struct failure_cause *causes;
    unsigned causes_count;
    unsigned retry_after_s; /* 0: no retry is suggested. */
    /* What refused a write, if that is known. It is not sent. */
    struct {
        struct bytes policy, binding;
        const struct object *configuration; /* Of a webhook. */
        const struct webhook_call *call;    /* Set if the webhook denied it or did not answer. */
        bool is_quota;                      /* The write would exceed a ResourceQuota. */
    } by;
};

/* Build a failure with a printf-style message. */
__attribute__((format(printf, 4, 5))) struct failure failure_make(
    struct arena *arena, unsigned code, const char *reason, const char *format, ...);

/* 400 without details. */
#define failure_bad(arena, ...) failure_make(arena, 400, "BadRequest", __VA_ARGS__)

/* 404: the object does not exist. */
struct failure failure_not_found(
    struct arena *arena, const struct schema_kind *kind, struct bytes name);

/* 404 for an unknown resource, and 405 for an unsupported method. */
struct failure failure_no_resource(void);
struct failure failure_no_method(void);

/* 409: the object already exists. */
struct failure failure_exists(
    struct arena *arena, const struct schema_kind *kind, struct bytes name);

/* 409: the request's resourceVersion is outdated. */
struct failure failure_modified(
    struct arena *arena, const struct schema_kind *kind, struct bytes name);

/* 403: the write is forbidden for the reason `why`. */
struct failure failure_forbidden(
    struct arena *arena, const struct schema_kind *kind, struct bytes name, struct bytes why);

/* 500 with `why` as its cause. */
struct failure failure_internal(struct arena *arena, struct bytes why);

/* Map an internal error code to its HTTP status, reason and message. */
struct failure failure_of(struct arena *arena, enum err err);

/* Return the qualified resource name, such as "pods" or "deployments.apps". */
struct bytes failure_resource(struct arena *arena, const struct schema_kind *kind);

/* The Status object. ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err failure_doc(
    const struct failure *failure, struct arena *arena, struct doc *out_doc);

#endif
