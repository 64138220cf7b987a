/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/last_words_linux.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

static char dir[] = "/tmp/reckon-words-XXXXXX";
static char words[RUNTIME_MESSAGE_MAX];
static struct error error;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    memcpy(dir + sizeof dir - 7, "XXXXXX", 6);
    return mkdtemp(dir) == NULL;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    return folder_remove(dir, &error) != ERR_OK;
}

static void words_are_text_of_bounded_size(void **cmocka_state)
{
    char path[FOLDER_PATH_MAX];
    struct stat about;
    FILE *file;

    (void)cmocka_state;
    last_words_read(dir, words);
    assert_string_equal(words, "");
    assert_int_equal(last_words_make(dir, path, &error), ERR_OK);
    assert_int_equal(stat(path, &about), 0);
    assert_int_equal(about.st_mode & 0777, 0666);
    file = fopen(path, "w");
    fputs("good\xff"
          "bad",
        file);
    fclose(file);
    last_words_read(dir, words);
    assert_string_equal(words, "good\357\277\275"
                               "bad");
    file = fopen(path, "w");
    for (int i = 0; i < 3000; i++) {
        fputs("\xc3\xa4", file);
    }
    fputs("last", file);
    fclose(file);
    last_words_read(dir, words);
    assert_string_equal(words + 4092, "last");
}

static void of_long_output_the_end_is_shown(void **cmocka_state)
{
    char path[FOLDER_PATH_MAX];
    FILE *file;
    int lines = 0;

    (void)cmocka_state;
    assert_int_equal(folder_path(path, &error, "%s/0.log", dir), ERR_OK);
    last_words_read_output(path, words);
    assert_string_equal(words, "");
    file = fopen(path, "w");
    for (int i = 0; i < 1000; i++) {
        fprintf(file, "2026-12-18T15:04:05.123456789+00:00 stdout F line %d\n", i);
    }
    fclose(file);
    last_words_read_output(path, words);
    for (const char *at = words; (at = strchr(at, '\n')) != NULL; at++) {
        lines++;
    }
    assert_int_equal(lines, LAST_WORDS_LINES_MAX);
    assert_memory_equal(words, "line 920\n", 9);
    assert_string_equal(words + strlen(words) - 9, "line 999\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(words_are_text_of_bounded_size, set_up, tear_down),
        cmocka_unit_test_setup_teardown(of_long_output_the_end_is_shown, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
