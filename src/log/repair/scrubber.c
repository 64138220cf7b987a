/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/scrubber.h"

#include "base/auto.h"
#include "base/try.h"

enum { PROBES_PER_STEP = 256 };

/* An unreadable sector is damage too. */
static bool is_damage(enum err err)
{
    return err == ERR_CORRUPT || err == ERR_IO;
}

enum err scrubber_check_snapshot(
    const struct archive_ops *ops, struct archive *archive, uint64_t index)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = ARCHIVE_SHELF_PART};
    enum err err = ERR_OK;

    for (uint32_t part = 0; err == ERR_OK; part++) {
        buffer_clear(&content);
        err = ops->shelf_get(archive, index, part, &content);
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

bool scrubber_writes(const struct scrubber *scrubber)
{
    return scrubber->phase == SCRUB_TABLES;
}

static enum err get_mark(
    const struct archive_ops *ops, struct archive *archive, struct archive_mark *out_mark)
{
    AUTO(buffer_deinit) struct buffer members = {.size_max = ARCHIVE_CONFIGURATION_MAX};
    struct journal_position journal;
    uint64_t index;

    return ops->get_marks(archive, out_mark, &journal, &index, &members);
}

static enum err start(
    struct scrubber *scrubber, const struct archive_ops *ops, struct archive *archive)
{
    struct archive_floor floor = {0};
    struct archive_mark mark = {0};

    TRY(ops->get_floor(archive, &floor));
    TRY(get_mark(ops, archive, &mark));
    *scrubber = (struct scrubber){
        .phase = SCRUB_ENTRIES, .floor = floor.index, .next = floor.index, .last = mark.index};
    return ERR_OK;
}

/* -- Entries ----------------------------------------------------------------------------------- */

static enum err count_entry(void *data, const struct archive_entry *entry)
{
    struct scrubber *scrubber = data;

    scrubber->next = entry->index + 1;
    scrubber->size += RUN_ENTRY_OVERHEAD + entry->entry.header.size + entry->entry.body.size;
    return scrubber->size < SCRUBBER_STEP ? ERR_OK : ERR_CANCELED;
}

static enum err take_anchor(void *data, const struct archive_entry *entry)
{
    *(struct archive_floor *)data = (struct archive_floor){.index = entry->index + 1,
        .revision = entry->revision + entry->operations,
        .chain = entry->chain,
        .has_chain = true};
    return ERR_OK;
}

/* Look for the first readable entry after the damage. */
static enum err find_end(
    struct scrubber *scrubber, const struct archive_ops *ops, struct archive *archive)
{
    struct damaged_range *damage = &scrubber->damage;
    struct archive_mark mark = {0};
    enum err err = ERR_OK;

    TRY(get_mark(ops, archive, &mark));
    for (unsigned i = 0; err == ERR_OK && i < PROBES_PER_STEP; i++) {
        damage->anchor = (struct archive_floor){.index = mark.index + 1,
            .revision = mark.revision_next,
            .chain = mark.chain,
            .has_chain = true};
        if (scrubber->next <= mark.index) {
            err = ops->read(archive, scrubber->next, 1, take_anchor, &damage->anchor);
        }
        if (err == ERR_OK) {
            damage->last = scrubber->next - 1;
            scrubber->is_inside_damage = false;
            scrubber->finding =
                damage->last >= damage->first ? SCRUB_FOUND_ENTRIES : SCRUB_FOUND_NOTHING;
            return ERR_OK;
        }
        if (is_damage(err)) {
            scrubber->next++;
            err = ERR_OK;
        }
    }
    return err;
}

static enum err read_entries(
    struct scrubber *scrubber, const struct archive_ops *ops, struct archive *archive)
{
    enum err err = ERR_OK;

    if (!scrubber->is_inside_damage && scrubber->next <= scrubber->last) {
        err = ops->read(
            archive, scrubber->next, scrubber->last - scrubber->next + 1, count_entry, scrubber);
    }
    if (is_damage(err)) {
        scrubber->is_inside_damage = true;
        scrubber->damage.first = scrubber->next;
    }
    if (scrubber->is_inside_damage) {
        err = find_end(scrubber, ops, archive);
    } else if (err == ERR_OK) {
        scrubber->phase = SCRUB_IMAGE;
        scrubber->next = 0;
    }
    if (err == ERR_GONE) {
        struct archive_floor floor = {0};

        err = ops->get_floor(archive, &floor); /* Retention has overtaken the scrub. */
        scrubber->next = floor.index;
        scrubber->is_inside_damage = false;
    }
    return err == ERR_CANCELED ? ERR_OK : err;
}

/* -- The rest ---------------------------------------------------------------------------------- */

static enum err read_image(
    struct scrubber *scrubber, const struct archive_ops *ops, struct archive *archive)
{
    AUTO(buffer_deinit) struct buffer chunk = {.size_max = ARCHIVE_IMAGE_CHUNK};
    enum err err = scrubber->next == 0 ? ops->image_get(archive, &scrubber->image, &chunk) : ERR_OK;

    while (err == ERR_OK && scrubber->next < scrubber->image.size) {
        if (scrubber->size >= SCRUBBER_STEP) {
            return ERR_OK;
        }
        buffer_clear(&chunk);
        err = ops->image_read(archive, scrubber->image.index, scrubber->next, &chunk);
        scrubber->next += ARCHIVE_IMAGE_CHUNK;
        scrubber->size += chunk.size;
    }
    scrubber->phase = ops->scrub != NULL ? SCRUB_TABLES : SCRUB_DONE;
    scrubber->finding = is_damage(err) ? SCRUB_FOUND_IMAGE : SCRUB_FOUND_NOTHING;
    return is_damage(err) || err == ERR_GONE ? ERR_OK : err;
}

static enum err check_tables(
    struct scrubber *scrubber, const struct archive_ops *ops, struct archive *archive)
{
    enum err err = ops->scrub(archive, SCRUBBER_STEP, &scrubber->tables);

    if (scrubber->tables.repaired[0] != '\0') {
        scrubber->finding = SCRUB_FOUND_RECORD;
    }
    if (scrubber->tables.is_done) {
        scrubber->phase = SCRUB_DONE;
    } else if (scrubber->finding == SCRUB_FOUND_NOTHING) {
        scrubber->size = SCRUBBER_STEP;
    }
    return err;
}

enum err scrubber_step(
    struct scrubber *scrubber, const struct archive_ops *ops, struct archive *archive)
{
    scrubber->size = 0;
    scrubber->finding = SCRUB_FOUND_NOTHING;
    switch (scrubber->phase) {
    case SCRUB_START:
        return start(scrubber, ops, archive);
    case SCRUB_ENTRIES:
        TRY(read_entries(scrubber, ops, archive));
        break;
    case SCRUB_IMAGE:
        TRY(read_image(scrubber, ops, archive));
        break;
    case SCRUB_TABLES:
        TRY(check_tables(scrubber, ops, archive));
        break;
    case SCRUB_DONE:
        break;
    }
    /* Otherwise the whole archive would count as resident memory of the process. */
    return ops->unmap != NULL ? ops->unmap(archive) : ERR_OK;
}
