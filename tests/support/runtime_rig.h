/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The real container runtime inside a test: images from a registry of its own, data in a folder of
 * its own, calls that wait for their answer.
 *
 * Owner    the test; init/deinit. Whatever goes wrong in here fails the running test.
 * Promise  whatever the test makes is gone when its process has ended, however that ended: it runs
 *          in namespaces of its own, see runtime_rig_main().
 */
#ifndef SUPPORT_RUNTIME_RIG_H
#define SUPPORT_RUNTIME_RIG_H

#include "agent/runtime/runtime.h"
#include "base/buffer.h"
#include "support/image_rig.h"
#include "support/posix_world.h"

#define RUNTIME_RIG_LISTED_MAX 64

struct runtime_rig {
    struct posix_world world;
    struct image_rig images;
    char data[160];
    char logs[160];
    char group[64];       /* Control group above all pods. */
    const char *handlers; /* engine_options.handlers for the next runtime_rig_open(). */
    struct runtime *runtime;
    struct error error; /* Of the last answer. */
    char id[RUNTIME_ID_MAX + 1];
    char image_id[128];
    char repo_digest[512];
    bool was_pulled;
    int pulls_begun;
    int answers;
    int exits, exits_at_start;
    struct runtime_status exited; /* The last one; without its texts. */
    struct runtime_status listed[RUNTIME_RIG_LISTED_MAX];
    char listed_message[512]; /* The last one that was not empty. */
    int listed_count;
    struct runtime_exec_io io;
    int exec_ends;
    int exec_code;
};

/* Have `run` run as a process with PID and mount namespaces of its own, and give its exit code; 77
 * where we are not root. Then nothing is left of it: processes and mounts go with the namespaces,
 * control groups and files are removed. For main(). */
int runtime_rig_main(int (*run)(void));

void runtime_rig_init(struct runtime_rig *rig);
void runtime_rig_deinit(struct runtime_rig *rig);

/* The agent ends; another one begins. */
void runtime_rig_close(struct runtime_rig *rig);
void runtime_rig_open(struct runtime_rig *rig);

/* Calls; each gives its outcome, with rig->error. */
enum err runtime_rig_image(struct runtime_rig *rig, const char *reference, enum runtime_pull how);
enum err runtime_rig_sandbox(struct runtime_rig *rig, const struct runtime_sandbox *sandbox);
enum err runtime_rig_create(struct runtime_rig *rig, const struct runtime_container *container);
enum err runtime_rig_start(struct runtime_rig *rig, const char *id);
enum err runtime_rig_kill(struct runtime_rig *rig, const char *id, int signal);
enum err runtime_rig_remove(struct runtime_rig *rig, const char *id);
enum err runtime_rig_remove_sandbox(struct runtime_rig *rig, const char *pod_uid);
enum err runtime_rig_exec(struct runtime_rig *rig, const struct runtime_exec *exec);
void runtime_rig_list(struct runtime_rig *rig);

/* Create and start a container of the image that was asked for last, in the pod `pod_uid`, whose
 * sandbox is there: `command` is NULL-ended. Its id is rig->id. */
enum err runtime_rig_run(
    struct runtime_rig *rig, const char *pod_uid, const char *name, const char *const *command);

/* Wait until a container has exited since the last start. It may have done so already. */
void runtime_rig_await_exit(struct runtime_rig *rig);

/* Wait until the output of the container `name` has `text` in it; gives all of it. */
void runtime_rig_await_output(
    struct runtime_rig *rig, const char *name, const char *text, struct buffer *out);

/* Read standard output from an attach socket until it contains `wanted`. */
void runtime_rig_read_attached(int socket, const char *wanted, struct buffer *out);

/* The path of the output of the container `name`. */
void runtime_rig_log_path(const struct runtime_rig *rig, const char *name, char out_path[256]);

/* How many mounts, control groups or processes there are of this rig: lines of mountinfo, folders
 * and command lines that name it. */
int runtime_rig_count_traces(const struct runtime_rig *rig);

#endif
