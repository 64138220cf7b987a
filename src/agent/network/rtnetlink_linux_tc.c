/* SPDX-License-Identifier: Apache-2.0 */
/* The tc ingress filter of a link. */
#include "agent/network/rtnetlink_linux_impl.h"

#include <arpa/inet.h>

#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>

#include "base/try.h"

/* The handle tells our filter from those of other programs. */
enum { PRIORITY = 1, HANDLE = 0x726b };

static enum err add_qdisc(struct rtnetlink *rtnetlink, uint32_t index, struct error *error)
{
    struct rtnetlink_ask ask;
    struct tcmsg *body;
    enum err err;

    rtnetlink_ask_init(&ask, RTM_NEWQDISC, NLM_F_CREATE | NLM_F_EXCL);
    body = rtnetlink_ask_body(&ask, sizeof *body);
    *body = (struct tcmsg){.tcm_ifindex = (int)index,
        .tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0),
        .tcm_parent = TC_H_CLSACT};
    mnl_attr_put_strz(&ask.message.head, TCA_KIND, "clsact");
    err = rtnetlink_ask_send(&ask, rtnetlink, "adding a clsact qdisc", error);
    return err == ERR_EXISTS ? ERR_OK : err;
}

static void begin_filter(struct rtnetlink_ask *ask, uint16_t type, uint16_t flags, uint32_t index)
{
    struct tcmsg *body;

    rtnetlink_ask_init(ask, type, flags);
    body = rtnetlink_ask_body(ask, sizeof *body);
    *body = (struct tcmsg){.tcm_ifindex = (int)index,
        .tcm_handle = HANDLE,
        .tcm_parent = TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS),
        .tcm_info = TC_H_MAKE((uint32_t)PRIORITY << 16, htons(ETH_P_ALL))};
    mnl_attr_put_strz(&ask->message.head, TCA_KIND, "bpf");
}

enum err rtnetlink_set_filter(struct rtnetlink *rtnetlink, uint32_t index, struct bytes program,
    bool replaces, struct error *error)
{
    struct rtnetlink_ask ask;
    struct nlmsghdr *head = &ask.message.head;
    struct nlattr *options;
    enum err err;

    TRY(add_qdisc(rtnetlink, index, error));
    begin_filter(
        &ask, RTM_NEWTFILTER, NLM_F_CREATE | (replaces ? NLM_F_REPLACE : NLM_F_EXCL), index);
    options = mnl_attr_nest_start(head, TCA_OPTIONS);
    mnl_attr_put_u16(head, TCA_BPF_OPS_LEN, (uint16_t)(program.size / sizeof(struct sock_filter)));
    mnl_attr_put(head, TCA_BPF_OPS, program.size, program.base);
    mnl_attr_put_u32(head, TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
    mnl_attr_nest_end(head, options);
    err = rtnetlink_ask_send(&ask, rtnetlink, "adding a BPF classifier", error);
    return err == ERR_EXISTS ? ERR_OK : err;
}

enum err rtnetlink_remove_filter(struct rtnetlink *rtnetlink, uint32_t index, struct error *error)
{
    struct rtnetlink_ask ask;
    enum err err;

    TRY(add_qdisc(rtnetlink, index, error)); /* Without it, the error is ambiguous. */
    begin_filter(&ask, RTM_DELTFILTER, 0, index);
    err = rtnetlink_ask_send(&ask, rtnetlink, "removing a BPF classifier", error);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}
