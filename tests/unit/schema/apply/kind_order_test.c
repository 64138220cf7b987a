/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/apply/kind_order.h"

#include "schema/builtin.h"
#include "unit/unit.h"

TEST(what_others_need_comes_first_and_what_could_refuse_them_last)
{
    static const enum builtin kinds[] = {KIND_NAMESPACE, KIND_PRIORITY_CLASS, KIND_SERVICE_ACCOUNT,
        KIND_SECRET, KIND_SERVICE, KIND_DEPLOYMENT, KIND_RESOURCE_QUOTA,
        KIND_VALIDATING_ADMISSION_POLICY, KIND_VALIDATING_ADMISSION_POLICY_BINDING};

    for (size_t i = 1; i < sizeof kinds / sizeof kinds[0]; i++) {
        assert_true(
            kind_order_of(builtin_kind(kinds[i - 1])) < kind_order_of(builtin_kind(kinds[i])));
    }
    assert_int_equal(kind_order_of(NULL), KIND_ORDER_OTHER);
}
