/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The kubelet's CredentialProviderConfig, and the responses of its plugins.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 * Limit    PROVIDER_CONFIG_LIST_MAX providers, and as many patterns, arguments and variables for
 *          each.
 * Promise  error messages never quote a response.
 */
#ifndef AGENT_IMAGES_SOURCES_PROVIDER_CONFIG_H
#define AGENT_IMAGES_SOURCES_PROVIDER_CONFIG_H

#include "agent/images/keyring.h"

#define PROVIDER_CONFIG_LIST_MAX 64

struct provider {
    const char *name, *api_version;
    const char *const *patterns, *const *args, *const *env; /* NULL-ended; "NAME=value". */
    uint64_t cache_ms;                                      /* Default cache duration. */
};

struct provider_config {
    struct provider providers[PROVIDER_CONFIG_LIST_MAX];
    size_t count;
};

/* The scope for which a plugin's response may be cached. */
enum provider_scope { PROVIDER_IMAGE, PROVIDER_REGISTRY, PROVIDER_GLOBAL, PROVIDER_SCOPES };

struct provider_response {
    enum provider_scope scope;
    uint64_t cache_ms;
};

/* Parse the configuration. Fails with ERR_INVALID, naming the key, or like doc_yaml_decode(). */
MUST_USE enum err provider_config_decode(struct bytes text, struct arena *arena,
    struct provider_config *out_config, struct error *error);

bool provider_config_matches(const struct provider *provider, const struct reference *reference);

/* Add the credentials of a CredentialProviderResponse to `keyring`. ERR_MALFORMED, and errors of
 * keyring_add_entries(). */
MUST_USE enum err provider_response_decode(const struct provider *provider, struct bytes text,
    struct keyring *keyring, struct provider_response *out_response, struct error *error);

#endif
