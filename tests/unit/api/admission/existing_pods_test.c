/* SPDX-License-Identifier: Apache-2.0 */
#include "api/admission/existing_pods.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "controllers/roster.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct crew_rig rig;

static struct doc warn(const char *before, const char *after)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    struct tree tree = {.arena = &rig.arena};
    struct doc versions[2], warnings = doc_array();
    char yaml[256];

    for (int i = 0; i < 2; i++) {
        (void)snprintf(yaml, sizeof yaml,
            "{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: "
            "{pod-security.kubernetes.io/enforce: %s}}}",
            i == 0 ? before : after);
        crew_rig_put(&rig, yaml);
        versions[i] = crew_rig_get(&rig, "namespaces", "default");
    }
    existing_pods_warn(&tree, view, &versions[0], &versions[1], &warnings);
    return warnings;
}

TEST(a_stricter_level_names_the_pods_by_their_violations)
{
    static const struct reactor *const reactors[] = {&service_lb_reactor};
    struct doc warnings;
    char yaml[256];

    crew_rig_init(&rig, reactors, 1);
    for (int i = 0; i < 4; i++) {
        (void)snprintf(yaml, sizeof yaml,
            "{apiVersion: v1, kind: Pod, metadata: {name: p%d, namespace: default}, spec: "
            "{hostPID: %s, containers: [{name: c, image: i}]}}",
            i, i > 0 ? "true" : "false");
        crew_rig_put(&rig, yaml);
    }
    warnings = warn("privileged", "baseline");
    assert_int_equal(warnings.count, 2);
    assert_true(
        text_is(doc_bytes(&warnings.elements[1]), "p1 (and 2 other pods): host namespaces"));
    assert_int_equal(warn("baseline", "restricted").count, 3);
    assert_int_equal(warn("baseline", "baseline").count, 0);
    assert_int_equal(warn("restricted", "baseline").count, 0);
    crew_rig_deinit(&rig);
}
