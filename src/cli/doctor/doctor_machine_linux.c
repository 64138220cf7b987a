/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/doctor_machine_linux.h"

#include <arpa/inet.h>
#include <limits.h>
#include <net/if.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <sys/timex.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/network/nftables_linux.h"
#include "agent/runtime/cgroup_linux.h"
#include "agent/runtime/cgroup_root_linux.h"
#include "agent/runtime/command_linux.h"
#include "base/auto.h"
#include "base/library.h"
#include "base/text.h"
#include "cli/doctor/port_owner_linux.h"

/* A new server needs 128 MiB for its write-ahead log, plus space for the growing archive. */
enum { DISK_MIN_MIB = 256, DISK_RECOMMENDED_MIB = 2048 };

/* For the files of a new server. */
enum { INODES_MIN = 16 };

/* Enough for 110 pods with two containers each, their exec probes, and other programs. */
enum { INOTIFY_RECOMMENDED = 512 };

__attribute__((format(printf, 2, 3))) static void describe(
    struct doctor_finding *finding, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(finding->text, sizeof finding->text, format, args);
    va_end(args);
}

__attribute__((format(printf, 2, 3))) static void advise(
    struct doctor_finding *finding, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(finding->next, sizeof finding->next, format, args);
    va_end(args);
}

/* -- Checks ------------------------------------------------------------------------------------ */

static void check_root(const char *dir, struct doctor_finding *finding)
{
    if (geteuid() == 0) {
        describe(finding, "reckon is running as root");
        return;
    }
    finding->state = DOCTOR_ERROR;
    describe(finding, "nodes require root; use --nodes 0 to run only servers");
    advise(finding, "sudo reckon up --data %s", dir);
}

static void check_runtime(const char *dir, struct doctor_finding *finding)
{
    char path[PATH_MAX];
    bool has_runtime =
        command_find("runc", path, sizeof path) || command_find("crun", path, sizeof path);
    bool has_conmon = command_find("conmon", path, sizeof path);
    bool has_nft = command_find("nft", path, sizeof path);
    char missing[32];

    (void)dir;
    if (has_runtime && has_conmon && has_nft) {
        describe(finding, "conmon, nft and an OCI runtime (runc or crun) are installed");
        return;
    }
    (void)snprintf(missing, sizeof missing, "%s%s%s", has_runtime ? "" : " runc",
        has_conmon ? "" : " conmon", has_nft ? "" : " nftables");
    finding->state = DOCTOR_ERROR;
    describe(finding, "containers cannot run; not installed:%s", missing);
    advise(finding, "apt install%s", missing);
}

static bool file_has(const char *path, const char *word)
{
    char line[512];
    bool is_found = false;
    FILE *file = fopen(path, "re");

    while (file != NULL && !is_found && fgets(line, sizeof line, file) != NULL) {
        is_found = strstr(line, word) != NULL;
    }
    if (file != NULL) {
        fclose(file);
    }
    return is_found;
}

/* Whether overlayfs is loaded or installed as a module, which the first mount would load. */
static bool has_overlay(void)
{
    struct utsname system;
    char path[PATH_MAX];

    if (file_has("/proc/filesystems", "overlay")) {
        return true;
    }
    return uname(&system) == 0 &&
           snprintf(path, sizeof path, "/lib/modules/%s/modules.dep", system.release) > 0 &&
           file_has(path, "/overlay.ko");
}

static void check_kernel(const char *dir, struct doctor_finding *finding)
{
    int netfilter = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, 12 /* NETLINK_NETFILTER */);
    bool has_namespaces = access("/proc/self/ns/net", F_OK) == 0 &&
                          access("/proc/self/ns/mnt", F_OK) == 0 &&
                          access("/proc/self/ns/pid", F_OK) == 0;

    (void)dir;
    if (netfilter >= 0) {
        close(netfilter);
    }
    if (has_namespaces && netfilter >= 0 && has_overlay()) {
        describe(finding, "namespaces, overlayfs and nftables are available");
        return;
    }
    finding->state = DOCTOR_WARNING;
    if (!has_namespaces) {
        describe(finding, "the running kernel does not provide namespaces");
        advise(finding, "uname -r");
    } else if (netfilter < 0) {
        describe(finding, "the running kernel does not provide nftables");
        advise(finding, "modprobe nf_tables");
    } else {
        describe(finding, "the running kernel does not provide overlayfs");
        advise(finding, "modprobe overlay");
    }
}

static void check_cgroups(const char *dir, struct doctor_finding *finding)
{
    AUTO(cgroup_destroy) struct cgroup *cgroup = NULL;
    struct error error = {0};

    (void)dir;
    if (cgroup_create(CGROUP_PARENT_DEFAULT, &cgroup, &error) == ERR_OK &&
        (!cgroup_is_v2(cgroup) ||
            cgroup_root_check(CGROUP_ROOT, CGROUP_ROOT_CONTROLLERS, &error) == ERR_OK)) {
        describe(finding, "cgroup v%d", cgroup_is_v2(cgroup) ? 2 : 1);
        return;
    }
    finding->state = DOCTOR_WARNING;
    describe(finding, "pods cannot start: %s", error.text);
    advise(finding, "cat /proc/cgroups");
}

/* Run statvfs() on `dir`, or on its nearest existing ancestor. */
static bool stat_filesystem(const char *dir, struct statvfs *out_status)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s", dir);
    while (statvfs(path, out_status) != 0) {
        char *end = strrchr(path, '/');
        if (end == NULL || path[1] == '\0') {
            return statvfs(".", out_status) == 0;
        }
        end[end == path] = '\0';
    }
    return true;
}

static void check_disk(const char *dir, struct doctor_finding *finding)
{
    struct statvfs status;
    unsigned long long free_mib;

    if (!stat_filesystem(dir, &status)) {
        finding->state = DOCTOR_WARNING;
        describe(finding, "%s: cannot determine the free disk space", dir);
        return;
    }
    free_mib = (unsigned long long)status.f_bavail * status.f_frsize >> 20;
    describe(finding, "%s has %llu MiB of free disk space (%u MiB recommended)", dir, free_mib,
        DISK_RECOMMENDED_MIB);
    /* Btrfs counts no inodes, and XFS has none left whenever its blocks are used up. */
    if (status.f_files > 0 && status.f_favail < INODES_MIN && free_mib > 0) {
        finding->state = DOCTOR_ERROR;
        describe(finding,
            "%s has %llu free inodes, although %llu MiB of disk space are free; delete files that "
            "are not needed",
            dir, (unsigned long long)status.f_favail, free_mib);
        advise(finding, "df -i");
    } else if (free_mib < DISK_RECOMMENDED_MIB) {
        finding->state = free_mib < DISK_MIN_MIB ? DOCTOR_ERROR : DOCTOR_WARNING;
        describe(finding,
            "%s has %llu MiB of free disk space (%u MiB recommended); use --data DIR to choose "
            "another location",
            dir, free_mib, DISK_RECOMMENDED_MIB);
        advise(finding, "df -h");
    }
}

static bool is_port_in_use(uint16_t port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int on = 1;
    bool is_free;

    if (fd < 0) {
        return false;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    is_free = bind(fd, (struct sockaddr *)&address, sizeof address) == 0;
    close(fd);
    return !is_free;
}

static void check_ports(const char *dir, struct doctor_finding *finding)
{
    static const struct {
        uint16_t port;
        const char *flag;
    } ports[] = {{7420, "--listen"}, {6443, "--api"}, {10250, "--port"}};

    (void)dir;
    describe(finding, "ports 7420, 6443 and 10250 are free or used by reckon");
    for (size_t i = 0; i < sizeof ports / sizeof ports[0]; i++) {
        if (is_port_in_use(ports[i].port) && !port_owner_is(ports[i].port, "reckon") &&
            !port_owner_is(ports[i].port, "kubelet")) {
            finding->state = DOCTOR_WARNING;
            describe(finding, "port %u is in use by another program%s; choose another port with %s",
                ports[i].port, geteuid() == 0 ? "" : " or user", ports[i].flag);
            advise(finding, "ss -ltnp sport = :%u", ports[i].port);
            return;
        }
    }
}

/* Docker drops forwarded traffic other than its own. Nodes add rules that allow pod traffic
 * (forward_rules_linux.h), but cannot do so with iptables-legacy, whose tables nft(8) does not
 * see. */
static void check_docker(const char *dir, struct doctor_finding *finding)
{
    AUTO(buffer_deinit) struct buffer chain = {.size_max = 1 << 20};
    struct error error;

    (void)dir;
    if (if_nametoindex("docker0") == 0) {
        describe(finding, "no Docker firewall found");
    } else if (geteuid() != 0) {
        describe(finding, "checking Docker's firewall requires root");
    } else if (!file_has("/proc/thread-self/net/ip_tables_names", "filter") ||
               nftables_ask("list chain ip filter DOCKER-USER", &chain, &error) == ERR_OK) {
        describe(finding, "Docker's firewall lets pod traffic through");
    } else {
        finding->state = DOCTOR_WARNING;
        describe(finding, "Docker's firewall may drop traffic from pods to other machines");
        advise(finding, "iptables-legacy -I DOCKER-USER -i reckon+ -j ACCEPT && "
                        "iptables-legacy -I DOCKER-USER -o reckon+ -j ACCEPT");
    }
}

static void check_clock(const char *dir, struct doctor_finding *finding)
{
    struct timex status = {0};

    (void)dir;
    if (adjtimex(&status) != TIME_ERROR) {
        describe(finding, "the clock is synchronized");
        return;
    }
    finding->state = DOCTOR_WARNING;
    describe(finding, "the clock is not synchronized: certificates and leases depend on it");
    advise(finding, "apt install systemd-timesyncd && timedatectl set-ntp true");
}

static void check_libraries(const char *dir, struct doctor_finding *finding)
{
    struct error error;

    (void)dir;
    if (library_load("libcurl.so.4", NULL, 0, NULL, &error) == ERR_OK) {
        describe(finding, "all libraries that nodes need are installed");
        return;
    }
    finding->state = DOCTOR_WARNING;
    describe(finding, "nodes need the missing library libcurl.so.4");
    advise(finding, "apt install libcurl4");
}

static void check_inotify(const char *dir, struct doctor_finding *finding)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 64};
    struct bytes rest;
    struct bytes line;
    struct error error;
    uint64_t limit = 0;

    (void)dir;
    (void)!folder_read("/proc/sys/fs/inotify/max_user_instances", &text, &error);
    rest = buffer_bytes(&text);
    if (!text_next(&rest, '\n', &line) || !text_read_uint(line, &limit)) {
        describe(finding, "the limit on inotify instances is not visible here");
        return;
    }
    describe(finding, "fs.inotify.max_user_instances is %llu; each container needs one",
        (unsigned long long)limit);
    if (limit < INOTIFY_RECOMMENDED) {
        finding->state = DOCTOR_WARNING;
        advise(finding, "sysctl -w fs.inotify.max_user_instances=8192");
    }
}

/* reckon does not need kubectl on this machine, so a missing one causes no warning. */
static void check_kubectl(const char *dir, struct doctor_finding *finding)
{
    char path[PATH_MAX];

    (void)dir;
    if (command_find("kubectl", path, sizeof path)) {
        describe(finding, "kubectl is installed");
    } else {
        describe(
            finding, "kubectl is not installed; Debian has it in the package kubernetes-client");
    }
}

/* -- Entry points ------------------------------------------------------------------------------ */

void doctor_machine_check(const char *dir, doctor_finding_fn on_finding, void *data)
{
    static const struct {
        const char *name;
        void (*run)(const char *dir, struct doctor_finding *finding);
    } checks[] = {{"root", check_root}, {"runtime", check_runtime}, {"kernel", check_kernel},
        {"cgroups", check_cgroups}, {"disk", check_disk}, {"ports", check_ports},
        {"docker", check_docker}, {"clock", check_clock}, {"libraries", check_libraries},
        {"inotify", check_inotify}, {"kubectl", check_kubectl}};

    for (size_t i = 0; i < sizeof checks / sizeof checks[0]; i++) {
        struct doctor_finding finding = {.name = checks[i].name};
        checks[i].run(dir, &finding);
        on_finding(data, &finding);
    }
}

bool doctor_machine_stops_up(const char *dir, bool has_nodes, struct doctor_finding *out_finding)
{
    *out_finding = (struct doctor_finding){.name = "disk"};
    check_disk(dir, out_finding);
    if (out_finding->state != DOCTOR_ERROR && has_nodes) {
        *out_finding = (struct doctor_finding){.name = "root"};
        check_root(dir, out_finding);
    }
    if (out_finding->state != DOCTOR_ERROR && has_nodes) {
        *out_finding = (struct doctor_finding){.name = "runtime"};
        check_runtime(dir, out_finding);
    }
    return out_finding->state == DOCTOR_ERROR;
}
