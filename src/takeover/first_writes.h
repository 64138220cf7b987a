/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Predicts what a server would write on starting with a state: it creates the bootstrap objects and
 * runs the real controllers on a private copy, with the clock stopped and no node reacting.
 *
 * Each write is a finding. Deleting a running pod or users' data is a blocker, and so is starting a
 * rollout or creating a pod.
 *
 * Thread   one.
 */
#ifndef TAKEOVER_FIRST_WRITES_H
#define TAKEOVER_FIRST_WRITES_H

#include "base/env.h"
#include "state/view.h"
#include "takeover/findings.h"

/* Add the predicted writes to `findings`. `view` needs no secondary indexes, and the CAs are PEM
 * certificates. Returns the errors of genesis_command(). */
MUST_USE enum err first_writes_predict(struct env *env, const struct view *view, struct bytes ca,
    struct bytes proxy_ca, struct findings *findings);

#endif
