/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The words of an error message or a log, as hashes. A client sends a container's log in this form,
 * so that its text does not appear in URLs.
 *
 * A word is a run of three or more letters, digits and underscores, in any case. Hyphens inside a
 * word, and dots between digits, are part of it. The hash is the 32-bit FNV-1a of the lower-case
 * word. page/log_words.js computes the same.
 *
 * Only a line that reports an error is evidence, because a program prints the others also when it
 * works. Such a line has a word such as "error", "invalid" or "cannot".
 *
 * Thread   any: pure functions.
 * Limit    WORD_SET_MAX words; further ones are ignored. Only the first 64 KiB of a text are read.
 */
#ifndef HISTORY_INCIDENTS_EVIDENCE_WORD_SET_H
#define HISTORY_INCIDENTS_EVIDENCE_WORD_SET_H

#include "base/arena.h"
#include "base/bytes.h"

#define WORD_SET_MAX 256

/* A zeroed struct is empty. */
struct word_set {
    uint32_t hashes[WORD_SET_MAX];
    bool is_of_error[WORD_SET_MAX]; /* The word is in a line that reports an error. */
    uint32_t count;
};

void word_set_add(struct word_set *set, struct bytes text);
void word_set_remove(struct word_set *set, struct bytes text);

/* Remove the words that most messages and objects have, such as "error" and "true". */
void word_set_remove_common(struct word_set *set);

/* Remove the words that are in no line that reports an error. */
void word_set_keep_errors(struct word_set *set);

/* Whether `text` has words, and all of them are in the set. */
bool word_set_has_all(const struct word_set *set, struct bytes text);

/* Whether a word of the set is in `text` but not in `except`. */
bool word_set_has_any(const struct word_set *set, struct bytes text, struct bytes except);

/* Eight hexadecimal digits for each word of an error. Empty if the arena is full. */
struct bytes word_set_encode(const struct word_set *set, struct arena *arena);

/* Add the words of word_set_encode(). Returns false if `text` has another form. */
bool word_set_add_encoded(struct word_set *set, struct bytes text);

#endif
