/* SPDX-License-Identifier: Apache-2.0 */
/* What clients and servers say to each other beside proposals: the first byte chooses the decoder,
 * the rest is its input. */
#include "log/request.h"

#include "base/check.h"
#include "base/pack.h"
#include "cli/number_text.h"
#include "log/log_cursor.h"
#include "log/purge.h"
#include "log/status_pack.h"
#include "server/ca_rotation.h"
#include "server/join_record.h"
#include "server/state_query.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void feed_objects(struct bytes input)
{
    struct token_record token;
    struct join_server server;
    struct join_request request;
    struct join_reply reply;
    struct ca_rotation ca_rotation;
    struct arena arena;

    (void)!join_record_decode_token(input, &token);
    (void)!join_record_decode_server(input, &server);
    (void)!join_record_decode_request(input, &request);
    arena_init(&arena, 1 << 20);
    if (ca_rotation_decode(input, &arena, &ca_rotation) == ERR_OK) {
        CHECK(ca_rotation.phase < CA_ROTATION_PHASES);
    }
    arena_deinit(&arena);
    if (join_record_decode_reply(input, &reply) == ERR_OK) {
        CHECK(reply.server_id != 0);
    }
}

static void feed_purge(struct bytes input)
{
    struct purge purge;
    char text[32] = {0};
    uint64_t number = 0;

    if (purge_decode(input, false, &purge) == ERR_OK ||
        purge_decode(input, true, &purge) == ERR_OK) {
        CHECK(purge.count > 0 && purge.count <= PURGE_MAX);
    }
    if (input.size > 0) {
        memcpy(text, input.base, input.size < sizeof text ? input.size : sizeof text - 1);
    }
    if (number_text_parse(text, &number) == ERR_OK) {
        CHECK(number != 0);
    }
}

static void feed_answers(struct bytes input)
{
    struct pack_reader reader;
    struct state_answer answer;
    struct state_record record;
    struct archive_entry entry;

    pack_reader_init(&reader, input);
    state_query_read_answer(&reader, &answer);
    state_query_read_record(&reader, &record);
    pack_reader_init(&reader, input);
    log_cursor_decode(&reader, &entry);
    if (pack_reader_result(&reader) == ERR_OK) {
        CHECK(entry.index != 0);
        CHECK(entry.entry.type >= ENTRY_COMMAND && entry.entry.type <= ENTRY_CONFIGURATION);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data + (size > 0), size - (size > 0));
    struct request request;
    struct reply reply;
    struct state_query query;
    struct status_record status;

    switch (size > 0 ? data[0] % 7 : 0) {
    case 0:
        if (request_decode(input, &request) == ERR_OK) {
            CHECK(verb_name(request.verb) != NULL);
        }
        break;
    case 1:
        (void)!reply_decode(input, &reply);
        break;
    case 2:
        if (state_query_decode(input, &query) == ERR_OK) {
            CHECK(query.limit <= STATE_QUERY_LIST_MAX);
        }
        break;
    case 3:
        if (status_pack_decode(input, &status) == ERR_OK) {
            CHECK(status.replica.members_count <= PEERS_MAX);
        }
        break;
    case 5:
        feed_purge(input);
        break;
    case 4:
        feed_objects(input);
        break;
    default:
        feed_answers(input);
        break;
    }
    return 0;
}
