/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "support/image_rig.h"
#include "support/reckon_rig.h"

static struct reckon_rig rig;

static void images_come_and_go(void **cmocka_state)
{
    struct image_rig images;
    char reference[160];
    char archive[200];
    char data[200];
    (void)cmocka_state;

    image_rig_init(&images);
    image_rig_push(&images, "web", "1", NULL, NULL, reference);
    snprintf(data, sizeof data, "%s/node", images.dir);
    snprintf(archive, sizeof archive, "%s/archive.tar", images.dir);
    image_rig_save(&images, "1", "oci-archive", archive);

    assert_int_equal(reckon_rig_run(&rig, "image", "pull", reference, "--data", data, NULL), 0);
    assert_non_null(strstr(rig.out, "@sha256:"));
    assert_int_equal(reckon_rig_run(&rig, "image", "import", archive, "--data", data, NULL), 0);
    assert_non_null(strstr(rig.out, "example.org/saved:1 sha256:"));
    assert_int_equal(
        reckon_rig_run(&rig, "image", "import", archive, "own.example/x:2", "--data", data, NULL),
        0);
    assert_int_equal(reckon_rig_run(&rig, "image", "ls", "--data", data, NULL), 0);
    assert_non_null(strstr(rig.out, reference));
    assert_non_null(strstr(rig.out, "example.org/saved:1 "));
    assert_non_null(strstr(rig.out, "own.example/x:2 "));
    assert_int_equal(reckon_rig_run(&rig, "image", "ls", "--json", "--data", data, NULL), 0);
    assert_non_null(strstr(rig.out, "\"names\":["));
    assert_int_equal(
        reckon_rig_run(&rig, "image", "rm", "own.example/x:2", "--data", data, NULL), 0);
    assert_int_equal(
        reckon_rig_run(&rig, "image", "rm", "own.example/x:2", "--data", data, NULL), 1);
    assert_non_null(strstr(rig.err, "image own.example/x:2 is not present"));
    assert_int_equal(reckon_rig_run(&rig, "image", "ls", "--data", data, NULL), 0);
    assert_null(strstr(rig.out, "own.example/x:2"));
    image_rig_deinit(&images);
}

static void a_look_at_no_node_leaves_nothing_behind(void **cmocka_state)
{
    char data[200];
    (void)cmocka_state;

    snprintf(data, sizeof data, "%s/mistyped", rig.dir);
    assert_int_equal(reckon_rig_run(&rig, "image", "ls", "--data", data, NULL), 1);
    assert_non_null(strstr(rig.err, "mistyped has no images: is it the data directory of a node?"));
    assert_int_equal(reckon_rig_run(&rig, "image", "rm", "a:1", "--data", data, NULL), 1);
    assert_int_not_equal(access(data, F_OK), 0);
}

/* The rig's registry speaks no TLS; only at 127.0.0.1 that goes without saying. */
static void a_registry_may_be_asked_without_tls(void **cmocka_state)
{
    struct image_rig images;
    char reference[160], elsewhere[170], registries[170];
    (void)cmocka_state;

    image_rig_init(&images);
    image_rig_push(&images, "web", "1", NULL, NULL, reference);
    snprintf(elsewhere, sizeof elsewhere, "0.0.0.0%s", strchr(reference, ':'));
    snprintf(registries, sizeof registries, "other,%.*s", (int)strcspn(elsewhere, "/"), elsewhere);
    assert_int_equal(
        reckon_rig_run(&rig, "image", "pull", elsewhere, "--data", images.dir, NULL), 1);
    assert_non_null(strstr(rig.err, "https://0.0.0.0:"));
    assert_int_equal(reckon_rig_run(&rig, "image", "pull", elsewhere, "--data", images.dir,
                         "--insecure-registry", registries, NULL),
        0);
    image_rig_deinit(&images);
}

/* Only the file that is named counts, not what docker login has left in the home directory. */
static void a_private_image_comes_with_the_credentials_of_a_file(void **cmocka_state)
{
    struct image_rig images;
    char reference[160], path[200], data[200], script[600];
    (void)cmocka_state;

    image_rig_init(&images);
    image_rig_push(&images, "web", "1", NULL, NULL, reference);
    image_rig_guard(&images);
    snprintf(reference, sizeof reference, "%s/web:1", images.guarded.address);
    snprintf(path, sizeof path, "%s/config.json", images.dir);
    snprintf(data, sizeof data, "%s/node", images.dir);
    snprintf(script, sizeof script,
        "echo '{\"auths\":{\"%s\":{\"auth\":\"dXNlcjpzZWNyZXQ=\"}}}' > %s", images.guarded.address,
        path);
    image_rig_run((const char *const[]){"sh", "-c", script, NULL});

    assert_int_equal(reckon_rig_run(&rig, "image", "pull", reference, "--data", data, NULL), 1);
    assert_non_null(strstr(rig.err, "without credentials: registry"));
    assert_non_null(strstr(rig.err, "responded with 401"));
    assert_int_equal(reckon_rig_run(&rig, "image", "pull", reference, "--data", data,
                         "--docker-config", path, NULL),
        0);
    assert_non_null(strstr(rig.out, "/web@sha256:"));
    snprintf(script, sizeof script, "echo secret > %s", path);
    image_rig_run((const char *const[]){"sh", "-c", script, NULL});
    assert_int_equal(reckon_rig_run(&rig, "image", "pull", reference, "--data", data,
                         "--docker-config", path, NULL),
        1);
    assert_non_null(strstr(rig.err, "config.json: not JSON"));
    assert_null(strstr(rig.err, "secret"));
    assert_int_equal(reckon_rig_run(&rig, "image", "pull", reference, "--data", data,
                         "--docker-config", "/no/such/file", NULL),
        1);
    assert_non_null(strstr(rig.err, "/no/such/file"));
    image_rig_deinit(&images);
}

static void what_is_missing_is_told(void **cmocka_state)
{
    (void)cmocka_state;

    assert_int_equal(reckon_rig_run(&rig, "image", "ls", NULL), 2);
    assert_non_null(strstr(rig.err, "--data"));
    assert_int_equal(reckon_rig_run(&rig, "image", "pull", "A", "--data", rig.dir, NULL), 2);
    assert_non_null(strstr(rig.err, "invalid image reference"));
    assert_int_equal(reckon_rig_run(&rig, "image", "pull", "\033[2J", "--data", rig.dir, NULL), 2);
    assert_non_null(strstr(rig.err, "\\u001b[2J"));
    assert_null(strchr(rig.err, '\033'));
    assert_int_equal(
        reckon_rig_run(&rig, "image", "import", "/no/such/file", "--data", rig.dir, NULL), 1);
    assert_non_null(strstr(rig.err, "/no/such/file"));
}

static int open_rig(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    return 0;
}

static int close_rig(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(images_come_and_go),
        cmocka_unit_test(a_look_at_no_node_leaves_nothing_behind),
        cmocka_unit_test(a_registry_may_be_asked_without_tls),
        cmocka_unit_test(a_private_image_comes_with_the_credentials_of_a_file),
        cmocka_unit_test(what_is_missing_is_told),
    };

    if (geteuid() != 0) {
        fprintf(stderr, "not root: layers cannot be unpacked, skipped\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, open_rig, close_rig);
}
