/* SPDX-License-Identifier: Apache-2.0 */
#include "api/audit/audit_impl.h"

#include <stdlib.h>

#include "base/check.h"

uint8_t *audit_keep_text(struct bytes *text, uint8_t *room)
{
    if (text->size > 0) {
        memcpy(room, text->base, text->size);
    }
    text->base = room;
    return room + text->size;
}

enum err audit_keep_actor(struct kept_actor *kept)
{
    struct core_actor *actor = &kept->actor;
    struct bytes *const texts[] = {&kept->key, &kept->credential, &actor->user, &actor->method,
        &actor->credential, &actor->source, &actor->details, &actor->agent, &actor->command};
    const size_t texts_count = sizeof texts / sizeof texts[0];
    struct bytes *groups;
    uint8_t *room;

    actor->agent = audit_observation_text(actor->agent);
    actor->command = audit_observation_text(actor->command);
    actor->refusal = actor->proxy_name = bytes_of(NULL, 0);
    kept->size = 1;
    for (size_t i = 0; i < texts_count; i++) {
        kept->size += texts[i]->size;
    }
    for (unsigned i = 0; i < actor->groups_count; i++) {
        kept->size += sizeof *groups + actor->groups[i].size;
    }
    kept->memory = groups = malloc(kept->size);
    if (groups == NULL) {
        return ERR_NO_MEMORY;
    }
    room = (uint8_t *)(groups + actor->groups_count);
    for (size_t i = 0; i < texts_count; i++) {
        room = audit_keep_text(texts[i], room);
    }
    for (unsigned i = 0; i < actor->groups_count; i++) {
        groups[i] = actor->groups[i];
        room = audit_keep_text(&groups[i], room);
    }
    actor->groups = groups;
    return ERR_OK;
}

struct bytes audit_key_join(struct buffer *key, const struct bytes *parts, size_t count)
{
    size_t size = 0;
    uint8_t *at;

    for (size_t i = 0; i < count; i++) {
        CHECK(parts[i].size <= UINT16_MAX);
        size += sizeof(uint16_t) + parts[i].size;
    }
    at = buffer_reserve(key, size);
    if (at == NULL) {
        return bytes_of(NULL, 0);
    }
    for (size_t i = 0; i < count; i++) {
        const uint16_t part_size = (uint16_t)parts[i].size;

        memcpy(at, &part_size, sizeof part_size);
        at += sizeof part_size;
        if (part_size > 0) {
            memcpy(at, parts[i].base, part_size);
            at += part_size;
        }
    }
    return bytes_of(key->base, size);
}

struct bytes audit_key_next(const uint8_t **at)
{
    uint16_t size;

    memcpy(&size, *at, sizeof size);
    *at += sizeof size + size;
    return bytes_of(*at - size, size);
}
