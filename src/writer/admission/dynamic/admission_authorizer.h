/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The answers to the CEL variable `authorizer`.
 */
#ifndef WRITER_ADMISSION_DYNAMIC_ADMISSION_AUTHORIZER_H
#define WRITER_ADMISSION_DYNAMIC_ADMISSION_AUTHORIZER_H

#include "cel/cel_value.h"
#include "writer/writing.h"

/* Whether the caller, or the service account that `access` names, has that access. A failure is
 * recorded in writing->tree. */
bool admission_authorizer_allows(struct writing *writing, const struct cel_access *access);

#endif
