/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi/csi_outcome.h"

#include "unit/unit.h"

TEST(each_status_code_has_its_class)
{
    /* By gRPC code from 0 to 17, which is unassigned, in the order of enum csi_outcome: Done, Not
     * sent, Uncertain, Failed, Infeasible, Precondition. */
    static const char expected[] = "DUFIUIFFUPUIFFUFFF", letters[] = "DNUFIP";

    for (uint64_t code = 0; expected[code] != '\0'; code++) {
        enum csi_outcome outcome = csi_outcome_of(code);

        assert_int_equal(letters[outcome], expected[code]);
        assert_int_equal(
            csi_outcome_is_final_error(outcome), expected[code] != 'D' && expected[code] != 'U');
    }
    assert_false(csi_outcome_is_final_error(CSI_OUTCOME_NOT_SENT));
}
