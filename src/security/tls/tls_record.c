/* SPDX-License-Identifier: Apache-2.0 */
#include "security/tls/tls_record.h"

#include <openssl/err.h>
#include <openssl/hmac.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"

/* The nonce and the tag have these sizes in all three suites that are offered. */
enum {
    HEADER_SIZE = 5,
    NONCE_SIZE = 12,
    TAG_SIZE = 16,
    KEY_SIZE_MAX = 32,
    PLAIN_MAX = 1 << 14,
    CIPHERTEXT_MAX = PLAIN_MAX + 1 + TAG_SIZE, /* Padding counts as plaintext (RFC 8446, 5.4). */
    KEY_UPDATE_SIZE = 5,
};

static const uint8_t key_update[KEY_UPDATE_SIZE] = {SSL3_MT_KEY_UPDATE, 0, 0, 1, 0};

struct direction {
    uint8_t secret[SHA384_DIGEST_LENGTH];
    uint8_t key[KEY_SIZE_MAX];
    uint8_t iv[NONCE_SIZE];
    uint64_t sequence;
};

struct tls_record {
    EVP_CIPHER_CTX *cipher;        /* Shared by both directions, to save memory. */
    const struct direction *keyed; /* Whose key `cipher` has; NULL: neither's. */
    const EVP_MD *hash;
    struct direction in, out;
    struct buffer *output;
    struct buffer held;  /* An incomplete record, or the memory of `unread`. */
    struct bytes unread; /* Plaintext that did not fit into the caller's buffer. */
    uint8_t update_size; /* Bytes received of a KeyUpdate, which may span records. */
    bool owes_update;    /* The peer has asked for a KeyUpdate. */
};

/* -- Keys -------------------------------------------------------------------------------------- */

/* HKDF-Expand-Label with an empty context, for at most one block of the hash (RFC 8446, 7.1). */
static bool expand(
    const EVP_MD *hash, const uint8_t *secret, const char *label, uint8_t *out_key, size_t size)
{
    size_t label_size = strlen(label);
    uint8_t info[32] = {0, (uint8_t)size, (uint8_t)label_size};
    uint8_t block[EVP_MAX_MD_SIZE];
    bool is_done;

    CHECK(label_size + 5 <= sizeof info);
    memcpy(info + 3, label, label_size + 1); /* The terminator is the size of the context. */
    info[label_size + 4] = 1;
    is_done = HMAC(hash, secret, EVP_MD_get_size(hash), info, label_size + 5, block, NULL) != NULL;
    if (is_done) {
        memcpy(out_key, block, size);
    }
    OPENSSL_cleanse(block, sizeof block);
    return is_done;
}

static bool derive_keys(struct tls_record *record, struct direction *direction)
{
    size_t key_size = (size_t)EVP_CIPHER_CTX_get_key_length(record->cipher);

    CHECK(key_size <= KEY_SIZE_MAX);
    record->keyed = NULL;
    direction->sequence = 0;
    return expand(record->hash, direction->secret, "tls13 key", direction->key, key_size) &&
           expand(record->hash, direction->secret, "tls13 iv", direction->iv, NONCE_SIZE);
}

static bool update_keys(struct tls_record *record, struct direction *direction)
{
    return expand(record->hash, direction->secret, "tls13 traffic upd", direction->secret,
               (size_t)EVP_MD_get_size(record->hash)) &&
           derive_keys(record, direction);
}

/* Set the key, the nonce (RFC 8446, 5.3) and the additional data of the direction's next record. */
static bool begin_record(
    struct tls_record *record, struct direction *direction, const uint8_t *header)
{
    const uint8_t *key = record->keyed == direction ? NULL : direction->key;
    uint8_t nonce[NONCE_SIZE];
    int size;

    memcpy(nonce, direction->iv, NONCE_SIZE);
    for (unsigned i = 0; i < 8; i++) {
        nonce[NONCE_SIZE - 1 - i] ^= (uint8_t)(direction->sequence >> (8 * i));
    }
    direction->sequence++;
    CHECK(direction->sequence != 0);
    record->keyed = NULL;
    if (EVP_CipherInit_ex2(record->cipher, NULL, key, nonce, direction == &record->out, NULL) !=
        1) {
        return false;
    }
    record->keyed = direction;
    return EVP_CipherUpdate(record->cipher, NULL, &size, header, HEADER_SIZE) == 1;
}

static bool transform(struct tls_record *record, const uint8_t *from, size_t size, uint8_t *to)
{
    int done = 0;

    return size == 0 || (EVP_CipherUpdate(record->cipher, to, &done, from, (int)size) == 1 &&
                            (size_t)done == size);
}

/* -- Writing ----------------------------------------------------------------------------------- */

/* The position in a list of parts. */
struct source {
    const struct bytes *part;
    size_t at;
};

static bool seal(struct tls_record *record, uint8_t type, struct source *source, size_t size)
{
    size_t length = size + 1 + TAG_SIZE;
    const uint8_t header[] = {
        SSL3_RT_APPLICATION_DATA, 3, 3, (uint8_t)(length >> 8), (uint8_t)length};
    uint8_t *to = buffer_reserve(record->output, HEADER_SIZE + length);
    int rest;

    if (to == NULL || !begin_record(record, &record->out, header)) {
        return false;
    }
    memcpy(to, header, HEADER_SIZE);
    to += HEADER_SIZE;
    while (size > 0) {
        size_t piece = source->part->size - source->at;

        piece = piece < size ? piece : size;
        if (piece > 0 && !transform(record, source->part->base + source->at, piece, to)) {
            return false;
        }
        to += piece;
        size -= piece;
        source->at += piece;
        if (source->at == source->part->size) {
            *source = (struct source){.part = source->part + 1};
        }
    }
    if (!transform(record, &type, 1, to) || EVP_CipherFinal_ex(record->cipher, to, &rest) != 1 ||
        EVP_CIPHER_CTX_ctrl(record->cipher, EVP_CTRL_AEAD_GET_TAG, TAG_SIZE, to + 1) != 1) {
        return false;
    }
    buffer_commit(record->output, HEADER_SIZE + length);
    return true;
}

static bool seal_message(struct tls_record *record, uint8_t type, struct bytes message)
{
    return seal(record, type, &(struct source){.part = &message}, message.size);
}

/* Without room in the output, the peer sees the connection end instead. */
static void send_alert(struct tls_record *record, uint8_t level, uint8_t description)
{
    (void)seal_message(record, SSL3_RT_ALERT, bytes_of((const uint8_t[]){level, description}, 2));
}

static enum err fail(struct tls_record *record, uint8_t alert, int reason)
{
    send_alert(record, SSL3_AL_FATAL, alert);
    ERR_raise(ERR_LIB_SSL, reason);
    return ERR_TLS;
}

/* -- Reading ----------------------------------------------------------------------------------- */

static enum err handle_alert(struct tls_record *record, struct bytes alert)
{
    if (alert.size != 2) {
        return fail(record, SSL_AD_DECODE_ERROR, SSL_R_INVALID_ALERT);
    }
    if (alert.base[1] == SSL_AD_CLOSE_NOTIFY) {
        return ERR_CLOSED;
    }
    if (alert.base[1] == SSL_AD_USER_CANCELLED) {
        return ERR_OK; /* close_notify follows (RFC 8446, 6.1). */
    }
    ERR_raise(ERR_LIB_SSL, SSL_AD_REASON_OFFSET + alert.base[1]);
    return ERR_TLS;
}

/* KeyUpdate is the only handshake message that a client may still send. It must end its record. */
static enum err handle_handshake(struct tls_record *record, struct bytes fragment)
{
    size_t end = record->update_size + fragment.size;
    size_t header_size = fragment.size - (end == KEY_UPDATE_SIZE ? 1 : 0);

    if (fragment.size == 0 || end > KEY_UPDATE_SIZE ||
        memcmp(fragment.base, key_update + record->update_size, header_size) != 0) {
        return fail(record, SSL_AD_UNEXPECTED_MESSAGE, SSL_R_UNEXPECTED_MESSAGE);
    }
    record->update_size = (uint8_t)(end % KEY_UPDATE_SIZE);
    if (end < KEY_UPDATE_SIZE) {
        return ERR_OK;
    }
    if (fragment.base[header_size] > SSL_KEY_UPDATE_REQUESTED) {
        return fail(record, SSL_AD_ILLEGAL_PARAMETER, SSL_R_BAD_KEY_UPDATE);
    }
    record->owes_update = record->owes_update || fragment.base[header_size] != 0;
    return update_keys(record, &record->in)
               ? ERR_OK
               : fail(record, SSL_AD_INTERNAL_ERROR, ERR_R_MALLOC_FAILURE);
}

/* Decrypt a whole record to `to`, which may be where its ciphertext is. Application data becomes
 * `unread`. */
static enum err open_record(struct tls_record *record, struct bytes whole, uint8_t *to)
{
    size_t size = whole.size - HEADER_SIZE - TAG_SIZE;
    uint8_t tag[TAG_SIZE];
    int rest;

    memcpy(tag, whole.base + HEADER_SIZE + size, TAG_SIZE);
    if (!begin_record(record, &record->in, whole.base) ||
        !transform(record, whole.base + HEADER_SIZE, size, to) ||
        EVP_CIPHER_CTX_ctrl(record->cipher, EVP_CTRL_AEAD_SET_TAG, TAG_SIZE, tag) != 1 ||
        EVP_CipherFinal_ex(record->cipher, to, &rest) != 1) {
        OPENSSL_cleanse(to, size);
        return fail(record, SSL_AD_BAD_RECORD_MAC, SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC);
    }
    do {
        size--;
    } while (size > 0 && to[size] == 0);
    if (to[size] == SSL3_RT_HANDSHAKE) {
        return handle_handshake(record, bytes_of(to, size));
    }
    if (record->update_size == 0 && to[size] == SSL3_RT_ALERT) {
        return handle_alert(record, bytes_of(to, size));
    }
    if (record->update_size > 0 || to[size] != SSL3_RT_APPLICATION_DATA) {
        return fail(record, SSL_AD_UNEXPECTED_MESSAGE, SSL_R_UNEXPECTED_RECORD);
    }
    record->unread = bytes_of(to, size);
    return ERR_OK;
}

/* The size of the record that starts with `header`, including that. */
static enum err read_header(struct tls_record *record, const uint8_t *header, size_t *out_size)
{
    size_t length = (size_t)header[3] << 8 | header[4];

    if (header[0] != SSL3_RT_APPLICATION_DATA) {
        return fail(record, SSL_AD_UNEXPECTED_MESSAGE, SSL_R_BAD_RECORD_TYPE);
    }
    if (length > CIPHERTEXT_MAX) {
        return fail(record, SSL_AD_RECORD_OVERFLOW, SSL_R_ENCRYPTED_LENGTH_TOO_LONG);
    }
    if (length <= TAG_SIZE) {
        return fail(record, SSL_AD_BAD_RECORD_MAC, SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC);
    }
    *out_size = HEADER_SIZE + length;
    return ERR_OK;
}

static struct bytes take(struct bytes *from, size_t size)
{
    struct bytes taken = bytes_of(from->base, size < from->size ? size : from->size);

    *from = bytes_of(from->base + taken.size, from->size - taken.size);
    return taken;
}

/* Consume input up to the end of the next header or record. A record that is whole in the input is
 * decrypted straight to `base` if it fits. */
static enum err step(struct tls_record *record, struct bytes *input, uint8_t *base, size_t size)
{
    struct buffer *held = &record->held;
    struct bytes start = held->size > 0 ? buffer_bytes(held) : *input;
    size_t wanted = HEADER_SIZE;
    struct bytes piece;

    if (start.size >= HEADER_SIZE && read_header(record, start.base, &wanted) != ERR_OK) {
        return ERR_TLS;
    }
    piece = take(input, wanted - held->size);
    if (wanted > HEADER_SIZE && piece.size == wanted && wanted - HEADER_SIZE - TAG_SIZE <= size) {
        return open_record(record, piece, base);
    }
    if (buffer_append(held, piece.base, piece.size) != ERR_OK) {
        return fail(record, SSL_AD_INTERNAL_ERROR, ERR_R_MALLOC_FAILURE);
    }
    if (held->size < wanted) {
        return ERR_OK;
    }
    if (wanted == HEADER_SIZE) {
        return read_header(record, held->base, &wanted);
    }
    buffer_clear(held);
    return open_record(record, bytes_of(held->base, wanted), held->base + HEADER_SIZE);
}

/* -- Interface --------------------------------------------------------------------------------- */

struct tls_record *tls_record_create(
    const SSL_CIPHER *suite, const struct tls_record_secrets *secrets, struct buffer *output)
{
    const EVP_CIPHER *cipher = EVP_get_cipherbynid(SSL_CIPHER_get_cipher_nid(suite));
    struct tls_record *record = calloc(1, sizeof *record);

    if (record == NULL) {
        return NULL;
    }
    record->output = output;
    record->hash = SSL_CIPHER_get_handshake_digest(suite);
    record->cipher = EVP_CIPHER_CTX_new();
    buffer_init(&record->held, HEADER_SIZE + CIPHERTEXT_MAX);
    memcpy(record->in.secret, secrets->client, sizeof secrets->client);
    memcpy(record->out.secret, secrets->server, sizeof secrets->server);
    if (record->cipher == NULL || record->hash == NULL || cipher == NULL ||
        EVP_CipherInit_ex2(record->cipher, cipher, NULL, NULL, 1, NULL) != 1 ||
        !derive_keys(record, &record->in) || !derive_keys(record, &record->out)) {
        tls_record_destroy(&record);
    }
    return record;
}

void tls_record_destroy(struct tls_record **record)
{
    if (*record != NULL) {
        EVP_CIPHER_CTX_free((*record)->cipher);
        buffer_deinit(&(*record)->held);
        OPENSSL_cleanse(*record, sizeof **record);
        free(*record);
        *record = NULL;
    }
}

enum err tls_record_read(
    struct tls_record *record, struct bytes *input, uint8_t *base, size_t size, size_t *out_size)
{
    struct bytes plain = {0};

    while (record->unread.size == 0 && input->size > 0) {
        enum err err = step(record, input, base, size);

        if (err != ERR_OK) {
            return err;
        }
    }
    if (record->unread.size > 0) {
        plain = take(&record->unread, size);
        if (plain.base != base) {
            memcpy(base, plain.base, plain.size);
        }
    }
    if (record->unread.size == 0 && record->held.size == 0) {
        free(buffer_take(&record->held, &(size_t){0}));
    }
    *out_size = plain.size;
    return ERR_OK;
}

enum err tls_record_write(struct tls_record *record, const struct bytes *parts, size_t size)
{
    struct source source = {.part = parts};
    bool is_good = !record->owes_update || (seal_message(record, SSL3_RT_HANDSHAKE,
                                                bytes_of(key_update, KEY_UPDATE_SIZE)) &&
                                               update_keys(record, &record->out));

    record->owes_update = false;
    while (is_good && size > 0) {
        size_t piece = size < PLAIN_MAX ? size : PLAIN_MAX;

        is_good = seal(record, SSL3_RT_APPLICATION_DATA, &source, piece);
        size -= piece;
    }
    if (!is_good) {
        ERR_raise(ERR_LIB_SSL, ERR_R_MALLOC_FAILURE);
    }
    return is_good ? ERR_OK : ERR_TLS;
}

void tls_record_close(struct tls_record *record)
{
    send_alert(record, SSL3_AL_WARNING, SSL_AD_CLOSE_NOTIFY);
}
