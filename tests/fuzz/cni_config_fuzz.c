/* SPDX-License-Identifier: Apache-2.0 */
/* Any text as a CNI configuration, and as a plugin's result. */
#include "agent/network/cni/cni_config.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 64 << 20};
    struct pod_record pod = {0};
    struct doc network, result;
    struct error error;
    struct tree tree;

    tree_init(&tree, &arena);
    if (doc_json_decode(bytes_of(base, size), &arena, &result, NULL) != ERR_OK) {
        result = doc_null();
    }
    CHECK(cni_config_addresses(&result, &pod) == (pod.address != 0));
    if (cni_config_read(bytes_of(base, size), &arena, &network, &error) != ERR_OK) {
        return 0;
    }
    (void)cni_config_supports(&network, "portMappings");
    for (uint32_t i = 0; i < tree_count(tree_at(&network, "plugins")); i++) {
        struct doc request = cni_config_request(&tree, &network, i, &result, &result);

        CHECK(tree.err != ERR_OK || tree_text(&request, "type").size > 0);
    }
    return 0;
}
