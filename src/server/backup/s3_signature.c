/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/s3_signature.h"

#include <openssl/hmac.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/auto.h"
#include "base/sha256.h"
#include "base/text.h"

#define ALGORITHM "AWS4-HMAC-SHA256"

enum { ARENA_MAX = 1 << 20, HEX_SIZE = 2 * SHA256_SIZE };

/* The key is the secret, hashed with each part of the scope in turn. */
static bool sign(
    struct bytes secret, struct bytes scope, struct bytes text, uint8_t out[SHA256_SIZE])
{
    char key[S3_TEXT_MAX + sizeof "AWS4"];
    int size = snprintf(key, sizeof key, "AWS4%.*s", TEXT_OF(secret));
    bool is_signed = size < (int)sizeof key;
    struct bytes part;

    while (is_signed && text_next(&scope, '/', &part)) {
        is_signed = HMAC(EVP_sha256(), key, size, part.base, part.size, out, NULL) != NULL;
        memcpy(key, out, SHA256_SIZE);
        size = SHA256_SIZE;
    }
    is_signed = is_signed && HMAC(EVP_sha256(), key, size, text.base, text.size, out, NULL) != NULL;
    explicit_bzero(key, sizeof key);
    return is_signed;
}

enum err s3_signature_write(const struct s3_signed_request *request,
    const struct s3_credentials *credentials, struct buffer *out)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct bytes scope =
        text_format(&arena, "%.8s/%s/s3/aws4_request", request->time, request->region);
    struct bytes names = bytes_of_string(""), lines = names, text;
    uint8_t hash[SHA256_SIZE];
    char hex[HEX_SIZE + 1] = "";

    for (size_t i = 0; i < request->headers_count; i++) {
        const struct s3_header *header = &request->headers[i];

        if (header->value != NULL && header->value[0] != '\0') {
            names = text_format(
                &arena, "%.*s%s%s", TEXT_OF(names), names.size > 0 ? ";" : "", header->name);
            lines = text_format(&arena, "%.*s%s:%s\n", TEXT_OF(lines), header->name, header->value);
        }
    }
    sha256_of(text_format(&arena, "%s\n%s\n%s\n%.*s\n%.*s\n%s", request->method, request->path,
                  request->query, TEXT_OF(lines), TEXT_OF(names), request->body_hash),
        hash);
    text_write_hex(bytes_of(hash, sizeof hash), hex);
    text = text_format(&arena, ALGORITHM "\n%s\n%.*s\n%s", request->time, TEXT_OF(scope), hex);
    if (!sign(credentials->secret_key, scope, text, hash)) {
        return ERR_TOO_BIG;
    }
    text_write_hex(bytes_of(hash, sizeof hash), hex);
    text = text_format(&arena, ALGORITHM " Credential=%.*s/%.*s, SignedHeaders=%.*s, Signature=%s",
        TEXT_OF(credentials->access_key), TEXT_OF(scope), TEXT_OF(names), hex);
    return text.size > 0 ? buffer_append(out, text.base, text.size) : ERR_NO_MEMORY;
}
