/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/schema_decode.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_fast.h"
#include "base/doc_number.h"
#include "base/short_text.h"
#include "schema/field/field_index.h"
#include "schema/quantity.h"
#include "schema/schema_decode_scalar.h"
#include "schema/tree.h"

/* Bytes of the path that an error names. */
enum { PATH_MAX_SIZE = 256 };

/* The index of a location that is the key of a map. Unknown fields show it like a field, and type
 * errors leave it out. */
enum { MAP_KEY = 1 };

struct decoder {
    struct tree tree;
    struct issues *unknown; /* May be NULL. */
    struct error *error;    /* May be NULL. */
    unsigned depth;         /* Containers around the value that is being decoded. */
};

/* Where a value stands, and in which structure. */
struct spot {
    const struct schema_struct *owner; /* NULL at the root. */
    const struct schema_field *field;
    const struct location *at;
};

/* The names of the fields above, without places and keys, as Go's decoder shows them. */
static void write_path(const struct location *at, struct buffer *path)
{
    const struct location *steps[DOC_DEPTH_MAX + 1];
    int count = 0;

    for (; at != NULL; at = at->above) {
        CHECK(count <= DOC_DEPTH_MAX);
        if (at->kind == LOCATION_FIELD && at->index != MAP_KEY) {
            steps[count++] = at;
        }
    }
    for (int i = count - 1; i >= 0; i--) {
        if (path->size + steps[i]->name.size + 2 > path->size_max ||
            buffer_append(path, ".", 1) != ERR_OK ||
            buffer_append(path, steps[i]->name.base, steps[i]->name.size) != ERR_OK) {
            return;
        }
    }
}

/* "json: cannot unmarshal <word> into Go struct field <Structure>.<path> of type <prefix><type>" */
static enum err wrong_type(
    struct decoder *decoder, const struct spot *spot, const struct doc *doc, const char *prefix)
{
    AUTO(buffer_deinit) struct buffer path = {0};
    const struct schema_field *field = spot->field;
    enum schema_type type = prefix[0] == '\0' ? (enum schema_type)field->type : SCHEMA_OBJECT;
    char word[SCHEMA_WORD_MAX];
    const char *owner = strrchr(spot->owner->go_name, '.') + 1;

    buffer_init(&path, PATH_MAX_SIZE);
    write_path(spot->at, &path);
    schema_scalar_word(type, doc, word);
    return error_set(decoder->error, ERR_MALFORMED,
        "json: cannot unmarshal %s into Go struct field %s%.*s of type %s%s", word, owner,
        (int)path.size, path.base == NULL ? "" : (const char *)path.base, prefix,
        schema_scalar_go_name(field->type, field->object));
}

static enum err decode_struct(struct decoder *decoder, const struct schema_struct *object,
    const struct doc *doc, const struct location *at, struct doc *out_object);

static enum err decode_field(
    struct decoder *decoder, const struct spot *spot, const struct doc *doc, struct doc *out_value);

static enum err decode_union(
    struct decoder *decoder, const struct spot *spot, const struct doc *doc, struct doc *out_value)
{
    struct spot chosen = *spot;

    chosen.field = schema_union_field(spot->field->object, doc);
    return chosen.field == NULL ? wrong_type(decoder, spot, doc, "")
                                : decode_field(decoder, &chosen, doc, out_value);
}

/* One value, an element of a list or a value of a map; null is a zero value. */
static enum err decode_one(
    struct decoder *decoder, const struct spot *spot, const struct doc *doc, struct doc *out_value)
{
    const struct schema_field *field = spot->field;
    struct doc empty = doc_object();
    enum err err;

    if (field->type == SCHEMA_OBJECT) {
        if (doc->type == DOC_NULL) {
            doc = &empty;
        }
        if (field->object->is_union) {
            return decode_union(decoder, spot, doc, out_value);
        }
        return doc->type == DOC_OBJECT
                   ? decode_struct(decoder, field->object, doc, spot->at, out_value)
                   : wrong_type(decoder, spot, doc, "");
    }
    if (doc->type == DOC_NULL) {
        *out_value = schema_scalar_zero(field->type);
        return ERR_OK;
    }
    /* Only stored objects have binary values: those that are encrypted at rest (writer/secret.h).
     * Controllers have no keys, and write them back unchanged. */
    if (doc->type == DOC_BINARY && field->type != SCHEMA_QUANTITY) {
        *out_value = *doc;
        return ERR_OK;
    }
    err = schema_scalar(&decoder->tree, field->type, doc, out_value, decoder->error);
    return err == ERR_INVALID ? wrong_type(decoder, spot, doc, "") : err;
}

static enum err decode_list(
    struct decoder *decoder, const struct spot *spot, const struct doc *doc, struct doc *out_value)
{
    struct doc list = doc_array();
    enum err err = ERR_OK;

    if (doc->type != DOC_ARRAY) {
        return wrong_type(decoder, spot, doc, "[]");
    }
    for (uint32_t i = 0; err == ERR_OK && i < doc->count; i++) {
        struct location at = location_index(spot->at, i);
        struct spot element = {.owner = spot->owner, .field = spot->field, .at = &at};
        struct doc value = doc_null();

        err = decode_one(decoder, &element, &doc->elements[i], &value);
        tree_append(&decoder->tree, &list, value);
    }
    *out_value = list;
    return err == ERR_OK ? decoder->tree.err : err;
}

/* Amounts of resources, which all stand in maps, are whole thousandths. */
static void round_amount(struct decoder *decoder, struct doc *value)
{
    char text[QUANTITY_TEXT_MAX];
    struct quantity amount, rounded;

    if (quantity_parse(doc_bytes(value), &amount) != ERR_OK) {
        return;
    }
    rounded = quantity_round_up(&amount);
    if (quantity_compare(&rounded, &amount) != 0) {
        *value = tree_copy_text(&decoder->tree, bytes_of(text, quantity_write(&rounded, text)));
    }
}

static enum err decode_map(
    struct decoder *decoder, const struct spot *spot, const struct doc *doc, struct doc *out_value)
{
    struct doc map = doc_object();
    enum err err = ERR_OK;

    if (doc->type != DOC_OBJECT) {
        return wrong_type(decoder, spot, doc, "map[string]");
    }
    for (uint32_t i = 0; err == ERR_OK && i < doc->count; i++) {
        struct location at = {
            .above = spot->at, .name = doc_key(&doc->members[i]), .index = MAP_KEY};
        struct spot element = {.owner = spot->owner, .field = spot->field, .at = &at};
        struct doc value = doc_null();

        err = decode_one(decoder, &element, &doc->members[i].value, &value);
        if (err == ERR_OK && spot->field->type == SCHEMA_QUANTITY) {
            round_amount(decoder, &value);
        }
        tree_set_bytes(&decoder->tree, &map, doc_key(&doc->members[i]), value);
    }
    *out_value = map;
    return err == ERR_OK ? decoder->tree.err : err;
}

static enum err decode_field(
    struct decoder *decoder, const struct spot *spot, const struct doc *doc, struct doc *out_value)
{
    enum err err;

    if (spot->field->shape == SCHEMA_ONE) {
        return decode_one(decoder, spot, doc, out_value);
    }
    if (decoder->depth == DOC_DEPTH_MAX) {
        return ERR_TOO_DEEP;
    }
    decoder->depth++;
    err = spot->field->shape == SCHEMA_LIST ? decode_list(decoder, spot, doc, out_value)
                                            : decode_map(decoder, spot, doc, out_value);
    decoder->depth--;
    return err;
}

/* Fields that are written even where they are unset; `missing` is a mask of them. */
NEVER_INLINE enum err add_always(struct decoder *decoder, const struct schema_struct *object,
    uint64_t missing, const struct location *at, struct doc *out_object)
{
    struct doc empty = doc_object();

    while (missing != 0) {
        const struct schema_field *field = &object->fields[field_index_take(&missing)];
        struct doc value = doc_null();

        if (field->shape == SCHEMA_ONE && field->type == SCHEMA_OBJECT) {
            struct location below = location_field(at, field->name);
            enum err err = decode_struct(decoder, field->object, &empty, &below, &value);

            if (err != ERR_OK) {
                return err;
            }
        } else if (field->shape == SCHEMA_ONE) {
            value = schema_scalar_zero(field->type);
        }
        tree_set(&decoder->tree, out_object, field->name, value);
    }
    return decoder->tree.err;
}

/* `field` is that of the member's key, or NULL. */
ALWAYS_INLINE enum err decode_member(struct decoder *decoder, const struct schema_struct *object,
    const struct schema_field *field, const struct doc_member *member, const struct location *at,
    struct doc *out_object)
{
    struct location below = {.above = at, .name = doc_key(member), .kind = LOCATION_FIELD};
    struct spot spot = {.owner = object, .field = field, .at = &below};
    struct doc value = doc_null();
    bool is_kept;
    enum err err;

    if (field == NULL) {
        if (decoder->unknown != NULL) {
            issues_unknown_field(decoder->unknown, &below, member->mark);
        }
        return ERR_OK;
    }
    if (member->value.type == DOC_NULL) {
        return ERR_OK;
    }
    err = field->shape == SCHEMA_ONE ? decode_one(decoder, &spot, &member->value, &value)
                                     : decode_field(decoder, &spot, &member->value, &value);
    if (err != ERR_OK) {
        return err;
    }
    /* An empty list is none, and none is written as null. */
    if (field->shape == SCHEMA_LIST && value.count == 0) {
        value = doc_null();
    }
    is_kept = (field->flags & (SCHEMA_POINTER | SCHEMA_ALWAYS)) != 0 ||
              (field->type == SCHEMA_OBJECT && field->shape == SCHEMA_ONE);
    if (is_kept || !schema_scalar_is_zero(&value)) {
        err = doc_object_add(
            out_object, decoder->tree.arena, bytes_of(field->name, member->key_size), value);
    }
    return err == ERR_OK ? decoder->tree.err : err;
}

/* Whether the value is a string that decoding keeps as it is, as most are. */
static bool is_plain_string(const struct schema_field *field, const struct doc *value)
{
    return value->type == DOC_STRING && value->count > 0 && field != NULL &&
           field->type == SCHEMA_STRING && field->shape == SCHEMA_ONE;
}

/* Recurses along the document: DOC_DEPTH_MAX. */
static enum err decode_struct(struct decoder *decoder, const struct schema_struct *object,
    const struct doc *doc, const struct location *at, struct doc *out_object)
{
    uint64_t missing = field_index_of(object)->always;
    struct doc made = doc_object();
    enum err err;

    if (decoder->depth == DOC_DEPTH_MAX) {
        return ERR_TOO_DEEP;
    }
    err = doc_object_reserve(decoder->tree.arena,
        doc->count < object->field_count ? doc->count : object->field_count, &made);
    decoder->depth++;
    for (uint32_t i = 0; err == ERR_OK && i < doc->count; i++) {
        const struct doc_member *member = &doc->members[i];
        const struct schema_field *field = schema_field_find(object, doc_key(member));

        err = is_plain_string(field, &member->value)
                  ? doc_object_add(&made, decoder->tree.arena,
                        bytes_of(field->name, member->key_size), member->value)
                  : decode_member(decoder, object, field, member, at, &made);
        if (missing != 0 && field != NULL && member->value.type != DOC_NULL) {
            missing &= ~((uint64_t)1 << (field - object->fields));
        }
    }
    decoder->depth--;
    if (err == ERR_OK && missing != 0) {
        err = add_always(decoder, object, missing, at, &made);
    }
    *out_object = made.count == 0 ? doc_object() : made; /* Copies of it must not share room. */
    return err;
}

/* -- Custom kinds ------------------------------------------------------------------------------ */

static enum err prune(struct decoder *decoder, const struct schema_field *field,
    const struct doc *doc, const struct location *at, struct doc *out_value);

/* The metadata of a resource. A stored object may have been written before its schema declared an
 * embedded resource, so there malformed fields are dropped unless a client is told. */
static enum err coerce_metadata(struct decoder *decoder, const struct schema_field *field,
    const struct doc *doc, const struct location *at, struct doc *out_value)
{
    struct spot spot = {.owner = field->object, .field = field, .at = at};

    if (decoder->unknown != NULL || at == NULL || at->above == NULL) {
        return decode_one(decoder, &spot, doc, out_value);
    }
    *out_value = doc_object();
    for (uint32_t i = 0; doc->type == DOC_OBJECT && i < doc->count; i++) {
        const struct doc_member *member = &doc->members[i];
        enum err err = decode_member(decoder, field->object,
            schema_field_find(field->object, doc_key(member)), member, at, out_value);

        if (err != ERR_OK && err != ERR_MALFORMED) {
            return err;
        }
    }
    return ERR_OK;
}

static enum err prune_members(struct decoder *decoder, const struct schema_field *field,
    const struct doc *doc, const struct location *at, struct doc *out_value)
{
    enum err err = ERR_OK;

    *out_value = doc_object();
    for (uint32_t i = 0; err == ERR_OK && i < doc->count; i++) {
        const struct doc_member *member = &doc->members[i];
        const struct schema_field *schema = schema_member(field, doc_key(member));
        struct location below = {.above = at, .name = doc_key(member), .kind = LOCATION_FIELD};
        struct doc value = doc_null();

        if (schema == NULL && decoder->unknown != NULL) {
            issues_unknown_field(decoder->unknown, &below, member->mark);
        }
        /* A null that has a default stays for schema_default(). */
        if (schema == NULL || (member->value.type == DOC_NULL && schema->fallback == NULL &&
                                  (schema->flags & SCHEMA_NULLABLE) == 0)) {
            continue;
        }
        if (member->value.type == DOC_STRING && schema->object == NULL) {
            value = member->value;
        } else {
            err = prune(decoder, schema, &member->value, &below, &value);
        }
        if (err == ERR_OK) {
            err = doc_object_add(out_value, decoder->tree.arena, doc_key(member), value);
        }
    }
    return err == ERR_OK ? decoder->tree.err : err;
}

static enum err prune_elements(struct decoder *decoder, const struct schema_field *field,
    const struct doc *doc, const struct location *at, struct doc *out_value)
{
    const struct schema_field *schema = field->shape == SCHEMA_LIST
                                            ? field->element
                                            : schema_any((field->flags & SCHEMA_PRESERVED) != 0);
    enum err err = ERR_OK;

    *out_value = tree_shallow(&decoder->tree, doc);
    if (decoder->tree.err != ERR_OK) {
        return decoder->tree.err;
    }
    for (uint32_t i = 0; err == ERR_OK && i < doc->count; i++) {
        struct location below = location_index(at, i);

        err = prune(decoder, schema, &doc->elements[i], &below, &out_value->elements[i]);
    }
    return err;
}

/* A value of the wrong type stays, for validation to report. Recurses along the document:
 * DOC_DEPTH_MAX. */
static enum err prune(struct decoder *decoder, const struct schema_field *field,
    const struct doc *doc, const struct location *at, struct doc *out_value)
{
    enum err err;

    if (field->shape == SCHEMA_ONE && field->object != NULL && !field->object->is_custom) {
        return coerce_metadata(decoder, field, doc, at, out_value);
    }
    if (doc->type != DOC_OBJECT && doc->type != DOC_ARRAY) {
        *out_value = doc_number_is(doc) ? doc_number_canonical(doc) : *doc;
        return ERR_OK;
    }
    if (decoder->depth == DOC_DEPTH_MAX) {
        return ERR_TOO_DEEP;
    }
    decoder->depth++;
    err = doc->type == DOC_OBJECT ? prune_members(decoder, field, doc, at, out_value)
                                  : prune_elements(decoder, field, doc, at, out_value);
    decoder->depth--;
    return err;
}

static enum err prune_resource(struct decoder *decoder, const struct schema_struct *object,
    const struct doc *doc, struct doc *out_object)
{
    struct schema_field root = {.type = SCHEMA_OBJECT, .object = object};
    enum err err = prune(decoder, &root, doc, NULL, out_object);

    if (err == ERR_OK && tree_at(out_object, "metadata") == NULL) {
        tree_set(&decoder->tree, out_object, "metadata", doc_object());
        err = decoder->tree.err;
    }
    return err;
}

/* -- Entry points ------------------------------------------------------------------------------ */

static enum err finish(
    const struct decoder *decoder, enum err err, const struct doc *made, struct doc *out_value)
{
    if (err == ERR_OK && decoder->unknown != NULL) {
        err = decoder->unknown->err;
    }
    if (err == ERR_OK) {
        *out_value = *made;
    } else if (err == ERR_TOO_DEEP) {
        return error_set(decoder->error, ERR_MALFORMED,
            "the object is nested deeper than the limit of %d levels", DOC_DEPTH_MAX);
    } else if (err != ERR_MALFORMED) {
        return error_set(decoder->error, err, "%s", err_text(err));
    }
    return err;
}

enum err schema_decode(const struct schema_struct *object, const struct doc *doc,
    struct arena *arena, struct doc *out_object, struct issues *unknown, struct error *error)
{
    struct decoder decoder = {.unknown = unknown, .error = error};
    struct doc made;
    enum err err;

    tree_init(&decoder.tree, arena);
    if (doc->type != DOC_OBJECT) {
        char word[SCHEMA_WORD_MAX] = "null";

        if (doc->type != DOC_NULL) {
            schema_scalar_word(SCHEMA_OBJECT, doc, word);
        }
        return error_set(error, ERR_MALFORMED, "json: cannot unmarshal %s into Go value of type %s",
            word, object->go_name);
    }
    CHECK(object->is_custom || object->tags != NULL); /* The list of a custom kind has no index. */
    err = object->is_custom ? prune_resource(&decoder, object, doc, &made)
                            : decode_struct(&decoder, object, doc, NULL, &made);
    return finish(&decoder, err, &made, out_object);
}

enum err schema_decode_value(const struct schema_field *field, const struct doc *doc,
    struct arena *arena, struct doc *out_value, struct issues *unknown, struct error *error)
{
    struct decoder decoder = {.unknown = unknown, .error = error};
    struct doc made;

    tree_init(&decoder.tree, arena);
    return finish(&decoder, prune(&decoder, field, doc, NULL, &made), &made, out_value);
}
