/* SPDX-License-Identifier: Apache-2.0 */
#include "security/token.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/auto.h"

static void free_text(char **text)
{
    free(*text);
}

static struct token sample(void)
{
    struct token token = {.expires_ms = 1700000000123, .addresses_count = 2};

    memset(token.authority_fingerprint, 0xfa, sizeof token.authority_fingerprint);
    memset(token.id, 0x1d, sizeof token.id);
    memset(token.secret, 0x5e, sizeof token.secret);
    snprintf(token.addresses[0], sizeof token.addresses[0], "10.0.0.1:6443");
    snprintf(token.addresses[1], sizeof token.addresses[1], "[fd00::1]:6443");
    return token;
}

static void assert_tokens_equal(const struct token *a, const struct token *b)
{
    assert_memory_equal(a->authority_fingerprint, b->authority_fingerprint, TOKEN_FINGERPRINT_SIZE);
    assert_memory_equal(a->id, b->id, TOKEN_ID_SIZE);
    assert_memory_equal(a->secret, b->secret, TOKEN_SECRET_SIZE);
    assert_true(a->expires_ms == b->expires_ms);
    assert_int_equal(a->addresses_count, b->addresses_count);
    for (size_t i = 0; i < a->addresses_count; i++) {
        assert_string_equal(a->addresses[i], b->addresses[i]);
    }
}

static void what_was_encoded_is_decoded(void **cmocka_state)
{
    struct token token = sample();
    struct token back;
    char text[TOKEN_TEXT_MAX + 1];

    (void)cmocka_state;
    assert_int_equal(token_encode(&token, text, NULL), ERR_OK);
    assert_memory_equal(text, "reckon1.", 8);
    assert_int_equal(token_decode(bytes_of_string(text), &back, NULL), ERR_OK);
    assert_tokens_equal(&token, &back);
}

static void the_largest_token_fits_its_text(void **cmocka_state)
{
    struct token token = sample();
    struct token back;
    char text[TOKEN_TEXT_MAX + 1];

    (void)cmocka_state;
    token.addresses_count = TOKEN_ADDRESSES_MAX;
    for (size_t i = 0; i < TOKEN_ADDRESSES_MAX; i++) {
        memset(token.addresses[i], 'a', TOKEN_ADDRESS_MAX);
        token.addresses[i][TOKEN_ADDRESS_MAX] = '\0';
    }
    assert_int_equal(token_encode(&token, text, NULL), ERR_OK);
    assert_int_equal(token_decode(bytes_of_string(text), &back, NULL), ERR_OK);
    assert_tokens_equal(&token, &back);
}

static void addresses_of_every_length_survive(void **cmocka_state)
{
    (void)cmocka_state;
    for (size_t size = 1; size <= TOKEN_ADDRESS_MAX; size++) {
        struct token token = sample();
        struct token back;
        char text[TOKEN_TEXT_MAX + 1];

        memset(token.addresses[0], 'x', size);
        token.addresses[0][size] = '\0';
        assert_int_equal(token_encode(&token, text, NULL), ERR_OK);
        assert_int_equal(token_decode(bytes_of_string(text), &back, NULL), ERR_OK);
        assert_tokens_equal(&token, &back);
    }
}

static void a_token_without_a_usable_address_is_not_made(void **cmocka_state)
{
    struct token token = sample();
    struct error error = {0};
    char text[TOKEN_TEXT_MAX + 1] = "as before";

    (void)cmocka_state;
    token.addresses_count = 0;
    assert_int_equal(token_encode(&token, text, &error), ERR_INVALID);
    token.addresses_count = TOKEN_ADDRESSES_MAX + 1;
    assert_int_equal(token_encode(&token, text, &error), ERR_INVALID);
    token = sample();
    token.addresses[1][0] = '\0';
    assert_int_equal(token_encode(&token, text, &error), ERR_INVALID);
    assert_string_equal(error.text, "address 2 of the join token is empty");
    token = sample();
    token.addresses[0][2] = '\n';
    assert_int_equal(token_encode(&token, text, &error), ERR_INVALID);
    assert_string_equal(error.text, "address 1 of the join token is not printable ASCII");
    token = sample();
    memset(token.addresses[0], 'a', sizeof token.addresses[0]);
    assert_int_equal(token_encode(&token, text, &error), ERR_INVALID);
    assert_string_equal(error.text, "address 1 of the join token is too long");
    assert_string_equal(text, "as before");
}

static void every_single_mistyped_character_is_noticed(void **cmocka_state)
{
    struct token token = sample();
    struct token back = {.expires_ms = 7};
    char text[TOKEN_TEXT_MAX + 1];

    (void)cmocka_state;
    assert_int_equal(token_encode(&token, text, NULL), ERR_OK);
    for (size_t i = 0; text[i] != '\0'; i++) {
        char right = text[i];

        for (int wrong = 0; wrong < 256; wrong++) {
            enum err err;

            if ((char)wrong == right) {
                continue;
            }
            text[i] = (char)wrong;
            err = token_decode(bytes_of(text, strlen(text)), &back, NULL);
            /* Another digit before the dot is another format; the rest is a mistake. */
            assert_int_equal(
                err, i == 6 && wrong >= '0' && wrong <= '9' ? ERR_VERSION : ERR_MALFORMED);
        }
        text[i] = right;
    }
    assert_true(back.expires_ms == 7);
}

static void every_cut_token_is_noticed(void **cmocka_state)
{
    struct token token = sample();
    struct token back;
    char text[TOKEN_TEXT_MAX + 1];

    (void)cmocka_state;
    assert_int_equal(token_encode(&token, text, NULL), ERR_OK);
    for (size_t size = 0; text[size] != '\0'; size++) {
        /* An exact allocation, so that a read beyond its end is seen. */
        AUTO(free_text) char *cut = malloc(size + 1);

        memcpy(cut, text, size);
        assert_int_equal(token_decode(bytes_of(cut, size), &back, NULL), ERR_MALFORMED);
    }
}

static void what_follows_a_token_is_not_ignored(void **cmocka_state)
{
    static const char *const tails[] = {"A", "AA", "AAA", "AAAA", " ", "\n", "=", "=="};
    struct token token = sample();
    struct token back;

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof tails / sizeof tails[0]; i++) {
        char text[TOKEN_TEXT_MAX + 8];

        assert_int_equal(token_encode(&token, text, NULL), ERR_OK);
        snprintf(text + strlen(text), 8, "%s", tails[i]);
        assert_int_equal(token_decode(bytes_of_string(text), &back, NULL), ERR_MALFORMED);
    }
}

static void an_error_names_what_is_wrong_with_a_token(void **cmocka_state)
{
    struct token token = sample();
    struct error error = {0};
    char text[TOKEN_TEXT_MAX + 1];
    char huge[5000];

    (void)cmocka_state;
    assert_int_equal(token_decode(bytes_of_string("hello"), &token, &error), ERR_MALFORMED);
    assert_string_equal(error.text, "not a join token: a join token begins with \"reckon1.\"");
    assert_int_equal(token_decode(bytes_of_string("reckon12.AA"), &token, &error), ERR_VERSION);
    assert_string_equal(
        error.text, "the join token has format 12; this version of reckon supports format 1");
    assert_int_equal(token_decode(bytes_of_string("reckon1.AAAA"), &token, &error), ERR_MALFORMED);
    assert_string_equal(error.text, "the join token is truncated");
    assert_int_equal(token_decode(bytes_of_string("reckon1.A+"), &token, &error), ERR_MALFORMED);
    assert_string_equal(error.text, "the join token has an invalid character at position 10");
    assert_int_equal(token_encode(&token, text, NULL), ERR_OK);
    text[20] = text[20] == 'A' ? 'B' : 'A';
    assert_int_equal(token_decode(bytes_of_string(text), &token, &error), ERR_MALFORMED);
    assert_string_equal(
        error.text, "the join token is mistyped or truncated: its checksum does not match");
    memset(huge, 'A', sizeof huge);
    memcpy(huge, "reckon1.", 8);
    assert_int_equal(token_decode(bytes_of(huge, sizeof huge), &token, &error), ERR_TOO_BIG);
}

static void only_the_right_secret_in_time_is_let_in(void **cmocka_state)
{
    struct token token = sample();
    struct token_record record = {.expires_ms = 1000};
    struct error error = {0};

    (void)cmocka_state;
    memcpy(record.id, token.id, sizeof record.id);
    token_hash(token.id, token.secret, record.hash);
    assert_int_equal(token_verify(&record, token.id, token.secret, 999, &error), ERR_OK);
    assert_int_equal(token_verify(&record, token.id, token.secret, 1000, &error), ERR_GONE);
    assert_string_equal(error.text, "the join token has expired");
    record.expires_ms = 0;
    assert_int_equal(token_verify(&record, token.id, token.secret, UINT64_MAX, &error), ERR_OK);
    for (size_t i = 0; i < TOKEN_SECRET_SIZE; i++) {
        token.secret[i] ^= 1;
        assert_int_equal(
            token_verify(&record, token.id, token.secret, 1, &error), ERR_UNAUTHORIZED);
        token.secret[i] ^= 1;
    }
    token.id[3] ^= 1;
    assert_int_equal(token_verify(&record, token.id, token.secret, 1, &error), ERR_UNAUTHORIZED);
    record.id[3] ^= 1;
    assert_int_equal(token_verify(&record, token.id, token.secret, 1, &error), ERR_UNAUTHORIZED);
}

static void an_expired_token_with_a_wrong_secret_is_only_called_wrong(void **cmocka_state)
{
    struct token token = sample();
    struct token_record record = {.expires_ms = 1};

    (void)cmocka_state;
    memcpy(record.id, token.id, sizeof record.id);
    assert_int_equal(token_verify(&record, token.id, token.secret, 2, NULL), ERR_UNAUTHORIZED);
}

static void the_text_form_never_changes(void **cmocka_state)
{
    struct token token = sample();
    char text[TOKEN_TEXT_MAX + 1];

    (void)cmocka_state;
    assert_int_equal(token_encode(&token, text, NULL), ERR_OK);
    assert_string_equal(text,
        "reckon1.-vr6-vr6-vr6-vr6-vr6-vr6-vr6-vr6-vr6-vr6-vodHR0dHR0dHV5eXl5eXl5eXl5eXl5e"
        "Xl5eXl5eXl5eXl5eXl5eXl5ee2jlz4sBAAACDQAxMC4wLjAuMTo2NDQzDgBbZmQwMDo6MV06NjQ0M0zQ"
        "M0I");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_encoded_is_decoded),
        cmocka_unit_test(the_largest_token_fits_its_text),
        cmocka_unit_test(addresses_of_every_length_survive),
        cmocka_unit_test(a_token_without_a_usable_address_is_not_made),
        cmocka_unit_test(every_single_mistyped_character_is_noticed),
        cmocka_unit_test(every_cut_token_is_noticed),
        cmocka_unit_test(what_follows_a_token_is_not_ignored),
        cmocka_unit_test(an_error_names_what_is_wrong_with_a_token),
        cmocka_unit_test(only_the_right_secret_in_time_is_let_in),
        cmocka_unit_test(an_expired_token_with_a_wrong_secret_is_only_called_wrong),
        cmocka_unit_test(the_text_form_never_changes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
