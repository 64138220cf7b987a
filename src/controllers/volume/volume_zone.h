/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The zone and region labels of a bound PersistentVolume, which restrict its pods to the nodes
 * there. Volumes that are older than spec.nodeAffinity have no other record of their location.
 *
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_VOLUME_VOLUME_ZONE_H
#define CONTROLLERS_VOLUME_VOLUME_ZONE_H

#include "base/doc.h"

/* Whether the node may use the volume. A node without any such label may use every volume. Either
 * map may be NULL. */
bool volume_zone_allows(const struct doc *volume_labels, const struct doc *node_labels);

#endif
