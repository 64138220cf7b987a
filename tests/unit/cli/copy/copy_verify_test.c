/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/copy/copy_verify.h"

#include "support/golden_file.h"
#include "unit/server/copy/copy_rig.h"

static struct copy_rig rig;

static int setup(void **state)
{
    (void)state;
    return copy_rig_init(&rig, TESTS_DIR "/golden/copy-1");
}

static int teardown(void **state)
{
    (void)state;
    return copy_rig_deinit(&rig);
}

/* The record of the first part, as if the manifest had been signed with another content. */
static struct copy_record *list_again(void)
{
    history_copy_close(&rig.copy);
    assert_int_equal(history_copy_list(rig.env, rig.dir, &rig.copy, &rig.error), ERR_OK);
    return &rig.copy->manifest.parts[0];
}

static enum err verify(uint64_t *out_entries)
{
    AUTO(buffer_deinit) struct buffer text = golden_file_read("copy-1.pub");
    AUTO(note_key_destroy) struct note_key *key = NULL;

    assert_int_equal(note_key_read(buffer_bytes(&text), &key, NULL), ERR_OK);
    return copy_verify_run(rig.copy, rig.env, key, out_entries, &rig.error);
}

TEST_WITH(the_golden_copy_verifies, setup, teardown)
{
    uint64_t entries = 0;

    (void)list_again();
    assert_int_equal(verify(&entries), ERR_OK);
    assert_int_equal(entries, 108);
}

TEST_WITH(a_part_without_a_checkpoint_is_verified_by_its_files, setup, teardown)
{
    list_again()->checkpoint[0] = '\0';
    assert_int_equal(verify(&(uint64_t){0}), ERR_OK);
    list_again()->digest[0] ^= 1;
    assert_int_equal(verify(&(uint64_t){0}), ERR_CORRUPT);
}

TEST_WITH(the_entries_must_match_a_signed_checkpoint, setup, teardown)
{
    struct copy_record *record = list_again();

    memcpy(record->checkpoint, record[1].checkpoint, sizeof record->checkpoint);
    assert_int_equal(verify(&(uint64_t){0}), ERR_CORRUPT);
    assert_non_null(strstr(rig.error.text, "does not end with its last entry"));
    list_again()->checkpoint[strlen("reckon.dev/")] ^= 1;
    assert_int_equal(verify(&(uint64_t){0}), ERR_CORRUPT);
    assert_non_null(strstr(rig.error.text, "is not signed"));
}
