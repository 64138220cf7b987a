/* SPDX-License-Identifier: Apache-2.0 */
/* An automatic rollback runs only while its author could still make the request. */
#include "api/exchange.h"
#include "api/identity/account_keys.h"
#include "api/identity/authenticator.h"
#include "api/identity/review_client.h"
#include "base/base64.h"
#include "support/api_rig_ops.h"
#include "support/case_text.h"
#include "unit/api/access_rig.h"

#define BOT "system:serviceaccount:shop:bot"
#define MAPS RULE("'*'", "configmaps")
#define ROLLED_BACK NULL

static const char *deadline, *object;
static struct view *applied;

static enum err read_past(void *data, struct core_read_past *asked)
{
    const struct api_rig *rig = data;

    asked->revision = asked->when.revision;
    asked->view = view_ref(asked->revision <= view_stat(rig->past)->revision ? rig->past : applied);
    core_past_read_done(asked, ERR_OK);
    return ERR_OK;
}

static bool is_leader(void *data)
{
    (void)data;
    return true;
}

static int setup(void **cmocka_state)
{
    api_rig_ops.past_read = read_past;
    api_rig_ops.is_leader = is_leader;
    (void)access_setup(cmocka_state);
    create_token_key();
    rollback_rig_create("serviceaccounts/bot", "");
    (void)grant_to(BOT, false, MAPS);
    (void)grant_in_shop(MAPS);
    return 0;
}

static int teardown(void **cmocka_state)
{
    view_release(&applied);
    return access_teardown(cmocka_state);
}

static void apply(const char *headers)
{
    static unsigned count;

    object = FORMAT("configmaps/m%u", ++count);
    api_rig_keep_past(&rollback_rig.api, 0);
    request(headers, "POST", "/record/apply",
        FORMAT("{\"confirmWithinSeconds\":10,\"items\":[{\"apiVersion\":\"v1\","
               "\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"m%u\",\"namespace\":\"shop\"}}]}",
            count),
        200);
    deadline = FORMAT("rollbackdeadlines/%.*s",
        TEXT_OF(api_answer_text(&rollback_rig.answer, "deadline.metadata.name")));
    view_release(&applied);
    applied = state_view(rollback_rig.api.state);
}

static void expect(const char *refusal)
{
    api_rig_run_for(&rollback_rig.api, 15000);
    (void)rollback_rig_field(deadline, "status.phase");
    assert_says(refusal != NULL ? refusal : "\"RolledBack\"", true);
    assert_string_equal(
        rollback_rig_field(object, "kind"), refusal != NULL ? "ConfigMap" : "absent");
}

TEST_WITH(a_static_token_must_still_belong_to_its_user, setup, teardown)
{
    apply(ADMIN);
    assert_says("\"token\"", false);
    expect(ROLLED_BACK);
    apply(ANN);
    expect(ROLLED_BACK);
    apply(ANN);
    set_token_file("ann-token,bob,u2,system:masters\n");
    expect("--token-auth-file");
    apply(ANN);
    set_token_file("ann-token,bob,u2,staff\n");
    expect("is forbidden");
    set_token_file("ann-token,ann,u1\n");
    apply(ANN);
    set_token_file("new-token,ann,u1\n");
    expect("--token-auth-file");
}

TEST_WITH(a_revoked_token_or_deleted_account_stops_the_rollback, setup, teardown)
{
    apply(ANN);
    rollback_rig_create(
        FORMAT("revocations/%s", rollback_rig_field(deadline, "spec.author.credential")), "");
    expect("was revoked");
    apply(bot_token(""));
    expect(ROLLED_BACK);
    apply(bot_token(""));
    rollback_rig_delete("serviceaccounts/bot");
    rollback_rig_create("serviceaccounts/bot", "");
    expect("author's ServiceAccount was deleted");
    (void)grant_to(BOT, true, RULE("impersonate", "users"));
    apply(FORMAT("%s" AS("ann"), bot_token("")));
    rollback_rig_delete("serviceaccounts/bot");
    expect("impersonator's ServiceAccount was deleted");
    apply(AS("oidc:https://example.com:ann") IN("system:masters") "Impersonate-Uid: u\r\n");
    expect(ROLLED_BACK);
}

TEST_WITH(a_finalizer_does_not_keep_a_deleted_credential_valid, setup, teardown)
{
    static const char *const deleted[][2] = {{"nodes/n", "deleted or replaced"},
        {"serviceaccounts/bot", "author's ServiceAccount was deleted"}};

    for (size_t i = 0; i < sizeof deleted / sizeof deleted[0]; i++) {
        rollback_rig_patch(deleted[i][0], "{\"metadata\":{\"finalizers\":[\"example.com/a\"]}}");
        apply(bot_token(i == 0 ? "boundObjectRef: {apiVersion: v1, kind: Node, name: 'n'}" : ""));
        rollback_rig_delete(deleted[i][0]);
        expect(deleted[i][1]);
    }
}

TEST_WITH(a_removed_signing_key_stops_the_rollback, setup, teardown)
{
    struct jwt_key *former = token_key;

    apply(bot_token(""));
    api_rig_restart(&rollback_rig.api, NULL);
    create_token_key();
    jwt_key_destroy(&former);
    expect("key that signed");
}

TEST_WITH(a_bound_secret_or_node_must_still_exist, setup, teardown)
{
    static const char *const bound[][2] = {{"Secret", "secrets/n"}, {"Node", "nodes/n"}};

    rollback_rig_create("secrets/n", "metadata: {name: 'n'}");
    for (size_t i = 0; i < sizeof bound / sizeof bound[0]; i++) {
        const char *token =
            bot_token(FORMAT("boundObjectRef: {apiVersion: v1, kind: %s, name: 'n'}", bound[i][0]));

        apply(token);
        expect(ROLLED_BACK);
        apply(token);
        rollback_rig_delete(bound[i][1]);
        expect("deleted or replaced");
    }
}

TEST_WITH(a_pod_may_end_with_its_node, setup, teardown)
{
    rollback_rig_create("pods/p",
        "spec: {nodeName: 'n', serviceAccountName: bot, containers: [{name: c, image: i}]}");
    apply(bot_token("boundObjectRef: {apiVersion: v1, kind: Pod, name: p}"));
    rollback_rig_delete("nodes/n");
    expect(ROLLED_BACK);
}

static const char *token_in_secret(const char *name)
{
    AUTO(buffer_deinit) struct buffer token = {.size_max = JWT_TEXT_MAX};
    const char *secret = FORMAT("secrets/%s", name);

    rollback_rig_create(secret,
        FORMAT("metadata: {name: %s, annotations: {kubernetes.io/service-account.name: bot}}, "
               "type: kubernetes.io/service-account-token",
            name));
    assert_int_equal(
        base64_decode(bytes_of_string(rollback_rig_field(secret, "data.token")), &token), ERR_OK);
    return FORMAT("Authorization: Bearer %.*s\r\n", TEXT_OF(buffer_bytes(&token)));
}

TEST_WITH(a_secret_must_still_hold_its_token, setup, teardown)
{
    apply(token_in_secret("a"));
    expect(ROLLED_BACK);
    apply(token_in_secret("b"));
    rollback_rig_patch("secrets/b", "{\"stringData\":{\"token\":\"other\"}}");
    expect("deleted or replaced");
    apply(token_in_secret("c"));
    rollback_rig_delete("secrets/c");
    expect("deleted or replaced");
}

TEST_WITH(the_impersonator_must_keep_each_permission, setup, teardown)
{
    static const char *const cases[] = {
        AS(BOT) IN("a"),
        AS(BOT) IN("system:unauthenticated"),
        AS(BOT) IN("a") IN("system:serviceaccounts:shop"),
        AS(BOT) IN("system:serviceaccounts") IN("a"),
        AS(BOT) IN("system:serviceaccounts") IN("system:serviceaccounts:shop") IN("a"),
    };

    (void)grant_everywhere(RULE("impersonate", "users, serviceaccounts"));
    apply(ANN AS(BOT));
    expect(ROLLED_BACK);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *binding = grant_everywhere(RULE("impersonate", "groups"));

        (void)grant_to(BOT, true, PATH_RULE("/record/apply"));
        apply(FORMAT(ANN "%s", cases[i]));
        rollback_rig_delete(binding);
        expect("cannot impersonate");
    }
}

static bool is_configured;

static bool has_issuer(struct authenticator *authenticator, struct bytes issuer)
{
    (void)authenticator;
    return is_configured && text_is(issuer, "a");
}

static void verify(struct authenticator *authenticator, struct authenticator_request *login)
{
    (void)authenticator;
    login->user = *yaml_doc("{username: ann, groups: [], extra: {}, issuer: a, subject: s}");
    login->job.on_done = login->on_done;
    env_post(login->home, &login->job);
}

TEST_WITH(the_identity_provider_must_still_be_configured, setup, teardown)
{
    /* {"alg":"RS256"}.{"iss":"a"} */
    static const char token[] =
        "Authorization: Bearer eyJhbGciOiJSUzI1NiJ9.eyJpc3MiOiJhIn0.good\r\n";
    static struct authenticator authenticator = {.verify = verify, .has_issuer = has_issuer};

    front_set_authenticator(rollback_rig.api.front, &authenticator);
    is_configured = true;
    apply(token);
    expect(ROLLED_BACK);
    apply(token);
    is_configured = false;
    expect("identity provider");
    apply(token);
    front_set_authenticator(rollback_rig.api.front, NULL);
    expect("identity provider");
}

static void accept_token(struct review_client *client, struct review_request *review)
{
    (void)client;
    review->status =
        *yaml_doc("{authenticated: true, user: {username: ann, groups: [], extra: {}}}");
    review->job.on_done = review->on_done;
    env_post(review->home, &review->job);
}

TEST_WITH(a_user_of_the_authentication_webhook_can_be_the_author, setup, teardown)
{
    static struct review_client client = {.has_webhook[REVIEW_TOKEN] = true, .send = accept_token};

    front_set_access(
        rollback_rig.api.front, &(struct exchange_access_settings){.reviews = &client});
    apply("Authorization: Bearer external\r\n");
    expect(ROLLED_BACK);
}

#define LEGACY "kubernetes.io/serviceaccount/"

TEST_WITH(a_legacy_token_needs_its_secret, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer token = {.size_max = JWT_TEXT_MAX};
    const struct doc *claims = yaml_doc(
        "{iss: kubernetes/serviceaccount, " LEGACY "namespace: shop, " LEGACY
        "secret.name: s, " LEGACY "service-account.name: bot, " LEGACY "service-account.uid: %s}",
        rollback_rig_field("serviceaccounts/bot", "metadata.uid"));
    const char *header;

    assert_int_equal(jwt_sign(token_key, case_json(claims), &token), ERR_OK);
    header = FORMAT("Authorization: Bearer %.*s\r\n", TEXT_OF(buffer_bytes(&token)));
    store(object_key_of("", "secrets", "shop", "s"),
        yaml_doc("{type: kubernetes.io/service-account-token, data: {token: '%s'}}",
            case_base64(buffer_bytes(&token))));
    apply(header);
    expect(ROLLED_BACK);
    apply(header);
    rollback_rig_delete("secrets/s");
    expect("deleted or replaced");
}

TEST_WITH(a_token_may_be_signed_with_a_rotated_key, setup, teardown)
{
    AUTO(account_keys_deinit) struct account_keys keys = {.derived = token_key};
    AUTO(buffer_deinit) struct buffer body = {.size_max = ACCOUNT_KEYS_BODY_MAX};

    api_rig_seal(&rollback_rig.api, 1);
    keys.root = rollback_rig.api.roots.keys[0];
    assert_int_equal(account_keys_decode(&keys, bytes_of(NULL, 0)), ERR_OK);
    assert_int_equal(account_keys_add(&keys, JWS_ES256, 1, NULL), ERR_OK);
    assert_int_equal(account_keys_encode(&keys, &body), ERR_OK);
    store_body(account_keys_object_key(), buffer_bytes(&body));
    apply(bot_token(""));
    assert_string_equal(
        rollback_rig_field(deadline, "spec.token.signingKey"), jwt_key_id(keys.items[1].key));
    expect(ROLLED_BACK);
}

TEST_WITH(a_denial_does_not_advise_leaving_the_object_out, setup, teardown)
{
    apply(ANN);
    rollback_rig_create("validatingadmissionpolicies/p",
        "spec: {matchConstraints: {resourceRules: [{apiGroups: [''], apiVersions: [v1], "
        "operations: [DELETE], resources: [configmaps]}]}, validations: [{expression: 'false'}]}");
    rollback_rig_create(
        "validatingadmissionpolicybindings/p", "spec: {policyName: p, validationActions: [Deny]}");
    expect("denied request");
    (void)rollback_rig_field(deadline, "status.phase");
    assert_says("leave out", false);
}
