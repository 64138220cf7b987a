/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/children/image_child_linux.h"

#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/confinement/child_health.h"
#include "base/auto.h"
#include "base/try.h"
#include "support/confinement/scripted_child.h"
#include "unit/unit.h"

static struct error error;

static enum err read_result(struct bytes bytes)
{
    AUTO(scripted_child_deinit) struct scripted_child fake = scripted_child_of_bytes(bytes);
    struct child_message message;

    TRY(image_child_receive(&fake.child, &(uint64_t){0}, &message, &error));
    return image_child_read_result(&fake.child, &message, &error);
}

TEST(an_invalid_result_is_refused)
{
    static const uint8_t results[][CHILD_HEADER_SIZE + 1] = {
        {IMAGE_CHILD_FIRST_TYPE, 1, 0, 0, 0, ERR_OK},
        {IMAGE_CHILD_RESULT, 0, 0, 0, 0, ERR_OK},
        {IMAGE_CHILD_RESULT, 1, 0, 1, 0, ERR_OK},
        {IMAGE_CHILD_RESULT, 1, 0, 0, 0, ERR_COUNT},
        {IMAGE_CHILD_RESULT, 1, 0, 0, 0, ERR_CANCELED},
    };

    for (size_t i = 0; i < sizeof results / sizeof *results; i++) {
        assert_int_equal(read_result(bytes_of(results[i], sizeof results[i])), ERR_IO);
        assert_string_equal(error.text, SCRIPTED_REFUSAL);
    }
}

TEST(an_error_has_only_printable_text)
{
    static const uint8_t result[] = {
        IMAGE_CHILD_RESULT, 7, 0, 0, 0, ERR_TLS, 'a', '\n', 0, 0x1b, 0xff, 'b'};

    assert_int_equal(read_result(bytes_of(result, sizeof result)), ERR_TLS);
    assert_string_equal(error.text, "a???\357\277\275b");
}

TEST(a_silent_child_is_given_up_unless_it_sends_heartbeats)
{
    struct image_child child = {.name = "reckon-unpack"};
    uint64_t silent_ms = IMAGE_CHILD_SILENCE_MS - 1, sent_ms = 0;
    struct child_message message;
    int ends[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    child.process.channel = ends[0];
    assert_int_equal(image_child_keep_alive(ends[1], &sent_ms), ERR_OK);
    assert_int_equal(image_child_receive(&child, &silent_ms, &message, &error), ERR_TIMEOUT);
    assert_int_equal(silent_ms, 0);
    assert_int_equal(image_child_receive(&child, &silent_ms, &message, &error), ERR_TIMEOUT);
    assert_true(silent_ms > 0);
    assert_int_equal(image_child_failures(child_health_kind(child.name)), 0);

    silent_ms = IMAGE_CHILD_SILENCE_MS - 1;
    assert_int_equal(image_child_receive(&child, &silent_ms, &message, &error), ERR_IO);
    assert_string_equal(
        error.text, "the process reckon-unpack made no progress for 60 s and was killed");
    assert_int_equal(image_child_failures(child_health_kind(child.name)), 1);
    (void)close(ends[0]);
    (void)close(ends[1]);
}

static int await_end(void *fd)
{
    return (int)read(*(int *)fd, &(char){0}, 1);
}

/* CLONE_VFORK leaves the caller in the state D, as a slow disk does, until `fd` is readable. */
static pid_t start_uninterruptible(int fd)
{
    static _Alignas(16) char stack[1 << 16];
    const pid_t pid = fork();

    if (pid == 0) {
        _exit(clone(await_end, stack + sizeof stack, CLONE_VFORK, &fd) < 0);
    }
    assert_true(pid > 0);
    return pid;
}

TEST(waiting_for_the_disk_is_not_silence)
{
    struct image_child child = {.name = "fake"};
    struct child_message message;
    uint64_t silent_ms;
    int ends[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    child.process = (struct child){.pid = start_uninterruptible(ends[1]), .channel = ends[0]};
    do {
        silent_ms = 0;
        assert_int_equal(image_child_receive(&child, &silent_ms, &message, &error), ERR_TIMEOUT);
    } while (silent_ms > 0);
    (void)shutdown(ends[0], SHUT_WR);
    image_child_stop(&child);
    (void)close(ends[1]);
}

TEST(a_long_text_is_cut)
{
    char text[2 * ERROR_TEXT_MAX], cut[ERROR_TEXT_MAX];

    memset(text, 'a', sizeof text);
    image_child_read_text(bytes_of(text, sizeof text), cut);
    assert_int_equal(strlen(cut), ERROR_TEXT_MAX - 1);
}
