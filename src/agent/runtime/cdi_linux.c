/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/cdi_linux.h"

#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/cdi.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/tree.h"

enum { PERMISSION_BITS = 0777 };

struct spec_file {
    struct doc spec;
    const char *directory;
    struct spec_file *next; /* Of the same or a lower precedence. */
    bool is_used;
};

struct resolver {
    struct tree tree;
    const char *directory; /* That is being read. */
    struct spec_file *files;
    struct error unreadable; /* The last file that was skipped. */
    struct doc edits;
};

static bool ends_with(const char *name, const char *suffix)
{
    return strlen(name) > strlen(suffix) &&
           strcmp(name + strlen(name) - strlen(suffix), suffix) == 0;
}

/* A broken file affects only the containers that need its devices. */
static void read_file(void *data, const char *name)
{
    struct resolver *resolver = data;
    AUTO(buffer_deinit) struct buffer text = {.size_max = CDI_SIZE_MAX};
    struct spec_file *file = arena_alloc(resolver->tree.arena, sizeof *file);
    struct error *error = &resolver->unreadable;
    char path[FOLDER_PATH_MAX];

    if (file == NULL || (!ends_with(name, ".json") && !ends_with(name, ".yaml")) ||
        folder_path(path, error, "%s/%s", resolver->directory, name) != ERR_OK ||
        folder_read(path, &text, error) != ERR_OK) {
        return;
    }
    *file = (struct spec_file){.directory = resolver->directory, .next = resolver->files};
    if (cdi_decode(buffer_bytes(&text), resolver->tree.arena, &file->spec, error) == ERR_OK) {
        resolver->files = file;
    } else {
        error_prefix(error, "%s", path);
    }
}

static void read_files(struct resolver *resolver, const char *const *directories)
{
    for (; *directories != NULL; directories++) {
        resolver->directory = *directories;
        if (folder_has(*directories)) {
            (void)!folder_list(*directories, read_file, resolver, &resolver->unreadable);
        }
    }
}

static enum err complete_node(struct tree *tree, struct doc *node, struct error *error)
{
    struct bytes host = tree_text(node, tree_at(node, "hostPath") != NULL ? "hostPath" : "path");
    struct doc found = doc_object();
    char path[FOLDER_PATH_MAX];
    struct stat status;
    enum err err = folder_path(path, error, "%.*s", TEXT_OF(host));

    if (err != ERR_OK || (tree_at(node, "type") != NULL && tree_int(node, "major") != 0)) {
        return err;
    }
    if (stat(path, &status) != 0) {
        return folder_fail(error, "find the device", path);
    }
    if (!S_ISCHR(status.st_mode) && !S_ISBLK(status.st_mode) && !S_ISFIFO(status.st_mode)) {
        return error_set(error, ERR_INVALID, "%.300s is not a device node", path);
    }
    tree_set(tree, &found, "fileMode", doc_int(status.st_mode & PERMISSION_BITS));
    tree_set(tree, &found, "uid", doc_int(status.st_uid));
    tree_set(tree, &found, "gid", doc_int(status.st_gid));
    for (uint32_t i = 0; i < node->count; i++) {
        tree_set_bytes(tree, &found, doc_key(&node->members[i]), node->members[i].value);
    }
    tree_set(tree, &found, "type",
        doc_text(S_ISFIFO(status.st_mode)  ? "p"
                 : S_ISBLK(status.st_mode) ? "b"
                                           : "c"));
    tree_set(tree, &found, "major", doc_int(major(status.st_rdev)));
    tree_set(tree, &found, "minor", doc_int(minor(status.st_rdev)));
    *node = found;
    return ERR_OK;
}

static enum err add_edits(struct resolver *resolver, const struct doc *edits, struct error *error)
{
    const struct doc *nodes = tree_at(edits, "deviceNodes");
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < tree_count(nodes) && err == ERR_OK; i++) {
        err = complete_node(&resolver->tree, &nodes->elements[i], error);
    }
    if (edits != NULL) {
        tree_append(&resolver->tree, &resolver->edits, *edits);
    }
    return err;
}

static enum err add_device(struct resolver *resolver, struct bytes name, struct error *error)
{
    struct spec_file *found = resolver->files;
    enum err err = ERR_OK;

    while (found != NULL && cdi_find(&found->spec, name) == NULL) {
        found = found->next;
    }
    if (found == NULL) {
        return error_set(error, ERR_NOT_FOUND, "unresolvable CDI device %.*s%s%s", TEXT_OF(name),
            resolver->unreadable.code == ERR_OK ? "" : "; skipped ", resolver->unreadable.text);
    }
    for (const struct spec_file *file = found->next; file != NULL; file = file->next) {
        if (file->directory == found->directory && cdi_find(&file->spec, name) != NULL) {
            return error_set(error, ERR_CONFLICT, "two files in %s define the CDI device %.*s",
                file->directory, TEXT_OF(name));
        }
    }
    if (!found->is_used) {
        found->is_used = true;
        err = add_edits(resolver, tree_at(&found->spec, "containerEdits"), error);
    }
    return err == ERR_OK
               ? add_edits(resolver, tree_at(cdi_find(&found->spec, name), "containerEdits"), error)
               : err;
}

enum err cdi_linux_resolve(struct bytes text, const char *const *directories, struct arena *arena,
    struct doc *out_edits, struct error *error)
{
    struct resolver resolver = {.tree = {.arena = arena}, .edits = doc_array()};
    struct doc given = doc_null(), names = doc_array();
    enum err err = doc_json_decode(text, arena, &given, error);

    for (uint32_t i = 0; err == ERR_OK && i < tree_count(&given); i++) {
        const struct doc *more = tree_at(&given.elements[i], "cdiDevices");

        err = add_edits(&resolver, &given.elements[i], error);
        for (uint32_t k = 0; k < tree_count(more); k++) {
            if (!tree_has(&names, &more->elements[k])) {
                tree_append(&resolver.tree, &names, more->elements[k]);
            }
        }
    }
    if (names.count > 0) {
        read_files(&resolver, directories);
    }
    for (uint32_t i = 0; i < names.count && err == ERR_OK; i++) {
        err = add_device(&resolver, doc_bytes(&names.elements[i]), error);
    }
    if (err == ERR_OK && resolver.tree.err != ERR_OK) {
        return error_set(error, resolver.tree.err, "devices: %s", err_text(resolver.tree.err));
    }
    if (err == ERR_OK) {
        *out_edits = resolver.edits;
    }
    return err;
}
