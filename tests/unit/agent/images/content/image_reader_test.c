/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/content/image_reader.h"

#include "agent/images/content/digest_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "unit/unit.h"

enum { BLOBS = 7 };

/* A configuration, its manifest, and indexes that each contain the blob before. */
struct source {
    struct bytes blobs[BLOBS];
    char digests[BLOBS][REFERENCE_DIGEST_SIZE + 1];
};

static enum err read_blob(void *data, const char *name, bool is_manifest, struct buffer *out)
{
    const struct source *source = data;

    (void)is_manifest;
    for (size_t i = 0; i < BLOBS; i++) {
        if (strcmp(name, source->digests[i]) == 0) {
            return buffer_append(out, source->blobs[i].base, source->blobs[i].size);
        }
    }
    return ERR_NOT_FOUND;
}

TEST(every_level_is_verified_and_the_depth_is_limited)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct source source = {.blobs = {bytes_of_string("{}")}};
    struct error error = {0};
    struct image_reader reader = {
        .read = read_blob, .data = &source, .arena = &arena, .error = &error};

    digest_of(source.blobs[0], source.digests[0]);
    for (size_t i = 1; i < BLOBS; i++) {
        source.blobs[i] =
            text_format(&arena, "{\"schemaVersion\":2,%s{\"digest\":\"%s\",\"size\":%zu}%s}",
                i == 1 ? "\"layers\":[],\"config\":" : "\"manifests\":[", source.digests[i - 1],
                source.blobs[i - 1].size, i == 1 ? "" : "]");
        digest_of(source.blobs[i], source.digests[i]);
    }
    assert_int_equal(image_reader_resolve(&reader, source.digests[6]), ERR_UNSUPPORTED);
    assert_false(reader.lacks_platform);
    assert_int_equal(image_reader_resolve(&reader, source.digests[5]), ERR_OK);
    assert_string_equal(reader.root_digest, source.digests[5]);
    assert_string_equal(reader.manifest_digest, source.digests[1]);
    for (size_t i = 0; i <= 5; i++) {
        source.blobs[i].size--;
        assert_int_equal(image_reader_resolve(&reader, source.digests[5]), ERR_CORRUPT);
        source.blobs[i].size++;
    }
    source.blobs[2] = text_format(&arena,
        "{\"schemaVersion\":2,\"manifests\":[{\"digest\":\"%s\",\"size\":%zu,"
        "\"platform\":{\"os\":\"linux\",\"architecture\":\"other\"}}]}",
        source.digests[1], source.blobs[1].size);
    digest_of(source.blobs[2], source.digests[2]);
    assert_int_equal(image_reader_resolve(&reader, source.digests[2]), ERR_UNSUPPORTED);
    assert_true(reader.lacks_platform);
}
