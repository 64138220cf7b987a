/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/children/unpack_child_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "support/confinement/confined_process.h"
#include "unit/unit.h"

static char dir[] = "/tmp/reckon-unpacker-XXXXXX";
static char key[FOLDER_PATH_MAX], layer[FOLDER_PATH_MAX], lower[FOLDER_PATH_MAX];

static bool has_no_network(void)
{
    return socket(AF_INET, SOCK_STREAM, 0) < 0;
}

static bool writes_only_its_layer(void)
{
    int own = open(layer, O_RDONLY | O_DIRECTORY), below = open(lower, O_RDONLY | O_DIRECTORY);

    return has_no_network() && mkdirat(own, "new", 0700) == 0 &&
           openat(below, "file", O_RDONLY) >= 0 && openat(below, "file", O_WRONLY) < 0 &&
           fchmod(below, 0777) < 0 && linkat(below, "file", own, "link", 0) < 0 &&
           openat(own, "../key", O_RDONLY) < 0 &&
           fsetxattr(own, "trusted.overlay.redirect", "/", 1, 0) < 0 && errno == EPERM &&
           mknodat(own, "null", S_IFCHR | 0600, makedev(1, 3)) == 0 &&
           openat(own, "null", O_RDONLY) < 0;
}

TEST(both_children_are_refused_everything_outside_their_job)
{
    struct unpack_child_directories none = {0};
    struct unpack_child_directories two = {.paths = {{.path = layer}, {.path = lower}}, .count = 2};
    const struct confinement decompressor = unpack_child_confinement(&none);
    const struct confinement unpacker = unpack_child_confinement(&two);
    char file[FOLDER_PATH_MAX];

    confined_process_require_root();
    assert_non_null(mkdtemp(dir));
    assert_int_equal(folder_path(key, NULL, "%s/key", dir), ERR_OK);
    assert_int_equal(folder_path(layer, NULL, "%s/layer", dir), ERR_OK);
    assert_int_equal(folder_path(lower, NULL, "%s/lower", dir), ERR_OK);
    assert_int_equal(folder_path(file, NULL, "%s/file", lower), ERR_OK);
    assert_int_equal(folder_make(layer, NULL), ERR_OK);
    assert_int_equal(folder_make(lower, NULL), ERR_OK);
    assert_int_equal(folder_write(key, bytes_of_string("key"), 0600, false, NULL), ERR_OK);
    assert_int_equal(folder_write(file, bytes_of_string("x"), 0666, false, NULL), ERR_OK);
    confined_process_check(&decompressor, key, has_no_network);
    confined_process_check(&unpacker, key, writes_only_its_layer);
    assert_int_equal(folder_remove(dir, NULL), ERR_OK);
}
