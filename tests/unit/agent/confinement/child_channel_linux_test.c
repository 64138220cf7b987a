/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/confinement/child_channel_linux.h"
#include "unit/unit.h"

static struct child_message message;
static int ends[2];

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    return socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    return close(ends[0]) | close(ends[1]);
}

TEST_WITH(messages_keep_their_bounds_and_descriptors, set_up, tear_down)
{
    static const uint8_t largest[CHILD_MESSAGE_MAX + 1];
    int pipe_ends[2], fd;
    char byte;

    assert_int_equal(pipe(pipe_ends), 0);
    assert_int_equal(child_receive(ends[1], 0, &message, NULL), ERR_TIMEOUT);
    assert_int_equal(child_send(ends[0], 7, bytes_of(largest, sizeof largest), -1), ERR_TOO_BIG);
    assert_int_equal(child_send(ends[0], 7, bytes_of(largest, CHILD_MESSAGE_MAX), -1), ERR_OK);
    assert_int_equal(child_send(ends[0], 8, bytes_of_string("abc"), pipe_ends[1]), ERR_OK);
    assert_int_equal(child_receive(ends[1], -1, &message, &fd), ERR_OK);
    assert_true(message.type == 7 && message.size == CHILD_MESSAGE_MAX && fd == -1);
    assert_int_equal(child_receive(ends[1], -1, &message, &fd), ERR_OK);
    assert_true(message.type == 8 && message.size == 3);
    assert_memory_equal(message.content, "abc", 3);
    assert_int_equal(write(fd, "x", 1), 1);
    assert_int_equal(read(pipe_ends[0], &byte, 1), 1);
    assert_int_equal(close(fd) | close(pipe_ends[0]) | close(pipe_ends[1]), 0);
}

TEST_WITH(an_unwanted_descriptor_is_discarded, set_up, tear_down)
{
    int pipe_ends[2];
    char byte;

    assert_int_equal(pipe(pipe_ends), 0);
    assert_int_equal(child_send(ends[0], 1, bytes_of(NULL, 0), pipe_ends[1]), ERR_OK);
    assert_int_equal(close(pipe_ends[1]), 0);
    assert_int_equal(child_receive(ends[1], -1, &message, NULL), ERR_OK);
    assert_int_equal(read(pipe_ends[0], &byte, 1), 0);
    assert_int_equal(close(pipe_ends[0]), 0);
}

TEST_WITH(a_large_or_cut_message_is_an_error, set_up, tear_down)
{
    assert_int_equal(write(ends[0], "\1\1\0\1\0", 5), 5);
    assert_int_equal(child_receive(ends[1], -1, &message, NULL), ERR_PROTOCOL);
    assert_int_equal(write(ends[0], "\1\2\0\0\0x", 6), 6);
    assert_int_equal(shutdown(ends[0], SHUT_WR), 0);
    assert_int_equal(child_receive(ends[1], -1, &message, NULL), ERR_CLOSED);
    assert_int_equal(child_send(ends[0], 1, bytes_of(NULL, 0), -1), ERR_CLOSED);
}

static enum err answer_ready(uint8_t type, const char *content, size_t size, struct error *error)
{
    unsigned skipped;

    assert_int_equal(child_send(ends[0], type, bytes_of(content, size), -1), ERR_OK);
    return child_await_ready(ends[1], -1, &skipped, error);
}

TEST_WITH(the_first_message_is_checked, set_up, tear_down)
{
    struct error error = {0};

    assert_int_equal(answer_ready(CHILD_READY, "\0\0", 2, NULL), ERR_OK);
    assert_int_equal(answer_ready(CHILD_FIRST_TYPE, "\0\0", 2, NULL), ERR_PROTOCOL);
    assert_int_equal(answer_ready(CHILD_READY, "\0", 1, NULL), ERR_PROTOCOL);
    assert_int_equal(answer_ready(CHILD_READY, "\377\0", 2, NULL), ERR_PROTOCOL);
    assert_int_equal(answer_ready(CHILD_READY, "\1\0why", 5, &error), ERR_INVALID);
    assert_string_equal(error.text, "cannot confine the child process: why");
}
