/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The CPU time of a write that arrives alone, beside a bare program that reads the same request
 * over TLS, flushes 1 KiB and sends the same response.
 */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "api/client/api_connection.h"
#include "api/ready_answer.h"
#include "api/server_process.h"
#include "base/check.h"
#include "base/env_posix.h"
#include "log/wait.h"
#include "support/report.h"

enum {
    PAUSE_MS = 100,   /* Between two writes. */
    SETTLE_MS = 6000, /* Longer than a server defers any work for a write. */
    WRITES = 100,
    WARM_UP_WRITES = 20,
    TIMEOUT_MS = 30000,
    REQUEST_MAX = 1024,
};

/* One connection to the process under measurement. */
struct client {
    struct env *env;
    struct api_connection *connection;
    pid_t process;
    struct buffer *response; /* The body of the last one. */
    enum err result;
    bool is_answered;
};

/* The CPU time of a process, and the wall time, in seconds. */
struct usage {
    double cpu, wall;
};

static void require(enum err err, const struct error *error)
{
    if (err != ERR_OK) {
        fprintf(stderr, "bench: %s\n", error != NULL ? error->text : err_text(err));
        exit(1);
    }
}

static void on_progress(void *data, struct http_reply *reply, struct buffer *body)
{
    struct client *client = data;

    (void)reply;
    require(buffer_append(client->response, body->base, body->size), NULL);
    buffer_clear(body);
}

static void on_ended(void *data, enum err result, const char *text, bool is_sent)
{
    struct client *client = data;

    (void)text;
    (void)is_sent;
    client->result = result;
    client->is_answered = true;
    env_posix_stop(client->env);
}

static void open_client(
    struct client *client, struct server_process *server, const char *address, pid_t process)
{
    static const struct api_connection_hooks hooks = {
        .on_progress = on_progress, .on_ended = on_ended};
    const struct api_connection_options options = {
        .env = server->env, .tls = server->tls, .address = address, .hooks = &hooks};
    struct error error = {0};

    *client =
        (struct client){.env = server->env, .process = process, .response = &server->last_body};
    require(api_connection_create(&options, &client->connection, &error), &error);
}

/* Returns whether the Event was created. */
static bool create_event(struct client *client)
{
    static unsigned count;
    char body[REQUEST_MAX / 2], request[REQUEST_MAX];
    const int size = snprintf(body, sizeof body,
        "{\"apiVersion\":\"v1\",\"kind\":\"Event\",\"metadata\":{\"name\":\"web.%u\"},"
        "\"involvedObject\":{\"kind\":\"Pod\",\"namespace\":\"default\",\"name\":\"web\"},"
        "\"reason\":\"BackOff\",\"type\":\"Warning\",\"message\":\"Back-off\"}",
        count++);
    struct bytes part;

    snprintf(request, sizeof request,
        "POST /api/v1/namespaces/default/events HTTP/1.1\r\nHost: bench\r\n"
        "Content-Type: application/json\r\nAccept: application/json\r\n"
        "Content-Length: %d\r\n\r\n%s",
        size, body);
    part = bytes_of_string(request);
    buffer_clear(client->response);
    client->is_answered = false;
    require(api_connection_ask(client->connection, &part, 1, false, client), NULL);
    require(wait_until(client->env, &client->is_answered, TIMEOUT_MS), NULL);
    require(client->result, NULL);
    return api_connection_reply(client->connection)->code / 100 == 2;
}

/* A new cluster refuses writes until it has a leader and its namespaces. */
static void warm_up(struct client *client)
{
    const uint64_t deadline_ms = env_now_ms(client->env) + TIMEOUT_MS;

    for (unsigned created = 0; created < WARM_UP_WRITES; created += create_event(client)) {
        require(env_now_ms(client->env) < deadline_ms ? ERR_OK : ERR_TIMEOUT, NULL);
        wait_for(client->env, 1);
    }
}

static struct usage usage_since(const struct client *client, struct usage start)
{
    struct timespec time;
    clockid_t clock;

    CHECK(clock_getcpuclockid(client->process, &clock) == 0);
    CHECK(clock_gettime(clock, &time) == 0);
    return (struct usage){.cpu = (double)time.tv_sec + (double)time.tv_nsec / 1e9 - start.cpu,
        .wall = report_now_s() - start.wall};
}

/* The share of a core. */
static double idle_share(const struct client *client)
{
    struct usage usage = usage_since(client, (struct usage){0});

    wait_for(client->env, SETTLE_MS);
    usage = usage_since(client, usage);
    return usage.cpu / usage.wall;
}

/* Microseconds for one write, without `idle` of a core. */
static double write_cost(struct client *client, double idle, uint64_t settle_ms)
{
    struct usage usage = usage_since(client, (struct usage){0});

    for (unsigned i = 0; i < WRITES; i++) {
        CHECK(create_event(client));
        wait_for(client->env, PAUSE_MS);
    }
    wait_for(client->env, settle_ms);
    usage = usage_since(client, usage);
    return (usage.cpu - idle * usage.wall) * 1e6 / WRITES;
}

static void measure(struct server_process *server, struct report *report, unsigned runs)
{
    static const char name[] = "an Event every 100 ms", metric[] = "CPU time of a write";
    struct ready_answer bare;
    struct client own, peer;

    open_client(&own, server, server->api, env_process_pid(server->processes.slots[0].process));
    warm_up(&own);
    ready_answer_create(&bare, server->dir, buffer_bytes(own.response), true);
    open_client(&peer, server, bare.address, bare.process);
    warm_up(&peer);
    wait_for(server->env, SETTLE_MS);
    for (unsigned run = 0; run < runs; run++) {
        const double idle = idle_share(&own);

        report_add(report, "no requests", "CPU time", "ms/s", idle * 1e3);
        report_add(report, name, metric, "us", write_cost(&own, idle, SETTLE_MS));
        report_add_peer(report, name, metric, "us", "bare program", write_cost(&peer, 0, 0));
    }
    api_connection_destroy(&own.connection);
    api_connection_destroy(&peer.connection);
    ready_answer_destroy(&bare);
}

int main(int argc, char **argv)
{
    struct server_process *server = NULL;
    struct report_options options;
    struct error error = {0};
    struct env *env = NULL;
    struct report *report;
    char dir[400];

    require(report_options_parse(&options, argc, argv, &error), &error);
    require(env_posix_create(&env), NULL);
    report = report_create("lone-write", options.path);
    snprintf(dir, sizeof dir, "%s.tmp-%d", options.path, (int)getpid());
    require(env_dir_make(env, dir), NULL);
    require(server_process_create(env, dir, &server, &error), &error);
    measure(server, report, options.is_quick ? 1 : 5);
    server_process_destroy(&server);
    processes_remove_dir(env, dir);
    require(report_finish(report, &error), &error);
    report_destroy(&report);
    env_posix_destroy(&env);
    return 0;
}
