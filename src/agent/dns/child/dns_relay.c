/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/child/dns_relay.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/c_string.h"
#include "agent/dns/child/dns_service.h"
#include "agent/dns/dns_store.h"
#include "base/auto.h"
#include "base/ip.h"
#include "base/pack.h"
#include "base/trace.h"
#include "base/try.h"

struct dns_relay {
    struct dns_relay_options options;
    struct child_supervisor child;
    struct env_timer *timer; /* Sends the changes of one turn together. */
    struct buffer changes;
    struct buffer config; /* The message. */
    char address[ENV_ADDRESS_MAX], tcp_address[ENV_ADDRESS_MAX];
    uint64_t next_check_ms; /* Of the holder. */
    bool is_serving;
    bool hides_lookups;
    struct dns_metrics metrics;
};

/* -- To the child ------------------------------------------------------------------------------ */

static void send_texts(struct dns_relay *relay, uint8_t type, const char *first, const char *second)
{
    AUTO(buffer_deinit) struct buffer message = {.size_max = CHILD_MESSAGE_MAX};
    struct pack_writer writer;

    pack_writer_init(&writer, &message);
    pack_write_bin(&writer, bytes_of_string(first));
    if (second != NULL) {
        pack_write_bin(&writer, bytes_of_string(second));
    }
    if (pack_writer_result(&writer) != ERR_OK) {
        child_link_fail(relay->child.link, ERR_NO_MEMORY);
    }
    child_link_send(relay->child.link, type, buffer_bytes(&message));
}

static void flush_changes(void *data)
{
    struct dns_relay *relay = data;
    uint8_t serial[PACK_UINT_SIZE_MAX];
    const uint8_t *end = pack_put_uint(serial, dns_table_serial(relay->options.table));

    child_link_send(relay->child.link, DNS_CHANGE, buffer_bytes(&relay->changes));
    child_link_send(relay->child.link, DNS_SET_SERIAL, bytes_of(serial, (size_t)(end - serial)));
    buffer_clear(&relay->changes);
}

static void on_record_changed(void *data, const struct dns_record *record, bool is_there)
{
    struct dns_relay *relay = data;

    if (relay->child.link == NULL) {
        return;
    }
    if (relay->changes.size == 0) {
        env_timer_start(relay->timer, 0, 0);
    }
    if (dns_store_encode(&relay->changes, record, is_there) != ERR_OK) {
        child_link_fail(relay->child.link, ERR_NO_MEMORY); /* The next child gets everything. */
    }
    if (relay->changes.size > CHILD_MESSAGE_MAX / 2) {
        flush_changes(relay);
    }
}

/* The records wait in the link, which writes them as fast as the child reads. */
static void on_started(void *data)
{
    struct dns_relay *relay = data;
    const struct map *records = &dns_table_zone(relay->options.table)->records;
    uint32_t cursor = 0;
    struct bytes key;
    void *record;

    relay->is_serving = false;
    buffer_clear(&relay->changes);
    send_texts(relay, DNS_SET_DOMAIN, dns_table_domain(relay->options.table), NULL);
    if (relay->config.size > 0) {
        child_link_send(relay->child.link, DNS_SET_CONFIG, buffer_bytes(&relay->config));
    }
    while (map_next(records, &cursor, &key, &record)) {
        on_record_changed(relay, record, true);
    }
    flush_changes(relay);
    send_texts(relay, DNS_SERVE, relay->address, relay->tcp_address);
}

/* -- From the child ---------------------------------------------------------------------------- */

static enum err take_serving(struct dns_relay *relay)
{
    struct dns_launcher *launcher = relay->options.launcher;

    if (relay->is_serving) {
        return ERR_PROTOCOL;
    }
    relay->is_serving = true;
    if (launcher->on_serving != NULL) {
        launcher->on_serving(launcher, relay->options.observer);
    }
    trace(TRACE_INFO, "dns", "serving cluster DNS at %s", relay->address);
    return ERR_OK;
}

/* After a pause of the agent, heartbeats arrive together. The holder could not answer them all. */
static enum err take_heartbeat(struct dns_relay *relay)
{
    struct dns_launcher *launcher = relay->options.launcher;
    const uint64_t now_ms = env_now_ms(relay->options.env);

    if (relay->is_serving && launcher->check_holder != NULL && now_ms >= relay->next_check_ms) {
        relay->next_check_ms = now_ms + CHILD_LINK_HEARTBEAT_MS / 2;
        launcher->check_holder(launcher, relay->options.observer);
    }
    return ERR_OK;
}

/* The name only selects one of our own: a client's text goes no further. */
static enum err take_lookup(struct dns_relay *relay, struct pack_reader *reader)
{
    const struct bytes address = pack_read_bin(reader, IP_V6_SIZE);
    struct ip client = {.size = (uint8_t)address.size};
    const struct dns_entry *entry;
    char name[DNS_TEXT_MAX];

    if (!c_string_fill(pack_read_bin(reader, sizeof name), name, sizeof name) ||
        pack_reader_result(reader) != ERR_OK ||
        (address.size != IP_V4_SIZE && address.size != IP_V6_SIZE)) {
        return ERR_PROTOCOL;
    }
    memcpy(client.bytes, address.base, address.size);
    entry = dns_zone_find(dns_table_zone(relay->options.table), name);
    if (entry != NULL && !relay->hides_lookups && relay->options.on_name_found != NULL) {
        relay->options.on_name_found(relay->options.data, &client, entry->name);
    }
    return ERR_OK;
}

static enum err take_lookups(struct dns_relay *relay, struct bytes content)
{
    struct pack_reader reader;

    pack_reader_init(&reader, content);
    while (reader.at < content.size) {
        TRY(take_lookup(relay, &reader));
    }
    return ERR_OK;
}

static bool is_label(const uint8_t text[ENV_ADDRESS_MAX])
{
    size_t size = 0;

    while (size < ENV_ADDRESS_MAX - 1 && text[size] >= ' ' && text[size] <= '~') {
        size++;
    }
    return text[size] == '\0';
}

static enum err take_metrics(struct dns_relay *relay, struct bytes content)
{
    const size_t head = offsetof(struct dns_metrics, upstreams);
    const size_t each = sizeof relay->metrics.upstreams[0];

    if (content.size < head || content.size > sizeof relay->metrics ||
        (content.size - head) % each != 0) {
        return ERR_PROTOCOL;
    }
    for (size_t at = head; at < content.size; at += each) {
        if (!is_label(content.base + at + offsetof(struct dns_upstream_metrics, address))) {
            return ERR_PROTOCOL;
        }
    }
    memcpy(&relay->metrics, content.base, content.size);
    relay->metrics.upstreams_count = (content.size - head) / each;
    return ERR_OK;
}

static enum err on_message(void *data, uint8_t type, struct bytes content)
{
    switch (type) {
    case CHILD_LINK_HEARTBEAT:
        return take_heartbeat(data);
    case DNS_SERVING:
        return take_serving(data);
    case DNS_LOOKUPS:
        return take_lookups(data, content);
    case DNS_METRICS:
        return take_metrics(data, content);
    default:
        return ERR_PROTOCOL;
    }
}

/* -- The interface ----------------------------------------------------------------------------- */

enum err dns_relay_create(const struct dns_relay_options *options, struct dns_relay **out_relay)
{
    static const struct child_supervisor_hooks hooks = {on_started, on_message, NULL};
    AUTO(dns_relay_destroy) struct dns_relay *relay = calloc(1, sizeof *relay);

    if (relay == NULL) {
        return ERR_NO_MEMORY;
    }
    relay->options = *options;
    relay->child = (struct child_supervisor){.env = options->env,
        .launcher = &options->launcher->child,
        .observer = options->observer,
        .hooks = &hooks,
        .data = relay};
    buffer_init(&relay->changes, CHILD_MESSAGE_MAX);
    buffer_init(&relay->config, CHILD_MESSAGE_MAX);
    TRY(child_supervisor_init(&relay->child));
    TRY(env_timer_create(options->env, flush_changes, relay, &relay->timer));
    dns_table_set_listener(options->table, DNS_TABLE_RELAY, on_record_changed, relay);
    *out_relay = relay;
    relay = NULL;
    return ERR_OK;
}

void dns_relay_destroy(struct dns_relay **relay)
{
    if (*relay == NULL) {
        return;
    }
    dns_table_set_listener((*relay)->options.table, DNS_TABLE_RELAY, NULL, NULL);
    if ((*relay)->changes.size > 0) {
        flush_changes(*relay);
    }
    child_supervisor_deinit(&(*relay)->child);
    env_timer_destroy(&(*relay)->timer);
    buffer_deinit(&(*relay)->changes);
    buffer_deinit(&(*relay)->config);
    free(*relay);
    *relay = NULL;
}

static void write_resolvers(struct pack_writer *writer, const struct dns_resolvers *resolvers)
{
    pack_write_array(writer, (uint32_t)resolvers->count);
    for (size_t i = 0; i < resolvers->count; i++) {
        pack_write_bin(writer, bytes_of_string(resolvers->addresses[i]));
    }
}

void dns_relay_configure(struct dns_relay *relay, const struct dns_config *config)
{
    struct pack_writer writer;

    relay->hides_lookups = config->hides_lookups;
    buffer_clear(&relay->config);
    pack_writer_init(&writer, &relay->config);
    pack_write_bool(&writer, config->hides_lookups);
    write_resolvers(&writer, &config->upstreams);
    pack_write_uint(&writer, config->stubs_count);
    for (size_t i = 0; i < config->stubs_count; i++) {
        pack_write_bin(&writer, bytes_of_string(config->stubs[i].domain));
        write_resolvers(&writer, &config->stubs[i].resolvers);
    }
    if (pack_writer_result(&writer) != ERR_OK) {
        buffer_clear(&relay->config);
        child_supervisor_warn(&relay->child, "cannot pass the resolvers to " DNS_SERVICE_NAME);
        return;
    }
    child_link_send(relay->child.link, DNS_SET_CONFIG, buffer_bytes(&relay->config));
}

enum err dns_relay_serve(
    struct dns_relay *relay, const char *ip, uint16_t port, uint16_t tcp_port, struct error *error)
{
    struct dns_launcher *launcher = relay->options.launcher;

    (void)snprintf(relay->address, sizeof relay->address, "%s:%u", ip, port);
    (void)snprintf(relay->tcp_address, sizeof relay->tcp_address, "%s:%u", ip, tcp_port);
    if (launcher->open_sockets != NULL) {
        TRY(launcher->open_sockets(launcher, relay->address, tcp_port, error));
    }
    child_supervisor_restart(&relay->child);
    return ERR_OK;
}

void dns_relay_stop(struct dns_relay *relay)
{
    child_supervisor_stop(&relay->child);
}

const struct dns_metrics *dns_relay_metrics(const struct dns_relay *relay)
{
    return &relay->metrics;
}
