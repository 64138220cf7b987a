/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node_space_linux.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/network/rtnetlink_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "cli/up_host_linux.h"

/* Each test has a machine of its own: a network namespace with a bridge. A node runs in a child,
 * with a shell for its agent, whose output comes through a pipe. */
static const struct up_record record = {.name = 0xab, .subnet = 7, .servers = 1, .nodes = 1};
static struct rtnetlink here;
static struct error error;
static pid_t node;
static int output;
static uint16_t registry; /* Port of one on the machine. */

static int set_up(void **cmocka_state)
{
    bool is_routed;

    (void)cmocka_state;
    error = (struct error){0};
    if (unshare(CLONE_NEWNET) != 0) {
        print_message("this needs the right to make namespaces (root)\n");
        return -1;
    }
    if (rtnetlink_open(&here, &error) != ERR_OK ||
        up_host_open(&record, &is_routed, &error) != ERR_OK) {
        print_message("%s\n", error.text);
        return -1;
    }
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    if (node > 0) {
        kill(node, SIGKILL);
        waitpid(node, NULL, 0);
        node = 0;
    }
    close(output);
    rtnetlink_close(&here);
    return 0;
}

static void run_child(const char *script, uint32_t early_ms)
{
    const char *const args[] = {"/bin/sh", "-c", script, NULL};
    char data[] = "/tmp/reckon-space-XXXXXX";
    const struct node_space_options options = {.bridge = "reckon00ab",
        .link = "rk00abn1",
        .address = "10.201.7.11",
        .gateway = "10.201.7.1",
        .registry = registry,
        .data = data,
        .args = args,
        .early_ms = early_ms};
    int exit_code = 99;

    if (mkdtemp(data) == NULL) {
        _exit(97);
    }
    if (node_space_run(&options, &exit_code, &error) != ERR_OK) {
        fprintf(stderr, "%s\n", error.text);
        _exit(98);
    }
    (void)!volume_disk_remove(data, &error);
    _exit(exit_code);
}

static void start(const char *script, uint32_t early_ms)
{
    int ends[2];

    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    node = fork();
    assert_true(node >= 0);
    if (node == 0) {
        dup2(ends[1], STDOUT_FILENO);
        run_child(script, early_ms);
    }
    close(ends[1]);
    output = ends[0];
}

/* Everything up to the line that says `last`, or to the end. */
static void read_until(const char *last, char *out, size_t size)
{
    size_t got = 0;

    out[0] = '\0';
    while (got + 1 < size && (last[0] == '\0' || strstr(out, last) == NULL)) {
        ssize_t count = read(output, out + got, size - 1 - got);
        if (count <= 0) {
            break;
        }
        got += (size_t)count;
        out[got] = '\0';
    }
}

static int await(void)
{
    int status = 0;

    assert_int_equal(waitpid(node, &status, 0), node);
    node = 0;
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void a_node_has_processes_and_a_network_of_its_own(void **cmocka_state)
{
    char text[4096];

    (void)cmocka_state;
    start("echo $PPID; cat /proc/sys/net/ipv4/ip_forward; ip -4 -br address show eth0;"
          "ip route show default; exit 7",
        60000);
    read_until("", text, sizeof text);
    /* The shell is a child of the first process. */
    assert_memory_equal(text, "1\n1\n", 4);
    assert_non_null(strstr(text, "10.201.7.11/24"));
    assert_non_null(strstr(text, "default via 10.201.7.1"));
    assert_int_equal(await(), 7);
    assert_int_equal(up_host_close(&record, &error), ERR_OK);
}

static void assert_restart(const char *ending, uint32_t early_ms)
{
    char path[] = "/tmp/reckon-space-XXXXXX";
    int file = mkstemp(path);
    char script[256];
    char text[4096];

    assert_true(file >= 0);
    snprintf(script, sizeof script,
        "if [ -s %s ]; then kill -0 $(cat %s) && echo alive; exec sleep 600;"
        "else sleep 600 & echo $! >%s; %s; fi",
        path, path, path, ending);
    start(script, early_ms);
    read_until("alive\n", text, sizeof text);
    assert_string_equal(text, "alive\n");
    assert_int_equal(kill(node, SIGTERM), 0);
    assert_int_not_equal(await(), 98);
    /* All that was inside is gone: nobody holds the pipe any more. */
    read_until("", text, sizeof text);
    close(file);
    assert_int_equal(unlink(path), 0);
}

static void an_agent_that_dies_comes_back_to_what_it_had_started(void **cmocka_state)
{
    (void)cmocka_state;
    assert_restart("exit 1", 0);
}

static void an_agent_that_is_killed_early_is_restarted(void **cmocka_state)
{
    (void)cmocka_state;
    assert_restart("kill -9 $$", 60000);
    close(output);
    assert_restart("exit 0", 60000);
}

static void a_signal_ends_the_agent_and_then_the_node(void **cmocka_state)
{
    char text[4096];

    (void)cmocka_state;
    start("trap 'echo end; exit 0' USR2; sleep 600 & echo begun; wait", 60000);
    read_until("begun\n", text, sizeof text);
    assert_int_equal(kill(node, SIGTERM), 0);
    read_until("", text, sizeof text);
    assert_string_equal(text, "end\n");
    assert_int_equal(await(), 0);
}

static void a_node_that_is_killed_leaves_nothing(void **cmocka_state)
{
    char text[4096];
    uint32_t link;

    (void)cmocka_state;
    start("(trap '' TERM; sleep 600) & echo begun; wait", 60000);
    read_until("begun\n", text, sizeof text);
    assert_int_equal(rtnetlink_find(&here, "rk00abn1", &link, &error), ERR_OK);
    assert_int_equal(kill(node, SIGKILL), 0);
    assert_int_equal(await(), -1);
    /* Ends when the last process inside is gone. */
    read_until("", text, sizeof text);
    assert_string_equal(text, "");
}

static void a_registry_of_the_machine_is_on_the_loopback_of_the_node(void **cmocka_state)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char script[256];
    char text[64];
    int stream;

    (void)cmocka_state;
    assert_int_equal(inet_pton(AF_INET, "10.201.7.1", &address.sin_addr), 1);
    assert_int_equal(bind(listener, (void *)&address, size), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (void *)&address, &size), 0);
    registry = ntohs(address.sin_port);
    snprintf(script, sizeof script,
        "bash -c 'read -r word </dev/tcp/127.0.0.1/%u; echo $word; exit 7'", registry);
    start(script, 60000);
    stream = accept(listener, NULL, NULL);
    assert_true(stream >= 0);
    assert_int_equal(write(stream, "word\n", 5), 5);
    read_until("", text, sizeof text);
    assert_string_equal(text, "word\n");
    assert_int_equal(await(), 7);
    registry = 0;
    close(stream);
    close(listener);
}

static void without_a_bridge_nothing_begins(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(up_host_close(&record, &error), ERR_OK);
    start("echo begun", 60000);
    assert_int_equal(await(), 98);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_node_has_processes_and_a_network_of_its_own, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            an_agent_that_dies_comes_back_to_what_it_had_started, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            an_agent_that_is_killed_early_is_restarted, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_signal_ends_the_agent_and_then_the_node, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_node_that_is_killed_leaves_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_registry_of_the_machine_is_on_the_loopback_of_the_node, set_up, tear_down),
        cmocka_unit_test_setup_teardown(without_a_bridge_nothing_begins, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
