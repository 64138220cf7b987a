/* SPDX-License-Identifier: Apache-2.0 */
#include "security/tls/verified_chains.h"

#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "base/gate.h"

enum { ENTRIES = 8192, LIFETIME_S = 24 * 3600 };

struct entry {
    uint8_t digest[SHA256_DIGEST_LENGTH];
    time_t from, until;
};

struct verified_chains {
    struct gate *gate;
    struct entry entries[ENTRIES];
};

enum err verified_chains_create(struct verified_chains **out_chains)
{
    struct verified_chains *chains = calloc(1, sizeof *chains);

    if (chains == NULL || gate_create(&chains->gate) != ERR_OK) {
        free(chains);
        return ERR_NO_MEMORY;
    }
    *out_chains = chains;
    return ERR_OK;
}

void verified_chains_destroy(struct verified_chains **chains)
{
    if (*chains != NULL) {
        gate_destroy(&(*chains)->gate);
        free(*chains);
        *chains = NULL;
    }
}

/* Hash the peer's certificate and all that it has presented with it. */
static bool hash_presented(X509_STORE_CTX *store, uint8_t out_digest[SHA256_DIGEST_LENGTH])
{
    const struct stack_st_X509 *presented = X509_STORE_CTX_get0_untrusted(store);
    const X509 *own = X509_STORE_CTX_get0_cert(store);
    bool is_good = X509_digest(own, EVP_sha256(), out_digest, NULL) == 1;

    for (int i = 0; is_good && i < sk_X509_num(presented); i++) {
        const X509 *other = sk_X509_value(presented, i);
        uint8_t pair[2 * SHA256_DIGEST_LENGTH];

        memcpy(pair, out_digest, SHA256_DIGEST_LENGTH);
        is_good = other == own ||
                  (X509_digest(other, EVP_sha256(), pair + SHA256_DIGEST_LENGTH, NULL) == 1 &&
                      SHA256(pair, sizeof pair, out_digest) != NULL);
    }
    return is_good;
}

static bool outlives(const struct stack_st_X509 *chain, time_t end)
{
    for (int i = 0; i < sk_X509_num(chain); i++) {
        if (X509_cmp_time(X509_get0_notAfter(sk_X509_value(chain, i)), &end) <= 0) {
            return false;
        }
    }
    return true;
}

bool verified_chains_verify(struct verified_chains *chains, X509_STORE_CTX *store)
{
    time_t now = X509_VERIFY_PARAM_get_time(X509_STORE_CTX_get0_param(store));
    struct entry wanted = {.from = now, .until = now + LIFETIME_S}, *entry;
    bool is_known;

    if (chains == NULL || !hash_presented(store, wanted.digest)) {
        return X509_verify_cert(store) == 1;
    }
    entry = &chains->entries[(wanted.digest[0] << 8 | wanted.digest[1]) % ENTRIES];
    gate_enter(chains->gate);
    is_known = memcmp(entry->digest, wanted.digest, sizeof wanted.digest) == 0 &&
               entry->from <= now && now < entry->until;
    gate_leave(chains->gate);
    if (is_known) {
        return true;
    }
    if (X509_verify_cert(store) != 1) {
        return false;
    }
    if (outlives(X509_STORE_CTX_get0_chain(store), wanted.until)) {
        gate_close(chains->gate);
        *entry = wanted;
        gate_open(chains->gate);
    }
    return true;
}
