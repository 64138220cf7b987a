/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/reference.h"

#include "base/text.h"

static const char DEFAULT_DOMAIN[] = "docker.io";
static const char LIBRARY[] = "library/";
static const char DIGEST_PREFIX[] = "sha256:";

enum { DIGEST_HEX = 64 };

static bool is_lower(uint8_t c)
{
    return c >= 'a' && c <= 'z';
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static bool is_letter(uint8_t c)
{
    return is_lower(c) || (c >= 'A' && c <= 'Z');
}

static bool is_hex(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (!is_digit(text.base[i]) && !(text.base[i] >= 'a' && text.base[i] <= 'f')) {
            return false;
        }
    }
    return true;
}

bool reference_is_digest(struct bytes text)
{
    size_t prefix = sizeof DIGEST_PREFIX - 1;

    return text.size == REFERENCE_DIGEST_SIZE && text_begins(text, DIGEST_PREFIX) &&
           is_hex(bytes_of(text.base + prefix, text.size - prefix));
}

/* [a-z0-9]+ with one of ".", "_", "__" or any number of "-" between. */
static bool is_path_component(struct bytes part)
{
    size_t at = 0;

    for (;;) {
        size_t begin = at;

        while (at < part.size && (is_lower(part.base[at]) || is_digit(part.base[at]))) {
            at++;
        }
        if (at == begin) {
            return false;
        }
        if (at == part.size) {
            return true;
        }
        if (part.base[at] == '-') {
            while (at < part.size && part.base[at] == '-') {
                at++;
            }
        } else if (part.base[at] == '_') {
            at += at + 1 < part.size && part.base[at + 1] == '_' ? 2 : 1;
        } else if (part.base[at] == '.') {
            at++;
        } else {
            return false;
        }
    }
}

static bool is_path(struct bytes path)
{
    struct bytes rest = path;
    struct bytes part;

    if (path.size == 0 || path.base[path.size - 1] == '/') {
        return false;
    }
    while (text_next(&rest, '/', &part)) {
        if (!is_path_component(part)) {
            return false;
        }
    }
    return true;
}

static bool is_host_label(struct bytes label)
{
    for (size_t i = 0; i < label.size; i++) {
        bool is_edge = i == 0 || i == label.size - 1;

        if (!is_letter(label.base[i]) && !is_digit(label.base[i]) &&
            (is_edge || label.base[i] != '-')) {
            return false;
        }
    }
    return label.size > 0;
}

static bool is_port(struct bytes port)
{
    for (size_t i = 0; i < port.size; i++) {
        if (!is_digit(port.base[i])) {
            return false;
        }
    }
    return port.size > 0 && port.size <= 5;
}

/* [v6 address], with what follows the bracket in `out_rest`. */
static bool is_bracketed(struct bytes domain, struct bytes *out_rest)
{
    for (size_t i = 1; i < domain.size; i++) {
        uint8_t c = domain.base[i];

        if (c == ']') {
            *out_rest = bytes_of(domain.base + i + 1, domain.size - i - 1);
            return i > 1;
        }
        if (!is_digit(c) && c != ':' && !(c >= 'a' && c <= 'f') && !(c >= 'A' && c <= 'F')) {
            return false;
        }
    }
    return false;
}

static bool is_domain(struct bytes domain)
{
    struct bytes host = domain;
    struct bytes label;

    if (domain.size > 0 && domain.base[0] == '[') {
        return is_bracketed(domain, &host) &&
               (host.size == 0 ||
                   (host.base[0] == ':' && is_port(bytes_of(host.base + 1, host.size - 1))));
    }
    for (size_t i = 0; i < domain.size; i++) {
        if (domain.base[i] == ':') {
            host.size = i;
            if (!is_port(bytes_of(domain.base + i + 1, domain.size - i - 1))) {
                return false;
            }
            break;
        }
    }
    if (host.size == 0 || host.base[host.size - 1] == '.') {
        return false;
    }
    while (text_next(&host, '.', &label)) {
        if (!is_host_label(label)) {
            return false;
        }
    }
    return true;
}

static bool is_tag(struct bytes tag)
{
    for (size_t i = 0; i < tag.size; i++) {
        uint8_t c = tag.base[i];

        if (!is_letter(c) && !is_digit(c) && c != '_' && (i == 0 || (c != '.' && c != '-'))) {
            return false;
        }
    }
    return tag.size > 0 && tag.size <= REFERENCE_TAG_MAX;
}

/* Where `wanted` stands last; the size where it does not. */
static size_t find_last(struct bytes text, uint8_t wanted)
{
    for (size_t i = text.size; i > 0; i--) {
        if (text.base[i - 1] == wanted) {
            return i - 1;
        }
    }
    return text.size;
}

/* Is what stands before the first "/" a registry, not the first part of a path? */
static bool begins_with_domain(struct bytes text, size_t *out_size)
{
    bool is_telling = false;

    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.base[i];

        if (c == '/') {
            *out_size = i;
            return is_telling || text_is(bytes_of(text.base, i), "localhost");
        }
        is_telling = is_telling || c == '.' || c == ':' || (c >= 'A' && c <= 'Z');
    }
    return false;
}

static void set_text(char *out, struct bytes text)
{
    if (text.size > 0) {
        memcpy(out, text.base, text.size);
    }
    out[text.size] = '\0';
}

static enum err refuse(struct error *error, struct bytes text, const char *why)
{
    int shown = text.size > 256 ? 256 : (int)text.size;

    return error_set(error, ERR_INVALID, "invalid image reference \"%.*s\": %s", shown,
        (const char *)text.base, why);
}

/* Take "@digest" and ":tag" off the end of `rest`; says what is wrong, or NULL. */
static const char *cut_tag_and_digest(struct bytes *rest, struct reference *out)
{
    size_t at = find_last(*rest, '@');
    size_t slash;

    if (at < rest->size) {
        struct bytes digest = bytes_of(rest->base + at + 1, rest->size - at - 1);

        if (!reference_is_digest(digest)) {
            return "the digest is not \"sha256:\" and 64 hexadecimal digits";
        }
        set_text(out->digest, digest);
        rest->size = at;
    }
    slash = find_last(*rest, '/');
    at = find_last(*rest, ':');
    if (slash < rest->size && at < slash) {
        at = rest->size; /* It is the port's. */
    }
    if (at < rest->size) {
        struct bytes tag = bytes_of(rest->base + at + 1, rest->size - at - 1);

        if (!is_tag(tag)) {
            return "the tag must consist of at most 128 letters, digits, \"_\", \".\" and \"-\"";
        }
        set_text(out->tag, tag);
        rest->size = at;
    } else if (out->digest[0] == '\0') {
        set_text(out->tag, bytes_of_string("latest"));
    }
    return NULL;
}

/* Set domain and path from what is left; says what is wrong, or NULL. */
static const char *set_name(struct bytes rest, struct reference *out)
{
    struct bytes domain = bytes_of_string(DEFAULT_DOMAIN);
    size_t size = 0;
    bool is_library;

    if (begins_with_domain(rest, &size)) {
        domain = bytes_of(rest.base, size);
        rest = bytes_of(rest.base + size + 1, rest.size - size - 1);
        if (text_is(domain, "index.docker.io")) {
            domain = bytes_of_string(DEFAULT_DOMAIN);
        }
    }
    is_library = text_is(domain, DEFAULT_DOMAIN) && find_last(rest, '/') == rest.size;
    if (domain.size + 1 + rest.size + (is_library ? sizeof LIBRARY - 1 : 0) > REFERENCE_NAME_MAX) {
        return "the name is longer than 255 bytes";
    }
    if (!is_domain(domain)) {
        return "the registry is not a valid host name";
    }
    for (size_t i = 0; i < rest.size; i++) {
        if (rest.base[i] >= 'A' && rest.base[i] <= 'Z') {
            return "the repository's name must be lowercase";
        }
    }
    if (!is_path(rest)) {
        return "the repository name must consist of lowercase letters, digits and separators";
    }
    set_text(out->domain, domain);
    set_text(out->path, bytes_of_string(is_library ? LIBRARY : ""));
    set_text(out->path + strlen(out->path), rest);
    return NULL;
}

enum err reference_parse(struct bytes text, struct reference *out_reference, struct error *error)
{
    struct reference reference = {0};
    struct bytes rest = text;
    const char *why;

    if (text.size == 0) {
        return error_set(error, ERR_INVALID, "invalid image reference: it is empty");
    }
    if (text.size > REFERENCE_TEXT_MAX) {
        return refuse(error, text, "it is too long");
    }
    if (text.size == DIGEST_HEX && is_hex(text)) {
        return refuse(error, text, "64 hexadecimal digits cannot be a name");
    }
    why = cut_tag_and_digest(&rest, &reference);
    if (why == NULL) {
        why = set_name(rest, &reference);
    }
    if (why != NULL) {
        return refuse(error, text, why);
    }
    *out_reference = reference;
    return ERR_OK;
}

void reference_write_name(const struct reference *reference, char out_text[REFERENCE_NAME_MAX + 1])
{
    struct bytes domain = bytes_of_string(reference->domain);

    set_text(out_text, domain);
    out_text[domain.size] = '/';
    set_text(out_text + domain.size + 1, bytes_of_string(reference->path));
}

static void add_text(char *out, const char *separator, const char *text)
{
    if (text[0] != '\0') {
        set_text(out + strlen(out), bytes_of_string(separator));
        set_text(out + strlen(out), bytes_of_string(text));
    }
}

void reference_write(const struct reference *reference, char out_text[REFERENCE_TEXT_MAX + 1])
{
    reference_write_name(reference, out_text);
    add_text(out_text, ":", reference->tag);
    add_text(out_text, "@", reference->digest);
}

/* 127.0.0.0/8 in dotted form. */
static bool is_loopback_v4(struct bytes host)
{
    struct bytes part;
    int count = 0;

    if (!text_begins(host, "127.")) {
        return false;
    }
    while (text_next(&host, '.', &part)) {
        uint64_t value;

        if (!text_read_uint(part, &value) || value > 255) {
            return false;
        }
        count++;
    }
    return count == 4;
}

bool reference_is_loopback(const char *domain)
{
    struct bytes host = bytes_of_string(domain);
    size_t colon = find_last(host, ':');

    if (text_begins(host, "[::1]")) {
        return host.size == 5 || host.base[5] == ':';
    }
    if (colon < host.size) {
        host.size = colon;
    }
    return text_is(host, "localhost") || is_loopback_v4(host);
}
