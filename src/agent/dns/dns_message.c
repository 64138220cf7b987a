/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/dns_message.h"

#include <ctype.h>
#include <ldns/ldns.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"

enum {
    HEADER_SIZE = 12,
    ESCAPE_SIZE = 5,      /* "\\032" with its NUL. */
    REPLY_BIT = 0x80,     /* In the third header byte. */
    TYPE_TRANSFERS = 251, /* IXFR, AXFR, MAILB and MAILA are query-only types. */
    TYPE_TRANSFERS_END = 254,
    SRV_WEIGHT = 100,
    /* Timers of the SOA record. */
    REFRESH_S = 7200,
    RETRY_S = 1800,
    EXPIRE_S = 86400
};

static void free_packet(ldns_pkt **packet)
{
    ldns_pkt_free(*packet);
}

static void free_output(ldns_buffer **output)
{
    ldns_buffer_free(*output);
}

/* -- Names ------------------------------------------------------------------------------------- */

/* The text of a name (RFC 1035 5.1), in lower case, without the last dot. */
static void write_name(const ldns_rdf *name, char out[DNS_TEXT_MAX])
{
    const uint8_t *at = ldns_rdf_data(name);
    const uint8_t *end = at + ldns_rdf_size(name);
    char *to = out;

    /* `out` cannot overflow: a name has at most 255 bytes, and an escaped byte takes four. */
    while (at < end && *at != 0) {
        const uint8_t *label_end = at + 1 + *at;
        if (to != out) {
            *to++ = '.';
        }
        for (at++; at < label_end && at < end; at++) {
            if (isalnum(*at) || *at == '-' || *at == '_') {
                *to++ = (char)tolower(*at);
            } else {
                to += snprintf(to, ESCAPE_SIZE, "\\%03u", *at);
            }
        }
    }
    *to = '\0';
}

/* Returns NULL if the name is invalid or memory is exhausted. */
static ldns_rdf *make_name(const char *name)
{
    return ldns_dname_new_frm_str(name[0] == '\0' ? "." : name);
}

/* -- Client queries ---------------------------------------------------------------------------- */

static enum dns_code validate_query(const ldns_pkt *packet)
{
    const ldns_rr *question;
    uint16_t type;

    if (ldns_pkt_get_opcode(packet) != LDNS_PACKET_QUERY) {
        return DNS_UNSUPPORTED;
    }
    if (ldns_pkt_qdcount(packet) != 1) {
        return DNS_MALFORMED;
    }
    question = ldns_rr_list_rr(ldns_pkt_question(packet), 0);
    type = (uint16_t)ldns_rr_get_type(question);
    return ldns_rr_get_class(question) != LDNS_RR_CLASS_IN ||
                   (type >= TYPE_TRANSFERS && type <= TYPE_TRANSFERS_END)
               ? DNS_REFUSED
               : DNS_FOUND;
}

static uint16_t clamp_room(uint16_t room)
{
    if (room < DNS_DATAGRAM_MIN) {
        return DNS_DATAGRAM_MIN;
    }
    return room > DNS_DATAGRAM_MAX ? DNS_DATAGRAM_MAX : room;
}

static void read_query(const ldns_pkt *packet, struct dns_query *query)
{
    uint16_t room = ldns_pkt_edns_udp_size(packet);

    query->refusal = validate_query(packet);
    query->room = clamp_room(room);
    query->flags = (uint16_t)((ldns_pkt_edns_do(packet) ? DNS_WANTS_DNSSEC : 0) |
                              (ldns_pkt_cd(packet) ? DNS_CHECKING_DISABLED : 0));
    if (ldns_pkt_edns(packet) && ldns_pkt_edns_version(packet) > 0) {
        query->has_bad_version = true;
        query->refusal = DNS_REFUSED;
    }
    if (ldns_pkt_qdcount(packet) == 1) {
        const ldns_rr *question = ldns_rr_list_rr(ldns_pkt_question(packet), 0);
        write_name(ldns_rr_owner(question), query->name);
        query->question.type = (uint16_t)ldns_rr_get_type(question);
    }
}

/* Name compression lets one message expand to megabytes, so the section counts are checked before
 * it is parsed. A query needs one question, and room for EDNS, a signature and IXFR's SOA record.
 */
static bool has_few_records(struct bytes message)
{
    static const unsigned counts_max[] = {1, 1, 1, 2};

    for (size_t i = 0; i < sizeof counts_max / sizeof *counts_max; i++) {
        const uint8_t *count = message.base + 4 + 2 * i;

        if ((unsigned)(count[0] << 8 | count[1]) > counts_max[i]) {
            return false;
        }
    }
    return true;
}

enum err dns_message_decode(struct bytes message, struct dns_query *out_query)
{
    ldns_pkt *packet = NULL;
    ldns_status status;

    if (message.size < HEADER_SIZE || (message.base[2] & REPLY_BIT) != 0) {
        return ERR_MALFORMED;
    }
    memset(out_query, 0, offsetof(struct dns_query, name) + 1);
    out_query->question = (struct dns_question){.name = out_query->name};
    out_query->flags = 0;
    out_query->room = DNS_DATAGRAM_MIN;
    out_query->refusal = DNS_MALFORMED;
    out_query->has_bad_version = false;
    status = has_few_records(message) ? ldns_wire2pkt(&packet, message.base, message.size)
                                      : LDNS_STATUS_ERR;
    if (status == LDNS_STATUS_OK) {
        read_query(packet, out_query);
    } else { /* Keep the ID, so that the client gets FORMERR. */
        packet = status == LDNS_STATUS_MEM_ERR ? NULL : ldns_pkt_new();
        if (packet != NULL) {
            ldns_pkt_set_id(packet, (uint16_t)(message.base[0] << 8 | message.base[1]));
        }
    }
    out_query->packet = packet;
    return packet == NULL ? ERR_NO_MEMORY : ERR_OK;
}

void dns_query_deinit(struct dns_query *query)
{
    ldns_pkt_free(query->packet);
    query->packet = NULL;
}

/* -- Records ----------------------------------------------------------------------------------- */

/* A record under construction. After a failure, further fields are dropped. */
struct record_builder {
    ldns_rr *rr;
    bool has_failed;
};

/* Takes ownership of `field`. NULL counts as an allocation failure. */
static void push(struct record_builder *record_builder, ldns_rdf *field)
{
    if (field == NULL || record_builder->has_failed ||
        !ldns_rr_push_rdf(record_builder->rr, field)) {
        record_builder->has_failed = true;
        ldns_rdf_deep_free(field);
    }
}

static void push_name(struct record_builder *record_builder, const char *name)
{
    push(record_builder, make_name(name));
}

static void push_number(struct record_builder *record_builder, uint32_t number)
{
    push(record_builder, ldns_native2rdf_int32(LDNS_RDF_TYPE_INT32, number));
}

static void push_short(struct record_builder *record_builder, uint16_t number)
{
    push(record_builder, ldns_native2rdf_int16(LDNS_RDF_TYPE_INT16, number));
}

static void push_text(struct record_builder *record_builder, const char *text)
{
    uint8_t field[UINT8_MAX + 1];
    size_t size = strnlen(text, UINT8_MAX);

    field[0] = (uint8_t)size;
    memcpy(field + 1, text, size);
    push(record_builder, ldns_rdf_new_frm_data(LDNS_RDF_TYPE_STR, size + 1, field));
}

static void push_authority(
    struct record_builder *record_builder, const char *server, uint32_t serial)
{
    char contact[DNS_TEXT_MAX];

    snprintf(contact, sizeof contact, "hostmaster.%s",
        server + (text_begins(bytes_of_string(server), DNS_SERVER_PREFIX)
                         ? strlen(DNS_SERVER_PREFIX)
                         : 0));
    push_name(record_builder, server);
    push_name(record_builder, contact);
    push_number(record_builder, serial);
    push_number(record_builder, REFRESH_S);
    push_number(record_builder, RETRY_S);
    push_number(record_builder, EXPIRE_S);
    push_number(record_builder, DNS_TTL_S);
}

/* NULL if out of memory. */
static ldns_rr *make_record(ldns_rdf *owner, const struct dns_value *value, uint32_t serial)
{
    struct record_builder record_builder = {.rr = ldns_rr_new()};

    if (record_builder.rr == NULL || owner == NULL) {
        ldns_rr_free(record_builder.rr);
        ldns_rdf_deep_free(owner);
        return NULL;
    }
    ldns_rr_set_owner(record_builder.rr, owner);
    ldns_rr_set_type(record_builder.rr, (ldns_rr_type)value->type);
    ldns_rr_set_class(record_builder.rr, LDNS_RR_CLASS_IN);
    ldns_rr_set_ttl(record_builder.rr, DNS_TTL_S);
    if (value->type == DNS_A) {
        push(&record_builder, ldns_rdf_new_frm_data(LDNS_RDF_TYPE_A, 4, value->address));
    } else if (value->type == DNS_AAAA) {
        push(&record_builder, ldns_rdf_new_frm_data(LDNS_RDF_TYPE_AAAA, 16, value->address));
    } else if (value->type == DNS_SOA) {
        push_authority(&record_builder, value->target, serial);
    } else if (value->type == DNS_TXT) {
        push_text(&record_builder, value->target);
    } else {
        if (value->type == DNS_SRV) {
            push_short(&record_builder, 0);
            push_short(&record_builder, SRV_WEIGHT);
            push_short(&record_builder, (uint16_t)value->number);
        }
        push_name(&record_builder, value->target);
    }
    if (record_builder.has_failed) {
        ldns_rr_free(record_builder.rr);
        return NULL;
    }
    return record_builder.rr;
}

/* -- Replies ----------------------------------------------------------------------------------- */

/* Takes ownership of `record`. Returns false if it is NULL or memory is exhausted. */
static bool put(ldns_pkt *reply, ldns_pkt_section section, ldns_rr *record)
{
    if (record != NULL && ldns_pkt_push_rr(reply, section, record)) {
        return true;
    }
    ldns_rr_free(record);
    return false;
}

/* Build an owner name. The queried name keeps the client's letter case. */
static ldns_rdf *make_owner(const struct dns_query *query, const char *name)
{
    return strcmp(name, query->name) == 0
               ? ldns_rdf_clone(ldns_rr_owner(ldns_rr_list_rr(ldns_pkt_question(query->packet), 0)))
               : make_name(name);
}

static bool put_answer(ldns_pkt *reply, const struct dns_query *query,
    const struct dns_answer *answer, uint32_t serial)
{
    bool is_done = true;

    for (uint32_t i = 0; i < answer->count + answer->extra_count && is_done; i++) {
        is_done = put(reply, i < answer->count ? LDNS_SECTION_ANSWER : LDNS_SECTION_ADDITIONAL,
            make_record(make_owner(query, answer->lines[i].owner), answer->lines[i].value, serial));
    }
    if (is_done && answer->authority.owner != NULL) {
        is_done = put(reply, LDNS_SECTION_AUTHORITY,
            make_record(make_name(answer->authority.owner), answer->authority.value, serial));
    }
    ldns_pkt_set_rcode(reply, (uint8_t)answer->code);
    ldns_pkt_set_aa(reply, answer->left == NULL);
    return is_done;
}

/* Move the records of a section. */
static bool move(ldns_pkt *reply, ldns_pkt_section section, ldns_rr_list *from, uint32_t age_s)
{
    size_t count = ldns_rr_list_rr_count(from), moved = 0;

    while (moved < count) {
        ldns_rr *record = ldns_rr_list_rr(from, moved);
        uint32_t ttl_s = ldns_rr_ttl(record);

        ttl_s = ttl_s < DNS_UPSTREAM_TTL_MAX_S ? ttl_s : DNS_UPSTREAM_TTL_MAX_S;
        ldns_rr_set_ttl(record, ttl_s > age_s ? ttl_s - age_s : 0);
        if (!ldns_pkt_push_rr(reply, section, record)) {
            break;
        }
        ldns_rr_list_set_rr(from, NULL, moved++);
    }
    return moved == count;
}

static bool is_address(const ldns_rr_list *list, size_t index)
{
    ldns_rr_type type = ldns_rr_get_type(ldns_rr_list_rr(list, index));

    return type == LDNS_RR_TYPE_A || type == LDNS_RR_TYPE_AAAA;
}

static void reverse(ldns_rr_list *list, size_t start, size_t end)
{
    for (; start + 1 < end; start++, end--) {
        ldns_rr *first = ldns_rr_list_set_rr(list, ldns_rr_list_rr(list, end - 1), start);

        ldns_rr_list_set_rr(list, first, end - 1);
    }
}

/* Rotate the first run of addresses. CNAME records stay in front of it, as glibc requires. */
static void rotate_addresses(ldns_rr_list *list, uint32_t turn)
{
    size_t count = ldns_rr_list_rr_count(list), start = 0, end;

    while (start < count && !is_address(list, start)) {
        start++;
    }
    for (end = start; end < count && is_address(list, end);) {
        end++;
    }
    if (end > start) {
        size_t middle = start + turn % (end - start);

        reverse(list, start, middle);
        reverse(list, middle, end);
        reverse(list, start, end);
    }
}

static bool put_upstream(ldns_pkt *reply, const struct dns_upstream *upstream)
{
    AUTO(free_packet) ldns_pkt *packet = NULL;

    if (ldns_wire2pkt(&packet, upstream->message.base, upstream->message.size) != LDNS_STATUS_OK) {
        packet = NULL;
        return false;
    }
    ldns_pkt_set_rcode(reply, (uint8_t)ldns_pkt_get_rcode(packet));
    ldns_pkt_set_ad(reply, ldns_pkt_ad(packet) && ldns_pkt_ancount(reply) == 0);
    rotate_addresses(ldns_pkt_answer(packet), upstream->turn);
    return move(reply, LDNS_SECTION_ANSWER, ldns_pkt_answer(packet), upstream->age_s) &&
           move(reply, LDNS_SECTION_AUTHORITY, ldns_pkt_authority(packet), upstream->age_s) &&
           move(reply, LDNS_SECTION_ADDITIONAL, ldns_pkt_additional(packet), upstream->age_s);
}

/* Leave only the first `count` records of a section. */
static void cut(ldns_pkt *reply, ldns_pkt_section section, ldns_rr_list *list, size_t count)
{
    while (ldns_rr_list_rr_count(list) > count) {
        ldns_rr_free(ldns_rr_list_pop_rr(list));
    }
    ldns_pkt_set_section_count(reply, section, (uint16_t)ldns_rr_list_rr_count(list));
}

/* Encode the reply, dropping records from the end until it fits. Dropping only additional records
 * does not set the TC bit. */
static ldns_status encode(ldns_pkt *reply, size_t size_max, ldns_buffer *output)
{
    ldns_status status = ldns_pkt2buffer_wire(output, reply);

    while (status == LDNS_STATUS_OK && ldns_buffer_position(output) > size_max) {
        size_t size = ldns_buffer_position(output);
        size_t count = ldns_pkt_ancount(reply);
        size_t fitting = count * size_max / size;
        if (ldns_pkt_arcount(reply) > 0) {
            cut(reply, LDNS_SECTION_ADDITIONAL, ldns_pkt_additional(reply), 0);
        } else {
            ldns_pkt_set_tc(reply, true);
            if (ldns_pkt_nscount(reply) > 0) {
                cut(reply, LDNS_SECTION_AUTHORITY, ldns_pkt_authority(reply), 0);
            } else if (count > 0) {
                cut(reply, LDNS_SECTION_ANSWER, ldns_pkt_answer(reply),
                    fitting < count ? fitting : count - 1);
            } else {
                return LDNS_STATUS_ERR; /* Unreachable: the question alone always fits. */
            }
        }
        ldns_buffer_clear(output);
        status = ldns_pkt2buffer_wire(output, reply);
    }
    return status;
}

static uint8_t reply_code(const struct dns_query *query)
{
    if (query->has_bad_version) {
        return DNS_FOUND;
    }
    return (uint8_t)(query->refusal == DNS_FOUND ? DNS_FAILED : query->refusal);
}

static ldns_pkt *begin_reply(const struct dns_query *query)
{
    const ldns_pkt *request = query->packet;
    ldns_pkt *reply = ldns_pkt_new();

    if (reply == NULL) {
        return NULL;
    }
    ldns_pkt_set_id(reply, ldns_pkt_id(request));
    ldns_pkt_set_qr(reply, true);
    ldns_pkt_set_opcode(reply, ldns_pkt_get_opcode(request));
    ldns_pkt_set_rd(reply, ldns_pkt_rd(request));
    ldns_pkt_set_cd(reply, ldns_pkt_cd(request));
    ldns_pkt_set_ra(reply, true);
    ldns_pkt_set_rcode(reply, reply_code(query));
    if (ldns_pkt_edns(request)) {
        ldns_pkt_set_edns_udp_size(reply, DNS_DATAGRAM_MAX);
        ldns_pkt_set_edns_do(reply, ldns_pkt_edns_do(request));
        ldns_pkt_set_edns_extended_rcode(reply, query->has_bad_version ? 1 : 0); /* BADVERS */
    }
    for (size_t i = 0; i < ldns_rr_list_rr_count(ldns_pkt_question(request)); i++) {
        if (!put(reply, LDNS_SECTION_QUESTION,
                ldns_rr_clone(ldns_rr_list_rr(ldns_pkt_question(request), i)))) {
            ldns_pkt_free(reply);
            return NULL;
        }
    }
    return reply;
}

static enum err write_packet(ldns_pkt *packet, size_t size_max, struct buffer *buffer)
{
    AUTO(free_output) ldns_buffer *output = ldns_buffer_new(DNS_DATAGRAM_MIN);

    if (output == NULL || encode(packet, size_max, output) != LDNS_STATUS_OK) {
        return ERR_NO_MEMORY;
    }
    buffer_clear(buffer);
    return buffer_append(buffer, ldns_buffer_begin(output), ldns_buffer_position(output));
}

enum err dns_message_write(const struct dns_query *query, const struct dns_answer *answer,
    const struct dns_upstream *upstream, uint32_t serial, size_t size_max, struct buffer *buffer)
{
    AUTO(free_packet) ldns_pkt *reply = begin_reply(query);
    bool is_done = reply != NULL;

    if (is_done && answer != NULL) {
        is_done = put_answer(reply, query, answer, serial);
    }
    if (is_done && upstream != NULL && upstream->message.size > 0) {
        is_done = put_upstream(reply, upstream);
    }
    return is_done ? write_packet(reply, size_max, buffer) : ERR_NO_MEMORY;
}

/* -- Upstreams --------------------------------------------------------------------------------- */

enum err dns_message_write_query(const struct dns_upstream_query *ask, struct buffer *buffer)
{
    AUTO(free_packet) ldns_pkt *packet = ldns_pkt_new();
    ldns_rdf *name = make_name(ask->question.name);
    ldns_rr *question = ldns_rr_new();

    if (packet == NULL || name == NULL || question == NULL) {
        ldns_rdf_deep_free(name);
        ldns_rr_free(question);
        return packet == NULL || question == NULL ? ERR_NO_MEMORY : ERR_INVALID;
    }
    ldns_rr_set_question(question, true);
    ldns_rr_set_owner(question, name);
    ldns_rr_set_type(question, (ldns_rr_type)ask->question.type);
    ldns_rr_set_class(question, LDNS_RR_CLASS_IN);
    ldns_pkt_set_id(packet, ask->id);
    ldns_pkt_set_rd(packet, true);
    ldns_pkt_set_cd(packet, (ask->flags & DNS_CHECKING_DISABLED) != 0);
    ldns_pkt_set_edns_udp_size(packet, DNS_DATAGRAM_MAX);
    ldns_pkt_set_edns_do(packet, (ask->flags & DNS_WANTS_DNSSEC) != 0);
    return put(packet, LDNS_SECTION_QUESTION, question)
               ? write_packet(packet, DNS_MESSAGE_MAX, buffer)
               : ERR_NO_MEMORY;
}

static uint32_t least_ttl(const ldns_rr_list *list, uint32_t ttl_s)
{
    for (size_t i = 0; i < ldns_rr_list_rr_count(list); i++) {
        uint32_t other_s = ldns_rr_ttl(ldns_rr_list_rr(list, i));
        ttl_s = other_s < ttl_s ? other_s : ttl_s;
    }
    return ttl_s;
}

/* The TTL of a negative answer comes from the SOA record (RFC 2308 5). Without one it is not
 * cached. */
static uint32_t negative_ttl(const ldns_pkt *packet)
{
    const ldns_rr_list *authority = ldns_pkt_authority(packet);

    for (size_t i = 0; i < ldns_rr_list_rr_count(authority); i++) {
        const ldns_rr *record = ldns_rr_list_rr(authority, i);
        if (ldns_rr_get_type(record) == LDNS_RR_TYPE_SOA && ldns_rr_rd_count(record) == 7) {
            uint32_t minimum_s = ldns_rdf2native_int32(ldns_rr_rdf(record, 6));
            return least_ttl(
                authority, minimum_s < DNS_UPSTREAM_TTL_MAX_S ? minimum_s : DNS_UPSTREAM_TTL_MAX_S);
        }
    }
    return 0;
}

/* Whether the answer section has a record of the requested type. Without one the reply is negative,
 * even if it contains CNAME records. */
static bool has_data(const ldns_pkt *packet, uint16_t type)
{
    const ldns_rr_list *answers = ldns_pkt_answer(packet);

    for (size_t i = 0; i < ldns_rr_list_rr_count(answers); i++) {
        if (type == DNS_ANY ||
            ldns_rr_get_type(ldns_rr_list_rr(answers, i)) == (ldns_rr_type)type) {
            return true;
        }
    }
    return false;
}

enum err dns_message_check(
    struct bytes message, const struct dns_upstream_query *ask, struct dns_reply_info *out_info)
{
    AUTO(free_packet) ldns_pkt *packet = NULL;
    char name[DNS_TEXT_MAX];
    const ldns_rr *question;

    if (ldns_wire2pkt(&packet, message.base, message.size) != LDNS_STATUS_OK) {
        packet = NULL;
        return ERR_MALFORMED;
    }
    if (!ldns_pkt_qr(packet) || ldns_pkt_id(packet) != ask->id || ldns_pkt_qdcount(packet) != 1) {
        return ERR_MALFORMED;
    }
    question = ldns_rr_list_rr(ldns_pkt_question(packet), 0);
    write_name(ldns_rr_owner(question), name);
    if (strcmp(name, ask->question.name) != 0 ||
        ldns_rr_get_type(question) != (ldns_rr_type)ask->question.type) {
        return ERR_MALFORMED;
    }
    *out_info = (struct dns_reply_info){
        .code = (enum dns_code)ldns_pkt_get_rcode(packet), .is_truncated = ldns_pkt_tc(packet)};
    if (out_info->code == DNS_FOUND && has_data(packet, ask->question.type)) {
        out_info->ttl_s = least_ttl(ldns_pkt_answer(packet), UINT32_MAX);
    } else if (out_info->code == DNS_FOUND || out_info->code == DNS_UNKNOWN) {
        out_info->ttl_s = least_ttl(ldns_pkt_answer(packet), negative_ttl(packet));
    }
    return ERR_OK;
}
