/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/up_host_linux.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/network/forward_rules_linux.h"
#include "agent/network/nftables_linux.h"
#include "agent/runtime/cgroup_root_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "cli/local/host_firewall_linux.h"

#define CGROUPS "/sys/fs/cgroup"
#define FORWARD "/proc/sys/net/ipv4/ip_forward"

enum {
    NETWORK = 10 << 24 | 201 << 16, /* 10.201.0.0 */
    PODS = 10 << 24 | 244 << 16,    /* The cluster's default network of pods. */
    PODS_PREFIX = 16,
    PREFIX = 24,
    PREFIX6 = 64,
    GATEWAY_HOST = 1,
    NODE_HOST = 10, /* Node n is 10 + n. */
    FOLDERS_MAX = 16,
};

_Static_assert(NODE_HOST + UP_NODES_MAX < 255, "every node has an address");

/* -- Names and addresses ----------------------------------------------------------------------- */

void up_host_bridge(const struct up_record *record, char out[UP_HOST_NAME_MAX + 1])
{
    snprintf(out, UP_HOST_NAME_MAX + 1, "reckon%04x", record->name);
}

void up_host_link(const struct up_record *record, unsigned node, char out[UP_HOST_NAME_MAX + 1])
{
    snprintf(out, UP_HOST_NAME_MAX + 1, "rk%04xn%u", record->name, node % 1000);
}

void up_host_cgroup(const struct up_record *record, char out[UP_HOST_NAME_MAX + 1])
{
    snprintf(out, UP_HOST_NAME_MAX + 1, "reckon-%04x", record->name);
}

static uint32_t network_of(uint8_t subnet)
{
    return (uint32_t)NETWORK | (uint32_t)subnet << 8;
}

static void print_address(uint32_t address, char out[UP_HOST_ADDRESS_MAX])
{
    snprintf(out, UP_HOST_ADDRESS_MAX, "%u.%u.%u.%u", address >> 24, address >> 16 & 255,
        address >> 8 & 255, address & 255);
}

void up_host_gateway(const struct up_record *record, char out[UP_HOST_ADDRESS_MAX])
{
    print_address(network_of(record->subnet) | GATEWAY_HOST, out);
}

void up_host_address(const struct up_record *record, unsigned node, char out[UP_HOST_ADDRESS_MAX])
{
    print_address(network_of(record->subnet) | (NODE_HOST + node), out);
}

void up_host_add_ipv6(struct rtnetlink *rtnetlink, uint32_t link, const struct ip *address)
{
    const uint8_t *bytes = address->bytes;
    char text[IP_TEXT_MAX];
    struct error ignored;
    struct ip ip;

    (void)snprintf(text, sizeof text, "fd00:%u:%u:%u::%u", bytes[0], bytes[1], bytes[2], bytes[3]);
    CHECK(ip_read(bytes_of_string(text), &ip));
    (void)!rtnetlink_add_address(rtnetlink, link, &ip, PREFIX6, &ignored);
}

/* -- Choosing a network ------------------------------------------------------------------------ */

struct taken {
    bool subnets[256];
};

/* Whatever lies in ours, or holds ours, but for a default route and the like. */
static void take(struct taken *taken, const struct ip *address, uint8_t prefix)
{
    uint32_t host = ip_number(address);

    for (unsigned i = 0; i < 256 && address->size == IP_V4_SIZE; i++) {
        uint8_t bits = prefix < PREFIX ? prefix : PREFIX;
        uint32_t mask = bits == 0 ? 0 : UINT32_MAX << (32 - bits);
        if (prefix >= 8 && (host & mask) == (network_of((uint8_t)i) & mask)) {
            taken->subnets[i] = true;
        }
    }
}

static void take_address(void *data, uint32_t link, const struct ip *address, uint8_t prefix)
{
    (void)link;
    take(data, address, prefix);
}

static void take_route(void *data, const struct rtnetlink_route *route)
{
    take(data, &route->network, route->prefix);
}

enum err up_host_choose(uint8_t *subnet, struct error *error)
{
    AUTO(rtnetlink_close) struct rtnetlink host = {0};
    struct taken taken = {0};
    enum err err = rtnetlink_open(&host, error);

    if (err == ERR_OK) {
        err = rtnetlink_list_addresses(&host, take_address, &taken, error);
    }
    if (err == ERR_OK) {
        err = rtnetlink_list_routes(&host, take_route, &taken, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    for (unsigned i = 0; i < 256; i++) {
        uint8_t candidate = (uint8_t)(*subnet + i);
        if (!taken.subnets[candidate]) {
            *subnet = candidate;
            return ERR_OK;
        }
    }
    return error_set(
        error, ERR_EXISTS, "every subnet of 10.201.0.0/16 is already in use on this machine");
}

/* -- The bridge -------------------------------------------------------------------------------- */

static enum err open_bridge(struct rtnetlink *host, const struct up_record *record,
    uint32_t *out_index, struct error *error)
{
    char name[UP_HOST_NAME_MAX + 1];
    struct ip address = ip_of_v4(network_of(record->subnet) | GATEWAY_HOST);
    enum err err;

    up_host_bridge(record, name);
    err = rtnetlink_add_bridge(host, name, error);
    if (err == ERR_FORBIDDEN) {
        return error_set(error, err,
            "nodes require root (CAP_NET_ADMIN, CAP_SYS_ADMIN); use --nodes 0 to run only servers");
    }
    if (err != ERR_OK && err != ERR_EXISTS) {
        return err;
    }
    err = rtnetlink_find(host, name, out_index, error);
    if (err == ERR_OK) {
        err = rtnetlink_add_address(host, *out_index, &address, PREFIX, error);
    }
    if (err == ERR_OK) {
        up_host_add_ipv6(host, *out_index, &address);
    }
    return err == ERR_OK ? rtnetlink_set_up(host, *out_index, error) : err;
}

struct owner {
    const struct rtnetlink_route *wanted;
    uint32_t link; /* Where it leads; 0: nowhere yet. */
};

static void find_owner(void *data, const struct rtnetlink_route *route)
{
    struct owner *owner = data;

    if (ip_compare(&route->network, &owner->wanted->network) == 0 &&
        route->prefix == owner->wanted->prefix) {
        owner->link = route->link;
    }
}

static enum err open_route(struct rtnetlink *host, const struct rtnetlink_route *route,
    bool *out_is_routed, struct error *error)
{
    struct owner owner = {.wanted = route};
    enum err err = rtnetlink_list_routes(host, find_owner, &owner, error);

    if (err == ERR_OK && owner.link == 0) {
        err = rtnetlink_add_route(host, route, error);
    }
    if (err == ERR_OK) {
        *out_is_routed = owner.link == 0 || owner.link == route->link;
    }
    return err;
}

/* In a container, its processes must leave the root cgroup before pods can have limits. Nodes
 * cannot move them, because each has a PID namespace of its own. */
static enum err enable_controllers(struct error *error)
{
    enum err err;

    if (!cgroup_root_is_v2(CGROUP_ROOT)) {
        return ERR_OK;
    }
    err = cgroup_root_check(CGROUP_ROOT, CGROUP_ROOT_CONTROLLERS, error);
    return err == ERR_OK ? cgroup_root_enable(CGROUP_ROOT, CGROUP_ROOT_CONTROLLERS, error) : err;
}

enum err up_host_open(const struct up_record *record, bool *out_is_routed, struct error *error)
{
    AUTO(rtnetlink_close) struct rtnetlink host = {0};
    struct rtnetlink_route route = {.network = ip_of_v4(PODS), .prefix = PODS_PREFIX};
    struct error ignored = {0};
    enum err err = enable_controllers(error);

    if (err == ERR_OK) {
        err = rtnetlink_open(&host, error);
    }
    if (err == ERR_OK) {
        err = open_bridge(&host, record, &route.link, error);
    }
    if (err == ERR_OK) {
        err = open_route(&host, &route, out_is_routed, error);
    }
    if (err != ERR_OK && up_host_close(record, &ignored) != ERR_OK) {
        error_prefix(error, "%s, while cleaning up after", ignored.text);
    }
    return err;
}

/* -- The way out ------------------------------------------------------------------------------- */

bool up_host_forwards(void)
{
    int file = open(FORWARD, O_RDONLY | O_CLOEXEC);
    char digit = '0';
    bool does = file >= 0 && read(file, &digit, 1) == 1 && digit != '0';

    if (file >= 0) {
        close(file);
    }
    return does;
}

static enum err set_forwarding(bool does, struct error *error)
{
    int file = open(FORWARD, O_WRONLY | O_CLOEXEC);
    enum err err = ERR_OK;

    if (file < 0 || write(file, does ? "1\n" : "0\n", 2) != 2) {
        err = error_set(error, err_from_errno(errno), FORWARD ": %s", strerrordesc_np(errno));
    }
    if (file >= 0) {
        close(file);
    }
    return err;
}

static bool has_masquerade_rule(const char *table)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 16};
    struct error ignored;
    char command[64];

    snprintf(command, sizeof command, "list table ip %s", table);
    return nftables_ask(command, &text, &ignored) == ERR_OK && text.size > 0 &&
           memmem(text.base, text.size, "masquerade", strlen("masquerade")) != NULL;
}

enum err up_host_lead_out(const struct up_record *record, struct error *error)
{
    char name[UP_HOST_NAME_MAX + 1];
    char network[UP_HOST_ADDRESS_MAX];
    char text[512];
    enum err err = up_host_forwards() ? ERR_OK : set_forwarding(true, error);

    if (err != ERR_OK) {
        return err;
    }
    up_host_bridge(record, name);
    print_address(network_of(record->subnet), network);
    snprintf(text, sizeof text,
        "table ip %s\ndelete table ip %s\ntable ip %s {\n"
        " chain postrouting { type nat hook postrouting priority 100;"
        " ip saddr %s/%d oifname != { \"%s\", \"lo\" } masquerade; }\n}\n",
        name, name, name, network, PREFIX, name);
    err = has_masquerade_rule(name) ? ERR_OK : nftables_run(text, error);
    return err == ERR_OK ? forward_rules_open(name, error) : err;
}

/* -- Closing ----------------------------------------------------------------------------------- */

static int remove_folder(const char *path, const struct stat *stat, int type, struct FTW *walk)
{
    (void)stat;
    (void)walk;
    if (type == FTW_DP && rmdir(path) != 0 && errno != ENOENT) {
        return errno;
    }
    return 0;
}

/* Control groups are folders whose files go with them; ours have no processes any more. */
static enum err remove_cgroups(const char *path, struct error *error)
{
    int code;

    if (access(path, F_OK) != 0) {
        return ERR_OK;
    }
    code = nftw(path, remove_folder, FOLDERS_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
    return code == 0 ? ERR_OK
                     : error_set(error, err_from_errno(code < 0 ? errno : code),
                           "cannot remove %s: %s", path, strerrordesc_np(code < 0 ? errno : code));
}

static enum err close_cgroups(const struct up_record *record, struct error *error)
{
    /* One hierarchy, or one per controller (cgroups(7)). */
    static const char *const folders[] = {CGROUPS, CGROUPS "/unified", CGROUPS "/systemd",
        CGROUPS "/cpu", CGROUPS "/cpuacct", CGROUPS "/cpu,cpuacct", CGROUPS "/cpuset",
        CGROUPS "/memory", CGROUPS "/devices", CGROUPS "/freezer", CGROUPS "/blkio",
        CGROUPS "/pids", CGROUPS "/net_cls", CGROUPS "/net_prio", CGROUPS "/net_cls,net_prio",
        CGROUPS "/perf_event", CGROUPS "/hugetlb", CGROUPS "/rdma", CGROUPS "/misc"};
    char name[UP_HOST_NAME_MAX + 1];
    char path[128];
    enum err err = ERR_OK;

    up_host_cgroup(record, name);
    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++) {
        enum err one;
        snprintf(path, sizeof path, "%s/%s", folders[i], name);
        one = remove_cgroups(path, error);
        err = err == ERR_OK ? one : err;
    }
    return err;
}

/* Links first lose their bridge; what a node that was killed has left goes by name. */
static enum err close_links(const struct up_record *record, struct error *error)
{
    AUTO(rtnetlink_close) struct rtnetlink host = {0};
    char name[UP_HOST_NAME_MAX + 1];
    uint32_t index;
    enum err err = rtnetlink_open(&host, error);

    for (unsigned i = 0; i <= record->nodes && err == ERR_OK; i++) {
        if (i == 0) {
            up_host_bridge(record, name);
        } else {
            up_host_link(record, i, name);
        }
        err = rtnetlink_find(&host, name, &index, error);
        if (err == ERR_OK) {
            err = rtnetlink_remove(&host, index, error);
        }
        /* The kernel may remove a dead node's link at the same time. */
        err = err == ERR_NOT_FOUND ? ERR_OK : err;
    }
    return err;
}

static void find_other(void *data, const struct rtnetlink_link *link)
{
    static const char *const prefixes[] = {"reckon", "docker", "br-", "podman", "cni", "virbr"};
    unsigned *bridges = data;

    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++) {
        *bridges += strncmp(link->name, prefixes[i], strlen(prefixes[i])) == 0;
    }
}

/* Another cluster, a container engine or a VPN may have started since, and need forwarding. */
static enum err close_way_out(const struct up_record *record, struct error *error)
{
    AUTO(rtnetlink_close) struct rtnetlink host = {0};
    char name[UP_HOST_NAME_MAX + 1];
    char text[128];
    unsigned bridges = 0;
    struct error ignored = {0};
    enum err err;

    up_host_bridge(record, name);
    snprintf(text, sizeof text, "table ip %s\ndelete table ip %s\n", name, name);
    /* Where the kernel has no packet filter there is no rule either. */
    err = nftables_run(text, &ignored);
    err = err == ERR_UNSUPPORTED ? ERR_OK : err;
    if (err == ERR_OK) {
        err = forward_rules_close(name, error);
    }
    if (err == ERR_OK && record->forwards) {
        err = rtnetlink_open(&host, error);
        if (err == ERR_OK) {
            err = rtnetlink_list_links(&host, find_other, &bridges, error);
        }
        if (err == ERR_OK && bridges == 0 && !host_firewall_masquerades()) {
            err = set_forwarding(false, error);
        }
    }
    return err;
}

/* The nodes' empty mount point /var/lib/kubelet stays. Removing it would detach the mount of a node
 * that another cluster is just starting. */
enum err up_host_close(const struct up_record *record, struct error *error)
{
    enum err (*const steps[])(const struct up_record *, struct error *) = {
        close_links, close_way_out, close_cgroups};
    struct error first = {0};

    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        struct error one = {0};
        if (steps[i](record, &one) != ERR_OK && first.code == ERR_OK) {
            first = one;
        }
    }
    *error = first;
    return first.code;
}

/* -- Small questions --------------------------------------------------------------------------- */

enum err up_host_program(char *out, struct error *error)
{
    ssize_t size = readlink("/proc/self/exe", out, PATH_MAX - 1);

    if (size < 0) {
        return error_set(
            error, err_from_errno(errno), "/proc/self/exe: %s", strerrordesc_np(errno));
    }
    out[size] = '\0';
    return ERR_OK;
}

enum err up_host_resolve(const char *path, char *out, struct error *error)
{
    return realpath(path, out) != NULL
               ? ERR_OK
               : error_set(error, err_from_errno(errno), "%s: %s", path, strerrordesc_np(errno));
}

/* Through the folder itself, and to its owner alone: nobody gets by it what was not theirs to
 * replace. */
enum err up_host_give(const char *path, struct error *error)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash == NULL ? path : slash + 1;
    char folder[PATH_MAX];
    struct stat owner;
    enum err err = ERR_OK;
    int fd;

    snprintf(folder, sizeof folder, "%.*s", slash == NULL ? 1 : (int)(slash - path) + 1,
        slash == NULL ? "." : path);
    fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &owner) != 0 ||
        (owner.st_uid != geteuid() &&
            fchownat(fd, name, owner.st_uid, owner.st_gid, AT_SYMLINK_NOFOLLOW) != 0)) {
        err = error_set(error, err_from_errno(errno), "%s: %s", path, strerrordesc_np(errno));
    }
    if (fd >= 0) {
        close(fd);
    }
    return err;
}

int up_host_pid(void)
{
    return (int)getpid();
}

enum err up_host_signal(int pid, int signal)
{
    return kill(pid, signal) == 0 ? ERR_OK : errno == ESRCH ? ERR_NOT_FOUND : err_from_errno(errno);
}
