/* SPDX-License-Identifier: Apache-2.0 */
/*
 * DNS messages (RFC 1035, 6891), parsed and written with libldns.
 *
 *   client ──▶ dns_message_decode() ──▶ query ──▶ ... ──▶ dns_message_write() ──▶ client
 *   dns_message_ask() ──▶ upstream ──▶ dns_message_check()    (kept as received)
 *
 * Owner    a query belongs to its caller until name_query_deinit().
 * Thread   any: pure functions.
 * Limit    one question per message, of class IN; DNS_MESSAGE_MAX bytes.
 */
#ifndef AGENT_DNS_DNS_MESSAGE_H
#define AGENT_DNS_DNS_MESSAGE_H

#include "agent/dns/dns_answer.h"
#include "base/buffer.h"

#define DNS_MESSAGE_MAX 65535
#define NAME_DATAGRAM_MIN 512  /* What everybody takes. */
#define NAME_DATAGRAM_MAX 1232 /* What is asked for and sent at most: it gets through anywhere. */

/* It stays where it is: `question` points into it. */
struct name_query {
    void *packet; /* The library's. */
    char name[NAME_TEXT_MAX];
    struct name_question question; /* Of that name. */
    uint16_t room;                 /* Of a datagram that the client takes. */
    uint16_t flags;                /* enum name_flag: what makes answers of upstreams differ. */
    enum name_code refusal;        /* NAME_FOUND: it can be answered. */
    bool has_bad_version;          /* Of EDNS; with a refusal. */
};

enum name_flag { NAME_WANTS_DNSSEC = 1, NAME_CHECKS_ITSELF = 2 };

/* What a client has sent. A question that is refused is one, too: dns_message_write() tells so.
 * ERR_MALFORMED: it is not to be answered; ERR_NO_MEMORY. */
MUST_USE enum err dns_message_decode(struct bytes message, struct name_query *out_query);

/* Accepts a zeroed query. */
void name_query_deinit(struct name_query *query);

/* What an upstream has said, as it came. */
struct name_upstream {
    struct bytes message; /* Empty: nothing. */
    uint32_t age_s;       /* To be taken off each time to live. */
};

/* Write the reply of at most `size_max` bytes over what is in `buffer`: the answer of the cluster's
 * names (NULL: none), then that of the upstream. What does not fit is left out, and the reply says
 * that it is truncated. Without any of both the code is the refusal, else NAME_FAILED.
 * ERR_NO_MEMORY. */
MUST_USE enum err dns_message_write(const struct name_query *query, const struct dns_answer *answer,
    const struct name_upstream *upstream, uint32_t serial, size_t size_max, struct buffer *buffer);

/* -- Upstreams --------------------------------------------------------------------------------- */

struct name_ask {
    uint16_t id;
    uint16_t flags; /* As of name_query. */
    struct name_question question;
};

/* Write the question for an upstream over what is in `buffer`. ERR_INVALID: it is no name;
 * ERR_NO_MEMORY. */
MUST_USE enum err dns_message_ask(const struct name_ask *ask, struct buffer *buffer);

struct name_facts {
    enum name_code code;
    bool is_truncated;
    uint32_t ttl_s; /* For which all of it holds; 0: it is not to be kept. */
};

/* Whether `message` answers `ask`, and what it says. ERR_MALFORMED where it does not. */
MUST_USE enum err dns_message_check(
    struct bytes message, const struct name_ask *ask, struct name_facts *out_facts);

#endif
