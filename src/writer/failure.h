/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A request that failed, as Kubernetes tells it: metav1.Status (API conventions, "Response Status
 * Kind").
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

struct failure_cause {
    struct bytes reason;
    struct bytes message;
    struct bytes field;
};

struct failure {
    unsigned code;        /* HTTP status. */
    const char *reason;   /* metav1.StatusReason; "" for none. */
    struct bytes message; /* For people. */
    bool has_details;     /* The following are told, empty ones left out. */
    struct bytes name;
    struct bytes group;
    struct bytes kind; /* The plural mostly; the kind where the object itself is wrong. */
    struct bytes uid;
    const struct failure_cause *causes;
    unsigned causes_count;
    unsigned retry_after_s; /* 0: not worth it. */
};

/* A failure of `code` and `reason` with a text made like printf does. */
__attribute__((format(printf, 4, 5))) struct failure failure_make(
    struct arena *arena, unsigned code, const char *reason, const char *format, ...);

/* 400 without details. */
#define failure_bad(arena, ...) failure_make(arena, 400, "BadRequest", __VA_ARGS__)

/* 404 of an object. */
struct failure failure_not_found(
    struct arena *arena, const struct schema_kind *kind, struct bytes name);

/* 404 of what is no resource at all, and 405. */
struct failure failure_no_resource(void);
struct failure failure_no_method(void);

/* 409 of an object that is there. */
struct failure failure_exists(
    struct arena *arena, const struct schema_kind *kind, struct bytes name);

/* 409 of a revision that is not the present one. */
struct failure failure_modified(
    struct arena *arena, const struct schema_kind *kind, struct bytes name);

/* 403 of an object, with the reason. */
struct failure failure_forbidden(
    struct arena *arena, const struct schema_kind *kind, struct bytes name, struct bytes why);

/* 500 with `why` as its cause. */
struct failure failure_internal(struct arena *arena, struct bytes why);

/* From an error of ours. */
struct failure failure_of(struct arena *arena, enum err err);

/* "pods" or "deployments.apps". */
struct bytes failure_resource(struct arena *arena, const struct schema_kind *kind);

/* The Status object. ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err failure_doc(
    const struct failure *failure, struct arena *arena, struct doc *out_doc);

#endif
