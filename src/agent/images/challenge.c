/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/challenge.h"

#include "base/text.h"

static void skip(struct bytes *rest, size_t size)
{
    *rest = bytes_of(rest->base + size, rest->size - size);
}

static void skip_blanks(struct bytes *rest)
{
    *rest = text_trim(*rest);
}

/* A token of RFC 9110, section 5.6.2, less what schemes and parameters do not use. */
static bool is_token(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
}

static struct bytes take_token(struct bytes *rest)
{
    size_t size = 0;
    struct bytes token;

    while (size < rest->size && is_token(rest->base[size])) {
        size++;
    }
    token = bytes_of(rest->base, size);
    skip(rest, size);
    return token;
}

/* A quoted text or a token, without escapes, into `out`, where that is not NULL. */
static enum err take_value(struct bytes *rest, char *out)
{
    bool is_quoted = rest->size > 0 && rest->base[0] == '"';
    size_t size = 0;

    if (is_quoted) {
        skip(rest, 1);
    }
    while (rest->size > 0 && (is_quoted ? rest->base[0] != '"' : is_token(rest->base[0]))) {
        if (is_quoted && rest->base[0] == '\\') {
            skip(rest, 1);
        }
        if (rest->size == 0 || rest->base[0] < 0x20) {
            return ERR_MALFORMED;
        }
        if (size == CHALLENGE_TEXT_MAX) {
            return ERR_TOO_BIG;
        }
        if (out != NULL) {
            out[size] = (char)rest->base[0];
        }
        size++;
        skip(rest, 1);
    }
    if (is_quoted) {
        if (rest->size == 0) {
            return ERR_MALFORMED;
        }
        skip(rest, 1);
    }
    if (out != NULL) {
        out[size] = '\0';
    }
    return ERR_OK;
}

static char *find_parameter(struct challenge *challenge, struct bytes name)
{
    if (text_is_alike(name, "realm")) {
        return challenge->realm;
    }
    if (text_is_alike(name, "service")) {
        return challenge->service;
    }
    return text_is_alike(name, "scope") ? challenge->scope : NULL;
}

/* Stops before the scheme of the next challenge. */
static enum err take_parameters(struct bytes *rest, struct challenge *challenge)
{
    for (;;) {
        struct bytes after, name;
        enum err err;

        for (skip_blanks(rest); text_begins(*rest, ","); skip_blanks(rest)) {
            skip(rest, 1);
        }
        after = *rest;
        name = take_token(&after);
        skip_blanks(&after);
        if (name.size == 0 || !text_begins(after, "=")) {
            return ERR_OK;
        }
        *rest = after;
        skip(rest, 1);
        skip_blanks(rest);
        err = take_value(rest, find_parameter(challenge, name));
        if (err != ERR_OK) {
            return err;
        }
    }
}

enum err challenge_parse(struct bytes value, struct challenge *out_challenge)
{
    struct bytes rest = text_trim(value);
    struct bytes scheme;
    enum err result = ERR_UNSUPPORTED;

    while ((scheme = take_token(&rest)).size > 0) {
        bool is_bearer = text_is_alike(scheme, "Bearer");
        struct challenge challenge = {.scheme = is_bearer ? CHALLENGE_BEARER : CHALLENGE_BASIC};
        enum err err = take_parameters(&rest, &challenge);

        if (err == ERR_OK && is_bearer && challenge.realm[0] == '\0') {
            err = ERR_MALFORMED;
        }
        if (err != ERR_OK) {
            return result == ERR_OK ? ERR_OK : err;
        }
        if (is_bearer || text_is_alike(scheme, "Basic")) {
            *out_challenge = challenge;
            result = ERR_OK;
        }
        if (is_bearer) {
            break;
        }
    }
    return result;
}
