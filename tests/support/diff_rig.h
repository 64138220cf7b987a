/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Objects that change by chance, for tests of what differs between two versions.
 *
 * Owner    create/destroy.
 */
#ifndef SUPPORT_DIFF_RIG_H
#define SUPPORT_DIFF_RIG_H

#include "history/diff/diff.h"
#include "support/dice.h"

struct diff_rig {
    struct arena arena;
    struct tree tree;
};

struct diff_rig *diff_rig_create(void);

/* Fails the test where the tree has failed. */
void diff_rig_destroy(struct diff_rig *rig);

/* Forget all documents. */
void diff_rig_reset(struct diff_rig *rig);

struct doc diff_rig_parse(struct diff_rig *rig, const char *json);

/* Fail the test where the fields are not shown as `expected`. */
void diff_rig_assert_text(
    struct diff_rig *rig, const struct diff *diff, enum diff_form form, const char *expected);

/* One of some objects that a Kubernetes API server answered with, and its kind. */
struct doc diff_rig_object(
    struct diff_rig *rig, struct dice *dice, const struct schema_kind **out_kind);

/* `doc` after `changes` of its values were changed, taken out, doubled or moved. */
struct doc diff_rig_change(
    struct diff_rig *rig, struct dice *dice, const struct doc *doc, unsigned changes);

#endif
