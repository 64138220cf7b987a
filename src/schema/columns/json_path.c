/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/columns/json_path.h"

#include "base/doc_number.h"
#include "base/number.h"
#include "base/text.h"
#include "schema/tree.h"

enum {
    NAME_SIZE_MAX = 320, /* Limits names with escapes. A label key has at most 317 bytes. */
    CALLS_MAX = 2 * DOC_DEPTH_MAX
};

struct search {
    uint64_t steps; /* Work done so far: calls, plus path bytes read. */
    unsigned depth;
};

static const struct doc *find(struct search *search, const struct doc *doc, struct bytes path);

static struct bytes after(struct bytes text, size_t size)
{
    return bytes_of(text.base + size, text.size - size);
}

/* The offset of the first byte of `stops` that is not escaped, quoted or in brackets; else the
 * size. */
static size_t scan(struct bytes text, const char *stops)
{
    unsigned brackets = 0;
    uint8_t quote = 0;

    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.base[i];

        if (c == '\\') {
            i++;
        } else if (quote != 0) {
            quote = c == quote ? 0 : quote;
        } else if (brackets == 0 && c != 0 && strchr(stops, c) != NULL) {
            return i;
        } else if (c == '"' || c == '\'') {
            quote = c;
        } else if (c == '[') {
            brackets++;
        } else if (c == ']' && brackets > 0) {
            brackets--;
        }
    }
    return text.size;
}

static bool unquote(struct bytes text, struct bytes *out_inner)
{
    if (text.size < 2 || (text.base[0] != '"' && text.base[0] != '\'') ||
        text.base[text.size - 1] != text.base[0]) {
        return false;
    }
    *out_inner = bytes_of(text.base + 1, text.size - 2);
    return true;
}

static const struct doc *member(const struct doc *doc, struct bytes name)
{
    uint8_t plain[NAME_SIZE_MAX];
    size_t size = 0;

    if (name.size == 0 || memchr(name.base, '\\', name.size) == NULL) {
        return doc_get(doc, name);
    }
    for (size_t i = 0; i < name.size; i++) {
        if (size == sizeof plain) {
            return NULL;
        }
        plain[size] = name.base[i];
        size += name.base[i] == '\\' ? 0 : 1;
    }
    return doc_get(doc, bytes_of(plain, size));
}

static const struct doc *child(const struct doc *doc, uint32_t index)
{
    return doc->type == DOC_ARRAY ? &doc->elements[index] : &doc->members[index].value;
}

static const struct doc *find_in_children(
    struct search *search, const struct doc *doc, struct bytes path)
{
    const struct doc *found = NULL;

    for (uint32_t i = 0; found == NULL && i < tree_count(doc); i++) {
        found = find(search, child(doc, i), path);
    }
    return found;
}

/* -- Filters ----------------------------------------------------------------------------------- */

/* Evaluate a filter operand: a path relative to `element`, or a literal. Returns null if it has no
 * value. */
static struct doc operand(struct search *search, const struct doc *element, struct bytes text)
{
    struct doc number = {.type = DOC_FLOAT};
    const struct doc *found;

    text = text_trim(text);
    if (text_begins(text, "@")) {
        found = find(search, element, after(text, 1));
        return found == NULL ? doc_null() : *found;
    }
    if (unquote(text, &text)) {
        return doc_string(text);
    }
    if (text_is(text, "true") || text_is(text, "false")) {
        return doc_bool(text_is(text, "true"));
    }
    return number_read_float(text, &number.number) == ERR_OK ? number : doc_null();
}

static bool passes(struct search *search, const struct doc *element, struct bytes filter)
{
    size_t start = scan(filter, "!<>="), end = start + 1;
    struct doc left = operand(search, element, bytes_of(filter.base, start)), right;
    struct bytes sign;
    int order;

    search->steps += filter.size;
    if (start == filter.size) {
        return left.type != DOC_NULL;
    }
    end += end < filter.size && filter.base[end] == '=' ? 1 : 0;
    sign = bytes_of(filter.base + start, end - start);
    right = operand(search, element, after(filter, end));
    if (doc_number_is(&left) && doc_number_is(&right)) {
        order = doc_number_compare(&left, &right);
    } else if (left.type == DOC_STRING && right.type == DOC_STRING) {
        order = bytes_compare(doc_bytes(&left), doc_bytes(&right));
    } else if (left.type == DOC_BOOL && right.type == DOC_BOOL) {
        order = (int)left.boolean - (int)right.boolean;
    } else {
        return false;
    }
    if (order == 0) {
        return text_is(sign, "==") || text_is(sign, "<=") || text_is(sign, ">=");
    }
    return text_is(sign, "!=") || sign.base[0] == (order < 0 ? '<' : '>');
}

static const struct doc *find_filtered(
    struct search *search, const struct doc *doc, struct bytes filter, struct bytes rest)
{
    const struct doc *found = NULL;

    for (uint32_t i = 0; found == NULL && doc->type == DOC_ARRAY && i < doc->count &&
                         search->steps < JSON_PATH_STEPS_MAX;
         i++) {
        if (passes(search, &doc->elements[i], filter)) {
            found = find(search, &doc->elements[i], rest);
        }
    }
    return found;
}

/* -- Brackets ---------------------------------------------------------------------------------- */

/* Parse an index into an array of `count` elements. A negative one counts from the end. An empty
 * `text` leaves `index` unchanged. */
static bool read_index(struct bytes text, uint32_t count, int64_t *index)
{
    bool is_negative = text_begins(text, "-");
    uint64_t value;

    if (text.size == 0) {
        return true;
    }
    if (!text_read_uint(after(text, is_negative ? 1 : 0), &value) || value > DOC_COUNT_MAX) {
        return false;
    }
    *index = is_negative ? (int64_t)count - (int64_t)value : (int64_t)value;
    return *index >= 0;
}

static const struct doc *find_in_slice(
    struct search *search, const struct doc *doc, struct bytes slice, struct bytes rest)
{
    int64_t bounds[3] = {0, doc->count, 1}; /* Start, end, step. */
    bool is_single = scan(slice, ":") == slice.size;
    const struct doc *found = NULL;
    struct bytes part;

    for (unsigned i = 0; text_next(&slice, ':', &part); i++) {
        if (i == 3 || !read_index(part, i == 2 ? 0 : doc->count, &bounds[i])) {
            return NULL;
        }
    }
    bounds[1] = is_single ? bounds[0] + 1 : bounds[1];
    if (doc->type != DOC_ARRAY || bounds[1] > doc->count || bounds[2] == 0) {
        return NULL;
    }
    for (int64_t i = bounds[0]; found == NULL && i < bounds[1]; i += bounds[2]) {
        found = find(search, &doc->elements[i], rest);
    }
    return found;
}

static const struct doc *find_in_brackets(
    struct search *search, const struct doc *doc, struct bytes inner, struct bytes rest)
{
    if (text_begins(inner, "?(") && inner.base[inner.size - 1] == ')') {
        return find_filtered(search, doc, bytes_of(inner.base + 2, inner.size - 3), rest);
    }
    while (search->steps < JSON_PATH_STEPS_MAX) {
        size_t end = scan(inner, ",");
        struct bytes part = text_trim(bytes_of(inner.base, end));
        const struct doc *found;

        if (text_is(part, "*")) {
            found = find_in_children(search, doc, rest);
        } else if (unquote(part, &part)) {
            found = find(search, member(doc, part), rest);
        } else {
            found = find_in_slice(search, doc, part, rest);
        }
        if (found != NULL || end == inner.size) {
            return found;
        }
        inner = after(inner, end + 1);
    }
    return NULL;
}

/* -- Steps ------------------------------------------------------------------------------------- */

static const struct doc *take_step(struct search *search, const struct doc *doc, struct bytes path)
{
    struct bytes rest = after(path, 1), name;
    const struct doc *found;
    size_t end;

    if (text_begins(path, "..")) {
        found = find(search, doc, rest);
        return found != NULL ? found : find_in_children(search, doc, path);
    }
    end = scan(rest, path.base[0] == '[' ? "]" : ".[");
    name = bytes_of(rest.base, end);
    search->steps += end;
    if (path.base[0] == '[') {
        return end == rest.size ? NULL : find_in_brackets(search, doc, name, after(rest, end + 1));
    }
    if (path.base[0] != '.') {
        return NULL;
    }
    name = text_trim(name);
    if (text_is(name, "*")) {
        return find_in_children(search, doc, after(rest, end));
    }
    return find(search, name.size == 0 ? doc : member(doc, name), after(rest, end));
}

/* CALLS_MAX bounds the depth of the recursion. */
static const struct doc *find(struct search *search, const struct doc *doc, struct bytes path)
{
    const struct doc *found;

    if (doc == NULL || ++search->steps >= JSON_PATH_STEPS_MAX || search->depth == CALLS_MAX) {
        return NULL;
    }
    if (path.size == 0) {
        return doc;
    }
    search->depth++;
    found = take_step(search, doc, path);
    search->depth--;
    return found;
}

const struct doc *json_path_first(const struct doc *doc, struct bytes path)
{
    struct search search = {0};

    return find(&search, doc, text_trim(path));
}
