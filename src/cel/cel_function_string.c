/* SPDX-License-Identifier: Apache-2.0 */
/* String functions and regular expressions. Indexes count code points. */
#include "cel/cel_function.h"

#include "base/auto.h"
#include "base/buffer.h"
#include "base/utf8.h"

#define NOT_FOUND SIZE_MAX

enum { MATCHES, FIND, FIND_ALL };

static struct cel_value slice(struct cel_value string, size_t start, size_t end)
{
    return cel_text(CEL_STRING, bytes_of(string.text + start, end - start));
}

/* The offset after the code point at `at`. */
static size_t next_offset(struct cel_value string, size_t at)
{
    do {
        at++;
    } while (at < string.count && (string.text[at] & 0xc0) == 0x80);
    return at;
}

/* The byte offset of code point `index`, which may be the end; NOT_FOUND if out of range. */
static size_t offset_of(struct cel_value string, int64_t index)
{
    size_t at = 0;

    for (; index > 0 && at < string.count; index--) {
        at = next_offset(string, at);
    }
    return index == 0 ? at : NOT_FOUND;
}

static size_t search(struct cel_value string, struct cel_value part, size_t from)
{
    const uint8_t *found = NULL;

    if (from <= string.count) {
        found = memmem(string.text + from, string.count - from, part.text, part.count);
    }
    return found == NULL ? NOT_FOUND : (size_t)(found - string.text);
}

/* Return the offset at which to continue after the match [start, end). After an empty match, skip
 * one code point so that it is not found again. */
static size_t resume(struct cel_value string, size_t start, size_t end)
{
    return end > start ? end : next_offset(string, start);
}

/* The optional last argument that limits a count; negative means no limit. */
static uint64_t limit_of(const struct cel_call *call, size_t index)
{
    return call->count > index && call->arguments[index].integer >= 0
               ? call->arguments[index].natural
               : UINT64_MAX;
}

static struct cel_value contains(const struct cel_call *call)
{
    return cel_bool(search(call->arguments[0], call->arguments[1], 0) != NOT_FOUND);
}

/* Implements startsWith(), or endsWith() if `call->variant` is set. */
static struct cel_value has_affix(const struct cel_call *call)
{
    struct cel_value string = call->arguments[0], part = call->arguments[1];

    return cel_bool(part.count <= string.count &&
                    memcmp(string.text + (call->variant ? string.count - part.count : 0), part.text,
                        part.count) == 0);
}

static struct cel_value char_at(const struct cel_call *call)
{
    struct cel_value string = call->arguments[0];
    size_t at = offset_of(string, call->arguments[1].integer);

    if (at == NOT_FOUND) {
        return cel_error("index out of range");
    }
    return slice(string, at, at == string.count ? at : next_offset(string, at));
}

/* Implements indexOf(), or lastIndexOf() if `call->variant` is set. */
static struct cel_value index_of(const struct cel_call *call)
{
    struct cel_value string = call->arguments[0], part = call->arguments[1];
    size_t at = call->variant ? string.count : 0;

    if (call->count == 3 && (at = offset_of(string, call->arguments[2].integer)) == NOT_FOUND) {
        return cel_error("index out of range");
    }
    if (!call->variant) {
        at = search(string, part, at);
    }
    /* Decrementing past 0 wraps around to NOT_FOUND. */
    for (; call->variant && at != NOT_FOUND; at--) {
        if (!cel_step(call->context, part.count / CEL_BYTES_PER_STEP + (at % 4 == 0))) {
            return cel_aborted();
        }
        if (part.count <= string.count - at &&
            memcmp(string.text + at, part.text, part.count) == 0) {
            break;
        }
    }
    return cel_int(at == NOT_FOUND ? -1 : (int64_t)cel_size(slice(string, 0, at)));
}

/* Flip the case of ASCII letters. The variant is 'A' for lowerAscii() and 'a' for upperAscii(). */
static struct cel_value change_case(const struct cel_call *call)
{
    struct cel_value string = call->arguments[0];
    uint8_t *text = cel_alloc(call->context, string.count, 1);

    if (text == NULL) {
        return cel_aborted();
    }
    for (size_t i = 0; i < string.count; i++) {
        uint8_t byte = string.text[i];

        text[i] = byte >= call->variant && byte < call->variant + 26 ? byte ^ 0x20 : byte;
    }
    return cel_text(CEL_STRING, bytes_of(text, string.count));
}

static struct cel_value substring(const struct cel_call *call)
{
    struct cel_value string = call->arguments[0];
    size_t start = offset_of(string, call->arguments[1].integer);
    size_t end = call->count == 3 ? offset_of(string, call->arguments[2].integer) : string.count;

    if (start == NOT_FOUND || end == NOT_FOUND) {
        return cel_error("index out of range");
    }
    return start > end ? cel_error("invalid substring range") : slice(string, start, end);
}

/* Unicode's White_Space property. */
static bool is_space(uint32_t code)
{
    return (code >= 9 && code <= 13) || code == ' ' || code == 0x85 || code == 0xa0 ||
           code == 0x1680 || (code >= 0x2000 && code <= 0x200a) || code == 0x2028 ||
           code == 0x2029 || code == 0x202f || code == 0x205f || code == 0x3000;
}

static struct cel_value trim(const struct cel_call *call)
{
    struct cel_value string = call->arguments[0];
    size_t start = 0, end = 0, size;

    for (size_t at = 0; at < string.count; at += size) {
        if (!is_space(utf8_decode(cel_bytes(slice(string, at, string.count)), &size))) {
            start = end == 0 ? at : start;
            end = at + size;
        }
    }
    return slice(string, start, end);
}

static size_t count_matches(struct cel_value string, struct cel_value part, uint64_t limit)
{
    size_t count = 0;

    for (size_t at = 0; count < limit && (at = search(string, part, at)) != NOT_FOUND; count++) {
        at = resume(string, at, at + part.count);
    }
    return count;
}

static struct cel_value replace(const struct cel_call *call)
{
    struct cel_value string = call->arguments[0], old = call->arguments[1],
                     new = call->arguments[2];
    size_t count = count_matches(string, old, limit_of(call, 3)), copied = 0, from = 0, size = 0;
    uint8_t *text =
        cel_alloc(call->context, string.count - count * old.count + count * new.count, 1);

    if (text == NULL) {
        return cel_aborted();
    }
    for (size_t i = 0; i < count; i++) {
        size_t at = search(string, old, from);

        memcpy(text + size, string.text + copied, at - copied);
        size += at - copied;
        memcpy(text + size, new.text, new.count);
        size += new.count;
        copied = at + old.count;
        from = resume(string, at, copied);
    }
    memcpy(text + size, string.text + copied, string.count - copied);
    return cel_text(CEL_STRING, bytes_of(text, size + string.count - copied));
}

/* An empty separator splits into code points. */
static struct cel_value split(const struct cel_call *call)
{
    struct cel_value string = call->arguments[0], separator = call->arguments[1], *parts;
    uint64_t limit = limit_of(call, 2);
    size_t count =
        separator.count == 0 ? cel_size(string) : count_matches(string, separator, limit) + 1;

    count = count < limit ? count : limit;
    parts = cel_alloc(call->context, count, sizeof *parts);
    if (parts == NULL) {
        return cel_aborted();
    }
    for (size_t i = 0, start = 0; i < count; i++) {
        size_t end = string.count;

        if (i + 1 < count) {
            end = separator.count == 0 ? next_offset(string, start)
                                       : search(string, separator, start);
        }
        parts[i] = slice(string, start, end);
        start = end + separator.count;
    }
    return cel_list(parts, count);
}

static struct cel_value join(const struct cel_call *call)
{
    struct cel_value list = call->arguments[0];
    struct bytes separator = call->count == 2 ? cel_bytes(call->arguments[1]) : bytes_of_string("");
    uint64_t size = 0;
    uint8_t *text;

    cel_step(call->context, list.count);
    for (size_t i = 0; i < list.count; i++) {
        struct cel_value part = cel_element(call->context, list, i);

        if (part.kind != CEL_STRING) {
            return part.kind == CEL_ERROR ? part : cel_error("no such overload");
        }
        size += part.count + (i > 0 ? separator.size : 0);
    }
    text = cel_alloc(call->context, size, 1);
    if (text == NULL) {
        return cel_aborted();
    }
    for (size_t i = 0, at = 0; i < list.count; i++) {
        struct cel_value part = cel_element(call->context, list, i);

        if (i > 0) {
            memcpy(text + at, separator.base, separator.size);
            at += separator.size;
        }
        memcpy(text + at, part.text, part.count);
        at += part.count;
    }
    return cel_text(CEL_STRING, bytes_of(text, size));
}

static struct cel_value quote(const struct cel_call *call)
{
    static const char escaped[] = "\a\b\f\n\r\t\v\\\"", letters[] = "abfnrtv\\\"";
    struct cel_value string = call->arguments[0];
    uint8_t *text = cel_alloc(call->context, 2 * (uint64_t)string.count + 2, 1);
    size_t size = 0;

    if (text == NULL) {
        return cel_aborted();
    }
    text[size++] = '"';
    for (size_t i = 0; i < string.count; i++) {
        const char *found = memchr(escaped, string.text[i], sizeof escaped - 1);

        if (found != NULL) {
            text[size++] = '\\';
        }
        text[size++] = found != NULL ? (uint8_t)letters[found - escaped] : string.text[i];
    }
    text[size++] = '"';
    return cel_text(CEL_STRING, bytes_of(text, size));
}

static bool on_regex_work(void *context, uint64_t steps)
{
    return cel_step(context, steps);
}

/* As in Go, an empty match directly after another match does not count. */
static struct cel_value find_all(const struct cel_call *call, struct cel_regex_search *search)
{
    AUTO(buffer_deinit) struct buffer found = {.size_max = call->context->arena->size_max};
    struct cel_value string = call->arguments[0], *matches;
    size_t count = 0, from = 0, last_end = NOT_FOUND;
    uint64_t limit = limit_of(call, 2);
    struct cel_match match;

    while (count < limit && from <= string.count && cel_regex_find(search, from, &match)) {
        struct cel_value text = slice(string, match.start, match.end);

        if (match.end != last_end) {
            if (buffer_append(&found, &text, sizeof text) != ERR_OK) {
                return cel_abort(call->context, ERR_TOO_BIG, cel_memory_exceeded);
            }
            count++;
        }
        last_end = match.end;
        from = resume(string, match.start, match.end);
    }
    matches = cel_alloc(call->context, count, sizeof *matches);
    if (matches == NULL) {
        return cel_aborted();
    }
    if (count > 0) {
        memcpy(matches, found.base, found.size);
    }
    return cel_list(matches, count);
}

static struct cel_value apply_regex(const struct cel_call *call)
{
    AUTO(cel_regex_destroy) struct cel_regex *compiled = NULL;
    AUTO(cel_regex_search_deinit)
    struct cel_regex_search search = {.regex = call->regex,
        .text = cel_bytes(call->arguments[0]),
        .on_work = on_regex_work,
        .data = call->context};
    struct cel_match match = {0};
    bool is_found;

    if (search.regex == NULL) {
        struct cel_value result =
            cel_function_compile_pattern(call->context, call->arguments[1], &compiled);

        if (result.kind == CEL_ERROR) {
            return result;
        }
        search.regex = compiled;
    }
    if (call->variant == FIND_ALL) {
        return find_all(call, &search);
    }
    is_found = cel_regex_find(&search, 0, call->variant == FIND ? &match : NULL);
    if (search.is_stopped) {
        return cel_aborted();
    }
    return call->variant == FIND ? slice(call->arguments[0], match.start, match.end)
                                 : cel_bool(is_found);
}

const struct cel_overload cel_string_overloads[] = {
    {".contains", "ss:b", contains, CEL_COST_SEARCH},
    {".startsWith", "ss:b", has_affix, CEL_COST_COMPARE},
    {".endsWith", "ss:b", has_affix, CEL_COST_COMPARE, true},
    {".charAt", "si:s", char_at, CEL_COST_SEEK},
    {".indexOf", "ss:i", index_of, CEL_COST_SCAN},
    {".indexOf", "ssi:i", index_of, CEL_COST_SCAN},
    {".lastIndexOf", "ss:i", index_of, CEL_COST_SCAN, true},
    {".lastIndexOf", "ssi:i", index_of, CEL_COST_SCAN, true},
    {".lowerAscii", "s:s", change_case, CEL_COST_SCAN, 'A'},
    {".upperAscii", "s:s", change_case, CEL_COST_SCAN, 'a'},
    {".substring", "si:s", substring, CEL_COST_SCAN},
    {".substring", "sii:s", substring, CEL_COST_SCAN},
    {".trim", "s:s", trim, CEL_COST_SCAN},
    {".replace", "sss:s", replace, CEL_COST_REWRITE},
    {".replace", "sssi:s", replace, CEL_COST_REWRITE},
    {".split", "ss:Ls", split, CEL_COST_REWRITE},
    {".split", "ssi:Ls", split, CEL_COST_REWRITE},
    {".join", "Ls:s", join, CEL_COST_SCAN},
    {".join", "Lss:s", join, CEL_COST_SCAN},
    {"strings.quote", "s:s", quote, CEL_COST_SCAN},
    {"matches", "ss:b", apply_regex, CEL_COST_REGEX, MATCHES},
    {".matches", "ss:b", apply_regex, CEL_COST_REGEX, MATCHES},
    {".find", "ss:s", apply_regex, CEL_COST_REGEX, FIND},
    {".findAll", "ss:Ls", apply_regex, CEL_COST_REGEX, FIND_ALL},
    {".findAll", "ssi:Ls", apply_regex, CEL_COST_REGEX, FIND_ALL},
    {0},
};
