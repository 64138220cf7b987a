/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node/saved_object.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/client/reflector.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/trace.h"
#include "base/try.h"
#include "schema/tree.h"

enum { RETRY_MS = 5000, ARENA_MAX = 1 << 20, QUERY_MAX = 320 };

struct saved_object {
    struct saved_object_options options;
    struct reflector *reflector;
    struct env_timer *timer; /* Writes the file. */
    struct buffer text;
    bool has_warned;
};

static void on_write_due(void *data)
{
    struct saved_object *saved = data;
    const struct saved_object_options *options = &saved->options;
    struct error error = {0};

    if (data_dir_update(options->env, options->dir, options->file, buffer_bytes(&saved->text),
            &error) != ERR_OK) {
        trace(saved->has_warned ? TRACE_DEBUG : TRACE_WARNING, "agent", "%s", error.text);
        saved->has_warned = true;
        env_timer_start(saved->timer, RETRY_MS, 0);
        return;
    }
    saved->has_warned = false;
    if (options->on_saved != NULL) {
        options->on_saved(options->data);
    }
}

static void schedule_save(struct saved_object *saved, const struct doc *object)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct doc *member = tree_at(object, saved->options.member);
    struct doc doc = doc_object();
    struct tree tree = {.arena = &arena};

    if (!saved->options.on_changed(saved->options.data, object)) {
        return;
    }
    if (member != NULL) {
        tree_set(&tree, &doc, saved->options.member, *member);
    }
    buffer_clear(&saved->text);
    if (tree.err == ERR_OK && doc_json_encode(&doc, DOC_JSON_CANONICAL, &saved->text) == ERR_OK) {
        env_timer_start(saved->timer, 0, 0);
    } else {
        trace(TRACE_WARNING, "agent", "cannot save %s: it is too large", saved->options.name);
        env_timer_stop(saved->timer);
    }
}

static void on_changed(
    void *data, struct bytes key, const struct doc *before, const struct doc *now)
{
    struct saved_object *saved = data;

    (void)key;
    (void)before;
    if (reflector_is_synced(saved->reflector)) {
        schedule_save(saved, now);
    }
}

static void on_synced(void *data)
{
    struct saved_object *saved = data;
    const struct doc *object;
    uint32_t cursor = 0;
    struct bytes key;

    schedule_save(saved, reflector_next(saved->reflector, &cursor, &key, &object) ? object : NULL);
}

enum err saved_object_create(
    const struct saved_object_options *options, struct saved_object **out_saved)
{
    static const struct reflector_hooks hooks = {.on_changed = on_changed, .on_synced = on_synced};
    struct saved_object *saved = calloc(1, sizeof *saved);
    char query[QUERY_MAX];
    const struct reflector_options reflector = {.env = options->env,
        .client = options->client,
        .path = options->path,
        .query = query,
        .hooks = &hooks,
        .data = saved};
    enum err err;

    if (saved == NULL) {
        return ERR_NO_MEMORY;
    }
    saved->options = *options;
    buffer_init(&saved->text, DATA_FILE_SIZE_MAX);
    snprintf(query, sizeof query, "fieldSelector=metadata.name%%3D%s", options->name);
    err = env_timer_create(options->env, on_write_due, saved, &saved->timer);
    if (err == ERR_OK) {
        err = reflector_create(&reflector, &saved->reflector);
    }
    if (err != ERR_OK) {
        saved_object_destroy(&saved);
        return err;
    }
    *out_saved = saved;
    return ERR_OK;
}

void saved_object_destroy(struct saved_object **pointer)
{
    struct saved_object *saved = *pointer;

    *pointer = NULL;
    if (saved != NULL) {
        reflector_destroy(&saved->reflector);
        env_timer_destroy(&saved->timer);
        buffer_deinit(&saved->text);
        free(saved);
    }
}

enum err saved_object_load(
    struct env *env, const char *dir, enum data_file file, struct arena *arena, struct doc *out_doc)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};

    TRY(data_dir_read(env, dir, file, &text, NULL));
    return doc_json_decode(buffer_bytes(&text), arena, out_doc, NULL);
}
