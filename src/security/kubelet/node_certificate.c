/* SPDX-License-Identifier: Apache-2.0 */
#include "security/kubelet/node_certificate.h"

#include <openssl/x509v3.h>

#include "base/auto.h"
#include "security/openssl.h"

static bool has_address(const X509 *x509)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(x509, NID_subject_alt_name, NULL, NULL);
    bool is_found = false;

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        is_found |= sk_GENERAL_NAME_value(names, i)->type == GEN_IPADD;
    }
    GENERAL_NAMES_free(names);
    return is_found;
}

bool node_certificate_is_outdated(struct bytes certificate, const char *address)
{
    AUTO(openssl_x509_release) X509 *x509 = NULL;

    return openssl_certificate_read(certificate, "the certificate", &x509, NULL) != ERR_OK ||
           X509_check_host(x509, NODE_CERTIFICATE_NAME, 0, 0, NULL) != 1 ||
           (has_address(x509) && X509_check_ip_asc(x509, address, 0) != 1);
}
