/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/children/unpack_proxy_linux.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/confinement/zygote_linux.h"
#include "agent/images/children/unpack_child_linux.h"
#include "agent/images/content/digest_linux.h"
#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "support/confinement/confined_process.h"
#include "support/confinement/scripted_child.h"
#include "unit/unit.h"

#define BLOCK SCRIPTED(UNPACK_CHILD_BLOCK, "\0\2\0\0") /* 512 bytes. */
#define NEXT SCRIPTED(UNPACK_CHILD_NEXT, "\0\0\0\0")
#define NEXT_AFTER_ONE SCRIPTED(UNPACK_CHILD_NEXT, "\1\0\0\0")
#define OPAQUE(path) SCRIPTED(UNPACK_CHILD_OPAQUE, path)
#define LOWER SCRIPTED(UNPACK_CHILD_LOWER, "")

static const struct scripted_message one_block[] = {BLOCK, SCRIPTED_SUCCESS, {0}};
static char dir[64];
static struct error error;

/* The working directory has "layer/inside", "layer/link", "outside" and "archive". */
static int enter_directory(void **state)
{
    (void)state;
    (void)snprintf(dir, sizeof dir, "/tmp/reckon-relay-XXXXXX");
    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir), 0);
    assert_int_equal(folder_make("layer/inside", NULL), ERR_OK);
    assert_int_equal(folder_make("outside", NULL), ERR_OK);
    assert_int_equal(symlink("../outside", "layer/link"), 0);
    assert_int_equal(folder_write("archive", bytes_of_string(""), 0600, false, NULL), ERR_OK);
    assert_int_equal(truncate("archive", (off_t)8 * UNPACK_CHILD_BLOCK_SIZE), 0);
    return 0;
}

static int leave_directory(void **state)
{
    (void)state;
    assert_int_equal(chdir("/"), 0);
    assert_int_equal(folder_remove(dir, NULL), ERR_OK);
    return 0;
}

/* The decompressor's blocks are zeros. */
static enum err relay(struct unpack_job *job, const struct scripted_message *from_decompressor,
    const struct scripted_message *from_unpacker)
{
    static uint8_t blocks[2][UNPACK_CHILD_BLOCK_SIZE];
    AUTO(scripted_child_deinit) struct scripted_child first = scripted_child_of(from_decompressor);
    AUTO(scripted_child_deinit) struct scripted_child second = scripted_child_of(from_unpacker);

    return unpack_proxy_relay(job, &(struct unpack_peer){first.child, blocks[0]},
        &(struct unpack_peer){second.child, blocks[1]}, &error);
}

TEST_WITH(the_agent_computes_the_digest_itself, enter_directory, leave_directory)
{
    static const struct scripted_message success[] = {LOWER, NEXT, NEXT, SCRIPTED_SUCCESS, {0}};
    static const uint8_t zeros[512];
    char digest[REFERENCE_DIGEST_SIZE + 1];
    struct unpack_job job = {.dir = "layer", .diff_id = digest};

    digest_of(bytes_of_string("the layer of another image"), digest);
    assert_int_equal(relay(&job, one_block, success), ERR_CORRUPT);
    digest_of(bytes_of(zeros, sizeof zeros), digest);
    job.uses_lower = false;
    assert_int_equal(relay(&job, one_block, success), ERR_OK);
    assert_true(job.uses_lower);
}

TEST_WITH(a_decompressor_that_lies_is_refused, enter_directory, leave_directory)
{
    static const struct scripted_message lies[][2] = {{SCRIPTED(UNPACK_CHILD_BLOCK, "\0\0\0\0")},
        {SCRIPTED(UNPACK_CHILD_BLOCK, "\1\0\20\0")}, {SCRIPTED(UNPACK_CHILD_BLOCK, "\1")},
        {OPAQUE("inside")}};
    static const struct scripted_message next[] = {NEXT, {0}};

    for (size_t i = 0; i < sizeof lies / sizeof *lies; i++) {
        assert_int_equal(relay(&(struct unpack_job){.dir = "layer"}, lies[i], next), ERR_IO);
        assert_non_null(strstr(error.text, SCRIPTED_REFUSAL));
    }
}

TEST_WITH(an_unpacker_that_lies_is_refused, enter_directory, leave_directory)
{
    static char long_path[FOLDER_PATH_MAX];
    static const struct scripted_message lies[][5] = {
        {NEXT, SCRIPTED_SUCCESS},
        {NEXT, NEXT, NEXT},
        {NEXT_AFTER_ONE},
        {SCRIPTED(UNPACK_CHILD_NEXT, "\0")},
        {NEXT, OPAQUE("inside"), OPAQUE("inside")},
        {NEXT, OPAQUE("inside\0")},
        {NEXT, {UNPACK_CHILD_OPAQUE, long_path, sizeof long_path}},
        {LOWER, LOWER},
        {BLOCK},
    };
    static const struct scripted_message two_blocks[] = {BLOCK, BLOCK, {0}};
    static const struct scripted_message fewer[] = {NEXT, NEXT_AFTER_ONE, NEXT, {0}};
    static const struct scripted_message mark[] = {NEXT, OPAQUE("inside"), {0}};

    memset(long_path, 'a', sizeof long_path);
    for (size_t i = 0; i < sizeof lies / sizeof *lies; i++) {
        assert_int_equal(relay(&(struct unpack_job){.dir = "layer"}, one_block, lies[i]), ERR_IO);
        assert_string_equal(error.text, SCRIPTED_REFUSAL);
    }
    assert_int_equal(relay(&(struct unpack_job){.dir = "layer"}, two_blocks, fewer), ERR_IO);
    assert_string_equal(error.text, SCRIPTED_REFUSAL);
    assert_int_equal(relay(&(struct unpack_job){.dir = NULL}, one_block, mark), ERR_IO);
    assert_string_equal(error.text, SCRIPTED_REFUSAL);
}

static bool is_marked_after(const char *request, const char *path)
{
    const struct scripted_message script[] = {
        NEXT, {UNPACK_CHILD_OPAQUE, request, strlen(request)}, NEXT, SCRIPTED_SUCCESS, {0}};

    assert_int_equal(relay(&(struct unpack_job){.dir = "layer"}, one_block, script), ERR_OK);
    return lgetxattr(path, "trusted.overlay.opaque", NULL, 0) == 1;
}

TEST_WITH(only_directories_of_the_layer_become_opaque, enter_directory, leave_directory)
{
    confined_process_require_root();
    assert_int_equal(mkfifo("layer/fifo", 0600), 0);
    assert_true(is_marked_after("./inside", "layer/inside"));
    assert_false(is_marked_after("../outside", "outside"));
    assert_false(is_marked_after("link", "outside"));
    assert_false(is_marked_after(dir, dir));
    assert_false(is_marked_after("fifo", "layer/fifo"));
}

/* -- Real children ----------------------------------------------------------------------------- */

struct search {
    const char *name;
    int pid;
};

static void on_process_listed(void *data, const char *name)
{
    AUTO(buffer_deinit) struct buffer status = {.size_max = 1 << 20};
    struct search *search = data;
    char path[FOLDER_PATH_MAX], parent[32];

    (void)snprintf(path, sizeof path, "/proc/%s/status", name);
    (void)snprintf(parent, sizeof parent, "\nPPid:\t%d\n", getpid());
    if (folder_read(path, &status, NULL) == ERR_OK && status.size > 0 &&
        memmem(status.base, status.size, parent, strlen(parent)) != NULL &&
        memmem(status.base, status.size, search->name, strlen(search->name)) != NULL) {
        search->pid = (int)strtol(name, NULL, 10);
    }
}

/* 0 if this process has no such child. */
static int find_child(const char *name)
{
    struct search search = {.name = name};

    assert_int_equal(folder_list("/proc", on_process_listed, &search, NULL), ERR_OK);
    return search.pid;
}

static void require_pipe(int pid, int fd)
{
    char path[64];
    struct stat status;

    (void)snprintf(path, sizeof path, "/proc/%d/fd/%d", pid, fd);
    assert_int_equal(stat(path, &status), 0);
    assert_true(S_ISFIFO(status.st_mode));
}

static enum err inspect_children(void *data, uint64_t bytes, struct error *out_error)
{
    struct unpack_child_directories none = {0}, two = {.count = 2};
    const struct confinement confinements[] = {
        unpack_child_confinement(&none), unpack_child_confinement(&two)};
    const int pids[] = {find_child(UNPACK_CHILD_DECOMPRESSOR_NAME), find_child(UNPACK_CHILD_NAME)};
    char path[FOLDER_PATH_MAX];
    struct stat status;

    (void)data, (void)bytes;
    (void)snprintf(path, sizeof path, "%s/archive", dir);
    for (size_t i = 0; i < 2; i++) {
        confined_process_inspect(pids[i], &confinements[i], path);
        for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
            require_pipe(pids[i], fd);
        }
    }
    /* The mode of this link shows how the archive is open. */
    (void)snprintf(path, sizeof path, "/proc/%d/fd/%d", pids[0], CHILD_FIRST_FD);
    assert_int_equal(lstat(path, &status), 0);
    assert_int_equal(status.st_mode & S_IWUSR, 0);
    return error_set(out_error, ERR_CANCELED, "inspected");
}

static enum err kill_child(void *data, uint64_t bytes, struct error *out_error)
{
    const char **name = data;

    (void)bytes, (void)out_error;
    if (*name != NULL) {
        int pid = find_child(*name);

        assert_true(pid > 0);
        assert_int_equal(kill(pid, SIGKILL), 0);
        *name = NULL;
    }
    return ERR_OK;
}

static enum err unpack(const char *path, int flags, const struct unpack_progress *progress)
{
    AUTO(folder_close) int fd = open(path, flags | O_CLOEXEC);
    struct unpack_job job = {.fd = fd,
        .dir = "layer",
        .lower = (const char *const[]){"outside"},
        .lower_count = 1,
        .progress = progress};
    enum err err = unpack_proxy_run(&job, &error);

    assert_int_equal(find_child("reckon-"), 0);
    return err;
}

TEST_WITH(running_children_are_confined, enter_directory, leave_directory)
{
    confined_process_require_root();
    assert_int_equal(unpack("archive", O_RDWR, NULL), ERR_OK);
    assert_int_equal(
        unpack("archive", O_RDWR, &(struct unpack_progress){inspect_children, NULL}), ERR_CANCELED);
}

TEST_WITH(a_killed_child_fails_the_job, enter_directory, leave_directory)
{
    const char *name = UNPACK_CHILD_NAME;
    const struct unpack_progress progress = {kill_child, (void *)&name};

    assert_int_equal(unpack("archive", O_RDONLY, &progress), ERR_IO);
    assert_string_equal(error.text, "the process reckon-unpack ended unexpectedly (signal 9)");
    name = UNPACK_CHILD_DECOMPRESSOR_NAME;
    assert_int_equal(unpack("archive", O_RDONLY, &progress), ERR_IO);
    assert_string_equal(error.text, "the process reckon-inflate ended unexpectedly (signal 9)");
}

struct seen_children {
    int decompressor, unpacker;
};

static enum err note_children(void *data, uint64_t bytes, struct error *out_error)
{
    (void)bytes, (void)out_error;
    *(struct seen_children *)data = (struct seen_children){
        find_child(UNPACK_CHILD_DECOMPRESSOR_NAME), find_child(UNPACK_CHILD_NAME)};
    return ERR_OK;
}

static enum err unpack_in(struct unpack_pool *pool, const struct unpack_progress *progress)
{
    AUTO(folder_close) int fd = open("archive", O_RDONLY | O_CLOEXEC);

    error = (struct error){0};
    return unpack_proxy_run(
        &(struct unpack_job){.fd = fd, .dir = "layer", .progress = progress, .pool = pool}, &error);
}

TEST_WITH(archives_share_the_decompressor_but_no_unpacker, enter_directory, leave_directory)
{
    struct seen_children first = {0}, second = {0};
    struct unpack_pool pool = {0};

    assert_int_equal(unpack_in(&pool, &(struct unpack_progress){note_children, &first}), ERR_OK);
    assert_int_equal(find_child(UNPACK_CHILD_NAME), 0);
    require_pipe(find_child(ZYGOTE_NAME), STDERR_FILENO);
    assert_int_equal(unpack_in(&pool, &(struct unpack_progress){note_children, &second}), ERR_OK);
    assert_true(first.decompressor > 0 && first.unpacker > 0 && second.unpacker > 0);
    assert_int_equal(first.decompressor, second.decompressor);
    assert_int_not_equal(first.unpacker, second.unpacker);
    unpack_pool_stop(&pool);
    assert_int_equal(find_child("reckon-"), 0);
}

TEST_WITH(the_children_of_a_later_archive_are_confined, enter_directory, leave_directory)
{
    struct unpack_pool pool = {0};

    confined_process_require_root();
    assert_int_equal(unpack_in(&pool, NULL), ERR_OK);
    assert_int_equal(
        unpack_in(&pool, &(struct unpack_progress){inspect_children, NULL}), ERR_CANCELED);
    assert_int_equal(find_child("reckon-"), 0);
}

TEST_WITH(a_process_that_dies_between_archives_fails_one_job, enter_directory, leave_directory)
{
    static const char *const names[] = {UNPACK_CHILD_DECOMPRESSOR_NAME, ZYGOTE_NAME};
    struct unpack_pool pool = {0};

    for (size_t i = 0; i < 2; i++) {
        int pid;

        assert_int_equal(unpack_in(&pool, NULL), ERR_OK);
        pid = find_child(names[i]);
        assert_true(pid > 0);
        assert_int_equal(kill(pid, SIGKILL), 0);
        assert_int_equal(waitid(P_PID, (id_t)pid, &(siginfo_t){0}, WEXITED | WNOWAIT), 0);
        assert_int_equal(unpack_in(&pool, NULL), ERR_IO);
        assert_non_null(strstr(error.text, names[i]));
        assert_non_null(strstr(error.text, "ended unexpectedly (signal 9)"));
        assert_int_equal(find_child("reckon-"), 0);
    }
    assert_int_equal(unpack_in(&pool, NULL), ERR_OK);
    unpack_pool_stop(&pool);
}

TEST_WITH(a_directory_is_not_passed_to_a_child, enter_directory, leave_directory)
{
    assert_int_equal(unpack("outside", O_RDONLY, NULL), ERR_MALFORMED);
    assert_string_equal(error.text, "the archive is a directory");
}
