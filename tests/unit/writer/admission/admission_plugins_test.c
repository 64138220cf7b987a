/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_plugins.h"

#include "base/text.h"
#include "support/crew_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

TEST(only_a_new_image_must_be_pulled)
{
    static struct crew_rig rig;
    static const char yaml[] = "{containers: [{image: a, imagePullPolicy: Never}], volumes: "
                               "[{image: {pullPolicy: Never}}, {emptyDir: {}}]}";
    struct doc *spec = yaml_doc("%s", yaml), *other = yaml_doc("containers: [{image: b}]");
    struct tree *tree = yaml_doc_tree();
    struct view *view;

    crew_rig_init(&rig, NULL, 0);
    crew_rig_put(&rig, "{apiVersion: reckon.dev/v1, kind: ClusterConfig, metadata: {name: "
                       "cluster}, spec: {enableAdmissionPlugins: AlwaysPullImages}}");
    view = state_view(rig.state);
    admission_plugins_pull_always(tree, view, spec, spec);
    yaml_doc_assert(spec, yaml);
    assert_true(text_begins(admission_plugins_check_pulls(tree, view, other, spec),
        "spec.containers[0].imagePullPolicy: Unsupported value"));
    admission_plugins_pull_always(tree, view, other, spec);
    yaml_doc_assert(spec, "{containers: [{image: a, imagePullPolicy: Always}], volumes: [{image: "
                          "{pullPolicy: Always}}, {emptyDir: {}}]}");
    assert_int_equal(admission_plugins_check_pulls(tree, view, NULL, spec).size, 0);
    view_release(&view);
    crew_rig_deinit(&rig);
}
