/* SPDX-License-Identifier: Apache-2.0 */
#include "security/kubelet/node_certificate.h"

#include "base/auto.h"
#include "security/pki.h"
#include "support/credentials.h"
#include "unit/unit.h"

static bool is_outdated(const char *name, const char *address)
{
    AUTO(credentials_deinit) struct credentials ca = {0};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    const struct pki_profile profile = {.common_name = "system:node:n1",
        .dns_names = (const char *[]){name, NULL},
        .ip_addresses = (const char *[]){address, NULL},
        .usages = PKI_USAGE_SERVER,
        .not_after_ms = 10000,
        .serial = {1}};

    credentials_make_authority(&ca);
    assert_int_equal(pki_certificate_issue(&(struct pki_authority){buffer_bytes(&ca.certificate),
                                               buffer_bytes(&ca.key)},
                         &profile, &certificate, &key, NULL),
        ERR_OK);
    return node_certificate_is_outdated(buffer_bytes(&certificate), "192.0.2.1");
}

TEST(a_certificate_without_names_or_for_another_address_is_outdated)
{
    assert_true(is_outdated(NULL, NULL));
    assert_true(is_outdated(NODE_CERTIFICATE_NAME, "192.0.2.2"));
    assert_false(is_outdated(NODE_CERTIFICATE_NAME, "192.0.2.1"));
    assert_false(is_outdated(NODE_CERTIFICATE_NAME, NULL));
}

TEST(an_unreadable_certificate_is_outdated)
{
    assert_true(node_certificate_is_outdated(bytes_of_string("text"), "192.0.2.1"));
}
