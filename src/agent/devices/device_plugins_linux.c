/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/devices/device_plugins_linux.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/devices/device_message.h"
#include "agent/devices/device_state.h"
#include "agent/grpc/grpc_client.h"
#include "agent/grpc/grpc_server.h"
#include "agent/images/folder_linux.h"
#include "agent/volumes/grpc_call_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/quota/resource_name.h"

enum { CONNECTIONS_MAX = 32, ARENA_MAX = 16 << 20, NAME_SIZE = 320, ACCEPT_PAUSE_MS = 100 };

struct plugin {
    struct device_plugins *owner;
    char resource[NAME_SIZE]; /* "": the slot is free. */
    struct sockaddr_un address;
    struct env_stream *stream;
    struct grpc_client client;
    bool is_listed;   /* A device list has arrived on the current connection. */
    uint64_t lost_ms; /* When the plugin disconnected; starts DEVICE_PLUGINS_GRACE_MS. */
    struct arena arena;
    struct doc devices; /* {ID: whether it is healthy} */
};

/* A connection to kubelet.sock. */
struct connection {
    struct env_stream *stream;
    struct grpc_server server;
};

struct device_plugins {
    struct device_plugins_options options;
    int listener;
    int accepted; /* The socket that the worker accepted, or -1. */
    struct grpc_stop stop;
    bool is_stopping;
    struct env_worker *worker;
    struct env_job job;
    struct connection connections[CONNECTIONS_MAX];
    size_t accepted_count;
    struct plugin plugins[DEVICE_PLUGINS_MAX];
    struct arena arena;
    struct doc counts;
};

/* -- Counts ------------------------------------------------------------------------------------ */

static struct doc healthy_of(struct tree *tree, const struct plugin *plugin)
{
    struct doc ids = doc_array();

    for (uint32_t i = 0; plugin->is_listed && i < plugin->devices.count; i++) {
        if (plugin->devices.members[i].value.boolean) {
            tree_append(tree, &ids, tree_copy_text(tree, doc_key(&plugin->devices.members[i])));
        }
    }
    return ids;
}

static void count(struct device_plugins *self)
{
    struct tree tree = {.arena = &self->arena};

    arena_reset(&self->arena);
    self->counts = doc_object();
    for (size_t i = 0; i < DEVICE_PLUGINS_MAX && self->plugins[i].resource[0] != '\0'; i++) {
        const struct plugin *plugin = &self->plugins[i];
        struct doc counts = doc_object();

        tree_set(&tree, &counts, "capacity", doc_int(plugin->devices.count));
        tree_set(&tree, &counts, "allocatable", doc_int(healthy_of(&tree, plugin).count));
        tree_set(&tree, &self->counts, plugin->resource, counts);
    }
}

static void report(struct device_plugins *self)
{
    count(self);
    self->options.on_changed(self->options.data);
}

const struct doc *device_plugins_counts(const struct device_plugins *self)
{
    return &self->counts;
}

struct doc device_plugins_snapshot(const struct device_plugins *self, struct tree *tree)
{
    struct doc snapshot = doc_object();

    for (size_t i = 0; i < DEVICE_PLUGINS_MAX && self->plugins[i].resource[0] != '\0'; i++) {
        const struct plugin *plugin = &self->plugins[i];
        struct doc entry = doc_object(), name = tree_format(tree, "%s", plugin->resource);

        if (plugin->is_listed) {
            tree_set(tree, &entry, "socket", tree_format(tree, "%s", plugin->address.sun_path));
        }
        tree_set(tree, &entry, "healthy", healthy_of(tree, plugin));
        if (tree->err == ERR_OK) {
            tree_set_bytes(tree, &snapshot, doc_bytes(&name), entry);
        }
    }
    return snapshot;
}

/* -- ListAndWatch ------------------------------------------------------------------------------ */

static void disconnect(struct plugin *plugin)
{
    env_stream_destroy(&plugin->stream);
    grpc_client_deinit(&plugin->client);
    if (plugin->is_listed) {
        plugin->is_listed = false;
        plugin->lost_ms = env_now_ms(plugin->owner->options.env);
    }
}

/* Only a few small frames are ever sent, so a peer whose socket is full is broken. */
static bool flush_client(struct plugin *plugin)
{
    struct bytes output;

    do {
        if (grpc_client_output(&plugin->client, &output) != ERR_OK) {
            return false;
        }
    } while (output.size > 0 && env_stream_try_write(plugin->stream, output) == output.size);
    return output.size == 0;
}

static enum err read_list(struct plugin *plugin, struct bytes message)
{
    struct tree tree = {.arena = &plugin->arena};
    const struct doc *device;
    struct doc list;

    arena_reset(&plugin->arena);
    plugin->devices = doc_object();
    plugin->is_listed = true;
    tree.err = device_message_decode(message, DEVICE_MESSAGE_LIST, &plugin->arena, &list);
    for (uint32_t i = 0; (device = device_state_item(&list, "devices", i)) != NULL; i++) {
        tree_set_bytes(&tree, &plugin->devices, tree_text(device, "id"),
            doc_bool(text_is(tree_text(device, "health"), "Healthy")));
    }
    return tree.err;
}

static void on_plugin_read(void *data, enum err result, struct bytes chunk)
{
    struct plugin *plugin = data;
    bool was_listed = plugin->is_listed, has_changed = false;
    enum err err = result;
    struct bytes message;

    if (err == ERR_OK) {
        err = grpc_client_input(&plugin->client, chunk);
    }
    while (err == ERR_OK && (err = grpc_client_peek(&plugin->client, &message)) == ERR_OK) {
        err = read_list(plugin, message);
        grpc_client_drop(&plugin->client, message);
        has_changed = true;
    }
    if (err != ERR_NOT_FOUND || plugin->client.is_closed || !flush_client(plugin)) {
        if (was_listed) {
            trace(TRACE_WARNING, "agent", "lost the connection to device plugin %s",
                plugin->resource);
        }
        has_changed = has_changed || was_listed;
        disconnect(plugin);
    }
    if (has_changed) {
        report(plugin->owner);
    }
}

static void connect_to(struct plugin *plugin)
{
    const struct grpc_request request = {.authority = "localhost",
        .method = "/v1beta1.DevicePlugin/ListAndWatch",
        .response_max = GRPC_CALL_RESPONSE_MAX};
    int file = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (file < 0 ||
        connect(file, (const struct sockaddr *)&plugin->address, sizeof plugin->address) != 0) {
        folder_close(&file);
    } else if (env_adopt(plugin->owner->options.env, file, &plugin->stream) == ERR_OK &&
               grpc_client_init(&plugin->client, &request) == ERR_OK && flush_client(plugin)) {
        env_stream_read_start(plugin->stream, on_plugin_read, plugin);
    } else {
        disconnect(plugin);
    }
}

void device_plugins_tick(struct device_plugins *self)
{
    for (struct plugin *plugin = self->plugins; plugin < self->plugins + DEVICE_PLUGINS_MAX;
         plugin++) {
        if (plugin->stream == NULL && plugin->address.sun_family == AF_UNIX) {
            connect_to(plugin);
        }
        if (!plugin->is_listed && plugin->devices.count > 0 &&
            env_now_ms(self->options.env) - plugin->lost_ms >= DEVICE_PLUGINS_GRACE_MS) {
            plugin->devices = doc_object();
            report(self);
        }
    }
}

/* -- Registration ------------------------------------------------------------------------------ */

/* Returns the resource's slot, a free slot, or the slot of a disconnected plugin without devices,
 * in that order of preference. Returns NULL if there is none. */
static struct plugin *take_slot(struct device_plugins *self, struct bytes resource)
{
    struct plugin *found = NULL;

    for (struct plugin *plugin = self->plugins; plugin < self->plugins + DEVICE_PLUGINS_MAX;
         plugin++) {
        if (plugin->resource[0] == '\0' || text_is(resource, plugin->resource)) {
            found = plugin;
            break;
        }
        found = plugin->stream == NULL && plugin->devices.count == 0 ? plugin : found;
    }
    if (found != NULL) {
        (void)snprintf(found->resource, sizeof found->resource, "%.*s", TEXT_OF(resource));
    }
    return found;
}

static bool write_address(
    const struct device_plugins *self, struct bytes name, struct sockaddr_un *out)
{
    *out = (struct sockaddr_un){.sun_family = AF_UNIX};
    return name.size > 0 && memchr(name.base, '/', name.size) == NULL &&
           (size_t)snprintf(out->sun_path, sizeof out->sun_path, "%s/%.*s", self->options.directory,
               TEXT_OF(name)) < sizeof out->sun_path;
}

static void use_address(struct plugin *plugin, const struct sockaddr_un *address)
{
    trace(TRACE_INFO, "agent", "registered device plugin %s at %s", plugin->resource,
        address->sun_path);
    disconnect(plugin);
    plugin->address = *address;
    connect_to(plugin);
    report(plugin->owner);
}

static enum err on_register(void *data, struct bytes message, struct error *error)
{
    struct device_plugins *self = data;
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct sockaddr_un address;
    struct plugin *plugin;
    struct bytes resource;
    struct doc request;

    if (device_message_decode(message, DEVICE_MESSAGE_REGISTER, &arena, &request) != ERR_OK ||
        !text_is(tree_text(&request, "version"), "v1beta1")) {
        return error_set(error, ERR_UNSUPPORTED, "the supported API version is v1beta1");
    }
    resource = tree_text(&request, "resource");
    if (!resource_name_is_extended(resource)) {
        return error_set(
            error, ERR_INVALID, "the ResourceName \"%.*s\" is invalid", TEXT_OF(resource));
    }
    if (!write_address(self, tree_text(&request, "endpoint"), &address)) {
        return error_set(error, ERR_INVALID, "the endpoint must be the name of a socket in %s",
            self->options.directory);
    }
    plugin = take_slot(self, resource);
    if (plugin == NULL) {
        return error_set(error, ERR_TOO_MANY, "the node has %d device plugins", DEVICE_PLUGINS_MAX);
    }
    use_address(plugin, &address);
    return ERR_OK;
}

void device_plugins_follow(struct device_plugins *self, const char *resource, const char *socket)
{
    struct plugin *plugin = take_slot(self, bytes_of_string(resource));
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    (void)snprintf(address.sun_path, sizeof address.sun_path, "%s", socket);
    if (plugin != NULL && plugin->stream == NULL &&
        strcmp(plugin->address.sun_path, address.sun_path) != 0) {
        use_address(plugin, &address);
    }
}

static void close_connection(struct connection *connection)
{
    env_stream_destroy(&connection->stream);
    grpc_server_deinit(&connection->server);
}

static void on_connection_read(void *data, enum err result, struct bytes chunk)
{
    struct connection *connection = data;
    enum err err = result;
    struct bytes output;

    if (err == ERR_OK) {
        err = grpc_server_input(&connection->server, chunk);
    }
    while (err == ERR_OK && (err = grpc_server_output(&connection->server, &output)) == ERR_OK &&
           output.size > 0) {
        err = env_stream_try_write(connection->stream, output) == output.size ? ERR_OK : ERR_IO;
    }
    if (err != ERR_OK) {
        close_connection(connection);
    }
}

/* Runs on the worker thread. */
static void run_accept(struct env_job *job)
{
    struct device_plugins *self = LIST_ITEM(job, struct device_plugins, job);
    struct pollfd waits[] = {
        {.fd = self->stop.file, .events = POLLIN}, {.fd = self->listener, .events = POLLIN}};

    (void)poll(waits, 2, -1);
    self->accepted = accept4(self->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    /* Pause after a failure, because the process may be out of file descriptors. */
    if (self->accepted < 0) {
        (void)poll(waits, 1, ACCEPT_PAUSE_MS);
    }
}

/* A new connection replaces the oldest one. */
static void on_accepted(struct env_job *job)
{
    struct device_plugins *self = LIST_ITEM(job, struct device_plugins, job);
    struct connection *connection = &self->connections[self->accepted_count % CONNECTIONS_MAX];

    if (self->is_stopping) {
        folder_close(&self->accepted);
        return;
    }
    if (self->accepted >= 0) {
        self->accepted_count++;
        close_connection(connection);
        if (env_adopt(self->options.env, self->accepted, &connection->stream) == ERR_OK &&
            grpc_server_init(&connection->server, "/v1beta1.Registration/Register", on_register,
                self) == ERR_OK) {
            env_stream_read_start(connection->stream, on_connection_read, connection);
        } else {
            close_connection(connection);
        }
    }
    env_worker_submit(self->worker, job);
}

/* -- Life cycle -------------------------------------------------------------------------------- */

static void remove_socket(void *data, const char *name)
{
    struct sockaddr_un address;
    struct stat status;

    if (write_address(data, bytes_of_string(name), &address) &&
        lstat(address.sun_path, &status) == 0 && S_ISSOCK(status.st_mode)) {
        (void)unlink(address.sun_path);
    }
}

static enum err start_listening(struct device_plugins *self, struct error *error)
{
    struct sockaddr_un address;

    TRY(folder_make(self->options.directory, error));
    TRY(folder_list(self->options.directory, remove_socket, self, error));
    if (!write_address(self, bytes_of_string("kubelet.sock"), &address)) {
        return error_set(error, ERR_TOO_BIG, "the path of the socket is too long");
    }
    self->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (self->listener < 0 ||
        bind(self->listener, (const struct sockaddr *)&address, sizeof address) != 0 ||
        chmod(address.sun_path, 0600) != 0 || listen(self->listener, CONNECTIONS_MAX) != 0) {
        return folder_fail(error, "listen on", address.sun_path);
    }
    self->job = (struct env_job){.run = run_accept, .on_done = on_accepted};
    env_worker_submit(self->worker, &self->job);
    return ERR_OK;
}

enum err device_plugins_create(
    const struct device_plugins_options *options, struct device_plugins **out_plugins)
{
    struct device_plugins *self = calloc(1, sizeof *self);
    struct error error = {0};

    if (self == NULL) {
        return ERR_NO_MEMORY;
    }
    self->options = *options;
    self->listener = -1;
    arena_init(&self->arena, ARENA_MAX);
    for (size_t i = 0; i < DEVICE_PLUGINS_MAX; i++) {
        self->plugins[i].owner = self;
        self->plugins[i].devices = doc_object();
        arena_init(&self->plugins[i].arena, ARENA_MAX);
    }
    FOR_EACH (known, options->known) {
        if (known->type == DOC_STRING) {
            (void)take_slot(self, doc_bytes(known));
        }
    }
    count(self);
    if (grpc_stop_init(&self->stop) != ERR_OK ||
        env_worker_create(options->env, "plugins", &self->worker) != ERR_OK) {
        device_plugins_destroy(&self);
        return ERR_NO_MEMORY;
    }
    if (start_listening(self, &error) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "device plugins cannot register: %s", error.text);
    }
    *out_plugins = self;
    return ERR_OK;
}

void device_plugins_destroy(struct device_plugins **pointer)
{
    struct device_plugins *self = *pointer;

    *pointer = NULL;
    if (self == NULL) {
        return;
    }
    self->is_stopping = true;
    grpc_stop_raise(&self->stop);
    env_worker_destroy(&self->worker);
    grpc_stop_deinit(&self->stop);
    folder_close(&self->listener);
    for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
        close_connection(&self->connections[i]);
    }
    for (size_t i = 0; i < DEVICE_PLUGINS_MAX; i++) {
        disconnect(&self->plugins[i]);
        arena_deinit(&self->plugins[i].arena);
    }
    arena_deinit(&self->arena);
    free(self);
}
