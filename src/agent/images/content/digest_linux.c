/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/content/digest_linux.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/check.h"
#include "base/sha256.h"
#include "base/text.h"

enum { CHUNK_SIZE = 64 << 10 };

void digest_update(struct digest *digest, struct bytes bytes)
{
    if (digest->hash == NULL) {
        digest->hash = EVP_MD_CTX_new();
        CHECK(digest->hash != NULL);
        CHECK(EVP_DigestInit_ex(digest->hash, EVP_sha256(), NULL) == 1);
    }
    CHECK(EVP_DigestUpdate(digest->hash, bytes.base, bytes.size) == 1);
    digest->size += bytes.size;
}

enum err digest_update_from_file(struct digest *digest, int fd, struct error *error)
{
    uint8_t chunk[CHUNK_SIZE];
    ssize_t size;

    while ((size = pread(fd, chunk, sizeof chunk, (off_t)digest->size)) > 0) {
        digest_update(digest, bytes_of(chunk, (size_t)size));
    }
    return size == 0 ? ERR_OK : folder_fail(error, "read", "a blob");
}

static void finish(struct digest *digest, char out_text[REFERENCE_DIGEST_SIZE + 1])
{
    char digits[2 * SHA256_SIZE + 1] = {0};
    uint8_t hash[SHA256_SIZE];

    digest_update(digest, bytes_of_string(""));
    CHECK(EVP_DigestFinal_ex(digest->hash, hash, NULL) == 1);
    digest_deinit(digest);
    text_write_hex(bytes_of(hash, sizeof hash), digits);
    (void)snprintf(out_text, REFERENCE_DIGEST_SIZE + 1, "sha256:%s", digits);
}

enum err digest_verify(struct digest *digest, const char *expected, struct error *error)
{
    char actual[REFERENCE_DIGEST_SIZE + 1];

    finish(digest, actual);
    return strcmp(actual, expected) == 0
               ? ERR_OK
               : error_set(
                     error, ERR_CORRUPT, "the content of %s does not match its digest", expected);
}

void digest_deinit(struct digest *digest)
{
    EVP_MD_CTX_free(digest->hash);
    *digest = (struct digest){0};
}

void digest_of(struct bytes bytes, char out_text[REFERENCE_DIGEST_SIZE + 1])
{
    struct digest digest = {0};

    digest_update(&digest, bytes);
    finish(&digest, out_text);
}

enum err digest_verify_bytes(struct bytes bytes, const char *expected, struct error *error)
{
    struct digest digest = {0};

    digest_update(&digest, bytes);
    return digest_verify(&digest, expected, error);
}

void digest_extend_chain(char chain[REFERENCE_DIGEST_SIZE + 1], const char *diff_id)
{
    char both[2 * REFERENCE_DIGEST_SIZE + 2];

    if (chain[0] == '\0') {
        (void)snprintf(chain, REFERENCE_DIGEST_SIZE + 1, "%s", diff_id);
        return;
    }
    (void)snprintf(both, sizeof both, "%s %s", chain, diff_id);
    digest_of(bytes_of_string(both), chain);
}
