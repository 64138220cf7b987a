/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes witness requests, responses and files of signed notes. An accepted request survives a
 * round trip, and notes are consecutive. */
#include "base/auto.h"
#include "base/check.h"
#include "security/note.h"
#include "server/proofs/witness_request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = 4 << 20};
    struct witness_request request, again;
    struct witness_response answer;
    struct bytes rest = bytes_of(data, size), note;
    const uint8_t *end = data;
    AUTO(note_key_destroy) struct note_key *key = NULL;

    CHECK(
        note_key_read(bytes_of_string("w/1+a12cf4d1+BAOhB7/zzhC+HXDdGOdLwJln5NYwm6UNXx3chmQSVTG4"),
            &key, NULL) == ERR_OK);
    while (note_next(&rest, &note)) {
        CHECK(note.base >= end && note.size > 0);
        end = note.base + note.size;
        CHECK(end <= data + size);
    }
    witness_response_read(size > 0 && data[0] == '4' ? 409 : 200, bytes_of(data, size), key,
        bytes_of_string("log\n1\nroot\n\n\u2014 log AAAA\n"), &answer);
    CHECK(answer.verdict == WITNESS_CONFLICT || answer.error.code != ERR_OK);
    if (witness_request_decode(bytes_of(data, size), &request) != ERR_OK) {
        return 0;
    }
    CHECK(witness_request_encode(&request, &encoded) == ERR_OK);
    CHECK(witness_request_decode(buffer_bytes(&encoded), &again) == ERR_OK);
    CHECK(again.old == request.old && again.proof.count == request.proof.count &&
          bytes_are_equal(again.note, request.note));
    return 0;
}
