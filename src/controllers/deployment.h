/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Deployment reactor: a ReplicaSet per pod template, and the way from one to the next.
 *
 * A key is that of a Deployment. All that one look decides (a new ReplicaSet, new sizes, the
 * Deployment's own status and revision) is one command. Sizes come from rolling.h; the annotations,
 * conditions, reasons, messages and Events are those that kubectl reads and Kubernetes writes
 * (docs/internals/decisions/0070-rollouts.md names where we differ).
 *
 * Owner    nobody: a constant.
 */
#ifndef CONTROLLERS_DEPLOYMENT_H
#define CONTROLLERS_DEPLOYMENT_H

#include "controllers/reactor.h"

extern const struct reactor deployment_reactor;

#endif
