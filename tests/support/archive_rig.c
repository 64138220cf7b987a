/* SPDX-License-Identifier: Apache-2.0 */
#include "support/archive_rig.h"

#include "base/auto.h"
#include "base/check.h"

void archive_rig_init(struct archive_rig *rig)
{
    *rig = (struct archive_rig){.map_size = 64u << 20};
    store_rig_init(&rig->rig);
    CHECK(archive_rig_open(rig) == ERR_OK);
}

void archive_rig_deinit(struct archive_rig *rig)
{
    archive_lmdb_ops.close(&rig->archive);
    store_rig_deinit(&rig->rig);
}

enum err archive_rig_open(struct archive_rig *rig)
{
    AUTO(buffer_deinit) struct buffer configuration = {.size_max = ARCHIVE_CONFIGURATION_MAX};
    struct journal_position journal;
    uint64_t index;
    enum err err;

    archive_lmdb_ops.close(&rig->archive);
    rig->rig.error = (struct error){0};
    err = archive_lmdb_open(
        rig->rig.env, rig->rig.dir, false, rig->map_size, &rig->archive, &rig->rig.error);
    if (err != ERR_OK) {
        return err;
    }
    return archive_lmdb_ops.get_marks(rig->archive, &rig->mark, &journal, &index, &configuration);
}

enum err archive_rig_append_run(struct archive_rig *rig, struct run *run)
{
    struct archive_piece piece = {.run = run, .count = run_count(run)};
    struct journal_position journal = {.sequence = 1};

    return archive_lmdb_ops.append(rig->archive, &piece, 1, &journal, &rig->mark);
}

enum err archive_rig_append(struct archive_rig *rig, uint32_t count, size_t body_size)
{
    AUTO(run_unref) struct run *run = store_rig_run(rig->mark.index + 1, 1, count, body_size);

    return archive_rig_append_run(rig, run);
}

struct check {
    uint64_t next;
    struct chain chain;
    bool has_chain;
};

static enum err check_entry(void *data, const struct archive_entry *entry)
{
    struct check *check = data;

    CHECK(entry->index == check->next++);
    CHECK(entry->is_purged || store_rig_is_entry(&entry->entry, entry->index, 1));
    CHECK(entry->operations == 1);
    if (check->has_chain || entry->index == 1) {
        chain_step(&check->chain, &entry->entry);
        CHECK(memcmp(&check->chain, &entry->chain, sizeof check->chain) == 0);
    }
    check->chain = entry->chain;
    check->has_chain = true;
    return ERR_OK;
}

enum err archive_rig_check(
    struct archive_rig *rig, uint64_t index, uint64_t count, uint64_t *out_count)
{
    struct check check = {.next = index};
    enum err err = archive_lmdb_ops.read(rig->archive, index, count, check_entry, &check);

    *out_count = check.next - index;
    return err;
}

enum err archive_rig_image(
    struct archive_rig *rig, uint64_t index, uint64_t size, bool is_installed)
{
    struct archive_image image = {.index = index, .term = 1, .revision_next = index + 1};
    struct journal_position journal = {.sequence = UINT32_MAX}; /* After every segment. */
    enum err err = archive_lmdb_ops.image_begin(rig->archive);
    uint8_t bytes[10000];

    for (uint64_t at = 0; at < size && err == ERR_OK;) {
        size_t count = size - at < sizeof bytes ? (size_t)(size - at) : sizeof bytes;

        for (size_t i = 0; i < count; i++) {
            bytes[i] = store_rig_image_byte(index, at + i);
        }
        err = archive_lmdb_ops.image_append(rig->archive, bytes_of(bytes, count));
        at += count;
    }
    if (err == ERR_OK) {
        err = archive_lmdb_ops.image_commit(
            rig->archive, &image, bytes_of_string("members"), is_installed, &journal);
    }
    return err;
}
