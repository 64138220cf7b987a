/* SPDX-License-Identifier: Apache-2.0 */
/* The process of the probe service. */
#include <nss.h>

#include "agent/confinement/child_service_linux.h"
#include "agent/probes/probe_service.h"
#include "base/env_posix.h"
#include "base/trace.h"

static const struct confinement_path resolver_files[] = {
    {.path = "/etc/hosts", .is_optional = true}, {.path = "/etc/resolv.conf", .is_optional = true},
    {.path = "/etc/host.conf", .is_optional = true},
    {.path = "/etc/gai.conf", .is_optional = true}};

const struct confinement probe_service_confinement = {.paths = resolver_files,
    .path_count = sizeof resolver_files / sizeof resolver_files[0],
    .has_network = true};

int probe_service_main(void)
{
    struct probe_service *service;
    struct tls_context *tls;
    struct child_link *link;
    struct error error = {0};
    struct env *env;

    /* Neither an NSS module nor OpenSSL's configuration can be loaded after the confinement. */
    (void)__nss_configure_lookup("hosts", "files dns");
    if (network_probe_create_tls(&tls, &error) != ERR_OK) {
        trace(TRACE_ERROR, PROBE_SERVICE_NAME, "%s", error.text);
        return 1;
    }
    link = child_service_begin(&probe_service_confinement, false, &env);
    if (probe_service_create(env, link, tls, &service) == ERR_OK) {
        env_posix_run(env);
    }
    return 1;
}
