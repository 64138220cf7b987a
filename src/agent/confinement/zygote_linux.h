/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A child that forks further children for the agent, which saves an exec and the dynamic linking
 * for each. The zygote is not confined, and reads only the agent's requests. Its forks are children
 * of the agent, like those of child_start(), and confine themselves.
 *
 *   agent: ZYGOTE_FORK, with the new child's channel ──▶ zygote
 *   agent ◀── ZYGOTE_FORKED, with a process ID or a negative errno value (4 bytes)
 *
 * Thread   a fork is killed when the thread that started the zygote exits.
 */
#ifndef AGENT_CONFINEMENT_ZYGOTE_LINUX_H
#define AGENT_CONFINEMENT_ZYGOTE_LINUX_H

#include "agent/confinement/child_channel_linux.h"

#define ZYGOTE_NAME "reckon-zygote"

enum { ZYGOTE_FORK = CHILD_FIRST_TYPE, ZYGOTE_FORKED };
enum { ZYGOTE_NUMBER_SIZE = 4 };

/* In the zygote. Returns only in a fork, which has the name `name` and its own CHILD_CHANNEL_FD.
 * Exits when the agent closes the channel. */
void zygote_serve(const char *name);

#endif
