/* SPDX-License-Identifier: Apache-2.0 */
#include "server/rotation/rotation_view.h"

#include "base/auto.h"
#include "base/try.h"
#include "server/ca_rotation.h"
#include "state/object.h"

/* Servers check their certificates every minute. */
enum { SCRATCH_MAX = 1 << 20, CUTOVER_MS = 5 * 60 * 1000 };

static const struct object *find_object(const struct view *view)
{
    const struct object_key key = ca_rotation_key();

    return view_get(view, &key);
}

static bool read_rotation(const struct view *view, struct arena *arena, struct ca_rotation *out)
{
    const struct object *object = find_object(view);

    return object != NULL && ca_rotation_decode(object_body(object), arena, out) == ERR_OK;
}

uint64_t rotation_view_cutover_ms(const struct authority *authority)
{
    struct bytes others = buffer_bytes(&authority->certificate), signing;
    struct pki_identity old;

    if (!pki_next(&others, &signing) || !pki_has_certificate(others) ||
        pki_identity_read(others, &old, NULL) != ERR_OK) {
        return UINT64_MAX;
    }
    return old.not_after_ms > CUTOVER_MS ? old.not_after_ms - CUTOVER_MS : 0;
}

enum err rotation_view_issuer(const struct view *view, const struct authority *authority,
    uint64_t wall_ms, struct authority *out_issuer)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    struct ca_rotation rotation;
    bool is_changed;

    TRY(authority_copy(authority, out_issuer));
    if (!read_rotation(view, &arena, &rotation) ||
        !ca_rotation_is_in(authority_signing(authority), rotation.certificate)) {
        return ERR_OK;
    }
    if (ca_rotation_cross_end_ms(&rotation) > wall_ms) {
        return buffer_append(&out_issuer->chain, rotation.cross.base, rotation.cross.size);
    }
    if (rotation.phase != CA_ROTATION_SIGNING || wall_ms >= rotation_view_cutover_ms(authority)) {
        return ERR_OK;
    }
    rotation.phase = CA_ROTATION_TRUSTED;
    return ca_rotation_apply(out_issuer, &rotation, &is_changed, NULL);
}

static enum err derive(
    struct published_bundle *bundle, const struct view *view, const struct authority *authority)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    AUTO(authority_deinit) struct authority next = {0};
    struct ca_rotation rotation;
    bool is_changed;
    enum err err = authority_copy(authority, &next);

    /* Servers ignore an object that they cannot apply, such as one from before a restore. */
    if (err != ERR_OK ||
        (read_rotation(view, &arena, &rotation) &&
            ca_rotation_apply(&next, &rotation, &is_changed, NULL) == ERR_NO_MEMORY)) {
        return ERR_NO_MEMORY;
    }
    TRY(buffer_append(&bundle->pem, next.certificate.base, next.certificate.size));
    return buffer_append(&bundle->source, authority->certificate.base, authority->certificate.size);
}

void published_bundle_update(
    struct published_bundle *bundle, const struct view *view, const struct authority *authority)
{
    const struct object *object = find_object(view);
    const uint64_t revision = object != NULL ? object_revision(object) : 0;

    if (revision == bundle->revision &&
        bytes_are_equal(buffer_bytes(&bundle->source), buffer_bytes(&authority->certificate))) {
        return;
    }
    published_bundle_deinit(bundle);
    buffer_init(&bundle->pem, SCRATCH_MAX);
    buffer_init(&bundle->source, SCRATCH_MAX);
    bundle->revision = revision;
    if (derive(bundle, view, authority) != ERR_OK) {
        buffer_clear(&bundle->pem);
    }
}

void published_bundle_deinit(struct published_bundle *bundle)
{
    buffer_deinit(&bundle->pem);
    buffer_deinit(&bundle->source);
}
