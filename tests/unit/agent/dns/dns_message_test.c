/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <stdlib.h>

#include <ldns/ldns.h>

#include "agent/dns/dns_message.h"
#include "support/dns_rig.h"
#include "unit/unit.h"

#define WEB "web.default.svc.cluster.local"

enum { PODS = 200 };

struct talk {
    struct dns_rig rig;
    struct dns_query query;
    struct buffer message, reply;
};

static void talk_init(struct talk *talk)
{
    memset(talk, 0, sizeof *talk);
    dns_rig_init(&talk->rig);
    buffer_init(&talk->message, DNS_MESSAGE_MAX);
    buffer_init(&talk->reply, DNS_MESSAGE_MAX);
    dns_rig_set(&talk->rig, "{kind: Service, metadata: {namespace: default, name: web}, "
                            "spec: {clusterIP: 10.96.0.7, ports: [{name: http, port: 80}]}}");
}

static void talk_deinit(struct talk *talk)
{
    dns_query_deinit(&talk->query);
    buffer_deinit(&talk->message);
    buffer_deinit(&talk->reply);
    dns_rig_deinit(&talk->rig);
}

/* A query as `dns_message_write_query()` writes them. */
static void ask(struct talk *talk, const char *name, enum dns_type type)
{
    const struct dns_upstream_query question = {.id = 4711, .question = {name, (uint16_t)type}};

    dns_query_deinit(&talk->query);
    assert_int_equal(dns_message_write_query(&question, &talk->message), ERR_OK);
}

static void decode(struct talk *talk)
{
    assert_int_equal(dns_message_decode(buffer_bytes(&talk->message), &talk->query), ERR_OK);
}

/* Answer from the cluster's records, and parse the reply with libldns. */
static ldns_pkt *answer(struct talk *talk, size_t size_max)
{
    struct dns_answer found;
    ldns_pkt *packet = NULL;
    bool is_ours =
        talk->query.refusal == DNS_FOUND && dns_answer_find(talk->rig.table, &talk->query.question,
                                                0, DNS_ANSWER_LINES_MAX, &talk->rig.arena, &found);

    assert_int_equal(
        dns_message_write(&talk->query, is_ours ? &found : NULL, NULL, 42, size_max, &talk->reply),
        ERR_OK);
    assert_in_range(talk->reply.size, 12, size_max);
    assert_int_equal(ldns_wire2pkt(&packet, talk->reply.base, talk->reply.size), LDNS_STATUS_OK);
    assert_int_equal(ldns_pkt_id(packet), 4711);
    assert_true(ldns_pkt_qr(packet));
    return packet;
}

static void assert_record(const ldns_rr_list *list, size_t i, const char *expected)
{
    char *text = ldns_rr2str(ldns_rr_list_rr(list, i));

    assert_string_equal(text, expected);
    free(text);
}

TEST(an_answer_keeps_the_case_of_the_query_name)
{
    struct talk talk;
    ldns_pkt *reply;

    talk_init(&talk);
    ask(&talk, "_http._tcp." WEB, DNS_SRV);
    talk.message.base[14] = 'H';
    decode(&talk);
    assert_string_equal(talk.query.name, "_http._tcp." WEB);
    reply = answer(&talk, DNS_DATAGRAM_MIN);
    assert_true(ldns_pkt_aa(reply));
    assert_record(
        ldns_pkt_answer(reply), 0, "_Http._tcp." WEB ".\t5\tIN\tSRV\t0 100 80 " WEB ".\n");
    assert_record(ldns_pkt_additional(reply), 0, WEB ".\t5\tIN\tA\t10.96.0.7\n");
    ldns_pkt_free(reply);
    talk_deinit(&talk);
}

TEST(a_negative_answer_includes_the_soa_record)
{
    struct talk talk;
    ldns_pkt *reply;

    talk_init(&talk);
    ask(&talk, "x." WEB, DNS_A);
    decode(&talk);
    reply = answer(&talk, DNS_DATAGRAM_MIN);
    assert_int_equal(ldns_pkt_get_rcode(reply), LDNS_RCODE_NXDOMAIN);
    assert_record(ldns_pkt_authority(reply), 0,
        "cluster.local.\t5\tIN\tSOA\tns.dns.cluster.local. hostmaster.cluster.local. 42 7200 1800 "
        "86400 5\n");
    ldns_pkt_free(reply);
    talk_deinit(&talk);
}

TEST(an_oversized_reply_is_marked_as_truncated)
{
    struct talk talk;
    ldns_pkt *reply;
    char slice[PODS * 40 + 256];
    int size;

    talk_init(&talk);
    size = snprintf(slice, sizeof slice,
        "{metadata: {namespace: default, name: db-1, labels: {kubernetes.io/service-name: db}}, "
        "endpoints: [");
    for (int i = 0; i < PODS; i++) {
        size += snprintf(slice + size, 64, "{addresses: [10.244.1.%d]}, ", i);
    }
    snprintf(slice + size, 8, "]}");
    dns_rig_set(&talk.rig, "{kind: Service, metadata: {namespace: default, name: db}, "
                           "spec: {clusterIP: None}}");
    dns_rig_set(&talk.rig, slice);
    ask(&talk, "db.default.svc.cluster.local", DNS_A);
    decode(&talk);
    assert_int_equal(talk.query.room, DNS_DATAGRAM_MAX);
    reply = answer(&talk, DNS_DATAGRAM_MIN);
    assert_true(ldns_pkt_tc(reply));
    assert_in_range(ldns_pkt_ancount(reply), 25, 29);
    ldns_pkt_free(reply);
    reply = answer(&talk, DNS_MESSAGE_MAX);
    assert_false(ldns_pkt_tc(reply));
    assert_int_equal(ldns_pkt_ancount(reply), PODS);
    ldns_pkt_free(reply);
    talk_deinit(&talk);
}

TEST(invalid_queries_get_errors_and_replies_are_not_answered)
{
    struct talk talk;
    ldns_pkt *reply;

    talk_init(&talk);
    ask(&talk, WEB, 252); /* A transfer of the zone. */
    decode(&talk);
    reply = answer(&talk, DNS_DATAGRAM_MIN);
    assert_int_equal(ldns_pkt_get_rcode(reply), LDNS_RCODE_REFUSED);
    ldns_pkt_free(reply);
    ask(&talk, WEB, DNS_A);
    talk.message.base[talk.message.size - 5] = 1; /* The version of EDNS. */
    decode(&talk);
    reply = answer(&talk, DNS_DATAGRAM_MIN);
    assert_int_equal(ldns_pkt_edns_extended_rcode(reply), 1);
    ldns_pkt_free(reply);
    ask(&talk, WEB, DNS_A);
    talk.message.size = 20;
    decode(&talk);
    reply = answer(&talk, DNS_DATAGRAM_MIN);
    assert_int_equal(ldns_pkt_get_rcode(reply), LDNS_RCODE_FORMERR);
    ldns_pkt_free(reply);
    dns_query_deinit(&talk.query);
    assert_int_equal(dns_message_decode(buffer_bytes(&talk.reply), &talk.query), ERR_MALFORMED);
    assert_int_equal(dns_message_decode(bytes_of("short", 5), &talk.query), ERR_MALFORMED);
    talk_deinit(&talk);
}

/* Build an upstream reply to the query in `talk`. */
static void make_upstream(struct talk *talk, const char *const *records, int code)
{
    ldns_pkt *packet = NULL;
    uint8_t *wire;
    size_t size;

    assert_int_equal(
        ldns_wire2pkt(&packet, talk->message.base, talk->message.size), LDNS_STATUS_OK);
    ldns_pkt_set_qr(packet, true);
    ldns_pkt_set_rcode(packet, (uint8_t)code);
    for (; *records != NULL; records++) {
        ldns_rr *record = NULL;
        assert_int_equal(ldns_rr_new_frm_str(&record, *records, 0, NULL, NULL), LDNS_STATUS_OK);
        assert_true(ldns_pkt_push_rr(packet,
            ldns_rr_get_type(record) == LDNS_RR_TYPE_SOA ? LDNS_SECTION_AUTHORITY
                                                         : LDNS_SECTION_ANSWER,
            record));
    }
    assert_int_equal(ldns_pkt2wire(&wire, packet, &size), LDNS_STATUS_OK);
    buffer_clear(&talk->reply);
    assert_int_equal(buffer_append(&talk->reply, wire, size), ERR_OK);
    free(wire);
    ldns_pkt_free(packet);
}

TEST(the_ttl_of_a_forwarded_answer_decreases)
{
    const char *const records[] = {"db.example.com. 300 IN CNAME a.example.com.",
        "a.example.com. 25 IN A 192.0.2.2", "a.example.com. 25 IN A 192.0.2.1", NULL};
    const struct dns_upstream_query question = {.id = 4711, .question = {"db.example.com", DNS_A}};
    struct dns_upstream upstream = {.age_s = 20, .turn = 3};
    struct dns_reply_info facts;
    struct buffer reply;
    struct talk talk;
    ldns_pkt *packet;

    talk_init(&talk);
    buffer_init(&reply, DNS_MESSAGE_MAX);
    ask(&talk, "db.example.com", DNS_A);
    decode(&talk);
    make_upstream(&talk, records, 0);
    upstream.message = buffer_bytes(&talk.reply);
    assert_int_equal(dns_message_check(upstream.message, &question, &facts), ERR_OK);
    assert_int_equal(facts.ttl_s, 25);
    assert_int_equal(dns_message_write(&talk.query, NULL, &upstream, 0, 512, &reply), ERR_OK);
    assert_int_equal(ldns_wire2pkt(&packet, reply.base, reply.size), LDNS_STATUS_OK);
    assert_record(ldns_pkt_answer(packet), 0, "db.example.com.\t10\tIN\tCNAME\ta.example.com.\n");
    assert_record(ldns_pkt_answer(packet), 1, "a.example.com.\t5\tIN\tA\t192.0.2.1\n");
    ldns_pkt_free(packet);
    buffer_deinit(&reply);
    talk_deinit(&talk);
}

TEST(a_negative_answer_takes_its_ttl_from_the_soa_record)
{
    const char *const records[] = {
        "example.com. 900 IN SOA ns.example.com. a.example.com. 1 2 3 4 600", NULL};
    const char *const alias[] = {"x.example.com. 900 IN CNAME y.example.com.", NULL};
    const char *const none[] = {NULL};
    struct dns_upstream_query question = {.id = 4711, .question = {"x.example.com", DNS_A}};
    struct dns_reply_info facts;
    struct talk talk;

    talk_init(&talk);
    ask(&talk, "x.example.com", DNS_A);
    make_upstream(&talk, records, LDNS_RCODE_NXDOMAIN);
    assert_int_equal(dns_message_check(buffer_bytes(&talk.reply), &question, &facts), ERR_OK);
    assert_int_equal(facts.code, DNS_UNKNOWN);
    assert_int_equal(facts.ttl_s, DNS_UPSTREAM_TTL_MAX_S);
    make_upstream(&talk, alias, LDNS_RCODE_NOERROR);
    assert_int_equal(dns_message_check(buffer_bytes(&talk.reply), &question, &facts), ERR_OK);
    assert_int_equal(facts.ttl_s, 0);
    make_upstream(&talk, none, LDNS_RCODE_NXDOMAIN);
    assert_int_equal(dns_message_check(buffer_bytes(&talk.reply), &question, &facts), ERR_OK);
    assert_int_equal(facts.ttl_s, 0);
    make_upstream(&talk, records, LDNS_RCODE_SERVFAIL);
    assert_int_equal(dns_message_check(buffer_bytes(&talk.reply), &question, &facts), ERR_OK);
    assert_int_equal(facts.ttl_s, 0);
    question.id++;
    assert_int_equal(
        dns_message_check(buffer_bytes(&talk.reply), &question, &facts), ERR_MALFORMED);
    question = (struct dns_upstream_query){.id = 4711, .question = {"y.example.com", DNS_A}};
    assert_int_equal(
        dns_message_check(buffer_bytes(&talk.reply), &question, &facts), ERR_MALFORMED);
    talk_deinit(&talk);
}

TEST(names_of_any_bytes_go_to_upstreams_and_back)
{
    const struct dns_upstream_query bad = {.question = {"a..b", DNS_A}};
    struct talk talk;

    talk_init(&talk);
    ask(&talk, "my\\032printer\\046\\255.example.com", DNS_A);
    decode(&talk);
    assert_string_equal(talk.query.name, "my\\032printer\\046\\255.example.com");
    assert_int_equal(talk.message.base[12], 12);
    assert_int_equal(dns_message_write_query(&bad, &talk.message), ERR_INVALID);
    ask(&talk, "", DNS_NS); /* The root. */
    decode(&talk);
    assert_string_equal(talk.query.name, "");
    talk_deinit(&talk);
}

TEST(a_reply_must_match_the_id_and_the_question)
{
    const struct dns_upstream_query questions[] = {{.id = 4711, .question = {"a.example", DNS_A}},
        {.id = 4712, .question = {"a.example", DNS_A}},
        {.id = 4711, .question = {"b.example", DNS_A}},
        {.id = 4711, .question = {"a.example", DNS_ANY}}};
    struct dns_reply_info info;
    struct talk talk;

    talk_init(&talk);
    ask(&talk, "a.example", DNS_A);
    make_upstream(&talk, (const char *const[]){NULL}, 0);
    for (size_t i = 0; i < sizeof questions / sizeof *questions; i++) {
        assert_int_equal(dns_message_check(buffer_bytes(&talk.reply), &questions[i], &info),
            i == 0 ? ERR_OK : ERR_MALFORMED);
    }
    talk_deinit(&talk);
}

TEST(a_query_with_many_records_is_refused_unparsed)
{
    /* An A record without data, whose name points to the question's. */
    static const uint8_t record[] = {0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 0};
    enum { OPT_SIZE = 11, QUESTION_SIZE = 6, COUNT = 3 };

    for (size_t section = 0; section < 4; section++) {
        struct talk talk;
        ldns_pkt *reply;

        talk_init(&talk);
        ask(&talk, WEB, DNS_A);
        talk.message.size -= OPT_SIZE;
        talk.message.base[11] = 0;
        talk.message.base[5 + 2 * section] += COUNT;
        for (int i = 0; i < COUNT; i++) {
            assert_int_equal(
                buffer_append(&talk.message, record, section == 0 ? QUESTION_SIZE : sizeof record),
                ERR_OK);
        }
        decode(&talk);
        reply = answer(&talk, DNS_DATAGRAM_MIN);
        assert_int_equal(ldns_pkt_get_rcode(reply), LDNS_RCODE_FORMERR);
        assert_int_equal(ldns_pkt_qdcount(reply), 0);
        ldns_pkt_free(reply);
        talk_deinit(&talk);
    }
}

TEST(an_update_is_refused)
{
    struct talk talk;

    talk_init(&talk);
    ask(&talk, "example.com", DNS_A);
    talk.message.base[2] = LDNS_PACKET_UPDATE << 3;
    decode(&talk);
    assert_int_equal(talk.query.refusal, DNS_UNSUPPORTED);
    talk_deinit(&talk);
}
