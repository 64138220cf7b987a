/* SPDX-License-Identifier: Apache-2.0 */
/* Pods with CSI volumes, against the driver of support/csi_paper.h. */
#include "agent/volumes/volumes_host.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/volumes/csi_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "base/text.h"
#include "schema/tree.h"
#include "support/csi_paper.h"
#include "support/posix_world.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define DATA "/var/lib/data"
#define BACK "/var/lib/back" /* The driver's volumes. */
#define STAGED CSI_ROOT "/plugins/kubernetes.io/csi/d/"
/* The hash is from `printf h | sha256sum`. */
#define STAGING                                                                                    \
    STAGED "aaa9402664f1a41f40ebbc52c9993eb66aeb366602958fdfaa283b71e64db123/globalmount"
#define TARGET CSI_ROOT "/pods/a/volumes/kubernetes.io~csi/v/mount"
#define PENDING "\"allocatedResourceStatuses\":{\"storage\":\"NodeResizePending\"}"

static struct posix_world world;
static struct arena arena;
static struct volumes *volumes;
static struct doc objects[VOLUMES_TOKEN + 1]; /* By kind; null if there is none. */
static int fetches[VOLUMES_TOKEN + 1];
static struct error error;
static struct doc patch; /* The last one of the claim. */
static int driver, answers, releases, restores, results, infeasible;
static bool is_read_only;

static void fetch(
    void *data, const struct volumes_ask *ask, volumes_answer_fn on_answered, void *to)
{
    bool exists = objects[ask->kind].type != DOC_NULL;

    (void)data;
    fetches[ask->kind]++;
    on_answered(to, &(struct error){.code = exists ? ERR_OK : ERR_NOT_FOUND},
        exists ? &objects[ask->kind] : NULL);
}

static void on_removed(void *data, const char *user)
{
    (void)data;
    (void)user;
    releases++;
}

static void on_mount_found(void *data, const char *user, const char *volume)
{
    (void)data;
    (void)user;
    assert_string_equal(volume, "kubernetes.io/csi/d^h");
    restores++;
}

static const char *find_driver(void *data, struct bytes name)
{
    (void)data;
    return text_is(name, "d") ? "/var/lib/d.sock" : "/var/lib/hung.sock";
}

static void patch_claim(void *data, const struct doc *claim, const struct doc *new_patch)
{
    (void)data;
    (void)claim;
    assert_int_equal(doc_copy(new_patch, &arena, &patch), ERR_OK);
    results += tree_at(&patch, "status.conditions") != NULL;
    infeasible += text_is(tree_text(tree_at(&patch, "status.allocatedResourceStatuses"), "storage"),
        "NodeResizeInfeasible");
}

static void on_done(void *data, const struct error *result)
{
    (void)data;
    error = *result;
    answers++;
}

static void on_ready(void *data, const struct error *result, uint64_t refresh_at_ms)
{
    (void)refresh_at_ms;
    on_done(data, result);
}

static void on_mounts(
    void *data, const struct error *result, const struct runtime_mount *mounts, size_t count)
{
    (void)mounts;
    (void)count;
    on_done(data, result);
}

static void on_listed(void *data, const char *pod_uid)
{
    if (pod_uid == NULL) {
        on_done(data, &(struct error){0});
    } else {
        assert_string_equal(pod_uid, "a");
    }
}

static enum err await(void)
{
    posix_world_run_until(&world, &answers, 1);
    answers = 0;
    return error.code;
}

static void start_agent(void)
{
    if (volumes != NULL) {
        volumes->ops->destroy(volumes);
    }
    assert_int_equal(volumes_host_create(world.env, DATA, &volumes, &error), ERR_OK);
    volumes->source = (struct volumes_source){.fetch = fetch,
        .on_removed = on_removed,
        .on_mount_found = on_mount_found,
        .find_driver = find_driver,
        .patch_claim = patch_claim};
    volumes->ops->list(volumes, on_listed, NULL);
    (void)await();
}

static void put_claim(const char *size, const char *status)
{
    objects[VOLUMES_CLAIM] = wire_vector_json(
        (const char *)text_format(&arena,
            "{\"spec\":{\"volumeName\":\"v\"},\"status\":{\"capacity\":{\"storage\":\"%s\"},"
            "%s%s\"phase\":\"Bound\"}}",
            size, status, status[0] == '\0' ? "" : ",")
            .base,
        &arena);
}

static void put_volume(const char *size, const char *more)
{
    objects[VOLUMES_PERSISTENT] = wire_vector_json(
        (const char *)text_format(&arena,
            "{\"metadata\":{\"name\":\"v\"},\"spec\":{\"accessModes\":[\"ReadWriteMany\"],"
            "\"capacity\":{\"storage\":\"%s\"},\"csi\":{\"driver\":\"d\",\"volumeHandle\":\"h\"%s}}"
            "}",
            size, more)
            .base,
        &arena);
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    if (unshare(CLONE_NEWNS) != 0) {
        print_message("this needs the right to mount (root)\n");
        return -1;
    }
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("tmpfs", "/var/lib", "tmpfs", 0, NULL), 0);
    assert_int_equal(csi_create_root(CSI_ROOT, &error), ERR_OK);
    assert_int_equal(folder_make(DATA, &error), ERR_OK);
    assert_int_equal(folder_make(BACK "/h/rows", &error), ERR_OK);
    driver = csi_paper_start("/var/lib/d.sock", BACK);
    posix_world_init(&world);
    arena_init(&arena, 4 << 20);
    for (size_t i = 0; i <= VOLUMES_TOKEN; i++) {
        objects[i] = doc_null();
        fetches[i] = 0;
    }
    objects[VOLUMES_ATTACHMENT] = doc_object();
    put_claim("1Gi", "");
    put_volume("1Gi", "");
    releases = restores = results = infeasible = answers = 0;
    is_read_only = false;
    start_agent();
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    if (volumes != NULL) {
        volumes->ops->destroy(volumes);
        volumes = NULL;
    }
    if (driver != 0) {
        csi_paper_stop(driver);
    }
    posix_world_deinit(&world);
    arena_deinit(&arena);
    assert_true(folder_has(BACK "/h/rows"));
    return umount2("/var/lib", MNT_DETACH);
}

static struct doc pod_with(const char *uid, const char *source)
{
    return wire_vector_json(
        (const char *)text_format(&arena,
            "{\"metadata\":{\"uid\":\"%s\"},\"spec\":{\"volumes\":[{\"name\":\"x\",%s}],"
            "\"containers\":[{\"volumeMounts\":[{\"name\":\"x\",\"mountPath\":\"/x\"}]}]}}",
            uid, source)
            .base,
        &arena);
}

static struct doc pod_of(const char *uid)
{
    return pod_with(uid, is_read_only
                             ? "\"persistentVolumeClaim\":{\"claimName\":\"c\",\"readOnly\":true}"
                             : "\"persistentVolumeClaim\":{\"claimName\":\"c\"}");
}

static enum err prepare(const char *uid)
{
    struct doc pod = pod_of(uid);

    volumes->ops->prepare(volumes, &pod, on_ready, NULL);
    return await();
}

static enum err refresh(const char *uid)
{
    struct doc pod = pod_of(uid);

    volumes->ops->refresh(volumes, &pod, on_ready, NULL);
    return await();
}

static enum err remove_pod(const char *uid)
{
    volumes->ops->remove(volumes, uid, on_done, NULL);
    return await();
}

TEST_WITH(a_failing_unstage_holds_the_volume_but_no_pod, set_up, tear_down)
{
    int busy;

    assert_int_equal(prepare("a"), ERR_OK);
    busy = open(STAGING, O_RDONLY | O_CLOEXEC);
    assert_true(busy >= 0 && folder_has(STAGING "/../vol_data.json"));
    assert_int_equal(remove_pod("a"), ERR_OK);
    assert_false(folder_has(CSI_ROOT "/pods/a"));
    assert_int_equal(prepare("b"), ERR_OK);
    assert_int_equal(remove_pod("b"), ERR_OK);
    start_agent();
    assert_int_equal(restores, 1);
    assert_int_equal(releases, 0);
    close(busy);
    posix_world_run_until(&world, &releases, 1);
    assert_int_equal(rmdir(STAGED), 0);
}

TEST_WITH(a_new_pod_gets_a_staged_volume_only_while_it_is_attached, set_up, tear_down)
{
    assert_int_equal(prepare("a"), ERR_OK);
    assert_int_equal(umount(STAGING), 0); /* Staging it again would show. */
    assert_int_equal(prepare("b"), ERR_OK);
    assert_false(volume_disk_is_mount(STAGING));
    objects[VOLUMES_ATTACHMENT] = doc_null();
    assert_int_equal(prepare("c"), ERR_NOT_FOUND);
    assert_false(folder_has(CSI_ROOT "/pods/c/volumes"));
    assert_int_equal(prepare("a"), ERR_OK);
    objects[VOLUMES_ATTACHMENT] = doc_object();
    assert_int_equal(prepare("c"), ERR_OK);
    assert_true(folder_has(DATA "/volumes/c/x/rows"));
}

TEST_WITH(a_volume_of_an_older_release_is_unstaged_at_its_old_path, set_up, tear_down)
{
    static const char record[] = "/var/lib/d.sock\nh\n" STAGED "v/globalmount\nd\n";
    static const char *const mounts[] = {STAGED "v/globalmount", TARGET, DATA "/volumes/a/x"};

    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(folder_make(mounts[i], &error), ERR_OK);
        assert_int_equal(mount(BACK "/h", mounts[i], NULL, MS_BIND, NULL), 0);
    }
    assert_int_equal(folder_write(CSI_ROOT "/pods/a/volumes/kubernetes.io~csi/v/reckon",
                         bytes_of_string(record), 0644, false, &error),
        ERR_OK);
    start_agent();
    assert_int_equal(prepare("b"), ERR_OK);
    assert_false(folder_has(STAGING));
    assert_int_equal(remove_pod("b"), ERR_OK);
    assert_true(volume_disk_is_mount(STAGED "v/globalmount"));
    assert_int_equal(remove_pod("a"), ERR_OK);
    posix_world_run_until(&world, &releases, 1);
    assert_int_equal(rmdir(STAGED), 0);
}

TEST_WITH(a_pod_that_has_its_volume_needs_no_driver, set_up, tear_down)
{
    assert_int_equal(prepare("a"), ERR_OK);
    csi_paper_stop(driver);
    driver = 0;
    start_agent();
    assert_int_equal(prepare("a"), ERR_OK);
    assert_int_equal(remove_pod("a"), ERR_NOT_FOUND);
    assert_int_equal(releases, 0);
    /* Only the removal of the node goes on without the driver. */
    start_agent();
    volumes->source.is_node_removed = true;
    assert_int_equal(remove_pod("a"), ERR_OK);
    volumes->ops->destroy(volumes);
    volumes = NULL;
    assert_int_equal(rmdir(STAGED), 0);
}

TEST_WITH(a_volume_grows_when_it_is_mounted_and_while_it_is, set_up, tear_down)
{
    put_claim("1Gi", PENDING);
    put_volume("2Gi", "");
    assert_int_equal(prepare("a"), ERR_OK);
    assert_int_equal(rmdir(BACK "/h/grown"), 0);
    assert_true(text_is(tree_text(tree_at(&patch, "status.capacity"), "storage"), "2Gi"));
    put_volume("3Gi", "");
    assert_int_equal(refresh("a"), ERR_OK);
    posix_world_run_until(&world, &results, 2);
    assert_int_equal(rmdir(BACK "/h/grown"), 0);
    /* Another node has finished the claim. The next pod's publishing follows the expansion. */
    put_claim("4Gi", "");
    put_volume("4Gi", "");
    assert_int_equal(refresh("a"), ERR_OK);
    assert_int_equal(prepare("b"), ERR_OK);
    assert_int_equal(rmdir(BACK "/h/grown"), 0);
    assert_int_equal(results, 2);
}

TEST_WITH(a_pod_starts_without_the_expansion, set_up, tear_down)
{
    put_claim("1Gi", PENDING);
    is_read_only = true;
    put_volume("2Gi", "");
    assert_int_equal(prepare("reader"), ERR_OK);
    is_read_only = false;
    put_volume("2Gi", ",\"nodeExpandSecretRef\":{\"name\":\"missing\"}");
    assert_int_equal(prepare("a"), ERR_OK);
    assert_false(folder_has(BACK "/h/grown"));
    assert_int_equal(folder_make(BACK "/h/grown", &error), ERR_OK); /* The driver fails now. */
    put_volume("3Gi", "");
    assert_int_equal(prepare("b"), ERR_OK);
    posix_world_run_until(&world, &infeasible, 1);
}

TEST_WITH(republishing_follows_the_driver_and_keeps_tokens, set_up, tear_down)
{
    objects[VOLUMES_DRIVER] = wire_vector_json("{\"spec\":{}}", &arena);
    objects[VOLUMES_TOKEN] = wire_vector_json("{\"status\":{\"token\":\"t\"}}", &arena);
    assert_int_equal(prepare("a"), ERR_OK);
    assert_int_equal(umount(TARGET), 0);
    assert_int_equal(refresh("a"), ERR_OK);
    assert_false(volume_disk_is_mount(TARGET));
    objects[VOLUMES_DRIVER] = wire_vector_json(
        "{\"spec\":{\"requiresRepublish\":true,\"tokenRequests\":[{\"audience\":\"x\"}]}}", &arena);
    assert_int_equal(umount(STAGING), 0);
    assert_int_equal(refresh("a"), ERR_OK);
    assert_int_equal(refresh("a"), ERR_OK);
    assert_true(volume_disk_is_mount(TARGET));
    assert_false(volume_disk_is_mount(STAGING));
    assert_int_equal(fetches[VOLUMES_TOKEN], 1);
}

TEST_WITH(a_starting_container_gets_the_drivers_new_mount, set_up, tear_down)
{
    struct doc pod = pod_of("a");

    put_volume("1Gi", ",\"readOnly\":true");
    assert_int_equal(prepare("a"), ERR_OK);
    assert_int_equal(umount(TARGET), 0);
    for (int i = 0; i < 2; i++) { /* The old mount stays until there is a new one. */
        volumes->ops->mounts(
            volumes, &pod, &tree_at(&pod, "spec.containers")->elements[0], NULL, on_mounts, NULL);
        assert_int_equal(await(), ERR_OK);
        assert_int_equal(folder_has(DATA "/volumes/a/x/rows"), i == 0);
        assert_int_equal(mount("tmpfs", TARGET, "tmpfs", 0, NULL), 0);
    }
    assert_int_not_equal(folder_make(DATA "/volumes/a/x/written", &error), ERR_OK);
}

TEST_WITH(hung_volumes_hold_up_neither_other_pods_nor_the_agents_end, set_up, tear_down)
{
    const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = "/var/lib/hung.sock"};
    int file = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct doc pod;

    assert_int_equal(bind(file, (const struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(file, 128), 0);
    for (int i = 0; i < 100; i++) {
        objects[VOLUMES_PERSISTENT] = wire_vector_json(
            (const char *)text_format(&arena,
                "{\"metadata\":{\"name\":\"v\"},\"spec\":{\"csi\":{\"driver\":\"hung\","
                "\"volumeHandle\":\"%d\"}}}",
                i)
                .base,
            &arena);
        pod = pod_of((const char *)text_format(&arena, "%d", i).base);
        volumes->ops->prepare(volumes, &pod, on_ready, NULL);
    }
    put_volume("1Gi", "");
    assert_int_equal(prepare("a"), ERR_OK);
    volumes->ops->cancel(volumes, "7");
    assert_int_equal(await(), ERR_CANCELED);
    assert_int_equal(remove_pod("7"), ERR_OK);
    assert_int_equal(releases, 0);
    volumes->ops->destroy(volumes);
    volumes = NULL;
    assert_int_equal(answers, 99);
    close(file);
}

TEST_WITH(data_volumes_are_at_the_kubelets_paths, set_up, tear_down)
{
    struct doc pod = pod_with("e", "\"emptyDir\":{}");

    objects[VOLUMES_PERSISTENT] = wire_vector_json(
        "{\"metadata\":{\"name\":\"v\"},\"spec\":{\"local\":{\"path\":\"" BACK "/h\"}}}", &arena);
    assert_int_equal(prepare("a"), ERR_OK);
    assert_true(folder_has(CSI_ROOT "/pods/a/volumes/kubernetes.io~local-volume/v/rows"));
    volumes->ops->prepare(volumes, &pod, on_ready, NULL);
    assert_int_equal(await(), ERR_OK);
    assert_int_equal(folder_make(DATA "/volumes/e/x/new", &error), ERR_OK);
    assert_true(folder_has(CSI_ROOT "/pods/e/volumes/kubernetes.io~empty-dir/x/new"));
    assert_int_equal(remove_pod("a"), ERR_OK);
    assert_int_equal(remove_pod("e"), ERR_OK);
    assert_int_equal(rmdir(CSI_ROOT "/pods"), 0);
}

/* Velero's node agent exits if a running pod has no directory. */
TEST_WITH(a_pod_without_volumes_has_a_directory_at_the_kubelets_path, set_up, tear_down)
{
    struct doc pod = wire_vector_json("{\"metadata\":{\"uid\":\"e\"}}", &arena);

    volumes->ops->prepare(volumes, &pod, on_ready, NULL);
    assert_int_equal(await(), ERR_OK);
    assert_true(folder_has(CSI_ROOT "/pods/e"));
    assert_int_equal(remove_pod("e"), ERR_OK);
    assert_int_equal(rmdir(CSI_ROOT "/pods"), 0);
}

TEST_WITH(a_deleted_kubelet_directory_is_created_again, set_up, tear_down)
{
    struct doc pod = pod_with("e", "\"emptyDir\":{}");

    assert_int_equal(volume_disk_remove(CSI_ROOT, &error), ERR_OK);
    volumes->ops->prepare(volumes, &pod, on_ready, NULL);
    assert_int_equal(await(), ERR_OK);
    assert_true(volume_disk_is_mount(CSI_ROOT "/pods/e/volumes/kubernetes.io~empty-dir/x"));
}

TEST_WITH(a_pod_starts_although_the_kubelet_directory_is_read_only, set_up, tear_down)
{
    struct doc pod = pod_with("e", "\"emptyDir\":{}");

    assert_int_equal(mount("tmpfs", CSI_ROOT, "tmpfs", MS_RDONLY, NULL), 0);
    volumes->ops->prepare(volumes, &pod, on_ready, NULL);
    assert_int_equal(await(), ERR_OK);
    assert_int_equal(remove_pod("e"), ERR_OK);
}

TEST_WITH(the_mounts_of_a_kubelets_pod_are_left_alone, set_up, tear_down)
{
    static const char path[] = CSI_ROOT "/pods/k/volumes/kubernetes.io~nfs/x";

    assert_int_equal(folder_make(path, &error), ERR_OK);
    assert_int_equal(mount(BACK "/h", path, NULL, MS_BIND, NULL), 0);
    start_agent();
    assert_int_equal(remove_pod("k"), ERR_OK);
    assert_true(volume_disk_is_mount(path));
}
