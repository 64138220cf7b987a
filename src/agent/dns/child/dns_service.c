/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/child/dns_service.h"

#include <stdlib.h>

#include "agent/c_string.h"
#include "agent/dns/dns_config.h"
#include "agent/dns/dns_server.h"
#include "agent/dns/dns_store.h"
#include "base/auto.h"
#include "base/ip.h"
#include "base/pack.h"
#include "base/try.h"

enum { ARENA_MAX = 1 << 20, LOOKUP_DELAY_MS = 100, SEEN_SLOTS = 1024 };

_Static_assert(sizeof(struct dns_metrics) <= CHILD_MESSAGE_MAX, "the metrics fit into a message");

/* What was reported in the current period. */
struct reported {
    uint64_t hashes[SEEN_SLOTS];   /* Of a client and a name. */
    uint8_t counts[UINT8_MAX + 1]; /* By the last byte of the client's address. */
};

struct dns_service {
    struct env *env;
    struct child_link *link;
    struct dns_table *table;
    struct dns_server *server;
    struct dns_forwarder *forwarder;
    /* One forwarder per stub domain, at its slot. They are kept after a reconfiguration,
     * because queries may be pending. */
    struct dns_forwarder *stubs[DNS_CONFIG_SLOTS];
    struct dns_config config;
    struct arena config_arena;
    struct env_turn *turn;
    struct env_timer *metrics_timer, *lookups_timer;
    uint64_t activity; /* When the metrics were last sent. */
    bool are_metrics_due;
    struct buffer lookups;
    struct reported reported;
    uint8_t seed[SIPHASH_KEY_SIZE];
};

/* -- Reports ----------------------------------------------------------------------------------- */

/* Changes with every query and every response. */
static uint64_t activity_of(const struct dns_metrics *metrics)
{
    return metrics->udp_requests + metrics->tcp_requests + metrics->responses.durations.sum_ns;
}

static void on_turn_ended(void *data)
{
    struct dns_service *service = data;

    if (!service->are_metrics_due &&
        service->activity != activity_of(dns_forwarder_metrics(service->forwarder))) {
        service->are_metrics_due = true;
        env_timer_start(service->metrics_timer, DNS_SERVICE_REPORT_MS, 0);
    }
}

static void on_metrics_due(void *data)
{
    struct dns_service *service = data;
    const struct dns_metrics *metrics = dns_forwarder_metrics(service->forwarder);

    service->are_metrics_due = false;
    service->reported = (struct reported){0};
    if (!child_link_is_congested(service->link)) {
        service->activity = activity_of(metrics);
        child_link_send(service->link, DNS_METRICS,
            bytes_of(metrics, offsetof(struct dns_metrics, upstreams) +
                                  metrics->upstreams_count * sizeof metrics->upstreams[0]));
    }
}

static void on_lookups_due(void *data)
{
    struct dns_service *service = data;

    if (service->lookups.size > 0 && !child_link_is_congested(service->link)) {
        child_link_send(service->link, DNS_LOOKUPS, buffer_bytes(&service->lookups));
    }
    buffer_clear(&service->lookups);
}

static bool is_new_lookup(struct dns_service *service, const struct ip *client, const char *name)
{
    uint8_t *count = &service->reported.counts[client->bytes[client->size - 1]];
    uint64_t hash;

    if (*count == DNS_SERVICE_LOOKUPS_MAX) {
        return false;
    }
    hash = siphash(service->seed, bytes_of_string(name)) +
           siphash(service->seed, bytes_of(client->bytes, client->size));
    if (service->reported.hashes[hash % SEEN_SLOTS] == hash) {
        return false;
    }
    service->reported.hashes[hash % SEEN_SLOTS] = hash;
    ++*count;
    return true;
}

static void on_name_found(void *data, const struct ip *client, const char *name)
{
    struct dns_service *service = data;
    struct pack_writer writer;

    if (service->config.hides_lookups || !is_new_lookup(service, client, name)) {
        return;
    }
    if (service->lookups.size == 0) {
        env_timer_start(service->lookups_timer, LOOKUP_DELAY_MS, 0);
    }
    pack_writer_init(&writer, &service->lookups);
    pack_write_bin(&writer, bytes_of(client->bytes, client->size));
    pack_write_bin(&writer, bytes_of_string(name));
    if (pack_writer_result(&writer) != ERR_OK) {
        buffer_clear(&service->lookups);
    }
    if (service->lookups.size > CHILD_MESSAGE_MAX / 2) {
        on_lookups_due(service);
    }
}

/* -- The agent's messages ---------------------------------------------------------------------- */

static const char *read_text(struct pack_reader *reader, struct arena *arena)
{
    const char *text = c_string_of(arena, pack_read_bin(reader, DNS_TEXT_MAX));

    if (text == NULL) {
        pack_reader_fail(reader, ERR_PROTOCOL);
    }
    return text;
}

static void read_resolvers(
    struct pack_reader *reader, struct arena *arena, struct dns_resolvers *out_resolvers)
{
    out_resolvers->count = pack_read_array(reader, DNS_RESOLVERS_MAX);
    for (size_t i = 0; i < out_resolvers->count; i++) {
        out_resolvers->addresses[i] = read_text(reader, arena);
    }
}

static enum err set_config(
    struct dns_service *service, struct pack_reader *reader, struct arena *arena)
{
    const struct arena former = service->config_arena;
    struct dns_config config = {.hides_lookups = pack_read_bool(reader)};

    read_resolvers(reader, arena, &config.upstreams);
    config.stubs_count = pack_read_uint(reader, DNS_CONFIG_STUBS_MAX);
    for (size_t i = 0; i < config.stubs_count; i++) {
        config.stubs[i].domain = read_text(reader, arena);
        read_resolvers(reader, arena, &config.stubs[i].resolvers);
    }
    TRY(pack_reader_end(reader));
    dns_config_assign_slots(&config, &service->config);
    for (size_t i = 0; i < config.stubs_count; i++) {
        const struct dns_stub *stub = &config.stubs[i];

        if (service->stubs[stub->slot] == NULL) {
            TRY(dns_forwarder_create_stub(service->forwarder, &service->stubs[stub->slot]));
        }
        dns_forwarder_set_resolvers(
            service->stubs[stub->slot], stub->resolvers.addresses, stub->resolvers.count);
    }
    dns_forwarder_set_resolvers(
        service->forwarder, config.upstreams.addresses, config.upstreams.count);
    service->config = config;
    service->config_arena = *arena;
    *arena = former;
    return ERR_OK;
}

static struct dns_forwarder *on_stub_wanted(void *data, const char *name)
{
    struct dns_service *service = data;
    int index = dns_config_find_stub(&service->config, name);

    return index < 0 ? NULL : service->stubs[service->config.stubs[index].slot];
}

static enum err serve(struct dns_service *service, struct pack_reader *reader, struct arena *arena)
{
    struct dns_server_options options = {.env = service->env,
        .table = service->table,
        .forwarder = service->forwarder,
        .on_stub_wanted = on_stub_wanted,
        .on_name_found = on_name_found,
        .data = service};

    options.address = read_text(reader, arena);
    options.tcp_address = read_text(reader, arena);
    TRY(pack_reader_end(reader));
    TRY(dns_server_create(&options, &service->server, NULL));
    child_link_send(service->link, DNS_SERVING, bytes_of(NULL, 0));
    return ERR_OK;
}

static enum err on_message(void *data, uint8_t type, struct bytes content)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct dns_service *service = data;
    struct pack_reader reader;
    const char *domain;

    pack_reader_init(&reader, content);
    if ((service->table == NULL) != (type == DNS_SET_DOMAIN)) {
        return ERR_PROTOCOL;
    }
    switch (type) {
    case DNS_SET_DOMAIN:
        domain = read_text(&reader, &arena);
        TRY(pack_reader_end(&reader));
        return dns_table_create(service->seed, domain, &service->table);
    case DNS_SET_CONFIG:
        return set_config(service, &reader, &arena);
    case DNS_CHANGE:
        return dns_store_apply(content, dns_table_edit(service->table)) ? ERR_OK : ERR_PROTOCOL;
    case DNS_SET_SERIAL:
        dns_table_set_serial(service->table, (uint32_t)pack_read_uint(&reader, UINT32_MAX));
        return pack_reader_end(&reader);
    case DNS_SERVE:
        return service->server == NULL ? serve(service, &reader, &arena) : ERR_PROTOCOL;
    default:
        return ERR_PROTOCOL;
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err dns_service_create(
    struct env *env, struct child_link *link, struct dns_service **out_service)
{
    AUTO(dns_service_destroy) struct dns_service *service = calloc(1, sizeof *service);

    if (service == NULL) {
        return ERR_NO_MEMORY;
    }
    service->env = env;
    service->link = link;
    env_random(env, service->seed, sizeof service->seed);
    buffer_init(&service->lookups, CHILD_MESSAGE_MAX);
    TRY(dns_forwarder_create(env, &service->forwarder));
    TRY(env_timer_create(env, on_metrics_due, service, &service->metrics_timer));
    TRY(env_timer_create(env, on_lookups_due, service, &service->lookups_timer));
    TRY(env_turn_create(env, on_turn_ended, service, &service->turn));
    child_link_listen(link, on_message, service);
    *out_service = service;
    service = NULL;
    return ERR_OK;
}

void dns_service_destroy(struct dns_service **pointer)
{
    struct dns_service *service = *pointer;

    *pointer = NULL;
    if (service == NULL) {
        return;
    }
    dns_server_destroy(&service->server);
    env_turn_destroy(&service->turn);
    env_timer_destroy(&service->metrics_timer);
    env_timer_destroy(&service->lookups_timer);
    for (size_t i = 0; i < DNS_CONFIG_SLOTS; i++) {
        dns_forwarder_destroy(&service->stubs[i]);
    }
    dns_forwarder_destroy(&service->forwarder);
    dns_table_destroy(&service->table);
    arena_deinit(&service->config_arena);
    buffer_deinit(&service->lookups);
    free(service);
}
