/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What is different in the API of a mirror (state/mirror.h).
 *
 * Owner    an exchange; only the files exchange*.c include this.
 * Thread   the front's thread.
 */
#ifndef API_MIRROR_EXCHANGE_MIRROR_H
#define API_MIRROR_EXCHANGE_MIRROR_H

#include "api/exchange_impl.h"

/* On a mirror, refuse a write and return false, or warn of a gap that is open. */
bool exchange_mirror_allow(struct exchange *exchange);

/* Warn if the point in time that was read lies in a gap. */
void exchange_mirror_warn_of_gap(struct exchange *exchange);

/* GET /record/mirror. */
void exchange_mirror_status(struct exchange *exchange);

/* Whether it is a POST to "/" of a mirror. A webhook posts to the URL of its kubeconfig, so what
 * `reckon kubeconfig` prints can be given to kube-apiserver as it is. */
bool exchange_mirror_is_audit(const struct exchange *exchange);

/* Authorize such a request, and pass its events on. */
void exchange_mirror_take_audit(struct exchange *exchange);

#endif
