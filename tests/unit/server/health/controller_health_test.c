/* SPDX-License-Identifier: Apache-2.0 */
#include "server/health/controller_health.h"

#include "base/auto.h"
#include "unit/unit.h"

static const struct crew_retry_report report = {
    .controllers = {{.name = "a", .conflicts = 7}, {.name = "b", .stalled = 2}},
    .controllers_count = 2,
    .stalled = 2,
    .example = "b: key: conflict"};

TEST(each_controller_has_its_series)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 4096};
    const char *text;

    assert_int_equal(controller_health_write_metrics(&report, &out), ERR_OK);
    assert_int_equal(buffer_append(&out, "", 1), ERR_OK);
    text = (const char *)out.base;
    assert_non_null(strstr(text, "reckon_controller_stalled_keys{controller=\"a\"} 0\n"));
    assert_non_null(strstr(text, "reckon_controller_stalled_keys{controller=\"b\"} 2\n"));
    assert_non_null(strstr(text, "reckon_controller_conflicts_total{controller=\"a\"} 7\n"));
}

TEST(stalled_keys_reach_a_client_in_the_status)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 4096};
    struct status_record sent = {.controllers = controller_health_status(&report)}, received;

    assert_int_equal(status_pack_encode(&sent, &out), ERR_OK);
    assert_int_equal(status_pack_decode(buffer_bytes(&out), &received), ERR_OK);
    assert_true(received.controllers.is_known);
    assert_int_equal(received.controllers.stalled, 2);
    assert_string_equal(received.controllers.example, "b: key: conflict");
}
