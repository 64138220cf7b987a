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
#include "base/text_match.h"
#include "base/try.h"
#include "schema/field/field.h"

enum { NODES_MAX = 4096, PERMISSION_BITS = 0777 };

struct spec_file {
    struct doc spec;
    const char *directory;
    struct spec_file *next; /* In descending order of precedence. */
    bool is_used;
};

struct resolver {
    struct tree tree;
    const char *directory; /* The directory being read. */
    struct spec_file *files;
    struct error unreadable; /* The last file that was skipped. */
    struct doc edits;
};

/* Load one CDI spec file. An invalid file is skipped, so that it affects only the containers that
 * need its devices. */
static void read_file(void *data, const char *name)
{
    struct resolver *resolver = data;
    AUTO(buffer_deinit) struct buffer text = {.size_max = CDI_SIZE_MAX};
    struct spec_file *file = arena_alloc(resolver->tree.arena, sizeof *file);
    struct error *error = &resolver->unreadable;
    char path[FOLDER_PATH_MAX];

    if (file == NULL ||
        (!text_ends_with(bytes_of_string(name), ".json") &&
            !text_ends_with(bytes_of_string(name), ".yaml")) ||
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

static const char *device_type(mode_t mode)
{
    if (S_ISFIFO(mode)) {
        return "p";
    }
    return S_ISBLK(mode) ? "b" : "c";
}

/* Fill in a device node's missing attributes from the host's device. The owner is copied only for
 * device plugins, not for CDI devices. */
static enum err complete_node(struct tree *tree, struct doc *node, bool is_cdi, struct error *error)
{
    struct bytes host = HAS(node, CDIDeviceNode.hostPath) ? GET_TEXT(node, CDIDeviceNode.hostPath)
                                                          : GET_TEXT(node, CDIDeviceNode.path);
    struct doc found = doc_object();
    char path[FOLDER_PATH_MAX];
    struct stat status;

    TRY(folder_path(path, error, "%.*s", TEXT_OF(host)));
    if (HAS(node, CDIDeviceNode.type) && GET_INT(node, CDIDeviceNode.major) != 0) {
        return ERR_OK;
    }
    if (stat(path, &status) != 0) {
        return folder_fail(error, "find the device", path);
    }
    if (!S_ISCHR(status.st_mode) && !S_ISBLK(status.st_mode) && !S_ISFIFO(status.st_mode)) {
        return error_set(error, ERR_INVALID, "%.300s is not a device node", path);
    }
    tree_set(tree, &found, "fileMode", doc_int(status.st_mode & PERMISSION_BITS));
    if (!is_cdi) {
        tree_set(tree, &found, "uid", doc_int(status.st_uid));
        tree_set(tree, &found, "gid", doc_int(status.st_gid));
    }
    for (uint32_t i = 0; i < node->count; i++) {
        tree_set_bytes(tree, &found, doc_key(&node->members[i]), node->members[i].value);
    }
    tree_set(tree, &found, "type", doc_text(device_type(status.st_mode)));
    tree_set(tree, &found, "major", doc_int(major(status.st_rdev)));
    tree_set(tree, &found, "minor", doc_int(minor(status.st_rdev)));
    *node = found;
    return ERR_OK;
}

/* A directory whose entries are being added to `nodes`. */
struct expansion {
    struct tree *tree;
    struct doc parent;
    const char *host_path;
    struct doc *nodes;
};

static void add_entry(void *data, const char *name)
{
    const struct expansion *expansion = data;
    struct tree *tree = expansion->tree;
    struct doc node = tree_shallow(tree, &expansion->parent);
    char path[FOLDER_PATH_MAX];
    struct stat status;

    if (folder_path(path, NULL, "%s/%s", expansion->host_path, name) == ERR_OK &&
        lstat(path, &status) == 0 &&
        (S_ISCHR(status.st_mode) || S_ISBLK(status.st_mode) || S_ISDIR(status.st_mode))) {
        tree_set(tree, &node, "hostPath", tree_format(tree, "%s", path));
        tree_set(tree, &node, "path",
            tree_format(
                tree, "%.*s/%s", TEXT_OF(GET_TEXT(&expansion->parent, CDIDeviceNode.path)), name));
        tree_append(tree, expansion->nodes, node);
    }
}

/* As in containerd, a device plugin may name a directory, such as /dev/dri, for all nodes below. */
static enum err complete_nodes(
    struct tree *tree, struct doc *nodes, bool is_cdi, struct error *error)
{
    struct doc pending = tree_shallow(tree, nodes);

    *nodes = doc_array();
    for (uint32_t i = 0; i < tree_count(&pending); i++) {
        struct doc node = pending.elements[i];
        char path[FOLDER_PATH_MAX];
        struct stat status;
        enum err err =
            folder_path(path, error, "%.*s", TEXT_OF(GET_TEXT(&node, CDIDeviceNode.hostPath)));

        if (i == NODES_MAX) {
            return error_set(error, ERR_TOO_MANY, "more than %d device nodes", NODES_MAX);
        }
        TRY(err);
        if (!is_cdi && stat(path, &status) == 0 && S_ISDIR(status.st_mode)) {
            err = folder_list(
                path, add_entry, &(struct expansion){tree, node, path, &pending}, error);
        } else {
            err = complete_node(tree, &node, is_cdi, error);
            tree_append(tree, nodes, node);
        }
        TRY(err);
    }
    return ERR_OK;
}

/* As in containerd, the missing source of a device plugin's mount becomes an empty directory. */
static enum err create_sources(const struct doc *mounts, struct error *error)
{
    FOR_EACH (mount, mounts) {
        char path[FOLDER_PATH_MAX];

        TRY(folder_path(path, error, "%.*s", TEXT_OF(GET_TEXT(mount, CDIMount.hostPath))));
        if (path[0] == '/' && !folder_has(path)) {
            TRY(folder_make(path, error));
            if (chmod(path, 0755) != 0) {
                TRY(folder_fail(error, "chmod", path));
            }
        }
    }
    return ERR_OK;
}

static enum err add_edits(
    struct resolver *resolver, const struct doc *edits, bool is_cdi, struct error *error)
{
    struct doc copy = tree_shallow(&resolver->tree, edits);
    struct doc *nodes = tree_member(&copy, "deviceNodes");
    enum err err =
        tree_count(nodes) > 0 ? complete_nodes(&resolver->tree, nodes, is_cdi, error) : ERR_OK;

    if (err == ERR_OK && !is_cdi) {
        err = create_sources(GET_LIST(edits, CDIEdits.mounts), error);
    }
    if (edits != NULL) {
        tree_append(&resolver->tree, &resolver->edits, copy);
    }
    return err;
}

static enum err add_device(struct resolver *resolver, struct bytes name, struct error *error)
{
    struct spec_file *found = resolver->files;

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
        TRY(add_edits(resolver, GET(&found->spec, CDISpec.containerEdits), true, error));
    }
    return add_edits(
        resolver, GET(cdi_find(&found->spec, name), CDIDevice.containerEdits), true, error);
}

enum err cdi_linux_resolve(struct bytes text, const char *const *directories, struct arena *arena,
    struct doc *out_edits, struct error *error)
{
    struct resolver resolver = {.tree = {.arena = arena}, .edits = doc_array()};
    struct doc given = doc_null(), names = doc_array();
    enum err err = doc_json_decode(text, arena, &given, error);

    for (uint32_t i = 0; err == ERR_OK && i < tree_count(&given); i++) {
        err = add_edits(&resolver, &given.elements[i], false, error);
        FOR_EACH (item, tree_at(&given.elements[i], "cdiDevices")) {
            if (!tree_has(&names, item)) {
                tree_append(&resolver.tree, &names, *item);
            }
        }
    }
    if (names.count > 0) {
        read_files(&resolver, directories);
    }
    TRY(err);
    for (uint32_t i = 0; i < names.count; i++) {
        TRY(add_device(&resolver, doc_bytes(&names.elements[i]), error));
    }
    if (resolver.tree.err != ERR_OK) {
        return error_set(error, resolver.tree.err, "devices: %s", err_text(resolver.tree.err));
    }
    *out_edits = resolver.edits;
    return ERR_OK;
}
