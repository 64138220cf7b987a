/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/rehearsal_linux.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "unit/unit.h"

enum { REFUSED = 255 };

/* The errno with which a child connects to a missing socket in `dir`, or REFUSED. */
static int try_child(const char *dir)
{
    int status;
    pid_t child = fork();

    if (child == 0) {
        struct sockaddr_un address = {.sun_family = AF_UNIX};
        struct error error;
        bool is_rehearsal;

        (void)snprintf(address.sun_path, sizeof address.sun_path, "%s/none", dir);
        if (rehearsal_enter(dir, &is_rehearsal, &error) != ERR_OK) {
            _exit(REFUSED);
        }
        _exit(connect(
                  socket(AF_UNIX, SOCK_STREAM, 0), (struct sockaddr *)&address, sizeof address) == 0
                  ? 0
                  : errno);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    return WEXITSTATUS(status);
}

TEST(a_rehearsal_cannot_connect_and_runs_only_below_its_takeover)
{
    char dir[] = "/tmp/reckon-rehearsal-XXXXXX", path[64], pid[16];

    assert_non_null(mkdtemp(dir));
    (void)snprintf(path, sizeof path, "%s/" REHEARSAL_FILE, dir);
    (void)snprintf(pid, sizeof pid, "%d", getpid());
    assert_int_equal(try_child(dir), ENOENT);
    assert_int_equal(folder_write(path, bytes_of_string(pid), 0600, false, NULL), ERR_OK);
    assert_int_equal(try_child(dir), ENETUNREACH);
    assert_int_equal(folder_write(path, bytes_of_string("0"), 0600, false, NULL), ERR_OK);
    assert_int_equal(try_child(dir), REFUSED);
    assert_int_equal(folder_remove(dir, NULL), ERR_OK);
}
