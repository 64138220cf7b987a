/* SPDX-License-Identifier: Apache-2.0 */
#include "support/fuzzing/fuzz_cluster.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/trace.h"
#include "controllers/roster.h"
#include "state/level.h"
#include "support/api_rig_ops.h"
#include "support/fuzzing/fuzz_input.h"
#include "support/fuzzing/fuzz_world.h"

enum { ROUNDS_MAX = 8, WRITES_MAX = 24, RESPONSE_MS = 20, TEXT_MAX = 64 << 20 };

static const char NODE[] =
    "POST /api/v1/nodes\n\n{metadata: {name: node, labels: {kubernetes.io/hostname: node, zone: "
    "a}},"
    " status: {allocatable: {cpu: 4, memory: 8Gi, pods: 110}, conditions: [{type: Ready, status: "
    "'True'}]}}";

static struct view *initial;
static enum err (*apply_write)(void *data, struct core_write *write);

/* The controllers see the changes of each write of the API. */
static enum err propose(void *data, struct core_write *write)
{
    struct fuzz_cluster *cluster = LIST_ITEM(data, struct fuzz_cluster, api);
    unsigned writes = cluster->api.writes;
    enum err err = apply_write(data, write);

    if (cluster->api.writes != writes) {
        crew_mail_applied(&cluster->controllers.mail, &cluster->api.changes, cluster->api.index);
    }
    return err;
}

/* -- Requests ---------------------------------------------------------------------------------- */

static void append(struct buffer *text, struct bytes part, const char *suffix)
{
    CHECK(buffer_append(text, part.base, part.size) == ERR_OK);
    CHECK(buffer_append(text, suffix, strlen(suffix)) == ERR_OK);
}

static void write_request(struct bytes request, struct buffer *text)
{
    bool has_type = false;
    struct bytes line;
    char length[64];

    append(text, fuzz_input_field(&request, '\n'), " HTTP/1.1\r\nHost: test\r\n");
    while ((line = fuzz_input_field(&request, '\n')).size > 0) {
        has_type = has_type || text_begins(line, "Content-Type:");
        append(text, line, "\r\n");
    }
    (void)snprintf(length, sizeof length, "Content-Length: %zu\r\n\r\n", request.size);
    append(text, bytes_of_string(has_type ? "" : "Content-Type: application/yaml\r\n"), length);
    append(text, request, "");
}

unsigned fuzz_cluster_request(struct fuzz_cluster *cluster, struct bytes request)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = TEXT_MAX};
    AUTO(buffer_deinit) struct buffer response = {.size_max = TEXT_MAX};
    struct env_stream *stream =
        fuzz_stream_open(cluster->api.world.env, front_address(cluster->api.front), &response);
    struct bytes status;

    write_request(request, &text);
    fuzz_stream_send(stream, buffer_bytes(&text));
    api_rig_run_for(&cluster->api, RESPONSE_MS);
    env_stream_destroy(&stream);
    api_rig_run_for(&cluster->api, 1);
    status = buffer_bytes(&response);
    (void)fuzz_input_field(&status, ' ');
    return (unsigned)fuzz_input_number(&status, ' ', 10);
}

/* -- Controllers ------------------------------------------------------------------------------- */

static void run_round(struct crew_rig *controllers, uint32_t entries_max)
{
    crew_rig_turn(controllers);
    if (controllers->calling != NULL) {
        (void)crew_rig_respond(controllers, ERR_CONNECTION, "");
    }
    if (controllers->evaluating != NULL) {
        (void)crew_rig_evaluate(controllers);
    }
    while (controllers->pending_count > 0 && controllers->entries < entries_max) {
        (void)crew_rig_commit(controllers);
    }
}

void fuzz_cluster_run(struct fuzz_cluster *cluster, uint64_t duration_ms)
{
    struct crew_rig *controllers = &cluster->controllers;
    uint32_t entries_max = controllers->entries + WRITES_MAX;

    api_rig_run_for(&cluster->api, (int)duration_ms);
    controllers->now_ms = env_wall_ms(cluster->api.world.env);
    controllers->index = cluster->api.index;
    for (int i = 0; i < ROUNDS_MAX && controllers->entries < entries_max; i++) {
        run_round(controllers, entries_max);
    }
    if (controllers->index != cluster->api.index) {
        cluster->api.index = controllers->index;
        core_reset(cluster->api.core);
        api_rig_run_for(&cluster->api, 1);
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

/* Start with the objects of `view`; NULL: with none. */
static void start(struct fuzz_cluster *cluster, const struct view *view)
{
    uint32_t count;
    const struct reactor *const *reactors = roster_reactors(&count);

    api_rig_init_simulated(&cluster->api);
    api_rig_open_aside(&cluster->api);
    if (view != NULL) {
        state_destroy(&cluster->api.state);
        cluster->api.state = state_copy_view(view);
        cluster->api.index = view_stat(view)->index;
        core_reset(cluster->api.core);
        api_rig_run_for(&cluster->api, 1);
    }
    crew_rig_init(&cluster->controllers, reactors, count);
    crew_mail_deliver(&cluster->controllers.mail, cluster->controllers.crew);
    state_destroy(&cluster->controllers.state);
    cluster->controllers.state = cluster->api.state;
    crew_mail_begin(&cluster->controllers.mail);
}

void fuzz_cluster_prepare(void)
{
    static struct fuzz_cluster first;
    struct fuzz_cluster *cluster = &first;

    trace_set_level(TRACE_ERROR);
    apply_write = api_rig_ops.propose;
    api_rig_ops.propose = propose;
    start(cluster, NULL);
    api_rig_put_level(&cluster->api, LEVEL_CLUSTER, RECKON_VERSION, LEVEL_NEWEST);
    api_rig_make_cluster(&cluster->api);
    CHECK(fuzz_cluster_request(cluster, bytes_of_string(NODE)) == 201);
    do {
        fuzz_cluster_run(cluster, 0);
    } while (cluster->controllers.pending_count > 0 ||
             cluster->controllers.next_ms <= cluster->controllers.now_ms);
    initial = state_view(cluster->api.state);
    fuzz_cluster_deinit(cluster);
}

void fuzz_cluster_init(struct fuzz_cluster *cluster)
{
    CHECK(initial != NULL);
    start(cluster, initial);
}

void fuzz_cluster_deinit(struct fuzz_cluster *cluster)
{
    cluster->controllers.state = state_branch(cluster->api.state); /* Each rig frees one. */
    crew_rig_deinit(&cluster->controllers);
    api_rig_deinit(&cluster->api);
}
