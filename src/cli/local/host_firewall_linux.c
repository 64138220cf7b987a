/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/host_firewall_linux.h"

#include <stdio.h>
#include <string.h>

#include "agent/network/nftables_linux.h"
#include "base/auto.h"
#include "base/text.h"

enum { LISTING_MAX = 16 << 20 };

static bool contains(struct bytes text, const char *part)
{
    return text.size > 0 && memmem(text.base, text.size, part, strlen(part)) != NULL;
}

/* Empty if nft fails. */
static struct bytes list(const char *command, struct buffer *text)
{
    struct error ignored;

    return nftables_ask(command, text, &ignored) == ERR_OK ? buffer_bytes(text) : bytes_of(NULL, 0);
}

/* For "table inet filter { # handle 1", this is "inet filter". */
static struct bytes name_in(struct bytes line)
{
    struct bytes name = {0};

    (void)text_next(&line, ' ', &name);
    (void)text_next(&line, '{', &name);
    return text_trim(name);
}

static bool has_exception(struct bytes table)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = LISTING_MAX};
    char command[HOST_FIREWALL_COMMAND_SIZE];

    (void)snprintf(command, sizeof command, "list table %.*s", TEXT_OF(table));
    return contains(list(command, &text), "iifname \"reckon*\"");
}

/* The command of the program that manages the table, or NULL. */
static const char *managers_command(struct bytes chains, struct bytes table)
{
    if (text_is(table, "inet firewalld")) {
        return "firewall-cmd --zone=trusted --add-interface=reckon+";
    }
    if (text_is(table, "ip filter") && contains(chains, "chain ufw-user-input ")) {
        return "ufw allow in on reckon+";
    }
    return NULL;
}

bool host_firewall_blocks_nodes(char out_command[HOST_FIREWALL_COMMAND_SIZE])
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = LISTING_MAX};
    const struct bytes chains = list("list chains", &text);
    struct bytes rest = chains, line, table = bytes_of_string(""), chain = table;

    while (text_next(&rest, '\n', &line)) {
        const char *command;

        line = text_trim(line);
        table = text_begins(line, "table ") ? name_in(line) : table;
        chain = text_begins(line, "chain ") ? name_in(line) : chain;
        /* The chain of firewalld ends with a rule that rejects. */
        if (!text_begins(line, "type filter hook input ") || text_begins(table, "ip6 ") ||
            !(contains(line, "policy drop") || text_is(table, "inet firewalld")) ||
            has_exception(table)) {
            continue;
        }
        command = managers_command(chains, table);
        if (command != NULL) {
            (void)snprintf(out_command, HOST_FIREWALL_COMMAND_SIZE, "%s", command);
        } else {
            (void)snprintf(out_command, HOST_FIREWALL_COMMAND_SIZE,
                "nft 'insert rule %.*s %.*s iifname \"reckon*\" accept'", TEXT_OF(table),
                TEXT_OF(chain));
        }
        return true;
    }
    return false;
}

bool host_firewall_masquerades(void)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = LISTING_MAX};
    const struct bytes rules = list("list ruleset", &text);

    return contains(rules, "masquerade") || contains(rules, "MASQUERADE");
}
