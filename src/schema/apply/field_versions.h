/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Field ownership across the versions of a custom resource.
 *
 * A manager's field set has the paths of the version that it wrote. Where conversion renames or
 * moves fields, a change is therefore converted to each manager's version and compared there
 * (Kubernetes, "Server-Side Apply").
 *
 * Owner    results belong to the tree's arena.
 * Thread   any: pure functions, if the converter is one.
 */
#ifndef SCHEMA_APPLY_FIELD_VERSIONS_H
#define SCHEMA_APPLY_FIELD_VERSIONS_H

#include "schema/field_compare.h"

/* An object in one version of its kind. */
struct field_version {
    struct bytes name; /* The apiVersion. */
    const struct schema_struct *object;
    struct doc doc;
};

struct field_converter {
    /* Convert `object` in place. Returns ERR_NOT_FOUND if the version is not served; other errors,
     * such as ERR_PENDING, are recorded in the tree. The callback is NULL if all versions have the
     * same paths. */
    enum err (*convert)(void *data, struct field_version *object, struct bytes to);
    void *data;
};

/* The fields that the managers of one version own together. */
struct field_owned {
    struct bytes version;
    struct doc set;
};

/* Convert `before` and `after`, which have the same version, to the version `in` and compare them.
 * Returns false if the conversion fails. */
bool field_versions_compare(struct tree *tree, const struct field_converter *converter,
    const struct field_version *before, const struct doc *after, struct bytes in,
    struct field_comparison *out_comparison);

/* Return `merged` without the previously applied fields (`last`). A field is kept if an entry of
 * `owned` has it, in any version. */
struct doc field_versions_prune(struct tree *tree, const struct field_converter *converter,
    const struct field_version *merged, const struct field_owned *last,
    const struct field_owned *owned, uint32_t owned_count);

#endif
