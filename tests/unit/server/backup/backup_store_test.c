/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_store.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "server/data_dir.h"
#include "unit/unit.h"

static enum err count(void *data, const char *name)
{
    assert_string_equal(name, "a");
    ++*(int *)data;
    return ERR_OK;
}

TEST(a_directory_stores_objects)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(backup_store_close) struct backup_store *store = NULL;
    AUTO(buffer_deinit) struct buffer content = {.size_max = 8};
    char dir[] = "/tmp/reckon-store-XXXXXX", url[64];
    struct error error = {0};
    int names = 0;

    assert_non_null(mkdtemp(dir));
    snprintf(url, sizeof url, "%s/backup", dir);
    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(
        backup_store_open(env, &(struct backup_store_options){.url = url}, NULL, &store, NULL),
        ERR_OK);
    assert_int_equal(store->ops->list(store, count, &names, NULL), ERR_OK);
    assert_int_equal(store->ops->put(store, "a", bytes_of_string("one"), NULL), ERR_OK);
    assert_int_equal(store->ops->put(store, "a", bytes_of_string("2"), NULL), ERR_OK);
    assert_int_equal(store->ops->list(store, count, &names, NULL), ERR_OK);
    assert_int_equal(names, 1);
    assert_int_equal(store->ops->get(store, "a", &content, NULL), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&content), bytes_of_string("2")));
    assert_int_equal(store->ops->remove(store, "a", NULL), ERR_OK);
    assert_int_equal(store->ops->remove(store, "a", NULL), ERR_OK);
    assert_int_equal(store->ops->get(store, "a", &content, NULL), ERR_NOT_FOUND);
    assert_int_equal(data_dir_remove(env, dir, NULL), ERR_OK);
    assert_int_not_equal(store->ops->put(store, "a", bytes_of_string("3"), &error), ERR_OK);
    assert_non_null(strstr(error.text, "ReadWritePaths="));
}

TEST(wrong_settings_are_named)
{
    static const struct {
        struct backup_store_options options;
        const char *text;
    } cases[] = {{{.url = "gs://a"}, "neither a directory"},
        {{.url = "s3://"}, "is not s3://BUCKET/PREFIX"},
        {{.url = "s3://a/../b"}, "is not s3://BUCKET/PREFIX"},
        {{.url = "s3://a/b?c"}, "is not s3://BUCKET/PREFIX"},
        {{.url = "s3://a"}, "--backup-s3-endpoint"},
        {{.url = "s3://a", .endpoint = "ftp://localhost"}, "--backup-s3-endpoint"},
        {{.url = "s3://a", .endpoint = "localhost", .region = "a:b"}, "--backup-s3-region"},
        {{.url = "s3://a", .endpoint = "localhost"}, "AWS_ACCESS_KEY_ID"},
        {{.url = "s3://a", .endpoint = "localhost", .credentials = "/none"},
            "--backup-s3-credentials"},
        {{.url = "s3://a",
             .endpoint = "localhost",
             .access_key = "a",
             .secret_key = "b",
             .ca_file = "/none"},
            "--backup-s3-endpoint-ca"}};
    AUTO(env_posix_destroy) struct env *env = NULL;

    assert_int_equal(env_posix_create(&env), ERR_OK);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct backup_store *store = NULL;
        struct error error = {0};

        assert_int_equal(
            backup_store_open(env, &cases[i].options, NULL, &store, &error), ERR_INVALID);
        assert_non_null(strstr(error.text, cases[i].text));
    }
}

TEST(a_session_token_that_does_not_fit_is_refused)
{
    char token[4098] = "";
    const struct backup_store_options options = {.url = "s3://a",
        .endpoint = "localhost",
        .access_key = "a",
        .secret_key = "b",
        .session_token = token};
    AUTO(env_posix_destroy) struct env *env = NULL;
    struct backup_store *store = NULL;
    struct error error = {0};

    memset(token, 't', 4097);
    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(backup_store_open(env, &options, NULL, &store, &error), ERR_INVALID);
    assert_non_null(strstr(error.text, "session token has more than 4096 bytes"));
    token[4096] = '\0';
    assert_int_equal(backup_store_open(env, &options, NULL, &store, &error), ERR_OK);
    backup_store_close(&store);
}
