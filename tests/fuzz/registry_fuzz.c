/* SPDX-License-Identifier: Apache-2.0 */
/* The responses of a registry, its token service and its blob store, through libcurl. The first
 * part lists the calls to make, one letter each. Each other part answers one connection. */
#include <arpa/inet.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/images/registry.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/libcurl.h"
#include "base/trace.h"
#include "support/fuzzing/fuzz_input.h"
#include "support/fuzzing/fuzz_sandbox.h"

#define DIGEST "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

enum { CALLS_MAX = 4, DOCUMENT_MAX = 1024, REQUEST_MAX = 256 << 10, RESUME_OFFSET = 3 };

int LLVMFuzzerInitialize(int *count, char ***arguments);
int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static int listener;
static pthread_mutex_t script_lock = PTHREAD_MUTEX_INITIALIZER;
static struct bytes script;

struct download {
    uint64_t offset;
    size_t size;
    bool has_begun;
};

static void set_script(struct bytes responses)
{
    CHECK(pthread_mutex_lock(&script_lock) == 0);
    script = responses;
    CHECK(pthread_mutex_unlock(&script_lock) == 0);
}

static void respond(int fd)
{
    struct bytes response;

    CHECK(pthread_mutex_lock(&script_lock) == 0);
    if (fuzz_input_next(&script, &response)) {
        (void)TEMP_FAILURE_RETRY(send(fd, response.base, response.size, MSG_NOSIGNAL));
    }
    CHECK(pthread_mutex_unlock(&script_lock) == 0);
}

static void *serve(void *data)
{
    static char request[REQUEST_MAX];

    (void)data;
    for (;;) {
        AUTO(folder_close) int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

        if (fd >= 0 && TEMP_FAILURE_RETRY(recv(fd, request, sizeof request, 0)) > 0) {
            respond(fd);
        }
    }
    return NULL;
}

/* The server is the proxy for every host, so that libcurl resolves no names. */
int LLVMFuzzerInitialize(int *count, char ***arguments)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    struct libcurl lib;
    pthread_t thread;
    char proxy[64];

    fuzz_sandbox_enter(*count, *arguments);
    trace_set_level(TRACE_ERROR);
    listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    CHECK(bind(listener, (struct sockaddr *)&address, size) == 0);
    CHECK(listen(listener, SOMAXCONN) == 0);
    CHECK(getsockname(listener, (struct sockaddr *)&address, &size) == 0);
    (void)snprintf(proxy, sizeof proxy, "http://127.0.0.1:%u", ntohs(address.sin_port));
    CHECK(clearenv() == 0);
    CHECK(setenv("HTTP_PROXY", proxy, 1) == 0 && setenv("HTTPS_PROXY", proxy, 1) == 0);
    CHECK(libcurl_load(&lib, NULL) == ERR_OK);
    CHECK(pthread_create(&thread, NULL, serve, NULL) == 0);
    return 0;
}

static enum err on_begin(void *data, uint64_t offset)
{
    struct download *download = data;

    CHECK(offset == 0 || offset == download->offset);
    download->has_begun = true;
    return ERR_OK;
}

static enum err on_bytes(void *data, struct bytes bytes)
{
    struct download *download = data;

    CHECK(download->has_begun);
    download->size += bytes.size;
    return download->size > DOCUMENT_MAX ? ERR_TOO_BIG : ERR_OK;
}

static enum err call(struct registry *registry, uint8_t letter, struct error *error)
{
    AUTO(buffer_deinit) struct buffer document = {.size_max = DOCUMENT_MAX};
    struct download download = {.offset = letter == 'r' ? RESUME_OFFSET : 0};
    const struct registry_sink sink = {on_begin, on_bytes, &download};
    char digest[REFERENCE_DIGEST_SIZE + 1];
    enum err err;

    switch (letter) {
    case 'm':
        return registry_get_manifest(registry, "latest", &document, error);
    case 'c':
        return registry_get_config(registry, DIGEST, &document, error);
    case 'd':
        err = registry_find_digest(registry, "latest", digest, error);
        CHECK(err != ERR_OK || reference_is_digest(bytes_of_string(digest)));
        return err;
    default:
        err = registry_get_blob(registry, DIGEST, download.offset, &sink, error);
        CHECK(err != ERR_OK || download.has_begun);
        return err;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static const char *const plain[] = {"registry.test", NULL};
    static const struct runtime_credential credential = {.user = "ann", .password = "secret"};
    const struct registry_options options = {
        .credential = size % 4 != 0 ? &credential : NULL, .plain_http = plain};
    AUTO(registry_destroy) struct registry *registry = NULL;
    AUTO(registry_destroy) struct registry *clone = NULL;
    struct reference reference;
    struct bytes rest = bytes_of(base, size), calls;

    if (!fuzz_input_next(&rest, &calls)) {
        return 0;
    }
    set_script(rest);
    CHECK(reference_parse(bytes_of_string("registry.test/app"), &reference, NULL) == ERR_OK);
    CHECK(registry_create(&reference, &options, &registry, NULL) == ERR_OK);
    for (size_t i = 0; i < calls.size && i < CALLS_MAX; i++) {
        struct error error = {0};

        if (call(registry, calls.base[i], &error) != ERR_OK) {
            CHECK(error.text[0] != '\0');
            (void)registry_is_overloaded(registry);
            (void)registry_retry_after_s(registry);
        }
    }
    set_script(bytes_of(NULL, 0));
    CHECK(registry_clone(registry, &options, &clone, NULL) == ERR_OK);
    return 0;
}
