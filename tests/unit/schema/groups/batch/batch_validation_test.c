/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/groups/batch/job_identity.h"
#include "schema/schema_decode.h"
#include "schema/schema_default.h"
#include "schema/schema_validate.h"
#include "schema/tree.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define INDEXED "\"completionMode\":\"Indexed\",\"completions\":4,"

static struct doc make_job(const char *more, struct arena *arena)
{
    const struct schema_kind *kind = builtin_kind(KIND_JOB);
    struct doc body, job;
    struct tree tree;
    char text[2048];

    snprintf(text, sizeof text,
        "{\"metadata\":{\"name\":\"a\",\"namespace\":\"b\",\"uid\":\"u\"},\"spec\":{%s"
        "\"template\":{\"spec\":{\"restartPolicy\":\"Never\",\"containers\":[{\"name\":\"c\","
        "\"image\":\"d\"}]}}}}",
        more);
    body = wire_vector_json(text, arena);
    assert_int_equal(schema_decode(kind->object, &body, arena, &job, NULL, NULL), ERR_OK);
    assert_int_equal(schema_default(kind->object, &job, arena), ERR_OK);
    tree_init(&tree, arena);
    job_identity_fill(&tree, &job, bytes_of_string("u"));
    assert_int_equal(tree.err, ERR_OK);
    return job;
}

/* Assert that updating a Job from `before` (NULL to create it) to `more` gives exactly this error,
 * or none if it is NULL. */
static void assert_change(
    const char *before, const char *more, const char *field, const char *message)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct issues issues;
    struct doc job, old;

    arena_init(&arena, 1 << 20);
    job = make_job(more, &arena);
    old = before == NULL ? doc_null() : make_job(before, &arena);
    issues_init(&issues, &arena);
    schema_validate(builtin_kind(KIND_JOB), &job, before == NULL ? NULL : &old, &issues);
    for (uint32_t i = 0; field == NULL && i < issues.count; i++) {
        print_error(
            "%.*s: %.*s\n", TEXT_OF(issues.items[i].field), TEXT_OF(issues.items[i].message));
    }
    assert_int_equal(issues.count, field == NULL ? 0 : 1);
    if (field != NULL) {
        assert_true(text_is(issues.items[0].field, field));
        assert_non_null(memmem(
            issues.items[0].message.base, issues.items[0].message.size, message, strlen(message)));
    }
}

TEST(per_index_limits_need_an_indexed_job)
{
    assert_change(NULL, "\"backoffLimitPerIndex\":1,", "spec.backoffLimitPerIndex",
        "requires indexed completion mode");
    assert_change(NULL, "\"completionMode\":\"Indexed\",\"parallelism\":1,", "spec.completions",
        "Required value: when completion mode is Indexed");
    assert_change(NULL, INDEXED "\"maxFailedIndexes\":5,\"backoffLimitPerIndex\":1,",
        "spec.maxFailedIndexes", "must be less than or equal to completions");
    assert_change(NULL, INDEXED "\"maxFailedIndexes\":4,\"backoffLimitPerIndex\":1,", NULL, NULL);
}

TEST(a_success_policy_must_name_existing_indexes)
{
    assert_change(NULL, INDEXED "\"successPolicy\":{\"rules\":[{\"succeededIndexes\":\"0-4\"}]},",
        "spec.successPolicy.rules[0].succeededIndexes",
        "error parsing succeededIndexes: too large index: \"4\"");
    assert_change(NULL,
        INDEXED "\"successPolicy\":{\"rules\":[{\"succeededIndexes\":\"0-1\","
                "\"succeededCount\":3}]},",
        "spec.successPolicy.rules[0].succeededCount",
        "must be less than or equal to 2 (the number of indexes");
    assert_change(
        NULL, INDEXED "\"successPolicy\":{\"rules\":[{\"succeededCount\":3}]},", NULL, NULL);
}

TEST(a_failure_rule_must_name_an_existing_container)
{
    assert_change(NULL,
        "\"podFailurePolicy\":{\"rules\":[{\"action\":\"FailJob\",\"onExitCodes\":{"
        "\"containerName\":\"x\",\"operator\":\"In\",\"values\":[1]}}]},",
        "spec.podFailurePolicy.rules[0].onExitCodes.containerName",
        "must be one of the container or initContainer names");
    assert_change(NULL,
        "\"podFailurePolicy\":{\"rules\":[{\"action\":\"FailJob\",\"onExitCodes\":{"
        "\"operator\":\"In\",\"values\":[2,1]}}]},",
        "spec.podFailurePolicy.rules[0].onExitCodes.values", "must be ordered");
    assert_change(NULL,
        "\"podFailurePolicy\":{\"rules\":[{\"action\":\"FailIndex\",\"onExitCodes\":{"
        "\"operator\":\"NotIn\",\"values\":[1]}}]},",
        "spec.podFailurePolicy.rules[0].action", "requires the backoffLimitPerIndex to be set");
}

TEST(completions_of_an_indexed_job_change_with_its_parallelism)
{
    assert_change(
        INDEXED, "\"completionMode\":\"Indexed\",\"completions\":5,\"parallelism\":5,", NULL, NULL);
    assert_change(INDEXED, "\"completionMode\":\"Indexed\",\"completions\":5,\"parallelism\":4,",
        "spec.completions", "can only be modified in tandem with spec.parallelism");
    assert_change(
        "", "\"completions\":5,\"parallelism\":5,", "spec.completions", "field is immutable");
    assert_change("", "\"completions\":1,\"parallelism\":5,\"suspend\":true,", NULL, NULL);
}

TEST(the_resources_of_init_containers_change_while_a_job_is_suspended)
{
    static const char *const lists[] = {"[{\"name\":\"i\",\"image\":\"d\"}]",
        "[{\"name\":\"i\",\"image\":\"d\",\"resources\":{\"requests\":{\"cpu\":\"1\"}}}]"};
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct tree tree = {.arena = &arena};
    struct issues issues;
    struct doc jobs[2];

    for (unsigned is_running = 0; is_running < 2; is_running++) {
        for (size_t i = 0; i < 2; i++) {
            jobs[i] = make_job(is_running ? "" : "\"suspend\":true,", &arena);
            tree_set(&tree,
                tree_member(tree_member(tree_member(&jobs[i], "spec"), "template"), "spec"),
                "initContainers", wire_vector_json(lists[i], &arena));
            assert_int_equal(
                schema_default(builtin_kind(KIND_JOB)->object, &jobs[i], &arena), ERR_OK);
        }
        issues_init(&issues, &arena);
        schema_validate(builtin_kind(KIND_JOB), &jobs[1], &jobs[0], &issues);
        assert_int_equal(issues.count, is_running);
    }
}
