/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon incidents: lists when workloads were unhealthy, and the change that caused it.
 */
#include <stdio.h>

#include "base/auto.h"
#include "base/shell_quote.h"
#include "base/text.h"
#include "cli/history/change_print.h"
#include "cli/history/history_command.h"
#include "cli/history/incidents/incident_logs.h"
#include "cli/history/queries/coverage_notes.h"
#include "cli/output/object_name.h"
#include "cli/output/word_wrap.h"
#include "history/replay/authors/impersonation.h"
#include "schema/history/history_field.h"
#include "schema/moment.h"

enum {
    FIELDS_MAX = 3,
    LIST_SIZE_MAX = 300,
    AFFECTED_MAX = 20,
    LOG_LINES_MAX = 5,
    LINES_MAX = 20, /* Of an incident without a cause, before long lines are wrapped. */
    TEXT_SIZE_MAX = 1012
};

static struct bytes label_of(struct history_printer *writing, const char *label)
{
    return text_format(writing->tree.arena, "  %-8s ", label);
}

/* Add `text` after `label`. On a terminal, it continues below the texts of the other labels. */
static void add_wrapped(
    struct history_printer *writing, struct bytes label, struct bytes text, enum word_wrap kind)
{
    const unsigned columns = terminal_style_of(stdout).columns;

    do {
        struct bytes line = word_wrap_next(&text, (unsigned)label.size, columns, kind);

        text_table_add(&writing->table,
            text_format(writing->tree.arena, "%.*s%.*s%s", TEXT_OF(label), TEXT_OF(line),
                kind == WORD_WRAP_COMMAND && text.size > 0 ? WORD_WRAP_CONTINUATION : ""));
        text_table_end_line(&writing->table);
        label = label_of(writing, "");
    } while (text.size > 0);
}

static void add_line(struct history_printer *writing, const char *label, struct bytes text)
{
    text.size = text.size < TEXT_SIZE_MAX ? text.size : TEXT_SIZE_MAX;
    add_wrapped(writing, label_of(writing, label), text, WORD_WRAP_TEXT);
}

static void add_command(struct history_printer *writing, const char *label, struct bytes command)
{
    add_wrapped(writing, label_of(writing, label), command, WORD_WRAP_COMMAND);
}

/* Format an incident's period: "since START (5m, ongoing)" or "START to END (5m)". */
static struct bytes period_of(
    struct history_printer *writing, const struct doc *item, const struct doc *answer)
{
    struct bytes start = GET_TEXT(item, Incident.start.time);
    const struct doc *end = GET(item, Incident.end);
    struct bytes last =
        GET_TEXT(end != NULL ? end : GET(answer, IncidentsResult.to), HistoryPoint.time);
    struct moment from, to;
    char age[MOMENT_TEXT_MAX];
    size_t size = moment_parse(start, &from) == ERR_OK && moment_parse(last, &to) == ERR_OK
                      ? moment_write_age(to.seconds - from.seconds, age)
                      : 0;

    return end == NULL ? text_format(writing->tree.arena, "since %.*s (%.*s, ongoing)",
                             TEXT_OF(start), (int)size, age)
                       : text_format(writing->tree.arena, "%.*s to %.*s (%.*s)", TEXT_OF(start),
                             TEXT_OF(last), (int)size, age);
}

/* Format the name of `object`, with its namespace if that differs from the incident's. */
static struct bytes name_of(
    struct history_printer *writing, const struct doc *item, const struct doc *object)
{
    const bool is_elsewhere = !bytes_are_equal(
        GET_TEXT(object, HistoryObject.namespace), GET_TEXT(item, Incident.workload.namespace));

    return change_print_name(
        object, writing->arguments->all_namespaces || is_elsewhere, writing->tree.arena);
}

/* The summary of a changed list only counts its lines, so a short edit of one is shown in full. */
static struct bytes describe_fields(struct history_printer *writing, const struct doc *fields)
{
    const struct doc *before = GET(&fields->elements[0], FieldChange.before);
    const struct doc *after = GET(&fields->elements[0], FieldChange.after);
    const struct bytes whole =
        fields->count == 1 && before != NULL && after != NULL && after->type == DOC_ARRAY
            ? history_command_fields(writing, fields, DIFF_COMPLETE, 1)
            : bytes_of(NULL, 0);

    return whole.size > 0 && whole.size <= LIST_SIZE_MAX
               ? whole
               : history_command_fields(writing, fields, DIFF_SENTENCE, FIELDS_MAX);
}

/* Describe a change: "configmap/settings: data.colour blue → red" or "secret/db deleted". */
static struct bytes describe_change(
    struct history_printer *writing, const struct doc *item, const struct doc *change)
{
    const struct doc *fields = GET(change, IncidentChange.fields);
    struct bytes name = name_of(writing, item, GET(change, IncidentChange.object));

    return tree_count(fields) == 0 ? text_format(writing->tree.arena, "%.*s %.*s", TEXT_OF(name),
                                         TEXT_OF(GET_TEXT(change, IncidentChange.change)))
                                   : text_format(writing->tree.arena, "%.*s: %.*s", TEXT_OF(name),
                                         TEXT_OF(describe_fields(writing, fields)));
}

/* Describe a change's author: "ann with kubectl patch, 2026-01-02T03:04:05Z, revision 4704". */
static struct bytes describe_author(struct history_printer *writing, const struct doc *change)
{
    const struct doc *who = GET(change, IncidentChange.who);
    struct bytes controller = GET_TEXT(who, Author.reactor), with = GET_TEXT(who, Author.with);
    bool has_program = controller.size == 0 && with.size > 0;

    return text_format(writing->tree.arena, "%.*s%s%.*s, %.*s, revision %lld",
        TEXT_OF(impersonation_author(writing->tree.arena, who)), has_program ? " with " : "",
        TEXT_OF(has_program ? with : bytes_of_string("")), TEXT_OF(GET_TEXT(who, Author.time)),
        (long long)GET_INT(who, Author.revision));
}

struct bytes history_command_candidate(
    struct history_printer *writing, const struct doc *incident, const struct doc *change)
{
    struct bytes what = describe_change(writing, incident, change),
                 who = describe_author(writing, change);

    return text_format(writing->tree.arena, "%.*s (%.*s)", TEXT_OF(what), TEXT_OF(who));
}

static void write_change(struct history_printer *writing, const struct doc *item, const char *label,
    const struct doc *change)
{
    add_line(writing, label, history_command_candidate(writing, item, change));
}

/* Append the user's connection flags to a suggested command, so that it targets the same cluster.
 * Those of a mirror do not lead to its source. */
static struct bytes with_flags(
    struct history_printer *writing, bool is_mirror, struct bytes command)
{
    const struct arguments *arguments = writing->arguments;
    const bool is_own = text_begins(command, "reckon ");
    const struct {
        const char *name, *value;
    } flags[] = {{"--data", is_own ? arguments->data : NULL}, {"--kubeconfig", arguments->login},
        {"--context", arguments->context}};

    if (!is_own && is_mirror) {
        return command;
    }
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        if (flags[i].value != NULL) {
            command =
                text_format(writing->tree.arena, "%.*s %s %.*s", TEXT_OF(command), flags[i].name,
                    TEXT_OF(shell_quote(bytes_of_string(flags[i].value), writing->tree.arena)));
        }
    }
    return command;
}

/* The same for each command of a line in which " && " joins them. */
static struct bytes command_of(struct history_printer *writing, bool is_mirror, struct bytes line)
{
    static const char joint[] = " && ";
    struct bytes result = bytes_of_string("");
    bool is_quoted = false;
    size_t start = 0;

    for (size_t i = 0; i <= line.size; i++) {
        if (i == line.size ||
            (!is_quoted && text_begins(bytes_of(line.base + i, line.size - i), joint))) {
            const struct bytes one =
                with_flags(writing, is_mirror, bytes_of(line.base + start, i - start));

            result = text_format(writing->tree.arena, "%.*s%s%.*s", TEXT_OF(result),
                start > 0 ? joint : "", TEXT_OF(one));
            start = i + strlen(joint);
        } else if (line.base[i] == '\'' && (is_quoted || i == 0 || line.base[i - 1] != '\\')) {
            is_quoted = !is_quoted;
        }
    }
    return result;
}

static void write_command(
    struct history_printer *writing, bool is_mirror, const char *label, struct bytes command)
{
    if (command.size > 0) {
        add_command(writing, label, command_of(writing, is_mirror, command));
    }
}

static void write_note(struct history_printer *writing, const char *label, struct bytes text)
{
    if (text.size > 0) {
        add_line(writing, label, text);
    }
}

static void write_undo(struct history_printer *writing, const struct doc *cause, bool is_mirror)
{
    write_note(writing, "warning:", GET_TEXT(cause, IncidentCause.warning));
    write_command(writing, is_mirror, "suspend:", GET_TEXT(cause, IncidentCause.gitops.suspend));
    write_command(writing, is_mirror, "undo:", GET_TEXT(cause, IncidentCause.undo.command));
    write_note(writing, "note:", GET_TEXT(cause, IncidentCause.noUndo));
    if (is_mirror && HAS(cause, IncidentCause.undo)) {
        add_line(writing, "note:",
            bytes_of_string("this is a mirror: to change its source, add --apply-to KUBECONFIG"));
    }
}

static void write_source(
    struct history_printer *writing, const struct doc *item, const struct doc *change)
{
    const struct doc *gitops = GET(change, IncidentChange.gitops);
    struct bytes commit = GET_TEXT(gitops, IncidentGitOps.commit);

    if (gitops != NULL) {
        add_line(writing, "source:",
            text_format(writing->tree.arena, "%.*s, %.*s, commit %.*s",
                TEXT_OF(GET_TEXT(gitops, IncidentGitOps.tool)),
                TEXT_OF(name_of(writing, item, GET(gitops, IncidentGitOps.object))),
                TEXT_OF(commit.size > 0 ? commit : bytes_of_string("unknown"))));
    }
}

/* Print the headline of a stack trace, and the last lines that differ: at most `room` lines.
 * Returns their number. */
static uint32_t write_log(
    struct history_printer *writing, const char *label, const struct doc *log, uint32_t room)
{
    const struct doc *lines = GET(log, IncidentLog.lines);
    struct doc shown = doc_array();

    for (uint32_t i = tree_count(lines); i-- > 0 && room > 0;) {
        const struct doc *line = &lines->elements[i];

        if (line->type != DOC_STRING || tree_has(&shown, line)) {
            continue;
        }
        if (incident_logs_is_headline(doc_bytes(line)) && shown.count == room) {
            shown.count--;
        }
        if (shown.count < room &&
            (shown.count < LOG_LINES_MAX || incident_logs_is_headline(doc_bytes(line)))) {
            tree_append(&writing->tree, &shown, *line);
        }
    }
    for (uint32_t i = shown.count; i > 0; i--) {
        add_line(writing, i == shown.count ? label : "", doc_bytes(&shown.elements[i - 1]));
    }
    return shown.count;
}

/* Print the failing container's log, or why there is none. Returns the number of lines. */
static uint32_t write_own_log(
    struct history_printer *writing, const struct doc *item, bool is_mirror, uint32_t room)
{
    const struct doc *log = GET(item, Incident.log);

    if (log != NULL && is_mirror && writing->arguments->logs_from == NULL &&
        writing->arguments->moment == NULL) {
        add_line(writing, "note:",
            bytes_of_string("a mirror has no container logs: to read them from its source, add "
                            "--logs-from KUBECONFIG"));
        return 1;
    }
    if (GET_BOOL(log, IncidentLog.unreadable)) {
        add_line(writing, "note:",
            text_format(writing->tree.arena, "the log of pod/%.*s cannot be read",
                TEXT_OF(GET_TEXT(log, IncidentLog.pod))));
        return 1;
    }
    return write_log(writing, "log:", log, room);
}

static void write_cause(struct history_printer *writing, const struct doc *item, bool is_mirror)
{
    struct arena *arena = writing->tree.arena;
    const struct doc *cause = GET(item, Incident.cause), *effects = GET(cause, IncidentCause.ledTo);
    struct bytes evidence = GET_TEXT(cause, IncidentCause.evidence),
                 confidence = GET_TEXT(item, Incident.confidence);

    if (cause == NULL) {
        add_line(writing, "cause:", GET_TEXT(item, Incident.explanation));
        return;
    }
    add_line(writing, "cause:",
        confidence.size == 0
            ? describe_change(writing, item, cause)
            : text_format(arena, "%.*s (%.*s)", TEXT_OF(describe_change(writing, item, cause)),
                  TEXT_OF(confidence)));
    add_line(writing, "by:", describe_author(writing, cause));
    write_note(writing, "release:", GET_TEXT(item, Incident.release.name));
    write_source(writing, item, cause);
    for (uint32_t i = tree_count(effects); i-- > 0;) {
        write_change(writing, item, "led to:", &effects->elements[i]);
        write_source(writing, item, &effects->elements[i]);
    }
    add_line(writing, "reason:",
        text_format(arena, "%.*s%s: %.*s", TEXT_OF(evidence),
            text_is(evidence, "recorded") ? " cause" : "",
            TEXT_OF(GET_TEXT(item, Incident.explanation))));
    write_undo(writing, cause, is_mirror);
}

static void write_changes(struct history_printer *writing, const struct doc *item)
{
    FOR_EACH (change, GET_LIST(item, Incident.recentChanges)) {
        add_line(writing, INDEX_OF(change) == 0 ? "changes:" : "",
            text_format(writing->tree.arena, "%c %.*s",
                GET_BOOL(change, IncidentChange.onPath) ? '*' : '-',
                TEXT_OF(history_command_candidate(writing, item, change))));
    }
}

static void write_path_logs(struct history_printer *writing, const struct doc *item, uint32_t room)
{
    FOR_EACH (log, GET_LIST(item, Incident.pathLogs)) {
        if (GET_COUNT(log, IncidentLog.lines) > 0 && room > 1) {
            add_line(writing, "log:",
                text_format(writing->tree.arena,
                    "pod/%.*s -n %.*s:", TEXT_OF(GET_TEXT(log, IncidentLog.pod)),
                    TEXT_OF(GET_TEXT(log, IncidentLog.namespace))));
            room -= 1 + write_log(writing, "", log, room - 1);
        }
    }
}

/* One line that explains the mark in the list, and says what was not examined; or empty. */
static struct bytes describe_gaps(struct history_printer *writing, const struct doc *item)
{
    struct bytes text = bytes_of_string("");

    FOR_EACH (change, GET_LIST(item, Incident.recentChanges)) {
        if (GET_BOOL(change, IncidentChange.onPath)) {
            text = bytes_of_string("* marks what it uses or calls");
        }
    }
    FOR_EACH (gap, GET_LIST(item, Incident.notExamined)) {
        text = text_format(writing->tree.arena, "%.*s%s%s%.*s", TEXT_OF(text),
            text.size > 0 ? "; " : "", INDEX_OF(gap) == 0 ? "not examined: " : "",
            TEXT_OF(doc_bytes(gap)));
    }
    return text;
}

static void write_affected(struct history_printer *writing, const struct doc *item, uint32_t room)
{
    struct arena *arena = writing->tree.arena;
    const struct doc *affected = GET(item, Incident.affected);
    const uint32_t shown = tree_count(affected) <= room ? tree_count(affected) : room - 1;

    for (uint32_t i = 0; i < shown; i++) {
        const struct doc *entry = &affected->elements[i],
                         *through = GET(entry, IncidentSymptom.through);

        add_line(writing, i == 0 ? "affects:" : "",
            text_format(arena, "%.*s  %.*s%s%.*s%s",
                TEXT_OF(name_of(writing, item, GET(entry, IncidentSymptom.workload))),
                TEXT_OF(GET_TEXT(entry, IncidentSymptom.symptom)),
                through != NULL ? ", through " : "",
                TEXT_OF(through != NULL ? name_of(writing, item, through) : bytes_of_string("")),
                HAS(entry, IncidentSymptom.end) && !HAS(item, Incident.end) ? " (ended)" : ""));
    }
    if (tree_count(affected) > shown) {
        add_line(writing, "",
            text_format(arena, "and %u more, which -o json lists", affected->count - shown));
    }
}

/* Print the lines about the symptom, and return their number. */
static uint32_t write_symptom(
    struct history_printer *writing, const struct doc *item, const struct doc *answer)
{
    const struct doc *through = GET(item, Incident.through), *root = GET(item, Incident.root);
    const struct bytes none = {0};
    const struct {
        const char *label;
        struct bytes text;
    } rows[] = {{"id:", GET_TEXT(item, Incident.id)},
        {"symptom:", GET_TEXT(item, Incident.message)},
        {"through:", through != NULL ? name_of(writing, item, through) : none},
        {"root:",
            root != NULL && !doc_is_equal(root, through) ? name_of(writing, item, root) : none},
        {"probe:", GET_TEXT(item, Incident.probe)}};
    uint32_t count = 1;

    add_wrapped(writing, bytes_of_string(""),
        text_format(writing->tree.arena, "%.*s  %.*s  %.*s",
            TEXT_OF(history_command_name(writing, GET(item, Incident.workload))),
            TEXT_OF(GET_TEXT(item, Incident.symptom)), TEXT_OF(period_of(writing, item, answer))),
        WORD_WRAP_TEXT);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct bytes rest = rows[i].text, line;

        if (rest.size > 0 && text_next(&rest, '\n', &line)) {
            add_line(writing, rows[i].label, line);
            count++;
        }
    }
    return count;
}

/* Without a cause, the logs get the lines that the rest leaves over. */
static void write_incident(
    struct history_printer *writing, const struct doc *item, const struct doc *answer)
{
    const bool is_mirror = GET_BOOL(answer, IncidentsResult.mirror);
    const bool has_cause = HAS(item, Incident.cause);
    const struct bytes gaps = describe_gaps(writing, item);
    const uint32_t affected = has_cause ? AFFECTED_MAX + 1 : 2;
    const uint32_t used =
        write_symptom(writing, item, answer) + 1 + GET_COUNT(item, Incident.recentChanges) +
        (gaps.size > 0) +
        (GET_COUNT(item, Incident.affected) < affected ? GET_COUNT(item, Incident.affected)
                                                       : affected);
    uint32_t room = UINT32_MAX;

    if (!has_cause) {
        room = used < LINES_MAX ? LINES_MAX - used : 1;
    }
    room -= write_own_log(writing, item, is_mirror, room);
    write_cause(writing, item, is_mirror);
    write_changes(writing, item);
    write_path_logs(writing, item, room);
    if (gaps.size > 0) {
        add_line(writing, "note:", gaps);
    }
    write_affected(writing, item, affected);
}

static void write_brief(
    struct history_printer *writing, const struct doc *item, const struct doc *answer)
{
    struct arena *arena = writing->tree.arena;
    const struct doc *cause = GET(item, Incident.cause);
    const struct bytes why =
        cause == NULL ? GET_TEXT(item, Incident.explanation)
                      : text_format(arena, "cause: %.*s, revision %lld (%.*s)",
                            TEXT_OF(name_of(writing, item, GET(cause, IncidentCause.object))),
                            (long long)GET_INT(cause, IncidentCause.who.revision),
                            TEXT_OF(GET_TEXT(item, Incident.confidence)));

    add_wrapped(writing, text_format(arena, "%.*s  ", TEXT_OF(GET_TEXT(item, Incident.id))),
        text_format(arena, "%.*s  %.*s  %.*s  %.*s",
            TEXT_OF(history_command_name(writing, GET(item, Incident.workload))),
            TEXT_OF(GET_TEXT(item, Incident.symptom)), TEXT_OF(period_of(writing, item, answer)),
            TEXT_OF(why)),
        WORD_WRAP_TEXT);
}

/* One line for each incident. It has a table of its own, because the details have no columns. */
static void print_overview(struct history_printer *writing, const struct doc *items)
{
    AUTO(text_table_deinit) struct text_table table = {0};
    const char *subject = object_name_is_used(stdout) ? "OBJECT" : "WORKLOAD";

    text_table_init(&table);
    text_table_add_line(
        &table, (const char *const[]){"ID", "START", "STATE", subject, "SYMPTOM", NULL});
    FOR_EACH (item, items) {
        text_table_add(&table, GET_TEXT(item, Incident.id));
        text_table_add(&table, GET_TEXT(item, Incident.start.time));
        text_table_add(&table, bytes_of_string(!HAS(item, Incident.end) ? "ongoing" : "ended"));
        text_table_add(&table, history_command_name(writing, GET(item, Incident.workload)));
        text_table_add(&table, GET_TEXT(item, Incident.symptom));
        text_table_end_line(&table);
    }
    text_table_end_line(&table);
    if (writing->tree.err == ERR_OK) {
        writing->tree.err = text_table_print(&table);
    }
}

/* The first limit of a list that has more is its own, for which there is a hint. */
static void print_limits(const struct doc *answer)
{
    bool is_of_list = GET_BOOL(answer, IncidentsResult.more);

    FOR_EACH (omission, coverage_notes_of(answer)) {
        if (TEXT_IS(omission, Omission.reason, "limit")) {
            if (!is_of_list) {
                word_wrap_format(
                    stderr, "Warning: %.*s.", TEXT_OF(GET_TEXT(omission, Omission.message)));
            }
            is_of_list = false;
        }
    }
}

static void write_briefly(struct history_printer *writing, const char *heading,
    const struct doc *items, const struct doc *answer)
{
    FOR_EACH (item, items) {
        if (INDEX_OF(item) == 0) {
            add_wrapped(writing, bytes_of_string(""), bytes_of_string(heading), WORD_WRAP_TEXT);
        }
        write_brief(writing, item, answer);
    }
}

static void write_incidents(struct history_printer *writing, const struct doc *answer)
{
    const struct doc *items = GET(answer, IncidentsResult.items);
    struct doc detailed = doc_array(), ongoing = doc_array(), ended = doc_array();

    FOR_EACH (item, items) {
        struct doc *list = GET_BOOL(item, Incident.brief) ? &ongoing : &detailed;

        list = HAS(item, Incident.end) && writing->arguments->operands_count == 0 ? &ended : list;
        tree_append(&writing->tree, list, *item);
    }
    if (detailed.count > 1) {
        print_overview(writing, &detailed);
    }
    FOR_EACH (item, &detailed) {
        if (INDEX_OF(item) > 0) {
            text_table_end_line(&writing->table);
        }
        write_incident(writing, item, answer);
    }
    if (detailed.count > 0 && ongoing.count > 0) {
        text_table_end_line(&writing->table);
    }
    write_briefly(writing, "Ongoing (for details, add TYPE/NAME):", &ongoing, answer);
    if (detailed.count + ongoing.count > 0 && ended.count > 0) {
        text_table_end_line(&writing->table);
    }
    write_briefly(writing, "Ended (for details, add TYPE/NAME):", &ended, answer);
    if (tree_count(items) == 0) {
        text_table_format(&writing->table, "No incidents %ssince %.*s.",
            coverage_notes_has(answer, NULL) ? "found " : "",
            TEXT_OF(GET_TEXT(answer, IncidentsResult.from.time)));
        text_table_end_line(&writing->table);
        add_line(writing, "checked:",
            bytes_of_string(
                HAS(answer, IncidentsResult.notChecked)
                    ? "only what you may read"
                    : "the status of workloads, and the paths through Services and routes"));
        add_line(writing, "note:",
            bytes_of_string("for errors or slow responses, run reckon incidents TYPE/NAME "
                            "--failing-since TIME"));
    }
    print_limits(answer);
    if (GET_BOOL(answer, IncidentsResult.more)) {
        (void)fprintf(stderr, "Older incidents exist: use --last N to list more.\n");
    }
}

enum exit_code run_incidents(const struct arguments *arguments)
{
    if (arguments->failing_since != NULL &&
        (arguments->operands_count == 0 || strchr(arguments->operands[0], '/') == NULL)) {
        (void)fputs(
            "reckon incidents: --failing-since requires TYPE/NAME, such as service/web\n", stderr);
        return EXIT_CODE_USAGE;
    }
    if (arguments->logs_context != NULL && arguments->logs_from == NULL) {
        (void)fputs("reckon incidents: --logs-context requires --logs-from\n", stderr);
        return EXIT_CODE_USAGE;
    }
    if (arguments->logs_from != NULL && arguments->moment != NULL) {
        (void)fputs("reckon incidents: --logs-from cannot be combined with --to\n", stderr);
        return EXIT_CODE_USAGE;
    }
    if (arguments->undo != NULL) {
        return history_command_undo(arguments);
    }
    if (arguments->release || arguments->dry_run || arguments->timeout != 0) {
        (void)fprintf(
            stderr, "reckon incidents: --release, --dry-run and --timeout require --undo\n");
        return EXIT_CODE_USAGE;
    }
    return history_command_run(
        arguments, QUERY_INCIDENTS, NULL, arguments->operands[0], write_incidents);
}
