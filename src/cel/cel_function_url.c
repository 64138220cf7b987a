/* SPDX-License-Identifier: Apache-2.0 */
/* Kubernetes' URL library (RFC 3986, as leniently as Go reads it). A URL value is its text. */
#include "cel/cel_function.h"

#include "base/ip.h"
#include "base/text.h"
#include "base/text_match.h"
#include "base/utf8.h"

#define SUB_DELIMITERS "!$&'()*+,;="

enum part { SCHEME, HOST, HOSTNAME, PORT, PATH, QUERY, PART_COUNT };

static bool is_alphanumeric_or(uint8_t byte, const char *others)
{
    return text_is_letter(byte) || (byte >= '0' && byte <= '9') ||
           (byte != 0 && strchr(others, byte) != NULL);
}

static struct bytes after(struct bytes text, size_t size)
{
    return bytes_of(text.base + size, text.size - size);
}

/* Consume and return the text of `rest` up to, but excluding, the first of `separators`. */
static struct bytes take_until(struct bytes *rest, const char *separators)
{
    struct bytes part = bytes_of(rest->base, 0);

    while (part.size < rest->size &&
           memchr(separators, rest->base[part.size], strlen(separators)) == NULL) {
        part.size++;
    }
    *rest = after(*rest, part.size);
    return part;
}

static bool read_escape(struct bytes text, size_t at, unsigned *out_byte)
{
    return text.base[at] == '%' && at + 2 < text.size &&
           text_read_hex(bytes_of(text.base + at + 1, 2), out_byte);
}

/* Whether all percent escapes are valid and all other ASCII characters are alphanumeric or in
 * `allowed`. If `allowed` is NULL, only the escapes are checked. */
static bool is_encoded(struct bytes text, const char *allowed)
{
    unsigned byte;

    for (size_t i = 0; i < text.size; i++) {
        if (text.base[i] == '%' ? !read_escape(text, i, &byte)
                                : allowed != NULL && text.base[i] < 0x80 &&
                                      !is_alphanumeric_or(text.base[i], allowed)) {
            return false;
        }
    }
    return true;
}

/* An address, and possibly a zone (RFC 6874). */
static bool is_ipv6_literal(struct bytes text)
{
    struct bytes address = take_until(&text, "%");
    struct ip ip;

    return ip_read(address, &ip) && memchr(address.base, ':', address.size) != NULL;
}

static bool read_authority(struct bytes text, struct bytes parts[PART_COUNT])
{
    const uint8_t *at = memrchr(text.base, '@', text.size), *colon, *bracket;
    size_t user_size = at == NULL ? 0 : (size_t)(at - text.base) + 1;
    struct bytes host = after(text, user_size), name = host;

    colon = memrchr(host.base, ':', host.size);
    bracket = memrchr(host.base, ']', host.size);
    if (colon != NULL && (bracket == NULL || colon > bracket)) {
        name.size = (size_t)(colon - host.base);
        parts[PORT] = after(host, name.size + 1);
    }
    for (size_t i = 0; i < parts[PORT].size; i++) {
        if (parts[PORT].base[i] < '0' || parts[PORT].base[i] > '9') {
            return false;
        }
    }
    if (text_begins(name, "[")) {
        if (name.base[name.size - 1] != ']') {
            return false;
        }
        name = bytes_of(name.base + 1, name.size - 2);
        if (!is_ipv6_literal(name)) {
            return false;
        }
    }
    parts[HOST] = host;
    parts[HOSTNAME] = name;
    return is_encoded(bytes_of(text.base, user_size), "-._~:@" SUB_DELIMITERS) &&
           is_encoded(host, "-._~:[]<>\"" SUB_DELIMITERS);
}

static bool read_url(struct bytes text, struct bytes parts[PART_COUNT])
{
    struct bytes rest = take_until(&(struct bytes){text.base, text.size}, "#"), path;
    size_t size = 0;

    for (size_t i = 0; i < text.size; i++) {
        if (text.base[i] < ' ' || text.base[i] == 0x7f) {
            return false;
        }
    }
    while (size < rest.size && text_is_letter(rest.base[0]) &&
           is_alphanumeric_or(rest.base[size], "+-.")) {
        size++;
    }
    if (size > 0 && text_begins(after(rest, size), ":")) {
        parts[SCHEME] = bytes_of(rest.base, size);
        rest = after(rest, size + 1);
    }
    path = take_until(&rest, "?");
    parts[QUERY] = after(rest, rest.size > 0);
    if (!text_begins(path, "/")) {
        return parts[SCHEME].size > 0 || text_is(text, "*");
    }
    if (text_begins(path, "//") && (parts[SCHEME].size > 0 || !text_begins(path, "///"))) {
        path = after(path, 2);
        if (!read_authority(take_until(&path, "/"), parts)) {
            return false;
        }
    }
    parts[PATH] = path;
    return is_encoded(path, NULL);
}

bool cel_function_is_url(struct bytes text)
{
    struct bytes parts[PART_COUNT] = {{0}};

    return read_url(text, parts);
}

static struct cel_value is_url(const struct cel_call *call)
{
    cel_step(call->context, call->arguments[0].count / 4);
    return cel_bool(cel_function_is_url(cel_bytes(call->arguments[0])));
}

static struct cel_value from_string(const struct cel_call *call)
{
    struct bytes text = cel_bytes(call->arguments[0]);

    return cel_function_is_url(text) ? cel_text(CEL_URL, text)
                                     : cel_error_about(call->context,
                                           "URL parse error during conversion from string", text);
}

static struct cel_value lower_case(struct cel_context *context, struct bytes scheme)
{
    uint8_t *text = cel_alloc(context, scheme.size, 1);

    if (text == NULL) {
        return cel_aborted();
    }
    for (size_t i = 0; i < scheme.size; i++) {
        text[i] = text_is_letter(scheme.base[i]) ? scheme.base[i] | 0x20 : scheme.base[i];
    }
    return cel_text(CEL_STRING, bytes_of(text, scheme.size));
}

static struct cel_value escape_path(struct cel_context *context, struct bytes path)
{
    uint8_t *text = cel_alloc(context, path.size, 3);
    size_t size = 0;

    if (text == NULL) {
        return cel_aborted();
    }
    for (size_t i = 0; i < path.size; i++) {
        uint8_t byte = path.base[i];

        if (is_alphanumeric_or(byte, "-._~:@/[]%" SUB_DELIMITERS)) {
            text[size++] = byte;
        } else {
            text[size++] = '%';
            text[size++] = (uint8_t) "0123456789ABCDEF"[byte >> 4];
            text[size++] = (uint8_t) "0123456789ABCDEF"[byte & 15];
        }
    }
    return cel_text(CEL_STRING, bytes_of(text, size));
}

/* Bytes that are not UTF-8 become U+FFFD. */
static struct cel_value unescape_query(struct cel_context *context, struct bytes part)
{
    uint8_t *raw = cel_alloc(context, part.size, 1), *text = cel_alloc(context, part.size, 1);
    size_t size = 0;

    if (raw == NULL || text == NULL) {
        return cel_aborted();
    }
    for (size_t i = 0; i < part.size; i++) {
        unsigned byte = part.base[i] == '+' ? ' ' : part.base[i];

        i += read_escape(part, i, &byte) ? 2 : 0;
        raw[size++] = (uint8_t)byte;
    }
    return cel_text(CEL_STRING, bytes_of(text, utf8_mend(bytes_of(raw, size), text, part.size)));
}

/* Turn sorted pairs into a map from each key to the list of its values. */
static struct cel_value group(struct cel_context *context, struct cel_value *pairs, size_t count)
{
    struct cel_value *values = cel_alloc(context, count, sizeof *values);
    size_t keys = 0;

    if (values == NULL) {
        return cel_aborted();
    }
    for (size_t i = 0; i < count; i++) {
        values[i] = pairs[2 * i + 1];
        if (keys == 0 || cel_compare(pairs[2 * keys - 2], pairs[2 * i]) != 0) {
            pairs[2 * keys] = pairs[2 * i];
            pairs[2 * keys++ + 1] = cel_list(&values[i], 0);
        }
        pairs[2 * keys - 1].count++;
    }
    return cel_map(context, pairs, keys);
}

/* Malformed parameters are skipped, as in Go. */
static struct cel_value read_query(struct cel_context *context, struct bytes query)
{
    struct cel_value *pairs;
    size_t count = 1;

    for (size_t i = 0; i < query.size; i++) {
        count += query.base[i] == '&';
    }
    pairs = cel_alloc(context, count, 2 * sizeof *pairs);
    for (count = 0; query.size > 0 && pairs != NULL; query = after(query, query.size > 0)) {
        struct bytes rest = take_until(&query, "&");

        if (rest.size > 0 && is_encoded(rest, NULL) && memchr(rest.base, ';', rest.size) == NULL) {
            pairs[2 * count] = unescape_query(context, take_until(&rest, "="));
            pairs[2 * count++ + 1] = unescape_query(context, after(rest, rest.size > 0));
        }
    }
    return pairs != NULL && cel_sort_pairs(context, pairs, count) ? group(context, pairs, count)
                                                                  : cel_aborted();
}

static struct cel_value get_part(const struct cel_call *call)
{
    struct bytes text = cel_bytes(call->arguments[0]), parts[PART_COUNT] = {{0}};

    if (!cel_step(call->context, text.size / 4) || !read_url(text, parts)) {
        return cel_aborted();
    }
    switch (call->variant) {
    case SCHEME:
        return lower_case(call->context, parts[SCHEME]);
    case PATH:
        return escape_path(call->context, parts[PATH]);
    case QUERY:
        return read_query(call->context, parts[QUERY]);
    default:
        return cel_text(CEL_STRING, parts[call->variant]);
    }
}

const struct cel_overload cel_url_overloads[] = {
    {"url", "s:U", from_string, CEL_COST_SCAN},
    {"isURL", "s:b", is_url},
    {".getScheme", "U:s", get_part, CEL_COST_UNIT, SCHEME},
    {".getHost", "U:s", get_part, CEL_COST_UNIT, HOST},
    {".getHostname", "U:s", get_part, CEL_COST_UNIT, HOSTNAME},
    {".getPort", "U:s", get_part, CEL_COST_UNIT, PORT},
    {".getEscapedPath", "U:s", get_part, CEL_COST_UNIT, PATH},
    {".getQuery", "U:MsLs", get_part, CEL_COST_UNIT, QUERY},
    {0},
};
