/* SPDX-License-Identifier: Apache-2.0 */
#include "support/validation_case.h"
#include "unit/unit.h"

TEST(a_node_has_no_negative_capacity)
{
    validation_case(
        KIND_NODE, "status: {capacity: {cpu: -1}}", "status.capacity.cpu status.allocatable.cpu ");
}

TEST(a_condition_has_a_time_and_a_reason)
{
    validation_case(KIND_POD_DISRUPTION_BUDGET,
        "status: {conditions: [{type: A, status: 'True', reason: 'a b'}]}",
        "status.conditions[0].lastTransitionTime status.conditions[0].reason ");
}

TEST(declared_features_are_sorted_names)
{
    validation_case(KIND_NODE, "status: {declaredFeatures: [A1/b, C, C, B, D/, e]}",
        "status.declaredFeatures[2] status.declaredFeatures[3] status.declaredFeatures[4] "
        "status.declaredFeatures[5] ");
}
