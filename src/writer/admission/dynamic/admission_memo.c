/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/dynamic/admission_memo.h"

#include "base/check.h"

struct admission_memo_entry {
    struct admission_memo_entry *next;
    struct admission_outcome outcome;
};

void admission_memo_init(struct admission_memo *memo)
{
    *memo = (struct admission_memo){0};
    arena_init(&memo->arena, ADMISSION_MEMO_SIZE_MAX);
}

void admission_memo_deinit(struct admission_memo *memo)
{
    arena_deinit(&memo->arena);
    *memo = (struct admission_memo){0};
}

void admission_memo_rewind(struct admission_memo *memo, struct meter *meter)
{
    memo->next = memo->write = &memo->first;
    memo->meter = meter;
}

void admission_memo_begin_write(struct admission_memo *memo)
{
    if (memo == NULL || memo->meter == NULL || memo->meter->is_stopped) {
        return;
    }
    memo->write = memo->next;
    memo->meter->is_stopped = memo->meter->steps >= ADMISSION_MEMO_PASS_STEPS;
}

static bool copy(const struct admission_outcome *outcome, struct arena *arena,
    struct admission_outcome *out_copy)
{
    *out_copy = *outcome;
    if (outcome->why.size > 0) {
        out_copy->why.base = arena_copy(arena, outcome->why);
    }
    return (outcome->why.size == 0 || out_copy->why.base != NULL) &&
           doc_copy(&outcome->result, arena, &out_copy->result) == ERR_OK;
}

bool admission_memo_recall(
    struct admission_memo *memo, struct arena *arena, struct admission_outcome *out_outcome)
{
    if (memo == NULL || *memo->next == NULL) {
        return false;
    }
    if (!copy(&(*memo->next)->outcome, arena, out_outcome)) {
        *out_outcome =
            (struct admission_outcome){.err = ERR_INVALID, .why = bytes_of_string("out of memory")};
    }
    memo->next = &(*memo->next)->next;
    return true;
}

void admission_memo_record(struct admission_memo *memo, const struct admission_outcome *outcome)
{
    struct admission_memo_entry *entry;

    if (memo == NULL || memo->meter == NULL) {
        return;
    }
    CHECK(memo->write != NULL); /* The caller must call admission_memo_rewind() first. */
    entry = memo->meter->is_stopped ? NULL : arena_alloc(&memo->arena, sizeof *entry);
    if (entry != NULL && copy(outcome, &memo->arena, &entry->outcome)) {
        entry->next = NULL;
        *memo->next = entry;
        memo->next = &entry->next;
        return;
    }
    memo->is_full = memo->is_full || !memo->meter->is_stopped;
    memo->meter->is_stopped = true;
    memo->next = memo->write;
    *memo->next = NULL;
}
