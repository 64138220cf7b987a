/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The validation of a CustomResourceDefinition, beyond its metadata: names, versions, structural
 * schemas, defaults, CEL rules and their estimated costs.
 *
 * Errors have Kubernetes' paths, which are those of its internal form: what all versions have in
 * common is reported at spec.validation, spec.subresources and spec.additionalPrinterColumns.
 *
 * Owner    the issues' arena.
 * Thread   any.
 * Limit    those of crd.h; each is reported as an issue.
 * Promise  crd_compile() accepts a definition that has no issues. A schema that an update leaves
 *          unchanged is not checked again.
 */
#ifndef CRD_CRD_VALIDATE_H
#define CRD_CRD_VALIDATE_H

#include "schema/issues.h"
#include "schema/tree.h"

/* Check `object`, decoded and defaulted; `old` is NULL for a new one. */
void crd_validate(const struct doc *object, const struct doc *old, struct issues *issues);

/* Append a warning to the array `warnings` for each string format in `object` that is ignored. */
void crd_validate_warn(struct tree *tree, const struct doc *object, struct doc *warnings);

#endif
