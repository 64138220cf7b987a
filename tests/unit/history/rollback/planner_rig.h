/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A state without an API server, for the tests of rollback_plan().
 *
 * Owner    each test file that includes this has its own copy.
 */
#ifndef UNIT_HISTORY_ROLLBACK_PLANNER_RIG_H
#define UNIT_HISTORY_ROLLBACK_PLANNER_RIG_H

#include <stdio.h>

#include "base/text.h"
#include "history/rollback/rollback.h"
#include "schema/builtin.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define POD_SPEC "spec: {containers: [{name: c, image: i}]}"

static struct crew_rig rig;

/* The views, and the latest plan. */
static struct {
    struct arena arena;
    struct view *then, *after, *now;
    struct rollback_scope scope;
    struct rollback_options options;
    struct rollback rollback;
} one;

static inline int setup(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_init(&rig, NULL, 0);
    memset(&one, 0, sizeof one);
    arena_init(&one.arena, 64 << 20);
    return 0;
}

static inline int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    view_release(&one.then);
    view_release(&one.after);
    view_release(&one.now);
    arena_deinit(&one.arena);
    crew_rig_deinit(&rig);
    return 0;
}

static inline void put(const char *yaml)
{
    (void)crew_rig_put(&rig, yaml);
}

/* Take the current state as the rollback target. */
static inline void look_back(void)
{
    view_release(&one.then);
    one.then = state_view(rig.state);
}

/* The steps as one text: "restore configmaps/a, delete secrets/b". */
static inline const char *plot(void)
{
    static char text[4096];
    struct rollback_source source = {.then = one.then,
        .after = one.after,
        .arena = &one.arena,
        .now_text = bytes_of_string("2026-12-21T02:06:05Z")};
    size_t size = 0;

    view_release(&one.now);
    source.now = one.now = state_view(rig.state);
    assert_int_equal(rollback_plan(&one.rollback, &source, &one.scope, &one.options), ERR_OK);
    text[0] = '\0';
    for (uint32_t i = 0; i < one.rollback.count; i++) {
        const struct rollback_step *step = &one.rollback.steps[i];
        size += (size_t)snprintf(text + size, sizeof text - size, "%s%s %.*s/%.*s",
            i > 0 ? ", " : "", rollback_verb_name(step->verb), TEXT_OF(step->key.resource),
            TEXT_OF(step->key.name));
    }
    return text;
}

static inline const char *wanted(const char *path)
{
    return crew_rig_text(&rig, &one.rollback.steps[0].wanted, path);
}

static inline const char *why(void)
{
    static char text[1024];

    (void)snprintf(text, sizeof text, "%.*s", TEXT_OF(one.rollback.steps[0].why));
    return text;
}

#endif
