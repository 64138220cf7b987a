/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the security settings that were changed after the takeover, and that the saved manifest of
 * kube-apiserver therefore lacks. The manifest is not edited, because a flag may also need a volume
 * or other probes.
 */
#include "base/auto.h"
#include "base/text.h"
#include "cli/access/access_flags.h"
#include "cli/migration/migration_command.h"
#include "cli/setup/service_setup.h"
#include "state/view_config.h"
#include "takeover/flag_translation.h"

static void report(
    struct migration *migration, const char *dashes, const char *name, struct bytes value)
{
    findings_add(&migration->findings, FINDING_LOSS,
        "the setting %s%s=%.*s, unless you configure it in %s", dashes, name, TEXT_OF(value),
        migration_path(migration, "kube-apiserver.yaml"));
}

/* Whether `value` has an item that `returning` lacks. */
static bool has_more(struct bytes value, struct bytes returning)
{
    struct bytes item;

    while (text_next(&value, ',', &item)) {
        if (!cluster_setting_has(returning, item) &&
            cluster_setting_plugin(item) != PLUGIN_ALWAYS_ON) {
            return true;
        }
    }
    return false;
}

static void compare_cluster(
    struct migration *migration, const struct view *view, const struct doc *settings)
{
    const struct subcommand *server = arguments_subcommand(SUBCOMMAND_server);
    struct cluster_settings returning = {0};
    struct api_access_flags access = {0};
    struct arguments flags = {0};
    struct error ignored = {0};

    /* What reckon cannot read counts as not configured. It must not block the way back. */
    for (uint32_t i = 0; i < settings->count; i++) {
        (void)!arguments_settle(server, &flags, doc_key(&settings->members[i]),
            (const char *)settings->members[i].value.text, &ignored);
    }
    (void)!access_flags_load(
        migration->env, &flags, &migration->arena, &access, &returning, &ignored);
    for (enum cluster_setting i = 0; i < SETTING_COUNT; i++) {
        /* The export reports each resource that would be stored unencrypted, and Kubernetes has
         * no built-in load balancer. */
        if (i != SETTING_ENCRYPT_RESOURCES && i != SETTING_LOAD_BALANCER_PORTS &&
            has_more(view_setting(view, i), returning.values[i])) {
            report(migration, "", cluster_setting_field(i), view_setting(view, i));
        }
    }
}

static void compare_server(struct migration *migration, const struct doc *settings)
{
    static const int flags[] = {FLAG_anonymous_auth, FLAG_authentication_config, FLAG_extend_tokens,
        FLAG_tls_min_version, FLAG_tls_cipher_suites, FLAG_proxy_ca_file, FLAG_proxy_allowed_names,
        FLAG_proxy_username_headers, FLAG_proxy_uid_headers, FLAG_proxy_group_headers,
        FLAG_proxy_extra_prefix, FLAG_kubelet_certificate_authority};
    AUTO(service_setup_close) struct service_setup service = {0};
    char number[ARGUMENTS_NUMBER_SIZE];
    struct error error = {0};

    if (service_setup_open(&service, migration->env, SUBCOMMAND_server,
            migration_get(migration, "configDir"), &error) != ERR_OK) {
        findings_add(
            &migration->findings, FINDING_DIFFERENCE, "settings are not compared: %s", error.text);
        return;
    }
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        const char *name = arguments_flag(service.subcommand, flags[i]).name;
        struct bytes value;

        if (!service.settings.given[flags[i]]) {
            continue;
        }
        value = bytes_of_string(arguments_value(&service.settings, flags[i], number));
        /* The translation leaves out these two defaults. */
        if (!bytes_are_equal(value, tree_text(settings, name)) && !text_is(value, "true") &&
            !text_is(value, "VersionTLS12")) {
            report(migration, "--", name, value);
        }
    }
}

void migration_command_check_settings(struct migration *migration, const struct view *view)
{
    const struct flag_files files =
        flag_translation_read_files(migration->env, migration->pods, &migration->arena);
    struct findings unused = {.tree = {.arena = &migration->arena}};
    const struct doc settings =
        flag_translation_run(migration->pods, &files, "", bytes_of_string("kubernetes"), &unused);

    compare_cluster(migration, view, &settings);
    compare_server(migration, &settings);
}
