/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The status of a mirror while it runs: its gaps, and what it cannot record.
 *
 * Owner    init/deinit; the caller's storage. Texts are copied.
 * Thread   one; pure functions.
 * Limit    MIRROR_STATUS_GAPS_MAX gaps, then the two oldest become one. MIRROR_STATUS_PROBLEMS_MAX
 *          problems, then one more says that there are others.
 */
#ifndef SERVER_MIRROR_MIRROR_STATUS_H
#define SERVER_MIRROR_MIRROR_STATUS_H

#include "schema/tree.h"

#define MIRROR_STATUS_GAPS_MAX 200
#define MIRROR_STATUS_PROBLEMS_MAX 200
#define MIRROR_STATUS_RESOURCES_MAX 8 /* Named by a gap; with more, it stands for all. */

struct mirror_status {
    struct arena arena;
    struct tree tree;
    struct doc fields;   /* All but the lists. */
    struct doc gaps;     /* Only the last one may be open. */
    struct doc problems; /* By "RESOURCE/NAMESPACE/NAME". */
    bool is_changed;     /* Since the last mirror_status_doc(). */
};

/* What a problem is about. The namespace and the name may be empty. */
struct mirror_subject {
    struct bytes resource, namespace, name;
};

/* Go on from a stored status, without its problems; NULL: from nothing. */
void mirror_status_init(struct mirror_status *status, const struct doc *stored);
void mirror_status_deinit(struct mirror_status *status);

void mirror_status_set(struct mirror_status *status, const char *key, struct doc value);

bool mirror_status_has_gap(const struct mirror_status *status);

/* Open a gap, or extend the open one. An empty `resource` stands for all. */
void mirror_status_open_gap(
    struct mirror_status *status, uint64_t from_ms, struct bytes resource, const char *reason);
void mirror_status_close_gap(struct mirror_status *status, uint64_t to_ms);

/* Set the problem of `subject`, or clear it with an empty message. Returns whether that is news. */
bool mirror_status_report(
    struct mirror_status *status, const struct mirror_subject *subject, struct bytes message);

/* Clear the problems of a resource and of its objects. */
void mirror_status_clear(struct mirror_status *status, struct bytes resource);

/* The whole status, valid until the next call. ERR_NO_MEMORY, also of earlier calls. */
MUST_USE enum err mirror_status_doc(struct mirror_status *status, struct doc *out_doc);

#endif
