/* SPDX-License-Identifier: Apache-2.0 */
/* Archives as skopeo writes them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/images/import_linux.h"
#include "base/auto.h"
#include "support/image_rig.h"

#define LATER_MS 1000000000 /* When no image is new any more. */

struct scene {
    struct image_rig rig;
    struct image_store *store;
    char archive[200];
    char imported[1024]; /* Names, a line each. */
    char id[128];
    struct error error;
};

static int open_scene(void **cmocka_state)
{
    static struct scene scene;
    static const char *const files[] = {"www/index.html", "v1\n", NULL};
    char reference[160];
    char dir[200];

    scene = (struct scene){0};
    image_rig_init(&scene.rig);
    image_rig_push(&scene.rig, "web", "1", files, NULL, reference);
    snprintf(dir, sizeof dir, "%s/store", scene.rig.dir);
    assert_int_equal(image_store_create(dir, &scene.store, &scene.error), ERR_OK);
    snprintf(scene.archive, sizeof scene.archive, "%s/archive.tar", scene.rig.dir);
    *cmocka_state = &scene;
    return 0;
}

static int close_scene(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;

    image_store_destroy(&scene->store);
    image_rig_deinit(&scene->rig);
    return 0;
}

static void on_imported(void *data, const char *name, const char *image_id)
{
    struct scene *scene = data;

    snprintf(scene->imported + strlen(scene->imported),
        sizeof scene->imported - strlen(scene->imported), "%s\n", name);
    snprintf(scene->id, sizeof scene->id, "%s", image_id);
}

static enum err import(struct scene *scene, const char *name)
{
    enum err err;

    scene->imported[0] = '\0';
    scene->error = (struct error){0};
    err = import_archive(scene->store, scene->archive, name, 1, on_imported, scene, &scene->error);
    if (err != ERR_OK) {
        print_message("%s\n", scene->error.text);
    }
    return err;
}

static void check_image(struct scene *scene)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct image_config config;
    char path[FOLDER_PATH_MAX];
    char file[FOLDER_PATH_MAX + 32];

    arena_init(&arena, 1 << 20);
    assert_int_equal(
        image_store_config(scene->store, scene->id, &arena, &config, &scene->error), ERR_OK);
    assert_int_equal(config.layers_count, 1);
    assert_int_equal(
        image_store_layer_path(scene->store, config.diff_ids, 0, path, &scene->error), ERR_OK);
    snprintf(file, sizeof file, "%s/www/index.html", path);
    assert_true(folder_has(file));
}

static void archives_of_both_forms_are_read(void **cmocka_state)
{
    static const char *const forms[] = {"docker-archive", "oci-archive"};
    static const char *const none[] = {NULL};
    struct scene *scene = *cmocka_state;

    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        image_rig_save(&scene->rig, "1", forms[i], scene->archive);
        assert_int_equal(import(scene, NULL), ERR_OK);
        assert_string_equal(scene->imported, "example.org/saved:1\n");
        check_image(scene);
        assert_int_equal(import(scene, "other.example/name"), ERR_OK);
        assert_string_equal(scene->imported, "other.example/name:latest\n");
        assert_int_equal(import(scene, "NOT A NAME"), ERR_INVALID);
        assert_int_equal(unlink(scene->archive), 0);
        assert_int_equal(
            image_store_prune(scene->store, none, LATER_MS, UINT64_MAX, &scene->error), ERR_OK);
    }
}

static void what_is_no_archive_is_refused(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;
    char script[800];

    assert_int_equal(import(scene, NULL), ERR_NOT_FOUND);
    snprintf(script, sizeof script, "tar -C / -cf %s etc/hostname", scene->archive);
    image_rig_run((const char *const[]){"sh", "-c", script, NULL});
    assert_int_equal(import(scene, NULL), ERR_UNSUPPORTED);
    snprintf(script, sizeof script, "echo 'no archive at all' > %s", scene->archive);
    image_rig_run((const char *const[]){"sh", "-c", script, NULL});
    assert_int_equal(import(scene, NULL), ERR_CORRUPT);
    /* Files that are asked for outside of the archive. */
    snprintf(script, sizeof script,
        "cd %s && mkdir evil && ln -s /etc/hostname evil/config.json && "
        "echo '[{\"Config\":\"config.json\",\"RepoTags\":[\"a:1\"],\"Layers\":[]}]' "
        "> evil/manifest.json && tar -C evil -cf %s . && rm -rf evil",
        scene->rig.dir, scene->archive);
    image_rig_run((const char *const[]){"sh", "-c", script, NULL});
    assert_int_equal(import(scene, NULL), ERR_NOT_FOUND);
    assert_int_equal(unlink(scene->archive), 0);
}

static void an_altered_configuration_or_manifest_is_refused(void **cmocka_state)
{
    static const char *const keys[] = {"diff_ids", "schemaVersion"};
    struct scene *scene = *cmocka_state;
    char script[800];

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        image_rig_save(&scene->rig, "1", "oci-archive", scene->archive);
        snprintf(script, sizeof script,
            "cd $(mktemp -dp %s) && tar xf ../archive.tar && "
            "echo >> $(grep -Il %s blobs/sha256/*) && tar cf ../archive.tar .",
            scene->rig.dir, keys[i]);
        image_rig_run((const char *const[]){"sh", "-c", script, NULL});
        assert_int_equal(import(scene, NULL), ERR_CORRUPT);
        assert_non_null(strstr(scene->error.text, "does not match its digest"));
        assert_int_equal(unlink(scene->archive), 0);
    }
}

static void one_word_names_a_repository_unless_it_is_a_version(void **cmocka_state)
{
    static const char *const words[] = {"vault", "v1.0", "3.19", "latest", ""};
    struct scene *scene = *cmocka_state;
    char script[800];

    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        image_rig_save(&scene->rig, "1", "oci-archive", scene->archive);
        snprintf(script, sizeof script,
            "cd $(mktemp -dp %s) && tar xf ../archive.tar && "
            "sed -i 's,example.org/saved:1,%s,' index.json && tar cf ../archive.tar .",
            scene->rig.dir, words[i]);
        image_rig_run((const char *const[]){"sh", "-c", script, NULL});
        assert_int_equal(import(scene, NULL), i == 0 ? ERR_OK : ERR_INVALID);
        assert_string_equal(scene->imported, i == 0 ? "docker.io/library/vault:latest\n" : "");
        assert_int_equal(unlink(scene->archive), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(archives_of_both_forms_are_read),
        cmocka_unit_test(one_word_names_a_repository_unless_it_is_a_version),
        cmocka_unit_test(what_is_no_archive_is_refused),
        cmocka_unit_test(an_altered_configuration_or_manifest_is_refused),
    };

    if (geteuid() != 0) {
        fprintf(stderr, "not root: layers cannot be unpacked, skipped\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, open_scene, close_scene);
}
