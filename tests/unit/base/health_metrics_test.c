/* SPDX-License-Identifier: Apache-2.0 */
#include "base/health_metrics.h"

#include "base/auto.h"
#include "unit/unit.h"

static bool has(const struct health_metrics *metrics, const char *part)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 16};

    assert_int_equal(health_metrics_write(metrics, &text), ERR_OK);
    return memmem(text.base, text.size, part, strlen(part)) != NULL;
}

TEST(checks_appear_once_they_have_run)
{
    static struct health_metrics metrics;

    assert_true(has(&metrics, "\nprocess_start_time_seconds "));
    assert_false(has(&metrics, "{"));
    health_metrics_record(&metrics, HEALTH_READYZ, HEALTH_LOG, true);
    health_metrics_record(&metrics, HEALTH_READYZ, HEALTH_LOG, true);
    health_metrics_record(&metrics, HEALTH_READYZ, HEALTH_LOG, false);
    assert_true(has(&metrics, "\nkubernetes_healthcheck{name=\"log\",type=\"readyz\"} 0\n"));
    assert_true(has(&metrics, "{name=\"log\",type=\"readyz\",status=\"success\"} 2\n"));
    assert_true(has(&metrics, "{name=\"log\",type=\"readyz\",status=\"error\"} 1\n"));
}
