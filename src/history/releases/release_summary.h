/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Summarizes the changes of a release: images and settings first, and version labels and checksums
 * only counted. docs/reference/history-api.md describes the result.
 *
 * Owner    the caller's storage; a zeroed struct is empty. All calls take the same tree, which
 * holds the contents and records failures. Thread   any: pure functions. Limit    each list names
 * RELEASE_SUMMARY_LISTED changes, and counts the rest. Promise  only the descriptions are read, so
 * it reveals nothing that they hide.
 */
#ifndef HISTORY_RELEASES_RELEASE_SUMMARY_H
#define HISTORY_RELEASES_RELEASE_SUMMARY_H

#include "schema/tree.h"

#define RELEASE_SUMMARY_LISTED 20

enum release_summary_part {
    RELEASE_SUMMARY_IMAGES,
    RELEASE_SUMMARY_SETTINGS,
    RELEASE_SUMMARY_METADATA,
    RELEASE_SUMMARY_CREATED,
    RELEASE_SUMMARY_DELETED,
    RELEASE_SUMMARY_VERSION_LABELS, /* From here on, they are only counted. */
    RELEASE_SUMMARY_CHECKSUMS,
    RELEASE_SUMMARY_HOOKS,
    RELEASE_SUMMARY_OBJECTS,
    RELEASE_SUMMARY_PARTS
};

struct release_summary {
    uint32_t counts[RELEASE_SUMMARY_PARTS];
    struct doc lists[RELEASE_SUMMARY_VERSION_LABELS];
    struct doc hook_types; /* As a set. */
    struct doc charts;     /* The changes of chart labels, as a set of "NAME OLD → NEW". */
    struct doc seen;       /* The objects, as a set. */
};

struct diff_field;

/* The part in which a changed field is counted. */
enum release_summary_part release_summary_part_of(const struct diff_field *field);

/* Whether a change, as query_describe() gives it, has nothing but version labels and checksums. */
bool release_summary_is_version_only(const struct doc *item);

/* Add a change as query_describe() gives it, newest first. `work` holds only temporary data. */
void release_summary_add(struct release_summary *summary, struct tree *tree, struct tree *work,
    const struct doc *item, bool is_hook);

struct doc release_summary_finish(const struct release_summary *summary, struct tree *tree);

#endif
