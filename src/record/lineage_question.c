/* SPDX-License-Identifier: Apache-2.0 */
#include "record/lineage_question.h"

#include <stddef.h>

#include "base/auto.h"
#include "base/text.h"
#include "record/lineage_blame.h"
#include "record/lineage_diff.h"
#include "record/lineage_history.h"
#include "record/lineage_why.h"
#include "schema/builtin.h"
#include "state/when.h"

#define FIELD(name)                                                                                \
    {                                                                                              \
#name, offsetof(struct lineage_question, name)                                             \
    }

const struct lineage_question_field lineage_question_fields[] = {FIELD(type), FIELD(name),
    FIELD(namespace), FIELD(from), FIELD(to), FIELD(user), FIELD(session), FIELD(limit), FIELD(all),
    FIELD(secrets), FIELD(patch), {NULL, 0}};

struct bytes *lineage_question_text(
    struct lineage_question *question, const struct lineage_question_field *field)
{
    return (struct bytes *)(void *)((char *)question + field->offset);
}

static const char *const verbs[] = {[LINEAGE_HISTORY] = "history",
    [LINEAGE_DIFF] = "diff",
    [LINEAGE_BLAME] = "blame",
    [LINEAGE_WHY] = "why"};

const char *lineage_verb_name(enum lineage_verb verb)
{
    return verbs[verb];
}

enum lineage_verb lineage_verb_find(struct bytes word)
{
    enum lineage_verb verb = LINEAGE_HISTORY;

    while (verb < LINEAGE_VERBS && !text_is(word, verbs[verb])) {
        verb++;
    }
    return verb;
}

/* -- What is asked for ------------------------------------------------------------------------- */

static bool is_about_one(const struct lineage_question *question)
{
    return question->verb == LINEAGE_BLAME || question->verb == LINEAGE_WHY;
}

static enum err set_key(struct lineage_subject *subject, struct error *error)
{
    const struct schema_kind *kind = subject->kind;
    const struct object_key key = {.group = bytes_of_string(kind->stored_group),
        .resource = bytes_of_string(kind->plural),
        .namespace = subject->namespace,
        .name = subject->name};

    if (object_key_encode(&key, &subject->key) != ERR_OK) {
        return error_set(
            error, ERR_INVALID, "\"%.*s\" cannot be the name of an object", TEXT_OF(subject->name));
    }
    subject->scope.key = object_key_bytes_of(&subject->key);
    return ERR_OK;
}

static enum err set_range(struct lineage_subject *subject, struct error *error)
{
    const struct schema_kind *kind = subject->kind;

    if (object_key_range_of(bytes_of_string(kind->stored_group), bytes_of_string(kind->plural),
            subject->namespace, &subject->range) != ERR_OK) {
        return error_set(
            error, ERR_INVALID, "\"%.*s\" is no namespace", TEXT_OF(subject->namespace));
    }
    subject->scope.range = &subject->range;
    return ERR_OK;
}

enum err lineage_question_resolve(const struct lineage_question *question,
    struct lineage_subject *out_subject, struct error *error)
{
    struct lineage_subject *subject = out_subject;

    *subject = (struct lineage_subject){.namespace = question->namespace, .name = question->name};
    if (question->type.size > 0) {
        subject->kind = schema_kind_named(question->type);
        if (subject->kind == NULL || subject->kind->plural[0] == '\0') {
            return error_set(
                error, ERR_INVALID, "there is no resource type \"%.*s\"", TEXT_OF(question->type));
        }
    }
    if (is_about_one(question) && (subject->kind == NULL || subject->name.size == 0)) {
        return error_set(error, ERR_INVALID, "the %s of what? TYPE/NAME is missing",
            lineage_verb_name(question->verb));
    }
    if (subject->kind == NULL) {
        subject->name = bytes_of(NULL, 0);
        subject->scope.namespace = subject->namespace;
        return ERR_OK;
    }
    if (!is_about_one(question) && subject->kind->builtin == KIND_NAMESPACE &&
        subject->name.size > 0) {
        subject->kind = NULL;
        subject->namespace = subject->name;
        subject->name = bytes_of(NULL, 0);
        subject->scope.namespace = subject->namespace;
        return ERR_OK;
    }
    if (!subject->kind->is_namespaced) {
        subject->namespace = bytes_of(NULL, 0);
    } else if (subject->name.size > 0 && subject->namespace.size == 0) {
        return error_set(error, ERR_INVALID, "in which namespace is %s/%.*s?",
            subject->kind->singular, TEXT_OF(subject->name));
    }
    return subject->name.size > 0 ? set_key(subject, error) : set_range(subject, error);
}

/* -- Answers ----------------------------------------------------------------------------------- */

/* The revision of the moment that `text` names; 0 where it is empty. */
static enum err find_moment(const struct lineage *lineage, struct bytes text, uint64_t now_ms,
    uint64_t *out_revision, struct error *error)
{
    struct recall_point point = {0};
    struct when when;
    enum err err;

    if (text.size == 0) {
        *out_revision = 0;
        return ERR_OK;
    }
    if (when_parse(text, now_ms, &when) != ERR_OK) {
        return error_set(error, ERR_INVALID,
            "\"%.*s\": a revision is expected, a time such as 2026-01-02T03:04:05Z, or how long "
            "ago, such as -15m",
            TEXT_OF(text));
    }
    err = recall_find(lineage->log, &when, &point);
    *out_revision = point.revision;
    return err == ERR_NOT_FOUND
               ? error_set(error, err, "there is no revision %.*s yet", TEXT_OF(text))
               : err;
}

static enum err answer_history(const struct lineage_question *question,
    const struct lineage *lineage, struct lineage_history *history, struct arena *arena,
    struct doc *out_answer, struct error *error)
{
    uint64_t limit = LINEAGE_HISTORY_MAX;

    if (question->limit.size > 0 && (!text_read_uint(question->limit, &limit) || limit == 0)) {
        return error_set(
            error, ERR_INVALID, "limit: \"%.*s\" is no number above 0", TEXT_OF(question->limit));
    }
    history->user = question->user;
    history->session = question->session;
    history->count_max = limit < LINEAGE_HISTORY_MAX ? (uint32_t)limit : LINEAGE_HISTORY_MAX;
    return lineage_history_make(lineage, history, arena, out_answer);
}

static enum err explain(enum err err, const struct lineage *lineage,
    const struct lineage_question *question, struct error *error)
{
    struct recall_point oldest;

    if (err == ERR_OK || error->code != ERR_OK) {
        return err;
    }
    if (err == ERR_GONE && recall_oldest(lineage->log, &oldest) == ERR_OK) {
        return error_set(error, err, "that is older than what is kept: the oldest is revision %llu",
            (unsigned long long)oldest.revision);
    }
    if (err == ERR_NOT_FOUND) {
        return error_set(error, err, "nothing that is kept says anything of %.*s/%.*s",
            TEXT_OF(question->type), TEXT_OF(question->name));
    }
    return err == ERR_FORBIDDEN ? error_set(error, err,
                                      "it has values of Secrets: they have to be asked for "
                                      "(--show-secrets)")
                                : error_set(error, err, "%s", err_text(err));
}

enum err lineage_question_answer(const struct lineage_question *question,
    const struct lineage *lineage, uint64_t now_ms, struct arena *arena, struct doc *out_answer,
    struct error *error)
{
    AUTO(recall_cache_deinit) struct recall_cache cache = {0};
    const struct recall_log log = recall_log_with(lineage->log, &cache);
    struct lineage asked = *lineage;
    struct lineage_subject subject;
    uint64_t from = 0, to = 0;
    enum err err = lineage_question_resolve(question, &subject, error);

    asked.log = &log;
    asked.flags |= text_is(question->all, "true") ? LINEAGE_ALL : 0;
    asked.flags |= text_is(question->secrets, "true") ? LINEAGE_SECRETS : 0;
    err = err == ERR_OK ? find_moment(&asked, question->from, now_ms, &from, error) : err;
    err = err == ERR_OK ? find_moment(&asked, question->to, now_ms, &to, error) : err;
    if (err == ERR_OK && to != 0 && to < from) {
        err = error_set(error, ERR_INVALID, "the end lies before the beginning");
    }
    if (err != ERR_OK) {
        return explain(err, &asked, question, error);
    }
    switch (question->verb) {
    case LINEAGE_HISTORY:
        err = answer_history(question, &asked,
            &(struct lineage_history){.scope = subject.scope, .after = from, .to = to}, arena,
            out_answer, error);
        break;
    case LINEAGE_DIFF:
        err = lineage_diff_make(&asked,
            &(struct lineage_diff){.scope = subject.scope,
                .after = from,
                .to = to,
                .has_patch = text_is(question->patch, "true"),
                .is_plan = text_is(question->patch, "plan")},
            arena, out_answer);
        break;
    case LINEAGE_BLAME:
        err = lineage_blame_make(&asked, subject.scope.key, to, arena, out_answer);
        break;
    case LINEAGE_WHY:
        err = lineage_why_make(&asked, subject.scope.key, to, arena, out_answer);
        break;
    case LINEAGE_VERBS:
        err = ERR_INVALID;
    }
    return explain(err, &asked, question, error);
}
