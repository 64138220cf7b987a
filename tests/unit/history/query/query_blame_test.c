/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/sha256.h"
#include "base/text.h"
#include "history/query/query_blame.h"
#include "history/replay/index/log_index.h"
#include "schema/builtin.h"
#include "schema/tree.h"
#include "state/object_doc.h"
#include "support/diff_rig.h"
#include "support/history_rig.h"
#include "support/packed.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

enum { PATCHES = 1000, USERS = 50, ASKED_EVERY = 250, LEAVES_MAX = 4096 };

static struct history_rig past;

static int set_up(void **cmocka_state)
{
    history_rig_init(&past);
    *cmocka_state = diff_rig_create();
    return 0;
}

static int tear_down(void **cmocka_state)
{
    diff_rig_destroy(*cmocka_state);
    history_rig_deinit(&past);
    return 0;
}

static struct object_key_bytes deployment(void)
{
    const struct object_key key = object_key_of("apps", "deployments", "default", "web");
    struct object_key_bytes encoded;

    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    return encoded;
}

/* Write `doc` as the object's new version. */
static void write(struct diff_rig *rig, const struct doc *doc)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    struct operation operation = operation_put("web", ANY_REVISION, bytes_of(NULL, 0));

    operation.key = object_key_of("apps", "deployments", "default", "web");
    assert_int_equal(object_doc_pack(doc, &rig->arena, &body), ERR_OK);
    operation.payload = buffer_bytes(&body);
    assert_int_equal(history_rig_write(&past, &operation, 1), ERR_OK);
}

static struct doc blame(struct diff_rig *rig, unsigned flags)
{
    const struct history_query history_query = {.log = &past.log, .flags = flags};
    struct object_key_bytes key = deployment();
    struct doc answer;

    assert_int_equal(
        query_blame_run(&history_query, object_key_bytes_of(&key), 0, &rig->arena, &answer),
        ERR_OK);
    return answer;
}

/* -- Many users -------------------------------------------------------------------------------- */

/* The test's own record of one field, to compare with blame. */
struct leaf {
    char path[512];
    uint8_t value[SHA256_SIZE]; /* Hash of its JSON. */
    uint64_t revision;          /* The revision that set this value. */
    bool is_there;
};

static struct leaf leaves[LEAVES_MAX];
static unsigned leaves_count;

static struct leaf *leaf_at(struct bytes path)
{
    for (unsigned i = 0; i < leaves_count; i++) {
        if (text_is(path, leaves[i].path)) {
            return &leaves[i];
        }
    }
    assert_true(leaves_count < LEAVES_MAX && path.size < sizeof leaves->path);
    memcpy(leaves[leaves_count].path, path.base, path.size);
    return &leaves[leaves_count++];
}

static void note(struct diff_rig *rig, const struct doc *doc, uint64_t revision)
{
    struct diff all = {0};

    diff_find(
        &rig->tree, builtin_kind(KIND_DEPLOYMENT), NULL, doc, DIFF_LEAVES | DIFF_STATUS, &all);
    for (unsigned i = 0; i < leaves_count; i++) {
        leaves[i].is_there = false;
    }
    for (uint32_t i = 0; i < all.count; i++) {
        AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 20};
        uint8_t value[SHA256_SIZE];
        struct leaf *leaf = leaf_at(all.fields[i].path);
        assert_int_equal(doc_json_encode(all.fields[i].after, DOC_JSON_CANONICAL, &text), ERR_OK);
        sha256_of(buffer_bytes(&text), value);
        if (memcmp(value, leaf->value, sizeof value) != 0 || leaf->revision == 0) {
            memcpy(leaf->value, value, sizeof value);
            leaf->revision = revision;
        }
        leaf->is_there = true;
    }
    for (unsigned i = 0; i < leaves_count; i++) {
        leaves[i].revision = leaves[i].is_there ? leaves[i].revision : 0;
    }
}

static void check(struct diff_rig *rig)
{
    struct doc answer = blame(rig, 0);
    const struct doc *items = doc_get(&answer, bytes_of_string("items"));
    unsigned there = 0;

    for (uint32_t i = 0; i < items->count; i++) {
        const struct doc *who = doc_get(&items->elements[i], bytes_of_string("who"));
        const struct leaf *leaf = leaf_at(tree_text(&items->elements[i], "path"));
        char user[16];
        snprintf(user, sizeof user, "user%d", (int)(leaf->revision % USERS));
        if ((uint64_t)tree_int(who, "revision") != leaf->revision) {
            fail_msg("%s was set by %llu, not by %lld", leaf->path,
                (unsigned long long)leaf->revision, (long long)tree_int(who, "revision"));
        }
        assert_true(text_is(tree_text(who, "user"), user));
    }
    for (unsigned i = 0; i < leaves_count; i++) {
        there += leaves[i].is_there;
    }
    assert_int_equal(items->count, there);
}

TEST_WITH(a_field_is_blamed_only_on_its_writer, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    struct dice dice = dice_start("record/lineage_blame", 31);
    struct wire_vector vector;
    AUTO(arena_deinit) struct arena kept = {.size_max = 1 << 30};
    struct doc doc;

    wire_vector_load(&vector, "502-kind-deployment-get", &kept);
    doc = *vector.response;
    leaves_count = 0;
    for (int i = 0; i < PATCHES; i++) {
        char user[16];
        struct doc next = diff_rig_change(rig, &dice, &doc, 1 + (unsigned)dice_below(&dice, 3));
        /* Stored objects omit the fields that their key already holds. */
        snprintf(user, sizeof user, "user%d", (int)(past.revision_next % USERS));
        past.user = user;
        if (doc_get(&next, bytes_of_string("spec")) == NULL || next.count > 8) {
            next = *vector.response;
        }
        write(rig, &next);
        note(rig, &next, past.revision_next - 1);
        assert_int_equal(doc_copy(&next, &kept, &doc), ERR_OK);
        if (i % ASKED_EVERY == 0) {
            check(rig);
        }
        diff_rig_reset(rig);
    }
    check(rig);
}

/* -- Special cases ----------------------------------------------------------------------------- */

static void assert_who(
    const struct doc *answer, const char *path, const char *key, const char *expected)
{
    const struct doc *items = doc_get(answer, bytes_of_string("items"));

    for (uint32_t i = 0; i < tree_count(items); i++) {
        if (text_is(tree_text(&items->elements[i], "path"), path)) {
            struct bytes text =
                tree_text(doc_get(&items->elements[i], bytes_of_string("who")), key);
            if (!text_is(text, expected)) {
                fail_msg("%s: %s is %.*s, not %s", path, key, TEXT_OF(text), expected);
            }
            return;
        }
    }
    fail_msg("no %s", path);
}

static void put(struct diff_rig *rig, const char *user, const char *json)
{
    struct doc doc = diff_rig_parse(rig, json);

    past.user = user;
    write(rig, &doc);
}

TEST_WITH(setting_the_same_value_keeps_the_original_author, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    struct doc answer;

    put(rig, "ann", "{\"spec\":{\"replicas\":1,\"paused\":true}}");
    put(rig, "bob", "{\"spec\":{\"replicas\":2,\"paused\":true}}");
    put(rig, "cem", "{\"spec\":{\"replicas\":2,\"paused\":true,\"minReadySeconds\":5}}");
    answer = blame(rig, 0);
    assert_who(&answer, "spec.replicas", "user", "bob");
    assert_who(&answer, "spec.paused", "user", "ann");
    assert_who(&answer, "spec.minReadySeconds", "user", "cem");
}

TEST_WITH(a_deleted_object_is_shown_in_its_last_version, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    struct operation operation = operation_delete("web", ANY_REVISION);
    struct doc answer;

    put(rig, "ann", "{\"spec\":{\"replicas\":1}}");
    operation.key = object_key_of("apps", "deployments", "default", "web");
    past.user = "bob";
    assert_int_equal(history_rig_write(&past, &operation, 1), ERR_OK);
    answer = blame(rig, 0);
    assert_who(&answer, "spec.replicas", "user", "ann");
    assert_true(text_is(tree_text(doc_get(&answer, bytes_of_string("deleted")), "user"), "bob"));
}

TEST_WITH(fields_older_than_the_log_are_blamed_on_their_field_manager, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    struct doc answer;

    put(rig, "ann",
        "{\"metadata\":{\"managedFields\":[{\"manager\":\"kubectl\",\"operation\":\"Update\","
        "\"time\":\"2026-01-02T03:04:05Z\",\"fieldsType\":\"FieldsV1\","
        "\"fieldsV1\":{\"f:spec\":{\"f:replicas\":{}}}}]},"
        "\"spec\":{\"replicas\":1,\"paused\":true}}");
    history_rig_image(&past);
    (void)history_rig_put(&past, "other", "{'k': 1}");
    history_rig_trim(&past, 2);
    answer = blame(rig, 0);
    assert_who(&answer, "spec.replicas", "user", "kubectl");
    assert_who(&answer, "spec.replicas", "authorSource", "fieldManager");
    assert_who(&answer, "spec.replicas", "managerTime", "2026-01-02T03:04:05Z");
    assert_who(&answer, "spec.replicas", "time", "");
    assert_who(&answer, "spec.paused", "user", "");
}

static uint64_t edit(const char *text)
{
    AUTO(buffer_deinit) struct buffer delta = {.size_max = 1000};
    struct operation operation = operation_delta("web", ANY_REVISION, packed(&delta, text));

    operation.key = object_key_of("apps", "deployments", "default", "web");
    assert_int_equal(history_rig_write(&past, &operation, 1), ERR_OK);
    return past.changes.items[0].revision;
}

static void update_often(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        (void)edit(i % 2 == 0 ? "{'status': [2, {'readyReplicas': [1, 1]}]}"
                              : "{'status': [2, {'readyReplicas': [1, 2]}]}");
    }
}

static int64_t revision_of_field(const struct doc *answer, const char *path)
{
    const struct doc *items = tree_at(answer, "items");

    for (uint32_t i = 0; i < tree_count(items); i++) {
        if (text_is(tree_text(&items->elements[i], "path"), path)) {
            return tree_int(tree_at(&items->elements[i], "who"), "revision");
        }
    }
    return 0;
}

TEST_WITH(a_rare_status_update_is_found_among_frequent_ones, set_up, tear_down)
{
    const struct doc empty = doc_object();
    uint64_t whole, rare;

    history_rig_begin_batch(&past);
    write(*cmocka_state, &empty);
    whole = edit("{'status': [1, {'replicas': 1, 'updatedReplicas': 1}]}");
    update_often(1000);
    rare = edit("{'status': [2, {'replicas': [1, 2]}]}");
    update_often(LOG_INDEX_ENTRIES);
    history_rig_end_batch(&past);
    for (int unindexed = 1; unindexed >= 0; unindexed--) {
        const struct doc answer = blame(*cmocka_state, 0);

        assert_int_equal(revision_of_field(&answer, "status.updatedReplicas"), whole);
        assert_int_equal(revision_of_field(&answer, "status.replicas"), rare);
        assert_int_equal(
            revision_of_field(&answer, "status.readyReplicas"), rare + LOG_INDEX_ENTRIES);
        assert_int_equal(history_rig_log_index(&past), unindexed);
    }
}
