/* SPDX-License-Identifier: Apache-2.0 */
#include "security/credential.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "security/jose/jws.h"

enum { TOKEN_BYTES = 16, ARENA_MAX = 4 << 20 };

void credential_name_server(uint64_t server_id, char out_id[CREDENTIAL_ID_MAX + 1])
{
    snprintf(out_id, CREDENTIAL_ID_MAX + 1, "server-%" PRIu64, server_id);
}

void credential_name_token(const uint8_t hash[SHA256_SIZE], char out_id[CREDENTIAL_ID_MAX + 1])
{
    text_write_hex(bytes_of(hash, TOKEN_BYTES), out_id);
    out_id[2 * TOKEN_BYTES] = '\0';
}

void credential_name_bearer(struct bytes token, char out_id[CREDENTIAL_ID_MAX + 1])
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    uint8_t hash[SHA256_SIZE];
    struct jws jws;

    if (jws_parse(token, &arena, &jws, NULL) == ERR_OK) {
        if (credential_read(GET_TEXT(&jws.claims, JWTClaims.jti), out_id) == ERR_OK) {
            return;
        }
        token = jws.input; /* Exclude the signature, because ECDSA signatures are malleable. */
    }
    sha256_of(token, hash);
    credential_name_token(hash, out_id);
}

enum err credential_read(struct bytes text, char out_id[CREDENTIAL_ID_MAX + 1])
{
    char id[CREDENTIAL_ID_MAX + 1];
    size_t size = 0;

    if (text_begins(text, "0x") || text_begins(text, "0X")) {
        text = bytes_of(text.base + 2, text.size - 2);
    }
    for (size_t i = 0; i < text.size; i++) {
        char c = (char)text.base[i];
        if (c == ':') {
            continue;
        }
        c = (char)(c >= 'A' && c <= 'Z' ? c + 'a' - 'A' : c);
        if (size == CREDENTIAL_ID_MAX || c == '\0' ||
            strchr("abcdefghijklmnopqrstuvwxyz0123456789-", c) == NULL) {
            return ERR_INVALID;
        }
        id[size++] = c;
    }
    if (size == 0 || id[0] == '-' || id[size - 1] == '-') {
        return ERR_INVALID;
    }
    id[size] = '\0';
    memcpy(out_id, id, size + 1);
    return ERR_OK;
}

bool credential_is_revoked(
    const struct pki_identity *identity, credential_check_fn is_revoked, void *data)
{
    char server[CREDENTIAL_ID_MAX + 1];

    if (identity == NULL || identity->role == PKI_ROLE_ANONYMOUS) {
        return false;
    }
    if (identity->role == PKI_ROLE_SERVER) {
        credential_name_server(identity->server_id, server);
        if (is_revoked(data, bytes_of_string(server))) {
            return true;
        }
    }
    return is_revoked(data, bytes_of_string(identity->serial));
}
