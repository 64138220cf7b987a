/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/pod/volume_overlap.h"

#include "base/text.h"
#include "schema/field/field.h"

struct file {
    struct bytes path;
    const struct source_kind *kind;
    const struct doc *source;
};

struct files {
    struct file items[VOLUME_OVERLAP_FILES_MAX];
    uint32_t count;
};

static const struct source_kind {
    const char *field, *title;
} kinds[] = {{"configMap", "ConfigMap"}, {"secret", "Secret"}, {"downwardAPI", "DownwardAPI"},
    {"serviceAccountToken", "ServiceAccountToken"}};

static void add(struct files *files, const struct doc *item, const struct source_kind *kind,
    const struct doc *source)
{
    struct bytes path = GET_TEXT(item, KeyToPath.path);

    while (path.size > 0 && path.base[path.size - 1] == '/') {
        path.size--;
    }
    if (path.size > 0 && files->count < VOLUME_OVERLAP_FILES_MAX) {
        files->items[files->count++] = (struct file){path, kind, source};
    }
}

/* Add the files that `holder` defines. It is a volume, or one source of a projected volume. */
static void collect(struct files *files, const struct doc *holder)
{
    for (size_t k = 0; k < sizeof kinds / sizeof kinds[0]; k++) {
        const struct doc *source = tree_at(holder, kinds[k].field),
                         *items = GET(source, SecretVolumeSource.items);

        add(files, source, &kinds[k], source);
        for (uint32_t i = 0; i < tree_count(items); i++) {
            add(files, &items->elements[i], &kinds[k], source);
        }
    }
}

static bool is_within(struct bytes inner, struct bytes outer)
{
    return inner.size >= outer.size && memcmp(inner.base, outer.base, outer.size) == 0 &&
           (inner.size == outer.size || inner.base[outer.size] == '/');
}

static struct bytes origin_of(struct tree *tree, const struct file *file)
{
    struct bytes name = tree_text(
        file->source, tree_at(file->source, "secretName") != NULL ? "secretName" : "name");

    return name.size == 0
               ? bytes_of_string(file->kind->title)
               : text_format(tree->arena, "%s \"%.*s\"", file->kind->title, TEXT_OF(name));
}

static struct doc describe(
    struct tree *tree, const struct doc *volume, const struct file *file, const struct file *other)
{
    struct bytes name = GET_TEXT(volume, Volume.name);

    if (!HAS(volume, Volume.projected)) {
        return tree_format(tree,
            "volume \"%.*s\" (%.*s): overlapping paths: \"%.*s\" with \"%.*s\"", TEXT_OF(name),
            TEXT_OF(origin_of(tree, file)), TEXT_OF(file->path), TEXT_OF(other->path));
    }
    return tree_format(tree,
        "volume \"%.*s\" (Projected): overlapping paths: \"%.*s\" (%.*s) with \"%.*s\" (%.*s)",
        TEXT_OF(name), TEXT_OF(file->path), TEXT_OF(origin_of(tree, file)), TEXT_OF(other->path),
        TEXT_OF(origin_of(tree, other)));
}

void volume_overlap_warn(struct tree *tree, const struct doc *volume, struct doc *warnings)
{
    const struct doc *sources = GET(volume, Volume.projected.sources);
    struct files files;

    files.count = 0;
    collect(&files, volume);
    FOR_EACH (source, sources) {
        collect(&files, source);
        if (source->count == 0) {
            tree_append(tree, warnings,
                tree_format(tree, "volume \"%.*s\" (Projected) has no sources provided",
                    TEXT_OF(GET_TEXT(volume, Volume.name))));
        }
    }
    for (uint32_t i = 1; i < files.count; i++) {
        for (uint32_t k = 0; k < i; k++) {
            const struct file *file = &files.items[i], *other = &files.items[k];

            if (is_within(file->path, other->path) || is_within(other->path, file->path)) {
                tree_append(tree, warnings, describe(tree, volume, file, other));
            }
        }
    }
}
