/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/webhook/webhook.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "support/custom_rig.h"
#include "support/wire_vector.h"
#include "unit/unit.h"
#include "writer/webhook/webhook_cache.h"

static void put_webhook(struct crew_rig *rig, const char *name, const char *rule)
{
    (void)crew_rig_put(
        rig, (const char *)text_format(&rig->arena,
                 "{apiVersion: admissionregistration.k8s.io/v1, kind: "
                 "ValidatingWebhookConfiguration, metadata: "
                 "{name: %s}, webhooks: [{name: %s.example.com, clientConfig: {url: 'https://w'}, "
                 "sideEffects: "
                 "None, admissionReviewVersions: [v1], rules: [{apiVersions: [v1], %s}]}]}",
                 name, name, rule)
                 .base);
}

static void on_warning(void *data, struct bytes text)
{
    *(struct bytes *)data = text;
}

/* Admit the deletion of a ConfigMap. `out_message` is that of the failure, or the last warning. */
static enum err admit(struct crew_rig *rig, struct webhook_cache *cache, struct bytes *out_message)
{
    AUTO(view_release) struct view *view = state_view(rig->state);
    const struct doc old = wire_vector_json("{\"metadata\":{\"name\":\"a\"}}", &rig->arena);
    const struct admission_request request = {.operation = ADMISSION_DELETE,
        .resource = builtin_kind(KIND_CONFIG_MAP),
        .kind = builtin_kind(KIND_CONFIG_MAP),
        .namespace = bytes_of_string("default"),
        .old = &old};
    struct writing writing;
    enum err err;

    writing_init(&writing, &(struct writing_source){.view = view,
                               .arena = &rig->arena,
                               .data = out_message,
                               .caller = {.user = bytes_of_string("u"), .on_warning = on_warning},
                               .webhook_cache = cache});
    err = writing_admit(&writing, &request);
    if (err == ERR_FORBIDDEN) {
        *out_message = writing.failure.message;
    }
    return err;
}

TEST_WITH(validating_calls_open_together_and_the_first_denial_counts, custom_rig_setup,
    custom_rig_teardown)
{
    AUTO(webhook_cache_deinit) struct webhook_cache cache = {0};
    struct crew_rig *rig = *cmocka_state;
    struct webhook_call *call;
    struct bytes message;
    uint32_t cursor = 0;

    put_webhook(rig, "b", "operations: [DELETE], apiGroups: [''], resources: [configmaps]");
    put_webhook(rig, "a", "operations: ['*'], apiGroups: ['*'], resources: ['*']");
    put_webhook(rig, "c", "operations: [CREATE], apiGroups: [''], resources: [configmaps]");
    assert_int_equal(admit(rig, &cache, &message), ERR_PENDING);
    assert_int_equal(cache.open_count, 2);
    while ((call = webhook_cache_next_open(&cache, &cursor)) != NULL) {
        assert_int_equal(admit(rig, &cache, &message), ERR_PENDING);
        webhook_cache_finish(&cache, call, WEBHOOK_DENIED, (struct bytes){0}, (struct bytes){0});
    }
    assert_int_equal(admit(rig, &cache, &message), ERR_FORBIDDEN);
    assert_true(text_begins(message, "admission webhook \"a.example.com\" denied"));
}

TEST_WITH(simulations_and_forks_skip_webhooks_with_a_warning, custom_rig_setup, custom_rig_teardown)
{
    struct crew_rig *rig = *cmocka_state;
    struct webhook_cache cache = {0};

    put_webhook(rig, "a", "operations: [DELETE], apiGroups: [''], resources: [configmaps]");
    for (int is_fork = 0; is_fork < 2; is_fork++) {
        struct bytes message = {0};

        if (is_fork) {
            crew_rig_fork(rig);
        }
        assert_int_equal(admit(rig, is_fork ? &cache : NULL, &message), ERR_OK);
        assert_true(text_begins(message, "admission webhook \"a.example.com\" was skipped"));
    }
}

TEST_WITH(only_a_rule_for_the_creation_of_pods_covers_them, custom_rig_setup, custom_rig_teardown)
{
    static const char *const rules[] = {"operations: [UPDATE], apiGroups: [''], resources: [pods]",
        "operations: [CREATE], apiGroups: [apps], resources: ['*']",
        "operations: [CREATE], apiGroups: [''], resources: [pods/binding]",
        "operations: ['*'], apiGroups: [''], resources: ['*/*']"};
    struct crew_rig *rig = *cmocka_state;

    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        AUTO(view_release) struct view *view = NULL;

        put_webhook(rig, "a", rules[i]);
        view = state_view(rig->state);
        assert_int_equal(webhook_covers_pods(view), i == 3);
    }
}

TEST_WITH(a_webhook_with_an_invalid_selector_fails_only_the_requests_that_its_rules_match,
    custom_rig_setup, custom_rig_teardown)
{
    static const struct {
        const char *resource, *policy;
        enum err result;
    } cases[] = {{"pods", "Fail", ERR_OK}, {"configmaps", "Ignore", ERR_OK},
        {"configmaps", "Fail", ERR_FORBIDDEN}};
    AUTO(webhook_cache_deinit) struct webhook_cache cache = {0};
    struct crew_rig *rig = *cmocka_state;
    struct bytes message = {0};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        /* The text closes the list of rules, and leaves another list open. */
        put_webhook(rig, "a",
            (const char *)text_format(&rig->arena,
                "operations: ['*'], apiGroups: [''], resources: [%s]}], failurePolicy: %s, "
                "objectSelector: {matchExpressions: [{key: a, operator: Near}]}, "
                "matchConditions: [{name: a, expression: 'true'",
                cases[i].resource, cases[i].policy)
                .base);
        assert_int_equal(admit(rig, &cache, &message), cases[i].result);
    }
    assert_true(text_is(message, "Internal error occurred: failed calling webhook "
                                 "\"a.example.com\": it has an invalid selector"));
}
