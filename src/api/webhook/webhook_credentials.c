/* SPDX-License-Identifier: Apache-2.0 */
#include "api/webhook/webhook_credentials.h"

#include "base/text.h"

static bool cut_suffix(struct bytes *text, struct bytes suffix)
{
    if (text->size < suffix.size ||
        !bytes_are_equal(bytes_of(text->base + text->size - suffix.size, suffix.size), suffix)) {
        return false;
    }
    text->size -= suffix.size;
    return true;
}

/* Score how specifically `pattern` matches the host and port; 0 means no match. As in Kubernetes, a
 * pattern with a port outranks any without one. */
static size_t rank(struct bytes pattern, struct bytes host, struct bytes port)
{
    enum { WITH_PORT = 1 << 20 };
    struct bytes name = pattern;
    bool has_port = cut_suffix(&name, port) && cut_suffix(&name, bytes_of_string(":"));
    size_t base = has_port ? WITH_PORT : 0;

    if (text_is(pattern, "*")) {
        return 1;
    }
    if (!has_port && !text_is(port, "443")) {
        return 0;
    }
    name = has_port ? name : pattern;
    if (bytes_are_equal(name, host)) {
        return base + name.size + 2;
    }
    return text_begins(name, "*.") && cut_suffix(&host, bytes_of(name.base + 1, name.size - 1))
               ? base + name.size
               : 0;
}

const struct webhook_credential *webhook_credentials_find(
    const struct webhook_credentials *credentials, enum webhook_type type, struct bytes host,
    struct bytes port)
{
    const struct webhook_credential *best = NULL;
    size_t best_rank = 0;

    for (uint32_t i = 0; credentials != NULL && i < credentials->count; i++) {
        const struct webhook_credential *item = &credentials->items[i];
        size_t item_rank = item->type == type ? rank(item->pattern, host, port) : 0;

        if (item_rank > best_rank) {
            best = item;
            best_rank = item_rank;
        }
    }
    return best;
}
