/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A request as policies and webhooks see it.
 *
 * Owner    exchange_admission.c; only the files exchange*.c include this.
 * Thread   the front's thread.
 */
#ifndef API_ADMISSION_EXCHANGE_ADMISSION_H
#define API_ADMISSION_EXCHANGE_ADMISSION_H

#include "api/exchange_impl.h"

/* The caller for a writing_source whose `data` is the exchange. */
struct admission_caller exchange_admission_caller(struct exchange *exchange);

/*
 * Admit a request for the route's subresource that is no plain write of the object. `object` is of
 * the subresource's kind and may be replaced; `old` may be NULL. The request needs exchange->view
 * and a noted attempt, because it may begin anew. False: it does not go on from here.
 */
bool exchange_admit(struct exchange *exchange, enum admission_operation operation,
    struct doc *object, const struct doc *old);

/* The same for a request through a proxy. */
bool exchange_admit_proxy(struct exchange *exchange);

/* Name the fields that were pruned from a custom resource in an audit annotation. */
void exchange_admission_note_pruned(struct exchange *exchange, const struct issues *unknown);

#endif
