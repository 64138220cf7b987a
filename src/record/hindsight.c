/* SPDX-License-Identifier: Apache-2.0 */
#include "record/hindsight.h"

#include "base/auto.h"
#include "record/chapter_shelf.h"

void hindsight_deinit(struct hindsight *hindsight)
{
    catalog_shelf_deinit(&hindsight->shelf);
    replay_destroy(&hindsight->replay);
    effects_deinit(&hindsight->played);
    redacted_deinit(&hindsight->purged);
    *hindsight = (struct hindsight){0};
}

struct playing {
    struct hindsight *hindsight;
    const struct recall_log *log;
    struct change_list changes;
};

static void playing_deinit(struct playing *playing)
{
    change_list_deinit(&playing->changes);
}

static enum err play(void *data, const struct archive_entry *entry)
{
    struct playing *playing = data;
    struct hindsight *hindsight = playing->hindsight;
    struct replay_step step;
    enum err err = replay_apply(hindsight->replay, playing->log, entry, &playing->changes, &step);

    if (err == ERR_OK) {
        effects_note(&hindsight->played, entry->index, playing->changes.count > 0);
    }
    return err;
}

/* A replay goes on unless a chapter lies nearer. */
static bool can_go_on(
    const struct hindsight *hindsight, const struct recall_log *log, uint64_t first)
{
    struct chapter_head head = {0};

    return hindsight->replay != NULL && hindsight->played.after < first &&
           (chapter_shelf_last(log, first - 1, &head) != ERR_OK ||
               head.index <= hindsight->played.last + CATALOG_ENTRIES);
}

enum err hindsight_play(
    struct hindsight *hindsight, const struct recall_log *log, uint64_t first, uint64_t index)
{
    AUTO(playing_deinit) struct playing playing = {.hindsight = hindsight, .log = log};
    enum err err = ERR_OK;

    if (!can_go_on(hindsight, log, first)) {
        replay_destroy(&hindsight->replay);
        err = replay_begin(log, first - 1, &hindsight->replay);
        effects_begin(&hindsight->played, err == ERR_OK ? replay_index(hindsight->replay) : 0);
    }
    if (err == ERR_OK) {
        err = recall_log_read_to(log, replay_index(hindsight->replay) + 1, index, play, &playing);
    }
    if (err == ERR_OK && !effects_know(&hindsight->played, index)) {
        err = ERR_NO_MEMORY; /* For what was noted. */
    }
    if (err != ERR_OK) {
        replay_destroy(&hindsight->replay);
    }
    return err;
}

enum err hindsight_effect(
    struct hindsight *hindsight, const struct recall_log *log, uint64_t index, bool *out_has_effect)
{
    enum err err;

    if (log->effects != NULL && effects_know(log->effects, index)) {
        *out_has_effect = effects_has(log->effects, index);
        return ERR_OK;
    }
    hindsight->shelf.log = log;
    err = catalog_shelf_effect(&hindsight->shelf, index, out_has_effect);
    if (err != ERR_NOT_FOUND) {
        return err;
    }
    err = effects_know(&hindsight->played, index) ? ERR_OK
                                                  : hindsight_play(hindsight, log, index, index);
    if (err == ERR_OK) {
        *out_has_effect = effects_has(&hindsight->played, index);
    }
    return err;
}
