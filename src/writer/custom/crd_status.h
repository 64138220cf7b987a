/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The status of a CustomResourceDefinition (CRD). It is computed in the entry that writes the CRD,
 * so a kind is established as soon as its create returns.
 *
 * Owner    what is set belongs to the arena of the writing.
 * Thread   any: functions of their input.
 */
#ifndef WRITER_CUSTOM_CRD_STATUS_H
#define WRITER_CUSTOM_CRD_STATUS_H

#include "writer/admission/admission_rules.h"

#define CRD_STATUS_FINALIZER "customresourcecleanup.apiextensions.k8s.io"

/* Set acceptedNames, storedVersions and the conditions. ERR_FORBIDDEN for a reserved resource. */
MUST_USE enum err crd_status_admit(const struct admission *admission);

/* Add the finalizer to a CRD that is being deleted, so that it remains until its custom resources
 * are gone. */
void crd_status_begin_deletion(struct writing *writing, struct doc *object);

#endif
