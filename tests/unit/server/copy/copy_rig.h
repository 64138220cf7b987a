/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The golden copy in a temporary directory, which a test may change.
 *
 * The ConfigMap default/app was written at the revisions 119 (purged), 120 and 121. A restore to
 * revision 120 began the second part, in which it was written at revision 4194431.
 *
 * Owner    the test; init/deinit. A failure fails the test.
 */
#ifndef UNIT_SERVER_COPY_COPY_RIG_H
#define UNIT_SERVER_COPY_COPY_RIG_H

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "server/copy/history_copy.h"
#include "server/data_dir.h"
#include "unit/unit.h"

enum { COPY_RIG_FIRST_END = 121, COPY_RIG_SECOND_BEGIN = 4194429, COPY_RIG_LAST_WRITE = 4194431 };

struct copy_rig {
    struct env *env;
    char dir[64];
    struct history_copy *copy;
    struct error error;
};

static inline const char *copy_rig_path(const struct copy_rig *rig, const char *name)
{
    static char path[PATH_MAX];

    assert_int_equal(copy_manifest_path(rig->dir, name, path, NULL), ERR_OK);
    return path;
}

static inline int copy_rig_init(struct copy_rig *rig, const char *golden)
{
    static const char *const names[] = {"copy.lock", "copy.manifest", "part-1/archive",
        "part-1/effects", "part-1/redactions", "part-2/archive", "part-2/effects",
        "part-2/redactions"};

    *rig = (struct copy_rig){.dir = "/tmp/reckon-copy-XXXXXX"};
    assert_non_null(mkdtemp(rig->dir));
    assert_int_equal(env_posix_create(&rig->env), ERR_OK);
    assert_int_equal(env_dir_make(rig->env, copy_rig_path(rig, "part-1")), ERR_OK);
    assert_int_equal(env_dir_make(rig->env, copy_rig_path(rig, "part-2")), ERR_OK);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        AUTO(buffer_deinit) struct buffer content = {.size_max = 1 << 20};
        char path[PATH_MAX];

        assert_int_equal(copy_manifest_path(golden, names[i], path, NULL), ERR_OK);
        assert_int_equal(data_dir_read_path(rig->env, path, &content, NULL), ERR_OK);
        assert_int_equal(data_dir_write_path(
                             rig->env, copy_rig_path(rig, names[i]), buffer_bytes(&content), NULL),
            ERR_OK);
    }
    assert_int_equal(history_copy_open(rig->env, rig->dir, &rig->copy, &rig->error), ERR_OK);
    return 0;
}

static inline int copy_rig_remove(
    const char *path, const struct stat *stat, int type, struct FTW *at)
{
    (void)stat, (void)type, (void)at;
    return remove(path);
}

static inline int copy_rig_deinit(struct copy_rig *rig)
{
    history_copy_close(&rig->copy);
    assert_int_equal(nftw(rig->dir, copy_rig_remove, 8, FTW_DEPTH | FTW_PHYS), 0);
    env_posix_destroy(&rig->env);
    return 0;
}

#endif
