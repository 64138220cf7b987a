/* SPDX-License-Identifier: Apache-2.0 */
/* A request that marks a pod and then removes it does not decode the pod again. For random pods,
 * quotas, webhooks and policies, its result is compared with that of a second server, which finds
 * the marked pod in its store and so has to decode it. */
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "state/level.h"
#include "support/dice.h"
#include "support/webhook_rig.h"
#include "unit/unit.h"

#define PICK(dice, list) ((list)[dice_below(dice, sizeof(list) / sizeof *(list))])
#define SPACE "/api/v1/namespaces/one"
#define ADMISSION "/apis/admissionregistration.k8s.io/v1/"
#define RULES "[{operations: [DELETE], apiGroups: [''], apiVersions: [v1], resources: [pods]}]"
#define HARD "{pods: 9, requests.cpu: 9}"
#define SEND(method, path, code, ...)                                                              \
    webhook_rig_request(method, path, text_format(&webhook_rig.arena, __VA_ARGS__), code, "")

enum { ROUNDS = 150, SALT_SIZE = 16 };

static const char *const scopes[] = {"", "Terminating", "NotTerminating", "NotBestEffort"};
static const char *const metadata[] = {"", "", "labels: {a: b}", "finalizers: [example.com/f]"};
static const char *const specs[] = {"", "nodeName: node", "activeDeadlineSeconds: 5",
    "initContainers: [{name: i, image: i, resources: {requests: {cpu: 2}}}]"};
static const char *const phases[] = {"Pending", "Running", "Running", "Failed"};
static const char *const responses[] = {
    "\"allowed\":true", "\"allowed\":true,\"warnings\":[\"w\"]", "\"allowed\":false"};
static const char *const actions[] = {"Warn", "Deny"};
static const char *const deletions[] = {SPACE "/pods/p", SPACE "/pods/p?gracePeriodSeconds=0",
    SPACE "/pods/p?gracePeriodSeconds=0&propagationPolicy=Background",
    SPACE "/pods/p?propagationPolicy=Orphan"};

static void create_pod(struct dice *dice)
{
    const char *meta = PICK(dice, metadata), *spec = PICK(dice, specs);

    SEND("POST", SPACE "/serviceaccounts", 201, "{metadata: {name: default}}");
    SEND("POST", SPACE "/resourcequotas", 201,
        "{metadata: {name: q}, spec: {hard: " HARD ", scopes: [%s]}}", PICK(dice, scopes));
    SEND("PUT", SPACE "/resourcequotas/q/status", 200,
        "{metadata: {name: q}, status: {hard: " HARD ", used: {pods: 0, requests.cpu: 0}}}");
    SEND("POST", SPACE "/pods", 201,
        "{metadata: {name: p, %s}, spec: {containers: [{name: c, image: i, resources: {requests: "
        "{cpu: %dm}}}], %s}}",
        meta, 1 + (int)dice_below(dice, 3000), spec);
    SEND("PUT", SPACE "/pods/p/status", 200, "{metadata: {name: p}, status: {phase: %s}}",
        PICK(dice, phases));
}

static void create_admission_rules(struct dice *dice)
{
    if (dice_below(dice, 3) == 0) {
        SEND("POST", ADMISSION "validatingwebhookconfigurations", 201,
            "{metadata: {name: w}, webhooks: [{name: w.example.com, clientConfig: {url: "
            "'https://webhook:8443/'}, sideEffects: None, admissionReviewVersions: [v1], "
            "rules: " RULES "}]}");
        webhook_rig.server.response = PICK(dice, responses);
    }
    if (dice_below(dice, 3) == 0) {
        SEND("POST", ADMISSION "validatingadmissionpolicies", 201,
            "{metadata: {name: v}, spec: {matchConstraints: {resourceRules: " RULES
            "}, validations: [{expression: \"oldObject.status.phase != 'Running'\"}]}}");
        SEND("POST", ADMISSION "validatingadmissionpolicybindings", 201,
            "{metadata: {name: v}, spec: {policyName: v, validationActions: [%s]}}",
            PICK(dice, actions));
    }
}

static void record(struct buffer *results, struct bytes bytes)
{
    assert_int_equal(buffer_append(results, bytes.base, bytes.size), ERR_OK);
}

static void record_response(struct buffer *results, const char *method, const char *path)
{
    struct api_answer answer;

    api_rig_request(&webhook_rig.api, method, path, "", bytes_of(NULL, 0), &answer);
    record(results, bytes_of(&answer.code, sizeof answer.code));
    record(results, api_answer_header(&answer, "Warning"));
    if (strcmp(method, "DELETE") == 0) {
        /* A stored delta sorts new keys, so only their order may differ from the response. */
        assert_int_equal(doc_json_encode(&answer.doc, DOC_JSON_CANONICAL, results), ERR_OK);
    } else {
        assert_int_equal(answer.code, 200);
        record(results, buffer_rest(&answer.text, answer.body_at, SIZE_MAX));
    }
    api_answer_deinit(&answer);
}

/* Encode a command that stores the marked pod, and its quota if that has changed. */
static void encode_mark(const struct change *changes, uint32_t count, struct buffer *command)
{
    static const uint8_t salt[SALT_SIZE];
    struct operation puts[2];

    assert_in_range(count, 1, 2);
    for (uint32_t i = 0; i < count; i++) {
        const struct object *object = changes[i].after;

        puts[i] = (struct operation){
            .kind = OPERATION_PUT, .uid = object_uid(object), .payload = object_body(object)};
        assert_int_equal(object_key_decode(object_key_encoded(object), &puts[i].key), ERR_OK);
    }
    record(command, bytes_of(salt, sizeof salt));
    assert_int_equal(command_encode(puts, count, command), ERR_OK);
}

/* Delete the pod on a new server, and record the response, the calls of the webhook, the watch
 * events and the stored bytes. If `mark` is not empty, it is applied first. Otherwise, if the
 * deletion takes two writes, `mark` gets the first. Returns the number of changes. */
static uint32_t run(struct dice *dice, struct buffer *mark, struct buffer *results)
{
    struct api_rig *api = &webhook_rig.api;
    uint32_t changes, first = 0;
    struct bytes watch;

    (void)webhook_rig_setup(NULL);
    api_rig_put_level(api, LEVEL_CLUSTER, RECKON_VERSION, LEVEL_NEWEST);
    create_pod(dice);
    create_admission_rules(dice);
    watch =
        text_format(&webhook_rig.arena, SPACE "/pods?watch=1&timeoutSeconds=1&resourceVersion=%d",
            (int)state_stat(api->state).revision);
    if (mark->size > 0) {
        api_rig_apply(api, buffer_bytes(mark));
    }
    api->has_log = true;
    api->writes = 0;
    record_response(results, "DELETE", PICK(dice, deletions));
    record_response(results, "GET", (const char *)watch.base);
    record(results, bytes_of(&webhook_rig.server.requests, sizeof(int)));
    changes = api->log.count;
    if (api->writes == 2) {
        assert_int_equal(mark->size, 0);
        while (api->log.items[first].after != NULL) {
            first++;
        }
        encode_mark(api->log.items, first, mark);
    }
    for (uint32_t i = first; i < changes; i++) {
        const struct change *change = &api->log.items[i];

        record(results, change_key(change));
        record(results, change->after == NULL ? bytes_of(NULL, 0) : object_body(change->after));
    }
    (void)webhook_rig_teardown(NULL);
    return changes;
}

TEST(the_deletion_shortcut_changes_no_result)
{
    struct dice dice = dice_start("exchange_delete_property", 1);
    unsigned removed = 0, with_quota = 0;

    for (int round = 0; round < ROUNDS; round++) {
        AUTO(buffer_deinit) struct buffer fast = {.size_max = DOC_SIZE_MAX};
        AUTO(buffer_deinit) struct buffer full = {.size_max = DOC_SIZE_MAX};
        AUTO(buffer_deinit) struct buffer mark = {.size_max = DOC_SIZE_MAX};
        struct dice same = dice;
        uint32_t changes = run(&dice, &mark, &fast);

        if (mark.size > 0) {
            removed++;
            with_quota += changes > 2;
            (void)run(&same, &mark, &full);
            assert_non_null(memmem(fast.base, fast.size, "\"DELETED\"", 9));
            assert_int_equal(fast.size, full.size);
            assert_memory_equal(fast.base, full.base, full.size);
        }
    }
    assert_true(removed > ROUNDS / 5 && with_quota > ROUNDS / 10);
}
