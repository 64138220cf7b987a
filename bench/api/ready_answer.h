/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A process that has one answer ready: it copies, seals and sends it to whoever asks, whatever is
 * asked. No server can be faster over the same kind of connection.
 *
 * Owner    create/destroy; destroy ends the process.
 * Thread   one, outside of callbacks.
 */
#ifndef API_READY_ANSWER_H
#define API_READY_ANSWER_H

#include <sys/types.h>

#include "base/bytes.h"

struct ready_answer {
    pid_t process;
    char address[64];
};

/* Serve `body` with the certificate and key of the server in `server_dir`, to one connection after
 * the other; ends the program where that cannot be. With `flushes`, it writes and flushes 1 KiB
 * before each response. */
void ready_answer_create(
    struct ready_answer *answer, const char *server_dir, struct bytes body, bool flushes);
void ready_answer_destroy(struct ready_answer *answer);

#endif
