/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sorts the findings of a dry run into the lists of its response, and derives the verdict. The
 * server and the client's image check share it.
 *
 * Thread   any: pure functions. Failures are recorded in the tree.
 */
#ifndef HISTORY_BREAKAGE_BREAKAGE_VERDICT_H
#define HISTORY_BREAKAGE_BREAKAGE_VERDICT_H

#include "history/breakage/breakage.h"

/* Its value has a line "ID: REASON" for each accepted finding about the annotated object. */
#define BREAKAGE_ACCEPT_ANNOTATION "reckon.dev/accept-breakage"

/* The reason with which the `lines` of that annotation accept the finding; or empty. */
struct bytes breakage_verdict_accepted(struct bytes lines, struct bytes id);

/* Complete `item`, which names the subject, and append it to "breakage", "uncertain" or "accepted"
 * in `answer`. The finding's texts are borrowed. */
void breakage_verdict_add(
    struct tree *tree, const struct breakage_finding *finding, struct doc item, struct doc *answer);

/* Set "verdict" in the otherwise complete `answer` to "breaks", "uncertain" or "fine". */
void breakage_verdict_set(struct tree *tree, struct doc *answer);

#endif
