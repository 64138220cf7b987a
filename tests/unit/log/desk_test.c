/* SPDX-License-Identifier: Apache-2.0 */
#include "log/desk.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/pack.h"
#include "base/version_skew.h"
#include "log/hello.h"
#include "log/log_cursor.h"
#include "log/message.h"
#include "support/server_rig.h"
#include "support/unit/wrap.h"

static struct server_rig rig;

static int setup_one(void **cmocka_state)
{
    (void)cmocka_state;
    server_rig_init(&rig, 1);
    return 0;
}

static int setup_three(void **cmocka_state)
{
    (void)cmocka_state;
    server_rig_init(&rig, 3);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    server_rig_deinit(&rig);
    return 0;
}

enum { FOLLOW = 1, BODIES = 2, LAST = 4 };

static void ask_entries(struct client *client, uint64_t index, uint64_t count, unsigned flags,
    struct rig_answer *out_answer)
{
    AUTO(buffer_deinit) struct buffer arguments = {.size_max = 64};
    struct pack_writer writer;

    pack_writer_init(&writer, &arguments);
    pack_write_array(&writer, 3);
    pack_write_uint(&writer, index);
    pack_write_uint(&writer, count);
    pack_write_uint(&writer, flags);
    assert_int_equal(pack_writer_result(&writer), ERR_OK);
    server_rig_ask(client, VERB_ENTRIES, buffer_bytes(&arguments), out_answer);
}

static void put_many(int count, const char *prefix)
{
    struct rig_answer *answers = calloc((size_t)count, sizeof *answers);
    char name[32];

    assert_non_null(answers);
    for (int i = 0; i < count; i++) {
        snprintf(name, sizeof name, "%s%d", prefix, i);
        server_rig_put(&rig, rig.client, name, &answers[i]);
    }
    for (int i = 0; i < count; i++) {
        server_rig_await(&rig, &answers[i]);
        assert_int_equal(answers[i].result, ERR_OK);
        assert_true(answers[i].is_committed);
        rig_answer_deinit(&answers[i]);
    }
    free(answers);
}

/* The entries in a payload must follow one another from `from` on; returns the last one's index. */
static uint64_t check_entries(const struct buffer *payload, uint64_t from)
{
    struct pack_reader reader;

    pack_reader_init(&reader, buffer_bytes(payload));
    while (pack_reader_next(&reader) != PACK_NONE) {
        struct archive_entry entry;
        log_cursor_decode(&reader, &entry);
        assert_int_equal(pack_reader_result(&reader), ERR_OK);
        assert_true(entry.index == from);
        from++;
    }
    return from - 1;
}

static void a_proposal_is_an_entry_in_its_proposers_name(void **cmocka_state)
{
    AUTO(rig_answer_deinit) struct rig_answer put;
    AUTO(rig_answer_deinit) struct rig_answer entries;
    struct pack_reader reader;
    struct archive_entry entry;
    struct entry_header header;

    (void)cmocka_state;
    server_rig_put(&rig, rig.client, "a", &put);
    server_rig_await(&rig, &put);
    assert_true(put.is_committed);
    assert_int_equal(put.result, ERR_OK);
    assert_int_equal(put.revision, 3);
    ask_entries(rig.client, put.index, 1, BODIES, &entries);
    server_rig_await(&rig, &entries);
    assert_int_equal(entries.result, ERR_OK);
    pack_reader_init(&reader, buffer_bytes(&entries.payload));
    log_cursor_decode(&reader, &entry);
    assert_int_equal(entry_header_decode(entry.entry.header, &header), ERR_OK);
    assert_true(bytes_are_equal(header.actor.user, bytes_of_string("ann")));
    assert_true(bytes_are_equal(header.actor.method, bytes_of_string("certificate")));
    assert_true(bytes_are_equal(header.actor.source, bytes_of_string("127.0.0.1")));
    assert_true(bytes_are_equal(header.actor.groups[0], bytes_of_string(PKI_ORGANIZATION_ADMINS)));
}

static void every_proposal_of_many_is_answered_once(void **cmocka_state)
{
    AUTO(rig_answer_deinit) struct rig_answer entries;

    (void)cmocka_state;
    put_many(5000, "n");
    ask_entries(rig.client, 1, 0, 0, &entries);
    server_rig_await(&rig, &entries);
    assert_int_equal(entries.result, ERR_OK);
    assert_true(entries.replies > 2); /* In pieces. */
    /* The read's own audit record may be among them. */
    assert_in_range(check_entries(&entries.payload, 1), 5006, 5007);
}

static void who_follows_sees_each_new_entry_once(void **cmocka_state)
{
    AUTO(client_destroy) struct client *client = server_rig_client(&rig, 0);
    struct rig_answer entries;

    (void)cmocka_state;
    put_many(3, "old");
    ask_entries(client, 1, 1010, FOLLOW, &entries);
    put_many(1000, "new");
    server_rig_await(&rig, &entries);
    assert_int_equal(entries.result, ERR_OK);
    assert_int_equal(check_entries(&entries.payload, 1), 1010);
    rig_answer_deinit(&entries);
    ask_entries(client, 2, 0, LAST, &entries);
    server_rig_await(&rig, &entries);
    assert_int_equal(check_entries(&entries.payload, 1009), 1010);
    rig_answer_deinit(&entries);
}

static void figures_are_given_as_text(void **cmocka_state)
{
    AUTO(rig_answer_deinit) struct rig_answer metrics;

    (void)cmocka_state;
    put_many(2, "n");
    server_rig_ask_bare(rig.client, VERB_METRICS, &metrics);
    server_rig_await(&rig, &metrics);
    assert_int_equal(metrics.result, ERR_OK);
    assert_non_null(memmem(
        metrics.payload.base, metrics.payload.size, "\nreckon_client_proposals_total 2\n", 33));
}

static void arguments_that_cannot_be_read_are_malformed(void **cmocka_state)
{
    static const enum verb verbs[] = {VERB_STATUS, VERB_METRICS, VERB_QUERY, VERB_ENTRIES,
        VERB_BACKUP, VERB_REMOVE, VERB_TRANSFER, VERB_SHELF, VERB_DRAIN};
    static const uint8_t wrong[] = {0x91, 0xa1, 'x'};

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
        AUTO(rig_answer_deinit) struct rig_answer answer;
        server_rig_ask(rig.client, verbs[i], bytes_of(wrong, sizeof wrong), &answer);
        server_rig_await(&rig, &answer);
        assert_int_equal(answer.result, ERR_MALFORMED);
        assert_int_equal(answer.replies, 1);
    }
}

static void a_server_does_not_drain_in_place_of_another(void **cmocka_state)
{
    AUTO(rig_answer_deinit) struct rig_answer answer;

    (void)cmocka_state;
    server_rig_ask_number(rig.client, VERB_DRAIN, 7, &answer);
    server_rig_await(&rig, &answer);
    assert_int_equal(answer.result, ERR_NOT_FOUND);
}

static void clients_cannot_do_what_is_for_servers(void **cmocka_state)
{
    AUTO(rig_answer_deinit) struct rig_answer join;
    AUTO(rig_answer_deinit) struct rig_answer enter;

    (void)cmocka_state;
    server_rig_ask_bare(rig.client, VERB_JOIN, &join);
    server_rig_await(&rig, &join);
    assert_int_equal(join.result, ERR_FORBIDDEN);
    server_rig_ask_bare(rig.client, VERB_ENTER, &enter);
    server_rig_await(&rig, &enter);
    assert_int_equal(enter.result, ERR_FORBIDDEN);
}

/* With the certificate of server `name`, for the first chapter. */
static enum err ask_for_shelf(const char *name)
{
    AUTO(tls_context_destroy)
    struct tls_context *tls = server_rig_tls(&rig, name, PKI_ORGANIZATION_SERVERS, false);
    AUTO(client_destroy) struct client *client = NULL;
    AUTO(rig_answer_deinit) struct rig_answer answer = {0};
    const char *address = rig.places[0].address;
    struct client_options options = {
        .tls = tls, .purpose = LINK_CLIENT, .addresses = &address, .addresses_count = 1};

    memcpy(options.cluster_id, rig.cluster_id, sizeof options.cluster_id);
    assert_int_equal(client_create(rig.world.env, &options, &client), ERR_OK);
    server_rig_ask(client, VERB_SHELF, bytes_of("\x92\0\0", 3), &answer);
    server_rig_await(&rig, &answer);
    return answer.result;
}

static void only_members_get_chapters(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(ask_for_shelf("server:1"), ERR_NOT_FOUND);
    assert_int_equal(ask_for_shelf("server:9"), ERR_FORBIDDEN);
}

static void no_client_says_where_its_operations_come_from(void **cmocka_state)
{
    AUTO(client_destroy) struct client *client = server_rig_client(&rig, 0);
    AUTO(rig_answer_deinit) struct rig_answer answer;

    (void)cmocka_state;
    server_rig_put(&rig, client, "a", &answer);
    answer.proposal.kind = COMMAND_ORIGIN; /* It is sent once there is a connection. */
    server_rig_await(&rig, &answer);
    assert_int_equal(answer.result, ERR_UNSUPPORTED);
}

static bool has_old_clients;

/* 0.8.0 ends its HELLO with the level 12. */
WRAP(size_t, hello_encode, uint8_t *out, const struct link_hello *hello)
{
    size_t size = __real_hello_encode(out, hello);

    if (has_old_clients && hello->server_id == 0) {
        size -= sizeof RECKON_VERSION;
        bytes_put_u16(out + size - 2, 12);
    }
    return size;
}

static void an_old_client_is_told_how_to_upgrade_and_changes_nothing(void **cmocka_state)
{
    AUTO(client_destroy) struct client *client = server_rig_client(&rig, 0);
    AUTO(rig_answer_deinit) struct rig_answer status;
    AUTO(rig_answer_deinit) struct rig_answer put;

    (void)cmocka_state;
    has_old_clients = true;
    server_rig_ask_bare(client, VERB_STATUS, &status);
    server_rig_await(&rig, &status);
    server_rig_put(&rig, client, "a", &put);
    server_rig_await(&rig, &put);
    has_old_clients = false;
    assert_int_equal(status.result, ERR_VERSION);
    assert_non_null(strstr(status.text, "through " OLDEST_PEER));
    assert_int_equal(put.result, ERR_VERSION);
    assert_false(put.is_committed);
}

static void too_many_requests_of_one_client_are_refused(void **cmocka_state)
{
    AUTO(client_destroy) struct client *client = server_rig_client(&rig, 0);
    static struct rig_answer answers[DESK_CALLS_MAX];
    enum err result;

    (void)cmocka_state;
    for (int i = 0; i < DESK_CALLS_MAX; i++) {
        ask_entries(client, 1, 0, FOLLOW, &answers[i]);
    }
    /* The client asks again until its deadline, and tells then what the last answer was. */
    do {
        AUTO(rig_answer_deinit) struct rig_answer more;

        server_rig_ask_bare(client, VERB_STATUS, &more);
        more.request.deadline_ms = env_now_ms(rig.world.env) + 200;
        server_rig_await(&rig, &more);
        result = more.result;
    } while (result == ERR_TIMEOUT);
    assert_int_equal(result, ERR_TOO_MANY);
    for (int i = 0; i < DESK_CALLS_MAX; i++) {
        client_forget(client, &answers[i].request);
        rig_answer_deinit(&answers[i]);
    }
}

static void a_question_is_answered_as_of_now_or_from_what_is_there(void **cmocka_state)
{
    static const uint8_t local[] = {0x92, 0xc4, 0x01, 'x', 0xc3};
    static const uint8_t newest[] = {0x92, 0xc4, 0x01, 'x', 0xc2};

    (void)cmocka_state;
    for (int i = 0; i < 2; i++) {
        AUTO(rig_answer_deinit) struct rig_answer answer;
        server_rig_ask(rig.client, VERB_QUERY,
            i == 0 ? bytes_of(local, sizeof local) : bytes_of(newest, sizeof newest), &answer);
        server_rig_await(&rig, &answer);
        /* The machine was asked, and does not understand. */
        assert_int_equal(answer.result, ERR_MALFORMED);
    }
}

static void refuse_copy(void *data, const char *name)
{
    (void)data;
    assert_int_not_equal(strncmp(name, "backup-", 7), 0);
}

static void a_backup_is_the_archive_in_pieces(void **cmocka_state)
{
    AUTO(rig_answer_deinit) struct rig_answer backup;

    (void)cmocka_state;
    put_many(3000, "n");
    server_rig_ask_bare(rig.client, VERB_BACKUP, &backup);
    posix_world_run_until(&rig.world, &backup.replies, 1);
    assert_int_equal(backup.last, 0);
    /* The loop has no large file to remove: that takes longer than an election. */
    assert_int_equal(env_dir_list(rig.world.env, rig.places[0].data, refuse_copy, NULL), ERR_OK);
    server_rig_await(&rig, &backup);
    assert_int_equal(backup.result, ERR_OK);
    assert_true(backup.replies > 1);
    assert_true(backup.payload.size > 100000);
    assert_int_equal(backup.payload.size % 4096, 0);
}

static void what_is_for_the_leader_is_sent_on_to_it(void **cmocka_state)
{
    int leader = server_rig_leader(&rig, 0);
    AUTO(client_destroy) struct client *client = server_rig_client(&rig, (leader + 1) % 3);
    AUTO(rig_answer_deinit) struct rig_answer answer;

    (void)cmocka_state;
    server_rig_ask_number(client, VERB_REMOVE, 77, &answer);
    server_rig_await(&rig, &answer);
    assert_int_equal(answer.result, ERR_NOT_FOUND); /* Only the leader knows. */
    assert_string_equal(client_address(client), rig.places[leader].address);
}

static void the_members_change_while_clients_are_served(void **cmocka_state)
{
    int leader = server_rig_leader(&rig, 0);
    AUTO(rig_answer_deinit) struct rig_answer transfer;
    AUTO(rig_answer_deinit) struct rig_answer put;

    (void)cmocka_state;
    server_rig_ask_number(rig.client, VERB_TRANSFER, 0, &transfer);
    server_rig_put(&rig, rig.client, "meanwhile", &put);
    server_rig_await(&rig, &transfer);
    assert_int_equal(transfer.result, ERR_OK);
    server_rig_await(&rig, &put);
    assert_int_equal(put.result, ERR_OK);
    assert_int_not_equal(server_rig_leader(&rig, leader), leader);
}

static void a_stopping_service_leaves_nothing_behind(void **cmocka_state)
{
    struct client *client = server_rig_client(&rig, 0);
    struct rig_answer follow;
    struct rig_answer backup;
    struct rig_answer put;

    (void)cmocka_state;
    ask_entries(client, 1, 0, FOLLOW, &follow);
    server_rig_ask_bare(client, VERB_BACKUP, &backup);
    server_rig_put(&rig, client, "a", &put);
    server_rig_await(&rig, &put);
    server_rig_stop(&rig, 0);
    client_destroy(&client);
    assert_int_equal(follow.last, 1);
    rig_answer_deinit(&follow);
    rig_answer_deinit(&backup);
    rig_answer_deinit(&put);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_proposal_is_an_entry_in_its_proposers_name, setup_one, teardown),
        cmocka_unit_test_setup_teardown(
            every_proposal_of_many_is_answered_once, setup_one, teardown),
        cmocka_unit_test_setup_teardown(only_members_get_chapters, setup_one, teardown),
        cmocka_unit_test_setup_teardown(
            no_client_says_where_its_operations_come_from, setup_one, teardown),
        cmocka_unit_test_setup_teardown(
            an_old_client_is_told_how_to_upgrade_and_changes_nothing, setup_one, teardown),
        cmocka_unit_test_setup_teardown(who_follows_sees_each_new_entry_once, setup_one, teardown),
        cmocka_unit_test_setup_teardown(figures_are_given_as_text, setup_one, teardown),
        cmocka_unit_test_setup_teardown(
            arguments_that_cannot_be_read_are_malformed, setup_one, teardown),
        cmocka_unit_test_setup_teardown(
            a_server_does_not_drain_in_place_of_another, setup_one, teardown),
        cmocka_unit_test_setup_teardown(clients_cannot_do_what_is_for_servers, setup_one, teardown),
        cmocka_unit_test_setup_teardown(
            too_many_requests_of_one_client_are_refused, setup_one, teardown),
        cmocka_unit_test_setup_teardown(
            a_question_is_answered_as_of_now_or_from_what_is_there, setup_one, teardown),
        cmocka_unit_test_setup_teardown(a_backup_is_the_archive_in_pieces, setup_one, teardown),
        cmocka_unit_test_setup_teardown(
            what_is_for_the_leader_is_sent_on_to_it, setup_three, teardown),
        cmocka_unit_test_setup_teardown(
            the_members_change_while_clients_are_served, setup_three, teardown),
        cmocka_unit_test_setup_teardown(
            a_stopping_service_leaves_nothing_behind, setup_one, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
