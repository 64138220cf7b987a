/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pod fields that a node does not support. A pod that sets one is refused with the field's name.
 *
 * refused_field.def lists them. The test twin/pods compares the effect of the other fields with the
 * kubelet's, and fails if a field has neither a case nor a reason in tests/twin/pods/coverage.py.
 *
 * Owner    nobody.
 * Thread   any: pure functions.
 */
#ifndef AGENT_REFUSED_FIELD_H
#define AGENT_REFUSED_FIELD_H

#include "agent/pod_spec.h"
#include "base/error.h"
#include "schema/schema.h"

/* Fails with ERR_UNSUPPORTED, naming the field, if the pod or its container `i` sets a refused
 * field. Other containers are not checked. */
MUST_USE enum err refused_field_find(
    const struct pod_spec *spec, uint32_t i, bool has_selinux, struct error *error);

/* Like refused_field_find(), for a PodSpec with all its containers. */
MUST_USE enum err refused_field_find_in_spec(
    const struct doc *spec, bool has_selinux, struct error *error);

#endif
