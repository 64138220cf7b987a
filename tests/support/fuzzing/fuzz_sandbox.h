/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Isolation for fuzz targets that use real files or sockets. An input chooses paths and addresses,
 * so a bug that it finds must not reach the machine or its network.
 *
 * Promise  the process has only a loopback interface of its own. It can write only to FUZZ_SCRATCH,
 *          its working directory, and the directories in its arguments.
 */
#ifndef SUPPORT_FUZZING_FUZZ_SANDBOX_H
#define SUPPORT_FUZZING_FUZZ_SANDBOX_H

/* A small tmpfs that ends with the process. It also hides the sockets of the machine's services. */
#define FUZZ_SCRATCH "/run"

/* Call it from LLVMFuzzerInitialize(). Without root, it exits with 77, which skips the test. */
void fuzz_sandbox_enter(int count, char *const *arguments);

#endif
