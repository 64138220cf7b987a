/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/tree.h"
#include "state/level.h"
#include "state/object_doc.h"
#include "state/object_key.h"
#include "support/packed.h"

static const uint8_t uid[OBJECT_UID_SIZE] = {0x12, 0x34, 0xab, 0xcd};

static void what_is_stored_comes_back_with_what_the_key_says(void **cmocka_state)
{
    const char *json = "{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{"
                       "\"name\":\"n\",\"namespace\":\"s\",\"uid\":\"u\","
                       "\"resourceVersion\":\"1\",\"labels\":{\"a\":\"b\"}},"
                       "\"data\":{\"k\":\"v\"}}";
    const char *expected =
        "{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"n\","
        "\"namespace\":\"s\",\"uid\":\"1234abcd-0000-0000-0000-000000000000\","
        "\"resourceVersion\":\"7\",\"labels\":{\"a\":\"b\"}},\"data\":{\"k\":\"v\"}}";
    const struct schema_kind *kind = schema_resource_find(
        bytes_of_string(""), bytes_of_string("v1"), bytes_of_string("configmaps"));
    struct object_key key = object_key_of("", "configmaps", "s", "n");
    struct object_key_bytes encoded;
    struct arena arena;
    struct buffer body;
    struct buffer text;
    struct object *object;
    struct doc doc;
    (void)cmocka_state;

    arena_init(&arena, 1 << 20);
    buffer_init(&body, 1 << 16);
    buffer_init(&text, 1 << 16);
    assert_int_equal(doc_json_decode(bytes_of_string(json), &arena, &doc, NULL), ERR_OK);
    assert_int_equal(object_doc_pack(&doc, &arena, &body), ERR_OK);
    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    object = object_create(&(struct object_parts){.key = object_key_bytes_of(&encoded),
        .uid = uid,
        .created_revision = 5,
        .revision = 7,
        .body = buffer_bytes(&body)});
    assert_int_equal(object_doc_of(object, kind, OBJECT_DOC_TYPED, &arena, &doc), ERR_OK);
    assert_int_equal(doc_json_encode(&doc, DOC_JSON_COMPACT, &text), ERR_OK);
    assert_int_equal(text.size, strlen(expected));
    assert_memory_equal(text.base, expected, text.size);
    assert_int_equal(object_doc_of(object, kind, OBJECT_DOC_METADATA, &arena, &doc), ERR_OK);
    assert_true(text_is(tree_text(&doc, "kind"), "PartialObjectMetadata"));
    assert_null(doc_lookup(&doc, "data"));
    assert_int_equal(object_doc_metadata(&doc, &arena, &doc), ERR_OK);
    assert_true(text_is(object_doc_version(kind, &arena), "v1"));
    object_unref(object);
    buffer_deinit(&body);
    buffer_deinit(&text);
    arena_deinit(&arena);
}

static void a_small_change_is_packed_as_a_delta(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(buffer_deinit) struct buffer body = {0};
    AUTO(buffer_deinit) struct buffer payload = {0};
    struct object_key key = object_key_of("", "configmaps", "default", "a");
    struct object_key_bytes encoded;
    struct object *object;
    struct doc doc, data = doc_object();
    static char large[OBJECT_BODY_MAX];
    struct tree tree;
    bool is_delta;

    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    buffer_init(&body, 1 << 16);
    buffer_init(&payload, 1 << 16);
    tree_init(&tree, &arena);
    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    object = object_create(&(struct object_parts){.key = object_key_bytes_of(&encoded),
        .uid = uid,
        .created_revision = 1,
        .revision = 1,
        .body = packed(&body, "{'metadata':{'labels':{'a':'a text that is long enough'}},"
                              "'data':{'x':'1','y':'another one that is long'}}")});
    assert_int_equal(object_doc_of(object, object_doc_kind(&key), 0, &arena, &doc), ERR_OK);
    data = tree_shallow(&tree, doc_get(&doc, bytes_of_string("data")));
    tree_set(&tree, &data, "x", doc_text("2"));
    tree_set(&tree, &doc, "data", data);
    assert_int_equal(object_doc_pack_change(object, &doc,
                         (struct delta_format){.level = LEVEL_NEWEST}, &arena, &payload, &is_delta),
        ERR_OK);
    assert_true(is_delta);
    assert_in_range(payload.size, 1, 20);
    buffer_clear(&payload);
    doc = doc_object();
    tree_set(&tree, &data, "y", doc_text("something else altogether"));
    tree_set(&tree, &doc, "data", data);
    assert_int_equal(object_doc_pack_change(object, &doc,
                         (struct delta_format){.level = LEVEL_NEWEST}, &arena, &payload, &is_delta),
        ERR_OK);
    assert_false(is_delta);
    memset(large, 'a', sizeof large);
    tree_set(&tree, &data, "y", doc_string(bytes_of(large, sizeof large)));
    tree_set(&tree, &doc, "data", data);
    assert_int_equal(object_doc_pack_change(object, &doc,
                         (struct delta_format){.level = LEVEL_NEWEST}, &arena, &payload, &is_delta),
        ERR_TOO_BIG);
    object_unref(object);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_stored_comes_back_with_what_the_key_says),
        cmocka_unit_test(a_small_change_is_packed_as_a_delta),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
