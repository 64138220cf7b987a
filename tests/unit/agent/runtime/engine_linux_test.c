/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/runtime/cgroup_linux.h"
#include "agent/runtime/engine_linux_impl.h"
#include "base/auto.h"
#include "base/env_posix.h"

static struct env *env;
static char dir[64];

static int open_world(void **cmocka_state)
{
    (void)cmocka_state;
    snprintf(dir, sizeof dir, "/tmp/reckon-engine-XXXXXX");
    return mkdtemp(dir) == NULL || env_posix_create(&env) != ERR_OK;
}

static int close_world(void **cmocka_state)
{
    struct error error;
    (void)cmocka_state;

    env_posix_destroy(&env);
    return folder_remove(dir, &error) != ERR_OK;
}

static struct engine_options options_of(const char *data)
{
    return (struct engine_options){.dir = data, .cgroup_parent = "reckon-test-engine"};
}

static void a_folder_that_overlayfs_cannot_take_is_told(void **cmocka_state)
{
    char data[128] = "";
    struct engine_options options = options_of(data);
    struct engine *engine = NULL;
    struct error error = {0};
    (void)cmocka_state;

    snprintf(data, sizeof data, "%s/a:b", dir);
    assert_int_equal(engine_create(env, &options, &engine, &error), ERR_INVALID);
    assert_non_null(strstr(error.text, "which overlayfs does not support"));
    assert_null(engine);
}

static void count(void *data, const struct engine_status *status)
{
    (void)status;
    ++*(int *)data;
}

static void what_a_crash_left_is_removed_by_a_scan(void **cmocka_state)
{
    static const char *const left[] = {"containers/0a/upper", "sandboxes/u1/shm", "execs/x"};
    AUTO(engine_destroy) struct engine *engine = NULL;
    struct engine_options options = options_of(dir);
    char path[FOLDER_PATH_MAX];
    struct error error = {0};
    int found = 0;
    (void)cmocka_state;

    assert_int_equal(engine_create(env, &options, &engine, &error), ERR_OK);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(folder_path(path, &error, "%s/runtime/%s", dir, left[i]), ERR_OK);
        assert_int_equal(folder_make(path, &error), ERR_OK);
    }
    assert_int_equal(folder_path(path, &error, "%s/runtime/exits/0b", dir), ERR_OK);
    assert_int_equal(folder_write(path, bytes_of_string("0"), 0600, false, &error), ERR_OK);
    assert_int_equal(engine_scan(engine, count, &found, &error), ERR_OK);
    assert_int_equal(found, 0);
    assert_false(folder_has(path));
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(folder_path(path, &error, "%s/runtime/%s", dir, left[i]), ERR_OK);
        assert_false(folder_has(path));
    }
}

static void keep_phase(void *data, const struct engine_status *status)
{
    *(enum runtime_phase *)data = status->status.phase;
}

static void a_sandbox_that_did_not_outlive_the_machine_is_told_as_ended(void **cmocka_state)
{
    const struct runtime_sandbox sandbox = {.pod_uid = "u1", .is_host_ipc = true};
    struct engine_options options = options_of(dir);
    AUTO(engine_destroy) struct engine *engine = NULL;
    AUTO(cgroup_destroy) struct cgroup *cgroup = NULL;
    enum runtime_phase phase = RUNTIME_RUNNING;
    char group[CGROUP_PATH_MAX];
    struct error error = {0};
    (void)cmocka_state;

    assert_int_equal(engine_create(env, &options, &engine, &error), ERR_OK);
    assert_int_equal(cgroup_create(options.cgroup_parent, &cgroup, &error), ERR_OK);
    assert_int_equal(engine_sandbox_start(engine, &sandbox, &error), ERR_OK);
    assert_int_equal(engine_scan(engine, keep_phase, &phase, &error), ERR_OK);
    assert_int_equal(phase, RUNTIME_CREATED);
    cgroup_path(cgroup, sandbox.pod_uid, NULL, group);
    assert_int_equal(cgroup_remove(cgroup, group, &error), ERR_OK);
    assert_int_equal(engine_scan(engine, keep_phase, &phase, &error), ERR_OK);
    assert_int_equal(phase, RUNTIME_EXITED);
    assert_int_equal(engine_sandbox_remove(engine, sandbox.pod_uid, &error), ERR_OK);
    cgroup_remove_parent(cgroup);
}

static void a_class_is_run_by_the_runtime_that_it_names(void **cmocka_state)
{
    static const struct {
        const char *handler, *end; /* Of the program, or of the error. */
        enum err err;
    } cases[] = {
        {NULL, "/runc", ERR_OK},
        {"runc", "/runc", ERR_OK},
        {"other", "/sh", ERR_OK},
        {"lost", "the runtime for \"lost\" is not installed: /none/there", ERR_UNSUPPORTED},
        {"gvisor", "no runtime for \"gvisor\" is configured", ERR_UNSUPPORTED},
    };
    struct engine_options options = options_of(dir);
    AUTO(engine_destroy) struct engine *engine = NULL;
    struct error error = {0};

    (void)cmocka_state;
    options.handlers = "lost=/none/there,other=sh";
    assert_int_equal(engine_create(env, &options, &engine, &error), ERR_OK);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char program[ENGINE_PROGRAM_MAX] = "";
        const char *said;

        error = (struct error){0};
        assert_int_equal(
            engine_find_program(engine, cases[i].handler, program, &error), cases[i].err);
        said = cases[i].err == ERR_OK ? program : error.text;
        assert_true(strlen(said) >= strlen(cases[i].end));
        assert_string_equal(said + strlen(said) - strlen(cases[i].end), cases[i].end);
    }
}

/* A file of `size` bytes. */
static void write_file(const char *name, size_t size)
{
    static const uint8_t content[1 << 20] = "x";
    char path[FOLDER_PATH_MAX];
    struct error error;

    assert_int_equal(folder_path(path, &error, "%s/%s", dir, name), ERR_OK);
    assert_int_equal(folder_write(path, bytes_of(content, size), 0600, true, &error), ERR_OK);
}

static void layer_and_output_of_a_container_are_measured(void **cmocka_state)
{
    AUTO(engine_destroy) struct engine *engine = NULL;
    AUTO(buffer_deinit) struct buffer text = {0};
    struct engine_options options = options_of(dir);
    char log[FOLDER_PATH_MAX];
    char path[FOLDER_PATH_MAX];
    struct runtime_record record = {
        .status = {.id = "0a", .pod_uid = "u", .name = "c", .image_id = "", .message = ""},
        .log_path = log};
    struct error error = {0};
    struct runtime_use use = {0};
    (void)cmocka_state;

    assert_int_equal(engine_create(env, &options, &engine, &error), ERR_OK);
    assert_int_equal(engine_container_measure(engine, "0a", true, &use, &error), ERR_NOT_FOUND);
    assert_int_equal(folder_path(path, &error, "%s/runtime/containers/0a/upper", dir), ERR_OK);
    assert_int_equal(folder_make(path, &error), ERR_OK);
    assert_int_equal(folder_path(path, &error, "%s/logs/c", dir), ERR_OK);
    assert_int_equal(folder_make(path, &error), ERR_OK);
    assert_int_equal(folder_path(log, &error, "%s/1.log", path), ERR_OK);
    buffer_init(&text, RUNTIME_RECORD_SIZE_MAX);
    assert_int_equal(runtime_record_encode(&record, &text), ERR_OK);
    assert_int_equal(
        folder_path(path, &error, "%s/runtime/containers/0a/container.json", dir), ERR_OK);
    assert_int_equal(folder_write(path, buffer_bytes(&text), 0600, false, &error), ERR_OK);
    write_file("runtime/containers/0a/upper/file", 1 << 20);
    write_file("logs/c/0.log", 1 << 19);
    assert_int_equal(engine_container_measure(engine, "0a", true, &use, &error), ERR_OK);
    assert_in_range(use.disk, 3 << 19, 4 << 19);

    /* CVE-2020-8557 */
    assert_int_equal(folder_path(path, &error, "%s/runtime/sandboxes/u", dir), ERR_OK);
    assert_int_equal(folder_make(path, &error), ERR_OK);
    write_file("runtime/sandboxes/u/hosts", 1 << 20);
    write_file("runtime/sandboxes/u/resolv.conf", 1 << 20);
    write_file("runtime/sandboxes/u/hostname", 1 << 20);
    write_file("runtime/containers/0a/message", 1 << 20);
    assert_int_equal(engine_container_measure(engine, "0a", true, &use, &error), ERR_OK);
    assert_in_range(use.disk, 11 << 19, 12 << 19);
}

static void names_that_are_paths_are_refused(void **cmocka_state)
{
    static const char *const names[] = {"", ".", "..", "a/b", "../x", "a\n"};
    AUTO(engine_destroy) struct engine *engine = NULL;
    struct engine_options options = options_of(dir);
    struct engine_status status;
    struct error error = {0};
    (void)cmocka_state;

    assert_int_equal(engine_create(env, &options, &engine, &error), ERR_OK);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct runtime_sandbox sandbox = {.pod_uid = names[i]};

        assert_int_equal(engine_sandbox_start(engine, &sandbox, &error), ERR_INVALID);
        assert_int_equal(engine_sandbox_remove(engine, names[i], &error), ERR_INVALID);
        assert_int_equal(engine_container_look(engine, names[i], &status, &error), ERR_INVALID);
        assert_int_equal(engine_container_remove(engine, names[i], &error), ERR_INVALID);
    }
    assert_int_equal(engine_container_kill(engine, "0a", 9, &error), ERR_NOT_FOUND);
    assert_int_equal(engine_container_remove(engine, "0a", &error), ERR_OK);
    assert_int_equal(engine_sandbox_remove(engine, "0a", &error), ERR_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

static void pods_without_a_handler_get_the_default_one(void **cmocka_state)
{
    struct engine_options options = options_of(dir);
    AUTO(engine_destroy) struct engine *engine = NULL;
    char program[ENGINE_PROGRAM_MAX] = "";
    struct error error = {0};

    (void)cmocka_state;
    options.handlers = "other=sh";
    options.default_handler = "other";
    assert_int_equal(engine_create(env, &options, &engine, &error), ERR_OK);
    assert_int_equal(engine_find_program(engine, NULL, program, &error), ERR_OK);
    assert_string_equal(strrchr(program, '/'), "/sh");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_folder_that_overlayfs_cannot_take_is_told),
        TEST(what_a_crash_left_is_removed_by_a_scan),
        TEST(a_sandbox_that_did_not_outlive_the_machine_is_told_as_ended),
        TEST(a_class_is_run_by_the_runtime_that_it_names),
        TEST(layer_and_output_of_a_container_are_measured),
        TEST(names_that_are_paths_are_refused),
        TEST(pods_without_a_handler_get_the_default_one),
    };

    if (geteuid() != 0) {
        fprintf(stderr, "not root: overlayfs cannot be mounted, skipped\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
