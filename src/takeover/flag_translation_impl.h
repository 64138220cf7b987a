/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the parts of the flag translation share.
 */
#ifndef TAKEOVER_FLAG_TRANSLATION_IMPL_H
#define TAKEOVER_FLAG_TRANSLATION_IMPL_H

#include "takeover/flag_translation.h"

struct translation {
    const struct static_pod *pods;
    const struct flag_files *files;
    const char *ignored;
    struct findings *findings;
    struct doc settings;
    /* The flag that is being judged. */
    enum component component;
    const char *name, *value;
};

/* Whether the comma-separated `list` has `item`. */
bool translation_has(const char *list, struct bytes item);

/* Append `item` to the comma-separated setting `name`, unless that has it already. */
void translation_add(struct translation *translation, const char *name, struct bytes item);

/* Report a difference in behaviour that the current flag causes. */
void translation_note(struct translation *translation, struct bytes text);

/* Report `part` of the current flag as a blocker, or as a difference if the flag is ignored. */
void translation_refuse(struct translation *translation, struct bytes part);

/* Judge the current flag if it is one that has several parts; else returns false. The supported
 * parts are carried over even if the flag is ignored. */
bool translation_judge_parts(struct translation *translation);

#endif
