/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests that are answered by one reply: status, figures, questions, changes of the members.
 */
#include "log/desk_impl.h"

#include "base/auto.h"
#include "log/proof.h"
#include "log/reserve/replica_reserve.h"
#include "log/status_pack.h"

/* -- Status: the replica's figures, then those of the archive, read by a worker ---------------- */

enum { ARCHIVE_WAIT_MS = 1000 };

struct status_call {
    struct desk_call call;
    struct store_job job;
    struct archive_stat archive;
    uint64_t snapshot_first;
    struct env_timer *timer;
};

static enum err read_archive_stat(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct status_call *status = LIST_ITEM(job, struct status_call, job);
    struct archive_floor floor = {0};
    enum err err = ops->stat(archive, &status->archive);

    if (err == ERR_OK) {
        err = ops->get_floor(archive, &floor);
    }
    /* Without the chain value before the oldest entry, no other server can get that entry, or use
     * a snapshot before it. */
    if (err == ERR_OK) {
        err = ops->shelf_next(archive, proof_first(&floor) - 1, &status->snapshot_first);
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err encode_status(const struct status_call *status, struct buffer *out)
{
    const struct desk_options *options = &status->call.desk->options;
    struct status_record record = {0};
    struct store_stat store;

    if (!status->call.is_pending) {
        record = (struct status_record){.index_first = status->archive.index_first,
            .snapshot_first = status->snapshot_first,
            .archive_size = status->archive.size_bytes,
            .archive_used = status->archive.used_bytes};
    }
    replica_status(options->replica, &record.replica);
    store_stat(options->store, &store);
    record.archived_index = store.archived_index;
    record.journal_size = store.journal_size;
    record.journal_used = store.journal_used;
    record.is_full = record.replica.is_disk_full;
    record.has_reserve = store_lowest_priority(options->store) != WRITE_PRIORITIES;
    record.admission = replica_admission(options->replica);
    memory_user_report(&record.memory);
    if (options->hooks.on_backup_asked != NULL) {
        record.backup = options->hooks.on_backup_asked(options->data);
    }
    if (options->hooks.on_audit_asked != NULL) {
        record.audit = options->hooks.on_audit_asked(options->data);
    }
    if (options->hooks.on_controllers_asked != NULL) {
        record.controllers = options->hooks.on_controllers_asked(options->data);
    }
    if (options->hooks.on_history_asked != NULL) {
        record.history = options->hooks.on_history_asked(options->data);
    }
    if (options->hooks.on_witness_asked != NULL) {
        record.witness = options->hooks.on_witness_asked(options->data);
    }
    return status_pack_encode(&record, out);
}

static void answer_status(struct status_call *status, enum err result)
{
    AUTO(buffer_deinit) struct buffer out = {0};

    buffer_init(&out, REPLY_PAYLOAD_MAX);
    if (result == ERR_OK) {
        result = encode_status(status, &out);
    }
    if (result != ERR_OK) {
        desk_end_err(&status->call, result);
    } else {
        desk_end(&status->call, ERR_OK, "", buffer_bytes(&out));
    }
}

static void on_archive_stat(struct store_job *job, enum err result)
{
    struct status_call *status = LIST_ITEM(job, struct status_call, job);

    env_timer_destroy(&status->timer);
    if (desk_returned(&status->call)) {
        answer_status(status, result);
    }
}

/* A server must be able to say that its disk hangs. The archive's figures are 0 then. */
static void on_archive_late(void *data)
{
    struct status_call *status = data;
    const struct desk *desk = status->call.desk;

    if (desk->is_stopped || status->call.session == NULL) {
        return;
    }
    if (replica_health(desk->options.replica) == MEMBER_DISK_SLOW) {
        answer_status(status, ERR_OK);
    } else {
        env_timer_start(status->timer, ARCHIVE_WAIT_MS, 0);
    }
}

static void answer_erasure(struct desk_call *call)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = REPLY_PAYLOAD_MAX};
    const struct desk_options *options = &call->desk->options;
    const struct erasure_status erasure = options->hooks.on_erasure_asked(options->data);
    struct pack_writer writer;

    pack_writer_init(&writer, &out);
    pack_write_array(&writer, 2);
    pack_write_uint(&writer, erasure.state);
    pack_write_uint(&writer, erasure.progress);
    desk_end(call, pack_writer_result(&writer), "", buffer_bytes(&out));
}

static void begin_status(struct desk_call *call, struct pack_reader *arguments)
{
    struct status_call *status = LIST_ITEM(call, struct status_call, call);
    const bool is_erasure = pack_read_array(arguments, 1) == 1 && pack_read_bool(arguments);

    if (pack_reader_end(arguments) != ERR_OK ||
        (is_erasure && call->desk->options.hooks.on_erasure_asked == NULL)) {
        desk_end_err(call, ERR_MALFORMED);
        return;
    }
    if (is_erasure) {
        answer_erasure(call);
        return;
    }
    if (env_timer_create(call->desk->options.env, on_archive_late, status, &status->timer) ==
        ERR_OK) {
        env_timer_start(status->timer, ARCHIVE_WAIT_MS, 0);
    }
    call->is_pending = true;
    status->job = (struct store_job){.run = read_archive_stat, .on_done = on_archive_stat};
    store_submit(call->desk->options.store, &status->job, false);
}

const struct call_ops desk_status_ops = {.size = sizeof(struct status_call), .begin = begin_status};

/* -- Figures ----------------------------------------------------------------------------------- */

static void begin_metrics(struct desk_call *call, struct pack_reader *arguments)
{
    AUTO(buffer_deinit) struct buffer out = {0};
    struct metrics_input input;
    enum err err;

    pack_read_array_of(arguments, 0);
    err = pack_reader_end(arguments);
    buffer_init(&out, REPLY_PAYLOAD_MAX);
    if (err == ERR_OK) {
        desk_metrics(call->desk, &input);
        err = metrics_encode(&input, &out);
    }
    if (err != ERR_OK) {
        desk_end_err(call, err);
    } else {
        desk_end(call, ERR_OK, "", buffer_bytes(&out));
    }
}

const struct call_ops desk_metrics_ops = {.size = sizeof(struct desk_call), .begin = begin_metrics};

/* -- Questions to the machine ------------------------------------------------------------------ */

struct query_call {
    struct desk_call call;
    struct replica_read read;
    struct buffer query;
};

static void answer_query(struct query_call *query)
{
    struct machine *machine = query->call.desk->options.machine;
    AUTO(buffer_deinit) struct buffer out = {0};
    enum err err;

    buffer_init(&out, REPLY_PAYLOAD_MAX);
    err = machine->ops->query(machine, buffer_bytes(&query->query), &out);
    if (err != ERR_OK) {
        desk_end_err(&query->call, err);
    } else {
        desk_end(&query->call, ERR_OK, "", buffer_bytes(&out));
    }
}

static void on_read_done(struct replica_read *read, enum err result)
{
    struct query_call *query = LIST_ITEM(read, struct query_call, read);

    if (!desk_returned(&query->call)) {
        return;
    }
    if (result != ERR_OK) {
        desk_end_err(&query->call, result);
    } else {
        answer_query(query);
    }
}

static void begin_query(struct desk_call *call, struct pack_reader *arguments)
{
    struct query_call *query = LIST_ITEM(call, struct query_call, call);
    struct bytes bytes;
    bool is_local;
    enum err err;

    pack_read_array_of(arguments, 2);
    bytes = pack_read_bin(arguments, frame_size_max(FRAME_REQUEST));
    is_local = pack_read_bool(arguments);
    err = pack_reader_end(arguments);
    buffer_init(&query->query, frame_size_max(FRAME_REQUEST));
    if (err == ERR_OK) {
        err = buffer_append(&query->query, bytes.base, bytes.size);
    }
    if (err == ERR_OK && is_local) {
        answer_query(query);
        return;
    }
    if (err == ERR_OK) {
        query->read = (struct replica_read){.on_done = on_read_done};
        err = replica_read(call->desk->options.replica, &query->read);
    }
    if (err != ERR_OK) {
        desk_end_err(call, err);
    } else {
        call->is_pending = true;
    }
}

static void release_query(struct desk_call *call)
{
    buffer_deinit(&LIST_ITEM(call, struct query_call, call)->query);
}

const struct call_ops desk_query_ops = {
    .size = sizeof(struct query_call), .begin = begin_query, .release = release_query};

enum { PROVE_PATH_MAX = 256 };

/* -- Proofs, by who has the key for them ------------------------------------------------------- */

static void begin_prove(struct desk_call *call, struct pack_reader *arguments)
{
    const struct desk_options *options = &call->desk->options;
    struct bytes path;

    pack_read_array_of(arguments, 1);
    path = pack_read_str(arguments, PROVE_PATH_MAX);
    if (pack_reader_end(arguments) != ERR_OK) {
        desk_end_err(call, ERR_MALFORMED);
        return;
    }
    call->is_pending = true;
    options->hooks.on_proof(options->data, call, path);
}

const struct call_ops desk_prove_ops = {.size = sizeof(struct desk_call), .begin = begin_prove};

/* -- The archive's shelf ----------------------------------------------------------------------- */

struct shelf_call {
    struct desk_call call;
    struct store_job job;
    uint64_t index;
    uint32_t part;
    struct buffer content;
};

/* Part 0 is looked for from the entry on: whoever has it knows where the others stand. */
static enum err read_shelf(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct shelf_call *shelf = LIST_ITEM(job, struct shelf_call, job);
    enum err err =
        shelf->part == 0 ? ops->shelf_next(archive, shelf->index, &shelf->index) : ERR_OK;

    return err == ERR_OK ? ops->shelf_get(archive, shelf->index, shelf->part, &shelf->content)
                         : err;
}

static void on_shelf_read(struct store_job *job, enum err result)
{
    struct shelf_call *shelf = LIST_ITEM(job, struct shelf_call, job);
    AUTO(buffer_deinit) struct buffer out = {.size_max = REPLY_PAYLOAD_MAX};
    struct pack_writer writer;

    if (!desk_returned(&shelf->call)) {
        return;
    }
    if (result == ERR_OK) {
        pack_writer_init(&writer, &out);
        pack_write_array(&writer, 2);
        pack_write_uint(&writer, shelf->index);
        pack_write_bin(&writer, buffer_bytes(&shelf->content));
        result = pack_writer_result(&writer);
    }
    if (result != ERR_OK) {
        desk_end_err(&shelf->call, result);
    } else {
        desk_end(&shelf->call, ERR_OK, "", buffer_bytes(&out));
    }
}

static void begin_shelf(struct desk_call *call, struct pack_reader *arguments)
{
    struct shelf_call *shelf = LIST_ITEM(call, struct shelf_call, call);

    buffer_init(&shelf->content, ARCHIVE_SHELF_PART);
    pack_read_array_of(arguments, 2);
    shelf->index = pack_read_uint(arguments, UINT64_MAX);
    shelf->part = (uint32_t)pack_read_uint(arguments, UINT32_MAX);
    if (pack_reader_end(arguments) != ERR_OK) {
        desk_end_err(call, ERR_MALFORMED);
        return;
    }
    call->is_pending = true;
    shelf->job = (struct store_job){.run = read_shelf, .on_done = on_shelf_read};
    store_submit(call->desk->options.store, &shelf->job, false);
}

static void release_shelf(struct desk_call *call)
{
    buffer_deinit(&LIST_ITEM(call, struct shelf_call, call)->content);
}

const struct call_ops desk_shelf_ops = {
    .size = sizeof(struct shelf_call), .begin = begin_shelf, .release = release_shelf};

/* -- Changes of the members -------------------------------------------------------------------- */

struct change_call {
    struct desk_call call;
    struct replica_change change;
};

static void on_change_done(struct replica_change *change, const struct error *error)
{
    struct change_call *item = LIST_ITEM(change, struct change_call, change);

    if (desk_returned(&item->call)) {
        desk_end(&item->call, error->code, error->text, bytes_of(NULL, 0));
    }
}

static void begin_change(
    struct desk_call *call, struct pack_reader *arguments, enum replica_change_kind kind)
{
    struct change_call *item = LIST_ITEM(call, struct change_call, call);
    enum err err;

    pack_read_array_of(arguments, 1);
    item->change = (struct replica_change){
        .kind = kind, .id = pack_read_uint(arguments, UINT64_MAX), .on_done = on_change_done};
    err = pack_reader_end(arguments);
    if (err == ERR_OK) {
        call->is_pending = true;
        err = replica_change(call->desk->options.replica, &item->change);
    }
    if (err != ERR_OK) {
        call->is_pending = false;
        desk_end_err(call, err);
    }
}

static void begin_remove(struct desk_call *call, struct pack_reader *arguments)
{
    begin_change(call, arguments, REPLICA_REMOVE);
}

static void begin_transfer(struct desk_call *call, struct pack_reader *arguments)
{
    begin_change(call, arguments, REPLICA_TRANSFER);
}

/* The ID keeps another server that has taken over the address from stopping. */
static void begin_drain(struct desk_call *call, struct pack_reader *arguments)
{
    const struct desk_options *options = &call->desk->options;
    struct replica_status status;
    uint64_t id;

    replica_status(options->replica, &status);
    pack_read_array_of(arguments, 1);
    id = pack_read_uint(arguments, UINT64_MAX);
    if (pack_reader_end(arguments) != ERR_OK) {
        desk_end_err(call, ERR_MALFORMED);
    } else if (options->hooks.on_drain_asked == NULL) {
        desk_end_err(call, ERR_UNSUPPORTED);
    } else if (id != status.id) {
        desk_end(call, ERR_NOT_FOUND, "another server has answered", bytes_of(NULL, 0));
    } else {
        const uint8_t state = (uint8_t)options->hooks.on_drain_asked(options->data);

        desk_end(call, ERR_OK, "", bytes_of(&state, 1));
    }
}

const struct call_ops desk_drain_ops = {.size = sizeof(struct desk_call), .begin = begin_drain};
const struct call_ops desk_remove_ops = {.size = sizeof(struct change_call), .begin = begin_remove};
const struct call_ops desk_transfer_ops = {
    .size = sizeof(struct change_call), .begin = begin_transfer};
