/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/host_watch_linux.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <libmnl/libmnl.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>

#include "agent/network/nftables_linux.h"
#include "agent/network/ruleset.h"
#include "agent/network/service_rules.h"
#include "base/list.h"
#include "base/uninitialized.h"

enum { LINKS, RULES, STOP, FILES };
enum { MESSAGES_MAX = 32 << 10, QUEUE_SIZE = 4 << 20, READS_MAX = 4096 };

struct host_watch {
    struct env_worker *worker;
    struct env_job job;
    struct pollfd files[FILES];
    host_watch_fn on_changed;
    void *data;
    unsigned changes;     /* The enum host_change bits that the worker collected. */
    unsigned transaction; /* The changes so far in the current nftables transaction. */
    bool is_marked;       /* That transaction is our own. */
    char marker[NFTABLES_MARKER_SIZE];
    bool is_stopping;
};

/* -- On the worker ----------------------------------------------------------------------------- */

/* Record a link change. Updates of dynamic neighbor entries are frequent, and are ignored. */
static void read_link_message(struct host_watch *watch, const struct nlmsghdr *head)
{
    const struct ndmsg *neighbor = mnl_nlmsg_get_payload(head);

    if (head->nlmsg_type != RTM_NEWNEIGH || (neighbor->ndm_state & NUD_PERMANENT) != 0) {
        watch->changes |= HOST_CHANGE_LINKS;
    }
}

/* The string attribute `type` of an nftables message; "" if there is none. */
static const char *text_in(const struct nlmsghdr *head, uint16_t type)
{
    struct nlattr *attribute;

    mnl_attr_for_each(attribute, head, sizeof(struct nfgenmsg))
    {
        if (mnl_attr_get_type(attribute) == type &&
            mnl_attr_validate(attribute, MNL_TYPE_NUL_STRING) == 0) {
            return mnl_attr_get_str(attribute);
        }
    }
    return "";
}

/* Each message of a transaction names its table, except for the last one. */
static void read_rule_message(struct host_watch *watch, const struct nlmsghdr *head)
{
    const char *table = text_in(head, NFTA_TABLE_NAME);

    if (NFNL_MSG_TYPE(head->nlmsg_type) != NFT_MSG_NEWGEN) {
        watch->is_marked = strcmp(table, watch->marker) == 0;
        if (strcmp(table, RULESET_TABLE) == 0) {
            watch->transaction |= HOST_CHANGE_NODE_RULES;
        } else if (strcmp(table, SERVICE_RULES_TABLE) == 0) {
            watch->transaction |= HOST_CHANGE_SERVICE_RULES;
        }
        return;
    }
    if (!watch->is_marked) {
        watch->changes |= watch->transaction | HOST_CHANGE_OTHER_RULES;
    }
    watch->transaction = 0;
    watch->is_marked = false;
}

static void read_messages(struct host_watch *watch, int which)
{
    UNINITIALIZED _Alignas(struct nlmsghdr) uint8_t messages[MESSAGES_MAX];

    for (int i = 0; i < READS_MAX; i++) {
        int size = (int)recv(watch->files[which].fd, messages, sizeof messages, 0);

        if (size < 0 && errno != ENOBUFS) {
            return;
        }
        if (size < 0) {
            watch->changes |= which == LINKS ? HOST_CHANGE_LINKS : HOST_CHANGE_LOST;
            /* Discard the queue, because it ends in the middle of a transaction. */
            while (recv(watch->files[which].fd, messages, sizeof messages, 0) >= 0 ||
                   errno == ENOBUFS) {
                watch->transaction = 0;
            }
            return;
        }
        for (const struct nlmsghdr *head = (const void *)messages; mnl_nlmsg_ok(head, size);
             head = mnl_nlmsg_next(head, &size)) {
            (which == LINKS ? read_link_message : read_rule_message)(watch, head);
        }
    }
}

static void await_changes(struct env_job *job)
{
    struct host_watch *watch = LIST_ITEM(job, struct host_watch, job);

    watch->changes = 0;
    while (watch->changes == 0 && watch->files[STOP].revents == 0) {
        if (poll(watch->files, FILES, -1) > 0) {
            read_messages(watch, LINKS);
            read_messages(watch, RULES);
        }
    }
}

/* -- On the loop ------------------------------------------------------------------------------- */

static void on_awaited(struct env_job *job)
{
    struct host_watch *watch = LIST_ITEM(job, struct host_watch, job);

    if (!watch->is_stopping) {
        watch->on_changed(watch->data, watch->changes);
        env_worker_submit(watch->worker, job);
    }
}

/* Returns the socket, or -1 and sets errno. */
static int subscribe(int protocol, uint32_t groups)
{
    const struct sockaddr_nl address = {.nl_family = AF_NETLINK, .nl_groups = groups};
    int size = QUEUE_SIZE;
    int file = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);

    if (file >= 0 && bind(file, (const struct sockaddr *)&address, sizeof address) != 0) {
        int code = errno;

        close(file);
        errno = code;
        return -1;
    }
    if (file >= 0) {
        (void)setsockopt(file, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof size);
    }
    return file;
}

static int open_file(int index)
{
    switch (index) {
    case STOP:
        return eventfd(0, EFD_CLOEXEC);
    case RULES:
        return subscribe(NETLINK_NETFILTER, 1u << (NFNLGRP_NFTABLES - 1));
    default:
        return subscribe(NETLINK_ROUTE, RTMGRP_LINK | RTMGRP_NEIGH | RTMGRP_TC |
                                            RTMGRP_IPV4_IFADDR | RTMGRP_IPV4_ROUTE |
                                            RTMGRP_IPV6_IFADDR | RTMGRP_IPV6_ROUTE);
    }
}

enum err host_watch_create(struct env *env, host_watch_fn on_changed, void *data,
    struct host_watch **out_watch, struct error *error)
{
    struct host_watch *watch = calloc(1, sizeof *watch);
    enum err err = ERR_OK;

    if (watch == NULL) {
        return error_set(error, ERR_NO_MEMORY, "cannot watch the network: out of memory");
    }
    *watch = (struct host_watch){.job = {.run = await_changes, .on_done = on_awaited},
        .on_changed = on_changed,
        .data = data};
    nftables_marker(watch->marker);
    for (int i = 0; i < FILES; i++) {
        watch->files[i].events = POLLIN;
        watch->files[i].fd = open_file(i);
        err = watch->files[i].fd < 0 ? err_from_errno(errno) : err;
    }
    if (err == ERR_OK) {
        err = env_worker_create(env, "host-watch", &watch->worker);
    }
    if (err != ERR_OK) {
        host_watch_destroy(&watch);
        return error_set(error, err, "cannot watch the network: %s", err_text(err));
    }
    env_worker_submit(watch->worker, &watch->job);
    *out_watch = watch;
    return ERR_OK;
}

void host_watch_destroy(struct host_watch **pointer)
{
    struct host_watch *watch = *pointer;

    *pointer = NULL;
    if (watch == NULL) {
        return;
    }
    watch->is_stopping = true;
    (void)eventfd_write(watch->files[STOP].fd, 1);
    env_worker_destroy(&watch->worker);
    for (int i = 0; i < FILES; i++) {
        if (watch->files[i].fd >= 0) {
            close(watch->files[i].fd);
        }
    }
    free(watch);
}
