/* SPDX-License-Identifier: Apache-2.0 */
/* The stored keys of service account tokens, with the root key of the golden file. */
#include "api/identity/account_keys.h"
#include "base/auto.h"
#include "base/check.h"
#include "security/pki.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static const uint8_t id[SEAL_ID_SIZE] = {1}, secret[SEAL_SECRET_SIZE] = {1};
    static struct jwt_key *derived;
    static struct seal_key *root;
    AUTO(account_keys_deinit) struct account_keys keys = {0};
    AUTO(pki_secret_deinit) struct buffer pem = {.size_max = PKI_PEM_SIZE_MAX};

    if (derived == NULL) {
        CHECK(pki_key_create(&pem, NULL) == ERR_OK);
        CHECK(jwt_key_derive(buffer_bytes(&pem), &derived, NULL) == ERR_OK);
        CHECK(seal_key_create(id, secret, &root) == ERR_OK);
    }
    keys = (struct account_keys){.derived = derived, .root = root};
    CHECK((account_keys_decode(&keys, bytes_of(base, size)) == ERR_OK) == (keys.count > 0));
    return 0;
}
