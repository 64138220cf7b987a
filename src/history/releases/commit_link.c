/* SPDX-License-Identifier: Apache-2.0 */
#include "history/releases/commit_link.h"

#include "base/text.h"
#include "base/text_match.h"

enum { SHA1_DIGITS = 40, SHA256_DIGITS = 64 };

struct address {
    struct bytes scheme; /* With "://"; empty for git's form HOST:PATH. */
    struct bytes rest;
};

static struct bytes skip(struct bytes text, size_t size)
{
    return bytes_of(text.base + size, text.size - size);
}

/* Whether `text` is not empty, and has only letters, digits and `others`. */
static bool consists_of(struct bytes text, const char *others)
{
    for (size_t i = 0; i < text.size; i++) {
        const int byte = text.base[i];

        if (!text_is_letter(byte) && !text_is_digit(byte) &&
            (byte == '\0' || strchr(others, byte) == NULL)) {
            return false;
        }
    }
    return text.size > 0;
}

/* A password may contain an unescaped '/', '?' or '#', so everything up to the last '@' goes. If
 * that
 * '@' may be within the query, nothing is safe to show. */
static struct address split(struct bytes url)
{
    struct address address = {.scheme = bytes_of_string(""), .rest = url};
    const uint8_t *slashes = memmem(url.base, url.size, "://", 3);
    size_t start = 0, end = 0;

    if (slashes != NULL && consists_of(bytes_of(url.base, (size_t)(slashes - url.base)), "+")) {
        address.scheme = bytes_of(url.base, (size_t)(slashes - url.base) + 3);
        address.rest = skip(url, address.scheme.size);
    }
    for (size_t i = 0; i < address.rest.size; i++) {
        start = address.rest.base[i] == '@' ? i + 1 : start;
    }
    while (
        end < address.rest.size && address.rest.base[end] != '?' && address.rest.base[end] != '#') {
        end++;
    }
    address.rest = bytes_of(address.rest.base + start, end > start ? end - start : 0);
    return address;
}

bool commit_link_is_commit(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (!text_is_digit(text.base[i]) && (text.base[i] < 'a' || text.base[i] > 'f')) {
            return false;
        }
    }
    return text.size == SHA1_DIGITS || text.size == SHA256_DIGITS;
}

struct bytes commit_link_repository(struct bytes url, struct arena *arena)
{
    struct address address;

    if (url.size == 0 || url.size > COMMIT_LINK_URL_MAX) {
        return bytes_of(NULL, 0);
    }
    address = split(url);
    return address.rest.size == 0
               ? bytes_of(NULL, 0)
               : text_format(arena, "%.*s%.*s", TEXT_OF(address.scheme), TEXT_OF(address.rest));
}

static struct bytes without_suffix(struct bytes text, const char *suffix)
{
    text.size -= text_ends_with(text, suffix) ? strlen(suffix) : 0;
    return text;
}

struct bytes commit_link_make(struct bytes url, struct bytes commit, struct arena *arena)
{
    struct bytes authority = {0}, host = {0}, port, path;
    struct address address;
    uint64_t number;
    bool is_http, is_web;

    if (url.size == 0 || url.size > COMMIT_LINK_URL_MAX || !commit_link_is_commit(commit)) {
        return bytes_of(NULL, 0);
    }
    address = split(url);
    is_http = text_is_alike(address.scheme, "http://");
    is_web = is_http || text_is_alike(address.scheme, "https://");
    path = address.rest;
    (void)text_next(&path, address.scheme.size > 0 ? '/' : ':', &authority);
    port = authority;
    (void)text_next(&port, ':', &host);
    path = without_suffix(without_suffix(path, "/"), ".git");
    if ((!is_web && address.scheme.size > 0 && !text_is_alike(address.scheme, "ssh://")) ||
        !consists_of(host, ".-") || (port.size > 0 && !text_read_uint(port, &number)) ||
        !consists_of(path, "/._-~%") || text_begins(path, "/") || text_contains(path, "..")) {
        return bytes_of(NULL, 0);
    }
    return text_format(arena, "%s://%.*s/%.*s/%s/%.*s", is_http ? "http" : "https",
        TEXT_OF(is_web ? authority : host), TEXT_OF(path),
        text_is_alike(host, "bitbucket.org") ? "commits" : "commit", TEXT_OF(commit));
}
