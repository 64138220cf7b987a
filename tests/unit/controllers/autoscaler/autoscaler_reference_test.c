/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/autoscaler/autoscaler_reference.h"

#include "base/auto.h"
#include "schema/field/field.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

TEST(a_reference_resolves_by_group_and_kind)
{
    static const char *const cases[][3] = {{"apps/v1", "Deployment", "deployments"},
        {"apps/v1beta2", "Deployment", "deployments"}, {"", "Service", "services"},
        {"v2", "Service", "services"}, {"networking.k8s.io/v1beta1", "Ingress", "ingresses"},
        {"", "Deployment", ""}, {"apps", "Deployment", ""},
        {"extensions/v1beta1", "Deployment", ""}, {"apps/v1", "deployment", ""},
        {"autoscaling/v1", "Scale", ""}};
    struct crew_rig rig;

    crew_rig_init(&rig, NULL, 0);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        AUTO(view_release) struct view *view = state_view(rig.state);
        struct tree tree = {.arena = &rig.arena};
        struct doc reference = doc_object();
        const struct schema_kind *kind;

        SET_FIELD(&tree, &reference, CrossVersionObjectReference.apiVersion, doc_text(cases[i][0]));
        SET_FIELD(&tree, &reference, CrossVersionObjectReference.kind, doc_text(cases[i][1]));
        kind = autoscaler_reference_kind(view, &reference);
        assert_string_equal(kind == NULL ? "" : kind->plural, cases[i][2]);
    }
    crew_rig_deinit(&rig);
}
