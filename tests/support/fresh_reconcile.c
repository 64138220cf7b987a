/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "support/fresh_reconcile.h"

#include "base/auto.h"
#include "controllers/reconcile.h"

static enum err on_command(void *data, uint32_t place, enum err result, struct buffer *body)
{
    (void)data;
    (void)place;
    assert_int_equal(body->size, 0);
    return result;
}

void fresh_reconcile_check(struct crew_rig *rig, const struct reactor *reactor, struct bytes key)
{
    static const uint8_t seed[SEEDED_RANDOM_SEED_SIZE];
    static struct reaction reaction;
    AUTO(arena_deinit) struct arena arena = {.size_max = 64 << 20};
    AUTO(view_release) struct view *view = NULL;
    void *memory = NULL;

    rig->again = 0;
    crew_rig_settle(rig);
    view = state_view(rig->state);
    assert_int_equal(reconcile_run(&(struct reconcile){.reactor = reactor,
                         .input = {.view = view,
                             .key = key,
                             .now_ms = rig->now_ms,
                             .silent_ms = REACTOR_SILENT,
                             .arena = &arena,
                             .memory = &memory},
                         .seed = seed,
                         .reaction = &reaction,
                         .on_command = on_command}),
        ERR_OK);
    if (memory != NULL) {
        reactor->forget(memory);
    }
}

enum err fresh_reconcile_compare(
    const struct reactor *reactor, const struct reactor_input *input, struct reaction *out_reaction)
{
    static struct reaction expected;
    struct reactor_input fresh = *input;
    void *memory = NULL;

    fresh.memory = &memory;
    expected.decisions_count = expected.events_count = 0;
    expected.again_ms = 0;
    assert_int_equal(reactor->react(&fresh, &expected), ERR_OK);
    if (memory != NULL) {
        reactor->forget(memory);
    }
    assert_int_equal(reactor->react(input, out_reaction), ERR_OK);
    assert_int_equal(out_reaction->again_ms, expected.again_ms);
    assert_int_equal(out_reaction->decisions_count, expected.decisions_count);
    for (uint32_t i = 0; i < expected.decisions_count; i++) {
        assert_int_equal(out_reaction->decisions[i].kind, expected.decisions[i].kind);
        assert_int_equal(out_reaction->decisions[i].is_fence, expected.decisions[i].is_fence);
        assert_true(doc_is_equal(&out_reaction->decisions[i].doc, &expected.decisions[i].doc));
    }
    assert_int_equal(out_reaction->events_count, expected.events_count);
    for (uint32_t i = 0; i < expected.events_count; i++) {
        assert_true(bytes_are_equal(out_reaction->events[i].message, expected.events[i].message));
    }
    return ERR_OK;
}
