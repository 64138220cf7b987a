/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/daemon/network_wait_linux.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>

#include "agent/host/host_linux.h"
#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_address.h"
#include "base/text.h"
#include "base/trace.h"
#include "server/data_dir.h"

enum { POLL_MS = 250 };

bool network_wait_lacks_address(const char *host)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_DGRAM};
    struct addrinfo *found = NULL;
    AUTO(folder_close) int probe = -1;
    bool is_missing;

    if (getaddrinfo(host, "0", &hints, &found) != 0) {
        return false;
    }
    probe = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    is_missing =
        probe >= 0 && bind(probe, found->ai_addr, found->ai_addrlen) != 0 && errno == EADDRNOTAVAIL;
    freeaddrinfo(found);
    return is_missing;
}

/* The host of the file's first line. */
static bool read_host(
    struct env *env, const char *dir, enum data_file file, char out_host[ENV_HOST_MAX])
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    char address[ENV_ADDRESS_MAX];
    uint16_t port;

    if (data_dir_read(env, dir, file, &text, NULL) != ERR_OK || text.size == 0) {
        return false;
    }
    (void)snprintf(address, sizeof address, "%.*s", TEXT_OF(buffer_bytes(&text)));
    address[strcspn(address, "\n")] = '\0';
    return env_address_split(address, out_host, &port, NULL) == ERR_OK;
}

/* The API is advertised at whichever address the machine has, so any one will do for it. */
static const char *find_missing(const char *listen_host, const char *api_host)
{
    char primary[HOST_TEXT_MAX];

    if (network_wait_lacks_address(listen_host)) {
        return listen_host;
    }
    host_linux_primary_address(primary);
    return primary[0] == '\0' && network_wait_lacks_address(api_host) ? api_host : NULL;
}

bool network_wait_for_server(struct env *env, const char *dir, const char *listen, int timeout_ms)
{
    char listen_host[ENV_HOST_MAX], api_host[ENV_HOST_MAX] = "";
    const char *missing;
    uint16_t port;

    if (!read_host(env, dir, DATA_FILE_ADDRESSES, listen_host) ||
        (listen != NULL && env_address_split(listen, listen_host, &port, NULL) != ERR_OK)) {
        return true;
    }
    (void)read_host(env, dir, DATA_FILE_API_ADDRESS, api_host);
    missing = find_missing(listen_host, api_host);
    if (missing != NULL) {
        trace(TRACE_WARNING, "server", "waiting for the network: this machine lacks the address %s",
            missing);
    }
    for (int waited_ms = 0; missing != NULL && waited_ms < timeout_ms; waited_ms += POLL_MS) {
        (void)poll(NULL, 0, POLL_MS);
        missing = find_missing(listen_host, api_host);
    }
    return missing == NULL;
}
