/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The machine: what committed entries are applied to. The log never learns what a command means.
 *
 * Owner    whoever starts the server; outlives the replica that drives it.
 * Thread   loop thread, except image_next(), which runs on a worker over an immutable snapshot.
 * Promise  the replica applies every entry once, in order, without gaps; after an image was
 *          installed it goes on behind the image's index.
 */
#ifndef LOG_MACHINE_H
#define LOG_MACHINE_H

#include "base/buffer.h"
#include "base/error.h"
#include "log/reserve/write_priority.h"

struct machine;
struct machine_image;

struct machine_entry {
    uint64_t index;      /* Place in the log. */
    uint64_t revision;   /* First revision of the entry; operation k has revision + k. */
    uint32_t kind;       /* enum command_kind. */
    uint32_t operations; /* Revisions that the entry takes. */
    uint64_t time_ms;    /* The leader's wall time. */
    struct bytes body;   /* The operations, without the salt; empty where the body was purged. */
};

/* A command that is not in the log yet. */
struct machine_command {
    uint32_t kind; /* enum command_kind. */
    uint32_t operations;
    struct bytes body; /* The operations, without the salt. */
    uint64_t term;     /* Of the leader that asks. */
    uint64_t pending;  /* Bytes that admitted commands may still add to the state. */
    uint64_t index;    /* Where it will be in the log, unless appending fails. */
    uint64_t applied;  /* The last entry that was applied. */
    /* Empty. What the machine appends to it takes the place of `body`, and has as many
     * operations. */
    struct buffer *replacement;
};

struct machine_usage {
    uint64_t size;  /* Bytes of the state. */
    uint64_t quota; /* Bytes; 0: none. */
};

static inline bool machine_is_over_quota(const struct machine_usage *usage)
{
    return usage->quota != 0 && usage->size >= usage->quota;
}

struct machine_ops {
    /* On the leader: whether the command may enter the log (ERR_QUOTA), and by about how many bytes
     * it grows the state. NULL: every command may. */
    enum err (*admit)(
        struct machine *machine, const struct machine_command *command, uint64_t *out_growth);

    /* On the leader, while disks are full. `body` has no salt. NULL: every command is ordinary. */
    enum write_priority (*prioritize)(struct machine *machine, uint32_t kind, struct bytes body);

    /* NULL: not known. */
    struct machine_usage (*usage)(struct machine *machine);

    /* Apply; the returned code is the entry's outcome (ERR_CONFLICT and the like: the entry
     * stays, nothing changed) and must be the same on every server. */
    enum err (*apply)(struct machine *machine, const struct machine_entry *entry);

    /* Whether apply() can take `entry`, the next one, without holding the thread for long. Else
     * what takes long begins or goes on beside it: ask again soon, and apply nothing until then.
     * NULL: always. */
    bool (*is_ready)(struct machine *machine, const struct machine_entry *entry);

    /* Hear a command of kind COMMAND_HEARTBEAT, salt excluded: on the leader, which answers with
     * the outcome, then on every server that it reaches. Neither state nor digest change. */
    enum err (*hear)(struct machine *machine, struct bytes body);

    /* Answer a question about the present state: `query` and the answer are opaque to the log. */
    enum err (*query)(struct machine *machine, struct bytes query, struct buffer *out_answer);

    /* A digest of the state that is equal on every server which applied the same entries. */
    void (*digest)(struct machine *machine, uint8_t out_digest[32]);

    /* Take an immutable snapshot in O(1). NULL without memory. */
    struct machine_image *(*image_begin)(struct machine *machine);
    /* Append the next at most `size_max` bytes to `out`; none appended means the end. */
    enum err (*image_next)(struct machine_image *image, size_t size_max, struct buffer *out);
    void (*image_end)(struct machine_image *image);

    /* Replace the whole state by an image: begin, any number of feeds, finish. Until finish
     * succeeds the old state stays. abort is legal after begin instead of finish. */
    enum err (*install_begin)(struct machine *machine);
    enum err (*install_feed)(struct machine *machine, struct bytes chunk, struct error *error);
    enum err (*install_finish)(struct machine *machine, struct error *error);
    void (*install_abort)(struct machine *machine);
};

struct machine {
    const struct machine_ops *ops;
};

#endif
