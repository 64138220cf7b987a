/* SPDX-License-Identifier: Apache-2.0 */
#include "api/identity/review_client.h"
#include "support/foreign_pem.h"
#include "support/identity_rig.h"
#include "support/signer_paper.h"
#include "unit/unit.h"

#define REQUESTS "/apis/certificates.k8s.io/v1/certificatesigningrequests"
#define CLIENT "kubernetes.io/kube-apiserver-client"
#define KUBELET "kubernetes.io/kube-apiserver-client-kubelet"
#define SERVING "kubernetes.io/kubelet-serving"
#define NODE "system:node:n1,system:nodes"
#define AS_BOB "Impersonate-User: bob\r\n"
#define CONDITION(type) "{type: " type ", status: 'True', reason: R}"

struct request {
    const char *signer, *subject, *usages, *names;
};

static const struct request ann = {CLIENT, "ann", "client auth", NULL};
static struct signer_paper paper;
static unsigned count; /* The number in the name of the last request. */

static int setup(void **cmocka_state)
{
    rig_setup(cmocka_state);
    signer_paper_init(&paper);
    front_set_signer(rig.api.front, &paper.signer);
    return 0;
}

static int teardown(void **cmocka_state)
{
    signer_paper_deinit(&paper);
    return rig_teardown(cmocka_state);
}

static const struct doc *submit(unsigned code, const char *headers, struct request request)
{
    return rig_post(code, REQUESTS, headers,
        PRINTED("{metadata: {name: r%u}, spec: {signerName: %s, usages: [%s], request: %s}}",
            ++count, request.signer, request.usages,
            case_base64(foreign_pem_request(request.subject, request.names))));
}

static const struct doc *set_conditions(
    unsigned code, const char *part, const char *headers, const char *conditions)
{
    return rig_patch(code, PRINTED(REQUESTS "/r%u/%s", count, part), headers,
        PRINTED("{status: {conditions: [%s]}}", conditions));
}

static bool is_issued(const char *conditions)
{
    return tree_at(set_conditions(200, "approval", "", conditions), "status.certificate") != NULL;
}

static bool is_approved_at_once(const char *headers, struct request request)
{
    return tree_count(tree_at(submit(201, headers, request), "status.conditions")) > 0;
}

TEST_WITH(each_signer_signs_only_its_own_kind_of_certificate, setup, teardown)
{
    static const struct {
        struct request request;
        bool is_issued;
    } rows[] = {
        {{CLIENT, "ann,a,b", "client auth", NULL}, true},
        {{CLIENT, "ann,a,reckon:admins", "client auth", NULL}, false},
        {{CLIENT, "front-proxy-client", "client auth", NULL}, false},
        {{KUBELET, NODE, "client auth", NULL}, true},
        {{KUBELET, "ann,system:nodes", "client auth", NULL}, false},
        {{KUBELET, NODE ",a", "client auth", NULL}, false},
        {{SERVING, NODE, "server auth", "DNS:n1"}, true},
        {{SERVING, "ann", "server auth", "DNS:n1"}, false},
        {{SERVING, NODE, "server auth, client auth", "DNS:n1"}, false},
    };

    FOR_ROWS (rows) {
        submit(201, "", rows[row].request);
        ASSERT_ROW(is_issued(CONDITION("Approved")) == rows[row].is_issued);
    }
}

TEST_WITH(the_nodeclient_permission_approves_only_plain_client_certificates, setup, teardown)
{
    static const struct request rows[] = {{KUBELET, NODE, "client auth", NULL},
        {CLIENT, NODE, "client auth", NULL}, {KUBELET, "ann", "client auth", NULL},
        {KUBELET, NODE, "client auth, server auth", NULL}, {KUBELET, NODE, "client auth", "DNS:a"},
        {KUBELET, NODE, "client auth", "URI:a:b"}};

    rig_grant("resources: [certificatesigningrequests, certificatesigningrequests/nodeclient], "
              "verbs: [create]");
    FOR_ROWS (rows) {
        ASSERT_ROW(is_approved_at_once(AS_BOB, rows[row]) == (row == 0));
    }
}

TEST_WITH(a_node_renews_only_its_client_certificate_without_approval, setup, teardown)
{
    const struct request serving = {SERVING, NODE, "server auth", "DNS:n1"};

    rig_create("/api/v1/nodes", "{metadata: {name: n1}}");
    assert_true(
        is_approved_at_once(AS_NODE("n1"), (struct request){KUBELET, NODE, "client auth", NULL}));
    assert_false(is_approved_at_once(AS_NODE("n1"), serving));
    rig_grant("resources: [certificatesigningrequests], verbs: [patch]");
    rig_patch(200, PRINTED(REQUESTS "/r%u", count), AS_NODE("n2"), "{metadata: {labels: {a: b}}}");
    submit(403, AS_NODE("n2"), serving);
}

TEST_WITH(only_the_kubelet_signers_limit_a_node_to_its_own_name, setup, teardown)
{
    rig_create("/api/v1/nodes", "{metadata: {name: n2}}");
    submit(403, AS_NODE("n2"), (struct request){KUBELET, NODE, "client auth", NULL});
    assert_false(is_approved_at_once(AS_NODE("n2"), ann));
    assert_false(is_approved_at_once(
        AS_NODE("n2"), (struct request){"example.com/s", NODE, "client auth", NULL}));
}

TEST_WITH(a_request_is_signed_once_and_not_after_a_failure, setup, teardown)
{
    assert_null(tree_at(submit(201, "", ann), "spec.uid"));
    assert_true(is_issued(CONDITION("Approved")));
    assert_true(is_issued(CONDITION("Approved")));
    assert_int_equal(paper.signed_count, 1);
    submit(201, "", ann);
    assert_false(is_issued(CONDITION("Approved") "," CONDITION("Failed")));
    submit(201, "", ann);
    assert_false(is_issued(CONDITION("Denied")));
    set_conditions(422, "approval", "", CONDITION("Denied") "," CONDITION("Approved"));
}

TEST_WITH(an_external_signer_writes_the_certificate_through_the_status, setup, teardown)
{
    const char *certificate = case_base64(buffer_bytes(&paper.authority.certificate));
    const char *patch = PRINTED("{status: {certificate: %s}}", certificate);

    front_set_signer(rig.api.front, NULL);
    submit(201, "", ann);
    assert_false(is_issued(CONDITION("Approved")));
    assert_null(tree_at(
        rig_patch(200, PRINTED(REQUESTS "/r%u/approval", count), "", patch), "status.certificate"));
    front_set_signer(rig.api.front, &paper.signer);
    rig_patch(200, PRINTED(REQUESTS "/r%u/status", count), "", "{}");
    assert_int_equal(paper.signed_count, 0);
    assert_string_equal(
        case_field(rig_patch(200, PRINTED(REQUESTS "/r%u/status", count), "", patch),
            "status.certificate"),
        certificate);
}

TEST_WITH(a_condition_keeps_its_times, setup, teardown)
{
    const struct doc *response;

    submit(201, "", ann);
    response = set_conditions(200, "approval", "",
        "{type: Denied, status: 'True', lastUpdateTime: '2001-01-01T00:00:00Z', "
        "lastTransitionTime: '2002-01-01T00:00:00Z'}");
    yaml_doc_assert_text(case_field(response, "status.conditions.0.lastUpdateTime"), "2001-");
    response = set_conditions(200, "approval", "", CONDITION("Denied"));
    yaml_doc_assert_text(case_field(response, "status.conditions.0.lastTransitionTime"), "2002-");
}

static void allow_client_signer(struct review_client *client, struct review_request *request)
{
    const char *name = case_field(&request->spec, "resourceAttributes.name");

    (void)client;
    request->status = *yaml_doc("{allowed: %s}", strcmp(name, CLIENT) == 0 ? "true" : "false");
    request->job.on_done = request->on_done;
    env_post(request->home, &request->job);
}

TEST_WITH(the_authorization_webhook_may_permit_one_signer, setup, teardown)
{
    static struct review_client client = {
        .has_webhook[REVIEW_ACCESS] = true, .send = allow_client_signer};

    front_set_access(rig.api.front, &(struct exchange_access_settings){.reviews = &client});
    rig_grant("resources: [certificatesigningrequests/approval], verbs: [patch]");
    submit(201, "", ann);
    set_conditions(200, "approval", AS_BOB, CONDITION("Approved"));
    submit(201, "", (struct request){KUBELET, NODE, "client auth", NULL});
    set_conditions(403, "approval", AS_BOB, CONDITION("Approved"));
}

TEST_WITH(other_kinds_are_not_treated_as_signing_requests, setup, teardown)
{
    assert_string_equal(
        case_field(rig_create("/api/v1/nodes", "{metadata: {name: n1}, status: {phase: Running}}"),
            "status.phase"),
        "Running");
    rig_patch(200, "/api/v1/nodes/n1/status", AS_NODE("n1"), "{status: {phase: Pending}}");
}

TEST_WITH(an_administrator_and_another_signer_need_an_approval, setup, teardown)
{
    assert_false(is_approved_at_once("", (struct request){KUBELET, NODE, "client auth", NULL}));
    assert_false(is_approved_at_once(AS_NODE("n1"), ann));
}

static enum err lack_memory(struct signer *signer, struct env *env, const struct signing *signing,
    struct buffer *out_certificate, struct error *error)
{
    (void)signer, (void)env, (void)signing, (void)out_certificate;
    return error_set(error, ERR_NO_MEMORY, "out of memory");
}

TEST_WITH(an_approval_can_be_repeated_after_a_lack_of_memory, setup, teardown)
{
    static struct signer failing = {.sign = lack_memory};

    submit(201, "", ann);
    front_set_signer(rig.api.front, &failing);
    set_conditions(500, "approval", "", CONDITION("Approved"));
    front_set_signer(rig.api.front, &paper.signer);
    assert_true(is_issued(CONDITION("Approved")));
}
