/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/children/registry_child_linux.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/c_string.h"
#include "agent/images/folder_linux.h"
#include "agent/images/registry.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/env_task.h"
#include "base/library.h"
#include "base/try.h"

enum { ARENA_MAX = 32 << 20 };

/* A channel to the agent, and the client that serves it. */
struct session {
    int channel;
    struct registry_options options;
    struct registry *registry;
    struct child_message request;
    uint64_t heartbeat_ms;
    size_t pending_size;
    uint8_t pending[CHILD_MESSAGE_MAX]; /* libcurl delivers smaller pieces. */
};

static enum err flush(struct session *session)
{
    const struct bytes data = bytes_of(session->pending, session->pending_size);

    session->pending_size = 0;
    return data.size == 0 ? ERR_OK : image_child_tell(session->channel, REGISTRY_CHILD_DATA, data);
}

static enum err on_begin(void *data, uint64_t offset)
{
    const struct session *session = data;
    uint8_t content[REGISTRY_CHILD_NUMBER_SIZE];

    bytes_put_u64(content, offset);
    return image_child_tell(
        session->channel, REGISTRY_CHILD_BEGIN, bytes_of(content, sizeof content));
}

static enum err on_bytes(void *data, struct bytes bytes)
{
    struct session *session = data;

    while (bytes.size > 0) {
        size_t room = sizeof session->pending - session->pending_size;
        size_t size = bytes.size < room ? bytes.size : room;

        memcpy(session->pending + session->pending_size, bytes.base, size);
        session->pending_size += size;
        bytes = bytes_of(bytes.base + size, bytes.size - size);
        if (size == room) {
            TRY(flush(session));
        }
    }
    return ERR_OK;
}

/* libcurl calls this before it waits, so the agent gets all that has arrived. libcurl itself ends a
 * transfer that stalls. */
static bool is_abandoned(void *data)
{
    struct session *session = data;
    struct pollfd one = {.fd = session->channel};

    return flush(session) != ERR_OK ||
           image_child_keep_alive(session->channel, &session->heartbeat_ms) != ERR_OK ||
           poll(&one, 1, 0) > 0;
}

static void on_warning(void *data, const char *text)
{
    const struct session *session = data;

    /* The next message fails as well. */
    (void)!image_child_tell(session->channel, REGISTRY_CHILD_WARNING, bytes_of_string(text));
}

static enum err perform(struct session *session, struct error *error)
{
    const struct registry_sink sink = {.on_begin = on_begin, .on_bytes = on_bytes, .data = session};
    const uint64_t number = bytes_get_u64(session->request.content);
    const char *name = (const char *)session->request.content + REGISTRY_CHILD_NUMBER_SIZE;
    AUTO(buffer_deinit) struct buffer text = {.size_max = number};
    char digest[REFERENCE_DIGEST_SIZE + 1] = "";

    switch (session->request.type) {
    case REGISTRY_CHILD_GET_BLOB:
        return registry_get_blob(session->registry, name, number, &sink, error);
    case REGISTRY_CHILD_GET_MANIFEST:
        TRY(registry_get_manifest(session->registry, name, &text, error));
        break;
    case REGISTRY_CHILD_GET_CONFIG:
        TRY(registry_get_config(session->registry, name, &text, error));
        break;
    default:
        TRY(registry_find_digest(session->registry, name, digest, error));
    }
    TRY(on_begin(session, 0));
    return on_bytes(session, digest[0] != '\0' ? bytes_of_string(digest) : buffer_bytes(&text));
}

static enum err respond(struct session *session)
{
    struct error error = {0};
    enum err result = perform(session, &error);
    uint8_t status[REGISTRY_CHILD_STATUS_SIZE];

    TRY(flush(session));
    if (result != ERR_OK) {
        bytes_put_u64(status, registry_retry_after_s(session->registry));
        status[REGISTRY_CHILD_NUMBER_SIZE] = registry_is_overloaded(session->registry);
        TRY(image_child_tell(
            session->channel, REGISTRY_CHILD_STATUS, bytes_of(status, sizeof status)));
    }
    return image_child_report(session->channel, result, &error);
}

static struct session *create_session(int channel, const struct registry_options *options)
{
    struct session *session = calloc(1, sizeof *session);

    CHECK(session != NULL);
    session->channel = channel;
    session->options = *options;
    session->options.is_canceled = is_abandoned;
    session->options.on_warning = on_warning;
    session->options.data = session;
    return session;
}

static void destroy_session(struct session **session)
{
    folder_close(&(*session)->channel);
    registry_destroy(&(*session)->registry);
    free(*session);
}

static void *serve_clone(void *data)
{
    AUTO(destroy_session) struct session *session = data;

    /* On the main thread, this would hold up the other clones for ever. */
    CHECK(gettid() != getpid());
    while (child_receive(session->channel, -1, &session->request, NULL) == ERR_OK &&
           respond(session) == ERR_OK) {
    }
    return NULL;
}

/* The thread is not joined: the agent kills the process. */
static void start_clone(const struct session *first, int channel)
{
    struct session *session = create_session(channel, &first->options);
    struct error error = {0};

    CHECK(registry_clone(first->registry, &session->options, &session->registry, &error) == ERR_OK);
    (void)env_task_start("download", serve_clone, session);
}

static void serve(struct session *first)
{
    int channel = -1;

    while (child_receive(first->channel, -1, &first->request, &channel) == ERR_OK) {
        if (first->request.type == REGISTRY_CHILD_CLONE) {
            start_clone(first, channel);
        } else if (respond(first) != ERR_OK) {
            return;
        }
    }
}

struct setup {
    struct arena arena;
    const char *settings[REGISTRY_CHILD_SETTINGS];
    const char *plain_http[2];
    struct runtime_credential credential;
    struct registry_endpoint endpoint;
    struct registry_options options;
};

static enum err receive_settings(struct setup *setup)
{
    struct child_message message;

    for (;;) {
        TRY(child_receive(CHILD_CHANNEL_FD, -1, &message, NULL));
        if (message.type == REGISTRY_CHILD_START) {
            return ERR_OK;
        }
        CHECK(message.size > 0);
        CHECK(message.content[0] < REGISTRY_CHILD_SETTINGS);
        setup->settings[message.content[0]] =
            c_string_of(&setup->arena, bytes_of(message.content + 1, message.size - 1));
        CHECK(setup->settings[message.content[0]] != NULL);
    }
}

static void apply_settings(struct setup *setup)
{
    const char *const *settings = setup->settings;
    struct reference *reference = &setup->endpoint.reference;

    CHECK(settings[REGISTRY_CHILD_DOMAIN] != NULL);
    CHECK(settings[REGISTRY_CHILD_PATH] != NULL);
    setup->plain_http[0] = settings[REGISTRY_CHILD_PLAIN_HTTP];
    setup->credential = (struct runtime_credential){
        .user = settings[REGISTRY_CHILD_USER], .password = settings[REGISTRY_CHILD_PASSWORD]};
    setup->endpoint = (struct registry_endpoint){.url = settings[REGISTRY_CHILD_MIRROR_URL],
        .upstream = settings[REGISTRY_CHILD_UPSTREAM],
        .tls = {.ca_file = settings[REGISTRY_CHILD_CA_FILE],
            .cert_file = settings[REGISTRY_CHILD_CERT_FILE],
            .key_file = settings[REGISTRY_CHILD_KEY_FILE],
            .skips_verification = settings[REGISTRY_CHILD_SKIPS_VERIFICATION] != NULL}};
    (void)snprintf(
        reference->domain, sizeof reference->domain, "%s", settings[REGISTRY_CHILD_DOMAIN]);
    (void)snprintf(reference->path, sizeof reference->path, "%s", settings[REGISTRY_CHILD_PATH]);
    setup->options = (struct registry_options){.credential = &setup->credential,
        .plain_http = setup->plain_http,
        .endpoint = &setup->endpoint};
}

/* Like Go's crypto/x509 in containerd, ignore a file that is missing. libcurl, unlike curl, does
 * not read this variable. */
static const char *find_ca_bundle(void)
{
    const char *path = getenv("SSL_CERT_FILE");

    return path != NULL && access(path, R_OK) == 0 ? path : NULL;
}

int registry_child_run(void)
{
    /* Other threads use these until the process exits. */
    static struct setup setup = {.arena = {.size_max = ARENA_MAX}};
    static struct session *first;
    struct confinement confinement;
    struct error error = {0};
    enum err err;

    if (receive_settings(&setup) != ERR_OK) {
        return 1;
    }
    apply_settings(&setup);
    first = create_session(CHILD_CHANNEL_FD, &setup.options);
    /* This loads libcurl and the endpoint's TLS files, but opens no connection. */
    err = registry_create(&setup.endpoint.reference, &first->options, &first->registry, &error);
    confinement = registry_child_confinement(&setup.arena);
    first->options.ca_bundle = find_ca_bundle();
    /* libcurl 8.16.0 cancels its resolver's thread, for which glibc loads this library. */
    (void)!library_load("libgcc_s.so.1", NULL, 0, NULL, NULL);
    image_child_confine(&confinement);
    if (image_child_report(CHILD_CHANNEL_FD, err, &error) != ERR_OK || err != ERR_OK) {
        return 1;
    }
    serve(first);
    return 0;
}
