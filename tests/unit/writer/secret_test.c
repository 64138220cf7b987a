/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/tree.h"
#include "state/level.h"
#include "support/golden_file.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"
#include "writer/secret.h"

enum { ARENA_MAX = 1 << 20 };

static const char plain[] =
    "{\"metadata\":{\"name\":\"db\",\"labels\":{\"app\":\"db\"},\"annotations\":{\"note\":\"x\","
    "\"kubectl.kubernetes.io/"
    "last-applied-configuration\":\"{\\\"data\\\":\\\"aHVudGVyMg==\\\"}\"}},"
    "\"data\":{\"password\":\"aHVudGVyMg==\",\"empty\":\"\",\"odd\":\"aHVudGVyMh==\",\"none\":null}"
    ","
    "\"type\":\"Opaque\"}";

static const uint8_t uid[OBJECT_UID_SIZE] = {1, 2, 3};

struct fixture {
    struct arena arena;
    struct seal_key *key;
    struct seal_key *other;
    struct doc object;
    struct doc sealed;
};

static struct seal_key *make_key(uint8_t first)
{
    uint8_t id[SEAL_ID_SIZE] = {first};
    uint8_t secret[SEAL_SECRET_SIZE] = {first, 2};
    struct seal_key *key = NULL;

    assert_int_equal(seal_key_create(id, secret, &key), ERR_OK);
    return key;
}

static int set_up(void **cmocka_state)
{
    static struct fixture storage;
    struct fixture *fixture = &storage;

    *fixture = (struct fixture){.key = make_key(1), .other = make_key(2)};
    arena_init(&fixture->arena, ARENA_MAX);
    assert_int_equal(
        doc_json_decode(bytes_of_string(plain), &fixture->arena, &fixture->object, NULL), ERR_OK);
    assert_int_equal(
        secret_close(fixture->key, uid, &fixture->object, &fixture->arena, &fixture->sealed),
        ERR_OK);
    *cmocka_state = fixture;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;

    seal_key_destroy(&fixture->key);
    seal_key_destroy(&fixture->other);
    arena_deinit(&fixture->arena);
    return 0;
}

/* A key provider whose only key is `data`. */
static const struct seal_key *find_key(void *data, const uint8_t id[SEAL_ID_SIZE])
{
    return memcmp(seal_key_id(data), id, SEAL_ID_SIZE) == 0 ? data : NULL;
}

static enum err open_with(struct fixture *fixture, struct seal_key *key,
    const uint8_t owner[OBJECT_UID_SIZE], struct doc *out_object)
{
    struct secret_keys keys = {.find = find_key, .data = key};

    return secret_open(&keys, owner, &fixture->sealed, &fixture->arena, out_object);
}

TEST_WITH(only_secret_values_are_encrypted, set_up, tear_down)
{
    struct fixture *fixture = *cmocka_state;
    AUTO(buffer_deinit) struct buffer text = {0};
    const struct doc *data = tree_at(&fixture->sealed, "data");

    buffer_init(&text, ARENA_MAX);
    assert_int_equal(doc_json_encode(&fixture->sealed, DOC_JSON_COMPACT, &text), ERR_OK);
    assert_null(memmem(text.base, text.size, "aHVudGVy", 8));
    assert_int_equal(data->count, 4);
    assert_int_equal(doc_get(data, bytes_of_string("password"))->type, DOC_BINARY);
    assert_int_equal(doc_get(data, bytes_of_string("empty"))->type, DOC_BINARY);
    assert_int_equal(doc_get(data, bytes_of_string("none"))->type, DOC_NULL);
    assert_true(tree_is_word(tree_text(&fixture->sealed, "type"), "Opaque"));
    assert_true(tree_is_word(tree_text(tree_at(&fixture->sealed, "metadata.labels"), "app"), "db"));
    assert_int_equal(tree_at(&fixture->sealed, "metadata.annotations.note")->type, DOC_BINARY);
}

TEST_WITH(encrypted_values_round_trip, set_up, tear_down)
{
    struct fixture *fixture = *cmocka_state;
    struct doc opened;

    assert_false(doc_is_equal(&fixture->sealed, &fixture->object));
    assert_int_equal(open_with(fixture, fixture->key, uid, &opened), ERR_OK);
    assert_true(doc_is_equal(&opened, &fixture->object));
}

TEST_WITH(encryption_and_decryption_are_idempotent, set_up, tear_down)
{
    struct fixture *fixture = *cmocka_state;
    struct doc again;
    struct secret_keys keys = {.find = find_key, .data = fixture->key};

    assert_int_equal(
        secret_close(fixture->other, uid, &fixture->sealed, &fixture->arena, &again), ERR_OK);
    assert_true(doc_is_equal(&again, &fixture->sealed));
    assert_int_equal(secret_open(&keys, uid, &fixture->object, &fixture->arena, &again), ERR_OK);
    assert_true(doc_is_equal(&again, &fixture->object));
}

TEST_WITH(a_value_does_not_decrypt_in_another_object_or_without_its_key, set_up, tear_down)
{
    static const uint8_t stranger[OBJECT_UID_SIZE] = {9};
    struct fixture *fixture = *cmocka_state;
    struct doc opened;

    assert_int_equal(open_with(fixture, fixture->other, uid, &opened), ERR_UNAVAILABLE);
    assert_int_equal(open_with(fixture, fixture->key, stranger, &opened), ERR_CORRUPT);
}

TEST_WITH(an_object_shows_whether_one_key_encrypted_all_its_values, set_up, tear_down)
{
    struct fixture *fixture = *cmocka_state;
    struct doc mixed = fixture->object;
    struct tree tree;

    assert_true(secret_is_sealed(&fixture->sealed, seal_key_id(fixture->key)));
    assert_false(secret_is_sealed(&fixture->sealed, seal_key_id(fixture->other)));
    assert_false(secret_is_sealed(&fixture->object, seal_key_id(fixture->key)));
    tree_init(&tree, &fixture->arena);
    mixed = tree_shallow(&tree, &fixture->object);
    tree_set(&tree, &mixed, "data", *tree_at(&fixture->sealed, "data"));
    assert_false(secret_is_sealed(&mixed, seal_key_id(fixture->key)));
}

static const struct doc *original_of(const struct doc *object)
{
    return tree_at(object, "metadata.annotations.original");
}

TEST_WITH(any_annotation_is_encrypted, set_up, tear_down)
{
    struct fixture *fixture = *cmocka_state;
    const struct secret_keys keys = {.find = find_key, .data = fixture->key};
    const struct doc *object =
        yaml_doc("{metadata: {annotations: {original: hunter2}}, data: {a: aHVudGVyMg==}}");
    const uint8_t *id = seal_key_id(fixture->key);
    struct tree tree = {.arena = &fixture->arena};
    const enum builtin kinds[] = {KIND_SECRET, KIND_CONFIG_MAP};

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const struct schema_kind *kind = builtin_kind(kinds[i]);
        struct doc sealed, other;

        assert_int_equal(secret_close_any(kind, fixture->key, LEVEL_OLDEST, uid, object,
                             &fixture->arena, &sealed),
            ERR_OK);
        assert_int_equal(original_of(&sealed)->type, DOC_BINARY);
        assert_true(secret_is_sealed_any(kind, &sealed, id));
        assert_int_equal(
            secret_open_part(&keys, SECRET_METADATA, uid, &sealed, &fixture->arena, &other),
            ERR_OK);
        assert_true(doc_is_equal(original_of(&other), original_of(object)));
        assert_int_equal(secret_blank(&sealed, &fixture->arena, &other), ERR_OK);
        assert_true(text_is(doc_bytes(original_of(&other)), "{}"));

        /* As an earlier release stored it. */
        other = tree_shallow(&tree, object);
        tree_set(&tree, &other, "data", *tree_at(&sealed, "data"));
        assert_true(secret_has_plain_annotation(&other));
        assert_false(secret_has_plain_annotation(&sealed));
    }
}

#define EMPTY_SECRET                                                                               \
    "{metadata: {annotations: {original: password is hunter2, helm.sh/hook: test}}}"

TEST_WITH(a_secret_without_data_is_encrypted_as_in_the_golden_file, set_up, tear_down)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = ARENA_MAX};
    AUTO(buffer_deinit) struct buffer golden = golden_file_read("secret-annotations-15.bin");
    struct fixture *fixture = *cmocka_state;
    const struct doc *object = yaml_doc(EMPTY_SECRET);
    struct doc opened;

    assert_int_equal(
        secret_close(fixture->key, uid, object, &fixture->arena, &fixture->sealed), ERR_OK);
    assert_int_equal(doc_msgpack_encode(&fixture->sealed, DOC_WALK_AS_IS, &body), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&golden), buffer_bytes(&body)));
    assert_true(secret_is_sealed(&fixture->sealed, seal_key_id(fixture->key)));
    assert_false(secret_is_sealed(&fixture->sealed, seal_key_id(fixture->other)));
    assert_int_equal(open_with(fixture, fixture->key, uid, &opened), ERR_OK);
    assert_true(doc_is_equal(&opened, object));
}

/* A leader of the previous release would delete its key. */
TEST_WITH(a_secret_without_data_waits_for_the_level, set_up, tear_down)
{
    struct fixture *fixture = *cmocka_state;
    const struct doc *object = yaml_doc(EMPTY_SECRET);
    struct doc sealed;

    assert_int_equal(secret_close_any(builtin_kind(KIND_SECRET), fixture->key, LEVEL_0_12 - 1, uid,
                         object, &fixture->arena, &sealed),
        ERR_OK);
    assert_true(doc_is_equal(&sealed, object));
    assert_true(secret_is_sealed(&sealed, seal_key_id(fixture->key)));
}

TEST_WITH(all_but_public_annotations_get_a_placeholder, set_up, tear_down)
{
    struct fixture *fixture = *cmocka_state;
    const struct doc *object = yaml_doc(EMPTY_SECRET);
    struct doc blank, filled;

    assert_int_equal(secret_blank(object, &fixture->arena, &blank), ERR_OK);
    yaml_doc_assert(
        tree_at(&blank, "metadata.annotations"), "{original: '{}', helm.sh/hook: test}");
    assert_int_equal(secret_fill(&blank, object, &fixture->arena, &filled), ERR_OK);
    assert_true(doc_is_equal(&filled, object));
}

/* A fork gets placeholders, which are later replaced by the real values. */
TEST_WITH(placeholders_replace_values_until_they_are_filled_in, set_up, tear_down)
{
    struct fixture *fixture = *cmocka_state;
    struct doc blank, changed, filled;
    struct tree tree;

    tree_init(&tree, &fixture->arena);
    assert_int_equal(secret_blank(&fixture->sealed, &fixture->arena, &blank), ERR_OK);
    assert_memory_equal(doc_bytes(tree_at(&blank, "data.password")).base, "cmVwbGFjZWQ", 11);
    assert_memory_equal(doc_bytes(tree_at(&blank, "metadata.labels.app")).base, "db", 2);
    assert_int_equal(secret_fill(&blank, &fixture->object, &fixture->arena, &filled), ERR_OK);
    assert_true(doc_is_equal(&filled, &fixture->object));

    changed = tree_shallow(&tree, &blank);
    *tree_member(&changed, "data") = tree_shallow(&tree, tree_at(&blank, "data"));
    tree_set(&tree, tree_member(&changed, "data"), "password", doc_text("bmV3"));
    assert_int_equal(secret_fill(&changed, &fixture->object, &fixture->arena, &filled), ERR_OK);
    assert_memory_equal(doc_bytes(tree_at(&filled, "data.password")).base, "bmV3", 4);
    assert_true(doc_is_equal(tree_at(&filled, "data.odd"), tree_at(&fixture->object, "data.odd")));
    assert_int_equal(secret_fill(&blank, NULL, &fixture->arena, &filled), ERR_NOT_FOUND);
}

TEST(only_secrets_are_encrypted)
{
    assert_true(secret_has(builtin_kind(KIND_SECRET)));
    assert_false(secret_has(builtin_kind(KIND_CONFIG_MAP)));
}

TEST_WITH(strings_of_other_resources_are_encrypted_as_in_the_golden_file, set_up, tear_down)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = ARENA_MAX};
    AUTO(buffer_deinit) struct buffer golden = golden_file_read("encrypted-resource.bin");
    struct fixture *fixture = *cmocka_state;
    const struct schema_kind *kind = builtin_kind(KIND_CONFIG_MAP);
    const struct doc *object =
        yaml_doc("{spec: {hosts: [a.example], size: 3}, status: {phase: Ready, conditions: [{type: "
                 "Ready, message: all is well}]}}");
    struct doc opened;

    assert_int_equal(secret_close_any(kind, fixture->key, LEVEL_NEWEST, uid, object,
                         &fixture->arena, &fixture->sealed),
        ERR_OK);
    assert_int_equal(doc_msgpack_encode(&fixture->sealed, DOC_WALK_AS_IS, &body), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&golden), buffer_bytes(&body)));
    assert_true(secret_is_sealed_any(kind, &fixture->sealed, seal_key_id(fixture->key)));
    assert_false(secret_is_sealed_any(kind, &fixture->sealed, seal_key_id(fixture->other)));
    assert_false(secret_is_sealed_any(kind, object, seal_key_id(fixture->key)));
    assert_int_equal(open_with(fixture, fixture->other, uid, &opened), ERR_UNAVAILABLE);
    assert_int_equal(open_with(fixture, fixture->key, uid, &opened), ERR_OK);
    assert_true(doc_is_equal(&opened, object));
}
