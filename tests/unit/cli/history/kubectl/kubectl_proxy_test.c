/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/kubectl/kubectl_proxy.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "support/kubectl_paper.h"
#include "support/posix_world.h"
#include "unit/unit.h"

enum { END_MS = 60000 }; /* A timeout that a passing test never reaches. */

static struct kubectl_paper paper;
static struct posix_world world;
static int ready, ended;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    ready = ended = 0;
    posix_world_init(&world);
    kubectl_paper_init(&paper);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    kubectl_paper_deinit(&paper);
    posix_world_deinit(&world);
    return 0;
}

static void on_ready(void *data)
{
    (void)data;
    ready++;
}

static void on_ended(void *data)
{
    (void)data;
    ended++;
}

static struct kubectl_proxy *create(struct env *env)
{
    const struct kubectl_proxy_options options = {.env = env,
        .call = {.kubeconfig = "file", .context = "shop"},
        .server = "https://server",
        .on_ready = on_ready,
        .on_ended = on_ended};
    struct kubectl_proxy *proxy = NULL;
    struct error error = {0};

    assert_int_equal(kubectl_proxy_create(&options, &proxy, &error), ERR_OK);
    return proxy;
}

/* Install a fake kubectl that listens on the given socket path. */
static void make_it_listen(void)
{
    char path[128];
    FILE *file;

    (void)snprintf(path, sizeof path, "%s/kubectl", paper.dir);
    file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs("#!/usr/bin/env python3\nimport socket, sys\n"
                      "server = socket.socket(socket.AF_UNIX)\nserver.bind(sys.argv[3])\n"
                      "server.listen()\nwhile True:\n"
                      "    try:\n        server.accept()[0].send(b'x')\n"
                      "    except OSError:\n        pass\n",
                    file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void on_read(void *data, enum err result, struct bytes chunk)
{
    (void)chunk;
    assert_int_equal(result == ERR_OK || result == ERR_CLOSED, true);
    (*(int *)data)++;
}

TEST_WITH(the_proxy_is_ready_when_it_listens, setup, teardown)
{
    struct kubectl_proxy *proxy;
    struct env_stream *stream = NULL;
    int read = 0;

    make_it_listen();
    proxy = create(world.env);
    posix_world_run_until(&world, &ready, 1);
    assert_int_equal(kubectl_proxy_connect(proxy, &stream), ERR_OK);
    env_stream_read_start(stream, on_read, &read);
    posix_world_run_until(&world, &read, 1);
    env_stream_destroy(&stream);
    kubectl_proxy_destroy(&proxy);
    assert_int_equal(ready, 1);
    assert_int_equal(ended, 0);
}

TEST_WITH(the_exit_of_the_proxy_is_reported, setup, teardown)
{
    struct kubectl_proxy *proxy;
    struct env_stream *stream = NULL;
    const char *words;

    kubectl_paper_answer(&paper, "", 1);
    assert_int_equal(setenv("TMPDIR", "/tmp/.", 1), 0);
    proxy = create(world.env);
    assert_int_equal(unsetenv("TMPDIR"), 0);
    posix_world_run_until(&world, &ended, 1);
    words = kubectl_paper_words(&paper);
    assert_memory_equal(words, "proxy --unix-socket /tmp/./reckon-", 34);
    assert_non_null(
        strstr(words, "/api --kubeconfig file --context shop --server https://server\n"));
    assert_int_not_equal(kubectl_proxy_connect(proxy, &stream), ERR_OK);
    kubectl_proxy_destroy(&proxy);
    assert_int_equal(ready, 0);
}

static void die(void *data)
{
    (void)data;
    (void)raise(SIGKILL);
}

/* kubectl inherits a pipe, so EOF on that pipe proves that it has exited. */
TEST_WITH(the_proxy_exits_when_its_parent_is_killed, setup, teardown)
{
    struct pollfd end = {.events = POLLIN};
    int ends[2], status;
    char byte;
    pid_t pid;

    make_it_listen();
    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        struct kubectl_proxy_options options = {.on_ready = die, .on_ended = on_ended};
        struct kubectl_proxy *proxy = NULL;
        struct error error = {0};

        if (dup2(ends[1], 2) == 2 && env_posix_create(&options.env) == ERR_OK &&
            kubectl_proxy_create(&options, &proxy, &error) == ERR_OK) {
            env_posix_run(options.env);
        }
        _exit(1);
    }
    assert_int_equal(close(ends[1]), 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFSIGNALED(status));
    end.fd = ends[0];
    assert_int_equal(poll(&end, 1, END_MS), 1);
    assert_int_equal(read(ends[0], &byte, 1), 0);
    assert_int_equal(close(ends[0]), 0);
}
