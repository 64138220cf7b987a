/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns the configurations of the admission plugins PodSecurity, PodNodeSelector and EventRateLimit
 * into cluster-wide settings.
 *
 * Owner    the texts belong to the arena.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_CONFIG_PLUGIN_CONFIG_H
#define SCHEMA_CONFIG_PLUGIN_CONFIG_H

#include "schema/config/cluster_setting.h"

enum event_limit_type {
    EVENT_LIMIT_SERVER,
    EVENT_LIMIT_NAMESPACE,
    EVENT_LIMIT_USER,
    EVENT_LIMIT_SOURCE_AND_OBJECT,
    EVENT_LIMIT_TYPES
};

#define EVENT_LIMITS_MAX 16

struct event_limit {
    enum event_limit_type type;
    struct bytes type_name;
    uint64_t qps, burst, cache_size; /* Each from 1 to INT32_MAX. */
};

/* Whether plugin_config_parse() knows this plugin. */
bool plugin_config_is_known(struct bytes name);

/* Set the settings of the plugin `name`. ERR_INVALID names the field; ERR_NO_MEMORY. */
MUST_USE enum err plugin_config_parse(struct bytes name, const struct doc *config,
    struct arena *arena, struct cluster_settings *settings, struct error *error);

/* Take the next limit off a value of SETTING_EVENT_RATE_LIMITS. False if there is no valid one. */
bool plugin_config_next_limit(struct bytes *rest, struct event_limit *out_limit);

#endif
