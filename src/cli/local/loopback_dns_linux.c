/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/loopback_dns_linux.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mount.h>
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

#define DOCKER_RESOLVER "127.0.0.11"

struct resolvers {
    char addresses[RESOLVER_SERVERS_MAX][ENV_ADDRESS_MAX];
    size_t count;
    char for_pods[ENV_ADDRESS_MAX]; /* Empty unless the resolver is Docker's. */
};

static void find_resolvers(struct bytes text, const char *node_address, struct resolvers *resolvers)
{
    struct resolver_file file;

    resolver_file_read(text, &file);
    for (size_t i = 0; i < file.servers.count && resolvers->count < RESOLVER_SERVERS_MAX; i++) {
        struct bytes server = file.servers.items[i];
        bool is_v6 = text_is(server, "::1");

        if (is_v6 || (server.size > 4 && memcmp(server.base, "127.", 4) == 0)) {
            snprintf(resolvers->addresses[resolvers->count++], ENV_ADDRESS_MAX,
                is_v6 ? "[%.*s]:53" : "%.*s:53", TEXT_OF(server));
        }
    }
    if (file.servers.count == 1 && text_is(file.servers.items[0], DOCKER_RESOLVER)) {
        snprintf(resolvers->for_pods, ENV_ADDRESS_MAX, "%s:53", node_address);
    }
}

/* Mount a copy of `text` over `resolv_conf`, with `node_address` as its only name server. */
static bool replace_file(
    const char *resolv_conf, struct bytes text, const char *node_address, const char *data_dir)
{
    AUTO(folder_close) int fd = -1;
    char path[FOLDER_PATH_MAX];
    struct bytes line;
    bool is_written;

    if (folder_path(path, NULL, "%s/resolv.conf", data_dir) != ERR_OK) {
        return false;
    }
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    is_written = fd >= 0 && dprintf(fd, "nameserver %s\n", node_address) > 0;
    while (is_written && text_next(&text, '\n', &line)) {
        is_written =
            text_begins(text_trim(line), "nameserver") || dprintf(fd, "%.*s\n", TEXT_OF(line)) > 0;
    }
    return is_written && mount(path, resolv_conf, NULL, MS_BIND, NULL) == 0;
}

/* Start a DNS server on `address`. That can equal `upstream` without a loop, because relay()
 * makes the forwarder use another network namespace. */
static void listen_at(
    struct env *env, const struct dns_table *table, const char *address, const char *upstream)
{
    struct dns_server_options options = {.env = env, .address = address, .table = table};
    struct error error = {0};
    struct dns_server *server;
    enum err err = dns_forwarder_create(env, &options.forwarder);

    if (err == ERR_OK) {
        dns_forwarder_set_resolvers(options.forwarder, &upstream, 1);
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
        listen_at(env, table, resolvers->addresses[i], resolvers->addresses[i]);
    }
    if (resolvers->for_pods[0] != '\0') {
        listen_at(env, table, resolvers->for_pods, resolvers->addresses[0]);
    }
    if (setns(machine_netns, CLONE_NEWNET) != 0 || write(ready, "", 1) != 1) {
        _exit(1);
    }
    env_posix_run(env);
    _exit(0);
}

void loopback_dns_linux_start(
    const char *resolv_conf, int machine_netns, const char *node_address, const char *data_dir)
{
    AUTO(folder_close) int fd = open(resolv_conf, O_RDONLY | O_CLOEXEC);
    uint8_t content[NODE_RESOLVER_SIZE_MAX];
    const ssize_t size = fd < 0 ? 0 : read(fd, content, sizeof content);
    const struct bytes text = bytes_of(content, size < 0 ? 0 : (size_t)size);
    struct resolvers resolvers = {0};
    int ready[2] = {-1, -1};
    char byte;

    find_resolvers(text, node_address, &resolvers);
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
    } else if (resolvers.for_pods[0] != '\0' &&
               !replace_file(resolv_conf, text, node_address, data_dir)) {
        trace(TRACE_WARNING, "node", "cannot replace %s: pods with dnsPolicy Default have no DNS",
            resolv_conf);
    }
    folder_close(&ready[0]);
}
