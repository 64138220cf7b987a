/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon redact: erases old versions of an object from the log on every server.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "cli/console_query.h"
#include "cli/history/console_entries.h"
#include "cli/history/console_log.h"
#include "cli/number_text.h"
#include "history/query/query_question.h"
#include "history/redact/redaction.h"
#include "history/replay/marker.h"
#include "history/replay/replay.h"
#include "history/replay/snapshot_store.h"

enum { TAKEN_MAX = ENTRY_BODY_MAX / 2 /* Operations told in one entry. */ };

struct redacting {
    struct console console;
    struct view *types; /* Read only if the type is not built in. */
    struct query_subject subject;
    uint64_t revision;          /* Of the object as it is now; 0: there is none. */
    uint64_t last;              /* Revision of the cluster. */
    struct buffer body;         /* Its own. */
    struct redaction redaction; /* 160 KiB. */
};

static void release(struct redacting **redacting)
{
    if (*redacting != NULL) {
        redaction_deinit(&(*redacting)->redaction);
        buffer_deinit(&(*redacting)->body);
        view_release(&(*redacting)->types);
        console_close(&(*redacting)->console);
        free(*redacting);
        *redacting = NULL;
    }
}

/* -- What goes --------------------------------------------------------------------------------- */

static enum err find_subject(const struct arguments *arguments, const struct view *types,
    struct query_subject *out_subject, struct error *error)
{
    struct query_question question = {.name = bytes_of_string(arguments->operands[0]),
        .namespace =
            bytes_of_string(arguments->namespace != NULL ? arguments->namespace : "default")};
    enum err err;

    (void)text_next(&question.name, '/', &question.type);
    err = query_question_resolve(&question, types, out_subject, error);
    return err == ERR_OK && (out_subject->kind == NULL || out_subject->name.size == 0)
               ? error_set(error, ERR_INVALID, "specify one object as TYPE/NAME")
               : err;
}

static bool is_builtin(const char *operand)
{
    struct bytes rest = bytes_of_string(operand), type;

    return !text_next(&rest, '/', &type) || rest.size == 0 || schema_kind_named(type) != NULL;
}

static enum err read_types(struct redacting *redacting, struct error *error)
{
    AUTO(console_log_close) struct console_log log = {0};
    enum err err = console_log_open(&redacting->console, &log, error);

    if (err != ERR_OK) {
        return err;
    }
    err = query_read_types(&log.log, &redacting->types);
    return err == ERR_OK ? err : error_set(error, err, "cannot read the CRDs: %s", err_text(err));
}

static enum err on_object(void *data, const struct state_record *record, struct error *error)
{
    struct redacting *redacting = data;
    enum err err;

    redacting->revision = record->revision;
    buffer_init(&redacting->body, OBJECT_BODY_MAX);
    err = buffer_append(&redacting->body, record->body.base, record->body.size);
    return err == ERR_OK ? err : error_set(error, err, "%s", err_text(err));
}

static enum err on_entry(void *data, const struct archive_entry *entry, struct error *error)
{
    enum err err = redaction_see(data, entry);

    return err == ERR_OK ? err
                         : error_set(error, err,
                               "too many versions to redact at once: start with a lower --to");
}

/* Where retention has taken the log's beginning, a version may be in no entry any more. */
static enum err see_oldest(struct redacting *redacting, struct error *error)
{
    AUTO(console_log_close) struct console_log log = {0};
    AUTO(replay_destroy) struct replay *replay = NULL;
    AUTO(view_release) struct view *view = NULL;
    const struct object *object;
    struct snapshot_head head;
    enum err err = console_log_open(&redacting->console, &log, error);

    err = err == ERR_OK ? snapshot_store_first(&log.log, &head) : err;
    if (err == ERR_NOT_FOUND) {
        *error = (struct error){0};
        return ERR_OK;
    }
    err = err == ERR_OK ? replay_create(false, &replay) : err;
    err = err == ERR_OK ? replay_load_snapshot(replay, &log.log, &head) : err;
    if (err == ERR_OK) {
        view = replay_view(replay);
        object = object_map_get(view_map(view), object_key_bytes_of(&redacting->subject.key));
        err = object == NULL ? ERR_OK : redaction_see_oldest(&redacting->redaction, object);
    }
    return err == ERR_OK || error->code != ERR_OK
               ? err
               : error_set(error, err, "cannot read the oldest snapshot: %s", err_text(err));
}

/* Who still has what is to be forgotten? */
static enum err check_rest(const struct redacting *redacting, struct error *error)
{
    const struct redaction *redaction = &redacting->redaction;

    if (redaction->count == 0 && redaction->oldest == 0) {
        return error_set(
            error, ERR_NOT_FOUND, "the log has no version of the object up to that revision");
    }
    if (redacting->revision > 0 &&
        redaction_is_present(redaction, buffer_bytes(&redacting->body), redacting->revision)) {
        return error_set(error, ERR_INVALID,
            "the object still has the same data at its current revision %" PRIu64
            " (kubectl apply copies it to an annotation): change the object first",
            redacting->revision);
    }
    return redaction->later == 0 ? ERR_OK
                                 : error_set(error, ERR_INVALID,
                                       "revision %" PRIu64
                                       " contains some of the same data: raise --to to include it",
                                       redaction->later);
}

static enum err find(struct redacting *redacting, uint64_t to, struct error *error)
{
    struct state_query query = {.kind = STATE_QUERY_GET};
    struct status_record status;
    enum err err = object_key_decode(object_key_bytes_of(&redacting->subject.key), &query.key);

    if (err == ERR_OK) {
        err = console_query_read(&redacting->console, &query, on_object, redacting, error);
    }
    if (err == ERR_OK) {
        err = console_status(&redacting->console, &status, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (to == 0 && redacting->revision > 0) {
        to = redacting->revision - 1;
    }
    redaction_init(&redacting->redaction, &redacting->subject.key, to);
    redacting->last = status.replica.applied_revision;
    err = status.index_first > 1 ? see_oldest(redacting, error) : ERR_OK;
    if (err == ERR_OK) {
        err = console_entries_read(&redacting->console, status.index_first, 0, false, on_entry,
            &redacting->redaction, error);
    }
    return err == ERR_OK ? check_rest(redacting, error) : err;
}

/* -- Doing it ---------------------------------------------------------------------------------- */

static void release_purge(struct purge **purge)
{
    free(*purge);
}

/* As many as one entry can tell of; `*inout_next` is the first that is left. */
static enum err redact_some(struct redacting *redacting, uint32_t *inout_next, struct error *error)
{
    const struct redaction *redaction = &redacting->redaction;
    AUTO(release_purge) struct purge *purge = calloc(1, sizeof *purge);
    struct console_outcome outcome;
    size_t size = 0;
    enum err err;

    if (purge == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    purge->has_taken = true;
    while (*inout_next < redaction->count && purge->count < PURGE_MAX) {
        const struct redaction_entry *entry = &redaction->entries[*inout_next];
        if (purge->count > 0 && size + entry->taken.size > TAKEN_MAX) {
            break;
        }
        size += entry->taken.size;
        purge->indices[purge->count] = entry->index;
        purge->taken[purge->count++] = entry->taken;
        ++*inout_next;
    }
    err = console_entries_purge(&redacting->console, purge, &outcome, error);
    if (err == ERR_OK) {
        printf("redaction committed as entry %" PRIu64
               "; every server will erase the data of %" PRIu32 " entries\n",
            outcome.index, purge->count);
    }
    return err;
}

/* Each server has its own historical snapshots, and erases the data from them. */
static enum err tombstone(struct redacting *redacting, struct error *error)
{
    const struct redaction *redaction = &redacting->redaction;
    const struct origin origin = {
        .tombstone = {.key = object_key_bytes_of(&redaction->key),
            .to = redaction->to < redacting->last ? redaction->to : redacting->last}};
    AUTO(buffer_deinit) struct buffer body = {.size_max = ENTRY_BODY_MAX};
    struct console_outcome outcome;
    uint8_t salt[ENTRY_SALT_SIZE];
    enum err err;

    env_random(redacting->console.env, salt, sizeof salt);
    err = buffer_append(&body, salt, sizeof salt);
    err = err == ERR_OK ? marker_encode(&origin, &body) : err;
    if (err != ERR_OK) {
        return error_set(error, err, "%s", err_text(err));
    }
    err =
        console_propose(&redacting->console, COMMAND_ORIGIN, buffer_bytes(&body), &outcome, error);
    if (err == ERR_UNSUPPORTED && redaction->oldest == 0) {
        *error = (struct error){0};
        return ERR_OK; /* An older server: its snapshots were deleted with the entries. */
    }
    if (err == ERR_OK && redaction->oldest != 0) {
        printf("redaction committed as entry %" PRIu64
               "; every server will erase the object from its oldest snapshot\n",
            outcome.index);
    }
    return err;
}

static enum err redact(struct redacting *redacting, struct error *error)
{
    bool tells = false;
    uint32_t next = 0;
    enum err err = console_entries_tells(&redacting->console, &tells, error);

    if (err == ERR_OK && !tells) {
        err = error_set(
            error, ERR_VERSION, "not all servers support this: see reckon version --cluster");
    }
    while (err == ERR_OK && next < redacting->redaction.count) {
        err = redact_some(redacting, &next, error);
    }
    return err == ERR_OK ? tombstone(redacting, error) : err;
}

/* Whether the version of the oldest state is in none of the entries. */
static bool is_older(const struct redaction *redaction)
{
    return redaction->oldest != 0 &&
           (redaction->count == 0 || redaction->oldest < redaction->entries[0].revision);
}

static void print_plan(const struct redacting *redacting, const char *name)
{
    const struct redaction *redaction = &redacting->redaction;

    if (is_older(redaction)) {
        printf("revision %" PRIu64 ", older than the oldest retained entry\n", redaction->oldest);
    }
    for (uint32_t i = 0; i < redaction->count; i++) {
        const struct redaction_entry *entry = &redaction->entries[i];
        printf("revision %" PRIu64 ", entry %" PRIu64, entry->revision, entry->index);
        if (entry->others > 0) {
            printf(", including the data of %" PRIu32 " other objects in the same entry",
                entry->others);
        }
        printf("\n");
    }
    printf("the data of %" PRIu32 " versions of %s will be erased from the log; the record of who "
           "changed it and when is kept\n",
        redaction->count + is_older(redaction), name);
}

enum exit_code run_redact(const struct arguments *arguments)
{
    AUTO(release) struct redacting *redacting = calloc(1, sizeof *redacting);
    bool is_custom = !is_builtin(arguments->operands[0]);
    struct error error = {0};
    uint64_t to = 0;
    enum err err;

    if (redacting == NULL) {
        fprintf(stderr, "reckon redact: out of memory\n");
        return EXIT_CODE_FAILED;
    }
    if (arguments->redacted_to != NULL &&
        number_text_parse(arguments->redacted_to, &to) != ERR_OK) {
        fprintf(stderr, "reckon redact: --to must be a revision, as shown by reckon history\n");
        return EXIT_CODE_USAGE;
    }
    if (is_custom && (console_open(&redacting->console, arguments, &error) != ERR_OK ||
                         read_types(redacting, &error) != ERR_OK)) {
        return console_fail(&redacting->console, "redact", &error);
    }
    err = find_subject(arguments, redacting->types, &redacting->subject, &error);
    if (err != ERR_OK) {
        fprintf(stderr, "reckon redact: %s\n", error.text);
        return EXIT_CODE_USAGE;
    }
    err = is_custom ? ERR_OK : console_open(&redacting->console, arguments, &error);
    if (err == ERR_OK) {
        err = find(redacting, to, &error);
    }
    if (err != ERR_OK) {
        return console_fail(&redacting->console, "redact", &error);
    }
    print_plan(redacting, arguments->operands[0]);
    if (!arguments->yes) {
        printf("Nothing was changed. Redaction cannot be undone: add --yes to proceed\n");
        return EXIT_CODE_OK;
    }
    err = redact(redacting, &error);
    if (err != ERR_OK) {
        return console_fail(&redacting->console, "redact", &error);
    }
    printf(
        "Earlier backups still contain the data, and so do journals until they are overwritten.\n");
    return EXIT_CODE_OK;
}
