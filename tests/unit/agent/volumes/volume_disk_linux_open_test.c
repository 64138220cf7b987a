/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volume_disk_linux.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "unit/unit.h"

/* Check the directory data/pv while a shell that has run `script` is stopped. */
static enum err check_during(const char *script)
{
    char root[] = "/tmp/reckon-open-XXXXXX", path[64];
    struct error error = {0};
    enum err err;
    pid_t child;
    int status;

    assert_non_null(mkdtemp(root));
    (void)snprintf(path, sizeof path, "%s/data/pv", root);
    child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        execlp("unshare", "unshare", "-m", "sh", "-ec",
            "cd $0; mkdir -p data/pv data/pv2 pv; eval \"$1\"; kill -STOP $$", root, script, NULL);
        _exit(1);
    }
    assert_int_equal(waitpid(child, &status, WUNTRACED), child);
    assert_true(WIFSTOPPED(status));
    err = volume_disk_check_erasable(path, &error);
    assert_int_equal(kill(child, SIGKILL), 0);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(volume_disk_check_erasable(path, &error), ERR_OK);
    assert_int_equal(volume_disk_remove(root, &error), ERR_OK);
    return err;
}

TEST(open_files_and_working_directories_postpone_erasure)
{
    assert_int_equal(check_during("exec 3>data/pv/file"), ERR_CONFLICT);
    assert_int_equal(check_during("cd data/pv"), ERR_CONFLICT);
    assert_int_equal(check_during("mount --bind data pv; exec 3>pv/pv/file"), ERR_CONFLICT);
}

TEST(similar_paths_do_not_postpone_erasure)
{
    assert_int_equal(check_during("exec 3>pv/file 4>data/pv2/file; cd data"), ERR_OK);
}
