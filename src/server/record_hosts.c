/* SPDX-License-Identifier: Apache-2.0 */
#include "server/record_hosts.h"

enum err record_hosts_open(
    struct record_hosts *hosts, const struct record_hosts_options *options, struct error *error)
{
    const struct scribe_host_options scribe = {.env = options->env,
        .store = options->store,
        .recall = hosts->recall,
        .machine = options->machine};
    const struct notary_host_options notary = {.env = options->env,
        .store = options->store,
        .recall = hosts->recall,
        .authority = options->authority};
    struct witness_keeper_options witness = {.env = options->env,
        .replica = options->replica,
        .target = options->witness,
        .entries = options->witness_entries};
    enum err err = scribe_host_create(&scribe, &hosts->scribe);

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
    scribe_host_destroy(&hosts->scribe);
    cataloguer_host_destroy(&hosts->cataloguer);
    witness_keeper_destroy(&hosts->witness);
    notary_host_destroy(&hosts->notary);
    recall_host_destroy(&hosts->recall);
}
