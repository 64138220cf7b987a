/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validation of the three kinds of SubjectAccessReview.
 *
 * Owner    the issues' arena.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_GROUPS_AUTHORIZATION_ACCESS_REVIEW_H
#define SCHEMA_GROUPS_AUTHORIZATION_ACCESS_REVIEW_H

#include "schema/issues.h"

/* `namespace` is that of a LocalSubjectAccessReview, and empty for the other kinds. */
void access_review_check(
    const struct doc *review, bool is_self, struct bytes namespace, struct issues *issues);

/* The status.evaluationError of a valid review: the authorizer's `failure`, which may be empty,
 * followed by the selectors that cannot be parsed. */
struct bytes access_review_evaluation_error(
    const struct doc *spec, struct bytes failure, struct arena *arena);

#endif
