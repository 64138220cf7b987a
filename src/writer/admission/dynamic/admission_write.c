/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/dynamic/admission_write.h"

#include "base/text.h"
#include "base/try.h"
#include "base/uuid.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/groups/autoscaling/scale.h"
#include "state/object_heartbeat.h"
#include "writer/metadata.h"

#define ACCOUNTS "system:serviceaccount:kube-system:"

static struct admission_request request_of(
    enum admission_operation operation, const struct schema_kind *kind, const struct doc *object)
{
    const struct doc *metadata = GET(object, Object.metadata);

    return (struct admission_request){.operation = operation,
        .resource = kind,
        .kind = kind,
        .namespace =
            kind->is_namespaced ? GET_TEXT(metadata, ObjectMeta.namespace) : bytes_of(NULL, 0),
        .name = GET_TEXT(metadata, ObjectMeta.name)};
}

static enum err run_both(struct admission_chain *chain)
{
    TRY(admission_chain_mutate(chain, NULL, NULL));
    return admission_chain_validate(chain);
}

enum err writing_admit(struct writing *writing, const struct admission_request *request)
{
    struct admission_chain chain;

    admission_chain_init(&chain, writing, request);
    return run_both(&chain);
}

/* -- Creation ---------------------------------------------------------------------------------- */

static enum err fill_again(void *admission)
{
    return admission_rules_fill(admission);
}

static void hide_identity(struct tree *tree, struct doc *object, bool is_named)
{
    struct doc metadata = tree_shallow(tree, GET(object, Object.metadata));

    (void)doc_object_remove(&metadata, bytes_of_string("uid"));
    (void)doc_object_remove(&metadata, bytes_of_string("generation"));
    (void)doc_object_remove(&metadata, bytes_of_string("creationTimestamp"));
    if (!is_named) {
        (void)doc_object_remove(&metadata, bytes_of_string("name"));
    }
    SET_FIELD(tree, object, Object.metadata, metadata);
}

/* Restore the server-set metadata and status from `before`. A name that a rule has set is kept. */
static void restore_identity(
    const struct admission *admission, const struct doc *before, struct doc *object)
{
    struct writing *writing = admission->writing;
    const struct doc *from = GET(before, Object.metadata), *now = GET(object, Object.metadata);
    const struct doc *status = doc_get(before, bytes_of_string("status"));
    struct bytes prefix = GET_TEXT(now, ObjectMeta.generateName);
    uint8_t uid[UUID_SIZE] = {0};
    struct metadata metadata = {.name = GET_TEXT(now, ObjectMeta.name),
        .namespace = GET_TEXT(from, ObjectMeta.namespace),
        .uid = uid,
        .generation = GET_INT(from, ObjectMeta.generation),
        .created = GET_TEXT(from, ObjectMeta.creationTimestamp)};

    (void)uuid_read(GET_TEXT(from, ObjectMeta.uid), uid);
    if (metadata.name.size == 0 && prefix.size > 0) {
        metadata.name =
            bytes_are_equal(prefix, GET_TEXT(from, ObjectMeta.generateName))
                ? GET_TEXT(from, ObjectMeta.name)
                : writing_free_name(writing, admission->kind, metadata.namespace, prefix);
    }
    metadata_set(&writing->tree, object, &metadata);
    if (schema_subresource_find(admission->kind, bytes_of_string("status")) == NULL) {
        return;
    }
    if (status != NULL) {
        SET_FIELD(&writing->tree, object, Object.status, *status);
    } else {
        (void)doc_object_remove(object, bytes_of_string("status"));
    }
}

enum err admission_write_mutate_new(
    struct admission_chain *chain, const struct admission *admission, bool is_named)
{
    struct writing *writing = admission->writing;
    struct admission_request request =
        request_of(ADMISSION_CREATE, admission->kind, admission->object);
    struct admission filling = *admission;
    struct doc before;
    enum err err = admission_rules_fill(&filling);

    request.object = admission->object;
    admission_chain_init(chain, writing, &request);
    if (err != ERR_OK || !chain->is_active) {
        return err;
    }
    before = tree_shallow(&writing->tree, admission->object);
    hide_identity(&writing->tree, admission->object, is_named);
    chain->request.name = is_named ? request.name : bytes_of(NULL, 0);
    err = admission_chain_mutate(chain, fill_again, &filling);
    if (err == ERR_OK) {
        admission_write_drop_reinjected(chain, &before, admission->object);
    }
    restore_identity(admission, &before, admission->object);
    chain->request.name = GET_TEXT(admission->object, Object.metadata.name);
    TRY(err);
    return writing->tree.err;
}

/* -- Changes by controllers -------------------------------------------------------------------- */

static bool is_beside_status(const struct doc_member *member, void *context)
{
    (void)context;
    return !text_is(doc_key(member), "status");
}

static bool is_alike_beside_status(struct tree *tree, const struct doc *a, const struct doc *b)
{
    struct doc left = tree_filter(tree, a, is_beside_status, NULL);
    struct doc right = tree_filter(tree, b, is_beside_status, NULL);

    return managed_fields_are_alike(tree, &left, &right);
}

static bool is_changed(const struct admission *admission, field_id field)
{
    return !doc_is_equal(field_get(admission->old, field), field_get(admission->object, field));
}

const char *admission_write_part(const struct admission *admission)
{
    struct writing *writing = admission->writing;
    enum builtin kind = admission->kind->builtin;

    if (kind == KIND_POD && is_changed(admission, FIELD(Pod.spec.nodeName))) {
        return "binding";
    }
    if (kind == KIND_NAMESPACE && is_changed(admission, FIELD(Namespace.spec.finalizers))) {
        return "finalize";
    }
    /* The Deployment controller sets the revision annotation along with the status, so its writes
     * count as status updates too. */
    if (is_alike_beside_status(&writing->tree, admission->old, admission->object) ||
        (kind == KIND_DEPLOYMENT &&
            text_is(writing->source.caller.user, ACCOUNTS "deployment-controller"))) {
        return "status";
    }
    return text_is(writing->source.caller.user, ACCOUNTS "horizontal-pod-autoscaler") ? "scale"
                                                                                      : "";
}

/* A new object with the name, namespace, uid and revision of `object`. */
static struct doc reference_to(struct tree *tree, const struct doc *object)
{
    static const char *const fields[] = {"name", "namespace", "uid", "resourceVersion"};
    struct doc reference = doc_object(), metadata = doc_object();

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        tree_set_some(
            tree, &metadata, fields[i], tree_text(GET(object, Object.metadata), fields[i]));
    }
    SET_FIELD(tree, &reference, Object.metadata, metadata);
    return reference;
}

static struct doc scale_of(struct tree *tree, const char *path, const struct doc *object)
{
    const struct doc *desired = tree_at(object, path);
    struct doc scale = reference_to(tree, object), spec = doc_object(), status = doc_object();

    if (desired != NULL && desired->type == DOC_INT && desired->integer != 0) {
        SET_FIELD(tree, &spec, ScaleSpec.replicas, *desired);
    }
    SET_FIELD(
        tree, &status, ScaleStatus.replicas, doc_int(GET_INT(object, Workload.status.replicas)));
    SET_FIELD(tree, &scale, Scale.spec, spec);
    SET_FIELD(tree, &scale, Scale.status, status);
    return scale;
}

void admission_write_present(struct tree *tree, struct admission_request *request,
    struct bytes part, struct admission_stand_in *stand_in)
{
    const struct schema_kind *kind = request->resource;
    struct doc target = doc_object();

    request->subresource = schema_subresource_find(kind, part);
    if (request->subresource == NULL) {
        return;
    }
    if (text_is(part, "scale")) {
        stand_in->old = scale_of(tree, scale_desired_path(kind), request->old);
        stand_in->object = scale_of(tree, scale_desired_path(kind), request->object);
        request->old = &stand_in->old;
    } else if (text_is(part, "binding") || text_is(part, "eviction")) {
        stand_in->object = reference_to(tree, request->old);
        if (text_is(part, "binding")) {
            SET_FIELD(tree, &target, ObjectReference.kind, doc_text("Node"));
            tree_set_some(tree, &target, "name", GET_TEXT(request->object, Pod.spec.nodeName));
            SET_FIELD(tree, &stand_in->object, Binding.target, target);
        }
        request->operation = ADMISSION_CREATE;
        request->old = NULL;
    } else {
        return;
    }
    request->kind = schema_subresource_kind(kind, request->subresource);
    request->object = &stand_in->object;
}

/* Copy to the pod the annotations that policies and webhooks added to its Binding. */
static void take_binding(struct tree *tree, const struct doc *binding, struct doc *pod)
{
    const struct doc *added = GET(binding, Object.metadata.annotations);
    struct doc metadata = tree_shallow(tree, GET(pod, Pod.metadata));
    struct doc annotations = tree_shallow(tree, GET(&metadata, ObjectMeta.annotations));

    for (uint32_t i = 0; i < tree_count(added); i++) {
        tree_set_bytes(tree, &annotations, doc_key(&added->members[i]), added->members[i].value);
    }
    if (annotations.count > 0) {
        SET_FIELD(tree, &metadata, ObjectMeta.annotations, annotations);
        SET_FIELD(tree, pod, Pod.metadata, metadata);
    }
}

static void take_scale(
    struct tree *tree, const struct doc *scale, const struct admission *admission)
{
    struct bytes rest = bytes_of_string(scale_desired_path(admission->kind)), name;
    struct doc copy, *field = &copy;

    if (tree->err == ERR_OK) {
        tree->err = doc_copy(admission->object, tree->arena, &copy);
    }
    while (tree->err == ERR_OK && field != NULL && text_next(&rest, '.', &name)) {
        field = tree_member_bytes(field, name);
    }
    if (tree->err == ERR_OK && field != NULL) {
        *field = doc_int(GET_INT(scale, Scale.spec.replicas));
        *admission->object = copy;
    }
}

static enum err mutate_for_controller(
    struct admission_chain *chain, const struct admission *admission)
{
    struct tree *tree = &chain->writing->tree;
    struct admission_request own = chain->request;
    struct admission_stand_in stand_in;
    enum err err;

    admission_write_present(
        tree, &chain->request, bytes_of_string(admission_write_part(admission)), &stand_in);
    if (chain->request.object == admission->object) {
        return admission_chain_mutate(chain, NULL, NULL);
    }
    err = run_both(chain);
    if (err == ERR_OK && chain->changes > 0 && chain->request.operation == ADMISSION_CREATE) {
        take_binding(tree, &stand_in.object, admission->object);
    } else if (err == ERR_OK && chain->changes > 0) {
        take_scale(tree, &stand_in.object, admission);
    }
    chain->request = own;
    chain->is_active = false;
    return err;
}

/* -- Changes and deletions --------------------------------------------------------------------- */

/* Skip admission for heartbeats, which are not logged, and for a controller's no-op updates. */
static bool is_exempt_change(const struct admission *admission, struct bytes namespace)
{
    struct writing *writing = admission->writing;
    const struct object_key key = {.group = bytes_of_string(admission->kind->stored_group),
        .resource = bytes_of_string(admission->kind->plural),
        .namespace = namespace,
        .name = GET_TEXT(admission->old, Object.metadata.name)};

    if (writing->source.caller.is_controller &&
        managed_fields_are_alike(&writing->tree, admission->object, admission->old)) {
        return true;
    }
    return object_heartbeat_has(admission->kind, namespace) &&
           object_heartbeat_is(&writing->tree, &key, admission->object, admission->old);
}

enum err admission_write_mutate_change(
    struct admission_chain *chain, const struct admission *admission, const char *part)
{
    struct admission_request request =
        request_of(ADMISSION_UPDATE, admission->kind, admission->old);
    struct doc before;

    request.object = admission->object;
    request.old = admission->old;
    admission_chain_init(chain, admission->writing, &request);
    if (!chain->is_active || is_exempt_change(admission, request.namespace)) {
        chain->is_active = false;
        return ERR_OK;
    }
    if (admission->writing->source.caller.is_controller) {
        return mutate_for_controller(chain, admission);
    }
    if (part != NULL) {
        chain->request.subresource =
            schema_subresource_find(admission->kind, bytes_of_string(part));
    }
    before = *admission->object;
    TRY(admission_chain_mutate(chain, NULL, NULL));
    admission_write_drop_reinjected(chain, &before, admission->object);
    return ERR_OK;
}

enum err admission_write_delete(struct writing *writing, const struct schema_kind *kind,
    const struct removal_options *options, const struct doc *object)
{
    struct admission_request request = request_of(ADMISSION_DELETE, kind, object);

    request.old = object;
    request.removal = options;
    return writing_admit(writing, &request);
}
