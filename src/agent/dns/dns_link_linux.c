/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/dns_link_linux.h"

#include "agent/network/rtnetlink_linux.h"
#include "base/auto.h"

enum { PREFIX = 32 };

/* State for a scan of the interface's addresses. */
struct addresses {
    uint32_t link;
    struct ip wanted;
    bool has_others;
};

/* Ignores other families, because the kernel adds IPv6 addresses automatically. */
static void on_address(void *data, uint32_t link, const struct ip *address, uint8_t prefix)
{
    struct addresses *addresses = data;

    (void)prefix;
    if (link == addresses->link && address->size == addresses->wanted.size) {
        addresses->has_others =
            addresses->has_others || ip_compare(address, &addresses->wanted) != 0;
    }
}

/* Uses a bridge without ports, because not every kernel supports dummy interfaces. */
static enum err add_link(struct rtnetlink *rtnetlink, uint32_t *out_link, struct error *error)
{
    enum err err = rtnetlink_add_bridge(rtnetlink, DNS_LINK, error);

    return err == ERR_OK ? rtnetlink_find(rtnetlink, DNS_LINK, out_link, error) : err;
}

/* Find the existing link. ERR_NOT_FOUND: there is none, or it was removed because the cluster DNS
 * address changed. */
static enum err reuse_link(
    struct rtnetlink *rtnetlink, struct addresses *addresses, struct error *error)
{
    enum err err = rtnetlink_find(rtnetlink, DNS_LINK, &addresses->link, error);

    if (err != ERR_OK) {
        return err;
    }
    err = rtnetlink_list_addresses(rtnetlink, on_address, addresses, error);
    if (err != ERR_OK || !addresses->has_others) {
        return err;
    }
    err = rtnetlink_remove(rtnetlink, addresses->link, error);
    return err == ERR_OK ? ERR_NOT_FOUND : err;
}

static enum err set(struct rtnetlink *rtnetlink, const struct ip *address, struct error *error)
{
    struct addresses addresses = {.wanted = *address};
    enum err err = reuse_link(rtnetlink, &addresses, error);

    if (err == ERR_NOT_FOUND) {
        err = add_link(rtnetlink, &addresses.link, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    err = rtnetlink_add_address(rtnetlink, addresses.link, address, PREFIX, error);
    if (err != ERR_OK) {
        return err;
    }
    return rtnetlink_set_up(rtnetlink, addresses.link, error);
}

enum err dns_link_linux_set(const char *address, struct error *error)
{
    AUTO(rtnetlink_close) struct rtnetlink rtnetlink = {0};
    struct ip ip;
    enum err err;

    if (!ip_read(bytes_of_string(address), &ip) || ip.size != IP_V4_SIZE) {
        return error_set(error, ERR_INVALID, "\"%s\" is not an IPv4 address", address);
    }
    err = rtnetlink_open(&rtnetlink, error);
    return err == ERR_OK ? set(&rtnetlink, &ip, error) : err;
}

enum err dns_link_linux_remove(struct error *error)
{
    AUTO(rtnetlink_close) struct rtnetlink rtnetlink = {0};
    uint32_t link;
    enum err err = rtnetlink_open(&rtnetlink, error);

    if (err != ERR_OK) {
        return err;
    }
    err = rtnetlink_find(&rtnetlink, DNS_LINK, &link, error);
    if (err == ERR_OK) {
        err = rtnetlink_remove(&rtnetlink, link, error);
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}
