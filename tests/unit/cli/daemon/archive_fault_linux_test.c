/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/daemon/archive_fault_linux.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/auto.h"
#include "cli/arguments.h"
#include "support/store_rig.h"
#include "unit/unit.h"

/* The wait status of a child that reads past the end of a mapped file. */
static int read_truncated(const char *name)
{
    AUTO(store_rig_deinit) struct store_rig rig;
    int status = 0;
    pid_t child;

    store_rig_init(&rig);
    child = fork();
    if (child == 0) {
        int file = open(store_rig_path(&rig, name), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        const volatile char *map = mmap(NULL, 4096, PROT_READ, MAP_SHARED, file, 0);

        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        (void)signal(SIGBUS, SIG_DFL);
        archive_fault_catch();
        _exit(*map);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(access(store_rig_path(&rig, "archive.fault"), F_OK) == 0, WIFEXITED(status));
    return status;
}

TEST(a_fault_in_the_archive_is_damage)
{
    int status = read_truncated("archive");

    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), EXIT_CODE_DAMAGED);
}

TEST(a_fault_elsewhere_stays_a_signal)
{
    int status = read_truncated("other");

    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), SIGBUS);
}
