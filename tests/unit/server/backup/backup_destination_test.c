/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_destination.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "base/env_posix_user.h"
#include "server/data_dir.h"
#include "unit/unit.h"

TEST(the_golden_file_overrides_only_what_it_sets)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(buffer_deinit) struct buffer storage = {.size_max = 1024};
    struct backup_store_options options = {.endpoint = "other", .region = "kept"};

    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(backup_destination_load(
                         env, TESTS_DIR "/golden/backup-destination-1", &storage, &options, NULL),
        ERR_OK);
    assert_string_equal(options.url, "s3://backups/prod");
    assert_string_equal(options.endpoint, "s3.example.org");
    assert_string_equal(options.region, "kept");
    assert_string_equal(options.credentials, "/etc/reckon/s3-credentials");
    assert_string_equal(options.encryption, "AES256");
}

TEST(a_server_cannot_name_credentials_that_it_may_not_read)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(buffer_deinit) struct buffer storage = {.size_max = 1024};
    struct backup_store_options options = {
        .url = "s3://a/b", .credentials = "/missing/credentials"};
    char dir[] = "/tmp/reckon-destination-XXXXXX";
    struct error error = {0};

    if (geteuid() != 0) {
        print_message("not tested: this needs root\n");
        skip();
    }
    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_non_null(mkdtemp(dir));
    assert_int_equal(chown(dir, 60742, 60742), 0);
    env_posix_user_set(&(struct env_posix_user){.uid = 60742, .gid = 60742});
    assert_int_equal(backup_destination_save(env, dir, &options, NULL), ERR_OK);
    assert_int_equal(backup_destination_load(env, dir, &storage, &options, &error), ERR_FORBIDDEN);
    assert_non_null(strstr(error.text, "which the server's user cannot read"));
    env_posix_user_set(NULL);
    assert_int_equal(data_dir_remove(env, dir, NULL), ERR_OK);
}
