/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/storage_class.h"

#include "base/auto.h"
#include "support/case_text.h"
#include "support/identity_rig.h"
#include "unit/unit.h"

#define ANNOTATION(value) "annotations: {volume.beta.kubernetes.io/storage-class: " value "}"

static const char *class_of(const char *volume, const char *phase)
{
    AUTO(view_release) struct view *view = state_view(rig.api.state);

    return case_string(doc_bytes(storage_class_of_claim(
        view, yaml_doc("{metadata: {" ANNOTATION("a") "}, spec: {storageClassName: f, volumeName: "
                                                      "%s}, status: {phase: %s}}",
                  volume, phase))));
}

TEST_WITH(the_annotation_counts_unless_the_claim_was_bound_by_the_field, rig_setup, rig_teardown)
{
    rig_store(object_key_of("", "persistentvolumes", "", "f"), "{spec: {storageClassName: f}}");
    rig_store(object_key_of("", "persistentvolumes", "", "a"),
        "{metadata: {" ANNOTATION("a") "}, spec: {storageClassName: f}}");
    assert_string_equal(class_of("f", "Pending"), "a");
    assert_string_equal(class_of("f", "Bound"), "f");
    assert_string_equal(class_of("a", "Bound"), "a");
    assert_string_equal(class_of("absent", "Bound"), "a");
}
