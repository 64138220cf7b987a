/* SPDX-License-Identifier: Apache-2.0 */
/* Reads arbitrary bytes as each file of a read-only copy, other than its archives. */
#include "base/auto.h"
#include "base/check.h"
#include "server/copy/history_copy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_manifest(struct bytes input)
{
    AUTO(copy_manifest_deinit) struct copy_manifest manifest = {0};

    CHECK(copy_manifest_init(&manifest) == ERR_OK);
    if (buffer_append(&manifest.text, input.base, input.size) == ERR_OK &&
        copy_manifest_decode(&manifest, NULL) == ERR_OK) {
        CHECK(manifest.count <= COPY_PARTS_MAX);
        (void)copy_manifest_is_signed(&manifest, manifest.key);
    }
}

static enum err check_body(void *data, enum command_kind kind, struct buffer *body)
{
    (void)data, (void)kind;
    CHECK(body->size > ENTRY_SALT_SIZE);
    return ERR_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(backup_redactions_deinit) struct backup_redactions redactions = {0};
    AUTO(effects_deinit) struct effects effects = {0};
    const struct bytes input = bytes_of(data, size);

    read_manifest(input);
    (void)backup_timeline_has_origin(input);
    if (history_copy_decode_effects(input, &effects) == ERR_OK) {
        CHECK(effects.after <= effects.last);
    }
    backup_redactions_init(&redactions);
    if (copy_redactions_decode(&redactions, input) == ERR_OK) {
        (void)!backup_redactions_encode_missing(&redactions,
            &(struct archive_mark){.index = 1000, .revision_next = 1000}, check_body, NULL);
    }
    return 0;
}
