/* SPDX-License-Identifier: Apache-2.0 */
/* Docker archives and OCI layouts: an image that is reported as imported is complete in the store.
 * The first part is the name to give it, if any. The others are tar entries (fuzz_input.h), where
 *   "@N" and "#N" stand for the digest and size of the content of entry N, counted from 0, and
 *   a content that begins with ">" is a layer with that one entry. */
#include <stdio.h>

#include "agent/c_string.h"
#include "agent/images/content/digest_linux.h"
#include "agent/images/import_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "support/fuzzing/fuzz_input.h"
#include "support/fuzzing/fuzz_sandbox.h"
#include "support/fuzzing/fuzz_unpack.h"

#define STORE FUZZ_SCRATCH "/store"
#define ARCHIVE FUZZ_SCRATCH "/archive.tar"

enum { ENTRIES_MAX = 10, SIZE_LIMIT = 64 << 20 };

int LLVMFuzzerInitialize(int *count, char ***arguments);
int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

struct blob {
    char digest[REFERENCE_DIGEST_SIZE + 1];
    char size[24];
};

int LLVMFuzzerInitialize(int *count, char ***arguments)
{
    fuzz_sandbox_enter(*count, *arguments);
    return 0;
}

/* The linker takes this in place of the function that starts children. */
enum err unpack_proxy_run(struct unpack_job *job, struct error *error)
{
    return fuzz_unpack(job, error);
}

static void expand(struct bytes text, const struct blob *blobs, size_t count, struct buffer *out)
{
    for (size_t i = 0; i < text.size; i++) {
        size_t index = i + 1 < text.size ? (size_t)(text.base[i + 1] - '0') : count;
        struct bytes piece = bytes_of(text.base + i, 1);

        if (index < count && (text.base[i] == '@' || text.base[i] == '#')) {
            piece = bytes_of_string(text.base[i++] == '@' ? blobs[index].digest + strlen("sha256:")
                                                          : blobs[index].size);
        }
        CHECK(buffer_append(out, piece.base, piece.size) == ERR_OK);
    }
}

static void add_entry(struct bytes part, struct blob *blobs, size_t index, struct buffer *archive)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = SIZE_LIMIT};
    AUTO(buffer_deinit) struct buffer entry = {.size_max = SIZE_LIMIT};
    struct bytes line = fuzz_input_field(&part, '\n');

    if (text_begins(part, ">")) {
        fuzz_input_tar_entry(bytes_of(part.base + 1, part.size - 1), &content);
    } else {
        expand(part, blobs, index, &content);
    }
    digest_of(buffer_bytes(&content), blobs[index].digest);
    (void)snprintf(blobs[index].size, sizeof blobs[index].size, "%zu", content.size);
    expand(line, blobs, index + 1, &entry);
    CHECK(buffer_append(&entry, "\n", 1) == ERR_OK);
    CHECK(buffer_append(&entry, content.base, content.size) == ERR_OK);
    fuzz_input_tar_entry(buffer_bytes(&entry), archive);
}

static void on_imported(void *data, const char *name, const char *image_id)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    struct image_record record;
    struct image_config config;
    struct reference reference;
    struct error error = {0};

    CHECK(reference_parse(bytes_of_string(name), &reference, &error) == ERR_OK);
    CHECK(image_store_find(data, &reference, &arena, &record, &error) == ERR_OK);
    CHECK(strcmp(record.id, image_id) == 0);
    CHECK(image_store_config(data, image_id, &arena, &config, &error) == ERR_OK);
    for (size_t i = 0; i < config.layers_count; i++) {
        CHECK(image_store_has_layer(data, config.diff_ids, i));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(buffer_deinit) struct buffer archive = {.size_max = SIZE_LIMIT};
    struct bytes rest = bytes_of(base, size), part;
    struct blob blobs[ENTRIES_MAX];
    struct image_store *store;
    struct error error = {0};
    char name[REFERENCE_TEXT_MAX + 1];

    if (!fuzz_input_next(&rest, &part) || !c_string_fill(part, name, sizeof name)) {
        return 0;
    }
    for (size_t i = 0; i < ENTRIES_MAX && fuzz_input_next(&rest, &part); i++) {
        add_entry(part, blobs, i, &archive);
    }
    CHECK(folder_write(ARCHIVE, buffer_bytes(&archive), 0600, false, &error) == ERR_OK);
    CHECK(image_store_create(STORE, &store, &error) == ERR_OK);
    if (import_archive(store, ARCHIVE, name[0] != '\0' ? name : NULL, 1, on_imported, store,
            &error) != ERR_OK) {
        CHECK(error.text[0] != '\0');
    }
    image_store_destroy(&store);
    CHECK(folder_remove(STORE, &error) == ERR_OK);
    return 0;
}
