/* SPDX-License-Identifier: Apache-2.0 */
#include "support/tls_forger.h"

#include <openssl/err.h>
#include <openssl/kdf.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"

enum { SIZE_MAX_OF_ALL = 1 << 20, HEADER_SIZE = 5, TAG_SIZE = 16 };

/* TLS_AES_128_GCM_SHA256, which lives in libssl's static storage. */
static const SSL_CIPHER *find_suite(void)
{
    static const SSL_CIPHER *suite;

    if (suite == NULL) {
        SSL_CTX *context = SSL_CTX_new(TLS_method());
        SSL *ssl = SSL_new(context);

        suite = SSL_CIPHER_find(ssl, (const uint8_t[]){0x13, 1});
        SSL_free(ssl);
        SSL_CTX_free(context);
    }
    return suite;
}

void tls_forger_init(struct tls_forger *forger)
{
    const struct tls_record_secrets secrets = {.client = {1}, .server = {2}};

    *forger = (struct tls_forger){.secret = {1},
        .from_server.size_max = SIZE_MAX_OF_ALL,
        .to_server.size_max = SIZE_MAX_OF_ALL,
        .received.size_max = SIZE_MAX_OF_ALL};
    forger->server = tls_record_create(find_suite(), &secrets, &forger->from_server);
    CHECK(forger->server != NULL);
    ERR_clear_error();
}

void tls_forger_deinit(struct tls_forger *forger)
{
    tls_record_destroy(&forger->server);
    buffer_deinit(&forger->from_server);
    buffer_deinit(&forger->to_server);
    buffer_deinit(&forger->received);
    ERR_clear_error();
}

static void expand(const struct tls_forger *forger, const char *label, uint8_t *out, size_t size)
{
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, NULL);
    uint8_t info[32] = {0, (uint8_t)size, (uint8_t)strlen(label)};

    memcpy(info + 3, label, strlen(label) + 1);
    CHECK(EVP_PKEY_derive_init(context) == 1);
    CHECK(EVP_PKEY_CTX_set_hkdf_mode(context, EVP_PKEY_HKDEF_MODE_EXPAND_ONLY) == 1);
    CHECK(EVP_PKEY_CTX_set_hkdf_md(context, EVP_sha256()) == 1);
    CHECK(EVP_PKEY_CTX_set1_hkdf_key(context, forger->secret, sizeof forger->secret) == 1);
    CHECK(EVP_PKEY_CTX_add1_hkdf_info(context, info, (int)strlen(label) + 4) == 1);
    CHECK(EVP_PKEY_derive(context, out, &size) == 1);
    EVP_PKEY_CTX_free(context);
}

void tls_forger_seal(struct tls_forger *forger, struct bytes inner)
{
    size_t length = inner.size + TAG_SIZE;
    const uint8_t header[] = {23, 3, 3, (uint8_t)(length >> 8), (uint8_t)length};
    uint8_t *to = buffer_reserve(&forger->to_server, HEADER_SIZE + length);
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    uint8_t key[16], nonce[12];
    int size;

    CHECK(to != NULL);
    memcpy(to, header, HEADER_SIZE);
    to += HEADER_SIZE;
    expand(forger, "tls13 key", key, sizeof key);
    expand(forger, "tls13 iv", nonce, sizeof nonce);
    nonce[sizeof nonce - 1] ^= forger->sequence++;
    CHECK(EVP_EncryptInit(cipher, EVP_aes_128_gcm(), key, nonce) == 1);
    CHECK(EVP_EncryptUpdate(cipher, NULL, &size, header, HEADER_SIZE) == 1);
    CHECK(
        inner.size == 0 || EVP_EncryptUpdate(cipher, to, &size, inner.base, (int)inner.size) == 1);
    CHECK(EVP_EncryptFinal(cipher, to, &size) == 1);
    CHECK(EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_GET_TAG, TAG_SIZE, to + inner.size) == 1);
    EVP_CIPHER_CTX_free(cipher);
    buffer_commit(&forger->to_server, HEADER_SIZE + length);
}

void tls_forger_update_key(struct tls_forger *forger)
{
    expand(forger, "tls13 traffic upd", forger->secret, sizeof forger->secret);
    forger->sequence = 0;
}

enum err tls_forger_deliver(struct tls_forger *forger, size_t chunk_size, size_t read_size)
{
    uint8_t *piece = malloc(read_size);
    enum err err = ERR_OK;

    CHECK(piece != NULL);
    for (size_t at = 0; err == ERR_OK && at < forger->to_server.size; at += chunk_size) {
        struct bytes chunk = buffer_rest(&forger->to_server, at, chunk_size);
        size_t size = 1;

        while (err == ERR_OK && size > 0) {
            err = tls_record_read(forger->server, &chunk, piece, read_size, &size);
            CHECK(err != ERR_OK || buffer_append(&forger->received, piece, size) == ERR_OK);
        }
        CHECK(err != ERR_OK || chunk.size == 0);
    }
    buffer_clear(&forger->to_server);
    free(piece);
    return err;
}
