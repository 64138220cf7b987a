/* SPDX-License-Identifier: Apache-2.0 */
/* The record of a crash needs a running API: e2e/auditor tests it. */
#include "server/api_host.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/auto.h"
#include "log/entry.h"
#include "server/data_dir.h"
#include "state/command.h"
#include "state/level.h"
#include "support/posix_world.h"

static struct posix_world world;
static struct api_host_options options;
static char dir[64];
static char marker[128];

static int begin(void **state)
{
    (void)state;
    posix_world_init(&world);
    snprintf(dir, sizeof dir, "/tmp/reckon-stop-XXXXXX");
    assert_non_null(mkdtemp(dir));
    snprintf(marker, sizeof marker, "%s/%s", dir, data_dir_name(DATA_FILE_AUDITED));
    options = (struct api_host_options){.env = world.env, .dir = dir};
    return 0;
}

static int end(void **state)
{
    (void)state;
    posix_world_deinit(&world);
    return rmdir(dir);
}

static void a_first_start_is_no_crash(void **state)
{
    struct error error = {0};

    (void)state;
    assert_int_equal(api_host_check_last_stop(&options, NULL, &error), ERR_OK);
}

static void a_clean_stop_vouches_for_one_start(void **state)
{
    struct error error = {0};

    (void)state;
    api_host_note_clean_stop(&options);
    assert_int_equal(access(marker, F_OK), 0);
    assert_int_equal(api_host_check_last_stop(&options, NULL, &error), ERR_OK);
    assert_int_equal(access(marker, F_OK), -1);
}

static void a_marker_that_stays_fails_the_start(void **state)
{
    struct error error = {0};
    char inner[160];

    (void)state;
    snprintf(inner, sizeof inner, "%s/inner", marker);
    assert_int_equal(mkdir(marker, 0700), 0);
    assert_int_equal(mkdir(inner, 0700), 0);
    assert_int_not_equal(api_host_check_last_stop(&options, NULL, &error), ERR_OK);
    assert_non_null(strstr(error.text, marker));
    assert_int_equal(rmdir(inner), 0);
    assert_int_equal(rmdir(marker), 0);
}

/* Recording a crash would use the front, which is NULL. */
static void an_upgrade_from_a_version_without_the_marker_is_no_crash(void **state)
{
    AUTO(buffer_deinit) struct buffer record = {.size_max = 4096};
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of(LEVEL_GROUP, LEVEL_RESOURCE, "", "2"),
        .uid = (const uint8_t *)"0123456789abcdef"};
    struct machine_entry entry = {
        .kind = COMMAND_OBJECTS, .operations = 1, .index = 1, .revision = 1};
    struct error error = {0};
    struct machine *machine;
    char address[128];

    (void)state;
    options.server_id = 2;
    assert_int_equal(state_machine_create(NULL, &options.machine), ERR_OK);
    machine = state_machine_of(options.machine);
    assert_int_equal(
        level_encode(&(struct level_record){bytes_of_string("0.10.0"), LEVEL_SEQUENCES}, &record),
        ERR_OK);
    operation.payload = buffer_bytes(&record);
    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    entry.body = buffer_bytes(&body);
    assert_int_equal(machine->ops->apply(machine, &entry), ERR_OK);
    assert_int_equal(
        data_dir_write(world.env, dir, DATA_FILE_API_ADDRESS, bytes_of_string("a:1"), &error),
        ERR_OK);

    assert_int_equal(api_host_check_last_stop(&options, NULL, &error), ERR_OK);

    snprintf(address, sizeof address, "%s/%s", dir, data_dir_name(DATA_FILE_API_ADDRESS));
    assert_int_equal(unlink(address), 0);
    state_machine_destroy(&options.machine);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_first_start_is_no_crash, begin, end),
        cmocka_unit_test_setup_teardown(a_clean_stop_vouches_for_one_start, begin, end),
        cmocka_unit_test_setup_teardown(a_marker_that_stays_fails_the_start, begin, end),
        cmocka_unit_test_setup_teardown(
            an_upgrade_from_a_version_without_the_marker_is_no_crash, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
