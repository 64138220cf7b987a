/* SPDX-License-Identifier: Apache-2.0 */
/*
 * API calls and output handling shared by `reckon admission` and `reckon backtest`.
 *
 * Owner    init/finish; documents belong to the command's arena.
 * Thread   one.
 */
#ifndef CLI_ADMISSION_ADMISSION_COMMAND_H
#define CLI_ADMISSION_ADMISSION_COMMAND_H

#include "base/env.h"
#include "cli/arguments.h"
#include "cli/history/kubectl/kubectl_call.h"
#include "cli/output/text_table.h"
#include "schema/tree.h"

#define ADMISSION_COMMAND_RULES "/apis/admissionregistration.k8s.io/v1/"
#define ADMISSION_COMMAND_SUSPENSIONS "/apis/reckon.dev/v1/admissionsuspensions"

/* After the first failure, which `tree.err` holds, calls do nothing and return null. */
struct admission_command {
    const struct arguments *arguments;
    struct env *env;
    struct kubectl_call call;
    struct arena arena;
    struct tree tree;
    struct error error;
    struct text_table table;
};

void admission_command_init(struct admission_command *command, const struct arguments *arguments);

/* Print the table or the failure, and free everything. `words` name the subcommand. */
enum exit_code admission_command_finish(struct admission_command *command, const char *words);

/* GET `path`, or POST `body` to it if that is not NULL. `path` is from text_format(). */
struct doc admission_command_call(
    struct admission_command *command, struct bytes path, const struct doc *body);

/* GET the list at `path` and return its items. The array is empty on failure. */
struct doc admission_command_list(struct admission_command *command, struct bytes path);

/* Percent-encode `text` for use in a URL. */
struct bytes admission_command_escape(struct admission_command *command, struct bytes text);

/* "TYPE/NAME" of a webhook configuration or policy. `resource` may be empty. */
struct bytes admission_command_name(
    struct admission_command *command, struct bytes resource, struct bytes name);

#endif
