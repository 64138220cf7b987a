/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/reflector.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/auto.h"
#include "support/api_rig.h"
#include "support/repeated.h"

struct seen {
    int added, changed, gone, synced;
};

static void on_changed(
    void *data, struct bytes key, const struct doc *before, const struct doc *now)
{
    struct seen *seen = data;

    assert_true(key.size > 0);
    seen->added += before == NULL;
    seen->changed += before != NULL && now != NULL;
    seen->gone += now == NULL;
}

static void on_synced(void *data)
{
    ((struct seen *)data)->synced++;
}

static const struct reflector_hooks hooks = {.on_changed = on_changed, .on_synced = on_synced};

static void request(struct api_rig *rig, const char *method, const char *path, const char *body)
{
    struct api_answer answer;

    api_rig_request(rig, method, path,
        method[1] == 'A' ? "Content-Type: application/merge-patch+json\r\n"
                         : "Content-Type: application/json\r\n",
        bytes_of_string(body), &answer);
    assert_true(answer.code < 300);
    api_answer_deinit(&answer);
}

static void the_copy_follows_the_server(void **cmocka_state)
{
    struct api_rig rig;
    struct seen seen = {0};
    struct api_client *client;
    struct reflector *reflector;
    const char *address;
    const struct doc *object;

    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "one");
    api_rig_make_namespace(&rig, "two");
    address = front_address(rig.front);
    assert_int_equal(
        api_client_create(
            &(struct api_client_options){
                .env = rig.world.env, .agent = "test", .addresses = &address, .addresses_count = 1},
            &client),
        ERR_OK);
    assert_int_equal(reflector_create(&(struct reflector_options){.env = rig.world.env,
                                          .client = client,
                                          .path = "/api/v1/namespaces",
                                          .query = "fieldSelector=metadata.name!=two",
                                          .hooks = &hooks,
                                          .data = &seen},
                         &reflector),
        ERR_OK);
    posix_world_run_until(&rig.world, &seen.synced, 1);
    assert_int_equal(seen.added, 1);
    api_rig_make_namespace(&rig, "three");
    posix_world_run_until(&rig.world, &seen.added, 2);
    request(&rig, "PATCH", "/api/v1/namespaces/three", "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}");
    posix_world_run_until(&rig.world, &seen.changed, 1);
    object = reflector_get(reflector, "three");
    assert_true(
        bytes_are_equal(doc_bytes(doc_lookup(object, "metadata.labels.a")), bytes_of_string("b")));
    assert_null(reflector_get(reflector, "two"));
    assert_true(reflector_is_synced(reflector));
    reflector_destroy(&reflector);
    api_client_destroy(&client);
    api_rig_deinit(&rig);
}

static void configmap(struct api_rig *rig, const char *name)
{
    char body[128];

    snprintf(body, sizeof body, "{\"metadata\":{\"name\":\"%s\"}}", name);
    request(rig, "POST", "/api/v1/namespaces/one/configmaps", body);
}

static void what_is_deleted_goes_and_a_new_list_is_compared(void **cmocka_state)
{
    struct api_rig rig;
    struct seen seen = {0};
    struct api_client *client;
    struct reflector *reflector;
    struct bytes key;
    const struct doc *object;
    const char *address;
    uint32_t cursor = 0;

    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "one");
    configmap(&rig, "a");
    configmap(&rig, "b");
    address = front_address(rig.front);
    assert_int_equal(
        api_client_create(
            &(struct api_client_options){
                .env = rig.world.env, .agent = "test", .addresses = &address, .addresses_count = 1},
            &client),
        ERR_OK);
    assert_int_equal(reflector_create(&(struct reflector_options){.env = rig.world.env,
                                          .client = client,
                                          .path = "/api/v1/configmaps",
                                          .hooks = &hooks,
                                          .data = &seen},
                         &reflector),
        ERR_OK);
    posix_world_run_until(&rig.world, &seen.synced, 1);
    request(&rig, "DELETE", "/api/v1/namespaces/one/configmaps/a", "");
    posix_world_run_until(&rig.world, &seen.gone, 1);
    /* The server forgets its feed: watches are told 410, and the list tells the rest. */
    core_reset(rig.core);
    configmap(&rig, "c");
    posix_world_run_until(&rig.world, &seen.added, 3);
    assert_int_equal(seen.gone, 1);
    assert_true(reflector_next(reflector, &cursor, &key, &object));
    assert_true(bytes_are_equal(key, bytes_of_string("one/b")));
    assert_true(reflector_next(reflector, &cursor, &key, &object));
    assert_true(bytes_are_equal(key, bytes_of_string("one/c")));
    assert_false(reflector_next(reflector, &cursor, &key, &object));
    reflector_destroy(&reflector);
    api_client_destroy(&client);
    api_rig_deinit(&rig);
}

/* Control characters take six bytes each in JSON: together these exceed an answer's 64 MiB. */
static void lists_of_many_or_large_objects_come_in_pages(void **cmocka_state)
{
    enum { LARGE = 26, SMALL = REFLECTOR_PAGE_MAX + 1 };
    AUTO(arena_deinit) struct arena arena = {.size_max = 16 << 20};
    const char *large = repeated_text(
        &arena, "{'metadata':{'generateName':'large-'},'data':{'a':'<450000*\\u0001>'}}");
    struct api_rig rig;
    struct seen seen = {0};
    struct api_client *client;
    struct reflector *reflector;
    const char *address;

    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "one");
    for (int i = 0; i < LARGE + SMALL; i++) {
        char name[16];

        snprintf(name, sizeof name, "small-%d", i);
        if (i < LARGE) {
            request(&rig, "POST", "/api/v1/namespaces/one/configmaps", large);
        } else {
            configmap(&rig, name);
        }
    }
    address = front_address(rig.front);
    assert_int_equal(
        api_client_create(
            &(struct api_client_options){
                .env = rig.world.env, .agent = "test", .addresses = &address, .addresses_count = 1},
            &client),
        ERR_OK);
    assert_int_equal(reflector_create(&(struct reflector_options){.env = rig.world.env,
                                          .client = client,
                                          .path = "/api/v1/configmaps",
                                          .hooks = &hooks,
                                          .data = &seen},
                         &reflector),
        ERR_OK);
    for (int i = 0; i < 6000 && seen.synced == 0; i++) {
        api_rig_run_for(&rig, 100);
    }
    assert_int_equal(seen.synced, 1);
    assert_int_equal(seen.added, LARGE + SMALL);
    assert_int_equal(seen.changed + seen.gone, 0);
    reflector_destroy(&reflector);
    api_client_destroy(&client);
    api_rig_deinit(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_copy_follows_the_server),
        cmocka_unit_test(what_is_deleted_goes_and_a_new_list_is_compared),
        cmocka_unit_test(lists_of_many_or_large_objects_come_in_pages),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
