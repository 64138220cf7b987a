/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/trash_retention.h"

#include "base/auto.h"
#include "state/level.h"
#include "support/rollback_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static int64_t retention_of(const char *class, const char *annotations)
{
    AUTO(view_release) struct view *view = state_view(rollback_rig.api.state);
    int64_t seconds = -1;

    assert_int_equal(trash_retention_of(view,
                         yaml_doc("{metadata: {annotations: {%s}}, spec: {storageClassName: %s}}",
                             annotations, class),
                         &rollback_rig.arena, &seconds),
        ERR_OK);
    return seconds;
}

TEST_WITH(the_volume_or_its_class_sets_the_retention, rollback_rig_setup, rollback_rig_teardown)
{
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "test", LEVEL_0_7 - 1);
    assert_int_equal(retention_of("local", ""), 0);
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "test", LEVEL_0_7);
    rollback_rig_create("storageclasses/plain", "provisioner: reckon.dev/local");
    assert_int_equal(retention_of("local", ""), 86400);
    assert_int_equal(retention_of("deleted", ""), 86400);
    assert_int_equal(retention_of("plain", ""), 86400);
    assert_int_equal(retention_of("''", ""), 86400);
    assert_int_equal(retention_of("plain", TRASH_RETENTION ": 1h30m"), 5400);
    assert_int_equal(retention_of("local", TRASH_RETENTION ": 0s"), 0);
}

TEST_WITH(an_invalid_retention_is_refused, rollback_rig_setup, rollback_rig_teardown)
{
    AUTO(api_answer_deinit) struct api_answer answer = {0};

    api_rig_request(&rollback_rig.api, "PATCH", "/apis/storage.k8s.io/v1/storageclasses/local",
        "Content-Type: application/merge-patch+json\r\n",
        bytes_of_string("{\"metadata\":{\"annotations\":{\"" TRASH_RETENTION "\":\"a week\"}}}"),
        &answer);
    assert_int_equal(answer.code, 422);
}
