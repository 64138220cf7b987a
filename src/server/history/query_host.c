/* SPDX-License-Identifier: Apache-2.0 */
#include "server/history/query_host.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "server/history/secret_reader.h"

enum { ARENA_MAX = 256 << 20, ATTEMPTS = 3 };

struct query_job {
    struct past_job job;
    struct core_inquiry *request;
};

struct context {
    const struct past_job *job;
    const struct core_inquiry *request;
    struct secret_reader reader;
};

static enum err open_object(void *data, const struct schema_kind *kind, const struct object *object,
    struct arena *arena, struct doc *out_doc)
{
    return secret_reader_open(&((struct context *)data)->reader, kind, object, arena, out_doc);
}

static bool is_allowed(void *data, const struct past_change *change)
{
    const struct core_inquiry *request = ((struct context *)data)->request;

    return request->is_allowed(request, change->key, change->revision);
}

static bool is_overdue(void *data)
{
    return past_job_is_overdue(((struct context *)data)->job);
}

static void decrypt(void *data, const struct object *object, struct arena *arena, struct doc *doc)
{
    secret_reader_decrypt(&((struct context *)data)->reader, object, arena, doc);
}

static enum err try_query(struct past_job *job, const struct past_log *log)
{
    struct core_inquiry *request = LIST_ITEM(job, struct query_job, job)->request;
    /* The result exists as a document and as JSON, and then as JSON and as the response. A query
     * can have two thirds of the budget. */
    const size_t half = memory_budget_size() / 3;
    AUTO(arena_deinit) struct arena arena = {.size_max = half < ARENA_MAX ? half : ARENA_MAX};
    struct context context = {.job = job, .request = request};
    struct past_cache cache = {0};
    const struct past_log cached = past_log_for_scan(log, &cache);
    const struct history_query history_query = {.log = &cached,
        .types = request->types,
        .has_state = true,
        .flags = request->flags,
        .oldest_revision = &request->oldest_revision,
        .open = open_object,
        .decrypter = seal_keys_decrypter(request->roots),
        .keys = secret_reader_keys(&context.reader),
        .decrypt = decrypt,
        .is_allowed = is_allowed,
        .is_overdue = is_overdue,
        .data = &context};
    struct doc answer;
    enum err err;

    request->oldest_revision = 0;
    secret_reader_init(&context.reader, log, request->roots);
    err = query_question_run(
        &request->question, &history_query, request->now_ms, &arena, &answer, &request->error);
    secret_reader_deinit(&context.reader);
    past_cache_deinit(&cache);
    if (err == ERR_OK) {
        request->answer.size_max =
            half < request->answer.size_max ? half : request->answer.size_max;
        memory_account_add((ptrdiff_t)arena.size); /* Check before the JSON is written. */
        err = memory_account_check();
    }
    if (err == ERR_OK) {
        err = doc_json_encode(&answer, DOC_JSON_COMPACT, &request->answer);
    }
    return err == ERR_NO_MEMORY && arena_refusal(&arena, OBJECT_BODY_MAX) == ERR_TOO_BIG
               ? ERR_TOO_BIG
               : err;
}

/* An erasure may delete or rewrite the snapshot that the query is reading. */
static enum err run_query(struct past_job *job, const struct past_log *log)
{
    enum err err = ERR_GONE;

    for (int i = 0; err == ERR_GONE && i < ATTEMPTS; i++) {
        LIST_ITEM(job, struct query_job, job)->request->error = (struct error){0};
        err = try_query(job, log);
    }
    return err;
}

static void on_query_done(struct past_job *job, enum err result)
{
    struct query_job *query_job = LIST_ITEM(job, struct query_job, job);
    struct error *error = &query_job->request->error;

    /* The API has better words for these than the bare text of an error code. */
    if (job->account.failure != ERR_OK ||
        (result == ERR_TOO_BIG && strcmp(error->text, err_text(error->code)) == 0)) {
        *error = (struct error){0};
    }
    core_inquired(query_job->request, result);
    free(query_job);
}

enum err query_host_submit(struct past_host *host, struct core_inquiry *request)
{
    struct query_job *query_job = malloc(sizeof *query_job);
    enum err err;

    if (query_job == NULL) {
        return ERR_NO_MEMORY;
    }
    *query_job = (struct query_job){
        .job = {.name = request->question.verb == QUERY_INCIDENTS ? "incident-analysis"
                                                                  : "history-query",
            .run = run_query,
            .on_done = on_query_done,
            .requester = request->requester},
        .request = request};
    err = past_host_submit(host, &query_job->job);
    if (err != ERR_OK) {
        free(query_job);
    }
    return err;
}
