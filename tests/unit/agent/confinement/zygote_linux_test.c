/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/confinement/zygote_linux.h"
#include "unit/unit.h"

#define NAME "reckon-test"

enum { NAME_SIZE = 16, FORK_CODE = 7 };

static struct child_message message;

/* Each fork sends its name. Returns the zygote's process ID. */
static int start_zygote(int *out_channel)
{
    char name[NAME_SIZE] = "";
    int ends[2], pid;

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    pid = fork();
    if (pid == 0) {
        (void)close(ends[0]);
        (void)dup2(ends[1], CHILD_CHANNEL_FD);
        zygote_serve(NAME);
        (void)prctl(PR_GET_NAME, name);
        (void)!child_send(CHILD_CHANNEL_FD, CHILD_FIRST_TYPE, bytes_of_string(name), -1);
        _exit(FORK_CODE);
    }
    (void)close(ends[1]);
    *out_channel = ends[0];
    return pid;
}

static int request_fork(int channel, int fd)
{
    assert_int_equal(child_send(channel, ZYGOTE_FORK, bytes_of_string(""), fd), ERR_OK);
    assert_int_equal(child_receive(channel, -1, &message, NULL), ERR_OK);
    assert_int_equal(message.type, ZYGOTE_FORKED);
    return (int32_t)bytes_get_u32(message.content);
}

static int exit_code_of(int pid)
{
    int status = 0;

    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

TEST(a_fork_is_a_child_of_the_caller_with_its_own_channel)
{
    int channel = -1;
    const int zygote = start_zygote(&channel);

    assert_int_equal(request_fork(channel, -1), -EMFILE);
    for (int i = 0; i < 2; i++) {
        int ends[2], pid;

        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
        pid = request_fork(channel, ends[1]);
        (void)close(ends[1]);
        assert_int_equal(child_receive(ends[0], -1, &message, NULL), ERR_OK);
        assert_true(
            bytes_are_equal(bytes_of(message.content, message.size), bytes_of_string(NAME)));
        assert_int_equal(exit_code_of(pid), FORK_CODE);
        assert_int_equal(child_receive(ends[0], -1, &message, NULL), ERR_CLOSED);
        (void)close(ends[0]);
    }
    (void)close(channel);
    assert_int_equal(exit_code_of(zygote), 0);
}
