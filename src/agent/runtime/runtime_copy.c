/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/runtime_copy.h"

/* NULL stays NULL. */
static enum err copy_text(struct arena *arena, const char **text)
{
    size_t size;
    uint8_t *copy;

    if (*text == NULL) {
        return ERR_OK;
    }
    size = strlen(*text) + 1;
    copy = arena_copy(arena, bytes_of(*text, size));
    if (copy == NULL) {
        return arena_refusal(arena, size);
    }
    *text = (const char *)copy;
    return ERR_OK;
}

static enum err copy_each(struct arena *arena, const char **const *texts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        enum err err = copy_text(arena, texts[i]);

        if (err != ERR_OK) {
            return err;
        }
    }
    return ERR_OK;
}

/* `count` elements of `size` bytes, as they are. */
static enum err copy_elements(
    struct arena *arena, const void *elements, size_t count, size_t size, void **out_copy)
{
    void *copy;

    if (count > RUNTIME_COPY_COUNT_MAX) {
        return ERR_TOO_BIG;
    }
    copy = arena_alloc_array(arena, count, size);
    if (copy == NULL) {
        return arena_refusal(arena, count * size);
    }
    if (count > 0) {
        memcpy(copy, elements, count * size);
    }
    *out_copy = copy;
    return ERR_OK;
}

enum err runtime_copy_texts(
    struct arena *arena, const char *const *texts, const char *const **out_copy)
{
    size_t count = 0;
    void *elements = NULL;
    const char **copy;
    enum err err;

    if (texts == NULL) {
        *out_copy = NULL;
        return ERR_OK;
    }
    while (texts[count] != NULL) {
        count++;
    }
    err = copy_elements(arena, texts, count + 1, sizeof *texts, &elements);
    if (err != ERR_OK) {
        return err;
    }
    copy = elements;
    for (size_t i = 0; i < count && err == ERR_OK; i++) {
        err = copy_text(arena, &copy[i]);
    }
    if (err == ERR_OK) {
        *out_copy = copy;
    }
    return err;
}

enum err runtime_copy_image_request(struct arena *arena,
    const struct runtime_image_request *request, struct runtime_image_request *out_copy)
{
    struct runtime_image_request copy = *request;
    struct runtime_credential *credentials;
    void *elements = NULL;
    enum err err = copy_text(arena, &copy.reference);

    if (err == ERR_OK) {
        err = copy_elements(arena, request->credentials, request->credentials_count,
            sizeof *request->credentials, &elements);
    }
    if (err != ERR_OK) {
        return err;
    }
    credentials = elements;
    for (size_t i = 0; i < copy.credentials_count && err == ERR_OK; i++) {
        const char **texts[] = {&credentials[i].registry, &credentials[i].user,
            &credentials[i].password, &credentials[i].secret};

        err = copy_each(arena, texts, sizeof texts / sizeof *texts);
    }
    copy.credentials = credentials;
    *out_copy = copy;
    return err;
}

enum err runtime_copy_sandbox(
    struct arena *arena, const struct runtime_sandbox *sandbox, struct runtime_sandbox *out_copy)
{
    struct runtime_sandbox copy = *sandbox;
    const char **texts[] = {&copy.pod_uid, &copy.namespace, &copy.name, &copy.handler,
        &copy.hostname, &copy.netns, &copy.hosts, &copy.resolv_conf};
    enum err err = copy_each(arena, texts, sizeof texts / sizeof *texts);

    if (err == ERR_OK) {
        err = runtime_copy_texts(arena, sandbox->sysctls, &copy.sysctls);
    }
    *out_copy = copy;
    return err;
}

static enum err copy_mounts(struct arena *arena, struct runtime_container *copy)
{
    struct runtime_mount *mounts;
    void *elements = NULL;
    enum err err =
        copy_elements(arena, copy->mounts, copy->mounts_count, sizeof *copy->mounts, &elements);

    if (err != ERR_OK) {
        return err;
    }
    mounts = elements;
    copy->mounts = mounts;
    for (size_t i = 0; i < copy->mounts_count && err == ERR_OK; i++) {
        const char **texts[] = {&mounts[i].source, &mounts[i].target, &mounts[i].image_id};

        err = copy_each(arena, texts, sizeof texts / sizeof *texts);
    }
    return err;
}

static enum err copy_security(struct arena *arena, struct runtime_security *copy)
{
    void *groups = NULL;
    enum err err =
        copy_elements(arena, copy->groups, copy->groups_count, sizeof *copy->groups, &groups);

    if (err == ERR_OK) {
        copy->groups = groups;
        err = runtime_copy_texts(arena, copy->add_capabilities, &copy->add_capabilities);
    }
    return err == ERR_OK
               ? runtime_copy_texts(arena, copy->drop_capabilities, &copy->drop_capabilities)
               : err;
}

enum err runtime_copy_container(struct arena *arena, const struct runtime_container *container,
    struct runtime_container *out_copy)
{
    struct runtime_container copy = *container;
    const char **texts[] = {&copy.pod_uid, &copy.name, &copy.image_id, &copy.dir, &copy.log_path,
        &copy.target_id, &copy.message_path, &copy.stop_signal, &copy.security.apparmor_profile,
        &copy.security.seccomp_profile, &copy.device_edits};
    const char *const **lists[] = {&copy.command, &copy.args, &copy.env};
    enum err err = copy_each(arena, texts, sizeof texts / sizeof *texts);

    for (size_t i = 0; i < sizeof lists / sizeof *lists && err == ERR_OK; i++) {
        err = runtime_copy_texts(arena, *lists[i], lists[i]);
    }
    if (err == ERR_OK) {
        err = copy_mounts(arena, &copy);
    }
    if (err == ERR_OK) {
        err = copy_security(arena, &copy.security);
    }
    *out_copy = copy;
    return err;
}

enum err runtime_copy_resize(
    struct arena *arena, const struct runtime_resize *resize, struct runtime_resize *out_copy)
{
    void *containers = NULL;
    enum err err = copy_elements(arena, resize->containers, resize->containers_count,
        sizeof *resize->containers, &containers);

    *out_copy = *resize;
    out_copy->containers = containers;
    return err;
}

enum err runtime_copy_exec(
    struct arena *arena, const struct runtime_exec *exec, struct runtime_exec *out_copy)
{
    struct runtime_exec copy = *exec;
    enum err err = copy_text(arena, &copy.id);

    if (err == ERR_OK) {
        err = runtime_copy_texts(arena, exec->command, &copy.command);
    }
    *out_copy = copy;
    return err;
}
