/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/lmdb_check.h"

#include <lmdb.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/try.h"
#include "log/repair/read_error.h"

_Static_assert(MDB_VERSION_MAJOR == 0 && MDB_VERSION_MINOR == 9 && MDB_VERSION_PATCH < 90,
    "reckon reads the file layout of LMDB 0.9; 0.9.90 and later have another");

/* LMDB's file layout, in the machine's byte order and word size. */
struct page_header {
    size_t number;
    uint16_t unused;
    uint16_t flags;
    union {
        struct {
            uint16_t lower, upper; /* The bounds of the free space. */
        };
        uint32_t overflow_pages;
    };
};

struct tree_record {
    uint32_t page_size; /* Only in the record of the free list. */
    uint16_t flags;
    uint16_t depth;
    size_t branch_pages, leaf_pages, overflow_pages, entries;
    size_t root;
};

struct meta_page {
    struct page_header header;
    uint32_t magic;
    uint32_t version;
    size_t address, map_size;
    struct tree_record free_list, main;
    size_t last_page;
    size_t transaction;
};

struct node_header {
    uint32_t size;  /* Of the value; in a branch, the low bits of the child's page number. */
    uint16_t flags; /* In a branch, the high bits of that number. */
    uint16_t key_size;
};

#define MAGIC 0xbeefc0deu
#define NO_ROOT SIZE_MAX

enum { PAGE_BRANCH = 1, PAGE_LEAF = 2, PAGE_OVERFLOW = 4, PAGE_META = 8 };
enum { NODE_OVERFLOWS = 1, NODE_IS_TREE = 2 };
enum { TREE_FLAGS = 0x7e, TREE_INTEGER_KEYS = 8 };

enum {
    PAGE_SIZE_MIN = 4096,
    KEY_MAX = 511,
    DEPTH_MAX = 16,
    TABLES_MAX = 64,
    UNWRITTEN_PAGES = 1024 /* Free pages at the end, which LMDB may never have written. */
};

enum tree_kind { TREE_FREE_LIST, TREE_MAIN, TREE_TABLE };

struct level {
    uint8_t *page;
    size_t number;
    size_t nodes, next;
};

struct checker {
    struct env_file *file;
    uint64_t file_size;
    size_t page_size, last_page;
    uint8_t *seen; /* One bit per page. */
    uint8_t *pages;
    size_t current; /* The page that an error names. */
    struct tree_record tables[TABLES_MAX];
    size_t tables_count;
    struct lmdb_page_use *uses; /* Of LMDB_USAGE_PAGES pages from `uses_first` on; may be NULL. */
    size_t uses_first;

    /* The tree that is being walked. */
    enum tree_kind kind;
    struct level levels[DEPTH_MAX];
    size_t entries;
    uint8_t key[KEY_MAX]; /* The last key. */
    size_t key_size;
    bool is_separator; /* It came from a branch, so the next key may equal it. */
};

static void checker_deinit(struct checker *checker)
{
    env_file_close(&checker->file);
    free(checker->seen);
    free(checker->pages);
}

static enum err read_exactly(struct checker *checker, uint64_t offset, void *base, size_t size)
{
    size_t got = 0;

    TRY(read_error_read(checker->file, offset, base, size, &got));
    return got != size ? ERR_CORRUPT : ERR_OK;
}

/* Each page belongs to at most one tree, one value or the free list. */
static bool claim(struct checker *checker, size_t first, size_t count)
{
    if (first < 2 || first > checker->last_page || count > checker->last_page - first + 1) {
        return false;
    }
    for (size_t page = first; page < first + count; page++) {
        if (checker->seen[page / 8] & 1u << page % 8) {
            return false;
        }
        checker->seen[page / 8] |= (uint8_t)(1u << page % 8);
    }
    return true;
}

static void note_use(struct checker *checker, size_t page, size_t head, size_t tail)
{
    if (checker->uses != NULL && page >= checker->uses_first &&
        page - checker->uses_first < LMDB_USAGE_PAGES) {
        checker->uses[page - checker->uses_first] =
            (struct lmdb_page_use){(uint16_t)head, (uint16_t)tail};
    }
}

/* `size` bytes are used from the start of `page` on. */
static void note_extent(struct checker *checker, size_t page, size_t size)
{
    for (; size > checker->page_size; size -= checker->page_size) {
        note_use(checker, page++, checker->page_size, 0);
    }
    note_use(checker, page, size, 0);
}

static size_t get_word(const uint8_t *at)
{
    size_t word;

    memcpy(&word, at, sizeof word);
    return word;
}

/* -- Nodes ------------------------------------------------------------------------------------- */

static int compare_to_last(const struct checker *checker, struct bytes key)
{
    size_t common = key.size < checker->key_size ? key.size : checker->key_size;
    int order;

    if (checker->kind == TREE_FREE_LIST) {
        size_t one = get_word(key.base), other = get_word(checker->key);

        return (one > other) - (one < other);
    }
    order = memcmp(key.base, checker->key, common);
    return order != 0 ? order : (key.size > common) - (checker->key_size > common);
}

static bool check_key(struct checker *checker, struct bytes key, bool is_separator)
{
    if (key.size == 0 || key.size > KEY_MAX ||
        (checker->kind == TREE_FREE_LIST && key.size != sizeof(size_t))) {
        return false;
    }
    if (checker->key_size > 0 && compare_to_last(checker, key) < (checker->is_separator ? 0 : 1)) {
        return false;
    }
    memcpy(checker->key, key.base, key.size);
    checker->key_size = key.size;
    checker->is_separator = is_separator;
    return true;
}

/* A value of the free list is a count and that many page numbers, in descending order. */
static enum err check_free_pages(struct checker *checker, uint64_t offset, size_t size)
{
    size_t words[512] = {0};
    size_t count = 0, previous = SIZE_MAX;

    if (size < sizeof count) {
        return ERR_CORRUPT;
    }
    TRY(read_exactly(checker, offset, &count, sizeof count));
    if (count >= size / sizeof count) {
        return ERR_CORRUPT;
    }
    offset += sizeof count;
    while (count > 0) {
        size_t step = count < sizeof words / sizeof count ? count : sizeof words / sizeof count;

        TRY(read_exactly(checker, offset, words, step * sizeof count));
        for (size_t i = 0; i < step; i++) {
            if (words[i] >= previous || !claim(checker, words[i], 1)) {
                return ERR_CORRUPT;
            }
            previous = words[i];
        }
        offset += step * sizeof count;
        count -= step;
    }
    return ERR_OK;
}

static size_t count_overflow_pages(size_t page_size, size_t value_size)
{
    return (sizeof(struct page_header) + value_size - 1) / page_size + 1;
}

/* `at` is the offset of the node's value in the page. */
static enum err check_leaf_node(
    struct checker *checker, const struct level *level, const struct node_header *node, size_t at)
{
    size_t stored = node->flags == NODE_OVERFLOWS ? sizeof(size_t) : node->size;
    uint64_t offset = (uint64_t)level->number * checker->page_size + at;

    checker->entries++;
    if (stored > checker->page_size - at) {
        return ERR_CORRUPT;
    }
    if (checker->kind == TREE_MAIN) {
        if (node->flags != NODE_IS_TREE || stored != sizeof(struct tree_record) ||
            checker->tables_count == TABLES_MAX) {
            return ERR_CORRUPT;
        }
        memcpy(&checker->tables[checker->tables_count++], level->page + at, stored);
        return ERR_OK;
    }
    if (node->flags == NODE_OVERFLOWS) {
        size_t first = get_word(level->page + at);

        offset = (uint64_t)first * checker->page_size + sizeof(struct page_header);
        if (!claim(checker, first, count_overflow_pages(checker->page_size, node->size)) ||
            offset + node->size > checker->file_size) {
            return ERR_CORRUPT;
        }
        note_extent(checker, first, sizeof(struct page_header) + node->size);
    } else if (node->flags != 0) {
        return ERR_CORRUPT;
    }
    return checker->kind == TREE_FREE_LIST ? check_free_pages(checker, offset, node->size) : ERR_OK;
}

/* -- Pages ------------------------------------------------------------------------------------- */

static size_t node_offset(const struct level *level, size_t position)
{
    uint16_t offset;

    memcpy(&offset, level->page + sizeof(struct page_header) + 2 * position, sizeof offset);
    return offset;
}

/* The nodes must fill the page from `upper` on exactly, because LMDB moves them by their sizes. */
static bool check_nodes_fit(
    const struct checker *checker, const struct level *level, const struct page_header *header)
{
    size_t total = 0;

    for (size_t i = 0; i < level->nodes; i++) {
        size_t at = node_offset(level, i), size = sizeof(struct node_header);
        struct node_header node;

        if (at < header->upper || at % 2 != 0 || at + size > checker->page_size) {
            return false;
        }
        memcpy(&node, level->page + at, sizeof node);
        size += node.key_size;
        if (header->flags == PAGE_LEAF) {
            size += (node.flags & NODE_OVERFLOWS) != 0 ? sizeof(size_t) : node.size;
        }
        if (size > checker->page_size - at) {
            return false;
        }
        total += size + size % 2;
    }
    return total == checker->page_size - header->upper;
}

static enum err enter(struct checker *checker, size_t depth, size_t number, bool is_leaf)
{
    struct level *level = &checker->levels[depth];
    struct page_header header;

    if (!claim(checker, number, 1)) {
        return ERR_CORRUPT;
    }
    checker->current = number;
    *level = (struct level){.page = checker->pages + depth * checker->page_size, .number = number};
    TRY(read_exactly(
        checker, (uint64_t)number * checker->page_size, level->page, checker->page_size));
    memcpy(&header, level->page, sizeof header);
    if (header.number != number || header.flags != (is_leaf ? PAGE_LEAF : PAGE_BRANCH) ||
        header.lower <= sizeof header || header.lower % 2 != 0 || header.lower > header.upper ||
        header.upper > checker->page_size) {
        return ERR_CORRUPT;
    }
    level->nodes = (header.lower - sizeof header) / 2;
    note_use(checker, number, header.lower, checker->page_size - header.upper);
    return check_nodes_fit(checker, level, &header) ? ERR_OK : ERR_CORRUPT;
}

/* Check the next node at `depth`. For a branch, this enters the node's child. */
static enum err check_node(struct checker *checker, size_t depth, size_t tree_depth)
{
    struct level *level = &checker->levels[depth];
    size_t position = level->next++, at = node_offset(level, position);
    bool is_leaf = depth + 1 == tree_depth;
    struct node_header node;

    checker->current = level->number;
    memcpy(&node, level->page + at, sizeof node);
    at += sizeof node;
    /* The first key of a branch is unused. */
    if ((is_leaf || position > 0) &&
        !check_key(checker, bytes_of(level->page + at, node.key_size), !is_leaf)) {
        return ERR_CORRUPT;
    }
    if (is_leaf) {
        return check_leaf_node(checker, level, &node, at + node.key_size);
    }
    return enter(checker, depth + 1,
        (size_t)(node.size | (sizeof(size_t) > 4 ? (uint64_t)node.flags << 32 : 0)),
        depth + 2 == tree_depth);
}

static enum err check_tree(
    struct checker *checker, enum tree_kind kind, const struct tree_record *tree)
{
    size_t entered = 1;

    if ((tree->flags & TREE_FLAGS) != (kind == TREE_FREE_LIST ? TREE_INTEGER_KEYS : 0) ||
        tree->depth > DEPTH_MAX || (tree->root == NO_ROOT) != (tree->depth == 0)) {
        return ERR_CORRUPT;
    }
    if (tree->root == NO_ROOT) {
        return tree->entries == 0 ? ERR_OK : ERR_CORRUPT;
    }
    checker->kind = kind;
    checker->entries = checker->key_size = 0;
    TRY(enter(checker, 0, tree->root, tree->depth == 1));
    while (entered > 0) {
        const struct level *level = &checker->levels[entered - 1];

        if (level->next == level->nodes) {
            entered--;
        } else {
            TRY(check_node(checker, entered - 1, tree->depth));
            entered += entered < tree->depth;
        }
    }
    return checker->entries != tree->entries ? ERR_CORRUPT : ERR_OK;
}

/* -- The file ---------------------------------------------------------------------------------- */

static enum err read_meta(struct checker *checker, size_t number, struct meta_page *out_meta)
{
    enum err err = read_exactly(checker, number * checker->page_size, out_meta, sizeof *out_meta);
    size_t page_size = out_meta->free_list.page_size;

    checker->current = number;
    TRY(err);
    if (out_meta->header.flags != PAGE_META || out_meta->magic != MAGIC || out_meta->version != 1 ||
        page_size < PAGE_SIZE_MIN || page_size > LMDB_PAGE_SIZE_MAX ||
        (page_size & (page_size - 1)) != 0 || (number > 0 && page_size != checker->page_size)) {
        return ERR_CORRUPT;
    }
    checker->page_size = page_size;
    return ERR_OK;
}

/* Commits alternate between the two meta pages. */
static enum err read_newer_meta(struct checker *checker, struct meta_page *out_meta)
{
    struct meta_page metas[2] = {0};
    size_t newer;

    TRY(read_meta(checker, 0, &metas[0]));
    TRY(read_meta(checker, 1, &metas[1]));
    newer = metas[0].transaction < metas[1].transaction;
    *out_meta = metas[newer];
    checker->current = newer;
    checker->last_page = out_meta->last_page;
    if (out_meta->transaction % 2 != newer ||
        out_meta->transaction - metas[!newer].transaction != (out_meta->transaction != 0) ||
        out_meta->last_page == 0 ||
        out_meta->last_page >= checker->file_size / checker->page_size + UNWRITTEN_PAGES) {
        return ERR_CORRUPT;
    }
    return ERR_OK;
}

static enum err check_all(struct checker *checker)
{
    struct meta_page meta = {0};

    TRY(read_newer_meta(checker, &meta));
    checker->seen = calloc(checker->last_page / 8 + 1, 1);
    checker->pages = malloc(DEPTH_MAX * (size_t)LMDB_PAGE_SIZE_MAX);
    if (checker->seen == NULL || checker->pages == NULL) {
        return ERR_NO_MEMORY;
    }
    note_extent(checker, 0, 2 * checker->page_size);
    TRY(check_tree(checker, TREE_MAIN, &meta.main));
    for (size_t i = 0; i < checker->tables_count; i++) {
        TRY(check_tree(checker, TREE_TABLE, &checker->tables[i]));
    }
    return check_tree(checker, TREE_FREE_LIST, &meta.free_list);
}

enum err lmdb_check_file(struct env *env, const char *path, struct error *error)
{
    AUTO(checker_deinit) struct checker checker = {0};
    enum err err = env_file_open(env, path, ENV_FILE_READ_ONLY, &checker.file, NULL);

    if (err == ERR_NOT_FOUND) {
        return ERR_OK;
    }
    if (err == ERR_OK) {
        err = env_file_size(checker.file, &checker.file_size);
    }
    if (err == ERR_OK && checker.file_size > 0) {
        err = check_all(&checker);
    }
    if (err == ERR_CORRUPT) {
        return error_set(error, err,
            "%s: integrity check failed at page %zu: the file is damaged or truncated", path,
            checker.current);
    }
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s: %s", path, err_text(err));
}

/* -- Mapped values ----------------------------------------------------------------------------- */

bool lmdb_check_value(const uint8_t *map, size_t page_size, size_t last_page, struct bytes value)
{
    size_t offset = (size_t)(value.base - map), number = offset / page_size;
    struct page_header header;

    if (offset % page_size != sizeof header) {
        return true; /* The value is inside a leaf, where that offset holds the node pointers. */
    }
    memcpy(&header, value.base - sizeof header, sizeof header);
    return header.number == number && header.flags == PAGE_OVERFLOW && number <= last_page &&
           header.overflow_pages >= count_overflow_pages(page_size, value.size) &&
           header.overflow_pages <= last_page - number + 1;
}

const uint8_t *lmdb_check_find_map(
    size_t page_size, size_t last_page, struct bytes value, struct bytes other)
{
    const uint8_t *page = value.base - (uintptr_t)value.base % page_size;
    const uint8_t *other_page = other.base - (uintptr_t)other.base % page_size;
    size_t number = get_word(page);
    struct meta_page meta;

    /* Page numbers have no checksum, and one that is too high leads to memory before the map. */
    if (number > last_page || (uintptr_t)page / page_size - number !=
                                  (uintptr_t)other_page / page_size - get_word(other_page)) {
        return NULL;
    }
    page -= number * page_size;
    memcpy(&meta, page, sizeof meta);
    return meta.header.number == 0 && meta.magic == MAGIC ? page : NULL;
}

/* -- Erasing ----------------------------------------------------------------------------------- */

enum err lmdb_check_usage(struct env_file *file, uint64_t first, struct lmdb_usage *out_usage)
{
    AUTO(checker_deinit)
    struct checker checker = {.file = file, .uses = out_usage->pages, .uses_first = (size_t)first};
    enum err err = env_file_size(file, &checker.file_size);

    memset(out_usage, 0, sizeof *out_usage);
    if (err == ERR_OK) {
        err = check_all(&checker);
    }
    out_usage->file_size = checker.file_size;
    out_usage->page_size = checker.page_size;
    checker.file = NULL; /* The caller closes it. */
    return err;
}
