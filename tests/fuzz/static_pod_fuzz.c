/* SPDX-License-Identifier: Apache-2.0 */
/* A static pod's manifest, and the same text as each configuration file. */
#include "base/auto.h"
#include "base/doc_yaml.h"
#include "takeover/etcd_layout.h"
#include "takeover/flag_translation.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 256 << 20};
    const struct object_key secrets = object_key_of("", "secrets", "", "");
    struct findings findings = {.tree = {.arena = &arena}};
    struct etcd_encryption encryption;
    struct static_pod pod;
    struct doc config = doc_null();

    if (doc_yaml_decode(bytes_of(base, size), &arena, &config, NULL) == ERR_OK) {
        (void)!etcd_layout_encryption(&config, &secrets, &arena, &encryption);
    }
    if (static_pod_parse(bytes_of(base, size), &arena, &pod, NULL) == ERR_OK) {
        const struct static_pod pods[COMPONENTS] = {pod, pod, pod, pod};

        (void)flag_translation_run(pods, &(struct flag_files){config, config, config}, "v",
            bytes_of_string("kubernetes"), &findings);
        static_pod_set(&pod, "name", "value");
    }
    return 0;
}
