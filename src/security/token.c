/* SPDX-License-Identifier: Apache-2.0 */
#include "security/token.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <stdbool.h>
#include <string.h>

#include "base/auto.h"
#include "base/check.h"

static const char name[] = "reckon";
static const char prefix[] = "reckon1.";
static const char hash_label[] = "reckon join token 1";
static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

enum {
    PREFIX_SIZE = sizeof prefix - 1,
    NAME_SIZE = sizeof name - 1,
    CHECKSUM_SIZE = 4,
    HEAD_SIZE = TOKEN_FINGERPRINT_SIZE + TOKEN_ID_SIZE + TOKEN_SECRET_SIZE + 8 + 1,
    RAW_SIZE_MAX = HEAD_SIZE + TOKEN_ADDRESSES_MAX * (2 + TOKEN_ADDRESS_MAX) + CHECKSUM_SIZE,
};

_Static_assert(PREFIX_SIZE + (RAW_SIZE_MAX + 2) / 3 * 4 <= TOKEN_TEXT_MAX, "a token fits its text");

/* The bytes behind the prefix, at most as many as a token can have. */
struct raw {
    size_t size;
    uint8_t bytes[RAW_SIZE_MAX];
};

static void raw_deinit(struct raw *raw)
{
    OPENSSL_cleanse(raw, sizeof *raw);
}

static void raw_append(struct raw *raw, const void *base, size_t size)
{
    CHECK(size <= sizeof raw->bytes - raw->size);
    memcpy(raw->bytes + raw->size, base, size);
    raw->size += size;
}

/* The checksum of the first `size` bytes of `raw`. */
static void checksum(const struct raw *raw, size_t size, uint8_t out[CHECKSUM_SIZE])
{
    uint8_t text[PREFIX_SIZE + RAW_SIZE_MAX];
    uint8_t hash[SHA256_DIGEST_LENGTH];

    memcpy(text, prefix, PREFIX_SIZE);
    memcpy(text + PREFIX_SIZE, raw->bytes, size);
    SHA256(text, PREFIX_SIZE + size, hash);
    memcpy(out, hash, CHECKSUM_SIZE);
    OPENSSL_cleanse(text, sizeof text);
}

/* NULL where the address can stand in a token, else what is wrong with it. */
static const char *address_fault(struct bytes address)
{
    if (address.size == 0) {
        return "is empty";
    }
    if (address.size > TOKEN_ADDRESS_MAX) {
        return "is too long";
    }
    for (size_t i = 0; i < address.size; i++) {
        if (address.base[i] <= ' ' || address.base[i] > '~') {
            return "is not printable ASCII";
        }
    }
    return NULL;
}

static void put_text(const struct raw *raw, char *at)
{
    size_t i = 0;

    for (; i + 3 <= raw->size; i += 3) {
        uint32_t group = (uint32_t)raw->bytes[i] << 16 | (uint32_t)raw->bytes[i + 1] << 8 |
                         (uint32_t)raw->bytes[i + 2];

        *at++ = digits[group >> 18];
        *at++ = digits[group >> 12 & 63];
        *at++ = digits[group >> 6 & 63];
        *at++ = digits[group & 63];
    }
    if (raw->size - i == 1) {
        *at++ = digits[raw->bytes[i] >> 2];
        *at++ = digits[(raw->bytes[i] & 3) << 4];
    } else if (raw->size - i == 2) {
        *at++ = digits[raw->bytes[i] >> 2];
        *at++ = digits[(raw->bytes[i] & 3) << 4 | raw->bytes[i + 1] >> 4];
        *at++ = digits[(raw->bytes[i + 1] & 15) << 2];
    }
    *at = '\0';
}

enum err token_encode(
    const struct token *token, char out_text[TOKEN_TEXT_MAX + 1], struct error *error)
{
    AUTO(raw_deinit) struct raw raw = {0};
    uint8_t number[8];
    uint8_t sum[CHECKSUM_SIZE];

    if (token->addresses_count == 0 || token->addresses_count > TOKEN_ADDRESSES_MAX) {
        return error_set(error, ERR_INVALID, "a join token must contain 1 to %d addresses, not %zu",
            TOKEN_ADDRESSES_MAX, token->addresses_count);
    }
    raw_append(&raw, token->authority_fingerprint, TOKEN_FINGERPRINT_SIZE);
    raw_append(&raw, token->id, TOKEN_ID_SIZE);
    raw_append(&raw, token->secret, TOKEN_SECRET_SIZE);
    bytes_put_u64(number, token->expires_ms);
    raw_append(&raw, number, 8);
    number[0] = (uint8_t)token->addresses_count;
    raw_append(&raw, number, 1);
    for (size_t i = 0; i < token->addresses_count; i++) {
        const char *text = token->addresses[i];
        struct bytes address = bytes_of(text, strnlen(text, TOKEN_ADDRESS_MAX + 1));
        const char *fault = address_fault(address);

        if (fault != NULL) {
            return error_set(error, ERR_INVALID, "address %zu of the join token %s", i + 1, fault);
        }
        bytes_put_u16(number, (uint16_t)address.size);
        raw_append(&raw, number, 2);
        raw_append(&raw, address.base, address.size);
    }
    checksum(&raw, raw.size, sum);
    raw_append(&raw, sum, CHECKSUM_SIZE);
    memcpy(out_text, prefix, PREFIX_SIZE);
    put_text(&raw, out_text + PREFIX_SIZE);
    return ERR_OK;
}

static int digit_value(uint8_t digit)
{
    const char *at = digit == 0 ? NULL : strchr(digits, digit);

    return at == NULL ? -1 : (int)(at - digits);
}

/* Decode base64url; the bits that a last digit does not need must be zero (RFC 4648, 3.5). */
static enum err get_raw(struct bytes text, struct raw *raw, struct error *error)
{
    uint32_t pending = 0;
    unsigned bits = 0;

    for (size_t i = 0; i < text.size; i++) {
        int value = digit_value(text.base[i]);

        if (value < 0) {
            return error_set(error, ERR_MALFORMED,
                "the join token has an invalid character at position %zu", PREFIX_SIZE + i + 1);
        }
        pending = pending << 6 | (uint32_t)value;
        bits += 6;
        if (bits >= 8) {
            bits -= 8;
            if (raw->size == sizeof raw->bytes) {
                return error_set(error, ERR_TOO_BIG, "the join token is too long");
            }
            raw->bytes[raw->size++] = (uint8_t)(pending >> bits);
            pending &= (1U << bits) - 1;
        }
    }
    if (bits == 6 || pending != 0) {
        return error_set(error, ERR_MALFORMED, "the join token is mistyped or truncated");
    }
    return ERR_OK;
}

/* The format number that stands before the first dot must be ours. */
static enum err check_prefix(struct bytes text, struct error *error)
{
    if (text.size < NAME_SIZE || memcmp(text.base, name, NAME_SIZE) != 0) {
        return error_set(
            error, ERR_MALFORMED, "not a join token: a join token begins with \"%s\"", prefix);
    }
    if (text.size >= PREFIX_SIZE && memcmp(text.base, prefix, PREFIX_SIZE) == 0) {
        return ERR_OK;
    }
    for (size_t i = NAME_SIZE; i < text.size && i < NAME_SIZE + 6; i++) {
        if (i > NAME_SIZE && text.base[i] == '.') {
            return error_set(error, ERR_VERSION,
                "the join token has format %.*s; this version of reckon supports format 1",
                (int)(i - NAME_SIZE), (const char *)text.base + NAME_SIZE);
        }
        if (text.base[i] < '0' || text.base[i] > '9') {
            break;
        }
    }
    return error_set(
        error, ERR_MALFORMED, "not a join token: a join token begins with \"%s\"", prefix);
}

/* Read the addresses, which must fill exactly what lies between the head and the checksum. */
static bool get_addresses(const uint8_t *at, const uint8_t *end, struct token *token)
{
    for (size_t i = 0; i < token->addresses_count; i++) {
        struct bytes address;

        if (end - at < 2) {
            return false;
        }
        address = bytes_of(at + 2, bytes_get_u16(at));
        if (address.size > (size_t)(end - address.base) || address_fault(address) != NULL) {
            return false;
        }
        memcpy(token->addresses[i], address.base, address.size);
        token->addresses[i][address.size] = '\0';
        at = address.base + address.size;
    }
    return at == end;
}

enum err token_decode(struct bytes text, struct token *out_token, struct error *error)
{
    AUTO(raw_deinit) struct raw raw = {0};
    AUTO(token_deinit) struct token token = {0};
    uint8_t sum[CHECKSUM_SIZE];
    const uint8_t *at = raw.bytes;
    const uint8_t *end;
    enum err err = check_prefix(text, error);

    if (err != ERR_OK) {
        return err;
    }
    err = get_raw(bytes_of(text.base + PREFIX_SIZE, text.size - PREFIX_SIZE), &raw, error);
    if (err != ERR_OK) {
        return err;
    }
    if (raw.size < HEAD_SIZE + CHECKSUM_SIZE) {
        return error_set(error, ERR_MALFORMED, "the join token is truncated");
    }
    end = raw.bytes + raw.size - CHECKSUM_SIZE;
    checksum(&raw, raw.size - CHECKSUM_SIZE, sum);
    if (memcmp(sum, end, CHECKSUM_SIZE) != 0) {
        return error_set(error, ERR_MALFORMED,
            "the join token is mistyped or truncated: its checksum does not match");
    }
    memcpy(token.authority_fingerprint, at, TOKEN_FINGERPRINT_SIZE);
    at += TOKEN_FINGERPRINT_SIZE;
    memcpy(token.id, at, TOKEN_ID_SIZE);
    at += TOKEN_ID_SIZE;
    memcpy(token.secret, at, TOKEN_SECRET_SIZE);
    at += TOKEN_SECRET_SIZE;
    token.expires_ms = bytes_get_u64(at);
    token.addresses_count = at[8];
    at += 9;
    if (token.addresses_count == 0 || token.addresses_count > TOKEN_ADDRESSES_MAX ||
        !get_addresses(at, end, &token)) {
        return error_set(error, ERR_MALFORMED, "the join token's addresses are malformed");
    }
    *out_token = token;
    return ERR_OK;
}

void token_hash(const uint8_t id[TOKEN_ID_SIZE], const uint8_t secret[TOKEN_SECRET_SIZE],
    uint8_t out_hash[TOKEN_HASH_SIZE])
{
    uint8_t text[sizeof hash_label + TOKEN_ID_SIZE + TOKEN_SECRET_SIZE];

    memcpy(text, hash_label, sizeof hash_label);
    memcpy(text + sizeof hash_label, id, TOKEN_ID_SIZE);
    memcpy(text + sizeof hash_label + TOKEN_ID_SIZE, secret, TOKEN_SECRET_SIZE);
    SHA256(text, sizeof text, out_hash);
    OPENSSL_cleanse(text, sizeof text);
}

enum err token_verify(const struct token_record *record, const uint8_t id[TOKEN_ID_SIZE],
    const uint8_t secret[TOKEN_SECRET_SIZE], uint64_t wall_ms, struct error *error)
{
    uint8_t hash[TOKEN_HASH_SIZE];

    token_hash(id, secret, hash);
    if (memcmp(record->id, id, TOKEN_ID_SIZE) != 0 ||
        CRYPTO_memcmp(record->hash, hash, sizeof hash) != 0) {
        return error_set(error, ERR_UNAUTHORIZED, "the join token is not for this cluster");
    }
    if (record->expires_ms != 0 && wall_ms >= record->expires_ms) {
        return error_set(error, ERR_GONE, "the join token has expired");
    }
    return ERR_OK;
}

void token_deinit(struct token *token)
{
    OPENSSL_cleanse(token, sizeof *token);
}
