/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/status/runtime_handlers.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

#define FEATURES "features: {recursiveReadOnlyMounts: true, userNamespaces: false}"

static void assert_handlers(const char *handlers, const char *chosen, const char *expected)
{
    const struct host_facts host = {.oci_runtime = "runc", .has_deep_read_only = true};
    const struct kubelet_flags flags = {
        .runtime_handlers = handlers, .default_runtime_handler = chosen};
    const struct doc list = runtime_handlers_of(yaml_doc_tree(), &host, &flags);

    yaml_doc_assert(&list, expected);
}

TEST(the_default_handler_has_an_empty_name)
{
    assert_handlers(NULL, NULL, "[{name: '', " FEATURES "}, {name: runc, " FEATURES "}]");
    assert_handlers(NULL, "runc", "[{name: '', " FEATURES "}, {name: runc, " FEATURES "}]");
}

TEST(the_features_of_other_runtimes_are_unknown)
{
    assert_handlers("gvisor=runsc,,gvisor=other", "gvisor",
        "[{name: ''}, {name: runc, " FEATURES "}, {name: gvisor}]");
    assert_handlers("runc=/opt/runc", "runc", "[{name: ''}, {name: runc}]");
}
