/* SPDX-License-Identifier: Apache-2.0 */
#include "server/repair/backup_rebuilder.h"

#include "unit/unit.h"

/* tests/e2e/damage/backup_test.py rebuilds a snapshot. */
TEST(an_invalid_ca_key_is_refused)
{
    uint8_t text[] = "no key";
    const struct authority authority = {.key = {.base = text, .size = sizeof text}};
    struct backup_rebuilder *rebuilder = NULL;

    assert_int_not_equal(
        backup_rebuilder_create(
            &(struct backup_shipper_options){.authority = &authority}, NULL, NULL, &rebuilder),
        ERR_OK);
    assert_null(rebuilder);
}
