/* SPDX-License-Identifier: Apache-2.0 */
#include "state/rbac/rbac_usage.h"

#include "base/check.h"
#include "base/doc.h"
#include "base/pack.h"
#include "base/text.h"

/* The first byte of a key in the index. Lower values belong to index.c and occupancy.c. */
enum table { TABLE_SCOPE = 32, TABLE_NAMESPACES };

/* Fixed here, because all servers must agree on a cost. */
enum { ELEMENT_COST = 16, MEMBER_COST = 32 };

_Static_assert(sizeof(struct doc) <= ELEMENT_COST, "the cost covers a decoded element");
_Static_assert(sizeof(struct doc_member) <= MEMBER_COST, "the cost covers a decoded member");

/* -- One object -------------------------------------------------------------------------------- */

/* The types of a field from the outside in: '[' is a list, '{' a map, 's' a string, and '*' any of
 * them. A container may also be null. */
static const char *const shapes[RBAC_USAGE_FIELDS] = {[RBAC_USAGE_RULES] = "[{[s",
    [RBAC_USAGE_AGGREGATION_RULE] = "{[{****s",
    [RBAC_USAGE_LABELS] = "{s",
    [RBAC_USAGE_ROLE_REF] = "{s",
    [RBAC_USAGE_SUBJECTS] = "[{s"};

/* Return the cost of the next value's elements and members. The reader fails if the value does not
 * have the shape, whose length bounds the recursion. */
static uint64_t measure(struct pack_reader *reader, const char *shape)
{
    enum pack_type type = pack_reader_next(reader);
    uint64_t cost = 0;

    if (type == PACK_ARRAY && (*shape == '[' || *shape == '*')) {
        for (uint32_t left = pack_read_array(reader, DOC_COUNT_MAX);
             left > 0 && reader->err == ERR_OK; left--) {
            cost += ELEMENT_COST + measure(reader, shape + 1);
        }
    } else if (type == PACK_MAP && (*shape == '{' || *shape == '*')) {
        for (uint32_t left = pack_read_map(reader, DOC_MEMBERS_MAX);
             left > 0 && reader->err == ERR_OK; left--) {
            (void)pack_read_str(reader, SIZE_MAX);
            cost += MEMBER_COST + measure(reader, shape + 1);
        }
    } else if (*shape == 's' || (*shape == '*' && type == PACK_STR)) {
        (void)pack_read_str(reader, SIZE_MAX);
    } else {
        pack_read_nil(reader);
    }
    return cost;
}

/* The value of `key` in the packed map; empty if it is missing or null. */
static struct bytes find_member(struct bytes map, const char *key)
{
    struct pack_reader reader;

    pack_reader_init(&reader, map);
    return pack_enter(&reader, key) && pack_reader_next(&reader) != PACK_NIL
               ? pack_read_value(&reader)
               : bytes_of(NULL, 0);
}

bool rbac_usage_read(struct bytes resource, struct bytes body, struct rbac_usage *out_usage)
{
    struct rbac_usage usage = {.cost = RBAC_USAGE_OBJECT_COST};

    if (text_is(resource, "clusterroles")) {
        usage.fields[RBAC_USAGE_AGGREGATION_RULE] = find_member(body, "aggregationRule");
        usage.fields[RBAC_USAGE_LABELS] = find_member(find_member(body, "metadata"), "labels");
        usage.is_role = true;
    } else if (text_is(resource, "roles")) {
        usage.is_role = true;
    } else if (text_is(resource, "rolebindings") || text_is(resource, "clusterrolebindings")) {
        usage.fields[RBAC_USAGE_ROLE_REF] = find_member(body, "roleRef");
        usage.fields[RBAC_USAGE_SUBJECTS] = find_member(body, "subjects");
    } else {
        return false;
    }
    if (usage.is_role && usage.fields[RBAC_USAGE_AGGREGATION_RULE].size == 0) {
        usage.fields[RBAC_USAGE_RULES] = find_member(body, "rules");
    }
    for (size_t i = 0; i < RBAC_USAGE_FIELDS; i++) {
        struct pack_reader reader;

        if (usage.fields[i].size == 0) {
            continue;
        }
        pack_reader_init(&reader, usage.fields[i]);
        usage.cost += usage.fields[i].size + measure(&reader, shapes[i]);
        if (reader.err != ERR_OK) {
            return false;
        }
    }
    *out_usage = usage;
    return true;
}

/* -- Totals ------------------------------------------------------------------------------------ */

static struct object_key_bytes key_of(enum table table, struct bytes namespace)
{
    struct object_key_bytes key = {
        .size = (uint16_t)(1 + namespace.size), .base = {(uint8_t)table}};

    CHECK(namespace.size < sizeof key.base);
    if (namespace.size > 0) {
        memcpy(key.base + 1, namespace.base, namespace.size);
    }
    return key;
}

static uint64_t get_total(
    const struct object_map *entries, enum table table, struct bytes namespace)
{
    const struct object_key_bytes key = key_of(table, namespace);
    const struct object *entry = object_map_get(entries, object_key_bytes_of(&key));
    uint64_t total = 0;

    if (entry != NULL) {
        memcpy(&total, object_body(entry).base, sizeof total);
    }
    return total;
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Replace `before` with `after` in a total, and return the new total. */
static uint64_t change_total(struct object_map *entries, enum table table, struct bytes namespace,
    uint64_t before, uint64_t after)
{
    const struct object_key_bytes key = key_of(table, namespace);
    uint64_t total = get_total(entries, table, namespace);

    /* A state that was copied from a view without an index has objects that were never added. */
    total = total - least(total, before) + after;
    if (total == 0) {
        object_unref(object_map_delete(entries, object_key_bytes_of(&key)));
    } else {
        static const uint8_t no_uid[OBJECT_UID_SIZE];
        const struct object_parts parts = {.key = object_key_bytes_of(&key),
            .uid = no_uid,
            .body = bytes_of(&total, sizeof total)};

        object_unref(object_map_put(entries, object_create(&parts)));
    }
    return total;
}

static uint64_t cost_of(struct bytes resource, const struct object *object)
{
    struct rbac_usage usage;

    return object != NULL && rbac_usage_read(resource, object_body(object), &usage) ? usage.cost
                                                                                    : 0;
}

void rbac_usage_change(
    struct object_map *entries, const struct object *before, const struct object *after)
{
    const struct object *either = after != NULL ? after : before;
    const struct bytes encoded = either != NULL ? object_key_encoded(either) : bytes_of(NULL, 0);
    struct object_key key;
    uint64_t old_cost, new_cost, total;

    /* A key begins with its group and a NUL. */
    if (encoded.size <= sizeof RBAC_USAGE_GROUP ||
        memcmp(encoded.base, RBAC_USAGE_GROUP, sizeof RBAC_USAGE_GROUP) != 0 ||
        object_key_decode(encoded, &key) != ERR_OK) {
        return;
    }
    old_cost = cost_of(key.resource, before);
    new_cost = cost_of(key.resource, after);
    total = change_total(entries, TABLE_SCOPE, key.namespace, old_cost, new_cost);
    if (key.namespace.size > 0) {
        (void)change_total(entries, TABLE_NAMESPACES, bytes_of(NULL, 0),
            least(total - new_cost + old_cost, RBAC_USAGE_NAMESPACE_MAX),
            least(total, RBAC_USAGE_NAMESPACE_MAX));
    }
}

uint64_t rbac_usage_of_scope(const struct index *index, struct bytes namespace)
{
    return get_total(&index->map, TABLE_SCOPE, namespace);
}

uint64_t rbac_usage_of_namespaces(const struct index *index)
{
    return get_total(&index->map, TABLE_NAMESPACES, bytes_of(NULL, 0));
}
