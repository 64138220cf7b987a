/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Kubernetes API of one server over HTTPS, from a client outside of it: how soon it serves, how
 * many ConfigMaps of 1 KiB it creates and reads a second, how fast it lists 10,000 of them, and
 * how much memory it takes while nobody asks.
 *
 * Beside them: 1 KiB written and flushed, a round trip over loopback TCP, and for the list what
 * copying and sealing its bytes for TLS costs in this program, with and without a client to take
 * them.
 */
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/ready_answer.h"
#include "api/server_process.h"
#include "api/traffic.h"
#include "base/check.h"
#include "base/env_posix.h"
#include "log/wait.h"
#include "support/limits.h"
#include "support/report.h"

enum { LEVELS = 4, LISTED = 10000, LISTS = 7, SMALL_MAX = 100, VALUE_SIZE = 1024, CHUNK = 16384 };

static const uint32_t levels[LEVELS] = {1, 16, 64, 256};

struct bench {
    struct env *env;
    struct report *report;
    struct server_process *server;
    char dir[400];
    char value[VALUE_SIZE + 1];
    uint64_t created; /* Names that were used. */
    bool is_quick;
};

static _Noreturn void give_up(const struct error *error)
{
    fprintf(stderr, "bench: %s\n", error->text);
    exit(1);
}

/* -- Requests ------------------------------------------------------------------------------------
 */

static size_t write_create(struct bench *bench, const char *namespace, char *out, size_t size)
{
    char body[VALUE_SIZE + 200];
    int body_size = snprintf(body, sizeof body,
        "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"c%llu\"},"
        "\"data\":{\"value\":\"%s\"}}",
        (unsigned long long)bench->created++, bench->value);

    return (size_t)snprintf(out, size,
        "POST /api/v1/namespaces/%s/configmaps HTTP/1.1\r\nHost: bench\r\n"
        "Content-Type: application/json\r\nAccept: application/json\r\n"
        "Content-Length: %d\r\n\r\n%s",
        namespace, body_size, body);
}

static size_t next_create(void *data, char *out, size_t size)
{
    return write_create(data, "default", out, size);
}

static size_t next_listed(void *data, char *out, size_t size)
{
    return write_create(data, "listed", out, size);
}

static size_t next_get(void *data, char *out, size_t size)
{
    (void)data;
    return (size_t)snprintf(out, size,
        "GET /api/v1/namespaces/default/configmaps/c0 HTTP/1.1\r\nHost: bench\r\n"
        "Accept: application/json\r\n\r\n");
}

static size_t next_local_get(void *data, char *out, size_t size)
{
    (void)data;
    return (size_t)snprintf(out, size,
        "GET /api/v1/namespaces/default/configmaps/c0?resourceVersion=0 HTTP/1.1\r\n"
        "Host: bench\r\nAccept: application/json\r\n\r\n");
}

static size_t next_list(void *data, char *out, size_t size)
{
    (void)data;
    return (size_t)snprintf(out, size,
        "GET /api/v1/namespaces/listed/configmaps HTTP/1.1\r\nHost: bench\r\n"
        "Accept: application/json\r\n\r\n");
}

static size_t next_namespace(void *data, char *out, size_t size)
{
    static const char body[] = "{\"metadata\":{\"name\":\"listed\"}}";

    (void)data;
    return (size_t)snprintf(out, size,
        "POST /api/v1/namespaces HTTP/1.1\r\nHost: bench\r\nContent-Type: application/json\r\n"
        "Content-Length: %zu\r\n\r\n%s",
        sizeof body - 1, body);
}

static struct traffic_result run_traffic(struct bench *bench, const struct traffic_options *options)
{
    struct traffic_result result;
    struct error error = {0};

    if (traffic_run(bench->server, options, &result, &error) != ERR_OK) {
        give_up(&error);
    }
    if (result.refused > 0) {
        fprintf(stderr, "bench: %llu requests were refused, the first with code %u\n",
            (unsigned long long)result.refused, result.refused_code);
    }
    return result;
}

/* -- Parts ---------------------------------------------------------------------------------------
 */

static void start_server(struct bench *bench)
{
    struct error error = {0};

    if (server_process_create(bench->env, bench->dir, &bench->server, &error) != ERR_OK) {
        give_up(&error);
    }
}

/* Write until a write is taken: a new cluster makes its first namespaces when it has a leader. */
static void write_once(struct bench *bench)
{
    struct traffic_options options = {
        .connections = 1, .requests = 1, .on_next = next_create, .data = bench};
    double deadline = report_now_s() + 30;
    struct traffic_result result;
    struct error error = {0};

    while (traffic_run(bench->server, &options, &result, &error) != ERR_OK) {
        if (report_now_s() > deadline) {
            give_up(&error);
        }
        bench->created = 0;
        wait_for(bench->env, 1);
    }
}

/* From the start of the process to the answer to the first write. */
static void measure_start(struct bench *bench)
{
    uint32_t runs = bench->is_quick ? 3 : 11;

    for (uint32_t i = 0; i < runs; i++) {
        double begin;

        server_process_destroy(&bench->server);
        bench->created = 0;
        begin = report_now_s();
        start_server(bench);
        write_once(bench);
        report_add(bench->report, "one server", "cold start to the first write", "ms",
            (report_now_s() - begin) * 1e3);
    }
}

static void measure_memory(struct bench *bench, const char *name)
{
    report_add(bench->report, name, "resident memory", "MiB",
        (double)server_process_resident(bench->server) / (1 << 20));
}

static void measure_rates(struct bench *bench, const char *what, const char *metric,
    traffic_next_fn on_next, const char *limit, double limit_rate)
{
    static char names[SMALL_MAX][48];
    static uint32_t used;
    uint32_t runs = bench->is_quick ? 1 : 3;

    for (uint32_t i = 0; i < LEVELS; i++) {
        CHECK(used < SMALL_MAX);
        snprintf(names[used], sizeof names[used], "%s, %u connection%s", what, levels[i],
            levels[i] > 1 ? "s" : "");
        for (uint32_t run = 0; run < runs; run++) {
            struct traffic_result result =
                run_traffic(bench, &(struct traffic_options){.connections = levels[i],
                                       .warmup_ms = bench->is_quick ? 200 : 500,
                                       .duration_ms = bench->is_quick ? 700 : 3000,
                                       .on_next = on_next,
                                       .data = bench});
            fprintf(stderr, "%-40s %8.0f/s  p50 %6.0f us  p99 %6.0f us  server's cpu %5.1f us\n",
                names[used], result.rate, result.p50_us, result.p99_us, result.cpu_us);
            report_add(bench->report, names[used], metric, "1/s", result.rate);
            report_add(bench->report, names[used], "p50", "us", result.p50_us);
            report_add(bench->report, names[used], "p99", "us", result.p99_us);
            report_add(bench->report, names[used], "server's processor time", "us", result.cpu_us);
        }
        report_add_peer(bench->report, names[used], metric, "1/s", limit, limit_rate);
        used++;
    }
}

/* Bytes a second that one thread copies and then seals for TLS, record by record. */
static double sealing_rate(struct bench *bench)
{
    static uint8_t sealed[CHUNK + 64];
    struct bytes whole = traffic_last_body(bench->server);
    uint8_t *copy = malloc(whole.size), key[16] = {1}, nonce[12] = {0}, tag[16];
    double limit_s = bench->is_quick ? 0.3 : 2, begin = report_now_s(), seconds;
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    uint64_t bytes = 0;

    CHECK(copy != NULL);
    CHECK(whole.size > 0);
    CHECK(EVP_EncryptInit_ex(cipher, EVP_aes_256_gcm(), NULL, key, nonce) == 1);
    do {
        memcpy(copy, whole.base, whole.size);
        for (size_t at = 0; at < whole.size; at += CHUNK) {
            size_t size = whole.size - at < CHUNK ? whole.size - at : CHUNK;
            int got;

            nonce[0]++;
            CHECK(EVP_EncryptInit_ex(cipher, NULL, NULL, NULL, nonce) == 1);
            CHECK(EVP_EncryptUpdate(cipher, sealed, &got, copy + at, (int)size) == 1);
            CHECK(EVP_EncryptFinal_ex(cipher, sealed + got, &got) == 1);
            CHECK(EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, sizeof tag, tag) == 1);
        }
        bytes += whole.size;
        seconds = report_now_s() - begin;
    } while (seconds < limit_s);
    EVP_CIPHER_CTX_free(cipher);
    free(copy);
    return (double)bytes / seconds;
}

/* Bytes a second of a list: it goes by the median. */
static double list_rate(struct bench *bench, const struct traffic_options *options)
{
    struct traffic_result result = run_traffic(bench, options);

    return (double)result.bytes / LISTS / (result.p50_us / 1e6);
}

/* The same list to the same client, from a process that does nothing but send it. */
static double ready_rate(struct bench *bench, const struct traffic_options *options)
{
    char api[sizeof bench->server->api];
    struct ready_answer answer;
    double rate;

    memcpy(api, bench->server->api, sizeof api);
    ready_answer_create(&answer, bench->server->dir, traffic_last_body(bench->server), false);
    memcpy(bench->server->api, answer.address, sizeof answer.address);
    rate = list_rate(bench, options);
    memcpy(bench->server->api, api, sizeof api);
    ready_answer_destroy(&answer);
    return rate;
}

static void measure_list(struct bench *bench)
{
    static const char name[] = "list of 10,000 ConfigMaps";
    static const char sent[] = "throughput to a client";
    struct traffic_options options = {
        .connections = 1, .requests = 1, .on_next = next_namespace, .data = bench};
    uint32_t runs = bench->is_quick ? 3 : 9;

    (void)run_traffic(bench, &options);
    options = (struct traffic_options){
        .connections = 64, .requests = LISTED, .on_next = next_listed, .data = bench};
    (void)run_traffic(bench, &options);
    options = (struct traffic_options){
        .connections = 1, .requests = 1, .on_next = next_list, .data = bench, .keeps_body = true};
    (void)run_traffic(bench, &options);
    /* For the limit one body is enough: the client shares our cores. Only the first list of a
     * connection has to wait for TLS and for TCP's window to grow. */
    options.keeps_body = false;
    options.requests = LISTS;
    for (uint32_t i = 0; i < runs; i++) {
        double rate = list_rate(bench, &options);

        report_add(bench->report, name, "throughput", "MB/s", rate / 1e6);
        report_add_peer(bench->report, name, "throughput", "MB/s", "copied and sealed",
            sealing_rate(bench) / 1e6);
        report_add(bench->report, name, sent, "MB/s", rate / 1e6);
        report_add_peer(bench->report, name, sent, "MB/s", "copied, sealed and sent",
            ready_rate(bench, &options) / 1e6);
    }
}

static void run(struct bench *bench)
{
    double limit_s = bench->is_quick ? 0.3 : 2;
    double flush = limits_flush(bench->dir, VALUE_SIZE, limit_s).rate;
    double trip = limits_round_trip(VALUE_SIZE, limit_s).rate;

    measure_start(bench);
    measure_memory(bench, "idle server");
    measure_rates(bench, "create a ConfigMap", "creates", next_create, "1 KiB flushed", flush);
    measure_rates(bench, "get a ConfigMap", "gets", next_get, "one round trip", trip);
    measure_rates(
        bench, "get a ConfigMap as it is here", "gets", next_local_get, "one round trip", trip);
    measure_list(bench);
    measure_memory(bench, "server with all of them");
}

int main(int argc, char **argv)
{
    struct report_options options;
    struct error error = {0};
    struct bench bench = {0};
    enum err err = report_options_parse(&options, argc, argv, &error);

    if (err == ERR_OK) {
        err = env_posix_create(&bench.env);
    }
    if (err != ERR_OK) {
        give_up(&error);
    }
    memset(bench.value, 'v', VALUE_SIZE);
    bench.is_quick = options.is_quick;
    bench.report = report_create("api", options.path);
    snprintf(bench.dir, sizeof bench.dir, "%s.tmp-%d", options.path, (int)getpid());
    err = env_dir_make(bench.env, bench.dir);
    if (err != ERR_OK) {
        (void)error_set(&error, err, "%s: %s", bench.dir, err_text(err));
        give_up(&error);
    }
    run(&bench);
    server_process_destroy(&bench.server);
    processes_remove_dir(bench.env, bench.dir);
    err = report_finish(bench.report, &error);
    report_destroy(&bench.report);
    env_posix_destroy(&bench.env);
    if (err != ERR_OK) {
        give_up(&error);
    }
    return 0;
}
