/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "state/object.h"

static const uint8_t uid[OBJECT_UID_SIZE] = "0123456789abcde";

static void an_object_keeps_copies_of_its_parts(void **cmocka_state)
{
    char key[] = "\0pods\0a\0b";
    char body[] = "\x81\xa1k\xa1v";
    AUTO(object_release)
    struct object *object = object_create(&(struct object_parts){
        .key = bytes_of(key, sizeof key - 1),
        .uid = uid,
        .created_revision = 7,
        .revision = 9,
        .body = bytes_of(body, sizeof body - 1),
    });

    (void)cmocka_state;
    memset(key, 'x', sizeof key);
    memset(body, 'x', sizeof body);
    assert_true(bytes_are_equal(object_key_encoded(object), bytes_of("\0pods\0a\0b", 9)));
    assert_true(bytes_are_equal(object_body(object), bytes_of("\x81\xa1k\xa1v", 5)));
    assert_memory_equal(object_uid(object), uid, sizeof uid);
    assert_int_equal(object_created_revision(object), 7);
    assert_int_equal(object_revision(object), 9);
}

static void an_object_lives_as_long_as_its_last_reference(void **cmocka_state)
{
    struct object *object = object_create(&(struct object_parts){
        .key = bytes_of("\0pods\0a\0b", 9), .uid = uid, .created_revision = 1, .revision = 1});
    struct object *again = object_ref(object);

    (void)cmocka_state;
    object_release(&object);
    assert_null(object);
    assert_int_equal(object_revision(again), 1);
    object_unref(again);
    object_unref(NULL);
}

static void an_object_keeps_the_first_text_it_is_given(void **cmocka_state)
{
    AUTO(object_release)
    struct object *object = object_create(&(struct object_parts){
        .key = bytes_of("\0pods\0a\0b", 9), .uid = uid, .created_revision = 1, .revision = 1});

    (void)cmocka_state;
    assert_int_equal(object_text(object, OBJECT_JSON).size, 0);
    object_keep_text(object, OBJECT_JSON, bytes_of(NULL, 0));
    assert_int_equal(object_text(object, OBJECT_JSON).size, 0);
    object_keep_text(object, OBJECT_JSON, bytes_of_string("first"));
    object_keep_text(object, OBJECT_JSON, bytes_of_string("second"));
    assert_true(bytes_are_equal(object_text(object, OBJECT_JSON), bytes_of_string("first")));
    assert_int_equal(object_text(object, OBJECT_PROTOBUF).size, 0);
    object_keep_text(object, OBJECT_PROTOBUF, bytes_of_string("other"));
    assert_true(bytes_are_equal(object_text(object, OBJECT_PROTOBUF), bytes_of_string("other")));
}

static void an_object_has_the_notes_that_were_made_on_it(void **cmocka_state)
{
    static const uint64_t hash[OBJECT_HASH_WORDS] = {0, 7};
    AUTO(object_release)
    struct object *object = object_create(&(struct object_parts){
        .key = bytes_of("\0pods\0a\0b", 9), .uid = uid, .created_revision = 1, .revision = 1});

    (void)cmocka_state;
    assert_null(object_noted_hash(object));
    assert_false(object_is_indexed(object));
    object_note_hash(object, hash);
    object_note_indexed(object);
    assert_memory_equal(object_noted_hash(object), hash, sizeof hash);
    assert_true(object_is_indexed(object));
}

static void beside_its_bytes_an_object_is_small(void **cmocka_state)
{
    (void)cmocka_state;
    assert_true(object_overhead() < 104);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_object_keeps_copies_of_its_parts),
        cmocka_unit_test(an_object_lives_as_long_as_its_last_reference),
        cmocka_unit_test(an_object_keeps_the_first_text_it_is_given),
        cmocka_unit_test(an_object_has_the_notes_that_were_made_on_it),
        cmocka_unit_test(beside_its_bytes_an_object_is_small),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
