/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/syntax/flag_rules.h"

#include "base/text.h"
#include "schema/builtin.h"

#define ANY_SUBCOMMAND SUBCOMMAND_COUNT
#define F(field) [FLAG_##field] = true
#define CONNECTION F(server), F(cert), F(key), F(ca), F(timeout), F(login), F(context)

struct rule {
    enum subcommand_id subcommand;
    bool (*applies)(const struct subcommand *subcommand, const struct arguments *arguments);
    const char *when;       /* Completes "--flag has no effect". */
    bool flags[FLAG_COUNT]; /* The flags that have no effect. */
    bool is_inverse;        /* `flags` are the only ones that do have an effect. */
    bool is_refused;
};

/* Define the condition `name` as an expression of `subcommand` and `arguments`. */
#define CONDITION(name, expression)                                                                \
    static bool name(const struct subcommand *subcommand, const struct arguments *arguments)       \
    {                                                                                              \
        (void)subcommand;                                                                          \
        return (expression);                                                                       \
    }

static bool is_set_to(const char *value, const char *word)
{
    return value != NULL && strcmp(value, word) == 0;
}

CONDITION(has_data, arguments->data != NULL)
CONDITION(has_advertise, arguments->advertise != NULL)
CONDITION(is_offline, arguments->offline)
CONDITION(is_down, arguments->down)
CONDITION(is_dry_run, arguments->dry_run)
CONDITION(is_check_or_abort, arguments->check || arguments->abort)
CONDITION(skips_wait, arguments->no_wait)
CONDITION(is_abort, arguments->abort)
CONDITION(is_for_all_namespaces, arguments->all_namespaces)
CONDITION(is_api_off, is_set_to(arguments->serve_api, "off"))
CONDITION(is_kustomized, arguments->kustomize != NULL)
CONDITION(has_apply_to, arguments->apply_to != NULL)
CONDITION(is_watching, arguments->watch)
CONDITION(has_source, arguments->source != NULL)
CONDITION(has_public_url, arguments->public_url != NULL)
CONDITION(lacks_cluster, !arguments->cluster)
CONDITION(has_undo, arguments->undo != NULL)
CONDITION(lacks_undo, arguments->undo == NULL)
CONDITION(lacks_cni, !is_set_to(arguments->pod_network, "cni"))
CONDITION(lacks_soft_eviction, !arguments->given[FLAG_eviction_soft])
CONDITION(lacks_server, arguments->server == NULL && arguments->data == NULL &&
                            arguments->login == NULL && arguments->context == NULL)

/* Whether --data takes the place of a kubeconfig. The commands for the servers' own port refuse the
 * pair when they connect, and `fork` and `mirror` use both. */
static bool reads_through_data(
    const struct subcommand *subcommand, const struct arguments *arguments)
{
    return arguments->data != NULL && !subcommand->has[FLAG_cert] &&
           subcommand->id != SUBCOMMAND_fork && subcommand->id != SUBCOMMAND_mirror;
}

static bool writes_through_data(
    const struct subcommand *subcommand, const struct arguments *arguments)
{
    switch (subcommand->id) {
    case SUBCOMMAND_incidents:
        return arguments->data != NULL && arguments->undo != NULL && !arguments->dry_run;
    case SUBCOMMAND_admission_resume:
    case SUBCOMMAND_admission_suspend:
    case SUBCOMMAND_apply:
    case SUBCOMMAND_confirm:
    case SUBCOMMAND_import:
    case SUBCOMMAND_mirror_audit:
    case SUBCOMMAND_revert:
    case SUBCOMMAND_rollback:
    case SUBCOMMAND_undelete:
        return arguments->data != NULL && !arguments->dry_run;
    default:
        return false;
    }
}

/* Whether all operands are cluster-scoped objects, other than the namespace that -n names. */
static bool is_cluster_scoped(
    const struct subcommand *subcommand, const struct arguments *arguments)
{
    (void)subcommand;
    for (int i = 0; i < arguments->operands_count; i++) {
        struct bytes name = bytes_of_string(arguments->operands[i]), type;
        const struct schema_kind *kind =
            text_next(&name, '/', &type) ? schema_kind_named(type) : NULL;

        if (kind == NULL || kind->is_namespaced ||
            (kind->builtin == KIND_NAMESPACE && arguments->namespace != NULL &&
                text_is(name, arguments->namespace))) {
            return false;
        }
    }
    return arguments->operands_count > 0;
}

/* The first rule that matches a flag decides. */
static const struct rule rules[] = {
    {ANY_SUBCOMMAND, writes_through_data, "with --data, which may be another cluster",
        .flags = {F(login), F(context)}, .is_refused = true},
    {ANY_SUBCOMMAND, has_apply_to, "with --apply-to, whose cluster cannot record it",
        .flags = {F(reason)}, .is_refused = true},
    {SUBCOMMAND_history, is_watching, "with --watch", .flags = {F(moment)}, .is_refused = true},
    {SUBCOMMAND_restore, has_advertise, "with --advertise; give it to reckon server",
        .flags = {F(listen)}, .is_refused = true},
    {ANY_SUBCOMMAND, reads_through_data, "with --data", .flags = {F(login), F(context)}},
    {ANY_SUBCOMMAND, is_offline, "with --offline", .flags = {CONNECTION}},
    {ANY_SUBCOMMAND, is_for_all_namespaces, "with --all-namespaces", .flags = {F(namespace)}},
    {ANY_SUBCOMMAND, is_dry_run, "with --dry-run", .flags = {F(yes)}},
    {ANY_SUBCOMMAND, is_check_or_abort, "with --check or --abort", .flags = {F(yes)}},
    {SUBCOMMAND_up, is_down, "with --down", .flags = {F(down), F(data)}, .is_inverse = true},
    {SUBCOMMAND_agent, is_down, "with --down",
        .flags = {F(down), F(data), F(cgroup_parent), F(log_links), F(pod_network), F(cluster_cidr),
            F(config), F(log_level), F(log_format)},
        .is_inverse = true},
    {ANY_SUBCOMMAND, lacks_cni, "without --pod-network cni",
        .flags = {F(cni_conf_dir), F(cni_bin_dir)}},
    {ANY_SUBCOMMAND, lacks_soft_eviction, "without --eviction-soft",
        .flags = {F(eviction_soft_grace_period), F(eviction_max_pod_grace_period)}},
    {ANY_SUBCOMMAND, is_api_off, "with --api off",
        .flags = {F(deny_external_ips), F(token_webhook_config_file), F(token_webhook_version),
            F(token_webhook_cache_ttl), F(access_webhook_config_file), F(access_webhook_version),
            F(access_webhook_allowed_ttl), F(access_webhook_denied_ttl),
            F(admission_control_config_file), F(api_audiences), F(enable_bootstrap_token_auth),
            F(kubelet_certificate_authority), F(kubelet_insecure_tls),
            F(kubelet_client_certificate), F(kubelet_client_key),
            F(kubelet_preferred_address_types)}},
    {ANY_SUBCOMMAND, is_api_off, "with --api off",
        .flags = {F(anonymous_auth), F(tls_min_version), F(tls_cipher_suites), F(proxy_ca_file),
            F(extend_tokens), F(proxy_protocol_from)}},
    {SUBCOMMAND_kubeconfig, has_data, "with --data; --api sets the address in the kubeconfig",
        .flags = {F(server)}},
    {SUBCOMMAND_doctor, lacks_server, "without --server or --data",
        .flags = {F(cert), F(key), F(ca)}},
    {SUBCOMMAND_incidents, lacks_undo, "without --undo",
        .flags = {F(yes), F(partial), F(no_restart), F(allow_breakage)}},
    {SUBCOMMAND_incidents, has_undo, "with --undo", .flags = {F(logs_from)}},
    {SUBCOMMAND_incidents, is_dry_run, "with --dry-run", .flags = {F(timeout)}},
    {ANY_SUBCOMMAND, skips_wait, "with --no-wait", .flags = {F(timeout)}},
    {SUBCOMMAND_rollback, is_cluster_scoped, "on cluster-scoped objects", .flags = {F(namespace)}},
    {SUBCOMMAND_undelete, is_cluster_scoped, "on cluster-scoped objects", .flags = {F(namespace)}},
    {SUBCOMMAND_redact, is_cluster_scoped, "on cluster-scoped objects", .flags = {F(namespace)}},
    {SUBCOMMAND_apply, is_kustomized, "with --kustomize", .flags = {F(recursive)}},
    {SUBCOMMAND_fork, has_source, "with --from", .flags = {F(login), F(context)}},
    {SUBCOMMAND_browse, has_public_url, "with --public-url", .flags = {F(no_open)}},
    {SUBCOMMAND_takeover, is_abort, "with --abort", .flags = {F(ignore_flags)}},
    {SUBCOMMAND_backup, has_data, "with --data", .flags = {F(login), F(context)}},
    {SUBCOMMAND_version, lacks_cluster, "without --cluster", .flags = {F(json)},
        .is_inverse = true},
};

static const struct rule *find_rule(
    const struct subcommand *subcommand, const struct arguments *arguments, int flag)
{
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        const struct rule *rule = &rules[i];

        if ((rule->subcommand == ANY_SUBCOMMAND || rule->subcommand == subcommand->id) &&
            rule->flags[flag] != rule->is_inverse && rule->applies(subcommand, arguments)) {
            return rule;
        }
    }
    return NULL;
}

bool flag_rules_check(const struct subcommand *subcommand, const struct arguments *typed,
    const struct arguments *settled, FILE *out)
{
    for (int flag = 0; flag < FLAG_COUNT; flag++) {
        const struct rule *rule = typed->given[flag] ? find_rule(subcommand, settled, flag) : NULL;
        const char *name = arguments_flag(subcommand, flag).name;

        if (rule != NULL && rule->is_refused) {
            (void)fprintf(out, "reckon %s: --%s cannot be used %s: give only one of them\n",
                subcommand->words, name, rule->when);
            return false;
        }
        if (rule != NULL) {
            (void)fprintf(out, "Warning: --%s has no effect %s\n", name, rule->when);
        }
    }
    return true;
}
