/* SPDX-License-Identifier: Apache-2.0 */
#include "security/takeover/apiserver_crypto.h"

#include <openssl/x509v3.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/ip.h"
#include "base/try.h"
#include "security/openssl.h"
#include "security/takeover/secretbox.h"

enum { NONCE_SIZE = 12, TAG_SIZE = 16, BLOCK_SIZE = 16 };

const char *const apiserver_providers[PROVIDERS] = {"aescbc", "aesgcm", "secretbox"};

static enum err append_name(const GENERAL_NAME *name, struct buffer *out)
{
    int type;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &type);
    char address[IP_TEXT_MAX];
    struct bytes text;

    if (type != GEN_DNS && type != GEN_IPADD) {
        return ERR_OK;
    }
    text = bytes_of(ASN1_STRING_get0_data(value), (size_t)ASN1_STRING_length(value));
    if (type == GEN_IPADD) {
        struct ip ip = {.size = (uint8_t)text.size};

        if (text.size != IP_V4_SIZE && text.size != IP_V6_SIZE) {
            return ERR_MALFORMED;
        }
        memcpy(ip.bytes, text.base, text.size);
        ip_write(&ip, address);
        text = bytes_of_string(address);
    }
    if (out->size > 0) {
        TRY(buffer_append(out, ",", 1));
    }
    return buffer_append(out, text.base, text.size);
}

enum err apiserver_crypto_names(struct bytes certificate, struct buffer *out, struct error *error)
{
    AUTO(openssl_x509_release) X509 *x509 = NULL;
    GENERAL_NAMES *names;
    enum err err = ERR_OK;

    TRY(openssl_certificate_read(certificate, "the API certificate", &x509, error));
    names = X509_get_ext_d2i(x509, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; err == ERR_OK && i < sk_GENERAL_NAME_num(names); i++) {
        err = append_name(sk_GENERAL_NAME_value(names, i), out);
    }
    GENERAL_NAMES_free(names);
    return err == ERR_OK ? err : error_set(error, err, "cannot read the API certificate's names");
}

static enum err append_header(
    const struct apiserver_key *key, const uint8_t *iv, struct buffer *out)
{
    static const size_t iv_sizes[PROVIDERS] = {BLOCK_SIZE, NONCE_SIZE, SECRETBOX_NONCE_SIZE};
    const struct bytes parts[] = {bytes_of_string("k8s:enc:"),
        bytes_of_string(apiserver_providers[key->provider]), bytes_of_string(":v1:"), key->name,
        bytes_of_string(":"), bytes_of(iv, iv_sizes[key->provider])};

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        TRY(buffer_append(out, parts[i].base, parts[i].size));
    }
    return ERR_OK;
}

enum err apiserver_crypto_encrypt(const struct apiserver_key *key,
    const uint8_t iv[APISERVER_CRYPTO_IV_SIZE], struct bytes etcd_key, struct bytes value,
    struct buffer *out)
{
    const EVP_CIPHER *cipher;
    EVP_CIPHER_CTX *context;
    int size = 0, last = 0;
    char name[40];
    uint8_t *at;
    bool is_gcm = key->provider == PROVIDER_AESGCM, is_done;

    if (key->provider == PROVIDER_SECRETBOX) {
        if (key->secret.size != SECRETBOX_KEY_SIZE) {
            return ERR_INVALID;
        }
        TRY(append_header(key, iv, out));
        return secretbox_seal(key->secret.base, iv, value, out);
    }
    (void)snprintf(name, sizeof name, "aes-%zu-%s", key->secret.size * 8, is_gcm ? "gcm" : "cbc");
    cipher = EVP_get_cipherbyname(name);
    if (cipher == NULL) {
        return ERR_INVALID;
    }
    at =
        append_header(key, iv, out) == ERR_OK ? buffer_reserve(out, value.size + BLOCK_SIZE) : NULL;
    if (at == NULL) {
        return ERR_TOO_BIG;
    }
    context = EVP_CIPHER_CTX_new();
    is_done =
        context != NULL && EVP_EncryptInit_ex(context, cipher, NULL, key->secret.base, iv) == 1 &&
        (!is_gcm ||
            EVP_EncryptUpdate(context, NULL, &size, etcd_key.base, (int)etcd_key.size) == 1) &&
        EVP_EncryptUpdate(context, at, &size, value.base, (int)value.size) == 1 &&
        EVP_EncryptFinal_ex(context, at + size, &last) == 1 &&
        (!is_gcm || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, TAG_SIZE, at + size) == 1);
    EVP_CIPHER_CTX_free(context);
    if (!is_done) {
        return ERR_NO_MEMORY;
    }
    buffer_commit(out, (size_t)size + (size_t)last + (is_gcm ? TAG_SIZE : 0));
    return ERR_OK;
}
