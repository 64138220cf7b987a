/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/ruleset.h"

#include <stdarg.h>
#include <stdio.h>

#include "agent/network/service_rules.h"

#define LINE_MAX 1024

__attribute__((format(printf, 2, 3))) static enum err append(
    struct buffer *buffer, const char *format, ...)
{
    char line[LINE_MAX];
    va_list arguments;
    int size;

    va_start(arguments, format);
    size = vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    return size < 0 || size >= LINE_MAX ? ERR_TOO_BIG : buffer_append(buffer, line, (size_t)size);
}

/* The table of one family. */
struct table {
    const struct ruleset *ruleset;
    const char *family; /* As nftables calls it, and fields of its packets. */
    struct ip_network pod_cidr, cluster;
    const char *multicast;
};

/* A pod has the same place in both podCIDRs. */
static void write_address(
    const struct table *table, const struct pod_record *pod, char out_text[IP_TEXT_MAX])
{
    struct ip ip = ip_network_at(&table->pod_cidr, pod->address - table->ruleset->pod_cidr.base);

    ip_write(&ip, out_text);
}

static enum err append_ports(
    const struct table *table, struct buffer *buffer, const struct pod_record *pod)
{
    bool is_v6 = table->pod_cidr.base.size == IP_V6_SIZE;
    char address[IP_TEXT_MAX];
    char host_ip[CIDR_TEXT_MAX];
    enum err err = ERR_OK;

    write_address(table, pod, address);
    for (size_t i = 0; i < pod->ports_count && err == ERR_OK; i++) {
        const struct pod_record_port *port = &pod->ports[i];

        if (is_v6 && port->host_ip != 0) {
            continue; /* An address of IPv4 alone leads to it. */
        }
        cidr_write_address(port->host_ip, host_ip);
        err = append(buffer, "    %s%s%s%s dport %u dnat to %s%s%s:%u\n",
            port->host_ip == 0 ? "" : "ip daddr ", port->host_ip == 0 ? "" : host_ip,
            port->host_ip == 0 ? "" : " ", pod_record_protocol(port->protocol), port->host_port,
            is_v6 ? "[" : "", address, is_v6 ? "]" : "", port->container_port);
    }
    return err;
}

static enum err append_host_ports(const struct table *table, struct buffer *buffer)
{
    const struct list *pods = table->ruleset->pods;
    char dns[IP_TEXT_MAX];
    enum err err = append(buffer, "  chain host_ports {\n");

    if (err == ERR_OK && table->ruleset->dns.size == table->pod_cidr.base.size) {
        ip_write(&table->ruleset->dns, dns);
        if (table->ruleset->dns_tcp_port != 0) {
            err = append(buffer, "    %s daddr %s tcp dport 53 dnat to :%u\n", table->family, dns,
                table->ruleset->dns_tcp_port);
        }
        err = err == ERR_OK ? append(buffer, "    %s daddr %s return\n", table->family, dns) : err;
    }
    /* Newest first: a port is free once its pod is deleted by force, although that still stops. */
    for (struct list *link = pods->prev; link != pods && err == ERR_OK; link = link->prev) {
        err = append_ports(table, buffer, LIST_ITEM(link, struct pod_record, link));
    }
    return err == ERR_OK ? append(buffer, "  }\n") : err;
}

/* A pod that reaches itself through the node would take the packet for its own answer. */
static enum err append_own_clients(const struct table *table, struct buffer *buffer)
{
    const struct list *pods = table->ruleset->pods;
    char address[IP_TEXT_MAX];
    enum err err = ERR_OK;

    for (struct list *link = pods->next; link != pods && err == ERR_OK; link = link->next) {
        const struct pod_record *pod = LIST_ITEM(link, struct pod_record, link);
        if (pod->ports_count > 0) {
            write_address(table, pod, address);
            err = append(buffer, "    %s saddr %s %s daddr %s masquerade\n", table->family, address,
                table->family, address);
        }
    }
    return err;
}

static bool has_tunnel(const struct table *table)
{
    return table->ruleset->tunnel_end.size > 0;
}

/* The tunnel's own packets are IPv4, whatever they carry. */
static bool guards_tunnel(const struct table *table)
{
    return has_tunnel(table) && table->pod_cidr.base.size == IP_V4_SIZE;
}

static enum err append_nodes(const struct ruleset *ruleset, struct buffer *buffer)
{
    char node[IP_TEXT_MAX];
    enum err err = append(buffer, "  set nodes {\n    type ipv4_addr\n");

    for (size_t i = 0; i < ruleset->nodes_count && err == ERR_OK; i++) {
        ip_write(&ruleset->nodes[i], node);
        err = append(buffer, "%s%s%s", i == 0 ? "    elements = { " : ", ", node,
            i + 1 == ruleset->nodes_count ? " }\n" : "");
    }
    return err != ERR_OK ? err
                         : append(buffer,
                               "  }\n  chain tunnel_starting {\n"
                               "    type filter hook output priority -300; policy accept;\n"
                               "    udp dport %d ip daddr @nodes notrack\n"
                               "  }\n",
                               NETWORK_TUNNEL_PORT);
}

/* Loopback addresses of IPv4 may be routed (route_localnet) only for the node's own packets. The
 * tunnel's port is open only to nodes. */
static enum err append_guard(const struct table *table, struct buffer *buffer)
{
    char own[IP_TEXT_MAX];
    enum err err = append(buffer, "  chain guard {\n"
                                  "    type filter hook prerouting priority -300; policy accept;\n"
                                  "    ip daddr 127.0.0.0/8 iifname != \"lo\" drop\n");

    if (err == ERR_OK && guards_tunnel(table)) {
        ip_write(&table->ruleset->tunnel_end, own);
        err = append(buffer,
            "    meta l4proto != udp accept\n"
            "    udp dport %d ip daddr %s ip saddr @nodes iifname != \"%s\" iifname != "
            "\"" NETWORK_TUNNEL "\" notrack accept\n"
            "    udp dport %d fib daddr type local drop\n",
            NETWORK_TUNNEL_PORT, own, table->ruleset->bridge, NETWORK_TUNNEL_PORT);
    }
    return err == ERR_OK ? append(buffer, "  }\n") : err;
}

/* A segment that conntrack does not recognize would arrive untranslated, and cause a reset. */
static enum err append_invalid(const struct table *table, struct buffer *buffer)
{
    char cluster[IP_TEXT_MAX];

    ip_write(&table->cluster.base, cluster);
    return append(buffer, "    ct state invalid meta l4proto tcp %s saddr %s/%u drop\n",
        table->family, cluster, table->cluster.bits);
}

/* Pods keep the MTU of the node's link: TCP learns the tunnel's from the SYN, and others by ICMP.
 * A node must not forward a packet to the tunnel's port of another one: it would be masqueraded,
 * and then pass for a node's. */
static enum err append_passing(const struct table *table, struct buffer *buffer)
{
    enum err err = append(buffer, "  chain passing {\n"
                                  "    type filter hook forward priority -150; policy accept;\n");

    err = err == ERR_OK ? append_invalid(table, buffer) : err;
    /* NetworkPolicies do not know link-local addresses. Neighbour discovery needs ICMPv6. */
    if (err == ERR_OK && table->pod_cidr.base.size == IP_V6_SIZE) {
        err = append(buffer,
            "    ip6 saddr fe80::/10 iifname \"%s\" meta l4proto != icmpv6 drop\n"
            "    ip6 daddr fe80::/10 iifname \"%s\" meta l4proto != icmpv6 drop\n",
            table->ruleset->bridge, table->ruleset->bridge);
    }
    if (err == ERR_OK && has_tunnel(table)) {
        err = append(buffer, "    tcp flags & (syn | rst) == syn oifname \"" NETWORK_TUNNEL
                             "\" tcp option maxseg size set rt mtu\n");
    }
    if (err == ERR_OK && guards_tunnel(table)) {
        err = append(buffer, "    udp dport %d ip daddr @nodes drop\n", NETWORK_TUNNEL_PORT);
    }
    return err == ERR_OK ? append(buffer, "  }\n") : err;
}

static enum err append_entering(const struct table *table, struct buffer *buffer)
{
    enum err err = append(buffer, "  chain entering {\n"
                                  "    type filter hook input priority -5; policy accept;\n");

    err = err == ERR_OK ? append_invalid(table, buffer) : err;
    if (err == ERR_OK && guards_tunnel(table)) {
        err = append(buffer, "    ct status dnat udp dport %d drop\n", NETWORK_TUNNEL_PORT);
    }
    return err == ERR_OK ? append(buffer, "  }\n") : err;
}

/* Host ports come after Services, as in Kubernetes. */
static enum err append_translation(struct buffer *buffer)
{
    return append(buffer, "  chain arriving {\n"
                          "    type nat hook prerouting priority -99; policy accept;\n"
                          "    fib daddr type local jump host_ports\n"
                          "  }\n  chain starting {\n"
                          "    type nat hook output priority -99; policy accept;\n"
                          "    fib daddr type local jump host_ports\n"
                          "  }\n");
}

/* Responses have to come back through this node: to loopback, from another machine to a client that
 * took this node for it, and from beyond the cluster. */
static enum err append_masquerade(const struct table *table, struct buffer *buffer)
{
    const char *bridge = table->ruleset->bridge;
    const char *family = table->family;
    char pods[IP_TEXT_MAX];
    char cluster[IP_TEXT_MAX];
    enum err err;

    ip_write(&table->pod_cidr.base, pods);
    ip_write(&table->cluster.base, cluster);
    err = append(buffer,
        "    ct mark & " SERVICE_RULES_MARK_TRANSLATED
        " != 0 %s saddr != %s/%u %s daddr != %s/%u oifname != \"lo\" masquerade fully-random\n",
        family, pods, table->pod_cidr.bits, family, pods, table->pod_cidr.bits);
    if (err != ERR_OK || bridge == NULL) {
        return err;
    }
    if (table->pod_cidr.base.size == IP_V4_SIZE) {
        err = append(buffer, "    ip saddr 127.0.0.0/8 oifname \"%s\" masquerade\n", bridge);
    }
    return err != ERR_OK ? err
                         : append(buffer,
                               "    %s saddr %s/%u %s daddr != %s/%u %s daddr != %s oifname "
                               "!= \"%s\" masquerade fully-random\n",
                               family, pods, table->pod_cidr.bits, family, cluster,
                               table->cluster.bits, family, table->multicast, bridge);
}

/* What only the built-in pod network needs. Every packet pays for each filter chain on its path, so
 * there is one per hook. */
static enum err append_bridge_chains(const struct table *table, struct buffer *buffer)
{
    bool is_v4 = table->pod_cidr.base.size == IP_V4_SIZE;
    enum err err = append_host_ports(table, buffer);

    err = err == ERR_OK && guards_tunnel(table) ? append_nodes(table->ruleset, buffer) : err;
    err = err == ERR_OK && is_v4 ? append_guard(table, buffer) : err;
    err = err == ERR_OK ? append_passing(table, buffer) : err;
    err = err == ERR_OK ? append_entering(table, buffer) : err;
    return err == ERR_OK ? append_translation(buffer) : err;
}

static enum err append_table(const struct table *table, struct buffer *buffer)
{
    bool has_bridge = table->ruleset->bridge != NULL;
    /* A table is made before it is deleted, so that the deletion cannot fail. */
    enum err err = append(buffer,
        "table %s " RULESET_TABLE " {\n}\n"
        "delete table %s " RULESET_TABLE "\n"
        "table %s " RULESET_TABLE " {\n",
        table->family, table->family, table->family);

    if (err == ERR_OK && has_bridge) {
        err = append_bridge_chains(table, buffer);
    }
    if (err == ERR_OK) {
        err = append(buffer, "  chain leaving {\n"
                             "    type nat hook postrouting priority 100; policy accept;\n");
    }
    if (err == ERR_OK && has_bridge) {
        err = append_own_clients(table, buffer);
    }
    if (err == ERR_OK) {
        err = append_masquerade(table, buffer);
    }
    return err == ERR_OK ? append(buffer, "  }\n}\n") : err;
}

static struct ip_network network_of(const struct cidr *cidr)
{
    return (struct ip_network){.base = ip_of_v4(cidr->base), .bits = cidr->bits};
}

enum err ruleset_write(const struct ruleset *ruleset, struct buffer *buffer)
{
    const struct table tables[] = {
        {ruleset, "ip", network_of(&ruleset->pod_cidr), network_of(&ruleset->cluster),
            "224.0.0.0/4"},
        {ruleset, "ip6", ruleset->pod_cidr6, ruleset->cluster6, "ff00::/8"},
    };
    enum err err = append_table(&tables[0], buffer);

    return err == ERR_OK && ruleset->pod_cidr6.base.size > 0 ? append_table(&tables[1], buffer)
                                                             : err;
}
