/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the files of the simulated world share; private to env_sim*.c.
 *
 * A `boot` is the world (struct env) that code sees from one start of a machine to its crash. Dead
 * boots are kept until the simulation goes, because handles that point to them may.
 *
 * Owner    env_sim.c: queue, clocks, timers, turns, hosts; env_sim_net.c and
 *          env_sim_connect.c: connections; env_sim_disk.c: what is on the disk;
 *          env_sim_file.c: files and workers.
 * Thread   one.
 */
#ifndef BASE_ENV_SIM_IMPL_H
#define BASE_ENV_SIM_IMPL_H

#include "base/env_ops.h"
#include "base/env_sim.h"

struct boot;

/* Something that will happen; embedded in what it happens to. */
struct happening {
    uint64_t at;       /* In ns. */
    uint64_t tie;      /* Random: the order among equals. */
    uint64_t sequence; /* Makes the order total. */
    size_t place;      /* In the heap plus one; 0 while not scheduled. */
    struct boot *boot; /* Where it is called; NULL for the network itself. */
    void (*run)(struct happening *happening);
};

/* What the hash is told. */
enum note {
    NOTE_TIMER = 1,
    NOTE_JOB_RUN,
    NOTE_JOB_DONE,
    NOTE_POSTED,
    NOTE_ACCEPTED,
    NOTE_CONNECTED,
    NOTE_READ,
    NOTE_READ_END,
    NOTE_WRITTEN,
    NOTE_FILE,
    NOTE_CRASH,
    NOTE_REBOOT,
    NOTE_HARNESS,
    NOTE_DATAGRAM,
};

struct env_sim {
    uint64_t now_ns;
    uint64_t dice[4]; /* State of xoshiro256**. */
    uint64_t hash;
    uint64_t sequence; /* Of happenings. */
    uint64_t ids;      /* Of connections, timers, files: names that do not depend on pointers. */
    struct happening **heap;
    size_t heap_count;
    size_t heap_capacity;
    struct env_sim_host *hosts[ENV_SIM_HOSTS_MAX];
    size_t hosts_count;
    struct env_sim_link links[ENV_SIM_HOSTS_MAX][ENV_SIM_HOSTS_MAX]; /* [from][to] */
    bool is_cut[ENV_SIM_HOSTS_MAX][ENV_SIM_HOSTS_MAX];
    struct list connections;
    struct list datagrams; /* Under way; struct datagram of env_sim_udp.c. */
};

struct disk; /* env_sim_disk.c */

struct env_sim_host {
    struct env_sim *sim;
    size_t index;
    char *name;
    struct boot *boot; /* NULL while it is down. */
    bool has_power;    /* Its kernel answers, whether or not anything of ours runs. */
    struct list boots; /* All of them, the present one included. */
    uint64_t paused_until_ns;
    uint64_t clock_base_ns; /* The local clock showed this ... */
    uint64_t clock_from_ns; /* ... at this time of the simulation. */
    int32_t drift;
    int64_t wall_offset_ms;
    uint16_t port_next;
    struct disk *disk;
    struct env_sim_disk_options disk_options;
    bool is_disk_hung;
    uint64_t link_free_ns[ENV_SIM_HOSTS_MAX]; /* When the link to that host has sent its queue. */
    uint64_t writes_until_failure;
    uint64_t syncs_until_failure;
    uint64_t writes_count;
    uint64_t syncs_count;
};

struct boot {
    struct env env; /* First: what callers hold. */
    struct env_sim *sim;
    struct env_sim_host *host;
    struct list link; /* In env_sim_host.boots. */
    bool is_dead;
    bool has_happened; /* A turn is open. */
    size_t handles_count;
    struct list turns;
    struct env_turn *turn_next;
    struct list listeners;
    struct list streams;
    struct list sockets; /* struct env_udp. */
    struct list files;
    struct list posted; /* struct env_job. */
    struct happening posting;
    struct list answers; /* struct write of env_sim_net.c. */
    struct happening answering;
    struct list *syncs; /* Where syncs of the running job wait for its completion; else NULL. */
};

extern const struct env_ops env_sim_ops;

static inline struct boot *env_sim_boot(struct env *env)
{
    return LIST_ITEM(env, struct boot, env);
}

void *env_sim_alloc(size_t size); /* Zeroed; checked. */

void env_sim_schedule(struct env_sim *sim, struct happening *happening, uint64_t at);
void env_sim_cancel(struct env_sim *sim, struct happening *happening);
uint64_t env_sim_between(struct env_sim *sim, uint64_t min, uint64_t max);
bool env_sim_chance(struct env_sim *sim, uint32_t per_million);
uint64_t env_sim_id(struct env_sim *sim);
void env_sim_fold(
    struct env_sim *sim, enum note note, const struct boot *boot, uint64_t id, uint64_t value);
uint64_t env_sim_sum(struct bytes bytes);

/* env_sim_net.c */
enum err env_sim_listen(struct env *env, const char *address, env_accepted_fn on_accepted,
    void *data, struct env_listener **out_listener, struct error *error);
const char *env_sim_listener_address(const struct env_listener *listener);
void env_sim_listener_destroy(struct env_listener *listener);
enum err env_sim_connect(struct env *env, const char *address, env_connected_fn on_connected,
    void *data, struct env_stream **out_stream, struct error *error);
void env_sim_stream_read_start(struct env_stream *stream, env_read_fn on_read, void *data);
void env_sim_stream_read_stop(struct env_stream *stream);
enum err env_sim_stream_write(struct env_stream *stream, const struct bytes *parts, size_t count,
    env_written_fn on_written, void *data);
size_t env_sim_stream_try_write(struct env_stream *stream, struct bytes bytes);
size_t env_sim_stream_queued(const struct env_stream *stream);
const char *env_sim_stream_peer(const struct env_stream *stream);
void env_sim_stream_destroy(struct env_stream *stream);
void env_sim_answer_writes(struct happening *happening);
/* The boot dies: let go of its connections, silently or with resets. */
void env_sim_net_crash(struct boot *boot, enum env_sim_crash crash);
/* Answer what was being written when the boot died; all its handles are destroyed. */
void env_sim_net_answer_dead(struct boot *boot);
void env_sim_net_deinit(struct env_sim *sim);

/* env_sim_udp.c */
enum err env_sim_udp_bind(struct env *env, const char *address, env_datagram_fn on_received,
    void *data, struct env_udp **out_udp, struct error *error);
enum err env_sim_udp_connect(struct env *env, const char *address, env_datagram_fn on_received,
    void *data, struct env_udp **out_udp, struct error *error);
const char *env_sim_udp_address(const struct env_udp *udp);
void env_sim_udp_send(struct env_udp *udp, const struct env_peer *to, struct bytes datagram);
void env_sim_udp_destroy(struct env_udp *udp);
/* The boot dies: its sockets receive nothing more. */
void env_sim_udp_crash(struct boot *boot);
/* Drop what is still under way. */
void env_sim_udp_deinit(struct env_sim *sim);

/* env_sim_file.c */
enum err env_sim_worker_create(struct env *env, const char *name, struct env_worker **out_worker);
void env_sim_worker_submit(struct env_worker *worker, struct env_job *job);
void env_sim_worker_destroy(struct env_worker *worker);
enum err env_sim_file_open(struct env *env, const char *path, unsigned flags,
    struct env_file **out_file, struct error *error);
enum err env_sim_file_size(struct env_file *file, uint64_t *out_size);
enum err env_sim_file_read(
    struct env_file *file, uint64_t offset, void *base, size_t size, size_t *out_size);
enum err env_sim_file_write(
    struct env_file *file, uint64_t offset, const struct bytes *parts, size_t count);
enum err env_sim_file_sync(struct env_file *file);
enum err env_sim_file_allocate(struct env_file *file, uint64_t size);
enum err env_sim_file_reserve(struct env_file *file, uint64_t size);
void env_sim_file_forget(struct env_file *file, uint64_t offset, uint64_t end);
enum err env_sim_file_truncate(struct env_file *file, uint64_t size);
void env_sim_file_close(struct env_file *file);
enum err env_sim_path_rename(struct env *env, const char *from, const char *to);
enum err env_sim_path_remove(struct env *env, const char *path);
enum err env_sim_path_room(struct env *env, const char *path, uint64_t *out_size);
enum err env_sim_dir_make(struct env *env, const char *path);
enum err env_sim_dir_sync(struct env *env, const char *path);
enum err env_sim_dir_list(
    struct env *env, const char *path, void (*on_name)(void *, const char *), void *data);
/* Files of the boot hold on to nothing any more. */
void env_sim_file_crash(struct boot *boot);

#endif
