/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An API server with a token signing key and the namespace "one", for requests written in YAML.
 *
 * Owner    the cmocka fixtures below, one per test file; a failure in here fails the running test.
 */
#ifndef SUPPORT_IDENTITY_RIG_H
#define SUPPORT_IDENTITY_RIG_H

#include "api/exchange.h"
#include "base/doc_msgpack.h"
#include "state/command.h"
#include "state/level.h"
#include "state/view_config.h"
#include "support/case_text.h"
#include "support/kubelet_rig.h"

#define ONE "/api/v1/namespaces/one/"
#define WHOAMI "/apis/authentication.k8s.io/v1/selfsubjectreviews"
#define MERGE "Content-Type: application/merge-patch+json\r\n"
#define AS_NODE(name)                                                                              \
    "Impersonate-User: system:node:" name "\r\nImpersonate-Group: system:nodes\r\n"

static struct kubelet_rig rig;
static struct jwt_key *rig_key;

static inline const struct doc *rig_post(
    unsigned code, const char *path, const char *headers, const char *yaml)
{
    return kubelet_rig_ask(&rig, code, "POST", path, headers, yaml);
}

static inline const struct doc *rig_create(const char *path, const char *yaml)
{
    return rig_post(201, path, "", yaml);
}

static inline const struct doc *rig_patch(
    unsigned code, const char *path, const char *headers, const char *yaml)
{
    return kubelet_rig_ask(&rig, code, "PATCH", path, PRINTED(MERGE "%s", headers), yaml);
}

/* Store an object without validation. */
static inline void rig_store(struct object_key key, const char *yaml)
{
    static const uint8_t salt[16];
    AUTO(buffer_deinit) struct buffer payload = {.size_max = 1 << 16}, body = {.size_max = 1 << 16};
    uint8_t uid[SHA256_SIZE];
    struct operation operation = {.kind = OPERATION_PUT, .key = key, .uid = uid};

    sha256_of(key.name, uid);
    assert_int_equal(
        doc_msgpack_encode(yaml_doc("%s", yaml), DOC_WALK_CANONICAL, &payload), ERR_OK);
    operation.payload = buffer_bytes(&payload);
    assert_int_equal(buffer_append(&body, salt, sizeof salt), ERR_OK);
    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    api_rig_apply(&rig.api, buffer_bytes(&body));
}

/* Give all authenticated users one more RBAC rule, in every API group. */
static inline void rig_grant(const char *rule)
{
    const struct doc *role = rig_create("/apis/rbac.authorization.k8s.io/v1/clusterroles",
        PRINTED("{metadata: {name: r%u}, rules: [{apiGroups: ['*'], %s}]}", rig.api.writes, rule));

    rig_create("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings",
        PRINTED("{metadata: {name: b%u}, roleRef: {kind: ClusterRole, name: %s}, subjects: [{kind: "
                "Group, name: 'system:authenticated'}]}",
            rig.api.writes, case_field(role, "metadata.name")));
}

/* Bind a policy for a core resource. `type` is "validating" or "mutating". */
static inline void rig_add_policy(
    const char *type, const char *resource, const char *spec, const char *binding)
{
    const char *path = PRINTED("/apis/admissionregistration.k8s.io/v1/%sadmission", type);

    rig_create(PRINTED("%spolicies", path),
        PRINTED("{metadata: {name: p}, spec: {%s, matchConstraints: {resourceRules: [{apiGroups: "
                "[''], apiVersions: [v1], operations: ['*'], resources: [%s]}]}}}",
            spec, resource));
    rig_create(PRINTED("%spolicybindings", path),
        PRINTED("{metadata: {name: p}, spec: {policyName: p, %s}}", binding));
}

static inline const char *rig_sign(const struct jwt_key *key, const struct doc *claims)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = JWT_TEXT_MAX};

    assert_int_equal(jwt_sign(key, case_json(claims), &text), ERR_OK);
    return case_string(buffer_bytes(&text));
}

static inline struct doc rig_claims(const char *token)
{
    struct jws jws = {0};

    assert_int_equal(jws_parse(bytes_of_string(token), yaml_doc_arena(), &jws, NULL), ERR_OK);
    return jws.claims;
}

static inline struct jwt_key *rig_make_key(bool is_adopted)
{
    AUTO(buffer_deinit) struct buffer pem = {.size_max = 1 << 16};
    struct jwt_key *key = NULL;

    assert_int_equal(jwt_key_generate(JWS_ES256, &pem, NULL), ERR_OK);
    assert_int_equal(
        (is_adopted ? jwt_key_adopt : jwt_key_load)(buffer_bytes(&pem), &key, NULL), ERR_OK);
    return key;
}

static inline int rig_setup(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init(&rig.api, NULL);
    api_rig_put_level(&rig.api, LEVEL_CLUSTER, "0.5.0", LEVEL_0_5);
    api_rig_make_namespace(&rig.api, "one");
    rig_key = rig_make_key(false);
    front_set_token_key(rig.api.front, rig_key);
    return 0;
}

static inline int rig_teardown(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_deinit(&rig.api);
    jwt_key_destroy(&rig_key);
    return 0;
}

#endif
