/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "support/reckon_rig.h"
#include "unit/unit.h"

static struct reckon_rig rig;

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

static void save(const char *name, const char *text, char out_path[128])
{
    FILE *file;

    (void)snprintf(out_path, 128, "%s/%s", rig.dir, name);
    file = fopen(out_path, "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void apply(const char *user, int value)
{
    char config[128], manifest[128], text[128];

    assert_int_equal(reckon_rig_run(&rig, "kubeconfig", "--user", user, "--group", "system:masters",
                         "--data", rig.servers[1].data, NULL),
        0);
    save("kubeconfig", rig.out, config);
    (void)snprintf(text, sizeof text,
        "{apiVersion: v1, kind: ConfigMap, metadata: {name: map}, data: {k: v%d, counter: v%d}}",
        value % 2, value);
    save("map.yaml", text, manifest);
    reckon_rig_wait(&rig, "changed", "apply", "-f", manifest, "--kubeconfig", config, NULL);
}

TEST_WITH(only_writers_that_undo_each_other_are_named, NULL, teardown)
{
    reckon_rig_init(&rig, RECKON);
    assert_int_equal(
        reckon_rig_start(&rig, 1, NULL, "--api", "127.0.0.1:0", NULL), RECKON_RIG_SERVING);
    for (int i = 0; i < 8; i++) {
        apply(i % 2 == 0 ? "ann" : "bob", i);
    }
    assert_int_equal(reckon_rig_run(&rig, "doctor", "--server", rig.servers[1].address, "--data",
                         rig.servers[1].data, NULL),
        0);
    assert_non_null(strstr(rig.out, "ann (kubectl) and bob (kubectl) have overwritten each other 4 "
                                    "times in .data.k of configmaps/map -n default"));
    assert_null(strstr(rig.out, "counter"));
}
