/* SPDX-License-Identifier: Apache-2.0 */
/* The configuration and the service of `reckon server` during a takeover. */
#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/access/access_flags.h"
#include "cli/migration/migration_command.h"
#include "cli/server_command.h"
#include "cli/service/server_user_linux.h"
#include "cli/setup/config_edit.h"
#include "cli/setup/service_setup.h"
#include "server/config/config_keeper.h"

static enum err open_service(
    struct migration *migration, const char *dir, struct service_setup *service)
{
    return service_setup_open(service, migration->env, SUBCOMMAND_server, dir, &migration->error);
}

enum err migration_command_read_config(
    struct migration *migration, const char *dir, struct migration_config *out_config)
{
    AUTO(service_setup_close) struct service_setup service = {0};
    const struct arguments *settings = &service.settings;

    TRY(open_service(migration, dir, &service));
    *out_config = (struct migration_config){
        .path = migration_format(migration, "%s", service.path),
        .data = migration_format(migration, "%s", settings->data),
        .listen =
            settings->listen != NULL ? migration_format(migration, "%s", settings->listen) : NULL,
        .has_join_settings =
            settings->advertise != NULL || settings->token_file != NULL || settings->join != NULL,
        .is_member = service.is_member,
    };
    return ERR_OK;
}

/* Validate the settings as the server will, and append the cluster-wide ones in their stored form.
 */
enum err migration_command_encode_settings(struct migration *migration, struct buffer *out_config)
{
    const struct doc *settings = tree_at(&migration->progress, "settings");
    struct api_access_flags access = {0};
    struct arguments flags = {0};
    struct cluster_config_input cluster;
    enum err err = ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < tree_count(settings); i++) {
        err = arguments_settle(arguments_subcommand(SUBCOMMAND_server), &flags,
            doc_key(&settings->members[i]),
            migration_format(migration, "%.*s", TEXT_OF(doc_bytes(&settings->members[i].value))),
            &migration->error);
    }
    cluster = server_command_cluster_flags(&flags);
    TRY(err);
    TRY(access_flags_load(
        migration->env, &flags, &migration->arena, &access, &cluster.settings, &migration->error));
    return config_keeper_encode_initial(
        &cluster, flags.service_cidr, out_config, &migration->error);
}

static enum err edit_config(struct migration *migration, struct buffer *text)
{
    const struct doc *settings = tree_at(&migration->progress, "settings");

    for (uint32_t i = 0; i < tree_count(settings); i++) {
        const char *name =
            migration_format(migration, "%.*s", TEXT_OF(doc_key(&settings->members[i])));

        TRY(config_edit_set(
            text, name, migration_format(migration, "%.*s", TEXT_OF(tree_text(settings, name)))));
    }
    return ERR_OK;
}

/* The rehearsal runs as root, so it would not notice what the server's user cannot use. */
static void check_files(struct migration *migration, const struct service_setup *service)
{
    const struct server_files_options options = {.is_dry_run = true, .report = stdout};
    struct error error = {0};

    if (migration->step == 0 && server_user_is_enabled() &&
        server_user_transfer(service, options, NULL, &error) != ERR_OK) {
        findings_add(&migration->findings, FINDING_BLOCKER, "%s", error.text);
    }
}

enum err migration_command_write_config(struct migration *migration, const char *path)
{
    AUTO(service_setup_close) struct service_setup service = {0};

    TRY(open_service(migration, migration_get(migration, "configDir"), &service));
    TRY(edit_config(migration, &service.text));
    check_files(migration, &service);
    return folder_write(path, buffer_bytes(&service.text), 0600, false, &migration->error);
}

static enum err configure(
    struct migration *migration, struct service_setup *service, const char *token_path)
{
    TRY(edit_config(migration, &service->text));
    if (token_path != NULL) {
        TRY(config_edit_set(&service->text, "token-file", token_path));
    }
    return ERR_OK;
}

enum err migration_command_start_server(struct migration *migration, const char *token_path)
{
    AUTO(service_setup_close) struct service_setup service = {0};

    TRY(open_service(migration, migration_get(migration, "configDir"), &service));
    TRY(configure(migration, &service, token_path));
    return service_setup_start(&service, &migration->error);
}
