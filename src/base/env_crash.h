/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports a fatal signal: the thread, its activities (crash/activity.h) and its stack trace.
 *
 * Thread   call on the main thread, before others start.
 */
#ifndef BASE_ENV_CRASH_H
#define BASE_ENV_CRASH_H

/* From now on, a crash is reported on standard error, and appended to the file `path`
 * (docs/internals/formats/crashes.md). The signal then has its former effect. */
void env_crash_catch(const char *path);

/* For the handlers of fatal signals: write the queued log output, and make sure that the process
 * ends within seconds, even if the handler blocks. */
void env_crash_begin_exit(void);

#endif
