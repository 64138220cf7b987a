/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/pod_template.h"

#include "base/auto.h"
#include "base/text.h"
#include "controllers/ownership.h"
#include "controllers/reaction.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "writer/webhook/webhook.h"

enum {
    COMMAND_BYTES = 3 << 20,
    POD_EXTRA_BYTES = 2048 /* An allowance for defaulting and admission. */
};

struct doc pod_template_make(struct tree *tree, const struct schema_kind *kind,
    const struct doc *owner, const struct doc *template, struct bytes prefix, struct bytes name)
{
    static const char *const kept[] = {"labels", "annotations", "finalizers"};
    const struct doc *from = doc_get(template, bytes_of_string("metadata"));
    const struct doc *spec = doc_get(template, bytes_of_string("spec"));
    struct bytes namespace = GET_TEXT(owner, Object.metadata.namespace);
    struct doc pod = doc_object(), metadata = doc_object();

    SET_FIELD(tree, &metadata, ObjectMeta.name, doc_string(name));
    SET_FIELD(tree, &metadata, ObjectMeta.generateName, doc_string(prefix));
    SET_FIELD(tree, &metadata, ObjectMeta.namespace, doc_string(namespace));
    for (unsigned i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        const struct doc *value = doc_get(from, bytes_of_string(kept[i]));

        if (value != NULL) {
            tree_set(tree, &metadata, kept[i], *value);
        }
    }
    SET_FIELD(tree, &pod, Pod.metadata, metadata);
    ownership_add_controller(tree, &pod, kind, owner);
    SET_FIELD(tree, &pod, Pod.spec, spec != NULL ? *spec : doc_object());
    return pod;
}

struct bytes pod_template_name(const struct reactor_input *input, struct name_suffix *suffix,
    struct bytes namespace, struct bytes prefix)
{
    struct object_key key = {.resource = bytes_of_string("pods"), .namespace = namespace};

    do {
        key.name = name_suffix_next(suffix, prefix, input->arena);
    } while (key.name.size > 0 && view_get(input->view, &key) != NULL);
    return key.name;
}

/* Webhooks may enlarge each pod and are called once per pod, so batches are smaller. */
enum { WEBHOOK_PODS_MAX = 32 };

enum err pod_template_bound(
    const struct reactor_input *input, const struct doc *pod, uint32_t *count)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    size_t size;
    enum err err = object_doc_pack(pod, input->arena, &body);

    size = body.size + POD_EXTRA_BYTES;
    if (err == ERR_OK && *count > COMMAND_BYTES / size) {
        *count = COMMAND_BYTES / size > 0 ? (uint32_t)(COMMAND_BYTES / size) : 1;
    }
    if (*count > WEBHOOK_PODS_MAX && webhook_covers_pods(input->view)) {
        *count = WEBHOOK_PODS_MAX;
    }
    return err;
}

int64_t pod_template_admitted(const struct reactor_input *input, int64_t desired)
{
    return input->refusal.size > 0 && desired > input->admitted ? input->admitted : desired;
}

void pod_template_note_refusal(const struct reactor_input *input, const struct schema_kind *kind,
    const struct doc *owner, struct reaction *reaction)
{
    struct reactor_event event = {.schema = kind, .about = *owner, .reason = "FailedCreate"};

    if (input->refusal.size > 0) {
        reaction_note(
            reaction, input->arena, &event, true, "Error creating: %.*s", TEXT_OF(input->refusal));
    }
}
