/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/rtnetlink_linux_impl.h"

#include <arpa/inet.h>
#include <string.h>
#include <sys/socket.h>

#include <linux/if_link.h>
#include <linux/rtnetlink.h>

#include "agent/network/nfnetlink_linux.h"

enum err rtnetlink_add_vxlan(
    struct rtnetlink *rtnetlink, const struct rtnetlink_vxlan *vxlan, struct error *error)
{
    struct rtnetlink_ask ask;
    struct nlmsghdr *head = &ask.message.head;
    struct nlattr *info, *data;

    rtnetlink_ask_init(&ask, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL);
    (void)rtnetlink_ask_body(&ask, sizeof(struct ifinfomsg));
    mnl_attr_put_strz(head, IFLA_IFNAME, vxlan->name);
    info = mnl_attr_nest_start(head, IFLA_LINKINFO);
    mnl_attr_put_strz(head, IFLA_INFO_KIND, "vxlan");
    data = mnl_attr_nest_start(head, IFLA_INFO_DATA);
    mnl_attr_put_u32(head, IFLA_VXLAN_ID, vxlan->id);
    mnl_attr_put(head, IFLA_VXLAN_LOCAL, IP_V4_SIZE, vxlan->local.bytes);
    mnl_attr_put_u16(head, IFLA_VXLAN_PORT, htons(vxlan->port));
    mnl_attr_put_u8(head, IFLA_VXLAN_LEARNING, 0);
    mnl_attr_put_u8(head, IFLA_VXLAN_UDP_CSUM, 1); /* The receiver needs it for GRO. */
    mnl_attr_nest_end(head, data);
    mnl_attr_nest_end(head, info);
    return rtnetlink_ask_send(&ask, rtnetlink, "creating the VXLAN link", error);
}

static void put_peer(struct rtnetlink_ask *ask, uint32_t index, const struct rtnetlink_peer *peer)
{
    struct ndmsg *body = rtnetlink_ask_body(ask, sizeof *body);

    if (peer->is_fdb) {
        body->ndm_family = AF_BRIDGE;
    } else {
        body->ndm_family = peer->address.size == IP_V6_SIZE ? AF_INET6 : AF_INET;
    }
    body->ndm_ifindex = (int)index;
    body->ndm_state = NUD_PERMANENT;
    body->ndm_flags = peer->is_fdb ? NTF_SELF : 0;
    mnl_attr_put(&ask->message.head, NDA_DST, peer->address.size, peer->address.bytes);
    mnl_attr_put(&ask->message.head, NDA_LLADDR, sizeof peer->hardware, peer->hardware);
}

enum err rtnetlink_set_peer(struct rtnetlink *rtnetlink, uint32_t index,
    const struct rtnetlink_peer *peer, struct error *error)
{
    struct rtnetlink_ask ask;

    rtnetlink_ask_init(&ask, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE);
    put_peer(&ask, index, peer);
    return rtnetlink_ask_send(&ask, rtnetlink, "adding a tunnel peer", error);
}

enum err rtnetlink_remove_peer(struct rtnetlink *rtnetlink, uint32_t index,
    const struct rtnetlink_peer *peer, struct error *error)
{
    struct rtnetlink_ask ask;

    rtnetlink_ask_init(&ask, RTM_DELNEIGH, 0);
    put_peer(&ask, index, peer);
    return rtnetlink_ask_send(&ask, rtnetlink, "removing a tunnel peer", error);
}

struct peer_listing {
    uint32_t index;
    rtnetlink_peer_fn on_peer;
    void *data;
};

static int on_peer_message(const struct nlmsghdr *head, void *data)
{
    const struct peer_listing *listing = data;
    const struct ndmsg *body = mnl_nlmsg_get_payload(head);
    struct rtnetlink_peer peer = {0};
    struct nlattr *attribute;

    if (head->nlmsg_type != RTM_NEWNEIGH || mnl_nlmsg_get_payload_len(head) < sizeof *body ||
        (uint32_t)body->ndm_ifindex != listing->index || (body->ndm_state & NUD_PERMANENT) == 0) {
        return MNL_CB_OK;
    }
    peer.is_fdb = body->ndm_family == AF_BRIDGE;
    mnl_attr_for_each(attribute, head, sizeof *body)
    {
        if (mnl_attr_get_type(attribute) == NDA_DST) {
            (void)rtnetlink_read_ip(
                attribute, peer.is_fdb ? AF_INET : body->ndm_family, &peer.address);
        } else if (mnl_attr_get_type(attribute) == NDA_LLADDR) {
            (void)nfnetlink_read(attribute, sizeof peer.hardware, peer.hardware);
        }
    }
    if (peer.address.size > 0) {
        listing->on_peer(listing->data, &peer);
    }
    return MNL_CB_OK;
}

enum err rtnetlink_list_peers(struct rtnetlink *rtnetlink, uint32_t index,
    rtnetlink_peer_fn on_peer, void *data, struct error *error)
{
    static const uint8_t families[] = {AF_UNSPEC, AF_BRIDGE};
    struct peer_listing listing = {.index = index, .on_peer = on_peer, .data = data};
    enum err err = ERR_OK;

    for (size_t i = 0; i < sizeof families && err == ERR_OK; i++) {
        struct rtnetlink_ask ask;

        rtnetlink_ask_init(&ask, RTM_GETNEIGH, NLM_F_DUMP);
        ((struct ndmsg *)rtnetlink_ask_body(&ask, sizeof(struct ndmsg)))->ndm_family = families[i];
        err = rtnetlink_ask_list(&ask, rtnetlink, on_peer_message, &listing);
    }
    return err == ERR_OK ? ERR_OK
                         : error_set(error, err, "listing tunnel peers: %s", err_text(err));
}
