/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "support/kubectl_paper.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

static struct reckon_rig rig;
static struct kubectl_paper paper;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    kubectl_paper_init(&paper);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    kubectl_paper_deinit(&paper);
    reckon_rig_deinit(&rig);
    return 0;
}

TEST_WITH(contradicting_flags_are_usage_errors, setup, teardown)
{
    assert_int_equal(reckon_rig_run(&rig, "apply", NULL), 2);
    assert_int_equal(reckon_rig_run(&rig, "apply", "-f", "a", "-k", "b", NULL), 2);
    assert_int_equal(reckon_rig_run(&rig, "apply", "-f", "a", "--timeout", "5m", NULL), 2);
    assert_int_equal(reckon_rig_run(&rig, "apply", "-f", "a", "--confirm-within", "5", NULL), 2);
    assert_int_equal(reckon_rig_run(&rig, "apply", "-f", "a", "--confirm-within", "25h", NULL), 2);
}

TEST_WITH(a_release_and_markdown_need_a_dry_run, setup, teardown)
{
    static const char *const cases[][3] = {{"--release=helm/a"}, {"-omarkdown"}, {"-oyaml"},
        {"--dry-run", "--release=a"}, {"--dry-run", "--release=flux/a/"},
        {"--dry-run", "--release=flux/a/b/c"}, {"--dry-run", "-omarkdown", "--json"}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(
            reckon_rig_run(&rig, "apply", "-f", "a", cases[i][0], cases[i][1], cases[i][2], NULL),
            2);
    }
    assert_int_equal(
        reckon_rig_run(&rig, "apply", "-f", "/dev/null", "--dry-run", "-omarkdown", NULL), 1);
    assert_non_null(strstr(rig.out, "- `the input has no objects`"));
}

TEST_WITH(an_empty_input_is_an_error, setup, teardown)
{
    assert_int_equal(reckon_rig_run(&rig, "apply", "-f", "/dev/null", NULL), 1);
}

TEST_WITH(confirm_sends_the_id, setup, teardown)
{
    kubectl_paper_answer(&paper, "{}", 0);
    assert_int_equal(reckon_rig_run(&rig, "confirm", "apply-x7k2p", NULL), 0);
    assert_string_equal(kubectl_paper_request(&paper), "{\"name\":\"apply-x7k2p\"}");
    assert_non_null(strstr(rig.out, "apply-x7k2p is confirmed"));
}
