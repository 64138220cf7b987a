/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The list of API server addresses that an agent uses. It combines the file that the agent wrote
 * when it joined, the endpoints of the Service default/kubernetes, and the address of the server in
 * the sibling directory "server". The last matters if that server changes its address and no other
 * server is left to announce it. Every change is written back to the file. If another
 * process changes the file, the agent switches to its addresses.
 *
 * Owner    create/destroy; destroy it before the client and the feed that it follows.
 * Thread   loop thread.
 * Limit    HOST_LIST_MAX addresses.
 */
#ifndef CLI_NODE_API_SERVERS_H
#define CLI_NODE_API_SERVERS_H

#include "agent/network/service_feed.h"
#include "cli/host_list.h"

/* How many addresses to keep after they leave the endpoints. The endpoints omit unreachable
 * servers, and a working cluster of five can have two of those. */
#define API_SERVERS_FORMER_MAX 2

struct api_servers;

/* Load the addresses from the agent's data directory `dir`, which must outlive the result. Returns
 * the errors of data_dir_read(). */
MUST_USE enum err api_servers_create(
    struct env *env, const char *dir, struct api_servers **out_servers, struct error *error);

/* Free the list and set `*servers` to NULL. It may already be NULL. */
void api_servers_destroy(struct api_servers **servers);

/* The current addresses. Valid until the event loop runs again. */
const struct host_list *api_servers_list(const struct api_servers *servers);

/* Leave the client at the addresses of --server, until api_servers_may_extend() holds for the
 * endpoints or the file. They then stay first in the list. Both arguments must outlive `servers`.
 */
void api_servers_pin(
    struct api_servers *servers, const struct host_list *given, const uint64_t *incarnation);

/* Whether the cluster was restored and all of `given` are among the servers' addresses in `lines`.
 * The setting then names a restored server, and not a load balancer. */
bool api_servers_may_extend(
    const struct host_list *given, uint64_t incarnation, struct bytes lines);

/* From now on, keep the addresses of `client` up to date. */
void api_servers_follow(
    struct api_servers *servers, struct api_client *client, struct service_feed *feed);

/* Append the merged addresses to `out`, one per line: `local` (may be empty), the lines of
 * `endpoints`, and some of `known`. Of those, it keeps `in_use`, DNS names, loopback addresses and
 * up to API_SERVERS_FORMER_MAX others, or all if there are no endpoints. ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err api_servers_merge(const struct host_list *known, struct bytes local,
    struct bytes endpoints, const char *in_use, struct buffer *out);

#endif
