/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a pattern that match one character (https://github.com/google/re2/wiki/Syntax). */
#include "cel/regex/cel_regex_impl.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/text.h"
#include "base/utf8.h"

enum { UNICODE_CLASS_SIZE = 256 /* The cost of compiling a Unicode class, in instructions. */ };

/* The contents of a character class that is being parsed. */
struct members {
    struct regex_set set;
    bool needs_unicode;
};

static void skip(struct regex_parser *parser, size_t size)
{
    parser->rest = bytes_of(parser->rest.base + size, parser->rest.size - size);
}

bool cel_regex_take(struct regex_parser *parser, const char *prefix)
{
    if (!text_begins(parser->rest, prefix)) {
        return false;
    }
    skip(parser, strlen(prefix));
    return true;
}

void cel_regex_skip_to(struct regex_parser *parser, char end)
{
    const uint8_t *found = memchr(parser->rest.base, end, parser->rest.size);

    skip(parser, found == NULL ? parser->rest.size : (size_t)(found + 1 - parser->rest.base));
}

/* -- Characters -------------------------------------------------------------------------------- */

static uint32_t read_plain(struct regex_parser *parser)
{
    size_t size = 0;
    uint32_t character = parser->rest.size > 0 ? utf8_decode(parser->rest, &size) : 0;

    skip(parser, size);
    return character;
}

static uint32_t read_digits(struct regex_parser *parser, uint32_t value, size_t base, size_t count)
{
    static const char digits[] = "0123456789abcdef";

    for (; count > 0 && parser->rest.size > 0; count--) {
        uint8_t byte = parser->rest.base[0];
        const char *digit = memchr(digits, byte >= 'A' ? byte | ('a' - 'A') : byte, base);

        if (digit == NULL) {
            break;
        }
        value = value * (uint32_t)base + (uint32_t)(digit - digits);
        skip(parser, 1);
    }
    return value;
}

static uint32_t read_character(struct regex_parser *parser)
{
    static const char letters[] = "afnrtv", controls[] = "\a\f\n\r\t\v";
    const char *letter;
    uint32_t character;

    if (cel_regex_take(parser, "\\x{")) {
        character = read_digits(parser, 0, 16, SIZE_MAX);
        cel_regex_skip_to(parser, '}');
        return character;
    }
    if (cel_regex_take(parser, "\\x")) {
        return read_digits(parser, 0, 16, 2);
    }
    if (!cel_regex_take(parser, "\\")) {
        return read_plain(parser);
    }
    character = read_plain(parser);
    if (character >= '0' && character <= '7') {
        return read_digits(parser, character - '0', 8, 2);
    }
    letter = memchr(letters, (int)character, sizeof letters - 1);
    return letter != NULL ? (uint8_t)controls[letter - letters] : character;
}

/* -- Sets -------------------------------------------------------------------------------------- */

static void add_range(struct members *members, uint32_t low, uint32_t high)
{
    for (uint32_t character = low; character <= high && character < REGEX_ASCII; character++) {
        regex_set_add(&members->set, character);
    }
    members->needs_unicode = members->needs_unicode || high >= REGEX_ASCII;
}

/* With the flag (?i), add the other cases of each letter. Then invert the set if `is_negated`. */
static void finish_set(const struct regex_parser *parser, struct regex_set *set, bool is_negated)
{
    for (unsigned upper = 'A'; (parser->flags & REGEX_FOLDS) != 0 && upper <= 'Z'; upper++) {
        if (regex_set_has(set, upper) || regex_set_has(set, upper + 'a' - 'A')) {
            regex_set_add(set, upper);
            regex_set_add(set, upper + 'a' - 'A');
            if (upper == 'S') {
                regex_set_add(set, REGEX_LONG_S);
            } else if (upper == 'K') {
                regex_set_add(set, REGEX_KELVIN);
            }
        }
    }
    for (size_t i = 0; is_negated && i < sizeof set->words / sizeof set->words[0]; i++) {
        set->words[i] = ~set->words[i];
    }
}

/* Consume \d, \pL and the like, and in brackets also [:alpha:]. */
static bool read_named(struct regex_parser *parser, bool is_in_brackets, struct members *members)
{
#define POSIX(name, ranges)                                                                        \
    {                                                                                              \
        "[:" name ":]", "[:^" name ":]", ranges, sizeof(ranges) - 1                                \
    }
    static const struct {
        const char *name, *negated, *ranges;
        size_t size;
    } classes[] = {{"\\d", "\\D", "09", 2}, {"\\s", "\\S", "\t\n\f\r  ", 6},
        {"\\w", "\\W", "09AZ__az", 8}, POSIX("alnum", "09AZaz"), POSIX("alpha", "AZaz"),
        POSIX("ascii", "\0\x7f"), POSIX("blank", "\t\t  "), POSIX("cntrl", "\0\x1f\x7f\x7f"),
        POSIX("digit", "09"), POSIX("graph", "!~"), POSIX("lower", "az"), POSIX("print", " ~"),
        POSIX("punct", "!/:@[`{~"), POSIX("space", "\t\r  "), POSIX("upper", "AZ"),
        POSIX("word", "09AZ__az"), POSIX("xdigit", "09AFaf")};
#undef POSIX

    if (!text_begins(parser->rest, "\\") && !(is_in_brackets && text_begins(parser->rest, "[:"))) {
        return false;
    }
    if (cel_regex_take(parser, "\\p") || cel_regex_take(parser, "\\P")) {
        if (read_plain(parser) == '{') {
            cel_regex_skip_to(parser, '}');
        }
        members->needs_unicode = true;
        return true;
    }
    for (size_t i = 0; i < sizeof classes / sizeof classes[0]; i++) {
        bool is_negated = cel_regex_take(parser, classes[i].negated);
        struct members named = {0};

        if (!is_negated && !cel_regex_take(parser, classes[i].name)) {
            continue;
        }
        for (size_t k = 0; k < classes[i].size; k += 2) {
            add_range(&named, (uint8_t)classes[i].ranges[k], (uint8_t)classes[i].ranges[k + 1]);
        }
        finish_set(parser, &named.set, is_negated);
        regex_set_join(&members->set, &named.set);
        return true;
    }
    return false;
}

/* Parse a character class after its "[". A "]" in the first position is a literal. */
static void read_brackets(struct regex_parser *parser, struct members *members)
{
    bool is_negated = cel_regex_take(parser, "^");

    do {
        if (!read_named(parser, true, members)) {
            uint32_t low = read_character(parser);
            bool is_range = !text_begins(parser->rest, "-]") && cel_regex_take(parser, "-");

            add_range(members, low, is_range ? read_character(parser) : low);
        }
    } while (parser->rest.size > 0 && !cel_regex_take(parser, "]"));
    finish_set(parser, &members->set, is_negated);
}

/* -- Classes ----------------------------------------------------------------------------------- */

static struct regex_class *add_class(struct regex_parser *parser, struct regex_set set)
{
    struct regex_class *class = malloc(sizeof *class);

    CHECK(class != NULL);
    *class = (struct regex_class){.set = set, .previous = parser->regex->last_class};
    parser->regex->last_class = class;
    return class;
}

/* Add a class for `text`, a pattern that matches one character, by compiling it with RE2. */
static const struct regex_class *add_unicode_class(struct regex_parser *parser, struct bytes text)
{
    static const char flag[] = {'(', '?', 'i', ')'};
    size_t flag_size = (parser->flags & REGEX_FOLDS) != 0 ? sizeof flag : 0;
    uint8_t *copy = arena_alloc_text(&parser->nodes, flag_size + text.size);
    struct bytes source = {copy, flag_size + text.size};
    struct regex_class *class;

    if (copy == NULL) {
        parser->err = error_set(parser->error, ERR_TOO_BIG, REGEX_TOO_BIG_TEXT);
        return NULL;
    }
    memcpy(copy, flag, flag_size);
    memcpy(copy + flag_size, text.base, text.size);
    for (class = parser->first_unicode; class != NULL; class = class->next) {
        if (bytes_are_equal(class->source, source)) {
            return class;
        }
    }
    if (++parser->unicode_count > CEL_REGEX_UNICODE_CLASSES_MAX) {
        parser->err = error_set(parser->error, ERR_TOO_BIG,
            "pattern exceeds the limit of %d different Unicode classes",
            CEL_REGEX_UNICODE_CLASSES_MAX);
        return NULL;
    }
    class = add_class(parser, (struct regex_set){.words = {0, 0, UINT64_MAX}});
    parser->err = cel_re2_create(source.base, source.size, &class->unicode, parser->error);
    if (parser->err != ERR_OK) {
        return NULL;
    }
    for (unsigned member = 0; member < REGEX_ASCII; member++) {
        uint8_t byte = (uint8_t)member;

        if (cel_re2_find(class->unicode, &byte, 1, 0, NULL)) {
            regex_set_add(&class->set, member);
        }
    }
    class->source = source;
    class->next = parser->first_unicode;
    parser->first_unicode = class;
    parser->regex->size += UNICODE_CLASS_SIZE + cel_re2_size(class->unicode);
    return class;
}

static struct regex_instruction literal(struct regex_parser *parser, uint32_t character)
{
    struct regex_instruction instruction = {.opcode = REGEX_CLASS};
    char escaped[sizeof "\\x{ffffffff}"];
    struct regex_set set = {0};

    if ((parser->flags & REGEX_FOLDS) == 0) {
        return (struct regex_instruction){.opcode = REGEX_CHARACTER, .character = character};
    }
    if (character >= REGEX_ASCII) {
        (void)snprintf(escaped, sizeof escaped, "\\x{%x}", character);
        instruction.class = add_unicode_class(parser, bytes_of_string(escaped));
        return instruction;
    }
    regex_set_add(&set, character);
    finish_set(parser, &set, false);
    instruction.class = add_class(parser, set);
    return instruction;
}

struct regex_instruction cel_regex_read_class(struct regex_parser *parser, bool is_quoted)
{
    struct regex_instruction instruction = {.opcode = REGEX_CLASS};
    struct bytes text = parser->rest;
    struct members members = {0};

    if (is_quoted) {
        return literal(parser, read_plain(parser));
    }
    if (cel_regex_take(parser, "[")) {
        read_brackets(parser, &members);
    } else if (cel_regex_take(parser, ".") || cel_regex_take(parser, "\\C")) {
        if (text.base[0] == '.' && (parser->flags & REGEX_DOT_ALL) == 0) {
            regex_set_add(&members.set, '\n');
        }
        finish_set(parser, &members.set, true);
    } else if (!read_named(parser, false, &members)) {
        return literal(parser, read_character(parser));
    }
    text.size -= parser->rest.size;
    instruction.class =
        members.needs_unicode ? add_unicode_class(parser, text) : add_class(parser, members.set);
    return instruction;
}
