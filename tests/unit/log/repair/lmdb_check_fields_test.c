/* SPDX-License-Identifier: Apache-2.0 */
/* Changes single fields of a file that LMDB wrote. The offsets are those of 64-bit LMDB 0.9. */
#include "log/repair/lmdb_check.h"

#include <lmdb.h>
#include <stdio.h>

#include "support/store_rig.h"
#include "unit/unit.h"

#define PAGE ((size_t)4096)

enum { FLAGS = 10, LOWER = 12, UPPER = 14, HEADER = 16 }; /* In a page. */
enum { MAGIC = 16, FREE = 40, MAIN = 88, LAST_PAGE = 136, TRANSACTION = 144, META_SIZE = 152 };
enum { TREE_FLAGS = 4, DEPTH = 6, ENTRIES = 32, ROOT = 40 }; /* In a tree's record. */
enum { NODE_FLAGS = 4, KEY_SIZE = 6, KEY = 8 };              /* In a node. */
enum { EMPTY_TABLE, SINGLE_TABLE, OVERFLOW_TABLE, DEEP_TABLE, TABLES };
enum { VALUE_SIZE = 599, SPARE_PAGES = 2, EDITS_MAX = 3 };

struct row {
    const char *name;
    enum err expected;
    struct {
        size_t at, width, value;
    } edits[EDITS_MAX];
};

static struct store_rig rig;
static struct env_file *file;
static uint8_t content[64 * PAGE];
static size_t content_size, meta;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    store_rig_init(&rig);
    return env_file_open(rig.env, store_rig_path(&rig, "db"), ENV_FILE_CREATE, &file, NULL) !=
           ERR_OK;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    env_file_close(&file);
    store_rig_deinit(&rig);
    return 0;
}

static size_t get(size_t at, size_t width)
{
    size_t value = 0;

    memcpy(&value, content + at, width);
    return value;
}

static void write_at(size_t at, const void *base, size_t size)
{
    const struct bytes part = bytes_of(base, size);

    assert_int_equal(env_file_write(file, at, &part, 1), ERR_OK);
}

static void fill_table(MDB_txn *txn, unsigned number)
{
    static const size_t sizes[TABLES][8] = {
        {0}, {VALUE_SIZE}, {3000, 6000}, {900, 900, 900, 900, 900, 900}};
    static uint8_t zeros[6000];
    char name[16];
    MDB_dbi table;

    snprintf(name, sizeof name, "%02u", number);
    assert_int_equal(mdb_dbi_open(txn, name, MDB_CREATE, &table), 0);
    for (uint8_t i = 0; number < TABLES && sizes[number][i] > 0; i++) {
        uint8_t key[] = {'k', i};

        assert_int_equal(
            mdb_put(txn, table, &(MDB_val){2, key}, &(MDB_val){sizes[number][i], zeros}, 0), 0);
    }
}

/* One commit per table, so that the free list has records. */
static void create(unsigned tables)
{
    MDB_env *mdb;

    assert_int_equal(env_file_truncate(file, 0), ERR_OK);
    assert_int_equal(mdb_env_create(&mdb), 0);
    assert_int_equal(mdb_env_set_maxdbs(mdb, tables), 0);
    assert_int_equal(
        mdb_env_open(mdb, store_rig_path(&rig, "db"), MDB_NOSUBDIR | MDB_NOSYNC | MDB_NOLOCK, 0600),
        0);
    for (unsigned i = 0; i < tables; i++) {
        MDB_txn *txn;

        assert_int_equal(mdb_txn_begin(mdb, NULL, 0, &txn), 0);
        fill_table(txn, i);
        assert_int_equal(mdb_txn_commit(txn), 0);
    }
    mdb_env_close(mdb);
    memset(content, 0, sizeof content);
    assert_int_equal(env_file_read(file, 0, content, sizeof content, &content_size), ERR_OK);
    meta = tables % 2 * PAGE;
}

static int filled(void **cmocka_state)
{
    assert_int_equal(setup(cmocka_state), 0);
    create(TABLES);
    return 0;
}

static size_t root_of(size_t tree)
{
    return get(tree + ROOT, 8) * PAGE;
}

static size_t node_of(size_t tree, size_t position)
{
    assert_true(HEADER + 2 * position < get(root_of(tree) + LOWER, 2));
    return root_of(tree) + get(root_of(tree) + HEADER + 2 * position, 2);
}

static size_t value_of(size_t tree, size_t position)
{
    return node_of(tree, position) + KEY + get(node_of(tree, position) + KEY_SIZE, 2);
}

static enum err check(void)
{
    rig.error = (struct error){0};
    return lmdb_check_file(rig.env, store_rig_path(&rig, "db"), &rig.error);
}

static void check_rows(const struct row *rows, size_t count)
{
    assert_int_equal(check(), ERR_OK);
    for (const struct row *row = rows; row < rows + count; row++) {
        write_at(0, content, content_size + SPARE_PAGES * PAGE);
        for (size_t i = 0; i < EDITS_MAX && row->edits[i].width > 0; i++) {
            write_at(row->edits[i].at, &row->edits[i].value, row->edits[i].width);
        }
        if (check() != row->expected ||
            (row->expected != ERR_OK && strstr(rig.error.text, "failed at page") == NULL)) {
            fail_msg("%s: %s", row->name, rig.error.text);
        }
    }
}

TEST_WITH(meta_pages_and_tree_records_are_checked, filled, teardown)
{
    const size_t empty = value_of(meta + MAIN, EMPTY_TABLE);
    const size_t node = node_of(meta + MAIN, SINGLE_TABLE);
    const struct row rows[] = {
        {"page type", ERR_CORRUPT, {{FLAGS, 2, 2}}},
        {"magic", ERR_CORRUPT, {{MAGIC, 4, 1}}},
        {"later commits", ERR_OK, {{TRANSACTION, 8, 10}, {PAGE + TRANSACTION, 8, 9}}},
        {"commit in the wrong page", ERR_CORRUPT,
            {{TRANSACTION, 8, 9}, {PAGE + TRANSACTION, 8, 8}}},
        {"gap between commits", ERR_CORRUPT, {{TRANSACTION, 8, 10}}},
        {"duplicate keys", ERR_CORRUPT, {{empty + TREE_FLAGS, 2, MDB_DUPSORT}}},
        {"depth without a root", ERR_CORRUPT, {{empty + DEPTH, 2, 1}}},
        {"entries without a root", ERR_CORRUPT, {{empty + ENTRIES, 8, 1}}},
        {"plain value in the main tree", ERR_CORRUPT, {{node + NODE_FLAGS, 2, 0}}},
        {"short tree record", ERR_CORRUPT, {{node, 4, 47}}},
    };

    check_rows(rows, sizeof rows / sizeof rows[0]);
}

TEST_WITH(pages_and_nodes_are_checked, filled, teardown)
{
    const size_t tree = value_of(meta + MAIN, SINGLE_TABLE),
                 deep = value_of(meta + MAIN, DEEP_TABLE);
    const size_t leaf = root_of(tree), node = node_of(tree, 0), head = get(node, 8);
    const struct row rows[] = {
        {"page number", ERR_CORRUPT, {{leaf, 8, 1}}},
        {"page type", ERR_CORRUPT, {{root_of(deep) + FLAGS, 2, 4}}},
        {"no nodes", ERR_CORRUPT,
            {{leaf + LOWER, 2, HEADER}, {leaf + UPPER, 2, PAGE}, {tree + ENTRIES, 8, 0}}},
        {"odd lower bound", ERR_CORRUPT, {{leaf + LOWER, 2, HEADER + 3}}},
        {"gap before the nodes", ERR_CORRUPT, {{leaf + UPPER, 2, node - leaf - 2}}},
        {"node in free space", ERR_CORRUPT, {{leaf + HEADER, 2, 100}, {leaf + 100, 8, head}}},
        {"odd node", ERR_CORRUPT, {{leaf + HEADER, 2, node - leaf + 1}, {node + 1, 8, head}}},
        {"node past the page", ERR_CORRUPT, {{leaf + HEADER, 2, PAGE - 2}}},
        {"node type", ERR_CORRUPT, {{node + NODE_FLAGS, 2, 4}}},
        {"empty key", ERR_CORRUPT, {{node + KEY_SIZE, 2, 0}, {node, 4, VALUE_SIZE + 2}}},
        {"longest key", ERR_OK, {{node + KEY_SIZE, 2, 511}, {node, 4, VALUE_SIZE + 2 - 511}}},
        {"long key", ERR_CORRUPT, {{node + KEY_SIZE, 2, 512}, {node, 4, VALUE_SIZE + 2 - 512}}},
        {"separator out of order", ERR_CORRUPT, {{node_of(deep, 1) + KEY, 1, 'z'}}},
    };

    check_rows(rows, sizeof rows / sizeof rows[0]);
}

TEST_WITH(each_page_has_one_owner, filled, teardown)
{
    const size_t tree = value_of(meta + MAIN, OVERFLOW_TABLE), end = content_size / PAGE;
    const size_t one = value_of(tree, 0), two = value_of(tree, 1), last = meta + LAST_PAGE;
    const size_t keys[] = {node_of(meta + FREE, 0) + KEY, node_of(meta + FREE, 1) + KEY};
    const size_t list = value_of(meta + FREE, 1);
    const struct row rows[] = {
        {"value in a meta page", ERR_CORRUPT, {{one, 8, 1}}},
        {"value inside another", ERR_CORRUPT, {{one, 8, get(two, 8) + 1}}},
        {"value at the end", ERR_OK, {{two, 8, end}, {last, 8, end + 1}}},
        {"value past the last page", ERR_CORRUPT, {{two, 8, end}, {last, 8, end}}},
        {"value past the file", ERR_CORRUPT, {{two, 8, end + 1}, {last, 8, end + 2}}},
        {"ascending commits", ERR_OK, {{keys[0], 8, 255}, {keys[1], 8, 256}}},
        {"descending commits", ERR_CORRUPT, {{keys[0], 8, 256}, {keys[1], 8, 255}}},
        {"ascending free pages", ERR_CORRUPT,
            {{list + 8, 8, get(list + 16, 8)}, {list + 16, 8, get(list + 8, 8)}}},
        {"free page in use", ERR_CORRUPT, {{list, 8, 1}, {list + 8, 8, get(one, 8)}}},
    };

    check_rows(rows, sizeof rows / sizeof rows[0]);
}

static enum err check_page_size(uint32_t size)
{
    memcpy(content + FREE, &size, sizeof size);
    write_at(0, content, META_SIZE);
    write_at(size, content, META_SIZE);
    return check();
}

TEST_WITH(a_new_file_needs_a_valid_page_size, setup, teardown)
{
    assert_int_equal(check(), ERR_OK); /* It is empty. */
    create(0);
    check_rows(&(struct row){"one page", ERR_CORRUPT, {{LAST_PAGE, 8, 0}}}, 1);
    assert_int_equal(check_page_size(2048), ERR_CORRUPT);
    assert_int_equal(check_page_size(6144), ERR_CORRUPT);
    assert_int_equal(check_page_size(32768), ERR_OK);
    assert_int_equal(check_page_size(65536), ERR_CORRUPT);
}

TEST_WITH(the_number_of_tables_is_limited, setup, teardown)
{
    create(64);
    assert_int_equal(check(), ERR_OK);
    create(65);
    assert_int_equal(check(), ERR_CORRUPT);
}

TEST_WITH(usage_is_reported_only_for_the_requested_pages, filled, teardown)
{
    static struct lmdb_usage usage[2];
    const size_t first = LMDB_USAGE_PAGES - 1, last = first + 1;

    write_at(value_of(value_of(meta + MAIN, OVERFLOW_TABLE), 1), &first, sizeof first);
    write_at(meta + LAST_PAGE, &last, sizeof last);
    write_at(last * PAGE, content, PAGE);
    assert_int_equal(lmdb_check_usage(file, 0, usage), ERR_OK);
    assert_int_equal(usage[0].pages[first].head, PAGE);
    assert_int_equal(usage[1].file_size, 0);
    assert_int_equal(lmdb_check_usage(file, last, usage), ERR_OK);
    assert_int_equal(usage[0].pages[0].head, HEADER + 6000 - PAGE);
}

TEST_WITH(the_header_of_a_large_value_is_checked, filled, teardown)
{
    const size_t number = get(value_of(value_of(meta + MAIN, OVERFLOW_TABLE), 1), 8);
    const size_t small = value_of(value_of(meta + MAIN, SINGLE_TABLE), 0);
    const size_t fields[] = {0, FLAGS, LOWER};
    uint8_t *page = content + number * PAGE;
    const struct bytes value = bytes_of(page + HEADER, 6000);

    assert_true(lmdb_check_value(content, PAGE, number, bytes_of(content + small, VALUE_SIZE)));
    assert_true(lmdb_check_value(content, PAGE, number + 1, value));
    assert_false(lmdb_check_value(content, PAGE, number, value));
    assert_false(lmdb_check_value(content, PAGE, number - 2, value));
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        page[fields[i]]--;
        assert_false(lmdb_check_value(content, PAGE, number + 1, value));
        page[fields[i]]++;
    }
}
