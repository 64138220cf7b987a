/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/read_error.h"

#include <limits.h>

#include "base/auto.h"
#include "base/env_ops.h"
#include "base/env_sim.h"
#include "unit/unit.h"

static const struct env_ops *real;
static struct env_ops failing;
static unsigned failures;

static enum err file_read(
    struct env_file *file, uint64_t offset, void *base, size_t size, size_t *out_size)
{
    if (failures > 0) {
        failures--;
        return ERR_IO;
    }
    return real->file_read(file, offset, base, size, out_size);
}

static enum err file_open(struct env *env, const char *path, unsigned flags,
    struct env_file **out_file, struct error *error)
{
    enum err err = real->file_open(env, path, flags, out_file, error);

    if (err == ERR_OK) {
        ((struct env_handle *)(void *)*out_file)->ops = &failing;
    }
    return err;
}

static enum err open_path(struct env *env, const char *path, unsigned flags)
{
    AUTO(env_file_close) struct env_file *file = NULL;

    return env_file_open(env, path, flags, &file, NULL);
}

static struct env *create_archive(struct env_sim **out_sim)
{
    struct env *env;

    assert_int_equal(env_sim_create(1, out_sim), ERR_OK);
    env = env_sim_host_env(env_sim_host_create(*out_sim, "a"));
    real = env->ops;
    failing = *real;
    failing.file_open = file_open;
    failing.file_read = file_read;
    env->ops = &failing;
    assert_int_equal(env_dir_make(env, "data"), ERR_OK);
    assert_int_equal(open_path(env, "data/archive", ENV_FILE_CREATE), ERR_OK);
    return env;
}

TEST(after_a_fault_only_a_lasting_read_error_is_damage)
{
    AUTO(env_sim_destroy) struct env_sim *sim = NULL;
    struct env *env = create_archive(&sim);

    failures = 100;
    assert_int_equal(read_error_check_archive(env, "data", NULL), ERR_OK);
    assert_int_equal(open_path(env, "data/archive.fault", ENV_FILE_CREATE), ERR_OK);
    assert_int_equal(read_error_check_archive(env, "data", NULL), ERR_CORRUPT);
    failures = 1;
    assert_int_equal(read_error_check_archive(env, "data", NULL), ERR_OK);
    assert_int_equal(open_path(env, "data/archive.fault", 0), ERR_NOT_FOUND);
}

static enum err late_error;

static enum err read_until_error(
    struct env_file *file, uint64_t offset, void *base, size_t size, size_t *out_size)
{
    (void)file, (void)base;
    *out_size = size;
    return offset < 1048576 ? ERR_OK : late_error;
}

TEST(an_error_late_in_the_archive_is_found)
{
    AUTO(env_sim_destroy) struct env_sim *sim = NULL;
    struct env *env = create_archive(&sim);
    struct error error = {0};

    failing.file_read = read_until_error;
    assert_int_equal(open_path(env, "data/archive.fault", ENV_FILE_CREATE), ERR_OK);
    late_error = ERR_NO_MEMORY;
    assert_int_equal(read_error_check_archive(env, "data", NULL), ERR_NO_MEMORY);
    late_error = ERR_IO;
    assert_int_equal(read_error_check_archive(env, "data", &error), ERR_CORRUPT);
    assert_non_null(strstr(error.text, "after byte 1048576"));
}

/* Truncated, the marker's path would be that of the archive, which would then be deleted. */
TEST(a_path_that_is_too_long_is_not_accessed)
{
    char dir[PATH_MAX] = {0};

    memset(dir, 'a', PATH_MAX - sizeof "/archive");
    assert_int_equal(read_error_check_archive(NULL, dir, NULL), ERR_OK);
}
