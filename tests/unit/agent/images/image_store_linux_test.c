/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/images/image_store_linux.h"
#include "base/auto.h"

/* printf '{}' | sha256sum */
#define EMPTY_ID "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a"

struct scene {
    char dir[64];
    struct image_store *store;
    struct error error;
};

static int open_scene(void **cmocka_state)
{
    static struct scene scene;

    scene = (struct scene){0};
    snprintf(scene.dir, sizeof scene.dir, "/tmp/reckon-store-XXXXXX");
    assert_non_null(mkdtemp(scene.dir));
    assert_int_equal(image_store_create(scene.dir, &scene.store, &scene.error), ERR_OK);
    *cmocka_state = &scene;
    return 0;
}

static int close_scene(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;

    image_store_destroy(&scene->store);
    return folder_remove(scene->dir, &scene->error) != ERR_OK;
}

static void blobs_are_verified(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct scene *scene = *cmocka_state;
    struct image_config config;
    char path[FOLDER_PATH_MAX];

    arena_init(&arena, 1 << 20);
    assert_int_equal(
        image_store_put_blob(scene->store, EMPTY_ID, bytes_of_string("{ }"), &scene->error),
        ERR_CORRUPT);
    assert_false(image_store_has_blob(scene->store, EMPTY_ID));
    assert_int_equal(
        image_store_put_blob(scene->store, EMPTY_ID, bytes_of_string("{}"), &scene->error), ERR_OK);
    assert_int_equal(
        image_store_config(scene->store, EMPTY_ID, &arena, &config, &scene->error), ERR_OK);
    snprintf(path, sizeof path, "%s/blobs/%s", scene->dir, strchr(EMPTY_ID, ':') + 1);
    assert_int_equal(folder_write(path, bytes_of_string("[]"), 0600, false, &scene->error), ERR_OK);
    assert_int_equal(
        image_store_config(scene->store, EMPTY_ID, &arena, &config, &scene->error), ERR_CORRUPT);
    assert_int_equal(
        image_store_put_blob(scene->store, "../x", bytes_of_string("{}"), &scene->error),
        ERR_INVALID);
}

static void names_are_given_and_taken(void **cmocka_state)
{
    static const char *const layers[] = {NULL};
    AUTO(arena_deinit) struct arena arena = {0};
    struct scene *scene = *cmocka_state;
    struct image_record record = {.id = EMPTY_ID, .layers = layers, .size = 2, .used_ms = 1};
    struct image_record found;
    struct reference reference;

    arena_init(&arena, 1 << 20);
    assert_int_equal(
        reference_parse(bytes_of_string("a.example/x"), &reference, &scene->error), ERR_OK);
    assert_int_equal(
        image_store_find(scene->store, &reference, &arena, &found, &scene->error), ERR_NOT_FOUND);
    assert_int_equal(
        image_store_add(scene->store, &record, "a.example/x:latest", NULL, &scene->error), ERR_OK);
    assert_int_equal(
        image_store_find(scene->store, &reference, &arena, &found, &scene->error), ERR_OK);
    assert_string_equal(found.id, EMPTY_ID);
    assert_int_equal(image_store_untag(scene->store, "a.example/x:latest", &scene->error), ERR_OK);
    assert_int_equal(
        image_store_untag(scene->store, "a.example/x:latest", &scene->error), ERR_NOT_FOUND);
    assert_int_equal(
        image_store_find_id(scene->store, EMPTY_ID, &arena, &found, &scene->error), ERR_NOT_FOUND);
}

/* Write an index of `count` images with `names` names each. The first was used longest ago. */
static void fill_index(struct scene *scene, unsigned count, unsigned names)
{
    char path[FOLDER_PATH_MAX];
    FILE *file;

    snprintf(path, sizeof path, "%s/index.json", scene->dir);
    file = fopen(path, "we");
    assert_non_null(file);
    fprintf(file, "{\"images\":[");
    for (unsigned i = 0; i < count; i++) {
        fprintf(file,
            "%s{\"id\":\"sha256:%064x\",\"size\":1,\"usedMs\":%u,\"imported\":%s,"
            "\"digests\":[\"a.test/b@sha256:%064x\"],\"names\":[",
            i > 0 ? "," : "", i, i + 1, i == 1 ? "true" : "false", i);
        for (unsigned k = 0; k < names; k++) {
            fprintf(file, "%s\"a.test/b:%0100u-%u\"", k > 0 ? "," : "", i, k);
        }
        fprintf(file, "]}");
    }
    fprintf(file, "]}");
    assert_int_equal(fclose(file), 0);
}

/* Pull one more image, and collect garbage with the first image in use and the second pinned. */
static size_t count_kept(struct scene *scene)
{
    static const char *const layers[] = {NULL};
    const uint64_t now_ms = 10 * (uint64_t)IMAGE_STORE_IDLE_MS;
    const struct image_record record = {.id = EMPTY_ID, .layers = layers, .used_ms = now_ms};
    AUTO(arena_deinit) struct arena arena = {.size_max = 64 << 20};
    struct image_index index;
    char ids[3][REFERENCE_DIGEST_SIZE + 1];

    for (unsigned i = 0; i < 3; i++) {
        snprintf(ids[i], sizeof ids[i], "sha256:%064x", i);
    }
    assert_int_equal(
        image_store_add(scene->store, &record, "a.test/c:1", NULL, &scene->error), ERR_OK);
    assert_int_equal(image_store_prune(scene->store, (const char *const[]){ids[0], NULL}, now_ms, 0,
                         &scene->error),
        ERR_OK);
    assert_int_equal(image_store_index(scene->store, &arena, &index, &scene->error), ERR_OK);
    assert_non_null(image_index_find_id(&index, EMPTY_ID));
    assert_non_null(image_index_find_id(&index, ids[0]));
    assert_non_null(image_index_find_id(&index, ids[1]));
    assert_null(image_index_find_id(&index, ids[2]));
    return index.count;
}

static void a_full_index_takes_new_images_and_loses_the_oldest(void **cmocka_state)
{
    fill_index(*cmocka_state, 4096, 1);
    assert_int_equal(count_kept(*cmocka_state), 4000);
    fill_index(*cmocka_state, 36, 2000);
    assert_in_range(count_kept(*cmocka_state), 32, 35);
}

static void what_a_crash_left_is_swept_away(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;
    AUTO(folder_close) int inside = -1;
    char path[FOLDER_PATH_MAX];

    snprintf(path, sizeof path, "%s/work/left/over", scene->dir);
    assert_int_equal(folder_make(path, &scene->error), ERR_OK);
    assert_int_equal(image_store_enter(scene->store, &inside, &scene->error), ERR_OK);
    image_store_destroy(&scene->store);
    assert_int_equal(image_store_create(scene->dir, &scene->store, &scene->error), ERR_OK);
    assert_true(folder_has(path)); /* Somebody is inside: it may be theirs. */
    folder_close(&inside);
    image_store_destroy(&scene->store);
    assert_int_equal(image_store_create(scene->dir, &scene->store, &scene->error), ERR_OK);
    assert_false(folder_has(path));
}

static void a_part_keeps_what_came(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;
    char text[4] = "";
    int fd = -1;

    assert_int_equal(image_store_open_part(scene->store, EMPTY_ID, &fd, &scene->error), ERR_OK);
    assert_int_equal(write(fd, "abc", 3), 3);
    folder_close(&fd);
    assert_int_equal(image_store_open_part(scene->store, EMPTY_ID, &fd, &scene->error), ERR_OK);
    assert_int_equal(read(fd, text, 4), 3);
    folder_close(&fd);
    image_store_drop_part(scene->store, EMPTY_ID);
    assert_int_equal(image_store_open_part(scene->store, EMPTY_ID, &fd, &scene->error), ERR_OK);
    assert_int_equal(read(fd, text, 4), 0);
    folder_close(&fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_full_index_takes_new_images_and_loses_the_oldest, open_scene, close_scene),
        cmocka_unit_test_setup_teardown(blobs_are_verified, open_scene, close_scene),
        cmocka_unit_test_setup_teardown(names_are_given_and_taken, open_scene, close_scene),
        cmocka_unit_test_setup_teardown(what_a_crash_left_is_swept_away, open_scene, close_scene),
        cmocka_unit_test_setup_teardown(a_part_keeps_what_came, open_scene, close_scene),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
