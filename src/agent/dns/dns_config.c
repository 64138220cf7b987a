/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/dns_config.h"

#include <ctype.h>

#include "base/byte_order_mark.h"
#include "base/doc_yaml.h"
#include "base/env_address.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/syntax.h"

enum { DNS_PORT = 53, SHOWN_MAX = 100 };

struct reader {
    const char *cluster_domain;
    struct arena *arena;
    struct dns_config config;
    struct error *error;
};

static enum err refuse(struct reader *reader, struct bytes text, const char *why)
{
    text.size = text.size < SHOWN_MAX ? text.size : SHOWN_MAX;
    return error_set(reader->error, ERR_INVALID, "\"%.*s\" %s", TEXT_OF(text), why);
}

static enum err read_name(struct reader *reader, struct bytes text, const char **out_name)
{
    size_t size = text.size - (text.size > 1 && text.base[text.size - 1] == '.');
    char *name = arena_alloc(reader->arena, size + 1);

    if (name == NULL) {
        return error_set(reader->error, ERR_NO_MEMORY, "out of memory");
    }
    for (size_t i = 0; i < size; i++) {
        name[i] = (char)tolower(text.base[i]);
    }
    name[size] = '\0';
    *out_name = name;
    if (!syntax_is_right(SCHEMA_FORMAT_dns_subdomain, bytes_of(name, size))) {
        return refuse(reader, text, "is not a DNS name");
    }
    return dns_answer_is_below(name, reader->cluster_domain)
               ? refuse(reader, text, "is in the cluster's own domain")
               : ERR_OK;
}

static enum err read_resolver(struct reader *reader, struct bytes text, const char **out_address)
{
    struct bytes address = text_format(reader->arena, "%.*s", TEXT_OF(text));
    char host[ENV_HOST_MAX];
    uint16_t port;
    struct ip ip;

    if (ip_read(text, &ip)) {
        address = text_format(reader->arena, ip.size == IP_V6_SIZE ? "[%.*s]:%d" : "%.*s:%d",
            TEXT_OF(text), DNS_PORT);
    }
    *out_address = (const char *)address.base;
    return address.size > 0 && env_address_split(*out_address, host, &port, NULL) == ERR_OK &&
                   port != 0 && ip_read(bytes_of_string(host), &ip)
               ? ERR_OK
               : refuse(reader, text, "is not an IP address with an optional port");
}

static enum err read_resolvers(
    struct reader *reader, const struct doc *list, struct dns_resolvers *out_resolvers)
{
    enum err err = ERR_OK;

    if (list->type != DOC_ARRAY || list->count > DNS_RESOLVERS_MAX) {
        return error_set(reader->error, ERR_INVALID,
            "expected a list of at most %d addresses, such as [\"192.0.2.53\"]", DNS_RESOLVERS_MAX);
    }
    for (uint32_t i = 0; i < list->count && err == ERR_OK; i++) {
        const struct doc *one = &list->elements[i];

        err = one->type == DOC_STRING
                  ? read_resolver(reader, doc_bytes(one), &out_resolvers->addresses[i])
                  : error_set(reader->error, ERR_INVALID, "an address is not a string");
    }
    out_resolvers->count = list->count;
    return err;
}

static enum err read_upstreams(struct reader *reader, struct bytes text)
{
    struct doc list;

    TRY(doc_yaml_decode(text, reader->arena, &list, reader->error));
    return list.type == DOC_NULL ? ERR_OK
                                 : read_resolvers(reader, &list, &reader->config.upstreams);
}

static enum err read_stubs(struct reader *reader, struct bytes text)
{
    struct doc map;

    TRY(doc_yaml_decode(text, reader->arena, &map, reader->error));
    if (map.type == DOC_NULL) {
        return ERR_OK;
    }
    if (map.type != DOC_OBJECT || map.count > DNS_CONFIG_STUBS_MAX) {
        return error_set(reader->error, ERR_INVALID,
            "expected a map of at most %d domains, such as {\"corp.example\": [\"192.0.2.53\"]}",
            DNS_CONFIG_STUBS_MAX);
    }
    for (uint32_t i = 0; i < map.count; i++) {
        struct dns_stub *stub = &reader->config.stubs[reader->config.stubs_count++];

        TRY(read_name(reader, doc_key(&map.members[i]), &stub->domain));
        TRY(read_resolvers(reader, &map.members[i].value, &stub->resolvers));
        if (stub->resolvers.count == 0) {
            TRY(refuse(reader, doc_key(&map.members[i]), "has no resolvers"));
        }
    }
    return ERR_OK;
}

/* Take the next word off `line`; false at its end or at a comment. */
static bool next_word(struct bytes *line, struct bytes *out_word)
{
    size_t start = 0, end;

    while (start < line->size && isspace(line->base[start])) {
        start++;
    }
    for (end = start; end < line->size && !isspace(line->base[end]) && line->base[end] != '#';) {
        end++;
    }
    *out_word = bytes_of(line->base + start, end - start);
    *line = bytes_of(line->base + end, line->size - end);
    return end > start;
}

static enum err read_host_line(struct reader *reader, struct bytes line)
{
    struct dns_config *config = &reader->config;
    size_t first = config->hosts_count;
    struct bytes address, name;
    enum err err = ERR_OK;
    struct ip ip;

    if (line.size == 0 || !next_word(&line, &address)) {
        return ERR_OK;
    }
    if (!ip_read(address, &ip)) {
        return refuse(reader, address, "is not an IP address");
    }
    address = text_format(reader->arena, "%.*s", TEXT_OF(address));
    while (err == ERR_OK && next_word(&line, &name)) {
        config->hosts[config->hosts_count].address = address;
        err = read_name(reader, name, &config->hosts[config->hosts_count++].name);
    }
    return config->hosts_count == first ? refuse(reader, address, "has no name") : err;
}

static enum err read_hosts(struct reader *reader, struct bytes text)
{
    struct bytes line;

    /* Each name takes at least two bytes of the text, which bounds the number of hosts. */
    reader->config.hosts =
        arena_alloc_array(reader->arena, text.size / 2 + 1, sizeof *reader->config.hosts);
    if (reader->config.hosts == NULL) {
        return error_set(reader->error, ERR_NO_MEMORY, "out of memory");
    }
    text = byte_order_mark_skip(text);
    while (text_next(&text, '\n', &line)) {
        TRY(read_host_line(reader, line));
    }
    return ERR_OK;
}

static enum err read_member(struct reader *reader, struct bytes key, struct bytes text)
{
    enum err err;

    if (text_is(key, "upstreamNameservers")) {
        err = read_upstreams(reader, text);
    } else if (text_is(key, "stubDomains")) {
        err = read_stubs(reader, text);
    } else if (text_is(key, "hosts")) {
        err = read_hosts(reader, text);
    } else if (text_is(key, "reportLookups")) {
        reader->config.hides_lookups = text_is(text, "false");
        err = reader->config.hides_lookups || text_is(text, "true")
                  ? ERR_OK
                  : refuse(reader, text, "is neither true nor false");
    } else {
        return refuse(
            reader, key, "is not one of upstreamNameservers, stubDomains, hosts and reportLookups");
    }
    error_prefix(reader->error, "%.*s", TEXT_OF(key));
    return err == ERR_OK || err == ERR_NO_MEMORY ? err : ERR_INVALID;
}

enum err dns_config_read(const struct doc *data, const char *cluster_domain, struct arena *arena,
    struct dns_config *out_config, struct error *error)
{
    struct reader reader = {.cluster_domain = cluster_domain, .arena = arena, .error = error};
    uint32_t count = data != NULL && data->type == DOC_OBJECT ? data->count : 0;
    size_t size = 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct doc_member *member = &data->members[i];
        struct bytes text =
            member->value.type == DOC_STRING ? doc_bytes(&member->value) : bytes_of_string("");

        size += text.size;
        if (size > DNS_CONFIG_SIZE_MAX) {
            return error_set(
                error, ERR_INVALID, "the data is larger than %u KiB", DNS_CONFIG_SIZE_MAX >> 10);
        }
        TRY(read_member(&reader, doc_key(member), text));
    }
    *out_config = reader.config;
    return ERR_OK;
}

int dns_config_find_stub(const struct dns_config *config, const char *name)
{
    int found = -1;

    for (size_t i = 0; i < config->stubs_count; i++) {
        if (dns_answer_is_below(name, config->stubs[i].domain) &&
            (found < 0 || strlen(config->stubs[i].domain) > strlen(config->stubs[found].domain))) {
            found = (int)i;
        }
    }
    return found;
}

void dns_config_assign_slots(struct dns_config *config, const struct dns_config *former)
{
    bool is_used[DNS_CONFIG_SLOTS] = {false};
    size_t next = 0;

    for (size_t i = 0; i < former->stubs_count; i++) {
        is_used[former->stubs[i].slot] = true;
    }
    for (size_t i = 0; i < config->stubs_count; i++) {
        struct dns_stub *stub = &config->stubs[i];
        int index = dns_config_find_stub(former, stub->domain);

        while (is_used[next]) {
            next++;
        }
        stub->slot = index >= 0 && strcmp(former->stubs[index].domain, stub->domain) == 0
                         ? former->stubs[index].slot
                         : next++;
    }
}
