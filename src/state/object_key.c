/* SPDX-License-Identifier: Apache-2.0 */
#include "state/object_key.h"

#include "base/short_text.h"
#include "base/utf8.h"

enum { SEPARATOR = 0, BEHIND_SEPARATOR = 1, DELETE_CHARACTER = 0x7f };

/* Every bound is at most a key's part and the separator behind it. */
_Static_assert(OBJECT_KEY_SIZE_MAX <= UINT16_MAX, "a key's size fits object_key_bytes");

struct object_key object_key_of(
    const char *group, const char *resource, const char *namespace, const char *name)
{
    return (struct object_key){
        .group = bytes_of_string(group),
        .resource = bytes_of_string(resource),
        .namespace = bytes_of_string(namespace),
        .name = bytes_of_string(name),
    };
}

/* 0 if all eight bytes are printable ASCII. Otherwise the lowest bit that is set belongs to the
 * lowest byte that is not. */
static uint64_t unprintable_bits(uint64_t word)
{
    const uint64_t ones = 0x0101010101010101u;

    return (word | (word - ones * ' ') | (word + ones)) & ones * 0x80;
}

static bool is_printable(uint64_t word)
{
    return unprintable_bits(word) == 0;
}

/* The common case of is_part(), a word at a time. False does not mean that the part is invalid. */
ALWAYS_INLINE bool is_plain(struct bytes part)
{
    if (part.size < 4) {
        return part.size == 0;
    }
    if (part.size < 8) {
        return is_printable(
            bytes_get_u32(part.base) | (uint64_t)bytes_get_u32(part.base + part.size - 4) << 32);
    }
    for (size_t at = 0; at < part.size - 8; at += 8) {
        if (!is_printable(bytes_get_u64(part.base + at))) {
            return false;
        }
    }
    return is_printable(bytes_get_u64(part.base + part.size - 8));
}

NEVER_INLINE bool is_valid_text(struct bytes part)
{
    uint8_t bits = 0;

    for (size_t i = 0; i < part.size; i++) {
        if (part.base[i] < ' ' || part.base[i] == DELETE_CHARACTER) {
            return false;
        }
        bits |= part.base[i];
    }
    return bits < 0x80 || utf8_is_valid(part);
}

ALWAYS_INLINE bool is_part(struct bytes part, size_t size_min, size_t size_max)
{
    return part.size >= size_min && part.size <= size_max &&
           (is_plain(part) || is_valid_text(part));
}

enum err object_key_validate(const struct object_key *key)
{
    if (is_part(key->group, 0, OBJECT_KEY_GROUP_MAX) &&
        is_part(key->resource, 1, OBJECT_KEY_RESOURCE_MAX) &&
        is_part(key->namespace, 0, OBJECT_KEY_NAMESPACE_MAX) &&
        is_part(key->name, 1, OBJECT_KEY_NAME_MAX)) {
        return ERR_OK;
    }
    return ERR_INVALID;
}

static void append_part(struct object_key_bytes *encoded, struct bytes part)
{
    if (part.size > 0) {
        memcpy(encoded->base + encoded->size, part.base, part.size);
        encoded->size = (uint16_t)(encoded->size + part.size);
    }
}

static void append_separator(struct object_key_bytes *encoded)
{
    encoded->base[encoded->size++] = SEPARATOR;
}

enum err object_key_encode(const struct object_key *key, struct object_key_bytes *out_encoded)
{
    enum err err = object_key_validate(key);

    if (err != ERR_OK) {
        return err;
    }
    out_encoded->size = 0;
    append_part(out_encoded, key->group);
    append_separator(out_encoded);
    append_part(out_encoded, key->resource);
    append_separator(out_encoded);
    append_part(out_encoded, key->namespace);
    append_separator(out_encoded);
    append_part(out_encoded, key->name);
    return ERR_OK;
}

/* Take the bytes before the next separator and step over it; false where there is none. */
static bool take_part(struct bytes *rest, struct bytes *out_part)
{
    const uint8_t *end = rest->size == 0 ? NULL : memchr(rest->base, SEPARATOR, rest->size);
    size_t size;

    if (end == NULL) {
        return false;
    }
    size = (size_t)(end - rest->base);
    *out_part = bytes_of(rest->base, size);
    *rest = bytes_of(end + 1, rest->size - size - 1);
    return true;
}

/* The offset of the first byte from `at` on that is not printable ASCII, or else the size.
 * `encoded` has at least 8 bytes. */
ALWAYS_INLINE size_t skip_printable(struct bytes encoded, size_t at)
{
    uint64_t bits;

    for (; at + 8 <= encoded.size; at += 8) {
        bits = unprintable_bits(bytes_get_u64(encoded.base + at));
        if (bits != 0) {
            return at + (size_t)__builtin_ctzll(bits) / 8;
        }
    }
    if (at == encoded.size) {
        return at;
    }
    /* The shift fills the word with zeros, which end the search. */
    bits = bytes_get_u64(encoded.base + encoded.size - 8) >> 8 * (at + 8 - encoded.size);
    return at + (size_t)__builtin_ctzll(unprintable_bits(bits)) / 8;
}

/* Take the printable ASCII at `*at`, and the separator that must follow it. */
ALWAYS_INLINE bool take_plain_part(
    struct bytes encoded, size_t *at, size_t size_max, struct bytes *out_part)
{
    size_t end = skip_printable(encoded, *at);

    *out_part = bytes_of(encoded.base + *at, end - *at);
    *at = end + 1;
    return end < encoded.size && encoded.base[end] == SEPARATOR && out_part->size <= size_max;
}

/* Split and validate an ASCII key in one pass. False does not mean that the key is invalid. */
ALWAYS_INLINE bool decode_plain(struct bytes encoded, struct object_key *out_key)
{
    struct bytes group, resource, namespace;
    size_t at = 0;

    if (encoded.size < 8 || !take_plain_part(encoded, &at, OBJECT_KEY_GROUP_MAX, &group) ||
        !take_plain_part(encoded, &at, OBJECT_KEY_RESOURCE_MAX, &resource) || resource.size == 0 ||
        !take_plain_part(encoded, &at, OBJECT_KEY_NAMESPACE_MAX, &namespace) ||
        at == encoded.size || encoded.size - at > OBJECT_KEY_NAME_MAX ||
        skip_printable(encoded, at) < encoded.size) {
        return false;
    }
    *out_key = (struct object_key){.group = group,
        .resource = resource,
        .namespace = namespace,
        .name = bytes_of(encoded.base + at, encoded.size - at)};
    return true;
}

NEVER_INLINE enum err decode_any(struct bytes encoded, struct object_key *out_key)
{
    struct object_key key = {0};

    if (encoded.size > OBJECT_KEY_SIZE_MAX || !take_part(&encoded, &key.group) ||
        !take_part(&encoded, &key.resource) || !take_part(&encoded, &key.namespace)) {
        return ERR_MALFORMED;
    }
    key.name = encoded;
    if (object_key_validate(&key) != ERR_OK) {
        return ERR_MALFORMED;
    }
    *out_key = key;
    return ERR_OK;
}

enum err object_key_decode(struct bytes encoded, struct object_key *out_key)
{
    return decode_plain(encoded, out_key) ? ERR_OK : decode_any(encoded, out_key);
}

enum err object_key_range_of(struct bytes group, struct bytes resource, struct bytes namespace,
    struct object_key_range *out_range)
{
    struct object_key_bytes *begin = &out_range->begin;

    if (!is_part(group, 0, OBJECT_KEY_GROUP_MAX) ||
        !is_part(resource, 1, OBJECT_KEY_RESOURCE_MAX) ||
        !is_part(namespace, 0, OBJECT_KEY_NAMESPACE_MAX)) {
        return ERR_INVALID;
    }
    begin->size = 0;
    append_part(begin, group);
    append_separator(begin);
    append_part(begin, resource);
    append_separator(begin);
    if (namespace.size > 0) {
        append_part(begin, namespace);
        append_separator(begin);
    }
    out_range->end.size = begin->size;
    memcpy(out_range->end.base, begin->base, begin->size);
    out_range->end.base[begin->size - 1] = BEHIND_SEPARATOR;
    return ERR_OK;
}
