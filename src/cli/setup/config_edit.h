/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Changes settings in the text of a configuration file, and keeps everything else, comments too.
 *
 * Thread   any: a pure function.
 */
#ifndef CLI_SETUP_CONFIG_EDIT_H
#define CLI_SETUP_CONFIG_EDIT_H

#include "base/buffer.h"

/* Remove the setting `name` from `text`, with all its lines, and append it unless `value` is
 * NULL. ERR_TOO_BIG, ERR_NO_MEMORY, ERR_INVALID (not UTF-8): `text` is then unchanged. */
MUST_USE enum err config_edit_set(struct buffer *text, const char *name, const char *value);

#endif
