/* SPDX-License-Identifier: Apache-2.0 */
/* tests/systemd/server_user_test.py runs the process itself. */
#include "cli/service/file_watch_linux.h"

#include <stdlib.h>
#include <unistd.h>
#include <utime.h>

#include "unit/unit.h"

TEST(doctor_shows_the_failure_or_that_the_watcher_is_gone)
{
    char path[] = "/tmp/reckon-watch-XXXXXX";
    const int fd = mkstemp(path);
    struct doctor_finding finding;

    file_watch_check(path, &finding);
    assert_int_equal(finding.state, DOCTOR_FINE);
    assert_int_equal(write(fd, "remedy", 6), 6);
    assert_int_equal(close(fd), 0);
    file_watch_check(path, &finding);
    assert_int_equal(finding.state, DOCTOR_WARNING);
    assert_string_equal(finding.text, "remedy");
    assert_int_equal(utime(path, &(struct utimbuf){0}), 0);
    file_watch_check(path, &finding);
    assert_string_equal(finding.next, "systemctl restart reckon-server");
    assert_int_equal(unlink(path), 0);
    file_watch_check(path, &finding);
    assert_string_equal(finding.next, "systemctl restart reckon-server");
}
