/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller that warns of CoreDNS's ConfigMaps while the built-in DNS, which does not read
 * them, serves the cluster. An installed CoreDNS gives the Service kube-dns a selector.
 */
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "state/object_peek.h"
#include "state/view_config.h"

static bool is_corefile(struct object_key key)
{
    return text_is(key.namespace, "kube-system") &&
           (text_is(key.name, "coredns") || text_is(key.name, "coredns-custom"));
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_CONFIG_MAP && change->after != NULL &&
        is_corefile(lookup_key(change->after))) {
        reactor_touch(touch, change_key(change));
    }
}

static bool has_builtin_dns(const struct view *view)
{
    const struct object_key key =
        lookup_key_in(KIND_SERVICE, bytes_of_string("kube-system"), bytes_of_string("kube-dns"));
    const struct object *service = view_get(view, &key);

    return (view_config(view).disabled & CLUSTER_COMPONENT_DNS) == 0 &&
           (service == NULL || !object_peek_has(service, "spec", "selector"));
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    const struct object *object;
    struct object_key key;
    struct doc config_map;

    TRY(lookup_reconciled(input, &key, &config_map, &object));
    if (object != NULL && has_builtin_dns(input->view)) {
        reaction_warn(out_reaction, input->arena, object, "CorefileIgnored",
            "the built-in DNS does not read this ConfigMap; use the ConfigMap kube-system/kube-dns "
            "for stub domains, upstreams and hosts, or install CoreDNS");
    }
    return ERR_OK;
}

const struct reactor corefile_warning_reactor = {
    .name = "corefile-warning-controller", .version = 1, .on_change = on_change, .react = react};
