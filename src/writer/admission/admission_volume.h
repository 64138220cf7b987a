/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Admission of new persistent storage objects: adds the protection finalizer that delays deletion
 * while the object is in use, and gives the default StorageClass to a PersistentVolumeClaim that
 * names none.
 *
 * Thread   any: functions of their input.
 */
#ifndef WRITER_ADMISSION_ADMISSION_VOLUME_H
#define WRITER_ADMISSION_ADMISSION_VOLUME_H

#include "writer/admission/admission_rules.h"

#define ADMISSION_VOLUME_FINALIZER "kubernetes.io/pv-protection"
#define ADMISSION_VOLUME_CLAIM_FINALIZER "kubernetes.io/pvc-protection"
#define ADMISSION_VOLUME_CLASS_FINALIZER "kubernetes.io/vac-protection"

/* Admit a new PersistentVolumeClaim, PersistentVolume or VolumeAttributesClass. These fail like
 * admission_rules_apply(). */
MUST_USE enum err admission_volume_claim(const struct admission *admission);
MUST_USE enum err admission_volume(const struct admission *admission);
MUST_USE enum err admission_volume_class(const struct admission *admission);

/* On an update of a PersistentVolume, maintain the time of its last phase transition. */
MUST_USE enum err admission_volume_change(const struct admission *admission);

/* Set `out_refusal` to the reason why the claim may not be expanded, or to NULL if it may or its
 * request did not grow. Fails like admission_volume_default_class(). */
MUST_USE enum err admission_volume_check_expansion(const struct view *view, const struct doc *old,
    const struct doc *claim, struct arena *arena, const char **out_refusal);

/*
 * The default StorageClass, the newest if several are marked as default; empty: there is none.
 * ERR_NO_MEMORY, ERR_TOO_BIG, ERR_CORRUPT.
 */
MUST_USE enum err admission_volume_default_class(
    const struct view *view, struct arena *arena, struct bytes *out_name);

#endif
