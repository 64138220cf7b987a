/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/loopback_dns_linux.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "agent/dns/dns_server.h"
#include "agent/dns/node_resolver.h"
#include "agent/dns/resolver_file.h"
#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "base/trace.h"

struct resolvers {
    char addresses[RESOLVER_SERVERS_MAX][ENV_ADDRESS_MAX];
    size_t count;
};

static void find_resolvers(const char *path, struct resolvers *resolvers)
{
    AUTO(folder_close) int fd = open(path, O_RDONLY | O_CLOEXEC);
    uint8_t text[NODE_RESOLVER_SIZE_MAX];
    ssize_t size = fd < 0 ? 0 : read(fd, text, sizeof text);
    struct resolver_file file;

    resolver_file_read(bytes_of(text, size < 0 ? 0 : (size_t)size), &file);
    for (size_t i = 0; i < file.servers.count && resolvers->count < RESOLVER_SERVERS_MAX; i++) {
        struct bytes server = file.servers.items[i];
        bool is_v6 = text_is(server, "::1");

        if (is_v6 || (server.size > 4 && memcmp(server.base, "127.", 4) == 0)) {
            snprintf(resolvers->addresses[resolvers->count++], ENV_ADDRESS_MAX,
                is_v6 ? "[%.*s]:53" : "%.*s:53", TEXT_OF(server));
        }
    }
}

/* Start a DNS server on `address` that forwards queries to the same address. This is not a loop,
 * because relay() makes the forwarder use another network namespace. */
static void listen_at(struct env *env, const struct dns_table *table, const char *address)
{
    struct dns_server_options options = {.env = env, .address = address, .table = table};
    struct error error = {0};
    struct dns_server *server;
    enum err err = dns_forwarder_create(env, &options.forwarder);

    if (err == ERR_OK) {
        dns_forwarder_set_resolvers(options.forwarder, &address, 1);
        err = dns_server_create(&options, &server, &error);
    }
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "node", "cannot relay DNS to %s: %s", address,
            error.code != ERR_OK ? error.text : err_text(err));
    }
}

/* Listen in the node's network namespace, then switch to the machine's. A socket stays in the
 * namespace where it was created, so only the upstream sockets end up in the machine's. */
static _Noreturn void relay(const struct resolvers *resolvers, int machine_netns, int ready)
{
    uint8_t seed[SIPHASH_KEY_SIZE] = {0}; /* No random seed is needed for an empty table. */
    struct dns_table *table;
    struct env *env;

    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || env_posix_create(&env) != ERR_OK ||
        dns_table_create(seed, CLUSTER_CONFIG_DOMAIN, &table) != ERR_OK) {
        _exit(1);
    }
    for (size_t i = 0; i < resolvers->count; i++) {
        listen_at(env, table, resolvers->addresses[i]);
    }
    if (setns(machine_netns, CLONE_NEWNET) != 0 || write(ready, "", 1) != 1) {
        _exit(1);
    }
    env_posix_run(env);
    _exit(0);
}

void loopback_dns_linux_start(const char *resolv_conf, int machine_netns)
{
    struct resolvers resolvers = {0};
    int ready[2] = {-1, -1};
    char byte;

    find_resolvers(resolv_conf, &resolvers);
    if (resolvers.count == 0) {
        return;
    }
    if (pipe2(ready, O_CLOEXEC) == 0 && fork() == 0) {
        relay(&resolvers, machine_netns, ready[1]);
    }
    folder_close(&ready[1]);
    if (read(ready[0], &byte, 1) != 1) {
        trace(TRACE_WARNING, "node", "cannot start the DNS relay for the resolver at %s",
            resolvers.addresses[0]);
    }
    folder_close(&ready[0]);
}
