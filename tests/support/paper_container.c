/* SPDX-License-Identifier: Apache-2.0 */
#include "support/paper_container.h"

#include <string.h>

#include "base/check.h"

static void on_done(void *data, const struct error *error)
{
    CHECK(error == NULL);
    ++*(int *)data;
}

static void on_created(
    void *data, const struct error *error, const char *id, const struct process_user *user)
{
    (void)user;
    CHECK(strcmp(id, "c1") == 0);
    on_done(data, error);
}

void paper_container_run(struct runtime *runtime, struct posix_world *world)
{
    const struct runtime_sandbox sandbox = {.pod_uid = "u", .namespace = "n", .name = "p"};
    const struct runtime_container container = {
        .pod_uid = "u", .name = "c", .image_id = "i", .log_path = "l"};
    int done = 0;

    runtime->ops->sandbox_start(runtime, &sandbox, on_done, &done);
    posix_world_run_until(world, &done, 1);
    runtime->ops->container_create(runtime, &container, on_created, &done);
    posix_world_run_until(world, &done, 2);
    runtime->ops->container_start(runtime, "c1", on_done, &done);
    posix_world_run_until(world, &done, 3);
}
