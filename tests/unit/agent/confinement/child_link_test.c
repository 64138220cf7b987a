/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/child_link.h"

#include <sys/socket.h>
#include <unistd.h>

#include "support/posix_world.h"
#include "unit/unit.h"

static int messages, closed;
static enum err closed_by;

static enum err on_message(void *data, uint8_t type, struct bytes content)
{
    (void)data;
    assert_int_equal(type, 7 + messages);
    assert_int_equal(content.size, messages++ == 0 ? 2 : 0);
    return ERR_OK;
}

static void on_closed(void *data, enum err cause)
{
    (void)data;
    closed++;
    closed_by = cause;
}

TEST(messages_arrive_whole_and_an_oversized_one_closes_the_link)
{
    static const char wire[] = "\7\2\0\0\0ab\10\0\0\0\0\11\1\0\1\0";
    struct child_link_options options = {.on_closed = on_closed};
    struct posix_world world;
    struct child_link *link;
    int ends[2];

    posix_world_init(&world);
    options.env = world.env;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    assert_int_equal(env_adopt(world.env, ends[0], &options.stream), ERR_OK);
    assert_int_equal(child_link_create(&options, &link), ERR_OK);
    child_link_listen(link, on_message, NULL);
    for (int i = 0; i < 10000 && !child_link_is_congested(link); i++) {
        child_link_send(link, 1, bytes_of(wire, sizeof wire)); /* Nobody reads; nothing blocks. */
    }
    assert_true(child_link_is_congested(link));
    for (size_t i = 0; i < sizeof wire - 1; i++) {
        assert_int_equal(write(ends[1], &wire[i], 1), 1);
        posix_world_run_for(&world, 1);
    }
    posix_world_run_until(&world, &closed, 1);
    assert_int_equal(messages, 2);
    assert_int_equal(closed_by, ERR_PROTOCOL);
    child_link_destroy(&link);
    assert_int_equal(close(ends[1]), 0);
    posix_world_run_for(&world, 1);
    posix_world_deinit(&world);
}
