/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/access/access_flags.h"

#include "base/text.h"
#include "schema/schema.h"

static bool read_ttl(const char *text, const char *fallback, uint64_t *out_ms)
{
    return text_read_duration(bytes_of_string(text != NULL ? text : fallback), out_ms);
}

static bool is_v1beta1(const char *version)
{
    return version == NULL || strcmp(version, "v1") != 0;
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
        .admission_config = arguments->admission_control_config_file};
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
    if (out_flags->audiences != NULL && has_empty_item(out_flags->audiences)) {
        return "--api-audiences: an audience is empty";
    }
    if (is_api_off && (token->path != NULL || access->path != NULL ||
                          out_flags->audiences != NULL || out_flags->admission_config != NULL)) {
        return "--api-audiences and the flags for webhooks have no effect with --api off";
    }
    return read_kubelet_options(arguments, is_api_off, &out_flags->kubelets);
}
