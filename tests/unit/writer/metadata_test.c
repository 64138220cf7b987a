/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/metadata.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "unit/unit.h"

TEST(server_fields_are_overwritten_and_others_are_kept)
{
    static const uint8_t uid[16] = {0x5a};
    static const char expected[] =
        "{\"kind\":\"K\",\"metadata\":{\"name\":\"n\",\"generateName\":\"g\",\"uid\":\"5a000000-"
        "0000-"
        "0000-0000-000000000000\",\"resourceVersion\":\"7\",\"generation\":2,\"creationTimestamp\":"
        "\"c\",\"deletionTimestamp\":\"d\",\"deletionGracePeriodSeconds\":3,\"labels\":{\"a\":"
        "\"b\"}"
        "}}";
    struct metadata metadata = {.name = bytes_of_string("n"),
        .uid = uid,
        .generation = 2,
        .created = bytes_of_string("c"),
        .deleted = bytes_of_string("d"),
        .grace_s = 3};
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(buffer_deinit) struct buffer text = {0};
    struct tree tree;
    struct doc object;

    arena_init(&arena, 1 << 20);
    buffer_init(&text, 1 << 20);
    tree_init(&tree, &arena);
    assert_int_equal(doc_json_decode(bytes_of_string("{\"kind\":\"K\",\"metadata\":{\"labels\":{"
                                                     "\"a\":\"b\"},\"generateName\":\"g\",\"uid\":"
                                                     "\"x\",\"selfLink\":\"y\",\"generation\":9}}"),
                         &arena, &object, NULL),
        ERR_OK);
    metadata_set(&tree, &object, &metadata);
    metadata_set_revision(&tree, &object, 6);
    metadata_set_revision(&tree, &object, 7);
    assert_int_equal(tree.err, ERR_OK);
    assert_int_equal(doc_json_encode(&object, DOC_JSON_COMPACT, &text), ERR_OK);
    assert_int_equal(text.size, sizeof expected - 1);
    assert_memory_equal(text.base, expected, text.size);
}

TEST(a_generated_name_is_reported_by_its_prefix)
{
    static const struct {
        const char *json, *told;
    } cases[] = {{"{\"metadata\":{\"name\":\"a-x7k2p\",\"generateName\":\"a-\"}}", "a-"},
        {"{\"metadata\":{\"name\":\"a-0\",\"generateName\":\"a-\"}}", "a-0"},
        {"{\"metadata\":{\"name\":\"b\",\"generateName\":\"a-\"}}", "b"},
        {"{\"metadata\":{\"name\":\"a\"}}", "a"}, {"{}", ""}};
    AUTO(arena_deinit) struct arena arena = {0};

    arena_init(&arena, 1 << 20);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct doc object;
        assert_int_equal(
            doc_json_decode(bytes_of_string(cases[i].json), &arena, &object, NULL), ERR_OK);
        assert_true(
            bytes_are_equal(metadata_told_name(&object, true), bytes_of_string(cases[i].told)));
    }
}
