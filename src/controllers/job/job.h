/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Job reactor: pods that run until enough of them have succeeded.
 *
 * A key is that of a Job, or of a pod that a Job left behind. All that one look decides is one
 * command: pods that are counted, made and deleted, and the Job's status.
 *
 * Owner    nobody: a constant.
 */
#ifndef CONTROLLERS_JOB_JOB_H
#define CONTROLLERS_JOB_JOB_H

#include "controllers/reactor.h"

extern const struct reactor job_reactor;

#endif
