/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Job controller: runs pods until enough of them have succeeded.
 *
 * A key names a Job, or a pod that a Job left behind. All decisions of one reconcile run form one
 * command: the pods that are counted, created and deleted, and the Job's status.
 *
 * Owner    nobody: a constant.
 */
#ifndef CONTROLLERS_JOB_JOB_H
#define CONTROLLERS_JOB_JOB_H

#include "controllers/reactor.h"

extern const struct reactor job_reactor;

#endif
