/* SPDX-License-Identifier: Apache-2.0 */
#include "support/fuzzing/fuzz_input.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "schema/schema_decode.h"
#include "schema/schema_default.h"

enum { TAR_BLOCK = 512, PAX_LENGTH_SIZE = 8 };

/* POSIX.1-2017, pax, "ustar Interchange Format". */
struct tar_header {
    char name[100], mode[8], uid[8], gid[8], size[12], time[12], checksum[8], type, link[100];
    char magic[8], user[32], group[32], major[8], minor[8], prefix[167];
};

_Static_assert(sizeof(struct tar_header) == TAR_BLOCK, "a header is one block");

bool fuzz_input_next(struct bytes *rest, struct bytes *out_part)
{
    static const char separator[] = "\n--\n";
    const uint8_t *end;
    size_t used;

    if (rest->size == 0) {
        return false;
    }
    end = memmem(rest->base, rest->size, separator, strlen(separator));
    *out_part = end == NULL ? *rest : bytes_of(rest->base, (size_t)(end - rest->base));
    used = out_part->size + (end == NULL ? 0 : strlen(separator));
    *rest = bytes_of(rest->base + used, rest->size - used);
    return true;
}

uint8_t fuzz_input_byte(struct bytes *part)
{
    if (part->size == 0) {
        return 0;
    }
    *part = bytes_of(part->base + 1, part->size - 1);
    return part->base[-1];
}

struct bytes fuzz_input_field(struct bytes *part, char separator)
{
    struct bytes field;

    return text_next(part, separator, &field) ? field : bytes_of_string("");
}

uint64_t fuzz_input_number(struct bytes *part, char separator, int radix)
{
    struct bytes field = fuzz_input_field(part, separator);
    char text[24] = "";

    memcpy(text, field.base, field.size < sizeof text ? field.size : 0);
    return strtoull(text, NULL, radix);
}

bool fuzz_input_object(
    struct bytes *rest, enum builtin kind, struct arena *arena, struct doc *out_object)
{
    const struct schema_kind *schema = builtin_kind(kind);
    struct bytes part;
    struct doc raw;

    if (fuzz_input_next(rest, &part) && doc_yaml_decode(part, arena, &raw, NULL) == ERR_OK &&
        schema_decode(schema->object, &raw, arena, out_object, NULL, NULL) == ERR_OK &&
        schema_default(schema->object, out_object, arena) == ERR_OK) {
        return true;
    }
    *out_object = doc_object();
    return false;
}

static void append_pax_records(struct bytes lines, struct buffer *out)
{
    struct bytes line;
    char length[24];

    while (text_next(&lines, '\n', &line)) {
        (void)snprintf(length, sizeof length, "%07zu ", PAX_LENGTH_SIZE + line.size + 1);
        CHECK(buffer_append(out, length, PAX_LENGTH_SIZE) == ERR_OK);
        CHECK(buffer_append(out, line.base, line.size) == ERR_OK);
        CHECK(buffer_append(out, "\n", 1) == ERR_OK);
    }
}

static void set_text(char *field, size_t size, struct bytes text)
{
    memcpy(field, text.base, text.size < size ? text.size : size);
}

static void set_number(char *field, size_t size, uint64_t number)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%022" PRIo64, number);
    memcpy(field, text + strlen(text) - (size - 1), size);
}

void fuzz_input_tar_entry(struct bytes entry, struct buffer *out)
{
    static const char padding[TAR_BLOCK];
    AUTO(buffer_deinit) struct buffer records = {.size_max = out->size_max};
    struct tar_header header = {
        .checksum = "        ", .magic = {'u', 's', 't', 'a', 'r', 0, '0', '0'}};
    struct bytes line = fuzz_input_field(&entry, '\n');
    unsigned checksum = 0;

    set_text(&header.type, 1, fuzz_input_field(&line, ' '));
    set_number(header.mode, sizeof header.mode, fuzz_input_number(&line, ' ', 8));
    set_number(header.uid, sizeof header.uid, fuzz_input_number(&line, ' ', 10));
    memcpy(header.gid, header.uid, sizeof header.gid);
    set_text(header.name, sizeof header.name, fuzz_input_field(&line, ' '));
    set_text(header.link, sizeof header.link, fuzz_input_field(&line, ' '));
    if (header.type == 'x') {
        append_pax_records(entry, &records);
        entry = buffer_bytes(&records);
    }
    set_number(header.size, sizeof header.size, entry.size);
    for (size_t i = 0; i < sizeof header; i++) {
        checksum += ((const uint8_t *)&header)[i];
    }
    set_number(header.checksum, sizeof header.checksum, checksum);
    CHECK(buffer_append(out, &header, sizeof header) == ERR_OK);
    CHECK(buffer_append(out, entry.base, entry.size) == ERR_OK);
    CHECK(buffer_append(out, padding, -entry.size % TAR_BLOCK) == ERR_OK);
}
