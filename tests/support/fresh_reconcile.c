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
