/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi_registry_linux.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/c_string.h"
#include "agent/runtime/command_linux.h"
#include "agent/volumes/csi_call_linux.h"
#include "base/auto.h"
#include "base/backoff.h"
#include "base/check.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "base/utf8.h"
#include "schema/quota/resource_name.h"
#include "schema/syntax.h"

enum {
    CALL_MS = 10000,
    SLOW_CALL_MS = 120000,
    RETRY_MIN_MS = 500,
    RETRY_MAX_MS = 120000,
    FILE_MAX = 108
};

/* A registration socket. One that is recreated at the same path must register again. */
struct plugin {
    char file[FILE_MAX];
    ino_t inode;
    struct timespec change_time;
    bool is_seen;
    bool is_registered;
    bool is_slow;      /* NodeGetInfo has timed out once, and gets SLOW_CALL_MS. */
    uint64_t retry_ms; /* When to retry a failed registration. */
    uint32_t failures;
    uint64_t order;               /* Sequence number of the registration. */
    uint64_t period_ms, renew_ms; /* Interval and next time of NodeGetInfo. */
    struct csi_driver driver;
};

struct csi_registry {
    const char *directory;
    const struct grpc_stop *stop;
    struct plugin *plugins[CSI_REGISTRY_MAX];
    size_t count;
    uint64_t orders;
    bool has_warned; /* That there is no room for a socket. */
};

/* -- Calls ------------------------------------------------------------------------------------- */

/* Invalid labels are rejected here. Otherwise the API would reject the Node update for all
 * drivers. */
static enum err read_topology(struct bytes topology, struct csi_driver *driver, struct error *error)
{
    struct protobuf_item segment;

    driver->topology_count = 0;
    while (csi_call_next(&topology, &segment)) {
        struct csi_segment *own = &driver->topology[driver->topology_count];
        struct bytes key = csi_call_find(segment.bytes, 1).bytes;
        struct bytes value = csi_call_find(segment.bytes, 2).bytes;

        if (segment.number != 1) {
            continue;
        }
        if (driver->topology_count == CSI_TOPOLOGY_MAX) {
            trace(TRACE_WARNING, "agent", "the node gets only %d topology labels of CSI driver %s",
                CSI_TOPOLOGY_MAX, driver->name);
            break;
        }
        if (!syntax_is_right(SCHEMA_FORMAT_qualified_name, key) ||
            !syntax_is_right(SCHEMA_FORMAT_label_value, value) ||
            !c_string_fill(key, own->key, sizeof own->key) ||
            !c_string_fill(value, own->value, sizeof own->value)) {
            return error_set(
                error, ERR_PROTOCOL, "the driver's topology is not a valid node label");
        }
        driver->topology_count++;
    }
    return ERR_OK;
}

/* Call NodeGetInfo on the driver's own socket.
 * See CSI spec, "NodeGetInfo". */
static enum err read_node(const struct csi_registry *registry, struct csi_driver *driver,
    bool is_slow, struct error *error)
{
    const struct grpc_endpoint line = {.socket = driver->socket,
        .timeout_ms = is_slow ? SLOW_CALL_MS : CALL_MS,
        .stop = registry->stop};
    AUTO(csi_call_deinit) struct csi_call call;
    struct bytes answer, name;
    enum err err;

    csi_call_init(&call, &line);
    err = csi_call_send(&call, "/csi.v1.Node/NodeGetInfo", error);
    if (err != ERR_OK) {
        error_prefix(error, "NodeGetInfo");
        return err;
    }
    answer = buffer_bytes(&call.answer);
    driver->volumes_max = (int64_t)csi_call_find(answer, 2).integer;
    name = csi_call_find(answer, 1).bytes;
    return c_string_fill(name, driver->node_id, sizeof driver->node_id) && name.size > 0 &&
                   utf8_is_valid(name) && driver->volumes_max >= 0
               ? read_topology(csi_call_find(answer, 3).bytes, driver, error)
               : error_set(error, ERR_PROTOCOL, "the driver returned an invalid node ID");
}

/* Whether the plugin supports CSI version 1. */
static bool supports_csi_v1(struct bytes info)
{
    struct protobuf_item item;

    while (csi_call_next(&info, &item)) {
        if (item.number == 4 && (text_is(item.bytes, "1") || text_begins(item.bytes, "1.") ||
                                    text_is(item.bytes, "v1") || text_begins(item.bytes, "v1."))) {
            return true;
        }
    }
    return false;
}

/* DRA v1 and v1beta1 have the same messages. Returns NULL if the driver supports neither. */
static const char *find_dra_service(struct bytes info)
{
    const char *service = NULL;
    struct protobuf_item item;

    while (csi_call_next(&info, &item)) {
        if (item.number == 4 && text_is(item.bytes, "v1.DRAPlugin")) {
            return "k8s.io.kubelet.pkg.apis.dra.v1.DRAPlugin";
        }
        if (item.number == 4 && text_is(item.bytes, "v1beta1.DRAPlugin")) {
            service = "k8s.io.kubelet.pkg.apis.dra.v1beta1.DRAPlugin";
        }
    }
    return service;
}

static enum err read_device_plugin(
    struct bytes info, struct csi_driver *driver, struct error *error)
{
    struct bytes name = csi_call_find(info, 2).bytes;
    struct protobuf_item item;

    if (!resource_name_is_extended(name) ||
        !c_string_fill(name, driver->resource, sizeof driver->resource)) {
        return error_set(error, ERR_INVALID, "the device plugin has no valid resource name");
    }
    (void)snprintf(driver->name, sizeof driver->name, "%.*s", TEXT_OF(name));
    while (csi_call_next(&info, &item)) {
        if (item.number == 4 && text_is(item.bytes, "v1beta1")) {
            return ERR_OK;
        }
    }
    return error_set(error, ERR_UNSUPPORTED, "the device plugin does not support v1beta1");
}

/* See kubernetes/kubelet pkg/apis/pluginregistration/v1/api.proto, PluginInfo. */
static enum err read_info(
    struct bytes info, const char *socket, struct csi_driver *driver, struct error *error)
{
    struct bytes type = csi_call_find(info, 1).bytes, name = csi_call_find(info, 2).bytes;
    struct bytes endpoint = csi_call_find(info, 3).bytes;

    if (!c_string_fill(endpoint.size > 0 ? endpoint : bytes_of_string(socket), driver->socket,
            sizeof driver->socket)) {
        return error_set(error, ERR_TOO_BIG, "the path of the driver's socket is too long");
    }
    if (text_is(type, "DevicePlugin")) {
        return read_device_plugin(info, driver, error);
    }
    if (text_is(type, "DRAPlugin")) {
        driver->dra_service = find_dra_service(info);
        if (driver->dra_service == NULL) {
            return error_set(
                error, ERR_UNSUPPORTED, "the driver supports neither DRA v1 nor v1beta1");
        }
    } else if (!text_is(type, "CSIPlugin")) {
        return error_set(error, ERR_UNSUPPORTED,
            "this node does not support plugins of type \"%.*s\"",
            (int)(type.size < 64 ? type.size : 64), (const char *)type.base);
    } else if (!supports_csi_v1(info)) {
        return error_set(error, ERR_UNSUPPORTED, "the driver does not support CSI version 1");
    }
    if (name.size == 0 || !syntax_is_right(SCHEMA_FORMAT_label_value, name) ||
        !c_string_fill(name, driver->name, sizeof driver->name)) {
        return error_set(error, ERR_INVALID, "the driver has no valid name");
    }
    return ERR_OK;
}

static enum err notify_status(const struct grpc_endpoint *line, const struct error *outcome)
{
    AUTO(csi_call_deinit) struct csi_call call;
    struct error error;

    csi_call_init(&call, line);
    if (outcome->code != ERR_OK) {
        csi_call_put_text(&call, 2, outcome->text);
    } else {
        protobuf_put_integer(&call.writer, 1, true);
    }
    return csi_call_send(
        &call, "/pluginregistration.Registration/NotifyRegistrationStatus", &error);
}

static bool is_csi(const struct csi_driver *driver)
{
    return driver->dra_service == NULL && driver->resource[0] == '\0';
}

static enum err register_driver(
    const struct csi_registry *registry, struct plugin *plugin, struct error *error)
{
    AUTO(csi_call_deinit) struct csi_call call;
    struct grpc_endpoint line = {.timeout_ms = CALL_MS, .stop = registry->stop};
    char socket[sizeof plugin->driver.socket];
    enum err err;

    if (snprintf(socket, sizeof socket, "%s/%s", registry->directory, plugin->file) >=
        (int)sizeof socket) {
        return error_set(error, ERR_TOO_BIG, "its path is too long");
    }
    line.socket = socket;
    csi_call_init(&call, &line);
    TRY(csi_call_send(&call, "/pluginregistration.Registration/GetInfo", error));
    err = read_info(buffer_bytes(&call.answer), socket, &plugin->driver, error);
    if (err == ERR_OK && is_csi(&plugin->driver)) {
        err = read_node(registry, &plugin->driver, plugin->is_slow, error);
    }
    /* The first NodeGetInfo call has a short timeout (the kubelet's is two minutes), so that it
     * does not delay other drivers. If it expires, retry later with a longer one. Do not report the
     * failure, because the registrar would exit. */
    if (err == ERR_TIMEOUT && !plugin->is_slow) {
        plugin->is_slow = true;
        return err;
    }
    if (err == ERR_CANCELED) {
        return err;
    }
    error->code = err;
    if (notify_status(&line, error) != ERR_OK && err == ERR_OK) {
        return error_set(error, ERR_IO, "cannot send the registration status to the sidecar");
    }
    return err;
}

static const char *type_of(const struct csi_driver *driver)
{
    if (is_csi(driver)) {
        return "CSI";
    }
    return driver->dra_service != NULL ? "DRA" : "device";
}

/* -- The registration directory ---------------------------------------------------------------- */

static struct plugin *find_plugin(const struct csi_registry *registry, const char *file)
{
    for (size_t i = 0; i < registry->count; i++) {
        if (strcmp(registry->plugins[i]->file, file) == 0) {
            return registry->plugins[i];
        }
    }
    return NULL;
}

/* Track a socket. Returns true if it replaces that of a registered driver. */
static bool track_socket(struct csi_registry *registry, const char *file, const struct stat *info)
{
    struct plugin *plugin = find_plugin(registry, file);
    bool was_registered = false;

    if (plugin == NULL) {
        if (registry->count == CSI_REGISTRY_MAX && !registry->has_warned) {
            trace(TRACE_WARNING, "agent",
                "%s has more than %d sockets: ignoring %s and any further ones",
                registry->directory, CSI_REGISTRY_MAX, file);
        }
        registry->has_warned = registry->count == CSI_REGISTRY_MAX;
        if (registry->count == CSI_REGISTRY_MAX || strlen(file) >= FILE_MAX) {
            return false;
        }
        plugin = calloc(1, sizeof *plugin);
        CHECK(plugin != NULL);
        registry->plugins[registry->count++] = plugin;
    } else if (plugin->inode != info->st_ino ||
               plugin->change_time.tv_sec != info->st_ctim.tv_sec ||
               plugin->change_time.tv_nsec != info->st_ctim.tv_nsec) {
        was_registered = plugin->is_registered;
        *plugin = (struct plugin){0};
    }
    memcpy(plugin->file, file, strlen(file) + 1);
    plugin->inode = info->st_ino;
    plugin->change_time = info->st_ctim;
    plugin->is_seen = true;
    return was_registered;
}

static bool scan_directory(struct csi_registry *registry)
{
    DIR *dir = opendir(registry->directory);
    struct dirent *entry;
    struct stat info;
    bool has_changed = false;

    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        if (entry->d_name[0] != '.' &&
            fstatat(dirfd(dir), entry->d_name, &info, AT_SYMLINK_NOFOLLOW) == 0 &&
            S_ISSOCK(info.st_mode)) {
            has_changed = track_socket(registry, entry->d_name, &info) || has_changed;
        }
    }
    if (dir != NULL) {
        closedir(dir);
    }
    return has_changed;
}

/* Forget the sockets that are gone. */
static bool drop_unseen(struct csi_registry *registry)
{
    bool has_changed = false;

    for (size_t i = registry->count; i > 0; i--) {
        struct plugin *plugin = registry->plugins[i - 1];

        if (!plugin->is_seen) {
            if (plugin->is_registered) {
                trace(TRACE_INFO, "agent", "%s driver %s was unregistered",
                    type_of(&plugin->driver), plugin->driver.name);
            }
            has_changed = has_changed || plugin->is_registered;
            free(plugin);
            registry->plugins[i - 1] = registry->plugins[--registry->count];
        }
    }
    return has_changed;
}

static bool try_register(struct csi_registry *registry, struct plugin *plugin)
{
    struct error error = {0};

    if (plugin->is_registered || command_now_ms() < plugin->retry_ms) {
        return false;
    }
    if (register_driver(registry, plugin, &error) == ERR_OK) {
        trace(TRACE_INFO, "agent", "registered %s driver %s at %s", type_of(&plugin->driver),
            plugin->driver.name, plugin->driver.socket);
        plugin->is_registered = true;
        plugin->order = ++registry->orders;
        return true;
    }
    trace(TRACE_WARNING, "agent", "%s/%s: %s", registry->directory, plugin->file, error.text);
    plugin->retry_ms =
        command_now_ms() + backoff_exact(RETRY_MIN_MS, RETRY_MAX_MS, plugin->failures++);
    return false;
}

/* Refresh the driver's volume limit if that is due. Returns whether it changed. */
static bool refresh_limit(const struct csi_registry *registry, struct plugin *plugin)
{
    struct csi_driver now = plugin->driver;
    struct error error;
    bool has_changed;

    if (!plugin->is_registered || plugin->period_ms == 0 || command_now_ms() < plugin->renew_ms) {
        return false;
    }
    plugin->renew_ms = command_now_ms() + plugin->period_ms;
    has_changed = read_node(registry, &now, plugin->is_slow, &error) == ERR_OK &&
                  now.volumes_max != plugin->driver.volumes_max;
    if (has_changed) {
        plugin->driver.volumes_max = now.volumes_max;
    }
    return has_changed;
}

void csi_registry_set_period(struct csi_registry *registry, struct bytes name, uint64_t period_ms)
{
    for (size_t i = 0; i < registry->count; i++) {
        struct plugin *plugin = registry->plugins[i];

        if (text_is(name, plugin->driver.name) && is_csi(&plugin->driver) &&
            plugin->period_ms != period_ms) {
            plugin->period_ms = period_ms;
            plugin->renew_ms = command_now_ms() + period_ms;
        }
    }
}

void csi_registry_expire_limits(struct csi_registry *registry)
{
    for (size_t i = 0; i < registry->count; i++) {
        registry->plugins[i]->renew_ms = 0;
    }
}

bool csi_registry_scan(struct csi_registry *registry)
{
    bool has_changed;

    for (size_t i = 0; i < registry->count; i++) {
        registry->plugins[i]->is_seen = false;
    }
    has_changed = scan_directory(registry);
    has_changed = drop_unseen(registry) || has_changed;
    for (size_t i = 0; i < registry->count; i++) {
        if (registry->plugins[i]->failures == 0) {
            has_changed = try_register(registry, registry->plugins[i]) || has_changed;
        }
    }
    /* Stop at the first change, so that a hanging driver cannot delay reporting it. */
    for (size_t i = 0; i < registry->count && !has_changed; i++) {
        has_changed = try_register(registry, registry->plugins[i]) ||
                      refresh_limit(registry, registry->plugins[i]);
    }
    return has_changed;
}

static bool is_superseded(const struct csi_registry *registry, const struct plugin *plugin)
{
    for (size_t i = 0; i < registry->count; i++) {
        if (registry->plugins[i]->order > plugin->order && registry->plugins[i]->is_registered &&
            strcmp(type_of(&registry->plugins[i]->driver), type_of(&plugin->driver)) == 0 &&
            strcmp(registry->plugins[i]->driver.resource, plugin->driver.resource) == 0 &&
            strcmp(registry->plugins[i]->driver.name, plugin->driver.name) == 0) {
            return true;
        }
    }
    return false;
}

static size_t list_drivers(const struct csi_registry *registry, bool wants_csi,
    struct csi_driver out_drivers[CSI_REGISTRY_MAX])
{
    size_t count = 0;

    for (size_t i = 0; i < registry->count; i++) {
        if (registry->plugins[i]->is_registered &&
            is_csi(&registry->plugins[i]->driver) == wants_csi &&
            !is_superseded(registry, registry->plugins[i])) {
            out_drivers[count++] = registry->plugins[i]->driver;
        }
    }
    return count;
}

size_t csi_registry_list(
    const struct csi_registry *registry, struct csi_driver out_drivers[CSI_REGISTRY_MAX])
{
    return list_drivers(registry, true, out_drivers);
}

size_t csi_registry_list_dra(
    const struct csi_registry *registry, struct csi_driver out_drivers[CSI_REGISTRY_MAX])
{
    return list_drivers(registry, false, out_drivers);
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

struct csi_registry *csi_registry_create(const char *directory, const struct grpc_stop *stop)
{
    struct csi_registry *registry = calloc(1, sizeof *registry);

    CHECK(registry != NULL);
    registry->directory = directory;
    registry->stop = stop;
    return registry;
}

void csi_registry_destroy(struct csi_registry **pointer)
{
    struct csi_registry *registry = *pointer;

    *pointer = NULL;
    for (size_t i = 0; registry != NULL && i < registry->count; i++) {
        free(registry->plugins[i]);
    }
    free(registry);
}
