/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The annotation of a PersistentVolume that was undeleted in a restored cluster. Its data is older
 * than its creationTimestamp, and may be lost.
 */
#ifndef SCHEMA_UNDELETED_VOLUME_H
#define SCHEMA_UNDELETED_VOLUME_H

#define UNDELETED_VOLUME_ANNOTATION "reckon.dev/undeleted-after-restore"

#endif
