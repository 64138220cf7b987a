/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/incidents/incident_logs.h"

#include "api/http/url.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/utf8.h"
#include "history/incidents/evidence/word_set.h"
#include "schema/history/history_field.h"

enum { LINES = 10, LINES_READ = 200, LINE_SIZE_MAX = 500, LOG_SIZE_MAX = 8 << 20 };

static const char *escape(struct tree *tree, struct bytes text)
{
    AUTO(buffer_deinit) struct buffer escaped = {.size_max = LOG_SIZE_MAX};

    text = text.size > 0 && url_escape(text, &escaped) == ERR_OK
               ? text_format(tree->arena, "%.*s", TEXT_OF(buffer_bytes(&escaped)))
               : bytes_of(NULL, 0);
    return text.size > 0 ? (const char *)text.base : "";
}

static struct doc read_lines(
    const struct kubectl_call *call, struct tree *tree, const struct doc *log)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = LOG_SIZE_MAX};
    struct bytes path = text_format(tree->arena,
        "/api/v1/namespaces/%s/pods/%s/log?container=%s&tailLines=%d&previous=%s",
        escape(tree, GET_TEXT(log, IncidentLog.namespace)),
        escape(tree, GET_TEXT(log, IncidentLog.pod)),
        escape(tree, GET_TEXT(log, IncidentLog.container)), LINES_READ,
        GET_BOOL(log, IncidentLog.previous) ? "true" : "false");
    const char *const words[] = {
        "get", "--request-timeout=10s", "--raw", (const char *)path.base, NULL};
    struct error error = {0};

    if (kubectl_call_read(call, words, &text, &error) != ERR_OK) {
        return doc_null();
    }
    return incident_logs_excerpt(tree, buffer_bytes(&text));
}

struct doc incident_logs_read(struct kubectl_call call, struct tree *tree, const struct doc *answer)
{
    struct doc logs = doc_object();

    call.is_quiet = true;
    FOR_EACH (item, GET_LIST(answer, IncidentsResult.items)) {
        const struct doc *log = GET(item, Incident.log);

        if (log != NULL && logs.count < INCIDENT_LOGS_MAX) {
            tree_set_bytes(
                tree, &logs, GET_TEXT(log, IncidentLog.key), read_lines(&call, tree, log));
        }
    }
    return logs;
}

struct bytes incident_logs_encode(const struct doc *logs, struct arena *arena)
{
    struct bytes text = bytes_of_string("");

    for (uint32_t i = 0; i < logs->count; i++) {
        const struct doc *lines = &logs->members[i].value;
        struct word_set words = {0};
        struct bytes hashes;

        for (uint32_t j = tree_count(lines); j-- > 0;) { /* The last lines matter most. */
            word_set_add(&words, doc_bytes(&lines->elements[j]));
        }
        hashes = word_set_encode(&words, arena);
        if (lines->type == DOC_ARRAY) {
            text = text_format(arena, "%.*s%s%.*s:%.*s", TEXT_OF(text), text.size > 0 ? "," : "",
                TEXT_OF(doc_key(&logs->members[i])), TEXT_OF(hashes));
        }
    }
    return text;
}

void incident_logs_attach(struct tree *tree, const struct doc *logs, struct doc *answer)
{
    struct doc *items = tree_member(answer, KEY_OF(IncidentsResult.items));

    for (uint32_t i = 0; items != NULL && items->type == DOC_ARRAY && i < items->count; i++) {
        struct doc *log = tree_member(&items->elements[i], KEY_OF(Incident.log));
        const struct doc *lines =
            log == NULL ? NULL : doc_get(logs, GET_TEXT(log, IncidentLog.key));

        if (lines != NULL && lines->type == DOC_ARRAY) {
            SET_FIELD(tree, log, IncidentLog.lines, *lines);
        } else if (lines != NULL) {
            SET_FIELD(tree, log, IncidentLog.unreadable, doc_bool(true));
        }
    }
}

bool incident_logs_is_headline(struct bytes line)
{
    return text_begins(line, "panic: ") || text_begins(line, "fatal error: ") ||
           text_begins(line, "Exception in thread ") || text_begins(line, "Caused by: ");
}

static struct doc copy_line(struct tree *tree, struct bytes line)
{
    uint8_t text[LINE_SIZE_MAX];
    size_t size =
        utf8_valid_size(bytes_of(line.base, line.size < sizeof text ? line.size : sizeof text));

    for (size_t i = 0; i < size; i++) {
        text[i] = line.base[i] == '\t' ? ' ' : line.base[i];
    }
    return size == 0 ? doc_text("") : tree_copy_text(tree, bytes_of(text, size));
}

struct doc incident_logs_excerpt(struct tree *tree, struct bytes log)
{
    struct doc lines = doc_array();
    const uint8_t *headline = NULL;
    struct bytes line;
    size_t left = 0;

    for (struct bytes rest = log; text_next(&rest, '\n', &line);) {
        left += line.size > 0;
        headline = incident_logs_is_headline(line) ? line.base : headline;
    }
    while (text_next(&log, '\n', &line)) {
        if (line.size > 0 && (left-- <= LINES || line.base == headline)) {
            tree_append(tree, &lines, copy_line(tree, line));
        }
    }
    return lines;
}
