/* SPDX-License-Identifier: Apache-2.0 */
#include "security/rotation/cross_certificate.h"

#include "base/auto.h"
#include "unit/unit.h"

struct ca {
    struct buffer certificate, key;
};

static void ca_deinit(struct ca *ca)
{
    buffer_deinit(&ca->certificate);
    pki_secret_deinit(&ca->key);
}

static void create(struct ca *ca, uint64_t not_after_ms)
{
    const struct pki_profile profile = {
        .common_name = "ca", .not_after_ms = not_after_ms, .serial = {1}};

    buffer_init(&ca->certificate, PKI_PEM_SIZE_MAX);
    buffer_init(&ca->key, PKI_PEM_SIZE_MAX);
    assert_int_equal(pki_authority_create(&profile, &ca->certificate, &ca->key, NULL), ERR_OK);
}

TEST(the_old_ca_certifies_the_new_key_until_it_expires)
{
    AUTO(ca_deinit) struct ca old = {0};
    AUTO(ca_deinit) struct ca next = {0};
    AUTO(buffer_deinit) struct buffer cross = {.size_max = PKI_PEM_SIZE_MAX};
    const uint8_t serial[PKI_SERIAL_SIZE] = {2};
    struct pki_authority signer;
    struct pki_identity identity;

    create(&old, 5000);
    create(&next, 9000);
    signer = (struct pki_authority){buffer_bytes(&old.certificate), buffer_bytes(&old.key)};
    assert_true(cross_certificate_is_allowed(signer.certificate));
    assert_false(cross_certificate_is_allowed(bytes_of_string("not PEM")));
    assert_int_equal(
        cross_certificate_create(&signer, buffer_bytes(&next.certificate), serial, &cross, NULL),
        ERR_OK);
    assert_int_equal(
        pki_certificate_verify(signer.certificate, buffer_bytes(&cross), 1000, NULL), ERR_OK);
    assert_int_equal(pki_key_match(buffer_bytes(&cross), buffer_bytes(&next.key), NULL), ERR_OK);
    assert_int_equal(pki_identity_read(buffer_bytes(&cross), &identity, NULL), ERR_OK);
    assert_int_equal(identity.not_after_ms, 5000);
}
