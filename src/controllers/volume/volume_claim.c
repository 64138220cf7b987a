/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/volume/volume_claim.h"

#include <stdlib.h>

#include "base/pack.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/arena_array.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/storage/claim_source.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "writer/admission/storage_class.h"

/* -- Reading ----------------------------------------------------------------------------------- */

static enum err read_object(const struct view *view, enum builtin builtin, struct bytes namespace,
    struct bytes name, struct arena *arena, struct doc *out_doc)
{
    struct object_key key = lookup_key_in(builtin, namespace, name);
    struct object *object = view_get(view, &key);

    *out_doc = doc_null();
    return object == NULL ? ERR_OK
                          : object_doc_of(object, builtin_kind(builtin), 0, arena, out_doc);
}

static struct quantity size_of(const struct doc *amounts)
{
    struct quantity size;

    return quantity_parse(tree_text(amounts, "storage"), &size) == ERR_OK
               ? size
               : (struct quantity){.nanos = 0};
}

static enum volume_claim_phase phase_of(const struct doc *doc, struct bytes volume)
{
    struct bytes phase = GET_TEXT(doc, PersistentVolumeClaim.status.phase);

    if (text_is(phase, "Lost")) {
        return VOLUME_CLAIM_LOST;
    }
    return volume.size > 0 && text_is(phase, "Bound") ? VOLUME_CLAIM_BOUND : VOLUME_CLAIM_OPEN;
}

enum err volume_claim_read(const struct view *view, struct bytes namespace, struct bytes name,
    struct arena *arena, struct volume_claim *out_claim)
{
    const struct doc *selector, *class;
    enum err err = ERR_OK;

    *out_claim = (struct volume_claim){.namespace = namespace, .name = name};
    TRY(read_object(view, KIND_PERSISTENT_VOLUME_CLAIM, namespace, name, arena, &out_claim->doc));
    if (out_claim->doc.type == DOC_NULL) {
        return ERR_OK;
    }
    out_claim->spec = GET(&out_claim->doc, PersistentVolumeClaim.spec);
    out_claim->uid = GET_TEXT(&out_claim->doc, PersistentVolumeClaim.metadata.uid);
    out_claim->volume = GET_TEXT(out_claim->spec, PersistentVolumeClaimSpec.volumeName);
    out_claim->phase = phase_of(&out_claim->doc, out_claim->volume);
    out_claim->size = size_of(GET(out_claim->spec, PersistentVolumeClaimSpec.resources.requests));
    out_claim->is_going = HAS(&out_claim->doc, PersistentVolumeClaim.metadata.deletionTimestamp);
    class = storage_class_of_claim(view, &out_claim->doc);
    out_claim->has_class = class != NULL;
    out_claim->class = class == NULL ? bytes_of(NULL, 0) : doc_bytes(class);
    out_claim->of_class = doc_null();
    if (out_claim->class.size > 0) {
        err = read_object(view, KIND_STORAGE_CLASS, bytes_of(NULL, 0), out_claim->class, arena,
            &out_claim->of_class);
    }
    out_claim->is_late =
        TEXT_IS(&out_claim->of_class, StorageClass.volumeBindingMode, "WaitForFirstConsumer");
    selector = GET(out_claim->spec, PersistentVolumeClaimSpec.selector);
    TRY(err);
    return selector == NULL ? ERR_OK : label_selector_read(selector, arena, &out_claim->asked);
}

bool volume_claim_is_local(const struct volume_claim *claim)
{
    return TEXT_IS(&claim->of_class, StorageClass.provisioner, VOLUME_CLAIM_LOCAL);
}

const char *volume_claim_refusal(const struct volume_claim *claim)
{
    if (TEXT_IS(claim->spec, PersistentVolumeClaimSpec.volumeMode, "Block")) {
        return "the local provisioner does not support volumeMode Block";
    }
    if (HAS(claim->spec, PersistentVolumeClaimSpec.selector)) {
        return "the local provisioner does not support claims with a selector";
    }
    if (HAS(claim->spec, PersistentVolumeClaimSpec.dataSource) ||
        HAS(claim->spec, PersistentVolumeClaimSpec.dataSourceRef)) {
        return "the local provisioner does not support dataSource or dataSourceRef";
    }
    if (GET_COUNT(&claim->of_class, StorageClass.parameters) > 0) {
        return "the local provisioner does not support StorageClass parameters";
    }
    if (GET_COUNT(&claim->of_class, StorageClass.mountOptions) > 0) {
        return "the local provisioner does not support mountOptions";
    }
    return NULL;
}

bool volume_claim_is_single_pod(const struct volume_claim *claim)
{
    struct doc mode = doc_text("ReadWriteOncePod");

    return tree_has(GET(claim->spec, PersistentVolumeClaimSpec.accessModes), &mode);
}

enum err volume_claim_volume(
    const struct view *view, struct bytes name, struct arena *arena, struct doc *out_volume)
{
    return read_object(view, KIND_PERSISTENT_VOLUME, bytes_of(NULL, 0), name, arena, out_volume);
}

/* -- Matching ---------------------------------------------------------------------------------- */

static bool has_all(const struct doc *modes, const struct doc *wanted)
{
    FOR_EACH (item, wanted) {
        if (!tree_has(modes, item)) {
            return false;
        }
    }
    return true;
}

static bool is_same_text(const struct doc *a, const struct doc *b, field_id field)
{
    return bytes_are_equal(field_get_text(a, field), field_get_text(b, field));
}

const char *volume_claim_mismatch(const struct volume_claim *claim, const struct doc *volume)
{
    const struct doc *class = claim_source_class(volume);
    const struct doc *spec = GET(volume, PersistentVolume.spec);
    struct quantity size = size_of(GET(spec, PersistentVolumeSpec.capacity));

    if (quantity_compare(&size, &claim->size) < 0) {
        return "requested PV is too small";
    }
    /* A volume that is reserved for the claim may have any class. */
    if (!volume_claim_matches_reference(claim, GET(spec, PersistentVolumeSpec.claimRef)) &&
        !bytes_are_equal(class == NULL ? bytes_of(NULL, 0) : doc_bytes(class), claim->class)) {
        return "storageClassName does not match";
    }
    if (!is_same_text(spec, claim->spec, FIELD(PersistentVolumeSpec.volumeMode))) {
        return "incompatible volumeMode";
    }
    if (!has_all(GET(spec, PersistentVolumeSpec.accessModes),
            GET(claim->spec, PersistentVolumeClaimSpec.accessModes))) {
        return "incompatible accessMode";
    }
    return is_same_text(spec, claim->spec, FIELD(PersistentVolumeSpec.volumeAttributesClassName))
               ? NULL
               : "volumeAttributesClassName does not match";
}

bool volume_claim_matches_reference(const struct volume_claim *claim, const struct doc *holder)
{
    struct bytes uid = GET_TEXT(holder, ObjectReference.uid);

    return bytes_are_equal(GET_TEXT(holder, ObjectReference.namespace), claim->namespace) &&
           bytes_are_equal(GET_TEXT(holder, ObjectReference.name), claim->name) &&
           (uid.size == 0 || bytes_are_equal(uid, claim->uid));
}

/* Wrap the volume's node affinity in a pod spec, so that node_match_read() can parse it. */
enum err volume_claim_node_affinity(
    const struct doc *volume, struct arena *arena, struct node_match *out_reach)
{
    const struct doc *required = GET(volume, PersistentVolume.spec.nodeAffinity.required);
    struct doc spec = doc_object(), affinity = doc_object(), of_node = doc_object();
    struct tree tree = {.arena = arena};

    if (required != NULL) {
        SET_FIELD(&tree, &of_node, NodeAffinity.requiredDuringSchedulingIgnoredDuringExecution,
            *required);
        SET_FIELD(&tree, &affinity, Affinity.nodeAffinity, of_node);
        SET_FIELD(&tree, &spec, PodSpec.affinity, affinity);
    }
    TRY(tree.err);
    return node_match_read(out_reach, &spec, arena);
}

bool volume_claim_allows(const struct volume_claim *claim, const struct doc *labels)
{
    const struct doc *terms = GET(&claim->of_class, StorageClass.allowedTopologies);

    FOR_EACH (term, terms) {
        const struct doc *all = GET(term, TopologySelectorTerm.matchLabelExpressions);
        uint32_t met = 0;

        FOR_EACH (item, all) {
            const struct doc *value =
                doc_get(labels, GET_TEXT(item, TopologySelectorLabelRequirement.key));

            met += value != NULL &&
                   tree_has(GET(item, TopologySelectorLabelRequirement.values), value);
        }
        if (met == tree_count(all)) {
            return true;
        }
    }
    return tree_count(terms) == 0;
}

/* -- Candidate volumes ------------------------------------------------------------------------- */

/* The name in the volume's claimRef, or empty. */
static struct bytes holder_name(const struct object *volume)
{
    struct pack_reader reader;

    pack_reader_init(&reader, object_peek_value(volume, "spec", "claimRef"));
    return pack_enter(&reader, "name") && pack_reader_next(&reader) == PACK_STR
               ? pack_read_str(&reader, SIZE_MAX)
               : bytes_of(NULL, 0);
}

/* A cheap pre-filter that does not decode the volume. */
static bool may_match(const struct object *object, const struct volume_claim *claim, bool is_meant)
{
    struct bytes holder = holder_name(object), class;

    if ((is_meant || holder.size > 0) && !bytes_are_equal(holder, claim->name)) {
        return false;
    }
    class = storage_class_peek(object);
    return (bytes_are_equal(class, claim->class) || holder.size > 0) &&
           !text_is(object_peek_text(object, "status", "phase"), "Bound") &&
           !object_peek_has(object, "metadata", "deletionTimestamp") &&
           (claim->volume.size == 0 || bytes_are_equal(lookup_key(object).name, claim->volume));
}

static int by_merit(const void *left, const void *right)
{
    const struct volume_claim_offer *a = left, *b = right;
    int order = quantity_compare(&a->size, &b->size);

    if (a->is_meant != b->is_meant) {
        return a->is_meant ? -1 : 1;
    }
    return order != 0 ? order : bytes_compare(a->name, b->name);
}

/* ERR_INVALID if the volume does not match the claim. */
static enum err read_offer(const struct object *object, const struct volume_claim *claim,
    struct arena *arena, struct volume_claim_offer *offer)
{
    const struct doc *holder;

    TRY(object_doc_of(object, builtin_kind(KIND_PERSISTENT_VOLUME), 0, arena, &offer->volume));
    holder = GET(&offer->volume, PersistentVolume.spec.claimRef);
    offer->is_meant = holder != NULL && volume_claim_matches_reference(claim, holder);
    if ((holder != NULL && !offer->is_meant) ||
        volume_claim_mismatch(claim, &offer->volume) != NULL ||
        (!offer->is_meant && !label_selector_matches(&claim->asked,
                                 GET(&offer->volume, PersistentVolume.metadata.labels)))) {
        return ERR_INVALID;
    }
    offer->name = GET_TEXT(&offer->volume, PersistentVolume.metadata.name);
    offer->size = size_of(GET(&offer->volume, PersistentVolume.spec.capacity));
    return volume_claim_node_affinity(&offer->volume, arena, &offer->reach);
}

enum err volume_claim_offers(const struct view *view, const struct volume_claim *claim,
    struct volume_claim_filter filter, struct arena *arena, struct volume_claim_offer **out_offers,
    uint32_t *out_count)
{
    struct volume_claim_offer *offers = NULL;
    uint32_t count = 0, capacity = 0;
    struct index_walk walk;
    struct object *object;

    lookup_walk(&walk, view, VALUE_INDEX_UNBOUND_VOLUMES);
    while ((object = index_walk_next(&walk)) != NULL) {
        struct arena_mark mark;
        enum err err;

        object_peek_prepare(object); /* Each search reads it. */
        if (!may_match(object, claim, filter.is_meant)) {
            continue;
        }
        offers = arena_array_reserve(arena, offers, count, &capacity, sizeof *offers);
        if (offers == NULL) {
            return arena_refusal(arena, arena_array_next_capacity(capacity) * sizeof *offers);
        }
        mark = arena_mark(arena);
        err = read_offer(object, claim, arena, &offers[count]);
        if (err != ERR_OK && err != ERR_INVALID) {
            return err;
        }
        if (err == ERR_OK &&
            (filter.node == NULL || node_match_allows(&offers[count].reach, filter.node))) {
            count++;
        } else {
            arena_release(arena, mark);
        }
    }
    if (count > 1) {
        qsort(offers, count, sizeof *offers, by_merit);
    }
    *out_offers = offers;
    *out_count = count;
    return ERR_OK;
}
