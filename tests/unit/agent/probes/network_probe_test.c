/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/probes/network_probe.h"

#include "support/confinement/child_rig.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

static void on_ended(void *data, enum err result, const char *text)
{
    assert_string_equal(text, "the probe's httpHeaders cannot be sent");
    *(enum err *)data = result;
}

/* handler_test.c has the responses. */
TEST(a_header_with_a_line_break_is_refused_in_a_later_turn)
{
    struct arena arena = {.size_max = 1 << 16};
    struct doc doc = wire_vector_json(
        "{\"httpGet\":{\"httpHeaders\":[{\"name\":\"A\",\"value\":\"1\\r\\nB: 2\"}]}}", &arena);
    struct network_probe *probe;
    enum err result = ERR_OK;
    struct child_rig rig;

    child_rig_init(&rig, INLINE_SCRIPTED);
    assert_int_equal(network_probe_create(&(struct network_probe_options){.env = rig.env,
                                              .request = {&doc, "node:80", false, 1000},
                                              .on_ended = on_ended,
                                              .data = &result},
                         &probe),
        ERR_OK);
    assert_int_equal(result, ERR_OK);
    child_rig_run(&rig, 10);
    assert_int_equal(result, ERR_INVALID);
    network_probe_destroy(&probe);
    child_rig_deinit(&rig);
    arena_deinit(&arena);
}
