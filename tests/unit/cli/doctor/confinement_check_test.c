/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/confinement_check.h"

#include "agent/confinement/confinement_linux.h"
#include "agent/node_doc.h"
#include "unit/unit.h"

static void on_finding(void *data, const struct doctor_finding *finding)
{
    *(struct doctor_finding *)data = *finding;
}

static void add_node(struct confinement_check *check, const char *name, unsigned steps)
{
    struct arena arena = {.size_max = 1 << 16};
    struct tree tree = {.arena = &arena};
    const struct node_doc_facts facts = {.name = name};
    struct doc node = doc_object();
    struct doc metadata = node_doc_metadata(
        &tree, &facts, steps != 0 ? &(struct node_doc_children){steps, ""} : NULL);

    tree_set(&tree, &node, "metadata", metadata);
    confinement_check_add(check, bytes_of_string(name), &node);
    arena_deinit(&arena);
}

TEST(skipped_steps_are_a_warning_that_names_a_node)
{
    struct confinement_check check = {0};
    struct doctor_finding finding = {0};

    add_node(&check, "a", 0);
    confinement_check_report(&check, on_finding, &finding);
    assert_null(finding.name);
    add_node(&check, "b", CONFINEMENT_USER);
    add_node(&check, "c", CONFINEMENT_ROOT | CONFINEMENT_SECCOMP);
    confinement_check_report(&check, on_finding, &finding);
    assert_int_equal(finding.state, DOCTOR_WARNING);
    assert_non_null(strstr(finding.text, "forbids: root,seccomp (2 nodes skip a step)"));
    assert_string_equal(finding.next, "kubectl describe node c");
}
