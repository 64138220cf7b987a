/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/host/system_oom_linux.h"

#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "unit/unit.h"

/* tests/vm/host_test.py reads a real kernel's log. */
TEST(only_kills_for_the_whole_machine_are_reported)
{
    static const char *const records[] = {
        "3,1,10,-;Memory cgroup out of memory: Killed process 7 (limited) total-vm:1kB\n",
        "11,2,20,-;Out of memory: Killed process 8 (from user space) total-vm:1kB\n",
        "3,3,30,-;Out of memory: Killed process 9 (Web Content) total-vm:1kB\n"};
    char message[SYSTEM_OOM_MESSAGE_SIZE];
    int ends[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, ends), 0);
    for (size_t i = 0; i < sizeof records / sizeof *records; i++) {
        assert_true(write(ends[1], records[i], strlen(records[i])) > 0);
    }
    assert_true(system_oom_next(ends[0], message));
    assert_string_equal(message, "System OOM encountered, victim process: Web Content, pid: 9");
    assert_false(system_oom_next(ends[0], message));
    assert_false(system_oom_next(-1, message));
    close(ends[0]);
    close(ends[1]);
}
