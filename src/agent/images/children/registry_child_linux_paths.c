/* SPDX-License-Identifier: Apache-2.0 */
/* The files that the registry's child can read. */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/children/registry_child_linux.h"
#include "agent/images/folder_linux.h"
#include "base/check.h"
#include "base/text.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum { PATHS_MAX = 2048, LINKS_MAX = 8 };

/* TLS libraries look up CAs in these. /etc/ssl as a whole is not listed, because it has keys. */
static const char *const ca_directories[] = {"/etc/ssl/certs", "/etc/pki/tls/certs"};

/* Distributions link from there into these. One mount is cheaper than one for each link. */
static const char *const ca_stores[] = {"/usr/share/ca-certificates",
    "/usr/local/share/ca-certificates", "/etc/pki/ca-trust/extracted",
    "/etc/ca-certificates/extracted"};

static const char *const files[] = {"/etc/hosts", "/etc/resolv.conf", "/etc/nsswitch.conf",
    "/etc/host.conf", "/etc/gai.conf", "/etc/ssl/cert.pem", "/etc/ssl/ca-bundle.pem",
    "/etc/pki/tls/cert.pem", "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt"};

struct path_list {
    struct arena *arena;
    struct confinement_path *paths;
    size_t count;
    const char *directory; /* The one that is being listed. */
};

/* Resolve `name` from `directory`, without following links. Returns NULL if there is no room. */
static const char *join(struct arena *arena, struct bytes directory, struct bytes name)
{
    struct bytes rest = text_format(arena, "%.*s/%.*s",
        text_begins(name, "/") ? 0 : (int)directory.size, directory.base, TEXT_OF(name));
    char *path = arena_alloc(arena, rest.size + 1);
    struct bytes part;
    size_t size = 0;

    while (path != NULL && text_next(&rest, '/', &part)) {
        if (text_is(part, "..")) {
            while (size > 0 && path[--size] != '/') {
            }
        } else if (part.size > 0 && !text_is(part, ".")) {
            path[size] = '/';
            memcpy(path + size + 1, part.base, part.size);
            size += 1 + part.size;
        }
    }
    if (size == 0) {
        return NULL;
    }
    path[size] = '\0';
    return path;
}

/* A listed path that is `path` or contains it; NULL if there is none. */
static const char *find_listed(const struct path_list *list, const char *path)
{
    for (size_t i = list->count; i > 0; i--) {
        const char *listed = list->paths[i - 1].path;
        size_t size = strlen(listed);

        if (strncmp(path, listed, size) == 0 && (path[size] == '/' || path[size] == '\0')) {
            return listed;
        }
    }
    return NULL;
}

static void add(struct path_list *list, const char *path, mode_t type)
{
    struct stat status;

    if (list->count < PATHS_MAX && stat(path, &status) == 0 && (status.st_mode & S_IFMT) == type) {
        list->paths[list->count++] = (struct confinement_path){.path = path, .is_optional = true};
    }
}

/* A container often has a CA bundle mounted over its own. */
static bool is_mount_point(const char *path)
{
    struct statx status;

    return statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, 0, &status) == 0 &&
           (status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

static bool is_public(const char *path)
{
    struct stat status;

    return stat(path, &status) == 0 && (status.st_mode & S_IROTH) != 0;
}

/* A link in a listed directory stays a link, so its target must be visible too. A private file is
 * added only if `is_needed`, because a directory of CAs may also lead to keys. */
static void add_file(struct path_list *list, const char *path, bool is_needed)
{
    for (int i = 0; i < LINKS_MAX && path != NULL; i++) {
        const char *listed = find_listed(list, path);
        char target[FOLDER_PATH_MAX];
        ssize_t size;

        if (listed != NULL && strcmp(listed, path) == 0) {
            return;
        }
        size = listed == NULL ? -1 : readlink(path, target, sizeof target);
        if (size <= 0) {
            if (is_public(path) ? listed == NULL || is_mount_point(path) : is_needed) {
                add(list, path, S_IFREG);
            }
            return;
        }
        path = join(list->arena, bytes_of(path, (size_t)(strrchr(path, '/') - path)),
            bytes_of(target, (size_t)size));
    }
}

static void on_ca_listed(void *data, const char *name)
{
    struct path_list *list = data;

    add_file(
        list, join(list->arena, bytes_of_string(list->directory), bytes_of_string(name)), false);
}

static const char *make_absolute(struct arena *arena, struct bytes path)
{
    char directory[FOLDER_PATH_MAX];

    if (getcwd(directory, sizeof directory) == NULL) {
        directory[0] = '\0';
    }
    return path.size == 0 ? NULL : join(arena, bytes_of_string(directory), path);
}

static struct bytes variable(const char *name)
{
    const char *value = getenv(name);

    return bytes_of_string(value != NULL ? value : "");
}

/* OpenSSL's default directory is a link to /etc/ssl/certs, and the new root lacks that link. */
static void add_openssl_directories(struct path_list *list)
{
    struct bytes rest = variable("SSL_CERT_DIR"), part, absolute = {0};

    if (rest.size == 0) {
        rest = bytes_of_string(ca_directories[0]);
    }
    while (text_next(&rest, ':', &part)) {
        const char *path = make_absolute(list->arena, part);

        if (path == NULL) {
            continue;
        }
        if (find_listed(list, path) == NULL) {
            add(list, path, S_IFDIR);
        }
        absolute = text_format(
            list->arena, "%.*s%s%s", TEXT_OF(absolute), absolute.size > 0 ? ":" : "", path);
    }
    CHECK(absolute.size == 0 || setenv("SSL_CERT_DIR", (const char *)absolute.base, 1) == 0);
}

static void add_ca_directories(struct path_list *list)
{
    size_t first, end;

    for (size_t i = 0; i < COUNT(ca_stores); i++) {
        add(list, ca_stores[i], S_IFDIR);
    }
    first = list->count;
    for (size_t i = 0; i < COUNT(ca_directories); i++) {
        add(list, ca_directories[i], S_IFDIR);
    }
    add_openssl_directories(list);
    end = list->count;
    for (size_t i = first; i < end; i++) {
        list->directory = list->paths[i].path;
        /* A CA that is missing shows as an error of TLS. */
        (void)!folder_list(list->directory, on_ca_listed, list, NULL);
    }
}

struct confinement registry_child_confinement(struct arena *arena)
{
    struct path_list list = {
        .arena = arena, .paths = arena_alloc_array(arena, PATHS_MAX, sizeof *list.paths)};
    const char *bundle = make_absolute(arena, variable("SSL_CERT_FILE"));

    CHECK(list.paths != NULL);
    add_ca_directories(&list);
    for (size_t i = 0; i < COUNT(files); i++) {
        add_file(&list, files[i], true);
    }
    if (bundle != NULL) {
        add_file(&list, bundle, true);
        CHECK(setenv("SSL_CERT_FILE", bundle, 1) == 0);
    }
    return (struct confinement){.paths = list.paths, .path_count = list.count, .has_network = true};
}
