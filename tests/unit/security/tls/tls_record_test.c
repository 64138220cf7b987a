/* SPDX-License-Identifier: Apache-2.0 */
/* tls_test.c runs the record layer against OpenSSL's. These are records that OpenSSL never sends.
 */
#include "security/tls/tls_record.h"

#include <openssl/err.h>
#include <string.h>

#include "base/auto.h"
#include "support/tls_forger.h"
#include "unit/unit.h"

#define LITERAL(text)                                                                              \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }

enum { PLAIN_MAX = 1 << 14, ALERT_SIZE = 5 + 2 + 1 + 16, WHOLE = 1 << 16 };

static void assert_fails(struct tls_forger *forger, size_t chunk_size, int reason)
{
    assert_int_equal(tls_forger_deliver(forger, chunk_size, WHOLE), ERR_TLS);
    assert_int_equal(ERR_GET_REASON(ERR_peek_last_error()), reason);
    assert_int_equal(forger->from_server.size, ALERT_SIZE);
}

TEST(padding_empty_records_and_split_key_updates_are_accepted)
{
    static const struct bytes before[] = {LITERAL("a\0b\x17\0\0\0"), LITERAL("\x17"),
        LITERAL("\x01\x5a\x15"), LITERAL("\x18\0\x16"), LITERAL("\0\x01\x16"), LITERAL("\0\x16")};

    for (size_t size = 1; size < 200; size += 13) {
        AUTO(tls_forger_deinit) struct tls_forger forger;

        tls_forger_init(&forger);
        for (size_t i = 0; i < sizeof before / sizeof before[0]; i++) {
            tls_forger_seal(&forger, before[i]);
        }
        tls_forger_update_key(&forger);
        tls_forger_seal(&forger, (struct bytes)LITERAL("c\x17"));
        tls_forger_seal(&forger, (struct bytes)LITERAL("\x01\0\x15"));
        assert_int_equal(tls_forger_deliver(&forger, size, size), ERR_CLOSED);
        assert_int_equal(forger.received.size, 4);
        assert_memory_equal(forger.received.base, "a\0bc", 4);
        assert_int_equal(forger.from_server.size, 0);
    }
}

TEST(invalid_contents_end_the_session_with_an_alert)
{
    static const struct {
        struct bytes first, second;
        int reason;
    } cases[] = {
        {LITERAL("\0\0\0"), {0}, SSL_R_UNEXPECTED_RECORD},
        {LITERAL("\x01\x14"), {0}, SSL_R_UNEXPECTED_RECORD},
        {LITERAL("\x01\x15"), {0}, SSL_R_INVALID_ALERT},
        {LITERAL("\x16"), {0}, SSL_R_UNEXPECTED_MESSAGE},
        {LITERAL("\x01\0\0\x01\0\x16"), {0}, SSL_R_UNEXPECTED_MESSAGE},
        {LITERAL("\x18\0\0\x01\0\x18\x16"), {0}, SSL_R_UNEXPECTED_MESSAGE},
        {LITERAL("\x18\0\0\x01\x02\x16"), {0}, SSL_R_BAD_KEY_UPDATE},
        {LITERAL("\x18\0\x16"), LITERAL("a\x17"), SSL_R_UNEXPECTED_RECORD},
        {LITERAL("\x18\0\0\x01\0\x16"), LITERAL("old key\x17"),
            SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC},
        {LITERAL(""), {0}, SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        AUTO(tls_forger_deinit) struct tls_forger forger;

        tls_forger_init(&forger);
        tls_forger_seal(&forger, cases[i].first);
        tls_forger_seal(&forger, cases[i].second);
        assert_fails(&forger, WHOLE, cases[i].reason);
        assert_int_equal(forger.received.size, 0);
    }
}

TEST(a_change_of_any_byte_and_a_replay_are_detected)
{
    enum { RECORD_SIZE = 5 + 2 + 16 };

    for (size_t at = 0; at <= RECORD_SIZE; at++) {
        AUTO(tls_forger_deinit) struct tls_forger forger;

        tls_forger_init(&forger);
        for (int i = 0; i < 20; i++) {
            forger.sequence = 0;
            tls_forger_seal(&forger, (struct bytes)LITERAL("a\x17"));
        }
        if (at < RECORD_SIZE) {
            forger.to_server.base[at] ^= 1;
        }
        assert_int_equal(tls_forger_deliver(&forger, at % 2 == 0 ? 1 : WHOLE, WHOLE), ERR_TLS);
        assert_int_equal(forger.received.size, at < RECORD_SIZE ? 0 : 1);
    }
}

TEST(a_record_holds_at_most_16_kib)
{
    static uint8_t inner[PLAIN_MAX + 2];
    AUTO(tls_forger_deinit) struct tls_forger forger;

    memset(inner, SSL3_RT_APPLICATION_DATA, sizeof inner);
    tls_forger_init(&forger);
    tls_forger_seal(&forger, bytes_of(inner, PLAIN_MAX + 1));
    tls_forger_seal(&forger, bytes_of(inner, PLAIN_MAX + 2));
    assert_fails(&forger, 1000, SSL_R_ENCRYPTED_LENGTH_TOO_LONG);
    assert_int_equal(forger.received.size, PLAIN_MAX);
}

TEST(a_fatal_alert_is_reported_and_not_answered)
{
    AUTO(tls_forger_deinit) struct tls_forger forger;

    tls_forger_init(&forger);
    tls_forger_seal(&forger, (struct bytes)LITERAL("\x02\x50\x15"));
    assert_int_equal(tls_forger_deliver(&forger, WHOLE, WHOLE), ERR_TLS);
    assert_int_equal(ERR_GET_REASON(ERR_peek_last_error()), SSL_R_TLSV1_ALERT_INTERNAL_ERROR);
    assert_int_equal(forger.from_server.size, 0);
}
