/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/children/registry_proxy_linux.h"

#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/images/children/registry_child_linux.h"
#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "support/confinement/confined_process.h"
#include "support/confinement/scripted_child.h"
#include "unit/unit.h"

#define BEGIN SCRIPTED(REGISTRY_CHILD_BEGIN, "\0\0\0\0\0\0\0\0")
#define BEGIN_AT_3 SCRIPTED(REGISTRY_CHILD_BEGIN, "\3\0\0\0\0\0\0\0")
#define DATA SCRIPTED(REGISTRY_CHILD_DATA, "abc")
#define STATUS SCRIPTED(REGISTRY_CHILD_STATUS, "\0\0\0\0\0\0\0\0\1")
#define WARNING SCRIPTED(REGISTRY_CHILD_WARNING, "old")

static const struct registry_endpoint endpoint = {
    .reference = {.domain = "registry.test", .path = "app"}};
static struct error error;

static enum err on_begin(void *data, uint64_t offset)
{
    (void)data, (void)offset;
    return ERR_OK;
}

static enum err on_bytes(void *data, struct bytes bytes)
{
    return buffer_append(data, bytes.base, bytes.size);
}

/* A blob is requested from offset 4. Blobs and manifests may have 3 bytes. */
static enum err ask(uint8_t type, const struct scripted_message *script)
{
    static const struct registry_options options = {.endpoint = &endpoint};
    AUTO(scripted_child_deinit) struct scripted_child fake = scripted_child_of(script);
    AUTO(buffer_deinit) struct buffer text = {.size_max = 3};
    const struct registry_sink sink = {.on_begin = on_begin, .on_bytes = on_bytes, .data = &text};
    struct registry_proxy proxy = {.child = fake.child, .options = &options};
    char digest[REFERENCE_DIGEST_SIZE + 1];

    if (type == REGISTRY_CHILD_FIND_DIGEST) {
        return registry_proxy_find_digest(&proxy, "1", digest, &error);
    }
    return type == REGISTRY_CHILD_GET_BLOB
               ? registry_proxy_get_blob(&proxy, "sha256:0", 4, &sink, &error)
               : registry_proxy_get_document(&proxy, "1", true, &text, &error);
}

TEST(a_child_that_lies_is_refused)
{
    static const char no_space[] = {ERR_NO_SPACE};
    static const struct {
        uint8_t type;
        struct scripted_message script[4];
    } lies[] = {
        {REGISTRY_CHILD_GET_BLOB, {SCRIPTED_SUCCESS}},
        {REGISTRY_CHILD_GET_BLOB, {DATA}},
        {REGISTRY_CHILD_GET_BLOB, {BEGIN, BEGIN}},
        {REGISTRY_CHILD_GET_BLOB, {BEGIN_AT_3}},
        {REGISTRY_CHILD_GET_MANIFEST, {BEGIN_AT_3}},
        {REGISTRY_CHILD_GET_BLOB, {SCRIPTED(REGISTRY_CHILD_BEGIN, "\0")}},
        {REGISTRY_CHILD_GET_BLOB, {BEGIN, SCRIPTED(REGISTRY_CHILD_DATA, "")}},
        {REGISTRY_CHILD_GET_BLOB, {WARNING, WARNING}},
        {REGISTRY_CHILD_GET_BLOB, {STATUS, STATUS}},
        {REGISTRY_CHILD_GET_BLOB, {SCRIPTED(REGISTRY_CHILD_STATUS, "\0")}},
        {REGISTRY_CHILD_GET_BLOB, {SCRIPTED(REGISTRY_CHILD_CLONE, "")}},
        {REGISTRY_CHILD_GET_BLOB, {{IMAGE_CHILD_RESULT, no_space, 1}}},
        {REGISTRY_CHILD_FIND_DIGEST, {BEGIN, DATA, SCRIPTED_SUCCESS}},
    };

    for (size_t i = 0; i < sizeof lies / sizeof *lies; i++) {
        assert_int_equal(ask(lies[i].type, lies[i].script), ERR_IO);
        assert_string_equal(error.text, SCRIPTED_REFUSAL);
    }
}

TEST(a_child_cannot_send_more_than_the_limit)
{
    static const struct scripted_message fits[] = {BEGIN, DATA, SCRIPTED_SUCCESS, {0}};
    static const struct scripted_message more[] = {BEGIN, DATA, DATA, SCRIPTED_SUCCESS, {0}};

    assert_int_equal(ask(REGISTRY_CHILD_GET_MANIFEST, fits), ERR_OK);
    assert_int_equal(ask(REGISTRY_CHILD_GET_MANIFEST, more), ERR_TOO_BIG);
    assert_string_equal(error.text, "https://registry.test: larger than the limit");
}

/* -- A real child ------------------------------------------------------------------------------ */

/* It is served while the proxy waits. */
struct server {
    int listener, connection;
    const char *response; /* NULL: kill `victim` instead. */
    int victim;
};

static bool serve(void *data)
{
    struct server *server = data;
    char request[4096];

    if (server->connection < 0) {
        server->connection = accept4(server->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    }
    if (server->connection < 0 || read(server->connection, request, sizeof request) <= 0) {
        return false;
    }
    if (server->response == NULL) {
        assert_int_equal(kill(server->victim, SIGKILL), 0);
        return false;
    }
    assert_int_equal(
        folder_write_all(server->connection, bytes_of_string(server->response)), ERR_OK);
    folder_close(&server->connection);
    return false;
}

/* Listen as registry.test, in namespaces of this process's own. */
static int listen_in_private(struct reference *reference)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    struct ifreq loopback = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    int fd;

    confined_process_require_root();
    assert_int_equal(unshare(CLONE_NEWNS | CLONE_NEWNET), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("tmpfs", "/etc/ssl", "tmpfs", 0, NULL), 0);
    assert_int_equal(folder_write("/etc/ssl/hosts", bytes_of_string("127.0.0.1 registry.test\n"),
                         0644, false, NULL),
        ERR_OK);
    assert_int_equal(mount("/etc/ssl/hosts", "/etc/hosts", NULL, MS_BIND, NULL), 0);
    assert_int_equal(setenv("NO_PROXY", "*", 1), 0);
    fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &loopback), 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(fd, 8), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
    (void)snprintf(
        reference->domain, sizeof reference->domain, "registry.test:%d", ntohs(address.sin_port));
    return fd;
}

static bool proc_has(int pid, const char *name, const char *word)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 20};
    char path[FOLDER_PATH_MAX];

    assert_int_equal(folder_path(path, NULL, "/proc/%d/%s", pid, name), ERR_OK);
    assert_int_equal(folder_read(path, &text, NULL), ERR_OK);
    return memmem(text.base, text.size, word, strlen(word)) != NULL;
}

TEST(a_confined_child_resolves_names_and_downloads_until_it_is_killed)
{
    struct registry_endpoint own = endpoint;
    const char *const plain[] = {own.reference.domain, NULL};
    struct server server = {.listener = listen_in_private(&own.reference),
        .connection = -1,
        .response = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 3\r\n\r\nabc"};
    const struct registry_options options = {
        .endpoint = &own, .plain_http = plain, .is_canceled = serve, .data = &server};
    AUTO(arena_deinit) struct arena arena = {.size_max = 32 << 20};
    AUTO(buffer_deinit) struct buffer text = {.size_max = 2};
    const struct registry_sink sink = {.on_begin = on_begin, .on_bytes = on_bytes, .data = &text};
    const struct confinement confinement = registry_child_confinement(&arena);
    AUTO(registry_proxy_deinit) struct registry_proxy proxy = {0};
    AUTO(registry_proxy_deinit) struct registry_proxy clone = {0};

    assert_int_equal(setenv("AWS_SECRET_ACCESS_KEY", "secret", 1), 0);
    assert_int_equal(registry_proxy_start(&proxy, &options, &error), ERR_OK);
    server.victim = proxy.child.process.pid;
    confined_process_inspect(server.victim, &confinement, "/etc/passwd");
    assert_true(proc_has(server.victim, "oom_score_adj", "1000"));
    assert_true(proc_has(server.victim, "environ", "NO_PROXY"));
    assert_false(proc_has(server.victim, "environ", "AWS_SECRET"));

    /* The rest of an abandoned response does not reach the next request. */
    clone = registry_proxy_clone(&proxy, &options);
    assert_int_equal(registry_proxy_get_blob(&clone, "sha256:0", 0, &sink, &error), ERR_TOO_BIG);
    buffer_clear(&text);
    text.size_max = 3;
    assert_int_equal(registry_proxy_get_blob(&clone, "sha256:0", 0, &sink, &error), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&text), bytes_of_string("abc")));

    server.response = NULL;
    assert_int_equal(registry_proxy_get_blob(&clone, "sha256:0", 0, &sink, &error), ERR_IO);
    assert_string_equal(error.text, "the process reckon-pull ended unexpectedly (signal 9)");
    folder_close(&server.connection);
    folder_close(&server.listener);
}

TEST(a_missing_tls_file_is_named)
{
    const struct registry_endpoint secure = {
        .reference = endpoint.reference, .tls = {.ca_file = "/no/such/ca.crt"}};
    const struct registry_options options = {.endpoint = &secure};
    AUTO(registry_proxy_deinit) struct registry_proxy proxy = {0};

    assert_int_equal(registry_proxy_start(&proxy, &options, &error), ERR_TLS);
    assert_string_equal(error.text, "open /no/such/ca.crt: No such file or directory");
}
