/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The annotation of a PersistentVolume that was undeleted in a restored cluster. Its data is older
 * than its creationTimestamp, and may be lost.
 */
#ifndef SCHEMA_UNDELETED_VOLUME_H
#define SCHEMA_UNDELETED_VOLUME_H

#define UNDELETED_VOLUME_ANNOTATION "reckon.dev/undeleted-after-restore"

/* A restore puts this on a PersistentVolume whose claim is being deleted. The claim may have been
 * undeleted later, so the TrashedVolume gets the annotation above, and does not expire. */
#define TERMINATING_VOLUME_ANNOTATION "reckon.dev/terminating-at-restore"

#endif
