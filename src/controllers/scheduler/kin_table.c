/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/scheduler/kin_table.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/siphash.h"
#include "base/try.h"
#include "state/occupancy.h"

enum { FILTER_WORDS = 2, FILTER_BITS = 64 * FILTER_WORDS, BITS_PER_ITEM = 3, CAPACITY_MIN = 64 };

struct filter {
    uint64_t words[FILTER_WORDS];
};

/* What the current pass has decoded of a class. Whether it is cut depends on the search. */
struct decoded_kin {
    struct placement_kin *whole, *cut;
};

struct kin_row {
    struct object *entry;
    struct decoded_kin *decoded; /* NULL: nothing yet. */
    uint64_t namespace;          /* Its hash. */
    /* The class's labels. If the table is constrained: what its first term requires, and what all
     * its other terms do. */
    struct filter filters[2];
    uint32_t size;  /* Bytes of the packed class. */
    uint16_t ports; /* A bit for each host port. */
    uint8_t terms;  /* The filters in use, if the table is constrained. */
    bool has_filters : 1;
    bool is_oversized : 1;
};

static const uint8_t seed[SIPHASH_KEY_SIZE];

/* -- Filters ----------------------------------------------------------------------------------- */

static void add_hash(struct filter *filter, uint64_t hash)
{
    for (unsigned i = 0; i < BITS_PER_ITEM; i++, hash /= FILTER_BITS) {
        filter->words[hash % FILTER_BITS / 64] |= UINT64_C(1) << hash % 64;
    }
}

static void add_label(struct filter *filter, struct bytes key, struct bytes value)
{
    add_hash(filter, 3 * siphash(seed, key) + siphash(seed, value));
}

static bool contains(const struct filter *filter, const struct filter *part)
{
    return ((part->words[0] & ~filter->words[0]) | (part->words[1] & ~filter->words[1])) == 0;
}

static struct filter filter_of_kin(const struct placement_kin *kin)
{
    const struct doc *labels = kin->labels;
    struct filter filter = {0};

    add_hash(&filter, siphash(seed, kin->namespace));
    for (uint32_t i = 0; labels != NULL && labels->type == DOC_OBJECT && i < labels->count; i++) {
        const struct doc *value = &labels->members[i].value;

        add_label(&filter, doc_key(&labels->members[i]),
            value->type == DOC_STRING ? doc_bytes(value) : bytes_of(NULL, 0));
    }
    return filter;
}

/* The labels that every matching pod has. */
static struct filter filter_of_selector(const struct label_selector *selector)
{
    struct filter filter = {0};

    for (uint32_t i = 0; i < selector->count; i++) {
        if (selector->items[i].op == LABEL_IN && selector->items[i].value_count == 1) {
            add_label(&filter, selector->items[i].key, selector->items[i].values[0]);
        }
    }
    return filter;
}

static uint16_t ports_of(const struct placement_kin *kin)
{
    unsigned ports = 0;

    for (uint32_t i = 0; i < kin->ports_count; i++) {
        ports |= 1u << (uint64_t)kin->ports[i].port % 13;
    }
    return (uint16_t)ports;
}

static void add_terms(struct kin_row *row, const struct placement_terms *terms)
{
    for (uint32_t i = 0; i < terms->count; i++) {
        struct filter filter = filter_of_selector(&terms->items[i].selector);

        if (!placement_term_is_wide(&terms->items[i])) {
            add_hash(&filter, row->namespace);
        }
        if (row->terms < 2) {
            row->filters[row->terms++] = filter;
            continue;
        }
        for (unsigned k = 0; k < FILTER_WORDS; k++) {
            row->filters[1].words[k] &= filter.words[k];
        }
    }
}

/* -- Rows -------------------------------------------------------------------------------------- */

static void drop_rows(struct kin_row *rows, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++) {
        object_unref(rows[i].entry);
    }
}

void kin_table_deinit(struct kin_table *table)
{
    drop_rows(table->rows, 0, table->count);
    free(table->rows);
    free(table->spare);
    *table = (struct kin_table){.is_constrained = table->is_constrained};
}

/* Start a walk over the classes of `namespace`, or of all, and get their range in the index. */
static void seek(const struct kin_table *table, struct bytes namespace, struct occupancy_walk *walk,
    uint64_t out_range[2])
{
    struct object_key_bytes end;

    occupancy_walk_kins(walk, table->index, namespace, table->is_constrained);
    end = walk->prefix;
    end.base[end.size - 1]++;
    out_range[0] = object_map_rank(&table->index->map, object_key_bytes_of(&walk->prefix));
    out_range[1] = object_map_rank(&table->index->map, object_key_bytes_of(&end));
}

static enum err reserve(struct kin_table *table, uint32_t count)
{
    const uint32_t capacity = count + count / 4 + CAPACITY_MIN;
    struct kin_row *rows, *spare;

    if (count <= table->capacity) {
        return ERR_OK;
    }
    rows = reallocarray(table->rows, capacity, sizeof *rows);
    table->rows = rows == NULL ? table->rows : rows;
    spare = reallocarray(table->spare, capacity, sizeof *spare);
    table->spare = spare == NULL ? table->spare : spare;
    if (rows == NULL || spare == NULL) {
        return ERR_NO_MEMORY;
    }
    table->capacity = capacity;
    return ERR_OK;
}

static struct occupancy_kin read_entry(const struct kin_table *table, const struct object *entry)
{
    struct occupancy_walk walk;
    struct occupancy_kin found;
    bool is_found;

    occupancy_walk_kins(&walk, table->index, bytes_of(NULL, 0), table->is_constrained);
    object_map_seek(&walk.cursor, &table->index->map, object_key_encoded(entry));
    is_found = occupancy_next_kin(&walk, &found);
    CHECK(is_found);
    return found;
}

/* Rebuild the rows from `first` on. The walk stands at that entry. */
static void merge(
    struct kin_table *table, struct occupancy_walk *walk, uint32_t first, uint32_t count)
{
    uint32_t next = first;

    for (uint32_t i = first; i < count; i++) {
        struct object *entry = object_map_next(&walk->cursor);
        struct occupancy_kin found;

        while (next < table->count && table->rows[next].entry != entry &&
               bytes_compare(
                   object_key_encoded(table->rows[next].entry), object_key_encoded(entry)) <= 0) {
            object_unref(table->rows[next++].entry);
        }
        if (next < table->count && table->rows[next].entry == entry) {
            table->spare[i] = table->rows[next++];
            table->spare[i].decoded = NULL;
            continue;
        }
        found = read_entry(table, entry);
        table->spare[i] = (struct kin_row){.entry = object_ref(entry),
            .namespace = siphash(seed, found.namespace),
            .size = (uint32_t)found.packed.size,
            .is_oversized = placement_is_oversized(found.packed)};
    }
    drop_rows(table->rows, next, table->count);
    if (count > first) {
        memcpy(table->rows + first, table->spare + first, (count - first) * sizeof *table->rows);
    }
    table->count = count;
}

enum err kin_table_refresh(struct kin_table *table, const struct index *index, struct arena *arena)
{
    struct occupancy_walk walk;
    uint64_t range[2];
    uint32_t count, same = 0;

    table->index = index;
    table->arena = arena;
    table->found_count = 0;
    seek(table, bytes_of(NULL, 0), &walk, range);
    count = (uint32_t)(range[1] - range[0]);
    table->found = arena_alloc_array(arena, count, sizeof *table->found);
    if (table->found == NULL) {
        return arena_refusal(arena, count * sizeof *table->found);
    }
    TRY(reserve(table, count));
    while (same < count && same < table->count &&
           object_map_ahead(&walk.cursor, 0) == table->rows[same].entry) {
        (void)object_map_next(&walk.cursor);
        table->rows[same++].decoded = NULL;
    }
    merge(table, &walk, same, count);
    return ERR_OK;
}

/* -- Searching --------------------------------------------------------------------------------- */

/* Decode a class, once in a pass. */
static enum err decode(
    struct kin_table *table, struct kin_row *row, bool is_cut, struct placement_kin **out_kin)
{
    struct placement_kin **kept, *kin;
    struct occupancy_kin found;

    if (row->decoded == NULL) {
        row->decoded = arena_alloc(table->arena, sizeof *row->decoded);
        if (row->decoded == NULL) {
            return arena_refusal(table->arena, sizeof *row->decoded);
        }
        *row->decoded = (struct decoded_kin){0};
    }
    kept = is_cut ? &row->decoded->cut : &row->decoded->whole;
    if (*kept == NULL) {
        kin = arena_alloc(table->arena, sizeof *kin);
        if (kin == NULL) {
            return arena_refusal(table->arena, sizeof *kin);
        }
        found = read_entry(table, row->entry);
        *kin = (struct placement_kin){.namespace = found.namespace, .id = found.id};
        table->decoded++;
        TRY(placement_read_kin(found.packed, is_cut, table->arena, kin));
        *kept = kin;
    }
    *out_kin = *kept;
    return ERR_OK;
}

static enum err make_filters(struct kin_table *table, struct kin_row *row)
{
    struct placement_kin *kin = NULL;
    enum err err = decode(table, row, false, &kin);

    if (kin == NULL) {
        return err;
    }
    row->has_filters = true;
    if (!table->is_constrained) {
        row->filters[0] = filter_of_kin(kin);
        return ERR_OK;
    }
    row->ports = ports_of(kin);
    add_terms(row, &kin->repelled);
    for (int i = 0; i < PLACEMENT_WISHES; i++) {
        add_terms(row, &kin->wishes[i]);
    }
    return ERR_OK;
}

static enum err add_found(struct kin_table *table, struct kin_row *row, bool is_cut)
{
    enum err err = decode(table, row, is_cut, &table->found[table->found_count]);

    table->found_count += err == ERR_OK;
    return err;
}

/* Bytes counted so far in a walk over rows, which come by namespace. */
struct budget {
    uint64_t namespace;
    size_t share_max; /* Of one namespace. */
    size_t share, total;
};

/* Returns whether the class is within the limits of placement.h. */
static bool take_budget(struct budget *budget, const struct kin_row *row)
{
    if (budget->namespace != row->namespace) {
        budget->namespace = row->namespace;
        budget->share = 0;
    }
    if (row->is_oversized ||
        budget->share + row->size >
            (budget->total < PLACEMENT_SIZE_MAX ? budget->share_max : PLACEMENT_POD_SIZE_MAX)) {
        return false;
    }
    budget->share += row->size;
    budget->total += row->size;
    return true;
}

enum err kin_table_find_selected(
    struct kin_table *table, struct bytes namespace, const struct label_selector *selector)
{
    struct budget budget = {
        .share_max = namespace.size > 0 ? PLACEMENT_SIZE_MAX : PLACEMENT_SHARE_MAX};
    const struct filter wanted = filter_of_selector(selector);
    struct occupancy_walk walk;
    uint64_t all[2], own[2];

    seek(table, bytes_of(NULL, 0), &walk, all);
    seek(table, namespace, &walk, own);
    table->found_count = 0;
    for (uint64_t i = own[0] - all[0]; i < own[1] - all[0]; i++) {
        struct kin_row *row = &table->rows[i];

        if (!take_budget(&budget, row)) {
            /* A pod that depends on the pods of its own namespace is not placed by some of them. */
            if (namespace.size > 0 && !row->is_oversized) {
                return ERR_TOO_BIG;
            }
            TRY(add_found(table, row, true));
            continue;
        }
        if (!row->has_filters) {
            TRY(make_filters(table, row));
        }
        if (contains(&row->filters[0], &wanted)) {
            TRY(add_found(table, row, false));
        }
    }
    return ERR_OK;
}

static bool may_select(const struct kin_row *row, const struct filter *pod)
{
    return (row->terms > 0 && contains(pod, &row->filters[0])) ||
           (row->terms > 1 && contains(pod, &row->filters[1]));
}

enum err kin_table_find_constrained(
    struct kin_table *table, enum kin_table_query query, const struct placement_kin *kin)
{
    const struct filter pod = query == KIN_TABLE_TERMS ? filter_of_kin(kin) : (struct filter){0};
    const uint16_t ports = query == KIN_TABLE_PORTS ? ports_of(kin) : 0;
    struct budget budget = {.share_max = PLACEMENT_SHARE_MAX};

    table->found_count = 0;
    for (uint32_t i = 0; i < table->count; i++) {
        struct kin_row *row = &table->rows[i];

        if (!take_budget(&budget, row)) {
            if (query != KIN_TABLE_TERMS) {
                TRY(add_found(table, row, true));
            }
        } else if (query != KIN_TABLE_CUT) {
            if (!row->has_filters) {
                TRY(make_filters(table, row));
            }
            if (query == KIN_TABLE_TERMS ? may_select(row, &pod) : (row->ports & ports) != 0) {
                TRY(add_found(table, row, false));
            }
        }
    }
    return ERR_OK;
}
