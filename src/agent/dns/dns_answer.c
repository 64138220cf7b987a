/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/dns_answer.h"

#include <arpa/inet.h>

#include "base/text.h"

enum { HOPS_MAX = 8 };

struct finding {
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

static bool add(struct finding *finding, const char *owner, const struct dns_value *value)
{
    struct dns_answer *answer = finding->answer;
    uint32_t used = answer->count + answer->extra_count;

    if (used == finding->lines_max) {
        return false;
    }
    answer->lines[used] = (struct dns_line){owner, value};
    return true;
}

static bool is_asked(uint16_t type, const struct dns_value *value)
{
    return type == value->type || type == DNS_ANY;
}

/* Add the records of that type, the one at `turn` first. */
static void add_records(
    struct finding *finding, const struct dns_entry *entry, uint16_t type, uint32_t turn)
{
    const struct dns_record *first = dns_zone_next(entry, NULL);
    const struct dns_record *record;

    for (uint32_t skipped = entry->count == 0 ? 0 : turn % entry->count; skipped > 0; skipped--) {
        first = dns_zone_next(entry, first);
    }
    record = first;
    for (uint32_t i = 0; i < entry->count; i++) {
        if (is_asked(type, &record->value)) {
            finding->answer->count += add(finding, entry->name, &record->value);
        }
        record = dns_zone_next(entry, record);
        record = record == NULL ? dns_zone_next(entry, NULL) : record;
    }
}

/* The addresses behind SRV records, for who would ask for them next. */
static void add_extra(struct finding *finding)
{
    struct dns_answer *answer = finding->answer;
    const char *before = NULL;

    for (uint32_t i = 0; i < answer->count; i++) {
        const struct dns_value *value = answer->lines[i].value;
        const struct dns_entry *entry;
        if (value->type != DNS_SRV || (before != NULL && strcmp(before, value->target) == 0)) {
            continue;
        }
        before = value->target;
        entry = dns_zone_find(finding->zone, value->target);
        for (const struct dns_record *record = entry == NULL ? NULL : dns_zone_next(entry, NULL);
             record != NULL; record = dns_zone_next(entry, record)) {
            if (record->value.type == DNS_A || record->value.type == DNS_AAAA) {
                answer->extra_count += add(finding, entry->name, &record->value);
            }
        }
    }
}

/* The part of `name` that is "pod." and the cluster's domain; NULL if it does not end so. */
static const char *find_pods(const struct finding *finding, const char *name)
{
    size_t size = strlen(name), suffix = strlen("pod.") + strlen(finding->domain);
    const char *pods = size < suffix ? NULL : name + size - suffix;

    return pods != NULL && strncmp(pods, "pod.", strlen("pod.")) == 0 &&
                   dns_answer_is_below(pods, finding->domain) && (pods == name || pods[-1] == '.')
               ? pods
               : NULL;
}

/* The address in "10-244-1-7.NAMESPACE.pod.cluster.local"; NULL where there is none. */
static const struct dns_value *read_pod(struct finding *finding, const char *name)
{
    struct dns_value value = {0};
    const char *dot = strchr(name, '.');
    char text[INET6_ADDRSTRLEN] = "";
    bool is_v4 = false;
    struct dns_value *copy;

    if (dot == NULL || strchr(dot + 1, '.') == NULL ||
        strchr(dot + 1, '.') + 1 != find_pods(finding, name) || dot - name >= (long)sizeof text) {
        return NULL;
    }
    for (int is_v6 = 0; is_v6 < 2 && !is_v4; is_v6++) {
        for (long i = 0; i < dot - name; i++) {
            text[i] = name[i] == '-' ? (is_v6 ? ':' : '.') : name[i];
        }
        value.type = is_v6 ? DNS_AAAA : DNS_A;
        is_v4 = inet_pton(is_v6 ? AF_INET6 : AF_INET, text, value.address) == 1;
    }
    copy = is_v4 ? arena_alloc(finding->arena, sizeof *copy) : NULL;
    if (copy != NULL) {
        *copy = value;
    }
    return copy;
}

/* A pod, whose name is its address; or what stands above pods, which has no records. */
static void find_pod(struct finding *finding, const struct dns_question *question)
{
    const struct dns_value *value = read_pod(finding, question->name);
    size_t above = (size_t)(find_pods(finding, question->name) - question->name);

    if (value != NULL && is_asked(question->type, value)) {
        finding->answer->count += add(finding, question->name, value);
    } else if (value == NULL && above > 0 && memchr(question->name, '.', above - 1) != NULL) {
        finding->answer->code = DNS_UNKNOWN;
    }
}

/* The target of a CNAME record, which stands alone; NULL: there is none. */
static const struct dns_record *find_alias(const struct dns_entry *entry, uint16_t type)
{
    const struct dns_record *record = dns_zone_next(entry, NULL);

    return type != DNS_CNAME && type != DNS_ANY && record != NULL && record->value.type == DNS_CNAME
               ? record
               : NULL;
}

static bool is_ours(const struct finding *finding, const char *name)
{
    const struct dns_entry *entry;

    if (dns_answer_is_below(name, finding->domain)) {
        return true;
    }
    entry = dns_zone_find(finding->zone, name);
    return entry != NULL && entry->count > 0;
}

static void find(struct finding *finding, const struct dns_question *question, uint32_t turn)
{
    struct dns_answer *answer = finding->answer;
    const struct dns_record *alias;
    const char *name = question->name;

    for (int i = 0; i < HOPS_MAX; i++) {
        const struct dns_entry *entry = dns_zone_find(finding->zone, name);
        if (entry == NULL && find_pods(finding, name) != NULL) {
            find_pod(finding, &(struct dns_question){name, question->type});
            return;
        }
        if (entry == NULL) {
            answer->code = DNS_UNKNOWN;
            return;
        }
        alias = find_alias(entry, question->type);
        if (alias == NULL) {
            add_records(finding, entry, question->type, turn);
            return;
        }
        answer->count += add(finding, entry->name, &alias->value);
        name = alias->value.target;
        if (!is_ours(finding, name)) {
            answer->left = name;
            return;
        }
    }
    answer->code = DNS_FAILED; /* A circle. */
}

bool dns_answer_find(const struct dns_table *table, const struct dns_question *question,
    uint32_t turn, uint32_t lines_max, struct arena *arena, struct dns_answer *out_answer)
{
    struct finding finding = {.zone = dns_table_zone(table),
        .domain = dns_table_domain(table),
        .answer = out_answer,
        .lines_max = lines_max < DNS_ANSWER_LINES_MAX ? lines_max : DNS_ANSWER_LINES_MAX,
        .arena = arena};

    if (!is_ours(&finding, question->name)) {
        return false;
    }
    *out_answer = (struct dns_answer){0};
    out_answer->lines = arena_alloc_array(arena, finding.lines_max, sizeof *out_answer->lines);
    if (out_answer->lines == NULL) {
        out_answer->code = DNS_FAILED;
        return true;
    }
    find(&finding, question, turn);
    add_extra(&finding);
    if (dns_answer_is_below(question->name, finding.domain) && out_answer->left == NULL &&
        out_answer->code != DNS_FAILED &&
        (out_answer->code == DNS_UNKNOWN || out_answer->count == 0 ||
            (out_answer->lines[out_answer->count - 1].value->type == DNS_CNAME &&
                question->type != DNS_CNAME && question->type != DNS_ANY))) {
        out_answer->authority = (struct dns_line){finding.domain, dns_table_authority(table)};
    }
    return true;
}
