/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "support/api_rig.h"
#include "unit/unit.h"

#define SECRETS "/api/v1/namespaces/default/secrets"
#define SECRET SECRETS "/db"
#define PLAIN "aHVudGVyMg==" /* "hunter2" */
#define OTHER "c2VzYW1l"     /* "sesame" */
#define MERGE "Content-Type: application/merge-patch+json\r\n"
#define APPLY "Content-Type: application/apply-patch+yaml\r\n"
#define PROTOBUF "Accept: application/vnd.kubernetes.protobuf\r\n"
#define TABLE "Accept: application/json;as=Table;v=v1;g=meta.k8s.io\r\n"
#define NOTED "kubectl.kubernetes.io/last-applied-configuration"

static struct api_rig rig;

/* Send a request, check its status code, and return whether the response contains `text`. */
static bool answers(const char *method, const char *target, const char *headers, const char *body,
    unsigned code, const char *text)
{
    struct api_answer answer;
    bool has_text;

    api_rig_request(&rig, method, target, headers, bytes_of_string(body), &answer);
    if (answer.code != code) {
        fail_msg("%s %s: no %u but %.*s", method, target, code, (int)answer.text.size,
            (const char *)answer.text.base);
    }
    has_text = memmem(answer.text.base, answer.text.size, text, strlen(text)) != NULL;
    api_answer_deinit(&answer);
    return has_text;
}

/* Whether the state itself has `text` in the Secret. */
static bool is_stored(const char *text)
{
    struct object_key key = object_key_of("", "secrets", "default", "db");
    struct bytes body = object_body(state_get(rig.state, &key));

    return memmem(body.base, body.size, text, strlen(text)) != NULL;
}

static void make_secret(void)
{
    assert_true(answers("POST", SECRETS, "",
        "{\"metadata\":{\"name\":\"db\",\"annotations\":{\"" NOTED "\":\"{" PLAIN "}\"}},"
        "\"data\":{\"password\":\"" PLAIN "\"},\"stringData\":{\"user\":\"sesame\"}}",
        201, PLAIN));
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "default");
    return 0;
}

static int set_up_sealed(void **cmocka_state)
{
    (void)set_up(cmocka_state);
    api_rig_seal(&rig, 1);
    make_secret();
    rig.writes = 0;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_deinit(&rig);
    return 0;
}

TEST_WITH(stored_secrets_have_no_plaintext_values, set_up_sealed, tear_down)
{
    assert_true(is_stored("password"));
    assert_false(is_stored(PLAIN));
    assert_false(is_stored("hunter2"));
    assert_false(is_stored(OTHER));
    assert_false(is_stored("sesame"));
}

TEST_WITH(authorized_readers_get_plaintext_in_every_encoding, set_up_sealed, tear_down)
{
    for (int i = 0; i < 2; i++) { /* The second pass reads the cached encodings. */
        assert_true(answers("GET", SECRET, "", "", 200, "\"password\":\"" PLAIN "\""));
        assert_true(answers("GET", SECRET "?pretty=1", "", "", 200, "\"user\": \"" OTHER "\""));
        assert_true(answers("GET", SECRET, PROTOBUF, "", 200, "hunter2"));
        assert_true(answers("GET", SECRETS, "", "", 200, "\"password\":\"" PLAIN "\""));
        assert_true(answers("GET", SECRETS, PROTOBUF, "", 200, "hunter2"));
        assert_true(answers("GET", SECRETS, TABLE, "", 200, "\"Opaque\",2,"));
        assert_true(
            answers("GET", SECRETS "?includeObject=Object", TABLE, "", 200, "\"" PLAIN "\""));
        assert_true(answers("GET", SECRETS "?fieldSelector=type%3DOpaque", "", "", 200, PLAIN));
        /* The copy in the annotation. */
        assert_true(answers("GET", SECRETS, TABLE, "", 200, "{" PLAIN "}"));
    }
}

TEST_WITH(a_watch_delivers_decrypted_values, set_up_sealed, tear_down)
{
    assert_true(answers("GET", SECRETS "?watch=1&timeoutSeconds=1", "", "", 200, PLAIN));
    assert_true(answers("GET", SECRETS "?watch=1&timeoutSeconds=1&fieldSelector=type%3DOpaque", "",
        "", 200, PLAIN));
}

TEST_WITH(an_unchanged_secret_is_not_written, set_up_sealed, tear_down)
{
    assert_true(answers(
        "PATCH", SECRET, MERGE, "{\"data\":{\"password\":\"" PLAIN "\"}}", 200, "\"" OTHER "\""));
    assert_int_equal(rig.writes, 0);
}

TEST_WITH(patches_apply_to_and_return_decrypted_values, set_up_sealed, tear_down)
{
    assert_true(answers("PATCH", SECRET, "Content-Type: application/json-patch+json\r\n",
        "[{\"op\":\"test\",\"path\":\"/data/password\",\"value\":\"" PLAIN "\"},"
        "{\"op\":\"copy\",\"from\":\"/data/password\",\"path\":\"/data/again\"}]",
        200, "\"again\":\"" PLAIN "\""));
    assert_true(answers("PATCH", SECRET "?fieldManager=me", APPLY,
        "{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"data\":{\"new\":\"" OTHER "\"}}", 200,
        "\"new\":\"" OTHER "\""));
    assert_int_equal(rig.writes, 2);
    assert_false(is_stored(PLAIN));
    assert_false(is_stored(OTHER));
    assert_true(answers("GET", SECRET, "", "", 200, "\"again\":\"" PLAIN "\""));
    assert_true(answers("DELETE", SECRET "?dryRun=All", "", "", 200, "Success"));
}

TEST_WITH(an_apply_treats_null_metadata_as_missing, set_up_sealed, tear_down)
{
    assert_true(answers("PATCH", SECRET "?fieldManager=me", APPLY,
        "{apiVersion: v1, kind: Secret, metadata: null, data: {new: " OTHER "}}", 200,
        "\"new\":\"" OTHER "\""));
}

TEST_WITH(a_terminating_secret_stays_encrypted, set_up_sealed, tear_down)
{
    assert_true(answers("PATCH", SECRET, MERGE,
        "{\"metadata\":{\"finalizers\":[\"example.com/wait\"]}}", 200, PLAIN));
    assert_true(answers("DELETE", SECRET, "", "", 200, PLAIN));
    assert_false(is_stored(PLAIN));
    assert_true(answers("GET", SECRET, "", "", 200, "deletionTimestamp"));
    assert_true(answers("DELETE", SECRETS, "", "", 200, PLAIN));
    assert_false(is_stored(PLAIN));
}

TEST_WITH(plaintext_values_are_read_and_encrypted_at_the_next_change, set_up, tear_down)
{
    make_secret();
    assert_true(is_stored(PLAIN));
    api_rig_seal(&rig, 1);
    assert_true(answers("GET", SECRET, "", "", 200, PLAIN));
    assert_true(answers("PATCH", SECRET, MERGE, "{\"data\":{\"user\":null}}", 200, PLAIN));
    assert_false(is_stored(PLAIN));
    api_rig_seal(&rig, 2);
    assert_true(answers("GET", SECRET, "", "", 200, PLAIN));
    assert_true(is_stored("\1\1\1\1\1\1\1\1"));
    assert_true(answers("PATCH", SECRET, MERGE, "{\"data\":{\"x\":\"\"}}", 200, PLAIN));
    assert_false(is_stored("\1\1\1\1\1\1\1\1"));
    assert_true(is_stored("\2\2\2\2\2\2\2\2"));
}

/* A missing key must neither cause a plaintext write nor expose ciphertext. */
TEST_WITH(without_the_root_key_there_is_an_error, set_up_sealed, tear_down)
{
    struct seal_keys none = {0};

    api_rig_restart(&rig, NULL);
    front_set_seal_keys(rig.front, &none);
    assert_false(answers("GET", SECRET, "", "", 503, "sealed/1"));
    assert_false(answers("GET", SECRETS, "", "", 503, "sealed/1"));
    assert_false(answers("POST", SECRETS, "", "{\"metadata\":{\"name\":\"new\"}}", 503, "new"));
    assert_int_equal(rig.writes, 0);
}

/* Lists, tables and deletions need no key if they show no values. */
TEST_WITH(an_undecryptable_secret_can_be_listed_and_deleted, set_up_sealed, tear_down)
{
    assert_true(answers("POST", SECRETS, "",
        "{\"metadata\":{\"name\":\"lost\",\"labels\":{\"a\":\"b\"}},\"data\":{\"x\":\"" PLAIN
        "\"}}",
        201, "lost"));
    api_rig_restart(&rig, NULL);
    seal_keys_deinit(&rig.roots);
    api_rig_seal(&rig, 2);
    assert_true(answers("GET", SECRETS "/lost", TABLE, "", 200, "\"Opaque\",1,"));
    assert_true(answers("GET", SECRETS "?labelSelector=a%3Db", TABLE, "", 200, "\"Opaque\",1,"));
    assert_true(answers("GET", SECRETS "?watch=1&timeoutSeconds=1&labelSelector=a", TABLE, "", 200,
        "\"Opaque\",1,"));
    assert_true(answers("GET", SECRETS "?labelSelector=a%3Dc", "", "", 200, "\"items\":[]"));
    assert_false(answers("GET", SECRETS "?includeObject=Object", TABLE, "", 503, "sealed/1"));
    assert_false(answers("GET", SECRETS "/lost", "", "", 503, "sealed/1"));
    assert_true(answers("DELETE", SECRETS "/lost", "", "", 200, "Success"));
    assert_true(answers("GET", SECRETS "/lost", "", "", 404, "not found"));
}
