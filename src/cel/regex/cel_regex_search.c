/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs all threads of a program in lockstep over the text (Pike's virtual machine). Threads are
 * listed in their order of preference, and each instruction is visited once per position.
 */
#include "cel/regex/cel_regex_impl.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/utf8.h"

/* Work is counted in visited instructions. */
enum {
    WORK_PER_STEP = 8,
    REPORT_WORK = 4096,
    SEARCH_WORK = 16,
    POSITION_WORK = 2,
    UNICODE_WORK = 32,
    SKIPPED_BYTES_PER_WORK = 4,
    CLEARED_MARKS_PER_WORK = 32
};

/* Arrays in search->memory, each with one element per instruction. */
enum { MARKS, STACK, THREADS, NEXT_THREADS = THREADS + 2, ARRAYS = NEXT_THREADS + 2 };

struct thread {
    uint32_t at;    /* The index of the thread's current instruction. */
    uint32_t start; /* The text offset at which its match began. */
};

struct threads {
    struct thread *items;
    uint32_t count;
};

struct position {
    size_t offset, size; /* The character's bytes; size is 0 at the end of the text. */
    uint32_t character;
    unsigned conditions; /* enum regex_condition. */
    /* Caches the result of the last Unicode class test. */
    const struct regex_class *cached_class;
    bool is_member;
};

static bool is_word(uint8_t byte)
{
    return byte == '_' || (byte >= '0' && byte <= '9') || (byte >= 'A' && byte <= 'Z') ||
           (byte >= 'a' && byte <= 'z');
}

static unsigned conditions_at(struct bytes text, size_t offset)
{
    uint8_t before = offset > 0 ? text.base[offset - 1] : '\n';
    uint8_t after = offset < text.size ? text.base[offset] : '\n';

    return (offset == 0 ? REGEX_TEXT_START : 0) | (offset == text.size ? REGEX_TEXT_END : 0) |
           (before == '\n' ? REGEX_LINE_START : 0) | (after == '\n' ? REGEX_LINE_END : 0) |
           (is_word(before) != is_word(after) ? REGEX_BOUNDARY : REGEX_NO_BOUNDARY);
}

/* As in Go, a byte that is not UTF-8 reads as U+FFFD. */
static struct position position_at(const struct cel_regex_search *search, size_t offset)
{
    struct position position = {.offset = offset};
    struct bytes text = search->text;

    position.conditions = search->regex->has_conditions ? conditions_at(text, offset) : 0;
    if (offset == text.size) {
        return position;
    }
    position.character = text.base[offset];
    position.size = 1;
    if (position.character >= REGEX_ASCII) {
        text = bytes_of(text.base + offset, text.size - offset);
        text.size = text.size < UTF8_SIZE_MAX ? text.size : UTF8_SIZE_MAX;
        text.size = utf8_valid_size(text);
        position.character = text.size > 0 ? utf8_decode(text, &position.size) : 0xfffd;
    }
    return position;
}

static bool report(struct cel_regex_search *search)
{
    search->is_stopped =
        search->is_stopped || !search->on_work(search->data, search->work / WORK_PER_STEP);
    search->work %= WORK_PER_STEP;
    return !search->is_stopped;
}

/* Add all threads that are reachable from `thread` without consuming a character. */
static inline void add_thread(struct cel_regex_search *search, struct threads *threads,
    struct thread thread, unsigned conditions)
{
    const struct regex_instruction *code = search->regex->code;
    uint32_t *marks = search->memory, *stack = marks + (size_t)STACK * search->regex->count;
    uint32_t generation = search->generation, depth = 0, visits = 0;

    for (;; visits++) {
        const struct regex_instruction *one = &code[thread.at];

        if (marks[thread.at] != generation) {
            marks[thread.at] = generation;
            if (one->opcode <= REGEX_MATCH) {
                threads->items[threads->count++] = thread;
            } else if (one->opcode != REGEX_ASSERT) {
                stack[depth] = thread.at + (uint32_t)one->second;
                depth += one->opcode == REGEX_SPLIT;
                thread.at += (uint32_t)one->first;
                continue;
            } else if ((conditions & one->condition) != 0) {
                thread.at++;
                continue;
            }
        }
        if (depth == 0) {
            break;
        }
        thread.at = stack[--depth];
    }
    search->work += visits + 1;
}

static bool accepts(
    struct cel_regex_search *search, const struct regex_instruction *one, struct position *position)
{
    if (one->opcode == REGEX_CHARACTER) {
        return one->character == position->character;
    }
    if (position->character < REGEX_ASCII || one->class->unicode == NULL) {
        return regex_set_has(&one->class->set, regex_member_of(position->character));
    }
    if (position->cached_class != one->class) {
        uint8_t encoded[UTF8_SIZE_MAX];
        size_t size = utf8_encode(position->character, encoded);

        search->work += UNICODE_WORK;
        position->cached_class = one->class;
        position->is_member = cel_re2_find(one->class->unicode, encoded, size, 0, NULL);
    }
    return position->is_member;
}

/* Advance `threads` over the character at `position` into `next`. If a thread has already reached
 * REGEX_MATCH, drop those of lower priority and return it. Otherwise return NULL. */
static const struct thread *advance(struct cel_regex_search *search, const struct threads *threads,
    struct position *position, struct threads *next, unsigned next_conditions)
{
    search->generation++;
    next->count = 0;
    for (uint32_t i = 0; i < threads->count; i++) {
        struct thread thread = threads->items[i];
        const struct regex_instruction *one = &search->regex->code[thread.at];

        if (one->opcode == REGEX_MATCH) {
            return &threads->items[i];
        }
        if (position->size > 0 && accepts(search, one, position)) {
            thread.at++;
            add_thread(search, next, thread, next_conditions);
        }
    }
    return NULL;
}

static bool may_start(const struct cel_regex *regex, const struct position *position)
{
    return position->offset == 0 || regex->may_be_empty ||
           regex_set_has(&regex->starts, regex_member_of(position->character));
}

/* Skip the ASCII characters that cannot start a match. */
static struct position skip(struct cel_regex_search *search, size_t offset)
{
    struct bytes text = search->text;
    size_t end = offset;

    while (end < text.size && text.base[end] < REGEX_ASCII &&
           !regex_set_has(&search->regex->starts, text.base[end])) {
        end++;
    }
    search->work += (end - offset) / SKIPPED_BYTES_PER_WORK;
    search->generation++;
    return position_at(search, end);
}

static void begin(struct cel_regex_search *search)
{
    size_t count = search->regex->count;

    /* The generation grows by at most two per position, and must not wrap around. */
    CHECK(search->text.size < UINT32_MAX / 8);
    if (search->memory == NULL || search->generation > UINT32_MAX / 2) {
        free(search->memory);
        search->memory = malloc(ARRAYS * count * sizeof *search->memory);
        CHECK(search->memory != NULL);
        memset(search->memory, 0, count * sizeof *search->memory);
        search->generation = 0;
        search->work += count / CLEARED_MARKS_PER_WORK;
    }
    search->generation++;
    search->work += SEARCH_WORK;
}

static struct threads threads_in(const struct cel_regex_search *search, size_t array)
{
    return (struct threads){.items = (void *)(search->memory + array * search->regex->count)};
}

void cel_regex_search_deinit(struct cel_regex_search *search)
{
    free(search->memory);
    search->memory = NULL;
}

bool cel_regex_find(struct cel_regex_search *search, size_t from, struct cel_match *out_match)
{
    struct position position = position_at(search, from);
    struct threads threads, next;
    bool is_found = false;

    begin(search);
    threads = threads_in(search, THREADS);
    next = threads_in(search, NEXT_THREADS);
    while (search->work < REPORT_WORK || report(search)) {
        const struct thread *matched;
        struct position following;
        struct threads done;

        if (threads.count == 0 &&
            (is_found || (position.offset > 0 && search->regex->is_anchored))) {
            break;
        }
        if (threads.count == 0 && !may_start(search->regex, &position)) {
            position = skip(search, position.offset);
        }
        if (!is_found && may_start(search->regex, &position)) {
            add_thread(search, &threads, (struct thread){.start = (uint32_t)position.offset},
                position.conditions);
        }
        following = position_at(search, position.offset + position.size);
        search->work += POSITION_WORK;
        matched = advance(search, &threads, &position, &next, following.conditions);
        is_found = is_found || matched != NULL;
        if (matched != NULL && out_match != NULL) {
            *out_match = (struct cel_match){matched->start, position.offset};
        }
        if (position.size == 0 || (is_found && out_match == NULL)) {
            break;
        }
        position = following;
        done = threads;
        threads = next;
        next = done;
    }
    return report(search) && is_found;
}
