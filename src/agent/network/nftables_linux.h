/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The packet filter of the network namespace in which the calling thread is, by libnftables.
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

struct nft_ctx;

/* As nftables_run(), over a netlink socket that stays open in `owner`, which is NULL at first. A
 * table with `flags owner` belongs to that socket, and lasts until it is closed. */
MUST_USE enum err nftables_hold(struct nft_ctx **owner, const char *text, struct error *error);
void nftables_release(struct nft_ctx **owner);

#endif
