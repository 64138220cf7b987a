/* SPDX-License-Identifier: Apache-2.0 */
/* What registries and images say: manifests, configurations, users. */
#include "agent/images/image_config.h"
#include "agent/images/image_user.h"
#include "agent/images/manifest.h"
#include "base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct bytes text = bytes_of(base, size);
    struct image_config config;
    struct manifest manifest;
    struct image_user user;
    struct arena arena;
    struct error error = {0};
    size_t half = size / 2;

    arena_init(&arena, 16 << 20);
    if (manifest_decode(text, &arena, &manifest, &error) == ERR_OK) {
        for (size_t i = 0; i < manifest.layers_count; i++) {
            CHECK(reference_is_digest(bytes_of_string(manifest.layers[i].digest)));
        }
        for (size_t i = 0; i < manifest.entries_count; i++) {
            CHECK(manifest_rank(&manifest.entries[i], "amd64", "v2") <= MANIFEST_RANKS);
        }
    }
    if (image_config_decode(text, &arena, &config, &error) == ERR_OK) {
        CHECK(config.diff_ids[config.layers_count] == NULL);
        CHECK(image_config_signal(config.stop_signal) > 0);
        (void)image_user_is_numeric(bytes_of_string(config.user));
    }
    if (size > 8) {
        (void)!image_user_parse(bytes_of(base, 8), bytes_of(base + 8, half - 4),
            bytes_of(base + 4 + half, size - half - 4), &user, &error);
    }
    arena_deinit(&arena);
    return 0;
}
