/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/daemon/service_manager_linux.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/env_sim.h"
#include "unit/unit.h"

static void expect_watchdog_messages(int file)
{
    struct env_timer *timer = NULL;
    struct env_sim *sim;

    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    assert_int_equal(setenv("WATCHDOG_USEC", "1000000", 1), 0);
    assert_int_equal(
        service_manager_start_watchdog(env_sim_host_env(env_sim_host_create(sim, "n1")), &timer),
        ERR_OK);
    env_sim_run_until(sim, env_sim_now_ns(sim) + ENV_SIM_SECOND);
    for (int i = 0; i < 2; i++) {
        char got[32] = "";

        assert_true(recv(file, got, sizeof got - 1, MSG_DONTWAIT) > 0);
        assert_string_equal(got, "WATCHDOG=1");
    }
    env_timer_destroy(&timer);
    env_sim_destroy(&sim);
}

TEST(the_service_manager_is_notified)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char got[32] = "";
    char name[64];
    int file = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int size = snprintf(name, sizeof name, "@reckon-test-%d", (int)getpid());

    assert_true(file >= 0);
    memcpy(address.sun_path + 1, name + 1, (size_t)size - 1);
    assert_int_equal(bind(file, (struct sockaddr *)&address,
                         (socklen_t)(offsetof(struct sockaddr_un, sun_path) + (size_t)size)),
        0);
    assert_int_equal(setenv("NOTIFY_SOCKET", name, 1), 0);
    service_manager_tell("READY=1");
    assert_int_equal(recv(file, got, sizeof got - 1, MSG_DONTWAIT), 7);
    assert_string_equal(got, "READY=1");
    expect_watchdog_messages(file);
    close(file);
}

TEST(nothing_is_sent_without_a_service_manager)
{
    assert_int_equal(unsetenv("NOTIFY_SOCKET"), 0);
    service_manager_tell("READY=1");
    assert_int_equal(setenv("NOTIFY_SOCKET", "nonsense", 1), 0);
    service_manager_tell("READY=1");
}

/* The agent's unit must not use systemd sandboxing. Containers would inherit the restrictions, and
 * a private mount namespace would keep pods from surviving an agent restart. */
TEST(the_agents_service_leaves_pods_alone)
{
    static const char *const banned[] = {"\nProtect", "\nPrivate", "\nRestrict", "\nReadOnly",
        "\nReadWrite", "\nInaccessible", "\nTemporaryFileSystem", "\nBind", "\nMountFlags",
        "\nLockPersonality", "\nSystemCall", "\nNoNewPrivileges", "\nMemoryDeny",
        "\nCapabilityBounding", "\nDevice"};
    static char text[1 << 16];
    FILE *file = fopen(TESTS_DIR "/../packaging/reckon-agent.service.in", "r");

    assert_non_null(file);
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    fclose(file);
    assert_non_null(strstr(text, "\nKillMode=process\n"));
    assert_non_null(strstr(text, "\nDelegate=yes\n"));
    for (size_t i = 0; i < sizeof banned / sizeof *banned; i++) {
        if (strstr(text, banned[i]) != NULL) {
            fail_msg("the service has%s...", banned[i]);
        }
    }
}
