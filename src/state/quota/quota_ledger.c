/* SPDX-License-Identifier: Apache-2.0 */
#include "state/quota/quota_ledger.h"

#include <stdlib.h>

#include "base/byte_search.h"
#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "state/object_peek.h"
#include "state/quota/quota_charge.h"

enum {
    PACKED_NIL = 0xc0,
    HOLD_MIN_MS = 250,
    HOLD_FACTOR = 4,
    HOLD_MAX_MS = 4000,
    RETRY_MS = 30000 /* A write that loses within this time of a hold counts as its retry. */
};

enum verdict { VERDICT_REMOVE, VERDICT_KEEP, VERDICT_FAIL };

/* What the pending charges may add to one resource. */
struct line {
    struct line *next;
    __int128 nanos;
    size_t resource_size;
    uint8_t resource[];
};

struct account {
    /* Only charges have changed the quota since this revision; 0: not known. */
    uint64_t base_revision;
    uint32_t charges, writes;        /* Pending charges, and other pending operations. */
    uint64_t hold_ms, held_until_ms; /* Of the last hold on charges; 0: a write has ended it. */
    struct line *lines;
    size_t key_size;
    uint8_t key[];
};

/* One pending operation on a quota. */
struct quota_reservation {
    struct quota_reservation *next;
    struct account *account;
    uint64_t index;
    size_t payload_size; /* Of the charge; 0: it is another write. */
    uint8_t payload[];
};

/* What is known of the command that is being admitted. */
struct judgment {
    const struct state *state;
    const struct quota_ledger_command *command;
    bool has_stale_write; /* An operation that is no charge will probably fail. */
    uint64_t hold_ms;     /* Not 0: it has lost to charges. */
};

/* -- Accounts ---------------------------------------------------------------------------------- */

static void destroy_account(struct quota_ledger *ledger, struct account *account)
{
    CHECK(account->charges == 0);
    CHECK(account->writes == 0);
    (void)map_remove(&ledger->accounts, bytes_of(account->key, account->key_size));
    while (account->lines != NULL) {
        struct line *line = account->lines;

        account->lines = line->next;
        free(line);
    }
    free(account);
}

/* Returns NULL if memory runs out. */
static struct account *open_account(
    struct quota_ledger *ledger, const struct state *state, const struct object_key *key)
{
    struct object_key_bytes storage;
    struct account *account;
    struct bytes encoded;

    CHECK(object_key_encode(key, &storage) == ERR_OK); /* The command reader has validated it. */
    encoded = object_key_bytes_of(&storage);
    if (ledger->accounts.count_max == 0) {
        /* Users choose the keys, but cannot predict the digest, which covers random UIDs. */
        struct view_stat stat = state_stat(state);
        uint8_t seed[DIGEST_SIZE];

        digest_encode(&stat.digest, seed);
        map_init(&ledger->accounts, seed, MAP_COUNT_MAX);
    }
    account = map_get(&ledger->accounts, encoded);
    if (account != NULL) {
        return account;
    }
    account = malloc(sizeof *account + encoded.size);
    if (account == NULL) {
        return NULL;
    }
    *account = (struct account){.key_size = encoded.size};
    memcpy(account->key, encoded.base, encoded.size);
    if (map_set(&ledger->accounts, bytes_of(account->key, encoded.size), account) != ERR_OK) {
        free(account);
        return NULL;
    }
    return account;
}

static void close_if_unused(struct quota_ledger *ledger, struct account *account)
{
    if (account->base_revision == 0 && account->charges == 0 && account->writes == 0 &&
        account->hold_ms == 0) {
        destroy_account(ledger, account);
    }
}

static struct line *find_line(const struct account *account, struct bytes resource)
{
    struct line *line = account->lines;

    while (
        line != NULL && !bytes_are_equal(bytes_of(line->resource, line->resource_size), resource)) {
        line = line->next;
    }
    return line;
}

/* Give the account a line for each resource of the charge. */
static enum err add_lines(struct account *account, struct bytes payload)
{
    struct quota_charge_reader reader;
    struct quantity amount;
    struct bytes resource;

    quota_charge_reader_init(&reader, payload);
    while (quota_charge_reader_next(&reader, &resource, &amount)) {
        struct line *line;

        if (find_line(account, resource) != NULL) {
            continue;
        }
        line = malloc(sizeof *line + resource.size);
        if (line == NULL) {
            return ERR_NO_MEMORY;
        }
        *line = (struct line){.next = account->lines, .resource_size = resource.size};
        memcpy(line->resource, resource.base, resource.size);
        account->lines = line;
    }
    return ERR_OK;
}

/* -- Reservations ------------------------------------------------------------------------------ */

/* Count the reservation in, or out if `sign` is -1. A negative amount makes no room before it is
 * applied, because its command may fail. */
static void count(const struct quota_reservation *reservation, int sign)
{
    struct account *account = reservation->account;
    struct quota_charge_reader reader;
    struct quantity amount;
    struct bytes resource;

    if (reservation->payload_size == 0) {
        CHECK(sign > 0 || account->writes > 0);
        account->writes += (uint32_t)sign;
        account->base_revision = 0;
        return;
    }
    CHECK(sign > 0 || account->charges > 0);
    account->charges += (uint32_t)sign;
    quota_charge_reader_init(&reader, bytes_of(reservation->payload, reservation->payload_size));
    while (quota_charge_reader_next(&reader, &resource, &amount)) {
        struct line *line = find_line(account, resource);

        CHECK(line != NULL);
        line->nanos += amount.nanos > 0 ? sign * amount.nanos : 0;
    }
}

/* `payload` is that of a charge, or empty for another write. */
static enum err reserve(
    struct quota_ledger *ledger, struct account *account, uint64_t index, struct bytes payload)
{
    struct quota_reservation *reservation;

    if (add_lines(account, payload) != ERR_OK) {
        return ERR_NO_MEMORY;
    }
    reservation = malloc(sizeof *reservation + payload.size);
    if (reservation == NULL) {
        return ERR_NO_MEMORY;
    }
    *reservation = (struct quota_reservation){
        .account = account, .index = index, .payload_size = payload.size};
    if (payload.size > 0) {
        memcpy(reservation->payload, payload.base, payload.size);
    }
    *(ledger->first == NULL ? &ledger->first : &ledger->last->next) = reservation;
    ledger->last = reservation;
    count(reservation, 1);
    return ERR_OK;
}

static void release_next(struct quota_ledger *ledger, struct quota_reservation **next)
{
    struct quota_reservation *reservation = *next;

    *next = reservation->next;
    count(reservation, -1);
    close_if_unused(ledger, reservation->account);
    free(reservation);
}

static void release_until(struct quota_ledger *ledger, uint64_t index)
{
    while (ledger->first != NULL && ledger->first->index <= index) {
        release_next(ledger, &ledger->first);
    }
    ledger->last = ledger->first == NULL ? NULL : ledger->last;
}

/* Take back the reservations after `kept`, or all if it is NULL. */
static void cancel_after(struct quota_ledger *ledger, struct quota_reservation *kept)
{
    struct quota_reservation **rest = kept == NULL ? &ledger->first : &kept->next;

    while (*rest != NULL) {
        release_next(ledger, rest);
    }
    ledger->last = kept;
}

/* -- Commands ---------------------------------------------------------------------------------- */

static bool has_room(
    const struct account *account, const struct object *quota, struct bytes payload)
{
    struct bytes limits = object_peek_value(quota, "spec", "hard");
    struct bytes usage = object_peek_value(quota, "status", "used");
    struct quota_charge_reader reader;
    struct quantity amount, hard, used;
    struct bytes resource;

    quota_charge_reader_init(&reader, payload);
    while (quota_charge_reader_next(&reader, &resource, &amount)) {
        const struct line *line = find_line(account, resource);
        __int128 pending = line != NULL ? line->nanos : 0;

        if (amount.nanos > 0 && (!quota_charge_find(limits, resource, &hard) ||
                                    !quota_charge_find(usage, resource, &used) ||
                                    used.nanos + pending + amount.nanos > hard.nanos)) {
            return false;
        }
    }
    return true;
}

/* `is_known`: the ledger has seen all pending entries. */
static enum verdict judge(struct account *account, const struct object *quota,
    const struct operation *charge, bool is_known)
{
    if (!charge->is_expecting) {
        return VERDICT_FAIL; /* A former leader has removed it, for a log that was not committed. */
    }
    if (!is_known || account->writes > 0 || quota == NULL) {
        return VERDICT_KEEP;
    }
    if (account->base_revision == 0) {
        account->base_revision = object_revision(quota);
    }
    if (account->charges == 0 && charge->expected_revision == object_revision(quota)) {
        return VERDICT_KEEP;
    }
    return charge->expected_revision >= account->base_revision &&
                   has_room(account, quota, charge->payload)
               ? VERDICT_REMOVE
               : VERDICT_FAIL;
}

/* Note whether the write will fail, and whether charges are the only reason. */
static void judge_write(struct judgment *judgment, const struct account *account,
    const struct object *quota, const struct operation *write)
{
    const uint64_t now_ms = judgment->command->now_ms;
    uint64_t hold_ms = account->hold_ms != 0 && now_ms < account->held_until_ms + RETRY_MS
                           ? account->hold_ms * HOLD_FACTOR
                           : HOLD_MIN_MS;

    if (quota == NULL || !write->is_expecting ||
        (write->expected_revision == object_revision(quota) && account->charges == 0)) {
        return;
    }
    judgment->has_stale_write = true;
    if (now_ms != 0 && account->base_revision != 0 &&
        write->expected_revision >= account->base_revision && hold_ms > judgment->hold_ms) {
        judgment->hold_ms = hold_ms < HOLD_MAX_MS ? hold_ms : HOLD_MAX_MS;
    }
}

/* Start or end the hold on every quota that the command writes. Its retry needs all of them. */
static void set_holds(const struct judgment *judgment, const struct quota_reservation *first)
{
    if (judgment->has_stale_write && judgment->hold_ms == 0) {
        return;
    }
    for (const struct quota_reservation *at = first; at != NULL; at = at->next) {
        if (at->payload_size == 0) {
            at->account->hold_ms = judgment->hold_ms;
            at->account->held_until_ms = judgment->command->now_ms + judgment->hold_ms;
        }
    }
}

/* Record an operation on a quota. `is_charge`: it is a charge whose precondition can be changed. */
static enum err record(struct quota_ledger *ledger, struct judgment *judgment,
    const struct operation *operation, bool is_charge, enum verdict *out_verdict)
{
    const struct quota_ledger_command *command = judgment->command;
    struct account *account = open_account(ledger, judgment->state, &operation->key);
    const struct object *quota = state_get(judgment->state, &operation->key);
    enum err err = ERR_OK;

    if (account == NULL) {
        return ERR_NO_MEMORY;
    }
    if (!is_charge) {
        judge_write(judgment, account, quota, operation);
        *out_verdict = VERDICT_KEEP;
    } else if (command->now_ms < account->held_until_ms) {
        *out_verdict = VERDICT_FAIL;
    } else {
        *out_verdict = judge(account, quota, operation, ledger->unknown_until <= command->applied);
    }
    if (*out_verdict != VERDICT_FAIL) {
        err = reserve(
            ledger, account, command->index, is_charge ? operation->payload : bytes_of(NULL, 0));
    }
    close_if_unused(ledger, account);
    return err;
}

/* Copy the body from `*rest` up to the charge's precondition, and append the new one. */
static enum err replace_precondition(
    struct bytes *rest, const struct operation *charge, enum verdict verdict, struct buffer *out)
{
    const uint8_t packed = verdict == VERDICT_REMOVE ? PACKED_NIL : QUOTA_LEDGER_FAILING_REVISION;
    struct bytes old = quota_charge_precondition(charge);
    size_t size = (size_t)(old.base - rest->base);

    CHECK(out != NULL);
    CHECK(old.base >= rest->base);
    CHECK(size + old.size <= rest->size);
    TRY(buffer_append(out, rest->base, size));
    *rest = bytes_of(old.base + old.size, rest->size - size - old.size);
    return buffer_append(out, &packed, sizeof packed);
}

void quota_ledger_deinit(struct quota_ledger *ledger)
{
    uint32_t cursor = 0;
    struct bytes key;
    void *account;

    release_until(ledger, UINT64_MAX);
    while (map_next(&ledger->accounts, &cursor, &key, &account)) {
        destroy_account(ledger, account);
    }
    map_deinit(&ledger->accounts);
    *ledger = (struct quota_ledger){0};
}

enum err quota_ledger_admit(struct quota_ledger *ledger, const struct state *state,
    const struct quota_ledger_command *command, struct buffer *out_body)
{
    struct judgment judgment = {.state = state, .command = command};
    struct bytes rest = command->body;
    struct quota_reservation *earlier;
    struct command_reader reader;
    struct operation operation;

    CHECK(command->term > 0);
    CHECK(command->applied < command->index);
    if (command->term != ledger->term) {
        quota_ledger_skip(ledger, command->term, command->index - 1);
    }
    release_until(ledger, command->applied);
    if (byte_search(rest, QUOTA_CHARGE_RESOURCE, 'q') == NULL) {
        return ERR_OK;
    }
    earlier = ledger->last;
    command_reader_init(&reader, command->body);
    while (command_reader_next(&reader, &operation)) {
        enum verdict verdict = VERDICT_KEEP;

        if (quota_charge_is_quota(&operation.key)) {
            TRY(record(ledger, &judgment, &operation,
                out_body != NULL && quota_charge_is(&operation), &verdict));
        }
        if (verdict != VERDICT_KEEP) {
            TRY(replace_precondition(&rest, &operation, verdict, out_body));
        }
        /* A command that must fail holds no room. Otherwise such commands could keep two quotas
         * full for each other. */
        if (verdict == VERDICT_FAIL) {
            cancel_after(ledger, earlier);
            break;
        }
    }
    set_holds(&judgment, earlier == NULL ? ledger->first : earlier->next);
    return rest.size == command->body.size ? ERR_OK : buffer_append(out_body, rest.base, rest.size);
}

void quota_ledger_skip(struct quota_ledger *ledger, uint64_t term, uint64_t index)
{
    quota_ledger_deinit(ledger);
    ledger->term = term;
    ledger->unknown_until = index;
}
