/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ResourceQuota admission: tracks the quota that a command consumes and releases.
 *
 * A command that creates, updates or deletes an object counted by a ResourceQuota also adds the
 * difference to the quota's usage. The leader lets concurrent charges pass while all of them fit
 * (state/quota/quota_ledger.h); otherwise the later one fails and is rebuilt from a newer view. A
 * quota is therefore never exceeded, and its status is updated in the same log entry. Nothing is
 * counted in a terminating namespace.
 *
 * Owner    the command (writing.h); recorded usage belongs to its arena.
 * Thread   any: a function of its input.
 */
#ifndef WRITER_ADMISSION_ADMISSION_QUOTA_H
#define WRITER_ADMISSION_ADMISSION_QUOTA_H

#include "schema/quantity.h"
#include "schema/schema.h"
#include "schema/tree.h"
#include "state/view.h"

struct writing;

/* One resource that a quota limits. */
struct admission_quota_line {
    struct bytes resource;
    struct quantity hard, used;
};

struct admission_quota_item {
    const struct object *before;        /* The quota as stored in the view. */
    struct doc doc;                     /* The decoded form of `before`. */
    struct admission_quota_line *lines; /* Sorted by resource name. */
    uint32_t lines_count;
    uint32_t place; /* 1 + index of the operation that writes it; 0: there is none. */
    bool is_gone;   /* The command updates or deletes the quota directly, so it is not charged. */
};

struct admission_quota_page {
    struct admission_quota_page *next;
    struct bytes namespace;
    struct admission_quota_item *quotas;
    uint32_t count;
};

/* A zeroed struct is empty. */
struct admission_quota {
    struct admission_quota_page *pages; /* The most recently used comes first. */
};

/* Whether `view` has a quota in the namespace. Creating objects there requires the newest view. */
bool admission_quota_is_kept(const struct view *view, struct bytes namespace);

/*
 * Charge the change from `old` to `now` (NULL: the object is created, or deleted). If `is_asked`
 * and the change exceeds the remaining quota, returns ERR_FORBIDDEN and writing->failure says why.
 * ERR_NO_MEMORY, ERR_TOO_BIG, ERR_CORRUPT.
 */
MUST_USE enum err admission_quota_charge(struct writing *writing, const struct schema_kind *kind,
    const struct doc *old, const struct doc *now, bool is_asked);

/* Stop charging this quota, because the command is about to update or delete it directly. */
void admission_quota_leave(struct writing *writing, const struct object *quota);

/* Write the final usage into the operations. Errors as above. */
MUST_USE enum err admission_quota_close(struct writing *writing);

/* -- For the ResourceQuota controller ---------------------------------------------------------- */

/*
 * Read the quota `object` with the last counted usage of its lines. `out_is_counted` is false if
 * some were never counted. Errors as above.
 */
MUST_USE enum err admission_quota_read(const struct object *object, struct tree *tree,
    struct admission_quota_item *out_quota, bool *out_is_counted);

/*
 * Recount the usage of everything in `view` at Unix time `now_s`. `out_end` gets the earliest time
 * at which a pod stops counting; 0: no pod is terminating.
 */
MUST_USE enum err admission_quota_count(const struct view *view, struct tree *tree, int64_t now_s,
    struct admission_quota_item *quota, int64_t *out_end);

/* The quota's document, with a status built from its lines. */
struct doc admission_quota_doc(struct tree *tree, const struct admission_quota_item *quota);

#endif
