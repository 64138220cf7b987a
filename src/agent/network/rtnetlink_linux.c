/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/rtnetlink_linux_impl.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include <libmnl/libmnl.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>

#include "agent/network/nfnetlink_linux.h"
#include "base/buffer.h"
#include "base/check.h"
#include "base/uninitialized.h"

_Static_assert(RTNETLINK_NAME_MAX == IFNAMSIZ - 1, "a name is a name");

/* An answer fills at most one of these (libmnl(3): 8 KiB or a page). */
enum { ANSWER_MAX = 32 << 10 };

/* Of a list, and how often it is read until nothing changes meanwhile. */
enum { DUMP_MAX = 256 << 20, TRIES_MAX = 100 };

enum err rtnetlink_open(struct rtnetlink *rtnetlink, struct error *error)
{
    *rtnetlink = (struct rtnetlink){.socket = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC)};
    if (rtnetlink->socket == NULL || mnl_socket_bind(rtnetlink->socket, 0, MNL_SOCKET_AUTOPID)) {
        enum err err = err_from_errno(errno);
        error_set(error, err, "rtnetlink: %s", strerror(errno));
        rtnetlink_close(rtnetlink);
        return err;
    }
    return ERR_OK;
}

void rtnetlink_close(struct rtnetlink *rtnetlink)
{
    if (rtnetlink->socket != NULL) {
        (void)mnl_socket_close(rtnetlink->socket);
        rtnetlink->socket = NULL;
    }
}

/* -- Requests ---------------------------------------------------------------------------------- */

void rtnetlink_ask_init(struct rtnetlink_ask *ask, uint16_t type, uint16_t flags)
{
    memset(ask, 0, sizeof *ask);
    (void)mnl_nlmsg_put_header(ask);
    ask->message.head.nlmsg_type = type;
    ask->message.head.nlmsg_flags = (uint16_t)(NLM_F_REQUEST | NLM_F_ACK | flags);
}

void *rtnetlink_ask_body(struct rtnetlink_ask *ask, size_t size)
{
    return mnl_nlmsg_put_extra_header(&ask->message.head, size);
}

static enum err translate(int code)
{
    switch (code) {
    case EPERM:
        return ERR_FORBIDDEN;
    case ENODEV:
    case ESRCH:
        return ERR_NOT_FOUND;
    case EOPNOTSUPP:
        return ERR_UNSUPPORTED;
    default:
        return err_from_errno(code);
    }
}

/* Send, and hand what comes back to `on_message` until it is complete. */
static enum err ask_each(
    struct rtnetlink_ask *ask, struct rtnetlink *rtnetlink, mnl_cb_t on_message, void *data)
{
    UNINITIALIZED uint8_t answer[ANSWER_MAX];
    unsigned port = mnl_socket_get_portid(rtnetlink->socket);
    int code = MNL_CB_OK;

    CHECK(ask->message.head.nlmsg_len <= RTNETLINK_REQUEST_MAX);
    ask->message.head.nlmsg_seq = ++rtnetlink->sequence;
    if (mnl_socket_sendto(rtnetlink->socket, ask, ask->message.head.nlmsg_len) < 0) {
        return translate(errno);
    }
    while (code > MNL_CB_STOP) {
        ssize_t size = mnl_socket_recvfrom(rtnetlink->socket, answer, sizeof answer);
        if (size < 0 && errno == EINTR) {
            continue;
        }
        if (size < 0) {
            return translate(errno);
        }
        code = mnl_cb_run(answer, (size_t)size, rtnetlink->sequence, port, on_message, data);
    }
    return code < 0 ? translate(errno) : ERR_OK;
}

/* -- Lists ------------------------------------------------------------------------------------- */

/* The messages of one answer. */
struct dump {
    uint32_t sequence;
    struct buffer messages;
    bool is_interrupted; /* Things have changed while they were listed: some may be missing. */
    int code;            /* As of mnl_cb_run(). */
};

static enum err keep_messages(struct dump *dump, const void *answer, int size)
{
    enum err err = ERR_OK;

    for (const struct nlmsghdr *head = answer;
         mnl_nlmsg_ok(head, size) && dump->code > MNL_CB_STOP && err == ERR_OK;
         head = mnl_nlmsg_next(head, &size)) {
        if (head->nlmsg_seq != dump->sequence) {
            continue; /* Of a list that was given up. */
        }
        dump->is_interrupted = dump->is_interrupted || (head->nlmsg_flags & NLM_F_DUMP_INTR) != 0;
        if (head->nlmsg_type == NLMSG_DONE) {
            dump->code = MNL_CB_STOP;
        } else if (head->nlmsg_type == NLMSG_ERROR) {
            const struct nlmsgerr *reason = mnl_nlmsg_get_payload(head);
            err = reason->error == 0 ? ERR_OK : translate(-reason->error);
            dump->code = MNL_CB_STOP;
        } else {
            err = buffer_append(&dump->messages, head, NLMSG_ALIGN(head->nlmsg_len));
        }
    }
    return err;
}

static enum err read_dump(struct rtnetlink_ask *ask, struct rtnetlink *rtnetlink, struct dump *dump)
{
    UNINITIALIZED uint8_t answer[ANSWER_MAX];
    enum err err = ERR_OK;

    buffer_clear(&dump->messages);
    dump->is_interrupted = false;
    dump->code = MNL_CB_OK;
    ask->message.head.nlmsg_seq = dump->sequence = ++rtnetlink->sequence;
    if (mnl_socket_sendto(rtnetlink->socket, ask, ask->message.head.nlmsg_len) < 0) {
        return translate(errno);
    }
    while (err == ERR_OK && dump->code > MNL_CB_STOP) {
        ssize_t size = mnl_socket_recvfrom(rtnetlink->socket, answer, sizeof answer);
        if (size >= 0) {
            err = keep_messages(dump, answer, (int)size);
        } else if (errno != EINTR) {
            err = translate(errno);
        }
    }
    return err;
}

enum err rtnetlink_ask_list(
    struct rtnetlink_ask *ask, struct rtnetlink *rtnetlink, mnl_cb_t on_message, void *data)
{
    struct dump dump = {.is_interrupted = true};
    enum err err = ERR_OK;

    buffer_init(&dump.messages, DUMP_MAX);
    for (int i = 0; i < TRIES_MAX && dump.is_interrupted && err == ERR_OK; i++) {
        err = read_dump(ask, rtnetlink, &dump);
    }
    if (err == ERR_OK && dump.is_interrupted) {
        err = ERR_BUSY;
    }
    for (size_t at = 0; at < dump.messages.size && err == ERR_OK;) {
        const struct nlmsghdr *head = (const void *)(dump.messages.base + at);
        (void)on_message(head, data);
        at += NLMSG_ALIGN(head->nlmsg_len);
    }
    buffer_deinit(&dump.messages);
    return err;
}

enum err rtnetlink_ask_send(
    struct rtnetlink_ask *ask, struct rtnetlink *rtnetlink, const char *what, struct error *error)
{
    enum err err = ask_each(ask, rtnetlink, NULL, NULL);

    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s: %s", what, err_text(err));
}

/* -- Links ------------------------------------------------------------------------------------- */

static enum err check_name(const char *name, struct error *error)
{
    size_t size = strlen(name);

    return size > 0 && size <= RTNETLINK_NAME_MAX
               ? ERR_OK
               : error_set(error, ERR_INVALID, "\"%s\" is not a valid link name", name);
}

struct finding {
    const char *name;
    struct rtnetlink_link link;
};

static void match_link(void *data, const struct rtnetlink_link *link)
{
    struct finding *finding = data;

    if (strcmp(link->name, finding->name) == 0) {
        finding->link = *link;
    }
}

enum err rtnetlink_find_link(struct rtnetlink *rtnetlink, const char *name,
    struct rtnetlink_link *out_link, struct error *error)
{
    struct finding finding = {.name = name};
    enum err err = rtnetlink_list_links(rtnetlink, match_link, &finding, error);

    *out_link = finding.link;
    return err == ERR_OK && finding.link.index == 0
               ? error_set(error, ERR_NOT_FOUND, "link %s does not exist", name)
               : err;
}

enum err rtnetlink_find(
    struct rtnetlink *rtnetlink, const char *name, uint32_t *out_index, struct error *error)
{
    struct rtnetlink_link link;
    enum err err = rtnetlink_find_link(rtnetlink, name, &link, error);

    if (err == ERR_OK) {
        *out_index = link.index;
    }
    return err;
}

static void put_kind(struct rtnetlink_ask *ask, const char *kind, const struct ifinfomsg *peer_head,
    const char *peer, int peer_space)
{
    struct nlmsghdr *head = &ask->message.head;
    struct nlattr *info = mnl_attr_nest_start(head, IFLA_LINKINFO);

    mnl_attr_put_strz(head, IFLA_INFO_KIND, kind);
    if (peer_head != NULL) {
        struct nlattr *data = mnl_attr_nest_start(head, IFLA_INFO_DATA);
        struct nlattr *nest = mnl_attr_nest_start(head, VETH_INFO_PEER);
        struct ifinfomsg *body = rtnetlink_ask_body(ask, sizeof *body);
        *body = *peer_head;
        mnl_attr_put_strz(head, IFLA_IFNAME, peer);
        if (peer_space >= 0) {
            mnl_attr_put_u32(head, IFLA_NET_NS_FD, (uint32_t)peer_space);
        }
        mnl_attr_nest_end(head, nest);
        mnl_attr_nest_end(head, data);
    }
    mnl_attr_nest_end(head, info);
}

enum err rtnetlink_add_bridge(struct rtnetlink *rtnetlink, const char *name, struct error *error)
{
    struct rtnetlink_ask ask;
    struct ifinfomsg *body;
    enum err err = check_name(name, error);

    if (err != ERR_OK) {
        return err;
    }
    rtnetlink_ask_init(&ask, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL);
    body = rtnetlink_ask_body(&ask, sizeof *body);
    body->ifi_family = AF_UNSPEC;
    mnl_attr_put_strz(&ask.message.head, IFLA_IFNAME, name);
    put_kind(&ask, "bridge", NULL, NULL, -1);
    return rtnetlink_ask_send(&ask, rtnetlink, name, error);
}

enum err rtnetlink_add_veth(struct rtnetlink *rtnetlink, const char *name, const char *peer,
    int peer_space, uint32_t mtu, struct error *error)
{
    static const struct ifinfomsg peer_head = {.ifi_family = AF_UNSPEC};
    struct rtnetlink_ask ask;
    struct ifinfomsg *body;
    enum err err = check_name(name, error);

    if (err == ERR_OK) {
        err = check_name(peer, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    rtnetlink_ask_init(&ask, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL);
    body = rtnetlink_ask_body(&ask, sizeof *body);
    body->ifi_family = AF_UNSPEC;
    mnl_attr_put_strz(&ask.message.head, IFLA_IFNAME, name);
    if (mtu != 0) {
        mnl_attr_put_u32(&ask.message.head, IFLA_MTU, mtu);
    }
    put_kind(&ask, "veth", &peer_head, peer, peer_space);
    return rtnetlink_ask_send(&ask, rtnetlink, name, error);
}

static struct ifinfomsg *ask_link(struct rtnetlink_ask *ask, uint16_t type, uint32_t index)
{
    struct ifinfomsg *body;

    rtnetlink_ask_init(ask, type, 0);
    body = rtnetlink_ask_body(ask, sizeof *body);
    body->ifi_family = AF_UNSPEC;
    body->ifi_index = (int)index;
    return body;
}

enum err rtnetlink_remove(struct rtnetlink *rtnetlink, uint32_t index, struct error *error)
{
    struct rtnetlink_ask ask;

    (void)ask_link(&ask, RTM_DELLINK, index);
    return rtnetlink_ask_send(&ask, rtnetlink, "removing a link", error);
}

enum err rtnetlink_set_up(struct rtnetlink *rtnetlink, uint32_t index, struct error *error)
{
    struct rtnetlink_ask ask;
    struct ifinfomsg *body = ask_link(&ask, RTM_NEWLINK, index);

    body->ifi_flags = IFF_UP;
    body->ifi_change = IFF_UP;
    return rtnetlink_ask_send(&ask, rtnetlink, "setting a link up", error);
}

enum err rtnetlink_set_down(struct rtnetlink *rtnetlink, uint32_t index, struct error *error)
{
    struct rtnetlink_ask ask;

    ask_link(&ask, RTM_NEWLINK, index)->ifi_change = IFF_UP;
    return rtnetlink_ask_send(&ask, rtnetlink, "setting a link down", error);
}

enum err rtnetlink_set_master(
    struct rtnetlink *rtnetlink, uint32_t index, uint32_t master, struct error *error)
{
    struct rtnetlink_ask ask;

    (void)ask_link(&ask, RTM_NEWLINK, index);
    mnl_attr_put_u32(&ask.message.head, IFLA_MASTER, master);
    return rtnetlink_ask_send(&ask, rtnetlink, "attaching a link to a bridge", error);
}

enum err rtnetlink_set_hardware(struct rtnetlink *rtnetlink, uint32_t index,
    const uint8_t hardware[RTNETLINK_HARDWARE_SIZE], struct error *error)
{
    struct rtnetlink_ask ask;

    (void)ask_link(&ask, RTM_NEWLINK, index);
    mnl_attr_put(&ask.message.head, IFLA_ADDRESS, RTNETLINK_HARDWARE_SIZE, hardware);
    return rtnetlink_ask_send(&ask, rtnetlink, "setting a link's hardware address", error);
}

enum err rtnetlink_set_mtu(
    struct rtnetlink *rtnetlink, uint32_t index, uint32_t mtu, struct error *error)
{
    struct rtnetlink_ask ask;

    (void)ask_link(&ask, RTM_NEWLINK, index);
    mnl_attr_put_u32(&ask.message.head, IFLA_MTU, mtu);
    return rtnetlink_ask_send(&ask, rtnetlink, "setting a link's MTU", error);
}

enum err rtnetlink_set_alias(
    struct rtnetlink *rtnetlink, uint32_t index, const char *alias, struct error *error)
{
    struct rtnetlink_ask ask;

    (void)ask_link(&ask, RTM_NEWLINK, index);
    mnl_attr_put(&ask.message.head, IFLA_IFALIAS, strnlen(alias, RTNETLINK_ALIAS_MAX), alias);
    return rtnetlink_ask_send(&ask, rtnetlink, "setting a link's alias", error);
}

struct bridge_option {
    uint16_t type;
    uint8_t value;
};

/* Set two options of a bridge, or with `is_port` of a link on one. */
static enum err set_bridge_options(struct rtnetlink *rtnetlink, uint32_t index, bool is_port,
    const struct bridge_option options[2], struct error *error)
{
    struct rtnetlink_ask ask;
    struct nlmsghdr *head = &ask.message.head;
    struct nlattr *info;
    struct nlattr *data;

    (void)ask_link(&ask, RTM_NEWLINK, index);
    info = mnl_attr_nest_start(head, IFLA_LINKINFO);
    mnl_attr_put_strz(head, is_port ? IFLA_INFO_SLAVE_KIND : IFLA_INFO_KIND, "bridge");
    data = mnl_attr_nest_start(head, is_port ? IFLA_INFO_SLAVE_DATA : IFLA_INFO_DATA);
    mnl_attr_put_u8(head, options[0].type, options[0].value);
    mnl_attr_put_u8(head, options[1].type, options[1].value);
    mnl_attr_nest_end(head, data);
    mnl_attr_nest_end(head, info);
    return rtnetlink_ask_send(
        &ask, rtnetlink, is_port ? "configuring a bridge port" : "configuring the bridge", error);
}

enum err rtnetlink_set_port(
    struct rtnetlink *rtnetlink, uint32_t index, bool is_apart, struct error *error)
{
    const struct bridge_option options[] = {
        {IFLA_BRPORT_MODE, 1}, {IFLA_BRPORT_ISOLATED, is_apart}};

    return set_bridge_options(rtnetlink, index, true, options, error);
}

enum err rtnetlink_set_filtering(
    struct rtnetlink *rtnetlink, uint32_t index, bool is_on, struct error *error)
{
    const struct bridge_option options[] = {
        {IFLA_BR_NF_CALL_IPTABLES, is_on}, {IFLA_BR_NF_CALL_IP6TABLES, is_on}};

    return set_bridge_options(rtnetlink, index, false, options, error);
}

/* -- Addresses and routes ---------------------------------------------------------------------- */

static enum err check_prefix(const struct ip *ip, uint8_t prefix, struct error *error)
{
    return prefix <= ip->size * 8
               ? ERR_OK
               : error_set(error, ERR_INVALID, "a prefix has at most %d bits", ip->size * 8);
}

static uint8_t family_of(const struct ip *ip)
{
    return ip->size == IP_V6_SIZE ? AF_INET6 : AF_INET;
}

static void put_ip(struct rtnetlink_ask *ask, uint16_t type, const struct ip *ip)
{
    mnl_attr_put(&ask->message.head, type, ip->size, ip->bytes);
}

enum err rtnetlink_add_address(struct rtnetlink *rtnetlink, uint32_t index,
    const struct ip *address, uint8_t prefix, struct error *error)
{
    struct rtnetlink_ask ask;
    struct ifaddrmsg *body;
    enum err err = check_prefix(address, prefix, error);

    if (err != ERR_OK) {
        return err;
    }
    rtnetlink_ask_init(&ask, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE);
    body = rtnetlink_ask_body(&ask, sizeof *body);
    body->ifa_family = family_of(address);
    body->ifa_prefixlen = prefix;
    body->ifa_index = index;
    body->ifa_flags = address->size == IP_V6_SIZE ? IFA_F_NODAD : 0;
    put_ip(&ask, IFA_LOCAL, address);
    put_ip(&ask, IFA_ADDRESS, address);
    return rtnetlink_ask_send(&ask, rtnetlink, "adding an address", error);
}

enum err rtnetlink_set_neighbour(struct rtnetlink *rtnetlink, uint32_t index,
    const struct ip *address, const uint8_t hardware[RTNETLINK_HARDWARE_SIZE], struct error *error)
{
    struct rtnetlink_ask ask;
    struct ndmsg *body;

    rtnetlink_ask_init(&ask, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE);
    body = rtnetlink_ask_body(&ask, sizeof *body);
    body->ndm_family = family_of(address);
    body->ndm_ifindex = (int)index;
    body->ndm_state = NUD_REACHABLE;
    put_ip(&ask, NDA_DST, address);
    mnl_attr_put(&ask.message.head, NDA_LLADDR, RTNETLINK_HARDWARE_SIZE, hardware);
    return rtnetlink_ask_send(&ask, rtnetlink, "adding a neighbor entry", error);
}

static enum err change_route(struct rtnetlink *rtnetlink, const struct rtnetlink_route *route,
    uint16_t type, uint16_t flags, struct error *error)
{
    const struct ip *any = route->gateway.size > 0 ? &route->gateway : &route->network;
    struct rtnetlink_ask ask;
    struct rtmsg *body;
    enum err err = check_prefix(any, route->prefix, error);

    if (err != ERR_OK) {
        return err;
    }
    rtnetlink_ask_init(&ask, type, flags);
    body = rtnetlink_ask_body(&ask, sizeof *body);
    body->rtm_family = family_of(any);
    body->rtm_dst_len = route->prefix;
    body->rtm_table = RT_TABLE_MAIN;
    if (type == RTM_NEWROUTE) {
        body->rtm_protocol = RTPROT_STATIC;
        body->rtm_type = RTN_UNICAST;
        body->rtm_flags = route->is_onlink ? RTNH_F_ONLINK : 0;
    }
    body->rtm_scope = type == RTM_DELROUTE       ? RT_SCOPE_NOWHERE
                      : route->gateway.size == 0 ? RT_SCOPE_LINK
                                                 : RT_SCOPE_UNIVERSE;
    if (route->prefix > 0) {
        put_ip(&ask, RTA_DST, &route->network);
    }
    if (route->gateway.size > 0) {
        put_ip(&ask, RTA_GATEWAY, &route->gateway);
    }
    if (route->source.size > 0) {
        put_ip(&ask, RTA_PREFSRC, &route->source);
    }
    if (route->link != 0) {
        mnl_attr_put_u32(&ask.message.head, RTA_OIF, route->link);
    }
    return rtnetlink_ask_send(&ask, rtnetlink, "changing a route", error);
}

enum err rtnetlink_set_route(
    struct rtnetlink *rtnetlink, const struct rtnetlink_route *route, struct error *error)
{
    return change_route(rtnetlink, route, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, error);
}

enum err rtnetlink_add_route(
    struct rtnetlink *rtnetlink, const struct rtnetlink_route *route, struct error *error)
{
    return change_route(rtnetlink, route, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, error);
}

enum err rtnetlink_remove_route(
    struct rtnetlink *rtnetlink, const struct rtnetlink_route *route, struct error *error)
{
    return change_route(rtnetlink, route, RTM_DELROUTE, 0, error);
}

/* -- What there is ----------------------------------------------------------------------------- */

struct listing {
    rtnetlink_link_fn on_link;
    rtnetlink_address_fn on_address;
    rtnetlink_route_fn on_route;
    void *data;
};

static void read_details(const struct nlattr *info, struct rtnetlink_link *link)
{
    const struct nlattr *port = nfnetlink_find(info, IFLA_INFO_SLAVE_DATA);
    const struct nlattr *kind = nfnetlink_find(info, IFLA_INFO_KIND);
    const struct nlattr *local =
        nfnetlink_find(nfnetlink_find(info, IFLA_INFO_DATA), IFLA_VXLAN_LOCAL);
    uint8_t value;

    link->is_apart =
        nfnetlink_read(nfnetlink_find(port, IFLA_BRPORT_ISOLATED), 1, &value) && value != 0;
    link->is_hairpin =
        nfnetlink_read(nfnetlink_find(port, IFLA_BRPORT_MODE), 1, &value) && value != 0;
    if (kind != NULL && local != NULL && strcmp(mnl_attr_get_str(kind), "vxlan") == 0) {
        (void)rtnetlink_read_ip(local, AF_INET, &link->local);
    }
}

static int on_link_message(const struct nlmsghdr *head, void *data)
{
    const struct listing *listing = data;
    const struct ifinfomsg *body = mnl_nlmsg_get_payload(head);
    struct rtnetlink_link link = {0};
    struct nlattr *attribute;

    if (head->nlmsg_type != RTM_NEWLINK || mnl_nlmsg_get_payload_len(head) < sizeof *body) {
        return MNL_CB_OK;
    }
    link.index = (uint32_t)body->ifi_index;
    link.is_up = (body->ifi_flags & IFF_UP) != 0;
    mnl_attr_for_each(attribute, head, sizeof *body)
    {
        uint16_t type = mnl_attr_get_type(attribute);
        if (type == IFLA_IFNAME && mnl_attr_validate(attribute, MNL_TYPE_NUL_STRING) == 0) {
            snprintf(link.name, sizeof link.name, "%s", mnl_attr_get_str(attribute));
        } else if (type == IFLA_IFALIAS && mnl_attr_validate(attribute, MNL_TYPE_NUL_STRING) == 0) {
            snprintf(link.alias, sizeof link.alias, "%s", mnl_attr_get_str(attribute));
        } else if (type == IFLA_MTU && mnl_attr_validate(attribute, MNL_TYPE_U32) == 0) {
            link.mtu = mnl_attr_get_u32(attribute);
        } else if (type == IFLA_MASTER && mnl_attr_validate(attribute, MNL_TYPE_U32) == 0) {
            link.master = mnl_attr_get_u32(attribute);
        } else if (type == IFLA_ADDRESS) {
            (void)nfnetlink_read(attribute, sizeof link.hardware, link.hardware);
        } else if (type == IFLA_LINKINFO) {
            read_details(attribute, &link);
        }
    }
    listing->on_link(listing->data, &link);
    return MNL_CB_OK;
}

enum err rtnetlink_list_links(
    struct rtnetlink *rtnetlink, rtnetlink_link_fn on_link, void *data, struct error *error)
{
    struct listing listing = {.on_link = on_link, .data = data};
    struct rtnetlink_ask ask;
    struct ifinfomsg *body;
    enum err err;

    rtnetlink_ask_init(&ask, RTM_GETLINK, NLM_F_DUMP);
    body = rtnetlink_ask_body(&ask, sizeof *body);
    body->ifi_family = AF_UNSPEC;
    err = rtnetlink_ask_list(&ask, rtnetlink, on_link_message, &listing);
    return err == ERR_OK ? ERR_OK : error_set(error, err, "listing links: %s", err_text(err));
}

bool rtnetlink_read_ip(const struct nlattr *attribute, uint8_t family, struct ip *out_ip)
{
    uint8_t size = family == AF_INET6 ? IP_V6_SIZE : IP_V4_SIZE;

    if (mnl_attr_get_payload_len(attribute) != size) {
        return false;
    }
    *out_ip = (struct ip){.size = size};
    memcpy(out_ip->bytes, mnl_attr_get_payload(attribute), size);
    return true;
}

/* IPv6 has no IFA_LOCAL. */
static int on_address_message(const struct nlmsghdr *head, void *data)
{
    const struct listing *listing = data;
    const struct ifaddrmsg *body = mnl_nlmsg_get_payload(head);
    struct nlattr *attribute;
    struct ip ip;

    if (head->nlmsg_type != RTM_NEWADDR || mnl_nlmsg_get_payload_len(head) < sizeof *body ||
        (body->ifa_family != AF_INET && body->ifa_family != AF_INET6)) {
        return MNL_CB_OK;
    }
    mnl_attr_for_each(attribute, head, sizeof *body)
    {
        if (mnl_attr_get_type(attribute) ==
                (body->ifa_family == AF_INET ? IFA_LOCAL : IFA_ADDRESS) &&
            rtnetlink_read_ip(attribute, body->ifa_family, &ip)) {
            listing->on_address(listing->data, body->ifa_index, &ip, body->ifa_prefixlen);
        }
    }
    return MNL_CB_OK;
}

enum err rtnetlink_list_addresses(
    struct rtnetlink *rtnetlink, rtnetlink_address_fn on_address, void *data, struct error *error)
{
    struct listing listing = {.on_address = on_address, .data = data};
    struct rtnetlink_ask ask;
    struct ifaddrmsg *body;
    enum err err;

    rtnetlink_ask_init(&ask, RTM_GETADDR, NLM_F_DUMP);
    body = rtnetlink_ask_body(&ask, sizeof *body);
    body->ifa_family = AF_UNSPEC;
    err = rtnetlink_ask_list(&ask, rtnetlink, on_address_message, &listing);
    return err == ERR_OK ? ERR_OK : error_set(error, err, "listing addresses: %s", err_text(err));
}

static int on_route_message(const struct nlmsghdr *head, void *data)
{
    const struct listing *listing = data;
    const struct rtmsg *body = mnl_nlmsg_get_payload(head);
    struct rtnetlink_route route = {0};
    struct nlattr *attribute;

    if (head->nlmsg_type != RTM_NEWROUTE || mnl_nlmsg_get_payload_len(head) < sizeof *body ||
        (body->rtm_family != AF_INET && body->rtm_family != AF_INET6) ||
        body->rtm_table != RT_TABLE_MAIN) {
        return MNL_CB_OK;
    }
    route.prefix = body->rtm_dst_len;
    route.is_onlink = (body->rtm_flags & RTNH_F_ONLINK) != 0;
    route.network.size = body->rtm_family == AF_INET6 ? IP_V6_SIZE : IP_V4_SIZE;
    mnl_attr_for_each(attribute, head, sizeof *body)
    {
        uint16_t type = mnl_attr_get_type(attribute);
        if (type == RTA_DST) {
            (void)rtnetlink_read_ip(attribute, body->rtm_family, &route.network);
        } else if (type == RTA_GATEWAY) {
            (void)rtnetlink_read_ip(attribute, body->rtm_family, &route.gateway);
        } else if (type == RTA_OIF && mnl_attr_validate(attribute, MNL_TYPE_U32) == 0) {
            route.link = mnl_attr_get_u32(attribute);
        }
    }
    listing->on_route(listing->data, &route);
    return MNL_CB_OK;
}

enum err rtnetlink_list_routes(
    struct rtnetlink *rtnetlink, rtnetlink_route_fn on_route, void *data, struct error *error)
{
    struct listing listing = {.on_route = on_route, .data = data};
    struct rtnetlink_ask ask;
    struct rtmsg *body;
    enum err err;

    rtnetlink_ask_init(&ask, RTM_GETROUTE, NLM_F_DUMP);
    body = rtnetlink_ask_body(&ask, sizeof *body);
    body->rtm_family = AF_UNSPEC;
    err = rtnetlink_ask_list(&ask, rtnetlink, on_route_message, &listing);
    return err == ERR_OK ? ERR_OK : error_set(error, err, "listing routes: %s", err_text(err));
}

struct address_search {
    uint32_t link;
    const struct ip *wanted;
    bool has_other;
};

/* Ignores other families, because the kernel adds IPv6 addresses automatically. */
static void note_other_address(void *data, uint32_t link, const struct ip *address, uint8_t prefix)
{
    struct address_search *search = data;

    (void)prefix;
    if (link == search->link && address->size == search->wanted->size &&
        ip_compare(address, search->wanted) != 0) {
        search->has_other = true;
    }
}

enum err rtnetlink_reuse(struct rtnetlink *rtnetlink, const char *name, const struct ip *address,
    uint32_t *out_link, struct error *error)
{
    struct address_search search = {.wanted = address};
    enum err err = rtnetlink_find(rtnetlink, name, &search.link, error);

    if (err != ERR_OK) {
        return err;
    }
    *out_link = search.link;
    err = rtnetlink_list_addresses(rtnetlink, note_other_address, &search, error);
    if (err != ERR_OK || !search.has_other) {
        return err;
    }
    err = rtnetlink_remove(rtnetlink, search.link, error);
    return err == ERR_OK ? ERR_NOT_FOUND : err;
}
