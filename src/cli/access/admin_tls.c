/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/access/admin_tls.h"

#include "base/auto.h"
#include "base/try.h"
#include "security/pki.h"
#include "server/data_dir.h"

enum { FILE_MAX = 65536 };

enum err admin_tls_create_from(struct bytes ca, struct bytes certificate, struct bytes key,
    struct tls_context **out_tls, struct error *error)
{
    static const char *const protocols[] = {"http/1.1", NULL};
    const struct tls_options options = {.authority = ca,
        .certificate = certificate,
        .key = key,
        .accepts =
            TLS_ACCEPT(PKI_ROLE_SERVER) | TLS_ACCEPT(PKI_ROLE_CLIENT) | TLS_ACCEPT(PKI_ROLE_ADMIN),
        .protocols = protocols};

    return tls_context_create(&options, out_tls, error);
}

enum err admin_tls_create(
    struct env *env, const char *server_dir, struct tls_context **out_tls, struct error *error)
{
    AUTO(buffer_deinit) struct buffer ca = {.size_max = FILE_MAX};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = FILE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = FILE_MAX};

    TRY(data_dir_read(env, server_dir, DATA_FILE_AUTHORITY_CERTIFICATE, &ca, error));
    TRY(data_dir_read(env, server_dir, DATA_FILE_ADMIN_CERTIFICATE, &certificate, error));
    TRY(data_dir_read(env, server_dir, DATA_FILE_ADMIN_KEY, &key, error));
    return admin_tls_create_from(
        buffer_bytes(&ca), buffer_bytes(&certificate), buffer_bytes(&key), out_tls, error);
}
