/* SPDX-License-Identifier: Apache-2.0 */
#include "api/history/past_access.h"

#include <stdio.h>

#include "base/text.h"
#include "support/api_rig.h"
#include "unit/unit.h"

#define ONE "/api/v1/namespaces/one/"
#define RBAC "/apis/rbac.authorization.k8s.io/v1/"
#define ALICE "Impersonate-User: alice\r\n"
#define BINDING(role)                                                                              \
    "{\"metadata\":{\"name\":\"" role "\"},\"subjects\":[{\"kind\":\"User\",\"name\":\"alice\"}]," \
    "\"roleRef\":{\"kind\":\"ClusterRole\",\"name\":\"" role "\"}}"

enum { MINUTE_MS = 60000 };

static struct api_rig rig;

static void create(const char *path, const char *body)
{
    struct api_answer answer;

    api_rig_request(&rig, "POST", path, "", bytes_of_string(body), &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
}

/* Alice may read Secrets and ConfigMaps in the namespace "one". */
static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init_simulated(&rig);
    rig.has_log = true;
    api_rig_make_cluster(&rig);
    api_rig_make_namespace(&rig, "one");
    create(RBAC "clusterroles",
        "{\"metadata\":{\"name\":\"reader\"},\"rules\":[{\"apiGroups\":[\"\"],"
        "\"resources\":[\"secrets\",\"configmaps\"],\"verbs\":[\"list\",\"watch\"]}]}");
    create(RBAC "namespaces/one/rolebindings", BINDING("reader"));
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_deinit(&rig);
    return 0;
}

/* Assert that an exact list and a watch from `revision` both succeed, or both get 410. */
static void expect(const char *resource, uint64_t revision, bool is_allowed)
{
    static const char *const queries[] = {
        "resourceVersionMatch=Exact", "watch=true&timeoutSeconds=1"};

    for (size_t i = 0; i < sizeof queries / sizeof queries[0]; i++) {
        struct api_answer answer;
        char path[160];
        snprintf(path, sizeof path, ONE "%s?%s&resourceVersion=%llu", resource, queries[i],
            (unsigned long long)revision);
        api_rig_request(&rig, "GET", path, ALICE, bytes_of_string(""), &answer);
        assert_int_equal(answer.code, is_allowed || i == 1 ? 200 : 410);
        assert_int_equal(
            memmem(answer.text.base, answer.text.size, "\"code\":410", 10) == NULL, is_allowed);
        api_answer_deinit(&answer);
    }
}

TEST_WITH(old_secrets_need_the_history_permission, setup, teardown)
{
    uint64_t then;

    create(ONE "secrets", "{\"metadata\":{\"name\":\"a\"}}");
    then = state_stat(rig.state).revision;
    api_rig_keep_past(&rig, 1);
    api_rig_run_for(&rig, 10 * MINUTE_MS);
    expect("secrets", then, true); /* Still the current state. */
    create(ONE "secrets", "{\"metadata\":{\"name\":\"b\"}}");
    api_rig_run_for(&rig, 4 * MINUTE_MS);
    expect("secrets", then, true);
    api_rig_run_for(&rig, MINUTE_MS);
    expect("secrets", then, false);
    expect("secrets", state_stat(rig.state).revision, true);
    create(RBAC "clusterrolebindings", BINDING("reckon:past"));
    expect("secrets", then, true);
}

TEST_WITH(a_tenant_watches_only_from_the_creation_of_its_namespace, setup, teardown)
{
    const struct object_key key = object_key_of("", "namespaces", "", "one");
    const uint64_t created = object_created_revision(state_get(rig.state, &key));

    for (uint64_t revision = created - 1; revision <= created; revision++) {
        struct api_answer answer;
        char path[160];

        snprintf(path, sizeof path,
            ONE "configmaps?watch=true&timeoutSeconds=1&resourceVersion=%llu",
            (unsigned long long)revision);
        api_rig_request(&rig, "GET", path, ALICE, bytes_of_string(""), &answer);
        assert_int_equal(memmem(answer.text.base, answer.text.size, "\"code\":410", 10) != NULL,
            revision < created);
        api_answer_deinit(&answer);
    }
}

TEST_WITH(a_watch_by_name_delivers_no_other_object, setup, teardown)
{
    struct api_answer answer;

    create(ONE "secrets", "{\"metadata\":{\"name\":\"other\"}}");
    api_rig_request(&rig, "GET",
        "/api/v1/watch/namespaces/one/secrets/mine?timeoutSeconds=1&"
        "fieldSelector=metadata.name%3Dother",
        ALICE, bytes_of_string(""), &answer);
    assert_int_equal(answer.code, 200);
    assert_null(memmem(answer.text.base, answer.text.size, "other", strlen("other")));
    api_answer_deinit(&answer);
}

TEST_WITH(service_accounts_of_a_namespace_share_a_queue, setup, teardown)
{
    struct exchange exchange = {.actor.user = bytes_of_string("system:serviceaccount:shop:web")};

    assert_true(text_is(past_access_queue(&exchange), "system:serviceaccount:shop"));
    exchange.actor.user = bytes_of_string("oidc:alice");
    assert_true(text_is(past_access_queue(&exchange), "oidc:alice"));
}
