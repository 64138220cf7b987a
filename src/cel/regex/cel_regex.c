/* SPDX-License-Identifier: Apache-2.0 */
/* Compiles a pattern into a program (Thompson's construction). */
#include "cel/regex/cel_regex_impl.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/utf8.h"

enum { MEMORY_MAX = 64 << 20 };

static void emit(const struct regex_node *node, struct regex_instruction *code);

static struct regex_instruction split(int64_t enter, int64_t leave, bool is_lazy)
{
    return (struct regex_instruction){.opcode = REGEX_SPLIT,
        .first = (int32_t)(is_lazy ? leave : enter),
        .second = (int32_t)(is_lazy ? enter : leave)};
}

/* Emit a repetition: x{2,4} as xx(x(x)?)?, and x{2,} as xx+. If x can match the empty string, x* is
 * emitted as (x+)? to preserve the priority of matches. */
static void emit_repeat(const struct regex_node *node, struct regex_instruction *code)
{
    const struct regex_instruction *first = NULL, *end = code + node->size;
    bool is_loop = node->max == REGEX_UNBOUNDED;
    uint32_t loop_copies = node->min > 0 ? node->min : 1;
    uint32_t copies = is_loop ? loop_copies : node->max;
    int64_t size = (int64_t)node->last->size;

    for (uint32_t i = 0; i < copies && code < end; i++) {
        if (i >= node->min) {
            *code = split(1, end - code, node->is_lazy);
            code++;
        }
        if (first == NULL) {
            emit(node->last, code);
            first = code;
        } else {
            memcpy(code, first, (size_t)size * sizeof *code);
        }
        code += size;
    }
    if (is_loop && node->min == 0 && !node->last->may_be_empty) {
        *code = (struct regex_instruction){.opcode = REGEX_JUMP, .first = (int32_t)(-size - 1)};
    } else if (is_loop) {
        *code = split(-size, 1, node->is_lazy);
    }
}

/* Write the node->size instructions of `node`. Recurses along the tree. */
static void emit(const struct regex_node *node, struct regex_instruction *code)
{
    struct regex_instruction *end = code + node->size, *at = end;

    if (node->kind == REGEX_LEAF) {
        *code = node->leaf;
        return;
    }
    if (node->kind == REGEX_REPEAT) {
        emit_repeat(node, code);
        return;
    }
    for (const struct regex_node *child = node->last; child != NULL; child = child->previous) {
        bool has_alternative = node->kind == REGEX_CHOICE && child != node->last;

        if (has_alternative) {
            at--;
            *at = (struct regex_instruction){.opcode = REGEX_JUMP, .first = (int32_t)(end - at)};
        }
        at -= child->size;
        emit(child, at);
        if (has_alternative) {
            *--at = split(1, (int64_t)child->size + 2, false);
        }
    }
}

/* Find the characters that can start a match, by following all instructions that consume
 * nothing. */
static void find_starts(struct cel_regex *regex)
{
    /* The stack cannot overflow: each instruction is expanded once and adds at most two entries. */
    int32_t *stack = malloc(((size_t)regex->count + 1) * 2 * sizeof *stack);
    bool *is_seen = calloc(regex->count, sizeof *is_seen);
    size_t depth = 0;

    CHECK(stack != NULL && is_seen != NULL);
    regex->is_anchored = true;
    stack[depth++] = 0;
    while (depth > 0) {
        int32_t at = stack[--depth];
        const struct regex_instruction *one = &regex->code[at];

        if (is_seen[at]) {
            continue;
        }
        is_seen[at] = true;
        regex->is_anchored = regex->is_anchored && one->opcode > REGEX_MATCH;
        if (one->opcode == REGEX_CHARACTER) {
            regex_set_add(&regex->starts, regex_member_of(one->character));
        } else if (one->opcode == REGEX_CLASS) {
            regex_set_join(&regex->starts, &one->class->set);
        } else if (one->opcode == REGEX_MATCH) {
            regex->may_be_empty = true;
        } else if (one->opcode != REGEX_ASSERT) {
            stack[depth++] = at + one->first;
            stack[depth++] = at + (one->opcode == REGEX_SPLIT ? one->second : 0);
        } else if (one->condition != REGEX_TEXT_START) {
            stack[depth++] = at + 1;
        }
    }
    free(is_seen);
    free(stack);
}

/* RE2 decides whether the syntax is valid. It expands all repetitions before it checks the size, so
 * a pattern that our parser found too large is not passed to it. */
static enum err check(struct regex_parser *parser, struct bytes pattern)
{
    AUTO(cel_re2_destroy) struct cel_re2 *checked = NULL;
    enum err err;

    if (parser->err == ERR_TOO_BIG) {
        return parser->err;
    }
    err = cel_re2_create(pattern.base, pattern.size, &checked, parser->error);
    if (err != ERR_OK) {
        return err == ERR_TOO_BIG ? error_set(parser->error, err, REGEX_TOO_BIG_TEXT) : err;
    }
    parser->regex->size += cel_re2_size(checked);
    return parser->err;
}

static enum err compile(struct cel_regex *regex, struct bytes pattern, struct error *error)
{
    struct regex_parser parser = {
        .regex = regex, .nodes = {.size_max = MEMORY_MAX}, .rest = pattern, .error = error};
    const struct regex_node *root = cel_regex_read(&parser);
    enum err err = check(&parser, pattern);

    if (err == ERR_OK) {
        regex->count = (uint32_t)root->size + 1;
        regex->code = malloc(regex->count * sizeof *regex->code);
        CHECK(regex->code != NULL);
        emit(root, regex->code);
        regex->code[root->size] = (struct regex_instruction){.opcode = REGEX_MATCH};
        regex->size = regex->size > regex->count ? regex->size : regex->count;
        find_starts(regex);
    }
    arena_deinit(&parser.nodes);
    return err;
}

enum err cel_regex_create(struct bytes pattern, struct cel_regex **out_regex, struct error *error)
{
    struct cel_regex *regex = calloc(1, sizeof *regex);
    enum err err;

    CHECK(regex != NULL);
    err = utf8_is_valid(pattern) ? compile(regex, pattern, error)
                                 : error_set(error, ERR_MALFORMED, "invalid UTF-8");
    if (err != ERR_OK) {
        cel_regex_destroy(&regex);
        return err;
    }
    *out_regex = regex;
    return ERR_OK;
}

void cel_regex_destroy(struct cel_regex **regex)
{
    if (*regex == NULL) {
        return;
    }
    while ((*regex)->last_class != NULL) {
        struct regex_class *class = (*regex)->last_class;

        (*regex)->last_class = class->previous;
        cel_re2_destroy(&class->unicode);
        free(class);
    }
    free((*regex)->code);
    free(*regex);
    *regex = NULL;
}

size_t cel_regex_size(const struct cel_regex *regex)
{
    return regex->size;
}
