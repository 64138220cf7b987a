/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node/node_address.h"

#include <stdio.h>

#include "agent/host/host_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/daemon/network_wait_linux.h"
#include "security/token.h"

static bool is_loopback(const char *address)
{
    return text_begins(bytes_of_string(address), "127.") || strcmp(address, "::1") == 0;
}

static enum err find_by_token(const char *text, char address[HOST_TEXT_MAX], struct error *error)
{
    AUTO(token_deinit) struct token token = {0};

    TRY(token_decode(bytes_of_string(text), &token, error));
    for (size_t i = 0; i < token.addresses_count && address[0] == '\0'; i++) {
        host_linux_address(token.addresses[i], address);
    }
    return ERR_OK;
}

enum err node_address_find(const char *given, const struct host_list *servers, const char *token,
    char address[HOST_TEXT_MAX], struct error *error)
{
    if (given != NULL) {
        (void)snprintf(address, HOST_TEXT_MAX, "%s", given);
        return network_wait_lacks_address(given)
                   ? error_set(error, ERR_CONNECTION,
                         "--address: this machine lacks the address %s", given)
                   : ERR_OK;
    }
    for (size_t i = 0; i < servers->count && (address[0] == '\0' || is_loopback(address)); i++) {
        char source[HOST_TEXT_MAX];

        host_linux_address(servers->items[i], source);
        if (source[0] != '\0') {
            memcpy(address, source, sizeof source);
        }
    }
    /* A token's loopback address is no substitute for a route to the known servers. */
    if (address[0] == '\0' && servers->count == 0 && token != NULL) {
        TRY(find_by_token(token, address, error));
    }
    if (address[0] == '\0') {
        return error_set(error, ERR_CONNECTION, "this machine has no route to a server");
    }
    return ERR_OK;
}
