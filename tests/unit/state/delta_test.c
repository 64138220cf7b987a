/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/pack.h"
#include "state/delta.h"
#include "state/object.h"
#include "support/alloc_fault.h"
#include "support/packed.h"

static enum err apply(struct buffer *out, const char *body, const char *delta)
{
    AUTO(buffer_deinit) struct buffer packed_body = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer packed_delta = {.size_max = SIZE_MAX};

    buffer_clear(out);
    return delta_apply(packed(&packed_body, body), packed(&packed_delta, delta), out);
}

static void assert_becomes(const char *body, const char *delta, const char *expected)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer packed_expected = {.size_max = SIZE_MAX};
    struct bytes wanted = packed(&packed_expected, expected);

    assert_int_equal(apply(&out, body, delta), ERR_OK);
    assert_int_equal(out.size, wanted.size);
    assert_memory_equal(out.base, wanted.base, wanted.size);
}

static void assert_fails(const char *body, const char *delta, enum err expected)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = SIZE_MAX};

    assert_int_equal(apply(&out, body, delta), expected);
}

static void keys_are_set_added_and_removed(void **cmocka_state)
{
    (void)cmocka_state;
    assert_becomes("{'a':1,'b':2}", "{'a':[1,7]}", "{'a':7,'b':2}");
    assert_becomes("{'b':2}", "{'a':[1,nil],'c':[1,[]]}", "{'b':2,'a':nil,'c':[]}");
    assert_becomes("{'a':{'x':1},'b':2}", "{'a':[0]}", "{'b':2}");
    assert_becomes("{'a':1}", "{'a':[0],'b':[1,2]}", "{'b':2}");
    assert_becomes("{}", "{}", "{}");
}

static void amounts_are_added_to_quantities_only(void **cmocka_state)
{
    (void)cmocka_state;
    assert_becomes("{'a':'1500m','b':'1'}", "{'a':[4,'500m']}", "{'a':'2','b':'1'}");
    assert_becomes("{'a':['1Gi']}", "{'a':[3,{0:[4,'-1Mi']}]}", "{'a':['1023Mi']}");
    assert_becomes(
        "{'a':'text','b':{'c':1}}", "{'a':[4,'1'],'b':[4,'1']}", "{'a':'text','b':{'c':1}}");
    assert_becomes("{'a':'1'}", "{'a':[4,'text']}", "{'a':'1'}");
    assert_fails("{}", "{'a':[4,'1']}", ERR_CONFLICT);
    assert_fails("{'a':'1'}", "{'a':[6,'1']}", ERR_MALFORMED);
}

static void what_is_not_edited_keeps_its_order_and_bytes(void **cmocka_state)
{
    (void)cmocka_state;
    assert_becomes("{'z':[1,{'q':2}],'a':'t','m':{'k':-5}}", "{'m':[2,{'k':[1,6]}]}",
        "{'z':[1,{'q':2}],'a':'t','m':{'k':6}}");
}

static void edits_reach_into_maps_and_arrays(void **cmocka_state)
{
    (void)cmocka_state;
    assert_becomes("{'status':{'conditions':[{'type':'A','ok':false},{'type':'B','ok':false}]}}",
        "{'status':[2,{'conditions':[3,{1:[2,{'ok':[1,true]}]}]}]}",
        "{'status':{'conditions':[{'type':'A','ok':false},{'type':'B','ok':true}]}}");
    assert_becomes("{'a':[1,2,3,4]}", "{'a':[3,{0:[0],2:[1,9]}]}", "{'a':[2,9,4]}");
    assert_becomes("{'a':[1]}", "{'a':[3,{},[2,[3]]]}", "{'a':[1,2,[3]]}");
    assert_becomes("{'a':[1]}", "{'a':[3,{0:[0]},['x']]}", "{'a':['x']}");
    assert_becomes("{'a':[[1],[2]]}", "{'a':[3,{1:[3,{},[5]]}]}", "{'a':[[1],[2,5]]}");
}

static void what_the_body_does_not_have_is_a_conflict(void **cmocka_state)
{
    (void)cmocka_state;
    assert_fails("{'a':1}", "{'b':[0]}", ERR_CONFLICT);
    assert_fails("{'a':1}", "{'b':[2,{}]}", ERR_CONFLICT);
    assert_fails("{'a':1}", "{'a':[2,{}]}", ERR_CONFLICT);
    assert_fails("{'a':{}}", "{'a':[3,{}]}", ERR_CONFLICT);
    assert_fails("{'a':[1]}", "{'a':[3,{1:[1,2]}]}", ERR_CONFLICT);
    assert_fails("{'a':[1]}", "{'a':[3,{7:[0]}]}", ERR_CONFLICT);
}

static void what_is_no_delta_is_malformed(void **cmocka_state)
{
    static const char *const deltas[] = {
        "1",
        "[]",
        "{'a':1}",
        "{'a':[]}",
        "{'a':[0,1]}",
        "{'a':[1]}",
        "{'a':[1,2,3]}",
        "{'a':[2,1]}",
        "{'a':[2,{},[]]}",
        "{'a':[3,{},1]}",
        "{'a':[3,[]]}",
        "{'a':[4,1]}",
        "{'a':[-1]}",
        "{'b':[1,1],'a':[1,1]}",
        "{'a':[1,1],'a':[1,1]}",
        "{1:[1,1]}",
        "{} {}",
    };

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof deltas / sizeof *deltas; i++) {
        assert_fails("{'a':1}", deltas[i], ERR_MALFORMED);
    }
    assert_fails("{'l':[1,2]}", "{'l':[3,{1:[0],0:[0]}]}", ERR_MALFORMED);
    assert_fails("{'l':[1,2]}", "{'l':[3,{'a':[0]}]}", ERR_MALFORMED);
}

static void a_body_with_a_key_twice_is_not_edited_there(void **cmocka_state)
{
    (void)cmocka_state;
    assert_fails("{'a':1,'a':2}", "{'a':[1,3]}", ERR_MALFORMED);
    assert_fails("{1:2}", "{'a':[1,3]}", ERR_MALFORMED);
    assert_fails("{} 1", "{'a':[1,3]}", ERR_MALFORMED);
}

/* A map with `count` keys of six digits, or a delta that adds or removes as many. */
static void write_many(struct buffer *buffer, uint32_t first, uint32_t count, const char *value)
{
    AUTO(buffer_deinit) struct buffer packed_value = {.size_max = SIZE_MAX};
    struct bytes raw = packed(&packed_value, value);
    struct pack_writer writer;

    buffer_clear(buffer);
    pack_writer_init(&writer, buffer);
    pack_write_map(&writer, count);
    for (uint32_t i = first; i < first + count; i++) {
        char key[16];

        snprintf(key, sizeof key, "%06u", i);
        pack_write_str(&writer, bytes_of_string(key));
        pack_write_raw(&writer, raw);
    }
    assert_int_equal(pack_writer_result(&writer), ERR_OK);
}

static void headers_are_the_smallest_whatever_the_count(void **cmocka_state)
{
    static const struct {
        uint32_t before;
        uint32_t added;
        uint32_t removed;
    } cases[] = {{14, 1, 0}, {15, 1, 0}, {16, 0, 1}, {10, 10, 0}, {65535, 1, 0}, {65536, 0, 1},
        {65536, 0, 65536}};
    AUTO(buffer_deinit) struct buffer body = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer delta = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer expected = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer out = {.size_max = SIZE_MAX};

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint32_t kept = cases[i].before - cases[i].removed;

        write_many(&body, 0, cases[i].before, "1");
        if (cases[i].removed > 0) {
            write_many(&delta, kept, cases[i].removed, "[0]");
        } else {
            write_many(&delta, kept, cases[i].added, "[1,1]");
        }
        write_many(&expected, 0, kept + cases[i].added, "1");
        buffer_clear(&out);
        assert_int_equal(delta_apply(buffer_bytes(&body), buffer_bytes(&delta), &out), ERR_OK);
        assert_true(bytes_are_equal(buffer_bytes(&out), buffer_bytes(&expected)));
    }
}

/* `depth` maps in one another under the key "a", or the edits that go down there. */
static void write_nested(struct buffer *buffer, int depth, bool is_delta)
{
    struct pack_writer writer;

    buffer_clear(buffer);
    pack_writer_init(&writer, buffer);
    for (int i = 0; i < depth; i++) {
        pack_write_map(&writer, 1);
        pack_write_str(&writer, bytes_of_string("a"));
        if (is_delta && i + 1 < depth) {
            pack_write_array(&writer, 2);
            pack_write_uint(&writer, 2);
        }
    }
    if (is_delta) {
        pack_write_array(&writer, 2);
        pack_write_uint(&writer, 1);
    }
    pack_write_nil(&writer);
    assert_int_equal(pack_writer_result(&writer), ERR_OK);
}

static void depth_and_size_are_bounded(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer delta = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer out = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer small = {.size_max = 4};

    (void)cmocka_state;
    write_nested(&body, DELTA_DEPTH_MAX + 1, false);
    write_nested(&delta, DELTA_DEPTH_MAX, true);
    assert_int_equal(delta_apply(buffer_bytes(&body), buffer_bytes(&delta), &out), ERR_OK);
    buffer_clear(&out);
    write_nested(&delta, DELTA_DEPTH_MAX + 1, true);
    assert_int_equal(delta_apply(buffer_bytes(&body), buffer_bytes(&delta), &out), ERR_TOO_DEEP);
    assert_int_equal(apply(&small, "{'a':'text'}", "{'b':[1,'more']}"), ERR_TOO_BIG);
    assert_int_equal(apply(&small, "{'a':'text','z':1}", "{'z':[1,2]}"), ERR_TOO_BIG);
}

static void without_memory_a_delta_says_so_and_leaks_nothing(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer delta = {.size_max = SIZE_MAX};
    struct bytes before = packed(&body, "{'a':{'b':[1,2]},'c':3}");
    struct bytes edits = packed(&delta, "{'a':[2,{'b':[3,{0:[1,7]}]}],'c':[0]}");
    bool is_failed = true;
    long failures = 0;

    (void)cmocka_state;
    for (; is_failed; failures++) {
        AUTO(buffer_deinit) struct buffer out = {.size_max = SIZE_MAX};
        enum err err;

        alloc_fault_after(failures);
        err = delta_apply(before, edits, &out);
        is_failed = alloc_fault_end();
        assert_int_equal(err, is_failed ? ERR_NO_MEMORY : ERR_OK);
    }
    assert_true(failures > 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_are_set_added_and_removed),
        cmocka_unit_test(amounts_are_added_to_quantities_only),
        cmocka_unit_test(what_is_not_edited_keeps_its_order_and_bytes),
        cmocka_unit_test(edits_reach_into_maps_and_arrays),
        cmocka_unit_test(what_the_body_does_not_have_is_a_conflict),
        cmocka_unit_test(what_is_no_delta_is_malformed),
        cmocka_unit_test(a_body_with_a_key_twice_is_not_edited_there),
        cmocka_unit_test(headers_are_the_smallest_whatever_the_count),
        cmocka_unit_test(depth_and_size_are_bounded),
        cmocka_unit_test(without_memory_a_delta_says_so_and_leaks_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
