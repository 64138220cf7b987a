/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "support/api_rig.h"
#include "support/signer_paper.h"
#include "unit/unit.h"

#define JSON "Content-Type: application/json\r\n"
#define MERGE "Content-Type: application/merge-patch+json\r\n"
#define REQUESTS "/apis/certificates.k8s.io/v1/certificatesigningrequests"
#define NODE_SIGNER "kubernetes.io/kube-apiserver-client-kubelet"
#define CLIENT_SIGNER "kubernetes.io/kube-apiserver-client"
#define APPROVED                                                                                   \
    "{\"status\":{\"conditions\":[{\"type\":\"Approved\",\"status\":\"True\",\"reason\":\"R\"}]}}"
#define AS_NODE "Impersonate-User: system:node:n1\r\nImpersonate-Group: system:nodes\r\n"

static struct api_rig rig;
static struct signer_paper paper;
static struct buffer body;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    body = (struct buffer){.size_max = 1 << 20};
    signer_paper_init(&paper);
    api_rig_init(&rig, NULL);
    front_set_signer(rig.front, &paper.signer);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_deinit(&rig);
    signer_paper_deinit(&paper);
    buffer_deinit(&body);
    return 0;
}

static unsigned request(const char *method, const char *path, const char *headers, const char *text,
    struct api_answer *out_answer)
{
    api_rig_request(&rig, method, path, headers, bytes_of_string(text), out_answer);
    return out_answer->code;
}

static unsigned just(const char *method, const char *path, const char *headers, const char *text)
{
    struct api_answer answer;
    unsigned code = request(method, path, headers, text, &answer);

    api_answer_deinit(&answer);
    return code;
}

static void ask(const char *signer, const char *name, const char *organization, const char *headers,
    struct api_answer *out_answer)
{
    char lines[256];

    signer_paper_ask(signer, name, organization, &body, NULL);
    snprintf(lines, sizeof lines, JSON "%s", headers);
    api_rig_request(&rig, "POST", REQUESTS, lines, buffer_bytes(&body), out_answer);
    assert_int_equal(out_answer->code, 201);
}

static void read_certificate(const struct api_answer *answer, struct pki_identity *out_identity)
{
    AUTO(buffer_deinit) struct buffer pem = {.size_max = PKI_PEM_SIZE_MAX};

    assert_int_equal(base64_decode(api_answer_text(answer, "status.certificate"), &pem), ERR_OK);
    assert_int_equal(pki_identity_read(buffer_bytes(&pem), out_identity, NULL), ERR_OK);
}

TEST_WITH(a_node_gets_its_next_certificate_at_once, setup, teardown)
{
    struct api_answer answer;
    struct pki_identity identity;

    assert_int_equal(just("POST", "/api/v1/nodes", JSON, "{\"metadata\":{\"name\":\"n1\"}}"), 201);
    ask(NODE_SIGNER, "system:node:n1", "system:nodes", AS_NODE, &answer);
    assert_true(text_is(api_answer_text(&answer, "status.conditions.0.type"), "Approved"));
    assert_true(text_is(api_answer_text(&answer, "spec.username"), "system:node:n1"));
    read_certificate(&answer, &identity);
    assert_string_equal(identity.common_name, "system:node:n1");
    api_answer_deinit(&answer);
}

TEST_WITH(only_the_node_itself_is_approved_automatically, setup, teardown)
{
    struct api_answer answer;

    /* The Node does not exist. */
    ask(NODE_SIGNER, "system:node:n1", "system:nodes", AS_NODE, &answer);
    assert_int_equal(api_answer_text(&answer, "status.certificate").size, 0);
    api_answer_deinit(&answer);
    assert_int_equal(just("DELETE", REQUESTS "/a", "", ""), 200);
    assert_int_equal(just("POST", "/api/v1/nodes", JSON, "{\"metadata\":{\"name\":\"n1\"}}"), 201);
    signer_paper_ask(NODE_SIGNER, "system:node:n2", "system:nodes", &body, NULL);
    api_rig_request(&rig, "POST", REQUESTS, JSON AS_NODE, buffer_bytes(&body), &answer);
    assert_int_equal(answer.code, 403); /* Another node's name. */
    api_answer_deinit(&answer);
    assert_int_equal(paper.signed_count, 0);
}

TEST_WITH(an_approved_request_gets_a_certificate, setup, teardown)
{
    struct api_answer answer;
    struct pki_identity identity;

    ask(CLIENT_SIGNER, "ann", "team", "", &answer);
    assert_int_equal(api_answer_text(&answer, "status.certificate").size, 0);
    api_answer_deinit(&answer);
    assert_int_equal(request("PATCH", REQUESTS "/a/approval", MERGE, APPROVED, &answer), 200);
    read_certificate(&answer, &identity);
    assert_string_equal(identity.common_name, "ann");
    assert_string_equal(identity.organizations[0], "team");
    assert_int_equal(api_answer_text(&answer, "status.conditions.0.lastUpdateTime").size, 20);
    api_answer_deinit(&answer);
    assert_int_equal(request("PATCH", REQUESTS "/a/approval", MERGE,
                         "{\"status\":{\"conditions\":null}}", &answer),
        422);
    api_answer_deinit(&answer);
    /* The spec is immutable. */
    assert_int_equal(
        request("PATCH", REQUESTS "/a", MERGE, "{\"spec\":{\"signerName\":\"a.io/b\"}}", &answer),
        200);
    assert_true(text_is(api_answer_text(&answer, "spec.signerName"), CLIENT_SIGNER));
    api_answer_deinit(&answer);
    assert_int_equal(paper.signed_count, 1);
}

/* A certificate that is not in the log could never be revoked. */
TEST_WITH(a_dry_run_makes_no_certificate, setup, teardown)
{
    struct api_answer answer;

    ask(CLIENT_SIGNER, "ann", "team", "", &answer);
    api_answer_deinit(&answer);
    assert_int_equal(
        request("PATCH", REQUESTS "/a/approval?dryRun=All", MERGE, APPROVED, &answer), 200);
    assert_true(text_is(api_answer_text(&answer, "status.conditions.0.type"), "Approved"));
    assert_int_equal(api_answer_text(&answer, "status.certificate").size, 0);
    api_answer_deinit(&answer);
    assert_int_equal(paper.signed_count, 0);
}

TEST_WITH(a_client_certificate_for_the_masters_cannot_be_requested, setup, teardown)
{
    struct api_answer answer;

    signer_paper_ask(CLIENT_SIGNER, "ann", "system:masters", &body, NULL);
    api_rig_request(&rig, "POST", REQUESTS, JSON, buffer_bytes(&body), &answer);
    assert_int_equal(answer.code, 403);
    api_answer_deinit(&answer);
    ask("example.com/signer", "ann", "system:masters", "", &answer);
    api_answer_deinit(&answer);
}

TEST_WITH(reserved_subjects_are_not_signed, setup, teardown)
{
    static const char *const names[][2] = {
        {"server:1", "reckon:servers"}, {"ann", "reckon:admins"}, {"kube-apiserver", "team"}};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct api_answer answer;
        ask(CLIENT_SIGNER, names[i][0], names[i][1], "", &answer);
        api_answer_deinit(&answer);
        assert_int_equal(request("PATCH", REQUESTS "/a/approval", MERGE, APPROVED, &answer), 200);
        assert_true(text_is(api_answer_text(&answer, "status.conditions.1.type"), "Failed"));
        assert_int_equal(api_answer_text(&answer, "status.certificate").size, 0);
        api_answer_deinit(&answer);
        assert_int_equal(just("DELETE", REQUESTS "/a", "", ""), 200);
    }
    assert_int_equal(paper.signed_count, 0);
}

TEST_WITH(approval_needs_permission_for_the_signer, setup, teardown)
{
    static const char as_bob[] = MERGE "Impersonate-User: bob\r\n";
    struct api_answer answer;

    ask(CLIENT_SIGNER, "ann", NULL, "", &answer);
    api_answer_deinit(&answer);
    assert_int_equal(just("POST", "/apis/rbac.authorization.k8s.io/v1/clusterroles", JSON,
                         "{\"metadata\":{\"name\":\"r\"},\"rules\":[{\"apiGroups\":[\"certificates."
                         "k8s.io\"],\"resources\":[\"certificatesigningrequests/approval\"],"
                         "\"verbs\":[\"patch\"]}]}"),
        201);
    assert_int_equal(just("POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", JSON,
                         "{\"metadata\":{\"name\":\"b\"},\"roleRef\":{\"apiGroup\":\"rbac."
                         "authorization.k8s.io\",\"kind\":\"ClusterRole\",\"name\":\"r\"},"
                         "\"subjects\":[{\"kind\":\"User\",\"name\":\"bob\"}]}"),
        201);
    assert_int_equal(just("PATCH", REQUESTS "/a/approval", as_bob, APPROVED), 403);
    assert_int_equal(just("PATCH", "/apis/rbac.authorization.k8s.io/v1/clusterroles/r", MERGE,
                         "{\"rules\":[{\"apiGroups\":[\"certificates.k8s.io\"],\"resources\":["
                         "\"certificatesigningrequests/approval\"],\"verbs\":[\"patch\"]},{"
                         "\"apiGroups\":[\"certificates.k8s.io\"],\"resources\":[\"signers\"],"
                         "\"resourceNames\":[\"kubernetes.io/*\"],\"verbs\":[\"approve\"]}]}"),
        200);
    assert_int_equal(just("PATCH", REQUESTS "/a/approval", as_bob, APPROVED), 200);
}

/* The message is that of kube-apiserver 1.34. */
TEST_WITH(a_status_update_cannot_approve_or_deny, setup, teardown)
{
    struct api_answer answer;

    ask("example.com/signer", "ann", NULL, "", &answer);
    api_answer_deinit(&answer);
    assert_int_equal(request("PATCH", REQUESTS "/a/status", MERGE, APPROVED, &answer), 422);
    assert_true(text_is(api_answer_text(&answer, "details.causes.0.message"),
        "Forbidden: updates may not add a condition of type \"Approved\""));
    api_answer_deinit(&answer);
    assert_int_equal(
        just("PATCH", REQUESTS "/a/status", MERGE,
            "{\"status\":{\"conditions\":[{\"type\":\"Denied\",\"status\":\"True\"}]}}"),
        422);
    assert_int_equal(just("PATCH", REQUESTS "/a/approval", MERGE, APPROVED), 200);
    assert_int_equal(just("PATCH", REQUESTS "/a/status", MERGE,
                         "{\"status\":{\"conditions\":[{\"type\":\"Approved\",\"status\":\"True\","
                         "\"reason\":\"R\"},{\"type\":\"Failed\",\"status\":\"True\"}]}}"),
        200);
}
