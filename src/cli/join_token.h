/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creating, printing and deleting the tokens that let a server or nodes join.
 *
 * Owner    the console is the caller's.
 * Thread   one.
 */
#ifndef CLI_JOIN_TOKEN_H
#define CLI_JOIN_TOKEN_H

#include "cli/console.h"
#include "security/token.h"

/* Let the cluster know a new token among `resource` (JOIN_RECORD_TOKENS, JOIN_RECORD_NODE_TOKENS)
 * as the console's arguments describe it. */
MUST_USE enum err join_token_create(struct console *console, const char *resource,
    char out_text[TOKEN_TEXT_MAX + 1], struct error *error);

/* Delete the server or node token with this ID, if there is one. */
MUST_USE enum err join_token_delete(
    struct console *console, const char *id, bool *out_is_deleted, struct error *error);

/* Create a token and print its text. `words` are those of the subcommand. */
enum exit_code join_token_print(
    const struct arguments *arguments, const char *resource, const char *words);

/* Append the token in the file `path` or, if that is NULL, the token `given`, and a NUL. Both may
 * be NULL. Errors as key_file_read(). */
MUST_USE enum err join_token_read(
    struct env *env, const char *path, const char *given, struct buffer *out, struct error *error);

#endif
