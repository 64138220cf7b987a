/* SPDX-License-Identifier: Apache-2.0 */
#include "security/tls/tls_policy.h"

#include <stdio.h>

#include "base/text.h"
#include "schema/config/cluster_setting.h"

/* In the server's order of preference. TLS 1.3 suites cannot be chosen, as in Kubernetes. */
static const struct {
    const char *names, *openssl;
} offered[] = {
    {"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "ECDHE-ECDSA-AES256-GCM-SHA384:"},
    {"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384:"},
    {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256:"},
    {"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256:"},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
        "ECDHE-ECDSA-CHACHA20-POLY1305:"},
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
        "ECDHE-RSA-CHACHA20-POLY1305:"},
    {"TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384,TLS_CHACHA20_POLY1305_SHA256", ""},
};

enum { OFFERED = sizeof offered / sizeof offered[0] };

enum err tls_policy_parse(
    bool needs_tls13, struct bytes suites, struct tls_policy *out_policy, struct error *error)
{
    struct tls_policy policy = {0};
    struct bytes rest = suites, name;
    unsigned chosen = 0;
    size_t size = 0;

    while (text_next(&rest, ',', &name)) {
        unsigned i = 0;

        while (i < OFFERED && !cluster_setting_has(bytes_of_string(offered[i].names), name)) {
            i++;
        }
        if (i == OFFERED && !tls_policy_is_weak(name)) {
            return error_set(
                error, ERR_INVALID, "--tls-cipher-suites: \"%.*s\" is unknown", TEXT_OF(name));
        }
        chosen |= i < OFFERED ? 1u << i : 0;
    }
    if (suites.size > 0 && chosen == 0 && !needs_tls13) {
        return error_set(error, ERR_INVALID,
            "--tls-cipher-suites: add a suite with ECDHE and GCM or CHACHA20; no others are "
            "offered");
    }
    for (unsigned i = 0; i < OFFERED; i++) {
        size += (size_t)snprintf(policy.ciphers + size, sizeof policy.ciphers - size, "%s",
            chosen & 1u << i ? offered[i].openssl : "");
    }
    policy.needs_tls13 = needs_tls13 || (suites.size > 0 && size == 0);
    policy.needs_rsa_key = !needs_tls13 && size > 0 && strstr(policy.ciphers, "ECDSA") == NULL;
    *out_policy = policy;
    return ERR_OK;
}

bool tls_policy_is_weak(struct bytes name)
{
    static const char weak[] =
        "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA,TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256,"
        "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA,TLS_ECDHE_ECDSA_WITH_RC4_128_SHA,"
        "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA,TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA,"
        "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256,TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA,"
        "TLS_ECDHE_RSA_WITH_RC4_128_SHA,TLS_RSA_WITH_3DES_EDE_CBC_SHA,"
        "TLS_RSA_WITH_AES_128_CBC_SHA,TLS_RSA_WITH_AES_128_CBC_SHA256,"
        "TLS_RSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_AES_256_CBC_SHA,"
        "TLS_RSA_WITH_AES_256_GCM_SHA384,TLS_RSA_WITH_RC4_128_SHA";

    return cluster_setting_has(bytes_of_string(weak), name);
}
