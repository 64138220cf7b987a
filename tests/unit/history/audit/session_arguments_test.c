/* SPDX-License-Identifier: Apache-2.0 */
#include "history/audit/session_arguments.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "schema/tree.h"
#include "support/golden_file.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define OPTIONS "{command: [mysql, --password=hunter2, ''], path: '/exec/a/b/c?command=hunter2'}"

static struct seal_key *key;

static int set_up(void **cmocka_state)
{
    static const uint8_t id[SEAL_ID_SIZE] = {1}, secret[SEAL_SECRET_SIZE] = {1, 2};

    (void)cmocka_state;
    assert_int_equal(seal_key_create(id, secret, &key), ERR_OK);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    seal_key_destroy(&key);
    return 0;
}

static const struct seal_key *find_key(void *data, const uint8_t id[SEAL_ID_SIZE])
{
    (void)id;
    return data;
}

static void assert_read(const struct buffer *body, struct seal_key *known, const char *expected)
{
    const struct archive_entry entry = {.entry.body = buffer_bytes(body)};
    const struct secret_keys keys = {.find = find_key, .data = known};
    const struct doc record = session_arguments_read(&entry, &keys, yaml_doc_arena());

    yaml_doc_assert(tree_at(&record, "options"), expected);
}

TEST_WITH(arguments_are_encrypted_as_in_the_golden_file, set_up, tear_down)
{
    static const uint8_t head[ENTRY_SALT_SIZE + 1] = {1, 2, 3, [ENTRY_SALT_SIZE] = 0x90};
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1024};
    AUTO(buffer_deinit) struct buffer golden = golden_file_read("access-session-15.bin");
    struct tree tree = {.arena = yaml_doc_arena()};
    struct doc options = *yaml_doc(OPTIONS), record = doc_object();

    assert_int_equal(session_arguments_close(key, head, tree.arena, &options), ERR_OK);
    tree_set(&tree, &record, "options", options);
    assert_int_equal(buffer_append(&body, head, sizeof head), ERR_OK);
    assert_int_equal(doc_msgpack_encode(&record, DOC_WALK_AS_IS, &body), ERR_OK);
    assert_null(memmem(body.base, body.size, "hunter2", 7));
    assert_true(bytes_are_equal(buffer_bytes(&golden), buffer_bytes(&body)));
}

TEST_WITH(only_their_key_and_their_entry_show_them, set_up, tear_down)
{
    static const char masked[] =
        "{command: [mysql, (encrypted), (encrypted)], path: /exec/a/b/c, query: (encrypted)}";
    AUTO(buffer_deinit) struct buffer golden = golden_file_read("access-session-15.bin");

    assert_read(&golden, key,
        "{command: [mysql, --password=hunter2, ''], path: /exec/a/b/c, query: command=hunter2}");
    assert_read(&golden, NULL, masked);
    golden.base[0]++;
    assert_read(&golden, key, masked);
}
