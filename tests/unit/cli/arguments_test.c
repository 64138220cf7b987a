/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/arguments.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/auto.h"
#include "cli/syntax/help_text.h"

enum { WORDS_MAX = ARGUMENTS_OPERANDS_MAX + 32, LINE_SIZE = 4 * WORDS_MAX };

static struct arguments arguments;
static const struct subcommand *subcommand;
static struct error error;

static enum err parse(const char *line)
{
    static char copy[LINE_SIZE];
    char *argv[WORDS_MAX + 1] = {(char[]){"reckon"}};
    int argc = 1;

    error = (struct error){0};
    memcpy(copy, line, strlen(line) + 1);
    for (char *at = strchr(copy, ' '); at != NULL && argc < WORDS_MAX; at = strchr(at, ' ')) {
        *at++ = '\0';
        argv[argc++] = at;
    }
    return arguments_parse(argc, argv, &arguments, &subcommand, &error);
}

static void flags_come_in_both_forms_and_anywhere(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(parse("reckon object get --data=dir --timeout 5 --json a/b/c/d"), ERR_OK);
    assert_string_equal(subcommand->words, "object get");
    assert_string_equal(arguments.data, "dir");
    assert_int_equal(arguments.timeout, 5);
    assert_true(arguments.json);
    assert_int_equal(arguments.operands_count, 1);
    assert_string_equal(arguments.operands[0], "a/b/c/d");
    assert_int_equal(parse("reckon object get -- --odd"), ERR_OK);
    assert_string_equal(arguments.operands[0], "--odd");
}

static void what_kubectls_users_type_is_known(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(parse("reckon rollback deploy web cm/a"), ERR_OK);
    assert_string_equal(arguments.operands[0], "deploy/web");
    assert_string_equal(arguments.operands[1], "cm/a");
    assert_int_equal(parse("reckon rollback ns/shop -n a --to -15m"), ERR_OK);
    assert_string_equal(arguments.namespace, "a");
    assert_string_equal(arguments.moment, "-15m");
    assert_int_equal(parse("reckon -n status --context=c -A history cm/a"), ERR_OK);
    assert_string_equal(subcommand->words, "history");
    assert_string_equal(arguments.namespace, "status");
    assert_int_equal(parse("reckon -n a status"), ERR_INVALID);
    assert_int_equal(parse("reckon -n"), ERR_NOT_FOUND);
    assert_int_equal(parse("reckon log show --to 5"), ERR_OK);
    assert_int_equal(arguments.to, 5);
    assert_int_equal(parse("reckon log show -n a"), ERR_INVALID);
    assert_string_equal(arguments_plugin("/usr/bin/kubectl-rollback"), "rollback");
    assert_null(arguments_plugin("/opt/kubectl-x/reckon"));
}

static void every_wrong_argument_is_named(void **cmocka_state)
{
    static const struct {
        const char *line;
        const char *text;
    } wrong[] = {
        {"reckon", "a subcommand is missing"},
        {"reckon sever", "there is no subcommand \"sever\""},
        {"reckon member", "reckon member needs a subcommand"},
        {"reckon member fly", "reckon member has no subcommand \"fly\""},
        {"reckon server --json", "reckon server has no flag --json"},
        {"reckon server --nonsense=1", "reckon server has no flag --nonsense"},
        {"reckon server -x", "reckon server has no flag -x"},
        {"reckon server here", "reckon server: unexpected argument \"here\""},
        {"reckon server --data", "--data needs a value: DIR"},
        {"reckon server --data=", "--data: the value is empty"},
        {"reckon server --data a --data b", "--data is given twice"},
        {"reckon status --json=yes", "--json takes no value"},
        {"reckon status --timeout x", "--timeout: \"x\" is not a number"},
        {"reckon status --timeout -1", "--timeout: \"-1\" is not a number"},
        {"reckon status --timeout 5ms", "--timeout: \"5ms\" is not a whole number of seconds"},
        {"reckon status -o yaml", "reckon status: -o takes only json"},
        {"reckon apply --dry-run=maybe", "--dry-run: expected server, client or none"},
        {"reckon why cm/a b", "reckon why: unexpected argument \"b\""},
        {"reckon status --timeout 0", "--timeout: 0 is not between 1 and 86400"},
        {"reckon status --timeout 99999999999999999999", "--timeout: \"99999999999999999999\" is "
                                                         "not a number"},
        {"reckon server --listen here", "--listen: address \"here\" has no port"},
        {"reckon server --metrics here:99999",
            "--metrics: address \"here:99999\" has no valid port"},
        {"reckon status --server a:1,b", "--server: address \"b\" has no port"},
        {"reckon status --server a:1,", "--server: address \"\" has no port"},
        {"reckon server --join garbage",
            "--join: not a join token: a join token begins with \"reckon1.\""},
        {"reckon agent --join reckon1.abcd", "--join: the join token is truncated"},
        {"reckon server --log-level loud",
            "--log-level: \"loud\" is not one of debug|info|warn|error"},
        {"reckon server --api on", "--api: address \"on\" has no port"},
        {"reckon member remove", "reckon member remove needs SERVER-ID"},
        {"reckon member remove 1 2", "reckon member remove: unexpected argument \"2\""},
    };

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_int_not_equal(parse(wrong[i].line), ERR_OK);
        assert_string_equal(error.text, wrong[i].text);
    }
}

static void help_asks_for_nothing_else(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(parse("reckon --help"), ERR_OK);
    assert_null(subcommand);
    assert_true(arguments.help);
    assert_int_equal(parse("reckon help --all init"), ERR_OK);
    assert_string_equal(subcommand->words, "init");
    assert_int_equal(parse("reckon member remove --help"), ERR_OK);
    assert_true(arguments.help);
    assert_int_equal(parse("reckon member remove -h"), ERR_OK);
    assert_true(arguments.help);
}

static bool has(const struct buffer *out, const char *text)
{
    return memmem(out->base, out->size, text, strlen(text)) != NULL;
}

/* Each row of the table, from the line that a person types. */
static void every_subcommand_has_help_and_names_a_wrong_argument(void **cmocka_state)
{
    static const struct {
        const char *words;
        int operands_max;
    } rows[] = {
#define SUBCOMMAND(function, words, operands, operands_min, operands_max, flags, summary)          \
    {words, operands_max},
#include "cli/subcommand.def"
    };
    char line[LINE_SIZE];
    char expected[256];

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        AUTO(buffer_deinit) struct buffer out = {.size_max = 1 << 20};
        snprintf(line, sizeof line, "reckon %s --help", rows[i].words);
        assert_int_equal(parse(line), ERR_OK);
        assert_true(arguments.help);
        assert_string_equal(subcommand->words, rows[i].words);
        assert_int_equal(help_text_write(subcommand, NULL, &out), ERR_OK);
        snprintf(expected, sizeof expected, "usage: reckon %s", rows[i].words);
        assert_true(has(&out, expected));
        assert_true(has(&out, "--help"));

        snprintf(line, sizeof line, "reckon %s --nonsense", rows[i].words);
        assert_int_equal(parse(line), ERR_INVALID);
        snprintf(expected, sizeof expected, "reckon %s has no flag --nonsense", rows[i].words);
        assert_string_equal(error.text, expected);

        snprintf(line, sizeof line, "reckon %s -x", rows[i].words);
        assert_int_equal(parse(line), ERR_INVALID);
        snprintf(line, sizeof line, "reckon %s", rows[i].words);
        for (int n = 0; n <= rows[i].operands_max; n++) {
            memcpy(line + strlen(line), n < rows[i].operands_max ? " a/" : " z/", sizeof " a/");
        }
        assert_int_equal(parse(line), ERR_INVALID);
        snprintf(expected, sizeof expected, "reckon %s: unexpected argument \"z/\"", rows[i].words);
        assert_string_equal(error.text, expected);
    }
}

static void the_first_word_of_several_subcommands_has_help_too(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1 << 20};
    static const char *const words[] = {
#define SUBCOMMAND(function, words, operands, operands_min, operands_max, flags, summary) words,
#include "cli/subcommand.def"
    };
    char line[256];
    int groups = 0;

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        int size = (int)strcspn(words[i], " ");
        snprintf(line, sizeof line, "reckon %.*s --help", size, words[i]);
        assert_int_equal(parse(line), ERR_OK);
        assert_true(arguments.help);
        if (subcommand == NULL) {
            groups++;
            buffer_clear(&out);
            assert_int_equal(help_text_write(NULL, arguments.group, &out), ERR_OK);
            assert_true(has(&out, words[i]));
            assert_false(has(&out, "kubeconfig "));
        }
    }
    assert_true(groups >= 5);
    assert_int_equal(parse("reckon token -h"), ERR_OK);
    assert_string_equal(arguments.group, "token");
}

static void the_texts_come_from_the_tables(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1 << 20};
    AUTO(buffer_deinit) struct buffer small = {.size_max = 10};

    (void)cmocka_state;
    assert_int_equal(parse("reckon server --help"), ERR_OK);
    assert_int_equal(help_text_write(subcommand, NULL, &out), ERR_OK);
    assert_true(has(&out, "--listen HOST:PORT"));
    assert_false(has(&out, "--json"));
    buffer_clear(&out);
    assert_int_equal(help_text_write_all(&out), ERR_OK);
    assert_true(has(&out, "member transfer"));
    buffer_clear(&out);
    assert_int_equal(help_text_write_manual(&out), ERR_OK);
    assert_true(has(&out, ".B \\-\\-token\\-file"));
    assert_int_equal(help_text_write_manual(&small), ERR_TOO_BIG);
}

static void help_and_version_are_found_where_they_are_looked_for(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(parse("reckon --version"), ERR_OK);
    assert_string_equal(subcommand->words, "version");
    assert_int_equal(parse("reckon help log show"), ERR_OK);
    assert_true(arguments.help);
    assert_string_equal(subcommand->words, "log show");
    assert_int_equal(parse("reckon help log"), ERR_OK);
    assert_null(subcommand);
    assert_string_equal(arguments.group, "log");
    assert_int_not_equal(parse("reckon help fly"), ERR_OK);
    assert_string_equal(error.text, "there is no subcommand \"fly\"");
}

static void an_alias_is_the_same_subcommand(void **cmocka_state)
{
    static const char *const pairs[][2] = {{"reckon snapshot save f", "reckon backup f"},
        {"reckon snapshot restore f", "reckon restore f"}};

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        const struct subcommand *first;
        assert_int_equal(parse(pairs[i][0]), ERR_OK);
        first = subcommand;
        assert_int_equal(parse(pairs[i][1]), ERR_OK);
        assert_ptr_equal(subcommand, first);
    }
    assert_int_equal(parse("reckon snapshot --help"), ERR_OK);
    assert_string_equal(arguments.group, "snapshot");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(flags_come_in_both_forms_and_anywhere),
        cmocka_unit_test(what_kubectls_users_type_is_known),
        cmocka_unit_test(every_wrong_argument_is_named),
        cmocka_unit_test(help_asks_for_nothing_else),
        cmocka_unit_test(every_subcommand_has_help_and_names_a_wrong_argument),
        cmocka_unit_test(the_first_word_of_several_subcommands_has_help_too),
        cmocka_unit_test(help_and_version_are_found_where_they_are_looked_for),
        cmocka_unit_test(an_alias_is_the_same_subcommand),
        cmocka_unit_test(the_texts_come_from_the_tables),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
