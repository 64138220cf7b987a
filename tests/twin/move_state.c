/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the copy step of a takeover or a handback for a control plane that kubeadm did not set up.
 *
 *   move_state takeover|handback DIR
 *
 * DIR/progress.json has what the earlier steps would have recorded, the addresses "etcd" and "api",
 * and the texts "certificate" and "key" of a self-signed administrator. A handback also reads
 * DIR/openapi.json.
 */
#include <stdio.h>
#include <string.h>

#include "base/env_posix.h"
#include "base/try.h"
#include "cli/arguments.h"
#include "cli/migration/migration_command.h"

enum { ARENA_MAX = 1 << 30 };

/* takeover_copy() without its rehearsal, which needs kubeadm's manifests. */
static enum err copy_objects(struct migration *migration)
{
    struct etcd_keys keys;

    TRY(etcd_list(&migration->etcd, &migration->arena, &keys));
    TRY(cluster_copy_read(&migration->copy, &keys, &migration->error));
    TRY(migration->ops->create_data(migration, migration_get(migration, "dataDir")));
    return migration_report(migration, FINDING_BLOCKER);
}

static enum err take_over(struct migration *migration)
{
    static const uint8_t cluster_id[16] = {1};
    const struct tls_options tls = {
        .authority = bytes_of_string(migration_get(migration, "certificate")),
        .certificate = bytes_of_string(migration_get(migration, "certificate")),
        .key = bytes_of_string(migration_get(migration, "key")),
        .host = "127.0.0.1",
        .accepts = TLS_ACCEPT(PKI_ROLE_ANONYMOUS)};

    TRY(json_client_open(
        &migration->api, migration->env, migration_get(migration, "api"), &tls, &migration->error));
    migration->copy = (struct cluster_copy){
        .env = migration->env, .client = migration->api.client, .findings = &migration->findings};
    authority_init(&migration->authority, cluster_id);
    migration_set(migration, "clusterID", migration->authority.cluster_name);
    TRY(authority_make(migration->env, &migration->authority, &migration->error));
    return copy_objects(migration);
}

static enum err run(struct migration *migration, migration_fn copy)
{
    TRY(migration_read_json(migration, "progress.json", &migration->progress));
    TRY(json_client_open(&migration->etcd, migration->env, migration_get(migration, "etcd"), NULL,
        &migration->error));
    return copy(migration);
}

int main(int argc, char **argv)
{
    static const struct migration_options options = {.accepts_losses = true};
    struct migration migration = {.options = &options,
        .ops = &migration_command_ops,
        .arena = {.size_max = ARENA_MAX},
        .name = "default"};
    enum err err;

    if (argc != 3) {
        (void)fputs("usage: move_state takeover|handback DIR\n", stderr);
        return EXIT_CODE_USAGE;
    }
    migration.dir = argv[2];
    tree_init(&migration.findings.tree, &migration.arena);
    err = env_posix_create(&migration.env);
    if (err == ERR_OK) {
        err = run(&migration, strcmp(argv[1], "takeover") == 0 ? take_over : handback_copy);
    }
    if (err != ERR_OK) {
        (void)fprintf(stderr, "%s: %s: %s\n", argv[1], err_text(err), migration.error.text);
    }
    cluster_copy_deinit(&migration.copy);
    json_client_close(&migration.api);
    json_client_close(&migration.etcd);
    authority_deinit(&migration.authority);
    arena_deinit(&migration.arena);
    env_posix_destroy(&migration.env);
    return err == ERR_OK ? EXIT_CODE_OK : EXIT_CODE_FAILED;
}
