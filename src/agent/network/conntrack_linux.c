/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/conntrack_linux.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "agent/network/nfnetlink_linux.h"
#include "base/buffer.h"
#include "base/trace.h"

enum { TUPLE_MAX = 128 };

/*
 * The tuple by which an entry is deleted: that of the direction whose source is stale. After the
 * dump, a client may reuse its port and reach another endpoint of the Service. That connection has
 * the same original tuple, and would hang without its entry. CTA_ID does not tell the two apart,
 * because it is a hash of that tuple and of a kernel address that is reused too.
 */
struct tuple {
    uint16_t type; /* CTA_TUPLE_ORIG or CTA_TUPLE_REPLY. */
    uint16_t size;
    uint8_t family;
    uint8_t base[TUPLE_MAX];
};

struct search {
    /* Returns the tuple whose source is stale, or NULL to keep the flow. */
    const struct nlattr *(*find_stale)(
        const struct search *, const struct nlattr *original, const struct nlattr *reply);
    const struct udp_end *ends;
    const struct ip *addresses;
    size_t count;
    struct ifaddrs *local;
    struct buffer stale; /* Holds struct tuple. */
    bool keeps_tcp, has_more;
};

/* -- Reading a flow ---------------------------------------------------------------------------- */

static bool read_address(const struct nlattr *tuple, bool is_source, struct ip *out_address)
{
    const struct nlattr *nest = nfnetlink_find(tuple, CTA_TUPLE_IP);

    *out_address = (struct ip){.size = IP_V4_SIZE};
    if (nfnetlink_read(nfnetlink_find(nest, is_source ? CTA_IP_V4_SRC : CTA_IP_V4_DST), IP_V4_SIZE,
            out_address->bytes)) {
        return true;
    }
    out_address->size = IP_V6_SIZE;
    return nfnetlink_read(nfnetlink_find(nest, is_source ? CTA_IP_V6_SRC : CTA_IP_V6_DST),
        IP_V6_SIZE, out_address->bytes);
}

static bool has_protocol(const struct nlattr *tuple, uint8_t wanted)
{
    const struct nlattr *protocol = nfnetlink_find(tuple, CTA_TUPLE_PROTO);
    uint8_t number;

    return nfnetlink_read(nfnetlink_find(protocol, CTA_PROTO_NUM), sizeof number, &number) &&
           number == wanted;
}

/* Read the source or destination of a UDP tuple. */
static bool read_side(
    const struct nlattr *tuple, bool is_source, struct ip *out_address, uint16_t *out_port)
{
    uint16_t port_type = is_source ? CTA_PROTO_SRC_PORT : CTA_PROTO_DST_PORT;
    const struct nlattr *protocol = nfnetlink_find(tuple, CTA_TUPLE_PROTO);

    if (!has_protocol(tuple, IPPROTO_UDP) || !read_address(tuple, is_source, out_address) ||
        !nfnetlink_read(nfnetlink_find(protocol, port_type), sizeof *out_port, out_port)) {
        return false;
    }
    *out_port = ntohs(*out_port);
    return true;
}

static bool is_local(const struct search *search, const struct ip *ip)
{
    for (const struct ifaddrs *one = search->local; one != NULL; one = one->ifa_next) {
        const struct sockaddr_in6 *v6 = (const void *)one->ifa_addr;
        const struct sockaddr_in *v4 = (const void *)one->ifa_addr;

        if (v4 != NULL && v4->sin_family == (ip->size == IP_V4_SIZE ? AF_INET : AF_INET6) &&
            memcmp(ip->size == IP_V4_SIZE ? (const void *)&v4->sin_addr : &v6->sin6_addr, ip->bytes,
                ip->size) == 0) {
            return true;
        }
    }
    return ip->size == IP_V4_SIZE && ip->bytes[0] == 127;
}

/* This includes flows that began before their Service or host port existed, and so were never
 * translated. */
static const struct nlattr *find_lost_endpoint(
    const struct search *search, const struct nlattr *original, const struct nlattr *reply)
{
    struct udp_flow flow;

    if (!read_side(original, false, &flow.front, &flow.front_port) ||
        !read_side(reply, true, &flow.end, &flow.end_port)) {
        return NULL;
    }
    flow.is_elsewhere = !is_local(search, &flow.front);
    return udp_end_is_stale(search->ends, search->count, &flow) ? reply : NULL;
}

static int compare_addresses(const void *a, const void *b)
{
    return ip_compare(a, b);
}

static bool has_source(const struct search *search, const struct nlattr *tuple)
{
    struct ip source;

    return read_address(tuple, true, &source) && bsearch(&source, search->addresses, search->count,
                                                     sizeof source, compare_addresses) != NULL;
}

/* The sources of the two directions are the real ends of a flow, whatever NAT does between them. */
static const struct nlattr *find_address(
    const struct search *search, const struct nlattr *original, const struct nlattr *reply)
{
    if (search->keeps_tcp && has_protocol(original, IPPROTO_TCP)) {
        return NULL;
    }
    if (has_source(search, original)) {
        return original;
    }
    return has_source(search, reply) ? reply : NULL;
}

static int on_flow(const struct nlmsghdr *head, void *data)
{
    struct search *search = data;
    struct nlattr *attribute;
    const struct nlattr *original = NULL;
    const struct nlattr *reply = NULL;
    const struct nlattr *stale;
    const struct nfgenmsg *header = mnl_nlmsg_get_payload(head);
    struct tuple tuple;

    mnl_attr_for_each(attribute, head, sizeof(struct nfgenmsg))
    {
        uint16_t type = mnl_attr_get_type(attribute);
        original = type == CTA_TUPLE_ORIG ? attribute : original;
        reply = type == CTA_TUPLE_REPLY ? attribute : reply;
    }
    stale = search->find_stale(search, original, reply);
    if (stale == NULL || mnl_attr_get_payload_len(stale) > TUPLE_MAX) {
        return MNL_CB_OK;
    }
    tuple.family = header->nfgen_family;
    tuple.type = mnl_attr_get_type(stale);
    tuple.size = mnl_attr_get_payload_len(stale);
    memcpy(tuple.base, mnl_attr_get_payload(stale), tuple.size);
    search->has_more = buffer_append(&search->stale, &tuple, sizeof tuple) != ERR_OK;
    return MNL_CB_OK;
}

/* -- Deleting flows ---------------------------------------------------------------------------- */

/* An entry that has already expired is not an error. */
static int delete_flows(struct mnl_socket *socket, const struct search *search)
{
    int code = 0;

    for (size_t at = 0; at < search->stale.size && code >= 0; at += sizeof(struct tuple)) {
        struct nfnetlink_message message;
        struct tuple tuple;

        memcpy(&tuple, search->stale.base + at, sizeof tuple);
        nfnetlink_begin(
            &message, tuple.family, NFNL_SUBSYS_CTNETLINK, IPCTNL_MSG_CT_DELETE, NLM_F_ACK);
        mnl_attr_put(&message.bytes.head, tuple.type | NLA_F_NESTED, tuple.size, tuple.base);
        code = nfnetlink_request(socket, &message, NULL, NULL);
        code = code < 0 && errno == ENOENT ? 0 : code;
    }
    return code;
}

static enum err fail(struct error *error)
{
    return error_set(
        error, err_from_errno(errno), "cannot delete conntrack entries: %s", strerror(errno));
}

static enum err delete_stale(struct search *search, struct error *error)
{
    struct mnl_socket *socket = nfnetlink_open();
    struct nfnetlink_message message;
    enum err err = ERR_OK;

    if (socket == NULL) {
        return fail(error);
    }
    search->has_more = true;
    for (int pass = 0; pass < CONNTRACK_PASSES_MAX && search->has_more && err == ERR_OK; pass++) {
        search->has_more = false;
        buffer_init(&search->stale, CONNTRACK_BATCH_MAX * sizeof(struct tuple));
        nfnetlink_begin(&message, AF_UNSPEC, NFNL_SUBSYS_CTNETLINK, IPCTNL_MSG_CT_GET, NLM_F_DUMP);
        if (nfnetlink_request(socket, &message, on_flow, search) < 0 ||
            delete_flows(socket, search) < 0) {
            err = fail(error);
        }
        buffer_deinit(&search->stale);
    }
    if (err == ERR_OK && search->has_more) {
        trace(TRACE_WARNING, "network", "stale conntrack entries remain after deleting %d",
            CONNTRACK_PASSES_MAX * CONNTRACK_BATCH_MAX);
    }
    (void)mnl_socket_close(socket);
    return err;
}

enum err conntrack_delete_stale_udp(const struct udp_end *ends, size_t count, struct error *error)
{
    struct search search = {.find_stale = find_lost_endpoint, .ends = ends, .count = count};
    enum err err;

    if (getifaddrs(&search.local) < 0) {
        return fail(error);
    }
    err = delete_stale(&search, error);
    freeifaddrs(search.local);
    return err;
}

static bool flush_source(struct mnl_socket *socket, const struct ip *address, bool is_reply)
{
    const uint32_t match_source = 1; /* The kernel's CTA_FILTER_F_CTA_IP_SRC. */
    struct nfnetlink_message message;
    struct nlmsghdr *head = &message.bytes.head;
    struct nlattr *outer, *inner;

    nfnetlink_begin(&message, AF_INET, NFNL_SUBSYS_CTNETLINK, IPCTNL_MSG_CT_DELETE, NLM_F_ACK);
    outer = mnl_attr_nest_start(head, is_reply ? CTA_TUPLE_REPLY : CTA_TUPLE_ORIG);
    inner = mnl_attr_nest_start(head, CTA_TUPLE_IP);
    mnl_attr_put(head, CTA_IP_V4_SRC, IP_V4_SIZE, address->bytes);
    mnl_attr_nest_end(head, inner);
    mnl_attr_nest_end(head, outer);
    outer = mnl_attr_nest_start(head, CTA_FILTER);
    mnl_attr_put_u32(head, is_reply ? CTA_FILTER_REPLY_FLAGS : CTA_FILTER_ORIG_FLAGS, match_source);
    mnl_attr_nest_end(head, outer);
    return nfnetlink_request(socket, &message, NULL, NULL) >= 0;
}

/* For one pod, a flush with a filter is much faster than a dump. Linux before 6.12 refuses the
 * incomplete tuple. IPv6 is left to the dump, because many kernels invert its match. */
static bool flush_addresses(const struct ip *addresses, size_t count)
{
    struct mnl_socket *socket = count <= 2 ? nfnetlink_open() : NULL;
    bool is_done = socket != NULL;

    for (size_t i = 0; i < count; i++) {
        is_done = is_done && addresses[i].size != IP_V6_SIZE;
    }
    for (size_t i = 0; i < count && is_done; i++) {
        is_done = addresses[i].size == 0 || (flush_source(socket, &addresses[i], false) &&
                                                flush_source(socket, &addresses[i], true));
    }
    if (socket != NULL) {
        (void)mnl_socket_close(socket);
    }
    return is_done;
}

enum err conntrack_delete_addresses(
    struct ip *addresses, size_t count, bool keeps_tcp, struct error *error)
{
    struct search search = {
        .find_stale = find_address, .addresses = addresses, .count = count, .keeps_tcp = keeps_tcp};

    if (!keeps_tcp && flush_addresses(addresses, count)) {
        return ERR_OK;
    }
    qsort(addresses, count, sizeof *addresses, compare_addresses);
    return delete_stale(&search, error);
}
