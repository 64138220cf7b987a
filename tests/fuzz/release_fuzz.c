/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes references to releases, the URLs of repositories, and the IDs in Flux's inventory. A link
 * needs no escaping. */
#include "base/auto.h"
#include "base/text.h"
#include "history/releases/commit_link.h"
#include "history/releases/gitops_tracking_record.h"
#include "history/releases/release.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    const struct bytes text = bytes_of(base, size);
    const struct bytes repository = commit_link_repository(text, &arena);
    const struct bytes link =
        commit_link_make(text, bytes_of_string("0123456789abcdef0123456789abcdef01234567"), &arena);
    struct release_reference reference;
    struct gitops_inventory_id id;

    if (gitops_record_split_id(text, &arena, &id)) {
        CHECK(id.name.size > 0);
        CHECK(id.namespace.size + id.name.size + id.group.size + id.kind.size + 3 <= size);
    }
    if (release_parse(text, bytes_of_string("default"), &reference)) {
        CHECK(reference.tool == GITOPS_NONE ? reference.revision != 0 : reference.name.size > 0);
    }
    CHECK(repository.size == 0 || memchr(repository.base, '@', repository.size) == NULL);
    CHECK(link.size == 0 || text_begins(link, "https://") || text_begins(link, "http://"));
    for (size_t i = 0; i < link.size; i++) {
        CHECK(link.base[i] > ' ' && link.base[i] < 0x7f);
        CHECK(strchr("\"'<>()[]\\`@?#", link.base[i]) == NULL);
    }
    return 0;
}
