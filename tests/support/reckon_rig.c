/* SPDX-License-Identifier: Apache-2.0 */
#include "support/reckon_rig.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "support/own_network.h"
#include "support/polling.h"

enum { WORDS_MAX = 34 };

static void remove_tree(const char *path)
{
    pid_t pid = fork();

    assert_true(pid >= 0);
    if (pid == 0) {
        execlp("rm", "rm", "-rf", path, (char *)NULL);
        _exit(1);
    }
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

/* A stopped server must find its port free again, so other tests must not share the ports. */
static void isolate_ports(void)
{
    static bool is_tried;

    if (!is_tried && geteuid() == 0) {
        (void)own_network_enter();
    }
    is_tried = true;
}

void reckon_rig_init(struct reckon_rig *rig, const char *program)
{
    isolate_ports();
    memset(rig, 0, sizeof *rig);
    rig->program = program;
    snprintf(rig->dir, sizeof rig->dir, "/tmp/reckon-rig-XXXXXX");
    assert_non_null(mkdtemp(rig->dir));
    for (int i = 1; i <= RECKON_RIG_SERVERS_MAX; i++) {
        snprintf(rig->servers[i].data, sizeof rig->servers[i].data, "%s/%d", rig->dir, i);
    }
}

void reckon_rig_deinit(struct reckon_rig *rig)
{
    for (int i = 1; i <= RECKON_RIG_SERVERS_MAX; i++) {
        if (rig->servers[i].pid != 0) {
            (void)reckon_rig_stop(rig, i, SIGKILL);
        }
    }
    remove_tree(rig->dir);
}

/* -- Servers ----------------------------------------------------------------------------------- */

static void keep_line(char *out, size_t size, const char *line)
{
    snprintf(out, size, "%.*s", (int)strcspn(line, "\n"), line);
}

/* Read what the server says until it serves; false where it ended. */
static bool await_serving(struct reckon_rig *rig, int number, int stdout_end, bool has_metrics)
{
    FILE *lines = fdopen(stdout_end, "r");
    char line[400];
    bool is_serving = false;

    assert_non_null(lines);
    while (fgets(line, sizeof line, lines) != NULL) {
        if (strncmp(line, "serving at ", 11) == 0) {
            keep_line(rig->servers[number].address, sizeof rig->servers[number].address, line + 11);
            is_serving = true;
        } else if (strncmp(line, "metrics at ", 11) == 0) {
            keep_line(rig->servers[number].metrics, sizeof rig->servers[number].metrics, line + 11);
            has_metrics = false;
        }
        if (is_serving && !has_metrics) {
            break;
        }
    }
    fclose(lines);
    return is_serving;
}

static void exec_server(
    struct reckon_rig *rig, int number, int stdout_end, const char *const *words)
{
    char trace[128];
    const char *args[WORDS_MAX] = {rig->program, "server", "--data", rig->servers[number].data};
    int count = 4;

    while (*words != NULL && count < WORDS_MAX - 1) {
        args[count++] = *words++;
    }
    args[count] = NULL;
    snprintf(trace, sizeof trace, "%s/%d.trace", rig->dir, number);
    if (dup2(stdout_end, STDOUT_FILENO) < 0 || freopen(trace, "a", stderr) == NULL) {
        _exit(126);
    }
    execv(rig->program, (char *const *)(uintptr_t)args);
    _exit(127);
}

int reckon_rig_await_end(struct reckon_rig *rig, int number)
{
    int status;

    assert_int_equal(waitpid(rig->servers[number].pid, &status, 0), rig->servers[number].pid);
    rig->servers[number].pid = 0;
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void print_daemon_log(const struct reckon_rig *rig, int number)
{
    char text[400];
    FILE *file;

    snprintf(text, sizeof text, "%s/%d.trace", rig->dir, number);
    file = fopen(text, "r");
    assert_non_null(file);
    while (fgets(text, sizeof text, file) != NULL) {
        fputs(text, stderr);
    }
    fclose(file);
}

int reckon_rig_start(struct reckon_rig *rig, int number, const char *token, ...)
{
    /* With the default of 150 ms, a busy machine causes elections that the tests do not expect. */
    const char *words[WORDS_MAX] = {"--election-ms", "1000"};
    int count = 2, code;
    int ends[2];
    bool has_metrics = false, has_api = false;
    va_list flags;
    const char *flag;

    if (rig->servers[number].address[0] == '\0') {
        words[count++] = "--listen";
        words[count++] = "127.0.0.1:0";
    }
    if (token != NULL) {
        words[count++] = "--join";
        words[count++] = token;
    }
    va_start(flags, token);
    while ((flag = va_arg(flags, const char *)) != NULL) {
        has_metrics = has_metrics || strcmp(flag, "--metrics") == 0;
        has_api = has_api || strcmp(flag, "--api") == 0 || strcmp(flag, "--config") == 0;
        words[count++] = flag;
        assert_true(count < WORDS_MAX - 8);
    }
    va_end(flags);
    if (!has_api) { /* The default is a fixed port. */
        words[count++] = "--api";
        words[count++] = "off";
    }
    assert_int_equal(pipe(ends), 0);
    rig->servers[number].pid = fork();
    assert_true(rig->servers[number].pid >= 0);
    if (rig->servers[number].pid == 0) {
        close(ends[0]);
        exec_server(rig, number, ends[1], words);
    }
    close(ends[1]);
    if (await_serving(rig, number, ends[0], has_metrics)) {
        return RECKON_RIG_SERVING;
    }
    code = reckon_rig_await_end(rig, number);
    print_daemon_log(rig, number);
    return code;
}

/* Wait until a server has stored the membership with `voter`, and is connected to its peers. */
static void await_membership(struct reckon_rig *rig, int number, const char *voter)
{
    const time_t start = time(NULL);

    for (;;) {
        reckon_rig_wait(rig, voter, "member", "list", "--json", "--data", rig->servers[number].data,
            "--server", rig->servers[number].address, NULL);
        if (strstr(rig->out, "\"unreached\"") == NULL) {
            break;
        }
        assert_true(polling_pause(start));
    }
    (void)reckon_rig_await_figure(
        rig, number, "storedIndex", reckon_rig_figure(rig, number, "lastIndex"));
}

void reckon_rig_start_cluster(struct reckon_rig *rig, int count)
{
    char voter[400];

    assert_int_equal(reckon_rig_start(rig, 1, NULL, NULL), RECKON_RIG_SERVING);
    for (int i = 2; i <= count; i++) {
        assert_int_equal(
            reckon_rig_start(rig, i, reckon_rig_token(rig, 1), NULL), RECKON_RIG_SERVING);
        snprintf(voter, sizeof voter, "{\"id\":%d,\"address\":\"%s\",\"role\":\"voter\"", i,
            rig->servers[i].address);
        reckon_rig_wait(
            rig, voter, "member", "list", "--json", "--data", rig->servers[1].data, NULL);
    }
    for (int i = 1; count > 1 && i <= count; i++) {
        await_membership(rig, i, voter);
    }
}

int reckon_rig_stop(struct reckon_rig *rig, int number, int signal)
{
    int code;

    assert_int_not_equal(rig->servers[number].pid, 0);
    assert_int_equal(kill(rig->servers[number].pid, signal), 0);
    code = reckon_rig_await_end(rig, number);
    if (code != 0 && signal == SIGTERM) {
        print_daemon_log(rig, number);
    }
    return code;
}

/* -- Subcommands ------------------------------------------------------------------------------- */

static int redirect(FILE *stream, FILE *to)
{
    int before = dup(fileno(stream));

    fflush(stream);
    assert_true(before >= 0);
    assert_true(dup2(fileno(to), fileno(stream)) >= 0);
    return before;
}

static void direct_back(FILE *stream, int before)
{
    fflush(stream);
    assert_true(dup2(before, fileno(stream)) >= 0);
    close(before);
}

static void read_back(FILE *file, char *out)
{
    size_t size;

    rewind(file);
    size = fread(out, 1, RECKON_RIG_TEXT_MAX - 1, file);
    out[size] = '\0';
    fclose(file);
}

static int run(struct reckon_rig *rig, int count, char **words)
{
    struct arguments arguments;
    const struct subcommand *subcommand;
    struct error error = {0};
    FILE *out = tmpfile();
    FILE *err = tmpfile();
    int code = EXIT_CODE_USAGE;
    int stdout_before;
    int stderr_before;

    assert_non_null(out);
    assert_non_null(err);
    stdout_before = redirect(stdout, out);
    stderr_before = redirect(stderr, err);
    if (arguments_parse(count, words, &arguments, &subcommand, &error) == ERR_OK &&
        subcommand != NULL) {
        code = (int)subcommand->run(&arguments);
    } else {
        fprintf(stderr, "%s\n", error.text);
    }
    direct_back(stdout, stdout_before);
    direct_back(stderr, stderr_before);
    read_back(out, rig->out);
    read_back(err, rig->err);
    return code;
}

static int run_list(struct reckon_rig *rig, va_list list)
{
    static char program[] = "reckon";
    char *words[WORDS_MAX] = {program};
    int count = 1;
    char *word;

    while ((word = va_arg(list, char *)) != NULL) {
        words[count++] = word;
        assert_true(count < WORDS_MAX);
    }
    return run(rig, count, words);
}

int reckon_rig_run(struct reckon_rig *rig, ...)
{
    va_list list;
    int code;

    va_start(list, rig);
    code = run_list(rig, list);
    va_end(list);
    return code;
}

void reckon_rig_wait(struct reckon_rig *rig, const char *text, ...)
{
    time_t start = time(NULL);
    va_list list;
    int code;

    do {
        va_start(list, text);
        code = run_list(rig, list);
        va_end(list);
        if (code == 0 && strstr(rig->out, text) != NULL) {
            return;
        }
    } while (polling_pause(start));
    fail_msg("waited in vain for: %s\nlast: exit code %d\n%s%s", text, code, rig->out, rig->err);
}

const char *reckon_rig_token(struct reckon_rig *rig, int number)
{
    assert_int_equal(
        reckon_rig_run(rig, "member", "add", "--data", rig->servers[number].data, NULL), 0);
    rig->out[strcspn(rig->out, "\n")] = '\0';
    return rig->out;
}

uint64_t reckon_rig_figure(struct reckon_rig *rig, int number, const char *name)
{
    char key[64];
    const char *at;

    if (reckon_rig_run(rig, "status", "--json", "--data", rig->servers[number].data, "--server",
            rig->servers[number].address, NULL) != 0) {
        fail_msg("%s", rig->err);
    }
    snprintf(key, sizeof key, "\"%s\":", name);
    at = strstr(rig->out, key);
    assert_non_null(at);
    return strtoull(at + strlen(key), NULL, 10);
}

void reckon_rig_make_leader(struct reckon_rig *rig, int number)
{
    time_t start = time(NULL);
    char id[12];

    snprintf(id, sizeof id, "%d", number);
    while (reckon_rig_figure(rig, number, "leader") != (uint64_t)number) {
        /* A transfer that timed out may still happen, and one to the leader fails. */
        (void)reckon_rig_run(
            rig, "member", "transfer", id, "--data", rig->servers[number].data, NULL);
        if (!polling_pause(start)) {
            fail_msg("server %d did not become the leader: %s", number, rig->err);
        }
    }
}

uint64_t reckon_rig_await_figure(
    struct reckon_rig *rig, int number, const char *name, uint64_t minimum)
{
    time_t start = time(NULL);
    uint64_t value;

    while ((value = reckon_rig_figure(rig, number, name)) < minimum) {
        if (!polling_pause(start)) {
            fail_msg("%s did not reach %llu: %s", name, (unsigned long long)minimum, rig->out);
        }
    }
    return value;
}

static uint64_t offline_figure(struct reckon_rig *rig, int number, const char *quoted_name)
{
    const char *at;

    assert_int_equal(reckon_rig_run(rig, "log", "stat", "--offline", "--json", "--data",
                         rig->servers[number].data, NULL),
        0);
    at = strstr(rig->out, quoted_name);
    assert_non_null(at);
    return strtoull(at + strlen(quoted_name) + 1, NULL, 10);
}

int reckon_rig_kill_unarchived(struct reckon_rig *rig, int number)
{
    int count = 0;

    for (;;) {
        for (int i = 0; i < 10; i++) {
            char name[64];

            snprintf(name, sizeof name, "/things//%d", count++);
            reckon_rig_wait(
                rig, "", "object", "put", name, "--data", rig->servers[number].data, NULL);
        }
        (void)reckon_rig_stop(rig, number, SIGKILL);
        if (offline_figure(rig, number, "\"lastIndex\"") >
            offline_figure(rig, number, "\"archivedIndex\"")) {
            return count;
        }
        assert_int_equal(reckon_rig_start(rig, number, NULL, NULL), RECKON_RIG_SERVING);
    }
}

void reckon_rig_assert_things(struct reckon_rig *rig, int number, int count)
{
    reckon_rig_wait(
        rig, "", "object", "list", "/things", "--json", "--data", rig->servers[number].data, NULL);
    for (int i = 0; i < count; i++) {
        char name[64];

        snprintf(name, sizeof name, "/things//%d\"", i);
        assert_non_null(strstr(rig->out, name));
    }
}
