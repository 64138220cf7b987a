/* SPDX-License-Identifier: Apache-2.0 */
#include "security/tls/tls_library.h"

#include <openssl/core_dispatch.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <stdbool.h>
#include <string.h>

#define PROVIDER_NAME "reckon-tls"

enum { ALGORITHMS_MAX = 16, VERSION_WITH_DECODER_CACHE = 0x30200000 };

static CRYPTO_ONCE once = CRYPTO_ONCE_STATIC_INIT;
static OSSL_LIB_CTX *library;
static OSSL_PROVIDER *original;
static OSSL_ALGORITHM decoders[ALGORITHMS_MAX + 1], key_types[ALGORITHMS_MAX + 1];

/* Whether the algorithm's first name is in the list, which ends with NULL. */
static bool is_among(const OSSL_ALGORITHM *algorithm, const char *const *names)
{
    size_t size = strcspn(algorithm->algorithm_names, ":");

    for (; *names != NULL; names++) {
        if (strlen(*names) == size && memcmp(*names, algorithm->algorithm_names, size) == 0) {
            return true;
        }
    }
    return false;
}

/* Copy the algorithms that are listed in `names` and have `property`. */
static bool choose(
    int operation, const char *const *names, const char *property, OSSL_ALGORITHM *out_chosen)
{
    int is_uncached = 0;
    const OSSL_ALGORITHM *all = OSSL_PROVIDER_query_operation(original, operation, &is_uncached);
    size_t count = 0;

    for (; all != NULL && all->algorithm_names != NULL; all++) {
        if (!is_among(all, names) || strstr(all->property_definition, property) == NULL) {
            continue;
        }
        if (count == ALGORITHMS_MAX) {
            return false;
        }
        out_chosen[count++] = *all;
    }
    return count > 0;
}

static const OSSL_ALGORITHM *query_operation(void *context, int operation, int *out_is_uncached)
{
    (void)context;
    if (operation != OSSL_OP_DECODER && operation != OSSL_OP_KEYMGMT) {
        return OSSL_PROVIDER_query_operation(original, operation, out_is_uncached);
    }
    *out_is_uncached = 0;
    return operation == OSSL_OP_DECODER ? decoders : key_types;
}

static int get_capabilities(void *context, const char *name, OSSL_CALLBACK *callback, void *data)
{
    (void)context;
    return OSSL_PROVIDER_get_capabilities(original, name, callback, data);
}

static int init_provider(const OSSL_CORE_HANDLE *handle, const OSSL_DISPATCH *core,
    const OSSL_DISPATCH **out_functions, void **out_context)
{
    static const OSSL_DISPATCH functions[] = {
        {OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))query_operation},
        {OSSL_FUNC_PROVIDER_GET_CAPABILITIES, (void (*)(void))get_capabilities}, {0, NULL}};

    (void)handle;
    (void)core;
    *out_functions = functions;
    *out_context = OSSL_PROVIDER_get0_provider_ctx(original);
    return 1;
}

/* Callback for each loaded provider: saves it in `original`, and stops the iteration if it is not
 * the default provider. */
static int note_provider(OSSL_PROVIDER *provider, void *data)
{
    (void)data;
    original = provider;
    return strcmp(OSSL_PROVIDER_get0_name(provider), "default") == 0;
}

static void create_library(void)
{
    static const char *const signing[] = {"EC", "RSA", "RSA-PSS", "ED25519", "ED448", NULL};
    static const char *const all[] = {
        "EC", "RSA", "RSA-PSS", "ED25519", "ED448", "X25519", "X448", "DH", "HMAC", NULL};

    if (OpenSSL_version_num() >= VERSION_WITH_DECODER_CACHE ||
        OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, NULL) != 1 ||
        EVP_default_properties_is_fips_enabled(NULL) == 1 ||
        OSSL_PROVIDER_do_all(NULL, note_provider, NULL) != 1 || original == NULL ||
        !choose(OSSL_OP_DECODER, signing, "structure=SubjectPublicKeyInfo", decoders) ||
        !choose(OSSL_OP_KEYMGMT, all, "", key_types)) {
        return;
    }
    library = OSSL_LIB_CTX_new();
    if (library != NULL && (OSSL_PROVIDER_add_builtin(library, PROVIDER_NAME, init_provider) != 1 ||
                               OSSL_PROVIDER_load(library, PROVIDER_NAME) == NULL)) {
        OSSL_LIB_CTX_free(library);
        library = NULL;
        ERR_clear_error();
    }
}

OSSL_LIB_CTX *tls_library(void)
{
    return CRYPTO_THREAD_run_once(&once, create_library) == 1 ? library : NULL;
}
