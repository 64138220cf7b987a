/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a node that lists Nodes sees of the others: the way to their pods. The agents of the first
 * release look for it there; later ones read NodeRoutes.
 *
 * A node that lists all pods, for NetworkPolicies, sees only their labels, addresses, node, phase
 * and named ports. The fields stay where a Pod has them, so agents of every release can read them.
 *
 * Owner    only the files exchange*.c include this.
 * Thread   the front's thread.
 */
#ifndef API_EXCHANGE_NEIGHBOUR_H
#define API_EXCHANGE_NEIGHBOUR_H

#include "api/exchange_impl.h"

/* Called when the form of a list or watch was chosen: a node's list of Nodes has one of its own,
 * and what is measured is made for each answer. */
void exchange_neighbour_choose(struct exchange *exchange);

/* As object_doc_of(), in that form: what a node does not see does not select anything either. What
 * is secret stays sealed (exchange_unseal()). */
MUST_USE enum err exchange_neighbour_doc(struct exchange *exchange, const struct object *object,
    unsigned flags, struct arena *arena, struct doc *out_doc);

/* Whether a watch in that form would show nothing new of the change. */
bool exchange_neighbour_hides(const struct exchange *exchange, const struct change *change);

#endif
