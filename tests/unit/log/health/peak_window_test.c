/* SPDX-License-Identifier: Apache-2.0 */
#include "log/health/peak_window.h"

#include "unit/unit.h"

TEST(a_single_spike_is_a_peak_for_three_periods_but_never_repeated)
{
    struct peak_window window = {0};

    for (uint64_t now_ms = 0; now_ms < 500; now_ms += 10) {
        peak_window_add(&window, now_ms == 0 ? 900 : 1, now_ms, 100);
        assert_int_equal(peak_window_max(&window), now_ms < 300 ? 900 : 1);
        assert_true(peak_window_repeated(&window) <= 1);
    }
}

TEST(the_lower_of_two_spikes_is_repeated)
{
    struct peak_window window = {0};

    for (uint64_t now_ms = 0; now_ms < 300; now_ms += 10) {
        peak_window_add(&window, now_ms % 200 == 50 ? now_ms : 1, now_ms, 100);
    }
    assert_int_equal(peak_window_repeated(&window), 50);
}

TEST(time_alone_does_not_expire_a_peak)
{
    struct peak_window window = {0};

    peak_window_add(&window, 900, 0, 100);
    peak_window_add(&window, 1, 1000000, 100);
    assert_int_equal(peak_window_max(&window), 900);
}
