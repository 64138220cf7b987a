/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/host/host_linux.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <ifaddrs.h>
#include <limits.h>
#include <net/if.h>
#include <netdb.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "agent/host/container_memory_linux.h"
#include "agent/runtime/apparmor_linux.h"
#include "agent/runtime/cgroup_root_linux.h"
#include "agent/runtime/command_linux.h"

enum {
    FILE_MAX = 8192,
    LINK_LOCAL_PREFIX = 0xa9fe, /* 169.254.0.0/16 */
    PODS_MAX = 110,             /* As the kubelet's default. */
};

/* The file's beginning, NUL-ended; "" where it cannot be read. */
static void read_file(const char *path, char out_text[FILE_MAX])
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t size = fd < 0 ? -1 : read(fd, out_text, FILE_MAX - 1);

    out_text[size > 0 ? size : 0] = '\0';
    if (fd >= 0) {
        close(fd);
    }
}

static void read_line(const char *path, char out_text[HOST_TEXT_MAX])
{
    char text[FILE_MAX];

    read_file(path, text);
    text[strcspn(text, "\n")] = '\0';
    snprintf(out_text, HOST_TEXT_MAX, "%.*s", HOST_TEXT_MAX - 1, text);
}

/* A figure of /proc/meminfo in bytes. */
static int64_t read_memory(const char *name)
{
    char text[FILE_MAX];
    const char *at;

    read_file("/proc/meminfo", text);
    at = strstr(text, name);
    return at == NULL ? 0 : strtoll(at + strlen(name), NULL, 10) * 1024;
}

static struct host_room read_node_memory(void)
{
    struct host_room memory = {
        .size = read_memory("MemTotal:"), .free = read_memory("MemAvailable:")};
    struct container_memory container;

    if (container_memory_read(CGROUP_ROOT, memory.size, &container)) {
        const int64_t available = container.limit - container.used + container.inactive_file;

        memory.size = container.limit;
        memory.free = available < memory.free ? available : memory.free;
    }
    return memory;
}

/* Every thread counts against both limits. */
static int64_t read_pid_max(void)
{
    char text[FILE_MAX];
    int64_t pids, threads;

    read_file("/proc/sys/kernel/pid_max", text);
    pids = strtol(text, NULL, 10);
    read_file("/proc/sys/kernel/threads-max", text);
    threads = strtol(text, NULL, 10);
    return threads > 0 && threads < pids ? threads : pids;
}

static void read_os_image(char out_text[HOST_TEXT_MAX])
{
    static const char key[] = "PRETTY_NAME=\"";
    char text[FILE_MAX];
    char *at;

    read_file("/etc/os-release", text);
    at = strstr(text, key);
    snprintf(out_text, HOST_TEXT_MAX, "Linux");
    if (at != NULL) {
        at += sizeof key - 1;
        at[strcspn(at, "\"\n")] = '\0';
        snprintf(out_text, HOST_TEXT_MAX, "%.*s", HOST_TEXT_MAX - 1, at);
    }
}

static const char *architecture_of(const char *machine)
{
    static const char *const names[][2] = {{"x86_64", "amd64"}, {"aarch64", "arm64"},
        {"armv7l", "arm"}, {"i686", "386"}, {"ppc64le", "ppc64le"}, {"s390x", "s390x"},
        {"riscv64", "riscv64"}};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strcmp(names[i][0], machine) == 0) {
            return names[i][1];
        }
    }
    return machine;
}

bool host_linux_has_deep_read_only(void)
{
    /* Asked for nothing, it fails in another way where the kernel has it. */
    return syscall(SYS_mount_setattr, -1, "", 0, NULL, 0) == 0 || errno != ENOSYS;
}

const char *host_linux_oci_runtime(void)
{
    char path[PATH_MAX];

    if (command_find("runc", path, sizeof path)) {
        return "runc";
    }
    return command_find("crun", path, sizeof path) ? "crun" : NULL;
}

/* overlayfs accepts ID-mapped layers since Linux 5.19. */
static bool has_user_namespaces(const char *kernel)
{
    char text[FILE_MAX];

    read_file("/proc/sys/user/max_user_namespaces", text);
    return strtoll(text, NULL, 10) > 0 && strverscmp(kernel, "5.19") >= 0;
}

static void read_huge_pages(struct host_huge_pages out_pools[HOST_PAGE_SIZES_MAX])
{
    glob_t found = {0};
    char text[FILE_MAX];

    if (glob("/sys/kernel/mm/hugepages/hugepages-*kB/nr_hugepages", 0, NULL, &found) != 0) {
        return;
    }
    for (size_t i = 0; i < found.gl_pathc && i < HOST_PAGE_SIZES_MAX; i++) {
        read_file(found.gl_pathv[i], text);
        out_pools[i].page_size = strtoll(strchr(found.gl_pathv[i], '-') + 1, NULL, 10) * 1024;
        out_pools[i].size = strtoll(text, NULL, 10) * out_pools[i].page_size;
    }
    globfree(&found);
}

void host_linux_read(const char *data_dir, struct host_facts *out_machine)
{
    long processors = sysconf(_SC_NPROCESSORS_ONLN);
    struct host_facts *machine = out_machine;
    struct utsname name;
    struct statvfs disk;

    *machine = (struct host_facts){
        .cpu_millis = processors > 0 ? processors * 1000 : 1000, .pods = PODS_MAX};
    machine->has_deep_read_only = host_linux_has_deep_read_only();
    machine->has_selinux = access("/sys/fs/selinux/enforce", F_OK) == 0;
    machine->lacks_apparmor = !apparmor_is_enabled(&(struct apparmor){.sys = "/sys"});
    machine->memory = read_node_memory().size;
    machine->pids = read_pid_max();
    read_huge_pages(machine->huge_pages);
    if (statvfs(data_dir, &disk) == 0) {
        machine->disk = (int64_t)disk.f_blocks * (int64_t)disk.f_frsize;
    }
    if (uname(&name) == 0) {
        snprintf(machine->hostname, HOST_TEXT_MAX, "%s", name.nodename);
        snprintf(machine->kernel, HOST_TEXT_MAX, "%s", name.release);
        snprintf(machine->architecture, HOST_TEXT_MAX, "%s", architecture_of(name.machine));
    }
    machine->has_user_namespaces = has_user_namespaces(machine->kernel);
    machine->oci_runtime = host_linux_oci_runtime();
    read_line("/etc/machine-id", machine->machine_id);
    read_line("/sys/class/dmi/id/product_uuid", machine->system_uuid);
    if (machine->system_uuid[0] == '\0') { /* As the kubelet does without DMI. */
        memcpy(machine->system_uuid, machine->machine_id, HOST_TEXT_MAX);
    }
    read_line("/proc/sys/kernel/random/boot_id", machine->boot_id);
    read_os_image(machine->os_image);
}

static void read_disk(const char *path, struct host_room *out_disk, struct host_room *out_inodes)
{
    struct statvfs disk;

    if (statvfs(path, &disk) == 0) {
        *out_disk = (struct host_room){.size = (int64_t)disk.f_blocks * (int64_t)disk.f_frsize,
            .free = (int64_t)disk.f_bavail * (int64_t)disk.f_frsize};
        *out_inodes =
            (struct host_room){.size = (int64_t)disk.f_files, .free = (int64_t)disk.f_favail};
    }
}

void host_linux_load(const char *data_dir, struct host_load *out_load)
{
    char text[FILE_MAX];
    char images[PATH_MAX];
    struct stat of_data, of_images;
    const char *slash;

    *out_load = (struct host_load){.memory = read_node_memory()};
    read_disk(data_dir, &out_load->disk, &out_load->inodes);
    (void)snprintf(images, sizeof images, "%s/images", data_dir);
    if (stat(data_dir, &of_data) == 0 && stat(images, &of_images) == 0 &&
        of_data.st_dev != of_images.st_dev) {
        read_disk(images, &out_load->image_disk, &out_load->image_inodes);
    }
    out_load->pids.size = read_pid_max();
    read_file("/proc/loadavg", text); /* "0.00 0.01 0.05 1/123 4567" */
    slash = strchr(text, '/');
    out_load->pids.free = out_load->pids.size - (slash == NULL ? 0 : strtol(slash + 1, NULL, 10));
}

void host_linux_address(const char *address, char out_address[HOST_TEXT_MAX])
{
    struct addrinfo hints = {.ai_socktype = SOCK_DGRAM};
    struct addrinfo *found = NULL;
    struct sockaddr_storage own;
    socklen_t own_size = sizeof own;
    char host[256];
    const char *colon = strrchr(address, ':');
    int fd = -1;

    out_address[0] = '\0';
    if (colon == NULL || (size_t)(colon - address) >= sizeof host) {
        return;
    }
    snprintf(host, sizeof host, "%.*s", (int)(colon - address), address);
    if (getaddrinfo(host, colon + 1, &hints, &found) != 0) {
        return;
    }
    fd = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    /* Connecting a datagram socket sends nothing; it looks the route up. */
    if (fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) == 0 &&
        getsockname(fd, (struct sockaddr *)&own, &own_size) == 0) {
        (void)getnameinfo(
            (struct sockaddr *)&own, own_size, out_address, HOST_TEXT_MAX, NULL, 0, NI_NUMERICHOST);
    }
    if (fd >= 0) {
        close(fd);
    }
    freeaddrinfo(found);
}

/* The kernel lists the routes of one prefix by their metric (proc(5), /proc/net/route). */
static void find_default_link(char out_name[IF_NAMESIZE])
{
    FILE *file = fopen("/proc/thread-self/net/route", "re");
    char line[256];

    out_name[0] = '\0';
    while (file != NULL && out_name[0] == '\0' && fgets(line, sizeof line, file) != NULL) {
        char name[IF_NAMESIZE];
        char mask[9];

        if (sscanf(line, "%15s %*s %*s %*s %*s %*s %*s %8s", name, mask) == 2 &&
            strcmp(mask, "00000000") == 0) {
            memcpy(out_name, name, sizeof name);
        }
    }
    if (file != NULL) {
        fclose(file);
    }
}

/* Docker names the bridge of a user-defined network after 12 digits of its ID. */
static bool is_container_bridge(const char *name)
{
    static const char *const patterns[] = {
        "reckon*", "docker*", "br-[0-9a-f][0-9a-f][0-9a-f][0-9a-f]????????", "podman*", "cni*"};

    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        if (fnmatch(patterns[i], name, 0) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_uplink(const struct ifaddrs *one)
{
    return (one->ifa_flags & (IFF_RUNNING | IFF_LOOPBACK)) == IFF_RUNNING &&
           !is_container_bridge(one->ifa_name);
}

void host_linux_primary_address(char out_address[HOST_TEXT_MAX])
{
    struct ifaddrs *list = NULL;
    char link[IF_NAMESIZE];

    out_address[0] = '\0';
    find_default_link(link);
    if (getifaddrs(&list) != 0) {
        return;
    }
    for (const struct ifaddrs *one = list; one != NULL; one = one->ifa_next) {
        const struct sockaddr_in *at = (const void *)one->ifa_addr;
        bool is_default = strcmp(one->ifa_name, link) == 0;

        if (at == NULL || at->sin_family != AF_INET ||
            ntohl(at->sin_addr.s_addr) >> 16 == LINK_LOCAL_PREFIX) {
            continue;
        }
        if (is_default || (out_address[0] == '\0' && is_uplink(one))) {
            (void)inet_ntop(AF_INET, &at->sin_addr, out_address, HOST_TEXT_MAX);
        }
        if (is_default) {
            break;
        }
    }
    freeifaddrs(list);
}

/* Not for this link, or this machine, alone. */
static bool is_for_others(const struct ifaddrs *one)
{
    const struct sockaddr_in6 *at = (const void *)one->ifa_addr;

    return !IN6_IS_ADDR_LINKLOCAL(&at->sin6_addr) && !IN6_IS_ADDR_LOOPBACK(&at->sin6_addr);
}

static const char *find_link(const struct ifaddrs *list, const char *address)
{
    struct in_addr wanted;

    if (inet_pton(AF_INET, address, &wanted) != 1) {
        return NULL;
    }
    for (const struct ifaddrs *one = list; one != NULL; one = one->ifa_next) {
        const struct sockaddr_in *at = (const void *)one->ifa_addr;
        if (at != NULL && at->sin_family == AF_INET && at->sin_addr.s_addr == wanted.s_addr) {
            return one->ifa_name;
        }
    }
    return NULL;
}

void host_linux_address6(const char *address, char out_address[HOST_TEXT_MAX])
{
    struct ifaddrs *list = NULL;
    const char *link = getifaddrs(&list) == 0 ? find_link(list, address) : NULL;

    out_address[0] = '\0';
    for (const struct ifaddrs *one = list; link != NULL && one != NULL; one = one->ifa_next) {
        if (one->ifa_addr != NULL && one->ifa_addr->sa_family == AF_INET6 &&
            strcmp(one->ifa_name, link) == 0 && is_for_others(one) && out_address[0] == '\0') {
            (void)getnameinfo(one->ifa_addr, sizeof(struct sockaddr_in6), out_address,
                HOST_TEXT_MAX, NULL, 0, NI_NUMERICHOST);
        }
    }
    if (list != NULL) {
        freeifaddrs(list);
    }
}
