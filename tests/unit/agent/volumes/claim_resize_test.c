/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/claim_resize.h"

#include "base/text.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define CLAIM(status)                                                                              \
    "{\"metadata\":{\"uid\":\"u\",\"resourceVersion\":\"7\"},\"status\":{" status "}}"
#define PENDING "\"conditions\":[{\"type\":\"FileSystemResizePending\",\"status\":\"True\"}]"
#define STATUS(name) "\"allocatedResourceStatuses\":{\"storage\":\"" name "\"}"

static struct arena arena;
static struct tree tree;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    tree_init(&tree, &arena);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    arena_deinit(&arena);
    return 0;
}

static const struct doc *parse(const char *json)
{
    struct doc *doc = arena_alloc(&arena, sizeof *doc);

    *doc = wire_vector_json(json, &arena);
    return doc;
}

TEST_WITH(the_status_of_the_resize_takes_precedence_over_the_condition, set_up, tear_down)
{
    assert_true(claim_resize_is_pending(parse(CLAIM(PENDING))));
    assert_true(claim_resize_is_pending(parse(CLAIM(STATUS("NodeResizePending")))));
    assert_true(claim_resize_is_pending(parse(CLAIM(STATUS("NodeResizeInProgress")))));
    assert_false(claim_resize_is_pending(parse(CLAIM(""))));
    assert_false(claim_resize_is_pending(parse(CLAIM(PENDING "," STATUS("NodeResizeInfeasible")))));
    assert_false(
        claim_resize_is_pending(parse(CLAIM(PENDING "," STATUS("ControllerResizeInProgress")))));
}

TEST_WITH(the_start_is_written_only_to_the_version_that_was_read, set_up, tear_down)
{
    struct doc patch = claim_resize_started(&tree, parse(CLAIM(STATUS("NodeResizePending"))));

    assert_true(doc_is_equal(&patch, parse(CLAIM(STATUS("NodeResizeInProgress")))));
    assert_int_equal(claim_resize_started(&tree, parse(CLAIM(PENDING))).type, DOC_NULL);
}

TEST_WITH(only_an_infeasible_resize_changes_the_status, set_up, tear_down)
{
    for (int i = 0; i < 2; i++) {
        struct doc patch = claim_resize_failed(&tree, parse(CLAIM(PENDING)), i == 1, "why", 0);

        assert_true(
            text_is(tree_text(tree_at(&patch, "status.allocatedResourceStatuses"), "storage"),
                i == 1 ? "NodeResizeInfeasible" : ""));
        assert_true(doc_is_equal(tree_at(&patch, "status.conditions"),
            parse(
                "[{\"type\":\"NodeResizeError\",\"status\":\"True\",\"message\":\"failed to expand "
                "pvc with why\",\"lastTransitionTime\":\"1970-01-01T00:00:00Z\"}]")));
    }
}
