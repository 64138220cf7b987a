/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/dns_standby.h"

#include <stdlib.h>

#include "agent/dns/dns_server.h"
#include "agent/dns/dns_store.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/tree.h"

enum { FILE_MAX = 256 << 10, ARENA_MAX = 16 << 20 };

struct dns_standby {
    struct arena arena;
    struct dns_config config; /* Only the stub domain names are set. */
    struct dns_table *table;
    struct dns_forwarder *forwarder, *stubs[DNS_CONFIG_STUBS_MAX];
    struct dns_server *server;
};

static const char *path_of(struct arena *arena, const char *data_dir, const char *name)
{
    struct bytes path = text_format(arena, "%s/%s", data_dir, name);

    return path.size > 0 ? (const char *)path.base : "";
}

static struct doc entry_of(
    struct tree *tree, const char *domain, const struct dns_resolvers *resolvers)
{
    struct doc entry = doc_object(), list = doc_array();

    for (size_t i = 0; i < resolvers->count; i++) {
        tree_append(tree, &list, doc_text(resolvers->addresses[i]));
    }
    tree_set(tree, &entry, "domain", doc_text(domain));
    tree_set(tree, &entry, "resolvers", list);
    return entry;
}

enum err dns_standby_save(
    struct env *env, const char *data_dir, const char *domain, const struct dns_config *config)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    AUTO(buffer_deinit) struct buffer text = {.size_max = FILE_MAX};
    AUTO(env_file_close) struct env_file *file = NULL;
    const char *path = path_of(&arena, data_dir, DNS_STANDBY_FILE);
    struct doc saved, stubs = doc_array();
    struct tree tree = {.arena = &arena};
    enum err err;

    saved = entry_of(&tree, domain, &config->upstreams);
    for (size_t i = 0; i < config->stubs_count; i++) {
        tree_append(
            &tree, &stubs, entry_of(&tree, config->stubs[i].domain, &config->stubs[i].resolvers));
    }
    tree_set(&tree, &saved, "stubs", stubs);
    (void)!env_path_remove(env, path);
    err = tree.err == ERR_OK ? doc_json_encode(&saved, DOC_JSON_COMPACT, &text) : tree.err;
    if (err != ERR_OK) {
        return err;
    }
    err = env_file_open(env, path, ENV_FILE_CREATE, &file, NULL);
    if (err != ERR_OK) {
        return err;
    }
    return env_file_write(file, 0, (const struct bytes[]){buffer_bytes(&text)}, 1);
}

static enum err read_saved(
    struct env *env, const char *data_dir, struct arena *arena, struct doc *out_saved)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    uint8_t *text = arena_alloc_text(arena, FILE_MAX);
    size_t size = 0;
    enum err err = text == NULL ? ERR_NO_MEMORY
                                : env_file_open(env, path_of(arena, data_dir, DNS_STANDBY_FILE),
                                      ENV_FILE_READ_ONLY, &file, NULL);

    if (err != ERR_OK) {
        return err;
    }
    err = env_file_read(file, 0, text, FILE_MAX, &size);
    if (err != ERR_OK) {
        return err;
    }
    return doc_json_decode(bytes_of(text, size), arena, out_saved, NULL);
}

static const char *string_of(struct arena *arena, struct bytes text)
{
    struct bytes copy = text_format(arena, "%.*s", TEXT_OF(text));

    return copy.size > 0 ? (const char *)copy.base : "";
}

static enum err create_forwarder(struct env *env, struct arena *arena, const struct doc *entry,
    struct dns_forwarder **out_forwarder)
{
    const struct doc *list = tree_at(entry, "resolvers");
    struct dns_resolvers resolvers = {0};
    enum err err;

    if (list == NULL || list->type != DOC_ARRAY || list->count > DNS_RESOLVERS_MAX) {
        return ERR_MALFORMED;
    }
    for (; resolvers.count < list->count; resolvers.count++) {
        if (list->elements[resolvers.count].type != DOC_STRING) {
            return ERR_MALFORMED;
        }
        resolvers.addresses[resolvers.count] =
            string_of(arena, doc_bytes(&list->elements[resolvers.count]));
    }
    err = dns_forwarder_create(env, out_forwarder);
    if (err == ERR_OK) {
        dns_forwarder_set_resolvers(*out_forwarder, resolvers.addresses, resolvers.count);
    }
    return err;
}

static enum err load(struct dns_standby *standby, struct env *env, const char *data_dir)
{
    struct arena *arena = &standby->arena;
    struct doc saved = doc_null();
    enum err err = read_saved(env, data_dir, arena, &saved);
    const struct doc *stubs = tree_at(&saved, "stubs");
    uint8_t seed[SIPHASH_KEY_SIZE];

    if (err != ERR_OK || stubs == NULL || stubs->type != DOC_ARRAY ||
        stubs->count > DNS_CONFIG_STUBS_MAX) {
        return err != ERR_OK ? err : ERR_MALFORMED;
    }
    err = create_forwarder(env, arena, &saved, &standby->forwarder);
    standby->config.stubs_count = stubs->count;
    for (uint32_t i = 0; err == ERR_OK && i < stubs->count; i++) {
        standby->config.stubs[i].domain =
            string_of(arena, tree_text(&stubs->elements[i], "domain"));
        err = create_forwarder(env, arena, &stubs->elements[i], &standby->stubs[i]);
    }
    env_random(env, seed, sizeof seed);
    if (err != ERR_OK) {
        return err;
    }
    err = dns_table_create(seed, string_of(arena, tree_text(&saved, "domain")), &standby->table);
    if (err != ERR_OK) {
        return err;
    }
    return dns_store_load(env, path_of(arena, data_dir, DNS_STORE_FILE), standby->table);
}

static struct dns_forwarder *on_stub_wanted(void *data, const char *name)
{
    struct dns_standby *standby = data;
    int index = dns_config_find_stub(&standby->config, name);

    return index < 0 ? NULL : standby->stubs[index];
}

enum err dns_standby_create(struct env *env, const char *data_dir, const char *address,
    const char *tcp_address, struct dns_standby **out_standby)
{
    struct dns_standby *standby = calloc(1, sizeof *standby);
    char own[DNS_ADDRESS_MAX] = "";
    enum err err;

    if (standby == NULL) {
        return ERR_NO_MEMORY;
    }
    arena_init(&standby->arena, ARENA_MAX);
    err = load(standby, env, data_dir);
    if (err == ERR_OK) {
        dns_table_server(standby->table, own);
        /* Do not start without saved records, because every cluster name would get NXDOMAIN. */
        err = own[0] == '\0' ? ERR_MALFORMED
                             : dns_server_create(&(struct dns_server_options){.env = env,
                                                     .address = address,
                                                     .tcp_address = tcp_address,
                                                     .table = standby->table,
                                                     .forwarder = standby->forwarder,
                                                     .on_stub_wanted = on_stub_wanted,
                                                     .data = standby},
                                   &standby->server, NULL);
    }
    if (err != ERR_OK) {
        dns_standby_destroy(&standby);
        return err;
    }
    *out_standby = standby;
    return ERR_OK;
}

void dns_standby_destroy(struct dns_standby **pointer)
{
    struct dns_standby *standby = *pointer;

    *pointer = NULL;
    if (standby == NULL) {
        return;
    }
    dns_server_destroy(&standby->server);
    dns_forwarder_destroy(&standby->forwarder);
    for (size_t i = 0; i < DNS_CONFIG_STUBS_MAX; i++) {
        dns_forwarder_destroy(&standby->stubs[i]);
    }
    dns_table_destroy(&standby->table);
    arena_deinit(&standby->arena);
    free(standby);
}
