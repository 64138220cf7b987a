/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/bridge_linux_impl.h"

#include "agent/network/forward_rules_linux.h"
#include "agent/network/nftables_linux.h"
#include "agent/network/ruleset.h"
#include "base/auto.h"

#define FILTER_SIZE_MAX (16u << 20)

enum err bridge_filter_update(struct bridge *bridge, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text;
    struct ruleset ruleset = {
        .bridge = bridge->bridge_name,
        .pod_cidr = bridge->pool.cidr,
        .cluster = bridge->cluster,
        .pod_cidr6 = bridge->pods6,
        .cluster6 = bridge->cluster6,
        .pods = &bridge->pods,
    };
    enum err err;

    buffer_init(&text, FILTER_SIZE_MAX);
    err = ruleset_write(&ruleset, &text);
    if (err == ERR_OK) {
        err = buffer_append(&text, "", 1);
    }
    if (err != ERR_OK) {
        return error_set(error, err, "cannot build the hostPort rules: %s", err_text(err));
    }
    err = nftables_run((const char *)text.base, error);
    return err == ERR_OK ? forward_rules_open(bridge->bridge_name, error) : err;
}
