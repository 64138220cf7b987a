/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volumes_host.h"

#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/volumes/csi_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "support/posix_world.h"

#define UID "0c6f1f1e-0d5e-4a5e-9a51-1f4c5b1b7f10"

struct rig {
    struct posix_world world;
    struct volumes *volumes;
    struct arena arena;
    char dir[64];
    int answers;
    int fetches;
    struct error error;
    uint64_t refresh_at_ms;
    struct doc map;            /* What a ConfigMap is answered with; null: not found. */
    struct doc token;          /* The same for a token. */
    struct doc claim, volume;  /* Those of a claim. */
    bool is_holding;           /* Answers wait ... */
    int passing;               /* ... but for the first ones. */
    volumes_answer_fn on_held; /* The last one that waits. */
    void *held;
    char sources[4][256];
    char targets[4][64];
    bool is_read_only[4];
    char text[64];
    size_t mounts_count;
    uint64_t bytes[4];
    int listed;
};

static struct doc parse(struct rig *rig, const char *json)
{
    struct doc doc;

    assert_int_equal(
        doc_json_decode(bytes_of_string(json), &rig->arena, &doc, &rig->error), ERR_OK);
    return doc;
}

static void answer(const struct doc *doc, volumes_answer_fn on_answered, void *answer_data)
{
    struct error error = {0};

    if (doc->type == DOC_NULL) {
        error_set(&error, ERR_NOT_FOUND, "not found");
    }
    on_answered(answer_data, &error, doc->type == DOC_NULL ? NULL : doc);
}

static void fetch(
    void *data, const struct volumes_ask *ask, volumes_answer_fn on_answered, void *answer_data)
{
    struct rig *rig = data;

    rig->fetches++;
    if (rig->is_holding && rig->fetches > rig->passing) {
        rig->on_held = on_answered;
        rig->held = answer_data;
        return;
    }
    answer(ask->kind == VOLUMES_TOKEN        ? &rig->token
           : ask->kind == VOLUMES_CLAIM      ? &rig->claim
           : ask->kind == VOLUMES_PERSISTENT ? &rig->volume
                                             : &rig->map,
        on_answered, answer_data);
}

static void on_ready(void *data, const struct error *error, uint64_t refresh_at_ms)
{
    struct rig *rig = data;

    rig->error = *error;
    rig->refresh_at_ms = refresh_at_ms;
    rig->answers++;
}

static void on_done(void *data, const struct error *error)
{
    on_ready(data, error, 0);
}

static void on_mounts(
    void *data, const struct error *error, const struct runtime_mount *mounts, size_t count)
{
    struct rig *rig = data;

    rig->error = *error;
    rig->mounts_count = count;
    for (size_t i = 0; i < count && i < 4; i++) {
        snprintf(rig->sources[i], sizeof rig->sources[i], "%s", mounts[i].source);
        snprintf(rig->targets[i], sizeof rig->targets[i], "%s", mounts[i].target);
        rig->is_read_only[i] = mounts[i].is_read_only;
    }
    rig->answers++;
}

static void on_measured(void *data, const struct error *error, const uint64_t *bytes, size_t count)
{
    struct rig *rig = data;

    rig->error = *error;
    assert_true(count <= 4);
    memcpy(rig->bytes, bytes, count * sizeof *bytes);
    rig->answers++;
}

static void on_listed(void *data, const char *pod_uid)
{
    struct rig *rig = data;

    if (pod_uid == NULL) {
        rig->answers++;
    } else {
        assert_string_equal(pod_uid, UID);
        rig->listed++;
    }
}

static void await(struct rig *rig)
{
    posix_world_run_until(&rig->world, &rig->answers, 1);
    rig->answers = 0;
}

static void create(struct rig *rig)
{
    assert_int_equal(
        volumes_host_create(rig->world.env, rig->dir, &rig->volumes, &rig->error), ERR_OK);
    rig->volumes->source = (struct volumes_source){.fetch = fetch, .data = rig};
}

static int set_up(void **cmocka_state)
{
    struct rig *rig = calloc(1, sizeof *rig);

    if (unshare(CLONE_NEWNS) != 0) {
        print_message("this needs the right to mount (root)\n");
        free(rig);
        return -1;
    }
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("tmpfs", "/var/lib", "tmpfs", 0, NULL), 0);
    assert_int_equal(csi_create_root(CSI_ROOT, &rig->error), ERR_OK);
    snprintf(rig->dir, sizeof rig->dir, "/tmp/reckon-volumes-XXXXXX");
    assert_non_null(mkdtemp(rig->dir));
    posix_world_init(&rig->world);
    arena_init(&rig->arena, 1 << 20);
    rig->map = parse(rig, "{\"data\":{\"k\":\"v\"}}");
    rig->token = parse(rig, "{\"status\":{\"token\":\"t1\"}}");
    create(rig);
    *cmocka_state = rig;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;
    int result;

    if (rig->volumes != NULL) {
        rig->volumes->ops->destroy(rig->volumes);
    }
    posix_world_deinit(&rig->world);
    arena_deinit(&rig->arena);
    result = volume_disk_remove(rig->dir, &rig->error) == ERR_OK ? 0 : -1;
    free(rig);
    return result;
}

static struct doc pod_with(struct rig *rig, const char *volumes)
{
    char json[2048];

    snprintf(json, sizeof json,
        "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"" UID
        "\"},\"spec\":{\"volumes\":[%s],\"containers\":[{\"volumeMounts\":[%s]}]}}",
        volumes, volumes); /* Only the names of the mounts matter. */
    return parse(rig, json);
}

static void prepare(struct rig *rig, const char *volumes)
{
    struct doc pod = pod_with(rig, volumes);

    rig->volumes->ops->prepare(rig->volumes, &pod, on_ready, rig);
    await(rig);
}

static void assert_content(const struct rig *rig, const char *name, const char *expected)
{
    char path[256];
    char text[64] = "";
    int file;

    snprintf(path, sizeof path, "%s/volumes/" UID "/%s", rig->dir, name);
    file = open(path, O_RDONLY | O_CLOEXEC);
    assert_true(file >= 0);
    assert_true(read(file, text, sizeof text - 1) >= 0);
    close(file);
    assert_string_equal(text, expected);
}

static void volumes_are_filled_and_mounted(void **cmocka_state)
{
    static const char volumes[] =
        "{\"name\":\"e\",\"emptyDir\":{}},{\"name\":\"m\",\"configMap\":{\"name\":\"m\"}},"
        "{\"name\":\"h\",\"hostPath\":{\"path\":\"/etc\",\"type\":\"Directory\"}}";
    struct rig *rig = *cmocka_state;
    const char *const env[] = {"WHO=me", NULL};
    char expected[256];
    struct doc pod = pod_with(rig, volumes);
    struct doc container =
        parse(rig, "{\"name\":\"c\",\"volumeMounts\":[{\"name\":\"e\",\"mountPath\":\"/e\","
                   "\"readOnly\":true},{\"name\":\"m\",\"mountPath\":\"/m\"},"
                   "{\"name\":\"h\",\"mountPath\":\"/h\"},"
                   "{\"name\":\"e\",\"mountPath\":\"/s\",\"subPathExpr\":\"of-$(WHO)\"}]}");

    prepare(rig, volumes);
    assert_string_equal(rig->error.text, "");
    assert_int_equal(rig->refresh_at_ms, 0);
    assert_content(rig, "m/k", "v");
    rig->volumes->ops->mounts(rig->volumes, &pod, &container, env, on_mounts, rig);
    await(rig);
    assert_string_equal(rig->error.text, "");
    assert_int_equal(rig->mounts_count, 4);
    snprintf(expected, sizeof expected, "%s/volumes/" UID "/e", rig->dir);
    assert_string_equal(rig->sources[0], expected);
    assert_string_equal(rig->targets[0], "/e");
    assert_true(rig->is_read_only[0]);
    assert_true(rig->is_read_only[1]);
    assert_string_equal(rig->sources[2], "/etc");
    assert_false(rig->is_read_only[2]);
    /* Its subPath is a mount of its own; the folder was made in the volume. */
    snprintf(expected, sizeof expected, "%s/volumes/" UID "/..paths/c-3", rig->dir);
    assert_string_equal(rig->sources[3], expected);
    snprintf(expected, sizeof expected, "%s/volumes/" UID "/e/of-me", rig->dir);
    assert_int_equal(access(expected, F_OK), 0);
    rig->volumes->ops->mounts(rig->volumes, &pod, &container, NULL, on_mounts, rig);
    await(rig);
    assert_int_equal(rig->error.code, ERR_INVALID);
    assert_int_equal(rig->mounts_count, 0);
    rig->volumes->ops->list(rig->volumes, on_listed, rig);
    await(rig);
    assert_int_equal(rig->listed, 1);
    rig->volumes->ops->gauge(rig->volumes, NULL, 0, on_done, rig);
    await(rig);
    rig->volumes->ops->remove(rig->volumes, UID, on_done, rig);
    await(rig);
    assert_string_equal(rig->error.text, "");
    rig->volumes->ops->list(rig->volumes, on_listed, rig);
    await(rig);
    assert_int_equal(rig->listed, 1);
}

/* The runtime has its files: the path is one inside of the image. */
static void an_image_is_mounted_by_its_path_inside(void **cmocka_state)
{
    static const char volumes[] = "{\"name\":\"i\",\"image\":{\"reference\":\"i:1\"}}";
    struct rig *rig = *cmocka_state;
    const char *const env[] = {"WHO=me", NULL};
    struct doc pod = pod_with(rig, volumes);
    struct doc container =
        parse(rig, "{\"name\":\"c\",\"volumeMounts\":[{\"name\":\"i\",\"mountPath\":\"/i\"},"
                   "{\"name\":\"i\",\"mountPath\":\"/s\",\"subPathExpr\":\"of-$(WHO)\"}]}");

    prepare(rig, volumes);
    assert_string_equal(rig->error.text, "");
    rig->volumes->ops->mounts(rig->volumes, &pod, &container, env, on_mounts, rig);
    await(rig);
    assert_string_equal(rig->error.text, "");
    assert_int_equal(rig->mounts_count, 2);
    assert_string_equal(rig->sources[0], "");
    assert_string_equal(rig->sources[1], "of-me");
    assert_true(rig->is_read_only[0] && rig->is_read_only[1]);
}

static void on_text(void *data, const struct error *error, struct bytes text)
{
    struct rig *rig = data;

    rig->error = *error;
    snprintf(rig->text, sizeof rig->text, "%.*s", (int)text.size, text.base);
    rig->answers++;
}

/* Not what a link leads to outside of the volume. */
static void a_file_of_an_empty_dir_is_read(void **cmocka_state)
{
    static const char volumes[] = "{\"name\":\"e\",\"emptyDir\":{}},"
                                  "{\"name\":\"h\",\"hostPath\":{\"path\":\"/etc\"}}";
    static const struct {
        const char *volume, *path;
        enum err err;
    } cases[] = {{"e", "file", ERR_OK}, {"e", "link", ERR_NOT_FOUND}, {"e", "none", ERR_NOT_FOUND},
        {"h", "passwd", ERR_INVALID}, {"x", "file", ERR_NOT_FOUND}};
    struct rig *rig = *cmocka_state;
    struct doc pod = pod_with(rig, volumes);
    char path[256];
    FILE *file;

    prepare(rig, volumes);
    snprintf(path, sizeof path, "%s/volumes/" UID "/e/link", rig->dir);
    assert_int_equal(symlink("/etc/passwd", path), 0);
    snprintf(path, sizeof path, "%s/volumes/" UID "/e/file", rig->dir);
    file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fputs("A='b'", file) >= 0);
    assert_int_equal(fclose(file), 0);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        rig->volumes->ops->read(rig->volumes, &pod, bytes_of_string(cases[i].volume),
            bytes_of_string(cases[i].path), on_text, rig);
        await(rig);
        assert_int_equal(rig->error.code, cases[i].err);
        assert_string_equal(rig->text, cases[i].err == ERR_OK ? "A='b'" : "");
    }
}

static void empty_dirs_on_disk_are_measured(void **cmocka_state)
{
    static const char volumes[] =
        "{\"name\":\"h\",\"hostPath\":{\"path\":\"/etc\"}},{\"name\":\"e\",\"emptyDir\":{}},"
        "{\"name\":\"m\",\"emptyDir\":{\"medium\":\"Memory\"}}";
    static const char content[1 << 16] = "x";
    struct rig *rig = *cmocka_state;
    struct doc pod = pod_with(rig, volumes);

    prepare(rig, volumes);
    for (int i = 0; i < 2; i++) {
        char path[256];
        int file;

        snprintf(path, sizeof path, "%s/volumes/" UID "/%s/f", rig->dir, i == 0 ? "e" : "m");
        file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        assert_int_equal(write(file, content, sizeof content), sizeof content);
        assert_int_equal(fsync(file), 0);
        close(file);
    }
    rig->volumes->ops->measure(rig->volumes, &pod, on_measured, rig);
    await(rig);
    assert_string_equal(rig->error.text, "");
    assert_int_equal(rig->bytes[0], 0);
    assert_in_range(rig->bytes[1], sizeof content, 2 * sizeof content);
    assert_int_equal(rig->bytes[2], 0);
}

static void a_refresh_writes_what_has_changed(void **cmocka_state)
{
    static const char volumes[] = "{\"name\":\"m\",\"configMap\":{\"name\":\"m\"}}";
    struct rig *rig = *cmocka_state;
    struct doc pod = pod_with(rig, volumes);

    prepare(rig, volumes);
    assert_content(rig, "m/k", "v");
    rig->map = parse(rig, "{\"data\":{\"k\":\"w\"}}");
    rig->volumes->ops->refresh(rig->volumes, &pod, on_ready, rig);
    await(rig);
    assert_string_equal(rig->error.text, "");
    assert_content(rig, "m/k", "w");
}

static void a_token_is_kept_until_it_grows_old(void **cmocka_state)
{
    static const char volumes[] =
        "{\"name\":\"t\",\"projected\":{\"sources\":[{\"serviceAccountToken\":"
        "{\"path\":\"token\",\"expirationSeconds\":3600}}]}}";
    struct rig *rig = *cmocka_state;
    struct doc pod = pod_with(rig, volumes);
    uint64_t before_ms = env_wall_ms(rig->world.env);

    prepare(rig, volumes);
    assert_string_equal(rig->error.text, "");
    assert_content(rig, "t/token", "t1");
    assert_true(rig->refresh_at_ms >= before_ms + 2880000);
    assert_true(rig->refresh_at_ms <= env_wall_ms(rig->world.env) + 2880000);
    rig->token = parse(rig, "{\"status\":{\"token\":\"t2\"}}");
    rig->volumes->ops->refresh(rig->volumes, &pod, on_ready, rig);
    await(rig);
    assert_content(rig, "t/token", "t1");
    assert_int_equal(rig->fetches, 1);
    assert_int_not_equal(rig->refresh_at_ms, 0);
    /* What lives long is renewed once a day. */
    rig->volumes->ops->remove(rig->volumes, UID, on_done, rig);
    await(rig);
    rig->token = parse(
        rig, "{\"status\":{\"token\":\"t3\",\"expirationTimestamp\":\"9999-01-01T00:00:00Z\"}}");
    prepare(rig, volumes);
    assert_content(rig, "t/token", "t3");
    assert_true(rig->refresh_at_ms <= env_wall_ms(rig->world.env) + 24 * 3600 * 1000);
    assert_true(rig->refresh_at_ms > env_wall_ms(rig->world.env) + 23 * 3600 * 1000);
}

static void what_is_missing_is_named(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;

    rig->map = doc_null();
    prepare(rig, "{\"name\":\"x\",\"configMap\":{\"name\":\"y\"}}");
    assert_int_equal(rig->error.code, ERR_NOT_FOUND);
    assert_string_equal(
        rig->error.text, "MountVolume.SetUp failed for volume \"x\" : configmap \"y\" not found");
    prepare(rig, "{\"name\":\"x\",\"configMap\":{\"name\":\"y\",\"optional\":true}}");
    assert_string_equal(rig->error.text, "");
    prepare(rig, "{\"name\":\"x\",\"iscsi\":{}}");
    assert_int_equal(rig->error.code, ERR_UNSUPPORTED);
    assert_non_null(strstr(rig->error.text, "type iscsi"));
    prepare(rig, "{\"name\":\"x\",\"hostPath\":{\"path\":\"/none\",\"type\":\"File\"}}");
    assert_string_equal(rig->error.text, "MountVolume.SetUp failed for volume \"x\" : "
                                         "hostPath type check failed: /none is not a file");
}

static void a_removed_pod_is_not_filled_by_a_late_answer(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;
    struct doc pod = pod_with(rig, "{\"name\":\"m\",\"configMap\":{\"name\":\"m\"}}");

    rig->is_holding = true;
    rig->volumes->ops->prepare(rig->volumes, &pod, on_ready, rig);
    rig->volumes->ops->remove(rig->volumes, UID, on_done, rig);
    await(rig);
    answer(&rig->map, rig->on_held, rig->held);
    await(rig);
    assert_int_equal(rig->error.code, ERR_CANCELED);
    rig->volumes->ops->list(rig->volumes, on_listed, rig);
    await(rig);
    assert_int_equal(rig->listed, 0);
}

/* What it would say of a volume, that the node uses it for example, nobody would take back. */
static void of_a_removed_pod_nothing_more_is_asked(void **cmocka_state)
{
    static const char volumes[] =
        "{\"name\":\"d\",\"persistentVolumeClaim\":{\"claimName\":\"c\"}}";
    struct rig *rig = *cmocka_state;
    struct doc pod = pod_with(rig, volumes);
    const struct doc *const answers[] = {&rig->claim, &rig->volume, &rig->map};

    rig->claim = parse(rig, "{\"spec\":{\"volumeName\":\"v\"},\"status\":{\"phase\":\"Bound\"}}");
    rig->volume = parse(rig, "{\"metadata\":{\"name\":\"v\"},\"spec\":{\"csi\":{\"driver\":\"d\","
                             "\"volumeHandle\":\"h\"}}}");
    rig->map = parse(rig, "{\"spec\":{\"attachRequired\":true}}");
    rig->is_holding = true;
    for (int i = 0; i < 3; i++) {
        rig->fetches = 0;
        rig->passing = i;
        rig->volumes->ops->prepare(rig->volumes, &pod, on_ready, rig);
        assert_int_equal(rig->fetches, i + 1);
        rig->volumes->ops->remove(rig->volumes, UID, on_done, rig);
        await(rig);
        answer(answers[i], rig->on_held, rig->held);
        await(rig);
        assert_int_equal(rig->error.code, ERR_CANCELED);
        assert_int_equal(rig->fetches, i + 1);
    }
}

static void a_removed_pod_leaves_no_token(void **cmocka_state)
{
    static const char volumes[] =
        "{\"name\":\"t\",\"projected\":{\"sources\":[{\"serviceAccountToken\":"
        "{\"path\":\"token\",\"expirationSeconds\":3600}}]}}";
    struct rig *rig = *cmocka_state;
    struct doc pod = pod_with(rig, volumes);

    rig->volumes->ops->prepare(rig->volumes, &pod, on_ready, rig);
    rig->volumes->ops->remove(rig->volumes, UID, on_done, rig);
    posix_world_run_until(&rig->world, &rig->answers, 2);
    rig->answers = 0;
    prepare(rig, volumes);
    assert_int_equal(rig->fetches, 2);
}

/* A stopping agent never answers the fetch. LeakSanitizer checks that the call is freed. */
static void stopping_frees_a_call_that_waits(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;
    struct doc pod = pod_with(rig, "{\"name\":\"m\",\"configMap\":{\"name\":\"m\"}}");

    rig->is_holding = true;
    rig->volumes->ops->prepare(rig->volumes, &pod, on_ready, rig);
    rig->volumes->ops->destroy(rig->volumes);
    rig->volumes = NULL;
    assert_int_equal(rig->answers, 1);
    assert_int_equal(rig->error.code, ERR_CANCELED);
}

static int growths; /* Of claims, that were told. */

static void on_grown(void *driver_data, const struct doc *claim, const struct doc *patch)
{
    const struct doc *size = doc_lookup(patch, "status.capacity.storage");

    (void)driver_data;
    assert_non_null(doc_lookup(claim, "spec.volumeName"));
    assert_true(size != NULL && text_is(doc_bytes(size), "2Gi"));
    growths++;
}

static void a_failed_volume_stops_no_other(void **cmocka_state)
{
    static const char volumes[] =
        "{\"name\":\"m\",\"configMap\":{\"name\":\"m\"}},"
        "{\"name\":\"t\",\"projected\":{\"sources\":[{\"serviceAccountToken\":"
        "{\"path\":\"token\",\"expirationSeconds\":0}}]}}";
    struct rig *rig = *cmocka_state;
    struct doc pod = pod_with(rig, volumes);

    prepare(rig, volumes);
    rig->map = doc_null();
    rig->token = parse(rig, "{\"status\":{\"token\":\"t2\"}}");
    rig->volumes->ops->refresh(rig->volumes, &pod, on_ready, rig);
    await(rig);
    assert_int_equal(rig->error.code, ERR_NOT_FOUND);
    assert_int_not_equal(rig->refresh_at_ms, 0);
    assert_content(rig, "m/k", "v");
    assert_content(rig, "t/token", "t2");
}

static void content_lost_in_a_power_cut_is_written_again(void **cmocka_state)
{
    static const char volumes[] = "{\"name\":\"m\",\"configMap\":{\"name\":\"m\"}}";
    struct rig *rig = *cmocka_state;
    char path[256];

    prepare(rig, volumes);
    snprintf(path, sizeof path, "%s/volumes/" UID "/m/k", rig->dir);
    for (int size = 0; size < 2; size++) { /* Empty, or the right size of zeros. */
        assert_int_equal(truncate(path, 0), 0);
        assert_int_equal(truncate(path, size), 0);
        prepare(rig, volumes);
        assert_content(rig, "m/k", "v");
    }
}

static void a_host_path_that_hangs_holds_up_only_its_pod(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;
    struct doc pod,
        other = parse(rig, "{\"metadata\":{\"uid\":\"o\"},\"spec\":{"
                           "\"volumes\":[{\"name\":\"h\",\"hostPath\":{\"path\":\"/etc\"}}],"
                           "\"containers\":[{\"volumeMounts\":[{\"name\":\"h\"}]}]}}");
    int fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    char path[128], text[256];

    if (fuse < 0) {
        print_message("not tested: there is no /dev/fuse\n");
        skip();
    }
    snprintf(path, sizeof path, "%s/hung", rig->dir);
    snprintf(text, sizeof text, "fd=%d,rootmode=40000,user_id=0,group_id=0", fuse);
    assert_int_equal(mkdir(path, 0700), 0);
    assert_int_equal(mount("hung", path, "fuse", 0, text), 0);
    snprintf(text, sizeof text, "{\"name\":\"h\",\"hostPath\":{\"path\":\"%s/a\"}}", path);
    pod = pod_with(rig, text);
    rig->volumes->ops->prepare(rig->volumes, &pod, on_ready, rig);
    rig->volumes->ops->prepare(rig->volumes, &other, on_ready, rig);
    await(rig);
    close(fuse);
    assert_string_equal(rig->error.text, "");
    await(rig);
    assert_int_not_equal(rig->error.code, ERR_OK);
}

static void a_local_volume_is_checked_and_expanded(void **cmocka_state)
{
    static const char volumes[] =
        "{\"name\":\"d\",\"persistentVolumeClaim\":{\"claimName\":\"c\"}}";
    struct rig *rig = *cmocka_state;
    struct doc pod = pod_with(rig, volumes), node = parse(rig, "{\"metadata\":{}}");
    char path[128], json[512];

    snprintf(path, sizeof path, "%s/disk", rig->dir);
    assert_int_equal(mkdir(path, 0700), 0);
    snprintf(json, sizeof json,
        "{\"metadata\":{\"name\":\"v\"},\"spec\":{\"capacity\":{\"storage\":\"2Gi\"},"
        "\"local\":{\"path\":\"%s\"},\"nodeAffinity\":{\"required\":{\"nodeSelectorTerms\":"
        "[{\"matchExpressions\":[{\"key\":\"disk\",\"operator\":\"Exists\"}]}]}}}}",
        path);
    rig->volume = parse(rig, json);
    rig->claim = parse(rig,
        "{\"spec\":{\"volumeName\":\"v\",\"resources\":{\"requests\":{\"storage\":\"2Gi\"}}},"
        "\"status\":{\"phase\":\"Bound\",\"capacity\":{\"storage\":\"1Gi\"}}}");
    rig->volumes->source.node = &node;
    rig->volumes->source.patch_claim = on_grown;
    growths = 0;
    prepare(rig, volumes);
    assert_non_null(strstr(rig->error.text, "NodeAffinity"));
    node = parse(rig, "{\"metadata\":{\"labels\":{\"disk\":\"\"}}}");
    prepare(rig, volumes);
    assert_string_equal(rig->error.text, "");
    assert_int_not_equal(rig->refresh_at_ms, 0);
    rig->volumes->ops->refresh(rig->volumes, &pod, on_ready, rig);
    await(rig);
    assert_int_equal(growths, 1);
}

static void a_sub_path_is_checked_as_it_is_used(void **cmocka_state)
{
#define MOUNT(x) "{\"name\":\"c\",\"volumeMounts\":[{\"name\":\"e\",\"mountPath\":\"/e\"," x "}]}"
    static const char *const containers[] = {MOUNT("\"subPathExpr\":\"a/$(UP)\""),
        MOUNT("\"subPathExpr\":\"$(ROOT)\""), MOUNT("\"subPath\":\"a\\u0000\"")};
    const char *const env[] = {"UP=../b", "ROOT=/b", NULL};
    struct rig *rig = *cmocka_state;
    struct doc pod = pod_with(rig, "{\"name\":\"e\",\"emptyDir\":{}}");

    for (size_t i = 0; i < sizeof containers / sizeof *containers; i++) {
        struct doc container = parse(rig, containers[i]);
        rig->volumes->ops->mounts(rig->volumes, &pod, &container, env, on_mounts, rig);
        await(rig);
        assert_int_equal(rig->error.code, ERR_INVALID);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_sub_path_is_checked_as_it_is_used, set_up, tear_down),
        cmocka_unit_test_setup_teardown(volumes_are_filled_and_mounted, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_image_is_mounted_by_its_path_inside, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_file_of_an_empty_dir_is_read, set_up, tear_down),
        cmocka_unit_test_setup_teardown(empty_dirs_on_disk_are_measured, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_refresh_writes_what_has_changed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_token_is_kept_until_it_grows_old, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_missing_is_named, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_removed_pod_is_not_filled_by_a_late_answer, set_up, tear_down),
        cmocka_unit_test_setup_teardown(of_a_removed_pod_nothing_more_is_asked, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_removed_pod_leaves_no_token, set_up, tear_down),
        cmocka_unit_test_setup_teardown(stopping_frees_a_call_that_waits, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_failed_volume_stops_no_other, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            content_lost_in_a_power_cut_is_written_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_host_path_that_hangs_holds_up_only_its_pod, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_local_volume_is_checked_and_expanded, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
