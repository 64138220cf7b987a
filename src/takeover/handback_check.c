/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the Kubernetes control plane needs to start again, as far as it can be checked without
 * changing anything.
 */
#include <inttypes.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/view_resource.h"
#include "takeover/migration.h"

/* By default, a kubelet reports only this many images. */
enum { NODE_IMAGES_MAX = 50, ARENA_MAX = 256 << 20 };

/* Whether the flag names a file that its program reads. */
static bool is_input(const char *flag)
{
    static const char *const endings[] = {"file", "config", "-certificate", "-authority", "-key"};

    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++) {
        size_t size = strlen(endings[i]);

        if (strlen(flag) >= size && strcmp(flag + strlen(flag) - size, endings[i]) == 0) {
            return true;
        }
    }
    return false;
}

static void check_files(struct migration *migration, enum component component)
{
    const struct static_pod *pod = &migration->pods[component];

    for (uint32_t i = 0; i < pod->flags.count; i++) {
        const char *flag =
            migration_format(migration, "%.*s", TEXT_OF(doc_key(&pod->flags.members[i])));
        const char *path = static_pod_path(pod, flag);

        if (is_input(flag) && path[0] != '\0' && strchr(path, ',') == NULL && !folder_has(path)) {
            findings_add(&migration->findings, FINDING_BLOCKER, "%s --%s: %s is missing",
                static_pod_names[component], flag, path);
        }
    }
    FOR_EACH (volume, GET_LIST(&pod->doc, Pod.spec.volumes)) {
        const char *path;

        if (!TEXT_IS(volume, Volume.hostPath.type, "File") &&
            !TEXT_IS(volume, Volume.hostPath.type, "Directory")) {
            continue;
        }
        path = migration_format(migration, "%.*s", TEXT_OF(GET_TEXT(volume, Volume.hostPath.path)));
        if (!folder_has(path)) {
            findings_add(&migration->findings, FINDING_BLOCKER, "%s mounts %s, which is missing",
                static_pod_names[component], path);
        }
    }
}

static void check_image(struct migration *migration, enum component component,
    const struct doc *node, enum finding severity)
{
    const struct doc *container = tree_at(&migration->pods[component].doc, "spec.containers.0");
    const struct doc name = doc_string(GET_TEXT(container, Container.image));
    const struct doc *images = GET_LIST(node, Node.status.images);
    bool is_final = TEXT_IS(container, Container.imagePullPolicy, "Never") &&
                    tree_count(images) > 0 && tree_count(images) < NODE_IMAGES_MAX;

    FOR_EACH (image, images) {
        if (tree_has(GET_LIST(image, ContainerImage.names), &name)) {
            return;
        }
    }
    findings_add(&migration->findings, is_final ? severity : FINDING_DIFFERENCE,
        "this node does not report the image %.*s, %s", TEXT_OF(doc_bytes(&name)),
        is_final ? "and may not pull it" : "so the handback may have to pull it first");
}

/* The 34 of "v1.34.3"; 0 if there is none. */
static uint64_t minor_of(struct bytes version)
{
    struct bytes major, minor;
    uint64_t number;

    return text_next(&version, '.', &major) && text_next(&version, '.', &minor) &&
                   text_read_uint(minor, &number)
               ? number
               : 0;
}

/* The image's tag comes first, because the operator may have changed it since the takeover. */
static uint64_t returning_minor(const struct migration *migration, const struct doc *openapi)
{
    struct bytes image = GET_TEXT(
        tree_at(&migration->pods[COMPONENT_APISERVER].doc, "spec.containers.0"), Container.image);
    struct bytes part;

    while (text_next(&image, ':', &part)) {
        if (text_begins(part, "v1.") && minor_of(part) > 0) {
            return minor_of(part);
        }
    }
    return minor_of(tree_text(tree_at(openapi, "info"), "version"));
}

enum err handback_check_components(struct migration *migration, const struct view *view,
    const struct doc *openapi, enum finding severity)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct schema_kind *kind = builtin_kind(KIND_NODE);
    uint64_t minor = returning_minor(migration, openapi);
    const struct object *object;
    struct view_list list;
    enum err err = view_list_kind(&list, view, kind, VIEW_NO_NAMESPACE);

    for (enum component i = 0; i < COMPONENTS; i++) {
        check_files(migration, i);
    }
    TRY(err);
    while (err == ERR_OK && (object = view_list_next(&list)) != NULL) {
        bool is_local = text_is(lookup_key(object).name, migration->name);
        struct doc node = doc_null();
        struct bytes version;

        arena_reset(&arena);
        err = object_doc_of(object, kind, 0, &arena, &node);
        version = GET_TEXT(&node, Node.status.nodeInfo.kubeletVersion);
        if (minor > 0 && minor_of(version) > minor) {
            findings_add(&migration->findings, severity,
                "%s: its kubelet %.*s is newer than kube-apiserver 1.%" PRIu64
                "; downgrade it, or drain and delete the node",
                findings_name(&migration->findings, object), TEXT_OF(version), minor);
        }
        for (enum component i = 0; is_local && i < COMPONENTS; i++) {
            check_image(migration, i, &node, severity);
        }
    }
    return err;
}
