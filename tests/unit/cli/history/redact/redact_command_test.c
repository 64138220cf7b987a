/* SPDX-License-Identifier: Apache-2.0 */
#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "support/reckon_rig.h"
#include "unit/unit.h"

#define VALUE "correct-horse-battery"

static struct reckon_rig rig;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

#define DATA "--data", rig.servers[1].data

static void put(const char *name, const char *value)
{
    assert_int_equal(reckon_rig_run(&rig, "object", "put", name, "--value", value, DATA, NULL), 0);
}

/* Count the leaked value's occurrences in a file, which the server may have deleted meanwhile. */
static int count_in_file(const char *path)
{
    FILE *file = fopen(path, "r");
    struct stat stat;
    char *content;
    int count = 0;

    if (file == NULL && errno == ENOENT) {
        return 0;
    }
    assert_non_null(file);
    assert_int_equal(fstat(fileno(file), &stat), 0);
    content = malloc((size_t)stat.st_size + 1);
    assert_non_null(content);
    stat.st_size = (off_t)fread(content, 1, (size_t)stat.st_size, file);
    for (char *at = content;
         (at = memmem(at, (size_t)(content + stat.st_size - at), VALUE, strlen(VALUE))) != NULL;
         at++) {
        count++;
    }
    free(content);
    assert_int_equal(fclose(file), 0);
    return count;
}

/* Count the leaked value's occurrences in all files of a server's data directory. */
static int count_value(int server)
{
    DIR *dir = opendir(rig.servers[server].data);
    struct dirent *entry;
    int count = 0;

    assert_non_null(dir);
    while ((entry = readdir(dir)) != NULL) {
        char path[400];
        if (entry->d_type == DT_REG) {
            snprintf(path, sizeof path, "%s/%s", rig.servers[server].data, entry->d_name);
            count += count_in_file(path);
        }
    }
    assert_int_equal(closedir(dir), 0);
    return count;
}

static void await_erased(int server)
{
    reckon_rig_wait(&rig, " 2 purged,", "log", "verify", "--data", rig.servers[server].data, NULL);
    while (count_value(server) > 0) {
        reckon_rig_wait(&rig, "", "status", "--data", rig.servers[server].data, NULL);
    }
}

TEST_WITH(a_value_that_was_redacted_is_in_no_byte_of_any_server, set_up, tear_down)
{
    reckon_rig_start_cluster(&rig, 3);
    put("/configmaps/default/a", "{\"data\":{\"p\":\"" VALUE "\"}}");
    put("/configmaps/default/b", "{\"data\":{\"p\":\"other\"}}");
    reckon_rig_wait(
        &rig, VALUE, "log", "show", "--show-changes", "--data", rig.servers[3].data, NULL);
    assert_int_equal(reckon_rig_stop(&rig, 3, SIGTERM), 0);
    put("/configmaps/default/a", "{\"data\":{\"p\":\"" VALUE "\",\"q\":\"1\"}}");

    assert_int_equal(reckon_rig_run(&rig, "redact", "cm/a", "--yes", DATA, NULL), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "change the object first"));
    put("/configmaps/default/a", "{\"data\":{\"p\":\"new\"}}");
    assert_int_equal(reckon_rig_run(&rig, "redact", "cm/a", DATA, NULL), 0);
    assert_non_null(strstr(rig.out, ": configmap/a -n default: data.p\n"));
    assert_non_null(strstr(rig.out, "Nothing was changed."));
    assert_true(count_value(1) > 0);
    assert_int_equal(reckon_rig_run(&rig, "redact", "cm/a", "--yes", DATA, NULL), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "Server 3 at "));
    assert_non_null(strstr(rig.err, "1 of 3 servers have not confirmed"));
    assert_int_equal(count_value(1) + count_value(2), 0);
    assert_non_null(strstr(rig.out, "snapshot files and other backups made after 20"));

    assert_non_null(strstr(rig.out, "server 3 does not answer"));
    await_erased(1);
    await_erased(2);

    /* Without the entries in memory, the others send server 3 a snapshot instead of the purge. */
    for (int i = 1; i <= 2; i++) {
        assert_int_equal(reckon_rig_stop(&rig, i, SIGTERM), 0);
    }
    assert_true(count_value(3) > 0);
    for (int i = 1; i <= 3; i++) {
        assert_int_equal(reckon_rig_start(&rig, i, NULL, NULL), RECKON_RIG_SERVING);
    }
    await_erased(3);

    /* The log still accepts writes, and its other entries are unchanged. */
    put("/configmaps/default/c", "{\"data\":{}}");
    assert_int_equal(reckon_rig_run(&rig, "log", "show", "--show-changes", DATA, NULL), 0);
    assert_null(strstr(rig.out, VALUE));
    assert_non_null(strstr(rig.out, "{\"data\":{\"p\":\"other\"}}"));
    assert_int_equal(reckon_rig_run(&rig, "redact", "cm/a", DATA, NULL), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "erased already"));
}

static int redact_field(const char *object, const char *field)
{
    return reckon_rig_run(&rig, "redact", object, "--field", field, "--yes", DATA, NULL);
}

TEST_WITH(a_repeat_confirms_the_erasure_but_a_wrong_name_does_not, set_up, tear_down)
{
    reckon_rig_start_cluster(&rig, 1);
    put("/configmaps/default/a", "{\"data\":{\"p\":\"" VALUE "\",\"q\":\"unchanged\"}}");
    put("/configmaps/default/a", "{\"data\":{\"p\":\"new\",\"q\":\"unchanged\"}}");
    assert_int_equal(redact_field("cm/a", "p"), 0);
    assert_int_equal(redact_field("cm/a", "p"), 0);
    assert_non_null(strstr(rig.err, "Every server has completed all earlier redactions"));
    assert_int_equal(reckon_rig_run(&rig, "redact", "cm/a", "--yes", DATA, NULL), 0);
    assert_int_equal(redact_field("cm/a", "q"), EXIT_CODE_FAILED);
    assert_int_equal(redact_field("cm/a", "typo"), EXIT_CODE_FAILED);
    assert_int_equal(redact_field("cm/typo", "p"), EXIT_CODE_FAILED);
}

TEST_WITH(it_fails_while_a_copy_remains, set_up, tear_down)
{
    reckon_rig_start_cluster(&rig, 1);
    put("/configmaps/default/a", "{\"data\":{\"p\":\"" VALUE "\",\"q\":\"in-a-name\"}}");
    put("/configmaps/default/in-a-name", "{\"data\":{\"p\":\"" VALUE "\"}}");
    put("/configmaps/default/a", "{\"data\":{\"p\":\"new\",\"q\":\"new\"}}");
    assert_int_equal(reckon_rig_run(&rig, "redact", "cm/a", "--field", "q", "--yes", DATA, NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "copies remain in these object names"));
    assert_non_null(strstr(rig.err, "the redaction is incomplete"));
    assert_int_equal(reckon_rig_run(&rig, "redact", "cm/a", "--yes", DATA, NULL), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "  configmap/in-a-name -n default\n"));
    assert_non_null(strstr(rig.err, "the redaction is incomplete"));

    /* Copies that were to be kept are no failure. */
    put("/configmaps/default/b", "{\"data\":{\"p\":\"" VALUE "\"}}");
    put("/configmaps/default/b", "{\"data\":{\"p\":\"new\"}}");
    assert_int_equal(
        reckon_rig_run(&rig, "redact", "cm/b", "--field", "p", "--keep-live", "--yes", DATA, NULL),
        0);
}

TEST_WITH(an_invalid_object_is_refused, set_up, tear_down)
{
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(reckon_rig_run(&rig, "redact", "cm", DATA, NULL), EXIT_CODE_USAGE);
    assert_int_equal(reckon_rig_run(&rig, "redact", DATA, NULL), EXIT_CODE_USAGE);
    assert_int_equal(
        reckon_rig_run(&rig, "redact", "cm/a", "--value-stdin", DATA, NULL), EXIT_CODE_USAGE);
    assert_int_equal(reckon_rig_run(&rig, "redact", "xy/z", DATA, NULL), EXIT_CODE_USAGE);
    assert_int_equal(
        reckon_rig_run(&rig, "redact", "cm/a", "--to", "monday", DATA, NULL), EXIT_CODE_USAGE);
    assert_int_equal(reckon_rig_run(&rig, "redact", "cm/a", DATA, NULL), EXIT_CODE_FAILED);
}
