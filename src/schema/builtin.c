/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/builtin.h"

#include "base/check.h"

const struct schema_kind *builtin_kind(enum builtin builtin)
{
    CHECK(builtin > KIND_NONE && builtin < KIND_END);
    return builtin_kind_table[builtin];
}
