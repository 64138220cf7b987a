/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Estimates from its values how likely a changed setting is to break a program. This only orders
 * changes that the evidence cannot tell apart.
 *
 * Thread   any: pure functions.
 * Limit    files that differ in more than 8 KiB are not compared by line.
 */
#ifndef HISTORY_INCIDENTS_CHANGE_RISK_H
#define HISTORY_INCIDENTS_CHANGE_RISK_H

#include "history/diff/diff.h"

enum {
    RISK_COSMETIC = 1, /* A comment, a log level, a release number. */
    RISK_LOW = 2,      /* A new setting, or a number of the same magnitude. */
    RISK_MEDIUM = 4,   /* Any other changed value. */
    RISK_HIGH = 5,     /* A removed setting; another address or credential. */
    RISK_SEVERE = 7    /* A value of another type. */
};

struct change_risk_context {
    struct bytes program; /* The container's command line. */
    struct bytes message; /* The container's termination message. */
};

/* `name` is the variable or file under which the container sees the value. */
int change_risk_of(
    struct bytes name, const struct diff_field *field, const struct change_risk_context *context);

/* Whether `text` has `word` with no letter, digit or underscore next to it. */
bool change_risk_has_word(struct bytes text, struct bytes word);

#endif
