/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/lookup.h"
#include "controllers/reaction.h"
#include "schema/builtin.h"
#include "state/object_peek.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define CONFIG_MAP(name)                                                                           \
    "{apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: " name "}}"

static void touch_own(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_CONFIG_MAP) {
        reactor_touch(touch, change_key(change));
    }
}

static enum err hit_a_limit(const struct reactor_input *input, struct reaction *reaction)
{
    (void)input;
    (void)reaction;
    return ERR_TOO_MANY;
}

static void assert_warning(struct crew_rig *rig, const char *name, const char *part)
{
    struct doc event = crew_rig_nth(rig, "events", 0);

    assert_int_equal(crew_rig_count(rig, "events"), 1);
    assert_string_equal(crew_rig_text(rig, &event, "type"), "Warning");
    assert_string_equal(crew_rig_text(rig, &event, "reason"), "FailedReconcile");
    assert_string_equal(crew_rig_text(rig, &event, "involvedObject.name"), name);
    assert_non_null(strstr(crew_rig_text(rig, &event, "message"), part));
}

TEST(a_reconcile_that_hits_a_limit_warns_its_object)
{
    static const struct reactor reactor = {
        .name = "test", .version = 1, .on_change = touch_own, .react = hit_a_limit};
    struct crew_rig rig;

    crew_rig_lead(&rig, (const struct reactor *[]){&reactor}, 1);
    crew_rig_put(&rig, CONFIG_MAP("a"));
    crew_rig_settle(&rig);
    assert_warning(&rig, "a", "2 MiB");
    crew_rig_deinit(&rig);
}

static void touch_shared(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)change;
    (void)view;
    if (kind->builtin == KIND_CONFIG_MAP) {
        reactor_touch(touch, bytes_of_string("all"));
    }
}

/* The update of "bad" is refused for its key. */
static enum err fill_all(const struct reactor_input *input, struct reaction *reaction)
{
    static const char *const names[] = {"bad", "good"};
    struct tree tree;

    tree_init(&tree, input->arena);
    reaction->is_separate = true;
    for (int i = 0; i < 2; i++) {
        struct object_key key = object_key_of("", "configmaps", "default", names[i]);
        const struct object *object;
        struct doc doc;

        assert_int_equal(lookup_object(input, &key, &doc, &object), ERR_OK);
        if (object != NULL) {
            tree_set(&tree, tree_object_in(&tree, &doc, "data"), i == 0 ? "no key" : "key",
                doc_text("value"));
            assert_int_equal(
                reaction_decide(reaction, DECISION_UPDATE, builtin_kind(KIND_CONFIG_MAP), doc),
                ERR_OK);
        }
    }
    return tree.err;
}

TEST(one_refused_decision_does_not_delay_the_others)
{
    static const struct reactor reactor = {
        .name = "test", .version = 1, .on_change = touch_shared, .react = fill_all};
    struct crew_rig rig;
    struct doc good;

    crew_rig_lead(&rig, (const struct reactor *[]){&reactor}, 1);
    crew_rig_put(&rig, CONFIG_MAP("bad"));
    for (int i = 0; i < 20; i++) {
        crew_rig_wait(&rig, 10000);
    }
    assert_warning(&rig, "bad", "no key");
    crew_rig_put(&rig, CONFIG_MAP("good"));
    crew_rig_settle(&rig);
    good = crew_rig_get(&rig, "configmaps", "good");
    assert_string_equal(crew_rig_text(&rig, &good, "data.key"), "value");
    crew_rig_deinit(&rig);
}

static void touch_terminating(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_NAMESPACE &&
        object_peek_has(change->after, "metadata", "deletionTimestamp")) {
        reactor_touch(touch, change_key(change));
    }
}

TEST(the_warning_of_a_stuck_namespace_is_in_that_namespace)
{
    static const struct reactor reactor = {
        .name = "test", .version = 1, .on_change = touch_terminating, .react = hit_a_limit};
    struct crew_rig rig;
    struct doc event;

    crew_rig_lead(&rig, (const struct reactor *[]){&reactor}, 1);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Namespace, metadata: {name: going, "
                       "deletionTimestamp: '2026-01-01T00:00:00Z', finalizers: [example.com/x]}}");
    crew_rig_settle(&rig);
    assert_warning(&rig, "going", "2 MiB");
    event = crew_rig_nth(&rig, "events", 0);
    assert_string_equal(crew_rig_text(&rig, &event, "metadata.namespace"), "going");
    crew_rig_deinit(&rig);
}

static enum err fail_always(const struct reactor_input *input, struct reaction *reaction)
{
    (void)input;
    (void)reaction;
    return ERR_UNAVAILABLE;
}

TEST(any_error_that_recurs_warns_its_object)
{
    static const struct reactor reactor = {
        .name = "test", .version = 1, .on_change = touch_own, .react = fail_always};
    struct crew_rig rig;

    crew_rig_lead(&rig, (const struct reactor *[]){&reactor}, 1);
    crew_rig_put(&rig, CONFIG_MAP("a"));
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "events"), 0);
    for (int i = 0; i < 5; i++) {
        crew_rig_wait(&rig, 10000);
    }
    assert_warning(&rig, "a", "unavailable");
    crew_rig_deinit(&rig);
}
