/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The webhook steps of the admission chain. Results come from writing_source.webhook_cache
 * (webhook_cache.h). Without a cache, as in simulations, and in forks, matching webhooks are
 * skipped with a warning.
 *
 * Thread   any but the core thread, because the first use of a configuration compiles it.
 * Errors   as in admission_chain.h.
 */
#ifndef WRITER_WEBHOOK_WEBHOOK_H
#define WRITER_WEBHOOK_WEBHOOK_H

#include "writer/admission/dynamic/admission_chain.h"

/* Run the mutating webhooks of the chain's current round, one after another. */
MUST_USE enum err webhook_mutate(struct admission_chain *chain);

/* Run the validating webhooks. All of their calls are opened at once. */
MUST_USE enum err webhook_validate(struct admission_chain *chain);

/* Whether any webhook has a rule that matches pod creation. Selectors are ignored. */
bool webhook_covers_pods(const struct view *view);

/* Add an issue for each match condition of a webhook configuration that does not compile. */
void webhook_check_conditions(const struct doc *configuration, struct issues *issues);

#endif
