/* SPDX-License-Identifier: Apache-2.0 */
#include <glob.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/auto.h"
#include "support/store_rig.h"
#include "unit/unit.h"

#define PAGE MIN(sysconf(_SC_PAGESIZE), 32 << 10)

static void remove_files(const struct store_rig *rig, const char *pattern)
{
    glob_t found = {0};

    assert_int_equal(glob(store_rig_path(rig, pattern), 0, NULL, &found), 0);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        assert_int_equal(unlink(found.gl_pathv[i]), 0);
    }
    globfree(&found);
}

/* Open a store whose archive has `size` bytes, of which only the first sector is intact. */
static enum err open_torn(off_t size, bool has_journal, bool has_watermark)
{
    AUTO(store_rig_deinit) struct store_rig rig;

    store_rig_init(&rig);
    store_rig_open(&rig);
    store_rig_close(&rig);
    assert_int_equal(truncate(store_rig_path(&rig, "archive"), 512), 0);
    assert_int_equal(truncate(store_rig_path(&rig, "archive"), size), 0);
    if (!has_journal) {
        remove_files(&rig, "journal-*");
    }
    if (!has_watermark) {
        remove_files(&rig, "watermark");
    }
    return store_rig_try_open(&rig);
}

TEST(only_an_archive_that_was_never_completed_is_created_again)
{
    assert_int_equal(open_torn((off_t)2 * PAGE, false, false), ERR_OK);
    assert_int_equal(open_torn((off_t)3 * PAGE, false, false), ERR_CORRUPT);
    assert_int_equal(open_torn((off_t)2 * PAGE, true, false), ERR_CORRUPT);
    assert_int_equal(open_torn((off_t)2 * PAGE, false, true), ERR_CORRUPT);
}
