/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/probes/handler.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/c_string.h"
#include "agent/expansion.h"
#include "agent/probes/grpc_check.h"
#include "agent/probes/probe_target.h"
#include "agent/stream/relay.h"
#include "api/client/api_connection.h"
#include "api/http/http_head.h"
#include "base/arena.h"
#include "base/auto.h"
#include "base/kubernetes_version.h"
#include "base/text.h"
#include "base/utf8.h"
#include "schema/tree.h"

enum { FIELDS_MAX = 256 << 10, REDIRECTS_MAX = 10, URL_MAX = ENV_ADDRESS_MAX + 128 };
enum { WARNING_BODY_MS = 250, EXIT_CODE_MS = 1000 };

/* A command in a container may end behind its handler. */
struct command {
    struct list link; /* In options.commands. */
    struct env *env;
    struct runtime *runtime;
    struct handler *handler; /* NULL: nobody waits. */
};

struct handler {
    struct handler_options options;
    struct env_timer *timer;
    struct env_stream *stream;  /* Of tcpSocket. */
    struct api_connection *web; /* Of httpGet, as the next three. */
    struct buffer fields;       /* What it sends besides its first line and Host. */
    struct buffer host;         /* A Host that is not the address. */
    unsigned redirects;
    struct grpc_check *check; /* Of grpc. */
    struct command *command;
    struct relay *outputs[2]; /* Of the command. */
    int open_outputs;
    bool has_failed; /* The command; what it says may still be on its way. */
    size_t said_size;
    char said[HANDLER_TEXT_MAX];
    struct probe_target target; /* Only its address, but with httpGet. */
    char url[URL_MAX];          /* As far as it is shown. */
    bool is_killed;             /* The command has timed out. */
    bool is_sleep;
    bool has_warning; /* A redirect was not followed; `said` collects its body. */
    bool is_ended;
    enum err result; /* Known at the beginning, as the text: told from the timer. */
    char text[HANDLER_TEXT_MAX];
};

static void end(struct handler *handler, enum err result, const char *text)
{
    if (handler->is_ended) {
        return;
    }
    handler->is_ended = true;
    env_timer_stop(handler->timer);
    handler->options.on_ended(handler->options.data, result, text);
}

/* Tell the outcome from the next turn on. */
static void end_later(struct handler *handler, enum err result, const char *text)
{
    handler->result = result;
    snprintf(handler->text, sizeof handler->text, "%s", text);
    env_timer_start(handler->timer, 0, 0);
}

/* A command that failed is told in its own words, when all of them are here. */
static void end_if_said(struct handler *handler)
{
    if (handler->has_failed && handler->open_outputs == 0) {
        char said[HANDLER_TEXT_MAX];
        said[utf8_mend(bytes_of(handler->said, handler->said_size), said, sizeof said - 1)] = '\0';
        end(handler, ERR_INVALID, said[0] != '\0' ? said : handler->text);
    }
}

static void end_with_warning(struct handler *handler)
{
    char said[HANDLER_TEXT_MAX];

    said[utf8_mend(bytes_of(handler->said, handler->said_size), said, sizeof said - 1)] = '\0';
    end(handler, ERR_OK, said);
}

static void time_out(struct handler *handler)
{
    char text[HANDLER_TEXT_MAX];

    if (handler->command != NULL) {
        /* The runtime withholds the exit code while a background process holds the output open. */
        handler->is_killed = true;
        handler->result = ERR_TIMEOUT;
        snprintf(handler->text, sizeof handler->text, "command timed out after %" PRIu64 "s",
            handler->options.timeout_ms / 1000);
        handler->options.runtime->ops->exec_kill(handler->options.runtime, handler->command);
        env_timer_start(handler->timer, EXIT_CODE_MS, 0);
        return;
    }
    if (handler->web != NULL) {
        snprintf(text, sizeof text, "Get \"%s\": context deadline exceeded", handler->url);
    } else if (handler->check != NULL) {
        snprintf(text, sizeof text, "timeout: health rpc did not complete within %" PRIu64 "s",
            handler->options.timeout_ms / 1000);
    } else {
        snprintf(text, sizeof text, "dial tcp %s: i/o timeout", handler->target.address);
    }
    end(handler, ERR_TIMEOUT, text);
}

static void on_timer_expired(void *data)
{
    struct handler *handler = data;

    if (handler->has_failed) { /* Something that it left behind holds its output open. */
        handler->open_outputs = 0;
        end_if_said(handler);
    } else if (handler->has_warning) {
        end_with_warning(handler);
    } else if (handler->text[0] != '\0' || handler->is_sleep) {
        end(handler, handler->result, handler->text);
    } else {
        time_out(handler);
    }
}

/* -- exec -------------------------------------------------------------------------------------- */

static void on_output(void *data, struct bytes piece)
{
    struct handler *handler = data;
    size_t room = sizeof handler->said - handler->said_size;
    size_t size = piece.size < room ? piece.size : room;

    memcpy(handler->said + handler->said_size, piece.base, size);
    handler->said_size += size;
}

static void on_output_ended(void *data)
{
    struct handler *handler = data;

    handler->open_outputs--;
    end_if_said(handler);
}

static void on_exec_ended(void *data, int exit_code, int signal)
{
    struct command *command = data;
    struct handler *handler = command->handler;

    list_remove(&command->link);
    free(command);
    if (handler == NULL) {
        return;
    }
    handler->command = NULL;
    if (exit_code == 0 && signal == 0) {
        end(handler, ERR_OK, "");
        return;
    }
    if (handler->is_killed) {
        end(handler, ERR_TIMEOUT, handler->text);
        return;
    }
    handler->has_failed = true;
    if (signal != 0) {
        snprintf(handler->text, sizeof handler->text, "command was killed by signal %d", signal);
    } else {
        snprintf(handler->text, sizeof handler->text, "command exited with %d", exit_code);
    }
    end_if_said(handler);
}

/* Take `fd`, of which the command's words come. */
static void listen_to(struct handler *handler, int fd, struct relay **out_relay)
{
    static const struct relay_hooks hooks = {.on_data = on_output, .on_ended = on_output_ended};

    if (fd >= 0 &&
        relay_create(handler->options.env, RELAY_PIPE, fd, &hooks, handler, out_relay) == ERR_OK) {
        handler->open_outputs++;
        relay_start(*out_relay);
    }
}

static void on_exec_ready(void *data, const struct error *error, const struct runtime_exec_io *io)
{
    struct command *command = data;
    struct handler *handler = command->handler;

    if (error != NULL && error->code != ERR_OK) {
        list_remove(&command->link);
        free(command);
        if (handler != NULL) {
            handler->command = NULL;
            end(handler, ERR_CANCELED, error->text); /* It says nothing of the container. */
        }
        return;
    }
    if (handler == NULL || handler->is_ended) {
        relay_drop(command->env, io->out);
        relay_drop(command->env, io->err);
        command->runtime->ops->exec_hang_up(command->runtime, command);
        return;
    }
    env_timer_start(handler->timer, handler->options.timeout_ms, 0);
    listen_to(handler, io->out, &handler->outputs[0]);
    listen_to(handler, io->err, &handler->outputs[1]);
}

/* As with the kubelet, a probe sees literal values only: one from `valueFrom` is empty. */
static const char **list_variables(const struct doc *variables, struct arena *arena)
{
    const char **list = arena_alloc_array(arena, (size_t)tree_count(variables) + 1, sizeof *list);

    for (uint32_t i = 0; list != NULL && i < tree_count(variables); i++) {
        struct bytes name = tree_text(&variables->elements[i], "name");
        struct bytes value = tree_text(&variables->elements[i], "value");

        list[i] = (const char *)text_format(arena, "%.*s=%.*s", TEXT_OF(name), TEXT_OF(value)).base;
        if (list[i] == NULL) {
            return NULL;
        }
    }
    return list;
}

static enum err begin_exec(struct handler *handler, const struct doc *exec)
{
    const struct doc *list = tree_at(exec, "command");
    AUTO(arena_deinit) struct arena arena = {0};
    struct runtime_exec request = {
        .id = handler->options.container_id, .has_stdout = true, .has_stderr = true};
    const char **words, **variables;

    arena_init(&arena, 16 << 20);
    variables = list_variables(handler->options.variables, &arena);
    words = arena_alloc_array(&arena, (size_t)tree_count(list) + 1, sizeof *words);
    handler->command = calloc(1, sizeof *handler->command);
    if (handler->command != NULL) {
        list_init(&handler->command->link);
    }
    if (words == NULL || variables == NULL || handler->command == NULL) {
        return ERR_NO_MEMORY;
    }
    handler->command->env = handler->options.env;
    handler->command->runtime = handler->options.runtime;
    handler->command->handler = handler;
    list_push_back(handler->options.commands, &handler->command->link);
    for (uint32_t i = 0; i < tree_count(list); i++) {
        struct bytes word = doc_bytes(&list->elements[i]);
        words[i] = handler->options.is_hook ? c_string_of(&arena, word)
                                            : expansion_make(&arena, word, variables,
                                                  tree_count(handler->options.variables));
        if (words[i] == NULL) {
            return ERR_NO_MEMORY;
        }
    }
    words[tree_count(list)] = NULL;
    request.command = words;
    handler->options.runtime->ops->exec(
        handler->options.runtime, &request, on_exec_ready, on_exec_ended, handler->command);
    return ERR_OK;
}

/* -- httpGet, tcpSocket and grpc --------------------------------------------------------------- */

/* The code decides; the body does not matter. */
static void judge(struct handler *handler, unsigned code)
{
    char text[HANDLER_TEXT_MAX];

    if (handler->options.is_hook || (code >= 200 && code < 300)) {
        end(handler, ERR_OK, "");
        return;
    }
    if (code >= 300 && code < 400) {
        handler->has_warning = true;
        on_output(handler, bytes_of_string("Probe terminated redirects, Response body: "));
        env_timer_start(handler->timer, WARNING_BODY_MS, 0);
        return;
    }
    snprintf(text, sizeof text, "HTTP probe failed with statuscode: %u", code);
    end(handler, ERR_INVALID, text);
}

static struct bytes place_of(const struct http_reply *reply, struct bytes head)
{
    static const unsigned codes[] = {301, 302, 303, 307, 308};
    struct bytes name, value;

    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        while (reply->code == codes[i] && http_reply_next_field(&head, &name, &value)) {
            if (text_is_alike(name, "location")) {
                return value;
            }
        }
    }
    return bytes_of(NULL, 0);
}

static void ask(struct handler *handler);

/* Ask again where the answer says, unless that is another host's business. */
static bool is_led_on(struct handler *handler, struct bytes place)
{
    bool names_host;

    if (place.size == 0 || probe_target_follow(&handler->target, place, &names_host) != ERR_OK) {
        return false;
    }
    if (names_host) {
        buffer_clear(&handler->host);
    }
    return true;
}

static void on_reply_begun(void *data, struct http_reply *reply, struct bytes head)
{
    struct handler *handler = data;

    if (handler->is_ended) {
        return;
    }
    if (!is_led_on(handler, place_of(reply, head))) {
        judge(handler, reply->code);
    } else if (handler->redirects++ == REDIRECTS_MAX) {
        end(handler, ERR_INVALID, "stopped after 10 redirects");
    } else {
        api_connection_destroy(&handler->web);
        ask(handler);
    }
}

static void on_reply_progress(void *data, struct http_reply *reply, struct buffer *body)
{
    struct handler *handler = data;

    (void)reply;
    if (handler->has_warning && body->size > 0) {
        on_output(handler, buffer_bytes(body));
    }
    buffer_clear(body);
}

static void on_reply_ended(void *data, enum err result, const char *text, bool is_sent)
{
    struct handler *handler = data;
    char message[HANDLER_TEXT_MAX];

    (void)is_sent;
    if (handler->has_warning) {
        end_with_warning(handler);
        return;
    }
    if (api_connection_is_ready(handler->web) || result == ERR_TLS) {
        snprintf(message, sizeof message, "Get \"%s\": %s", handler->url, text);
    } else {
        snprintf(message, sizeof message, "Get \"%s\": dial tcp %s: connect: %s", handler->url,
            handler->target.address, err_text(result));
    }
    end(handler, result == ERR_OK ? ERR_INVALID : result, message);
}

static void on_connected(void *data, enum err result)
{
    struct handler *handler = data;
    char text[HANDLER_TEXT_MAX];

    if (result == ERR_OK) {
        end(handler, ERR_OK, "");
        return;
    }
    snprintf(
        text, sizeof text, "dial tcp %s: connect: %s", handler->target.address, err_text(result));
    end(handler, result, text);
}

/* A port as number or as name of one of the container's; 0: none. */
static int64_t port_of(const struct handler *handler, const struct doc *port)
{
    const struct doc *ports = handler->options.ports;
    uint64_t number;

    if (port != NULL && port->type == DOC_INT) {
        return port->integer > 0 && port->integer < 65536 ? port->integer : 0;
    }
    for (uint32_t i = 0; port != NULL && port->type == DOC_STRING && i < tree_count(ports); i++) {
        if (bytes_are_equal(tree_text(&ports->elements[i], "name"), doc_bytes(port))) {
            return tree_int(&ports->elements[i], "containerPort");
        }
    }
    return port != NULL && port->type == DOC_STRING && text_read_uint(doc_bytes(port), &number) &&
                   number > 0 && number < 65536
               ? (int64_t)number
               : 0;
}

/* Where the action leads; false, and the end is on its way, where that is nowhere. */
static bool find_address(struct handler *handler, const struct doc *doc)
{
    struct bytes host = tree_text(doc, "host");
    int64_t port = port_of(handler, tree_at(doc, "port"));
    int size;

    if (port == 0) {
        end_later(handler, ERR_CANCELED, "the probe's port is not known");
        return false;
    }
    if (host.size == 0) {
        host = bytes_of_string(handler->options.address);
    }
    size = snprintf(handler->target.address, sizeof handler->target.address, "%.*s:%d",
        TEXT_OF(host), (int)port);
    if (size < 0 || (size_t)size >= sizeof handler->target.address) {
        end_later(handler, ERR_INVALID, "the probe's host is too long");
        return false;
    }
    return true;
}

static void begin_tcp(struct handler *handler, const struct doc *tcp)
{
    struct error error = {0};
    enum err err;

    if (!find_address(handler, tcp)) {
        return;
    }
    err = env_connect(handler->options.env, handler->target.address, on_connected, handler,
        &handler->stream, &error);
    if (err != ERR_OK) {
        end_later(handler, err, error.text[0] != '\0' ? error.text : err_text(err));
    }
}

static bool is_clean(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        if ((text.base[i] < ' ' && text.base[i] != '\t') || text.base[i] == 0x7f) {
            return false;
        }
    }
    return true;
}

static enum err add_field(struct buffer *fields, struct bytes name, struct bytes value)
{
    const struct bytes parts[] = {name, bytes_of_string(": "), value, bytes_of_string("\r\n")};
    enum err err = ERR_OK;

    for (size_t i = 0; i < sizeof parts / sizeof parts[0] && err == ERR_OK; i++) {
        err = buffer_append(fields, parts[i].base, parts[i].size);
    }
    return err;
}

/* What stands for itself, and is left out where it is given without a value. */
static const struct {
    const char *name;
    const char *value;
} defaults[] = {
    {"User-Agent", "kube-probe/" KUBERNETES_VERSION}, {"Accept", "*/*"}, {"Connection", "close"}};

enum { DEFAULTS = sizeof defaults / sizeof defaults[0] };

/* Write one of the probe's own fields; those that tell of a body have no place here. */
static enum err write_field(
    struct handler *handler, struct bytes name, struct bytes value, bool *is_given)
{
    if (!http_name_is_valid(name) || !is_clean(value)) {
        return ERR_INVALID;
    }
    if (text_is_alike(name, "host")) {
        return value.size == 0 || handler->host.size > 0 ? ERR_OK
                                                         : add_field(&handler->host, name, value);
    }
    if (text_is_alike(name, "content-length") || text_is_alike(name, "transfer-encoding") ||
        text_is_alike(name, "trailer")) {
        return ERR_OK;
    }
    for (size_t i = 0; i < DEFAULTS; i++) {
        if (text_is_alike(name, defaults[i].name)) {
            is_given[i] = true;
            if (value.size == 0) {
                return ERR_OK;
            }
        }
    }
    return add_field(&handler->fields, name, value);
}

static enum err write_fields(struct handler *handler, const struct doc *headers)
{
    bool is_given[DEFAULTS] = {false};
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < tree_count(headers) && err == ERR_OK; i++) {
        err = write_field(handler, tree_text(&headers->elements[i], "name"),
            tree_text(&headers->elements[i], "value"), is_given);
    }
    for (size_t i = 0; i < DEFAULTS && err == ERR_OK; i++) {
        if (!is_given[i]) {
            err = add_field(&handler->fields, bytes_of_string(defaults[i].name),
                bytes_of_string(defaults[i].value));
        }
    }
    return err;
}

/* Ask the target for its page. */
static void ask(struct handler *handler)
{
    static const struct api_connection_hooks hooks = {
        .on_begun = on_reply_begun, .on_progress = on_reply_progress, .on_ended = on_reply_ended};
    const struct probe_target *target = &handler->target;
    struct api_connection_options options = {.env = handler->options.env,
        .tls = target->is_secure ? handler->options.tls : NULL,
        .address = target->address,
        .hooks = &hooks};
    const struct bytes parts[] = {bytes_of_string("GET "), bytes_of_string(target->path),
        bytes_of_string(" HTTP/1.1\r\n"), bytes_of_string(handler->host.size > 0 ? "" : "Host: "),
        handler->host.size > 0 ? buffer_bytes(&handler->host) : bytes_of_string(target->address),
        bytes_of_string(handler->host.size > 0 ? "" : "\r\n"), buffer_bytes(&handler->fields),
        bytes_of_string("\r\n")};
    struct error error = {0};
    enum err err;

    snprintf(handler->url, sizeof handler->url, "%s://%s%.120s",
        target->is_secure ? "https" : "http", target->address, target->path);
    err = api_connection_create(&options, &handler->web, &error);
    if (err == ERR_OK) {
        err =
            api_connection_ask(handler->web, parts, sizeof parts / sizeof parts[0], false, handler);
    }
    if (err != ERR_OK) {
        end_later(handler, err, error.text[0] != '\0' ? error.text : err_text(err));
    }
}

static void begin_http(struct handler *handler, const struct doc *http)
{
    enum err err;

    handler->target.is_secure = tree_is_word(tree_text(http, "scheme"), "HTTPS");
    if (probe_target_set_path(&handler->target, tree_text(http, "path")) != ERR_OK) {
        end_later(handler, ERR_INVALID, "the probe's path is too long");
        return;
    }
    if (!find_address(handler, http)) {
        return;
    }
    err = write_fields(handler, tree_at(http, "httpHeaders"));
    if (err != ERR_OK) {
        end_later(handler, err, "the probe's httpHeaders cannot be sent");
        return;
    }
    ask(handler);
}

static void on_checked(void *data, enum err result, const char *text)
{
    end(data, result, text);
}

static void begin_grpc(struct handler *handler, const struct doc *grpc)
{
    enum err err;

    if (!find_address(handler, grpc)) {
        return;
    }
    err = grpc_check_create(handler->options.env, handler->target.address,
        tree_text(grpc, "service"), on_checked, handler, &handler->check);
    if (err != ERR_OK) {
        end_later(handler, err, err_text(err));
    }
}

/* -- The beginning ----------------------------------------------------------------------------- */

static enum err begin(struct handler *handler)
{
    const struct doc *doc = handler->options.doc;
    const struct doc *exec = tree_at(doc, "exec");
    const struct doc *http = tree_at(doc, "httpGet");
    const struct doc *tcp = tree_at(doc, "tcpSocket");
    const struct doc *grpc = tree_at(doc, "grpc");
    const struct doc *sleep = tree_at(doc, "sleep");

    if (exec != NULL) {
        return begin_exec(handler, exec); /* Its time begins when it runs. */
    }
    env_timer_start(handler->timer, handler->options.timeout_ms, 0);
    if (http != NULL) {
        begin_http(handler, http);
        return ERR_OK;
    }
    if (tcp != NULL && !handler->options.is_hook) { /* The API accepts it for hooks, which fail. */
        begin_tcp(handler, tcp);
        return ERR_OK;
    }
    if (sleep != NULL) {
        handler->is_sleep = true;
        env_timer_start(handler->timer, (uint64_t)tree_int(sleep, "seconds") * 1000, 0);
        return ERR_OK;
    }
    if (grpc != NULL) {
        begin_grpc(handler, grpc);
        return ERR_OK;
    }
    end_later(handler, ERR_UNSUPPORTED, "the handler has no action");
    return ERR_OK;
}

enum err handler_create(const struct handler_options *options, struct handler **out_handler)
{
    struct handler *handler = calloc(1, sizeof *handler);
    enum err err;

    if (handler == NULL) {
        return ERR_NO_MEMORY;
    }
    handler->options = *options;
    buffer_init(&handler->fields, FIELDS_MAX);
    buffer_init(&handler->host, FIELDS_MAX);
    err = env_timer_create(options->env, on_timer_expired, handler, &handler->timer);
    if (err == ERR_OK) {
        err = begin(handler);
    }
    if (err != ERR_OK) {
        if (handler->command != NULL) { /* Nobody has been told of it. */
            list_remove(&handler->command->link);
            free(handler->command);
            handler->command = NULL;
        }
        handler_destroy(&handler);
        return err;
    }
    *out_handler = handler;
    return ERR_OK;
}

void handler_destroy(struct handler **pointer)
{
    struct handler *handler = *pointer;

    *pointer = NULL;
    if (handler == NULL) {
        return;
    }
    if (handler->command != NULL) {
        handler->command->handler = NULL;
    }
    env_timer_destroy(&handler->timer);
    relay_destroy(&handler->outputs[0]);
    relay_destroy(&handler->outputs[1]);
    if (handler->stream != NULL) {
        env_stream_destroy(&handler->stream);
    }
    api_connection_destroy(&handler->web);
    grpc_check_destroy(&handler->check);
    buffer_deinit(&handler->fields);
    buffer_deinit(&handler->host);
    free(handler);
}

void handler_commands_free(struct list *commands)
{
    struct list *link;

    while ((link = list_pop_front(commands)) != NULL) {
        free(LIST_ITEM(link, struct command, link));
    }
}
