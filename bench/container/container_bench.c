/* SPDX-License-Identifier: Apache-2.0 */
/*
 * From "run this" to a running process: a pod of one container with the image present, against
 * `runc run --detach` of the same bundle, one after the other and 30 side by side.
 *
 * Ours makes what a pod needs: control group, pinned namespaces, overlay, configuration, conmon
 * with the output's file. runc gets all of that made.
 */
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/confinement/child_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "support/report.h"
#include "support/runtime_rig.h"

enum { PODS_MAX = 30, RUNS = 5, RUNS_QUICK = 3, SINGLES = 15, UID_SIZE = 40, ID_SIZE = 80 };

static const char *const SLEEP[] = {"/bin/sleep", "100000", NULL};
static const char PEER[] = "runc run";

static struct report_options options;

/* Pods that are started side by side. */
struct batch {
    struct runtime_rig *rig;
    int running;
    int removed;
    struct {
        struct batch *batch;
        char uid[UID_SIZE];
        char id[ID_SIZE];
        char log[256];
        bool is_left; /* Created and not started: a bundle for runc. */
    } pods[PODS_MAX];
};

static void check_ok(const struct error *error)
{
    if (error != NULL) {
        fprintf(stderr, "%s\n", error->text);
        abort();
    }
}

/* -- Ours -------------------------------------------------------------------------------------- */

static void on_started(void *data, const struct error *error)
{
    check_ok(error);
    ((struct batch *)data)->running++;
}

static void on_created(
    void *data, const struct error *error, const char *id, const struct process_user *user)
{
    typeof(&((struct batch *)NULL)->pods[0]) pod = data;
    struct runtime *runtime = pod->batch->rig->runtime;

    (void)user;
    check_ok(error);
    snprintf(pod->id, sizeof pod->id, "%s", id);
    if (pod->is_left) {
        pod->batch->running++;
    } else {
        runtime->ops->container_start(runtime, pod->id, on_started, pod->batch);
    }
}

static void on_sandbox_started(void *data, const struct error *error)
{
    typeof(&((struct batch *)NULL)->pods[0]) pod = data;
    struct runtime_rig *rig = pod->batch->rig;
    struct runtime_container container = {.pod_uid = pod->uid,
        .name = "bench",
        .image_id = rig->image_id,
        .command = SLEEP,
        .log_path = pod->log,
        .security = {.user = -1, .group = -1}};

    check_ok(error);
    rig->runtime->ops->container_create(rig->runtime, &container, on_created, pod);
}

/* Start `count` pods at once and wait until all run; or leave them created. */
static double run_pods(struct batch *batch, struct runtime_rig *rig, int count, bool is_left)
{
    double begin = report_now_s();

    batch->rig = rig;
    batch->running = 0;
    batch->removed = 0;
    for (int i = 0; i < count; i++) {
        struct runtime_sandbox sandbox = {.pod_uid = batch->pods[i].uid, .hostname = "bench"};

        batch->pods[i].batch = batch;
        batch->pods[i].is_left = is_left;
        snprintf(batch->pods[i].uid, UID_SIZE, "pod-%d%s", i, is_left ? "-left" : "");
        snprintf(batch->pods[i].log, sizeof batch->pods[i].log, "%s/%s.log", rig->logs,
            batch->pods[i].uid);
        rig->runtime->ops->sandbox_start(
            rig->runtime, &sandbox, on_sandbox_started, &batch->pods[i]);
    }
    posix_world_run_until(&rig->world, &batch->running, count);
    return report_now_s() - begin;
}

static void on_removed(void *data, const struct error *error)
{
    check_ok(error);
    ((struct batch *)data)->removed++;
}

static void remove_pods(struct batch *batch, int count)
{
    struct runtime *runtime = batch->rig->runtime;

    for (int i = 0; i < count; i++) {
        runtime->ops->sandbox_remove(runtime, batch->pods[i].uid, on_removed, batch);
    }
    posix_world_run_until(&batch->rig->world, &batch->removed, count);
}

/* -- runc alone -------------------------------------------------------------------------------- */

static int start_runc(const struct batch *batch, int i)
{
    char root[300];
    char bundle[300];
    char id[64];
    const char *const args[] = {
        "runc", "--root", root, "run", "--detach", "--bundle", bundle, id, NULL};
    struct command command = {.args = args, .stdio = {-1, -1, -1}, .extra = -1};
    struct error error;
    int pid;

    snprintf(root, sizeof root, "%s/bare", batch->rig->images.dir);
    snprintf(
        bundle, sizeof bundle, "%s/runtime/containers/%s", batch->rig->data, batch->pods[i].id);
    snprintf(id, sizeof id, "bare-%d", i);
    CHECK(command_start(&command, &pid, &error) == ERR_OK);
    return pid;
}

static double run_runc(const struct batch *batch, int count)
{
    int pids[PODS_MAX];
    double begin = report_now_s();

    for (int i = 0; i < count; i++) {
        pids[i] = start_runc(batch, i);
    }
    for (int i = 0; i < count; i++) {
        CHECK(command_wait(pids[i]) == 0);
    }
    return report_now_s() - begin;
}

static void remove_runc(const struct batch *batch, int count)
{
    char root[300];

    snprintf(root, sizeof root, "%s/bare", batch->rig->images.dir);
    for (int i = 0; i < count; i++) {
        char id[64];
        const char *const args[] = {"runc", "--root", root, "delete", "--force", id, NULL};
        struct error error;

        snprintf(id, sizeof id, "bare-%d", i);
        CHECK(command_run(args, 60000, &error) == ERR_OK);
    }
}

/* -- The figures ------------------------------------------------------------------------------- */

/* One run of ours and one of runc, `count` side by side, `repeats` times over. */
static void measure(
    struct runtime_rig *rig, struct report *report, const char *name, int count, int repeats)
{
    static struct batch ours;
    static struct batch left;
    double ours_s[SINGLES];
    double peer_s[SINGLES];

    for (int i = 0; i < repeats; i++) {
        ours_s[i] = run_pods(&ours, rig, count, false);
        remove_pods(&ours, count);
        (void)run_pods(&left, rig, count, true);
        peer_s[i] = run_runc(&left, count);
        remove_runc(&left, count);
        remove_pods(&left, count);
    }
    report_add(
        report, name, "start", "ms", 1000 * report_percentile(ours_s, (uint32_t)repeats, 50));
    report_add_peer(
        report, name, "start", "ms", PEER, 1000 * report_percentile(peer_s, (uint32_t)repeats, 50));
}

static int run(void)
{
    AUTO(report_destroy) struct report *report = report_create("container", options.path);
    static struct runtime_rig rig;
    struct error error = {0};
    char reference[160];
    enum err err;

    runtime_rig_init(&rig);
    image_rig_push(&rig.images, "box", "1", NULL, NULL, reference);
    CHECK(runtime_rig_image(&rig, reference, RUNTIME_PULL_MISSING) == ERR_OK);
    for (int i = 0; i < (options.is_quick ? RUNS_QUICK : RUNS); i++) {
        measure(&rig, report, "1 pod", 1, SINGLES);
        measure(&rig, report, "30 pods side by side", PODS_MAX, 1);
    }
    runtime_rig_deinit(&rig);
    err = report_finish(report, &error);
    if (err != ERR_OK) {
        fprintf(stderr, "container_bench: %s\n", error.text);
    }
    return err == ERR_OK ? 0 : 1;
}

int main(int argc, char **argv)
{
    struct error error = {0};

    child_dispatch(argc, argv);
    if (report_options_parse(&options, argc, argv, &error) != ERR_OK) {
        fprintf(stderr, "container_bench: %s\n", error.text);
        return 2;
    }
    return runtime_rig_main(run);
}
