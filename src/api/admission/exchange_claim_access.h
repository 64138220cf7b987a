/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The permissions that an update of a ResourceClaim's status needs beside resourceclaims/status:
 * resourceclaims/binding for the allocation, and resourceclaims/driver for a driver's devices
 * (kubernetes, pkg/registry/resource/utils.go).
 *
 * Thread   the API I/O thread.
 */
#ifndef API_ADMISSION_EXCHANGE_CLAIM_ACCESS_H
#define API_ADMISSION_EXCHANGE_CLAIM_ACCESS_H

#include "api/exchange.h"

/* Whether the actor may turn `old` into the valid exchange->doc, which may be of any kind. False:
 * the request has failed, or waits for the authorization webhook. */
bool exchange_claim_access_check(struct exchange *exchange, const struct doc *old);

#endif
