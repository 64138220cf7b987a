/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Signed notes (C2SP signed-note): plain text followed by Ed25519 signatures (RFC 8032).
 *
 * The cluster's key is derived from the CA key, so every server has it without key distribution.
 * The public key is published as a one-line C2SP verifier key followed by a PEM block, so that
 * openssl can read the same file.
 *
 * Owner    the creator of a key.
 * Thread   any: keys are immutable.
 * Limit    NOTE_SIZE_MAX bytes per note, NOTE_NAME_MAX per key name.
 */
#ifndef SECURITY_NOTE_H
#define SECURITY_NOTE_H

#include "base/buffer.h"
#include "base/error.h"

#define NOTE_SIZE_MAX (16u << 10)
#define NOTE_NAME_MAX 128

struct note_key;

/* Derive the signing key from `ca_key`, an EC private key in PEM, and call it `name`.
 * ERR_MALFORMED, ERR_UNSUPPORTED, ERR_NO_MEMORY. */
MUST_USE enum err note_key_derive(
    struct bytes ca_key, const char *name, struct note_key **out_key, struct error *error);

/* Parse the public key line that note_key_publish() writes, or that of a witness's Ed25519
 * cosignatures (C2SP tlog-cosignature). Other lines are ignored. ERR_MALFORMED, ERR_NO_MEMORY. */
MUST_USE enum err note_key_read(struct bytes text, struct note_key **out_key, struct error *error);

/* Free the key and set `*key` to NULL. It may already be NULL. */
void note_key_destroy(struct note_key **key);

/* Lives as long as the key. */
const char *note_key_name(const struct note_key *key);

/* Append the public key, as a verifier key line and in PEM. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err note_key_publish(const struct note_key *key, struct buffer *out_text);

/* Append `text`, which must end with a line feed, and its signature. `key` must come from
 * note_key_derive(). ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err note_sign(const struct note_key *key, struct bytes text, struct buffer *out_note);

/* Take the next complete note from a concatenation of notes, skipping other lines. Returns false if
 * there is none. */
bool note_next(struct bytes *rest, struct bytes *out_note);

/* Verify a note and return its text, which points into `note`. ERR_UNAUTHORIZED unless `key` signed
 * it. */
MUST_USE enum err note_open(const struct note_key *key, struct bytes note, struct bytes *out_text);

/* Whether one of `lines` is a signature of the text of `note` by `key`. */
bool note_is_cosigned(const struct note_key *key, struct bytes note, struct bytes lines);

#endif
