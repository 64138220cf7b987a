/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the code of the children that unpack an archive in this process, where libFuzzer sees it.
 */
#ifndef SUPPORT_FUZZING_FUZZ_UNPACK_H
#define SUPPORT_FUZZING_FUZZ_UNPACK_H

#include "agent/images/children/unpack_proxy_linux.h"

/* Like unpack_proxy_run(). An empty `diff_id` matches every layer. */
MUST_USE enum err fuzz_unpack(struct unpack_job *job, struct error *error);

#endif
