/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/static_pod.h"

#include "base/doc_yaml.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/schema_decode.h"

const char *const static_pod_names[COMPONENTS] = {
    "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"};

static bool split_flag(const struct doc *word, struct bytes *out_name, struct bytes *out_value)
{
    struct bytes text = word->type == DOC_STRING ? doc_bytes(word) : bytes_of_string("");

    if (!text_begins(text, "--")) {
        return false;
    }
    *out_value = bytes_of(text.base + 2, text.size - 2);
    if (!text_next(out_value, '=', out_name)) {
        return false;
    }
    if (out_value->size == 0) {
        *out_value = bytes_of_string(out_name->size + 2 == text.size ? "true" : "");
    }
    return true;
}

static enum err read_flags(struct static_pod *pod, struct error *error)
{
    const struct doc *command = tree_at(&pod->doc, "spec.containers.0.command");

    if (tree_count(command) == 0 || tree_at(&pod->doc, "spec.containers.0.args") != NULL ||
        GET_COUNT(&pod->doc, Pod.spec.containers) != 1) {
        return error_set(error, ERR_INVALID, "expected one container with its flags in `command`");
    }
    for (uint32_t i = 1; i < command->count; i++) {
        struct bytes name, value;
        const struct doc *former;

        if (!split_flag(&command->elements[i], &name, &value)) {
            return error_set(error, ERR_INVALID, "command[%u] is not of the form --name=value", i);
        }
        former = doc_get(&pod->flags, name);
        tree_set_bytes(&pod->tree, &pod->flags, name,
            tree_format(&pod->tree, "%s%s%.*s", former != NULL ? (const char *)former->text : "",
                former != NULL ? "," : "", TEXT_OF(value)));
    }
    return pod->tree.err;
}

enum err static_pod_parse(
    struct bytes text, struct arena *arena, struct static_pod *out_pod, struct error *error)
{
    struct static_pod pod = {.tree = {.arena = arena}, .flags = doc_object()};
    struct doc given;

    TRY(doc_yaml_decode(text, arena, &given, error));
    TRY(schema_decode(builtin_kind(KIND_POD)->object, &given, arena, &pod.doc, NULL, error));
    TRY(read_flags(&pod, error));
    *out_pod = pod;
    return ERR_OK;
}

const char *static_pod_flag(const struct static_pod *pod, const char *name, const char *fallback)
{
    struct bytes value = tree_text(&pod->flags, name);

    return value.size > 0 ? (const char *)value.base : fallback;
}

static struct bytes without_slash(struct bytes path)
{
    return bytes_of(path.base, path.size - (path.size > 0 && path.base[path.size - 1] == '/'));
}

static struct bytes volume_path(const struct static_pod *pod, const struct doc *mount)
{
    FOR_EACH (volume, GET_LIST(&pod->doc, Pod.spec.volumes)) {
        if (bytes_are_equal(GET_TEXT(volume, Volume.name), GET_TEXT(mount, VolumeMount.name))) {
            return GET_TEXT(volume, Volume.hostPath.path);
        }
    }
    return bytes_of(NULL, 0);
}

const char *static_pod_path(const struct static_pod *pod, const char *name)
{
    return static_pod_host_path(pod, static_pod_flag(pod, name, ""));
}

const char *static_pod_host_path(const struct static_pod *pod, const char *path)
{
    struct bytes found = {0};
    size_t longest = 0;

    FOR_EACH (mount, tree_at(&pod->doc, "spec.containers.0.volumeMounts")) {
        struct bytes at = without_slash(GET_TEXT(mount, VolumeMount.mountPath));
        struct bytes host = volume_path(pod, mount);

        if (at.size <= longest || at.size > strlen(path) || memcmp(path, at.base, at.size) != 0 ||
            (path[at.size] != '/' && path[at.size] != '\0')) {
            continue;
        }
        longest = at.size;
        found = host.size == 0 || HAS(mount, VolumeMount.subPath)
                    ? bytes_of(NULL, 0)
                    : text_format(
                          pod->tree.arena, "%.*s%s", TEXT_OF(without_slash(host)), path + at.size);
    }
    return found.size > 0 ? (const char *)found.base : "";
}

void static_pod_set(struct static_pod *pod, const char *name, const char *value)
{
    struct doc *containers = tree_member(tree_member(&pod->doc, "spec"), "containers");
    struct doc *command = tree_member(&containers->elements[0], "command");
    struct doc words = doc_array();

    for (uint32_t i = 0; i < command->count; i++) {
        struct bytes other, ignored;

        if (!split_flag(&command->elements[i], &other, &ignored) || !text_is(other, name)) {
            tree_append(&pod->tree, &words, command->elements[i]);
        }
    }
    tree_append(&pod->tree, &words, tree_format(&pod->tree, "--%s=%s", name, value));
    *command = words;
}
