/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "controllers/lookup.h"
#include "controllers/workload/template_history.h"
#include "schema/builtin.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_init(&rig, (const struct reactor *const[]){NULL}, 0);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static bool is_never_needed(void *data, const struct template_revision *revision)
{
    (void)data;
    (void)revision;
    return false;
}

/* Set the DaemonSet's image, sync its history, and return the revision number. */
static int64_t roll(const char *image, int64_t limit)
{
    static struct reaction reaction;
    struct object_key key = object_key_of("apps", "daemonsets", "default", "a");
    struct reactor_input input = {.arena = &rig.arena};
    struct tree tree;
    struct template_history history = {.input = &input, .reaction = &reaction, .tree = &tree};
    const struct object *object;
    struct view *view;
    struct doc owner;
    char yaml[512];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: a}, spec: {selector: "
        "{matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: "
        "[{name: c, image: %s}]}}}}",
        image);
    crew_rig_put(&rig, yaml);
    view = state_view(rig.state);
    input.view = view;
    reaction = (struct reaction){0};
    tree_init(&tree, &rig.arena);
    assert_int_equal(lookup_object(&input, &key, &owner, &object), ERR_OK);
    assert_int_equal(
        template_history_sync(&history, builtin_kind(KIND_DAEMON_SET), &owner, object), ERR_OK);
    assert_int_equal(template_history_clean(&history, limit, is_never_needed, NULL), ERR_OK);
    view_release(&view);
    for (uint32_t i = 0; i < reaction.decisions_count; i++) {
        struct doc doc = reaction.decisions[i].doc;

        if (reaction.decisions[i].kind == DECISION_DELETE) {
            crew_rig_drop(&rig, "controllerrevisions", crew_rig_text(&rig, &doc, "metadata.name"));
        } else {
            crew_rig_put_doc(&rig, builtin_kind(KIND_CONTROLLER_REVISION), doc);
        }
    }
    return history.present.number;
}

TEST_WITH(a_restored_template_gets_the_highest_revision_number, setup, teardown)
{
    assert_int_equal(roll("one", 10), 1);
    assert_int_equal(roll("one", 10), 1);
    assert_int_equal(roll("two", 10), 2);
    assert_int_equal(roll("one", 10), 3);
    assert_int_equal(crew_rig_count(&rig, "controllerrevisions"), 2);
}

TEST_WITH(only_the_newest_revisions_are_kept, setup, teardown)
{
    (void)roll("one", 1);
    (void)roll("two", 1);
    (void)roll("three", 1);
    assert_int_equal(roll("four", 1), 4);
    assert_int_equal(crew_rig_count(&rig, "controllerrevisions"), 2);
}
