/* SPDX-License-Identifier: Apache-2.0 */
#include "security/tls/verified_chains.h"

#include <openssl/x509.h>

#include "base/auto.h"
#include "unit/unit.h"

enum { NOW = 1800000000, HOUR = 3600, YEAR = 365 * 24 * HOUR };

enum outcome { REFUSED, VERIFIED, CACHED };

static X509 *make_certificate(const char *name, EVP_PKEY *signer, time_t end)
{
    X509 *x509 = X509_new();

    assert_int_equal(X509_NAME_add_entry_by_txt(X509_get_subject_name(x509), "CN", MBSTRING_ASC,
                         (const uint8_t *)name, -1, -1, 0),
        1);
    assert_int_equal(X509_NAME_add_entry_by_txt(X509_get_issuer_name(x509), "CN", MBSTRING_ASC,
                         (const uint8_t *)"ca", -1, -1, 0),
        1);
    assert_non_null(ASN1_TIME_set(X509_getm_notBefore(x509), NOW - HOUR));
    assert_non_null(ASN1_TIME_set(X509_getm_notAfter(x509), end));
    assert_int_equal(X509_set_pubkey(x509, signer), 1);
    assert_true(X509_sign(x509, signer, EVP_sha256()) > 0);
    return x509;
}

static enum outcome verify(struct verified_chains *chains, X509 *ca, X509 *peer, time_t now)
{
    X509_STORE *cas = X509_STORE_new();
    X509_STORE_CTX *store = X509_STORE_CTX_new();
    enum outcome outcome = REFUSED;

    assert_int_equal(X509_STORE_add_cert(cas, ca), 1);
    assert_int_equal(X509_STORE_CTX_init(store, cas, peer, NULL), 1);
    X509_STORE_CTX_set_time(store, 0, now);
    if (verified_chains_verify(chains, store)) {
        outcome = X509_STORE_CTX_get0_chain(store) != NULL ? VERIFIED : CACHED;
    }
    X509_STORE_CTX_free(store);
    X509_STORE_free(cas);
    return outcome;
}

/* Returns how many results came from the cache. */
static unsigned compare_with_uncached(time_t ca_end, time_t peer_end)
{
    static const int hours[] = {0, 0, 1, 3, -2, 23, 25, 29, 31, 0};
    AUTO(verified_chains_destroy) struct verified_chains *chains = NULL;
    EVP_PKEY *key = EVP_EC_gen("P-256"), *other_key = EVP_EC_gen("P-256");
    X509 *ca = make_certificate("ca", key, ca_end), *peer = make_certificate("a", key, peer_end);
    X509 *forged = make_certificate("a", other_key, peer_end);
    unsigned hits = 0;

    assert_int_equal(verified_chains_create(&chains), ERR_OK);
    for (size_t i = 0; i < sizeof hours / sizeof hours[0]; i++) {
        time_t now = NOW + hours[i] * HOUR;
        enum outcome outcome = verify(chains, ca, peer, now);

        assert_int_equal(outcome == REFUSED, verify(NULL, ca, peer, now) == REFUSED);
        assert_int_equal(verify(chains, ca, forged, now), REFUSED);
        hits += outcome == CACHED;
    }
    X509_free(forged);
    X509_free(peer);
    X509_free(ca);
    EVP_PKEY_free(other_key);
    EVP_PKEY_free(key);
    return hits;
}

TEST(the_cache_never_changes_a_result)
{
    assert_int_equal(compare_with_uncached(NOW + YEAR, NOW + YEAR), 6);
    assert_int_equal(compare_with_uncached(NOW + YEAR, NOW + 30 * HOUR), 5);
    assert_int_equal(compare_with_uncached(NOW + YEAR, NOW + 2 * HOUR), 0);
    assert_int_equal(compare_with_uncached(NOW + 2 * HOUR, NOW + YEAR), 0);
}
