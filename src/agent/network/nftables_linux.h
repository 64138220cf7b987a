/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The packet filter of the network namespace in which the calling thread is, by running nft(8).
 *
 * Thread   any.
 */
#ifndef AGENT_NETWORK_NFTABLES_LINUX_H
#define AGENT_NETWORK_NFTABLES_LINUX_H

#include "base/buffer.h"
#include "base/error.h"

/* Carry out `text`, written as nft(8) reads it, as one transaction. ERR_UNSUPPORTED: the kernel
 * refuses it, the error has its words. ERR_NO_MEMORY. */
MUST_USE enum err nftables_run(const char *text, struct error *error);

/* The same, and append what nft(8) would print, rules with their handles. */
MUST_USE enum err nftables_ask(const char *text, struct buffer *out_answer, struct error *error);

/* As nftables_run(), but the transaction also adds and deletes an empty table. Its name tells the
 * readers of the kernel's notifications that this process made the change. */
MUST_USE enum err nftables_run_marked(const char *text, struct error *error);

#define NFTABLES_MARKER_SIZE 32

/* The name of that table. */
void nftables_marker(char out_name[NFTABLES_MARKER_SIZE]);

#endif
