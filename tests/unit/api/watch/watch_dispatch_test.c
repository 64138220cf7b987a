/* SPDX-License-Identifier: Apache-2.0 */
#include "api/watch/watch_dispatch.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/env_sim.h"
#include "base/pack.h"
#include "unit/unit.h"

enum { WATCHES = WATCH_DISPATCH_BURST_WATCHES };

struct watch {
    struct watch_subscription subscription;
    struct watch_dispatch *dispatch;
    uint32_t pending; /* The number of events to send. */
    unsigned woken, served;
};

struct rig {
    struct env_sim *sim;
    struct watch_dispatch dispatch;
    struct watch watches[WATCHES];
    unsigned count;
};

static void on_woken(struct watch_subscription *subscription)
{
    LIST_ITEM(subscription, struct watch, subscription)->woken++;
}

static uint32_t on_due(struct watch_subscription *subscription)
{
    struct watch *watch = LIST_ITEM(subscription, struct watch, subscription);
    uint32_t events = watch->pending;

    watch->pending = 0;
    watch->served++;
    watch_dispatch_park(watch->dispatch, subscription);
    return events;
}

static int set_up(void **cmocka_state)
{
    static const struct watch_dispatch_ops ops = {.on_woken = on_woken, .on_due = on_due};
    static struct rig rig;

    rig = (struct rig){0};
    assert_int_equal(env_sim_create(1, &rig.sim), ERR_OK);
    watch_dispatch_init(&rig.dispatch, env_sim_host_env(env_sim_host_create(rig.sim, "a")), &ops);
    *cmocka_state = &rig;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;

    for (unsigned i = 0; i < rig->count; i++) {
        watch_dispatch_remove(&rig->dispatch, &rig->watches[i].subscription);
    }
    watch_dispatch_deinit(&rig->dispatch);
    env_sim_destroy(&rig->sim);
    return 0;
}

static void add(struct rig *rig, struct object_key key, const char *node)
{
    struct watch *watch = &rig->watches[rig->count++];
    struct bytes name = bytes_of_string(node == NULL ? "" : node);

    watch->dispatch = &rig->dispatch;
    watch_dispatch_add(&rig->dispatch, &watch->subscription, &key, node == NULL ? NULL : &name);
    watch_dispatch_park(&rig->dispatch, &watch->subscription);
}

/* NULL without a node. */
static struct object *make_object(const struct object_key *key, const char *node)
{
    static const uint8_t uid[OBJECT_UID_SIZE];
    AUTO(buffer_deinit) struct buffer body = {.size_max = 100};
    struct object_key_bytes encoded;
    struct pack_writer writer;

    if (node == NULL) {
        return NULL;
    }
    pack_writer_init(&writer, &body);
    pack_write_map(&writer, 1);
    pack_write_str(&writer, bytes_of_string("spec"));
    pack_write_map(&writer, 1);
    pack_write_str(&writer, bytes_of_string("nodeName"));
    pack_write_str(&writer, bytes_of_string(node));
    assert_int_equal(object_key_encode(key, &encoded), ERR_OK);
    return object_create(&(struct object_parts){.key = object_key_bytes_of(&encoded),
        .uid = uid,
        .revision = 1,
        .body = buffer_bytes(&body)});
}

/* Returns a bit for each watch that was woken. */
static unsigned change(struct rig *rig, struct object_key key, const char *from, const char *to)
{
    AUTO(change_list_deinit) struct change_list changes = {0};
    unsigned woken = 0;

    change_list_append(&changes,
        (struct change){.before = make_object(&key, from), .after = make_object(&key, to)});
    watch_dispatch_wake(&rig->dispatch, &changes);
    watch_dispatch_run(&rig->dispatch);
    for (unsigned i = 0; i < rig->count; i++) {
        woken |= rig->watches[i].woken << i;
        rig->watches[i].woken = 0;
    }
    return woken;
}

TEST_WITH(a_change_wakes_the_watches_that_it_concerns, set_up, tear_down)
{
    enum { ALL = 1, IN_A = 2, NAMED = 4, ON_N1 = 8, UNBOUND = 16, SECRETS = 32, EVERY = 63 };
    struct rig *rig = *cmocka_state;

    add(rig, object_key_of("", "pods", "", ""), NULL);
    add(rig, object_key_of("", "pods", "a", ""), NULL);
    add(rig, object_key_of("", "pods", "a", "p"), NULL);
    add(rig, object_key_of("", "pods", "", ""), "n1");
    add(rig, object_key_of("", "pods", "", ""), "");
    add(rig, object_key_of("", "secrets", "", ""), NULL);
    assert_int_equal(change(rig, object_key_of("", "pods", "b", "q"), NULL, "n2"), ALL);
    assert_int_equal(change(rig, object_key_of("", "pods", "a", "q"), "n2", "n2"), ALL | IN_A);
    assert_int_equal(change(rig, object_key_of("", "pods", "a", "p"), "", "n1"), EVERY - SECRETS);
    assert_int_equal(change(rig, object_key_of("", "pods", "b", "q"), "n1", NULL), ALL | ON_N1);
    assert_int_equal(change(rig, object_key_of("", "pods", "b", "p"), "n2", "n2"), ALL);
    assert_int_equal(change(rig, object_key_of("", "secrets", "a", "p"), "", ""), SECRETS);
    assert_int_equal(change(rig, object_key_of("", "namespaces", "", "a"), "", ""), 0);
    assert_int_equal(change(rig, object_key_of("", "namespaces", "", "a"), "", NULL), EVERY);
    assert_int_equal(
        change(rig, object_key_of("apiextensions.k8s.io", "customresourcedefinitions", "", "a.b"),
            "", ""),
        EVERY);
    assert_int_equal(rig->watches[5].served, 3);
}

/* Each woken watch reads all changes of the entry, which may be the renewals of thousands of nodes.
 */
TEST_WITH(changes_of_other_objects_wake_no_watch, set_up, tear_down)
{
    enum { NODES = 20000 };
    struct rig *rig = *cmocka_state;

    add(rig, object_key_of("", "services", "", ""), NULL);
    add(rig, object_key_of("", "nodes", "", "n1"), NULL);
    add(rig, object_key_of("", "pods", "", ""), "n1");
    add(rig, object_key_of("coordination.k8s.io", "leases", "kube-node-lease", "n1"), NULL);
    for (unsigned i = 0; i < NODES; i++) {
        char name[16];

        (void)snprintf(name, sizeof name, "n%u", i);
        assert_int_equal(
            change(rig, object_key_of("coordination.k8s.io", "leases", "kube-node-lease", name), "",
                ""),
            i == 1 ? 8 : 0);
    }
}

static void send_to_all(struct rig *rig, uint32_t events)
{
    for (unsigned i = 0; i < rig->count; i++) {
        rig->watches[i].pending += events;
    }
    (void)change(rig, object_key_of("", "pods", "a", "p"), "", "");
}

TEST_WITH(only_a_burst_to_many_watches_is_delayed, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    const struct watch *first = &rig->watches[0];

    while (rig->count < WATCHES - 1) {
        add(rig, object_key_of("", "pods", "", ""), NULL);
    }
    send_to_all(rig, 5);
    add(rig, object_key_of("", "pods", "", ""), NULL);
    send_to_all(rig, 1);
    send_to_all(rig, 2);
    assert_int_equal(first->served, 3);
    send_to_all(rig, 1);
    send_to_all(rig, 1);
    assert_int_equal(first->served, 3);
    env_sim_run_until(rig->sim, ENV_SIM_SECOND);
    assert_int_equal(first->served, 4);
    assert_int_equal(first->pending, 0);
    send_to_all(rig, 2); /* The timer of this burst ends with the last watch. */
    assert_int_equal(first->served, 5);
}
