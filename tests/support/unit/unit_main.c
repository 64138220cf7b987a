/* SPDX-License-Identifier: Apache-2.0 */
#include "unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILES_MAX = 512, TESTS_MAX = 4096 };

struct test_file {
    const char *name;
    int (*run)(void);
};

static struct test_file files[FILES_MAX];
static size_t file_count;
static struct CMUnitTest tests[TESTS_MAX];
static const char *file_of_test[TESTS_MAX];
static size_t test_count;
static const char *selected_file = "";

static void require_room(size_t count, size_t max, const char *what)
{
    if (count == max) {
        (void)fprintf(stderr, "more than %zu %s in one program\n", max, what);
        abort();
    }
}

void unit_register_file(const char *name, int (*run)(void))
{
    require_room(file_count, FILES_MAX, "files");
    files[file_count++] = (struct test_file){.name = name, .run = run};
}

void unit_register(const char *file, struct CMUnitTest test)
{
    require_room(test_count, TESTS_MAX, "tests");
    file_of_test[test_count] = file;
    tests[test_count++] = test;
}

int unit_run(CMFixtureFunction setup, CMFixtureFunction teardown)
{
    static struct CMUnitTest selected[TESTS_MAX];
    const char *only = getenv("RECKON_CASE");
    size_t count = 0;

    for (size_t i = 0; i < test_count; i++) {
        if (strcmp(file_of_test[i], selected_file) == 0 &&
            (only == NULL || only[0] == '\0' || strcmp(tests[i].name, only) == 0)) {
            selected[count++] = tests[i];
        }
    }
    if (count == 0) {
        (void)fprintf(stderr, "no test is registered\n");
        return EXIT_FAILURE;
    }
    return _cmocka_run_group_tests("tests", selected, count, setup, teardown) == 0 ? EXIT_SUCCESS
                                                                                   : EXIT_FAILURE;
}

/* Only programs that can start the agent's children have this function (child_linux.h). */
__attribute__((weak)) void child_dispatch(int argc, char **argv);

__attribute__((weak)) int main(int argc, char **argv)
{
    if (child_dispatch != NULL) {
        child_dispatch(argc, argv);
    }
    if (file_count == 0) {
        return unit_run(NULL, NULL);
    }
    for (size_t i = 0; argc == 2 && i < file_count; i++) {
        if (strcmp(files[i].name, argv[1]) == 0) {
            selected_file = files[i].name;
            return files[i].run != NULL ? files[i].run() : unit_run(NULL, NULL);
        }
    }
    (void)fprintf(stderr, "usage: %s NAME\nThe names are:\n", argv[0]);
    for (size_t i = 0; i < file_count; i++) {
        (void)fprintf(stderr, "  %s\n", files[i].name);
    }
    return EXIT_FAILURE;
}
