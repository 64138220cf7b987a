/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_destination.h"

#include "base/auto.h"
#include "base/env_posix.h"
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
