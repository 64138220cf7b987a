/* SPDX-License-Identifier: Apache-2.0 */
#include "log/journal_record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct journal_record_head record_sample = {
    .journal_id = 0x1122334455667788,
    .sequence = 7,
    .previous = 0xabcdef,
    .term = 3,
    .voted_for = 2,
    .items = 1,
    .payload_size = 5000,
    .payload_checksum = 0x99,
};

static void a_record_head_comes_back(void **cmocka_state)
{
    uint8_t bytes[JOURNAL_RECORD_HEAD];
    struct journal_record_head head;
    uint64_t written = journal_record_head_encode(&record_sample, bytes);
    uint64_t read = 0;

    (void)cmocka_state;
    assert_true(journal_record_head_decode(bytes, record_sample.journal_id, &head, &read));
    assert_true(read == written);
    assert_memory_equal(
        &head, &record_sample, offsetof(struct journal_record_head, term_lag) + sizeof(uint32_t));
    assert_false(journal_record_head_decode(bytes, 1, &head, &read));
}

static void every_flipped_bit_of_a_record_head_is_found(void **cmocka_state)
{
    uint8_t bytes[JOURNAL_RECORD_HEAD];
    struct journal_record_head head;
    uint64_t checksum;

    (void)cmocka_state;
    (void)journal_record_head_encode(&record_sample, bytes);
    for (size_t bit = 0; bit < 8 * sizeof bytes; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_false(journal_record_head_decode(bytes, record_sample.journal_id, &head, &checksum));
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}

static void a_slot_head_comes_back_and_every_flipped_bit_is_found(void **cmocka_state)
{
    const struct journal_slot_head sample = {
        .journal_id = 5, .number = 3, .slots_max = 14, .slot_size = 1u << 20};
    uint8_t bytes[JOURNAL_SLOT_HEAD];
    struct journal_slot_head head;

    (void)cmocka_state;
    journal_slot_head_encode(&sample, bytes);
    assert_int_equal(journal_slot_head_decode(bytes, &head), ERR_OK);
    assert_memory_equal(&head, &sample, sizeof head);
    for (size_t bit = 0; bit < 8 * sizeof bytes; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_int_equal(journal_slot_head_decode(bytes, &head), ERR_CORRUPT);
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}

static void a_record_fills_whole_blocks(void **cmocka_state)
{
    (void)cmocka_state;
    assert_true(journal_record_size(0) == JOURNAL_BLOCK);
    assert_true(journal_record_size(JOURNAL_BLOCK - JOURNAL_RECORD_HEAD) == JOURNAL_BLOCK);
    assert_true(journal_record_size(JOURNAL_BLOCK - JOURNAL_RECORD_HEAD + 1) == 2 * JOURNAL_BLOCK);
}

static void an_item_head_comes_back(void **cmocka_state)
{
    const struct journal_item_head sample = {.size = 9, .count = 2, .first_index = 1ull << 40};
    uint8_t bytes[JOURNAL_ITEM_HEAD];
    struct journal_item_head head;

    (void)cmocka_state;
    journal_item_head_encode(&sample, bytes);
    journal_item_head_decode(bytes, &head);
    assert_memory_equal(&head, &sample, sizeof head);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_record_head_comes_back),
        cmocka_unit_test(every_flipped_bit_of_a_record_head_is_found),
        cmocka_unit_test(a_slot_head_comes_back_and_every_flipped_bit_is_found),
        cmocka_unit_test(a_record_fills_whole_blocks),
        cmocka_unit_test(an_item_head_comes_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
