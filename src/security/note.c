/* SPDX-License-Identifier: Apache-2.0 */
#include "security/note.h"

#include <inttypes.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/try.h"
#include "security/derived.h"
#include "security/openssl.h"

#define PURPOSE "reckon: checkpoints of the log, 1"
#define DASH "\xe2\x80\x94 " /* A signature line starts with an em dash and a space. */

enum {
    ED25519 = 1, /* The C2SP signature types. */
    COSIGNATURE_V1 = 4,
    TIME_SIZE = 8,
    KEY_SIZE = 32,
    SIGNATURE_SIZE = 64,
    ID_SIZE = 4,
    ID_DIGITS = 2 * ID_SIZE,
    PEM_MAX = 1024
};

struct note_key {
    EVP_PKEY *key;
    char name[NOTE_NAME_MAX + 1];
    uint8_t typed[1 + KEY_SIZE]; /* The signature type, then the public key. */
    uint8_t id[ID_SIZE];
};

static void release_digest(EVP_MD_CTX **context)
{
    EVP_MD_CTX_free(*context);
    *context = NULL;
}

/* -- The key ----------------------------------------------------------------------------------- */

/* C2SP forbids spaces in a key name, and "+", which separates the fields of a verifier key. */
static bool is_name(struct bytes name)
{
    for (size_t i = 0; i < name.size; i++) {
        if (name.base[i] <= ' ' || name.base[i] == '+' || name.base[i] >= 0x7f) {
            return false;
        }
    }
    return name.size > 0 && name.size <= NOTE_NAME_MAX;
}

/* Wrap a public key or key pair. Takes ownership of `key`, even on failure. */
static enum err wrap_key(struct bytes name, uint8_t type, EVP_PKEY *key, struct note_key **out_key)
{
    struct note_key *created = calloc(1, sizeof *created);
    size_t size = KEY_SIZE;
    uint8_t hash[SHA256_SIZE];

    if (created == NULL || key == NULL ||
        EVP_PKEY_get_raw_public_key(key, created->typed + 1, &size) <= 0) {
        EVP_PKEY_free(key);
        free(created);
        return ERR_NO_MEMORY;
    }
    created->key = key;
    created->typed[0] = type;
    memcpy(created->name, name.base, name.size);
    sha256_of_parts((struct bytes[]){name, bytes_of_string("\n"),
                        bytes_of(created->typed, sizeof created->typed)},
        3, hash);
    memcpy(created->id, hash, sizeof created->id);
    *out_key = created;
    return ERR_OK;
}

enum err note_key_derive(
    struct bytes ca_key, const char *name, struct note_key **out_key, struct error *error)
{
    uint8_t seed[KEY_SIZE];
    enum err err = is_name(bytes_of_string(name)) ? ERR_OK : ERR_INVALID;

    if (err != ERR_OK) {
        return error_set(error, err, "%s is not a valid key name", name);
    }
    TRY(derived_secret(ca_key, PURPOSE, seed, sizeof seed, error));
    err = wrap_key(bytes_of_string(name), ED25519,
        EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, sizeof seed), out_key);
    OPENSSL_cleanse(seed, sizeof seed);
    return err == ERR_OK ? err
                         : openssl_fail(error, err, "cannot derive the checkpoint signing key");
}

/* Parse a verifier key of the form NAME+ID+KEY. ERR_MALFORMED for any other line. */
static enum err read_line(struct bytes line, struct note_key **out_key)
{
    AUTO(buffer_deinit) struct buffer typed = {.size_max = 1 + KEY_SIZE + 2};
    struct bytes name;
    struct bytes id;
    char digits[ID_DIGITS];

    if (!text_next(&line, '+', &name) || !text_next(&line, '+', &id) || !is_name(name) ||
        id.size != ID_DIGITS || base64_decode(line, &typed) != ERR_OK ||
        typed.size != 1 + KEY_SIZE ||
        (typed.base[0] != ED25519 && typed.base[0] != COSIGNATURE_V1)) {
        return ERR_MALFORMED;
    }
    TRY(wrap_key(name, typed.base[0],
        EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, typed.base + 1, KEY_SIZE), out_key));
    text_write_hex(bytes_of((*out_key)->id, ID_SIZE), digits);
    if (memcmp(digits, id.base, sizeof digits) != 0) {
        note_key_destroy(out_key);
        return ERR_MALFORMED;
    }
    return ERR_OK;
}

enum err note_key_read(struct bytes text, struct note_key **out_key, struct error *error)
{
    struct bytes line;
    enum err err = ERR_MALFORMED;

    while (err == ERR_MALFORMED && text_next(&text, '\n', &line)) {
        err = read_line(text_trim(line), out_key);
    }
    return err == ERR_OK
               ? err
               : error_set(error, err, "no public key found: expected a line NAME+ID+KEY");
}

void note_key_destroy(struct note_key **pointer)
{
    struct note_key *key = *pointer;

    *pointer = NULL;
    if (key != NULL) {
        EVP_PKEY_free(key->key);
        free(key);
    }
}

const char *note_key_name(const struct note_key *key)
{
    return key->name;
}

enum err note_key_publish(const struct note_key *key, struct buffer *out_text)
{
    AUTO(openssl_bio_release) BIO *pem = BIO_new(BIO_s_mem());
    char head[NOTE_NAME_MAX + ID_DIGITS + 3];
    char digits[ID_DIGITS + 1] = "";
    char *base = NULL;
    int size;

    text_write_hex(bytes_of(key->id, sizeof key->id), digits);
    size = snprintf(head, sizeof head, "%s+%s+", key->name, digits);
    TRY(buffer_append(out_text, head, (size_t)size));
    TRY(base64_encode(bytes_of(key->typed, sizeof key->typed), out_text));
    TRY(buffer_append(out_text, "\n", 1));
    if (pem == NULL || PEM_write_bio_PUBKEY(pem, key->key) <= 0) {
        return openssl_fail(NULL, ERR_NO_MEMORY, "cannot write a public key");
    }
    size = (int)BIO_get_mem_data(pem, &base);
    return buffer_append(out_text, base, (size_t)size);
}

/* -- Notes ------------------------------------------------------------------------------------- */

enum err note_sign(const struct note_key *key, struct bytes text, struct buffer *out_note)
{
    AUTO(release_digest) EVP_MD_CTX *context = EVP_MD_CTX_new();
    uint8_t signature[ID_SIZE + SIGNATURE_SIZE];
    char head[NOTE_NAME_MAX + sizeof DASH + 2];
    size_t size = SIGNATURE_SIZE;
    int head_size = snprintf(head, sizeof head, "\n" DASH "%s ", key->name);

    memcpy(signature, key->id, ID_SIZE);
    if (context == NULL || EVP_DigestSignInit(context, NULL, NULL, NULL, key->key) <= 0 ||
        EVP_DigestSign(context, signature + ID_SIZE, &size, text.base, text.size) <= 0) {
        return openssl_fail(NULL, ERR_NO_MEMORY, "cannot sign a checkpoint");
    }
    TRY(buffer_append(out_note, text.base, text.size));
    TRY(buffer_append(out_note, head, (size_t)head_size));
    TRY(base64_encode(bytes_of(signature, sizeof signature), out_note));
    return buffer_append(out_note, "\n", 1);
}

/* Append what a cosignature signs before the text: its time, which is big-endian at `time`. */
static enum err write_cosignature_head(const uint8_t *time, struct buffer *out)
{
    char head[64];
    uint64_t seconds = 0;

    for (unsigned i = 0; i < TIME_SIZE; i++) {
        seconds = seconds << 8 | time[i];
    }
    (void)snprintf(head, sizeof head, "cosignature/v1\ntime %" PRIu64 "\n", seconds);
    return buffer_append(out, head, strlen(head));
}

/* Whether `line` is a signature of `text` by this key. */
static bool is_signature(const struct note_key *key, struct bytes line, struct bytes text)
{
    AUTO(release_digest) EVP_MD_CTX *context = EVP_MD_CTX_new();
    const bool has_time = key->typed[0] == COSIGNATURE_V1;
    const size_t offset = has_time ? ID_SIZE + TIME_SIZE : ID_SIZE;
    AUTO(buffer_deinit) struct buffer signature = {.size_max = offset + SIGNATURE_SIZE + 2};
    AUTO(buffer_deinit) struct buffer message = {.size_max = (size_t)2 * NOTE_SIZE_MAX};
    struct bytes name;
    bool is_valid;

    if (!text_begins(line, DASH)) {
        return false;
    }
    line = bytes_of(line.base + strlen(DASH), line.size - strlen(DASH));
    if (!text_next(&line, ' ', &name) || !text_is(name, key->name) ||
        base64_decode(line, &signature) != ERR_OK || signature.size != offset + SIGNATURE_SIZE ||
        memcmp(signature.base, key->id, ID_SIZE) != 0) {
        return false;
    }
    if ((has_time && write_cosignature_head(signature.base + ID_SIZE, &message) != ERR_OK) ||
        buffer_append(&message, text.base, text.size) != ERR_OK) {
        return false;
    }
    is_valid = context != NULL && EVP_DigestVerifyInit(context, NULL, NULL, NULL, key->key) > 0 &&
               EVP_DigestVerify(context, signature.base + offset, SIGNATURE_SIZE, message.base,
                   message.size) == 1;
    ERR_clear_error();
    return is_valid;
}

/* The offset of the signatures, which follow the last empty line; 0 if there is no such line. */
static size_t find_signatures(struct bytes note)
{
    for (size_t i = note.size; i > 1; i--) {
        if (note.base[i - 1] == '\n' && note.base[i - 2] == '\n') {
            return i;
        }
    }
    return 0;
}

/* The text of a note; empty if it is not one. */
static struct bytes text_of(struct bytes note)
{
    size_t at = note.size <= NOTE_SIZE_MAX ? find_signatures(note) : 0;

    return bytes_of(note.base, at > 0 ? at - 1 : 0);
}

static bool has_signature(const struct note_key *key, struct bytes lines, struct bytes text)
{
    struct bytes line;

    while (text.size > 0 && text_next(&lines, '\n', &line)) {
        if (is_signature(key, line, text)) {
            return true;
        }
    }
    return false;
}

enum err note_open(const struct note_key *key, struct bytes note, struct bytes *out_text)
{
    const struct bytes text = text_of(note);

    if (text.size == 0 ||
        !has_signature(key, bytes_of(note.base + text.size, note.size - text.size), text)) {
        return ERR_UNAUTHORIZED;
    }
    *out_text = text;
    return ERR_OK;
}

bool note_is_cosigned(const struct note_key *key, struct bytes note, struct bytes lines)
{
    return has_signature(key, lines, text_of(note));
}

/* Take the next line. Returns false unless it ends with a line feed. */
static bool next_line(struct bytes *rest, struct bytes *out_line)
{
    const uint8_t *end = rest->base + rest->size;

    return text_next(rest, '\n', out_line) && out_line->base + out_line->size < end;
}

bool note_next(struct bytes *rest, struct bytes *out_note)
{
    const uint8_t *begin = NULL; /* The start of the latest paragraph, or NULL. */
    bool is_over = false;        /* An empty line has ended that paragraph. */
    struct bytes line;

    while (next_line(rest, &line)) {
        if (line.size == 0) {
            is_over = true;
        } else if (begin != NULL && is_over && text_begins(line, DASH)) {
            while (text_begins(*rest, DASH) && memchr(rest->base, '\n', rest->size) != NULL) {
                (void)next_line(rest, &line);
            }
            *out_note = bytes_of(begin, (size_t)(line.base + line.size + 1 - begin));
            return true;
        } else if (begin == NULL || is_over) {
            begin = line.base;
            is_over = false;
        }
    }
    return false;
}
