/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/apply/field_versions.h"

#include "schema/field_merge.h"

/* Convert `a` and `b`, which may be the same object. Both conversions start before either is
 * awaited. */
static bool convert_pair(struct tree *tree, const struct field_converter *converter,
    struct field_version *a, struct field_version *b, struct bytes to)
{
    enum err err, second;

    if (tree->err != ERR_OK || bytes_are_equal(a->name, to)) {
        return tree->err == ERR_OK;
    }
    err = converter->convert(converter->data, a, to);
    second = a == b ? err : converter->convert(converter->data, b, to);
    if (err == ERR_OK) {
        err = second;
    }
    tree->err = err == ERR_NOT_FOUND ? ERR_OK : err;
    return err == ERR_OK;
}

bool field_versions_compare(struct tree *tree, const struct field_converter *converter,
    const struct field_version *before, const struct doc *after, struct bytes in,
    struct field_comparison *out_comparison)
{
    struct field_version old = *before, new = *before;

    new.doc = *after;
    if (!convert_pair(tree, converter, &old, &new, in)) {
        return false;
    }
    field_compare(tree, old.object, &old.doc, &new.doc, out_comparison);
    return true;
}

static struct doc removed_fields(
    struct tree *tree, const struct field_version *whole, const struct field_version *pruned)
{
    struct field_comparison comparison;

    field_compare(tree, whole->object, &whole->doc, &pruned->doc, &comparison);
    return comparison.removed;
}

struct doc field_versions_prune(struct tree *tree, const struct field_converter *converter,
    const struct field_version *merged, const struct field_owned *last,
    const struct field_owned *owned, uint32_t owned_count)
{
    struct field_version base = *merged, pruned;
    struct doc given_up, gone;

    if (!convert_pair(tree, converter, &base, &base, last->version)) {
        return merged->doc;
    }
    given_up = field_set_named(tree, base.object, &last->set);
    pruned = base;
    pruned.doc = field_remove(tree, base.object, &base.doc, &given_up);
    for (uint32_t i = 0; i < owned_count; i++) {
        struct field_version whole = *merged, rest = pruned;
        struct doc kept;

        if (convert_pair(tree, converter, &whole, &whole, owned[i].version) &&
            convert_pair(tree, converter, &rest, &rest, owned[i].version)) {
            kept = field_set_named(tree, whole.object, &owned[i].set);
            gone = removed_fields(tree, &whole, &rest);
            gone = field_set_difference(tree, &gone, &kept);
            pruned = whole;
            pruned.doc = field_remove(tree, whole.object, &whole.doc, &gone);
        }
    }
    /* Fields that were never applied, such as defaults, are kept as long as their parent is. */
    if (!convert_pair(tree, converter, &pruned, &pruned, last->version)) {
        return merged->doc;
    }
    gone = removed_fields(tree, &base, &pruned);
    gone = field_set_intersection(tree, &gone, &given_up);
    if (field_set_is_empty(&gone)) {
        return merged->doc;
    }
    base.doc = field_remove(tree, base.object, &base.doc, &gone);
    return convert_pair(tree, converter, &base, &base, merged->name) ? base.doc : merged->doc;
}
