/* SPDX-License-Identifier: Apache-2.0 */
#include "log/divergence/chain_lookup.h"

#include "sim/replica_rig.h"
#include "unit/unit.h"

static struct replica_rig rig;
static struct chain_recent recent;
static int reads;

static void on_done(struct chain_lookup *lookup)
{
    (void)lookup;
    reads++;
}

static uint64_t look_up(uint64_t index)
{
    struct chain_lookup lookup = {.on_done = on_done};

    if (!chain_lookup_start(&lookup, &recent, rig.servers[0].store, index)) {
        rig_run_ms(&rig, 100);
    }
    return lookup.fingerprint;
}

TEST(the_archive_has_what_no_longer_fits_in_memory)
{
    struct replica_status status;
    uint64_t fingerprint, index;

    replica_rig_init(&rig, 1, 0);
    rig_start_all(&rig, 1);
    rig_commit(rig_leader(&rig), 1);
    rig_run_ms(&rig, 1000);
    status = rig_status(&rig.servers[0]);
    index = status.applied_index;
    chain_recent_add(&recent, index, &status.chain);
    fingerprint = look_up(index);
    assert_int_not_equal(fingerprint, 0);
    assert_int_equal(look_up(index + 1), 0);
    assert_int_equal(reads, 0);
    for (uint64_t i = 1; i <= CHAIN_RECENT_MAX; i++) {
        chain_recent_add(&recent, index + i, &(struct chain){0});
    }
    assert_int_equal(look_up(index), fingerprint);
    assert_int_equal(reads, 1);
    chain_recent_add(&recent, recent.last + 10, &status.chain); /* A snapshot. */
    assert_int_equal(look_up(recent.last - 1), 0);
    replica_rig_deinit(&rig);
}
