/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The addresses at which an agent looks for the Kubernetes API. They come from the file that the
 * agent wrote when it joined, from the endpoints of the Service default/kubernetes, and from the
 * server in the sibling directory "server", whose new address no other server may be left to tell.
 * Every change is written back to the file.
 *
 * Owner    create/destroy, before the client and the feed that it follows.
 * Thread   loop thread.
 * Limit    HOST_LIST_MAX addresses.
 */
#ifndef CLI_NODE_API_SERVERS_H
#define CLI_NODE_API_SERVERS_H

#include "agent/service_feed.h"
#include "cli/host_list.h"

/* The endpoints omit unreachable servers: two in a cluster of five that still works. */
#define API_SERVERS_FORMER_MAX 2

struct api_servers;

/* Read the addresses of the agent in `dir`, which outlives the result. Errors as of
 * data_dir_read(). */
MUST_USE enum err api_servers_create(
    struct env *env, const char *dir, struct api_servers **out_servers, struct error *error);

/* Leaves NULL; accepts NULL inside. */
void api_servers_destroy(struct api_servers **servers);

/* Valid until the loop runs again. */
const struct host_list *api_servers_list(const struct api_servers *servers);

/* From now on, keep the addresses of `client` up to date. */
void api_servers_follow(
    struct api_servers *servers, struct api_client *client, struct service_feed *feed);

/* Append the lines of the new list: `local` ("": none), `endpoints` (lines), and from `known` the
 * address `in_use`, those that cannot be endpoints (names, loopback) and API_SERVERS_FORMER_MAX
 * others. Without endpoints, all of `known` is kept. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err api_servers_merge(const struct host_list *known, struct bytes local,
    struct bytes endpoints, const char *in_use, struct buffer *out);

#endif
