/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the cluster DNS server with dnsmasq and unbound, on loopback with the same records.
 *
 * Each server has one thread; reckon's runs in the confined child, and its agent's CPU time counts
 * too. This process sends the server A queries for random names, with
 * a fixed number in flight. "answers on one core" is the number of answers divided by the server's
 * CPU time, so it does not depend on other load on the machine.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "agent/confinement/child_service_linux.h"
#include "agent/dns/child/dns_relay.h"
#include "agent/dns/child/dns_service.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/tree.h"
#include "support/report.h"

#define DOMAIN ".default.svc." CLUSTER_CONFIG_DOMAIN

enum { NAMES = 10000, WINDOW = 64, MESSAGE_MAX = 1500, PATH_SIZE = 256, READY_S = 20 };

enum server { SERVER_OURS, SERVER_DNSMASQ, SERVER_UNBOUND, SERVERS };

static const char *const server_names[SERVERS] = {"reckon", "dnsmasq", "unbound"};

static char folder[] = "/tmp/bench-names-XXXXXX";

/* -- Servers ----------------------------------------------------------------------------------- */

static void name_of(unsigned i, char out_name[64])
{
    snprintf(out_name, 64, "service-%u" DOMAIN, i);
}

static struct in_addr address_of(unsigned i)
{
    return (struct in_addr){htonl(0x0a600000 + 256 + i)};
}

static void add_service(struct dns_table *table, struct tree *tree, unsigned i)
{
    struct doc *service = arena_alloc(tree->arena, sizeof *service);
    struct doc spec = doc_object();
    struct bytes key = text_format(tree->arena, "default/service-%u", i);

    CHECK(service != NULL);
    *service = doc_object();
    tree_set(tree, &spec, "clusterIP", tree_format(tree, "%s", inet_ntoa(address_of(i))));
    tree_set(tree, service, "spec", spec);
    CHECK(tree->err == ERR_OK);
    CHECK(dns_table_set_service(table, key, service) == ERR_OK);
}

static struct child service;
static uint16_t service_port;
static int service_pids[2]; /* A pipe that tells the client which process answers. */

/* Like dns_holder_linux.c, but without a holder: the service exits with this process. */
static enum err start_service(struct child_launcher *launcher, struct env *env,
    struct env_stream **out_stream, struct error *error)
{
    const struct sockaddr_in at = {.sin_family = AF_INET,
        .sin_port = htons(service_port),
        .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fds[DNS_SERVICE_FDS], lifeline[2];

    CHECK(pipe(lifeline) == 0);
    fds[DNS_SERVICE_UDP] = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    fds[DNS_SERVICE_TCP] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    fds[DNS_SERVICE_LIFELINE] = lifeline[0];
    CHECK(bind(fds[DNS_SERVICE_UDP], (const struct sockaddr *)&at, sizeof at) == 0);
    CHECK(child_service_spawn(
              &(struct child_options){
                  .name = launcher->name, .fds = fds, .fd_count = DNS_SERVICE_FDS},
              env, &service, out_stream, error) == ERR_OK);
    CHECK(write(service_pids[1], &service.pid, sizeof service.pid) == sizeof service.pid);
    return ERR_OK;
}

static int stop_service(struct child_launcher *launcher)
{
    fprintf(stderr, "%s has failed\n", launcher->name);
    abort();
}

/* Run the agent's part of reckon's DNS server until the process is killed. */
static void serve(uint16_t port)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE] = "names";
    struct dns_launcher launcher = {
        .child = {.name = DNS_SERVICE_NAME, .start = start_service, .stop = stop_service}};
    struct dns_relay_options options = {.launcher = &launcher};
    struct dns_relay *relay;
    struct arena arena;
    struct tree tree;

    arena_init(&arena, 64 << 20);
    tree_init(&tree, &arena);
    trace_set_level(TRACE_WARNING);
    service_port = port;
    CHECK(env_posix_create(&options.env) == ERR_OK);
    CHECK(dns_table_create(seed, CLUSTER_CONFIG_DOMAIN, &options.table) == ERR_OK);
    for (unsigned i = 0; i < NAMES; i++) {
        add_service(options.table, &tree, i);
    }
    CHECK(dns_relay_create(&options, &relay) == ERR_OK);
    CHECK(dns_relay_serve(relay, "127.0.0.1", port, 0, NULL) == ERR_OK);
    env_posix_run(options.env);
}

static FILE *open_file(const char *name, char out_path[PATH_SIZE])
{
    FILE *file;

    snprintf(out_path, PATH_SIZE, "%s/%s", folder, name);
    file = fopen(out_path, "we");
    CHECK(file != NULL);
    return file;
}

static void run_dnsmasq(uint16_t port)
{
    char path[PATH_SIZE], hosts[PATH_SIZE + 16], port_text[32], name[64];
    FILE *file = open_file("hosts", path);

    for (unsigned i = 0; i < NAMES; i++) {
        name_of(i, name);
        fprintf(file, "%s %s\n", inet_ntoa(address_of(i)), name);
    }
    CHECK(fclose(file) == 0);
    snprintf(hosts, sizeof hosts, "--addn-hosts=%s", path);
    snprintf(port_text, sizeof port_text, "--port=%u", port);
    execlp("dnsmasq", "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv",
        "--no-hosts", "--bind-interfaces", "--listen-address=127.0.0.1", "--user=root",
        "--pid-file=", "--log-facility=/dev/null", port_text, hosts, (char *)NULL);
}

static void run_unbound(uint16_t port)
{
    char path[PATH_SIZE], name[64];
    FILE *file = open_file("unbound.conf", path);

    fprintf(file,
        "server:\n num-threads: 1\n interface: 127.0.0.1@%u\n do-daemonize: no\n chroot: \"\"\n"
        " username: \"\"\n pidfile: \"\"\n use-syslog: no\n logfile: /dev/null\n"
        " module-config: \"iterator\"\n local-zone: \"" CLUSTER_CONFIG_DOMAIN ".\" static\n",
        port);
    for (unsigned i = 0; i < NAMES; i++) {
        name_of(i, name);
        fprintf(file, " local-data: \"%s. 5 IN A %s\"\n", name, inet_ntoa(address_of(i)));
    }
    fprintf(file, "remote-control:\n control-enable: no\n");
    CHECK(fclose(file) == 0);
    execlp("unbound", "unbound", "-d", "-c", path, (char *)NULL);
}

/* Returns a UDP port that is currently unused. */
static uint16_t free_port(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof at;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    CHECK(bind(fd, (const struct sockaddr *)&at, sizeof at) == 0);
    CHECK(getsockname(fd, (struct sockaddr *)&at, &size) == 0);
    close(fd);
    return ntohs(at.sin_port);
}

static pid_t start(enum server server, uint16_t port)
{
    pid_t pid = fork();

    CHECK(pid >= 0);
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (server == SERVER_OURS) {
            serve(port);
        } else if (server == SERVER_DNSMASQ) {
            run_dnsmasq(port);
        } else {
            run_unbound(port);
        }
        _exit(1);
    }
    return pid;
}

/* -- Queries ----------------------------------------------------------------------------------- */

struct client {
    int fd;
    struct buffer questions[NAMES];
    unsigned next;
};

static void ask(struct client *client)
{
    client->next = (client->next * 1103515245 + 12345) & 0x7fffffff;
    struct bytes question = buffer_bytes(&client->questions[(client->next >> 8) % NAMES]);
    (void)!send(client->fd, question.base, question.size, 0);
}

/* Wait for an answer. Returns false on timeout, because datagrams can be lost. */
static bool take(struct client *client)
{
    uint8_t message[MESSAGE_MAX];
    ssize_t size = recv(client->fd, message, sizeof message, 0);

    if (size <= 0) {
        return false;
    }
    CHECK(size > 12 && (message[3] & 15) == DNS_FOUND && message[7] == 1); /* One answer. */
    return true;
}

static void connect_client(struct client *client, uint16_t port)
{
    const struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const struct timeval patience = {.tv_usec = 100000};
    double begin_s = report_now_s();

    client->fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    CHECK(connect(client->fd, (const struct sockaddr *)&at, sizeof at) == 0);
    CHECK(setsockopt(client->fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) == 0);
    do { /* Wait until the server has loaded its records. */
        CHECK(report_now_s() - begin_s < READY_S);
        ask(client);
    } while (!take(client));
}

static double processor_s(pid_t pid)
{
    struct timespec time;
    clockid_t clock;

    CHECK(clock_getcpuclockid(pid, &clock) == 0);
    CHECK(clock_gettime(clock, &time) == 0);
    return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

static double server_s(pid_t pid)
{
    return processor_s(pid) + (service.pid != 0 ? processor_s(service.pid) : 0);
}

struct outcome {
    double rate, core_rate; /* Answers per second of wall time and of server CPU time. */
};

static struct outcome measure(struct client *client, pid_t pid, int window, double run_s)
{
    double begin_s = report_now_s(), processor_begin_s = server_s(pid);
    double count = 0, lasted_s;

    for (int i = 0; i < window; i++) {
        ask(client);
    }
    do {
        count += take(client);
        ask(client);
        lasted_s = report_now_s() - begin_s;
    } while (lasted_s < run_s);
    return (struct outcome){count / lasted_s, count / (server_s(pid) - processor_begin_s)};
}

static void run(struct client *client, struct report *report, enum server server, double run_s)
{
    static const struct {
        int window;
        const char *with[SERVERS]; /* The case's name for each compared server. */
    } cases[] = {
        {1, {NULL, "1 under way, dnsmasq", "1 under way, unbound"}},
        {WINDOW, {NULL, "64 under way, dnsmasq", "64 under way, unbound"}},
    };
    uint16_t port = free_port();
    pid_t pid = start(server, port);

    service.pid = 0;
    if (server == SERVER_OURS) {
        CHECK(read(service_pids[0], &service.pid, sizeof service.pid) == sizeof service.pid);
    }
    connect_client(client, port);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct outcome outcome = measure(client, pid, cases[i].window, run_s);
        for (int peer = SERVER_DNSMASQ; peer < SERVERS; peer++) {
            if (server == SERVER_OURS) {
                report_add(report, cases[i].with[peer], "answers", "1/s", outcome.rate);
                report_add(
                    report, cases[i].with[peer], "answers on one core", "1/s", outcome.core_rate);
            } else if (server == (enum server)peer) {
                report_add_peer(report, cases[i].with[peer], "answers", "1/s", server_names[peer],
                    outcome.rate);
                report_add_peer(report, cases[i].with[peer], "answers on one core", "1/s",
                    server_names[peer], outcome.core_rate);
            }
        }
    }
    close(client->fd);
    CHECK(kill(pid, SIGKILL) == 0);
    CHECK(waitpid(pid, NULL, 0) == pid);
}

int main(int argc, char **argv)
{
    AUTO(report_destroy) struct report *report = NULL;
    struct report_options options;
    static struct client client;
    struct error error;
    char name[64], path[PATH_SIZE];

    child_dispatch(argc, argv);
    CHECK(pipe2(service_pids, O_CLOEXEC) == 0);
    if (report_options_parse(&options, argc, argv, &error) != ERR_OK) {
        fprintf(stderr, "%s\n", error.text);
        return 2;
    }
    report = report_create("names", options.path);
    CHECK(mkdtemp(folder) != NULL);
    for (unsigned i = 0; i < NAMES; i++) {
        name_of(i, name);
        buffer_init(&client.questions[i], MESSAGE_MAX);
        CHECK(dns_message_write_query(
                  &(struct dns_upstream_query){.id = (uint16_t)i, .question = {name, DNS_A}},
                  &client.questions[i]) == ERR_OK);
    }
    for (int round = 0; round < (options.is_quick ? 1 : 5); round++) {
        for (int server = 0; server < SERVERS; server++) {
            run(&client, report, (enum server)server, options.is_quick ? 1 : 3);
        }
    }
    for (unsigned i = 0; i < NAMES; i++) {
        buffer_deinit(&client.questions[i]);
    }
    snprintf(path, sizeof path, "%s/hosts", folder);
    unlink(path);
    snprintf(path, sizeof path, "%s/unbound.conf", folder);
    unlink(path);
    rmdir(folder);
    if (report_finish(report, &error) != ERR_OK) {
        fprintf(stderr, "%s\n", error.text);
        return 1;
    }
    return 0;
}
