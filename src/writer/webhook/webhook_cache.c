/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/webhook/webhook_cache.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "base/sha256.h"
#include "base/try.h"

enum { REQUEST_SIZE_MAX = 8 << 20 };

static struct bytes hash_of(const struct webhook_call *call)
{
    return bytes_of(call->hash, sizeof call->hash);
}

static void destroy_call(struct webhook_call *call)
{
    object_unref(call->target.owner);
    buffer_deinit(&call->request);
    buffer_deinit(&call->result);
    buffer_deinit(&call->remarks);
    free(call);
}

void webhook_cache_deinit(struct webhook_cache *cache)
{
    uint32_t cursor = 0;
    struct bytes key;
    void *call;

    while (cache->calls.count > 0 && map_next(&cache->calls, &cursor, &key, &call)) {
        destroy_call(call);
    }
    map_deinit(&cache->calls);
    arena_deinit(&cache->arena);
    *cache = (struct webhook_cache){0};
}

static struct webhook_call *find_call(const struct webhook_cache *cache, const uint8_t *hash)
{
    return cache->calls.count == 0 ? NULL
                                   : map_get(&cache->calls, bytes_of(hash, WEBHOOK_HASH_SIZE));
}

static enum err add_call(
    struct webhook_cache *cache, const uint8_t *hash, struct webhook_call **out_call)
{
    /* A zero seed is safe, because the keys are already cryptographic hashes. */
    static const uint8_t seed[SIPHASH_KEY_SIZE];
    struct webhook_call *call = calloc(1, sizeof *call);
    enum err err;

    if (call == NULL) {
        return ERR_NO_MEMORY;
    }
    if (cache->calls.count_max == 0) {
        map_init(&cache->calls, seed, WEBHOOK_CACHE_CALLS_MAX);
    }
    memcpy(call->hash, hash, sizeof call->hash);
    err = map_set(&cache->calls, hash_of(call), call);
    if (err != ERR_OK) {
        free(call);
        return err;
    }
    cache->open_count++;
    cache->size += sizeof *call;
    *out_call = call;
    return ERR_OK;
}

/* The hash is stored in the log, so it is a stable format: docs/internals/formats/body.md. */
static void hash_request(
    const struct webhook_request *request, struct bytes content, uint8_t out_hash[SHA256_SIZE])
{
    const struct webhook_target *target = request->target;
    uint8_t revision[sizeof(uint64_t)] = {0}, round = (uint8_t)request->round;
    const struct bytes parts[] = {
        bytes_of(revision, sizeof revision), bytes_of(&round, 1), target->name, content};

    bytes_put_u64(revision, object_revision(target->owner));
    sha256_of_parts(parts, sizeof parts / sizeof parts[0], out_hash);
}

/* After a takeover, two configurations can share a revision and a webhook's name. The second one's
 * call then gets another hash, which replaces `hash`. */
static struct webhook_call *find_own_call(
    const struct webhook_cache *cache, const struct object *owner, uint8_t hash[SHA256_SIZE])
{
    const struct bytes parts[] = {
        bytes_of(hash, WEBHOOK_HASH_SIZE), bytes_of(object_uid(owner), OBJECT_UID_SIZE)};
    struct webhook_call *first = find_call(cache, hash), *second;
    uint8_t other[SHA256_SIZE];

    sha256_of_parts(parts, sizeof parts / sizeof parts[0], other);
    second = find_call(cache, other);
    if (second == NULL &&
        (first == NULL || first->target.owner == NULL ||
            memcmp(object_uid(first->target.owner), object_uid(owner), OBJECT_UID_SIZE) == 0)) {
        return first;
    }
    memcpy(hash, other, sizeof other);
    return second;
}

static enum err open_call(struct webhook_cache *cache, const struct webhook_request *request,
    const uint8_t *hash, struct buffer *content)
{
    struct webhook_call *call;

    if (cache->size + content->size > WEBHOOK_CACHE_SIZE_MAX) {
        return ERR_TOO_BIG;
    }
    TRY(add_call(cache, hash, &call));
    call->target = *request->target;
    call->target.owner = object_ref(call->target.owner);
    call->operation = request->operation;
    call->is_secret = request->is_secret;
    call->is_recorded = request->is_recorded;
    call->request = *content;
    *content = (struct buffer){0};
    cache->size += call->request.size;
    return ERR_PENDING;
}

enum err webhook_cache_find(struct webhook_cache *cache, const struct webhook_request *request,
    const struct webhook_call **out_call)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = REQUEST_SIZE_MAX};
    uint8_t hash[SHA256_SIZE];
    struct webhook_call *call;

    TRY(request->is_secret ? doc_msgpack_encode(request->content, DOC_WALK_CANONICAL, &content)
                           : doc_json_encode(request->content, DOC_JSON_CANONICAL, &content));
    hash_request(request, buffer_bytes(&content), hash);
    call = find_own_call(cache, request->target->owner, hash);
    if (call == NULL) {
        return open_call(cache, request, hash, &content);
    }
    if (call->outcome == WEBHOOK_OPEN) {
        return ERR_PENDING;
    }
    if (!call->is_used) {
        call->is_used = true;
        call->next_used = cache->first_used;
        cache->first_used = call;
    }
    *out_call = call;
    return ERR_OK;
}

struct webhook_call *webhook_cache_next_open(const struct webhook_cache *cache, uint32_t *cursor)
{
    struct bytes key;
    void *value;

    while (cache->open_count > 0 && map_next(&cache->calls, cursor, &key, &value)) {
        struct webhook_call *call = value;

        if (call->outcome == WEBHOOK_OPEN) {
            return call;
        }
    }
    return NULL;
}

static enum err copy_text(struct bytes text, struct buffer *out)
{
    buffer_deinit(out);
    buffer_init(out, text.size);
    return text.size == 0 ? ERR_OK : buffer_append(out, text.base, text.size);
}

void webhook_cache_finish(struct webhook_cache *cache, struct webhook_call *call,
    enum webhook_outcome outcome, struct bytes result, struct bytes remarks)
{
    CHECK(call->outcome == WEBHOOK_OPEN);
    CHECK(outcome != WEBHOOK_OPEN);
    CHECK(cache->open_count > 0);
    CHECK(cache->size >= call->request.size);
    cache->open_count--;
    cache->size -= call->request.size;
    buffer_deinit(&call->request);
    call->outcome = outcome;
    if (cache->size + result.size + remarks.size > WEBHOOK_CACHE_SIZE_MAX ||
        copy_text(result, &call->result) != ERR_OK ||
        copy_text(remarks, &call->remarks) != ERR_OK) {
        call->outcome = WEBHOOK_FAILED;
        (void)!copy_text(bytes_of_string("the responses to one request exceed 128 MiB of memory"),
            &call->result);
    }
    cache->size += call->result.size + call->remarks.size;
}

enum err webhook_cache_restore(struct webhook_cache *cache, const uint8_t hash[WEBHOOK_HASH_SIZE],
    struct bytes name, enum webhook_outcome outcome, struct bytes result)
{
    struct webhook_call *call;

    if (find_call(cache, hash) != NULL) {
        return ERR_OK;
    }
    TRY(add_call(cache, hash, &call));
    call->target.name = name;
    webhook_cache_finish(cache, call, outcome, result, (struct bytes){0});
    return ERR_OK;
}

void webhook_cache_clear_used(struct webhook_cache *cache)
{
    for (struct webhook_call *call = cache->first_used; call != NULL; call = call->next_used) {
        call->is_used = false;
    }
    cache->first_used = NULL;
}
