/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/guard_table_linux.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <libmnl/libmnl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>

#include "agent/network/service_rules.h"

#define TABLE "reckon-guard"
#define CHAIN "passing"

enum { BATCH_MAX = 4096, PRIORITY = 1 /* After the Service table. */ };

/* The messages of one transaction. Their size does not depend on any input. */
struct batch {
    _Alignas(struct nlmsghdr) char bytes[BATCH_MAX];
    uint8_t family;
    struct nlmsghdr *last;
    struct nlattr *expressions, *expression, *data; /* The open nests of a rule. */
};

static struct nlmsghdr *add_message(struct batch *batch, uint16_t type, uint16_t flags)
{
    struct nlmsghdr *head = mnl_nlmsg_put_header(
        batch->last == NULL ? batch->bytes : mnl_nlmsg_get_payload_tail(batch->last));
    struct nfgenmsg *header = mnl_nlmsg_put_extra_header(head, sizeof *header);

    head->nlmsg_type = type;
    head->nlmsg_flags = NLM_F_REQUEST | flags;
    header->nfgen_family = batch->family;
    header->res_id = htons(NFNL_SUBSYS_NFTABLES);
    batch->last = head;
    return head;
}

/* Tables, chains and rules all have the table's name in the same attribute. */
static struct nlmsghdr *add_object(struct batch *batch, uint8_t type)
{
    struct nlmsghdr *head =
        add_message(batch, NFNL_SUBSYS_NFTABLES << 8 | type, NLM_F_CREATE | NLM_F_APPEND);

    mnl_attr_put_strz(head, NFTA_TABLE_NAME, TABLE);
    return head;
}

static void put_number(struct batch *batch, uint16_t type, uint32_t number)
{
    mnl_attr_put_u32(batch->last, type, htonl(number));
}

static void put_value(struct batch *batch, uint16_t type, struct bytes value)
{
    struct nlattr *nest = mnl_attr_nest_start(batch->last, type);

    mnl_attr_put(batch->last, NFTA_DATA_VALUE, value.size, value.base);
    mnl_attr_nest_end(batch->last, nest);
}

static void begin_expression(struct batch *batch, const char *name)
{
    batch->expression = mnl_attr_nest_start(batch->last, NFTA_LIST_ELEM);
    mnl_attr_put_strz(batch->last, NFTA_EXPR_NAME, name);
    batch->data = mnl_attr_nest_start(batch->last, NFTA_EXPR_DATA);
}

static void end_expression(struct batch *batch)
{
    mnl_attr_nest_end(batch->last, batch->data);
    mnl_attr_nest_end(batch->last, batch->expression);
}

static void begin_rule(struct batch *batch)
{
    mnl_attr_put_strz(add_object(batch, NFT_MSG_NEWRULE), NFTA_RULE_CHAIN, CHAIN);
    batch->expressions = mnl_attr_nest_start(batch->last, NFTA_RULE_EXPRESSIONS);
}

/* The verdict applies if register 1 equals `value`. */
static void end_rule(struct batch *batch, struct bytes value, uint32_t verdict)
{
    struct nlattr *outer, *inner;

    begin_expression(batch, "cmp");
    put_number(batch, NFTA_CMP_SREG, NFT_REG_1);
    put_number(batch, NFTA_CMP_OP, NFT_CMP_EQ);
    put_value(batch, NFTA_CMP_DATA, value);
    end_expression(batch);
    begin_expression(batch, "immediate");
    put_number(batch, NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT);
    outer = mnl_attr_nest_start(batch->last, NFTA_IMMEDIATE_DATA);
    inner = mnl_attr_nest_start(batch->last, NFTA_DATA_VERDICT);
    put_number(batch, NFTA_VERDICT_CODE, verdict);
    mnl_attr_nest_end(batch->last, inner);
    mnl_attr_nest_end(batch->last, outer);
    end_expression(batch);
    mnl_attr_nest_end(batch->last, batch->expressions);
}

/* "ct KEY & MASK == VALUE accept" */
static void accept_connections(struct batch *batch, uint32_t key, uint32_t mask, uint32_t value)
{
    const uint32_t zero = 0;

    begin_rule(batch);
    begin_expression(batch, "ct");
    put_number(batch, NFTA_CT_KEY, key);
    put_number(batch, NFTA_CT_DREG, NFT_REG_1);
    end_expression(batch);
    begin_expression(batch, "bitwise");
    put_number(batch, NFTA_BITWISE_SREG, NFT_REG_1);
    put_number(batch, NFTA_BITWISE_DREG, NFT_REG_1);
    put_number(batch, NFTA_BITWISE_LEN, sizeof mask);
    put_value(batch, NFTA_BITWISE_MASK, bytes_of(&mask, sizeof mask));
    put_value(batch, NFTA_BITWISE_XOR, bytes_of(&zero, sizeof zero));
    end_expression(batch);
    end_rule(batch, bytes_of(&value, sizeof value), NF_ACCEPT);
}

/* "meta KEY BRIDGE drop" */
static void drop_interface(struct batch *batch, uint32_t key, const char *bridge)
{
    char name[IF_NAMESIZE] = "";

    (void)snprintf(name, sizeof name, "%s", bridge);
    begin_rule(batch);
    begin_expression(batch, "meta");
    put_number(batch, NFTA_META_KEY, key);
    put_number(batch, NFTA_META_DREG, NFT_REG_1);
    end_expression(batch);
    end_rule(batch, bytes_of(name, sizeof name), NF_DROP);
}

/* Returns the size of the batch. */
static size_t write_table(struct batch *batch, const char *bridge)
{
    const uint32_t checked = (uint32_t)strtoul(SERVICE_RULES_MARK_CHECKED, NULL, 0);
    struct nlattr *hook;

    add_message(batch, NFNL_MSG_BATCH_BEGIN, 0);
    add_object(batch, NFT_MSG_NEWTABLE);
    put_number(batch, NFTA_TABLE_FLAGS, NFT_TABLE_F_OWNER);
    mnl_attr_put_strz(add_object(batch, NFT_MSG_NEWCHAIN), NFTA_CHAIN_NAME, CHAIN);
    hook = mnl_attr_nest_start(batch->last, NFTA_CHAIN_HOOK);
    put_number(batch, NFTA_HOOK_HOOKNUM, NF_INET_FORWARD);
    put_number(batch, NFTA_HOOK_PRIORITY, PRIORITY);
    mnl_attr_nest_end(batch->last, hook);
    accept_connections(batch, NFT_CT_STATE, NF_CT_STATE_BIT(IP_CT_NEW), 0);
    accept_connections(batch, NFT_CT_MARK, checked, checked);
    drop_interface(batch, NFT_META_IIFNAME, bridge);
    drop_interface(batch, NFT_META_OIFNAME, bridge);
    batch->last->nlmsg_flags |= NLM_F_ACK; /* Any error is reported before this. */
    add_message(batch, NFNL_MSG_BATCH_END, 0);
    return (size_t)((char *)mnl_nlmsg_get_payload_tail(batch->last) - batch->bytes);
}

/* Returns false and sets errno on failure. The kernel has replied when the send returns. */
static bool commit(struct mnl_socket *netlink, struct batch *batch, size_t size)
{
    ssize_t received;

    if (mnl_socket_sendto(netlink, batch->bytes, size) < 0) {
        return false;
    }
    received = mnl_socket_recvfrom(netlink, batch->bytes, sizeof batch->bytes);
    return received >= 0 && mnl_cb_run(batch->bytes, (size_t)received, 0, 0, NULL, NULL) >= 0;
}

enum err guard_table_open(
    struct guard_table *table, bool is_v6, const char *bridge, struct error *error)
{
    struct batch batch = {.family = is_v6 ? NFPROTO_IPV6 : NFPROTO_IPV4};
    enum err err;

    if (table->socket != NULL) {
        return ERR_OK;
    }
    table->socket = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (table->socket != NULL && commit(table->socket, &batch, write_table(&batch, bridge))) {
        return ERR_OK;
    }
    err = error_set(error, ERR_UNSUPPORTED, "nftables: %s", strerror(errno));
    guard_table_close(table);
    return err;
}

void guard_table_close(struct guard_table *table)
{
    if (table->socket != NULL) {
        (void)mnl_socket_close(table->socket);
        table->socket = NULL;
    }
}
