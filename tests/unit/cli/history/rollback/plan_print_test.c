/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/rollback/plan_print.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

TEST(a_dry_run_has_a_line_for_each_field)
{
    static const char yaml[] =
        "changes: [{action: change, kind: job, name: a, namespace: shop, fields: ["
        "{path: spec.x, before: 1, after: 2}, {path: spec.y, after: 3}]}]\n"
        "consequences: [{effect: unschedulablePods, kind: job, name: a, pods: 1, why: no room}]";
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    FILE *real = stdout;
    struct doc answer;
    char *text = NULL;
    size_t size;

    assert_int_equal(doc_yaml_decode(bytes_of_string(yaml), &arena, &answer, NULL), ERR_OK);
    stdout = open_memstream(&text, &size);
    plan_print(
        &(struct plan_print){.arena = &arena, .has_namespaces = true, .has_all_fields = true},
        &answer);
    (void)fclose(stdout);
    stdout = real;
    assert_string_equal(text, "change    job/a -n shop\n"
                              "            spec.x: 1 → 2\n"
                              "            spec.y: + 3\n"
                              "Consequences:\n"
                              "PENDING   job/a  1 pod would not fit: no room\n");
    free(text);
}

TEST(a_consequence_in_another_namespace_has_its_namespace)
{
    const struct doc *answer =
        yaml_doc("{changes: [{action: delete, kind: job, name: a, namespace: shop}], consequences: "
                 "[{effect: unschedulablePods, kind: job, name: a, namespace: other, pods: 1}]}");
    FILE *real = stdout;
    char *text = NULL;
    size_t size;

    stdout = open_memstream(&text, &size);
    plan_print(&(struct plan_print){.arena = yaml_doc_arena()}, answer);
    (void)fclose(stdout);
    stdout = real;
    assert_non_null(strstr(text, "job/a -n other"));
    free(text);
}

TEST(a_custom_kind_with_a_built_in_name_has_its_group)
{
    const struct doc *custom = yaml_doc("{group: example.com, resource: jobs, kind: job, name: a}");
    const struct doc *built_in = yaml_doc("{group: batch, resource: jobs, kind: job, name: a}");

    assert_true(text_is(plan_print_type(custom, yaml_doc_arena()), "job.example.com"));
    assert_true(text_is(plan_print_type(built_in, yaml_doc_arena()), "job"));
}

TEST(only_a_complete_check_for_breakage_passes)
{
    static const char *const unchecked[] = {"{breakage: [], staleSince: T}",
        "{breakage: [], incomplete: true}", "{breakage: [], mirror: true, refused: 1}",
        "{breakage: [], uncertain: [{check: Unreadable}]}",
        "{breakage: [], notChecked: [{reason: unreadable}]}"};
    struct error error = {0};

    assert_int_equal(plan_print_check_breakage(yaml_doc("breakage: []"), false, &error), ERR_OK);
    assert_int_equal(plan_print_check_breakage(yaml_doc("{}"), false, &error), ERR_VERSION);
    for (size_t i = 0; i < sizeof unchecked / sizeof unchecked[0]; i++) {
        assert_int_equal(
            plan_print_check_breakage(yaml_doc("%s", unchecked[i]), false, &error), ERR_CONFLICT);
    }
}

TEST(only_the_strict_check_needs_the_verdict_fine)
{
    const struct doc *uncertain = yaml_doc("{breakage: [], verdict: uncertain}");
    struct error error = {0};

    assert_int_equal(plan_print_check_breakage(yaml_doc("verdict: fine"), true, &error), ERR_OK);
    assert_int_equal(plan_print_check_breakage(uncertain, false, &error), ERR_OK);
    assert_int_equal(plan_print_check_breakage(uncertain, true, &error), ERR_CONFLICT);
    assert_int_equal(
        plan_print_check_breakage(yaml_doc("breakage: []"), true, &error), ERR_VERSION);
}
