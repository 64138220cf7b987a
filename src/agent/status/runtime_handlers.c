/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/status/runtime_handlers.h"

#include "base/text.h"
#include "schema/field/field.h"

/* Returns {NAME: PROGRAM}. As in engine_find_program(), the first entry of a name counts. */
static struct doc read_programs(struct tree *tree, const char *list)
{
    struct bytes rest = bytes_of_string(list == NULL ? "" : list), program, name;
    struct doc programs = doc_object();

    while (text_next(&rest, ',', &program)) {
        if (text_next(&program, '=', &name) && name.size > 0 && doc_get(&programs, name) == NULL) {
            tree_set_bytes(tree, &programs, name, doc_string(program));
        }
    }
    return programs;
}

/* `host` is NULL if the handler's features are unknown. */
static void add(
    struct tree *tree, struct doc *list, struct bytes name, const struct host_facts *host)
{
    struct doc handler = doc_object(), features = doc_object();

    SET_FIELD(tree, &handler, NodeRuntimeHandler.name, doc_string(name));
    if (host != NULL) {
        SET_FIELD(tree, &features, NodeRuntimeHandlerFeatures.recursiveReadOnlyMounts,
            doc_bool(host->has_deep_read_only));
        SET_FIELD(tree, &features, NodeRuntimeHandlerFeatures.userNamespaces,
            doc_bool(host->has_user_namespaces));
        SET_FIELD(tree, &handler, NodeRuntimeHandler.features, features);
    }
    tree_append(tree, list, handler);
}

struct doc runtime_handlers_of(
    struct tree *tree, const struct host_facts *host, const struct kubelet_flags *flags)
{
    const struct doc programs = read_programs(tree, flags == NULL ? NULL : flags->runtime_handlers);
    const char *chosen = flags == NULL ? NULL : flags->default_runtime_handler;
    const struct bytes built_in = bytes_of_string(host->oci_runtime);
    const bool is_replaced = doc_get(&programs, built_in) != NULL;
    const bool is_default = chosen == NULL || (text_is(built_in, chosen) && !is_replaced);
    struct doc list = doc_array();

    add(tree, &list, bytes_of_string(""), is_default ? host : NULL);
    if (!is_replaced) {
        add(tree, &list, built_in, host);
    }
    for (uint32_t i = 0; i < programs.count; i++) {
        add(tree, &list, doc_key(&programs.members[i]), NULL);
    }
    return list;
}
