/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/kubectl_call.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/text.h"
#include "schema/tree.h"
#include "support/kubectl_paper.h"

static struct kubectl_paper paper;
static struct arena arena;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    kubectl_paper_init(&paper);
    arena_init(&arena, 1 << 20);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    arena_deinit(&arena);
    kubectl_paper_deinit(&paper);
    return 0;
}

static void a_path_is_read_or_written_to(void **cmocka_state)
{
    struct kubectl_call call = {.kubeconfig = "file", .context = "shop"};
    struct error error = {0};
    struct doc answer;

    (void)cmocka_state;
    kubectl_paper_answer(&paper, "{\"a\": 5}", 0);
    assert_int_equal(
        kubectl_call_raw(&call, "/version", bytes_of(NULL, 0), &arena, &answer, &error), ERR_OK);
    assert_int_equal(tree_int(&answer, "a"), 5);
    assert_string_equal(
        kubectl_paper_words(&paper), "--kubeconfig file --context shop get --raw /version\n");
    call = (struct kubectl_call){0};
    assert_int_equal(
        kubectl_call_raw(&call, "/x", bytes_of_string("{\"b\":1}"), &arena, &answer, &error),
        ERR_OK);
    assert_memory_equal(kubectl_paper_words(&paper), "create --raw /x -f /", 20);
    assert_string_equal(kubectl_paper_request(&paper), "{\"b\":1}");
}

static void what_fails_says_so(void **cmocka_state)
{
    struct kubectl_call call = {0};
    struct error error = {0};
    struct doc answer;

    (void)cmocka_state;
    kubectl_paper_answer(&paper, "", 1);
    assert_int_equal(
        kubectl_call_raw(&call, "/x", bytes_of(NULL, 0), &arena, &answer, &error), ERR_REFUSED);
    kubectl_paper_answer(&paper, "no JSON", 0);
    assert_int_equal(
        kubectl_call_raw(&call, "/x", bytes_of(NULL, 0), &arena, &answer, &error), ERR_MALFORMED);
}

static void only_what_is_there_is_waited_for(void **cmocka_state)
{
    struct kubectl_call call = {0};
    struct error error = {0};

    (void)cmocka_state;
    kubectl_paper_answer(&paper, "", 0);
    assert_int_equal(kubectl_call_await_end(&call, "shop", "jobs/a", &error), ERR_OK);
    assert_string_equal(kubectl_paper_words(&paper),
        "get --ignore-not-found --output=name jobs/a --namespace shop\n");
    kubectl_paper_answer(&paper, "job/a\n", 0);
    assert_int_equal(kubectl_call_await_end(&call, NULL, "jobs/a", &error), ERR_OK);
    assert_string_equal(kubectl_paper_words(&paper), "wait --for=delete --timeout=120s jobs/a\n");
    kubectl_paper_answer(&paper, "", 1); /* No answer is not that it is gone. */
    assert_int_equal(kubectl_call_await_end(&call, NULL, "jobs/a", &error), ERR_REFUSED);
}

static void the_namespace_is_that_of_the_context(void **cmocka_state)
{
    struct kubectl_call call = {0};
    struct error error = {0};
    struct bytes namespace;

    (void)cmocka_state;
    kubectl_paper_answer(&paper, "{\"contexts\":[{\"context\":{\"namespace\":\"shop\"}}]}", 0);
    assert_int_equal(kubectl_call_namespace(&call, &arena, &namespace, &error), ERR_OK);
    assert_true(text_is(namespace, "shop"));
    kubectl_paper_answer(&paper, "{\"contexts\":[{\"context\":{}}]}", 0);
    assert_int_equal(kubectl_call_namespace(&call, &arena, &namespace, &error), ERR_OK);
    assert_true(text_is(namespace, "default"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_path_is_read_or_written_to, setup, teardown),
        cmocka_unit_test_setup_teardown(what_fails_says_so, setup, teardown),
        cmocka_unit_test_setup_teardown(only_what_is_there_is_waited_for, setup, teardown),
        cmocka_unit_test_setup_teardown(the_namespace_is_that_of_the_context, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
