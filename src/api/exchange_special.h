/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What is asked for beside stored objects: subresources with a meaning of their own, and kinds
 * that are answered but never stored.
 *
 * Owner    exchange.c asks here first; only the files exchange*.c include this.
 * Thread   the front's thread.
 */
#ifndef API_EXCHANGE_SPECIAL_H
#define API_EXCHANGE_SPECIAL_H

#include "api/exchange_impl.h"

/* What carries the request out that the route names; NULL where the verb's own function does. */
exchange_step_fn exchange_special_find(const struct route *route);

/* One function for each line of the table in exchange_special.c. */
void exchange_bind_pod(struct exchange *exchange);
void exchange_check_components(struct exchange *exchange);
void exchange_evict_pod(struct exchange *exchange);
void exchange_scale_object(struct exchange *exchange);
void exchange_request_token(struct exchange *exchange);
void exchange_ask_node(struct exchange *exchange);
void exchange_proxy_node(struct exchange *exchange);
void exchange_proxy_pod(struct exchange *exchange);
void exchange_proxy_service(struct exchange *exchange);
void exchange_review_self(struct exchange *exchange);
void exchange_review_token(struct exchange *exchange);
void exchange_review_access(struct exchange *exchange);
void exchange_review_rules(struct exchange *exchange);
void exchange_review_contents(struct exchange *exchange);

#endif
