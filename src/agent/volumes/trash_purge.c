/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/trash_purge.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/restore/lost_volume.h"
#include "agent/volumes/volume_disk_linux.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/field/field.h"

#define TRASH "/apis/reckon.dev/v1/trashedvolumes"
#define TRASH_OF_NODE TRASH "?fieldSelector=spec.nodeName%3D"

enum {
    WAIT_MAX_MS = 60000,
    LIST_AGAIN_MS = 10000,
    REQUEST_MS = 5000,
    DOUBLINGS_MAX = 10,
    TARGET_MAX = 512,
    ARENA_MAX = 16 << 20
};

static void send_request(struct trash_purge *purge, const char *method, const char *prefix,
    struct bytes name, api_answered_fn on_answered)
{
    char target[TARGET_MAX];
    const struct api_ask ask = {.method = method,
        .target = target,
        .timeout_ms = REQUEST_MS,
        .on_answered = on_answered,
        .data = purge};

    (void)snprintf(target, sizeof target, "%s%.*s", prefix, TEXT_OF(name));
    if (api_client_ask(purge->client, &ask, &purge->request) != ERR_OK) {
        purge->list_again_ms = env_now_ms(purge->env) + LIST_AGAIN_MS;
    }
}

static void on_deleted(void *data, const struct api_outcome *outcome);

static void delete_next(struct trash_purge *purge)
{
    if (purge->chosen.count > 0) {
        struct bytes name = doc_bytes(&purge->chosen.elements[--purge->chosen.count]);

        trace(TRACE_WARNING, "agent", "disk space is low: deleting volume %.*s from the trash",
            TEXT_OF(name));
        purge->must_reclaim = true;
        send_request(purge, "DELETE", TRASH "/", name, on_deleted);
    }
}

static void on_deleted(void *data, const struct api_outcome *outcome)
{
    struct trash_purge *purge = data;

    purge->request = NULL;
    if (outcome->result != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot delete a volume from the trash: %s", outcome->text);
    }
    delete_next(purge);
}

static int by_age(const void *left, const void *right)
{
    int order = bytes_compare(GET_TEXT(left, Object.metadata.creationTimestamp),
        GET_TEXT(right, Object.metadata.creationTimestamp));

    return order != 0 ? order
                      : bytes_compare(GET_TEXT(left, Object.metadata.name),
                            GET_TEXT(right, Object.metadata.name));
}

static void choose(struct trash_purge *purge, const struct doc *items)
{
    struct tree tree = {.arena = &purge->arena};
    struct doc candidates = doc_array();
    const uint64_t incarnation = lost_volume_read_incarnation(purge->env, purge->data_dir);
    uint32_t count = 1U << purge->passes;

    arena_deinit(&purge->arena);
    arena_init(&purge->arena, ARENA_MAX);
    purge->chosen = doc_array();
    FOR_EACH (item, items) {
        if (!HAS(item, Object.metadata.deletionTimestamp) &&
            !lost_volume_predates(item, incarnation)) {
            tree_append(&tree, &candidates, *item);
        }
    }
    if (candidates.count == 0) {
        return;
    }
    qsort(candidates.elements, candidates.count, sizeof *candidates.elements, by_age);
    for (uint32_t i = count < candidates.count ? count : candidates.count; i > 0; i--) {
        tree_append(&tree, &purge->chosen,
            tree_copy_text(&tree, GET_TEXT(&candidates.elements[i - 1], Object.metadata.name)));
    }
    purge->passes += purge->passes < DOUBLINGS_MAX;
}

static void on_listed(void *data, const struct api_outcome *outcome)
{
    struct trash_purge *purge = data;

    purge->request = NULL;
    if (outcome->result != ERR_OK && purge->list_again_ms == 0) {
        trace(TRACE_WARNING, "agent", "cannot list the volume trash: %s", outcome->text);
    }
    purge->is_reachable = outcome->result == ERR_OK;
    choose(purge, outcome->result == ERR_OK ? GET(outcome->doc, ObjectList.items) : NULL);
    purge->list_again_ms = purge->chosen.count > 0 ? 0 : env_now_ms(purge->env) + LIST_AGAIN_MS;
    delete_next(purge);
}

/* Erasing volumes then frees nothing that pods or images could use. */
static bool has_own_disk(const struct trash_purge *purge)
{
    return volume_disk_is_separate(purge->data_dir, "persistent");
}

void trash_purge_deinit(struct trash_purge *purge)
{
    if (purge->request != NULL) {
        api_client_cancel(purge->client, &purge->request);
    }
    arena_deinit(&purge->arena);
    *purge = (struct trash_purge){.env = purge->env,
        .client = purge->client,
        .reclaim = purge->reclaim,
        .node = purge->node,
        .data_dir = purge->data_dir};
}

bool trash_purge_step(struct trash_purge *purge, bool has_pressure)
{
    uint64_t now_ms = env_now_ms(purge->env);

    if (!has_pressure || has_own_disk(purge)) {
        trash_purge_deinit(purge);
        return false;
    }
    if (purge->wait_until_ms == 0) {
        purge->wait_until_ms = now_ms + WAIT_MAX_MS;
        reclaim_start_round(purge->reclaim); /* Released volumes may be waiting. */
    }
    /* See how much one pass has freed before starting the next. */
    if (purge->request == NULL && (purge->passes == 0 || reclaim_is_idle(purge->reclaim))) {
        if (purge->must_reclaim) {
            purge->must_reclaim = false;
            reclaim_start_round(purge->reclaim);
        } else if (now_ms >= purge->list_again_ms) {
            send_request(purge, "GET", TRASH_OF_NODE, bytes_of_string(purge->node), on_listed);
        }
    }
    return (purge->list_again_ms == 0 ||
               (purge->is_reachable && !reclaim_is_idle(purge->reclaim))) &&
           now_ms < purge->wait_until_ms;
}
