/* SPDX-License-Identifier: Apache-2.0 */
/* The structure of a pattern: groups, flags, alternatives and repetitions. */
#include "cel/regex/cel_regex_impl.h"

#include "base/text.h"

enum { COUNT_DIGITS_MAX = 9, COUNT_MAX = 1000 };

static struct regex_node *add_node(struct regex_parser *parser, struct regex_node node)
{
    struct regex_node *added = arena_alloc(&parser->nodes, sizeof *added);

    if (added == NULL) {
        parser->err = error_set(parser->error, ERR_TOO_BIG, REGEX_TOO_BIG_TEXT);
        return NULL;
    }
    *added = node;
    return added;
}

static void fail_depth(struct regex_parser *parser)
{
    parser->err = error_set(parser->error, ERR_TOO_BIG,
        "expression nests too deeply: the limit is %d levels", CEL_REGEX_DEPTH_MAX);
}

static void append(struct regex_node *parent, struct regex_node *child)
{
    if (child != NULL) {
        child->previous = parent->last;
        parent->last = child;
    }
}

/* Return the number of instructions that emit_repeat() in cel_regex.c emits for a repetition. */
static uint64_t repeat_size(const struct regex_node *node, const struct regex_node *child)
{
    if (node->max != REGEX_UNBOUNDED) {
        return node->max * child->size + node->max - node->min;
    }
    return node->min == 0 ? child->size + 2 : node->min * child->size + 1;
}

/* Compute the size, height and emptiness of a node from its children. */
static struct regex_node *finish(struct regex_parser *parser, struct regex_node node)
{
    bool is_choice = node.kind == REGEX_CHOICE;

    if (node.kind != REGEX_REPEAT && node.last != NULL && node.last->previous == NULL) {
        return node.last;
    }
    node.may_be_empty = !is_choice;
    for (const struct regex_node *child = node.last; child != NULL; child = child->previous) {
        node.height = child->height >= node.height ? child->height + 1 : node.height;
        node.size += child->size + (is_choice && child != node.last ? 2 : 0);
        node.may_be_empty = is_choice ? node.may_be_empty || child->may_be_empty
                                      : node.may_be_empty && child->may_be_empty;
    }
    if (node.kind == REGEX_REPEAT && node.last != NULL) {
        node.size = repeat_size(&node, node.last);
        parser->copies += node.size > node.last->size ? node.size - node.last->size : 0;
        node.may_be_empty = node.may_be_empty || node.min == 0;
    }
    if (node.height > CEL_REGEX_DEPTH_MAX) {
        fail_depth(parser);
    } else if (node.size > CEL_REGEX_INSTRUCTIONS_MAX ||
               parser->copies > CEL_REGEX_INSTRUCTIONS_MAX) {
        parser->err = error_set(parser->error, ERR_TOO_BIG,
            "pattern too large: the limit is %d instructions", CEL_REGEX_INSTRUCTIONS_MAX);
    }
    return add_node(parser, node);
}

/* -- Repetitions ------------------------------------------------------------------------------- */

/* Consume a repetition count. Returns false if it is missing, too long or has leading zeros. */
static bool read_count(struct regex_parser *parser, uint32_t *out_count)
{
    struct bytes rest = parser->rest;
    uint64_t count;
    size_t size = 0;

    while (size < rest.size && rest.base[size] >= '0' && rest.base[size] <= '9') {
        size++;
    }
    if (size > COUNT_DIGITS_MAX || (size > 1 && rest.base[0] == '0') ||
        !text_read_uint(bytes_of(rest.base, size), &count)) {
        return false;
    }
    parser->rest = bytes_of(rest.base + size, rest.size - size);
    *out_count = (uint32_t)count;
    return true;
}

/* A brace that starts no valid repetition is a literal. */
static bool read_bounds(struct regex_parser *parser, struct regex_node *node)
{
    struct bytes start = parser->rest;

    node->max = text_begins(start, "?") ? 1 : REGEX_UNBOUNDED;
    node->min = text_begins(start, "+") ? 1 : 0;
    if (cel_regex_take(parser, "*") || cel_regex_take(parser, "+") || cel_regex_take(parser, "?")) {
        return true;
    }
    if (cel_regex_take(parser, "{") && read_count(parser, &node->min)) {
        if (cel_regex_take(parser, ",")) {
            (void)read_count(parser, &node->max);
        } else {
            node->max = node->min;
        }
        if (cel_regex_take(parser, "}")) {
            return true;
        }
    }
    parser->rest = start;
    return false;
}

/* Consume a repetition, which applies to the last item of `sequence`. */
static bool read_repeat(struct regex_parser *parser, struct regex_node *sequence)
{
    struct regex_node node = {.kind = REGEX_REPEAT, .last = sequence->last};

    if (node.last == NULL || !read_bounds(parser, &node)) {
        return false;
    }
    if (node.min > COUNT_MAX || node.min > node.max ||
        (node.max > COUNT_MAX && node.max != REGEX_UNBOUNDED)) {
        parser->err = error_set(parser->error, ERR_MALFORMED, "invalid repeat count");
        return true;
    }
    node.is_lazy = cel_regex_take(parser, "?") != ((parser->flags & REGEX_UNGREEDY) != 0);
    sequence->last = node.last->previous;
    node.last->previous = NULL;
    append(sequence, finish(parser, node));
    return true;
}

/* -- Items ------------------------------------------------------------------------------------- */

static struct regex_node *add_leaf(struct regex_parser *parser, struct regex_instruction leaf)
{
    return add_node(parser, (struct regex_node){.kind = REGEX_LEAF,
                                .leaf = leaf,
                                .size = 1,
                                .may_be_empty = leaf.opcode == REGEX_ASSERT});
}

static struct regex_instruction read_leaf(struct regex_parser *parser)
{
    static const struct {
        const char *text;
        enum regex_condition plain, multiline;
    } assertions[] = {{"^", REGEX_TEXT_START, REGEX_LINE_START},
        {"$", REGEX_TEXT_END, REGEX_LINE_END}, {"\\A", REGEX_TEXT_START, REGEX_TEXT_START},
        {"\\z", REGEX_TEXT_END, REGEX_TEXT_END}, {"\\b", REGEX_BOUNDARY, REGEX_BOUNDARY},
        {"\\B", REGEX_NO_BOUNDARY, REGEX_NO_BOUNDARY}};

    for (size_t i = 0; i < sizeof assertions / sizeof assertions[0]; i++) {
        if (cel_regex_take(parser, assertions[i].text)) {
            parser->regex->has_conditions = true;
            return (struct regex_instruction){.opcode = REGEX_ASSERT,
                .condition = (parser->flags & REGEX_MULTILINE) != 0 ? assertions[i].multiline
                                                                    : assertions[i].plain};
        }
    }
    return cel_regex_read_class(parser, false);
}

/* Parse the flags after "(?". Returns whether a group follows. */
static bool read_flags(struct regex_parser *parser)
{
    static const char *const letters[] = {"i", "m", "s", "U"}; /* In enum regex_flag order. */
    bool is_cleared = false;
    size_t size;

    do {
        size = parser->rest.size;
        is_cleared = is_cleared || cel_regex_take(parser, "-");
        for (unsigned i = 0; i < sizeof letters / sizeof letters[0]; i++) {
            if (cel_regex_take(parser, letters[i])) {
                parser->flags = is_cleared ? parser->flags & ~(1U << i) : parser->flags | 1U << i;
            }
        }
    } while (parser->rest.size < size);
    return cel_regex_take(parser, ":") || !cel_regex_take(parser, ")");
}

static struct regex_node *read_choice(struct regex_parser *parser, unsigned depth);

/* Parse a group after its "(". Returns NULL for bare flags such as "(?i)", which apply until the
 * enclosing group ends. */
static struct regex_node *read_group(struct regex_parser *parser, unsigned depth)
{
    unsigned flags = parser->flags;
    struct regex_node *node;

    if (cel_regex_take(parser, "?P<") || cel_regex_take(parser, "?<")) {
        cel_regex_skip_to(parser, '>');
    } else if (cel_regex_take(parser, "?") && !read_flags(parser)) {
        return NULL;
    }
    if (depth >= CEL_REGEX_DEPTH_MAX) {
        fail_depth(parser);
        return NULL;
    }
    node = read_choice(parser, depth + 1);
    (void)cel_regex_take(parser, ")");
    parser->flags = flags;
    return node;
}

static bool has_more(const struct regex_parser *parser)
{
    return parser->err == ERR_OK && parser->rest.size > 0;
}

static struct regex_node *read_sequence(struct regex_parser *parser, unsigned depth)
{
    struct regex_node sequence = {.kind = REGEX_SEQUENCE};

    while (has_more(parser) && parser->rest.base[0] != '|' && parser->rest.base[0] != ')') {
        if (cel_regex_take(parser, "(")) {
            append(&sequence, read_group(parser, depth));
        } else if (cel_regex_take(parser, "\\Q")) {
            while (has_more(parser) && !cel_regex_take(parser, "\\E")) {
                append(&sequence, add_leaf(parser, cel_regex_read_class(parser, true)));
            }
        } else if (!read_repeat(parser, &sequence)) {
            append(&sequence, add_leaf(parser, read_leaf(parser)));
        }
    }
    return finish(parser, sequence);
}

/* Parse alternatives separated by "|". CEL_REGEX_DEPTH_MAX bounds the recursion into groups. */
static struct regex_node *read_choice(struct regex_parser *parser, unsigned depth)
{
    struct regex_node choice = {.kind = REGEX_CHOICE};

    do {
        append(&choice, read_sequence(parser, depth));
    } while (parser->err == ERR_OK && cel_regex_take(parser, "|"));
    return finish(parser, choice);
}

const struct regex_node *cel_regex_read(struct regex_parser *parser)
{
    const struct regex_node *root = read_choice(parser, 0);

    return parser->err == ERR_OK ? root : NULL;
}
