/* SPDX-License-Identifier: Apache-2.0 */
#include "server/proofs/prover_fetcher.h"

#include "base/auto.h"
#include "support/server_rig.h"
#include "unit/unit.h"

static struct server_rig rig;

static size_t answer_size(int place, const char *path)
{
    AUTO(client_destroy) struct client *client = server_rig_client(&rig, place);
    AUTO(buffer_deinit) struct buffer arguments = {.size_max = 64};
    AUTO(rig_answer_deinit) struct rig_answer answer = {0};

    assert_int_equal(prover_fetcher_encode(path, &arguments), ERR_OK);
    server_rig_ask(client, VERB_PROVE, buffer_bytes(&arguments), &answer);
    server_rig_await(&rig, &answer);
    assert_int_equal(answer.result, ERR_OK);
    return answer.payload.size;
}

TEST(a_server_learns_of_a_checkpoint_that_its_peer_issued)
{
    server_rig_init(&rig, 2);
    assert_int_equal(answer_size(1, PROVER_INVENTORY), sizeof(uint64_t));
    assert_true(answer_size(0, "checkpoint") > 0);
    while (answer_size(1, PROVER_REFRESH) != 2 * sizeof(uint64_t)) {
        posix_world_run_for(&rig.world, 200);
    }
    server_rig_deinit(&rig);
}
