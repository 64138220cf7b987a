/* SPDX-License-Identifier: Apache-2.0 */
#include "log/hello.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static const struct link_hello server_hello = {.purpose = LINK_MESSAGES,
    .cluster_id = {0xab, 0xcd, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 0xff},
    .server_id = 0x0102030405060708,
    .address = "[fd00::1]:7443"};
enum { HEAD_AND_ADDRESS = 32 + 14 };
static const char cluster_hex[] = "abcd030405060708090a0b0c0d0e0fff";

static struct pki_identity identity_of(enum pki_role role, uint64_t id)
{
    struct pki_identity identity = {.role = role, .server_id = id};

    snprintf(identity.cluster_id, sizeof identity.cluster_id, "%s", cluster_hex);
    return identity;
}

static void a_hello_comes_back_as_it_went(void **cmocka_state)
{
    uint8_t payload[HELLO_SIZE_MAX];
    struct link_hello out;
    struct error error;
    size_t size = hello_encode(payload, &server_hello);

    (void)cmocka_state;
    assert_int_equal(size, 32 + 14 + 2 + sizeof RECKON_VERSION);
    assert_int_equal(hello_decode(bytes_of(payload, size), &out, &error), ERR_OK);
    assert_int_equal(out.purpose, LINK_MESSAGES);
    assert_true(out.server_id == server_hello.server_id);
    assert_memory_equal(out.cluster_id, server_hello.cluster_id, 16);
    assert_string_equal(out.address, server_hello.address);
    assert_int_equal(out.level, HELLO_LEVEL);
    assert_false(out.is_too_old);
}

static void the_longest_address_fits(void **cmocka_state)
{
    uint8_t payload[HELLO_SIZE_MAX];
    struct link_hello in = server_hello;
    struct link_hello out;
    struct error error;
    size_t size;

    (void)cmocka_state;
    memset(in.address, 'a', ENV_ADDRESS_MAX - 1);
    size = hello_encode(payload, &in);
    assert_int_equal(hello_decode(bytes_of(payload, size), &out, &error), ERR_OK);
    assert_string_equal(out.address, in.address);
    bytes_put_u16(payload + 6, ENV_ADDRESS_MAX);
    assert_int_equal(hello_decode(bytes_of(payload, sizeof payload), &out, &error), ERR_MALFORMED);
}

static void what_later_versions_add_is_ignored(void **cmocka_state)
{
    uint8_t payload[HELLO_SIZE_MAX + 100] = {0};
    struct link_hello out;
    struct error error;
    size_t size = hello_encode(payload, &server_hello);

    (void)cmocka_state;
    bytes_put_u16(payload + 2, 7); /* They speak up to format 7, and 1 still. */
    assert_int_equal(hello_decode(bytes_of(payload, size + 100), &out, &error), ERR_OK);
    assert_string_equal(out.address, server_hello.address);
}

static void formats_without_one_in_common_are_refused(void **cmocka_state)
{
    static const struct {
        uint16_t min;
        uint16_t max;
    } cases[] = {{0, 0}, {2, 2}, {2, 9}, {UINT16_MAX, UINT16_MAX}, {2, 1}};
    uint8_t payload[HELLO_SIZE_MAX];
    struct link_hello out;
    struct error error;
    size_t size = hello_encode(payload, &server_hello);

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        bytes_put_u16(payload, cases[i].min);
        bytes_put_u16(payload + 2, cases[i].max);
        assert_int_equal(hello_decode(bytes_of(payload, size), &out, &error), ERR_VERSION);
    }
}

static void a_hello_cut_anywhere_is_malformed(void **cmocka_state)
{
    uint8_t payload[HELLO_SIZE_MAX];
    struct link_hello out = {.server_id = 77};
    struct error error;
    size_t size = HEAD_AND_ADDRESS; /* The first version ended there. */

    (void)cmocka_state;
    hello_encode(payload, &server_hello);
    for (size_t cut = 0; cut < size; cut++) {
        uint8_t *copy = malloc(cut > 0 ? cut : 1);

        assert_non_null(copy);
        memcpy(copy, payload, cut);
        assert_int_equal(hello_decode(bytes_of(copy, cut), &out, &error), ERR_MALFORMED);
        assert_int_equal(out.server_id, 77);
        free(copy);
    }
}

static void wrong_bytes_are_malformed(void **cmocka_state)
{
    static const struct {
        size_t at;
        uint8_t byte;
    } cases[] = {{4, 0}, {4, 6}, {4, 255}, {5, 1}, {32, 0}, {33, '\n'}, {34, 0x7f}, {35, 0xc3}};
    struct link_hello out;
    struct error error;

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint8_t payload[HELLO_SIZE_MAX];
        size_t size = hello_encode(payload, &server_hello);

        payload[cases[i].at] = cases[i].byte;
        assert_int_equal(hello_decode(bytes_of(payload, size), &out, &error), ERR_MALFORMED);
    }
}

/* The bytes after the address, as each release sends them. */
static void a_server_before_the_previous_release_is_refused(void **cmocka_state)
{
#define TAIL(text)                                                                                 \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }
    static const struct {
        struct bytes tail;
        enum err wanted;
    } cases[] = {
        {TAIL(""), ERR_VERSION},      /* 0.1.0 */
        {TAIL("\14\0"), ERR_VERSION}, /* 0.8.0 */
        {TAIL("\16\0"), ERR_VERSION}, /* 0.10.0 */
        {TAIL("\16\0000.11.0\0"), ERR_OK},
        {TAIL("\16\0000.9.0\0"), ERR_VERSION},
        {TAIL("\17\0001.0.0\0later"), ERR_OK},
    };
    struct link_hello own = server_hello;

    (void)cmocka_state;
    own.server_id = 1;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint8_t payload[HELLO_SIZE_MAX];
        struct link_hello hello;
        struct error error = {0};

        hello_encode(payload, &server_hello);
        memcpy(payload + HEAD_AND_ADDRESS, cases[i].tail.base, cases[i].tail.size);
        assert_int_equal(
            hello_decode(bytes_of(payload, HEAD_AND_ADDRESS + cases[i].tail.size), &hello, &error),
            ERR_OK);
        assert_int_equal(hello_judge_caller(&own, &hello, NULL, &error), cases[i].wanted);
        assert_int_equal(hello_judge_server(&own, &hello, NULL, &error), cases[i].wanted);
        assert_true(cases[i].wanted == ERR_OK || strstr(error.text, "through 0.11.0") != NULL);
    }
}

/* Own hello of server 1 in the same cluster. */
static enum err judge(struct link_hello hello, const struct pki_identity *peer)
{
    struct link_hello own = server_hello;
    struct error error = {0};
    enum err err;

    own.server_id = 1;
    err = hello_judge_caller(&own, &hello, peer, &error);
    assert_int_equal(err, error.code);
    return err;
}

static void members_are_servers_of_the_cluster(void **cmocka_state)
{
    struct link_hello hello = server_hello;
    struct pki_identity server = identity_of(PKI_ROLE_SERVER, server_hello.server_id);
    struct pki_identity other = identity_of(PKI_ROLE_SERVER, 9);
    struct pki_identity admin = identity_of(PKI_ROLE_ADMIN, 0);
    struct pki_identity nobody = identity_of(PKI_ROLE_ANONYMOUS, 0);

    (void)cmocka_state;
    for (int purpose = LINK_MESSAGES; purpose <= LINK_IMAGES; purpose++) {
        hello.purpose = (enum link_purpose)purpose;
        assert_int_equal(judge(hello, &server), ERR_OK);
        assert_int_equal(judge(hello, NULL), ERR_OK);
        assert_int_equal(judge(hello, &other), ERR_UNAUTHORIZED);
        assert_int_equal(judge(hello, &admin), ERR_FORBIDDEN);
        assert_int_equal(judge(hello, &nobody), ERR_FORBIDDEN);
    }
    server.cluster_id[0] = 'f';
    assert_int_equal(judge(hello, &server), ERR_UNAUTHORIZED);
    server.cluster_id[0] = '\0';
    assert_int_equal(judge(hello, &server), ERR_UNAUTHORIZED);
    hello.cluster_id[0] ^= 1;
    assert_int_equal(judge(hello, NULL), ERR_UNAUTHORIZED);
    hello = server_hello;
    hello.server_id = 0;
    assert_int_equal(judge(hello, NULL), ERR_UNAUTHORIZED);
}

static void clients_are_administrators_of_the_cluster(void **cmocka_state)
{
    struct link_hello hello = {.purpose = LINK_CLIENT};
    struct pki_identity admin = identity_of(PKI_ROLE_ADMIN, 0);
    struct pki_identity server = identity_of(PKI_ROLE_SERVER, 1);
    struct pki_identity client = identity_of(PKI_ROLE_CLIENT, 0);
    struct pki_identity nobody = identity_of(PKI_ROLE_ANONYMOUS, 0);

    (void)cmocka_state;
    memcpy(hello.cluster_id, server_hello.cluster_id, 16);
    assert_int_equal(judge(hello, &admin), ERR_OK);
    assert_int_equal(judge(hello, &server), ERR_OK);
    assert_int_equal(judge(hello, &client), ERR_FORBIDDEN);
    assert_int_equal(judge(hello, &nobody), ERR_FORBIDDEN);
    hello.server_id = 1;
    assert_int_equal(judge(hello, &admin), ERR_UNAUTHORIZED);
    hello.server_id = 0;
    memset(hello.cluster_id, 0, 16);
    assert_int_equal(judge(hello, &admin), ERR_UNAUTHORIZED);
}

static void anybody_may_ask_to_join(void **cmocka_state)
{
    struct link_hello hello = {.purpose = LINK_JOIN};
    struct pki_identity nobody = identity_of(PKI_ROLE_ANONYMOUS, 0);

    (void)cmocka_state;
    assert_int_equal(judge(hello, &nobody), ERR_OK);
    memcpy(hello.cluster_id, server_hello.cluster_id, 16);
    assert_int_equal(judge(hello, &nobody), ERR_OK);
    hello.cluster_id[3] ^= 1;
    assert_int_equal(judge(hello, &nobody), ERR_UNAUTHORIZED);
    hello = (struct link_hello){.purpose = LINK_JOIN, .server_id = 4};
    assert_int_equal(judge(hello, &nobody), ERR_UNAUTHORIZED);
}

static void an_answer_comes_from_a_server_of_our_cluster(void **cmocka_state)
{
    struct link_hello own = server_hello;
    struct link_hello answer = server_hello;
    struct pki_identity server = identity_of(PKI_ROLE_SERVER, server_hello.server_id);
    struct pki_identity admin = identity_of(PKI_ROLE_ADMIN, 0);
    struct error error = {0};

    (void)cmocka_state;
    own.server_id = 1;
    assert_int_equal(hello_judge_server(&own, &answer, &server, &error), ERR_OK);
    assert_int_equal(hello_judge_server(&own, &answer, &admin, &error), ERR_FORBIDDEN);
    answer.purpose = LINK_IMAGES;
    assert_int_equal(hello_judge_server(&own, &answer, &server, &error), ERR_PROTOCOL);
    answer = server_hello;
    answer.server_id++;
    assert_int_equal(hello_judge_server(&own, &answer, &server, &error), ERR_UNAUTHORIZED);
    answer = server_hello;
    own.cluster_id[0] ^= 1;
    assert_int_equal(hello_judge_server(&own, &answer, &server, &error), ERR_UNAUTHORIZED);

    /* Who joins knows no cluster yet, and takes the one that the certificate proves. */
    own = (struct link_hello){.purpose = LINK_JOIN};
    answer.purpose = LINK_JOIN;
    assert_int_equal(hello_judge_server(&own, &answer, &server, &error), ERR_OK);
    answer.cluster_id[0] ^= 1;
    assert_int_equal(hello_judge_server(&own, &answer, &server, &error), ERR_UNAUTHORIZED);
}

static void the_purpose_decides_whose_frames_are_taken(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(hello_sender(LINK_MESSAGES), FRAME_FROM_SERVER);
    assert_int_equal(hello_sender(LINK_IMAGES), FRAME_FROM_SERVER);
    assert_int_equal(hello_sender(LINK_CLIENT), FRAME_FROM_CLIENT);
    assert_int_equal(hello_sender(LINK_JOIN), FRAME_FROM_JOINER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_hello_comes_back_as_it_went),
        cmocka_unit_test(the_longest_address_fits),
        cmocka_unit_test(what_later_versions_add_is_ignored),
        cmocka_unit_test(formats_without_one_in_common_are_refused),
        cmocka_unit_test(a_hello_cut_anywhere_is_malformed),
        cmocka_unit_test(wrong_bytes_are_malformed),
        cmocka_unit_test(a_server_before_the_previous_release_is_refused),
        cmocka_unit_test(members_are_servers_of_the_cluster),
        cmocka_unit_test(clients_are_administrators_of_the_cluster),
        cmocka_unit_test(anybody_may_ask_to_join),
        cmocka_unit_test(an_answer_comes_from_a_server_of_our_cluster),
        cmocka_unit_test(the_purpose_decides_whose_frames_are_taken),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
