/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A TLS 1.3 client that has the keys of a record layer, and puts any bytes into authentic records.
 *
 * Owner    the test or fuzz target; any failure in here aborts it.
 */
#ifndef SUPPORT_TLS_FORGER_H
#define SUPPORT_TLS_FORGER_H

#include "security/tls/tls_record.h"

struct tls_forger {
    struct tls_record *server;
    struct buffer from_server;
    struct buffer to_server;
    struct buffer received; /* The plaintext that the server has read. */
    uint8_t secret[SHA256_DIGEST_LENGTH];
    uint8_t sequence;
};

void tls_forger_init(struct tls_forger *forger);
void tls_forger_deinit(struct tls_forger *forger);

/* Append a record to `to_server`. `inner` is its content, content type and padding. At most 255
 * records may have the same key. */
void tls_forger_seal(struct tls_forger *forger, struct bytes inner);
void tls_forger_update_key(struct tls_forger *forger);

/* Let the server read `to_server` in chunks of `chunk_size`, with a buffer of `read_size`. */
enum err tls_forger_deliver(struct tls_forger *forger, size_t chunk_size, size_t read_size);

#endif
