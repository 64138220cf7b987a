/* SPDX-License-Identifier: Apache-2.0 */
#include "log/hello.h"

#include <sodium/utils.h>
#include <stdio.h>

#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "base/version_skew.h"

enum { HEAD_SIZE = 32, CLUSTER_ID_SIZE = 16 };

_Static_assert(2 * CLUSTER_ID_SIZE == PKI_CLUSTER_ID_MAX, "certificates name the same id in hex");

static bool is_address_byte(uint8_t byte)
{
    return byte > ' ' && byte < 0x7f;
}

size_t hello_encode(uint8_t *out, const struct link_hello *hello)
{
    size_t address_size = strnlen(hello->address, ENV_ADDRESS_MAX);
    uint8_t *tail = out + HEAD_SIZE + address_size;

    CHECK(address_size < ENV_ADDRESS_MAX);
    bytes_put_u16(out, HELLO_FORMAT);
    bytes_put_u16(out + 2, HELLO_FORMAT_MAX);
    out[4] = (uint8_t)hello->purpose;
    out[5] = 0;
    bytes_put_u16(out + 6, (uint16_t)address_size);
    bytes_put_u64(out + 8, hello->server_id);
    memcpy(out + 16, hello->cluster_id, CLUSTER_ID_SIZE);
    memcpy(out + HEAD_SIZE, hello->address, address_size);
    bytes_put_u16(tail, HELLO_LEVEL);
    memcpy(tail + 2, RECKON_VERSION, sizeof RECKON_VERSION);
    tail += 2 + sizeof RECKON_VERSION;
    if (hello->claim.command[0] != '\0' || hello->claim.user[0] != '\0') {
        tail = (uint8_t *)stpcpy((char *)tail, hello->claim.command) + 1;
        tail = (uint8_t *)stpcpy((char *)tail, hello->claim.user) + 1;
    }
    return (size_t)(tail - out);
}

bool hello_is_claim_byte(uint8_t byte)
{
    return byte >= ' ' && byte < 0x7f;
}

void hello_write_agent(const struct link_claim *claim, char out[HELLO_AGENT_SIZE])
{
    if (claim->user[0] == '\0') {
        (void)snprintf(out, HELLO_AGENT_SIZE, "reckon/" RECKON_VERSION);
    } else {
        (void)snprintf(
            out, HELLO_AGENT_SIZE, "reckon/" RECKON_VERSION " (claimed OS user: %s)", claim->user);
    }
}

/* Take the next text up to a NUL, and keep as much of it as is printable and fits. */
static void read_claimed(struct bytes *rest, char *out, size_t size)
{
    struct bytes text = {0};

    (void)text_next(rest, '\0', &text);
    for (size_t i = 0; i < text.size && i + 1 < size && hello_is_claim_byte(text.base[i]); i++) {
        out[i] = (char)text.base[i];
    }
}

/* `tail` has the level, then the version and the claim's texts, each up to a NUL, and then whatever
 * later versions add. Releases before 0.11.0 send no version. */
static void read_release(struct bytes tail, struct link_hello *hello)
{
    const struct bytes version =
        tail.size > 2 ? bytes_of(tail.base + 2, strnlen((const char *)tail.base + 2, tail.size - 2))
                      : bytes_of_string("");

    hello->level = tail.size >= 2 ? bytes_get_u16(tail.base) : 0;
    hello->is_too_old = version_skew_is_too_old(version);
    if (tail.size > 3 + version.size) {
        tail = bytes_of(tail.base + 3 + version.size, tail.size - 3 - version.size);
        read_claimed(&tail, hello->claim.command, sizeof hello->claim.command);
        read_claimed(&tail, hello->claim.user, sizeof hello->claim.user);
    }
}

enum err hello_decode(struct bytes payload, struct link_hello *out_hello, struct error *error)
{
    struct link_hello hello = {0};
    const uint8_t *at = payload.base;
    size_t address_size;

    if (payload.size < HEAD_SIZE) {
        return error_set(error, ERR_MALFORMED, "the hello message is truncated");
    }
    if (bytes_get_u16(at) > HELLO_FORMAT || bytes_get_u16(at + 2) < HELLO_FORMAT) {
        return error_set(error, ERR_VERSION,
            "the peer supports frame formats %u to %u, but this process uses %u", bytes_get_u16(at),
            bytes_get_u16(at + 2), HELLO_FORMAT);
    }
    if (at[4] < LINK_MESSAGES || at[4] > LINK_HEALTH || at[5] != 0) {
        return error_set(
            error, ERR_MALFORMED, "the hello message has an unknown purpose %u", at[4]);
    }
    address_size = bytes_get_u16(at + 6);
    if (address_size >= ENV_ADDRESS_MAX || address_size > payload.size - HEAD_SIZE) {
        return error_set(
            error, ERR_MALFORMED, "the address in the hello message is truncated or too long");
    }
    for (size_t i = 0; i < address_size; i++) {
        if (!is_address_byte(at[HEAD_SIZE + i])) {
            return error_set(
                error, ERR_MALFORMED, "the address in the hello message is not printable");
        }
        hello.address[i] = (char)at[HEAD_SIZE + i];
    }
    read_release(
        bytes_of(at + HEAD_SIZE + address_size, payload.size - HEAD_SIZE - address_size), &hello);
    hello.purpose = (enum link_purpose)at[4];
    hello.server_id = bytes_get_u64(at + 8);
    memcpy(hello.cluster_id, at + 16, CLUSTER_ID_SIZE);
    *out_hello = hello;
    return ERR_OK;
}

static bool is_zero(const uint8_t *cluster_id)
{
    static const uint8_t zeroes[CLUSTER_ID_SIZE];

    return memcmp(cluster_id, zeroes, sizeof zeroes) == 0;
}

/* What a server says of itself must be what its certificate says. */
static enum err judge_certificate(
    const struct link_hello *hello, const struct pki_identity *peer, struct error *error)
{
    char cluster_id[PKI_CLUSTER_ID_MAX + 1];

    if (peer == NULL) {
        return ERR_OK;
    }
    if (peer->role != PKI_ROLE_SERVER) {
        return error_set(error, ERR_FORBIDDEN,
            "the peer claims to be server %llu but has the certificate of %s",
            (unsigned long long)hello->server_id,
            peer->role == PKI_ROLE_ANONYMOUS ? "nobody" : pki_role_name(peer->role));
    }
    if (peer->server_id != hello->server_id) {
        return error_set(error, ERR_UNAUTHORIZED,
            "the peer claims to be server %llu but has the certificate of server %llu",
            (unsigned long long)hello->server_id, (unsigned long long)peer->server_id);
    }
    sodium_bin2hex(cluster_id, sizeof cluster_id, hello->cluster_id, CLUSTER_ID_SIZE);
    if (strcmp(peer->cluster_id, cluster_id) != 0) {
        return error_set(error, ERR_UNAUTHORIZED,
            "the peer claims to be in cluster %s but has a certificate of cluster %s", cluster_id,
            peer->cluster_id);
    }
    return ERR_OK;
}

static enum err judge_cluster(
    const struct link_hello *own, const struct link_hello *hello, struct error *error)
{
    char ours[PKI_CLUSTER_ID_MAX + 1];
    char theirs[PKI_CLUSTER_ID_MAX + 1];

    if (memcmp(own->cluster_id, hello->cluster_id, CLUSTER_ID_SIZE) == 0) {
        return ERR_OK;
    }
    sodium_bin2hex(ours, sizeof ours, own->cluster_id, CLUSTER_ID_SIZE);
    sodium_bin2hex(theirs, sizeof theirs, hello->cluster_id, CLUSTER_ID_SIZE);
    return error_set(error, ERR_UNAUTHORIZED,
        "the peer belongs to cluster %s, not to this cluster (%s)", theirs, ours);
}

/* A server of our cluster, for messages or images. */
static enum err judge_member(const struct link_hello *own, const struct link_hello *hello,
    const struct pki_identity *peer, struct error *error)
{
    char name[32];

    if (hello->server_id == 0) {
        return error_set(
            error, ERR_UNAUTHORIZED, "the peer connects as a server but has no server ID");
    }
    TRY(judge_cluster(own, hello, error));
    TRY(judge_certificate(hello, peer, error));
    (void)snprintf(name, sizeof name, "server %llu", (unsigned long long)hello->server_id);
    return hello->is_too_old ? version_skew_fail(name, error) : ERR_OK;
}

enum err hello_judge_caller(const struct link_hello *own, const struct link_hello *hello,
    const struct pki_identity *peer, struct error *error)
{
    if (link_is_between_servers(hello->purpose)) {
        return judge_member(own, hello, peer, error);
    }
    if (hello->server_id != 0) {
        return error_set(
            error, ERR_UNAUTHORIZED, "the peer has a server ID but does not connect as a server");
    }
    if (hello->purpose == LINK_CLIENT) {
        if (peer != NULL && peer->role != PKI_ROLE_ADMIN && peer->role != PKI_ROLE_SERVER) {
            return error_set(error, ERR_FORBIDDEN,
                "the peer has no admin certificate (its role is %s)", pki_role_name(peer->role));
        }
        return judge_cluster(own, hello, error);
    }
    return is_zero(hello->cluster_id) ? ERR_OK : judge_cluster(own, hello, error);
}

enum err hello_judge_server(const struct link_hello *own, const struct link_hello *hello,
    const struct pki_identity *peer, struct error *error)
{
    if (hello->purpose != own->purpose) {
        return error_set(error, ERR_PROTOCOL,
            "the peer responded with connection purpose %d, expected %d", (int)hello->purpose,
            (int)own->purpose);
    }
    /* Who joins learns the cluster's id from the server that it asked. */
    if (own->purpose == LINK_JOIN && is_zero(own->cluster_id)) {
        return judge_member(hello, hello, peer, error);
    }
    return judge_member(own, hello, peer, error);
}

enum frame_sender hello_sender(enum link_purpose purpose)
{
    switch (purpose) {
    case LINK_MESSAGES:
    case LINK_IMAGES:
    case LINK_HEALTH:
        return FRAME_FROM_SERVER;
    case LINK_CLIENT:
        return FRAME_FROM_CLIENT;
    case LINK_JOIN:
        return FRAME_FROM_JOINER;
    }
    UNREACHABLE();
}
