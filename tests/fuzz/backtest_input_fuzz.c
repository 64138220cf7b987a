/* SPDX-License-Identifier: Apache-2.0 */
/* The policies, bindings, parameters and CRDs that a user submits for a backtest, as a YAML list.
 */
#include "base/auto.h"
#include "base/check.h"
#include "base/doc_yaml.h"
#include "history/backtest/backtest_impl.h"
#include "state/state.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 64 << 20};
    AUTO(state_destroy) struct state *state = state_create();
    AUTO(view_release) struct view *empty = state_view(state);
    AUTO(backtest_input_deinit) struct backtest_input input = {0};
    AUTO(view_release) struct view *overlaid = NULL;
    const struct object_key key = object_key_of("", "configmaps", "default", "a");
    struct error error = {0};
    struct doc objects;
    enum err err;

    if (doc_yaml_decode(bytes_of(base, size), &arena, &objects, NULL) != ERR_OK) {
        return 0;
    }
    err = backtest_input_read(&input, &objects, empty, &arena, &error);
    CHECK(err != ERR_INVALID || error.text[0] != '\0');
    if (err == ERR_OK) {
        (void)backtest_input_concerns(&input, &key);
        overlaid = backtest_input_overlay(&input, empty);
        CHECK(view_map(overlaid)->count < input.count);
    }
    return 0;
}
