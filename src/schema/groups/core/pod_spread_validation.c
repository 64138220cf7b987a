/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "base/text.h"
#include "schema/checked.h"
#include "schema/field/field.h"
#include "schema/places.h"
#include "schema/validation/validate.h"

static void check_domains(
    struct validation *validation, const struct doc *constraint, const struct location *at)
{
    const struct doc *domains = GET(constraint, TopologySpreadConstraint.minDomains);
    struct bytes action = GET_TEXT(constraint, TopologySpreadConstraint.whenUnsatisfiable);
    const struct location *below = PATH_TO(at, TopologySpreadConstraint.minDomains);
    char detail[96];

    validate_minimum(validation, domains, below, 1, "must be greater than zero");
    if (domains != NULL && !tree_is_word(action, "DoNotSchedule")) {
        (void)snprintf(detail, sizeof detail,
            "can only use minDomains if whenUnsatisfiable=DoNotSchedule, not %.*s",
            action.size < 32 ? (int)action.size : 32, (const char *)action.base);
        issues_invalid(validation->issues, below, domains, detail);
    }
}

/* Return the key by which duplicate topology spread constraints are detected. */
static struct bytes key_of(struct validation *validation, const struct doc *constraint)
{
    static const char *const members[] = {"topologyKey", "whenUnsatisfiable", NULL};

    return places_key_of(&validation->tree, constraint, members);
}

void checked_spread_constraints(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    uint32_t count = tree_count(value);
    struct places keys_from_end = places_make(&validation->tree, count);

    for (uint32_t i = 0; i < count; i++) {
        places_add(&keys_from_end, key_of(validation, &value->elements[i]), count - 1 - i);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct doc *constraint = &value->elements[i];
        struct location below = location_index(at, i);
        struct location pair = location_field(&below, "{topologyKey, whenUnsatisfiable}");

        check_domains(validation, constraint, &below);
        if (places_first(&keys_from_end, key_of(validation, constraint)) < count - 1 - i) {
            struct doc text = tree_format(&validation->tree, "{%.*s, %.*s}",
                TEXT_OF(GET_TEXT(constraint, TopologySpreadConstraint.topologyKey)),
                TEXT_OF(GET_TEXT(constraint, TopologySpreadConstraint.whenUnsatisfiable)));

            issues_duplicate(validation->issues, &pair, &text);
        }
        checked_label_keys(validation, constraint, &below, "matchLabelKeys");
    }
}
