/* SPDX-License-Identifier: Apache-2.0 */
#include "server/record_hosts.h"

#include <stdio.h>

#include "state/level.h"

/* The leader says in the log what the state was; and what a chapter had that was made anew must go
 * from the archive's free pages, too. */
static void on_shelved(void *data, const struct scribe_draft *draft)
{
    struct record_hosts *hosts = data;
    struct replica_status status;

    replica_status(hosts->writer.replica, &status);
    if (draft->replaced > 0) {
        recall_host_forget(hosts->recall);
        purger_clean(hosts->purger, state_stat(state_machine_state(hosts->writer.machine)).index);
    }
    if (draft->fix.index != 0 && status.leader_id == status.id && !hosts->writer.is_busy &&
        state_stat(state_machine_state(hosts->writer.machine)).level >= LEVEL_ORIGINS) {
        record_writer_remark(&hosts->writer, &(struct origin){.fix = draft->fix});
    }
}

static bool find_other(void *data, uint32_t turn, char out_address[ENV_ADDRESS_MAX])
{
    struct replica_status status;

    replica_status(((struct record_hosts *)data)->writer.replica, &status);
    for (uint32_t i = 0; status.is_fetching_history && i < status.members_count; i++) {
        uint32_t at = (turn + i) % status.members_count;

        if (status.members[at].id != status.id) {
            snprintf(out_address, ENV_ADDRESS_MAX, "%s", status.members[at].address);
            return true;
        }
    }
    return false;
}

static enum err open_chapters(
    struct record_hosts *hosts, const struct record_hosts_options *options)
{
    const struct scribe_host_options scribe = {.env = options->env,
        .store = options->store,
        .recall = hosts->recall,
        .machine = options->machine,
        .on_shelved = on_shelved,
        .data = hosts};
    struct chapter_fetcher_options fetcher = {.env = options->env,
        .recall = hosts->recall,
        .tls = options->tls,
        .find_other = find_other,
        .data = hosts};
    enum err err =
        record_writer_init(&hosts->writer, options->env, options->replica, options->machine);

    hosts->purger = options->purger;
    if (err == ERR_OK) {
        err = scribe_host_create(&scribe, &hosts->scribe);
    }
    fetcher.scribe = hosts->scribe;
    memcpy(fetcher.cluster_id, options->cluster_id, sizeof fetcher.cluster_id);
    return err == ERR_OK ? chapter_fetcher_create(&fetcher, &hosts->fetcher) : err;
}

enum err record_hosts_open(
    struct record_hosts *hosts, const struct record_hosts_options *options, struct error *error)
{
    const struct notary_host_options notary = {.env = options->env,
        .store = options->store,
        .recall = hosts->recall,
        .authority = options->authority};
    struct witness_keeper_options witness = {.env = options->env,
        .replica = options->replica,
        .target = options->witness,
        .entries = options->witness_entries};
    enum err err = open_chapters(hosts, options);

    if (err == ERR_OK) {
        err =
            cataloguer_host_create(options->env, options->store, hosts->recall, &hosts->cataloguer);
    }
    if (err == ERR_OK) {
        err = notary_host_create(&notary, &hosts->notary, error);
    }
    if (err == ERR_OK && witness.target != NULL) {
        witness.notary = hosts->notary;
        err = witness_keeper_create(&witness, &hosts->witness);
    }
    return err == ERR_OK || error->code != ERR_OK
               ? err
               : error_set(error, err, "cannot start: %s", err_text(err));
}

void record_hosts_forget(struct record_hosts *hosts)
{
    if (hosts->recall != NULL) {
        recall_host_forget(hosts->recall);
    }
    if (hosts->scribe != NULL) {
        scribe_host_spoil(hosts->scribe);
    }
    if (hosts->cataloguer != NULL) {
        cataloguer_host_spoil(hosts->cataloguer);
    }
}

void record_hosts_close(struct record_hosts *hosts)
{
    chapter_fetcher_close(hosts->fetcher);
    scribe_host_close(hosts->scribe);
    cataloguer_host_close(hosts->cataloguer);
    witness_keeper_close(hosts->witness);
    notary_host_close(hosts->notary);
    if (hosts->recall != NULL) {
        recall_host_stop(hosts->recall);
    }
}

void record_hosts_deinit(struct record_hosts *hosts)
{
    chapter_fetcher_destroy(&hosts->fetcher);
    scribe_host_destroy(&hosts->scribe);
    record_writer_deinit(&hosts->writer);
    cataloguer_host_destroy(&hosts->cataloguer);
    witness_keeper_destroy(&hosts->witness);
    notary_host_destroy(&hosts->notary);
    recall_host_destroy(&hosts->recall);
}
