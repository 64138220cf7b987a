/* SPDX-License-Identifier: Apache-2.0 */
#include "state/quota/quota_charge.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "state/delta.h"
#include "state/object_peek.h"

/* {"status": [2, {"used": [2, ...: edit the map `used` in the map `status`. */
static const char head[] = "\x81\xa6"
                           "status\x92\x02\x81\xa4"
                           "used\x92\x02";

struct difference {
    struct bytes resource;
    struct quantity amount;
};

bool quota_charge_is_quota(const struct object_key *key)
{
    return key->group.size == 0 && text_is(key->resource, QUOTA_CHARGE_RESOURCE);
}

bool quota_charge_is(const struct operation *operation)
{
    struct quota_charge_reader reader;
    struct quantity amount;
    struct bytes resource;

    if (operation->kind != OPERATION_DELTA || operation->uid == NULL ||
        !quota_charge_is_quota(&operation->key)) {
        return false;
    }
    quota_charge_reader_init(&reader, operation->payload);
    while (quota_charge_reader_next(&reader, &resource, &amount)) {
    }
    return pack_reader_end(&reader.pack) == ERR_OK;
}

void quota_charge_write_head(struct pack_writer *writer, uint32_t count)
{
    pack_write_raw(writer, bytes_of_string(head));
    pack_write_map(writer, count);
}

void quota_charge_write_amount(
    struct pack_writer *writer, struct bytes resource, const struct quantity *amount)
{
    char text[QUANTITY_TEXT_MAX];

    pack_write_str(writer, resource);
    pack_write_array(writer, 2);
    pack_write_uint(writer, EDIT_ADD);
    pack_write_str(writer, bytes_of(text, quantity_write(amount, text)));
}

static struct quantity read_quantity(struct pack_reader *reader)
{
    struct quantity amount = {0};

    if (quantity_parse(pack_read_str(reader, reader->size), &amount) != ERR_OK) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    return amount;
}

static bool is_same_field(
    const struct object *a, const struct object *b, const char *first, const char *second)
{
    return bytes_are_equal(
        object_peek_value(a, first, second), object_peek_value(b, first, second));
}

/* Append a struct difference for each amount that has changed. */
static enum err find_differences(struct bytes before, struct bytes after, struct buffer *out)
{
    struct pack_reader old, now;
    uint32_t count;

    pack_reader_init(&old, before);
    pack_reader_init(&now, after);
    count = pack_read_map(&now, DELTA_EDITS_MAX);
    if (count != pack_read_map(&old, DELTA_EDITS_MAX)) {
        return ERR_NOT_FOUND;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct difference difference = {.resource = pack_read_str(&now, now.size)};

        if (!bytes_are_equal(difference.resource, pack_read_str(&old, old.size))) {
            return ERR_NOT_FOUND;
        }
        difference.amount = read_quantity(&now);
        difference.amount.nanos -= read_quantity(&old).nanos;
        if (difference.amount.nanos != 0) {
            TRY(buffer_append(out, &difference, sizeof difference));
        }
    }
    return pack_reader_end(&old) == ERR_OK && pack_reader_end(&now) == ERR_OK ? ERR_OK
                                                                              : ERR_NOT_FOUND;
}

static int compare_differences(const void *a, const void *b)
{
    return bytes_compare(
        ((const struct difference *)a)->resource, ((const struct difference *)b)->resource);
}

enum err quota_charge_between(
    const struct object *before, const struct object *after, struct buffer *out)
{
    AUTO(buffer_deinit)
    struct buffer found = {.size_max = DELTA_EDITS_MAX * sizeof(struct difference)};
    struct difference *differences;
    struct pack_writer writer;
    uint32_t count;

    CHECK(bytes_are_equal(object_key_encoded(before), object_key_encoded(after)));
    if (!is_same_field(before, after, "metadata", NULL) ||
        !is_same_field(before, after, "spec", NULL) ||
        !is_same_field(before, after, "status", "hard")) {
        return ERR_NOT_FOUND;
    }
    TRY(find_differences(object_peek_value(before, "status", "used"),
        object_peek_value(after, "status", "used"), &found));
    differences = (void *)found.base;
    count = (uint32_t)(found.size / sizeof *differences);
    if (count > 1) {
        qsort(differences, count, sizeof *differences, compare_differences);
    }
    pack_writer_init(&writer, out);
    quota_charge_write_head(&writer, count);
    for (uint32_t i = 0; i < count; i++) {
        quota_charge_write_amount(&writer, differences[i].resource, &differences[i].amount);
    }
    return pack_writer_result(&writer);
}

void quota_charge_reader_init(struct quota_charge_reader *reader, struct bytes payload)
{
    pack_reader_init(&reader->pack, payload);
    if (text_begins(payload, head)) {
        reader->pack.at = sizeof head - 1;
    } else {
        pack_reader_fail(&reader->pack, ERR_MALFORMED);
    }
    reader->left = pack_read_map(&reader->pack, DELTA_EDITS_MAX);
}

bool quota_charge_reader_next(
    struct quota_charge_reader *reader, struct bytes *out_resource, struct quantity *out_amount)
{
    if (reader->left == 0) {
        return false;
    }
    reader->left--;
    *out_resource = pack_read_str(&reader->pack, reader->pack.size);
    pack_read_array_of(&reader->pack, 2);
    if (pack_read_uint(&reader->pack, EDIT_ADD) != EDIT_ADD) {
        pack_reader_fail(&reader->pack, ERR_MALFORMED);
    }
    *out_amount = read_quantity(&reader->pack);
    return pack_reader_result(&reader->pack) == ERR_OK;
}

bool quota_charge_find(struct bytes amounts, struct bytes resource, struct quantity *out_amount)
{
    struct pack_reader reader;

    pack_reader_init(&reader, amounts);
    for (uint32_t left = pack_read_map(&reader, UINT32_MAX); left > 0; left--) {
        if (bytes_are_equal(pack_read_str(&reader, reader.size), resource)) {
            *out_amount = read_quantity(&reader);
            return pack_reader_result(&reader) == ERR_OK;
        }
        pack_read_skip(&reader);
    }
    return false;
}

struct bytes quota_charge_precondition(const struct operation *charge)
{
    const uint8_t *start;

    CHECK(charge->uid != NULL);
    start = charge->uid + OBJECT_UID_SIZE;
    CHECK(charge->payload.base > start);
    return bytes_of(start, (size_t)(charge->payload.base - start));
}

/* Return the bytes from `*at` to the next precondition of a charge, or to the end of the body, and
 * move `*at` past them and that precondition. */
static struct bytes next_part(struct command_reader *reader, size_t *at)
{
    const uint8_t *start = reader->pack.base + *at;
    struct operation operation;

    while (command_reader_next(reader, &operation)) {
        if (quota_charge_is(&operation)) {
            *at = (size_t)(operation.payload.base - reader->pack.base);
            return bytes_of(start, (size_t)(quota_charge_precondition(&operation).base - start));
        }
    }
    *at = reader->pack.size;
    return bytes_of(start, (size_t)(reader->pack.base + *at - start));
}

bool quota_charge_is_same_command(struct bytes a, struct bytes b)
{
    struct command_reader reader_a, reader_b;
    size_t at_a = 0, at_b = 0;

    if (bytes_are_equal(a, b)) {
        return true;
    }
    command_reader_init(&reader_a, a);
    command_reader_init(&reader_b, b);
    while (at_a < a.size && at_b < b.size) {
        if (!bytes_are_equal(next_part(&reader_a, &at_a), next_part(&reader_b, &at_b))) {
            return false;
        }
    }
    return at_a == a.size && at_b == b.size;
}
