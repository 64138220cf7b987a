/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Asks each member how much history it holds, for `reckon member list` and `member remove`.
 *
 * Thread   one; blocking.
 */
#ifndef CLI_RECOVERY_MEMBER_SURVEY_H
#define CLI_RECOVERY_MEMBER_SURVEY_H

#include "cli/console.h"

/* Whether `holder` has all the history of `leaving`, which is NULL if it does not answer. */
bool member_survey_covers(const struct status_record *holder, const struct status_record *leaving);

/* Print the members that the server with status `asked` knows. ERR_NO_MEMORY. */
MUST_USE enum err member_survey_print(
    const struct console *console, const struct status_record *asked, bool is_json);

/* Wait until another member has all the history of member `id`. ERR_FORBIDDEN if none has, and none
 * has made progress for the console's timeout. */
MUST_USE enum err member_survey_await_copy(
    struct console *console, const struct status_record *asked, uint64_t id, struct error *error);

#endif
