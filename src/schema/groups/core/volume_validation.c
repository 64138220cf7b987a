/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/quantity.h"
#include "schema/quota/resource_name.h"
#include "schema/storage/claim_source.h"
#include "schema/validation/validate.h"

#define CLAIM_SPEC "io.k8s.api.core.v1.PersistentVolumeClaimSpec"

/* -- Rules for both claims and volumes --------------------------------------------------------- */

void checked_access_modes(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const known[] = {
        "ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod", NULL};
    bool is_of_one_pod = false, has_other = false;

    FOR_EACH (item, value) {
        struct bytes mode = doc_bytes(item);

        is_of_one_pod = is_of_one_pod || text_is(mode, "ReadWriteOncePod");
        if (!schema_list_has(known, mode)) {
            issues_unsupported(validation->issues, at, mode, known);
        } else if (!text_is(mode, "ReadWriteOncePod")) {
            has_other = true;
        }
    }
    if (is_of_one_pod && has_other) {
        issues_forbidden(
            validation->issues, at, "may not use ReadWriteOncePod with other access modes");
    }
}

static void check_above_zero(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct quantity size;

    if (quantity_parse(doc_bytes(value), &size) == ERR_OK && size.nanos <= 0) {
        issues_invalid(validation->issues, at, value, "must be greater than zero");
    }
}

void checked_class_name(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    if (value != NULL && value->type == DOC_STRING && value->count > 0) {
        checked_syntax(validation, SCHEMA_FORMAT_dns_subdomain, doc_bytes(value), at);
    }
}

/* -- Claims ------------------------------------------------------------------------------------ */

void checked_claim_size(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *size = tree_at(value, "requests.storage");
    struct location below = location_key(at, bytes_of_string("storage"));

    if (size == NULL) {
        issues_required(validation->issues, &below, "");
    } else {
        check_above_zero(validation, size, &below);
    }
}

/* Copy a field from `from` to `object`, or remove it if `from` lacks it. */
static void copy_field(
    struct tree *tree, struct doc *object, const struct doc *from, field_id field)
{
    const struct doc *value = field_get(from, field);

    if (value != NULL) {
        field_put(tree, object, field, *value);
    } else {
        (void)doc_object_remove(object, bytes_of_string(field_key(field)));
    }
}

/* A claim's spec is immutable, except that volumeName and storageClassName may be set once, and a
 * bound claim may change its resources and attributes class. */
static void check_claim_change(
    struct validation *validation, const struct doc *now, const struct doc *before)
{
    struct tree *tree = &validation->tree;
    bool is_bound = TEXT_IS(validation->old, PersistentVolumeClaim.status.phase, "Bound");
    const struct doc *class = claim_source_class(validation->old);
    /* Earlier releases stored only one of the two source fields. */
    struct doc allowed = claim_source_mirror(tree, before, before);
    struct doc requested = claim_source_mirror(tree, now, before);

    if (GET_TEXT(before, PersistentVolumeClaimSpec.volumeName).size == 0) {
        copy_field(tree, &allowed, now, FIELD(PersistentVolumeClaimSpec.volumeName));
    }
    if (!HAS(before, PersistentVolumeClaimSpec.storageClassName) &&
        (class == NULL ||
            doc_is_equal(class, GET(now, PersistentVolumeClaimSpec.storageClassName)))) {
        copy_field(tree, &allowed, now, FIELD(PersistentVolumeClaimSpec.storageClassName));
    }
    if (is_bound) {
        copy_field(tree, &allowed, now, FIELD(PersistentVolumeClaimSpec.resources));
        copy_field(tree, &allowed, now, FIELD(PersistentVolumeClaimSpec.volumeAttributesClassName));
    }
    if (tree->err == ERR_OK && !doc_is_equal(&allowed, &requested)) {
        checked_refuse_change(validation, CLAIM_SPEC, now, &allowed, PATH_TO(NULL, Object.spec),
            "spec is immutable after creation except resources.requests and "
            "volumeAttributesClassName for bound claims");
    }
}

static void check_claim_growth(
    struct validation *validation, const struct doc *now, const struct doc *before)
{
    struct location at = location_field(NULL, "spec.resources.requests.storage");
    const struct doc *requested = tree_at(now, "resources.requests.storage");
    const struct doc *was = tree_at(before, "resources.requests.storage");
    const struct doc *has = tree_at(validation->old, "status.capacity.storage");
    struct quantity a = {0}, b, c = {0};

    if (was != NULL && (requested == NULL || quantity_parse(doc_bytes(requested), &a) == ERR_OK) &&
        quantity_parse(doc_bytes(was), &b) == ERR_OK && quantity_compare(&a, &b) < 0 &&
        (has == NULL || quantity_parse(doc_bytes(has), &c) == ERR_OK) &&
        quantity_compare(&a, &c) <= 0) {
        issues_forbidden(validation->issues, &at, "field can not be less than status.capacity");
    }
}

/* The annotation can only go, in the update that moves its value to the field. */
static void check_class_annotation(struct validation *validation, const struct doc *claim)
{
    const struct bytes key = bytes_of_string(CLAIM_SOURCE_CLASS_ANNOTATION);
    const struct doc empty = doc_text("");
    const struct doc *now = doc_get(GET(claim, Object.metadata.annotations), key);
    const struct doc *before = doc_get(GET(validation->old, Object.metadata.annotations), key);
    const struct location at =
        location_field(NULL, "metadata.annotations." CLAIM_SOURCE_CLASS_ANNOTATION);
    bool is_moved = now == NULL &&
                    !HAS(validation->old, PersistentVolumeClaim.spec.storageClassName) &&
                    doc_is_equal(before, GET(claim, PersistentVolumeClaim.spec.storageClassName));

    now = now != NULL ? now : &empty;
    if (!is_moved && !doc_is_equal(now, before != NULL ? before : &empty)) {
        issues_invalid(validation->issues, &at, now, "field is immutable");
    }
}

void checked_claim(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *now = GET(value, PersistentVolumeClaim.spec);
    const struct doc *before = GET(validation->old, PersistentVolumeClaim.spec);

    if (at == NULL && now != NULL && before != NULL && !doc_is_equal(now, before)) {
        check_claim_change(validation, now, before);
        check_claim_growth(validation, now, before);
        validate_immutable(validation, FIELD(PersistentVolumeClaim.spec.volumeMode));
    }
    if (at == NULL && validation->old != NULL) {
        check_class_annotation(validation, value);
    }
}

static void check_data_source(struct validation *validation, const struct doc *spec,
    const struct location *at, field_id field)
{
    const struct doc *source = field_get(spec, field);
    struct location below = location_field(at, field_key(field));

    if (GET_TEXT(source, TypedObjectReference.apiGroup).size > 0) {
        if (validation->old != NULL && validation->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM) {
            return; /* The field is immutable, and was validated when the claim was created. */
        }
        validate_format_if_set(validation, source, &below, FIELD(TypedObjectReference.apiGroup),
            SCHEMA_FORMAT_dns_subdomain);
    } else if (source != NULL &&
               !TEXT_IS(source, TypedObjectReference.kind, "PersistentVolumeClaim")) {
        issues_invalid_text(validation->issues, &below, GET_TEXT(source, TypedObjectReference.kind),
            "must be 'PersistentVolumeClaim' when referencing the default apiGroup");
    }
}

void checked_claim_spec(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *source = GET(value, PersistentVolumeClaimSpec.dataSource);
    const struct doc *reference = GET(value, PersistentVolumeClaimSpec.dataSourceRef);

    check_data_source(validation, value, at, FIELD(PersistentVolumeClaimSpec.dataSource));
    check_data_source(validation, value, at, FIELD(PersistentVolumeClaimSpec.dataSourceRef));
    if (source != NULL && reference != NULL && !doc_is_equal(source, reference)) {
        issues_invalid(validation->issues, at, source, "must match dataSourceRef");
    }
    validate_format_or_empty(validation, value, at,
        FIELD(PersistentVolumeClaimSpec.volumeAttributesClassName), SCHEMA_FORMAT_dns_subdomain);
}

static void check_allocated_names(struct validation *validation, const struct doc *status,
    const struct location *at, field_id field)
{
    static const char *const known[] = {"storage", NULL};
    const struct doc *map = field_get(status, field);
    struct location below = location_field(at, field_key(field));

    for (uint32_t i = 0; i < tree_count(map); i++) {
        struct bytes key = doc_key(&map->members[i]);

        if (!syntax_is_right(SCHEMA_FORMAT_qualified_name, key)) {
            checked_syntax(validation, SCHEMA_FORMAT_qualified_name, key, &below);
        } else if (resource_name_can_overcommit(key) && !text_is(key, "storage")) {
            issues_unsupported(validation->issues, &below, key, known);
        }
    }
}

void checked_claim_status(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct schema_field *field = schema_field_at(
        builtin_kind(KIND_PERSISTENT_VOLUME_CLAIM)->object, "status.allocatedResourceStatuses");
    const struct doc *statuses = GET(value, PersistentVolumeClaimStatus.allocatedResourceStatuses);

    check_allocated_names(
        validation, value, at, FIELD(PersistentVolumeClaimStatus.allocatedResources));
    check_allocated_names(
        validation, value, at, FIELD(PersistentVolumeClaimStatus.allocatedResourceStatuses));
    for (uint32_t i = 0; i < tree_count(statuses); i++) {
        validate_choice(validation, doc_bytes(&statuses->members[i].value),
            PATH_TO(at, PersistentVolumeClaimStatus.allocatedResourceStatuses), field->values);
    }
}

/* -- Volumes ----------------------------------------------------------------------------------- */

void checked_volume_capacity(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const known[] = {"storage", NULL};
    struct location below = location_key(at, bytes_of_string("storage"));
    const struct doc *size = tree_at(value, "storage");
    struct doc nothing = doc_null();

    validate_has_items(validation, value, at, "");
    if (size == NULL || value->count > 1) {
        issues_unsupported_doc(validation->issues, at, value == NULL ? &nothing : value, known);
    } else {
        check_above_zero(validation, size, &below);
    }
}

static const char *const sources[] = {"hostPath", "gcePersistentDisk", "awsElasticBlockStore",
    "glusterfs", "flocker", "nfs", "rbd", "quobyte", "cephfs", "iscsi", "cinder", "fc",
    "flexVolume", "azureFile", "vsphereVolume", "photonPersistentDisk", "portworxVolume",
    "azureDisk", "scaleIO", "local", "storageos", "csi", NULL};

static void check_attributes_class(
    struct validation *validation, const struct doc *spec, const struct location *at)
{
    const struct doc *name = GET(spec, PersistentVolumeSpec.volumeAttributesClassName);
    const struct location *below = PATH_TO(at, PersistentVolumeSpec.volumeAttributesClassName);

    if (name == NULL) {
        if (HAS(validation->old, PersistentVolume.spec.volumeAttributesClassName)) {
            issues_forbidden(
                validation->issues, below, "update from non-nil value to nil is forbidden");
        }
        return;
    }
    if (name->count == 0) {
        issues_required(validation->issues, below, "an empty string is disallowed");
    } else {
        checked_syntax(validation, SCHEMA_FORMAT_dns_subdomain, doc_bytes(name), below);
    }
    if (!HAS(spec, PersistentVolumeSpec.csi)) {
        validate_fail_required(validation, at, FIELD(PersistentVolumeSpec.csi),
            "has to be specified when using volumeAttributesClassName");
    }
}

void checked_volume_source(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct location *affinity = PATH_TO(at, PersistentVolumeSpec.nodeAffinity);
    uint32_t count =
        checked_one_of(validation, value, at, sources, "may not specify more than 1 volume type");

    if (count == 0) {
        issues_required(validation->issues, at, "must specify a volume type");
    }
    checked_no_steps_back(validation, GET(value, PersistentVolumeSpec.hostPath.path),
        NESTED_PATH(at, PersistentVolumeSpec.hostPath.path));
    if (HAS(value, PersistentVolumeSpec.local) &&
        count == 1U + (HAS(value, PersistentVolumeSpec.storageos)) +
                     (HAS(value, PersistentVolumeSpec.csi))) {
        checked_no_steps_back(validation, GET(value, PersistentVolumeSpec.local.path),
            NESTED_PATH(at, PersistentVolumeSpec.local.path));
        if (!HAS(value, PersistentVolumeSpec.nodeAffinity)) {
            issues_required(validation->issues, affinity, "Local volume requires node affinity");
        }
    }
    if (TEXT_IS(value, PersistentVolumeSpec.hostPath.path, "/") &&
        TEXT_IS(value, PersistentVolumeSpec.persistentVolumeReclaimPolicy, "Recycle")) {
        validate_fail_forbidden(validation, at,
            FIELD(PersistentVolumeSpec.persistentVolumeReclaimPolicy),
            "may not be 'recycle' for a hostPath mount of '/'");
    }
    validate_format_or_empty(validation, value, at, FIELD(PersistentVolumeSpec.storageClassName),
        SCHEMA_FORMAT_dns_subdomain);
    check_attributes_class(validation, value, at);
    if (HAS(value, PersistentVolumeSpec.azureFile.secretNamespace)) {
        validate_required(
            validation, value, at, FIELD(PersistentVolumeSpec.azureFile.secretNamespace), "");
    }
}

/* Whether this member of a PersistentVolume's spec is a volume source. */
static bool is_source(const struct doc_member *member, void *context)
{
    (void)context;
    return schema_list_has(sources, doc_key(member));
}

/* The label that replaced the beta label `key`. Empty for other keys, as in Kubernetes; an empty
 * key is invalid anyway. */
static const char *stable_label_of(struct bytes key)
{
    static const char *const labels[][2] = {
        {"beta.kubernetes.io/arch", "kubernetes.io/arch"},
        {"beta.kubernetes.io/instance-type", "node.kubernetes.io/instance-type"},
        {"beta.kubernetes.io/os", "kubernetes.io/os"},
        {"failure-domain.beta.kubernetes.io/region", "topology.kubernetes.io/region"},
        {"failure-domain.beta.kubernetes.io/zone", "topology.kubernetes.io/zone"},
    };

    for (size_t i = 0; i < sizeof labels / sizeof labels[0]; i++) {
        if (text_is(key, labels[i][0])) {
            return labels[i][1];
        }
    }
    return "";
}

static bool is_same_requirement(const struct doc *before, const struct doc *now)
{
    struct bytes old_key = GET_TEXT(before, NodeSelectorRequirement.key);
    struct bytes key = GET_TEXT(now, NodeSelectorRequirement.key);

    return (bytes_are_equal(key, old_key) || text_is(key, stable_label_of(old_key))) &&
           doc_is_equal(GET(before, NodeSelectorRequirement.operator),
               GET(now, NodeSelectorRequirement.operator)) &&
           doc_is_equal(GET(before, NodeSelectorRequirement.values),
               GET(now, NodeSelectorRequirement.values));
}

static bool is_same_term(const struct doc *before, const struct doc *now)
{
    const struct doc *old_list = GET(before, NodeSelectorTerm.matchExpressions);
    const struct doc *list = GET(now, NodeSelectorTerm.matchExpressions);
    bool is_same = tree_count(list) == tree_count(old_list) &&
                   doc_is_equal(GET(before, NodeSelectorTerm.matchFields),
                       GET(now, NodeSelectorTerm.matchFields));

    for (uint32_t i = 0; is_same && i < tree_count(list); i++) {
        is_same = is_same_requirement(&old_list->elements[i], &list->elements[i]);
    }
    return is_same;
}

/* Whether the node affinity is unchanged, apart from beta labels replaced by stable ones. */
static bool is_same_affinity(const struct doc *old_volume, const struct doc *volume)
{
    const struct doc *before =
        GET(old_volume, PersistentVolume.spec.nodeAffinity.required.nodeSelectorTerms);
    const struct doc *now =
        GET(volume, PersistentVolume.spec.nodeAffinity.required.nodeSelectorTerms);
    bool is_same = tree_count(now) == tree_count(before);

    for (uint32_t i = 0; is_same && i < tree_count(now); i++) {
        is_same = is_same_term(&before->elements[i], &now->elements[i]);
    }
    return is_same;
}

void checked_persistent_volume(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct location below = location_field(at, "spec.persistentvolumesource");
    struct tree *tree = &validation->tree;
    struct doc now, before;

    if (validation->old == NULL) {
        return;
    }
    now = tree_filter(tree, GET(value, PersistentVolume.spec), is_source, NULL);
    before = tree_filter(tree, GET(validation->old, PersistentVolume.spec), is_source, NULL);
    if (tree->err == ERR_OK && !doc_is_equal(&now, &before)) {
        checked_refuse_change(validation, "io.k8s.api.core.v1.PersistentVolumeSpec", &now, &before,
            &below, "spec.persistentvolumesource is immutable after creation");
    }
    validate_immutable(validation, FIELD(PersistentVolume.spec.volumeMode));
    if (HAS(validation->old, PersistentVolume.spec.nodeAffinity) &&
        !is_same_affinity(validation->old, value)) {
        checked_unchanged(validation, "spec.nodeAffinity",
            "field is immutable, except for updating from beta label to GA");
    }
}
