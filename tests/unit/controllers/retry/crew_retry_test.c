/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/retry/crew_retry.h"

#include "base/text.h"
#include "controllers/reaction.h"
#include "schema/builtin.h"
#include "state/object_doc.h"
#include "support/case_text.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

enum { KEYS = 50 };

static struct crew_rig rig;
static enum err result;     /* What every reconcile returns. */
static bool has_shared_key; /* The key names no object. */
static bool has_pool;       /* All keys write one object. */
static bool creates_secret;
static unsigned reconciles;

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_CONFIG_MAP) {
        reactor_touch(touch, has_shared_key ? bytes_of_string("queue") : change_key(change));
    }
}

/* Leave the key's name in the ConfigMap "pool", unless it is there. */
static enum err join_pool(const struct reactor_input *input, struct reaction *reaction)
{
    struct tree tree = {.arena = input->arena};
    struct object_key key, pool = object_key_of("", "configmaps", "default", "pool");
    struct doc doc, *data;

    assert_int_equal(object_key_decode(input->key, &key), ERR_OK);
    assert_int_equal(object_doc_of(view_get(input->view, &pool), builtin_kind(KIND_CONFIG_MAP), 0,
                         input->arena, &doc),
        ERR_OK);
    data = tree_object_in(&tree, &doc, "data");
    if (text_is(key.name, "pool") || doc_get(data, key.name) != NULL) {
        return ERR_OK;
    }
    tree_set_bytes(&tree, data, key.name, doc_text("taken"));
    return reaction_decide(reaction, DECISION_UPDATE, builtin_kind(KIND_CONFIG_MAP), doc);
}

static enum err react(const struct reactor_input *input, struct reaction *reaction)
{
    reconciles++;
    if (creates_secret) {
        return input->refusal.size > 0
                   ? ERR_OK
                   : reaction_decide(reaction, DECISION_CREATE, builtin_kind(KIND_SECRET),
                         *yaml_doc("{metadata: {namespace: default, name: s}}"));
    }
    return has_pool ? join_pool(input, reaction) : result;
}

static int setup(void **cmocka_state)
{
    static const struct reactor reactor = {
        .name = "test", .version = 1, .on_change = on_change, .react = react};

    (void)cmocka_state;
    result = ERR_CONFLICT;
    has_shared_key = has_pool = creates_secret = false;
    reconciles = 0;
    crew_rig_lead(&rig, (const struct reactor *[]){&reactor}, 1);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Namespace, metadata: {name: kube-system}}");
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static void start(int keys)
{
    for (int i = 0; i < keys; i++) {
        crew_rig_put(&rig,
            PRINTED(
                "{apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: m%d}}", i));
    }
    crew_rig_settle(&rig);
}

static void pass_seconds(int seconds)
{
    for (int i = 0; i < seconds; i++) {
        crew_rig_wait(&rig, 1000);
    }
}

static struct crew_retry_report report(void)
{
    struct crew_retry_report out;

    crew_retry_report(rig.crew, &out);
    return out;
}

TEST_WITH(losers_of_a_race_come_back_within_a_second_and_not_together, setup, teardown)
{
    start(KEYS);
    assert_int_equal(reconciles, 5 * KEYS);
    for (int second = 0; second < 50; second++) {
        unsigned before = reconciles;

        for (int tenth = 0; tenth < 10; tenth++) {
            unsigned earlier = reconciles;

            crew_rig_wait(&rig, 100);
            assert_true(reconciles - earlier < KEYS);
        }
        assert_true(reconciles - before >= KEYS);
    }
    assert_int_equal(report().controllers[0].conflicts, reconciles);
    assert_int_equal(report().stalled, 0);
    assert_int_equal(crew_rig_count(&rig, "events"), 0);
}

TEST_WITH(keys_that_compete_for_one_object_take_turns_without_waiting, setup, teardown)
{
    struct doc pool;

    has_pool = true;
    crew_rig_put(
        &rig, "{apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: pool}}");
    start(KEYS);
    pool = crew_rig_get(&rig, "configmaps", "pool");
    assert_int_equal(tree_count(tree_at(&pool, "data")), KEYS);
    assert_in_range(report().controllers[0].conflicts, KEYS - 1, 4 * KEYS);
}

TEST_WITH(a_minute_of_conflicts_is_reported_until_a_reconcile_succeeds, setup, teardown)
{
    struct doc event;
    unsigned before;

    start(1);
    pass_seconds(62);
    event = crew_rig_nth(&rig, "events", 0);
    assert_string_equal(crew_rig_text(&rig, &event, "involvedObject.name"), "m0");
    assert_string_equal(crew_rig_text(&rig, &event, "message"),
        "reconciling /configmaps/default/m0 has failed for a minute or longer: other writes keep "
        "conflicting with it");
    assert_int_equal(report().controllers[0].stalled, 1);
    assert_string_equal(
        report().example, PRINTED("test: /configmaps/default/m0: %s", err_text(ERR_CONFLICT)));
    before = reconciles;
    pass_seconds(60);
    assert_in_range(reconciles - before, 1, 2);
    result = ERR_OK;
    pass_seconds(30);
    assert_int_equal(report().stalled, 0);
}

TEST_WITH(a_key_without_an_object_is_reported_on_kube_system, setup, teardown)
{
    struct doc event;

    has_shared_key = true;
    result = ERR_UNAVAILABLE;
    start(1);
    pass_seconds(90);
    event = crew_rig_nth(&rig, "events", 0);
    assert_string_equal(crew_rig_text(&rig, &event, "involvedObject.name"), "kube-system");
    crew_end(rig.crew);
    assert_int_equal(report().stalled, 0);
}

TEST_WITH(a_failure_with_its_own_event_gets_no_second_one, setup, teardown)
{
    result = ERR_TOO_MANY;
    start(1);
    pass_seconds(90);
    assert_int_equal(report().stalled, 1);
    assert_int_equal(crew_rig_count(&rig, "events"), 1);
}

TEST_WITH(a_write_that_stays_refused_is_stalled_until_it_is_allowed, setup, teardown)
{
    creates_secret = true;
    crew_rig_put(&rig, "{apiVersion: v1, kind: ResourceQuota, metadata: {namespace: default, name: "
                       "q}, spec: {hard: {secrets: '0'}}}");
    start(1);
    pass_seconds(50);
    assert_int_equal(report().stalled, 0);
    pass_seconds(50);
    assert_string_equal(report().example, "test: /configmaps/default/m0: a write is refused");
    crew_rig_drop(&rig, "resourcequotas", "q");
    pass_seconds(31);
    assert_int_equal(crew_rig_count(&rig, "secrets"), 1);
    assert_int_equal(report().stalled, 0);
}

TEST_WITH(a_terminating_namespace_stalls_nothing, setup, teardown)
{
    result = ERR_FORBIDDEN;
    start(1);
    pass_seconds(90);
    assert_int_equal(rig.failures, 0); /* Nothing is logged. */
    assert_int_equal(report().stalled, 0);
}
