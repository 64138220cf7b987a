/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Estimates from its values how likely a changed setting is to break a program. Also finds
 * whether a message names the change.
 *
 * Thread   any: pure functions.
 * Limit    files that differ in more than 8 KiB are not compared by line.
 */
#ifndef HISTORY_INCIDENTS_RANKING_CHANGE_RISK_H
#define HISTORY_INCIDENTS_RANKING_CHANGE_RISK_H

#include "history/diff/diff.h"
#include "history/incidents/evidence/word_set.h"

enum {
    RISK_COSMETIC = 1, /* A comment, a log level, a release number. */
    RISK_LOW = 2,      /* A new setting, or a number of the same magnitude. */
    RISK_MEDIUM = 4,   /* Any other changed value. */
    RISK_HIGH = 5,     /* A removed setting; another address or credential. */
    RISK_SEVERE = 7    /* A value of another type. */
};

/* What a message has in common with a change. */
enum {
    MENTION_OBJECT = 2,  /* The object's name. */
    MENTION_SETTING = 3, /* The setting's name or its old value. */
    MENTION_VALUE = 4    /* The new value. */
};

/* `name` is the variable or file under which a container sees the value, and `program` is its
 * command line. */
int change_risk_of(struct bytes name, const struct diff_field *field, struct bytes program);

/* MENTION_VALUE, MENTION_SETTING or 0. Secret values are not compared. */
int change_risk_mention(
    const struct diff_field *field, const struct word_set *words, struct arena *arena);

/* Whether the field holds an image or a version, which most programs log whenever they start. */
bool change_risk_is_version(struct bytes path);

/* Whether a value has the form of a version, such as "v1.4" or "1.4.2-rc1". It may be NULL. */
bool change_risk_is_version_value(const struct doc *value);

/* Whether the field changes from one word to another, neither of which is a number or a switch. */
bool change_risk_is_wording(const struct diff_field *field);

/* The last name in a field's path, or the variable whose value it is. */
struct bytes change_risk_name(struct bytes path);

/* A string as it is, and other values as JSON; empty for NULL and for very large values. */
struct bytes change_risk_text(const struct doc *value, struct arena *arena);

/* Whether `text` has `word` with no letter, digit or underscore next to it. */
bool change_risk_has_word(struct bytes text, struct bytes word);

#endif
