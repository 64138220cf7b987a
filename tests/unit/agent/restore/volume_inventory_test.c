/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/restore/volume_inventory.h"

#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static bool read_names(const char *annotation, struct bytes *out_names)
{
    return volume_inventory_read(
        yaml_doc("{metadata: {annotations: {reckon.dev/volume-directories: '%s'}}}", annotation), 7,
        out_names);
}

/* tests/docs/drill_test.py compares the reports with real disks. */
TEST(a_report_counts_only_in_its_incarnation)
{
    struct bytes names;

    assert_true(read_names("7 a b", &names));
    assert_true(text_is(names, "a b"));
    assert_true(read_names("7", &names));
    assert_int_equal(names.size, 0);
    assert_false(read_names("6 a b", &names));
    assert_false(read_names("a", &names));
    assert_false(volume_inventory_read(yaml_doc("{}"), 7, &names));
}
