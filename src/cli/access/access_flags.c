/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/access/access_flags.h"

#include "api/http/proxy_protocol.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/schema.h"
#include "security/pki.h"
#include "server/config/key_file.h"
#include "server/remote/admission_config.h"

static bool read_ttl(const char *text, const char *fallback, uint64_t *out_ms)
{
    return text_read_duration(bytes_of_string(text != NULL ? text : fallback), out_ms);
}

static bool is_v1beta1(const char *version)
{
    return version == NULL || strcmp(version, "v1") != 0;
}

static bool is_false(const char *choice)
{
    return choice != NULL && strcmp(choice, "false") == 0;
}

static bool has_empty_item(const char *list)
{
    return list[0] == '\0' || list[0] == ',' || list[strlen(list) - 1] == ',' ||
           strstr(list, ",,") != NULL;
}

static bool are_address_types(struct bytes list)
{
    static const char *const types[] = {
        "ExternalDNS", "ExternalIP", "Hostname", "InternalDNS", "InternalIP", NULL};
    struct bytes type;

    while (text_next(&list, ',', &type)) {
        if (!schema_list_has(types, type)) {
            return false;
        }
    }
    return true;
}

static const char *read_kubelet_options(
    const struct arguments *arguments, bool is_api_off, struct kubelet_options *flags)
{
    *flags = (struct kubelet_options){.ca_file = arguments->kubelet_certificate_authority,
        .certificate_file = arguments->kubelet_client_certificate,
        .key_file = arguments->kubelet_client_key,
        .address_types = arguments_list(&arguments->kubelet_preferred_address_types),
        .skips_verification = arguments->kubelet_insecure_tls,
        .accepts_bootstrap_tokens = arguments->enable_bootstrap_token_auth};
    if ((flags->certificate_file == NULL) != (flags->key_file == NULL)) {
        return "--kubelet-client-certificate and --kubelet-client-key must be set together";
    }
    if (flags->skips_verification && flags->ca_file != NULL) {
        return "--kubelet-insecure-tls and --kubelet-certificate-authority are mutually exclusive";
    }
    if (flags->address_types != NULL && !are_address_types(bytes_of_string(flags->address_types))) {
        return "--kubelet-preferred-address-types: expected InternalIP, ExternalIP, Hostname, "
               "InternalDNS or ExternalDNS";
    }
    if (is_api_off &&
        (flags->ca_file != NULL || flags->key_file != NULL || flags->address_types != NULL ||
            flags->skips_verification || flags->accepts_bootstrap_tokens)) {
        return "the flags for kubelets and bootstrap tokens have no effect with --api off";
    }
    return NULL;
}

const char *access_flags_read(
    const struct arguments *arguments, bool is_api_off, struct api_access_flags *out_flags)
{
    struct review_settings *token = &out_flags->webhooks[REVIEW_TOKEN];
    struct review_settings *access = &out_flags->webhooks[REVIEW_ACCESS];

    *out_flags = (struct api_access_flags){.audiences = arguments_list(&arguments->api_audiences),
        .balancers = bytes_of_string(arguments->proxy_protocol_from.text),
        .refuses_anonymous = is_false(arguments->anonymous_auth),
        .has_short_tokens = is_false(arguments->extend_tokens)};
    *token = (struct review_settings){.path = arguments->token_webhook_config_file,
        .is_v1beta1 = is_v1beta1(arguments->token_webhook_version)};
    *access = (struct review_settings){.path = arguments->access_webhook_config_file,
        .is_v1beta1 = is_v1beta1(arguments->access_webhook_version)};
    if (!read_ttl(arguments->token_webhook_cache_ttl, "2m", &token->accepted_ttl_ms) ||
        !read_ttl(arguments->access_webhook_allowed_ttl, "5m", &access->accepted_ttl_ms) ||
        !read_ttl(arguments->access_webhook_denied_ttl, "30s", &access->rejected_ttl_ms)) {
        return "a webhook's cache TTL must be a duration, such as 30s or 2m";
    }
    token->rejected_ttl_ms = token->accepted_ttl_ms;
    if (token->path == NULL && (arguments->given[FLAG_token_webhook_version] ||
                                   arguments->token_webhook_cache_ttl != NULL)) {
        return "the --authentication-token-webhook-* flags need "
               "--authentication-token-webhook-config-file";
    }
    if (access->path == NULL && (arguments->given[FLAG_access_webhook_version] ||
                                    arguments->access_webhook_allowed_ttl != NULL ||
                                    arguments->access_webhook_denied_ttl != NULL)) {
        return "the --authorization-webhook-* flags need --authorization-webhook-config-file";
    }
    if (arguments->given[FLAG_proxy_protocol_from] &&
        !proxy_protocol_are_senders(out_flags->balancers)) {
        return "--proxy-protocol-from: expected IP addresses or CIDRs, separated by commas";
    }
    if (out_flags->audiences != NULL && has_empty_item(out_flags->audiences)) {
        return "--api-audiences: an audience is empty";
    }
    if (is_api_off &&
        (token->path != NULL || access->path != NULL || out_flags->audiences != NULL ||
            arguments->admission_control_config_file != NULL)) {
        return "--api-audiences and the flags for webhooks have no effect with --api off";
    }
    return read_kubelet_options(arguments, is_api_off, &out_flags->kubelets);
}

static enum err load_proxy(struct env *env, const struct arguments *arguments, struct arena *arena,
    struct api_access_flags *flags, struct error *error)
{
    AUTO(buffer_deinit) struct buffer ca = {.size_max = PKI_PEM_SIZE_MAX};
    const struct proxy_headers proxy = {.ca_file = arguments->proxy_ca_file,
        .allowed_names = bytes_of_string(arguments->proxy_allowed_names.text),
        .username = bytes_of_string(arguments->proxy_username_headers.text),
        .uid = bytes_of_string(arguments->proxy_uid_headers.text),
        .group = bytes_of_string(arguments->proxy_group_headers.text),
        .extra_prefix = bytes_of_string(arguments->proxy_extra_prefix.text)};
    size_t given = proxy.allowed_names.size + proxy.username.size + proxy.uid.size +
                   proxy.group.size + proxy.extra_prefix.size;

    if (proxy.ca_file == NULL && given == 0) {
        return ERR_OK;
    }
    if (proxy.ca_file == NULL || proxy.username.size == 0) {
        return error_set(error, ERR_INVALID,
            "an authenticating proxy needs --requestheader-client-ca-file and "
            "--requestheader-username-headers");
    }
    TRY(key_file_read(env, proxy.ca_file, &ca, error));
    flags->proxy = proxy;
    flags->proxy_ca = text_format(arena, "%.*s", TEXT_OF(buffer_bytes(&ca)));
    return pki_has_certificate(flags->proxy_ca)
               ? ERR_OK
               : error_set(error, ERR_INVALID, "%s: expected certificates in PEM", proxy.ca_file);
}

/* The value of a cluster-wide flag, which may be NULL. `usual` is stored as the default. */
static struct bytes setting_of(const char *value, const char *usual)
{
    return value == NULL ? bytes_of(NULL, 0)
                         : bytes_of_string(strcmp(value, usual) == 0 ? "" : value);
}

static bool are_mounts(struct bytes list)
{
    struct bytes from, to;

    while (text_next(&list, ',', &to)) {
        if (!text_next(&to, '=', &from) || !text_begins(from, "/") || !text_begins(to, "/")) {
            return false;
        }
    }
    return true;
}

enum err access_flags_load(struct env *env, const struct arguments *arguments, struct arena *arena,
    struct api_access_flags *flags, struct cluster_settings *out_settings, struct error *error)
{
    const struct admission_config_file file = {.path = arguments->admission_control_config_file,
        .mounts = arguments_list(&arguments->admission_control_config_mounts)};
    const char *version = arguments->tls_min_version;
    struct bytes *values = out_settings->values;

    TRY(tls_policy_parse(version != NULL && strcmp(version, "VersionTLS13") == 0,
        bytes_of_string(arguments->tls_cipher_suites.text), &flags->tls, error));
    if (file.mounts != NULL && (file.path == NULL || !are_mounts(bytes_of_string(file.mounts)))) {
        return error_set(error, ERR_INVALID,
            "--admission-control-config-mounts needs --admission-control-config-file, and absolute "
            "paths as FROM=TO");
    }
    *out_settings = (struct cluster_settings){0};
    values[SETTING_ADMISSION_PLUGINS] =
        setting_of(arguments_list(&arguments->enable_admission_plugins), "none");
    values[SETTING_NOT_READY_SECONDS] = setting_of(arguments->not_ready_seconds, "300");
    values[SETTING_UNREACHABLE_SECONDS] = setting_of(arguments->unreachable_seconds, "300");
    values[SETTING_ENCRYPT_RESOURCES] =
        setting_of(arguments_list(&arguments->encrypt_resources), "none");
    values[SETTING_LOAD_BALANCER_PORTS] =
        setting_of(arguments_list(&arguments->load_balancer_ports), "all");
    if (file.path != NULL) {
        TRY(admission_config_load(
            env, file, arena, &flags->webhook_credentials, out_settings, error));
    }
    return load_proxy(env, arguments, arena, flags, error);
}
