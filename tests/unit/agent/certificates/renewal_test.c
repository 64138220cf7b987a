/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/certificates/renewal.h"

#include <stdio.h>

#include "base/text.h"
#include "support/api_rig.h"
#include "support/signer_paper.h"
#include "unit/unit.h"

#define REQUESTS "/apis/certificates.k8s.io/v1/certificatesigningrequests"
#define DAY_MS (24 * 3600 * 1000)

static struct api_rig rig;
static struct signer_paper paper;
static struct api_client *client;
static struct renewal *renewal;
static unsigned renewals;
static bool is_usable;

static bool on_renewed(void *data, struct bytes certificate, struct bytes key)
{
    struct pki_identity identity;

    (void)data;
    assert_int_equal(pki_identity_read(certificate, &identity, NULL), ERR_OK);
    assert_string_equal(identity.common_name, "system:node:n1");
    assert_int_equal(pki_key_match(certificate, key, NULL), ERR_OK);
    renewals++;
    return is_usable;
}

static int setup(void **cmocka_state)
{
    struct renewal_options options = {.node = "n1", .on_renewed = on_renewed};
    const char *address;

    (void)cmocka_state;
    renewals = 0;
    is_usable = true;
    signer_paper_init(&paper);
    paper.life_ms = 6 * (uint64_t)DAY_MS;
    api_rig_init_simulated(&rig);
    front_set_signer(rig.front, &paper.signer);
    address = front_address(rig.front);
    assert_int_equal(
        api_client_create(
            &(struct api_client_options){
                .env = rig.world.env, .agent = "test", .addresses = &address, .addresses_count = 1},
            &client),
        ERR_OK);
    options.env = rig.world.env;
    options.client = client;
    options.due_ms = env_wall_ms(rig.world.env) + 2 * (uint64_t)DAY_MS;
    assert_int_equal(renewal_create(&options, &renewal), ERR_OK);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    renewal_destroy(&renewal);
    api_client_destroy(&client);
    api_rig_deinit(&rig);
    signer_paper_deinit(&paper);
    return 0;
}

static void run_for_days(int days)
{
    for (int i = 0; i < days; i++) {
        api_rig_run_for(&rig, DAY_MS);
    }
}

static void delete_requests(void)
{
    struct api_answer answer;

    api_rig_request(&rig, "DELETE", REQUESTS, "", bytes_of(NULL, 0), &answer);
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);
}

/* Approve or deny the pending request. Returns false if there is none. */
static bool answer_request(const char *type)
{
    struct api_answer answer;
    char path[400];
    char body[160];
    bool is_there;

    api_rig_request(&rig, "GET", REQUESTS, "", bytes_of(NULL, 0), &answer);
    snprintf(path, sizeof path, REQUESTS "/%.*s/approval",
        TEXT_OF(api_answer_text(&answer, "items.0.metadata.name")));
    is_there = api_answer_text(&answer, "items.0.metadata.name").size > 0 &&
               api_answer_text(&answer, "items.0.status.conditions.0.type").size == 0;
    api_answer_deinit(&answer);
    if (is_there) {
        snprintf(body, sizeof body,
            "{\"status\":{\"conditions\":[{\"type\":\"%s\",\"status\":\"True\"}]}}", type);
        api_rig_request(&rig, "PATCH", path, "Content-Type: application/merge-patch+json\r\n",
            bytes_of_string(body), &answer);
        assert_int_equal(answer.code, 200);
        api_answer_deinit(&answer);
    }
    return is_there;
}

TEST_WITH(a_certificate_is_requested_when_renewal_is_due, setup, teardown)
{
    run_for_days(1);
    assert_false(answer_request("Approved"));
    run_for_days(2);
    assert_true(answer_request("Approved"));
    api_rig_run_for(&rig, 60000);
    assert_int_equal(renewals, 1);
    delete_requests();
    run_for_days(3); /* Renewal is due on day four, at two thirds of the lifetime. */
    assert_int_equal(renewals, 1);
    assert_int_equal(paper.signed_count, 1);
    assert_false(answer_request("Approved"));
    run_for_days(2);
    assert_true(answer_request("Approved"));
    api_rig_run_for(&rig, 60000);
    assert_int_equal(renewals, 2);
}

TEST_WITH(an_unusable_certificate_is_requested_again, setup, teardown)
{
    is_usable = false;
    run_for_days(3);
    assert_true(answer_request("Approved"));
    api_rig_run_for(&rig, 60000);
    assert_int_equal(renewals, 1);
    assert_int_equal(paper.signed_count, 1);
    is_usable = true;
    delete_requests();
    api_rig_run_for(&rig, 60000);
    assert_true(answer_request("Approved"));
    api_rig_run_for(&rig, 60000);
    assert_int_equal(renewals, 2);
}

TEST_WITH(the_ca_of_a_discarded_rotation_causes_one_renewal, setup, teardown)
{
    const struct renewal_options options = {.env = rig.world.env,
        .client = client,
        .node = "n1",
        .due_ms = UINT64_MAX,
        .trusted = bytes_of_string("-----BEGIN A-----\n-----END A-----\n"
                                   "-----BEGIN B-----\n-----END B-----\n"),
        .on_renewed = on_renewed};

    renewal_destroy(&renewal);
    assert_int_equal(renewal_create(&options, &renewal), ERR_OK);
    api_rig_run_for(&rig, 5000);
    assert_true(answer_request("Approved"));
    api_rig_run_for(&rig, 60000);
    assert_int_equal(renewals, 1);
    delete_requests();
    run_for_days(1);
    assert_false(answer_request("Approved"));
}
