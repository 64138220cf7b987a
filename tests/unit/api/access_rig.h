/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests of users with chosen permissions, on the server of support/rollback_rig.h.
 *
 * Owner    each test file that includes this has its own copy.
 */
#ifndef UNIT_API_ACCESS_RIG_H
#define UNIT_API_ACCESS_RIG_H

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "security/jwt.h"
#include "security/user_tokens.h"
#include "state/command.h"
#include "state/level.h"
#include "support/credentials.h"
#include "support/rollback_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define ACCESS_TEST(name) TEST_WITH(name, access_setup, access_teardown)
#define FORMAT(...) ((const char *)text_format(yaml_doc_arena(), __VA_ARGS__).base)

/* Request headers. Ann has a static token, and is in the group "staff". */
#define ADMIN ""
#define ANN "Authorization: Bearer ann-token\r\n"
#define AS(user) "Impersonate-User: " user "\r\n"
#define IN(group) "Impersonate-Group: " group "\r\n"

#define SHOP "/api/v1/namespaces/shop"
#define RBAC "/apis/rbac.authorization.k8s.io/v1"
#define RULE(verbs, resources) "{apiGroups: ['*'], verbs: [" verbs "], resources: [" resources "]}"
#define NAMED_RULE(verbs, resources, names)                                                        \
    "{apiGroups: ['*'], verbs: [" verbs "], resources: [" resources "], resourceNames: [" names "]}"
#define PATH_RULE(paths) "{verbs: [get, post], nonResourceURLs: [" paths "]}"

static struct user_tokens *static_tokens;
static struct jwt_key *token_key;

static inline void set_token_file(const char *text)
{
    user_tokens_destroy(&static_tokens);
    assert_int_equal(user_tokens_parse(bytes_of_string(text), &static_tokens, NULL), ERR_OK);
    front_set_user_tokens(rollback_rig.api.front, static_tokens);
}

static inline int access_setup(void **cmocka_state)
{
    (void)rollback_rig_setup(cmocka_state);
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "test", LEVEL_NEWEST);
    set_token_file("ann-token,ann,u1,staff\n");
    return 0;
}

static inline int access_teardown(void **cmocka_state)
{
    (void)rollback_rig_teardown(cmocka_state);
    user_tokens_destroy(&static_tokens);
    jwt_key_destroy(&token_key);
    return 0;
}

/* The response is in rollback_rig.answer. */
static inline void request(
    const char *headers, const char *method, const char *path, const char *yaml, unsigned code)
{
    struct api_answer *answer = &rollback_rig.answer;

    api_answer_deinit(answer);
    api_rig_request(&rollback_rig.api, method, path,
        FORMAT("%sContent-Type: application/yaml\r\n", headers), bytes_of_string(yaml), answer);
    if (answer->code != code) {
        fail_msg("%s%s %s %.200s: expected %u: %.*s", headers, method, path, yaml, code,
            TEXT_OF(buffer_bytes(&answer->text)));
    }
}

static inline void get(const char *headers, const char *path, unsigned code)
{
    request(headers, "GET", path, "", code);
}

static inline void assert_says(const char *text, bool is_expected)
{
    if (rollback_rig_says(text) != is_expected) {
        fail_msg("%s \"%s\": %.*s", is_expected ? "expected" : "did not expect", text,
            TEXT_OF(buffer_bytes(&rollback_rig.answer.text)));
    }
}

static inline void assert_field(const char *path, const char *yaml)
{
    assert_non_null(tree_at(&rollback_rig.answer.doc, path));
    yaml_doc_assert(tree_at(&rollback_rig.answer.doc, path), yaml);
}

/* Add permissions in "shop" or, with `is_cluster_wide`, everywhere. Returns the binding. */
static inline const char *grant_to(const char *user, bool is_cluster_wide, const char *rules)
{
    static unsigned count;
    const char *binding = FORMAT("%srolebindings/g%u", is_cluster_wide ? "cluster" : "", ++count);

    rollback_rig_create(FORMAT("clusterroles/g%u", count), FORMAT("rules: [%s]", rules));
    rollback_rig_create(binding,
        FORMAT("roleRef: {kind: ClusterRole, name: g%u}, subjects: [{kind: User, name: '%s'}]",
            count, user));
    return binding;
}

static inline const char *grant_in_shop(const char *rules)
{
    return grant_to("ann", false, rules);
}

static inline const char *grant_everywhere(const char *rules)
{
    return grant_to("ann", true, rules);
}

static inline void recreate_shop(void)
{
    rollback_rig_delete("namespaces/shop");
    rollback_rig_settle();
    api_rig_make_namespace(&rollback_rig.api, "shop");
}

/* Store an object that no request can write. */
static inline void store_body(struct object_key key, struct bytes body)
{
    static const uint8_t salt[16], uid[OBJECT_UID_SIZE] = {1};
    const struct operation put = {.kind = OPERATION_PUT, .key = key, .uid = uid, .payload = body};
    AUTO(buffer_deinit) struct buffer command = {.size_max = 1 << 20};

    assert_int_equal(buffer_append(&command, salt, sizeof salt), ERR_OK);
    assert_int_equal(command_encode(&put, 1, &command), ERR_OK);
    api_rig_apply(&rollback_rig.api, buffer_bytes(&command));
}

static inline void store(struct object_key key, const struct doc *doc)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1 << 20};

    assert_int_equal(doc_msgpack_encode(doc, DOC_WALK_CANONICAL, &body), ERR_OK);
    store_body(key, buffer_bytes(&body));
}

static inline void create_token_key(void)
{
    struct credentials authority = {0};

    credentials_make_authority(&authority);
    assert_int_equal(jwt_key_derive(buffer_bytes(&authority.key), &token_key, NULL), ERR_OK);
    credentials_deinit(&authority);
    front_set_token_key(rollback_rig.api.front, token_key);
}

/* The header with a new token of the ServiceAccount shop/bot. */
static inline const char *bot_token(const char *spec)
{
    request(ADMIN, "POST", SHOP "/serviceaccounts/bot/token", FORMAT("spec: {%s}", spec), 201);
    return FORMAT("Authorization: Bearer %.*s\r\n",
        TEXT_OF(api_answer_text(&rollback_rig.answer, "status.token")));
}

#endif
