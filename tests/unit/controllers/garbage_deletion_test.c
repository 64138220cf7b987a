/* SPDX-License-Identifier: Apache-2.0 */
/* Deletion ends for every kind with a built-in finalizer, whatever the propagation policy. */
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/schema_decode.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"
#include "state/view_resource.h"
#include "support/case_text.h"
#include "support/custom_rig.h"
#include "writer/writing.h"

#define OBJECT(version, kind, fields)                                                              \
    "{apiVersion: " version ", kind: " kind ", metadata: {name: a, namespace: default}, " fields "}"
#define POD_SPEC(fields) "spec: {containers: [{name: c, image: i}], " fields "}"
#define TEMPLATE(fields) "template: {metadata: {labels: {app: a}}, " POD_SPEC(fields) "}"
#define SELECTOR "selector: {matchLabels: {app: a}}, "
#define CLAIM_SPEC(fields)                                                                         \
    "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, " fields "}"
#define LOCAL_CLAIM CLAIM_SPEC("storageClassName: local")
#define EPHEMERAL "volumes: [{name: v, ephemeral: {volumeClaimTemplate: {" LOCAL_CLAIM "}}}]"
#define CLAIM_USER                                                                                 \
    OBJECT("v1", "Pod", POD_SPEC("volumes: [{name: v, persistentVolumeClaim: {claimName: a}}]"))
#define DEVICES "spec: {devices: {requests: [{name: r, exactly: {deviceClassName: any}}]}}"
#define JOB_SPEC "spec: {" TEMPLATE("restartPolicy: Never, " EPHEMERAL) "}"
#define VOLUME(fields)                                                                             \
    OBJECT("v1", "PersistentVolume",                                                               \
        "spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, csi: {driver: d.io, "      \
        "volumeHandle: h}, " fields "}")

#define CLAIM_PROTECTION "kubernetes.io/pvc-protection"
#define DEVICE_PROTECTION "resource.kubernetes.io/delete-protection"

enum { OBJECTS_MAX = 3 };

static const struct scenario {
    const char *objects[OBJECTS_MAX];
    const char *deleted;   /* Resources whose objects are deleted, in this order. */
    const char *finalizer; /* Must be seen, or the scenario tests nothing. */
    bool pod_owns_claim;   /* As a StatefulSet arranges when it scales down. */
} scenarios[] = {
    {{OBJECT("v1", "Pod", POD_SPEC(EPHEMERAL))}, "pods", CLAIM_PROTECTION, false},
    {{OBJECT("apps/v1", "Deployment", "spec: {" SELECTOR TEMPLATE(EPHEMERAL) "}")}, "deployments",
        CLAIM_PROTECTION, false},
    {{OBJECT("apps/v1", "DaemonSet", "spec: {" SELECTOR TEMPLATE(EPHEMERAL) "}")}, "daemonsets",
        CLAIM_PROTECTION, false},
    {{OBJECT("v1", "ReplicationController", "spec: {" TEMPLATE(EPHEMERAL) "}")},
        "replicationcontrollers", CLAIM_PROTECTION, false},
    {{OBJECT("apps/v1", "StatefulSet",
         "spec: {" SELECTOR TEMPLATE(EPHEMERAL) ", persistentVolumeClaimRetentionPolicy: "
                                                "{whenDeleted: Delete}, volumeClaimTemplates: "
                                                "[{metadata: {name: d}, " LOCAL_CLAIM "}]}")},
        "statefulsets", CLAIM_PROTECTION, false},
    {{OBJECT("batch/v1", "Job", JOB_SPEC)}, "jobs", "batch.kubernetes.io/job-tracking", false},
    {{OBJECT("batch/v1", "Job", JOB_SPEC)}, "pods jobs", "batch.kubernetes.io/job-tracking", false},
    {{OBJECT("batch/v1", "CronJob", "spec: {schedule: '* * * * *', jobTemplate: {" JOB_SPEC "}}")},
        "cronjobs", "batch.kubernetes.io/job-tracking", false},
    {{OBJECT("v1", "PersistentVolumeClaim", LOCAL_CLAIM), CLAIM_USER},
        "persistentvolumeclaims pods trashedvolumes", "reckon.dev/erase-volume", false},
    {{OBJECT("v1", "PersistentVolumeClaim", LOCAL_CLAIM), CLAIM_USER}, "pods", CLAIM_PROTECTION,
        true},
    {{VOLUME(""), OBJECT("v1", "PersistentVolumeClaim", CLAIM_SPEC("")), CLAIM_USER},
        "persistentvolumes persistentvolumeclaims pods", "kubernetes.io/pv-protection", false},
    {{OBJECT("storage.k8s.io/v1", "VolumeAttributesClass", "driverName: d.io, parameters: {a: b}"),
         VOLUME("volumeAttributesClassName: a")},
        "volumeattributesclasses persistentvolumes", "kubernetes.io/vac-protection", false},
    {{OBJECT("resource.k8s.io/v1", "ResourceClaim", DEVICES),
         OBJECT("v1", "Pod", POD_SPEC("resourceClaims: [{name: r, resourceClaimName: a}]"))},
        "resourceclaims pods", DEVICE_PROTECTION, false},
    {{OBJECT("resource.k8s.io/v1", "ResourceClaimTemplate", "spec: {" DEVICES "}"),
         OBJECT(
             "v1", "Pod", POD_SPEC("resourceClaims: [{name: r, resourceClaimTemplateName: a}]"))},
        "pods", DEVICE_PROTECTION, false},
    {{OBJECT("networking.k8s.io/v1", "ServiceCIDR", "spec: {cidrs: [10.96.0.0/24]}"),
         OBJECT("v1", "Service", "spec: {ports: [{port: 80}]}")},
        "servicecidrs services", "networking.k8s.io/service-cidr-finalizer", false},
    {{CUSTOM_RIG_WIDGETS, CUSTOM_RIG_WIDGET("name: a", "size: 1")}, "customresourcedefinitions",
        NULL, false},
};

static const char *const infrastructure[] = {
    "{apiVersion: v1, kind: Namespace, metadata: {name: default}, spec: {finalizers: "
    "[kubernetes]}}",
    "{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}}",
    "{apiVersion: v1, kind: Node, metadata: {name: n1, labels: {kubernetes.io/hostname: n1}}, "
    "status: {allocatable: {cpu: '4', memory: 4Gi, pods: '110'}, conditions: [{type: Ready, "
    "status: 'True'}]}}",
    "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local, annotations: "
    "{reckon.dev/trash-retention: 24h}}, provisioner: reckon.dev/local, volumeBindingMode: "
    "WaitForFirstConsumer}",
    "{apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: any}, spec: {}}",
    "{apiVersion: resource.k8s.io/v1, kind: ResourceSlice, metadata: {name: n1}, spec: {driver: "
    "d.io, nodeName: n1, pool: {name: n1, generation: 1, resourceSliceCount: 1}, devices: [{name: "
    "d}]}}",
};

struct run {
    struct crew_rig rig;
    const struct scenario *scenario;
    enum removal_propagation propagation;
    bool is_by_namespace; /* The namespace is deleted instead of its objects. */
    bool is_forced;       /* Pods are force-deleted, and never reach a final phase. */
    bool has_seen_finalizer;
    const char *name;
};

/* -- A client and a node ----------------------------------------------------------------------- */

static void fill_random(void *data, void *base, size_t size)
{
    struct run *run = data;

    for (size_t i = 0; i < size; i++) {
        ((uint8_t *)base)[i] = (uint8_t)dice_next(&run->rig.dice);
    }
}

static void begin(struct run *run, const struct view *view, struct writing *out_writing)
{
    writing_init(out_writing, &(struct writing_source){.view = view,
                                  .now_ms = run->rig.now_ms,
                                  .on_chance_wanted = fill_random,
                                  .data = run,
                                  .arena = &run->rig.arena});
}

static void commit(struct run *run, struct writing *writing)
{
    AUTO(buffer_deinit) struct buffer command = {.size_max = COMMAND_SIZE_MAX};

    assert_int_equal(writing_encode(writing, &command), ERR_OK);
    if (command.size > 0) {
        assert_int_equal(crew_rig_apply(&run->rig, buffer_bytes(&command)), ERR_OK);
    }
}

static void create(struct run *run, const char *yaml)
{
    AUTO(view_release) struct view *view = state_view(run->rig.state);
    const struct doc *given = yaml_doc("%s", yaml);
    const struct schema_kind *kind =
        registry_kind_typed(view, GET_TEXT(given, Object.apiVersion), GET_TEXT(given, Object.kind));
    struct writing writing;
    struct doc doc;

    assert_non_null(kind);
    assert_int_equal(schema_decode(kind->object, given, &run->rig.arena, &doc, NULL, NULL), ERR_OK);
    begin(run, view, &writing);
    if (writing_create(&writing, kind, &doc) != ERR_OK) {
        fail_msg("cannot create %s", yaml);
    }
    commit(run, &writing);
    crew_rig_settle(&run->rig);
}

static void remove_object(struct run *run, const struct schema_kind *kind,
    const struct object *object, struct removal_options options)
{
    AUTO(view_release) struct view *view = state_view(run->rig.state);
    const struct object *current = object_map_get(view_map(view), object_key_encoded(object));
    enum removal_outcome outcome;
    struct writing writing;
    struct doc doc;

    options.now = (int64_t)(run->rig.now_ms / 1000);
    assert_int_equal(object_doc_of(current, kind, 0, &run->rig.arena, &doc), ERR_OK);
    begin(run, view, &writing);
    assert_int_equal(writing_remove(&writing, kind, current, &options, &doc, &outcome), ERR_OK);
    commit(run, &writing);
}

static void set_phase(struct run *run, const struct object *pod, const char *phase)
{
    const struct schema_kind *kind = builtin_kind(KIND_POD);
    struct tree tree = {.arena = &run->rig.arena};
    struct doc doc;

    assert_int_equal(object_doc_of(pod, kind, 0, tree.arena, &doc), ERR_OK);
    SET_FIELD(&tree, tree_object_in(&tree, &doc, "status"), PodStatus.phase, doc_text(phase));
    crew_rig_put_doc(&run->rig, kind, doc);
}

/* Do an agent's work: start the scheduled pods, and end the terminating ones. */
static void run_node(struct run *run)
{
    AUTO(view_release) struct view *view = state_view(run->rig.state);
    const struct object *pod;
    struct index_walk walk;

    view_find(&walk, view, INDEX_BY_NODE, bytes_of_string("n1"));
    while ((pod = index_walk_next(&walk)) != NULL) {
        struct bytes phase = object_peek_text(pod, "status", "phase");

        if (!object_peek_has(pod, "metadata", "deletionTimestamp")) {
            set_phase(run, pod, "Running");
        } else if (!run->is_forced && !text_is(phase, "Failed")) {
            set_phase(run, pod, "Failed");
        } else if (object_peek_int(pod, "metadata", "deletionGracePeriodSeconds") > 0) {
            remove_object(run, builtin_kind(KIND_POD), pod, (struct removal_options){0});
        }
    }
}

/* Return the key of a terminating object, or NULL. Also look for the scenario's finalizer. */
static const char *inspect(struct run *run)
{
    AUTO(view_release) struct view *view = state_view(run->rig.state);
    const char *finalizer = run->scenario->finalizer, *terminating = NULL;
    struct object_map_cursor cursor;
    const struct object *object;
    struct object_key key;

    object_map_seek(&cursor, view_map(view), bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        struct bytes names = object_peek_value(object, "metadata", "finalizers");

        run->has_seen_finalizer |=
            finalizer == NULL || (names.size > 0 && memmem(names.base, names.size, finalizer,
                                                        strlen(finalizer)) != NULL);
        if (object_peek_has(object, "metadata", "deletionTimestamp") &&
            object_key_decode(object_key_encoded(object), &key) == ERR_OK) {
            terminating = PRINTED("%.*s/%.*s", TEXT_OF(key.resource), TEXT_OF(key.name));
        }
    }
    return terminating;
}

/* Let 30 seconds pass. Controllers see each step of the node on its own. */
static void converge(struct run *run)
{
    for (int i = 0; i < 3; i++) {
        crew_rig_settle(&run->rig);
        run_node(run);
        crew_rig_wait(&run->rig, 10000);
    }
    (void)inspect(run);
}

/* -- Scenarios --------------------------------------------------------------------------------- */

static void give_claim_to_pod(struct run *run)
{
    struct doc claim = crew_rig_get(&run->rig, "persistentvolumeclaims", "a");
    struct doc pod = crew_rig_get(&run->rig, "pods", "a");

    SET_FIELD(yaml_doc_tree(), tree_member(&claim, "metadata"), ObjectMeta.ownerReferences,
        *yaml_doc("[{apiVersion: v1, kind: Pod, name: a, uid: %s, blockOwnerDeletion: true}]",
            case_field(&pod, "metadata.uid")));
    crew_rig_put_doc(&run->rig, builtin_kind(KIND_PERSISTENT_VOLUME_CLAIM), claim);
}

static void delete_all(struct run *run, struct bytes resource)
{
    AUTO(view_release) struct view *view = state_view(run->rig.state);
    const struct schema_kind *kind = schema_kind_named(resource);
    const struct object *object;
    struct view_list list;

    assert_non_null(kind);
    kind = run->is_by_namespace && kind->is_namespaced ? builtin_kind(KIND_NAMESPACE) : kind;
    assert_int_equal(view_list_kind(&list, view, kind, VIEW_ALL_NAMESPACES), ERR_OK);
    while ((object = view_list_next(&list)) != NULL) {
        remove_object(run, kind, object,
            (struct removal_options){
                .grace_seconds = REMOVAL_GRACE_DEFAULT, .propagation = run->propagation});
    }
    converge(run);
}

static void set_up(struct run *run)
{
    static const struct reactor *const reactors[] = {&crd_cleanup_reactor, &cron_job_reactor,
        &daemonset_reactor, &deployment_reactor, &garbage_reactor, &job_reactor,
        &namespace_content_reactor, &pod_garbage_reactor, &replicaset_reactor,
        &replicationcontroller_reactor, &resource_claim_reactor, &scheduler_reactor,
        &service_ip_gc_reactor, &service_range_reactor, &statefulset_reactor,
        &volume_claims_reactor, &volume_ephemeral_reactor, &volume_phase_reactor,
        &volume_trash_reactor};

    crew_rig_lead(&run->rig, reactors, sizeof reactors / sizeof reactors[0]);
    run->rig.now_ms += 30000; /* The CronJob is due within the first 30 seconds. */
    FOR_ROWS (infrastructure) {
        crew_rig_put(&run->rig, infrastructure[row]);
    }
    for (size_t i = 0; i < OBJECTS_MAX && run->scenario->objects[i] != NULL; i++) {
        create(run, run->scenario->objects[i]);
    }
    if (run->scenario->pod_owns_claim) {
        give_claim_to_pod(run);
    }
    converge(run);
    for (uint32_t i = 0; i < crew_rig_count(&run->rig, "pods"); i++) {
        struct doc pod = crew_rig_nth(&run->rig, "pods", i);

        assert_true(TEXT_IS(&pod, Pod.status.phase, "Running"));
    }
}

static bool ends(struct run *run)
{
    struct bytes rest = bytes_of_string(run->scenario->deleted), resource;
    const char *left;

    set_up(run);
    while (text_next(&rest, ' ', &resource)) {
        delete_all(run, resource);
    }
    converge(run);
    left = inspect(run);
    if (left == NULL && run->propagation != REMOVAL_ORPHAN &&
        crew_rig_count(&run->rig, "pods") > 0) {
        left = "a pod";
    }
    if (left != NULL) {
        print_error("%s: %s is left\n", run->name, left);
    }
    if (!run->has_seen_finalizer) {
        print_error("%s: no object had %s\n", run->name, run->scenario->finalizer);
    }
    assert_int_equal(run->rig.failures, 0);
    crew_rig_deinit(&run->rig);
    return left == NULL && run->has_seen_finalizer;
}

static void assert_all_end(enum removal_propagation propagation)
{
    unsigned failed = 0;

    FOR_ROWS (scenarios) {
        for (unsigned variant = 0; variant < 4; variant++) {
            struct run run = {.scenario = &scenarios[row],
                .propagation = propagation,
                .is_by_namespace = (variant & 1) != 0,
                .is_forced = (variant & 2) != 0};

            run.name = PRINTED("row %zu (%s)%s%s", row, scenarios[row].deleted,
                run.is_by_namespace ? ", by namespace" : "", run.is_forced ? ", forced" : "");
            failed += !ends(&run);
        }
    }
    assert_int_equal(failed, 0);
}

TEST(background_deletion_ends)
{
    assert_all_end(REMOVAL_BACKGROUND);
}

TEST(foreground_deletion_ends)
{
    assert_all_end(REMOVAL_FOREGROUND);
}

TEST(orphan_deletion_ends)
{
    assert_all_end(REMOVAL_ORPHAN);
}
