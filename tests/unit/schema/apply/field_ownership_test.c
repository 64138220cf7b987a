/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/apply/field_ownership.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

#define ENTRY(manager, operation, fields)                                                          \
    "{manager: " manager ", operation: " operation ", fieldsV1: {'f:data': {" fields "}}}"
#define A "'f:a': {}, "
#define B "'f:b': {}, "
#define C "'f:c': {}, "

static void check(const char *current, const char *former, const char *expected)
{
    const struct doc entries = field_ownership_hand_back(
        yaml_doc_tree(), yaml_doc("[%s]", current), yaml_doc("[%s]", former), bytes_of("undo", 4));

    yaml_doc_assert(&entries, expected);
}

TEST(taken_fields_return_to_all_their_former_owners)
{
    check(ENTRY("helm", "Apply", B) "," ENTRY("undo", "Update", A),
        ENTRY("helm", "Apply", A) "," ENTRY("ann", "Update", A),
        "[" ENTRY("helm", "Apply", B A) "," ENTRY("ann", "Update", A) "]");
}

TEST(other_fields_keep_their_current_owners)
{
    check(ENTRY("scaler", "Update", C) "," ENTRY("undo", "Update", A), ENTRY("helm", "Apply", A C),
        "[" ENTRY("scaler", "Update", C) "," ENTRY("helm", "Apply", A) "]");
}

TEST(a_field_without_a_former_owner_gets_none)
{
    check(ENTRY("undo", "Update", A B), ENTRY("undo", "Update", A) ", {manager: malformed}", "[]");
}
