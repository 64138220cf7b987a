/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/stream/session.h"
#include "support/node_rig.h"
#include "support/paper_container.h"
#include "support/runtime_paper.h"
#include "support/stream_vector.h"

#define SOCKET_HEADERS                                                                             \
    " HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"      \
    "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: "

struct rig {
    struct node_rig node;
    struct runtime_paper *paper;
    int in, out, err, terminal; /* The command's ends. */
    int exit_code;
};

static void open_pipe(int *out_reader, int *out_writer)
{
    int ends[2];

    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    *out_reader = ends[0];
    *out_writer = ends[1];
}

static int on_exec(void *data, const struct runtime_exec *exec, struct runtime_exec_io *io)
{
    struct rig *rig = data;
    char name[64];
    int ends[2];

    assert_string_equal(exec->id, "c1");
    if (exec->command == NULL) {
        assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends), 0);
        rig->in = ends[0];
        io->in = ends[1];
        return 0;
    }
    if (exec->has_tty) {
        io->terminal = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
        assert_int_equal(grantpt(io->terminal), 0);
        assert_int_equal(unlockpt(io->terminal), 0);
        assert_int_equal(ptsname_r(io->terminal, name, sizeof name), 0);
        rig->terminal = open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
        return rig->exit_code;
    }
    if (exec->has_stdin) {
        open_pipe(&rig->in, &io->in);
    }
    if (exec->has_stdout) {
        open_pipe(&io->out, &rig->out);
    }
    if (exec->has_stderr) {
        open_pipe(&io->err, &rig->err);
    }
    return rig->exit_code;
}

static void rig_init(struct rig *rig, int exit_code)
{
    memset(rig, 0, sizeof *rig);
    rig->in = rig->out = rig->err = rig->terminal = -1;
    rig->exit_code = exit_code;
    rig->paper = runtime_paper_create();
    runtime_paper_on_exec(rig->paper, on_exec, rig);
    node_rig_init(&rig->node, false, rig->paper);
    snprintf(rig->node.target.container_id, sizeof rig->node.target.container_id, "c1");
    paper_container_run(rig->node.runtime, &rig->node.world);
}

static void shut(int *fd)
{
    if (*fd >= 0) {
        assert_int_equal(close(*fd), 0);
        *fd = -1;
    }
}

static void rig_deinit(struct rig *rig)
{
    node_rig_deinit(&rig->node);
    runtime_paper_destroy(&rig->paper);
    shut(&rig->in);
    shut(&rig->out);
    shut(&rig->err);
    shut(&rig->terminal);
}

/* Connect and ask for an upgrade; wait for its answer, which is taken off the body. */
static void upgrade(struct rig *rig, const char *target, const char *protocol)
{
    char text[1024];
    const char *end = NULL;

    node_rig_connect(&rig->node);
    snprintf(text, sizeof text, "GET %s" SOCKET_HEADERS "%s\r\n\r\n", target, protocol);
    node_rig_say(&rig->node, bytes_of_string(text));
    while (end == NULL) {
        posix_world_run_until(&rig->node.world, &rig->node.body_size, rig->node.body_size + 1);
        end = memmem(rig->node.body.base, rig->node.body.size, "\r\n\r\n", 4);
    }
    assert_memory_equal(rig->node.body.base, "HTTP/1.1 101 ", 13);
    buffer_consume(&rig->node.body, (size_t)((const uint8_t *)end - rig->node.body.base) + 4);
    rig->node.body_size = (int)rig->node.body.size;
}

static void say(struct rig *rig, struct bytes message)
{
    struct buffer frame;

    buffer_init(&frame, 1 << 20);
    stream_vector_mask(2, message, &frame);
    node_rig_say(&rig->node, buffer_bytes(&frame));
    buffer_deinit(&frame);
}

/* Wait until the client has received exactly these bytes. */
static void assert_got(struct rig *rig, const char *expected, size_t size)
{
    posix_world_run_until(&rig->node.world, &rig->node.body_size, (int)size);
    assert_int_equal(rig->node.body.size, size);
    assert_memory_equal(rig->node.body.base, expected, size);
    buffer_clear(&rig->node.body);
    rig->node.body_size = 0;
}

#define FAILED_7                                                                                   \
    "\x03{\"metadata\":{},\"status\":\"Failure\",\"message\":\"command terminated with non-zero "  \
    "exit code: exit status 7\",\"reason\":\"NonZeroExitCode\",\"details\":{\"causes\":[{"         \
    "\"reason\":\"ExitCode\",\"message\":\"7\"}]}}"
#define SUCCESS "\x03{\"metadata\":{},\"status\":\"Success\"}"

static void a_command_speaks_and_ends_with_its_exit_code(void **cmocka_state)
{
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, 7);
    upgrade(&rig, "/exec/n/p/c?command=a&output=1&error=1", "v5.channel.k8s.io");
    posix_world_run_until(&rig.node.world, &rig.err, 0);
    assert_int_equal(write(rig.out, "out", 3), 3);
    assert_got(&rig, "\x82\x04\x01out", 6);
    assert_int_equal(write(rig.err, "err", 3), 3);
    assert_got(&rig,
        "\x82\x04\x02"
        "err",
        6);
    shut(&rig.out);
    shut(&rig.err);
    assert_got(&rig, "\x82\x7e\x00\xbf" FAILED_7 "\x88\x02\x03\xe8", sizeof FAILED_7 + 7);
    env_stream_destroy(&rig.node.stream);
    rig_deinit(&rig);
}

static void input_reaches_the_command_and_ends(void **cmocka_state)
{
    char text[64];
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, 0);
    runtime_paper_delay(rig.paper, RUNTIME_PAPER_EXEC, 20); /* Comes before the command does. */
    upgrade(&rig, "/exec/n/p/c?command=a&output=1&input=1", "v5.channel.k8s.io");
    say(&rig, bytes_of("\x00one ", 5));
    say(&rig, bytes_of("\x00two", 4));
    say(&rig, bytes_of("\xff\x00", 2));
    posix_world_run_until(&rig.node.world, &rig.out, 0);
    posix_world_run_for(&rig.node.world, 5);
    assert_int_equal(read(rig.in, text, sizeof text), 7);
    assert_memory_equal(text, "one two", 7);
    assert_int_equal(read(rig.in, text, sizeof text), 0);
    shut(&rig.out);
    assert_got(&rig, "\x82\x23" SUCCESS "\x88\x02\x03\xe8", sizeof SUCCESS + 5);
    rig_deinit(&rig);
}

static void a_terminal_has_the_clients_size(void **cmocka_state)
{
    struct winsize size = {0};
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, 0);
    upgrade(&rig, "/exec/n/p/c?command=a&output=1&input=1&tty=1", "v4.channel.k8s.io");
    say(&rig, bytes_of_string("\x04{\"Width\":90,\"Height\":30}"));
    posix_world_run_until(&rig.node.world, &rig.terminal, 0);
    posix_world_run_for(&rig.node.world, 20);
    assert_int_equal(ioctl(rig.terminal, TIOCGWINSZ, &size), 0);
    assert_int_equal(size.ws_col, 90);
    assert_int_equal(write(rig.terminal, "hi", 2), 2);
    assert_got(&rig, "\x82\x03\x01hi", 5);
    shut(&rig.terminal);
    assert_got(&rig, "\x82\x23" SUCCESS "\x88\x02\x03\xe8", sizeof SUCCESS + 5);
    rig_deinit(&rig);
}

static void what_holds_the_output_is_waited_for_a_while(void **cmocka_state)
{
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, 0);
    upgrade(&rig, "/exec/n/p/c?command=a&output=1", "v4.channel.k8s.io");
    assert_got(&rig, "\x82\x23" SUCCESS "\x88\x02\x03\xe8", sizeof SUCCESS + 5);
    rig_deinit(&rig);
}

static void a_client_that_goes_away_hangs_up(void **cmocka_state)
{
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, RUNTIME_PAPER_RUNS_ON);
    upgrade(&rig, "/exec/n/p/c?command=a&output=1", "v5.channel.k8s.io");
    posix_world_run_until(&rig.node.world, &rig.out, 0);
    env_stream_destroy(&rig.node.stream);
    for (int i = 0; strstr(runtime_paper_notes(rig.paper), "exec_hang_up") == NULL; i++) {
        assert_true(i < 20);
        posix_world_run_for(&rig.node.world, 1);
    }
    shut(&rig.out);
    runtime_paper_delay(rig.paper, RUNTIME_PAPER_EXEC, 20); /* And one before it runs. */
    upgrade(&rig, "/exec/n/p/c?command=a&output=1", "v5.channel.k8s.io");
    env_stream_destroy(&rig.node.stream);
    posix_world_run_until(&rig.node.world, &rig.out, 0);
    posix_world_run_for(&rig.node.world, 5);
    assert_non_null(
        strstr(strstr(runtime_paper_notes(rig.paper), "exec_hang_up") + 1, "exec_hang_up"));
    rig_deinit(&rig);
}

/* Read all that the command gets until its input ends; how much that was. */
static size_t read_input(struct rig *rig)
{
    static char text[1 << 16];
    size_t size = 0;
    ssize_t got = -1;

    assert_int_equal(fcntl(rig->in, F_SETFL, O_NONBLOCK), 0);
    while (got != 0) {
        posix_world_run_for(&rig->node.world, 1);
        got = read(rig->in, text, sizeof text);
        size += got > 0 ? (size_t)got : 0;
    }
    return size;
}

static void a_command_gets_all_that_its_client_sent_before_it_left(void **cmocka_state)
{
    enum { SIZE = 30000, COUNT = 10 }; /* More than a pipe holds. */
    static char piece[1 + SIZE];
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, RUNTIME_PAPER_RUNS_ON);
    for (unsigned delay_ms = 0; delay_ms <= 50; delay_ms += 50) {
        runtime_paper_delay(rig.paper, RUNTIME_PAPER_EXEC, delay_ms);
        upgrade(&rig, "/exec/n/p/c?command=a&output=1&input=1", "v5.channel.k8s.io");
        for (int i = 0; i < COUNT; i++) {
            say(&rig, bytes_of(piece, sizeof piece));
        }
        while (env_stream_queued(rig.node.stream) > 0) {
            posix_world_run_for(&rig.node.world, 1);
        }
        env_stream_destroy(&rig.node.stream);
        posix_world_run_until(&rig.node.world, &rig.out, 0);
        assert_int_equal(read_input(&rig), SIZE * COUNT);
        assert_null(strstr(runtime_paper_notes(rig.paper), "exec_hang_up"));
        shut(&rig.in);
        shut(&rig.out);
    }
    posix_world_run_for(&rig.node.world, SESSION_LEAVE_MS + 100);
    assert_non_null(strstr(runtime_paper_notes(rig.paper), "exec_hang_up"));
    rig_deinit(&rig);
}

static void a_node_ends_while_a_command_runs(void **cmocka_state)
{
    struct rig rig;
    (void)cmocka_state;

    for (int i = 0; i < 2; i++) {
        rig_init(&rig, RUNTIME_PAPER_RUNS_ON);
        upgrade(&rig, "/exec/n/p/c?command=a&output=1&input=1", "v5.channel.k8s.io");
        posix_world_run_until(&rig.node.world, &rig.out, 0);
        if (i == 1) { /* Its client has left. */
            env_stream_destroy(&rig.node.stream);
            posix_world_run_for(&rig.node.world, 20);
        }
        rig_deinit(&rig);
    }
}

static void a_command_that_cannot_run_says_why(void **cmocka_state)
{
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, 0);
    runtime_paper_refuse(rig.paper, RUNTIME_PAPER_EXEC, 1, ERR_IO, "no such file");
    upgrade(&rig, "/exec/n/p/c?command=a&output=1", "v4.channel.k8s.io");
    posix_world_run_until(&rig.node.world, &rig.node.body_size, 50);
    assert_non_null(memmem(rig.node.body.base, rig.node.body.size, "no such file", 12));
    assert_non_null(memmem(rig.node.body.base, rig.node.body.size, "InternalError", 13));
    rig_deinit(&rig);
}

static void a_container_is_attached_to(void **cmocka_state)
{
    char text[64];
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, 0);
    upgrade(&rig, "/attach/n/p/c?output=1&input=1&error=1", "v5.channel.k8s.io");
    posix_world_run_until(&rig.node.world, &rig.in, 0);
    say(&rig, bytes_of("\x00in", 3));
    posix_world_run_for(&rig.node.world, 10);
    assert_int_equal(read(rig.in, text, sizeof text), 2);
    assert_int_equal(write(rig.in, "\x02out", 4), 4);
    assert_got(&rig, "\x82\x04\x01out", 6);
    assert_int_equal(write(rig.in,
                         "\x03"
                         "err",
                         4),
        4);
    assert_got(&rig,
        "\x82\x04\x02"
        "err",
        6);
    shut(&rig.in);
    assert_got(&rig, "\x82\x23" SUCCESS "\x88\x02\x03\xe8", sizeof SUCCESS + 5);
    rig_deinit(&rig);
}

/* echo x | kubectl attach -i: the container goes on, and may go on speaking. */
static void who_is_attached_leaves_with_the_end_of_the_input(void **cmocka_state)
{
    char text[64];
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, 0);
    upgrade(&rig, "/attach/n/p/c?output=1&input=1", "v5.channel.k8s.io");
    posix_world_run_until(&rig.node.world, &rig.in, 0);
    say(&rig, bytes_of("\x00x", 2));
    say(&rig, bytes_of("\xff\x00", 2));
    posix_world_run_for(&rig.node.world, 10);
    assert_int_equal(read(rig.in, text, sizeof text), 1);
    assert_int_equal(write(rig.in, "\x02out", 4), 4);
    assert_got(&rig, "\x82\x04\x01out", 6);
    assert_got(&rig, "\x82\x23" SUCCESS "\x88\x02\x03\xe8", sizeof SUCCESS + 5);
    rig_deinit(&rig);
}

static void what_is_no_upgrade_is_refused(void **cmocka_state)
{
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, 0);
    node_rig_ask(&rig.node, "/exec/n/p/c?command=a&output=1", "", false);
    node_rig_finish(&rig.node);
    assert_int_equal(rig.node.code, 400);
    assert_non_null(strstr((const char *)rig.node.body.base, "Upgrade request required"));
    rig_deinit(&rig);
}

static void an_attach_is_released_when_its_client_leaves(void **cmocka_state)
{
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig, 0);
    for (int i = 0; i < 3; i++) {
        upgrade(&rig, "/attach/n/p/c?output=1", "v5.channel.k8s.io");
        posix_world_run_until(&rig.node.world, &rig.in, 0);
        env_stream_destroy(&rig.node.stream);
        while (poll(&(struct pollfd){.fd = rig.in}, 1, 0) == 0) { /* Until POLLHUP. */
            posix_world_run_for(&rig.node.world, 1);
        }
        shut(&rig.in);
    }
    rig_deinit(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_attach_is_released_when_its_client_leaves),
        cmocka_unit_test(a_command_speaks_and_ends_with_its_exit_code),
        cmocka_unit_test(input_reaches_the_command_and_ends),
        cmocka_unit_test(a_terminal_has_the_clients_size),
        cmocka_unit_test(what_holds_the_output_is_waited_for_a_while),
        cmocka_unit_test(a_client_that_goes_away_hangs_up),
        cmocka_unit_test(a_command_gets_all_that_its_client_sent_before_it_left),
        cmocka_unit_test(a_node_ends_while_a_command_runs),
        cmocka_unit_test(a_command_that_cannot_run_says_why),
        cmocka_unit_test(a_container_is_attached_to),
        cmocka_unit_test(who_is_attached_leaves_with_the_end_of_the_input),
        cmocka_unit_test(what_is_no_upgrade_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
