/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fields of pods that a node cannot obey: a pod that sets one is refused with the field's name.
 *
 * refused_field.def lists them. Every field of a PodSpec is either in that list or used: the test
 * of this file walks the schema and knows where.
 *
 * Owner    nobody.
 * Thread   any: pure functions.
 */
#ifndef AGENT_REFUSED_FIELD_H
#define AGENT_REFUSED_FIELD_H

#include "agent/pod_spec.h"
#include "base/error.h"
#include "schema/schema.h"

/* Why fields of that name in `object` are refused; NULL: they are not. */
const char *refused_field_reason(const struct schema_struct *object, const char *field);

/* ERR_UNSUPPORTED, and which field it is, where the pod or its container `i` sets one of them; what
 * its other containers say is theirs. */
MUST_USE enum err refused_field_find(
    const struct pod_spec *spec, uint32_t i, bool has_selinux, struct error *error);

/* The same for a PodSpec with all its containers. */
MUST_USE enum err refused_field_find_in_spec(
    const struct doc *spec, bool has_selinux, struct error *error);

#endif
