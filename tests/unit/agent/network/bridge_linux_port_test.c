/* SPDX-License-Identifier: Apache-2.0 */
/* Whether pods of a node reach one another on the bridge, or by way of the node. */
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/network/bridge_linux_impl.h"
#include "agent/network/nftables_linux.h"
#include "base/beacon.h"
#include "support/bridge_rig.h"
#include "support/unit/wrap.h"
#include "unit/unit.h"

#define FILTERS "/proc/sys/net/bridge/bridge-nf-call-iptables"

static const char *const uids[] = {"00000000-0000-0000-0000-00000000000a",
    "00000000-0000-0000-0000-00000000000b", "00000000-0000-0000-0000-00000000000c"};

static char read_digit(const char *path)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);
    char digit = '?';

    if (file >= 0) {
        assert_int_equal(read(file, &digit, 1), 1);
        close(file);
    }
    return digit;
}

static void require_filters(void)
{
    if (read_digit(FILTERS) == '?') {
        print_message("not tested: this kernel cannot filter on bridges\n");
        skip();
    }
}

/* Affects only the test's network namespace. */
static void set_filters(char digit)
{
    int file = open(FILTERS, O_WRONLY | O_CLOEXEC);

    assert_true(file >= 0);
    assert_int_equal(write(file, &digit, 1), 1);
    close(file);
}

/* Whether the kernel reports the pod's bridge port as isolated. */
static char is_apart(const struct bridge_rig *rig, const char *uid)
{
    char name[IF_NAMESIZE];
    char path[256];

    bridge_link_name(uid, name);
    snprintf(path, sizeof path, "%s/sys/class/net/%s/brport/isolated", rig->dir, name);
    return read_digit(path);
}

TEST_WITH(
    ports_follow_whether_the_kernel_filters_on_bridges, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct bridge_rig *rig = *cmocka_state;
    char sys[128];

    require_filters();
    snprintf(sys, sizeof sys, "%s/sys", rig->dir);
    assert_int_equal(mkdir(sys, 0700), 0);
    assert_int_equal(mount("sysfs", sys, "sysfs", 0, NULL), 0);
    set_filters('0');
    bridge_rig_configure(rig, "10.244.1.0/24");
    bridge_rig_start(rig, uids[0], NULL);
    assert_int_equal(is_apart(rig, uids[0]), '1');
    /* The change is applied to all ports when the next pod starts. */
    set_filters('1');
    bridge_rig_start(rig, uids[1], NULL);
    assert_int_equal(is_apart(rig, uids[0]), '0');
    assert_int_equal(is_apart(rig, uids[1]), '0');
    /* Our bridge keeps filtering. */
    set_filters('0');
    bridge_rig_start(rig, uids[2], NULL);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(is_apart(rig, uids[i]), '0');
    }
    snprintf(sys, sizeof sys, "%s/sys/class/net/reckon0/bridge/nf_call_iptables", rig->dir);
    assert_int_equal(read_digit(sys), '1');
}

/* Start a listening pod, and then a second one. Returns the listener. */
static int start_pair(struct bridge_rig *rig, const char *cidrs, uint16_t *out_port)
{
    int listener;

    require_filters();
    set_filters('1');
    bridge_rig_configure(rig, cidrs);
    bridge_rig_start(rig, uids[0], NULL);
    listener = bridge_rig_listen(rig, rig->netns, out_port);
    bridge_rig_start(rig, uids[1], NULL);
    bridge_rig_assert_connects(rig, rig->netns, "10.244.1.2", *out_port, listener);
    return listener;
}

/* Duplicate address detection delays a link-local address by up to 2 s, or 20 attempts. */
static bool reaches_link_local(struct bridge_rig *rig, uint16_t port, int attempts)
{
    const struct sockaddr_in6 first = bridge_rig_place("fe80::858:aff:fef4:102", port);
    const struct timeval timeout = {.tv_usec = 20000};
    bool is_connected = false;

    for (int i = 0; i < attempts && !is_connected; i++) {
        int client = bridge_rig_socket(rig, rig->netns);

        assert_int_equal(setsockopt(client, SOL_SOCKET, SO_BINDTODEVICE, "eth0", 5), 0);
        assert_int_equal(setsockopt(client, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout), 0);
        is_connected = connect(client, (const struct sockaddr *)&first, sizeof first) == 0;
        close(client);
        posix_world_run_for(&rig->world, 100);
    }
    return is_connected;
}

TEST_WITH(ipv4_pods_have_no_link_local_path, bridge_rig_set_up, bridge_rig_tear_down)
{
    uint16_t port;
    int listener = start_pair(*cmocka_state, "10.244.1.0/24", &port);

    assert_false(reaches_link_local(*cmocka_state, port, 30));
    close(listener);
}

TEST_WITH(rules_close_the_link_local_path_of_ipv6_pods, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct bridge_rig *rig = *cmocka_state;
    uint16_t port;
    int listener = start_pair(rig, "10.244.1.0/24,fd00:10:244:1::/64", &port);

    assert_false(reaches_link_local(rig, port, 30));
    assert_int_equal(nftables_run("delete table ip6 reckon", &rig->error), ERR_OK);
    assert_true(reaches_link_local(rig, port, 300));
    close(listener);
}

/* Stands in for a kernel without cls_bpf. */
static struct beacon lacks_module;
static struct error source_failure;
static int recoveries;

WRAP(enum err, rtnetlink_set_filter, struct rtnetlink *rtnetlink, uint32_t index,
    struct bytes program, bool replaces, struct error *error)
{
    return beacon_see(&lacks_module) != 0
               ? error_set(error, ERR_NOT_FOUND, "no such classifier")
               : __real_rtnetlink_set_filter(rtnetlink, index, program, replaces, error);
}

static void on_sources_checked(void *data, const struct error *failure)
{
    (void)data;
    recoveries += source_failure.code != ERR_OK && failure->code == ERR_OK;
    source_failure = *failure;
}

TEST_WITH(unchecked_sources_are_reported_until_every_pod_has_its_filter, bridge_rig_set_up,
    bridge_rig_tear_down)
{
    struct bridge_rig *rig = *cmocka_state;

    rig->network->hooks.on_sources_checked = on_sources_checked;
    bridge_rig_configure(rig, "10.244.1.0/24");
    beacon_show(&lacks_module, 1);
    bridge_rig_start(rig, uids[0], NULL);
    assert_non_null(strstr(source_failure.text, "cls_bpf"));
    beacon_show(&lacks_module, 0);
    bridge_rig_start(rig, uids[1], NULL);
    assert_int_equal(recoveries, 0);
    /* Once the exemptions are known, a repair adds the filter to the running pod. */
    rig->network->ops->exempt(rig->network, &(struct buffer){0});
    posix_world_run_until(&rig->world, &recoveries, 1);
}
