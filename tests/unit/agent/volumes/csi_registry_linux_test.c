/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi_registry_linux.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/volumes/volume_disk_linux.h"
#include "support/csi_paper.h"
#include "support/trace_record.h"
#include "unit/unit.h"

static char dir[64], folder[80], told[80], path[160];
static struct csi_driver drivers[CSI_REGISTRY_MAX];
static struct csi_registry *registry;
static struct error error;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    (void)snprintf(dir, sizeof dir, "/tmp/reckon-registry-XXXXXX");
    assert_non_null(mkdtemp(dir));
    (void)snprintf(folder, sizeof folder, "%s/registry", dir);
    (void)snprintf(told, sizeof told, "%s/registered", dir);
    (void)snprintf(path, sizeof path, "%s/paper-reg.sock", folder);
    registry = csi_registry_create(folder, NULL);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    csi_registry_destroy(&registry);
    return volume_disk_remove(dir, &error) == ERR_OK ? 0 : -1;
}

TEST_WITH(drivers_are_registered_and_unregistered, set_up, tear_down)
{
    int driver;

    assert_false(csi_registry_scan(registry)); /* The directory does not exist yet. */
    assert_int_equal(mkdir(folder, 0700), 0);
    driver = csi_paper_start(path, dir);
    assert_true(csi_registry_scan(registry));
    assert_false(csi_registry_scan(registry));
    assert_int_equal(csi_registry_list(registry, drivers), 1);
    assert_string_equal(drivers[0].name, "paper.example.com");
    assert_string_equal(drivers[0].socket, path);
    assert_string_equal(drivers[0].node_id, "paper-node");
    assert_int_equal(drivers[0].volumes_max, 5);
    assert_int_equal(drivers[0].topology_count, 1);
    assert_string_equal(drivers[0].topology[0].key, "paper/rack");
    assert_string_equal(drivers[0].topology[0].value, "r1");
    assert_int_equal(rmdir(told), 0);
    /* A driver that restarts between two scans must be registered again. */
    csi_paper_stop(driver);
    assert_int_equal(unlink(path), 0);
    driver = csi_paper_start(path, dir);
    assert_true(csi_registry_scan(registry));
    assert_int_equal(rmdir(told), 0);
    csi_paper_stop(driver);
    assert_int_equal(unlink(path), 0);
    assert_true(csi_registry_scan(registry));
    assert_int_equal(csi_registry_list(registry, drivers), 0);
}

TEST_WITH(the_volume_limit_of_a_driver_is_refreshed, set_up, tear_down)
{
    char more[80];
    int driver;

    (void)snprintf(more, sizeof more, "%s/more", dir);
    assert_int_equal(mkdir(folder, 0700), 0);
    driver = csi_paper_start(path, dir);
    assert_true(csi_registry_scan(registry));
    assert_int_equal(mkdir(more, 0700), 0);
    assert_false(csi_registry_scan(registry));
    csi_registry_set_period(registry, bytes_of_string("paper.example.com"), 1);
    while (!csi_registry_scan(registry)) {
        continue;
    }
    assert_int_equal(csi_registry_list(registry, drivers), 1);
    assert_int_equal(drivers[0].volumes_max, 6);
    csi_paper_stop(driver);
}

/* Tests a socket without a listener, and a regular file. */
TEST_WITH(a_dead_socket_is_not_registered, set_up, tear_down)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int file = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), driver;

    assert_int_equal(mkdir(folder, 0700), 0);
    (void)snprintf(address.sun_path, sizeof address.sun_path, "%s/dead.sock", folder);
    assert_int_equal(bind(file, (const struct sockaddr *)&address, sizeof address), 0);
    close(file);
    assert_false(csi_registry_scan(registry));
    assert_int_equal(csi_registry_list(registry, drivers), 0);
    driver = csi_paper_start(path, dir);
    assert_true(csi_registry_scan(registry));
    assert_int_equal(csi_registry_list(registry, drivers), 1);
    csi_paper_stop(driver);
}

/* One invalid label would make the API reject the update for all drivers. */
TEST_WITH(a_driver_with_an_invalid_response_is_refused, set_up, tear_down)
{
    char nonsense[80], refused[80];
    int driver;

    (void)snprintf(nonsense, sizeof nonsense, "%s/nonsense", dir);
    (void)snprintf(refused, sizeof refused, "%s/refused", dir);
    assert_int_equal(mkdir(folder, 0700), 0);
    assert_int_equal(mkdir(nonsense, 0700), 0);
    driver = csi_paper_start(path, dir);
    assert_false(csi_registry_scan(registry));
    assert_int_equal(csi_registry_list(registry, drivers), 0);
    assert_int_equal(access(refused, F_OK), 0);
    csi_paper_stop(driver);
}

/* The socket is named after the driver, whose name may have 63 characters. */
TEST_WITH(a_driver_may_have_a_long_name, set_up, tear_down)
{
    char name[64] = "";
    int driver;

    memset(name, 'd', 60);
    (void)snprintf(path, sizeof path, "%s/%s-reg.sock", folder, name);
    assert_int_equal(mkdir(folder, 0700), 0);
    driver = csi_paper_start(path, dir);
    assert_true(csi_registry_scan(registry));
    assert_int_equal(csi_registry_list(registry, drivers), 1);
    csi_paper_stop(driver);
}

TEST_WITH(too_many_topology_labels_cause_a_warning, set_up, tear_down)
{
    struct buffer lines;
    char labels[80];
    int driver;

    (void)snprintf(labels, sizeof labels, "%s/labels", dir);
    assert_int_equal(mkdir(folder, 0700), 0);
    assert_int_equal(mkdir(labels, 0700), 0);
    driver = csi_paper_start(path, dir);
    trace_record_start(&lines);
    assert_true(csi_registry_scan(registry));
    assert_int_equal(trace_record_count(&lines, "only 16 topology labels of CSI driver paper"), 1);
    trace_record_stop(&lines);
    assert_int_equal(csi_registry_list(registry, drivers), 1);
    assert_int_equal(drivers[0].topology_count, CSI_TOPOLOGY_MAX);
    csi_paper_stop(driver);
}

TEST_WITH(too_many_sockets_cause_one_warning, set_up, tear_down)
{
    struct buffer lines;

    assert_int_equal(mkdir(folder, 0700), 0);
    trace_record_start(&lines);
    for (int i = 1; i <= CSI_REGISTRY_MAX + 2; i++) {
        (void)snprintf(path, sizeof path, "%s/%d.sock", folder, i);
        assert_int_equal(mknod(path, S_IFSOCK | 0600, 0), 0);
        assert_false(csi_registry_scan(registry));
        assert_int_equal(trace_record_count(&lines, "more than 64 sockets"), i > CSI_REGISTRY_MAX);
    }
    trace_record_stop(&lines);
}
