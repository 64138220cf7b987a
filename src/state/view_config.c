/* SPDX-License-Identifier: Apache-2.0 */
#include "state/view_config.h"

#include "base/auto.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_encoded.h"

enum { ARENA_MAX = 1 << 20 };

struct object_key view_config_key(void)
{
    return object_key_of("reckon.dev", CLUSTER_CONFIG_RESOURCE, "", CLUSTER_CONFIG_NAME);
}

static const struct object *find_config(const struct view *view)
{
    return view_get_encoded(
        view, VIEW_CLUSTER_KEY("reckon.dev", CLUSTER_CONFIG_RESOURCE, CLUSTER_CONFIG_NAME));
}

struct cluster_config view_config(const struct view *view)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct object *object = find_config(view);
    struct cluster_config config = cluster_config_default;
    struct doc doc;

    if (object != NULL &&
        object_doc_of(object, builtin_kind(KIND_CLUSTER_CONFIG), 0, &arena, &doc) == ERR_OK) {
        (void)!cluster_config_read(GET(&doc, ClusterConfig.spec), &config, NULL);
    }
    return config;
}

struct bytes view_setting(const struct view *view, enum cluster_setting setting)
{
    const struct object *object = view != NULL ? find_config(view) : NULL;

    return object != NULL ? object_peek_text(object, "spec", cluster_setting_field(setting))
                          : bytes_of(NULL, 0);
}

struct cluster_settings view_settings(const struct view *view)
{
    struct cluster_settings settings;

    for (enum cluster_setting i = 0; i < SETTING_COUNT; i++) {
        settings.values[i] = view_setting(view, i);
    }
    return settings;
}

bool view_has_plugin(const struct view *view, const char *name)
{
    return cluster_setting_has(
        view_setting(view, SETTING_ADMISSION_PLUGINS), bytes_of_string(name));
}
