/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/copy/copy_verify.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/try.h"
#include "cli/progress.h"
#include "cli/verify/verify_prefix.h"
#include "server/proofs/inclusion_proof.h"
#include "server/proofs/prover.h"

enum { BATCH_ENTRIES = 65536 };

struct listing {
    const struct history_copy *copy; /* NULL: the directory is a part's. */
    char unknown[NAME_MAX + 1];
};

static void on_name(void *data, const char *name)
{
    static const char *const in_part[] = {
        "archive", "archive-lock", COPY_FILE_REDACTIONS, COPY_FILE_EFFECTS, NULL};
    static const char *const in_copy[] = {COPY_FILE_MANIFEST, COPY_FILE_LOCK, "lost+found", NULL};
    struct listing *listing = data;
    bool is_known = false;

    for (const char *const *known = listing->copy != NULL ? in_copy : in_part; *known != NULL;
         known++) {
        is_known |= strcmp(name, *known) == 0;
    }
    for (size_t i = 0; listing->copy != NULL && i < listing->copy->count; i++) {
        is_known |= strcmp(name, strrchr(listing->copy->parts[i].dir, '/') + 1) == 0;
    }
    if (!is_known) {
        (void)snprintf(listing->unknown, sizeof listing->unknown, "%s", name);
    }
}

/* Other files could make a command take the directory for a server's. */
static enum err check_names(
    const struct history_copy *copy, struct env *env, const char *dir, struct error *error)
{
    struct listing listing = {.copy = copy};

    TRY(env_dir_list(env, dir, on_name, &listing));
    return listing.unknown[0] == '\0'
               ? ERR_OK
               : error_set(error, ERR_CORRUPT, "%s/%s is not signed: move it out of the copy", dir,
                     listing.unknown);
}

static enum err check_files(const struct copy_part *part, struct env *env, struct error *error)
{
    char digest[COPY_DIGEST_SIZE];
    const enum err err = copy_manifest_digest(env, part->dir, digest, error);

    if (err == ERR_NOT_FOUND) {
        error->code = ERR_CORRUPT;
        return ERR_CORRUPT;
    }
    TRY(err);
    TRY(check_names(NULL, env, part->dir, error));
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
    const char *first = copy->parts[0].dir;
    char root[PATH_MAX];
    uint64_t entries = 0;

    if (!copy_manifest_is_signed(&copy->manifest, key)) {
        return error_set(error, ERR_CORRUPT, "the manifest is not signed with the key of %s",
            note_key_name(key));
    }
    for (size_t i = 0; i < copy->count; i++) {
        TRY(check_files(&copy->parts[i], env, error));
    }
    (void)snprintf(root, sizeof root, "%.*s", (int)(strrchr(first, '/') - first), first);
    TRY(copy->count == copy->manifest.count ? check_names(copy, env, root, error) : ERR_OK);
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

static bool has_root(const struct copy_part *part, const struct checkpoint *checkpoint)
{
    struct past_log log = part->log;
    struct merkle tree = {.size = checkpoint->size, .read = read_tile, .data = &log};
    struct merkle_hash root;

    return checkpoint->size <= part->record->end.index && merkle_root(&tree, &root) == ERR_OK &&
           memcmp(&root, &checkpoint->root, sizeof root) == 0;
}

size_t copy_verify_find_part(const struct history_copy *copy, const struct checkpoint *checkpoint)
{
    size_t nearest = copy->count - 1, later = 0;
    bool is_covered = false;

    for (size_t i = 0; i < copy->count; i++) {
        struct checkpoint own;

        if (has_root(&copy->parts[i], checkpoint)) {
            return i;
        }
        if (checkpoint_decode(bytes_of_string(copy->parts[i].record->checkpoint), &own) != ERR_OK) {
            continue;
        }
        later += checkpoint_is_of_branch(&own, checkpoint->origin);
        if (!is_covered && bytes_are_equal(own.origin, checkpoint->origin)) {
            nearest = i;
            is_covered = own.size >= checkpoint->size;
        }
    }
    return later == copy->count ? copy->count : nearest;
}
