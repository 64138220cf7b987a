/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "base/text.h"
#include "controllers/service/service_pods.h"
#include "support/crew_rig.h"
#include "support/work.h"
#include "unit/unit.h"

static uint64_t search_work(const struct crew_rig *rig)
{
    AUTO(view_release) struct view *view = state_view(rig->state);
    const struct object_key key = object_key_of("", "services", "default", "one");
    const uint64_t before = work_done();
    struct service_pods pods;

    assert_int_equal(service_pods_init(&pods, view, view_get(view, &key)), ERR_OK);
    assert_non_null(service_pods_next(&pods));
    assert_null(service_pods_next(&pods));
    return work_done() - before;
}

TEST(a_label_that_all_pods_share_does_not_slow_the_search)
{
    struct crew_rig rig;
    uint64_t work[2];
    unsigned pods = 0;

    crew_rig_init(&rig, NULL, 0);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Service, metadata: {name: one}, spec: {selector: "
                       "{release: production, app: a0}}}");
    for (unsigned i = 0; i < 2; i++) {
        for (; pods < (i == 0 ? 20 : 200); pods++) {
            crew_rig_put(&rig, (const char *)text_format(&rig.arena,
                                   "{apiVersion: v1, kind: Pod, metadata: {name: a%u, labels: "
                                   "{release: production, app: a%u}}}",
                                   pods, pods)
                                   .base);
        }
        work[i] = search_work(&rig);
    }
    assert_in_range(work[1], 1, 3 * work[0]);
    crew_rig_deinit(&rig);
}
