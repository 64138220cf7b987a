/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Admission of a Service's `spec.externalIPs`. Every node redirects traffic for these addresses, so
 * a Service must not name an address or port that the cluster itself uses (CVE-2020-8554).
 *
 * Owner    messages belong to the arena of the writing.
 * Thread   any: a function of its input.
 * Promise  an update that adds no address and no port is admitted.
 */
#ifndef WRITER_ADMISSION_ADMISSION_EXTERNAL_IPS_H
#define WRITER_ADMISSION_ADMISSION_EXTERNAL_IPS_H

#include "writer/admission/admission_rules.h"

/* ERR_FORBIDDEN: writing->failure names the address. ERR_NO_MEMORY, ERR_TOO_BIG, ERR_CORRUPT. */
MUST_USE enum err admission_external_ips_check(const struct admission *admission);

#endif
