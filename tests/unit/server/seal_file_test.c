/* SPDX-License-Identifier: Apache-2.0 */
#include <stdlib.h>
#include <string.h>

#include "base/auto.h"
#include "server/data_dir.h"
#include "server/seal_file.h"
#include "support/credentials.h"
#include "support/posix_world.h"
#include "unit/unit.h"

static struct seal_key *make_key(uint8_t first)
{
    uint8_t id[SEAL_ID_SIZE] = {first};
    uint8_t secret[SEAL_SECRET_SIZE] = {first, 0xab};
    struct seal_key *key = NULL;

    assert_int_equal(seal_key_create(id, secret, &key), ERR_OK);
    return key;
}

TEST(keys_are_read_back_from_their_lines)
{
    AUTO(seal_key_destroy) struct seal_key *one = make_key(1);
    AUTO(seal_key_destroy) struct seal_key *two = make_key(2);
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    AUTO(seal_keys_deinit) struct seal_keys keys = {0};

    assert_int_equal(seal_file_encode(one, &text), ERR_OK);
    assert_int_equal(seal_file_encode(two, &text), ERR_OK);
    assert_int_equal(text.size, 2 * SEAL_FILE_LINE_SIZE);
    assert_int_equal(seal_file_decode(buffer_bytes(&text), &keys, NULL), ERR_OK);
    assert_int_equal(keys.count, 2);
    assert_memory_equal(seal_key_id(keys.keys[1]), seal_key_id(two), SEAL_ID_SIZE);
    assert_memory_equal(seal_key_secret(keys.keys[1]), seal_key_secret(two), SEAL_SECRET_SIZE);
}

TEST(other_texts_have_no_keys)
{
    static const char *const texts[] = {"hello\n", "0123456789abcdef\n", "0123456789abcdef 00\n"};
    AUTO(seal_keys_deinit) struct seal_keys keys = {0};
    struct error error = {0};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_int_equal(seal_file_decode(bytes_of_string(texts[i]), &keys, &error), ERR_MALFORMED);
        assert_non_null(strstr(error.text, "line 1 is not an encryption key"));
    }
    assert_int_equal(keys.count, 0);
}

/* A cluster's CA, and with it the root key, can change. */
TEST(a_directory_remembers_each_root_key_that_it_had)
{
    struct posix_world world;
    struct credentials authority;
    char dir[64] = "/tmp/reckon-test-XXXXXX";
    AUTO(seal_keys_deinit) struct seal_keys first = {0};
    AUTO(seal_keys_deinit) struct seal_keys again = {0};
    AUTO(seal_keys_deinit) struct seal_keys next = {0};

    posix_world_init(&world);
    assert_non_null(mkdtemp(dir));
    assert_int_equal(data_dir_make(world.env, dir, NULL), ERR_OK);
    credentials_make_authority(&authority);
    assert_int_equal(
        data_dir_write(world.env, dir, DATA_FILE_AUTHORITY_KEY, buffer_bytes(&authority.key), NULL),
        ERR_OK);
    assert_int_equal(seal_file_load_and_update(world.env, dir, &first, NULL), ERR_OK);
    assert_int_equal(first.count, 1);
    assert_int_equal(seal_file_load_and_update(world.env, dir, &again, NULL), ERR_OK);
    assert_int_equal(again.count, 2); /* The derived key and its copy in the file. */
    credentials_deinit(&authority);
    credentials_make_authority(&authority);
    assert_int_equal(
        data_dir_write(world.env, dir, DATA_FILE_AUTHORITY_KEY, buffer_bytes(&authority.key), NULL),
        ERR_OK);
    assert_int_equal(seal_file_load(world.env, dir, &next, NULL), ERR_OK);
    assert_int_equal(next.count, 2);
    assert_memory_not_equal(seal_key_id(next.keys[0]), seal_key_id(first.keys[0]), SEAL_ID_SIZE);
    assert_memory_equal(seal_key_id(next.keys[1]), seal_key_id(first.keys[0]), SEAL_ID_SIZE);
    credentials_deinit(&authority);
    assert_int_equal(data_dir_remove(world.env, dir, NULL), ERR_OK);
    posix_world_deinit(&world);
}
