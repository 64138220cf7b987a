/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/dns_answer.h"

#include <arpa/inet.h>

#include "base/text.h"

enum { HOPS_MAX = 8 };

struct lookup {
    const struct dns_zone *zone;
    const char *domain;
    struct dns_answer *answer;
    uint32_t lines_max;
    struct arena *arena;
};

bool dns_answer_is_below(const char *name, const char *domain)
{
    size_t size = strlen(name), domain_size = strlen(domain);

    return size >= domain_size && strcmp(name + size - domain_size, domain) == 0 &&
           (size == domain_size || name[size - domain_size - 1] == '.');
}

static bool add(struct lookup *lookup, const char *owner, const struct dns_value *value)
{
    struct dns_answer *answer = lookup->answer;
    uint32_t used = answer->count + answer->extra_count;

    if (used == lookup->lines_max) {
        return false;
    }
    answer->lines[used] = (struct dns_line){owner, value};
    return true;
}

static bool matches_type(uint16_t type, const struct dns_value *value)
{
    return type == value->type || type == DNS_ANY;
}

/* The next record of `type`, wrapping around at the end. The entry must have one. */
static const struct dns_record *next_of_type(
    const struct dns_entry *entry, const struct dns_record *record, uint16_t type)
{
    do {
        record = dns_zone_next(entry, record);
    } while (record == NULL || !matches_type(type, &record->value));
    return record;
}

/* Add the entry's records of `type` to the answer, rotated by `turn` for round-robin DNS. */
static void add_records(
    struct lookup *lookup, const struct dns_entry *entry, uint16_t type, uint32_t turn)
{
    const struct dns_record *record = NULL;
    uint32_t count = 0;

    while ((record = dns_zone_next(entry, record)) != NULL) {
        count += matches_type(type, &record->value);
    }
    for (uint32_t skipped = count == 0 ? 0 : turn % count; skipped > 0; skipped--) {
        record = next_of_type(entry, record, type);
    }
    for (uint32_t i = 0; i < count && i < lookup->lines_max; i++) {
        record = next_of_type(entry, record, type);
        lookup->answer->count += add(lookup, entry->name, &record->value);
    }
}

/* The SRV records of "HOSTNAME.SERVICE" are those of the headless Service that point to it. */
static void add_endpoint_ports(struct lookup *lookup, const struct dns_entry *entry)
{
    const struct dns_record *record = NULL;

    while (entry->parent != NULL && (record = dns_zone_next(entry->parent, record)) != NULL) {
        if (record->value.type == DNS_SRV && strcmp(record->value.target, entry->name) == 0) {
            lookup->answer->count += add(lookup, entry->name, &record->value);
        }
    }
}

/* Add the addresses of SRV targets as additional records, which saves the client a query. */
static void add_extra(struct lookup *lookup)
{
    struct dns_answer *answer = lookup->answer;
    const char *before = NULL;

    for (uint32_t i = 0; i < answer->count; i++) {
        const struct dns_value *value = answer->lines[i].value;
        const struct dns_entry *entry;
        if (value->type != DNS_SRV || (before != NULL && strcmp(before, value->target) == 0)) {
            continue;
        }
        before = value->target;
        entry = dns_zone_find(lookup->zone, value->target);
        for (const struct dns_record *record = entry == NULL ? NULL : dns_zone_next(entry, NULL);
             record != NULL; record = dns_zone_next(entry, record)) {
            if (record->value.type == DNS_A || record->value.type == DNS_AAAA) {
                answer->extra_count += add(lookup, entry->name, &record->value);
            }
        }
    }
}

/* Returns the suffix "pod.CLUSTER_DOMAIN" of `name`, or NULL if it has no such suffix. */
static const char *find_pods(const struct lookup *lookup, const char *name)
{
    size_t size = strlen(name), suffix = strlen("pod.") + strlen(lookup->domain);
    const char *pods = size < suffix ? NULL : name + size - suffix;

    return pods != NULL && strncmp(pods, "pod.", strlen("pod.")) == 0 &&
                   dns_answer_is_below(pods, lookup->domain) && (pods == name || pods[-1] == '.')
               ? pods
               : NULL;
}

/* Parse the address in "10-244-1-7.NAMESPACE.pod.cluster.local". Returns NULL for other names. */
static const struct dns_value *read_pod(struct lookup *lookup, const char *name)
{
    struct dns_value value = {0};
    const char *dot = strchr(name, '.');
    char text[INET6_ADDRSTRLEN] = "";
    bool is_v4 = false;
    struct dns_value *copy;

    if (dot == NULL || strchr(dot + 1, '.') == NULL ||
        strchr(dot + 1, '.') + 1 != find_pods(lookup, name) || dot - name >= (long)sizeof text) {
        return NULL;
    }
    for (int is_v6 = 0; is_v6 < 2 && !is_v4; is_v6++) {
        const char separator = is_v6 ? ':' : '.';

        for (long i = 0; i < dot - name; i++) {
            text[i] = name[i] == '-' ? separator : name[i];
        }
        value.type = is_v6 ? DNS_AAAA : DNS_A;
        is_v4 = inet_pton(is_v6 ? AF_INET6 : AF_INET, text, value.address) == 1;
    }
    copy = is_v4 ? arena_alloc(lookup->arena, sizeof *copy) : NULL;
    if (copy != NULL) {
        *copy = value;
    }
    return copy;
}

/* Answer for a name below "pod.". A pod's name encodes its address; the parent domains exist but
 * have no records. */
static void find_pod(struct lookup *lookup, const struct dns_question *question)
{
    const struct dns_value *value = read_pod(lookup, question->name);
    size_t above = (size_t)(find_pods(lookup, question->name) - question->name);

    if (value != NULL && matches_type(question->type, value)) {
        lookup->answer->count += add(lookup, question->name, value);
    } else if (value == NULL && above > 0 && memchr(question->name, '.', above - 1) != NULL) {
        lookup->answer->code = DNS_UNKNOWN;
    }
}

/* Returns the CNAME record to follow, or NULL. A CNAME is always the only record of its name. */
static const struct dns_record *find_alias(const struct dns_entry *entry, uint16_t type)
{
    const struct dns_record *record = dns_zone_next(entry, NULL);

    return type != DNS_CNAME && type != DNS_ANY && record != NULL && record->value.type == DNS_CNAME
               ? record
               : NULL;
}

static bool is_ours(const struct lookup *lookup, const char *name)
{
    const struct dns_entry *entry;

    if (dns_answer_is_below(name, lookup->domain)) {
        return true;
    }
    entry = dns_zone_find(lookup->zone, name);
    return entry != NULL && entry->count > 0;
}

static void find(struct lookup *lookup, const struct dns_question *question, uint32_t turn)
{
    struct dns_answer *answer = lookup->answer;
    const struct dns_record *alias;
    const char *name = question->name;

    for (int i = 0; i < HOPS_MAX; i++) {
        const struct dns_entry *entry = dns_zone_find(lookup->zone, name);
        if (entry == NULL && find_pods(lookup, name) != NULL) {
            find_pod(lookup, &(struct dns_question){name, question->type});
            return;
        }
        if (entry == NULL) {
            answer->code = DNS_UNKNOWN;
            return;
        }
        alias = find_alias(entry, question->type);
        if (alias == NULL) {
            add_records(lookup, entry, question->type, turn);
            if (question->type == DNS_SRV) {
                add_endpoint_ports(lookup, entry);
            }
            return;
        }
        answer->count += add(lookup, entry->name, &alias->value);
        name = alias->value.target;
        if (!is_ours(lookup, name)) {
            answer->left = name;
            return;
        }
    }
    answer->code = DNS_FAILED; /* A CNAME loop. */
}

bool dns_answer_find(const struct dns_table *table, const struct dns_question *question,
    uint32_t turn, uint32_t lines_max, struct arena *arena, struct dns_answer *out_answer)
{
    struct lookup lookup = {.zone = dns_table_zone(table),
        .domain = dns_table_domain(table),
        .answer = out_answer,
        .lines_max = lines_max < DNS_ANSWER_LINES_MAX ? lines_max : DNS_ANSWER_LINES_MAX,
        .arena = arena};

    if (!is_ours(&lookup, question->name)) {
        return false;
    }
    *out_answer = (struct dns_answer){0};
    out_answer->lines = arena_alloc_array(arena, lookup.lines_max, sizeof *out_answer->lines);
    if (out_answer->lines == NULL) {
        out_answer->code = DNS_FAILED;
        return true;
    }
    find(&lookup, question, turn);
    add_extra(&lookup);
    if (dns_answer_is_below(question->name, lookup.domain) && out_answer->left == NULL &&
        out_answer->code != DNS_FAILED &&
        (out_answer->code == DNS_UNKNOWN || out_answer->count == 0 ||
            (out_answer->lines[out_answer->count - 1].value->type == DNS_CNAME &&
                question->type != DNS_CNAME && question->type != DNS_ANY))) {
        out_answer->authority = (struct dns_line){lookup.domain, dns_table_authority(table)};
    }
    return true;
}
