/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_append.h"

#include "base/auto.h"
#include "log/archive_bundle.h"
#include "log/archive_lmdb_read.h"
#include "log/archive_lmdb_tome.h"
#include "log/proof.h"

/* -- At the end ------------------------------------------------------------------------------ */

struct append {
    const struct archive_piece *pieces;
    size_t count;
    const struct journal_position *journal; /* NULL: older entries, put back. */
    struct archive_state state;
    struct archive_reference reference; /* Being collected; no entries: a group is. */
    uint64_t revision;                  /* First one of the group. */
};

enum err archive_lmdb_put_revision(
    struct archive *archive, MDB_txn *txn, uint64_t revision, uint64_t first_index)
{
    struct archive_key key = archive_key_of(revision);
    uint8_t index[8];
    enum err err;

    bytes_put_u64(index, first_index);
    err = archive_seal(revision, bytes_of(index, sizeof index), &archive->scratch);
    return err == ERR_OK ? archive_lmdb_put(archive, txn, archive->revisions, archive_key_val(&key),
                               buffer_bytes(&archive->scratch))
                         : err;
}

enum err archive_lmdb_put_group(
    struct archive *archive, MDB_txn *txn, uint64_t revision, uint64_t revision_end)
{
    struct archive_group *group = &archive->group;
    struct archive_key key = archive_key_of(group->first_index);
    uint8_t *record = NULL;
    enum err err;

    if (group->count == 0) {
        return ERR_OK;
    }
    err = archive_lmdb_reserve(archive, txn, archive->headers, archive_key_val(&key),
        archive_group_headers_size(group), &record);
    if (err == ERR_OK) {
        archive_group_headers(group, record);
        err = archive_lmdb_reserve(archive, txn, archive->bodies, archive_key_val(&key),
            archive_group_bodies_size(group), &record);
    }
    if (err == ERR_OK) {
        archive_group_bodies(group, record);
    }
    return err == ERR_OK && revision_end > revision
               ? archive_lmdb_put_revision(archive, txn, revision, group->first_index)
               : err;
}

enum err archive_lmdb_put_bundle(struct archive *archive, MDB_txn *txn, struct archive_state *state,
    struct archive_reference head, const struct run *run)
{
    AUTO(buffer_deinit) struct buffer record = {.size_max = 2 * (size_t)RUN_SIZE_MAX};
    struct archive_key key = archive_key_of(head.first_index);
    enum err err;

    head.is_columnar = archive->writes_columns;
    state->has_columns |= head.is_columnar;
    err = archive_bundle_encode(&head, run, &record);
    if (err == ERR_OK) {
        err = archive_lmdb_put(
            archive, txn, archive->headers, archive_key_val(&key), buffer_bytes(&record));
    }
    return err == ERR_OK && head.revision_end > head.revision
               ? archive_lmdb_put_revision(archive, txn, head.revision, head.first_index)
               : err;
}

static enum err put_reference(struct archive *archive, MDB_txn *txn, struct append *append)
{
    struct archive_reference *reference = &append->reference;
    struct archive_key key = archive_key_of(reference->first_index);
    uint8_t record[ARCHIVE_REFERENCE_SIZE];
    enum err err;

    reference->revision_end = append->state.mark.revision_next;
    archive_reference_encode(reference, record);
    err = archive_lmdb_put(
        archive, txn, archive->headers, archive_key_val(&key), bytes_of(record, sizeof record));
    if (err == ERR_OK) {
        err = archive_lmdb_tome_refer(archive, txn, &append->state, &reference->place);
    }
    return err == ERR_OK && reference->revision_end > reference->revision
               ? archive_lmdb_put_revision(
                     archive, txn, reference->revision, reference->first_index)
               : err;
}

/* Write what was collected and begin anew behind the mark. */
static enum err flush(struct archive *archive, MDB_txn *txn, struct append *append)
{
    const struct archive_mark *mark = &append->state.mark;
    enum err err = append->reference.count > 0 ? put_reference(archive, txn, append)
                                               : archive_lmdb_put_group(archive, txn,
                                                     append->revision, mark->revision_next);

    append->reference = (struct archive_reference){0};
    append->revision = mark->revision_next;
    archive_group_reset(&archive->group, mark->index + 1);
    return err;
}

/* Take one entry over, with its bytes or without; moves the mark over it. */
static enum err add_entry(struct archive *archive, MDB_txn *txn, struct append *append,
    const struct entry *entry, bool is_in_place)
{
    struct archive_mark *mark = &append->state.mark;
    struct archive_place place = {.revision = mark->revision_next};
    enum err err = ERR_OK;

    if (entry->type == ENTRY_COMMAND) {
        err = entry_header_operations(entry->header, &place.operations);
        place.is_purged = entry->body.size == 0; /* A whole one has its salt. */
    } else if (entry->type == ENTRY_CONFIGURATION && append->journal != NULL) {
        err = archive_configuration_put(archive, txn, mark->index + 1, entry->body);
    }
    if (err != ERR_OK) {
        return err;
    }
    chain_step(&mark->chain, entry);
    mark->index++;
    mark->term = entry->term;
    mark->revision_next += place.operations;
    place.chain = mark->chain;
    if (is_in_place) {
        append->reference.count++;
    } else {
        archive_group_add(&archive->group, entry, &place);
    }
    return ERR_OK;
}

/* Groups end at their bounds, references with the record. */
static enum err begin_piece(
    struct archive *archive, MDB_txn *txn, struct append *append, const struct archive_piece *piece)
{
    const struct journal_place *place = &piece->place;
    struct archive_reference *reference = &append->reference;
    enum err err = ERR_OK;

    if (reference->place.journal_id != place->journal_id ||
        reference->place.sequence != place->sequence) {
        err = flush(archive, txn, append);
    }
    if (place->journal_id != 0 && reference->count == 0) {
        *reference = (struct archive_reference){
            .first_index = append->state.mark.index + 1,
            .revision = append->state.mark.revision_next,
            .before = append->state.mark.chain,
            .place = *place,
        };
    }
    return err;
}

/* Take over a piece that stays where it is by what it says of itself: its entries have long left
 * the processor's caches. Who said it counts on from another log than ours where the two do not
 * meet. */
static enum err add_known(struct append *append, const struct archive_piece *piece)
{
    struct archive_mark *mark = &append->state.mark;

    if (piece->before.index != mark->index || piece->behind.index != mark->index + piece->count ||
        piece->before.revision_next != mark->revision_next ||
        memcmp(&piece->before.chain, &mark->chain, sizeof mark->chain) != 0) {
        return ERR_CORRUPT;
    }
    *mark = piece->behind;
    append->reference.count += piece->count;
    return ERR_OK;
}

static enum err add_piece(
    struct archive *archive, MDB_txn *txn, struct append *append, const struct archive_piece *piece)
{
    bool is_in_place = piece->place.journal_id != 0;
    enum err err = ERR_OK;

    if (is_in_place && piece->behind.index != 0) {
        return add_known(append, piece);
    }
    for (uint32_t i = 0; err == ERR_OK && i < piece->count; i++) {
        struct entry entry;

        run_entry(piece->run, piece->position + i, &entry);
        err = add_entry(archive, txn, append, &entry, is_in_place);
        if (err == ERR_OK && archive_group_is_full(&archive->group)) {
            err = flush(archive, txn, append);
        }
    }
    return err;
}

static enum err append_pieces(struct archive *archive, MDB_txn *txn, struct append *append)
{
    enum err err = ERR_OK;

    append->reference = (struct archive_reference){0};
    append->revision = append->state.mark.revision_next;
    archive_group_reset(&archive->group, append->state.mark.index + 1);
    for (size_t i = 0; i < append->count; i++) {
        const struct archive_piece *piece = &append->pieces[i];

        if (run_first_index(piece->run) + piece->position != append->state.mark.index + 1) {
            return ERR_INVALID;
        }
        err = begin_piece(archive, txn, append, piece);
        if (err == ERR_OK) {
            err = add_piece(archive, txn, append, piece);
        }
        if (err != ERR_OK) {
            return err;
        }
    }
    return flush(archive, txn, append);
}

static enum err append_all(struct archive *archive, MDB_txn *txn, void *data)
{
    struct append *append = data;
    enum err err = archive_state_get(archive, txn, &append->state);

    if (err == ERR_OK) {
        err = append_pieces(archive, txn, append);
    }
    if (err != ERR_OK) {
        return err;
    }
    append->state.journal = *append->journal;
    return archive_state_put(archive, txn, &append->state);
}

enum err archive_lmdb_append(struct archive *archive, const struct archive_piece *pieces,
    size_t count, const struct journal_position *journal, struct archive_mark *out_mark)
{
    struct append append = {.pieces = pieces, .count = count, .journal = journal};
    enum err err = archive_lmdb_write(archive, append_all, &append);

    if (err == ERR_OK) {
        *out_mark = append.state.mark;
        archive_lmdb_uncache(archive);
    }
    return err;
}

/* -- Before the floor ------------------------------------------------------------------------ */

#define FLOOR_CHAIN_AT 8
#define FLOOR_SIZE (FLOOR_CHAIN_AT + ENTRY_HASH_SIZE)

static enum err put_chain(struct archive *archive, MDB_txn *txn, enum archive_meta name,
    uint64_t index, const struct chain *chain)
{
    uint8_t content[FLOOR_SIZE];

    bytes_put_u64(content, index);
    memcpy(content + FLOOR_CHAIN_AT, chain->hash, sizeof chain->hash);
    return archive_meta_put(archive, txn, name, bytes_of(content, sizeof content));
}

enum err archive_lmdb_floor_put(
    struct archive *archive, MDB_txn *txn, uint64_t index, const struct chain *chain)
{
    return put_chain(archive, txn, ARCHIVE_META_FLOOR, index, chain);
}

enum err archive_lmdb_trimmed_put(
    struct archive *archive, MDB_txn *txn, uint64_t index, const struct chain *chain)
{
    return put_chain(archive, txn, ARCHIVE_META_TRIMMED, index, chain);
}

/* Older versions stored no record, but a bundle or reference has the value too. */
bool archive_lmdb_trimmed_get(
    struct archive *archive, MDB_txn *txn, uint64_t index, struct chain *out_chain)
{
    struct bytes content = {0};
    struct archive_view view;

    if (archive_meta_get(archive, txn, ARCHIVE_META_TRIMMED, &content) == ERR_OK &&
        content.size == FLOOR_SIZE && bytes_get_u64(content.base) == index) {
        memcpy(out_chain->hash, content.base + FLOOR_CHAIN_AT, sizeof *out_chain);
        return true;
    }
    if (archive_lmdb_group(archive, txn, index, NULL, &view) != ERR_OK ||
        !(view.is_in_tome || view.is_bundle) || view.first_index != index) {
        return false;
    }
    *out_chain = view.reference.before;
    return true;
}

/* The record is of another floor once retention has moved it: then the chain is not known. */
static enum err floor_of(struct archive *archive, MDB_txn *txn, const struct archive_state *state,
    struct archive_floor *out_floor)
{
    struct bytes content = {0};
    enum err err = archive_meta_get(archive, txn, ARCHIVE_META_FLOOR, &content);

    *out_floor =
        (struct archive_floor){.index = state->floor_index, .revision = state->floor_revision};
    if (err == ERR_NOT_FOUND) {
        out_floor->has_chain = state->floor_index == 1;
        return ERR_OK;
    }
    if (err == ERR_OK && content.size != FLOOR_SIZE) {
        err = ERR_CORRUPT;
    }
    if (err == ERR_OK && bytes_get_u64(content.base) == state->floor_index) {
        memcpy(out_floor->chain.hash, content.base + FLOOR_CHAIN_AT, sizeof(struct chain));
        out_floor->has_chain = true;
    }
    return err;
}

static enum err get_floor(struct archive *archive, MDB_txn *txn, void *data)
{
    struct archive_floor *floor = data;
    struct archive_state state;
    enum err err = archive_state_get(archive, txn, &state);

    if (err == ERR_OK) {
        err = floor_of(archive, txn, &state, floor);
    }
    if (err == ERR_OK && !floor->has_chain) {
        (void)archive_lmdb_trimmed_get(archive, txn, floor->index, &floor->chain);
    }
    return err;
}

enum err archive_lmdb_get_floor(struct archive *archive, struct archive_floor *out_floor)
{
    struct archive_floor floor;
    enum err err = archive_lmdb_read(archive, get_floor, &floor);

    if (err == ERR_OK) {
        *out_floor = floor;
    }
    return err;
}

enum err archive_lmdb_put_old(struct archive *archive, MDB_txn *txn,
    const struct archive_piece *piece, const struct archive_floor *start)
{
    struct append append = {.pieces = piece, .count = 1};

    append.state.mark = (struct archive_mark){
        .index = start->index - 1, .chain = start->chain, .revision_next = start->revision};
    return append_pieces(archive, txn, &append);
}

struct prepend {
    const struct archive_piece *piece;
    const struct chain *before;
    struct archive_floor floor;
};

/* Fetched history is compressed at once: the file would not shrink if that happened later. */
static enum err put_fetched(struct archive *archive, MDB_txn *txn, struct archive_state *state,
    const struct prepend *prepend)
{
    const struct archive_piece *piece = prepend->piece;
    const struct archive_reference head = {.first_index = prepend->floor.index,
        .revision = prepend->floor.revision,
        .revision_end = state->floor_revision,
        .before = *prepend->before};
    bool is_large =
        piece->count >= ARCHIVE_BUNDLE_ENTRIES ||
        run_packed(piece->run, piece->position, piece->count).size >= ARCHIVE_BUNDLE_SIZE / 2;

    return is_large && piece->count == run_count(piece->run)
               ? archive_lmdb_put_bundle(archive, txn, state, head, piece->run)
               : archive_lmdb_put_old(archive, txn, piece, &prepend->floor);
}

static enum err prepend_piece(struct archive *archive, MDB_txn *txn, void *data)
{
    struct prepend *prepend = data;
    struct archive_floor floor;
    struct archive_state state;
    enum err err = archive_state_get(archive, txn, &state);

    if (err == ERR_OK) {
        err = floor_of(archive, txn, &state, &floor);
    }
    if (err == ERR_OK) {
        err = proof_check(prepend->piece, prepend->before, &floor, &prepend->floor);
    }
    if (err != ERR_OK) {
        return err;
    }
    err = put_fetched(archive, txn, &state, prepend);
    if (err == ERR_OK) {
        state.floor_index = prepend->floor.index;
        state.floor_revision = prepend->floor.revision;
        err = archive_state_put(archive, txn, &state);
    }
    return err == ERR_OK
               ? archive_lmdb_floor_put(archive, txn, prepend->floor.index, prepend->before)
               : err;
}

enum err archive_lmdb_prepend(struct archive *archive, const struct archive_piece *piece,
    const struct chain *before, struct archive_floor *out_floor)
{
    struct prepend prepend = {.piece = piece, .before = before};
    enum err err = archive_lmdb_write(archive, prepend_piece, &prepend);

    if (err == ERR_OK) {
        *out_floor = prepend.floor;
    }
    return err;
}
