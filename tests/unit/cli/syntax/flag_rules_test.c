/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/syntax/flag_rules.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/text.h"
#include "support/kubectl_paper.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

enum { LINE_SIZE = 256, WORDS_MAX = 14, OUTCOME_SIZE = 16 << 10 };

struct line {
    char text[LINE_SIZE];
    char *words[WORDS_MAX + 1];
    struct arguments arguments;
    const struct subcommand *subcommand;
};

static struct reckon_rig rig;
static struct kubectl_paper paper;
static char printed[OUTCOME_SIZE];

static void parse(struct line *line, const char *text)
{
    struct error error = {0};
    int count = 0;
    char *rest = NULL;

    memset(line->words, 0, sizeof line->words);
    (void)snprintf(line->text, sizeof line->text, "reckon %s", text);
    for (char *word = strtok_r(line->text, " ", &rest); word != NULL;
         word = strtok_r(NULL, " ", &rest)) {
        assert_true(count < WORDS_MAX);
        line->words[count++] = word;
    }
    if (arguments_parse(count, line->words, &line->arguments, &line->subcommand, &error) !=
        ERR_OK) {
        fail_msg("%s: %s", text, error.text);
    }
}

/* Leaves the messages in `printed`. */
static bool check_settled(const char *typed_text, const char *settled_text)
{
    static struct line typed, settled;
    FILE *out = fmemopen(printed, sizeof printed, "w");
    bool may_run;

    printed[0] = '\0';
    parse(&typed, typed_text);
    parse(&settled, settled_text);
    may_run = flag_rules_check(typed.subcommand, &typed.arguments, &settled.arguments, out);
    assert_int_equal(fclose(out), 0);
    return may_run;
}

static bool check(const char *text)
{
    return check_settled(text, text);
}

TEST(a_harmless_flag_gets_a_warning)
{
    static const char *const cases[][2] = {
        {"history --data d --context c", "--context has no effect with --data"},
        {"rollback --all --data d --context c --dry-run", "--context has no effect with --data"},
        {"log show --offline --data d --server a:1", "--server has no effect with --offline"},
        {"audit changes -A -n shop", "--namespace has no effect with --all-namespaces"},
        {"import --dry-run --yes", "--yes has no effect with --dry-run"},
        {"handback --check --yes", "--yes has no effect with --check or --abort"},
        {"up --down --data d --nodes 2", "--nodes has no effect with --down"},
        {"agent --down --data d --max-pods 2", "--max-pods has no effect with --down"},
        {"join --cni-bin-dir d", "--cni-bin-dir has no effect without --pod-network cni"},
        {"agent --eviction-max-pod-grace-period 1",
            "--eviction-max-pod-grace-period has no effect without --eviction-soft"},
        {"server --api off --deny-external-ips",
            "--deny-external-ips has no effect with --api off"},
        {"doctor --ca f", "--ca has no effect without --server or --data"},
        {"rollback ns/shop -n billing", "--namespace has no effect on cluster-scoped objects"},
        {"fork --from d --context c", "--context has no effect with --from"},
        {"version --data d", "--data has no effect without --cluster"},
    };
    char expected[LINE_SIZE];

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_true(check(cases[i][0]));
        (void)snprintf(expected, sizeof expected, "Warning: %s\n", cases[i][1]);
        assert_string_equal(printed, expected);
    }
}

TEST(a_command_that_writes_takes_only_one_cluster)
{
    assert_false(check("rollback --all --data d --context prod"));
    assert_non_null(strstr(printed, "reckon rollback: --context cannot be used with --data"));
    assert_false(check("apply --data d --kubeconfig f"));
    assert_false(check("incidents --undo 1 --data d --kubeconfig f"));
    assert_true(check("mirror --data d --kubeconfig f --context prod"));
    assert_string_equal(printed, "");
}

TEST(a_configuration_file_meets_conditions_and_gets_no_warnings)
{
    assert_true(check_settled("agent --cni-bin-dir d", "agent --cni-bin-dir d --pod-network cni"));
    assert_string_equal(printed, "");
    assert_true(check_settled("agent --down", "agent --down --name a"));
    assert_string_equal(printed, "");
}

TEST(the_examples_of_the_help_get_no_warnings)
{
    static const char *const examples[] = {
#define EXAMPLE(function, arguments) arguments,
#include "cli/subcommand.def"
    };

    for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++) {
        assert_true(check(examples[i]));
        assert_string_equal(printed, "");
    }
}

/* -- Every flag in every mode ------------------------------------------------------------------ */

/* The modes of the subcommands that call kubectl. For all subcommands, the tidy rule flags-are-read
 * checks that the code reads each flag. */
static const struct {
    const char *line;
    const char *excused; /* Flags that act later than this test looks, or repeat a default. */
} modes[] = {
    {"incidents -n a", ""},
    {"incidents -n a --undo 1", "release dry-run timeout yes no-restart partial allow-breakage"},
    {"history -n a", "watch"},
    {"history -A", "watch"},
    {"show 99", ""},
    {"diff 1.. -n a", ""},
    {"blame cm/a -n a", ""},
    {"why cm/a -n a", ""},
    {"audit who-can get pods", "all-namespaces"},
    {"audit reads secrets", "all-namespaces"},
    {"audit tokens", "all-namespaces"},
    {"audit images", "all-namespaces"},
    {"audit changes", "all-namespaces"},
    {"audit activity", "all-namespaces"},
    {"audit access", ""},
    {"rollback cm/a --to 99", "yes restart no-wait"},
    {"rollback ns/a --to 99", "yes restart no-wait"},
    {"rollback --all --to 99", "yes restart no-wait"},
    {"rollback --session s", "yes restart no-wait"},
    {"rollback --plan input.json", "yes no-restart no-wait"},
    {"revert 99", "yes restart no-wait"},
    {"undelete cm/a", "yes no-wait"},
    {"undelete --all --to 99", "yes no-wait"},
    {"apply -f input.json", "recursive"},
    {"confirm a", ""},
    {"mirror status", ""},
    {"backtest -f input.json", ""},
    {"admission status", ""},
    {"admission suspend --all --reason r", ""},
    {"admission resume --all", ""},
};

/* These read a second cluster or standard input. */
static bool is_walked(const struct subcommand *subcommand)
{
    return subcommand->has[FLAG_data] && subcommand->has[FLAG_login] &&
           !subcommand->has[FLAG_cert] && subcommand->id != SUBCOMMAND_fork &&
           subcommand->id != SUBCOMMAND_import && subcommand->id != SUBCOMMAND_mirror &&
           subcommand->id != SUBCOMMAND_mirror_audit;
}

/* A suspension contains the time at which it ends. */
static void erase_times(char *text)
{
    static const char pattern[] = "0000-00-00T00:00:00";

    for (; *text != '\0'; text++) {
        size_t i = 0;

        while (pattern[i] != '\0' &&
               (pattern[i] == '0' ? text[i] >= '0' && text[i] <= '9' : text[i] == pattern[i])) {
            i++;
        }
        if (pattern[i] == '\0') {
            memset(text, '-', i);
        }
    }
}

/* Everything that the command prints, returns, and last sends to kubectl. */
static void observe(const char *text, char out_outcome[OUTCOME_SIZE])
{
    static struct line line;
    char *const *words = line.words;
    const char *called, *file;
    int code, size;

    parse(&line, text);
    code = check(text) ? reckon_rig_run(&rig, words[1], words[2], words[3], words[4], words[5],
                             words[6], words[7], words[8], words[9], words[10], NULL)
                       : EXIT_CODE_USAGE;
    called = kubectl_paper_words(&paper);
    file = strstr(called, " -f "); /* Its name is random. */
    size = snprintf(out_outcome, OUTCOME_SIZE, "%d %.1000s %.1000s %.1000s %.*s", code, printed,
        rig.out, rig.err, (int)(file != NULL ? (size_t)(file - called) : strlen(called)), called);
    (void)snprintf(out_outcome + size, OUTCOME_SIZE - (size_t)size, "%.4000s",
        file != NULL ? kubectl_paper_request(&paper) : "");
    erase_times(out_outcome);
}

static bool has_word(const char *words, const char *wanted)
{
    struct bytes rest = bytes_of_string(words), word;

    while (text_next(&rest, ' ', &word)) {
        if (text_is(word, wanted)) {
            return true;
        }
    }
    return false;
}

static unsigned count_ignored(const char *mode, const char *excused)
{
    static char usual[OUTCOME_SIZE], changed[OUTCOME_SIZE];
    static struct line line;
    char text[LINE_SIZE];
    unsigned count = 0;

    parse(&line, mode);
    observe(mode, usual);
    observe(mode, changed);
    if (strcmp(usual, changed) != 0) {
        fail_msg("reckon %s is not repeatable:\n%s\n%s", mode, usual, changed);
    }
    for (int i = 0; i < FLAG_COUNT; i++) {
        const struct arguments_flag flag = arguments_flag(line.subcommand, i);

        if (!line.subcommand->has[i] || line.arguments.given[i] || i == FLAG_help ||
            has_word(excused, flag.name)) {
            continue;
        }
        (void)snprintf(
            text, sizeof text, "%s --%s%s", mode, flag.name, flag.placeholder != NULL ? " 77" : "");
        observe(text, changed);
        if (strcmp(usual, changed) == 0) {
            print_message("reckon %s: --%s is ignored\n", mode, flag.name);
            count++;
        }
    }
    return count;
}

TEST(every_flag_has_an_effect_or_a_warning_or_is_refused)
{
    static const char input[] =
        "{\"kind\":\"List\",\"apiVersion\":\"v1\",\"items\":[{\"kind\":\"ConfigMap\","
        "\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"a\"},\"object\":{\"namespace\":\"a\"}}]}";
    static struct line line;
    bool is_covered[SUBCOMMAND_COUNT] = {false};
    unsigned ignored = 0;
    FILE *file;

    reckon_rig_init(&rig, RECKON);
    kubectl_paper_init(&paper);
    kubectl_paper_answer(
        &paper, "{\"items\":[{\"object\":{\"namespace\":\"a\"}}],\"range\":{},\"coverage\":{}}", 0);
    assert_int_equal(chdir(rig.dir), 0);
    file = fopen("input.json", "w");
    assert_non_null(file);
    assert_true(fputs(input, file) >= 0);
    assert_int_equal(fclose(file), 0);
    for (size_t i = 0; i < sizeof modes / sizeof modes[0]; i++) {
        parse(&line, modes[i].line);
        is_covered[line.subcommand->id] = true;
        ignored += count_ignored(modes[i].line, modes[i].excused);
    }
    assert_int_equal(chdir("/"), 0);
    kubectl_paper_deinit(&paper);
    reckon_rig_deinit(&rig);
    assert_int_equal(ignored, 0);
    for (int id = 0; id < SUBCOMMAND_COUNT; id++) {
        const struct subcommand *subcommand = arguments_subcommand((enum subcommand_id)id);

        if (is_walked(subcommand) && !is_covered[id]) {
            fail_msg("add reckon %s to the modes", subcommand->words);
        }
    }
}
