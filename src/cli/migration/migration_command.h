/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon takeover and reckon handback: their flags and output, and the operations that a migration
 * shares with other subcommands. takeover/migration_ops.h describes each function.
 */
#ifndef CLI_MIGRATION_MIGRATION_COMMAND_H
#define CLI_MIGRATION_MIGRATION_COMMAND_H

#include "takeover/migration.h"

extern const struct migration_ops migration_command_ops;

/* migration_command_config.c */
MUST_USE enum err migration_command_read_config(
    struct migration *migration, const char *dir, struct migration_config *out_config);
MUST_USE enum err migration_command_write_config(struct migration *migration, const char *path);
MUST_USE enum err migration_command_encode_settings(
    struct migration *migration, struct buffer *out_config);
MUST_USE enum err migration_command_start_server(
    struct migration *migration, const char *token_path);

/* migration_command_security.c */
void migration_command_check_settings(struct migration *migration, const struct view *view);

/* migration_command_data.c */
MUST_USE enum err migration_command_create_data(struct migration *migration, const char *dir);
MUST_USE enum err migration_command_create_token(struct migration *migration,
    const char *identity_path, const char *ca_path, const char **out_token);
MUST_USE enum err migration_command_read_stopped(
    struct migration *migration, struct view **out_view);
MUST_USE enum err migration_command_read_running(
    struct migration *migration, struct view **out_view);
MUST_USE enum err migration_command_log_end(struct migration *migration, const char **out_text);

#endif
