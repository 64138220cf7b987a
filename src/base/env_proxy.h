/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The proxy settings of the process: HTTPS_PROXY and NO_PROXY. Their lower-case forms take
 * precedence, as in libcurl.
 *
 * Thread   any.
 * Promise  loopback addresses and the names of Services are always exceptions.
 */
#ifndef BASE_ENV_PROXY_H
#define BASE_ENV_PROXY_H

#include "base/buffer.h"

#define ENV_PROXY_LIST_MAX (256u << 10) /* More than Linux allows for a variable. */

/* Append the hosts that are reached directly, in the form of CURLOPT_NOPROXY, and a NUL.
 * ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err env_proxy_exceptions(struct buffer *out);

/* The URL of the proxy for HTTPS to "host:port"; NULL: connect directly. */
const char *env_proxy_find(const char *address);

#endif
