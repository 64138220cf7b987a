/* SPDX-License-Identifier: Apache-2.0 */
#include "security/tls_impl.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>

#include "base/auto.h"
#include "base/check.h"
#include "security/openssl.h"
#include "security/tls/tls_library.h"

/* All three authenticate; the order is that of their speed with hardware for AES. */
#define CIPHERS_TLS13 "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"
#define CIPHERS_TLS12 "ECDHE+AESGCM:ECDHE+CHACHA20"

enum { CHAIN_SIZE_MAX = 32768 };

static CRYPTO_ONCE once = CRYPTO_ONCE_STATIC_INIT;
static int rules_index = -1;

static void on_context_freed(
    void *parent, void *rules, CRYPTO_EX_DATA *data, int index, long number, void *pointer)
{
    (void)parent;
    (void)data;
    (void)index;
    (void)number;
    (void)pointer;
    if (rules != NULL) {
        X509_STORE_free(((struct tls_rules *)rules)->acceptance.proxy_cas);
        verified_chains_destroy(&((struct tls_rules *)rules)->acceptance.chains);
    }
    free(rules);
}

static void init_once(void)
{
    rules_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, on_context_freed);
    CHECK(rules_index >= 0);
}

/* RFC 7301, 3.2: a server that knows none of the offered protocols refuses. */
static int select_protocol(SSL *ssl, const unsigned char **out, unsigned char *out_size,
    const unsigned char *offered, unsigned offered_size, void *data)
{
    const struct tls_rules *rules = data;
    unsigned char *selected = NULL;

    (void)ssl;
    if (SSL_select_next_proto(&selected, out_size, rules->protocols,
            (unsigned)rules->protocols_size, offered, offered_size) != OPENSSL_NPN_NEGOTIATED) {
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    }
    *out = selected;
    return SSL_TLSEXT_ERR_OK;
}

static enum err set_protocols(
    struct tls_context *context, const char *const *protocols, struct error *error)
{
    struct tls_rules *rules = context->rules;

    for (size_t i = 0; protocols != NULL && protocols[i] != NULL; i++) {
        size_t size = strnlen(protocols[i], PROTOCOL_SIZE_MAX + 1);

        if (i == TLS_PROTOCOLS_MAX || size == 0 || size > PROTOCOL_SIZE_MAX) {
            return error_set(error, ERR_INVALID,
                "at most %d application protocols of 1 to %d bytes", TLS_PROTOCOLS_MAX,
                PROTOCOL_SIZE_MAX);
        }
        rules->protocols[rules->protocols_size] = (uint8_t)size;
        memcpy(rules->protocols + rules->protocols_size + 1, protocols[i], size);
        rules->protocols_size += 1 + size;
    }
    if (rules->protocols_size == 0) {
        return ERR_OK;
    }
    SSL_CTX_set_alpn_select_cb(context->ssl_ctx, select_protocol, rules);
    if (SSL_CTX_set_alpn_protos(
            context->ssl_ctx, rules->protocols, (unsigned)rules->protocols_size) != 0) {
        return openssl_fail(error, ERR_NO_MEMORY, "the application protocols");
    }
    return ERR_OK;
}

static enum err set_authority(struct tls_context *context, const struct tls_options *options,
    struct stack_st_X509 **out_authorities, struct error *error)
{
    X509_STORE *store = SSL_CTX_get_cert_store(context->ssl_ctx);
    enum err err;

    if (options->host != NULL) {
        if (options->host[0] == '\0' || strlen(options->host) > HOST_SIZE_MAX) {
            return error_set(error, ERR_INVALID, "the peer name is not a valid DNS name");
        }
        memcpy(context->rules->host, options->host, strlen(options->host) + 1);
        (void)X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    }
    if (options->trusts_anybody) {
        context->rules->trusts_anybody = true;
        return options->authority.size == 0 && options->authority_fingerprint == NULL
                   ? ERR_OK
                   : error_set(
                         error, ERR_INVALID, "a CA cannot be combined with skipping verification");
    }
    if (options->authority_fingerprint != NULL) {
        if (options->authority.size != 0) {
            return error_set(error, ERR_INVALID, "a CA cannot be combined with a fingerprint");
        }
        memcpy(context->rules->acceptance.fingerprint, options->authority_fingerprint,
            PKI_FINGERPRINT_SIZE);
        context->rules->acceptance.has_fingerprint = true;
        return ERR_OK;
    }
    if (options->host != NULL && options->trusts_as != NULL) {
        gate_enter(options->trusts_as->gate);
        SSL_CTX_set1_cert_store(
            context->ssl_ctx, SSL_CTX_get_cert_store(options->trusts_as->ssl_ctx));
        gate_leave(options->trusts_as->gate);
        return ERR_OK;
    }
    if (options->host != NULL && options->authority.size == 0) {
        return X509_STORE_set_default_paths(store) == 1
                   ? ERR_OK
                   : openssl_fail(error, ERR_IO, "cannot load the system's trust roots");
    }
    err = (options->allows_ca_bundle ? openssl_bundle_read : openssl_certificates_read)(
        options->authority, "the CA certificate", out_authorities, error);
    if (err != ERR_OK) {
        return err;
    }
    for (int i = 0; i < sk_X509_num(*out_authorities); i++) {
        X509 *x509 = sk_X509_value(*out_authorities, i);

        if (options->host == NULL && X509_check_ca(x509) != 1) {
            ERR_clear_error();
            return error_set(
                error, ERR_INVALID, "the CA certificate is not allowed to sign certificates");
        }
        if (X509_STORE_add_cert(store, x509) != 1 ||
            SSL_CTX_add_client_CA(context->ssl_ctx, x509) != 1) {
            return openssl_fail(error, ERR_NO_MEMORY, "the CA certificate");
        }
    }
    return ERR_OK;
}

static enum err set_proxy_authority(
    struct tls_context *context, struct bytes pem, struct error *error)
{
    AUTO(openssl_certificates_release) struct stack_st_X509 *cas = NULL;
    X509_STORE *store = X509_STORE_new();
    enum err err = openssl_certificates_read(pem, "the CA for authenticating proxies", &cas, error);

    context->rules->acceptance.proxy_cas = store;
    for (int i = 0; err == ERR_OK && i < sk_X509_num(cas); i++) {
        if (store == NULL || X509_STORE_add_cert(store, sk_X509_value(cas, i)) != 1 ||
            SSL_CTX_add_client_CA(context->ssl_ctx, sk_X509_value(cas, i)) != 1) {
            err = openssl_fail(error, ERR_NO_MEMORY, "the CA for authenticating proxies");
        }
    }
    return err;
}

/* Our certificate, what signed it, and the authority that signed that. */
static enum err set_chain(SSL_CTX *ssl_ctx, struct stack_st_X509 *chain,
    struct stack_st_X509 *authorities, struct error *error)
{
    X509 *last = sk_X509_value(chain, sk_X509_num(chain) - 1);

    for (int i = 0; i < sk_X509_num(chain); i++) {
        X509 *x509 = sk_X509_value(chain, i);
        long result = i == 0 ? SSL_CTX_use_certificate(ssl_ctx, x509)
                             : SSL_CTX_add1_chain_cert(ssl_ctx, x509);

        if (result != 1) {
            return openssl_fail(error, ERR_MALFORMED, "cannot use the local certificate");
        }
    }
    for (int i = 0; i < sk_X509_num(authorities); i++) {
        X509 *x509 = sk_X509_value(authorities, i);

        if (X509_cmp(x509, last) != 0 && X509_check_issued(x509, last) == X509_V_OK &&
            SSL_CTX_add1_chain_cert(ssl_ctx, x509) != 1) {
            return openssl_fail(error, ERR_MALFORMED, "cannot use the local CA certificate");
        }
    }
    return ERR_OK;
}

static enum err set_certificate(struct tls_context *context, const struct tls_options *options,
    struct stack_st_X509 *authorities, struct error *error)
{
    AUTO(openssl_certificates_release) struct stack_st_X509 *chain = NULL;
    AUTO(openssl_key_release) EVP_PKEY *key = NULL;
    enum err err;

    if (options->certificate.size == 0 && options->key.size == 0) {
        return ERR_OK;
    }
    err = openssl_certificates_read(options->certificate, "the local certificate", &chain, error);
    if (err == ERR_OK) {
        err = openssl_key_read(options->key, "the local key", &key, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (X509_check_private_key(sk_X509_value(chain, 0), key) != 1) {
        ERR_clear_error();
        return error_set(error, ERR_CONFLICT, "the local key does not match the local certificate");
    }
    err = set_chain(context->ssl_ctx, chain, authorities, error);
    if (err != ERR_OK) {
        return err;
    }
    if (SSL_CTX_use_PrivateKey(context->ssl_ctx, key) != 1) {
        return openssl_fail(error, ERR_MALFORMED, "cannot use the local key");
    }
    return ERR_OK;
}

/* The certificate, its chain and its key of another context. */
static enum err copy_certificate(SSL_CTX *ssl_ctx, struct tls_context *from, struct error *error)
{
    STACK_OF(X509) *chain = NULL;
    X509 *certificate;
    EVP_PKEY *key;
    bool is_good;

    gate_enter(from->gate);
    certificate = SSL_CTX_get0_certificate(from->ssl_ctx);
    key = SSL_CTX_get0_privatekey(from->ssl_ctx);
    (void)SSL_CTX_get0_chain_certs(from->ssl_ctx, &chain);
    is_good = certificate == NULL || (SSL_CTX_use_certificate(ssl_ctx, certificate) == 1 &&
                                         SSL_CTX_use_PrivateKey(ssl_ctx, key) == 1 &&
                                         SSL_CTX_set1_chain(ssl_ctx, chain) == 1);
    gate_leave(from->gate);
    return is_good ? ERR_OK
                   : openssl_fail(error, ERR_MALFORMED, "cannot use the local certificate");
}

static enum err set_identity(
    struct tls_context *context, const struct tls_options *options, struct error *error)
{
    AUTO(openssl_certificates_release) struct stack_st_X509 *authorities = NULL;
    enum err err = set_authority(context, options, &authorities, error);

    if (err == ERR_OK && options->proxy_authority.size > 0) {
        err = set_proxy_authority(context, options->proxy_authority, error);
    }
    if (err == ERR_OK && options->shows_as != NULL) {
        return copy_certificate(context->ssl_ctx, options->shows_as, error);
    }
    return err == ERR_OK ? set_certificate(context, options, authorities, error) : err;
}

static enum err set_rules(
    struct tls_context *context, const struct tls_options *options, struct error *error)
{
    SSL_CTX *ssl_ctx = context->ssl_ctx;
    bool has_ciphers = options->tls12_ciphers != NULL && options->tls12_ciphers[0] != '\0';

    SSL_CTX_set_options(ssl_ctx, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION |
                                     SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_mode(ssl_ctx, SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_session_cache_mode(ssl_ctx, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_max_cert_list(ssl_ctx, CHAIN_SIZE_MAX);
    SSL_CTX_set_cert_verify_callback(ssl_ctx, tls_session_verify_peer, context->rules);
    if (SSL_CTX_set_num_tickets(ssl_ctx, 0) != 1 ||
        SSL_CTX_set_min_proto_version(
            ssl_ctx, options->allows_tls12 ? TLS1_2_VERSION : TLS1_3_VERSION) != 1 ||
        SSL_CTX_set_max_proto_version(ssl_ctx, TLS1_3_VERSION) != 1 ||
        SSL_CTX_set_ciphersuites(ssl_ctx, CIPHERS_TLS13) != 1 ||
        SSL_CTX_set_cipher_list(ssl_ctx, has_ciphers ? options->tls12_ciphers : CIPHERS_TLS12) !=
            1) {
        return openssl_fail(error, ERR_UNSUPPORTED,
            "OpenSSL does not support the required TLS versions or ciphers");
    }
    if (options->cluster_id != NULL) {
        size_t size = strnlen(options->cluster_id, PKI_CLUSTER_ID_MAX + 1);

        if (!pki_is_cluster_id(options->cluster_id, size)) {
            return error_set(error, ERR_INVALID, "the cluster ID is not %d hexadecimal digits",
                PKI_CLUSTER_ID_MAX);
        }
        memcpy(context->rules->acceptance.cluster_id, options->cluster_id, PKI_CLUSTER_ID_MAX);
    }
    if (options->accepts == 0 || options->accepts >= TLS_ACCEPT(PKI_ROLE_COUNT)) {
        return error_set(
            error, ERR_INVALID, "the set of accepted roles is empty or contains an unknown role");
    }
    if (options->has_many_peers &&
        verified_chains_create(&context->rules->acceptance.chains) != ERR_OK) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    context->rules->acceptance.roles = options->accepts;
    context->rules->acceptance.tells_refusal = options->tells_refusal;
    return set_protocols(context, options->protocols, error);
}

/* Both are there, or neither; the rules go with the SSL_CTX. */
static enum err make_ssl_ctx(
    struct tls_context *context, OSSL_LIB_CTX *library, struct error *error)
{
    struct tls_rules *rules = calloc(1, sizeof *rules);
    SSL_CTX *ssl_ctx = rules == NULL ? NULL : SSL_CTX_new_ex(library, NULL, TLS_method());

    if (ssl_ctx == NULL || SSL_CTX_set_ex_data(ssl_ctx, rules_index, rules) != 1) {
        enum err err = openssl_fail(error, ERR_NO_MEMORY, "cannot create a TLS context");

        SSL_CTX_free(ssl_ctx);
        free(rules);
        return err;
    }
    context->ssl_ctx = ssl_ctx;
    context->rules = rules;
    return ERR_OK;
}

enum err tls_context_create(
    const struct tls_options *options, struct tls_context **out_context, struct error *error)
{
    AUTO(tls_context_destroy) struct tls_context *context = NULL;
    enum err err;

    ERR_clear_error();
    CHECK(CRYPTO_THREAD_run_once(&once, init_once) == 1);
    context = calloc(1, sizeof *context);
    if (context == NULL || gate_create(&context->gate) != ERR_OK) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    err = make_ssl_ctx(context, options->has_many_peers ? tls_library() : NULL, error);
    if (err == ERR_OK) {
        err = set_rules(context, options, error);
    }
    if (err == ERR_OK) {
        err = set_identity(context, options, error);
    }
    ERR_clear_error();
    if (err != ERR_OK) {
        return err;
    }
    *out_context = context;
    context = NULL;
    return ERR_OK;
}

enum err tls_context_renew(
    struct tls_context *context, const struct tls_options *options, struct error *error)
{
    AUTO(tls_context_destroy) struct tls_context *other = NULL;
    enum err err = tls_context_create(options, &other, error);

    if (err == ERR_OK) {
        SSL_CTX *ssl_ctx = other->ssl_ctx;

        gate_close(context->gate);
        other->ssl_ctx = context->ssl_ctx;
        context->ssl_ctx = ssl_ctx;
        context->rules = other->rules;
        context->renewals++;
        gate_open(context->gate);
    }
    return err;
}

void tls_context_destroy(struct tls_context **context)
{
    if (*context != NULL) {
        SSL_CTX_free((*context)->ssl_ctx); /* Goes with the last session. */
        gate_destroy(&(*context)->gate);
        free(*context);
        *context = NULL;
    }
}
