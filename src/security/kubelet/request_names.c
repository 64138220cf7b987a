/* SPDX-License-Identifier: Apache-2.0 */
#include "security/kubelet/request_names.h"

#include <openssl/x509v3.h>

#include "base/auto.h"
#include "base/ip.h"
#include "base/try.h"
#include "security/openssl.h"

static enum err add_name(struct request_names *names, const GENERAL_NAME *name, struct error *error)
{
    int type = 0;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &type);
    const char **list = type == GEN_DNS ? names->dns_names : names->ip_addresses;
    size_t size = type == GEN_DNS || type == GEN_IPADD ? (size_t)ASN1_STRING_length(value) : 0;
    char *text;

    if (names->count == PKI_NAMES_MAX) {
        return error_set(error, ERR_TOO_MANY, "more than %d subjectAltNames", PKI_NAMES_MAX);
    }
    text = names->texts[names->count++];
    if (type == GEN_IPADD && (size == IP_V4_SIZE || size == IP_V6_SIZE)) {
        struct ip ip = {.size = size};

        memcpy(ip.bytes, ASN1_STRING_get0_data(value), size);
        ip_write(&ip, text);
    } else if (type == GEN_DNS && size > 0 && size <= REQUEST_NAME_MAX &&
               memchr(ASN1_STRING_get0_data(value), '\0', size) == NULL) {
        memcpy(text, ASN1_STRING_get0_data(value), size);
    } else {
        return error_set(error, ERR_INVALID, "only DNS and IP subjectAltNames are allowed");
    }
    while (*list != NULL) {
        list++;
    }
    *list = text;
    return ERR_OK;
}

enum err request_names_decode(
    struct bytes request, struct request_names *out_names, struct error *error)
{
    AUTO(openssl_request_release) X509_REQ *parsed = NULL;
    X509_EXTENSIONS *extensions;
    GENERAL_NAMES *names;
    int critical = 0; /* -1: the extension is absent. */
    enum err err = ERR_OK;

    TRY(openssl_request_read(request, "the signing request", &parsed, error));
    extensions = X509_REQ_get_extensions(parsed);
    names = X509V3_get_d2i(extensions, NID_subject_alt_name, &critical, NULL);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    if (names == NULL && critical != -1) {
        return openssl_fail(error, ERR_MALFORMED, "cannot read the request's subjectAltNames");
    }
    memset(out_names, 0, sizeof *out_names);
    for (int i = 0; err == ERR_OK && i < sk_GENERAL_NAME_num(names); i++) {
        err = add_name(out_names, sk_GENERAL_NAME_value(names, i), error);
    }
    GENERAL_NAMES_free(names);
    return err;
}
