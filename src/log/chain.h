/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The hash chain: c(i) = SHA-256(c(i-1) || header(i)), computed when an entry is committed.
 *
 * c(0) is 32 zero bytes. Barriers and configurations have no header; theirs is made of their type
 * and body, so that membership is part of what the chain proves (docs/internals/formats/entry.md).
 *
 * Thread   any: pure functions.
 */
#ifndef LOG_CHAIN_H
#define LOG_CHAIN_H

#include "log/entry.h"
#include "log/run.h"

struct chain {
    uint8_t hash[ENTRY_HASH_SIZE];
};

/* Advance `chain` over `entry`. */
void chain_step(struct chain *chain, const struct entry *entry);

#endif
