/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a function in a child process whose standard streams are a pseudo-terminal.
 *
 * Owner    the test; any failure in here fails the running test.
 */
#ifndef SUPPORT_FAKE_TERMINAL_H
#define SUPPORT_FAKE_TERMINAL_H

#define FAKE_TERMINAL_SCREEN_SIZE 8192

/* Type `typed`, call `run`, and return its result, from 0 to 255. `out_screen` gets the output. */
int fake_terminal_run(const char *typed, char out_screen[FAKE_TERMINAL_SCREEN_SIZE],
    int (*run)(void *data), void *data);

#endif
