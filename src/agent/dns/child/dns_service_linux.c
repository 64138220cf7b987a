/* SPDX-License-Identifier: Apache-2.0 */
/* The process of the DNS service. */
#include <unistd.h>

#include "agent/confinement/child_service_linux.h"
#include "agent/dns/child/dns_service.h"
#include "base/env_posix.h"
#include "base/env_posix_inherit.h"

const struct confinement dns_service_confinement = {.has_network = true};

/* This runs between two batches, so every query that was read has been answered or forwarded. */
static void on_lifeline_ended(void *data, enum err result, struct bytes chunk)
{
    (void)data, (void)result, (void)chunk;
    _exit(0);
}

int dns_service_main(void)
{
    struct dns_service *service;
    struct env_stream *lifeline;
    struct env *env;
    struct child_link *link = child_service_begin(&dns_service_confinement, true, &env);

    env_posix_inherit_add(env, SOCK_DGRAM, CHILD_FIRST_FD + DNS_SERVICE_UDP);
    env_posix_inherit_add(env, SOCK_STREAM, CHILD_FIRST_FD + DNS_SERVICE_TCP);
    if (env_adopt(env, CHILD_FIRST_FD + DNS_SERVICE_LIFELINE, &lifeline) == ERR_OK &&
        dns_service_create(env, link, &service) == ERR_OK) {
        env_stream_read_start(lifeline, on_lifeline_ended, NULL);
        env_posix_run(env);
    }
    return 1;
}
