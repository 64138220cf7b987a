/* SPDX-License-Identifier: Apache-2.0 */
/* The flags that leave objects and authors out of a rollback, and the advice to use them. */
#include "cli/history/rollback/rollback_command_impl.h"

#include <stdio.h>

#include "base/shell_quote.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/output/terminal_prompt_linux.h"
#include "cli/output/word_wrap.h"
#include "schema/history/history_field.h"

static void add_list(
    struct tree *tree, struct doc *request, field_id field, const struct flag_list *values)
{
    struct bytes rest = bytes_of_string(values->text), value;
    struct doc list = doc_array();

    while (rest.size > 0 && text_next(&rest, ',', &value)) {
        tree_append(tree, &list, doc_string(value));
    }
    if (list.count > 0) {
        field_put(tree, request, field, list);
    }
}

void rollback_command_add_filter(struct rollback *rollback, struct doc *request)
{
    const struct arguments *arguments = rollback->arguments;
    struct tree *tree = &rollback->tree;

    add_list(tree, request, FIELD(RollbackRequest.exclude), &arguments->exclude);
    add_list(tree, request, FIELD(RollbackRequest.excludeAuthors), &arguments->exclude_author);
    add_list(tree, request, FIELD(RollbackRequest.includeAuthors), &arguments->include_author);
    if (arguments->selector != NULL) {
        SET_FIELD(tree, request, RollbackRequest.selector, doc_text(arguments->selector));
    }
    SET_FIELD(tree, request, RollbackRequest.reportBusy, doc_bool(true));
    SET_FIELD(tree, request, RollbackRequest.reportUndecided, doc_bool(true));
}

/* The command line, with `flag` for each text in the array `values`. */
static struct bytes command_with(struct rollback *rollback, const struct doc *response,
    const char *flag, const struct doc *values)
{
    const struct arguments *arguments = rollback->arguments;
    struct arena *arena = &rollback->arena;
    struct bytes command = rollback_command_line(rollback->name, arguments, false, response, arena);

    FOR_EACH (value, values) {
        command = text_format(arena, "%.*s %s %.*s", TEXT_OF(command), flag,
            TEXT_OF(shell_quote(doc_bytes(value), arena)));
    }
    return text_format(arena, "%.*s%s", TEXT_OF(command),
        arguments->delete_data && GET_INT(response, RollbackResult.dataLoss) == 0 ? " --delete-data"
                                                                                  : "");
}

enum err rollback_command_check_busy(struct rollback *rollback, const struct doc *response)
{
    struct doc objects = doc_array();

    if (!HAS(response, RollbackResult.busy)) {
        return ERR_OK;
    }
    tree_append(
        &rollback->tree, &objects, doc_string(GET_TEXT(response, RollbackResult.busyObject)));
    (void)fflush(stdout);
    word_wrap_format(stderr, "reckon %s: %.*s.", rollback->name,
        TEXT_OF(GET_TEXT(response, RollbackResult.busy)));
    word_wrap_print(stderr,
        "To leave it out: ", command_with(rollback, response, "--exclude", &objects),
        WORD_WRAP_COMMAND);
    return error_set(&rollback->error, ERR_REFUSED, "an object is busy");
}

bool rollback_command_is_undecided(const struct doc *plan)
{
    FOR_EACH (author, GET_LIST(plan, RollbackResult.authors)) {
        if (GET_BOOL(author, PlanAuthor.undecided)) {
            return true;
        }
    }
    return false;
}

/* Neither command confirms a loss or breakage that the user has not confirmed. */
static enum err print_answers(
    struct rollback *rollback, const struct doc *plan, const struct doc *accounts)
{
    static const char *const answers[][2] = {
        {"To undo these changes: ", "--include-author"}, {"To keep them: ", "--exclude-author"}};
    struct doc target = tree_shallow(&rollback->tree, plan);

    (void)doc_object_remove(&target, KEY_BYTES(RollbackResult.dataLoss));
    (void)doc_object_remove(&target, KEY_BYTES(RollbackResult.breaks));
    word_wrap_format(stderr, "reckon %s: nothing was changed: %.*s.", rollback->name,
        TEXT_OF(GET_TEXT(plan, RollbackResult.refusal)));
    for (size_t i = 0; i < sizeof answers / sizeof answers[0]; i++) {
        word_wrap_print(stderr, answers[i][0],
            text_format(&rollback->arena, "%.*s%s",
                TEXT_OF(command_with(rollback, &target, answers[i][1], accounts)),
                rollback->arguments->dry_run ? " --dry-run" : ""),
            WORD_WRAP_COMMAND);
    }
    return error_set(&rollback->error, ERR_REFUSED, "an account is undecided");
}

static enum err ask_about(struct rollback *rollback, struct bytes account)
{
    struct flag_list *list = &rollback->arguments->include_author;
    size_t size;

    word_wrap_format(stderr,
        "%.*s has changed a Secret. An operator's changes should stay, and a pipeline's should "
        "not.",
        TEXT_OF(account));
    if (!terminal_prompt_confirm("Undo its changes?")) {
        list = &rollback->arguments->exclude_author;
        if (!terminal_prompt_confirm("Keep its changes, and roll back the rest?")) {
            return error_set(&rollback->error, ERR_CANCELED, "nothing was changed");
        }
    }
    size = strlen(list->text);
    (void)snprintf(list->text + size, sizeof list->text - size, "%s%.*s", size > 0 ? "," : "",
        TEXT_OF(account));
    return ERR_OK;
}

enum err rollback_command_decide(
    struct rollback *rollback, const struct doc *plan, struct doc *request)
{
    const struct arguments *arguments = rollback->arguments;
    struct doc accounts = doc_array();

    FOR_EACH (author, GET_LIST(plan, RollbackResult.authors)) {
        if (GET_BOOL(author, PlanAuthor.undecided)) {
            tree_append(&rollback->tree, &accounts, doc_string(GET_TEXT(author, PlanAuthor.name)));
        }
    }
    if (arguments->yes || arguments->json || !terminal_prompt_is_possible()) {
        return print_answers(rollback, plan, &accounts);
    }
    FOR_EACH (account, &accounts) {
        TRY(ask_about(rollback, doc_bytes(account)));
    }
    rollback_command_add_filter(rollback, request);
    return ERR_OK;
}

void rollback_command_advise_obstacles(struct rollback *rollback, const struct doc *plan)
{
    struct doc objects = doc_array();

    FOR_EACH (change, GET_LIST(plan, RollbackResult.changes)) {
        const struct doc object = doc_string(GET_TEXT(change, PlanChange.source.exclude));

        if (object.count > 0 && !tree_has(&objects, &object)) {
            tree_append(&rollback->tree, &objects, object);
        }
    }
    if (objects.count > 0 && objects.count < GET_COUNT(plan, RollbackResult.changes)) {
        word_wrap_print(stderr, "To leave out what cannot be restored: ",
            command_with(rollback, plan, "--exclude", &objects), WORD_WRAP_COMMAND);
    }
}
