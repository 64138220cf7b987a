/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What differs in the static binary, which must load no code from the machine that it runs on.
 * tools/release/artifacts.py links it with the linker's --wrap for each function replaced here.
 */
#include <nss.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/libcurl.h"
#include "base/library.h"
#include "cli/arguments.h"

/* nsswitch.conf may name modules that are built for another glibc. These two are built in. */
__attribute__((constructor)) static void disable_nss_modules(void)
{
    if (__nss_configure_lookup("hosts", "files dns") != 0 ||
        __nss_configure_lookup("services", "files") != 0 ||
        __nss_configure_lookup("group", "files") != 0 ||
        __nss_configure_lookup("passwd", "files") != 0) {
        fputs("reckon: cannot set up name resolution\n", stderr);
        exit(EXIT_CODE_FAILED);
    }
}

/* OpenSSL, and libcurl through it, read this file unless SSL_CERT_FILE is set. */
const char *__wrap_X509_get_default_cert_file(void)
{
    static const char *const bundles[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* Amazon Linux */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/cert.pem",                                 /* Alpine */
    };

    for (size_t i = 0; i < sizeof bundles / sizeof bundles[0]; i++) {
        if (access(bundles[i], R_OK) == 0) {
            return bundles[i];
        }
    }
    return bundles[0];
}

/* The machine's openssl.cnf is for another OpenSSL, and may load providers. */
int __wrap_ossl_config_int(const void *settings)
{
    (void)settings;
    return 1;
}

/* libcurl is linked in. */
enum err __wrap_library_load(const char *name, const char *const *functions, size_t count,
    library_function_fn *out_functions, struct error *error)
{
    static const struct libcurl libcurl = {
#define FUNCTION(name) name,
#include "base/libcurl.def"
#undef FUNCTION
    };

    (void)functions;
    if (strcmp(name, "libcurl.so.4") != 0) {
        return error_set(error, ERR_UNSUPPORTED, "the static binary does not include %s", name);
    }
    if (count > 0) {
        memcpy(out_functions, &libcurl, sizeof libcurl);
    }
    return ERR_OK;
}
