/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The syntax tree and the program of a regular expression, for the files cel_regex*.c.
 */
#ifndef CEL_REGEX_CEL_REGEX_IMPL_H
#define CEL_REGEX_CEL_REGEX_IMPL_H

#include "base/arena.h"
#include "cel/regex/cel_regex.h"

#define REGEX_TOO_BIG_TEXT "pattern too large: the limit is 2 MiB when compiled"

/* A set has a bit for each ASCII character, one each for the long s and the Kelvin sign, which
 * case-fold to ASCII letters, and one for all other characters. */
enum { REGEX_ASCII = 128, REGEX_LONG_S = 128, REGEX_KELVIN, REGEX_OTHERS };

struct regex_set {
    uint64_t words[3];
};

struct regex_class {
    struct regex_set set;
    struct cel_re2 *unicode;      /* If set, it is used to match all non-ASCII characters. */
    struct bytes source;          /* The pattern of `unicode`; valid only during parsing. */
    struct regex_class *next;     /* Links the classes that have `unicode`. */
    struct regex_class *previous; /* Links all classes. */
};

enum regex_opcode {
    /* These consume a character. */
    REGEX_CHARACTER,
    REGEX_CLASS,
    /* These consume nothing. */
    REGEX_MATCH,
    REGEX_ASSERT,
    REGEX_JUMP,
    REGEX_SPLIT
};

/* Zero-width assertions that can hold at a position in the text. */
enum regex_condition {
    REGEX_TEXT_START = 1 << 0,
    REGEX_TEXT_END = 1 << 1,
    REGEX_LINE_START = 1 << 2,
    REGEX_LINE_END = 1 << 3,
    REGEX_BOUNDARY = 1 << 4,
    REGEX_NO_BOUNDARY = 1 << 5
};

/* One instruction. Jump targets are relative, so that code can be copied without relocation. */
struct regex_instruction {
    enum regex_opcode opcode;
    union {
        uint32_t character;
        const struct regex_class *class;
        enum regex_condition condition;
        struct {
            int32_t first, second; /* Targets. A jump uses only `first`; a split prefers it. */
        };
    };
};

struct cel_regex {
    struct regex_instruction *code;
    uint32_t count;
    size_t size;
    struct regex_class *last_class;
    bool has_conditions;
    /* These describe matches that start after the beginning of the text. */
    bool may_be_empty;
    bool is_anchored; /* A match can start only at the beginning of the text. */
    struct regex_set starts;
};

enum regex_kind { REGEX_LEAF, REGEX_SEQUENCE, REGEX_CHOICE, REGEX_REPEAT };

#define REGEX_UNBOUNDED UINT32_MAX

struct regex_node {
    enum regex_kind kind;
    struct regex_instruction leaf;
    struct regex_node *last, *previous; /* Its last child; its previous sibling. */
    uint32_t min, max;
    uint32_t height;
    uint64_t size; /* The number of instructions that the node compiles to. */
    bool is_lazy;
    bool may_be_empty;
};

/* The state for parsing a UTF-8 pattern. The resulting tree must not be used if `err` is set or if
 * RE2 rejects the pattern. */
struct regex_parser {
    struct cel_regex *regex; /* Receives the parsed character classes. */
    struct arena nodes;
    struct regex_class *first_unicode;
    uint32_t unicode_count;
    uint64_t copies; /* Instructions added by expanding x{n,m}, even if nested in a {0}. */
    struct bytes rest;
    unsigned flags; /* enum regex_flag. */
    enum err err;
    struct error *error;
};

enum regex_flag { REGEX_FOLDS = 1, REGEX_MULTILINE = 2, REGEX_DOT_ALL = 4, REGEX_UNGREEDY = 8 };

static inline bool regex_set_has(const struct regex_set *set, unsigned member)
{
    return (set->words[member / 64] >> member % 64 & 1) != 0;
}

static inline void regex_set_add(struct regex_set *set, unsigned member)
{
    set->words[member / 64] |= UINT64_C(1) << member % 64;
}

static inline void regex_set_join(struct regex_set *set, const struct regex_set *other)
{
    for (size_t i = 0; i < sizeof set->words / sizeof set->words[0]; i++) {
        set->words[i] |= other->words[i];
    }
}

static inline unsigned regex_member_of(uint32_t character)
{
    if (character < REGEX_ASCII) {
        return character;
    }
    switch (character) {
    case 0x17f:
        return REGEX_LONG_S;
    case 0x212a:
        return REGEX_KELVIN;
    default:
        return REGEX_OTHERS;
    }
}

/* Parse the pattern into a tree (cel_regex_parser.c). Returns NULL if a limit is exceeded. */
const struct regex_node *cel_regex_read(struct regex_parser *parser);

/* -- cel_regex_class.c ------------------------------------------------------------------------- */

/* Consume `prefix` if the rest of the pattern starts with it. */
bool cel_regex_take(struct regex_parser *parser, const char *prefix);

/* Consume the pattern up to and including `end`. */
void cel_regex_skip_to(struct regex_parser *parser, char end);

/* Consume a dot, a class, or a possibly escaped character. With `is_quoted`, read the next
 * character as a literal. */
struct regex_instruction cel_regex_read_class(struct regex_parser *parser, bool is_quoted);

#endif
