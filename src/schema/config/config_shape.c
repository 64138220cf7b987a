/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/config/config_shape.h"

#include "base/text.h"
#include "schema/tree.h"

static const char *name_of(enum doc_type type)
{
    switch (type) {
    case DOC_OBJECT:
        return "a map";
    case DOC_ARRAY:
        return "a list";
    case DOC_INT:
        return "a whole number without quotes";
    case DOC_BOOL:
        return "true or false";
    default:
        return "a string";
    }
}

enum err config_shape_check(
    const struct doc *map, const struct config_key *keys, uint32_t count_max, struct error *error)
{
    if (map != NULL && map->type != DOC_NULL && map->type != DOC_OBJECT) {
        return error_set(error, ERR_INVALID, "expected a map");
    }
    for (uint32_t i = 0; i < tree_count(map); i++) {
        const struct doc *value = &map->members[i].value;
        const struct config_key *key = keys;

        while (key->name != NULL && !text_is(doc_key(&map->members[i]), key->name)) {
            key++;
        }
        if (key->name == NULL) {
            return error_set(error, ERR_INVALID, "the key \"%.*s\" is not supported",
                TEXT_OF(doc_key(&map->members[i])));
        }
        if (value->type != DOC_NULL && value->type != key->type) {
            return error_set(error, ERR_INVALID, "%s: expected %s", key->name, name_of(key->type));
        }
        if (tree_count(value) > count_max) {
            return error_set(error, ERR_INVALID, "%s: more than %u entries", key->name, count_max);
        }
    }
    return ERR_OK;
}
