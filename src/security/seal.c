/* SPDX-License-Identifier: Apache-2.0 */
#include "security/seal.h"

#include <openssl/err.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "security/derived.h"
#include "security/openssl.h"

#define PURPOSE "reckon: keys of sealed values, 1"

enum { MAGIC_SIZE = 6, HEADER_SIZE = MAGIC_SIZE + SEAL_ID_SIZE, TAG_SIZE = 16 };

_Static_assert(HEADER_SIZE + TAG_SIZE == SEAL_OVERHEAD, "all of it is counted");

/* "sealed/1" in base64. */
static const uint8_t magic[MAGIC_SIZE] = {0xb1, 0xe6, 0xa5, 0x79, 0xdf, 0xf5};

struct seal_key {
    uint8_t id[SEAL_ID_SIZE];
    uint8_t secret[SEAL_SECRET_SIZE];
    /* Initialized contexts. Copying one costs less than half as much as setting up a new one. */
    EVP_CIPHER_CTX *encryptor;
    EVP_CIPHER_CTX *decryptor;
};

static void release_context(EVP_CIPHER_CTX **context)
{
    EVP_CIPHER_CTX_free(*context);
    *context = NULL;
}

/* -- Keys -------------------------------------------------------------------------------------- */

enum err seal_key_create(const uint8_t id[SEAL_ID_SIZE], const uint8_t secret[SEAL_SECRET_SIZE],
    struct seal_key **out_key)
{
    struct seal_key *key = calloc(1, sizeof *key);
    EVP_CIPHER *cipher = EVP_CIPHER_fetch(NULL, "AES-256-SIV", NULL);
    bool is_ready = false;

    if (key != NULL && cipher != NULL) {
        memcpy(key->id, id, SEAL_ID_SIZE);
        memcpy(key->secret, secret, SEAL_SECRET_SIZE);
        key->encryptor = EVP_CIPHER_CTX_new();
        key->decryptor = EVP_CIPHER_CTX_new();
        is_ready = key->encryptor != NULL && key->decryptor != NULL &&
                   EVP_EncryptInit_ex2(key->encryptor, cipher, secret, NULL, NULL) > 0 &&
                   EVP_DecryptInit_ex2(key->decryptor, cipher, secret, NULL, NULL) > 0;
    }
    EVP_CIPHER_free(cipher);
    if (!is_ready) {
        ERR_clear_error();
        seal_key_destroy(&key);
        return ERR_NO_MEMORY;
    }
    *out_key = key;
    return ERR_OK;
}

enum err seal_key_derive(struct bytes ca_key, struct seal_key **out_key, struct error *error)
{
    uint8_t material[SEAL_ID_SIZE + SEAL_SECRET_SIZE];
    enum err err = derived_secret(ca_key, PURPOSE, material, sizeof material, error);

    if (err == ERR_OK) {
        err = seal_key_create(material, material + SEAL_ID_SIZE, out_key);
        OPENSSL_cleanse(material, sizeof material);
    }
    return err == ERR_NO_MEMORY ? error_set(error, err, "out of memory") : err;
}

void seal_key_destroy(struct seal_key **pointer)
{
    struct seal_key *key = *pointer;

    *pointer = NULL;
    if (key != NULL) {
        release_context(&key->encryptor);
        release_context(&key->decryptor);
        OPENSSL_cleanse(key->secret, sizeof key->secret);
        free(key);
    }
}

const uint8_t *seal_key_id(const struct seal_key *key)
{
    return key->id;
}

const uint8_t *seal_key_secret(const struct seal_key *key)
{
    return key->secret;
}

/* -- Values ------------------------------------------------------------------------------------ */

const uint8_t *seal_id_of(struct bytes value)
{
    return value.size > SEAL_OVERHEAD && memcmp(value.base, magic, MAGIC_SIZE) == 0
               ? value.base + MAGIC_SIZE
               : NULL;
}

/* Copy the context `ready`, and feed it the value's header and `aad` as associated data. */
static EVP_CIPHER_CTX *begin(
    const EVP_CIPHER_CTX *ready, const uint8_t header[HEADER_SIZE], struct bytes aad)
{
    uint8_t associated[HEADER_SIZE + SEAL_AAD_MAX];
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    int size;

    CHECK(aad.size <= SEAL_AAD_MAX);
    memcpy(associated, header, HEADER_SIZE);
    if (aad.size > 0) {
        memcpy(associated + HEADER_SIZE, aad.base, aad.size);
    }
    if (context != NULL && (EVP_CIPHER_CTX_copy(context, ready) <= 0 ||
                               EVP_CipherUpdate(context, NULL, &size, associated,
                                   (int)(HEADER_SIZE + aad.size)) <= 0)) {
        release_context(&context);
    }
    return context;
}

enum err seal_encrypt(
    const struct seal_key *key, struct bytes aad, struct bytes text, struct buffer *out_value)
{
    AUTO(release_context) EVP_CIPHER_CTX *context = NULL;
    uint8_t *header;
    uint8_t *tag;
    int size = 0;
    int rest = 0;

    CHECK(text.size > 0); /* OpenSSL 3.0 does not authenticate an empty plaintext. */
    if (text.size > INT32_MAX - SEAL_OVERHEAD ||
        text.size + SEAL_OVERHEAD > out_value->size_max - out_value->size) {
        return ERR_TOO_BIG;
    }
    header = buffer_reserve(out_value, SEAL_OVERHEAD + text.size);
    if (header == NULL) {
        return ERR_NO_MEMORY;
    }
    tag = header + HEADER_SIZE;
    memcpy(header, magic, MAGIC_SIZE);
    memcpy(header + MAGIC_SIZE, key->id, SEAL_ID_SIZE);
    context = begin(key->encryptor, header, aad);
    if (context == NULL ||
        EVP_EncryptUpdate(context, tag + TAG_SIZE, &size, text.base, (int)text.size) <= 0 ||
        EVP_EncryptFinal_ex(context, tag + TAG_SIZE + size, &rest) <= 0 ||
        EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, TAG_SIZE, tag) <= 0) {
        ERR_clear_error();
        return ERR_NO_MEMORY;
    }
    CHECK((size_t)size + (size_t)rest == text.size);
    buffer_commit(out_value, SEAL_OVERHEAD + text.size);
    return ERR_OK;
}

enum err seal_decrypt(
    const struct seal_key *key, struct bytes aad, struct bytes value, struct buffer *out_text)
{
    AUTO(release_context) EVP_CIPHER_CTX *context = NULL;
    const uint8_t *id = seal_id_of(value);
    uint8_t tag[TAG_SIZE];
    size_t text_size = value.size - SEAL_OVERHEAD;
    uint8_t *text;
    int size = 0;
    int rest = 0;

    if (id == NULL || memcmp(id, key->id, SEAL_ID_SIZE) != 0 || value.size > INT32_MAX) {
        return ERR_UNAUTHORIZED;
    }
    text = buffer_reserve(out_text, text_size);
    if (text == NULL) {
        return text_size > out_text->size_max - out_text->size ? ERR_TOO_BIG : ERR_NO_MEMORY;
    }
    context = begin(key->decryptor, value.base, aad);
    memcpy(tag, value.base + HEADER_SIZE, TAG_SIZE);
    if (context == NULL ||
        EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, TAG_SIZE, tag) <= 0) {
        ERR_clear_error();
        return ERR_NO_MEMORY;
    }
    if (EVP_DecryptUpdate(context, text, &size, value.base + SEAL_OVERHEAD, (int)text_size) <= 0 ||
        EVP_DecryptFinal_ex(context, text + size, &rest) <= 0) {
        ERR_clear_error();
        OPENSSL_cleanse(text, text_size);
        return ERR_UNAUTHORIZED;
    }
    CHECK((size_t)size + (size_t)rest == text_size);
    buffer_commit(out_text, text_size);
    return ERR_OK;
}

bool seal_is_in(struct bytes bytes)
{
    /* No UTF-8 text has the last byte, and memchr() is much faster than memmem(). */
    return bytes.size > 0 && memchr(bytes.base, magic[MAGIC_SIZE - 1], bytes.size) != NULL &&
           memmem(bytes.base, bytes.size, magic, sizeof magic) != NULL;
}
