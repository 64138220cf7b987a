/* SPDX-License-Identifier: Apache-2.0 */
/* Any text as registries.yaml, as a CredentialProviderConfig, and as a plugin's response. */
#include "agent/images/sources/provider_config.h"
#include "agent/images/sources/registry_config.h"
#include "base/auto.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static const struct reference image = {
        .domain = "docker.io", .path = "library/web", .tag = "1"};
    static const struct provider provider = {.api_version = "v1"};
    AUTO(arena_deinit) struct arena arena = {.size_max = 64 << 20};
    struct keyring keyring = {.arena = &arena};
    struct bytes text = bytes_of(base, size);
    struct registry_endpoint endpoint;
    struct provider_response response;
    struct registry_config registries;
    struct provider_config providers;
    struct error error = {0};
    size_t place = 0;

    if (registry_config_decode(text, &arena, &registries, &error) == ERR_OK) {
        while (registry_config_endpoint(&registries, &image, place, &arena, &endpoint, &error) ==
               ERR_OK) {
            place++;
        }
    }
    if (provider_config_decode(text, &arena, &providers, &error) == ERR_OK) {
        (void)provider_config_matches(&providers.providers[0], &image);
    }
    (void)!provider_response_decode(&provider, text, &keyring, &response, &error);
    return 0;
}
