/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cryptographic formats of kube-apiserver that a takeover and a handback need.
 *
 * Owner    results are appended to the caller's buffer.
 * Thread   any.
 */
#ifndef SECURITY_TAKEOVER_APISERVER_CRYPTO_H
#define SECURITY_TAKEOVER_APISERVER_CRYPTO_H

#include "base/buffer.h"
#include "base/error.h"

#define APISERVER_CRYPTO_IV_SIZE 24

enum apiserver_provider { PROVIDER_AESCBC, PROVIDER_AESGCM, PROVIDER_SECRETBOX, PROVIDERS };

extern const char *const apiserver_providers[PROVIDERS];

/* A key of a provider in an EncryptionConfiguration. */
struct apiserver_key {
    enum apiserver_provider provider;
    struct bytes name;
    struct bytes secret;
};

/* The DNS names and IP addresses of the first certificate, comma-separated. ERR_MALFORMED. */
MUST_USE enum err apiserver_crypto_names(
    struct bytes certificate, struct buffer *out, struct error *error);

/* Encrypt `value` as kube-apiserver stores it at `etcd_key`. `iv` must be random. ERR_INVALID if
 * the secret has the wrong size; ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err apiserver_crypto_encrypt(const struct apiserver_key *key,
    const uint8_t iv[APISERVER_CRYPTO_IV_SIZE], struct bytes etcd_key, struct bytes value,
    struct buffer *out);

#endif
