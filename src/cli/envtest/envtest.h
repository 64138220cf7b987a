/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A replacement for the etcd and kube-apiserver that controller-runtime's envtest starts.
 *
 * `reckon envtest DIR` writes two scripts with these names, which run reckon with ENVTEST_ETCD or
 * ENVTEST_APISERVER as the first argument. The second is a whole server. The first only passes
 * envtest's health check and tells the server its --data-dir, so that the data lives exactly as
 * long as envtest expects.
 *
 * Owner    flags point into argv.
 * Thread   the main thread.
 */
#ifndef CLI_ENVTEST_ENVTEST_H
#define CLI_ENVTEST_ENVTEST_H

#include <stdio.h>

#include "base/env.h"
#include "cli/arguments.h"

#define ENVTEST_ETCD "--envtest-etcd"
#define ENVTEST_APISERVER "--envtest-apiserver"
#define ENVTEST_HEALTH_PATH "/health"

/* The flags of both programs; NULL if absent. */
struct envtest_flags {
    const char *data_dir, *listen_client_urls;
    const char *etcd_servers, *bind_address, *secure_port;
    const char *cert_dir, *tls_cert_file, *tls_key_file, *client_ca_file;
    const char *issuer, *signing_key_file, *audiences, *token_auth_file;
    const char *service_range, *node_port_range, *admission_config;
    const char *nodes, *keep_log; /* Set by the script. */
    bool skips_service_accounts;
};

/* Parse `--name=value` and `--name value` from the NULL-terminated `argv`. Adds a line to
 * `warnings` for each ignored flag that would have changed the behavior. */
void envtest_flags_read(char *const *argv, struct envtest_flags *out_flags, FILE *warnings);

/* Whether `argv` invokes reckon as envtest's etcd or kube-apiserver. */
bool envtest_is_called(int argc, char *const *argv);

/* Run as etcd or kube-apiserver, depending on `argv`, until SIGTERM. */
enum exit_code envtest_run(char *const *argv);

/* Run the API server with its data below `dir`. */
MUST_USE enum err envtest_serve(
    struct env *env, const struct envtest_flags *flags, const char *dir, struct error *error);

#endif
