/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon incidents --undo: finds an incident, and runs the revert or undelete of its cause.
 */
#include <stdio.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/history/history_command.h"
#include "cli/history/kubectl/kubectl_call.h"
#include "cli/history/rollback/plan_print.h"
#include "cli/output/terminal_prompt_linux.h"
#include "cli/output/word_wrap.h"
#include "schema/history/history_field.h"

enum { ARENA_MAX = 1 << 30 };

struct undoing {
    struct arguments arguments; /* Those of the query, and then those of the rollback. */
    struct arena arena;
    const struct doc *incident;
    struct error error;
};

/* Print nothing if `text` is empty. */
static void print_line(const char *prefix, struct bytes text, enum word_wrap kind)
{
    if (text.size > 0) {
        word_wrap_print(stdout, prefix, text, kind);
        (void)fflush(stdout);
    }
}

static const char *string_of(struct undoing *undoing, struct bytes text)
{
    return text.size == 0 ? NULL
                          : (const char *)text_format(&undoing->arena, "%.*s", TEXT_OF(text)).base;
}

/* The second half of a reported failure's ID stands for its time, which moves if it is relative. */
static bool is_named(const struct doc *symptom, const char *id)
{
    const struct bytes own = GET_TEXT(symptom, IncidentSymptom.id);
    const bool is_reported = TEXT_IS(symptom, IncidentSymptom.symptom, "Reported");

    return own.size > 0 && own.size == strlen(id) &&
           memcmp(own.base, id, is_reported ? own.size / 2 : own.size) == 0;
}

/* An incident keeps its ID if it turns out to be a part of an earlier one. */
static bool has_id(const struct doc *incident, const char *id)
{
    FOR_EACH (symptom, GET_LIST(incident, Incident.affected)) {
        if (is_named(symptom, id)) {
            return true;
        }
    }
    return is_named(incident, id);
}

/* ERR_NOT_FOUND if the incident is not in the namespace and period of the arguments. */
static enum err find_incident(struct undoing *undoing)
{
    const struct arguments *arguments = &undoing->arguments;
    struct doc answer;

    TRY(history_command_query_incidents(arguments, &undoing->arena, &answer, &undoing->error));
    if (GET_BOOL(&answer, IncidentsResult.mirror)) {
        return error_set(&undoing->error, ERR_INVALID,
            "a mirror is read-only: run the undo command with --apply-to KUBECONFIG");
    }
    FOR_EACH (item, GET_LIST(&answer, IncidentsResult.items)) {
        if (has_id(item, arguments->undo)) {
            undoing->incident = item;
            return ERR_OK;
        }
    }
    return error_set(&undoing->error, ERR_NOT_FOUND,
        "no incident has the ID \"%.40s\": give the -n and --since that listed it, or list the "
        "incidents again",
        arguments->undo);
}

/* Turn the arguments into those of the incident's undo command. */
static enum err read_undo(struct undoing *undoing, const struct doc *cause)
{
    struct arguments *arguments = &undoing->arguments;
    const struct doc *request = GET(cause, IncidentCause.undo.request);
    const struct bytes release = GET_TEXT(request, RollbackRequest.release);
    const int64_t revision = GET_INT(request, RollbackRequest.revision);

    if (arguments->release && release.size == 0) {
        return error_set(&undoing->error, ERR_INVALID,
            "--release: the undo of this cause is not that of a release; to undo all changes of a "
            "kubectl command, use reckon rollback --session");
    }
    arguments->namespace = arguments->period = arguments->failing_since = NULL;
    arguments->all_namespaces = arguments->show_secrets = false;
    arguments->wait = !arguments->dry_run;
    arguments->operands_count = 0;
    if (release.size > 0) {
        arguments->operands[arguments->operands_count++] = string_of(undoing, release);
        return ERR_OK;
    }
    if (!GET_BOOL(request, RollbackRequest.onlyGone)) {
        if (revision == 0) {
            return error_set(&undoing->error, ERR_INVALID,
                "the undo is neither a revert nor an undelete: run its command yourself");
        }
        arguments->operands[arguments->operands_count++] =
            string_of(undoing, text_format(&undoing->arena, "%lld", (long long)revision));
    }
    arguments->namespace = string_of(undoing, GET_TEXT(cause, IncidentCause.object.namespace));
    arguments->operands[arguments->operands_count++] =
        string_of(undoing, text_format(&undoing->arena, "%.*s/%.*s",
                               TEXT_OF(GET_TEXT(cause, IncidentCause.object.type)),
                               TEXT_OF(GET_TEXT(cause, IncidentCause.object.name))));
    return ERR_OK;
}

/* The user has not named the change, and the diagnosis can be wrong. Show the plan, and restrict
 * the rollback to it. */
static enum err confirm(struct undoing *undoing, const struct doc *request)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = KUBECTL_CALL_RESPONSE_MAX};
    struct arguments *arguments = &undoing->arguments;
    const struct kubectl_call call = kubectl_call_of(arguments);
    struct tree tree = {.arena = &undoing->arena};
    struct doc trial = tree_shallow(&tree, request), plan;

    SET_FIELD(&tree, &trial, RollbackRequest.dryRun, doc_bool(true));
    SET_FIELD(&tree, &trial, RollbackRequest.sequence, doc_bool(true));
    SET_FIELD(&tree, &trial, RollbackRequest.restart, doc_bool(!arguments->no_restart));
    TRY(tree.err);
    TRY(doc_json_encode(&trial, DOC_JSON_COMPACT, &text));
    TRY(kubectl_call_raw(
        &call, "/record/rollback", buffer_bytes(&text), &undoing->arena, &plan, &undoing->error));
    plan_print(&(struct plan_print){.arena = &undoing->arena, .has_namespaces = true}, &plan);
    if (!terminal_prompt_confirm("Undo this change?")) {
        return error_set(&undoing->error, ERR_CANCELED, "nothing was changed");
    }
    arguments->yes = true;
    arguments->plan = string_of(undoing, GET_TEXT(&plan, RollbackResult.plan));
    return ERR_OK;
}

static enum err prepare(struct undoing *undoing)
{
    struct arguments *arguments = &undoing->arguments;
    struct history_printer printer = {.arguments = arguments, .tree.arena = &undoing->arena};
    enum err err = find_incident(undoing);
    const struct doc *cause;

    /* The context's namespace comes first, because it may be the only one that the user can read.
     */
    if (err == ERR_NOT_FOUND && arguments->namespace == NULL && !arguments->all_namespaces &&
        arguments->operands_count == 0) {
        arguments->all_namespaces = true;
        err = find_incident(undoing);
    }
    TRY(err);
    cause = GET(undoing->incident, Incident.cause);
    if (!HAS(cause, IncidentCause.undo)) {
        return error_set(&undoing->error, ERR_INVALID, "cannot undo it: %.*s",
            TEXT_OF(cause == NULL ? GET_TEXT(undoing->incident, Incident.explanation)
                                  : GET_TEXT(cause, IncidentCause.noUndo)));
    }
    print_line(
        "Cause: ", history_command_candidate(&printer, undoing->incident, cause), WORD_WRAP_TEXT);
    print_line("Confidence: ", GET_TEXT(undoing->incident, Incident.confidence), WORD_WRAP_TEXT);
    print_line("Warning: ", GET_TEXT(cause, IncidentCause.warning), WORD_WRAP_TEXT);
    print_line(
        "To suspend the tool: ", GET_TEXT(cause, IncidentCause.gitops.suspend), WORD_WRAP_COMMAND);
    print_line("Undo: ", GET_TEXT(cause, IncidentCause.undo.command), WORD_WRAP_COMMAND);
    TRY(read_undo(undoing, cause));
    return !arguments->yes && !arguments->dry_run && terminal_prompt_is_possible()
               ? confirm(undoing, GET(cause, IncidentCause.undo.request))
               : ERR_OK;
}

enum exit_code history_command_undo(const struct arguments *arguments)
{
    struct undoing undoing = {.arguments = *arguments, .arena.size_max = ARENA_MAX};
    enum exit_code code;
    enum err err;

    if (arguments->moment != NULL || arguments->output != NULL) {
        (void)fputs("reckon incidents: --undo cannot be combined with --to or -o\n", stderr);
        return EXIT_CODE_USAGE;
    }
    err = prepare(&undoing);
    code = kubectl_call_exit_code(err);
    if (err == ERR_OK) {
        code = GET_BOOL(undoing.incident, Incident.cause.undo.request.onlyGone)
                   ? run_undelete(&undoing.arguments)
                   : run_revert(&undoing.arguments);
    } else if (err != ERR_REFUSED) { /* ERR_REFUSED is already printed. */
        word_wrap_format(stderr, "reckon incidents: %s",
            undoing.error.code != ERR_OK ? undoing.error.text : err_text(err));
    }
    if (code == EXIT_CODE_OK && !arguments->dry_run && arguments->failing_since != NULL) {
        (void)puts("No status shows this failure: check that your alert ends.");
    }
    arena_deinit(&undoing.arena);
    return code;
}
