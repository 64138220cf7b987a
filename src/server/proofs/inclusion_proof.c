/* SPDX-License-Identifier: Apache-2.0 */
#include "server/proofs/inclusion_proof.h"

#include <inttypes.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_json.h"
#include "base/try.h"
#include "schema/history/history_field.h"
#include "schema/tree.h"

/* -- The text ---------------------------------------------------------------------------------- */

static void set_binary(struct tree *tree, struct doc *object, const char *key, struct bytes bytes)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = INCLUSION_PROOF_SIZE_MAX};
    enum err err = base64_encode(bytes, &text);

    if (tree->err == ERR_OK) {
        tree->err = err;
    }
    tree_set(tree, object, key, tree_copy_text(tree, buffer_bytes(&text)));
}

/* A proof is stored as its concatenated hashes. */
static void set_proof(
    struct tree *tree, struct doc *object, const char *key, const struct merkle_proof *proof)
{
    set_binary(tree, object, key, bytes_of(proof->hashes, proof->count * sizeof *proof->hashes));
}

enum err inclusion_proof_encode(
    const struct inclusion_proof *inclusion_proof, struct arena *arena, struct buffer *out_text)
{
    struct doc object = doc_object();
    struct tree tree = {.arena = arena};

    SET_FIELD(&tree, &object, InclusionProof.entry, doc_uint(inclusion_proof->entry));
    set_binary(&tree, &object, KEY_OF(InclusionProof.content), inclusion_proof->content);
    set_proof(&tree, &object, KEY_OF(InclusionProof.inclusion), &inclusion_proof->inclusion);
    SET_FIELD(&tree, &object, InclusionProof.checkpoint, doc_string(inclusion_proof->checkpoint));
    if (inclusion_proof->prefix.count > 0) {
        set_proof(&tree, &object, KEY_OF(InclusionProof.consistency), &inclusion_proof->prefix);
    }
    SET_TEXT(&tree, &object, InclusionProof.since, inclusion_proof->since);
    TRY(tree.err);
    return doc_json_encode(&object, DOC_JSON_COMPACT, out_text);
}

/* A missing field decodes as empty. */
static enum err get_binary(
    const struct doc *object, const char *key, struct arena *arena, struct bytes *out_bytes)
{
    AUTO(buffer_deinit) struct buffer bytes = {.size_max = INCLUSION_PROOF_SIZE_MAX};
    uint8_t *copy;

    TRY(base64_decode(tree_text(object, key), &bytes));
    copy = arena_alloc(arena, bytes.size + 1);
    if (copy == NULL) {
        return ERR_NO_MEMORY;
    }
    if (bytes.size > 0) {
        memcpy(copy, bytes.base, bytes.size);
    }
    *out_bytes = bytes_of(copy, bytes.size);
    return ERR_OK;
}

static enum err get_proof(
    const struct doc *object, const char *key, struct arena *arena, struct merkle_proof *out_proof)
{
    struct bytes hashes = {0};

    TRY(get_binary(object, key, arena, &hashes));
    if (hashes.size % ENTRY_HASH_SIZE != 0 || hashes.size > sizeof out_proof->hashes) {
        return ERR_MALFORMED;
    }
    out_proof->count = (uint32_t)(hashes.size / ENTRY_HASH_SIZE);
    memcpy(out_proof->hashes, hashes.base, hashes.size);
    return ERR_OK;
}

static enum err read_fields(
    const struct doc *object, struct arena *arena, struct inclusion_proof *proof)
{
    TRY(get_binary(object, KEY_OF(InclusionProof.content), arena, &proof->content));
    TRY(get_proof(object, KEY_OF(InclusionProof.inclusion), arena, &proof->inclusion));
    TRY(get_proof(object, KEY_OF(InclusionProof.consistency), arena, &proof->prefix));
    proof->entry = (uint64_t)GET_INT(object, InclusionProof.entry);
    proof->checkpoint = GET_TEXT(object, InclusionProof.checkpoint);
    proof->since = GET_TEXT(object, InclusionProof.since);
    return proof->checkpoint.size == 0 || proof->content.size == 0 ? ERR_MALFORMED : ERR_OK;
}

enum err inclusion_proof_decode(struct bytes text, struct arena *arena,
    struct inclusion_proof *out_inclusion_proof, struct error *error)
{
    struct inclusion_proof inclusion_proof = {0};
    struct doc object;
    enum err err;

    if (text.size > INCLUSION_PROOF_SIZE_MAX) {
        return error_set(error, ERR_TOO_BIG, "the proof is too long");
    }
    TRY(doc_json_decode(text, arena, &object, error));
    err = read_fields(&object, arena, &inclusion_proof);
    if (err != ERR_OK) {
        return error_set(error, err, "not a valid proof");
    }
    *out_inclusion_proof = inclusion_proof;
    return ERR_OK;
}

/* -- Verification ------------------------------------------------------------------------------ */

enum err inclusion_proof_open(const struct note_key *key, struct bytes note, const char *what,
    struct checkpoint *out_checkpoint, struct error *error)
{
    struct bytes text;

    if (note_open(key, note, &text) != ERR_OK) {
        return error_set(
            error, ERR_CORRUPT, "%s is not signed with the key of %s", what, note_key_name(key));
    }
    if (checkpoint_decode(text, out_checkpoint) != ERR_OK ||
        !bytes_are_equal(checkpoint_cluster(out_checkpoint), bytes_of_string(note_key_name(key)))) {
        return error_set(
            error, ERR_CORRUPT, "%s is not a checkpoint of %s", what, note_key_name(key));
    }
    return ERR_OK;
}

enum err inclusion_proof_check(const struct inclusion_proof *inclusion_proof,
    const struct note_key *key, struct checkpoint *out_log, struct checkpoint *out_since,
    struct error *error)
{
    struct merkle_hash leaf = merkle_leaf_of(inclusion_proof->content);
    enum err err =
        inclusion_proof_open(key, inclusion_proof->checkpoint, "the checkpoint", out_log, error);

    *out_since = (struct checkpoint){0};
    TRY(err);
    if (!merkle_has_entry(&inclusion_proof->inclusion, inclusion_proof->entry, &leaf, out_log->size,
            &out_log->root)) {
        return error_set(error, ERR_CORRUPT,
            "the proof does not match entry %" PRIu64 " of the log of %" PRIu64 " entries",
            inclusion_proof->entry, out_log->size);
    }
    if (inclusion_proof->since.size == 0) {
        return ERR_OK;
    }
    TRY(inclusion_proof_open(
        key, inclusion_proof->since, "the earlier checkpoint", out_since, error));
    return merkle_has_prefix(&inclusion_proof->prefix, out_since->size, &out_since->root,
               out_log->size, &out_log->root)
               ? ERR_OK
               : error_set(error, ERR_CORRUPT,
                     "the log of %" PRIu64 " entries does not begin with the %" PRIu64
                     " entries of the earlier checkpoint",
                     out_log->size, out_since->size);
}
