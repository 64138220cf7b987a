/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster-wide settings of a view.
 *
 * Thread   any: pure functions.
 */
#ifndef STATE_VIEW_CONFIG_H
#define STATE_VIEW_CONFIG_H

#include "schema/config/cluster_config.h"
#include "state/view.h"

struct object_key view_config_key(void);

/* Return the view's settings, or the defaults if it has no valid ones. */
struct cluster_config view_config(const struct view *view);

/* One setting, or all, borrowed from the view. Empty means the default. `view` may be NULL. */
struct bytes view_setting(const struct view *view, enum cluster_setting setting);
struct cluster_settings view_settings(const struct view *view);

/* Whether the optional admission plugin `name` is turned on. */
bool view_has_plugin(const struct view *view, const char *name);

#endif
