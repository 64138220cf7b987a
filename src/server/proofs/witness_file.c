/* SPDX-License-Identifier: Apache-2.0 */
#include "server/proofs/witness_file.h"

#include <inttypes.h>

#include "base/try.h"
#include "server/proofs/inclusion_proof.h"

#define TAIL_MAX (4u * NOTE_SIZE_MAX)

struct witness {
    const struct note_key *key;
    struct env_file *file;
    uint64_t size;
    struct buffer tail;     /* The end of the file. */
    struct checkpoint last; /* Its size is 0 if the file has no checkpoint. */
};

static enum err read_tail(struct witness *witness)
{
    uint8_t *base = buffer_reserve(&witness->tail, TAIL_MAX);
    size_t size = 0;
    enum err err = env_file_size(witness->file, &witness->size);

    if (base == NULL) {
        return ERR_NO_MEMORY;
    }
    TRY(err);
    TRY(env_file_read(witness->file, witness->size > TAIL_MAX ? witness->size - TAIL_MAX : 0, base,
        TAIL_MAX, &size));
    buffer_commit(&witness->tail, size);
    return ERR_OK;
}

/* An incomplete note at the end of the file is ignored. */
static enum err read_last(struct witness *witness, struct error *error)
{
    struct bytes rest = buffer_bytes(&witness->tail);
    struct bytes note, last = {0};

    while (note_next(&rest, &note)) {
        last = note;
    }
    return last.size == 0 ? ERR_OK
                          : inclusion_proof_open(witness->key, last,
                                "the witness's last checkpoint", &witness->last, error);
}

/* Notes are separated by an empty line. */
static enum err append(struct witness *witness, struct bytes note)
{
    const struct buffer *tail = &witness->tail;
    bool is_ended = tail->size > 0 && tail->base[tail->size - 1] == '\n';
    size_t newlines = is_ended ? 1 : 2;
    const struct bytes parts[] = {bytes_of("\n\n", tail->size == 0 ? 0 : newlines), note};

    TRY(env_file_write(witness->file, witness->size, parts, 2));
    return env_file_sync(witness->file);
}

static bool is_undone(const struct witness *witness, const struct witness_request *request,
    const struct checkpoint *next)
{
    const struct checkpoint *last = &witness->last;

    return last->size > 0 && checkpoint_is_of_branch(next, last->origin) &&
           (next->size < last->size ||
               (request->old == last->size && !merkle_has_prefix(&request->proof, last->size,
                                                  &last->root, next->size, &next->root)));
}

static void add_checkpoint(
    struct witness *witness, struct bytes text, struct witness_response *answer)
{
    struct witness_request request;
    struct checkpoint next;
    enum err err = witness_request_decode(text, &request);

    if (err == ERR_OK) {
        err = checkpoint_decode(request.note, &next);
    }
    if (err != ERR_OK) {
        (void)error_set(&answer->error, err, "%s", err_text(err));
        return;
    }
    if (is_undone(witness, &request, &next)) {
        answer->verdict = WITNESS_CONTRADICTS;
        (void)error_set(&answer->error, ERR_CORRUPT,
            "the witness's last checkpoint (%" PRIu64
            " entries) has entries that a restore has undone: keep that file, and use a new one",
            witness->last.size);
        return;
    }
    if (request.old != witness->last.size) {
        answer->verdict = WITNESS_CONFLICT;
        answer->size = witness->last.size;
        return;
    }
    if (request.old > 0 && !merkle_has_prefix(&request.proof, request.old, &witness->last.root,
                               next.size, &next.root)) {
        answer->verdict = WITNESS_CONTRADICTS;
        (void)error_set(&answer->error, ERR_CORRUPT,
            "the witness's last checkpoint (%" PRIu64
            " entries) does not match this log: the log was rewritten",
            request.old);
        return;
    }
    err = next.size == request.old ? ERR_OK : append(witness, request.note);
    if (err == ERR_OK) {
        answer->verdict = WITNESS_ACCEPTED;
    } else {
        (void)error_set(&answer->error, err, "%s", err_text(err));
    }
}

static enum err open_witness(
    struct witness *witness, struct env *env, const char *path, struct witness_response *answer)
{
    enum err err;

    TRY(env_file_open(env, path, ENV_FILE_CREATE | ENV_FILE_LOCK, &witness->file, &answer->error));
    TRY(read_tail(witness));
    err = read_last(witness, &answer->error);
    answer->verdict = err == ERR_CORRUPT ? WITNESS_CONTRADICTS : WITNESS_UNREACHABLE;
    return err;
}

void witness_file_submit(struct env *env, const char *path, const struct note_key *key,
    struct bytes request, struct witness_response *out_answer)
{
    struct witness witness = {.key = key, .tail.size_max = TAIL_MAX};
    struct error *error = &out_answer->error;
    enum err err;

    *out_answer = (struct witness_response){.verdict = WITNESS_UNREACHABLE};
    err = open_witness(&witness, env, path, out_answer);
    if (err == ERR_OK) {
        add_checkpoint(&witness, request, out_answer);
    } else if (error->code == ERR_OK) {
        (void)error_set(error, err, "%s", err_text(err));
    }
    buffer_deinit(&witness.tail);
    if (witness.file != NULL) {
        env_file_close(&witness.file);
    }
}
