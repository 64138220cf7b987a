/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/incidents/incident_logs.h"

#include <stdio.h>

#include "api/http/url.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"
#include "base/utf8.h"
#include "cli/output/word_wrap.h"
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

static const char *path_of(struct tree *tree, const struct doc *log, struct bytes rest)
{
    const struct bytes path = text_format(tree->arena, "/api/v1/namespaces/%s/pods/%s%.*s",
        escape(tree, GET_TEXT(log, IncidentLog.namespace)),
        escape(tree, GET_TEXT(log, IncidentLog.pod)), TEXT_OF(rest));

    return path.size > 0 ? (const char *)path.base : "";
}

static enum err get(const struct kubectl_call *call, const char *path, struct buffer *out)
{
    const char *const words[] = {"get", "--request-timeout=10s", "--raw", path, NULL};
    struct error error = {0};

    return kubectl_call_read(call, words, out, &error);
}

static enum err read_lines(const struct kubectl_call *call, struct tree *tree,
    const struct doc *log, struct doc *out_lines)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = LOG_SIZE_MAX};
    const struct bytes since = GET_TEXT(log, IncidentLog.since);
    const struct bytes rest =
        text_format(tree->arena, "/log?container=%s&tailLines=%d&previous=%s%s%s",
            escape(tree, GET_TEXT(log, IncidentLog.container)), LINES_READ,
            GET_BOOL(log, IncidentLog.previous) ? "true" : "false",
            since.size > 0 ? "&sinceTime=" : "", escape(tree, since));

    TRY(get(call, path_of(tree, log, rest), &text));
    *out_lines = incident_logs_excerpt(tree, buffer_bytes(&text));
    return ERR_OK;
}

/* Another cluster can have a pod of the same name, whose log would mislead the reader. */
static enum err check_source(const struct kubectl_call *mirror, const struct kubectl_call *source,
    struct tree *tree, const struct doc *log)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = LOG_SIZE_MAX};
    const char *path = path_of(tree, log, bytes_of_string(""));
    struct doc recorded = doc_null(), live = doc_null();
    struct error error = {0};

    TRY(get(source, path, &text));
    TRY(doc_json_decode(buffer_bytes(&text), tree->arena, &live, &error));
    TRY(kubectl_call_raw(mirror, path, bytes_of(NULL, 0), tree->arena, &recorded, &error));
    if (bytes_are_equal(GET_TEXT(&recorded, Pod.metadata.uid), GET_TEXT(&live, Pod.metadata.uid))) {
        return ERR_OK;
    }
    word_wrap_print(stderr, "Warning: ",
        text_format(tree->arena,
            "the cluster of --logs-from has another pod/%.*s than the mirror: it is not the "
            "mirror's source, or the pod has just been replaced",
            TEXT_OF(GET_TEXT(log, IncidentLog.pod))),
        WORD_WRAP_TEXT);
    return ERR_CONFLICT;
}

struct reader {
    struct kubectl_call call;
    const struct kubectl_call *source;
    struct tree *tree;
    uint32_t count;
    enum err err; /* Of the last read. */
};

static void attach(struct reader *reader, struct doc *log)
{
    struct doc lines;

    if (log == NULL || reader->count++ >= INCIDENT_LOGS_MAX) {
        return;
    }
    if (reader->err != ERR_UNAVAILABLE) { /* Do not wait for the same server again. */
        reader->err = reader->source != NULL
                          ? check_source(&reader->call, reader->source, reader->tree, log)
                          : ERR_OK;
    }
    if (reader->err == ERR_OK) {
        reader->err = read_lines(
            reader->source != NULL ? reader->source : &reader->call, reader->tree, log, &lines);
    }
    if (reader->err == ERR_OK) {
        SET_FIELD(reader->tree, log, IncidentLog.lines, lines);
    } else {
        SET_FIELD(reader->tree, log, IncidentLog.unreadable, doc_bool(true));
    }
}

/* The failing containers come first. */
void incident_logs_attach(struct kubectl_call call, const struct kubectl_call *source,
    struct tree *tree, struct doc *answer)
{
    struct reader reader = {.call = call, .source = source, .tree = tree};
    struct doc *items = tree_member(answer, KEY_OF(IncidentsResult.items));
    const uint32_t count = items != NULL && items->type == DOC_ARRAY ? items->count : 0;

    reader.call.is_quiet = source == NULL;
    for (uint32_t i = 0; i < count; i++) {
        attach(&reader, tree_member(&items->elements[i], KEY_OF(Incident.log)));
    }
    for (uint32_t i = 0; i < count; i++) {
        struct doc *others = tree_member(&items->elements[i], KEY_OF(Incident.pathLogs));

        for (uint32_t j = 0; others != NULL && others->type == DOC_ARRAY && j < others->count;
             j++) {
            attach(&reader, &others->elements[j]);
        }
    }
}

bool incident_logs_is_headline(struct bytes line)
{
    return text_begins(line, "panic: ") || text_begins(line, "fatal error: ") ||
           text_begins(line, "Exception in thread ") || text_begins(line, "Caused by: ");
}

/* The size of the colour code at `offset` (ECMA-48, section 8.3.117); 0 if there is none. */
static size_t colour_size(struct bytes line, size_t offset)
{
    size_t end = offset + 2;

    if (end >= line.size || line.base[offset] != '\033' || line.base[offset + 1] != '[') {
        return 0;
    }
    while (end < line.size && line.base[end] >= '0' && line.base[end] <= ';') {
        end++;
    }
    return end < line.size && line.base[end] == 'm' ? end + 1 - offset : 0;
}

static struct doc copy_line(struct tree *tree, struct bytes line)
{
    uint8_t text[LINE_SIZE_MAX];
    size_t size = 0;

    for (size_t i = 0; i < line.size && size < sizeof text;) {
        const size_t skipped = colour_size(line, i);

        if (skipped == 0) {
            text[size++] = line.base[i] == '\t' ? ' ' : line.base[i];
        }
        i += skipped == 0 ? 1 : skipped;
    }
    size = utf8_valid_size(bytes_of(text, size));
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
