/* SPDX-License-Identifier: Apache-2.0 */
/* tests/e2e/damage/backup_test.py rebuilds a snapshot from a real backup. */
#include "server/repair/backup_rebuilder.h"

#include "base/env_sim.h"
#include "support/credentials.h"
#include "support/unit/wrap.h"
#include "unit/unit.h"

enum { FLOOR = 100, OLDEST = 200 };

static struct {
    enum err first_result; /* Of the search for the oldest snapshot. */
    enum err check_result; /* Of its checksums. */
    bool is_redacted;
    unsigned rebuilds;
} given;

WRAP(enum err, snapshot_store_first, const struct past_log *log, struct snapshot_header *out_head)
{
    (void)log;
    *out_head = (struct snapshot_header){.index = OLDEST};
    return given.first_result;
}

WRAP(enum err, scrubber_check_snapshot, const struct archive_ops *ops, struct archive *archive,
    uint64_t index)
{
    (void)ops, (void)archive, (void)index;
    return given.check_result;
}

WRAP(bool, snapshot_writer_host_is_redacted, const struct snapshot_writer_host *host)
{
    (void)host;
    return given.is_redacted;
}

WRAP(bool, replica_is_alone, const struct replica *replica)
{
    (void)replica;
    return true;
}

WRAP(struct backup_name, backup_shipper_timeline, const struct state_machine *machine)
{
    (void)machine;
    given.rebuilds++;
    return (struct backup_name){0};
}

/* Each rebuild fails, because the backup's URL is invalid. */
WRAP(void, server_events_add, struct server_events *events, uint64_t server_id,
    const struct server_event *event)
{
    (void)events, (void)server_id;
    assert_string_equal(event->reason, "StorageRepairFailed");
}

static enum err get_floor(struct archive *archive, struct archive_floor *out_floor)
{
    (void)archive;
    *out_floor = (struct archive_floor){.index = FLOOR, .revision = FLOOR};
    return ERR_OK;
}

/* Returns the number of rebuilds while purges are pending. Exactly one must have begun after that.
 */
static unsigned count_early_rebuilds(enum err first_result, enum err check_result)
{
    static const struct archive_ops ops = {.get_floor = get_floor};
    static const struct past_log log = {.ops = &ops};
    struct backup_shipper_options options = {.settings.store.url = "none://"};
    struct backup_rebuilder *rebuilder = NULL;
    struct history_hosts history = {0};
    struct authority authority = {0};
    struct credentials credentials;
    struct env_sim *sim = NULL;
    unsigned early;

    given = (typeof(given)){.first_result = first_result, .check_result = check_result};
    credentials_make_authority(&credentials);
    authority.key = credentials.key;
    options.authority = &authority;
    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    options.env = env_sim_host_env(env_sim_host_create(sim, "a"));
    assert_int_equal(past_host_create_fixed(options.env, &log, &history.past_read), ERR_OK);
    assert_int_equal(backup_rebuilder_create(&options, &history, NULL, &rebuilder), ERR_OK);
    backup_rebuilder_request(rebuilder);
    env_sim_run_until(sim, env_sim_now_ns(sim) + (20 * ENV_SIM_SECOND));
    early = given.rebuilds;
    given.is_redacted = true;
    env_sim_run_until(sim, env_sim_now_ns(sim) + (20 * ENV_SIM_SECOND));
    assert_int_equal(given.rebuilds, 1);
    backup_rebuilder_destroy(&rebuilder);
    past_host_destroy(&history.past_read);
    env_sim_destroy(&sim);
    credentials_deinit(&credentials);
    return early;
}

/* Purges are applied only to the oldest snapshot, and it would no longer be the oldest. */
TEST(no_snapshot_is_added_before_one_that_may_have_a_purged_value)
{
    assert_int_equal(count_early_rebuilds(ERR_OK, ERR_OK), 0);
}

TEST(a_damaged_or_missing_snapshot_is_rebuilt_at_once)
{
    assert_int_equal(count_early_rebuilds(ERR_OK, ERR_CORRUPT), 1);
    assert_int_equal(count_early_rebuilds(ERR_NOT_FOUND, ERR_OK), 1);
}

TEST(an_invalid_ca_key_is_refused)
{
    uint8_t text[] = "no key";
    const struct authority authority = {.key = {.base = text, .size = sizeof text}};
    struct backup_rebuilder *rebuilder = NULL;

    assert_int_not_equal(
        backup_rebuilder_create(
            &(struct backup_shipper_options){.authority = &authority}, NULL, NULL, &rebuilder),
        ERR_OK);
    assert_null(rebuilder);
}
