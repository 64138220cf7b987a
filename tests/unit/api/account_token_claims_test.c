/* SPDX-License-Identifier: Apache-2.0 */
#include "api/account_token.h"
#include "support/alloc_fault.h"
#include "support/identity_rig.h"
#include "unit/unit.h"

#define ISSUER "iss: '" ACCOUNT_TOKEN_ISSUER "', "
#define LEGACY_ISSUER "iss: kubernetes/serviceaccount, "
#define LEGACY "kubernetes.io/serviceaccount/"

static struct account_keys keys;
static struct account_token_cache cache;
static struct account_token token;
static struct view *view;
static int64_t now_s;
static const char *uid; /* Of the ServiceAccount, the Pod and the Secret "a". */

static bool follow(void)
{
    view_release(&view);
    view = state_view(rig.api.state);
    return account_keys_follow(&keys, view);
}

static int setup(void **cmocka_state)
{
    rig_setup(cmocka_state);
    now_s = 1;
    rig_store(object_key_of("", "serviceaccounts", "one", "a"), "{}");
    rig_store(object_key_of("", "pods", "one", "a"), "{}");
    rig_store(object_key_of("", "secrets", "one", "a"), "{}");
    keys.derived = rig_key;
    assert_true(follow());
    uid = case_string(account_token_uid_of(
        view, "pods", bytes_of_string("one"), bytes_of_string("a"), yaml_doc_arena()));
    return 0;
}

static int teardown(void **cmocka_state)
{
    account_token_cache_deinit(&cache);
    account_keys_deinit(&keys);
    view_release(&view);
    return rig_teardown(cmocka_state);
}

static bool accepts(const char *text, const char *audience)
{
    return account_token_read(&keys, &cache, bytes_of_string(text), bytes_of_string(audience), view,
               now_s, yaml_doc_arena(), &token) == ERR_OK;
}

static const char *bound_token(const char *claims, const char *bound)
{
    return rig_sign(rig_key,
        yaml_doc("{%s, kubernetes.io: {namespace: one, serviceaccount: {name: a, uid: %s}, %s}}",
            claims, uid, bound));
}

TEST_WITH(issuer_audience_and_bound_objects_must_all_fit, setup, teardown)
{
    const struct {
        const char *claims, *bound, *audience;
        bool is_valid;
    } rows[] = {
        {ISSUER "exp: 2, aud: [a, b]", "", "b", true},
        {ISSUER "exp: 2, aud: [b.example]", "", "b", false},
        {ISSUER "exp: 2, aud: [b]", "", "b.example", false},
        {"iss: other, exp: 2, aud: [b]", "", "b", false},
        {ISSUER "exp: 2", "", "b", false},
        {ISSUER "exp: 2, aud: [b]", "", "", false},
        {ISSUER "aud: [b]", "secret: {name: a}", "", true},
        {ISSUER "aud: [b]", "secret: {name: a}", "c", false},
        {ISSUER "exp: 2, aud: [b]", "pod: {name: gone}", "b", false},
        {ISSUER "exp: 2, aud: [b]", "node: {name: gone, uid: u}", "b", false},
        {ISSUER "exp: 2, aud: [b]", PRINTED("pod: {name: a, uid: %s}, node: {name: gone}", uid),
            "b", true},
        {ISSUER "exp: 2, aud: [b]", PRINTED("pod: {name: a, uid: %s}, secret: {name: gone}", uid),
            "b", false},
    };

    FOR_ROWS (rows) {
        ASSERT_ROW(accepts(bound_token(rows[row].claims, rows[row].bound), rows[row].audience) ==
                   rows[row].is_valid);
    }
    assert_true(accepts(bound_token(ISSUER "exp: 2, aud: [b], jti: Id_1", ""), "b"));
    assert_true(text_is(token.id, "Id_1"));
}

TEST_WITH(a_legacy_token_needs_its_account_and_a_secret_and_is_for_the_api, setup, teardown)
{
    static const char *const rows[][4] = {{LEGACY_ISSUER, "a", "s", ""},
        {LEGACY_ISSUER, "gone", "s", ""}, {LEGACY_ISSUER, "a", "", ""},
        {LEGACY_ISSUER, "a", "s", "b"}, {ISSUER, "a", "s", ""},
        {LEGACY_ISSUER "kubernetes.io: {},", "a", "s", ""}};

    FOR_ROWS (rows) {
        const struct doc *claims =
            yaml_doc("{%s " LEGACY "namespace: one, " LEGACY "service-account.name: %s, " LEGACY
                     "service-account.uid: %s, " LEGACY "secret.name: '%s'}",
                rows[row][0], rows[row][1], uid, rows[row][2]);

        ASSERT_ROW(accepts(rig_sign(rig_key, claims), rows[row][3]) == (row == 0));
    }
}

static void store_terminating(const char *resource, const char *time)
{
    rig_store(object_key_of("", resource, "one", "a"),
        PRINTED("{metadata: {deletionTimestamp: '1970-01-01T%sZ', finalizers: [a/b]}}", time));
    (void)follow();
}

TEST_WITH(a_token_ends_a_minute_after_the_deletion_time_despite_finalizers, setup, teardown)
{
    static const char *const rows[] = {"serviceaccounts", "pods", "secrets"};
    const char *text = bound_token(ISSUER "exp: 600, aud: [b]",
        PRINTED("pod: {name: a, uid: %s}, secret: {name: a, uid: %s}", uid, uid));

    now_s = 120;
    FOR_ROWS (rows) {
        store_terminating(rows[row], "00:05:00");
        ASSERT_ROW(accepts(text, "b"));
        store_terminating(rows[row], "00:00:59");
        ASSERT_ROW(!accepts(text, "b"));
        store_terminating(rows[row], "00:01:00");
        ASSERT_ROW(accepts(text, "b"));
    }
}

TEST_WITH(the_token_of_a_secret_ends_as_soon_as_its_account_is_terminating, setup, teardown)
{
    const char *current = bound_token(ISSUER "aud: [b]", "secret: {name: a}");
    const char *legacy =
        rig_sign(rig_key, yaml_doc("{" LEGACY_ISSUER LEGACY "namespace: one, " LEGACY
                                   "service-account.name: a, " LEGACY
                                   "service-account.uid: %s, " LEGACY "secret.name: a}",
                              uid));

    assert_true(accepts(current, ""));
    assert_true(accepts(legacy, ""));
    store_terminating("serviceaccounts", "00:00:01");
    assert_false(accepts(current, ""));
    assert_false(accepts(legacy, ""));
}

TEST_WITH(a_cached_token_does_not_authenticate_others_in_its_slot, setup, teardown)
{
    const char *valid = bound_token(ISSUER "exp: 2, aud: [b]", ""), *other;
    uint8_t hash[SHA256_SIZE], other_hash[SHA256_SIZE];
    unsigned number = 0;

    sha256_of(bytes_of_string(valid), hash);
    do {
        other = PRINTED("%u", number++);
        sha256_of(bytes_of_string(other), other_hash);
    } while (hash[0] != other_hash[0]);
    assert_true(accepts(valid, "b"));
    assert_false(accepts(other, "b"));
}

TEST_WITH(an_older_key_still_verifies, setup, teardown)
{
    struct jwt_key *newer = rig_make_key(false);

    keys.items[keys.count++] = (struct account_key){.key = newer, .owned = newer};
    assert_true(accepts(bound_token(ISSUER "exp: 2, aud: [b]", ""), "b"));
}

static struct doc written(int64_t expires)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = JWT_TEXT_MAX};
    const struct bytes name = bytes_of_string("a");

    token = (struct account_token){.namespace = name,
        .name = name,
        .uid = name,
        .id = name,
        .bound = "secret",
        .bound_name = name,
        .audiences = doc_array(),
        .expires = expires};
    assert_int_equal(account_token_write(&keys, &token, yaml_doc_arena(), &text), ERR_OK);
    return rig_claims(case_string(buffer_bytes(&text)));
}

TEST_WITH(only_an_adopted_key_writes_legacy_tokens_and_only_for_secrets, setup, teardown)
{
    struct doc claims = written(0);

    yaml_doc_assert(&claims,
        "{" ISSUER
        "aud: [], iat: 0, nbf: 0, jti: a, sub: 'system:serviceaccount:a:a', kubernetes.io: "
        "{namespace: a, secret: {name: a}, serviceaccount: {name: a, uid: a}}}");
    keys.items[0].key = keys.items[0].owned = rig_make_key(true);
    claims = written(0);
    assert_string_equal(case_field(&claims, "iss"), "kubernetes/serviceaccount");
    claims = written(1);
    assert_string_equal(case_field(&claims, "iss"), ACCOUNT_TOKEN_ISSUER);
    account_keys_deinit(&keys);
    assert_int_equal(
        account_token_write(&keys, &token, yaml_doc_arena(), &(struct buffer){0}), ERR_UNAVAILABLE);
}

TEST_WITH(a_new_issuer_is_accepted_beside_the_default, setup, teardown)
{
    yaml_doc_assert(&keys.accepted, "['" ACCOUNT_TOKEN_ISSUER "']");
    assert_false(follow());
    rig_store(view_config_key(), "{spec: {serviceAccountIssuer: 'https://a.invalid'}}");
    assert_true(follow());
    yaml_doc_assert(&keys.accepted, "['https://a.invalid', '" ACCOUNT_TOKEN_ISSUER "']");
}

TEST_WITH(malformed_stored_keys_leave_no_key_and_foreign_ones_the_derived_key, setup, teardown)
{
    const char *const rows[] = {
        "{keys: {a: {id: x}}}", "{keys: [{id: x, startMs: -1}]}", REPEAT("{keys: [<9:{id: x}>]}")};

    FOR_ROWS (rows) {
        rig_store(account_keys_object_key(), rows[row]);
        ASSERT_ROW(follow() && keys.count == 0);
    }
    rig_store(account_keys_object_key(), "{keys: [{id: x}]}");
    assert_true(follow());
    assert_true(keys.is_foreign);
    assert_ptr_equal(keys.items[0].key, rig_key);
}

TEST_WITH(keys_are_read_again_after_a_lack_of_memory, setup, teardown)
{
    const char *valid = bound_token(ISSUER "exp: 2, aud: [b]", "");
    bool has_failed = true;

    for (size_t row = 0; has_failed; row++) {
        account_keys_deinit(&keys);
        alloc_fault_after((long)row);
        (void)account_keys_follow(&keys, view);
        has_failed = alloc_fault_end();
        ASSERT_ROW(follow() == has_failed);
        ASSERT_ROW(accepts(valid, "b"));
    }
    yaml_doc_assert(&keys.accepted, "['" ACCOUNT_TOKEN_ISSUER "']");
}

TEST_WITH(a_key_is_added_only_with_its_encrypted_form, setup, teardown)
{
    api_rig_seal(&rig.api, 1);
    keys.root = rig.api.roots.keys[0];
    for (size_t row = 0; keys.count == 1; row++) {
        enum err err;

        alloc_fault_after((long)row);
        err = account_keys_add(&keys, JWS_ES256, 1, NULL);
        ASSERT_ROW(err == (alloc_fault_end() ? ERR_NO_MEMORY : ERR_OK));
    }
    assert_true(keys.items[1].sealed.size > 0);
    keys.root = NULL;
}
