/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/cdi.h"

#include "base/doc_yaml.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"

/* -- Spec files -------------------------------------------------------------------------------- */

/* The lists in containerEdits, with their element type and required string members. */
static const struct {
    const char *name;
    enum doc_type type;
    const char *needed[2];
} lists[] = {{"env", DOC_STRING, {NULL}}, {"additionalGids", DOC_INT, {NULL}},
    {"deviceNodes", DOC_OBJECT, {"path"}}, {"mounts", DOC_OBJECT, {"hostPath", "containerPath"}},
    {"hooks", DOC_OBJECT, {"hookName", "path"}}};

static bool is_list_of(const struct doc *list, enum doc_type type, const char *const needed[2])
{
    if (list != NULL && list->type != DOC_ARRAY) {
        return false;
    }
    FOR_EACH (element, list) {
        if (element->type != type ||
            (needed[0] != NULL && tree_text(element, needed[0]).size == 0) ||
            (needed[1] != NULL && tree_text(element, needed[1]).size == 0)) {
            return false;
        }
    }
    return true;
}

static enum err check_edits(const struct doc *edits, struct error *error)
{
    if (edits != NULL && edits->type != DOC_OBJECT) {
        return error_set(error, ERR_MALFORMED, "containerEdits is not an object");
    }
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        if (!is_list_of(tree_at(edits, lists[i].name), lists[i].type, lists[i].needed)) {
            return error_set(error, ERR_MALFORMED, "containerEdits.%s is invalid", lists[i].name);
        }
    }
    return ERR_OK;
}

enum err cdi_decode(
    struct bytes text, struct arena *arena, struct doc *out_spec, struct error *error)
{
    static const char *const named[2] = {"name"};
    const struct doc *devices;
    struct doc spec;

    TRY(doc_yaml_decode(text, arena, &spec, error));
    devices = GET_LIST(&spec, CDISpec.devices);
    if (GET_TEXT(&spec, CDISpec.cdiVersion).size == 0 || GET_TEXT(&spec, CDISpec.kind).size == 0) {
        return error_set(error, ERR_MALFORMED, "cdiVersion or kind is missing");
    }
    if (!is_list_of(devices, DOC_OBJECT, named)) {
        return error_set(error, ERR_MALFORMED, "devices is not a list of objects with a name");
    }
    TRY(check_edits(GET(&spec, CDISpec.containerEdits), error));
    for (uint32_t i = 0; i < tree_count(devices); i++) {
        TRY(check_edits(GET(&devices->elements[i], CDIDevice.containerEdits), error));
    }
    *out_spec = spec;
    return ERR_OK;
}

const struct doc *cdi_find(const struct doc *spec, struct bytes name)
{
    struct bytes kind;

    if (!text_next(&name, '=', &kind) || !bytes_are_equal(kind, GET_TEXT(spec, CDISpec.kind))) {
        return NULL;
    }
    FOR_EACH (device, GET_LIST(spec, CDISpec.devices)) {
        if (bytes_are_equal(GET_TEXT(device, CDIDevice.name), name)) {
            return device;
        }
    }
    return NULL;
}

/* -- Edits ------------------------------------------------------------------------------------- */

/* The key that identifies a list element: its member `key`, or the name of a variable. */
static struct bytes identity_of(const struct doc *element, const char *key)
{
    struct bytes rest = element->type == DOC_STRING ? doc_bytes(element) : bytes_of(NULL, 0);
    struct bytes name = bytes_of(NULL, 0);

    if (key == NULL) {
        return name;
    }
    return text_next(&rest, '=', &name) ? name : tree_text(element, key);
}

/* Append to the list `name` of `object`, in place of an element with the same identity. */
static void add(
    struct tree *tree, struct doc *object, const char *name, struct doc element, const char *key)
{
    struct bytes identity = identity_of(&element, key);
    struct doc *list;

    if (tree->err == ERR_OK && tree_member(object, name) == NULL) {
        tree_set(tree, object, name, doc_array());
    }
    list = tree->err == ERR_OK ? tree_member(object, name) : NULL;
    for (uint32_t i = 0; i < tree_count(list) && identity.size > 0; i++) {
        if (bytes_are_equal(identity_of(&list->elements[i], key), identity)) {
            list->elements[i] = element;
            return;
        }
    }
    tree_append(tree, list, element);
}

static struct doc pick_members(struct tree *tree, const struct doc *from, const char *const *names)
{
    struct doc picked = doc_object();

    for (; *names != NULL; names++) {
        if (tree_at(from, *names) != NULL) {
            tree_set(tree, &picked, *names, *tree_at(from, *names));
        }
    }
    return picked;
}

/* Add a device node and its cgroup access rule. As in the CDI library, its owner defaults to the
 * container's `user`. */
static void add_node(
    struct tree *tree, struct doc *platform, const struct doc *node, struct doc user)
{
    static const char *const owners[] = {"uid", "gid"};
    static const char *const of_node[] = {
        "path", "type", "major", "minor", "fileMode", "uid", "gid", NULL};
    static const char *const of_rule[] = {"type", "major", "minor", NULL};
    struct bytes access = GET_TEXT(node, CDIDeviceNode.permissions);
    struct doc rule = pick_members(tree, node, of_rule), device = pick_members(tree, node, of_node);

    for (size_t i = 0; i < sizeof owners / sizeof owners[0]; i++) {
        if (tree_at(node, owners[i]) == NULL && tree_int(&user, owners[i]) > 0) {
            tree_set(tree, &device, owners[i], doc_int(tree_int(&user, owners[i])));
        }
    }
    add(tree, platform, "devices", device, "path");
    if (!TEXT_IS(node, CDIDeviceNode.type, "p") && !text_is(access, "none")) {
        tree_set(tree, &rule, "allow", doc_bool(true));
        tree_set(tree, &rule, "access", access.size > 0 ? doc_string(access) : doc_text("rwm"));
        add(tree, tree_object_in(tree, platform, "resources"), "devices", rule, NULL);
    }
}

static void add_mount(struct tree *tree, struct doc *config, const struct doc *edit)
{
    static const char *const names[] = {"type", "options", NULL};
    struct doc mount = pick_members(tree, edit, names);

    tree_set(tree, &mount, "source", doc_string(GET_TEXT(edit, CDIMount.hostPath)));
    tree_set(tree, &mount, "destination", doc_string(GET_TEXT(edit, CDIMount.containerPath)));
    add(tree, config, "mounts", mount, "destination");
}

static enum err add_hook(
    struct tree *tree, struct doc *config, const struct doc *edit, struct error *error)
{
    static const char *const stages[] = {"prestart", "createRuntime", "createContainer",
        "startContainer", "poststart", "poststop", NULL};
    static const char *const names[] = {"path", "args", "env", "timeout", NULL};
    struct bytes stage = GET_TEXT(edit, CDIHook.hookName);

    for (size_t i = 0; stages[i] != NULL; i++) {
        if (text_is(stage, stages[i])) {
            add(tree, tree_object_in(tree, config, "hooks"), stages[i],
                pick_members(tree, edit, names), NULL);
            return ERR_OK;
        }
    }
    return error_set(error, ERR_UNSUPPORTED, "CDI: unknown hook \"%.*s\"", TEXT_OF(stage));
}

static void edit_process(struct tree *tree, struct doc *process, const struct doc *edits)
{
    const struct doc *env = GET_LIST(edits, CDIEdits.env);
    const struct doc *groups = GET_LIST(edits, CDIEdits.additionalGids);

    FOR_EACH (item, env) {
        add(tree, process, "env", *item, "");
    }
    for (uint32_t i = 0; i < tree_count(groups) && tree->err == ERR_OK; i++) {
        if (groups->elements[i].integer != 0) { /* The specification says to ignore 0. */
            add(tree, tree_object_in(tree, process, "user"), "additionalGids", groups->elements[i],
                NULL);
        }
    }
}

static enum err apply_one(
    struct tree *tree, const struct doc *edits, struct doc *config, struct error *error)
{
    static const char *const unsupported[] = {"intelRdt", "netDevices"};
    const struct doc *nodes = GET_LIST(edits, CDIEdits.deviceNodes);
    const struct doc *mounts = GET_LIST(edits, CDIEdits.mounts);
    const struct doc *hooks = GET_LIST(edits, CDIEdits.hooks);

    for (size_t i = 0; i < sizeof unsupported / sizeof unsupported[0]; i++) {
        if (tree_count(tree_at(edits, unsupported[i])) > 0) {
            return error_set(error, ERR_UNSUPPORTED, "CDI: %s is not supported", unsupported[i]);
        }
    }
    edit_process(tree, tree_object_in(tree, config, "process"), edits);
    FOR_EACH (node, nodes) {
        struct doc user = tree_shallow(tree, tree_at(config, "process.user"));

        add_node(tree, tree_object_in(tree, config, "linux"), node, user);
    }
    FOR_EACH (mount, mounts) {
        add_mount(tree, config, mount);
    }
    for (uint32_t i = 0; i < tree_count(hooks); i++) {
        TRY(add_hook(tree, config, &hooks->elements[i], error));
    }
    return ERR_OK;
}

enum err cdi_apply(
    const struct doc *edits, struct arena *arena, struct doc *config, struct error *error)
{
    struct tree tree = {.arena = arena};
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < tree_count(edits) && err == ERR_OK && tree.err == ERR_OK; i++) {
        const struct doc *annotations = tree_at(&edits->elements[i], "annotations");

        err = apply_one(&tree, &edits->elements[i], config, error);
        if (annotations != NULL && annotations->type == DOC_OBJECT) {
            tree_fill(&tree, config, "annotations", annotations);
        }
    }
    TRY(err);
    return tree.err;
}
