/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node_space_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "agent/dns/node_resolver.h"
#include "agent/images/folder_linux.h"
#include "agent/network/nftables_linux.h"
#include "agent/volumes/csi_linux.h"
#include "base/auto.h"
#include "base/backoff.h"
#include "base/trace.h"
#include "cli/local/loopback_dns_linux.h"
#include "cli/up_host_linux.h"

enum {
    PREFIX = 24,
    DELAY_MIN_MS = 100,
    DELAY_MAX_MS = 10000,
    EXIT_NOT_STARTED = 127,
};

#define INSIDE_LINK "eth0"
/* `reckon up` was killed. Its successor needs the node's names, so pods get no grace period. */
#define SIGNAL_ORPHANED SIGUSR2

static enum err fail(struct error *error, const char *what)
{
    return error_set(error, err_from_errno(errno), "%s: %s", what, strerrordesc_np(errno));
}

/* -- The network ------------------------------------------------------------------------------- */

static enum err write_text(const char *path, const char *text, struct error *error)
{
    int file = open(path, O_WRONLY | O_CLOEXEC);
    enum err err = ERR_OK;

    if (file < 0 || write(file, text, strlen(text)) != (ssize_t)strlen(text)) {
        err = fail(error, path);
    }
    if (file >= 0) {
        close(file);
    }
    return err;
}

/* A pair of links: one end on the bridge outside, one inside. */
static enum err join_bridge(struct rtnetlink *outside, const struct node_space_options *options,
    int inside, struct error *error)
{
    uint32_t bridge;
    uint32_t link;
    enum err err = rtnetlink_find(outside, options->bridge, &bridge, error);

    /* One of a node that was killed a moment ago may still be there. */
    if (err == ERR_OK && rtnetlink_find(outside, options->link, &link, NULL) == ERR_OK) {
        err = rtnetlink_remove(outside, link, error);
        if (err == ERR_NOT_FOUND) {
            *error = (struct error){0};
            err = ERR_OK;
        }
    }
    if (err == ERR_OK) {
        err = rtnetlink_add_veth(outside, options->link, INSIDE_LINK, inside, 0, error);
    }
    if (err == ERR_OK) {
        err = rtnetlink_find(outside, options->link, &link, error);
    }
    if (err == ERR_OK) {
        err = rtnetlink_set_master(outside, link, bridge, error);
    }
    return err == ERR_OK ? rtnetlink_set_up(outside, link, error) : err;
}

/* The node answers for the addresses of its pods (arp(7), proxy_arp), so that the machine and the
 * other nodes need no route to each; at once (proxy_delay), since nobody else answers for them. */
static enum err set_up_inside(const struct node_space_options *options, struct error *error)
{
    AUTO(rtnetlink_close) struct rtnetlink inside = {0};
    struct rtnetlink_route way_out = {0};
    struct ip address;
    uint32_t loopback;
    enum err err;

    if (!ip_read(bytes_of_string(options->address), &address) ||
        !ip_read(bytes_of_string(options->gateway), &way_out.gateway)) {
        return error_set(error, ERR_INVALID, "%s: no address", options->address);
    }
    err = rtnetlink_open(&inside, error);
    if (err == ERR_OK) {
        err = rtnetlink_find(&inside, "lo", &loopback, error);
    }
    if (err == ERR_OK) {
        err = rtnetlink_set_up(&inside, loopback, error);
    }
    if (err == ERR_OK) {
        err = rtnetlink_find(&inside, INSIDE_LINK, &way_out.link, error);
    }
    if (err == ERR_OK) {
        err = rtnetlink_add_address(&inside, way_out.link, &address, PREFIX, error);
    }
    if (err == ERR_OK) {
        up_host_add_ipv6(&inside, way_out.link, &address);
        err = rtnetlink_set_up(&inside, way_out.link, error);
    }
    if (err == ERR_OK) {
        err = rtnetlink_set_route(&inside, &way_out, error);
    }
    if (err == ERR_OK) {
        err = write_text("/proc/sys/net/ipv4/ip_forward", "1\n", error);
    }
    if (err == ERR_OK) {
        err = write_text("/proc/sys/net/ipv4/neigh/" INSIDE_LINK "/proxy_delay", "0\n", error);
    }
    return err == ERR_OK
               ? write_text("/proc/sys/net/ipv4/conf/" INSIDE_LINK "/proxy_arp", "1\n", error)
               : err;
}

/* Image names with a registry on 127.0.0.1 mean one of the machine, not of the node. */
static enum err lend_registry(const struct node_space_options *options, struct error *error)
{
    char text[512];
    enum err err;

    if (options->registry == 0) {
        return ERR_OK;
    }
    snprintf(text, sizeof text,
        "table ip reckon_registry {\n"
        " chain output { type nat hook output priority -100;"
        " ip daddr 127.0.0.1 tcp dport %u dnat to %s; }\n"
        " chain postrouting { type nat hook postrouting priority 100;"
        " ip saddr 127.0.0.1 oifname \"" INSIDE_LINK "\" masquerade; }\n}\n",
        options->registry, options->gateway);
    err = nftables_run(text, error);
    return err == ERR_OK
               ? write_text("/proc/sys/net/ipv4/conf/" INSIDE_LINK "/route_localnet", "1\n", error)
               : err;
}

static enum err enter(const struct node_space_options *options, struct error *error)
{
    AUTO(rtnetlink_close) struct rtnetlink outside = {0};
    enum err err = rtnetlink_open(&outside, error);
    int inside;

    if (err != ERR_OK) {
        return err;
    }
    if (unshare(CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWUTS) != 0) {
        return fail(error, "cannot create the node's namespaces");
    }
    if (options->hostname != NULL &&
        sethostname(options->hostname, strlen(options->hostname)) != 0) {
        return fail(error, "cannot set the node's hostname");
    }
    inside = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    if (inside < 0) {
        return fail(error, "/proc/thread-self/ns/net");
    }
    err = join_bridge(&outside, options, inside, error);
    close(inside);
    if (err == ERR_OK) {
        err = set_up_inside(options, error);
    }
    return err == ERR_OK ? lend_registry(options, error) : err;
}

/* -- The first process ------------------------------------------------------------------------- */

struct first {
    const struct node_space_options *options;
    sigset_t usual; /* The signal mask that the agent gets. */
    pid_t agent;    /* 0: it does not run. */
    uint32_t starts;
    uint32_t delay_ms;
    struct timespec started;
    bool is_stopping;
};

static void start_agent(struct first *first)
{
    (void)clock_gettime(CLOCK_MONOTONIC, &first->started);
    first->starts++;
    first->agent = fork();
    if (first->agent == 0) {
        (void)sigprocmask(SIG_SETMASK, &first->usual, NULL);
        execv(first->options->args[0], (char *const *)(uintptr_t)first->options->args);
        _exit(EXIT_NOT_STARTED);
    }
    if (first->agent < 0) {
        trace(TRACE_ERROR, "node", "cannot start the agent: %s", strerrordesc_np(errno));
        first->agent = 0;
    }
}

static bool was_early(const struct first *first)
{
    struct timespec now;
    int64_t lived_ms;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    lived_ms = (int64_t)(now.tv_sec - first->started.tv_sec) * 1000 +
               (now.tv_nsec - first->started.tv_nsec) / 1000000;
    return lived_ms < first->options->early_ms;
}

/* SIGKILL and a clean exit are caused from outside, and do not show that the agent cannot start. */
static bool has_failed_to_start(const struct first *first, int status)
{
    return first->starts == 1 && was_early(first) && status != 0 &&
           !(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
}

/* Reap whatever has ended inside; does not return where the node is over. */
static void reap(struct first *first)
{
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        if (pid != first->agent) {
            continue;
        }
        first->agent = 0;
        if (first->is_stopping || has_failed_to_start(first, status)) {
            _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
        }
        if (!was_early(first)) {
            first->delay_ms = DELAY_MIN_MS;
        }
        trace(TRACE_WARNING, "node", "the agent exited (%s %d); restarting it in %u ms",
            WIFEXITED(status) ? "exit code" : "signal",
            WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status), first->delay_ms);
    }
}

static void on_signal(struct first *first, int number)
{
    if (number != SIGCHLD) {
        first->is_stopping = true;
        if (first->agent == 0) {
            _exit(0);
        }
        (void)kill(first->agent, number == SIGNAL_ORPHANED ? SIGTERM : SIGUSR2);
    }
}

/* Signals are waited for one at a time: there is nothing that they could interrupt. */
static void be_first(struct first *first, const sigset_t *awaited)
{
    start_agent(first);
    for (;;) {
        struct timespec delay = {
            .tv_sec = first->delay_ms / 1000, .tv_nsec = (long)(first->delay_ms % 1000) * 1000000};
        int number = sigtimedwait(awaited, NULL, first->agent == 0 ? &delay : NULL);
        if (number > 0) {
            on_signal(first, number);
        } else if (errno == EAGAIN && first->agent == 0) {
            first->delay_ms = (uint32_t)backoff_exact(first->delay_ms, DELAY_MAX_MS, 1);
            start_agent(first);
        }
        reap(first);
    }
}

static bool make_folder(const char *path)
{
    return mkdir(path, 0700) == 0 || errno == EEXIST;
}

/* Each node has drivers of its own, whose mounts reach it from their containers. */
static bool mount_drivers(const char *data)
{
    char folder[PATH_MAX];

    return snprintf(folder, sizeof folder, "%s/kubelet", data) < (int)sizeof folder &&
           make_folder(data) && make_folder(folder) && make_folder(CSI_ROOT) &&
           mount(folder, CSI_ROOT, NULL, MS_BIND, NULL) == 0 &&
           mount(NULL, CSI_ROOT, NULL, MS_SHARED, NULL) == 0;
}

/* Mounts of the machine appear inside, ours never outside; /proc shows the node's processes. */
static bool mount_inside(const struct node_space_options *options)
{
    return mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
           mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) == 0 &&
           mount_drivers(options->data);
}

/* -- The caller -------------------------------------------------------------------------------- */

static void await(pid_t first, const sigset_t *awaited, int *out_exit_code)
{
    int status = 0;

    for (;;) {
        int number = sigwaitinfo(awaited, NULL);
        if (number > 0 && number != SIGCHLD) {
            (void)kill(first, number);
        }
        if (waitpid(first, &status, WNOHANG) == first) {
            *out_exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
            return;
        }
    }
}

enum err node_space_run(
    const struct node_space_options *options, int *out_exit_code, struct error *error)
{
    struct first first = {.options = options, .delay_ms = DELAY_MIN_MS};
    AUTO(folder_close) int machine_netns = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    sigset_t awaited;
    enum err err;
    pid_t pid;

    sigemptyset(&awaited);
    sigaddset(&awaited, SIGTERM);
    sigaddset(&awaited, SIGINT);
    sigaddset(&awaited, SIGHUP);
    sigaddset(&awaited, SIGCHLD);
    sigaddset(&awaited, SIGNAL_ORPHANED);
    if (prctl(PR_SET_PDEATHSIG, SIGNAL_ORPHANED) != 0 ||
        sigprocmask(SIG_BLOCK, &awaited, &first.usual) != 0) {
        return fail(error, "cannot set up the node's signal handling");
    }
    err = enter(options, error);
    if (err != ERR_OK) {
        return err;
    }
    /* Not earlier: the next child becomes the init process, and enter() runs nft. */
    if (unshare(CLONE_NEWPID) != 0) {
        return fail(error, "cannot create the node's namespaces");
    }
    pid = fork();
    if (pid < 0) {
        return fail(error, "cannot start the node's init process");
    }
    if (pid == 0) {
        (void)setsid(); /* Ctrl-C must not reach the agent, which would exit before the pods. */
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || !mount_inside(options)) {
            trace(
                TRACE_ERROR, "node", "cannot set up the node's mounts: %s", strerrordesc_np(errno));
            _exit(EXIT_NOT_STARTED);
        }
        loopback_dns_linux_start(
            NODE_RESOLVER_FILE, machine_netns, options->address, options->data);
        be_first(&first, &awaited);
    }
    await(pid, &awaited, out_exit_code);
    return ERR_OK;
}
