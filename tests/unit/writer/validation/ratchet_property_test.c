/* SPDX-License-Identifier: Apache-2.0 */
/* Random updates of pods give the same command, response, errors and warnings with and without the
 * shortcut for status updates. Watch events are a function of the command. */
#include "writer/validation/ratchet.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/patch_merge.h"
#include "schema/schema_decode.h"
#include "schema/schema_default.h"
#include "state/object_doc.h"
#include "support/admission_rig.h"
#include "unit/unit.h"
#include "writer/webhook/webhook_cache.h"

#define PICK(dice, list) ((list)[dice_below(dice, sizeof(list) / sizeof *(list))])
#define ADD(path, value) "[{\"op\":\"add\",\"path\":\"" path "\",\"value\":" value "}]"

enum { ROUNDS = 1000 };

/* Merge patches, valid and invalid, for both the stored pod and the request. */
static const char *const patches[] = {
    "{status: {phase: Running}}",
    "{status: {conditions: [{type: Ready, status: 'True'}]}}",
    "{status: {conditions: [{type: 'not a name'}]}}",
    "{status: {podIPs: [{ip: 10.0.0.1}]}}",
    "{status: {podIPs: [{ip: none}]}}",
    "{status: {qosClass: BestEffort}}",
    "{status: {qosClass: Burstable}}",
    "{status: {nominatedNodeName: other}}",
    "{status: {resourceClaimStatuses: [{name: gpu}]}}",
    "{status: {containerStatuses: [{name: c, state: {terminated: {exitCode: 0}}}]}}",
    "{status: {containerStatuses: [{name: c, state: {running: {}}}]}}",
    "{spec: {restartPolicy: Never, nodeName: node}}",
    "{spec: {resourceClaims: [{name: gpu, resourceClaimName: gpu}]}}",
    "{spec: {containers: [{name: c, image: other}]}}",
    "{spec: {containers: [{name: c}]}}",
    "{spec: {containers: [{name: c, image: i, volumeMounts: [{name: none, mountPath: /v}]}]}}",
    "{spec: {activeDeadlineSeconds: -1}}",
    "{spec: {tolerations: [{operator: Unknown}]}}",
    "{metadata: {labels: {a: 'not a value'}}}",
    "{metadata: {annotations: {a: b}}}",
    "{metadata: {annotations: {kubernetes.io/config.mirror: x}}}",
    ("{metadata: {managedFields: [{manager: m, operation: Update, fieldsType: FieldsV1, fieldsV1: "
     "{'f:spec': {}}}]}}"),
};

static const char *const webhook_patches[] = {"", "", ADD("/status/message", "\"hooked\""),
    ADD("/status/hostIPs", "[{\"ip\":\"none\"}]"), ADD("/spec/activeDeadlineSeconds", "-2"),
    ADD("/metadata/annotations", "{\"not a key\":\"\"}")};

static const char *const policy_patches[] = {
    "[JSONPatch{op: 'add', path: '/status/reason', value: 'Policy'}]",
    "[JSONPatch{op: 'add', path: '/spec/containers/0/image', value: ''}]"};

static struct doc patch_randomly(struct admission_rig *rig, struct dice *dice, struct doc pod)
{
    struct doc patch = admission_rig_yaml(rig, PICK(dice, patches)), patched;

    assert_int_equal(patch_merge(&pod, &patch, &rig->crew.arena, &patched), ERR_OK);
    assert_int_equal(
        schema_decode(builtin_kind(KIND_POD)->object, &patched, &rig->crew.arena, &pod, NULL, NULL),
        ERR_OK);
    return pod;
}

/* Like a pod of an earlier release, the stored one may be invalid and may lack defaults. */
static void fill_state(struct admission_rig *rig, struct dice *dice)
{
    struct doc pod = admission_rig_yaml(rig,
        "{metadata: {name: p, namespace: default, generation: 1, creationTimestamp: "
        "'2020-01-01T00:00:00Z'}, spec: {containers: [{name: c, image: i}]}}");

    for (uint64_t count = 1 + dice_below(dice, 3); count > 0; count--) {
        pod = patch_randomly(rig, dice, pod);
    }
    if (dice_below(dice, 4) > 0) {
        assert_int_equal(
            schema_default(builtin_kind(KIND_POD)->object, &pod, &rig->crew.arena), ERR_OK);
    }
    (void)crew_rig_put_doc(&rig->crew, builtin_kind(KIND_POD), pod);
    if (dice_below(dice, 4) == 0) {
        admission_rig_mutate(rig, "m", PICK(dice, policy_patches), "");
    }
    if (dice_below(dice, 4) == 0) {
        admission_rig_validate(rig, "v",
            "validations: [{expression: '!has(object.status.podIPs)'}],",
            dice_below(dice, 2) == 0 ? "validationActions: [Warn]," : "");
    }
    if (dice_below(dice, 3) == 0) {
        (void)crew_rig_put(&rig->crew,
            "{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, "
            "metadata: {name: w}, webhooks: [{name: w.example.com, clientConfig: {url: "
            "'https://w'}, sideEffects: None, admissionReviewVersions: [v1], rules: [{apiGroups: "
            "[''], apiVersions: [v1], operations: [UPDATE], resources: ['*/*']}]}]}");
    }
}

static enum err attempt(struct admission_rig *rig, struct dice dice, const struct schema_kind *kind,
    struct webhook_cache *cache)
{
    const struct object_key key = object_key_of("", "pods", "default", "p");
    struct doc old;
    struct writing_change change = {
        .kind = kind, .old = &old, .is_whole = dice_below(&dice, 4) == 0};

    rig->caller.is_controller = change.is_whole;
    admission_rig_begin(rig);
    rig->writing.source.webhook_cache = cache;
    rig->writing.field_manager.writer.manager = bytes_of_string("test");
    change.before = view_get(rig->view, &key);
    change.part = !change.is_whole && dice_below(&dice, 3) > 0 ? "status" : NULL;
    assert_int_equal(object_doc_of(change.before, kind, 0, &rig->crew.arena, &old), ERR_OK);
    rig->object = patch_randomly(rig, &dice, patch_randomly(rig, &dice, old));
    TRY(writing_change(&rig->writing, &change, &rig->object));
    return writing_encode(&rig->writing, &rig->command);
}

static void record(struct buffer *results, struct bytes bytes)
{
    assert_int_equal(buffer_append(results, bytes.base, bytes.size), ERR_OK);
}

/* Make the update that `dice` chooses, and append all that can be observed of it to `results`. */
static enum err update(struct admission_rig *rig, struct dice dice, const struct schema_kind *kind,
    struct buffer *results)
{
    AUTO(webhook_cache_deinit) struct webhook_cache cache = {0};
    struct bytes patch = bytes_of_string(PICK(&dice, webhook_patches));
    enum err err;

    while ((err = attempt(rig, dice, kind, &cache)) == ERR_PENDING) {
        struct webhook_call *call = webhook_cache_next_open(&cache, &(uint32_t){0});

        record(results, buffer_bytes(&call->request));
        webhook_cache_finish(&cache, call, WEBHOOK_ALLOWED, patch, bytes_of(NULL, 0));
    }
    record(results, buffer_bytes(&rig->command));
    record(results, rig->writing.failure.message);
    for (uint32_t i = 0; i < rig->writing.issues.count; i++) {
        record(results, rig->writing.issues.items[i].field);
        record(results, rig->writing.issues.items[i].message);
    }
    assert_int_equal(doc_json_encode(&rig->object, DOC_JSON_COMPACT, results), ERR_OK);
    assert_int_equal(doc_json_encode(&rig->warnings, DOC_JSON_COMPACT, results), ERR_OK);
    return err;
}

TEST(the_status_shortcut_changes_no_result)
{
    /* The shortcut knows the Pod kind by its address, so a copy takes the full path. */
    const struct schema_kind copy = *builtin_kind(KIND_POD);
    struct dice dice = dice_start("ratchet_property", 1);
    unsigned accepted = 0, invalid = 0, denied = 0;

    for (int round = 0; round < ROUNDS; round++) {
        AUTO(buffer_deinit) struct buffer fast = {.size_max = DOC_SIZE_MAX};
        AUTO(buffer_deinit) struct buffer full = {.size_max = DOC_SIZE_MAX};
        struct admission_rig *rig;
        void *state;
        enum err err;

        (void)admission_rig_setup(&state);
        rig = state;
        fill_state(rig, &dice);
        err = update(rig, dice, &copy, &full);
        assert_int_equal(update(rig, dice, builtin_kind(KIND_POD), &fast), err);
        assert_int_equal(fast.size, full.size);
        assert_memory_equal(fast.base, full.base, full.size);
        accepted += err == ERR_OK;
        invalid += err == ERR_INVALID;
        denied += err == ERR_FORBIDDEN;
        (void)admission_rig_teardown(&state);
    }
    assert_true(accepted > ROUNDS / 5 && invalid > ROUNDS / 5 && denied > 0);
}
