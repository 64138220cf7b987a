/* SPDX-License-Identifier: Apache-2.0 */
#include "server/history/snapshot_fetcher.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/backoff.h"
#include "base/pack.h"
#include "base/trace.h"
#include "base/try.h"
#include "history/replay/snapshots/snapshot_store.h"
#include "log/client.h"
#include "log/repair/scrubber.h"

enum { TICK_MS = 1000, REST_TICKS_MAX = 64, WAIT_TICKS_MAX = 10, ARGUMENTS_MAX = 32 };

struct snapshot_fetcher {
    struct snapshot_fetcher_options options;
    struct env_timer *timer;
    struct past_job checking;
    uint64_t floor;                /* The oldest entry at the last check. */
    uint64_t floor_before;         /* The oldest entry at the check before that. */
    uint64_t base;                 /* Only snapshots before this entry are useful. */
    uint32_t turn;                 /* The round-robin position among the peers. */
    char address[ENV_ADDRESS_MAX]; /* The current peer. */
    uint64_t rest, pause;          /* Ticks until the next check, and the current backoff. */
    struct client *client;         /* NULL between downloads. */
    struct client_request request;
    struct buffer arguments;
    uint32_t part;   /* The requested part; 0 is the header. */
    uint64_t purges; /* past_host_purges() when the download began. */
    struct snapshot_writer_draft draft;
    unsigned waits;   /* Ticks for which `draft` has waited for a purge. */
    bool has_oldest;  /* This server's oldest snapshot was intact at the last check. */
    bool is_complete; /* `draft` is fully downloaded. */
    bool is_busy;     /* A check or a download is running. */
    bool is_closed;
};

/* -- Downloading ------------------------------------------------------------------------------- */

static void on_reply(struct client_request *request, const struct reply *reply);

static void request_part(struct snapshot_fetcher *fetcher, uint64_t index, uint32_t part)
{
    struct pack_writer writer;

    buffer_clear(&fetcher->arguments);
    pack_writer_init(&writer, &fetcher->arguments);
    pack_write_array(&writer, 2);
    pack_write_uint(&writer, index);
    pack_write_uint(&writer, part);
    fetcher->part = part;
    fetcher->request = (struct client_request){
        .verb = VERB_SHELF, .arguments = buffer_bytes(&fetcher->arguments), .on_reply = on_reply};
    fetcher->is_busy = pack_writer_result(&writer) == ERR_OK &&
                       client_ask(fetcher->client, &fetcher->request) == ERR_OK;
}

/* The header is fetched first to find the snapshot, and again at the end to detect that the peer
 * has rewritten it meanwhile. */
static void take_head(struct snapshot_fetcher *fetcher, struct bytes content)
{
    struct snapshot_header *known = &fetcher->draft.head;
    struct snapshot_header head;

    if (snapshot_header_decode(content, &head) != ERR_OK) {
        return;
    }
    if (known->index != 0) {
        fetcher->is_complete = snapshot_header_is_same(known, &head);
    } else if (head.index + 1 >= fetcher->floor && head.index < fetcher->base) {
        *known = head;
        request_part(fetcher, head.index, 1);
    }
}

static void take_part(struct snapshot_fetcher *fetcher, struct bytes content)
{
    struct snapshot_writer_draft *draft = &fetcher->draft;
    bool is_toc = fetcher->part > draft->head.pieces;

    if ((is_toc ? snapshot_writer_add_toc : snapshot_writer_add_piece)(draft, content) == ERR_OK) {
        request_part(fetcher, draft->head.index, is_toc ? 0 : fetcher->part + 1);
    }
}

static void on_reply(struct client_request *request, const struct reply *reply)
{
    struct snapshot_fetcher *fetcher = LIST_ITEM(request, struct snapshot_fetcher, request);
    struct pack_reader reader;
    struct bytes content;

    if (!reply->is_last) {
        return;
    }
    fetcher->is_busy = false; /* The next tick destroys the client. */
    if (reply->result == ERR_NOT_FOUND && fetcher->part > fetcher->draft.head.pieces) {
        take_part(fetcher, bytes_of(NULL, 0)); /* Older versions wrote no table of contents. */
    }
    if (reply->result == ERR_CORRUPT && fetcher->part > 0) {
        uint64_t next = fetcher->draft.head.index + 1; /* The peer's copy is damaged. */

        snapshot_writer_draft_deinit(&fetcher->draft);
        request_part(fetcher, next, 0);
    }
    if (reply->result != ERR_OK) {
        return;
    }
    pack_reader_init(&reader, reply->payload);
    pack_read_array_of(&reader, 2);
    (void)pack_read_uint(&reader, UINT64_MAX);
    content = pack_read_bin(&reader, ARCHIVE_SHELF_PART);
    if (pack_reader_end(&reader) == ERR_OK) {
        (fetcher->part == 0 ? take_head : take_part)(fetcher, content);
    }
}

static void start_download(struct snapshot_fetcher *fetcher)
{
    const char *address = fetcher->address;
    struct client_options options = {.tls = fetcher->options.tls,
        .purpose = LINK_CLIENT,
        .addresses = &address,
        .addresses_count = 1};

    fetcher->turn++;
    fetcher->waits = 0;
    memcpy(options.cluster_id, fetcher->options.cluster_id, sizeof options.cluster_id);
    fetcher->purges = past_host_purges(fetcher->options.past_read);
    if (client_create(fetcher->options.env, &options, &fetcher->client) == ERR_OK) {
        request_part(fetcher, fetcher->floor - 1, 0);
    }
}

/* -- Checking ---------------------------------------------------------------------------------- */

static enum err check_history(struct past_job *job, const struct past_log *log)
{
    struct snapshot_fetcher *fetcher = LIST_ITEM(job, struct snapshot_fetcher, checking);
    struct archive_floor floor = {0};
    struct snapshot_header first;
    enum err err = log->ops->get_floor(log->archive, &floor);

    fetcher->floor_before = fetcher->floor;
    fetcher->floor = floor.index;
    TRY(err);
    fetcher->base = 0;
    if (floor.index <= 1) {
        return ERR_OK;
    }
    err = snapshot_store_first(log, &first);
    fetcher->has_oldest = err == ERR_OK;
    while (err == ERR_OK &&
           scrubber_check_snapshot(log->ops, log->archive, first.index) == ERR_CORRUPT) {
        fetcher->has_oldest = false;
        err = snapshot_store_next(log, first.index + 1, &first);
    }
    /* Without a historical snapshot, replay depends on the Raft snapshot, which will be replaced.
     */
    fetcher->base = err == ERR_OK ? first.index : log->last_index + 1;
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Wait until old entries stop arriving, because each of them could require an older snapshot. */
static void on_checked(struct past_job *job, enum err result)
{
    struct snapshot_fetcher *fetcher = LIST_ITEM(job, struct snapshot_fetcher, checking);

    fetcher->is_busy = false;
    if (fetcher->floor != fetcher->floor_before) {
        fetcher->rest = fetcher->pause = 0;
    } else if (result == ERR_OK && !fetcher->is_closed && fetcher->base >= fetcher->floor) {
        start_download(fetcher);
    }
}

/* Purges are applied only to the oldest snapshot, so it must stay the oldest until they are. */
static bool must_wait(const struct snapshot_fetcher *fetcher)
{
    return fetcher->has_oldest &&
           !snapshot_writer_host_is_redacted(fetcher->options.snapshot_writer);
}

/* If the snapshot writer is busy, it gets the snapshot later. */
static void hand_over(struct snapshot_fetcher *fetcher)
{
    uint64_t index = fetcher->draft.head.index;

    /* Discard a snapshot that was downloaded during a purge: it may contain the purged data. */
    if (fetcher->purges != past_host_purges(fetcher->options.past_read)) {
        fetcher->is_complete = false;
    } else if (must_wait(fetcher)) {
        /* The next check finds out whether the oldest snapshot is still intact. */
        fetcher->is_complete = ++fetcher->waits < WAIT_TICKS_MAX;
    } else if (snapshot_writer_host_take(fetcher->options.snapshot_writer, &fetcher->draft)) {
        fetcher->is_complete = false;
        trace(TRACE_INFO, "history",
            "received the snapshot at entry %" PRIu64 " from another server", index);
    }
}

static void on_timer(void *data)
{
    struct snapshot_fetcher *fetcher = data;

    if (fetcher->is_busy) {
        return;
    }
    client_destroy(&fetcher->client);
    if (fetcher->is_complete) {
        hand_over(fetcher);
        return;
    }
    snapshot_writer_draft_deinit(&fetcher->draft);
    if (fetcher->rest > 0) {
        fetcher->rest--;
    } else if (fetcher->options.find_other(
                   fetcher->options.data, fetcher->turn, fetcher->address)) {
        fetcher->rest = backoff_next(fetcher->options.env, &fetcher->pause, 1, REST_TICKS_MAX) - 1;
        fetcher->checking = (struct past_job){
            .name = "snapshot-fetch", .run = check_history, .on_done = on_checked};
        fetcher->is_busy =
            past_host_submit(fetcher->options.past_read, &fetcher->checking) == ERR_OK;
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err snapshot_fetcher_create(
    const struct snapshot_fetcher_options *options, struct snapshot_fetcher **out_fetcher)
{
    struct snapshot_fetcher *fetcher = calloc(1, sizeof *fetcher);
    enum err err = fetcher == NULL
                       ? ERR_NO_MEMORY
                       : env_timer_create(options->env, on_timer, fetcher, &fetcher->timer);

    if (err != ERR_OK) {
        free(fetcher);
        return err;
    }
    fetcher->options = *options;
    buffer_init(&fetcher->arguments, ARGUMENTS_MAX);
    env_timer_start(fetcher->timer, TICK_MS, TICK_MS);
    *out_fetcher = fetcher;
    return ERR_OK;
}

void snapshot_fetcher_hurry(struct snapshot_fetcher *fetcher)
{
    if (fetcher != NULL) {
        fetcher->rest = fetcher->pause = 0;
    }
}

void snapshot_fetcher_close(struct snapshot_fetcher *fetcher)
{
    if (fetcher != NULL) {
        fetcher->is_closed = true;
        env_timer_stop(fetcher->timer);
        client_destroy(&fetcher->client);
    }
}

void snapshot_fetcher_destroy(struct snapshot_fetcher **pointer)
{
    struct snapshot_fetcher *fetcher = *pointer;

    *pointer = NULL;
    if (fetcher != NULL) {
        env_timer_destroy(&fetcher->timer);
        snapshot_writer_draft_deinit(&fetcher->draft);
        buffer_deinit(&fetcher->arguments);
        free(fetcher);
    }
}
