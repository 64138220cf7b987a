/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/forward_rules_linux.h"

#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "agent/network/nftables_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"

#define LISTING_MAX (4u << 20)

/* Chains of the iptables filter table that may drop pod traffic. Docker provides the first for
 * other programs' exceptions, and sets the policy of the second to drop. */
static const struct {
    const char *name;
    const char *verb;   /* "insert" puts our rules first, "add" last. */
    const char *needed; /* Skip the chain unless its listing contains this text. */
} chains[] = {
    {"DOCKER-USER", "insert", ""},
    {"FORWARD", "add", "policy drop"},
};
enum { CHAINS = sizeof chains / sizeof chains[0] };

static const char *const families[] = {"ip", "ip6"};
enum { FAMILIES = sizeof families / sizeof families[0] };

static enum err list_chain(
    const char *family, const char *name, struct buffer *out_text, struct error *error)
{
    char command[128];

    (void)snprintf(command, sizeof command, "list chain %s filter %s", family, name);
    buffer_clear(out_text);
    return nftables_ask(command, out_text, error);
}

static bool has_text(struct bytes text, const char *wanted)
{
    return wanted[0] == '\0' ||
           (text.size > 0 && memmem(text.base, text.size, wanted, strlen(wanted)) != NULL);
}

/* Matches for traffic from and to the bridge. */
static const char *const directions[] = {"iifname", "oifname"};
enum { DIRECTIONS = sizeof directions / sizeof directions[0] };

/* Whether the line is our rule for that direction: `iifname "reckon0" counter packets 0 bytes 0
 * accept`. A rule with more conditions or another verdict is not ours. */
static bool is_ours(const char *bridge, struct bytes line, const char *direction)
{
    struct bytes rest = text_trim(line);
    struct bytes word;
    char begin[IF_NAMESIZE + 40];
    int size = snprintf(begin, sizeof begin, "%s \"%s\" counter packets ", direction, bridge);

    if (!text_begins(rest, begin)) {
        return false;
    }
    rest = bytes_of(rest.base + size, rest.size - (size_t)size);
    for (int i = 0; i < 3; i++) {
        (void)text_next(&rest, ' ', &word); /* Skip "N bytes M". */
    }
    return text_begins(rest, "accept");
}

static bool is_open(const char *bridge, struct bytes rules, const char *direction)
{
    struct bytes line;

    while (text_next(&rules, '\n', &line)) {
        if (is_ours(bridge, line, direction)) {
            return true;
        }
    }
    return false;
}

/* Each listing starts a process, and most nodes have no such table. In doubt, returns true. */
static bool has_filter_table(void)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = LISTING_MAX};
    struct error none;

    return nftables_ask("list tables", &text, &none) != ERR_OK ||
           has_text(buffer_bytes(&text), "table ip filter") ||
           has_text(buffer_bytes(&text), "table ip6 filter");
}

static enum err open_family(const char *bridge, const char *family, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = LISTING_MAX};
    char command[512];
    struct error none;
    int size = 0;

    for (size_t i = 0; i < CHAINS; i++) {
        if (list_chain(family, chains[i].name, &text, &none) != ERR_OK ||
            !has_text(buffer_bytes(&text), chains[i].needed)) {
            continue;
        }
        for (size_t k = 0; k < DIRECTIONS; k++) {
            if (!is_open(bridge, buffer_bytes(&text), directions[k])) {
                size += snprintf(command + size, sizeof command - (size_t)size,
                    "%s rule %s filter %s %s \"%s\" counter accept\n", chains[i].verb, family,
                    chains[i].name, directions[k], bridge);
            }
        }
        return size == 0 ? ERR_OK : nftables_run(command, error);
    }
    return ERR_OK; /* No chain drops forwarded packets. */
}

enum err forward_rules_open(const char *bridge, struct error *error)
{
    if (!has_filter_table()) {
        return ERR_OK;
    }
    for (size_t i = 0; i < FAMILIES; i++) {
        TRY(open_family(bridge, families[i], error));
    }
    return ERR_OK;
}

static enum err close_chain(
    const char *bridge, const char *family, const char *chain, struct error *error)
{
    static const char mark[] = "# handle ";
    AUTO(buffer_deinit) struct buffer text = {.size_max = LISTING_MAX};
    struct bytes rest = bytes_of(NULL, 0);
    struct bytes line;
    char command[256];
    struct error none;

    if (list_chain(family, chain, &text, &none) == ERR_OK) {
        rest = buffer_bytes(&text);
    }
    while (text_next(&rest, '\n', &line)) {
        const uint8_t *at = memmem(line.base, line.size, mark, sizeof mark - 1);

        if (at != NULL &&
            (is_ours(bridge, line, directions[0]) || is_ours(bridge, line, directions[1]))) {
            at += sizeof mark - 1;
            (void)snprintf(command, sizeof command, "delete rule %s filter %s handle %.*s", family,
                chain, (int)(line.base + line.size - at), (const char *)at);
            TRY(nftables_run(command, error));
        }
    }
    return ERR_OK;
}

enum err forward_rules_close(const char *bridge, struct error *error)
{
    for (size_t i = 0; i < FAMILIES * CHAINS; i++) {
        TRY(close_chain(bridge, families[i / CHAINS], chains[i % CHAINS].name, error));
    }
    return ERR_OK;
}
