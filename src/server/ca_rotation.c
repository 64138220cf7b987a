/* SPDX-License-Identifier: Apache-2.0 */
#include "server/ca_rotation.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "security/adopt/key_bundle.h"
#include "security/rotation/cross_certificate.h"
#include "security/seal.h"
#include "server/data_dir.h"
#include "server/join_record.h"
#include "state/object_doc.h"

#define RESOURCE "authorities"
#define NAME "next"
#define OBJECT_PATH JOIN_RECORD_GROUP "/" RESOURCE "/" NAME
#define CROSS "reckon.dev/cross-certificate"
#define PREVIOUS "reckon.dev/previous-ca"

enum { SCRATCH_MAX = 1 << 20 };

const char *ca_rotation_phase_name(enum ca_rotation_phase phase)
{
    static const char *const names[] = {[CA_ROTATION_TRUSTED] = "trusted",
        [CA_ROTATION_SIGNING] = "signing",
        [CA_ROTATION_ALONE] = "alone"};

    return names[phase];
}

struct object_key ca_rotation_key(void)
{
    return object_key_of(JOIN_RECORD_GROUP, RESOURCE, "", NAME);
}

bool ca_rotation_is_among(const struct change_list *changes)
{
    struct object_key key;

    for (uint32_t i = 0; i < changes->count; i++) {
        if (object_key_decode(change_key(&changes->items[i]), &key) == ERR_OK &&
            text_is(key.group, JOIN_RECORD_GROUP) && text_is(key.resource, RESOURCE)) {
            return true;
        }
    }
    return false;
}

/* -- The object -------------------------------------------------------------------------------- */

enum err ca_rotation_begin(struct env *env, const struct authority *present, struct arena *arena,
    struct ca_rotation *out_ca_rotation, struct error *error)
{
    AUTO(authority_deinit) struct authority next = {0};
    AUTO(seal_key_destroy) struct seal_key *seal = NULL;
    AUTO(buffer_deinit) struct buffer sealed = {.size_max = DATA_FILE_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = 2 * DATA_FILE_SIZE_MAX};
    struct tree tree = {.arena = arena};
    struct doc certificate, key, previous;

    authority_init(&next, present->cluster_id);
    TRY(authority_make(env, &next, error));
    TRY(seal_key_derive(buffer_bytes(&present->key), &seal, error));
    TRY(seal_encrypt(seal, bytes_of_string(OBJECT_PATH), buffer_bytes(&next.key), &sealed));
    TRY(base64_encode(buffer_bytes(&sealed), &encoded));
    certificate = tree_copy_text(&tree, buffer_bytes(&next.certificate));
    key = tree_copy_text(&tree, buffer_bytes(&encoded));
    previous = tree_copy_text(&tree, buffer_bytes(&present->certificate));
    *out_ca_rotation = (struct ca_rotation){.phase = CA_ROTATION_TRUSTED,
        .previous = doc_bytes(&previous),
        .certificate = doc_bytes(&certificate),
        .key = doc_bytes(&key)};
    return tree.err;
}

enum err ca_rotation_cross_sign(struct env *env, const struct authority *present,
    struct arena *arena, struct ca_rotation *ca_rotation, struct error *error)
{
    AUTO(authority_deinit) struct authority old = {0};
    AUTO(buffer_deinit) struct buffer cross = {.size_max = DATA_FILE_SIZE_MAX};
    struct ca_rotation first_step = *ca_rotation;
    struct tree tree = {.arena = arena};
    uint8_t serial[PKI_SERIAL_SIZE];
    struct pki_authority signer;
    struct doc copy;
    bool is_changed;

    TRY(authority_copy(present, &old));
    first_step.phase = CA_ROTATION_TRUSTED;
    TRY(ca_rotation_apply(&old, &first_step, &is_changed, error));
    if (ca_rotation->cross.size > 0 ||
        !cross_certificate_is_allowed(buffer_bytes(&old.certificate))) {
        return ERR_OK;
    }
    signer = authority_signer(&old);
    env_random(env, serial, sizeof serial);
    TRY(cross_certificate_create(&signer, ca_rotation->certificate, serial, &cross, error));
    copy = tree_copy_text(&tree, buffer_bytes(&cross));
    ca_rotation->cross = doc_bytes(&copy);
    return tree.err;
}

uint64_t ca_rotation_cross_end_ms(const struct ca_rotation *ca_rotation)
{
    struct pki_identity cross;

    return ca_rotation->cross.size > 0 &&
                   pki_identity_read(ca_rotation->cross, &cross, NULL) == ERR_OK
               ? cross.not_after_ms
               : 0;
}

bool ca_rotation_is_in(struct bytes certificates, struct bytes bundle)
{
    struct bytes block;
    bool has_block = false;

    while (pki_next(&certificates, &block)) {
        if (bundle.size == 0 || memmem(bundle.base, bundle.size, block.base, block.size) == NULL) {
            return false;
        }
        has_block = true;
    }
    return has_block;
}

enum err ca_rotation_encode(
    uint64_t wall_ms, const struct ca_rotation *ca_rotation, struct buffer *out_body)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    char now[TIMESTAMP_SIZE + 1];
    struct doc metadata = doc_object(), annotations = doc_object();
    struct doc object = doc_object();
    struct tree tree = {.arena = &arena};

    timestamp_write(wall_ms, now);
    SET_FIELD(&tree, &metadata, ObjectMeta.creationTimestamp, doc_text(now));
    tree_set_some(&tree, &annotations, CROSS, ca_rotation->cross);
    tree_set_some(&tree, &annotations, PREVIOUS, ca_rotation->previous);
    if (annotations.count > 0) {
        SET_FIELD(&tree, &metadata, ObjectMeta.annotations, annotations);
    }
    SET_FIELD(&tree, &object, Authority.metadata, metadata);
    SET_FIELD(
        &tree, &object, Authority.phase, doc_text(ca_rotation_phase_name(ca_rotation->phase)));
    SET_FIELD(&tree, &object, Authority.certificate, doc_string(ca_rotation->certificate));
    SET_FIELD(&tree, &object, Authority.sealedKey, doc_string(ca_rotation->key));
    TRY(tree.err);
    return object_doc_pack(&object, &arena, out_body);
}

enum err ca_rotation_decode(
    struct bytes body, struct arena *arena, struct ca_rotation *out_ca_rotation)
{
    struct doc object;

    TRY(doc_msgpack_decode(body, arena, &object, NULL));
    *out_ca_rotation = (struct ca_rotation){.phase = CA_ROTATION_PHASES,
        .certificate = GET_TEXT(&object, Authority.certificate),
        .key = GET_TEXT(&object, Authority.sealedKey),
        .cross = tree_text(GET(&object, Authority.metadata.annotations), CROSS),
        .previous = tree_text(GET(&object, Authority.metadata.annotations), PREVIOUS)};
    for (unsigned phase = 0; phase < CA_ROTATION_PHASES; phase++) {
        if (TEXT_IS(&object, Authority.phase, ca_rotation_phase_name(phase))) {
            out_ca_rotation->phase = phase;
        }
    }
    return out_ca_rotation->phase != CA_ROTATION_PHASES && out_ca_rotation->certificate.size > 0
               ? ERR_OK
               : ERR_MALFORMED;
}

/* -- Applying a phase -------------------------------------------------------------------------- */

enum err ca_rotation_decrypt_key(const struct authority *present,
    const struct ca_rotation *ca_rotation, struct buffer *out_key, struct error *error)
{
    AUTO(seal_key_destroy) struct seal_key *seal = NULL;
    AUTO(buffer_deinit) struct buffer sealed = {.size_max = DATA_FILE_SIZE_MAX};
    enum err err;

    TRY(base64_decode(ca_rotation->key, &sealed));
    TRY(seal_key_derive(buffer_bytes(&present->key), &seal, error));
    err = seal_decrypt(seal, bytes_of_string(OBJECT_PATH), buffer_bytes(&sealed), out_key);
    TRY(err == ERR_UNAUTHORIZED
            ? error_set(error, err, "the new CA's key was encrypted by another cluster")
            : err);
    return pki_key_match(ca_rotation->certificate, buffer_bytes(out_key), error);
}

static enum err add_block(struct buffer *out, struct bytes block)
{
    TRY(buffer_append(out, block.base, block.size));
    return buffer_append(out, "\n", 1);
}

/* Append all PEM blocks of `text` except `other`. */
static enum err add_others(struct buffer *out, struct bytes text, struct bytes other)
{
    struct bytes block;

    while (pki_next(&text, &block)) {
        if (!bytes_are_equal(block, other)) {
            TRY(add_block(out, block));
        }
    }
    return ERR_OK;
}

/* Append the keys that survive a rotation: the first key, from which other secrets are derived, and
 * any adopted service account keys and front-proxy CA. */
static enum err add_lasting_keys(struct buffer *out, struct bytes keys)
{
    struct bytes block;

    while (pki_next(&keys, &block)) {
        if (out->size == 0 || key_bundle_is_part(block)) {
            TRY(add_block(out, block));
        }
    }
    return ERR_OK;
}

/* A server that has missed the last step of the previous rotation still has the CA that it retired.
 * The recorded bundle omits that one. */
static struct bytes old_bundle(
    const struct authority *authority, const struct ca_rotation *ca_rotation)
{
    const struct bytes own = buffer_bytes(&authority->certificate);

    return ca_rotation_is_in(ca_rotation->previous, own) ? ca_rotation->previous : own;
}

static enum err write_texts(const struct authority *authority,
    const struct ca_rotation *ca_rotation, const struct buffer *key, struct authority *out)
{
    struct bytes text = ca_rotation->certificate, certificate = text;
    struct bytes key_text = buffer_bytes(key), own = key_text;

    if (!pki_next(&text, &certificate) || !pki_next(&key_text, &own)) {
        return ERR_MALFORMED;
    }
    if (ca_rotation->phase != CA_ROTATION_TRUSTED) {
        TRY(add_block(&out->certificate, certificate));
    }
    if (ca_rotation->phase != CA_ROTATION_ALONE) {
        TRY(add_others(&out->certificate, old_bundle(authority, ca_rotation), certificate));
    }
    if (ca_rotation->phase == CA_ROTATION_TRUSTED) {
        TRY(add_block(&out->certificate, certificate));
    }
    TRY(ca_rotation->phase == CA_ROTATION_ALONE
            ? add_lasting_keys(&out->key, buffer_bytes(&authority->key))
            : add_others(&out->key, buffer_bytes(&authority->key), own));
    return add_block(&out->key, own);
}

enum err ca_rotation_apply(struct authority *authority, const struct ca_rotation *ca_rotation,
    bool *out_is_changed, struct error *error)
{
    AUTO(authority_deinit) struct authority next = {0};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = DATA_FILE_SIZE_MAX};
    enum err err = ca_rotation_decrypt_key(authority, ca_rotation, &key, error);

    authority_init(&next, authority->cluster_id);
    next.life_ms = authority->life_ms;
    if (err == ERR_OK) {
        err = write_texts(authority, ca_rotation, &key, &next);
    }
    *out_is_changed = false;
    TRY(err);
    if (!bytes_are_equal(buffer_bytes(&next.certificate), buffer_bytes(&authority->certificate)) ||
        !bytes_are_equal(buffer_bytes(&next.key), buffer_bytes(&authority->key))) {
        struct authority former = *authority;
        *authority = next;
        next = former;
        *out_is_changed = true;
    }
    return ERR_OK;
}
