/* SPDX-License-Identifier: Apache-2.0 */
#include "base/yaml_source.h"

#include "base/byte_order_mark.h"
#include "base/text.h"
#include "base/try.h"
#include "base/utf8.h"

#define REREAD_SMALL ((size_t)64 << 10)

/* Whether the text has too many %TAG lines. YAML also has non-ASCII line breaks. */
static bool has_many_tag_lines(struct bytes text)
{
    const char line[] = {'%', 'T', 'A', 'G'};
    const uint8_t *at = text.base;
    const uint8_t *end = at == NULL ? NULL : at + text.size;
    uint32_t count = 0;

    while (at != NULL && count <= YAML_SOURCE_TAG_LINES_MAX) {
        at = memmem(at, (size_t)(end - at), line, sizeof line);
        if (at != NULL) {
            count += at == text.base || at[-1] == '\n' || at[-1] == '\r' || at[-1] >= 0x80;
            at += sizeof line;
        }
    }
    return count > YAML_SOURCE_TAG_LINES_MAX;
}

static bool begins_with(struct bytes text, uint8_t first, uint8_t second)
{
    return text.size >= 2 && text.base[0] == first && text.base[1] == second;
}

/* Return the UTF-16 code unit at `at`. */
static uint32_t unit_at(struct bytes text, size_t at, bool is_little)
{
    uint32_t first = text.base[at];
    uint32_t second = text.base[at + 1];

    return is_little ? second << 8 | first : first << 8 | second;
}

/* Decode one UTF-16 character. Returns its size, or 0 if it is invalid. */
static size_t decode_wide(struct bytes text, size_t at, bool is_little, uint32_t *out_code)
{
    uint32_t high = at + 2 <= text.size ? unit_at(text, at, is_little) : 0xdc00;
    uint32_t low;

    *out_code = high;
    if (high < 0xd800 || high > 0xdfff) {
        return 2;
    }
    low = high < 0xdc00 && at + 4 <= text.size ? unit_at(text, at + 2, is_little) : 0;
    *out_code = 0x10000 + ((high & 0x3ff) << 10) + (low & 0x3ff);
    return low >= 0xdc00 && low <= 0xdfff ? 4 : 0;
}

static enum err convert(struct yaml_source *source, struct bytes text, struct error *error)
{
    bool is_little = text.base[0] == 0xff;
    enum err err = ERR_OK;

    for (size_t at = 2; err == ERR_OK && at < text.size;) {
        uint8_t encoded[UTF8_SIZE_MAX];
        uint32_t code;
        size_t size = decode_wide(text, at, is_little, &code);
        if (size == 0) {
            return error_set(error, ERR_MALFORMED, "byte %zu of the YAML is not UTF-16", at);
        }
        err = buffer_append(&source->own, encoded, utf8_encode(code, encoded));
        at += size;
    }
    source->text = buffer_bytes(&source->own);
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s", err_text(err));
}

/* Files that were joined with "---" lines each start with their own byte order mark. */
static enum err drop_inner_marks(struct yaml_source *source, struct error *error)
{
    struct bytes rest = source->text;
    struct buffer kept = {.size_max = rest.size};
    bool starts_document = false;
    enum err err = ERR_OK;

    if (rest.size == 0 ||
        memmem(rest.base, rest.size, "\n" BYTE_ORDER_MARK, 1 + strlen(BYTE_ORDER_MARK)) == NULL) {
        return ERR_OK;
    }
    while (err == ERR_OK && rest.size > 0) {
        const uint8_t *end = memchr(rest.base, '\n', rest.size);
        size_t size = end == NULL ? rest.size : (size_t)(end - rest.base) + 1;
        size_t skipped =
            text_begins(rest, starts_document ? BYTE_ORDER_MARK : BYTE_ORDER_MARK "---")
                ? strlen(BYTE_ORDER_MARK)
                : 0;
        struct bytes line = bytes_of(rest.base + skipped, size - skipped);

        err = buffer_append(&kept, line.base, line.size);
        starts_document = text_begins(line, "---");
        rest = bytes_of(rest.base + size, rest.size - size);
    }
    buffer_deinit(&source->own);
    source->own = kept;
    source->text = buffer_bytes(&source->own);
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s", err_text(err));
}

enum err yaml_source_init(
    struct yaml_source *source, struct bytes text, size_t size_max, struct error *error)
{
    *source = (struct yaml_source){.text = text, .own = {.size_max = size_max}};
    if (begins_with(text, 0xff, 0xfe) || begins_with(text, 0xfe, 0xff)) {
        TRY(convert(source, text, error));
    } else if (!utf8_is_valid(text)) {
        return error_set(
            error, ERR_MALFORMED, "byte %zu of the YAML is not UTF-8", utf8_valid_size(text));
    } else {
        source->text = byte_order_mark_skip(text);
    }
    if (has_many_tag_lines(source->text)) {
        return error_set(error, ERR_TOO_BIG, "more than the %d allowed %%TAG lines of YAML",
            YAML_SOURCE_TAG_LINES_MAX);
    }
    return drop_inner_marks(source, error);
}

void yaml_source_deinit(struct yaml_source *source)
{
    buffer_deinit(&source->own);
}

/* Convert a character index to a byte offset. */
static size_t offset_of(struct bytes text, size_t character)
{
    size_t at = 0;

    while (character > 0 && at < text.size) {
        size_t size;
        (void)utf8_decode(bytes_of(text.base + at, text.size - at), &size);
        at += size;
        character--;
    }
    return at;
}

/* Drop the backslash of each \' from `at` to the end of the quotes. */
static void drop_escapes(struct buffer *text, size_t at)
{
    size_t end = at;

    while (at < text->size && text->base[at] != '"') {
        if (text->base[at] == '\\' && at + 1 < text->size) {
            if (text->base[at + 1] != '\'') {
                text->base[end++] = text->base[at];
            }
            at++;
        }
        text->base[end++] = text->base[at++];
    }
    memmove(text->base + end, text->base + at, text->size - at);
    text->size -= at - end;
}

bool yaml_source_mend(struct yaml_source *source, size_t character)
{
    size_t at = offset_of(source->text, character);
    size_t size = source->text.size;

    if (at + 1 >= size || source->text.base[at] != '\\' || source->text.base[at + 1] != '\'' ||
        source->reread > REREAD_SMALL + YAML_SOURCE_REREAD * size) {
        return false;
    }
    if (source->own.size == 0 && buffer_append(&source->own, source->text.base, size) != ERR_OK) {
        return false;
    }
    source->reread += size;
    drop_escapes(&source->own, at);
    source->text = buffer_bytes(&source->own);
    return true;
}
