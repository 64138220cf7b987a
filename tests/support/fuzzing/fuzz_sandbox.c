/* SPDX-License-Identifier: Apache-2.0 */
#include "support/fuzzing/fuzz_sandbox.h"

#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "support/own_network.h"

enum { EXIT_SKIPPED = 77 };

/* libFuzzer saves inputs in the corpus directories and under the artifact prefix. */
static void keep_writable(const char *argument)
{
    static const char flag[] = "-artifact_prefix=";
    struct mount_attr writable = {.attr_clr = MOUNT_ATTR_RDONLY};
    char path[PATH_MAX];
    struct stat status;

    argument += strncmp(argument, flag, strlen(flag)) == 0 ? strlen(flag) : 0;
    if (realpath(argument, path) == NULL || strcmp(path, "/") == 0 || stat(path, &status) != 0 ||
        !S_ISDIR(status.st_mode)) {
        return;
    }
    CHECK(mount(path, path, NULL, MS_BIND | MS_REC, NULL) == 0);
    /* This fails if the directory was read-only to begin with. */
    (void)mount_setattr(AT_FDCWD, path, 0, &writable, sizeof writable);
}

void fuzz_sandbox_enter(int count, char *const *arguments)
{
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY, .propagation = MS_PRIVATE};
    char here[PATH_MAX];

    if (own_network_enter() != 0 || unshare(CLONE_NEWNS) != 0 ||
        mount_setattr(AT_FDCWD, "/", AT_RECURSIVE, &read_only, sizeof read_only) != 0) {
        printf("not tested: this fuzz target needs root, and Linux 5.12 or later\n");
        exit(EXIT_SKIPPED);
    }
    CHECK(getcwd(here, sizeof here) != NULL);
    keep_writable(here);
    CHECK(chdir(here) == 0);
    for (int i = 1; i < count; i++) {
        keep_writable(arguments[i]);
    }
    CHECK(mount("scratch", FUZZ_SCRATCH, "tmpfs", MS_NODEV | MS_NOSUID | MS_NOEXEC,
              "size=64m,nr_inodes=8k") == 0);
}
