/* SPDX-License-Identifier: Apache-2.0 */
#include "server/repair/cluster_traces.h"

#include "base/auto.h"
#include "server/data_dir.h"
#include "support/store_rig.h"
#include "unit/unit.h"

static void put(struct store_rig *rig, enum data_file file)
{
    assert_int_equal(
        data_dir_write(rig->env, rig->dir, file, bytes_of_string("x"), &rig->error), ERR_OK);
}

static enum err check(struct store_rig *rig)
{
    return cluster_traces_check(rig->env, rig->dir, &rig->error);
}

TEST(keys_are_traces_unless_their_creation_was_interrupted)
{
    AUTO(store_rig_deinit) struct store_rig rig;

    store_rig_init(&rig);
    assert_int_equal(data_dir_make(rig.env, rig.dir, &rig.error), ERR_OK);
    assert_int_equal(check(&rig), ERR_OK);
    assert_int_equal(cluster_traces_begin(rig.env, rig.dir, &rig.error), ERR_OK);
    put(&rig, DATA_FILE_AUTHORITY_KEY);
    assert_int_equal(check(&rig), ERR_OK);
    assert_int_equal(cluster_traces_end(rig.env, rig.dir, &rig.error), ERR_OK);
    assert_int_equal(check(&rig), ERR_CORRUPT);
    assert_non_null(strstr(rig.error.text, "pki/ca.key"));

    assert_int_equal(cluster_traces_begin(rig.env, rig.dir, &rig.error), ERR_OK);
    put(&rig, DATA_FILE_SEAL_KEYS);
    assert_int_equal(check(&rig), ERR_CORRUPT);
    assert_non_null(strstr(rig.error.text, "seal.keys"));
    assert_int_equal(data_dir_remove(rig.env, store_rig_path(&rig, "pki"), NULL), ERR_OK);
}
