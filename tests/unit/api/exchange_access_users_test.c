/* SPDX-License-Identifier: Apache-2.0 */
/* Impersonation, and the attributes that a request is authorized with. */
#include "api/exchange.h"
#include "base/base64.h"
#include "state/mirror.h"
#include "unit/api/access_rig.h"

#define WHO_AM_I "/apis/authentication.k8s.io/v1/selfsubjectreviews"
#define BOT "system:serviceaccount:shop:bot"
#define EXTRA(key, value) "Impersonate-Extra-" key ": " value "\r\n"

ACCESS_TEST(every_impersonated_attribute_needs_its_permission)
{
    static const struct {
        const char *headers;
        unsigned code;
    } cases[] = {
        {AS("bob"), 200},
        {AS("root"), 403},
        {AS(BOT), 200},
        {AS("system:serviceaccount:kube-system:bot"), 403},
        {AS("system:serviceaccount:shop"), 403},
        {AS("bob") IN("a") IN("b"), 200},
        {AS("bob") IN("system:masters"), 403},
        {AS("bob") IN("a") IN("system:masters"), 403},
        {AS("bob") "Impersonate-Uid: a\r\n", 200},
        {AS("bob") "Impersonate-Uid: c\r\n", 403},
        {AS("bob") EXTRA("scope", "a") EXTRA("scope", "b"), 200},
        {AS("bob") EXTRA("scope", "a") EXTRA("scope", "c"), 403},
        {AS("bob") EXTRA("scope", "a") EXTRA("team", "a"), 403},
        {AS("bob") "Impersonate-Something-Else: a\r\n", 200},
        {"X-Unrelated-Header: \xff\r\n", 200},
        {"Impersonate-Uid: a\r\n", 500},
        {EXTRA("scope", "a"), 500},
    };

    (void)grant_everywhere(
        NAMED_RULE("impersonate", "users, groups, uids, userextras/scope", "bob, a, b"));
    (void)grant_in_shop(RULE("impersonate", "serviceaccounts"));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        get(FORMAT(ANN "%s", cases[i].headers), "/version", cases[i].code);
    }
}

ACCESS_TEST(an_impersonated_user_gets_the_implied_groups)
{
    static const char *const cases[][2] = {
        {AS(BOT), "[system:serviceaccounts, system:serviceaccounts:shop, system:authenticated]"},
        {AS(BOT) IN("a"), "[a, system:authenticated]"},
        {AS("bob") IN("system:authenticated") IN("a"), "[system:authenticated, a]"},
        {AS("bob") IN("system:unauthenticated"), "[system:unauthenticated]"},
    };
    const char *many = AS("bob");

    (void)grant_to("bob", true, RULE("create", "selfsubjectreviews"));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        request(cases[i][0], "POST", WHO_AM_I, "{}", 201);
        assert_field("status.userInfo.groups", cases[i][1]);
    }
    for (int i = 0; i < 31; i++) {
        many = FORMAT("%s" IN("g"), many);
    }
    get(many, "/version", 200);
    get(FORMAT("%s" IN("g"), many), "/version", 400);
}

ACCESS_TEST(only_a_selected_name_counts_as_the_name_of_a_list)
{
    (void)grant_in_shop(NAMED_RULE("list, watch, deletecollection", "secrets", "mine"));
    get(ANN, SHOP "/secrets?fieldSelector=type=a,metadata.name=mine", 200);
    get(ANN, SHOP "/secrets?fieldSelector=metadata.name==mine&watch=1&timeoutSeconds=1", 200);
    get(ANN, SHOP "/secrets?fieldSelector=metadata.name!=mine", 403);
    get(ANN, SHOP "/secrets?fieldSelector=metadata.name=", 403);
    get(ANN,
        "/api/v1/watch/namespaces/shop/secrets/other?timeoutSeconds=1&"
        "fieldSelector=metadata.name=mine",
        403);
    request(ANN, "DELETE", SHOP "/secrets?fieldSelector=metadata.name=mine", "", 403);
}

ACCESS_TEST(few_requests_need_no_role)
{
    rollback_rig_delete("clusterrolebindings/system:public-info-viewer");
    get(AS("system:anonymous"), "/livez", 200);
    get(AS("system:anonymous"), "/record/deadline?name=a", 403);
    get(ANN, "/record/deadline?name=a", 404);
    get(ANN, "/record/history", 403);
    get(ANN, SHOP "/services", 403);
    get(AS("system:node:n") IN("system:nodes"), "/api/v1/pods?fieldSelector=spec.nodeName=n", 200);
}

ACCESS_TEST(a_token_names_only_the_object_that_it_is_bound_to)
{
    create_token_key();
    rollback_rig_create("serviceaccounts/bot", "");
    rollback_rig_create("secrets/s", "");
    request(bot_token("boundObjectRef: {apiVersion: v1, kind: Secret, name: s}"), "POST", WHO_AM_I,
        "{}", 201);
    assert_says("node-name", false);
    assert_says("pod-name", false);
}

ACCESS_TEST(roles_grant_nothing_while_a_mirror_cannot_follow_them)
{
    const struct object_key mirror = object_key_of(MIRROR_GROUP, MIRROR_RESOURCE, "", MIRROR_NAME);

    (void)grant_in_shop(RULE("list", "pods"));
    get(ANN, SHOP "/pods", 200);
    store(mirror, yaml_doc("status: {rbacStaleSince: '2027-01-01T00:00:00Z'}"));
    get(ANN, SHOP "/pods", 403);
    assert_says("cannot follow the roles", true);
}

ACCESS_TEST(refusing_anonymous_requests_spares_known_users)
{
    front_set_access(
        rollback_rig.api.front, &(struct exchange_access_settings){.refuses_anonymous = true});
    get(ANN, "/version", 200);
}

ACCESS_TEST(a_token_is_valid_only_in_a_secret_of_its_type)
{
    AUTO(buffer_deinit) struct buffer token = {.size_max = JWT_TEXT_MAX};
    const char *encoded, *header;

    create_token_key();
    rollback_rig_create("serviceaccounts/bot", "");
    rollback_rig_create("secrets/s",
        "metadata: {name: s, annotations: {kubernetes.io/service-account.name: bot}}, "
        "type: kubernetes.io/service-account-token");
    encoded = rollback_rig_field("secrets/s", "data.token");
    assert_int_equal(base64_decode(bytes_of_string(encoded), &token), ERR_OK);
    header = FORMAT("Authorization: Bearer %.*s\r\n", TEXT_OF(buffer_bytes(&token)));
    get(header, "/version", 200);
    rollback_rig_delete("secrets/s");
    rollback_rig_create("secrets/s", FORMAT("data: {token: '%s'}", encoded));
    get(header, "/version", 401);
}

ACCESS_TEST(the_verb_of_a_path_is_its_method_in_lower_case)
{
    request(ANN, "A-b_Z", "/metrics", "", 403);
    assert_says("cannot a-b_z path", true);
}

ACCESS_TEST(impersonated_attributes_must_be_utf8)
{
    get(AS("bob") EXTRA("%c3%a4", "a"), "/version", 200);
    get(AS("bob") EXTRA("%ff", "a"), "/version", 400);
}
