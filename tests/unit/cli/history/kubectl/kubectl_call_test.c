/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/kubectl/kubectl_call.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "schema/tree.h"
#include "support/kubectl_paper.h"
#include "unit/unit.h"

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

TEST_WITH(a_path_is_read_or_written_to, setup, teardown)
{
    struct kubectl_call call = {.kubeconfig = "file", .context = "shop"};
    struct error error = {0};
    struct doc answer;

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
    assert_string_equal(kubectl_paper_words(&paper), "create --raw /x -f -\n");
    assert_string_equal(kubectl_paper_request(&paper), "{\"b\":1}");
}

TEST_WITH(kubectl_failures_are_reported, setup, teardown)
{
    struct kubectl_call call = {0};
    struct error error = {0};
    struct doc answer;

    kubectl_paper_answer(&paper, "", 1);
    assert_int_equal(
        kubectl_call_raw(&call, "/x", bytes_of(NULL, 0), &arena, &answer, &error), ERR_REFUSED);
    kubectl_paper_answer(&paper, "no JSON", 0);
    assert_int_equal(
        kubectl_call_raw(&call, "/x", bytes_of(NULL, 0), &arena, &answer, &error), ERR_MALFORMED);
}

TEST_WITH(the_namespace_is_that_of_the_context, setup, teardown)
{
    struct kubectl_call call = {0};
    struct error error = {0};
    struct bytes namespace;

    kubectl_paper_answer(&paper, "{\"contexts\":[{\"context\":{\"namespace\":\"shop\"}}]}", 0);
    assert_int_equal(kubectl_call_namespace(&call, &arena, &namespace, &error), ERR_OK);
    assert_true(text_is(namespace, "shop"));
    kubectl_paper_answer(&paper, "{\"contexts\":[{\"context\":{}}]}", 0);
    assert_int_equal(kubectl_call_namespace(&call, &arena, &namespace, &error), ERR_OK);
    assert_true(text_is(namespace, "default"));
}

TEST_WITH(kubectl_gets_no_file_that_could_be_left_behind, setup, teardown)
{
    const struct kubectl_call call = {0};
    struct doc links;
    char path[128];
    FILE *file;

    (void)snprintf(path, sizeof path, "%s/kubectl", paper.dir);
    file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs("#!/bin/sh\necho \\\"$(stat -L -c %h /proc/$$/fd/[012])\\\"\n", file) >= 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(
        kubectl_call_raw(&call, "/x", bytes_of_string("{}"), &arena, &links, NULL), ERR_OK);
    assert_true(text_is(doc_bytes(&links), "0 0 0"));
}
