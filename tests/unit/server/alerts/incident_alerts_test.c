/* SPDX-License-Identifier: Apache-2.0 */
#include "server/alerts/incident_alerts.h"

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "schema/tree.h"
#include "unit/unit.h"

#define INCIDENT(id, name, more) "{id: " id ", workload: {type: job, name: " name "}, " more "}"

static void update(struct incident_alerts *alerts, const char *items)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct doc result;

    assert_int_equal(
        doc_yaml_decode(text_format(&arena, "{to: {revision: %lld, time: now}, items: [%s]}",
                            (long long)alerts->revision + 10, items),
            &arena, &result, NULL),
        ERR_OK);
    assert_int_equal(incident_alerts_update(alerts, &result, bytes_of_string("")), ERR_OK);
}

TEST(an_alert_keeps_its_labels_when_the_diagnosis_changes)
{
    AUTO(incident_alerts_deinit) struct incident_alerts alerts = {0};

    update(&alerts, INCIDENT("a", "web", ""));
    assert_true(alerts.has_news);
    incident_alerts_confirm(&alerts);
    update(&alerts, INCIDENT("b", "web", ""));
    update(&alerts, INCIDENT("b", "db", ""));
    assert_false(alerts.has_news);
    assert_int_equal(alerts.items.count, 1);
    assert_int_equal(alerts.total, 1);
    assert_true(text_is(tree_text(tree_at(&alerts.items, "0.labels"), "workload"), "job/web"));
}

TEST(a_resolved_alert_stays_until_it_is_delivered)
{
    AUTO(incident_alerts_deinit) struct incident_alerts alerts = {0};

    update(&alerts, INCIDENT("a", "web", ""));
    for (int i = 0; i < 2; i++) {
        update(&alerts, INCIDENT("b", "brief", "start: {revision: 15}, end: {}"));
        assert_int_equal(alerts.total, 2);
        assert_int_equal(alerts.ongoing, 0);
        assert_true(text_is(tree_text(tree_at(&alerts.items, "0"), "status"), "resolved"));
    }
    incident_alerts_confirm(&alerts);
    assert_int_equal(alerts.items.count, 0);
}
