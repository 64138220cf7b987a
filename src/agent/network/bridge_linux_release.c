/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the next pod from inheriting anything with an address: deletes the address's conntrack
 * entries, and records the order in which addresses were freed.
 *
 * That file is overwritten in place and not synced. Whatever a crash leaves in it only changes the
 * order in which free addresses are used.
 */
#include "agent/network/bridge_linux_impl.h"

#include "agent/network/conntrack_linux.h"
#include "base/auto.h"
#include "base/trace.h"
#include "base/try.h"

enum { FREED_SIZE_MAX = ADDRESS_POOL_FREED_MAX * IP_V4_SIZE };

void bridge_release_flows(
    const struct bridge *bridge, const struct pod_record *record, struct ip address6)
{
    struct ip addresses[] = {ip_of_v4(record->address), address6};
    struct error error;

    /* A CNI plugin may already have given an address to another pod. */
    for (struct list *link = bridge->pods.next; link != &bridge->pods; link = link->next) {
        const struct pod_record *other = LIST_ITEM(link, struct pod_record, link);

        if (other != record && other->address == record->address) {
            addresses[0] = (struct ip){0};
        }
        if (other != record && ip_compare(&other->address6, &addresses[1]) == 0) {
            addresses[1] = (struct ip){0};
        }
    }
    if (record->address != 0 && conntrack_delete_addresses(addresses, 2, false, &error) != ERR_OK) {
        trace(TRACE_WARNING, "network", "%s", error.text);
    }
}

static enum err save_freed(const struct bridge *bridge, const char *path)
{
    const struct address_pool *pool = &bridge->pool;
    AUTO(env_file_close) struct env_file *file = NULL;
    uint8_t addresses[FREED_SIZE_MAX];
    struct bytes contents = {.base = addresses, .size = (size_t)pool->freed_count * IP_V4_SIZE};

    TRY(env_file_open(bridge->env, path, ENV_FILE_CREATE, &file, NULL));
    for (size_t i = 0; i < pool->freed_count; i++) {
        bytes_put_u32(&addresses[i * IP_V4_SIZE], pool->cidr.base + pool->freed[i]);
    }
    TRY(env_file_write(file, 0, &contents, 1));
    return env_file_truncate(file, contents.size);
}

void bridge_release_address(struct bridge *bridge, uint32_t address)
{
    const char *path = bridge->freed_path;
    enum err err;

    address_pool_free(&bridge->pool, address);
    err = save_freed(bridge, path);
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "network", "cannot write %s: %s", path, err_text(err));
    }
}

void bridge_release_load(struct bridge *bridge)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    uint8_t addresses[FREED_SIZE_MAX];
    const char *path = bridge->freed_path;
    size_t size = 0;
    enum err err;

    err = env_file_open(bridge->env, path, ENV_FILE_READ_ONLY, &file, NULL);
    if (err == ERR_OK) {
        err = env_file_read(file, 0, addresses, sizeof addresses, &size);
    }
    if (err != ERR_OK && err != ERR_NOT_FOUND) {
        trace(TRACE_WARNING, "network", "cannot read %s: %s", path, err_text(err));
    }
    for (size_t at = 0; err == ERR_OK && at + IP_V4_SIZE <= size; at += IP_V4_SIZE) {
        uint32_t address = bytes_get_u32(&addresses[at]);

        if (address_pool_reserve(&bridge->pool, address) == ERR_OK) {
            address_pool_free(&bridge->pool, address);
        }
    }
}
