/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/identity/ca_dependents.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/map.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/try.h"
#include "cli/console_query.h"
#include "schema/field/field.h"
#include "server/authority.h"
#include "writer/secret.h"

#define BUNDLE "kube-root-ca.crt"

/* A new bundle takes PUBLISH_MS to reach new pods, and REFRESH_MS to reach mounted volumes. */
enum { ARENA_MAX = 256 << 20, PAGE = 500, PUBLISH_MS = 2000, REFRESH_MS = 120000 };

struct search {
    char published[TIMESTAMP_SIZE + 1], refreshed[TIMESTAMP_SIZE + 1];
    struct arena arena;
    struct map tokens; /* The service account token Secrets, by "NAMESPACE/NAME". */
    ca_dependent_fn on_pod;
    void *data;
};

static void search_deinit(struct search *search)
{
    map_deinit(&search->tokens);
    arena_deinit(&search->arena);
}

static enum err decode(const struct state_record *record, struct arena *arena,
    struct object_key *out_key, struct doc *out_doc, struct error *error)
{
    TRY(object_key_decode(record->key, out_key));
    return doc_msgpack_decode(record->body, arena, out_doc, error);
}

static enum err on_secret(void *data, const struct state_record *record, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct search *search = data;
    struct object_key key;
    struct doc secret;
    struct bytes name;

    TRY(decode(record, &arena, &key, &secret, error));
    if (!TEXT_IS(&secret, Secret.type, SECRET_OF_ACCOUNT)) {
        return ERR_OK;
    }
    name = text_format(&search->arena, "%.*s/%.*s", TEXT_OF(key.namespace), TEXT_OF(key.name));
    return name.size > 0 ? map_set(&search->tokens, name, search) : ERR_NO_MEMORY;
}

static bool is_token(
    const struct search *search, struct arena *arena, struct bytes namespace, struct bytes name)
{
    return name.size > 0 &&
           map_get(&search->tokens,
               text_format(arena, "%.*s/%.*s", TEXT_OF(namespace), TEXT_OF(name))) != NULL;
}

static bool mounts_bundle(
    const struct search *search, struct arena *arena, struct bytes namespace, const struct doc *pod)
{
    FOR_EACH (volume, GET(pod, Pod.spec.volumes)) {
        if (TEXT_IS(volume, Volume.configMap.name, BUNDLE) ||
            is_token(search, arena, namespace, GET_TEXT(volume, Volume.secret.secretName))) {
            return true;
        }
        FOR_EACH (source, GET(volume, Volume.projected.sources)) {
            if (TEXT_IS(source, VolumeProjection.configMap.name, BUNDLE) ||
                is_token(
                    search, arena, namespace, GET_TEXT(source, VolumeProjection.secret.name))) {
                return true;
            }
        }
    }
    return false;
}

static bool is_until(struct bytes time, const char *limit)
{
    return time.size > 0 && bytes_compare(time, bytes_of_string(limit)) <= 0;
}

static bool has_older_container(
    const struct search *search, const struct doc *pod, const struct doc *statuses)
{
    const char *limit = is_until(GET_TEXT(pod, Pod.status.startTime), search->published)
                            ? search->refreshed
                            : search->published;

    FOR_EACH (status, statuses) {
        if (is_until(GET_TEXT(status, ContainerStatus.state.running.startedAt), limit)) {
            return true;
        }
    }
    return false;
}

static enum err on_pod_read(void *data, const struct state_record *record, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct search *search = data;
    struct object_key key;
    struct doc pod;

    TRY(decode(record, &arena, &key, &pod, error));
    if (!HAS(&pod, Pod.metadata.deletionTimestamp) &&
        (has_older_container(search, &pod, GET(&pod, Pod.status.containerStatuses)) ||
            has_older_container(search, &pod, GET(&pod, Pod.status.initContainerStatuses))) &&
        mounts_bundle(search, &arena, key.namespace, &pod)) {
        search->on_pod(search->data, &key);
    }
    return ERR_OK;
}

enum err ca_dependents_find_pods(struct console *console, struct bytes ca, ca_dependent_fn on_pod,
    void *data, struct error *error)
{
    AUTO(search_deinit)
    struct search search = {.arena.size_max = ARENA_MAX, .on_pod = on_pod, .data = data};
    struct state_query query = {
        .kind = STATE_QUERY_LIST, .key = object_key_of("", "secrets", "", ""), .limit = PAGE};
    const uint64_t created_ms = authority_created_ms(ca);
    uint8_t seed[SIPHASH_KEY_SIZE];

    if (created_ms == 0) {
        return ERR_OK;
    }
    timestamp_write(created_ms + PUBLISH_MS, search.published);
    timestamp_write(created_ms + REFRESH_MS, search.refreshed);
    env_random(console->env, seed, sizeof seed);
    map_init(&search.tokens, seed, MAP_COUNT_MAX);
    TRY(console_query_read(console, &query, on_secret, &search, error));
    query.key = object_key_of("", "pods", "", "");
    return console_query_read(console, &query, on_pod_read, &search, error);
}

bool ca_dependents_is_kubelet(const struct doc *node)
{
    struct bytes runtime = GET_TEXT(node, Node.status.nodeInfo.containerRuntimeVersion);

    return runtime.size > 0 && !text_begins(runtime, "reckon://");
}
