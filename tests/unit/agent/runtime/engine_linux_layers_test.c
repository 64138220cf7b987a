/* SPDX-License-Identifier: Apache-2.0 */
/* Tests image volumes with real images and containers. */
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "support/runtime_rig.h"
#include "unit/unit.h"

static const struct runtime_sandbox pod = {.pod_uid = "11111111-2222-3333-4444-555555555555",
    .namespace = "default",
    .name = "web",
    .hostname = "web-0"};

static char model[128]; /* The image that is mounted. */

static int open_rig(void **cmocka_state)
{
    static struct runtime_rig rig;
    static const char *const files[] = {
        "weights/one", "1\n", "weights/deep/two", "2\n", "notes", "n\n", NULL};
    char reference[160];

    runtime_rig_init(&rig);
    image_rig_push(&rig.images, "model", "1", files, NULL, reference);
    assert_int_equal(runtime_rig_image(&rig, reference, RUNTIME_PULL_MISSING), ERR_OK);
    snprintf(model, sizeof model, "%s", rig.image_id);
    image_rig_push(&rig.images, "box", "1", NULL, NULL, reference);
    assert_int_equal(runtime_rig_image(&rig, reference, RUNTIME_PULL_MISSING), ERR_OK);
    *cmocka_state = &rig;
    return 0;
}

static int close_rig(void **cmocka_state)
{
    runtime_rig_deinit(*cmocka_state);
    return 0;
}

static int open_pod(void **cmocka_state)
{
    return runtime_rig_sandbox(*cmocka_state, &pod) != ERR_OK;
}

/* Nothing of a pod may be left. */
static int close_pod(void **cmocka_state)
{
    struct runtime_rig *rig = *cmocka_state;

    return runtime_rig_remove_sandbox(rig, pod.pod_uid) != ERR_OK ||
           runtime_rig_count_traces(rig) != 0;
}

static enum err make(struct runtime_rig *rig, const char *name, const char *script,
    const struct runtime_mount *mounts, size_t count)
{
    const char *const command[] = {"/bin/sh", "-c", script, NULL};
    char log[256];
    struct runtime_container container = {.pod_uid = pod.pod_uid,
        .name = name,
        .image_id = rig->image_id,
        .command = command,
        .mounts = mounts,
        .mounts_count = count,
        .log_path = log,
        .security = {.user = -1, .group = -1}};

    runtime_rig_log_path(rig, name, log);
    return runtime_rig_create(rig, &container);
}

TEST_WITH(an_image_is_read_and_run_but_not_written, open_pod, close_pod)
{
    static const char script[] = "cat /model/notes /weights/deep/two /note; touch /model/new 2>&1; "
                                 "/model/bin/busybox echo runs; ls /weights; echo done";
    const struct runtime_mount mounts[] = {
        {.source = "", .target = "/model", .image_id = model, .is_read_only = true},
        {.source = "weights", .target = "/weights", .image_id = model, .is_read_only = true},
        {.source = "notes", .target = "/note", .image_id = model, .is_read_only = true}};
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 20};
    struct runtime_rig *rig = *cmocka_state;

    assert_int_equal(make(rig, "reader", script, mounts, 3), ERR_OK);
    assert_int_equal(runtime_rig_start(rig, rig->id), ERR_OK);
    runtime_rig_await_output(rig, "reader", " F done\n", &text);
    assert_int_equal(buffer_append(&text, "", 1), ERR_OK);
    assert_non_null(strstr((const char *)text.base, " F n\n"));
    assert_non_null(strstr((const char *)text.base, " F 2\n"));
    assert_non_null(strstr((const char *)text.base, "Read-only file system"));
    assert_non_null(strstr((const char *)text.base, " F runs\n"));
    assert_non_null(strstr((const char *)text.base, " F deep\n"));
}

TEST_WITH(what_the_image_does_not_have_is_told, open_pod, close_pod)
{
    const struct runtime_mount mount = {
        .source = "weights/three", .target = "/model", .image_id = model, .is_read_only = true};
    struct runtime_rig *rig = *cmocka_state;

    assert_int_equal(make(rig, "lost", "true", &mount, 1), ERR_NOT_FOUND);
    assert_non_null(strstr(rig->error.text, "subPath \"weights/three\" of the image"));
}

/* Simulates a crash between creation and start. */
TEST_WITH(a_start_mounts_what_is_not_mounted_any_more, open_pod, close_pod)
{
    const struct runtime_mount mount = {
        .source = "", .target = "/model", .image_id = model, .is_read_only = true};
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 20};
    struct runtime_rig *rig = *cmocka_state;
    char path[FOLDER_PATH_MAX];
    struct error error;

    assert_int_equal(make(rig, "later", "cat /model/notes", &mount, 1), ERR_OK);
    assert_int_equal(folder_path(path, &error, "%s/runtime/containers/%s/images/%s/rootfs",
                         rig->data, rig->id, strchr(model, ':') + 1),
        ERR_OK);
    assert_int_equal(umount(path), 0);
    assert_int_equal(runtime_rig_start(rig, rig->id), ERR_OK);
    runtime_rig_await_output(rig, "later", " F n\n", &text);
}

static int run(void)
{
    return unit_run(open_rig, close_rig);
}

int main(void)
{
    return runtime_rig_main(run);
}
