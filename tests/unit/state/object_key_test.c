/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "state/object_key.h"

static struct object_key_bytes encoded(
    const char *group, const char *resource, const char *namespace, const char *name)
{
    struct object_key key = object_key_of(group, resource, namespace, name);
    struct object_key_bytes bytes;

    assert_int_equal(object_key_encode(&key, &bytes), ERR_OK);
    return bytes;
}

static void a_key_is_its_parts_with_zeros_between(void **cmocka_state)
{
    static const uint8_t expected[] = "apps\0deployments\0shop\0front";
    struct object_key_bytes bytes = encoded("apps", "deployments", "shop", "front");

    (void)cmocka_state;
    assert_int_equal(bytes.size, sizeof expected - 1);
    assert_memory_equal(bytes.base, expected, bytes.size);
}

static void decoding_gives_the_parts_back(void **cmocka_state)
{
    struct object_key_bytes bytes = encoded("", "nodes", "", "n1");
    struct object_key key;

    (void)cmocka_state;
    assert_int_equal(object_key_decode(object_key_bytes_of(&bytes), &key), ERR_OK);
    assert_int_equal(key.group.size, 0);
    assert_true(bytes_are_equal(key.resource, bytes_of_string("nodes")));
    assert_int_equal(key.namespace.size, 0);
    assert_true(bytes_are_equal(key.name, bytes_of_string("n1")));
}

static void assert_refused(struct object_key key)
{
    struct object_key_bytes bytes;

    assert_int_equal(object_key_validate(&key), ERR_INVALID);
    assert_int_equal(object_key_encode(&key, &bytes), ERR_INVALID);
}

static void parts_that_cannot_be_are_refused(void **cmocka_state)
{
    char text[OBJECT_KEY_NAME_MAX + 2];

    (void)cmocka_state;
    memset(text, 'a', sizeof text - 1);
    text[sizeof text - 1] = 0;
    assert_refused(object_key_of("", "", "", "name"));
    assert_refused(object_key_of("", "pods", "default", ""));
    assert_refused(object_key_of("", "pods", "default", "a\nb"));
    assert_refused(object_key_of("", "pods", "default", "a\x7f"));
    assert_refused(object_key_of("", "pods", "default", "\xff"));
    assert_refused(object_key_of("", "pods", "default", text));
    assert_refused(object_key_of("", text, "default", "name"));
    assert_refused(object_key_of("", "pods", text, "name"));
    assert_refused(object_key_of(text, "pods", "default", "name"));
    assert_refused(
        (struct object_key){.resource = bytes_of("a\0b", 3), .name = bytes_of_string("name")});
}

/* Every byte value at every offset, in every prefix of a key, against the rules for the parts. */
static void decoding_accepts_exactly_what_encoding_writes(void **state)
{
    static const char whole[] = "apps\0replicasets\0shop\0web-1234567";

    (void)state;
    for (size_t size = 1; size < sizeof whole; size++) {
        for (size_t change = 0; change < size * 256; change++) {
            uint8_t text[sizeof whole];
            struct bytes parts[4] = {{text, 0}};
            struct object_key key, decoded;
            size_t part = 0;
            bool is_valid;

            memcpy(text, whole, size);
            text[change / 256] = (uint8_t)change;
            for (size_t i = 0; i < size; i++) {
                if (text[i] == 0 && part < 3) {
                    parts[++part].base = text + i + 1;
                } else {
                    parts[part].size++;
                }
            }
            key = (struct object_key){
                .group = parts[0], .resource = parts[1], .namespace = parts[2], .name = parts[3]};
            is_valid = object_key_validate(&key) == ERR_OK;
            assert_int_equal(object_key_decode(bytes_of(text, size), &decoded) == ERR_OK, is_valid);
            assert_true(!is_valid || memcmp(&key, &decoded, sizeof key) == 0);
        }
    }
}

static void bytes_that_are_no_key_are_refused(void **cmocka_state)
{
    static const struct bytes inputs[] = {
        {(const uint8_t *)"", 0},
        {(const uint8_t *)"a", 1},
        {(const uint8_t *)"\0\0\0", 3},
        {(const uint8_t *)"\0pods\0default", 13},
        {(const uint8_t *)"\0pods\0default\0", 14},
        {(const uint8_t *)"\0pods\0default\0a\0b", 17},
    };
    struct object_key key;

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof inputs / sizeof *inputs; i++) {
        assert_int_equal(object_key_decode(inputs[i], &key), ERR_MALFORMED);
    }
}

static void bytes_sort_as_the_parts_do(void **cmocka_state)
{
    /* The order of the parts, one after the other, whatever their lengths. */
    const struct object_key_bytes sorted[] = {
        encoded("", "nodes", "", "a"),
        encoded("", "pods", "a", "z"),
        encoded("", "pods", "a-b", "a"),
        encoded("", "pods", "ab", "a"),
        encoded("", "pods", "ab", "a.b"),
        encoded("", "podtemplates", "a", "a"),
        encoded("apps", "deployments", "a", "a"),
        encoded("apps.example.com", "a", "", "a"),
    };

    (void)cmocka_state;
    for (size_t i = 1; i < sizeof sorted / sizeof *sorted; i++) {
        assert_true(bytes_compare(
                        object_key_bytes_of(&sorted[i - 1]), object_key_bytes_of(&sorted[i])) < 0);
    }
}

static bool is_in(const struct object_key_range *range, struct object_key_bytes key)
{
    return bytes_compare(object_key_bytes_of(&range->begin), object_key_bytes_of(&key)) <= 0 &&
           bytes_compare(object_key_bytes_of(&key), object_key_bytes_of(&range->end)) < 0;
}

static void a_range_holds_its_resource_or_namespace_and_no_other(void **cmocka_state)
{
    struct object_key_range all;
    struct object_key_range one;

    (void)cmocka_state;
    assert_int_equal(object_key_range_of(
                         bytes_of_string(""), bytes_of_string("pods"), bytes_of_string(""), &all),
        ERR_OK);
    assert_int_equal(object_key_range_of(
                         bytes_of_string(""), bytes_of_string("pods"), bytes_of_string("ab"), &one),
        ERR_OK);
    assert_true(is_in(&all, encoded("", "pods", "a", "a")));
    assert_true(is_in(&all, encoded("", "pods", "", "a")));
    assert_true(is_in(&all, encoded("", "pods", "\xf4\x8f\xbf\xbf", "a")));
    assert_false(is_in(&all, encoded("", "podtemplates", "a", "a")));
    assert_false(is_in(&all, encoded("", "pod", "a", "a")));
    assert_false(is_in(&all, encoded("apps", "pods", "a", "a")));
    assert_true(is_in(&one, encoded("", "pods", "ab", "a")));
    assert_false(is_in(&one, encoded("", "pods", "a", "a")));
    assert_false(is_in(&one, encoded("", "pods", "abc", "a")));
    assert_false(is_in(&one, encoded("", "pods", "ab-c", "a")));
    assert_int_equal(
        object_key_range_of(bytes_of_string(""), bytes_of_string(""), bytes_of_string(""), &all),
        ERR_INVALID);
}

static void every_byte_of_a_name_is_checked(void **cmocka_state)
{
    struct object_key key = object_key_of("", "pods", "", "");
    uint8_t name[20];
    (void)cmocka_state;

    for (size_t size = 1; size <= sizeof name; size++) {
        key.name = bytes_of(name, size);
        for (size_t i = 0; i < size * 256; i++) {
            uint8_t byte = (uint8_t)(i % 256);

            memset(name, i % 2 == 0 ? ' ' : '~', size);
            name[i / 256] = byte;
            assert_int_equal(
                object_key_validate(&key), byte >= ' ' && byte <= '~' ? ERR_OK : ERR_INVALID);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_is_its_parts_with_zeros_between),
        cmocka_unit_test(decoding_gives_the_parts_back),
        cmocka_unit_test(parts_that_cannot_be_are_refused),
        cmocka_unit_test(every_byte_of_a_name_is_checked),
        cmocka_unit_test(decoding_accepts_exactly_what_encoding_writes),
        cmocka_unit_test(bytes_that_are_no_key_are_refused),
        cmocka_unit_test(bytes_sort_as_the_parts_do),
        cmocka_unit_test(a_range_holds_its_resource_or_namespace_and_no_other),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
