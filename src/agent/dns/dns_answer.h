/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Answers a DNS query from the cluster's records.
 *
 *   query ──▶ ours? ──no──▶ the node's resolvers
 *               │yes
 *               └──▶ code, answers, additional records, and what remains to be resolved upstream
 *
 * The server is authoritative for everything below the cluster's domain, for static hosts, and for
 * reverse look-ups (PTR) of Service and endpoint addresses. A name that exists without a record of
 * the requested type gets no answers (NODATA). A name that does not exist gets DNS_UNKNOWN
 * (NXDOMAIN). Both replies include the zone's SOA record (RFC 2308).
 *
 * Owner    the arena and the table, which must not change while the answer is in use.
 * Thread   any: a pure function.
 * Limit    DNS_ANSWER_LINES_MAX answers: no message has room for more.
 */
#ifndef AGENT_DNS_DNS_ANSWER_H
#define AGENT_DNS_DNS_ANSWER_H

#include "agent/dns/dns_table.h"
#include "base/arena.h"

#define DNS_ANSWER_LINES_MAX 4096
#define DNS_TTL_S 5

/* RFC 1035 4.1.1 */
enum dns_code {
    DNS_FOUND = 0,
    DNS_MALFORMED = 1,
    DNS_FAILED = 2,
    DNS_UNKNOWN = 3, /* NXDOMAIN */
    DNS_UNSUPPORTED = 4,
    DNS_REFUSED = 5
};

struct dns_question {
    const char *name; /* Normalized as in dns_zone.h. */
    uint16_t type;    /* Usually one of enum dns_type. */
};

struct dns_line {
    const char *owner;
    const struct dns_value *value;
};

struct dns_answer {
    enum dns_code code;
    struct dns_line *lines; /* Answers, then additional records. */
    uint32_t count;         /* Number of answers. */
    uint32_t extra_count;
    struct dns_line authority; /* The SOA record for the authority section; zeroed: none. */
    const char *left;          /* The target of a final CNAME to an external name, or NULL. */
};

/* Whether `name` is `domain` or a name below it. */
bool dns_answer_is_below(const char *name, const char *domain);

/*
 * False: the name is not in the cluster's zones. `turn` rotates the order of multiple addresses;
 * `lines_max` is the number of records that fit into the message. Out of memory gives DNS_FAILED.
 */
bool dns_answer_find(const struct dns_table *table, const struct dns_question *question,
    uint32_t turn, uint32_t lines_max, struct arena *arena, struct dns_answer *out_answer);

#endif
