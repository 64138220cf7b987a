/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/orphans.h"

#include <stdio.h>

#include "base/text.h"
#include "unit/unit.h"

/* A fake node with leftovers of the pods "a" and "b". It completes requests immediately. */
static struct {
    runtime_listed_fn on_container;
    network_listed_fn on_network;
    volumes_listed_fn on_volumes;
    void *data;
    int lists; /* Calls of on_listed. */
    char removed[64];
} node;

static void note_removal(const char *part, const char *pod_uid)
{
    size_t size = strlen(node.removed);

    snprintf(node.removed + size, sizeof node.removed - size, "%s %s;", part, pod_uid);
}

static void list_containers(struct runtime *runtime, runtime_listed_fn on_listed, void *data)
{
    (void)runtime;
    node.on_container = on_listed;
    node.data = data;
}

static void remove_sandbox(
    struct runtime *runtime, const char *pod_uid, runtime_done_fn on_done, void *data)
{
    (void)runtime;
    note_removal("sandbox", pod_uid);
    on_done(data, NULL);
}

static void list_networks(struct network *network, network_listed_fn on_listed, void *data)
{
    (void)network;
    (void)data;
    node.on_network = on_listed;
}

static void stop_network(
    struct network *network, const char *pod_uid, network_done_fn on_done, void *data)
{
    (void)network;
    note_removal("network", pod_uid);
    on_done(data, NULL);
}

static void list_volumes(struct volumes *volumes, volumes_listed_fn on_listed, void *data)
{
    (void)volumes;
    (void)data;
    node.on_volumes = on_listed;
}

static void remove_volumes(
    struct volumes *volumes, const char *pod_uid, volumes_done_fn on_done, void *data)
{
    (void)volumes;
    note_removal("volumes", pod_uid);
    on_done(data, NULL);
}

static void on_listed(void *data)
{
    (void)data;
    node.lists++;
}

static bool is_known(void *data, const char *pod_uid)
{
    return strcmp(pod_uid, data) == 0;
}

TEST(orphans_are_removed_completely)
{
    static const struct runtime_ops runtime_ops = {
        .list = list_containers, .sandbox_remove = remove_sandbox};
    static const struct network_ops network_ops = {.list = list_networks, .pod_stop = stop_network};
    static const struct volumes_ops volumes_ops = {.list = list_volumes, .remove = remove_volumes};
    struct runtime runtime = {.ops = &runtime_ops};
    struct network network = {.ops = &network_ops};
    struct volumes volumes = {.ops = &volumes_ops};
    char known[] = "a";
    struct orphans *orphans;

    assert_int_equal(
        orphans_create(NULL, &runtime, &network, &volumes, on_listed, NULL, &orphans), ERR_OK);
    node.on_container(node.data, &(struct runtime_status){.pod_uid = "a", .id = "1"});
    node.on_container(node.data, NULL);
    node.on_network(node.data, &(struct network_status){.pod_uid = "b"});
    node.on_network(node.data, NULL);
    assert_false(orphans_are_listed(orphans));
    node.on_volumes(node.data, "a");
    node.on_volumes(node.data, "b");
    assert_int_equal(node.lists, 0);
    node.on_volumes(node.data, NULL);
    assert_int_equal(node.lists, 1);
    assert_true(orphans_has(orphans, bytes_of_string("b")));
    assert_false(orphans_has(orphans, bytes_of_string("c")));
    orphans_release_addresses(orphans); /* As for a new podCIDR: the volumes stay. */
    assert_string_equal(node.removed, "sandbox b;network b;");
    assert_true(orphans_has(orphans, bytes_of_string("b")));
    node.removed[0] = '\0';
    orphans_clean(orphans, is_known, known);
    assert_string_equal(node.removed, "sandbox b;network b;volumes b;");
    assert_true(orphans_are_gone(orphans));
    assert_int_equal(orphans_failures(orphans), 0);
    orphans_destroy(&orphans);
}
