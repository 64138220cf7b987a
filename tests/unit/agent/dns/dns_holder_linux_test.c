/* SPDX-License-Identifier: Apache-2.0 */
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/confinement/child_linux.h"
#include "agent/dns/cluster_dns.h"
#include "agent/dns/dns_holder_linux.h"
#include "agent/images/folder_linux.h"
#include "support/own_network.h"
#include "support/posix_world.h"
#include "unit/unit.h"

enum { LINGER_MS = 20 };

static char dir[] = "/tmp/reckon-holder-XXXXXX";
static struct posix_world world;
static int replies, code;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    return own_network_enter();
}

static void on_answered(void *data, const struct env_peer *from, struct bytes message)
{
    (void)data, (void)from;
    code = message.size > 3 ? message.base[3] & 15 : -1;
    replies++;
}

/* One datagram, which is not repeated. Returns -1 if the port is closed. */
static int ask(const char *name)
{
    struct buffer message = {.size_max = DNS_MESSAGE_MAX};
    struct env_udp *udp;
    char address[32];

    (void)snprintf(address, sizeof address, "127.0.0.1:%d", CLUSTER_DNS_PORT);
    assert_int_equal(
        dns_message_write_query(&(struct dns_upstream_query){.question = {name, DNS_A}}, &message),
        ERR_OK);
    assert_int_equal(env_udp_connect(world.env, address, on_answered, NULL, &udp, NULL), ERR_OK);
    env_udp_send(udp, NULL, buffer_bytes(&message));
    posix_world_run_until(&world, &replies, replies + 1);
    env_udp_destroy(&udp);
    buffer_deinit(&message);
    return code;
}

static void (*start_holder)(struct dns_launcher *launcher, struct child_observer observer);
static int holders;

static void on_serving(struct dns_launcher *launcher, struct child_observer observer)
{
    start_holder(launcher, observer);
    holders++;
}

/* Run an agent that knows only `name`, until its service has a holder. */
static void run_agent(const char *name)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];
    struct dns_relay_options options = {.env = world.env};
    struct dns_relay *relay;

    assert_int_equal(dns_holder_linux_create(dir, &options.launcher, NULL), ERR_OK);
    start_holder = options.launcher->on_serving;
    options.launcher->on_serving = on_serving;
    assert_int_equal(dns_table_create(seed, "cluster.local", &options.table), ERR_OK);
    assert_int_equal(
        dns_table_restore(options.table, name, &(struct dns_value){.type = DNS_A}), ERR_OK);
    assert_int_equal(dns_relay_create(&options, &relay), ERR_OK);
    assert_int_equal(
        dns_relay_serve(relay, "127.0.0.1", CLUSTER_DNS_PORT, CLUSTER_DNS_PORT, NULL), ERR_OK);
    assert_int_not_equal(ask("cluster.local"), -1);
    posix_world_run_until(&world, &holders, 1);
    dns_relay_destroy(&relay);
    dns_table_destroy(&options.table);
    dns_holder_linux_destroy(&options.launcher);
}

/* An overloaded service may be killed by its holder before it exits by itself. */
static void await_holder_and_service(void)
{
    int status;

    for (int i = 0; i < 2; i++) {
        assert_true(wait(&status) > 0);
        assert_true(status == 0 || status == SIGKILL);
    }
}

TEST_WITH(a_service_answers_until_the_next_one_takes_over, set_up, NULL)
{
    assert_non_null(mkdtemp(dir));
    posix_world_init(&world);
    run_agent("first.cluster.local");
    assert_int_equal(ask("first.cluster.local"), DNS_FOUND);
    holders = 0;
    run_agent("second.cluster.local");
    await_holder_and_service();
    assert_int_equal(ask("first.cluster.local"), DNS_UNKNOWN);
    assert_int_equal(ask("second.cluster.local"), DNS_FOUND);

    dns_holder_linux_stop(dir);
    await_holder_and_service();
    assert_int_equal(ask("second.cluster.local"), -1);
    assert_int_equal(rmdir(dir), 0);
    posix_world_deinit(&world);
}

/* sleep stands in for conmon, which has the container's ID among its arguments. */
static pid_t start_container(void)
{
    char text[16];
    pid_t pid;

    assert_int_equal(folder_make("runtime/containers/1000", NULL), ERR_OK);
    assert_int_equal(symlink("/bin/sleep", "conmon"), 0);
    assert_int_equal(posix_spawn(&pid, "./conmon", NULL, NULL,
                         (char *[]){(char[]){"sleep"}, (char[]){"1000"}, NULL}, environ),
        0);
    (void)snprintf(text, sizeof text, "%d", pid);
    assert_int_equal(folder_write("runtime/containers/1000/conmon.pid", bytes_of_string(text), 0600,
                         false, NULL),
        ERR_OK);
    return pid;
}

TEST_WITH(without_its_agent_a_service_answers_while_a_container_runs, set_up, NULL)
{
    pid_t container, agent;
    int status;

    memcpy(dir + sizeof dir - 7, "XXXXXX", 6);
    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir), 0);
    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1), 0);
    container = start_container();
    holders = 0;
    agent = fork();
    posix_world_init(&world);
    if (agent == 0) {
        run_agent("first.cluster.local");
        _exit(0);
    }
    assert_int_equal(waitpid(agent, &status, 0), agent);
    posix_world_run_for(&world, 25 * LINGER_MS);
    code = ask("first.cluster.local");
    assert_int_equal(kill(container, SIGKILL), 0);
    assert_int_equal(waitpid(container, &status, 0), container);
    assert_int_equal(code, DNS_FOUND);
    await_holder_and_service();
    assert_int_equal(ask("first.cluster.local"), -1);
    assert_int_equal(chdir("/"), 0);
    assert_int_equal(folder_remove(dir, NULL), ERR_OK);
    posix_world_deinit(&world);
}

int main(int argc, char **argv)
{
    child_dispatch(argc, argv);
    if (argc == 2 && strcmp(argv[0], DNS_HOLDER_NAME) == 0) {
        dns_holder_linux_run(argv[1], LINGER_MS);
    }
    return unit_run(NULL, NULL);
}
