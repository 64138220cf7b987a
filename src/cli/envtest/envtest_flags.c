/* SPDX-License-Identifier: Apache-2.0 */
/* The flags that envtest passes to etcd and kube-apiserver. */
#include <stddef.h>

#include "base/text.h"
#include "cli/envtest/envtest.h"

#define AT(field) offsetof(struct envtest_flags, field)

static const struct {
    const char *name;
    size_t offset;
} supported[] = {{"--admission-control-config-file", AT(admission_config)},
    {"--api-audiences", AT(audiences)}, {"--bind-address", AT(bind_address)},
    {"--cert-dir", AT(cert_dir)}, {"--client-ca-file", AT(client_ca_file)},
    {"--data-dir", AT(data_dir)}, {"--etcd-servers", AT(etcd_servers)},
    {"--listen-client-urls", AT(listen_client_urls)}, {"--reckon-keep-log", AT(keep_log)},
    {"--reckon-nodes", AT(nodes)}, {"--secure-port", AT(secure_port)},
    {"--service-account-issuer", AT(issuer)},
    {"--service-account-signing-key-file", AT(signing_key_file)},
    {"--service-cluster-ip-range", AT(service_range)},
    {"--service-node-port-range", AT(node_port_range)}, {"--tls-cert-file", AT(tls_cert_file)},
    {"--tls-private-key-file", AT(tls_key_file)}, {"--token-auth-file", AT(token_auth_file)}};

/* Flags that match reckon's fixed behavior. A NULL value matches any value. */
static const char *const implied[][2] = {{"--advertise-client-urls", NULL},
    {"--listen-peer-urls", NULL}, {"--service-account-key-file", NULL},
    {"--allow-privileged", "true"}, {"--insecure-port", "0"}, {"--authorization-mode", "RBAC"},
    {"--authorization-mode", "Node,RBAC"}};

static void disable_plugins(struct envtest_flags *flags, struct bytes list, FILE *warnings)
{
    struct bytes plugin;

    while (text_next(&list, ',', &plugin)) {
        if (text_is(plugin, "ServiceAccount")) {
            flags->skips_service_accounts = true;
        } else {
            fprintf(warnings, "reckon envtest: ignoring --disable-admission-plugins=%.*s\n",
                TEXT_OF(plugin));
        }
    }
}

static void set_flag(
    struct envtest_flags *flags, struct bytes name, const char *value, FILE *warnings)
{
    if (text_is(name, "--disable-admission-plugins")) {
        disable_plugins(flags, bytes_of_string(value), warnings);
        return;
    }
    for (size_t i = 0; i < sizeof supported / sizeof supported[0]; i++) {
        const char **field = (const char **)(void *)((char *)flags + supported[i].offset);

        if (text_is(name, supported[i].name) && *field == NULL) {
            *field = value[0] != '\0' ? value : NULL;
            return;
        }
    }
    for (size_t i = 0; i < sizeof implied / sizeof implied[0]; i++) {
        if (text_is(name, implied[i][0]) &&
            (implied[i][1] == NULL || strcmp(value, implied[i][1]) == 0)) {
            return;
        }
    }
    fprintf(warnings, "reckon envtest: ignoring %.*s=%s\n", TEXT_OF(name), value);
}

void envtest_flags_read(char *const *argv, struct envtest_flags *out_flags, FILE *warnings)
{
    *out_flags = (struct envtest_flags){0};
    for (; *argv != NULL; argv++) {
        struct bytes name = bytes_of(*argv, strcspn(*argv, "="));
        const char *value = "true";

        if (name.size == 0) {
            continue; /* envtest's templates can leave an empty argument. */
        }
        if (name.base[name.size] == '=') {
            value = *argv + name.size + 1;
        } else if (argv[1] != NULL && argv[1][0] != '-') {
            value = *++argv;
        }
        set_flag(out_flags, name, value, warnings);
    }
}
