/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster-wide settings for admission, encryption and the load balancer. Each is a text field
 * of the ClusterConfig, so the write path can read one without decoding the object. They need
 * cluster level 9.
 *
 * Owner    the caller's storage; texts are borrowed.
 * Thread   any: pure functions.
 * Limit    CLUSTER_SETTING_SIZE_MAX bytes per setting.
 */
#ifndef SCHEMA_CONFIG_CLUSTER_SETTING_H
#define SCHEMA_CONFIG_CLUSTER_SETTING_H

#include "base/error.h"
#include "schema/tree.h"

#define CLUSTER_SETTING_SIZE_MAX 32768
#define CLUSTER_SETTING_CUSTOM_RESOURCES "custom-resources" /* Stands for all of them. */

enum cluster_setting {
    SETTING_ADMISSION_PLUGINS,
    SETTING_NOT_READY_SECONDS,
    SETTING_UNREACHABLE_SECONDS,
    SETTING_ENCRYPT_RESOURCES,
    SETTING_LOAD_BALANCER_PORTS, /* A list of port_list.h. It needs cluster level 13. */
    /* The following come from an AdmissionConfiguration. */
    SETTING_POD_SECURITY_DEFAULTS,
    SETTING_EXEMPT_NAMESPACES,
    SETTING_EXEMPT_USERNAMES,
    SETTING_EXEMPT_RUNTIME_CLASSES,
    SETTING_POD_NODE_SELECTORS,
    SETTING_EVENT_RATE_LIMITS,
    SETTING_COUNT
};

/* An empty value selects the default. In flags, a value whose base is NULL is not given. */
struct cluster_settings {
    struct bytes values[SETTING_COUNT];
};

enum admission_plugin_support { PLUGIN_UNSUPPORTED, PLUGIN_ALWAYS_ON, PLUGIN_OPTIONAL };

/* The setting's field in the ClusterConfig's spec. */
const char *cluster_setting_field(enum cluster_setting setting);

/* Replace the settings that `flags` gives. ERR_INVALID names the flag; `settings` is then
 * unchanged. */
MUST_USE enum err cluster_settings_override(
    struct cluster_settings *settings, const struct cluster_settings *flags, struct error *error);

bool cluster_settings_are_equal(const struct cluster_settings *a, const struct cluster_settings *b);

/* Whether the comma-separated `list` has `item`. */
bool cluster_setting_has(struct bytes list, struct bytes item);

enum admission_plugin_support cluster_setting_plugin(struct bytes name);

/* Whether all resources of `pattern`, an item of --encrypt-resources, can be encrypted. */
bool cluster_setting_can_encrypt(struct bytes pattern);

/* Whether the value `list` of --encrypt-resources covers ConfigMaps or a custom resource. */
bool cluster_setting_encrypts(struct bytes list, struct bytes group, struct bytes resource);

/* Read "key=value,..." into an object that borrows from `text`. False if a label is invalid. */
bool cluster_setting_read_labels(struct tree *tree, struct bytes text, struct doc *out_labels);

#endif
