/* SPDX-License-Identifier: Apache-2.0 */
#include "log/members.h"

#include <string.h>

#include "base/check.h"
#include "base/try.h"

/* The encoding is a format byte and the count, then each member's ID, NUL-terminated address and
 * role. It is padded with zeros to a multiple of eight bytes. */
enum { FORMAT = 1, HEAD_SIZE = 1 + 8, ALIGNMENT = 8 };

enum { ROLE_LEARNER = 0, ROLE_VOTER = 1 };

static const uint8_t zeros[ALIGNMENT];

enum err members_add(struct members *members, uint64_t id, const char *address, bool is_voter)
{
    size_t size = strnlen(address, ENV_ADDRESS_MAX);
    struct member *member = &members->items[members->count];

    CHECK(id != 0);
    if (size == ENV_ADDRESS_MAX) {
        return ERR_TOO_BIG;
    }
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->items[i].id == id || strcmp(members->items[i].address, address) == 0) {
            return ERR_EXISTS;
        }
    }
    if (members->count == PEERS_MAX) {
        return ERR_TOO_MANY;
    }
    member->id = id;
    member->is_voter = is_voter;
    memcpy(member->address, address, size + 1);
    members->count++;
    return ERR_OK;
}

void members_remove(struct members *members, uint64_t id)
{
    const struct member *member = members_find(members, id);
    size_t at;

    if (member != NULL) {
        at = (size_t)(member - members->items);
        members->count--;
        memmove(&members->items[at], &members->items[at + 1],
            (members->count - at) * sizeof members->items[0]);
    }
}

const struct member *members_find(const struct members *members, uint64_t id)
{
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->items[i].id == id) {
            return &members->items[i];
        }
    }
    return NULL;
}

uint32_t members_voters(const struct members *members)
{
    uint32_t voters = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        voters += members->items[i].is_voter;
    }
    return voters;
}

bool members_is_sole_voter(const struct members *members, uint64_t id)
{
    const struct member *member = members_find(members, id);

    return member != NULL && member->is_voter && members_voters(members) == 1;
}

enum err members_encode(const struct members *members, struct buffer *out)
{
    size_t before = out->size;
    uint8_t head[HEAD_SIZE] = {FORMAT};

    bytes_put_u64(head + 1, members->count);
    TRY(buffer_append(out, head, sizeof head));
    for (uint32_t i = 0; i < members->count; i++) {
        const struct member *member = &members->items[i];
        uint8_t id[8];
        uint8_t role = member->is_voter ? ROLE_VOTER : ROLE_LEARNER;

        bytes_put_u64(id, member->id);
        TRY(buffer_append(out, id, sizeof id));
        TRY(buffer_append(out, member->address, strlen(member->address) + 1));
        TRY(buffer_append(out, &role, sizeof role));
    }
    return buffer_append(out, zeros, -(out->size - before) % ALIGNMENT);
}

/* Decode one member from the start of `rest`, and advance `rest`. */
static enum err take_member(struct bytes *rest, struct members *members)
{
    const char *address;
    size_t size;
    uint64_t id;
    uint8_t role;

    if (rest->size < 8) {
        return ERR_MALFORMED;
    }
    id = bytes_get_u64(rest->base);
    address = (const char *)rest->base + 8;
    size = strnlen(address, rest->size - 8);
    if (id == 0 || rest->size - 8 < size + 2) {
        return ERR_MALFORMED;
    }
    role = rest->base[8 + size + 1];
    *rest = bytes_of(rest->base + 8 + size + 2, rest->size - 8 - size - 2);
    return role <= ROLE_VOTER && members_add(members, id, address, role == ROLE_VOTER) == ERR_OK
               ? ERR_OK
               : ERR_MALFORMED;
}

enum err members_decode(struct bytes encoded, struct members *out)
{
    struct bytes rest;
    struct members members;
    uint64_t count;

    members.count = 0;
    if (encoded.size < HEAD_SIZE || encoded.base[0] != FORMAT) {
        return ERR_MALFORMED;
    }
    count = bytes_get_u64(encoded.base + 1);
    rest = bytes_of(encoded.base + HEAD_SIZE, encoded.size - HEAD_SIZE);
    if (count == 0 || count > PEERS_MAX) {
        return ERR_MALFORMED;
    }
    for (uint64_t i = 0; i < count; i++) {
        if (take_member(&rest, &members) != ERR_OK) {
            return ERR_MALFORMED;
        }
    }
    if (rest.size != -(encoded.size - rest.size) % ALIGNMENT ||
        memcmp(rest.base, zeros, rest.size) != 0) {
        return ERR_MALFORMED;
    }
    out->count = members.count;
    memcpy(out->items, members.items, members.count * sizeof members.items[0]);
    return ERR_OK;
}
