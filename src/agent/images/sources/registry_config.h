/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Mirrors, credentials and TLS settings of registries, in the format of k3s's registries.yaml.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 * Limit    REGISTRY_CONFIG_LIST_MAX registries, endpoints of one registry and rewrites of one.
 * Promise  no error has a password in it.
 */
#ifndef AGENT_IMAGES_SOURCES_REGISTRY_CONFIG_H
#define AGENT_IMAGES_SOURCES_REGISTRY_CONFIG_H

#include "agent/images/keyring.h"

#define REGISTRY_CONFIG_LIST_MAX 256

struct registry_tls {
    const char *ca_file, *cert_file, *key_file; /* NULL: none. */
    bool skips_verification;
};

/* A registry or mirror to pull from. */
struct registry_endpoint {
    const char *url;            /* "https://mirror.example:5000/v2"; NULL: the registry itself. */
    struct reference reference; /* With the endpoint's host, and the rewritten path. */
    const char *upstream;       /* For a mirror, the registry that it mirrors. */
    struct registry_tls tls;
};

struct registry_config {
    struct doc mirrors, configs; /* As in the file. */
    struct keyring keyring;      /* The `auth` of the configs. */
    bool skips_upstream;         /* Never fall back from mirrors to the registry. */
};

/* Parse registries.yaml. Fails with ERR_INVALID, naming the key, or like doc_yaml_decode(). */
MUST_USE enum err registry_config_decode(struct bytes text, struct arena *arena,
    struct registry_config *out_config, struct error *error);

/* Get an endpoint by index: first the mirrors of the image's registry, then the registry itself.
 * `config` may be NULL. Returns ERR_NOT_FOUND after the last, and ERR_INVALID if a rewrite gives an
 * invalid repository name. `reference` must outlive the endpoint. */
MUST_USE enum err registry_config_endpoint(const struct registry_config *config,
    const struct reference *reference, size_t index, struct arena *arena,
    struct registry_endpoint *out_endpoint, struct error *error);

/* Call `on_file` with each file that the configuration names, until it fails. */
MUST_USE enum err registry_config_files(const struct registry_config *config, struct arena *arena,
    enum err (*on_file)(const char *path, struct error *error), struct error *error);

#endif
