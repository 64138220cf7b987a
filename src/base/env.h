/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The outside world as one struct: clock, randomness, timers, sockets, files, threads, processes.
 *
 * Everything that is not a pure function reaches the world through here, so that the production
 * code of a whole cluster can run in one process on virtual time from one seed. Two worlds exist:
 * env_posix.h (libuv and POSIX) and env_sim.h (simulated).
 *
 * Owner    whoever made the world with env_posix_create() or env_sim_*; handles made from it must
 *          be destroyed before it.
 * Thread   the loop thread, unless a function says otherwise. Callbacks run on the loop thread.
 * Promise  a callback never runs before the call that registered it has returned; after a handle's
 *          destroy() none of its callbacks runs, except those of writes, which are each answered
 *          exactly once (with ERR_CANCELED where the handle went first).
 */
#ifndef BASE_ENV_H
#define BASE_ENV_H

#include "base/bytes.h"
#include "base/err.h"
#include "base/error.h"
#include "base/list.h"

struct env_ops;

struct env {
    const struct env_ops *ops;
};

/* -- Clock and randomness -------------------------------------------------------------------- */

/* Nanoseconds of a clock that never goes back and has no known origin. Any thread. */
uint64_t env_now_ns(struct env *env);

/* Milliseconds of env_now_ns(). Any thread. */
uint64_t env_now_ms(struct env *env);

/* Milliseconds since 1970-01-01 UTC; may jump. Any thread. */
uint64_t env_wall_ms(struct env *env);

/* Fill `base` with `size` unpredictable bytes (in simulation: bytes of the seed). Any thread. */
void env_random(struct env *env, void *base, size_t size);

/* -- Timers and turns ------------------------------------------------------------------------ */

struct env_timer;

typedef void (*env_timer_fn)(void *data);

/* ERR_NO_MEMORY. The timer is stopped at first. */
MUST_USE enum err env_timer_create(
    struct env *env, env_timer_fn on_expired, void *data, struct env_timer **out_timer);

/* (Re)start: expire once after `delay_ms`, then every `repeat_ms` unless that is 0. Never early by
 * env_now_ms(), and after the bytes that arrived before it was called have been delivered. */
void env_timer_start(struct env_timer *timer, uint64_t delay_ms, uint64_t repeat_ms);

/* The same once, for delays below some milliseconds, which env_timer_start() rounds up. */
void env_timer_start_us(struct env_timer *timer, uint64_t delay_us);

void env_timer_stop(struct env_timer *timer);

/* Leaves NULL; accepts NULL inside. */
void env_timer_destroy(struct env_timer **timer);

struct env_turn;

typedef void (*env_turn_fn)(void *data);

/* Have `on_turn_ended` called at the end of every loop turn in which anything happened, after
 * the callbacks of that turn's sockets, timers and jobs: the place to merge what they queued.
 * ERR_NO_MEMORY. */
MUST_USE enum err env_turn_create(
    struct env *env, env_turn_fn on_turn_ended, void *data, struct env_turn **out_turn);

void env_turn_destroy(struct env_turn **turn);

/* -- Jobs and threads ------------------------------------------------------------------------ */

/* A piece of work; embed it and use LIST_ITEM-like offsets to find what surrounds it. The job
 * owns its bytes from submission until `on_done` runs. */
struct env_job {
    void (*run)(struct env_job *job);     /* On the worker's thread. */
    void (*on_done)(struct env_job *job); /* On the loop thread, once, after run returned. */
    struct list link;                     /* Private. */
};

struct env_worker;

/* A thread that runs jobs one after the other in the order of their submission. In simulation
 * there is no thread: run() takes place at once on virtual time, on_done() follows after a
 * simulated latency. ERR_NO_MEMORY, ERR_TOO_MANY. */
MUST_USE enum err env_worker_create(
    struct env *env, const char *name, struct env_worker **out_worker);

/* Loop thread only. */
void env_worker_submit(struct env_worker *worker, struct env_job *job);

/* Runs what was submitted to its end, answers it (on_done runs inside this call), and ends the
 * thread. Leaves NULL; accepts NULL inside. */
void env_worker_destroy(struct env_worker **worker);

/* Have `job->on_done` called on the loop thread in a later turn; `job->run` is not used. Any
 * thread; the one way into the loop from outside. */
void env_post(struct env *env, struct env_job *job);

/* -- Sockets: byte streams over TCP ---------------------------------------------------------- */

/* A peer that has vanished without a word is noticed after a minute, or five where it had no room
 * for what was sent: reading and writing fail then. */
/* Addresses are texts: "host:port", "[v6]:port". Names are resolved. Port 0 binds a free one. */
#define ENV_ADDRESS_MAX 280

struct env_listener;
struct env_stream;

/* A new connection; the callee owns `stream` from now on. */
typedef void (*env_accepted_fn)(void *data, struct env_stream *stream);

/* The outcome of env_connect(); on failure the stream still has to be destroyed. */
typedef void (*env_connected_fn)(void *data, enum err result);

/* Bytes arrived (ERR_OK; they live until the callback returns), the peer has finished
 * (ERR_CLOSED), or the connection failed (another error). After either of the latter two nothing
 * more is read; the stream still has to be destroyed. */
typedef void (*env_read_fn)(void *data, enum err result, struct bytes chunk);

typedef void (*env_written_fn)(void *data, enum err result);

MUST_USE enum err env_listen(struct env *env, const char *address, env_accepted_fn on_accepted,
    void *data, struct env_listener **out_listener, struct error *error);

/* Take connections of `first`, a listener of another world, as well: whoever is free first accepts.
 * `first` must be there until this returns. ERR_UNSUPPORTED in simulation, where one thread is all
 * there is; ERR_NO_MEMORY, ERR_TOO_MANY. */
MUST_USE enum err env_listen_along(struct env *env, const struct env_listener *first,
    env_accepted_fn on_accepted, void *data, struct env_listener **out_listener);

/* The bound address with its real port; lives as long as the listener. */
const char *env_listener_address(const struct env_listener *listener);

void env_listener_destroy(struct env_listener **listener);

/* Begin to connect. on_connected is called exactly once unless the stream is destroyed first. */
MUST_USE enum err env_connect(struct env *env, const char *address, env_connected_fn on_connected,
    void *data, struct env_stream **out_stream, struct error *error);

/* Start to deliver what arrives. */
void env_stream_read_start(struct env_stream *stream, env_read_fn on_read, void *data);

/* Stop delivering: the peer is slowed down by TCP's own flow control. */
void env_stream_read_stop(struct env_stream *stream);

/* Send the `count` parts (at most ENV_PARTS_MAX) in order; before the connection stands they wait
 * for it. Their bytes must stay until on_written runs: in a later turn, and also where there is no
 * part. ERR_CLOSED where the connection is known to be gone, ERR_NO_MEMORY; then on_written never
 * runs. */
#define ENV_PARTS_MAX 64
MUST_USE enum err env_stream_write(struct env_stream *stream, const struct bytes *parts,
    size_t count, env_written_fn on_written, void *data);

/* Send of `bytes` what the kernel takes at once; returns how much. They are the caller's again. 0
 * also where something else waits to be sent, or nothing can be: env_stream_write() tells. */
size_t env_stream_try_write(struct env_stream *stream, struct bytes bytes);

/* Bytes accepted by env_stream_write() that the kernel has not taken yet. */
size_t env_stream_queued(const struct env_stream *stream);

/* "address:port" of the other end, "" before it is connected; lives as long as the stream. */
const char *env_stream_peer(const struct env_stream *stream);

/* Close at once; writes still queued are answered with ERR_CANCELED in a later turn. */
void env_stream_destroy(struct env_stream **stream);

/* A stream over a descriptor of ours: a pipe, a terminal, a connected socket. Takes `fd`, also on
 * failure. Of a socket that keeps messages apart each chunk is one message, and each write. A
 * terminal whose other side has gone has finished. ERR_UNSUPPORTED in simulation. */
MUST_USE enum err env_adopt(struct env *env, int fd, struct env_stream **out_stream);

/* Only of an adopted socket: once all that was written is sent, tell the peer that nothing more
 * comes. Reading goes on. */
void env_stream_end(struct env_stream *stream);

/* Only of an adopted terminal: how large its window is now. */
void env_stream_resize(struct env_stream *stream, uint16_t columns, uint16_t rows);

/* -- Files ----------------------------------------------------------------------------------- */

/* Blocking; any thread, but one thread at a time per file. The loop thread uses them only while
 * starting and stopping. */
struct env_file;

enum env_file_flags {
    ENV_FILE_READ_ONLY = 1, /* Otherwise read and write. */
    ENV_FILE_CREATE = 2,    /* Make it where it is missing, mode 0600. */
    ENV_FILE_EXCLUSIVE = 4, /* With CREATE: fail with ERR_EXISTS where it is there. */
    /* Take the exclusive lock. ERR_BUSY: another holder has it, or shared locks were not released
     * within 30 s (the simulation does not wait). */
    ENV_FILE_LOCK = 8,
    /* For readers, and to test for the exclusive lock. ERR_BUSY: that lock is held. */
    ENV_FILE_LOCK_SHARED = 16,
};

MUST_USE enum err env_file_open(struct env *env, const char *path, unsigned flags,
    struct env_file **out_file, struct error *error);

MUST_USE enum err env_file_size(struct env_file *file, uint64_t *out_size);

/* Read up to `size` bytes at `offset`; fewer only at the end of the file. */
MUST_USE enum err env_file_read(
    struct env_file *file, uint64_t offset, void *base, size_t size, size_t *out_size);

/* Write all parts one behind the other from `offset` on. ERR_NO_SPACE, ERR_IO: then any part of
 * the range may have been written. At most ENV_PARTS_MAX parts. */
MUST_USE enum err env_file_write(
    struct env_file *file, uint64_t offset, const struct bytes *parts, size_t count);

/* Return when everything written so far is on stable storage (fdatasync). */
MUST_USE enum err env_file_sync(struct env_file *file);

/* Make the file `size` bytes long, the new bytes written as zeros and synced, so that later
 * writes inside it need one flush and cannot run out of space. A longer file is left as it is. On
 * ERR_NO_SPACE the file is as long as before. */
MUST_USE enum err env_file_allocate(struct env_file *file, uint64_t size);

/* The same without writing the zeros, which takes no time; the first write to each place then costs
 * its flush more. Durable with the next env_file_sync(). */
MUST_USE enum err env_file_reserve(struct env_file *file, uint64_t size);

MUST_USE enum err env_file_truncate(struct env_file *file, uint64_t size);

/* Nobody will read what lies between `offset` and `end` soon: memory need not keep it. A wish; only
 * what was synced can go. */
void env_file_forget(struct env_file *file, uint64_t offset, uint64_t end);

void env_file_close(struct env_file **file);

MUST_USE enum err env_path_rename(struct env *env, const char *from, const char *to);
MUST_USE enum err env_path_remove(struct env *env, const char *path);
/* Whether `size` more bytes have room where `path` stands, a file or folder. ERR_NO_SPACE names the
 * path, what is needed and what is free. */
MUST_USE enum err env_path_check_room(
    struct env *env, const char *path, uint64_t size, struct error *error);
/* ERR_EXISTS where it is there already. Mode 0700. */
MUST_USE enum err env_dir_make(struct env *env, const char *path);
/* Make the names in the folder durable. */
MUST_USE enum err env_dir_sync(struct env *env, const char *path);
/* Call `on_name` for each entry but "." and "..", in byte order of the names. */
MUST_USE enum err env_dir_list(
    struct env *env, const char *path, void (*on_name)(void *data, const char *name), void *data);

/* -- Watching -------------------------------------------------------------------------------- */

struct env_watch;

/* Have `on_changed` called soon after something in the folder `path` has changed: a file was
 * written to, made, renamed or removed. Several changes may be told as one. ERR_UNSUPPORTED in
 * simulation; ERR_NOT_FOUND, ERR_TOO_MANY, ERR_NO_MEMORY. */
MUST_USE enum err env_watch_create(struct env *env, const char *path,
    void (*on_changed)(void *data), void *data, struct env_watch **out_watch);

/* Leaves NULL; accepts NULL inside. */
void env_watch_destroy(struct env_watch **watch);

/* -- Processes ------------------------------------------------------------------------------- */

struct env_process;

struct env_process_options {
    const char *path;        /* Program; looked up in PATH where it has no slash. */
    const char *const *args; /* NULL-ended, args[0] included. */
    const char *const *env;  /* NULL-ended "NAME=value"; NULL inherits ours. */
    const char *dir;         /* Working directory; NULL inherits ours. */
    int stdio[3];            /* Descriptors to give it; -1 means the file below, or /dev/null. */
    const char *files[3];    /* Paths: the first is read, the others are appended to. NULL: none. */
};

/* `exit_code` is meaningful where `signal` is 0. */
typedef void (*env_exited_fn)(void *data, int exit_code, int signal);

MUST_USE enum err env_process_spawn(struct env *env, const struct env_process_options *options,
    env_exited_fn on_exited, void *data, struct env_process **out_process, struct error *error);

int env_process_pid(const struct env_process *process);

MUST_USE enum err env_process_kill(struct env_process *process, int signal);

/* Forget the process: on_exited is not called any more; the child is still reaped. */
void env_process_destroy(struct env_process **process);

#endif
