/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The functions that stand in for the log in every api_rig. Their `data` is the rig.
 *
 * Owner    the test file, which has a process of its own, and may replace or add functions.
 */
#ifndef SUPPORT_API_RIG_OPS_H
#define SUPPORT_API_RIG_OPS_H

#include "api/core.h"

extern struct core_ops api_rig_ops;

#endif
