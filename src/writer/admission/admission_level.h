/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Refuses kinds and fields that some server of the cluster does not know yet.
 *
 * A server drops an unknown field when it updates an object, so a field that was accepted during a
 * rolling upgrade could be lost.
 *
 * Thread   any: a function of its input.
 */
#ifndef WRITER_ADMISSION_ADMISSION_LEVEL_H
#define WRITER_ADMISSION_ADMISSION_LEVEL_H

#include "writer/admission/admission_rules.h"

/* ERR_FORBIDDEN names the field and the servers that lag. O(1) once all servers are upgraded. */
MUST_USE enum err admission_level_check(const struct admission *admission);

#endif
