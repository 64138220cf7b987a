/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/children/registry_proxy_linux.h"

#include <sys/socket.h>

#include "agent/images/children/registry_child_linux.h"
#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/try.h"

/* One request and its response. */
struct call {
    struct registry_proxy *proxy;
    uint8_t type;
    const char *name;
    uint64_t number;
    const struct registry_sink *sink;
    bool has_begun, has_warned, has_status;
    struct error *error;
};

static enum err await_message(
    const struct registry_proxy *proxy, struct child_message *out_message, struct error *error)
{
    const struct registry_options *options = proxy->options;
    uint64_t silent_ms = 0;
    enum err err;

    do {
        if (options->is_canceled != NULL && options->is_canceled(options->data)) {
            (void)error_set(error, ERR_CANCELED, "the pull was cancelled");
            return ERR_CANCELED;
        }
        err = image_child_receive(&proxy->child, &silent_ms, out_message, error);
    } while (err == ERR_TIMEOUT);
    return err;
}

/* The child writes no file, and ERR_NO_SPACE would make the agent delete data. */
static enum err read_result(
    const struct registry_proxy *proxy, const struct child_message *message, struct error *error)
{
    enum err err = image_child_read_result(&proxy->child, message, error);

    return err == ERR_NO_SPACE ? image_child_refuse(&proxy->child, error) : err;
}

static const char *find_plain_http(const struct registry_options *options)
{
    for (size_t i = 0; options->plain_http != NULL && options->plain_http[i] != NULL; i++) {
        if (strcmp(options->plain_http[i], options->endpoint->reference.domain) == 0) {
            return options->plain_http[i];
        }
    }
    return NULL;
}

static enum err send_setting(
    const struct registry_proxy *proxy, uint8_t number, const char *text, struct error *error)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = CHILD_MESSAGE_MAX};

    if (buffer_append(&content, &number, 1) != ERR_OK ||
        buffer_append(&content, text, strlen(text)) != ERR_OK) {
        return error_set(error, ERR_TOO_BIG, "a credential or setting of the registry is too long");
    }
    return image_child_send(&proxy->child, REGISTRY_CHILD_SETTING, buffer_bytes(&content), error);
}

static enum err send_settings(const struct registry_proxy *proxy, struct error *error)
{
    const struct runtime_credential *credential = proxy->options->credential;
    const struct registry_endpoint *endpoint = proxy->options->endpoint;
    const char *const settings[REGISTRY_CHILD_SETTINGS] = {
        [REGISTRY_CHILD_DOMAIN] = endpoint->reference.domain,
        [REGISTRY_CHILD_PATH] = endpoint->reference.path,
        [REGISTRY_CHILD_USER] = credential != NULL ? credential->user : NULL,
        [REGISTRY_CHILD_PASSWORD] = credential != NULL ? credential->password : NULL,
        [REGISTRY_CHILD_MIRROR_URL] = endpoint->url,
        [REGISTRY_CHILD_UPSTREAM] = endpoint->upstream,
        [REGISTRY_CHILD_CA_FILE] = endpoint->tls.ca_file,
        [REGISTRY_CHILD_CERT_FILE] = endpoint->tls.cert_file,
        [REGISTRY_CHILD_KEY_FILE] = endpoint->tls.key_file,
        [REGISTRY_CHILD_SKIPS_VERIFICATION] = endpoint->tls.skips_verification ? "true" : NULL,
        [REGISTRY_CHILD_PLAIN_HTTP] = find_plain_http(proxy->options)};

    for (size_t i = 0; i < REGISTRY_CHILD_SETTINGS; i++) {
        if (settings[i] != NULL) {
            TRY(send_setting(proxy, (uint8_t)i, settings[i], error));
        }
    }
    return image_child_send(&proxy->child, REGISTRY_CHILD_START, bytes_of_string(""), error);
}

enum err registry_proxy_start(
    struct registry_proxy *proxy, const struct registry_options *options, struct error *error)
{
    static const char *const variables[] = {"HTTPS_PROXY", "https_proxy", "HTTP_PROXY",
        "http_proxy", "NO_PROXY", "no_proxy", "KUBERNETES_SERVICE_HOST", "SSL_CERT_FILE",
        "SSL_CERT_DIR", "OPENSSL_CONF", "OPENSSL_MODULES", "RES_OPTIONS", "LOCALDOMAIN", NULL};
    const struct child_options child = {.name = REGISTRY_CHILD_NAME, .variables = variables};
    struct child_message message;

    *proxy = (struct registry_proxy){.options = options};
    TRY(image_child_start(&proxy->child, &child, error));
    TRY(send_settings(proxy, error));
    TRY(image_child_await_ready(&proxy->child, error));
    TRY(await_message(proxy, &message, error));
    return read_result(proxy, &message, error);
}

struct registry_proxy registry_proxy_clone(
    const struct registry_proxy *parent, const struct registry_options *options)
{
    struct registry_proxy clone = {.child = parent->child, .parent = parent, .options = options};

    clone.child.process.channel = -1;
    return clone;
}

void registry_proxy_deinit(struct registry_proxy *proxy)
{
    if (proxy->parent != NULL) {
        folder_close(&proxy->child.process.channel);
    } else {
        image_child_stop(&proxy->child);
    }
    *proxy = (struct registry_proxy){0};
}

/* Clones share the parent's channel for this. A message without content is sent in one piece. */
static enum err open_channel(struct registry_proxy *clone, struct error *error)
{
    AUTO(folder_close) int theirs = -1;
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
        return folder_fail(error, "connect to", REGISTRY_CHILD_NAME);
    }
    clone->child.process.channel = ends[0];
    theirs = ends[1];
    return child_send(clone->parent->child.process.channel, REGISTRY_CHILD_CLONE,
               bytes_of_string(""), theirs) == ERR_OK
               ? ERR_OK
               : image_child_lose(&clone->child, error);
}

static enum err check_sink(const struct call *call, enum err err)
{
    const struct registry_options *options = call->proxy->options;
    char origin[REGISTRY_ORIGIN_SIZE];

    if (err == ERR_OK) {
        return ERR_OK;
    }
    registry_write_origin(&options->endpoint->reference, options, origin);
    return error_set(call->error, err, "%s: %s", origin, err_text(err));
}

static bool is_valid_begin(const struct call *call, struct bytes content)
{
    return !call->has_begun && content.size == REGISTRY_CHILD_NUMBER_SIZE &&
           (bytes_get_u64(content.base) == 0 || (call->type == REGISTRY_CHILD_GET_BLOB &&
                                                    bytes_get_u64(content.base) == call->number));
}

/* Only data may repeat, and the sink limits its size. */
static enum err take_message(struct call *call, uint8_t type, struct bytes content)
{
    struct registry_proxy *proxy = call->proxy;
    const struct registry_sink *sink = call->sink;
    char text[ERROR_TEXT_MAX];

    if (type == REGISTRY_CHILD_BEGIN && is_valid_begin(call, content)) {
        call->has_begun = true;
        return check_sink(call, sink->on_begin(sink->data, bytes_get_u64(content.base)));
    }
    if (type == REGISTRY_CHILD_DATA && call->has_begun && content.size > 0) {
        return check_sink(call, sink->on_bytes(sink->data, content));
    }
    if (type == REGISTRY_CHILD_WARNING && !call->has_warned) {
        call->has_warned = true;
        image_child_read_text(content, text);
        registry_trace_warning(&proxy->options->endpoint->reference, text);
        return ERR_OK;
    }
    if (type == REGISTRY_CHILD_STATUS && !call->has_status &&
        content.size == REGISTRY_CHILD_STATUS_SIZE) {
        call->has_status = true;
        proxy->retry_after_s = bytes_get_u64(content.base);
        proxy->is_overloaded = content.base[REGISTRY_CHILD_NUMBER_SIZE] != 0;
        return ERR_OK;
    }
    return image_child_refuse(&proxy->child, call->error);
}

/* Send the request, and handle all messages before the result. */
static enum err await_result(struct call *call, struct child_message *out_result)
{
    struct registry_proxy *proxy = call->proxy;
    uint8_t request[REGISTRY_CHILD_NUMBER_SIZE + REFERENCE_TEXT_MAX + 1];
    const size_t size = REGISTRY_CHILD_NUMBER_SIZE + strlen(call->name) + 1;

    CHECK(size <= sizeof request);
    bytes_put_u64(request, call->number);
    memcpy(request + REGISTRY_CHILD_NUMBER_SIZE, call->name, size - REGISTRY_CHILD_NUMBER_SIZE);
    if (proxy->parent != NULL && proxy->child.process.channel < 0) {
        TRY(open_channel(proxy, call->error));
    }
    TRY(image_child_send(&proxy->child, call->type, bytes_of(request, size), call->error));
    for (;;) {
        TRY(await_message(proxy, out_result, call->error));
        if (out_result->type == IMAGE_CHILD_RESULT) {
            return ERR_OK;
        }
        TRY(take_message(call, out_result->type, bytes_of(out_result->content, out_result->size)));
    }
}

/* The rest of the response must not be taken for the next one. A clone can get a new channel. */
static void abandon(struct registry_proxy *proxy)
{
    proxy->is_overloaded = false;
    if (proxy->parent != NULL) {
        folder_close(&proxy->child.process.channel);
    } else {
        (void)shutdown(proxy->child.process.channel, SHUT_RDWR);
    }
}

static enum err run_call(struct call *call)
{
    struct registry_proxy *proxy = call->proxy;
    struct child_message result;
    enum err err;

    proxy->is_overloaded = false;
    proxy->retry_after_s = 0;
    err = await_result(call, &result);
    if (err != ERR_OK) {
        abandon(proxy);
        return err;
    }
    TRY(read_result(proxy, &result, call->error));
    return call->has_begun ? ERR_OK : image_child_refuse(&proxy->child, call->error);
}

static enum err on_document_begun(void *data, uint64_t offset)
{
    (void)data, (void)offset;
    return ERR_OK;
}

static enum err on_document_received(void *data, struct bytes bytes)
{
    return buffer_append(data, bytes.base, bytes.size);
}

static enum err get_text(struct registry_proxy *proxy, uint8_t type, const char *name,
    struct buffer *out, struct error *error)
{
    const struct registry_sink sink = {
        .on_begin = on_document_begun, .on_bytes = on_document_received, .data = out};
    struct call call = {.proxy = proxy,
        .type = type,
        .name = name,
        .number = out->size_max - out->size,
        .sink = &sink,
        .error = error};

    return run_call(&call);
}

enum err registry_proxy_get_document(struct registry_proxy *proxy, const char *name,
    bool is_manifest, struct buffer *out, struct error *error)
{
    return get_text(proxy, is_manifest ? REGISTRY_CHILD_GET_MANIFEST : REGISTRY_CHILD_GET_CONFIG,
        name, out, error);
}

enum err registry_proxy_find_digest(struct registry_proxy *proxy, const char *tag,
    char out_digest[REFERENCE_DIGEST_SIZE + 1], struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = REFERENCE_DIGEST_SIZE};

    TRY(get_text(proxy, REGISTRY_CHILD_FIND_DIGEST, tag, &text, error));
    if (text.base == NULL || !reference_is_digest(buffer_bytes(&text))) {
        return image_child_refuse(&proxy->child, error);
    }
    memcpy(out_digest, text.base, REFERENCE_DIGEST_SIZE);
    out_digest[REFERENCE_DIGEST_SIZE] = '\0';
    return ERR_OK;
}

enum err registry_proxy_get_blob(struct registry_proxy *proxy, const char *digest, uint64_t offset,
    const struct registry_sink *sink, struct error *error)
{
    struct call call = {.proxy = proxy,
        .type = REGISTRY_CHILD_GET_BLOB,
        .name = digest,
        .number = offset,
        .sink = sink,
        .error = error};

    return run_call(&call);
}
