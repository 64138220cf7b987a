/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_sim_impl.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/env_sim_disk.h"

struct env_file {
    struct env_handle handle;
    struct boot *boot;
    struct list link;    /* In boot.files. */
    struct inode *inode; /* NULL once the boot is dead. */
    bool is_read_only;
    bool has_lock;
};

/* A sync that becomes true when the job it belongs to is done. */
struct sync {
    struct list link;         /* In env_worker.syncs. */
    struct inode *inode;      /* Or NULL, where ... */
    char *dir;                /* ... it is about the names in here. */
    struct env_sim_wait wait; /* For operations up to wait.until. */
};

struct env_worker {
    struct env_handle handle;
    struct boot *boot;
    struct list waiting;        /* struct env_job. */
    struct env_job *running;    /* Its run() has returned, its latency goes on. */
    struct list syncs;          /* struct sync of the running job. */
    struct happening happening; /* The next job begins, or the running one is done. */
    uint64_t id;
    struct list link; /* In boot.files: to be found when the boot dies. */
    bool is_destroying;
};

static void carry_out(struct disk *disk, struct sync *sync)
{
    env_sim_disk_waited(&sync->wait);
    if (sync->inode != NULL) {
        env_sim_inode_flush(sync->inode, sync->wait.until);
        env_sim_inode_unref(sync->inode);
    } else {
        env_sim_disk_flush_names(disk, sync->dir, sync->wait.until);
    }
    free(sync->dir);
    free(sync);
}

static void drop_syncs(struct list *syncs)
{
    struct list *link;

    while ((link = list_pop_front(syncs)) != NULL) {
        struct sync *sync = LIST_ITEM(link, struct sync, link);

        env_sim_disk_waited(&sync->wait);
        if (sync->inode != NULL) {
            env_sim_inode_unref(sync->inode);
        }
        free(sync->dir);
        free(sync);
    }
}

/* Durable at once, or, within a job, when the job is done: a crash in between loses it. */
static void add_sync(struct boot *boot, struct inode *inode, const char *dir)
{
    struct disk *disk = boot->host->disk;
    struct sync *sync = env_sim_alloc(sizeof *sync);

    sync->inode = inode == NULL ? NULL : env_sim_inode_ref(inode);
    sync->dir = dir == NULL ? NULL : strdup(dir);
    CHECK((dir == NULL) == (sync->dir == NULL));
    sync->wait.until = env_sim_disk_operation(disk);
    list_init(&sync->link);
    list_init(&sync->wait.link);
    if (boot->syncs != NULL) {
        list_push_back(boot->syncs, &sync->link);
        env_sim_disk_wait(disk, &sync->wait);
    } else {
        carry_out(disk, sync);
    }
}

/* -- Workers --------------------------------------------------------------------------------- */

void env_sim_host_hang_disk(struct env_sim_host *host, bool is_hung)
{
    host->is_disk_hung = is_hung;
}

static uint64_t draw_latency(struct env_sim_host *host)
{
    const struct env_sim_disk_options *options = &host->disk_options;
    uint64_t latency = env_sim_between(host->sim, options->latency_min_us, options->latency_max_us);

    if (env_sim_chance(host->sim, options->stalls_per_million)) {
        latency += options->stall_us;
    }
    return latency * 1000;
}

static void run_job(struct env_worker *worker)
{
    struct boot *boot = worker->boot;
    struct list *outer = boot->syncs;

    worker->running = LIST_ITEM(list_pop_front(&worker->waiting), struct env_job, link);
    env_sim_fold(boot->sim, NOTE_JOB_RUN, boot, worker->id, 0);
    boot->syncs = &worker->syncs;
    worker->running->run(worker->running);
    boot->syncs = outer;
}

static struct env_job *finish_job(struct env_worker *worker)
{
    struct env_job *job = worker->running;
    struct list *link;

    worker->running = NULL;
    while ((link = list_pop_front(&worker->syncs)) != NULL) {
        carry_out(worker->boot->host->disk, LIST_ITEM(link, struct sync, link));
    }
    env_sim_fold(worker->boot->sim, NOTE_JOB_DONE, worker->boot, worker->id, 0);
    return job;
}

/* A job begins as soon as the worker is free; its owner hears of the last one at the same time. */
static void on_worker_due(struct happening *happening)
{
    struct env_worker *worker = LIST_ITEM(happening, struct env_worker, happening);
    struct env_sim *sim = worker->boot->sim;
    struct env_job *job;

    if (worker->boot->host->is_disk_hung) {
        env_sim_schedule(sim, &worker->happening, sim->now_ns + 10 * ENV_SIM_MS);
        return;
    }
    job = worker->running == NULL ? NULL : finish_job(worker);
    if (!list_is_empty(&worker->waiting)) {
        run_job(worker);
        env_sim_schedule(sim, &worker->happening, sim->now_ns + draw_latency(worker->boot->host));
    }
    if (job != NULL) {
        job->on_done(job);
    }
}

enum err env_sim_worker_create(struct env *env, const char *name, struct env_worker **out_worker)
{
    struct boot *boot = env_sim_boot(env);
    struct env_worker *worker = calloc(1, sizeof *worker);

    (void)name;
    if (worker == NULL) {
        return ERR_NO_MEMORY;
    }
    worker->handle.ops = &env_sim_ops;
    worker->boot = boot;
    worker->id = env_sim_id(boot->sim);
    worker->happening = (struct happening){.boot = boot, .run = on_worker_due};
    list_init(&worker->waiting);
    list_init(&worker->syncs);
    list_init(&worker->link);
    boot->handles_count++;
    *out_worker = worker;
    return ERR_OK;
}

void env_sim_worker_submit(struct env_worker *worker, struct env_job *job)
{
    if (worker->boot->is_dead) {
        return;
    }
    list_push_back(&worker->waiting, &job->link);
    if (worker->running == NULL && worker->happening.place == 0 && !worker->is_destroying) {
        env_sim_schedule(worker->boot->sim, &worker->happening, worker->boot->sim->now_ns);
    }
}

/* The contract wants everything answered before this returns: virtual time stands still for it. */
void env_sim_worker_destroy(struct env_worker *worker)
{
    struct boot *boot = worker->boot;

    CHECK(!worker->is_destroying);
    worker->is_destroying = true;
    env_sim_cancel(boot->sim, &worker->happening);
    while (!boot->is_dead && (worker->running != NULL || !list_is_empty(&worker->waiting))) {
        struct env_job *job;

        if (worker->running == NULL) {
            run_job(worker);
        }
        job = finish_job(worker);
        job->on_done(job);
    }
    drop_syncs(&worker->syncs);
    boot->handles_count--;
    free(worker);
}

/* -- Files ----------------------------------------------------------------------------------- */

static bool is_failing(uint64_t *countdown)
{
    return *countdown > 0 && --*countdown == 0;
}

enum err env_sim_file_open(struct env *env, const char *path, unsigned flags,
    struct env_file **out_file, struct error *error)
{
    struct boot *boot = env_sim_boot(env);
    struct disk *disk = boot->host->disk;
    bool has_lock = (flags & (ENV_FILE_LOCK | ENV_FILE_LOCK_SHARED)) != 0;
    struct inode *inode;
    struct env_file *file;
    enum err err;

    if (boot->is_dead) {
        return error_set(error, ERR_CANCELED, "cannot open %s: the machine is down", path);
    }
    inode = env_sim_disk_find(disk, path);
    if (inode != NULL && (flags & ENV_FILE_EXCLUSIVE) != 0) {
        return error_set(error, ERR_EXISTS, "cannot open %s: it exists", path);
    }
    if (inode == NULL) {
        err = (flags & ENV_FILE_CREATE) == 0 ? ERR_NOT_FOUND
                                             : env_sim_disk_make(disk, path, false, &inode);
        if (err != ERR_OK) {
            return error_set(error, err, "cannot open %s: %s", path, err_text(err));
        }
    }
    if (env_sim_inode_is_dir(inode)) {
        return error_set(error, ERR_INVALID, "%s is not a regular file", path);
    }
    if (has_lock && !env_sim_inode_lock(inode, (flags & ENV_FILE_LOCK) == 0)) {
        return error_set(error, ERR_BUSY, "cannot lock %s: locked by another process", path);
    }
    file = env_sim_alloc(sizeof *file);
    file->handle.ops = &env_sim_ops;
    file->boot = boot;
    file->inode = env_sim_inode_ref(inode);
    file->is_read_only = (flags & ENV_FILE_READ_ONLY) != 0;
    file->has_lock = has_lock;
    list_push_back(&boot->files, &file->link);
    boot->handles_count++;
    *out_file = file;
    return ERR_OK;
}

enum err env_sim_file_size(struct env_file *file, uint64_t *out_size)
{
    if (file->inode == NULL) {
        return ERR_CANCELED;
    }
    *out_size = env_sim_inode_size(file->inode);
    return ERR_OK;
}

enum err env_sim_file_read(
    struct env_file *file, uint64_t offset, void *base, size_t size, size_t *out_size)
{
    if (file->inode == NULL) {
        return ERR_CANCELED;
    }
    *out_size = env_sim_inode_read(file->inode, offset, base, size);
    return ERR_OK;
}

/* Whether the file may be `size` bytes long. */
static bool has_room(const struct env_file *file, uint64_t size)
{
    const struct env_sim_host *host = file->boot->host;
    uint64_t before = env_sim_inode_size(file->inode);

    return size <= before || host->disk_options.capacity == 0 ||
           size - before + env_sim_disk_used(host->disk) <= host->disk_options.capacity;
}

static void write_parts(
    struct env_file *file, uint64_t offset, const struct bytes *parts, size_t count, uint64_t size)
{
    for (size_t i = 0; i < count && size > 0; i++) {
        struct bytes part = parts[i];

        part.size = part.size < size ? part.size : (size_t)size;
        env_sim_inode_write(file->inode, offset, part);
        offset += part.size;
        size -= part.size;
    }
}

enum err env_sim_file_write(
    struct env_file *file, uint64_t offset, const struct bytes *parts, size_t count)
{
    struct env_sim_host *host = file->boot->host;
    uint64_t size = 0;
    uint64_t sum = 0;

    if (file->inode == NULL) {
        return ERR_CANCELED;
    }
    if (file->is_read_only) {
        return ERR_IO; /* EBADF */
    }
    for (size_t i = 0; i < count; i++) {
        size += parts[i].size;
        sum = sum * 31 + env_sim_sum(parts[i]);
    }
    host->writes_count++;
    env_sim_fold(
        host->sim, NOTE_FILE, file->boot, env_sim_inode_number(file->inode) << 32 ^ offset, sum);
    if (is_failing(&host->writes_until_failure)) {
        write_parts(file, offset, parts, count, env_sim_random(host->sim, size + 1));
        return ERR_IO;
    }
    if (!has_room(file, offset + size)) {
        return ERR_NO_SPACE;
    }
    write_parts(file, offset, parts, count, size);
    return ERR_OK;
}

enum err env_sim_file_sync(struct env_file *file)
{
    struct env_sim_host *host = file->boot->host;

    if (file->inode == NULL) {
        return ERR_CANCELED;
    }
    host->syncs_count++;
    env_sim_fold(host->sim, NOTE_FILE, file->boot, env_sim_inode_number(file->inode), 1);
    if (is_failing(&host->syncs_until_failure)) {
        env_sim_inode_forget(file->inode, host->sim);
        return ERR_IO;
    }
    if (!host->disk_options.is_lying) {
        add_sync(file->boot, file->inode, NULL);
    }
    return ERR_OK;
}

enum err env_sim_file_reserve(struct env_file *file, uint64_t size)
{
    if (file->inode == NULL) {
        return ERR_CANCELED;
    }
    if (size <= env_sim_inode_size(file->inode)) {
        return ERR_OK;
    }
    if (!has_room(file, size)) {
        return ERR_NO_SPACE;
    }
    env_sim_inode_set_size(file->inode, size);
    return ERR_OK;
}

enum err env_sim_file_allocate(struct env_file *file, uint64_t size)
{
    bool is_longer = file->inode != NULL && size > env_sim_inode_size(file->inode);
    enum err err = env_sim_file_reserve(file, size);

    return err == ERR_OK && is_longer ? env_sim_file_sync(file) : err;
}

void env_sim_file_forget(struct env_file *file, uint64_t offset, uint64_t end)
{
    (void)file; /* All of it is memory. */
    (void)offset;
    (void)end;
}

enum err env_sim_file_truncate(struct env_file *file, uint64_t size)
{
    if (file->inode == NULL) {
        return ERR_CANCELED;
    }
    env_sim_fold(file->boot->sim, NOTE_FILE, file->boot, env_sim_inode_number(file->inode), size);
    env_sim_inode_set_size(file->inode, size);
    return ERR_OK;
}

static void let_go(struct env_file *file)
{
    if (file->inode != NULL) {
        if (file->has_lock) {
            env_sim_inode_unlock(file->inode);
        }
        env_sim_inode_unref(file->inode);
        file->inode = NULL;
    }
}

void env_sim_file_close(struct env_file *file)
{
    let_go(file);
    list_remove(&file->link);
    file->boot->handles_count--;
    free(file);
}

void env_sim_file_crash(struct boot *boot)
{
    struct list *link;

    while ((link = list_pop_front(&boot->files)) != NULL) {
        let_go(LIST_ITEM(link, struct env_file, link));
    }
}

/* -- Names ----------------------------------------------------------------------------------- */

enum err env_sim_path_rename(struct env *env, const char *from, const char *to)
{
    struct boot *boot = env_sim_boot(env);

    return boot->is_dead ? ERR_CANCELED : env_sim_disk_rename(boot->host->disk, from, to);
}

enum err env_sim_path_remove(struct env *env, const char *path)
{
    struct boot *boot = env_sim_boot(env);

    return boot->is_dead ? ERR_CANCELED : env_sim_disk_remove(boot->host->disk, path);
}

enum err env_sim_path_room(struct env *env, const char *path, uint64_t *out_size)
{
    struct boot *boot = env_sim_boot(env);
    uint64_t capacity = boot->host->disk_options.capacity;
    uint64_t used;

    (void)path;
    if (boot->is_dead) {
        return ERR_CANCELED;
    }
    used = env_sim_disk_used(boot->host->disk);
    *out_size = capacity == 0 ? UINT64_MAX : capacity > used ? capacity - used : 0;
    return ERR_OK;
}

enum err env_sim_dir_make(struct env *env, const char *path)
{
    struct boot *boot = env_sim_boot(env);
    struct inode *inode;

    return boot->is_dead ? ERR_CANCELED : env_sim_disk_make(boot->host->disk, path, true, &inode);
}

enum err env_sim_dir_sync(struct env *env, const char *path)
{
    struct boot *boot = env_sim_boot(env);

    if (boot->is_dead) {
        return ERR_CANCELED;
    }
    if (!env_sim_disk_is_dir(boot->host->disk, path)) {
        return ERR_NOT_FOUND;
    }
    boot->host->syncs_count++;
    if (is_failing(&boot->host->syncs_until_failure)) {
        return ERR_IO;
    }
    if (!boot->host->disk_options.is_lying) {
        add_sync(boot, NULL, path);
    }
    return ERR_OK;
}

enum err env_sim_dir_list(
    struct env *env, const char *path, void (*on_name)(void *, const char *), void *data)
{
    struct boot *boot = env_sim_boot(env);

    return boot->is_dead ? ERR_CANCELED : env_sim_disk_list(boot->host->disk, path, on_name, data);
}

/* -- What a harness sets and sees ------------------------------------------------------------ */

void env_sim_host_set_disk(struct env_sim_host *host, const struct env_sim_disk_options *options)
{
    host->disk_options = *options;
}

void env_sim_host_fail_write(struct env_sim_host *host, uint64_t nth)
{
    host->writes_until_failure = nth;
}

void env_sim_host_fail_sync(struct env_sim_host *host, uint64_t nth)
{
    host->syncs_until_failure = nth;
}

uint64_t env_sim_host_disk_used(const struct env_sim_host *host)
{
    return env_sim_disk_used(host->disk);
}

size_t env_sim_host_disk_unsynced(const struct env_sim_host *host)
{
    return env_sim_disk_unsynced(host->disk);
}

uint64_t env_sim_host_disk_writes(const struct env_sim_host *host)
{
    return host->writes_count;
}

uint64_t env_sim_host_disk_syncs(const struct env_sim_host *host)
{
    return host->syncs_count;
}

enum err env_sim_host_disk_rot(struct env_sim_host *host, const char *path, uint64_t offset)
{
    struct inode *inode = env_sim_disk_find(host->disk, path);

    if (inode == NULL || offset >= env_sim_inode_size(inode)) {
        return ERR_NOT_FOUND;
    }
    env_sim_inode_rot(inode, offset);
    return ERR_OK;
}
