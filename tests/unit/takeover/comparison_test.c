/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/comparison.h"

#include "base/auto.h"
#include "base/text.h"
#include "support/api_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define DEFAULT "/api/v1/namespaces/default/"

static struct api_rig rig;

static void request(const char *method, const char *path, const char *body)
{
    struct api_answer answer;

    api_rig_request(&rig, method, path, "", bytes_of_string(body), &answer);
    assert_in_range(answer.code, 200, 201);
    api_answer_deinit(&answer);
}

TEST(changed_missing_and_additional_objects_are_reported)
{
    AUTO(view_release) struct view *view = NULL;
    struct findings findings = {.tree = *yaml_doc_tree()};
    AUTO(cluster_copy_deinit) struct cluster_copy copy = {.findings = &findings};
    struct json_client client;
    struct error error;
    struct comparison comparison = {.source = &client,
        .target = &client,
        .target_name = "it",
        .revision = UINT64_MAX,
        .severity = FINDING_LOSS,
        .decisions_max = 10,
        .findings = &findings};

    api_rig_init(&rig, NULL);
    api_rig_make_cluster(&rig);
    request("POST", "/api/v1/nodes", "{\"metadata\":{\"name\":\"n\"}}");
    request("POST", DEFAULT "configmaps", "{\"metadata\":{\"name\":\"a\"},\"data\":{\"k\":\"1\"}}");
    request("POST", DEFAULT "serviceaccounts", "{\"metadata\":{\"name\":\"s\"}}");
    request("POST", DEFAULT "pods",
        "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"nodeName\":\"n\",\"serviceAccountName\":\"s\","
        "\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}");
    assert_int_equal(
        json_client_open(&client, rig.world.env, front_address(rig.front), NULL, &error), ERR_OK);
    copy.env = client.env;
    copy.client = client.client;
    assert_int_equal(cluster_copy_read(&copy, NULL, &error), ERR_OK);
    view = cluster_copy_view(&copy);
    comparison.expected = view;
    assert_int_equal(comparison_lists(&comparison), ERR_OK);
    assert_int_equal(comparison_access(&comparison), ERR_OK);
    assert_int_equal(comparison.objects, copy.objects.count);
    assert_in_range(comparison.decisions, 5, 10);
    assert_int_equal(findings.lines[FINDING_BLOCKER].count + findings.lines[FINDING_LOSS].count, 0);

    request(
        "PUT", DEFAULT "configmaps/a", "{\"metadata\":{\"name\":\"a\"},\"data\":{\"k\":\"2\"}}");
    request("POST", DEFAULT "configmaps", "{\"metadata\":{\"name\":\"b\"}}");
    request("DELETE", DEFAULT "pods/p?gracePeriodSeconds=0", "");
    assert_int_equal(comparison_lists(&comparison), ERR_OK);
    assert_int_equal(findings.lines[FINDING_LOSS].count, 1);
    yaml_doc_assert_text((const char *)findings.lines[FINDING_LOSS].elements[0].text,
        "configmaps default/a: it changes or drops .");
    yaml_doc_assert(&findings.lines[FINDING_BLOCKER],
        "['it does not list pods default/p', 'only it lists configmaps default/b', 'it lists 0 of "
        "the 1 pods of the node n, and 0 others']");
    json_client_close(&client);
    api_rig_deinit(&rig);
}

TEST(a_repeated_comparison_checks_the_newer_objects_and_the_counts)
{
    AUTO(view_release) struct view *view = NULL;
    struct findings findings = {.tree = *yaml_doc_tree()};
    AUTO(cluster_copy_deinit) struct cluster_copy copy = {.findings = &findings};
    struct json_client client;
    struct error error;
    struct comparison comparison = {.target = &client,
        .target_name = "it",
        .revision = UINT64_MAX,
        .severity = FINDING_LOSS,
        .findings = &findings};

    api_rig_init(&rig, NULL);
    api_rig_make_cluster(&rig);
    for (int i = 0; i <= 100; i++) {
        request("POST", DEFAULT "configmaps",
            (const char *)text_format(
                findings.tree.arena, "{\"metadata\":{\"name\":\"m%d\"},\"data\":{\"k\":\"1\"}}", i)
                .base);
    }
    assert_int_equal(
        json_client_open(&client, rig.world.env, front_address(rig.front), NULL, &error), ERR_OK);
    copy.env = client.env;
    copy.client = client.client;
    assert_int_equal(cluster_copy_read(&copy, NULL, &error), ERR_OK);
    view = cluster_copy_view(&copy);
    comparison.expected = view;
    comparison.compared_revision = copy.revision - 1;
    request("PUT", DEFAULT "configmaps/m0", "{\"metadata\":{\"name\":\"m0\"}}");
    request("PUT", DEFAULT "configmaps/m100", "{\"metadata\":{\"name\":\"m100\"}}");
    assert_int_equal(comparison_lists(&comparison), ERR_OK);
    assert_int_equal(findings.lines[FINDING_LOSS].count, 1);
    yaml_doc_assert_text(
        (const char *)findings.lines[FINDING_LOSS].elements[0].text, "default/m100");

    request("DELETE", DEFAULT "configmaps/m1", "");
    assert_int_equal(comparison_lists(&comparison), ERR_OK);
    yaml_doc_assert(&findings.lines[FINDING_BLOCKER], "['it does not list configmaps default/m1']");
    json_client_close(&client);
    api_rig_deinit(&rig);
}
