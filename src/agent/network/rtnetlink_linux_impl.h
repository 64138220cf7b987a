/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Building and sending rtnetlink requests.
 *
 * Owner    rtnetlink_linux.c; only the files rtnetlink_linux*.c include this.
 */
#ifndef AGENT_NETWORK_RTNETLINK_LINUX_IMPL_H
#define AGENT_NETWORK_RTNETLINK_LINUX_IMPL_H

#include <libmnl/libmnl.h>

#include "agent/network/rtnetlink_linux.h"

#define RTNETLINK_REQUEST_MAX 1024

struct rtnetlink_ask {
    union {
        struct nlmsghdr head;
        uint8_t base[RTNETLINK_REQUEST_MAX];
    } message;
};

void rtnetlink_ask_init(struct rtnetlink_ask *ask, uint16_t type, uint16_t flags);

/* Append `size` zero bytes for the request's fixed header. */
void *rtnetlink_ask_body(struct rtnetlink_ask *ask, size_t size);

/* `what` is the prefix of the error message. */
MUST_USE enum err rtnetlink_ask_send(
    struct rtnetlink_ask *ask, struct rtnetlink *rtnetlink, const char *what, struct error *error);

/* Run a dump and pass it to `on_message` only once it is complete. The dump is repeated if the data
 * changes meanwhile. */
MUST_USE enum err rtnetlink_ask_list(
    struct rtnetlink_ask *ask, struct rtnetlink *rtnetlink, mnl_cb_t on_message, void *data);

/* Returns false if the attribute is not an address of the family. */
bool rtnetlink_read_ip(const struct nlattr *attribute, uint8_t family, struct ip *out_ip);

#endif
