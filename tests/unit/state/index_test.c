/* SPDX-License-Identifier: Apache-2.0 */
#include "state/index.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/pack.h"
#include "base/text.h"
#include "base/uuid.h"
#include "support/dice.h"
#include "support/packed.h"

enum { NAMES = 60, OWNERS = 4, NODES = 3, STEPS = 5000 };

/* A map with its index. */
struct pair {
    struct object_map map;
    struct index index;
    uint64_t revision;
};

static void uid_of(unsigned owner, uint8_t out_uid[OBJECT_UID_SIZE])
{
    memset(out_uid, 0, OBJECT_UID_SIZE);
    out_uid[6] = 0x40;
    out_uid[8] = 0x80;
    out_uid[15] = (uint8_t)owner;
}

static void put(struct pair *pair, const char *resource, unsigned name, const char *body)
{
    AUTO(buffer_deinit) struct buffer buffer = {0};
    static const uint8_t uid[OBJECT_UID_SIZE] = {1};
    char text[16];
    struct object_key_bytes key;
    struct object_key parts;
    struct object *before, *after;

    buffer_init(&buffer, 1 << 16);
    (void)snprintf(text, sizeof text, "x%u", name);
    parts = strcmp(resource, "volumeattachments") == 0
                ? object_key_of("storage.k8s.io", resource, "", text)
                : object_key_of("", resource, "default", text);
    assert_int_equal(object_key_encode(&parts, &key), ERR_OK);
    pair->revision++;
    before = object_map_get(&pair->map, object_key_bytes_of(&key));
    after = body == NULL ? NULL
                         : object_create(&(struct object_parts){.key = object_key_bytes_of(&key),
                               .uid = uid,
                               .created_revision = before == NULL ? pair->revision
                                                                  : object_created_revision(before),
                               .revision = pair->revision,
                               .body = packed(&buffer, body)});
    index_change(&pair->index, before, after);
    if (after != NULL) {
        object_unref(object_map_put(&pair->map, after));
    } else if (before != NULL) {
        object_unref(object_map_delete(&pair->map, object_key_bytes_of(&key)));
    }
}

static void make_body(char *out_text, size_t size, unsigned owner, bool is_controller,
    unsigned second_owner, unsigned node)
{
    char uid[UUID_TEXT_SIZE + 1], second[UUID_TEXT_SIZE + 1];
    uint8_t bytes[OBJECT_UID_SIZE];

    uid_of(owner, bytes);
    uuid_write(bytes, uid);
    uid_of(second_owner, bytes);
    uuid_write(bytes, second);
    (void)snprintf(out_text, size,
        "{'metadata': {'ownerReferences': [{'uid': '%s', 'controller': %s}, {'uid': '%s'}]}, "
        "'spec': {'nodeName': '%s'}}",
        uid, is_controller ? "true" : "false", second,
        node == 0   ? ""
        : node == 1 ? "a"
                    : "ab");
}

static unsigned count_walk(struct index_walk walk)
{
    const struct object *object;
    uint64_t last = 0;
    unsigned found = 0;

    while ((object = index_walk_next(&walk)) != NULL) {
        assert_true(object_created_revision(object) > last);
        last = object_created_revision(object);
        found++;
    }
    assert_null(index_walk_next(&walk));
    return found;
}

static unsigned count(const struct pair *pair, enum index_by by, struct bytes value)
{
    struct index_walk walk;

    index_walk_init(&walk, &pair->index, &pair->map, by, value);
    return count_walk(walk);
}

static unsigned count_owned(const struct pair *pair, unsigned owner)
{
    const struct bytes namespace = bytes_of_string("default");
    uint8_t uid[OBJECT_UID_SIZE];
    struct index_walk walk;

    uid_of(owner, uid);
    index_walk_owned(&walk, &pair->index, &pair->map, uid, &namespace);
    return count_walk(walk);
}

static void deinit(struct pair *pair)
{
    index_deinit(&pair->index);
    object_map_deinit(&pair->map);
}

static void objects_are_found_by_owner_and_pods_by_node(void **cmocka_state)
{
    struct pair pair = {0};
    char body[512];

    (void)cmocka_state;
    make_body(body, sizeof body, 1, true, 2, 1);
    put(&pair, "pods", 1, body);
    put(&pair, "things", 1, body);
    make_body(body, sizeof body, 1, false, 1, 2);
    put(&pair, "pods", 2, body);
    put(&pair, "pods", 3, "{}");
    assert_int_equal(count_owned(&pair, 1), 3);
    assert_int_equal(count_owned(&pair, 2), 2);
    assert_int_equal(count_owned(&pair, 3), 0);
    assert_int_equal(count(&pair, INDEX_BY_NODE, bytes_of_string("a")), 1);
    assert_int_equal(count(&pair, INDEX_BY_NODE, bytes_of_string("ab")), 1);
    assert_int_equal(count(&pair, INDEX_BY_NODE, bytes_of_string("")), 1);
    assert_int_equal(count(&pair, INDEX_BY_NOBODY, bytes_of_string("default")), 2);
    assert_int_equal(count(&pair, INDEX_BY_NOBODY, bytes_of_string("defaul")), 0);
    put(&pair, "pods", 2, NULL);
    assert_int_equal(count_owned(&pair, 1), 2);
    assert_int_equal(count(&pair, INDEX_BY_NOBODY, bytes_of_string("default")), 1);
    deinit(&pair);
}

static void attachments_are_found_by_node_and_volume(void **cmocka_state)
{
    struct pair pair = {0};

    (void)cmocka_state;
    put(&pair, "volumeattachments", 1,
        "{'spec': {'nodeName': 'a', 'source': {'persistentVolumeName': 'v'}}}");
    put(&pair, "volumeattachments", 2,
        "{'spec': {'nodeName': 'b', 'source': {'persistentVolumeName': 'v'}}}");
    put(&pair, "volumeattachments", 3, "{'spec': {'nodeName': 'b', 'source': {}}}");
    assert_int_equal(count(&pair, INDEX_ATTACHED_TO, bytes_of_string("b")), 2);
    assert_int_equal(count(&pair, INDEX_ATTACHMENT_OF, bytes_of_string("v")), 2);
    assert_int_equal(count(&pair, INDEX_BY_NODE, bytes_of_string("b")), 0);
    put(&pair, "volumeattachments", 2, NULL);
    assert_int_equal(count(&pair, INDEX_ATTACHED_TO, bytes_of_string("b")), 1);
    assert_int_equal(count(&pair, INDEX_ATTACHMENT_OF, bytes_of_string("v")), 1);
    deinit(&pair);
}

static unsigned count_labelled(const struct pair *pair, const char *key, const char *value)
{
    uint8_t text[INDEX_LABEL_SIZE];

    return count(pair, INDEX_BY_LABEL,
        index_label(
            bytes_of_string("default"), bytes_of_string(key), bytes_of_string(value), text));
}

static void pods_and_services_are_found_by_labels(void **cmocka_state)
{
    struct pair pair = {0};
    uint8_t text[INDEX_LABEL_SIZE], other[INDEX_LABEL_SIZE];
    struct object_key parts = object_key_of("", "services", "default", "x9");
    struct object_key_bytes key;
    const struct object *service;
    struct bytes found;
    bool finds_pods;
    (void)cmocka_state;

    put(&pair, "pods", 1, "{'metadata': {'labels': {'app': 'web', 'tier': 'a'}}}");
    put(&pair, "pods", 2, "{'metadata': {'labels': {'app': 'web', 'pod-template-hash': '1'}}}");
    put(&pair, "services", 9, "{'spec': {'selector': {'tier': 'a', 'app': 'web'}}}");
    put(&pair, "services", 8, "{'spec': {'selector': {'pod-template-hash': '1'}}}");
    assert_int_equal(count_labelled(&pair, "app", "web"), 2);
    assert_int_equal(count_labelled(&pair, "tier", "a"), 1);
    assert_int_equal(count_labelled(&pair, "tier", "b"), 0);
    assert_int_equal(count_labelled(&pair, "pod-template-hash", "1"), 0);
    assert_int_equal(object_key_encode(&parts, &key), ERR_OK);
    service = object_map_get(&pair.map, object_key_bytes_of(&key));
    found = index_selector(service, text, &finds_pods);
    assert_true(finds_pods);
    assert_true(bytes_are_equal(found, index_label(bytes_of_string("default"),
                                           bytes_of_string("app"), bytes_of_string("web"), other)));
    put(&pair, "pods", 1, "{'metadata': {'labels': {'tier': 'a'}}}");
    assert_int_equal(count_labelled(&pair, "app", "web"), 1);
    deinit(&pair);
}

/* A pod with more labels than it is found by. */
static struct object *make_labelled(struct buffer *buffer)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1};
    struct object_key parts = object_key_of("", "pods", "default", "x1");
    struct object_key_bytes key;
    struct pack_writer writer;
    char name[8];

    assert_int_equal(object_key_encode(&parts, &key), ERR_OK);
    pack_writer_init(&writer, buffer);
    pack_write_map(&writer, 1);
    pack_write_str(&writer, bytes_of_string("metadata"));
    pack_write_map(&writer, 1);
    pack_write_str(&writer, bytes_of_string("labels"));
    pack_write_map(&writer, INDEX_LABELS_MAX + 1);
    for (unsigned i = 0; i <= INDEX_LABELS_MAX; i++) {
        (void)snprintf(name, sizeof name, "l%u", i);
        pack_write_str(&writer, bytes_of_string(name));
        pack_write_str(&writer, bytes_of_string("x"));
    }
    return object_create(&(struct object_parts){.key = object_key_bytes_of(&key),
        .uid = uid,
        .created_revision = 1,
        .revision = 1,
        .body = buffer_bytes(buffer)});
}

static void a_pod_with_very_many_labels_is_always_found(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer buffer = {0};
    struct pair pair = {0};
    struct object *pod;
    uint8_t text[INDEX_LABEL_SIZE];
    (void)cmocka_state;

    buffer_init(&buffer, 1 << 16);
    pod = make_labelled(&buffer);
    index_change(&pair.index, NULL, pod);
    assert_null(object_map_put(&pair.map, pod));
    assert_int_equal(count_labelled(&pair, "l1", "x"), 0);
    assert_int_equal(
        count(&pair, INDEX_BY_LABEL, index_labels_all(bytes_of_string("default"), text)), 1);
    deinit(&pair);
}

static void pods_that_wait_are_found_by_priority_then_by_age(void **cmocka_state)
{
    static const char *const bodies[] = {"{}", "{'spec': {'priority': 7}}",
        "{'spec': {'priority': -5}}", "{'spec': {'priority': 7}}", "{'spec': {'nodeName': 'a'}}",
        "{'spec': {'schedulingGates': [{}]}}", "{'metadata': {'deletionTimestamp': 'now'}}",
        "{'status': {'phase': 'Failed'}}"};
    static const char *const wanted[] = {"x1", "x3", "x0", "x2"};
    struct pair pair = {0};
    struct index_walk walk;
    const struct object *object;
    unsigned found = 0;

    (void)cmocka_state;
    for (unsigned i = 0; i < sizeof bodies / sizeof *bodies; i++) {
        put(&pair, "pods", i, bodies[i]);
    }
    index_walk_init(&walk, &pair.index, &pair.map, INDEX_WAITING, bytes_of(NULL, 0));
    while ((object = index_walk_next(&walk)) != NULL) {
        struct object_key key;

        assert_int_equal(object_key_decode(object_key_encoded(object), &key), ERR_OK);
        assert_true(found < 4 && text_is(key.name, wanted[found]));
        found++;
    }
    assert_int_equal(found, 4);
    assert_null(index_walk_next(&walk));
    deinit(&pair);
}

static void a_value_that_is_too_long_finds_nothing(void **cmocka_state)
{
    struct pair pair = {0};
    char name[OBJECT_KEY_NAME_MAX + 2];

    (void)cmocka_state;
    put(&pair, "pods", 3, "{}");
    memset(name, 'x', sizeof name);
    assert_int_equal(count(&pair, INDEX_BY_NODE, bytes_of(name, sizeof name)), 0);
    deinit(&pair);
}

/* What the index finds, and what a rebuilt one does, is what looking at every object finds. */
static void check_same(const struct pair *pair)
{
    struct pair again = {.map = pair->map};
    static const char *const nodes[NODES] = {"", "a", "ab"};

    index_rebuild(&again.index, &pair->map);
    assert_int_equal(again.index.map.count, pair->index.map.count);
    for (unsigned i = 0; i < OWNERS; i++) {
        assert_int_equal(count_owned(&again, i), count_owned(pair, i));
    }
    for (unsigned i = 0; i < NODES; i++) {
        struct bytes node = bytes_of_string(nodes[i]);
        assert_int_equal(count(&again, INDEX_BY_NODE, node), count(pair, INDEX_BY_NODE, node));
    }
    object_map_verify(&pair->index.map);
    index_deinit(&again.index);
}

static void an_index_that_follows_changes_is_the_rebuilt_one(void **cmocka_state)
{
    struct dice dice = dice_start("index", 3);
    struct pair pair = {0};

    (void)cmocka_state;
    for (unsigned i = 0; i < STEPS; i++) {
        char body[512];
        unsigned name = (unsigned)dice_below(&dice, NAMES);
        const char *resource = dice_below(&dice, 3) == 0 ? "things" : "pods";
        make_body(body, sizeof body, (unsigned)dice_below(&dice, OWNERS), dice_below(&dice, 2) == 0,
            (unsigned)dice_below(&dice, OWNERS), (unsigned)dice_below(&dice, NODES));
        put(&pair, resource, name, dice_below(&dice, 4) == 0 ? NULL : body);
        if (i % 100 == 0) {
            check_same(&pair);
        }
    }
    check_same(&pair);
    deinit(&pair);
}

/* As in the data directory of a takeover by 0.5.0, after etcd created them in one transaction. */
static void objects_may_share_their_creation_revision(void **cmocka_state)
{
    static const char *const bodies[][2] = {{"pods", "{'spec': {'nodeName': 'a'}}"},
        {"services", "{'spec': {'selector': {'a': 'b'}}}"}};

    (void)cmocka_state;
    for (size_t i = 0; i < 2; i++) {
        struct pair shared = {0}, distinct = {0};

        for (unsigned name = 0; name < 3; name++) {
            shared.revision = 0;
            put(&shared, bodies[i][0], name, bodies[i][1]);
            put(&distinct, bodies[i][0], name, bodies[i][1]);
        }
        assert_int_equal(shared.index.map.count, distinct.index.map.count);
        for (unsigned name = 0; name < 3; name++) {
            put(&shared, bodies[i][0], name, NULL);
        }
        assert_int_equal(shared.index.map.count, 0);
        deinit(&shared);
        deinit(&distinct);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(objects_are_found_by_owner_and_pods_by_node),
        cmocka_unit_test(attachments_are_found_by_node_and_volume),
        cmocka_unit_test(pods_and_services_are_found_by_labels),
        cmocka_unit_test(a_pod_with_very_many_labels_is_always_found),
        cmocka_unit_test(pods_that_wait_are_found_by_priority_then_by_age),
        cmocka_unit_test(objects_may_share_their_creation_revision),
        cmocka_unit_test(a_value_that_is_too_long_finds_nothing),
        cmocka_unit_test(an_index_that_follows_changes_is_the_rebuilt_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
