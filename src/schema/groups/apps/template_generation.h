/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The annotation that counts the changes of a DaemonSet's pod template.
 */
#ifndef SCHEMA_GROUPS_APPS_TEMPLATE_GENERATION_H
#define SCHEMA_GROUPS_APPS_TEMPLATE_GENERATION_H

#define TEMPLATE_GENERATION "deprecated.daemonset.template.generation"

#endif
