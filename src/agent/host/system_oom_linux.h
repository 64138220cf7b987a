/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the processes that the kernel killed because the whole machine was out of memory.
 *
 * Thread   any; does not block.
 */
#ifndef AGENT_HOST_SYSTEM_OOM_LINUX_H
#define AGENT_HOST_SYSTEM_OOM_LINUX_H

#include <stdbool.h>

#define SYSTEM_OOM_MESSAGE_SIZE 192

/* Open the kernel's log at its end. The caller closes the descriptor. -1 and errno on failure. */
int system_oom_open(void);

/* Read up to the next victim, and write the message of the kubelet's event SystemOOM. Returns false
 * if there is none yet. */
bool system_oom_next(int log, char out_message[SYSTEM_OOM_MESSAGE_SIZE]);

#endif
