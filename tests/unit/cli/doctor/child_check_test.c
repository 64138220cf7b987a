/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/child_check.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct doctor_finding findings[CHILD_HEALTH_KINDS + 1];
static size_t count;

static void on_finding(void *data, const struct doctor_finding *finding)
{
    (void)data;
    findings[count++] = *finding;
}

static void add_and_report(struct child_check *check, const char *name, const char *runtime,
    const char *ready, const char *failed)
{
    child_check_add(check, bytes_of_string(name),
        yaml_doc("{metadata: {annotations: {" CHILD_HEALTH_ANNOTATION ": '%s'}}, status: {"
                 "nodeInfo: {containerRuntimeVersion: '%s'}, "
                 "conditions: [{type: Ready, status: '%s'}]}}",
            failed, runtime, ready));
    count = 0;
    child_check_report(check, on_finding, NULL);
}

TEST(nothing_is_called_fine_on_a_node_that_does_not_report)
{
    struct child_check check = {0};

    add_and_report(&check, "a", "containerd://1.6.0", "True", "");
    assert_int_equal(count, 0);
    add_and_report(&check, "c", "reckon://0.10.0", "Unknown", "");
    assert_int_equal(count, 1);
    assert_string_equal(findings[0].text, "unknown on 1 of 1 nodes, whose agent is silent");
}

TEST(each_kind_is_reported_with_its_worst_node)
{
    struct child_check check = {0};

    add_and_report(&check, "a", "reckon://0.10.0", "True", "reckon-dns=replaced");
    add_and_report(&check, "b", "reckon://1.0.0", "False", "reckon-dns=down,reckon-pull=replaced");
    assert_int_equal(count, 3);
    assert_int_equal(findings[0].state, DOCTOR_ERROR);
    assert_string_equal(findings[0].text, "reckon-dns on b has failed, and no replacement has "
                                          "answered yet (it has failed on 2 nodes)");
    assert_int_equal(findings[1].state, DOCTOR_WARNING);
    yaml_doc_assert_text(findings[1].text, "reckon-pull on b has failed in the last 10 minutes");
    assert_string_equal(findings[2].text,
        "no failure in the last 10 minutes: reckon-health, reckon-inflate, reckon-probes, "
        "reckon-resolver, reckon-unpack");
}

TEST(delayed_pulls_are_reported_with_the_node_where_most_wait)
{
    struct child_check check = {0};

    add_and_report(&check, "a", "reckon://0.10.0", "True", "slow-pulls=1");
    add_and_report(&check, "b", "reckon://0.10.0", "True", "slow-pulls=2,waiting-pulls=3");
    add_and_report(&check, "c", "reckon://0.10.0", "True", "waiting-pulls=1");
    assert_int_equal(count, 2);
    assert_int_equal(findings[0].state, DOCTOR_WARNING);
    assert_string_equal(findings[0].text,
        "image pulls on b have taken over a minute: 2 running, 3 waiting for others "
        "(pulls are delayed on 3 nodes)");
}
