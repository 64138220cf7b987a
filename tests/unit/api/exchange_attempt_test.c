/* SPDX-License-Identifier: Apache-2.0 */
/* Retries of writes after concurrent changes. */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "support/api_rig.h"
#include "unit/unit.h"

#define MAPS "/api/v1/namespaces/one/configmaps"
#define MERGE "Content-Type: application/merge-patch+json\r\n"

static struct api_rig rig;

static struct api_answer ask(
    const char *method, const char *path, const char *headers, const char *body, unsigned code)
{
    struct api_answer answer;

    api_rig_request(&rig, method, path, headers, bytes_of_string(body), &answer);
    if (answer.code != code) {
        print_error("%s %s: %.*s\n", method, path, (int)answer.text.size, answer.text.base);
    }
    assert_int_equal(answer.code, code);
    return answer;
}

static int setup(void **cmocka_state)
{
    struct api_answer answer;

    (void)cmocka_state;
    api_rig_init_simulated(&rig);
    api_rig_make_namespace(&rig, "one");
    answer = ask("POST", MAPS, "", "{\"metadata\":{\"name\":\"a\"},\"data\":{\"k\":\"1\"}}", 201);
    api_answer_deinit(&answer);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_deinit(&rig);
    return 0;
}

static unsigned count_warnings(const struct api_answer *answer)
{
    static const char name[] = "\r\nWarning: ";
    const uint8_t *at = answer->text.base;
    const uint8_t *end = at + answer->body_at;
    unsigned count = 0;

    while ((at = memmem(at, (size_t)(end - at), name, sizeof name - 1)) != NULL) {
        at++;
        count++;
    }
    return count;
}

/* Each attempt starts from the same state, so warnings do not accumulate. */
TEST_WITH(a_response_has_only_the_warnings_of_the_last_attempt, setup, teardown)
{
    static const char patch[] = "{\"data\":{\"k\":\"2\"},\"unknown\":1}";
    struct api_answer answer;

    rig.rivals = 5;
    answer = ask("PATCH", MAPS "/a?fieldValidation=Warn", MERGE, patch, 200);
    assert_int_equal(rig.rivals, 0);
    assert_int_equal(count_warnings(&answer), 1);
    assert_true(text_is(api_answer_text(&answer, "data.k"), "2"));
    api_answer_deinit(&answer);
}

TEST_WITH(an_unconditional_update_is_retried_with_its_original_body, setup, teardown)
{
    static const char wanted[] = "{\"metadata\":{\"name\":\"a\",\"labels\":{\"b\":\"c\"}},\"data\":"
                                 "{\"k\":\"2\"},\"unknown\":1}";
    struct api_answer answer;

    rig.rivals = 3;
    answer = ask("PUT", MAPS "/a?fieldValidation=Warn", "", wanted, 200);
    assert_int_equal(rig.rivals, 0);
    assert_int_equal(count_warnings(&answer), 1);
    assert_true(text_is(api_answer_text(&answer, "data.k"), "2"));
    assert_true(text_is(api_answer_text(&answer, "metadata.labels.b"), "c"));
    api_answer_deinit(&answer);
}

/* A write without a resourceVersion applies to any version, but one with it must fail on a
 * conflict. */
TEST_WITH(an_update_with_a_resource_version_is_not_retried, setup, teardown)
{
    static const char stale[] = "{\"metadata\":{\"name\":\"a\",\"resourceVersion\":\"1\"}}";
    struct api_answer answer;
    unsigned writes = rig.writes;

    answer = ask("PUT", MAPS "/a", "", stale, 409);
    assert_true(text_is(api_answer_text(&answer, "reason"), "Conflict"));
    api_answer_deinit(&answer);
    answer = ask("PATCH", MAPS "/a", MERGE, stale, 409);
    api_answer_deinit(&answer);
    assert_int_equal(rig.writes, writes);
}

/* A concurrent request has taken the name. */
TEST_WITH(only_a_create_with_a_generated_name_is_retried, setup, teardown)
{
    struct api_answer answer;

    rig.rivals = 1;
    answer = ask("POST", MAPS, "", "{\"metadata\":{\"generateName\":\"b-\"}}", 201);
    api_answer_deinit(&answer);
    rig.rivals = 1;
    answer = ask("POST", MAPS, "", "{\"metadata\":{\"name\":\"b\"}}", 409);
    api_answer_deinit(&answer);
    rig.rivals = 1;
    answer = ask("POST", MAPS, "", "{\"metadata\":{\"name\":\"b\",\"generateName\":\"b-\"}}", 409);
    assert_true(text_is(api_answer_text(&answer, "reason"), "AlreadyExists"));
    api_answer_deinit(&answer);
}

/* The virtual time that a patch takes if it loses `conflicts` races. */
static uint64_t patch_ms(const char *path, unsigned conflicts)
{
    uint64_t start_ms = env_now_ms(rig.world.env);
    struct api_answer answer;
    char patch[64];

    (void)snprintf(patch, sizeof patch, "{\"metadata\":{\"labels\":{\"a\":\"%u\"}}}", conflicts);
    rig.rivals = conflicts;
    answer = ask("PATCH", path, MERGE, patch, 200);
    api_answer_deinit(&answer);
    assert_int_equal(rig.rivals, 0);
    return env_now_ms(rig.world.env) - start_ms;
}

TEST_WITH(repeated_conflicts_pause_a_request_for_a_limited_time, setup, teardown)
{
    assert_in_range(patch_ms(MAPS "/a", 30), 5000, 30000);
    assert_in_range(patch_ms(MAPS "/a", 300), 15000, 60000);
}
