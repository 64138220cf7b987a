/* SPDX-License-Identifier: Apache-2.0 */
#include "state/quota/quota_charge.h"

#include "base/auto.h"
#include "state/delta.h"
#include "support/case_text.h"
#include "support/golden_file.h"
#include "support/packed.h"
#include "unit/unit.h"

#define USED(edits) "{'status':[2,{'used':[2,{" edits "}]}]}"
#define QUOTA(label, hard, used)                                                                   \
    "{'metadata':{'a':'" label "'},'spec':{'hard':{'pods':'" hard "'}},'status':{'used':{" used    \
    "}}}"

static const uint8_t uid[OBJECT_UID_SIZE] = "0123456789abcde";

static struct operation charge_of(struct bytes payload, uint64_t revision)
{
    return (struct operation){.kind = OPERATION_DELTA,
        .key = object_key_of("", "resourcequotas", "default", "all"),
        .uid = uid,
        .is_expecting = revision != 0,
        .expected_revision = revision,
        .payload = payload};
}

TEST(only_additions_to_the_usage_of_a_quota_are_a_charge)
{
    static const struct {
        const char *payload;
        bool is_charge;
    } rows[] = {
        {USED("'cpu':[4,'-250m'],'pods':[4,'1']"), true},
        {USED(""), true},
        {USED("'cpu':[4,'1'],'pods':[1,'1']"), false},
        {USED("'pods':[4,'many']"), false},
        {USED("'pods':[4,1]"), false},
        {USED("'pods':[0]"), false},
        {"{'status':[2,{'hard':[2,{'pods':[4,'1']}]}]}", false},
        {"{'spec':[0],'status':[2,{'used':[2,{'pods':[4,'1']}]}]}", false},
    };
    AUTO(buffer_deinit) struct buffer payload = {.size_max = 1024};
    struct operation others[4];

    FOR_ROWS (rows) {
        struct operation operation = charge_of(packed(&payload, rows[row].payload), 7);

        ASSERT_ROW(quota_charge_is(&operation) == rows[row].is_charge);
    }
    others[0] = others[1] = others[2] = others[3] = charge_of(packed(&payload, USED("")), 7);
    others[0].kind = OPERATION_PUT;
    others[1].uid = NULL;
    others[2].key.group = bytes_of_string("example.com");
    others[3].key.resource = bytes_of_string("pods");
    FOR_ROWS (others) {
        ASSERT_ROW(!quota_charge_is(&others[row]));
    }
}

static struct object *quota_of(const char *text)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1024};

    return object_create(&(struct object_parts){.key = bytes_of("\0resourcequotas\0a\0q", 19),
        .uid = uid,
        .created_revision = 2,
        .revision = 2,
        .body = packed(&body, text)});
}

TEST(two_versions_give_a_charge_if_only_the_usage_differs)
{
    static const struct {
        const char *after, *charge;
    } rows[] = {
        {QUOTA("x", "9", "'pods':'3','cpu':'750m'"), USED("'cpu':[4,'-250m'],'pods':[4,'2']")},
        {QUOTA("x", "9", "'pods':'1','cpu':'2'"), USED("'cpu':[4,'1']")},
        {QUOTA("y", "9", "'pods':'3','cpu':'1'"), NULL},
        {QUOTA("x", "8", "'pods':'3','cpu':'1'"), NULL},
        {QUOTA("x", "9", "'pods':'3'"), NULL},
        {QUOTA("x", "9", "'pods':'3','memory':'1'"), NULL},
        {QUOTA("x", "9", "'pods':'many','cpu':'1'"), NULL},
        {"{'metadata':{'a':'x'},'spec':{'hard':{'pods':'9'}},'status':{'hard':{'pods':'9'},"
         "'used':{'pods':'3','cpu':'1'}}}",
            NULL},
    };
    struct object *before = quota_of(QUOTA("x", "9", "'pods':'1','cpu':'1'"));

    FOR_ROWS (rows) {
        AUTO(buffer_deinit) struct buffer out = {.size_max = 1024}, expected = {.size_max = 1024};
        struct object *after = quota_of(rows[row].after);
        enum err err = quota_charge_between(before, after, &out);

        object_unref(after);
        ASSERT_ROW(rows[row].charge == NULL
                       ? err == ERR_NOT_FOUND
                       : err == ERR_OK && bytes_are_equal(buffer_bytes(&out),
                                              packed(&expected, rows[row].charge)));
    }
    object_unref(before);
}

static bool is_same(struct operation a, struct operation b)
{
    AUTO(buffer_deinit) struct buffer first = {.size_max = 1024}, second = {.size_max = 1024};

    assert_int_equal(command_encode(&a, 1, &first), ERR_OK);
    assert_int_equal(command_encode(&b, 1, &second), ERR_OK);
    return quota_charge_is_same_command(buffer_bytes(&first), buffer_bytes(&second));
}

TEST(commands_may_differ_only_in_the_preconditions_of_charges)
{
    AUTO(buffer_deinit)
    struct buffer one = {.size_max = 1024}, two = {.size_max = 1024}, set = {.size_max = 1024};
    const struct bytes add_one = packed(&one, USED("'pods':[4,'1']"));
    const struct bytes add_two = packed(&two, USED("'pods':[4,'2']"));
    const struct bytes set_one = packed(&set, USED("'pods':[1,'1']"));
    struct operation renamed = charge_of(add_one, 0);

    renamed.key.name = bytes_of_string("any");
    assert_true(is_same(charge_of(add_one, 4711), charge_of(add_one, 0)));
    assert_false(is_same(charge_of(add_one, 4711), charge_of(add_two, 0)));
    assert_false(is_same(charge_of(add_one, 4711), renamed));
    assert_false(is_same(charge_of(set_one, 4711), charge_of(set_one, 0)));
    assert_false(quota_charge_is_same_command(bytes_of(NULL, 0), add_one));
    assert_false(quota_charge_is_same_command(add_one, bytes_of(NULL, 0)));
}

TEST(an_amount_is_found_among_others)
{
    AUTO(buffer_deinit) struct buffer buffer = {.size_max = 1024};
    const struct bytes amounts = packed(&buffer, "{'cpu':'1','memory':'many','pods':'3'}");
    struct quantity amount;

    assert_true(quota_charge_find(amounts, bytes_of_string("pods"), &amount));
    assert_int_equal(quantity_units(&amount), 3);
    assert_false(quota_charge_find(amounts, bytes_of_string("memory"), &amount));
    assert_false(quota_charge_find(amounts, bytes_of_string("storage"), &amount));
}

/* Every later release must compute the same bytes from this entry. */
TEST(a_stored_charge_gives_the_same_usage)
{
    AUTO(buffer_deinit) struct buffer golden = golden_file_read("body-1-charge.bin");
    AUTO(buffer_deinit)
    struct buffer before = {.size_max = 1024}, after = {.size_max = 1024},
                  expected = {.size_max = 1024};
    struct command_reader reader;
    struct operation operation;

    command_reader_init(&reader, buffer_bytes(&golden));
    assert_true(command_reader_next(&reader, &operation));
    assert_int_equal(command_reader_end(&reader), ERR_OK);
    assert_true(quota_charge_is(&operation));
    assert_false(operation.is_expecting);
    assert_int_equal(delta_apply(packed(&before, "{'status':{'used':{'pods':'999','cpu':'2',"
                                                 "'memory':'768Mi','storage':'0'}}}"),
                         operation.payload, &after),
        ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&after),
        packed(&expected, "{'status':{'used':{'pods':'1k','cpu':'1750m','memory':'1Gi',"
                          "'storage':'2Gi'}}}")));
}
