/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/dns_link_linux.h"

#include "agent/network/rtnetlink_linux.h"
#include "base/auto.h"
#include "base/try.h"

enum { PREFIX = 32 };

/* Uses a bridge without ports, because not every kernel supports dummy interfaces. */
static enum err add_link(struct rtnetlink *rtnetlink, uint32_t *out_link, struct error *error)
{
    TRY(rtnetlink_add_bridge(rtnetlink, DNS_LINK, error));
    return rtnetlink_find(rtnetlink, DNS_LINK, out_link, error);
}

static enum err set(struct rtnetlink *rtnetlink, const struct ip *address, struct error *error)
{
    uint32_t link = 0;
    enum err err = rtnetlink_reuse(rtnetlink, DNS_LINK, address, &link, error);

    if (err == ERR_NOT_FOUND) {
        err = add_link(rtnetlink, &link, error);
    }
    TRY(err);
    TRY(rtnetlink_add_address(rtnetlink, link, address, PREFIX, error));
    return rtnetlink_set_up(rtnetlink, link, error);
}

enum err dns_link_linux_set(const char *address, struct error *error)
{
    AUTO(rtnetlink_close) struct rtnetlink rtnetlink = {0};
    struct ip ip;

    if (!ip_read(bytes_of_string(address), &ip) || ip.size != IP_V4_SIZE) {
        return error_set(error, ERR_INVALID, "\"%s\" is not an IPv4 address", address);
    }
    TRY(rtnetlink_open(&rtnetlink, error));
    return set(&rtnetlink, &ip, error);
}

enum err dns_link_linux_remove(struct error *error)
{
    AUTO(rtnetlink_close) struct rtnetlink rtnetlink = {0};
    uint32_t link;
    enum err err;

    TRY(rtnetlink_open(&rtnetlink, error));
    err = rtnetlink_find(&rtnetlink, DNS_LINK, &link, error);
    if (err == ERR_OK) {
        err = rtnetlink_remove(&rtnetlink, link, error);
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}
