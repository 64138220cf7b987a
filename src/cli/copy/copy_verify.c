/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/copy/copy_verify.h"

#include "base/auto.h"
#include "base/try.h"
#include "cli/progress.h"
#include "cli/verify/verify_prefix.h"
#include "server/proofs/inclusion_proof.h"
#include "server/proofs/prover.h"

enum { BATCH_ENTRIES = 65536 };

static enum err check_files(const struct copy_part *part, struct env *env, struct error *error)
{
    char digest[COPY_DIGEST_SIZE];
    const enum err err = copy_manifest_digest(env, part->dir, digest, error);

    if (err == ERR_NOT_FOUND) {
        error->code = ERR_CORRUPT;
        return ERR_CORRUPT;
    }
    TRY(err);
    return strcmp(digest, part->record->digest) == 0
               ? ERR_OK
               : error_set(error, ERR_CORRUPT, "%s was changed after it was signed", part->dir);
}

static enum err read_tile(
    void *data, unsigned level, uint64_t tile, uint32_t count, struct merkle_hash *out_hashes)
{
    return prover_read_tile(data, level, tile, count, out_hashes);
}

struct checking {
    struct log_verify verify;
    struct error *error;
};

static enum err check_entry(void *data, const struct archive_entry *entry)
{
    struct checking *checking = data;

    return log_verify_step(&checking->verify, entry, checking->error);
}

static enum err check_entries(
    struct copy_part *part, const struct note_key *key, uint64_t *entries, struct error *error)
{
    AUTO(progress_deinit) struct progress progress = {0};
    const struct bytes note = bytes_of_string(part->record->checkpoint);
    struct past_log *log = &part->log;
    struct checkpoint checkpoint;
    struct checking checking = {.verify.since = &checkpoint, .error = error};
    struct archive_stat stat;

    TRY(log->ops->stat(log->archive, &stat));
    if (note.size > 0) {
        TRY(inclusion_proof_open(key, note, "its checkpoint", &checkpoint, error));
        if (checkpoint.size != stat.index_last) {
            return error_set(error, ERR_CORRUPT, "its checkpoint does not end with its last entry");
        }
        checking.verify.since_count = 1;
        TRY(verify_prefix_add(&checking.verify, stat.index_first, read_tile, log, error));
    }
    progress_init(&progress, "verifying", stat.index_last + 1 - stat.index_first);
    for (uint64_t next = stat.index_first; next <= stat.index_last; next += BATCH_ENTRIES) {
        TRY(log->ops->read(log->archive, next, BATCH_ENTRIES, check_entry, &checking));
        TRY(log->ops->unmap(log->archive));
        progress_step(&progress, next - stat.index_first);
    }
    *entries += stat.index_last + 1 - stat.index_first;
    return log_verify_end(&checking.verify, error);
}

enum err copy_verify_run(struct history_copy *copy, struct env *env, const struct note_key *key,
    uint64_t *out_entries, struct error *error)
{
    uint64_t entries = 0;

    if (!copy_manifest_is_signed(&copy->manifest, key)) {
        return error_set(error, ERR_CORRUPT, "the manifest is not signed with the key of %s",
            note_key_name(key));
    }
    for (size_t i = 0; i < copy->count; i++) {
        TRY(check_files(&copy->parts[i], env, error));
    }
    TRY(history_copy_open_logs(copy, env, error));
    for (size_t i = 0; i < copy->count; i++) {
        const enum err err = check_entries(&copy->parts[i], key, &entries, error);

        if (err != ERR_OK && error->code != ERR_OK) {
            error_prefix(error, "%s", copy->parts[i].dir);
        }
        TRY(err);
    }
    *out_entries = entries;
    return ERR_OK;
}
