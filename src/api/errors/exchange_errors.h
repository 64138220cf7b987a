/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Steps of a request handler that send the error response themselves.
 *
 * Thread   the exchange's.
 * Promise  false means that the response has been sent. The exchange may then be gone, so
 *          the handler must return without using it.
 */
#ifndef API_ERRORS_EXCHANGE_ERRORS_H
#define API_ERRORS_EXCHANGE_ERRORS_H

#include "api/exchange_access.h"
#include "api/exchange_impl.h"

/* Send `failure`. Always returns false. */
static inline bool exchange_fail_with(struct exchange *exchange, struct failure failure)
{
    exchange_fail(exchange, failure);
    return false;
}

/* Send a Status with a printf-style message. Always returns false. */
#define exchange_reject(exchange, code, reason, ...)                                               \
    exchange_fail_with(exchange, failure_make(&(exchange)->arena, code, reason, __VA_ARGS__))
#define exchange_bad_request(exchange, ...)                                                        \
    exchange_reject(exchange, 400, "BadRequest", __VA_ARGS__)

/* Send the Status for `err`, unless it is ERR_OK. */
static inline bool exchange_check(struct exchange *exchange, enum err err)
{
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
    }
    return err == ERR_OK;
}

/* Send 403, unless the user is authorized for `action`. */
static inline bool exchange_check_access(
    struct exchange *exchange, const struct rbac_action *action)
{
    if (exchange_may(exchange, action)) {
        return true;
    }
    exchange_forbid(exchange, action);
    return false;
}

#endif
