/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/dns_table.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/network/namespace_budget.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"

#define SERVICE_LABEL "kubernetes.io/service-name"

enum { KEY_MAX = 512, ADDRESS_MAX = INET6_ADDRSTRLEN, STATIC_RECORDS = 3 };

/* The records that an object has put into the zone. */
struct record_set {
    struct dns_record **records;
    uint32_t count;
};

struct service {
    const struct doc *doc; /* NULL: not seen, or gone. */
    struct record_set record_set;
    struct list slices; /* struct slice. */
    char key[];
};

struct slice {
    struct list link; /* In service.slices. */
    struct service *service;
    const struct doc *doc;
    struct record_set record_set;
    char key[];
};

struct dns_table {
    struct dns_zone zone;
    struct map services; /* Includes Services known only from their slices. */
    struct map slices;
    struct namespace_budget budget;
    char domain[CLUSTER_CONFIG_DOMAIN_MAX + 1];
    char server[sizeof DNS_SERVER_PREFIX + CLUSTER_CONFIG_DOMAIN_MAX];
    struct dns_value authority;
    struct record_set hosts;
    struct record_set restored;
    uint32_t restored_capacity;
    uint32_t serial;
    struct {
        void (*on_changed)(void *data, const struct dns_record *record, bool is_there);
        void *data;
    } listeners[DNS_TABLE_LISTENERS];
};

/* -- Record sets ------------------------------------------------------------------------------- */

/* Collects an object's new records. It keeps the first error, but still adds what it can. */
struct builder {
    struct dns_table *table;
    struct record_set record_set;
    uint32_t capacity;
    uint32_t room; /* Maximum number of records. */
    enum err err;
};

static void put(struct builder *builder, const char *name, const struct dns_value *value)
{
    struct record_set *record_set = &builder->record_set;
    enum err err;

    if (record_set->count == builder->room) {
        builder->err = ERR_TOO_MANY;
        return;
    }
    if (record_set->count == builder->capacity) {
        uint32_t capacity = builder->capacity == 0 ? 4 : builder->capacity * 2;
        struct dns_record **records =
            realloc(record_set->records, capacity * sizeof(struct dns_record *));
        if (records == NULL) {
            builder->err = ERR_NO_MEMORY;
            return;
        }
        record_set->records = records;
        builder->capacity = capacity;
    }
    err = dns_zone_add(&builder->table->zone, name, value, &record_set->records[record_set->count]);
    record_set->count += err == ERR_OK;
    if (builder->err == ERR_OK) {
        builder->err = err;
    }
}

static void free_records(struct dns_table *table, struct record_set *record_set)
{
    for (uint32_t i = 0; i < record_set->count; i++) {
        dns_zone_drop(&table->zone, record_set->records[i]);
    }
    free(record_set->records);
    *record_set = (struct record_set){0};
}

/* Extract the namespace from "namespace/name". */
static struct bytes namespace_of(const char *key)
{
    return bytes_of(key, strcspn(key, "/"));
}

/* Start collecting the records that will replace those of the object `key`. */
static struct builder begin_records(
    struct dns_table *table, const char *key, const struct record_set *record_set)
{
    return (struct builder){.table = table,
        .room = record_set->count + namespace_budget_room(&table->budget, namespace_of(key))};
}

/* Replace the object's old records with the new ones. */
static enum err commit_records(struct dns_table *table, const char *key,
    struct record_set *record_set, struct builder *builder)
{
    namespace_budget_change(
        &table->budget, namespace_of(key), record_set->count, builder->record_set.count);
    free_records(table, record_set);
    *record_set = builder->record_set;
    return builder->err;
}

/* -- Values ------------------------------------------------------------------------------------ */

/* Copy `text` in lower case, without a trailing dot. Returns false if it is empty or too long. */
static bool lower(struct bytes text, char out[DNS_TEXT_MAX])
{
    size_t size = text.size > 0 && text.base[text.size - 1] == '.' ? text.size - 1 : text.size;

    for (size_t i = 0; i < size && size < DNS_TEXT_MAX; i++) {
        out[i] = (char)tolower(text.base[i]);
    }
    out[size < DNS_TEXT_MAX ? size : 0] = '\0';
    return size > 0 && size < DNS_TEXT_MAX;
}

static bool read_address(struct bytes text, struct dns_value *out_value)
{
    char address[ADDRESS_MAX];

    *out_value = (struct dns_value){0};
    if (text.size == 0 || text.size >= sizeof address) {
        return false;
    }
    snprintf(address, sizeof address, "%.*s", TEXT_OF(text));
    out_value->type = strchr(address, ':') != NULL ? DNS_AAAA : DNS_A;
    return inet_pton(out_value->type == DNS_A ? AF_INET : AF_INET6, address, out_value->address) ==
           1;
}

/* The reverse lookup name of an address (RFC 1035 3.5, RFC 3596 2.5). */
static void reverse_name(const struct dns_value *address, char out[DNS_TEXT_MAX])
{
    const uint8_t *at = address->address;
    char *end = out;

    if (address->type == DNS_A) {
        snprintf(out, DNS_TEXT_MAX, "%u.%u.%u.%u.in-addr.arpa", at[3], at[2], at[1], at[0]);
        return;
    }
    for (int i = 15; i >= 0; i--) {
        end += snprintf(end, 5, "%x.%x.", at[i] & 15, at[i] >> 4);
    }
    snprintf(end, 16, "ip6.arpa");
}

static void put_ptr(struct builder *builder, const struct dns_value *address, const char *name)
{
    const struct dns_value value = {.type = DNS_PTR, .target = name};
    char back[DNS_TEXT_MAX];

    reverse_name(address, back);
    put(builder, back, &value);
}

/* SRV records: at the Service's own name for every port, and below it for a named port. `port` may
 * also come from an EndpointSlice, which uses the same keys. */
static void put_port(
    struct builder *builder, const struct doc *port, const char *service, const char *target)
{
    struct bytes protocol = GET_TEXT(port, ServicePort.protocol);
    const struct dns_value value = {
        .type = DNS_SRV, .number = (uint32_t)GET_INT(port, ServicePort.port), .target = target};
    char name[DNS_TEXT_MAX], lowered[DNS_TEXT_MAX];
    int size;

    if (value.number != 0) {
        put(builder, service, &value);
    }
    if (GET_TEXT(port, ServicePort.name).size == 0) {
        return;
    }
    size = snprintf(name, sizeof name, "_%.*s._%.*s.%s", TEXT_OF(GET_TEXT(port, ServicePort.name)),
        TEXT_OF(protocol.size > 0 ? protocol : bytes_of_string("tcp")), service);
    if (size > 0 && size < DNS_TEXT_MAX && lower(bytes_of_string(name), lowered)) {
        put(builder, lowered, &value);
    }
}

/* -- Services ---------------------------------------------------------------------------------- */

/* Convert "namespace/name" to "name.namespace.svc.cluster.local". */
static bool name_service(const struct dns_table *table, const char *key, char out[DNS_TEXT_MAX])
{
    const char *slash = strchr(key, '/');
    int size = slash == NULL ? -1
                             : snprintf(out, DNS_TEXT_MAX, "%s.%.*s.svc.%s", slash + 1,
                                   (int)(slash - key), key, table->domain);

    return size > 0 && size < DNS_TEXT_MAX;
}

static bool is_headless(const struct doc *service)
{
    return TEXT_IS(service, Service.spec.clusterIP, "None");
}

static void put_cluster_address(
    struct builder *builder, const char *key, const char *name, struct bytes text)
{
    struct dns_value address;

    if (!read_address(text, &address)) {
        return;
    }
    put(builder, name, &address);
    put_ptr(builder, &address, name);
    if (strcmp(key, DNS_SERVICE_KEY) == 0) {
        put(builder, builder->table->server, &address);
    }
}

static void write_service(struct builder *builder, const struct service *service)
{
    const struct doc *spec = GET(service->doc, Service.spec);
    const struct doc *addresses = GET(spec, ServiceSpec.clusterIPs);
    char name[DNS_TEXT_MAX], target[DNS_TEXT_MAX];

    if (!name_service(builder->table, service->key, name)) {
        return;
    }
    if (TEXT_IS(spec, ServiceSpec.type, "ExternalName")) {
        if (lower(GET_TEXT(spec, ServiceSpec.externalName), target)) {
            put(builder, name, &(struct dns_value){.type = DNS_CNAME, .target = target});
        }
        return;
    }
    if (GET_TEXT(spec, ServiceSpec.clusterIP).size == 0 || is_headless(service->doc)) {
        return;
    }
    if (tree_count(addresses) == 0) {
        put_cluster_address(builder, service->key, name, GET_TEXT(spec, ServiceSpec.clusterIP));
    }
    FOR_EACH (address, addresses) {
        if (address->type == DOC_STRING) {
            put_cluster_address(builder, service->key, name, doc_bytes(address));
        }
    }
    FOR_EACH (port, GET_LIST(spec, ServiceSpec.ports)) {
        put_port(builder, port, name, name);
    }
}

/* -- Endpoints --------------------------------------------------------------------------------- */

static bool is_ready(const struct doc *endpoint, const struct doc *service)
{
    const struct doc *ready = GET(endpoint, Endpoint.conditions.ready);

    return ready == NULL || (ready->type == DOC_BOOL && ready->boolean) ||
           GET_BOOL(service, Service.spec.publishNotReadyAddresses);
}

/* "HOSTNAME.SERVICE", or "10-244-1-7.SERVICE". */
static bool name_endpoint(
    struct bytes hostname, struct bytes address, const char *service, char out[DNS_TEXT_MAX])
{
    struct bytes label = hostname.size > 0 ? hostname : address;
    char name[DNS_TEXT_MAX];
    int size = snprintf(name, sizeof name, "%.*s.%s", TEXT_OF(label), service);

    for (size_t i = 0; hostname.size == 0 && i < address.size && i < sizeof name; i++) {
        name[i] = name[i] == '.' || name[i] == ':' ? '-' : name[i];
    }
    return size > 0 && size < DNS_TEXT_MAX && lower(bytes_of_string(name), out);
}

/* Every endpoint has its own name, but the Service's name resolves to endpoints only if it is
 * headless. Writes the SRV records if `ports` is given, and all other records if it is NULL. */
static void put_endpoint(struct builder *builder, const struct slice *slice, const char *service,
    const struct doc *endpoint, const struct doc *ports)
{
    struct bytes hostname = GET_TEXT(endpoint, Endpoint.hostname);
    bool has_cluster_ip = !is_headless(slice->service->doc);
    char name[DNS_TEXT_MAX];
    struct dns_value address;

    FOR_EACH (item, GET_LIST(endpoint, Endpoint.addresses)) {
        struct bytes text = item->type == DOC_STRING ? doc_bytes(item) : bytes_of(NULL, 0);
        if (!read_address(text, &address) || !name_endpoint(hostname, text, service, name)) {
            continue;
        }
        if (ports == NULL) {
            put(builder, name, &address);
        }
        if (ports == NULL && (!has_cluster_ip || hostname.size > 0)) {
            put_ptr(builder, &address, name);
        }
        if (ports == NULL && !has_cluster_ip) {
            put(builder, service, &address);
        }
        for (uint32_t k = 0; k < tree_count(ports) && builder->err == ERR_OK; k++) {
            put_port(builder, &ports->elements[k], service, name);
        }
    }
}

static void put_endpoints(
    struct builder *builder, const struct slice *slice, const char *name, const struct doc *ports)
{
    const struct doc *endpoints = GET(slice->doc, EndpointSlice.endpoints);

    for (uint32_t i = 0; i < tree_count(endpoints) && builder->err != ERR_TOO_MANY; i++) {
        if (is_ready(&endpoints->elements[i], slice->service->doc)) {
            put_endpoint(builder, slice, name, &endpoints->elements[i], ports);
        }
    }
}

/* Rebuild the records of an EndpointSlice. Address records are added first, because the SRV
 * records, one per address and port, may exceed the limit. */
static enum err write_slice(struct dns_table *table, struct slice *slice)
{
    struct builder builder = begin_records(table, slice->key, &slice->record_set);
    const struct doc *service = slice->service->doc;
    const struct doc *ports = GET(slice->doc, EndpointSlice.ports);
    char name[DNS_TEXT_MAX];

    if (service != NULL && name_service(table, slice->service->key, name) &&
        !TEXT_IS(service, Service.spec.type, "ExternalName")) {
        put_endpoints(&builder, slice, name, NULL);
        if (ports != NULL && is_headless(service)) {
            builder.room = builder.room - builder.record_set.count > DNS_TABLE_SRV_MAX
                               ? builder.record_set.count + DNS_TABLE_SRV_MAX
                               : builder.room;
            put_endpoints(&builder, slice, name, ports);
        }
    }
    return commit_records(table, slice->key, &slice->record_set, &builder);
}

/* -- Changes ----------------------------------------------------------------------------------- */

static struct service *service_of(struct dns_table *table, struct bytes key, enum err *out_err)
{
    struct service *service = map_get(&table->services, key);

    *out_err = ERR_OK;
    if (service != NULL) {
        return service;
    }
    service = calloc(1, sizeof *service + key.size + 1);
    if (service == NULL) {
        *out_err = ERR_NO_MEMORY;
        return NULL;
    }
    memcpy(service->key, key.base, key.size);
    list_init(&service->slices);
    *out_err = map_set(&table->services, bytes_of(service->key, key.size), service);
    if (*out_err != ERR_OK) {
        free(service);
        return NULL;
    }
    return service;
}

static void forget_service(struct dns_table *table, struct service *service)
{
    if (service->doc == NULL && list_is_empty(&service->slices)) {
        free_records(table, &service->record_set);
        (void)map_remove(&table->services, bytes_of_string(service->key));
        free(service);
    }
}

enum err dns_table_set_service(struct dns_table *table, struct bytes key, const struct doc *doc)
{
    struct builder builder;
    struct service *service = map_get(&table->services, key);
    enum err err = ERR_OK;

    table->serial++;
    if (service == NULL && doc != NULL) {
        service = service_of(table, key, &err);
    }
    if (service == NULL) {
        return err;
    }
    service->doc = doc;
    builder = begin_records(table, service->key, &service->record_set);
    if (doc != NULL) {
        write_service(&builder, service);
    }
    err = commit_records(table, service->key, &service->record_set, &builder);
    for (struct list *link = service->slices.next; link != &service->slices; link = link->next) {
        enum err slice_err = write_slice(table, LIST_ITEM(link, struct slice, link));

        if (err == ERR_OK) {
            err = slice_err;
        }
    }
    forget_service(table, service);
    return err;
}

static void free_slice(struct dns_table *table, struct slice *slice)
{
    struct service *service = slice->service;

    namespace_budget_change(&table->budget, namespace_of(slice->key), slice->record_set.count, 0);
    free_records(table, &slice->record_set);
    (void)map_remove(&table->slices, bytes_of_string(slice->key));
    list_remove(&slice->link);
    free(slice);
    if (service != NULL) {
        forget_service(table, service);
    }
}

/* Add a new slice that is not yet linked to a Service. */
static enum err add_slice(struct dns_table *table, struct bytes key, struct slice **out_slice)
{
    struct slice *slice = calloc(1, sizeof *slice + key.size + 1);
    enum err err;

    if (slice == NULL) {
        return ERR_NO_MEMORY;
    }
    memcpy(slice->key, key.base, key.size);
    list_init(&slice->link);
    err = map_set(&table->slices, bytes_of(slice->key, key.size), slice);
    if (err != ERR_OK) {
        free(slice);
        return err;
    }
    *out_slice = slice;
    return ERR_OK;
}

/* Link the slice to the Service that its label names. */
static enum err attach(struct dns_table *table, struct slice *slice, const struct doc *doc)
{
    const struct doc *metadata = GET(doc, Object.metadata);
    struct bytes name = tree_text(GET(metadata, ObjectMeta.labels), SERVICE_LABEL);
    struct service *before = slice->service;
    char key[KEY_MAX];
    int size = snprintf(key, sizeof key, "%.*s/%.*s",
        TEXT_OF(GET_TEXT(metadata, ObjectMeta.namespace)), TEXT_OF(name));
    enum err err;

    if (size <= 0 || size >= KEY_MAX) {
        return ERR_TOO_BIG;
    }
    slice->service = service_of(table, bytes_of_string(key), &err);
    if (slice->service == before) {
        return err;
    }
    list_remove(&slice->link);
    if (slice->service != NULL) {
        list_push_back(&slice->service->slices, &slice->link);
    }
    if (before != NULL) {
        forget_service(table, before);
    }
    return err;
}

enum err dns_table_set_slice(struct dns_table *table, struct bytes key, const struct doc *doc)
{
    struct slice *slice = map_get(&table->slices, key);
    enum err err = ERR_OK;

    table->serial++;
    if (doc == NULL) {
        if (slice != NULL) {
            free_slice(table, slice);
        }
        return ERR_OK;
    }
    if (slice == NULL) {
        err = add_slice(table, key, &slice);
    }
    if (err == ERR_OK) {
        slice->doc = doc;
        err = attach(table, slice, doc);
    }
    if (err == ERR_OK) {
        return write_slice(table, slice);
    }
    if (slice != NULL) {
        free_slice(table, slice);
    }
    return err;
}

enum err dns_table_set_hosts(struct dns_table *table, const struct dns_host *hosts, size_t count)
{
    struct builder builder = {.table = table, .room = UINT32_MAX};
    struct dns_value address;

    for (size_t i = 0; i < count; i++) {
        if (read_address(hosts[i].address, &address)) {
            put(&builder, hosts[i].name, &address);
            put_ptr(&builder, &address, hosts[i].name);
        }
    }
    free_records(table, &table->hosts);
    table->hosts = builder.record_set;
    table->serial++;
    return builder.err;
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

/* Add the records that exist without any Service. */
static enum err add_static(struct dns_table *table)
{
    char version[DNS_TEXT_MAX];
    const struct {
        const char *name;
        struct dns_value value;
    } list[STATIC_RECORDS] = {
        {table->domain, table->authority},
        {table->domain, {.type = DNS_NS, .target = table->server}},
        {version, {.type = DNS_TXT, .target = "1.1.0"}},
    };
    struct dns_record *record;

    snprintf(version, sizeof version, "dns-version.%s", table->domain);
    for (size_t i = 0; i < STATIC_RECORDS; i++) {
        TRY(dns_zone_add(&table->zone, list[i].name, &list[i].value, &record));
    }
    return ERR_OK;
}

enum err dns_table_create(
    const uint8_t seed[SIPHASH_KEY_SIZE], const char *domain, struct dns_table **out_table)
{
    struct dns_table *table = calloc(1, sizeof *table);
    enum err err;

    if (table == NULL) {
        return ERR_NO_MEMORY;
    }
    snprintf(table->domain, sizeof table->domain, "%s", domain);
    snprintf(table->server, sizeof table->server, DNS_SERVER_PREFIX "%s", domain);
    table->authority = (struct dns_value){.type = DNS_SOA, .target = table->server};
    dns_zone_init(&table->zone, seed);
    map_init(&table->services, seed, MAP_COUNT_MAX);
    map_init(&table->slices, seed, MAP_COUNT_MAX);
    namespace_budget_init(
        &table->budget, seed, DNS_TABLE_NAMESPACE_MAX, DNS_ZONE_RECORDS_MAX / 8 * 7);
    err = add_static(table);
    if (err != ERR_OK) {
        dns_table_destroy(&table);
        return err;
    }
    *out_table = table;
    return ERR_OK;
}

void dns_table_destroy(struct dns_table **pointer)
{
    struct dns_table *table = *pointer;
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    *pointer = NULL;
    if (table == NULL) {
        return;
    }
    while (map_next(&table->slices, &cursor, &key, &value)) {
        free(((struct slice *)value)->record_set.records);
        free(value);
    }
    cursor = 0;
    while (map_next(&table->services, &cursor, &key, &value)) {
        free(((struct service *)value)->record_set.records);
        free(value);
    }
    free(table->restored.records);
    free(table->hosts.records);
    namespace_budget_deinit(&table->budget);
    map_deinit(&table->slices);
    map_deinit(&table->services);
    dns_zone_deinit(&table->zone);
    free(table);
}

static void on_zone_changed(void *data, const struct dns_record *record, bool is_there)
{
    const struct dns_table *table = data;

    for (size_t i = 0; i < DNS_TABLE_LISTENERS; i++) {
        if (table->listeners[i].on_changed != NULL) {
            table->listeners[i].on_changed(table->listeners[i].data, record, is_there);
        }
    }
}

void dns_table_set_listener(struct dns_table *table, enum dns_table_listener listener,
    void (*on_changed)(void *data, const struct dns_record *record, bool is_there), void *data)
{
    table->listeners[listener].on_changed = on_changed;
    table->listeners[listener].data = data;
    table->zone.on_changed = on_zone_changed;
    table->zone.data = table;
}

enum err dns_table_restore(struct dns_table *table, const char *name, const struct dns_value *value)
{
    struct builder builder = {.table = table,
        .record_set = table->restored,
        .capacity = table->restored_capacity,
        .room = UINT32_MAX};

    put(&builder, name, value);
    table->restored = builder.record_set;
    table->restored_capacity = builder.capacity;
    table->serial++;
    return builder.err;
}

void dns_table_drop_restored(struct dns_table *table)
{
    free_records(table, &table->restored);
    table->restored_capacity = 0;
    table->serial++;
}

void dns_table_server(const struct dns_table *table, char out_address[DNS_ADDRESS_MAX])
{
    const struct dns_entry *entry = dns_zone_find(&table->zone, table->server);
    const struct dns_record *record = entry == NULL ? NULL : dns_zone_next(entry, NULL);

    out_address[0] = '\0';
    while (record != NULL && record->value.type != DNS_A) {
        record = dns_zone_next(entry, record);
    }
    if (record != NULL) {
        (void)inet_ntop(AF_INET, record->value.address, out_address, DNS_ADDRESS_MAX);
    }
}

const struct dns_zone *dns_table_zone(const struct dns_table *table)
{
    return &table->zone;
}

const char *dns_table_domain(const struct dns_table *table)
{
    return table->domain;
}

const struct dns_value *dns_table_authority(const struct dns_table *table)
{
    return &table->authority;
}

uint32_t dns_table_serial(const struct dns_table *table)
{
    return table->serial;
}

struct dns_zone *dns_table_edit(struct dns_table *table)
{
    return &table->zone;
}

void dns_table_set_serial(struct dns_table *table, uint32_t serial)
{
    table->serial = serial;
}
