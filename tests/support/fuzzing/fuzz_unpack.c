/* SPDX-License-Identifier: Apache-2.0 */
#include "support/fuzzing/fuzz_unpack.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/images/content/digest_linux.h"
#include "agent/images/content/layer_stream_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/images/manifest.h"
#include "agent/images/unpack_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/try.h"

struct run {
    struct unpack_job *job;
    struct layer_stream *stream;
    struct digest digest;
    int home; /* The working directory. */
    int fds[MANIFEST_LAYERS_MAX];
    struct unpack_below below;
};

static void run_deinit(struct run *run)
{
    CHECK(fchdir(run->home) == 0);
    folder_close(&run->home);
    while (run->below.count > 0) {
        folder_close(&run->fds[--run->below.count]);
    }
    layer_stream_destroy(&run->stream);
    digest_deinit(&run->digest);
}

static enum err read_block(
    void *data, uint64_t entries, struct bytes *out_bytes, struct error *error)
{
    struct run *run = data;
    const struct unpack_progress *progress = run->job->progress;

    /* The agent would refuse more. */
    CHECK(entries <= (run->digest.size + 511) / 512);
    TRY(layer_stream_read(run->stream, out_bytes, error));
    digest_update(&run->digest, *out_bytes);
    return progress == NULL ? ERR_OK : progress->on_writing(progress->data, out_bytes->size, error);
}

static int mark_opaque(void *data, const char *path)
{
    const struct run *run = data;
    char whole[FOLDER_PATH_MAX];

    if (folder_path(whole, NULL, "%s/%s", run->job->dir, path) != ERR_OK) {
        return ENAMETOOLONG;
    }
    return lsetxattr(whole, "trusted.overlay.opaque", "y", 1, 0) == 0 ? 0 : errno;
}

static void on_lower_used(void *data)
{
    const struct run *run = data;

    CHECK(!run->job->uses_lower);
    run->job->uses_lower = true;
}

enum err fuzz_unpack(struct unpack_job *job, struct error *error)
{
    AUTO(run_deinit)
    struct run run = {.job = job,
        .stream = layer_stream_create(job->fd),
        .home = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC)};
    const struct unpack_host host = {.read = read_block,
        .mark_opaque = mark_opaque,
        .on_lower_used = on_lower_used,
        .data = &run};

    if (job->dir == NULL) {
        return unpack_dry_run(&host, error);
    }
    run.below.layers = run.fds;
    for (; run.below.count < job->lower_count; run.below.count++) {
        run.fds[run.below.count] =
            open(job->lower[run.below.count], O_PATH | O_DIRECTORY | O_CLOEXEC);
        CHECK(run.fds[run.below.count] >= 0);
    }
    TRY(unpack_archive(&host, job->dir, job->diff_id != NULL ? &run.below : NULL, error));
    return job->diff_id == NULL || job->diff_id[0] == '\0'
               ? ERR_OK
               : digest_verify(&run.digest, job->diff_id, error);
}
