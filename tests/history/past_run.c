/* SPDX-License-Identifier: Apache-2.0 */
/*
 * past_run: builds a long log and checks that point-in-time reads reproduce its states.
 *
 * Objects of several resources and namespaces are created, updated and deleted at random, some of
 * these changes without effect, and the state after each entry is recorded. Then the states at
 * random revisions are read and compared, both whole and for one namespace. Finally the same is
 * done for the states that remain after retention has truncated the log, oldest first.
 */
#include <getopt.h>
#include <time.h>

#include "base/auto.h"
#include "base/check.h"
#include "history/replay/index/log_indexer.h"
#include "history/replay/past.h"
#include "history/replay/snapshots/snapshot_writer.h"
#include "log/store_archiver.h"
#include "server/proofs/inclusion_proof.h"
#include "server/proofs/prover.h"
#include "state/command.h"
#include "state/state.h"
#include "support/archive_rig.h"
#include "support/credentials.h"
#include "support/dice.h"
#include "support/packed.h"

enum { BATCH = 2048, OPERATIONS_MAX = 4, NAME_MAX_SIZE = 32, FORMS = 8, SPACES = 50, NAMES = 60 };

static const char usage[] = "usage: past_run [--changes N] [--looks N] [--seed N]\n";

static const char *const resources[] = {"configmaps", "secrets", "services"};
enum { RESOURCES = sizeof resources / sizeof resources[0] };

/* A summary of the state after one entry. */
struct moment {
    uint64_t revision;
    uint64_t count;
    struct digest digest;
};

struct past {
    uint64_t changes, looks;
    struct dice dice;
    struct archive_rig archive;
    struct past_log log;
    struct state *state;
    struct effects effects;
    struct log_indexer log_indexer;
    struct moment *moments; /* One per entry. */
    uint64_t moments_count, capacity;
    struct buffer puts[FORMS], deltas[FORMS];
    uint64_t refused, snapshots, wrong;
};

static double cpu_s(void)
{
    struct timespec now;

    CHECK(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now) == 0);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* -- The log ----------------------------------------------------------------------------------- */

static void make_payloads(struct past *past)
{
    for (int i = 0; i < FORMS; i++) {
        char text[128];

        past->puts[i].size_max = past->deltas[i].size_max = sizeof text;
        snprintf(text, sizeof text, "{'data': {'number': %d, 'text': 'as it was at first'}}", i);
        packed(&past->puts[i], text);
        snprintf(text, sizeof text, "{'data': [2, {'number': [1, %d]}]}", i);
        packed(&past->deltas[i], text);
    }
}

struct draft {
    struct operation operations[OPERATIONS_MAX];
    char names[OPERATIONS_MAX][2][NAME_MAX_SIZE];
    uint32_t count;
};

/* Add a random operation to the draft, unless it already has one for that name. */
static void add_operation(struct past *past, struct draft *draft)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1};
    char(*names)[NAME_MAX_SIZE] = draft->names[draft->count];
    uint64_t turn = dice_below(&past->dice, 100);
    uint64_t form = dice_below(&past->dice, FORMS);
    struct operation operation = {.kind = OPERATION_PUT, .uid = uid};

    snprintf(names[0], NAME_MAX_SIZE, "team-%u", (unsigned)dice_below(&past->dice, SPACES));
    snprintf(names[1], NAME_MAX_SIZE, "thing-%u", (unsigned)dice_below(&past->dice, NAMES));
    operation.key =
        object_key_of("", resources[dice_below(&past->dice, RESOURCES)], names[0], names[1]);
    for (uint32_t i = 0; i < draft->count; i++) {
        if (strcmp(draft->names[i][0], names[0]) == 0 &&
            strcmp(draft->names[i][1], names[1]) == 0) {
            return;
        }
    }
    operation.payload = buffer_bytes(&past->puts[form]);
    if (turn < 50 && state_get(past->state, &operation.key) != NULL) {
        operation.kind = OPERATION_DELTA;
        operation.payload = buffer_bytes(&past->deltas[form]);
    } else if (turn >= 85) {
        operation.kind = OPERATION_DELETE; /* Has no effect if the object does not exist. */
        operation.payload = bytes_of(NULL, 0);
    } else if (turn >= 80) {
        operation.is_expecting = true; /* Require that the object does not exist. */
    }
    draft->operations[draft->count++] = operation;
}

static void note(struct past *past)
{
    struct view_stat stat = state_stat(past->state);

    if (past->moments_count == past->capacity) {
        past->capacity = past->capacity == 0 ? BATCH : 2 * past->capacity;
        past->moments = realloc(past->moments, past->capacity * sizeof *past->moments);
        CHECK(past->moments != NULL);
    }
    past->moments[past->moments_count++] =
        (struct moment){.revision = stat.revision, .count = stat.count, .digest = stat.digest};
}

static void add_entry(struct past *past, struct run *run)
{
    AUTO(buffer_deinit) struct buffer header = {.size_max = ENTRY_HEADER_MAX};
    AUTO(buffer_deinit) struct buffer body = {.size_max = ENTRY_BODY_MAX};
    AUTO(change_list_deinit) struct change_list changes = {0};
    struct view_stat before = state_stat(past->state);
    struct draft draft = {0};
    struct entry_header fields = {
        .kind = COMMAND_OBJECTS, .time_ms = 1000 * before.index, .actor.user = bytes_of("ann", 3)};
    struct state_entry entry = {.index = before.index + 1, .first_revision = before.revision + 1};
    uint32_t wanted = 1 + (uint32_t)dice_below(&past->dice, OPERATIONS_MAX);
    uint32_t failed;

    for (uint32_t i = 0; i < wanted; i++) {
        add_operation(past, &draft);
    }
    entry.operations = fields.operations = draft.count;
    bytes_put_u64(fields.id.bytes, entry.index);
    CHECK(buffer_append(&body, "0123456789abcdef", ENTRY_SALT_SIZE) == ERR_OK);
    CHECK(command_encode(draft.operations, draft.count, &body) == ERR_OK);
    entry_body_hash(buffer_bytes(&body), fields.body_hash);
    CHECK(entry_header_encode(&fields, &header) == ERR_OK);
    CHECK(run_append(run, &(struct entry){.term = 1,
                              .type = ENTRY_COMMAND,
                              .header = buffer_bytes(&header),
                              .body = buffer_bytes(&body)}) == ERR_OK);
    entry.body = bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE);
    past->refused += state_apply(past->state, &entry, &changes, &failed) != ERR_OK;
    effects_record(&past->effects, entry.index, changes.count > 0);
    note(past);
}

static void write_snapshot(struct past *past)
{
    AUTO(snapshot_writer_draft_deinit) struct snapshot_writer_draft draft = {0};
    AUTO(view_release) struct view *view = state_view(past->state);
    bool is_done = false;

    CHECK(snapshot_writer_draft(&draft, &past->log, view) == ERR_OK);
    past->snapshots += draft.head.index != 0;
    while (draft.head.index != 0 && !is_done) {
        CHECK(snapshot_writer_store(&draft, past->log.ops, past->log.archive, &is_done) == ERR_OK);
    }
}

static void write_log_index(struct past *past)
{
    CHECK(log_indexer_draft(&past->log_indexer, &past->log) == ERR_OK);
    CHECK(past->log_indexer.last == 0 ||
          log_indexer_store(&past->log_indexer, past->log.ops, past->log.archive) == ERR_OK);
}

static void write_log(struct past *past)
{
    while (state_stat(past->state).revision < past->changes) {
        AUTO(run_unref) struct run *run = run_create(RUN_SIZE_MAX);

        run_set_first_index(run, past->moments_count + 1);
        for (int i = 0; i < BATCH; i++) {
            add_entry(past, run);
        }
        CHECK(archive_rig_append_run(&past->archive, run) == ERR_OK);
        write_log_index(past);
        write_snapshot(past);
    }
    past->log.effects = NULL; /* As after a restart, the last entries must be replayed. */
}

/* -- Point-in-time reads ----------------------------------------------------------------------- */

static bool is_same_object(struct object *one, struct object *other)
{
    return object_revision(one) == object_revision(other) &&
           bytes_are_equal(object_key_encoded(one), object_key_encoded(other)) &&
           bytes_are_equal(object_body(one), object_body(other));
}

/* A point-in-time read of one resource in one namespace matches that part of the whole state. */
static bool is_scope_right(
    struct past *past, const struct past_point *point, const struct view *whole)
{
    AUTO(partial_view_deinit) struct partial_view part = {0};
    char name[NAME_MAX_SIZE];
    struct object_key_range range;
    struct past_scope scope = {.range = &range};
    struct view_list expected, found;
    struct object *one, *other;

    snprintf(name, sizeof name, "team-%u", (unsigned)dice_below(&past->dice, SPACES));
    CHECK(object_key_range_of(bytes_of(NULL, 0),
              bytes_of_string(resources[dice_below(&past->dice, RESOURCES)]), bytes_of_string(name),
              &range) == ERR_OK);
    CHECK(past_state(&past->log, point, &scope, &part) == ERR_OK);
    CHECK(view_list_init(&expected, whole, &range, bytes_of(NULL, 0), 0) == ERR_OK);
    CHECK(view_list_init(&found, part.known, &range, bytes_of(NULL, 0), 0) == ERR_OK);
    do {
        one = view_list_next(&expected);
        other = view_list_next(&found);
    } while (one != NULL && other != NULL && is_same_object(one, other));
    return one == NULL && other == NULL;
}

/* Check that the state at `revision` matches the recorded one. */
static void look(struct past *past, uint64_t revision)
{
    AUTO(partial_view_deinit) struct partial_view view = {0};
    struct when when = {.revision = revision};
    struct past_scope all = {0};
    struct past_point point = {0};
    const struct moment *moment;
    enum err err = past_view(&past->log, &when, &all, &view, &point);
    bool is_right = err == ERR_OK;

    if (is_right) {
        moment = &past->moments[point.index - 1];
        is_right =
            moment->revision >= revision && moment->count == view_stat(view.known)->count &&
            (point.index == 1 || moment[-1].revision < revision) &&
            memcmp(&moment->digest, &view_stat(view.known)->digest, sizeof moment->digest) == 0 &&
            is_scope_right(past, &point, view.known);
    }
    if (!is_right) {
        printf("revision %" PRIu64 ": another state: %s\n", revision, err_text(err));
        past->wrong++;
    }
}

static void look_around(struct past *past, const char *what, uint64_t first)
{
    double begin = cpu_s();
    uint64_t last = state_stat(past->state).revision;

    for (uint64_t i = 0; i < past->looks; i++) {
        if (i == 0) {
            look(past, first);
        } else if (i == 1) {
            look(past, last);
        } else {
            look(past, first + dice_below(&past->dice, last - first));
        }
    }
    printf("%s: %" PRIu64 " revisions from %" PRIu64 " to %" PRIu64 ", %" PRIu64
           " wrong; %.1f ms of processor time each\n",
        what, past->looks, first, last, past->wrong, 1e3 * (cpu_s() - begin) / (double)past->looks);
    fflush(stdout);
}

/* Verify an inclusion proof for a random entry, and a consistency proof for the first half of the
 * log, using only the key. */
static void prove(struct past *past)
{
    AUTO(credentials_deinit) struct credentials credentials = {0};
    AUTO(note_key_destroy) struct note_key *key = NULL;
    uint64_t entry = 1 + dice_below(&past->dice, past->moments_count);
    struct past_log log = past->log;
    struct error error = {0};

    credentials_make_authority(&credentials);
    CHECK(prover_key(buffer_bytes(&credentials.key), "0123456789abcdef", &key, &error) == ERR_OK);
    log.last_index = past->moments_count;
    for (int has_since = 0; has_since < 2; has_since++) {
        AUTO(buffer_deinit) struct buffer proof = {.size_max = INCLUSION_PROOF_SIZE_MAX};
        AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
        struct inclusion_proof inclusion_proof;
        struct checkpoint whole, since;
        char path[64];

        snprintf(path, sizeof path, has_since ? "proof/%" PRIu64 "/%" PRIu64 : "proof/%" PRIu64,
            entry, past->moments_count / 2 + 1);
        CHECK(prover_respond(&log, &(struct prover_signer){.key = key}, bytes_of_string(path),
                  &proof, &error) == ERR_OK);
        CHECK(inclusion_proof_decode(buffer_bytes(&proof), &arena, &inclusion_proof, &error) ==
              ERR_OK);
        CHECK(inclusion_proof_check(&inclusion_proof, key, &whole, &since, &error) == ERR_OK);
        printf("entry %" PRIu64 " is proved by %zu bytes%s\n", entry, proof.size,
            has_since ? ", which also lead on from an earlier checkpoint" : "");
    }
}

/* Apply retention to drop the older half of the log, and check the remaining states. */
static void cut(struct past *past)
{
    struct store_archiver_bounds bounds = {.image_index = past->moments_count,
        .now_ms = 1000 * past->moments_count,
        .age_ms = 500 * past->moments_count,
        .is_replayable = true};
    struct past_point oldest;
    struct when when;
    bool has_more = true;

    while (has_more) {
        CHECK(store_archiver_trim(past->log.ops, past->log.archive, &bounds, &has_more) == ERR_OK);
    }
    CHECK(past_oldest(&past->log, &oldest) == ERR_OK);
    when = (struct when){.revision = oldest.revision - 1};
    if (oldest.index > 1) {
        struct past_point none;
        CHECK(past_find(&past->log, &when, &none) == ERR_GONE);
    }
    look_around(past, "after retention", oldest.revision);
}

/* -- Options ----------------------------------------------------------------------------------- */

static bool read_options(int argc, char **argv, struct past *past, uint64_t *out_seed)
{
    static const struct option options[] = {{"changes", required_argument, NULL, 'c'},
        {"looks", required_argument, NULL, 'l'}, {"seed", required_argument, NULL, 's'},
        {NULL, 0, NULL, 0}};
    int option;

    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        uint64_t *number = NULL;

        if (option == 'c') {
            number = &past->changes;
        } else if (option == 'l') {
            number = &past->looks;
        } else if (option == 's') {
            number = out_seed;
        }
        if (number == NULL) {
            return false;
        }
        *number = strtoull(optarg, NULL, 0);
    }
    return optind == argc && past->looks >= 2;
}

int main(int argc, char **argv)
{
    struct past past = {.changes = 40000, .looks = 20};
    uint64_t seed = 1;

    if (!read_options(argc, argv, &past, &seed)) {
        fputs(usage, stderr);
        return 2;
    }
    past.dice = dice_start("past_run", seed);
    archive_rig_init(&past.archive);
    past.log = (struct past_log){
        .ops = &archive_lmdb_ops, .archive = past.archive.archive, .effects = &past.effects};
    past.state = state_create();
    make_payloads(&past);
    write_log(&past);
    printf("%" PRIu64 " changes in %" PRIu64 " entries, %" PRIu64 " of them refused; %" PRIu64
           " chapters, %" PRIu64 " objects\n",
        state_stat(past.state).revision, past.moments_count, past.refused, past.snapshots,
        state_stat(past.state).count);
    look_around(&past, "the whole log", 1);
    prove(&past);
    cut(&past);
    for (int i = 0; i < FORMS; i++) {
        buffer_deinit(&past.puts[i]);
        buffer_deinit(&past.deltas[i]);
    }
    log_indexer_deinit(&past.log_indexer);
    effects_deinit(&past.effects);
    state_destroy(&past.state);
    archive_rig_deinit(&past.archive);
    free(past.moments);
    return past.wrong > 0 ? 1 : 0;
}
