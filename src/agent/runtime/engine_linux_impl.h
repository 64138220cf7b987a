/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the parts of the engine share.
 *
 * Owner    engine_linux.h.
 */
#ifndef AGENT_RUNTIME_ENGINE_LINUX_IMPL_H
#define AGENT_RUNTIME_ENGINE_LINUX_IMPL_H

#include "agent/runtime/apparmor_linux.h"
#include "agent/runtime/cgroup_linux.h"
#include "agent/runtime/conmon_linux.h"
#include "agent/runtime/engine_linux.h"

#define ENGINE_PROGRAM_MAX 256
#define ENGINE_ARENA_MAX (64u << 20)
#define ENGINE_COMMAND_TIMEOUT_MS 60000

struct engine {
    struct env *env;
    struct image_store *store;
    struct cgroup *cgroup;
    struct apparmor apparmor;
    const char *const *plain_http;
    struct image_sources *sources;
    const char *handlers, *default_handler; /* As of engine_options. */
    const char *log_links;                  /* The same. */
    uint64_t capabilities;                  /* Those that we can give. */
    bool has_deep_read_only;                /* As of oci_config. */
    int oom_score_min;                      /* The same. */
    int cancel; /* An event descriptor: written to when pulls are to be given up. */
    char conmon[ENGINE_PROGRAM_MAX];
    char runc[ENGINE_PROGRAM_MAX];
    char dir[FOLDER_PATH_MAX]; /* DATA/runtime */
    char runc_root[FOLDER_PATH_MAX];
    char exit_dir[FOLDER_PATH_MAX];
};

/* The program of the OCI runtime that a RuntimeClass calls `handler`; NULL: the usual one.
 * ERR_UNSUPPORTED: there is none of that name. */
MUST_USE enum err engine_find_program(struct engine *engine, const char *handler,
    char out_path[ENGINE_PROGRAM_MAX], struct error *error);

/* Have the OCI runtime `program` (NULL: the usual one) forget the container, and end what is left
 * of it. */
MUST_USE enum err engine_delete_state(
    struct engine *engine, const char *program, const char *id, struct error *error);

/* "DATA/runtime/sandboxes/POD-UID/NAME"; without `name` the folder. */
MUST_USE enum err engine_sandbox_path(struct engine *engine, const char *pod_uid, const char *name,
    char out_path[FOLDER_PATH_MAX], struct error *error);

/* "DATA/runtime/containers/ID/NAME" */
MUST_USE enum err engine_container_path(struct engine *engine, const char *id, const char *name,
    char out_path[FOLDER_PATH_MAX], struct error *error);

/* What the sandbox was asked to be. ERR_NOT_FOUND. */
MUST_USE enum err engine_read_sandbox(struct engine *engine, const char *pod_uid,
    struct arena *arena, struct runtime_sandbox *out_sandbox, struct error *error);

/* Have its namespaces pinned and its /dev/shm mounted, as far as they are not (after a reboot). */
MUST_USE enum err engine_have_namespaces(
    struct engine *engine, const struct runtime_sandbox *sandbox, struct error *error);

/* Write the container's config.json. Its environment may hold Secret values, so the file is on a
 * tmpfs of the sandbox and the bundle gets a symbolic link. */
MUST_USE enum err engine_write_config(struct engine *engine,
    const struct runtime_container *container, const char *id, struct bytes text,
    struct error *error);

MUST_USE enum err engine_read_container(struct engine *engine, const char *id, struct arena *arena,
    struct runtime_record *out_record, struct error *error);
/* The same of one that runs. ERR_NOT_FOUND: it does not. */
MUST_USE enum err engine_read_running(struct engine *engine, const char *id, struct arena *arena,
    struct runtime_record *out_record, struct error *error);
MUST_USE enum err engine_write_container(
    struct engine *engine, const struct runtime_record *record, struct error *error);

/* The same for a change that has happened already. A failure, such as a full disk, is logged. */
void engine_update_container(struct engine *engine, const struct runtime_record *record);

/* Record that the container runs, before its process is released. */
MUST_USE enum err engine_write_start(
    struct engine *engine, const struct runtime_record *record, struct error *error);

/* Restore a damaged record, and complete a start that a crash has interrupted. */
void engine_repair_container(struct engine *engine, const char *id);

/* Remove every trace of it, whatever state it is in. */
MUST_USE enum err engine_drop_container(struct engine *engine, const char *id, struct error *error);

/* -- Layers (engine_linux_layers.c) ------------------------------------------------------------ */

/* Stack the image's layers, unless they are already: as the container's root with a layer of its
 * own, where `image_id` is NULL, else to be looked at in a volume. */
MUST_USE enum err engine_mount_image(struct engine *engine, const char *id, const char *image_id,
    const struct image_config *image, struct error *error);

/* The same for all images of a container that was made before. */
MUST_USE enum err engine_mount_again(
    struct engine *engine, const struct runtime_record *record, struct error *error);

/* Mount the images that are volumes, and find what is wanted of them: the container's mounts are
 * those of `arena` then. ERR_NOT_FOUND: a subPath is not there. */
MUST_USE enum err engine_have_images(struct engine *engine, const char *id, struct arena *arena,
    struct runtime_container *container, struct error *error);

MUST_USE enum err engine_unmount_images(struct engine *engine, const char *id, struct error *error);

/* -- User namespaces (engine_linux_users.c) ---------------------------------------------------- */

/* Give a sandbox with `has_user_namespace` its IDs and namespaces, unless it has them. */
MUST_USE enum err engine_have_user_namespace(
    struct engine *engine, const struct runtime_sandbox *sandbox, struct error *error);

MUST_USE enum err engine_release_user_ids(
    struct engine *engine, const char *pod_uid, struct error *error);

/* Prepare a container for its pod's user namespace, before its images are mounted. Its mounts are
 * replaced by ID-mapped ones, in `arena`. */
MUST_USE enum err engine_map_container(struct engine *engine, const char *id, struct arena *arena,
    struct runtime_container *container, struct error *error);

/* If the container has a user namespace, make its root user the owner of `path`. */
MUST_USE enum err engine_give_to_container(const char *id, const char *path, struct error *error);

/* -- What it may write ------------------------------------------------------------------------- */

/* Give the container a folder of its own wherever its image declares a VOLUME and the pod mounts
 * nothing, with what the image has there: its mounts are those of `arena` then. */
MUST_USE enum err engine_have_volumes(struct engine *engine, const char *id,
    const struct image_config *image, struct arena *arena, struct runtime_container *container,
    struct error *error);

/* Ids are ours and uids come from the API: neither may be a path. */
bool engine_is_name(const char *name);

/* Only the first container of a sandbox sets its sysctls, so that later changes stay. */
bool engine_are_sysctls_set(struct engine *engine, const char *pod_uid);
void engine_mark_sysctls_set(struct engine *engine, const char *pod_uid);

#endif
