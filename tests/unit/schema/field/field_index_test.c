/* SPDX-License-Identifier: Apache-2.0 */
/* The generated indexes agree with a search of the fields, in every built-in structure. */
#include "schema/field/field_index.h"

#include <stdio.h>

#include "unit/unit.h"

static const struct schema_field *search(const struct schema_struct *structure, struct bytes name)
{
    for (size_t i = 0; i < structure->field_count; i++) {
        if (bytes_are_equal(name, bytes_of_string(structure->fields[i].name))) {
            return &structure->fields[i];
        }
    }
    return NULL;
}

static void assert_found(const struct schema_struct *structure, struct bytes name)
{
    assert_ptr_equal(schema_field_find(structure, name), search(structure, name));
}

/* Look up the name, its prefixes, and misspellings, most of which keep its hash. */
static void check_name(const struct schema_struct *structure, const char *name)
{
    char copy[UINT8_MAX + 1];
    size_t size = strlen(name);

    assert_int_equal(snprintf(copy, sizeof copy, "%s", name), size);
    for (size_t at = 0; at <= size; at++) {
        assert_found(structure, bytes_of(name, at));
        copy[at] ^= 1;
        assert_found(structure, bytes_of(copy, size));
        copy[at] ^= 1;
    }
}

static void check_structure(const struct schema_struct *structure)
{
    const struct field_index *index = field_index_of(structure);
    bool has_defaults = structure->fill != SCHEMA_FILL_NONE;
    struct field_index expected = {0};

    for (size_t i = 0; i < structure->field_count; i++) {
        const struct schema_field *field = &structure->fields[i];

        check_name(structure, field->name);
        expected.always |= (uint64_t)((field->flags & SCHEMA_ALWAYS) != 0) << i;
        expected.defaulted |= (uint64_t)(field->fallback != NULL) << i;
        expected.checked |= (uint64_t)((field->flags & SCHEMA_NEEDED) != 0 ||
                                       field->ceilings != NULL || field->check != SCHEMA_CHECK_NONE)
                            << i;
        has_defaults =
            has_defaults || field->fallback != NULL ||
            (field->type == SCHEMA_OBJECT && field_index_of(field->object)->has_defaults);
    }
    assert_found(structure, bytes_of_string("name"));
    assert_int_equal(index->always, expected.always);
    assert_int_equal(index->defaulted, expected.defaulted);
    assert_int_equal(index->checked, expected.checked);
    assert_int_equal(index->has_defaults, has_defaults && !structure->is_recursive);
}

TEST(every_index_matches_its_fields)
{
    size_t count;
    const struct schema_struct *const *structures = schema_structs(&count);

    assert_true(count > 100);
    for (size_t i = 0; i < count; i++) {
        check_structure(structures[i]);
    }
}
