/* SPDX-License-Identifier: Apache-2.0 */
#include "server/history/query_host.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "server/history/secret_reader.h"

enum { ARENA_MAX = 256 << 20 };

struct telling {
    struct past_job job;
    struct core_inquiry *asked;
};

struct answering {
    const struct core_inquiry *asked;
    struct secret_reader reader;
};

static enum err open_object(void *data, const struct schema_kind *kind, const struct object *object,
    struct arena *arena, struct doc *out_doc)
{
    return secret_reader_open(&((struct answering *)data)->reader, kind, object, arena, out_doc);
}

static bool is_allowed(void *data, const struct past_change *change)
{
    const struct core_inquiry *asked = ((struct answering *)data)->asked;

    return asked->is_allowed(asked, change->key, change->revision);
}

static enum err tell(struct past_job *job, const struct past_log *log)
{
    struct core_inquiry *asked = LIST_ITEM(job, struct telling, job)->asked;
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct answering answering = {.asked = asked};
    const struct history_query history_query = {.log = log,
        .types = asked->types,
        .has_state = true,
        .flags = asked->flags,
        .open = open_object,
        .is_allowed = is_allowed,
        .data = &answering};
    struct doc answer;
    enum err err;

    secret_reader_init(&answering.reader, log, asked->roots);
    err = query_question_answer(
        &asked->question, &history_query, asked->now_ms, &arena, &answer, &asked->error);
    secret_reader_deinit(&answering.reader);
    return err == ERR_OK ? doc_json_encode(&answer, DOC_JSON_COMPACT, &asked->answer) : err;
}

static void on_told(struct past_job *job, enum err result)
{
    struct telling *telling = LIST_ITEM(job, struct telling, job);

    core_inquired(telling->asked, result);
    free(telling);
}

enum err query_host_ask(struct past_host *host, struct core_inquiry *asked)
{
    struct telling *telling = malloc(sizeof *telling);
    enum err err;

    if (telling == NULL) {
        return ERR_NO_MEMORY;
    }
    *telling = (struct telling){
        .job = {.run = tell, .on_done = on_told, .queue = asked->queue}, .asked = asked};
    err = past_host_submit(host, &telling->job);
    if (err != ERR_OK) {
        free(telling);
    }
    return err;
}
