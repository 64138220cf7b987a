/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/children/registry_child_linux.h"

#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "support/confinement/confined_process.h"
#include "unit/unit.h"

static bool contains(const char *path, const char *text)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = 64};

    return folder_read(path, &content, NULL) == ERR_OK &&
           bytes_are_equal(buffer_bytes(&content), bytes_of_string(text));
}

static bool sees_only_the_cas(void)
{
    int ends[2];

    return contains("/etc/ssl/certs/1234.0", "linked") &&
           contains("/etc/ssl/certs/bundle.crt", "mounted") &&
           strcmp(getenv("SSL_CERT_DIR"), "/etc/ssl/certs:/missing") == 0 &&
           contains(getenv("SSL_CERT_FILE"), "named") && !folder_has("/etc/ssl/node.key") &&
           contains("/etc/ssl/certs/ca-certificates.crt", "private") &&
           open("/etc/ssl/certs/new", O_WRONLY | O_CREAT, 0600) < 0 &&
           socket(AF_UNIX, SOCK_STREAM, 0) < 0 && socketpair(AF_UNIX, SOCK_DGRAM, 0, ends) < 0;
}

static void create_file(const char *path, const char *text)
{
    assert_int_equal(folder_write(path, bytes_of_string(text), 0644, false, NULL), ERR_OK);
}

TEST(the_child_reads_cas_behind_links_and_mounts_but_no_key)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 32 << 20};
    struct confinement confinement;

    confined_process_require_root();
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("tmpfs", "/etc/ssl", "tmpfs", 0, NULL), 0);
    assert_int_equal(chdir("/etc/ssl"), 0);
    (void)umask(0);
    assert_int_equal(mkdir("certs", 0755), 0);
    create_file("node.key", "secret");
    create_file("linked.crt", "linked");
    create_file("mounted.crt", "mounted");
    create_file("named.crt", "named");
    create_file("certs/bundle.crt", "hidden");
    assert_int_equal(symlink("company.pem", "certs/1234.0"), 0);
    assert_int_equal(symlink("../current.crt", "certs/company.pem"), 0);
    assert_int_equal(symlink("/etc/ssl/linked.crt", "current.crt"), 0);
    assert_int_equal(symlink("loop", "certs/loop"), 0);
    assert_int_equal(symlink("..", "certs/up"), 0);
    assert_int_equal(mount("mounted.crt", "certs/bundle.crt", NULL, MS_BIND, NULL), 0);
    assert_int_equal(unlink("mounted.crt"), 0);
    create_file("certs/ca-certificates.crt", "private");
    assert_int_equal(chmod("certs/ca-certificates.crt", 0600) | chmod("named.crt", 0600), 0);
    assert_int_equal(chmod("node.key", 0600) | symlink("../node.key", "certs/key.pem"), 0);
    assert_int_equal(setenv("SSL_CERT_FILE", "named.crt", 1), 0);
    assert_int_equal(setenv("SSL_CERT_DIR", "certs::/missing", 1), 0);
    confinement = registry_child_confinement(&arena);
    confined_process_check(&confinement, "/etc/ssl/node.key", sees_only_the_cas);
}
