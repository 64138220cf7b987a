/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/reflector.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/map.h"
#include "base/text.h"

struct item {
    char key[REFLECTOR_KEY_MAX];
    struct arena arena;
    struct doc doc;
    uint64_t round; /* Of the list that it was seen in. */
};

struct reflector {
    struct reflector_options options;
    struct list_watch *watch;
    struct map items;
    uint64_t round;
    bool is_synced;
};

static void free_item(struct item *item)
{
    arena_deinit(&item->arena);
    free(item);
}

/* -- The copy ---------------------------------------------------------------------------------- */

static struct bytes text_at(const struct doc *doc, const char *path)
{
    const struct doc *value = doc_lookup(doc, path);

    return value != NULL && value->type == DOC_STRING ? doc_bytes(value) : bytes_of(NULL, 0);
}

static bool make_key(const struct doc *object, char out[REFLECTOR_KEY_MAX])
{
    struct bytes name = text_at(object, "metadata.name");
    struct bytes namespace = text_at(object, "metadata.namespace");
    int size = namespace.size > 0 ? snprintf(out, REFLECTOR_KEY_MAX, "%.*s/%.*s",
                                        TEXT_OF(namespace), TEXT_OF(name))
                                  : snprintf(out, REFLECTOR_KEY_MAX, "%.*s", TEXT_OF(name));

    return name.size > 0 && size > 0 && size < REFLECTOR_KEY_MAX;
}

static void forget(struct reflector *reflector, struct item *item)
{
    (void)map_remove(&reflector->items, bytes_of_string(item->key));
    reflector->options.hooks->on_changed(
        reflector->options.data, bytes_of_string(item->key), &item->doc, NULL);
    free_item(item);
}

/* Take a copy of `object`; tell where it is new or differs. */
static enum err take(struct reflector *reflector, const struct doc *object)
{
    struct item *item = calloc(1, sizeof *item);
    struct item *before;
    enum err err;

    if (item == NULL) {
        return ERR_NO_MEMORY;
    }
    arena_init(&item->arena, REFLECTOR_OBJECT_MAX);
    item->round = reflector->round;
    err = make_key(object, item->key) ? doc_copy(object, &item->arena, &item->doc) : ERR_MALFORMED;
    before = err == ERR_OK ? map_get(&reflector->items, bytes_of_string(item->key)) : NULL;
    if (before != NULL) {
        before->round = reflector->round;
        if (bytes_are_equal(text_at(&before->doc, "metadata.resourceVersion"),
                text_at(object, "metadata.resourceVersion"))) {
            free_item(item);
            return ERR_OK;
        }
    }
    if (err == ERR_OK) {
        err = map_set(&reflector->items, bytes_of_string(item->key), item);
    }
    if (err != ERR_OK) {
        free_item(item);
        return err;
    }
    reflector->options.hooks->on_changed(reflector->options.data, bytes_of_string(item->key),
        before == NULL ? NULL : &before->doc, &item->doc);
    if (before != NULL) {
        free_item(before);
    }
    return ERR_OK;
}

static void take_gone(struct reflector *reflector, const struct doc *object)
{
    char key[REFLECTOR_KEY_MAX];
    struct item *item =
        make_key(object, key) ? map_get(&reflector->items, bytes_of_string(key)) : NULL;

    if (item != NULL) {
        forget(reflector, item);
    }
}

/* Drop what the list did not have. */
static void forget_unseen(struct reflector *reflector)
{
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    while (map_next(&reflector->items, &cursor, &key, &value)) {
        struct item *item = value;
        if (item->round != reflector->round) {
            forget(reflector, item);
        }
    }
}

static void on_list_begun(void *data, struct bytes revision)
{
    (void)revision;
    ((struct reflector *)data)->round++;
}

static enum err on_object(void *data, enum list_watch_event event, const struct doc *object)
{
    if (event != LIST_WATCH_DELETED) {
        return take(data, object);
    }
    take_gone(data, object);
    return ERR_OK;
}

static enum err on_listed(void *data)
{
    struct reflector *reflector = data;

    forget_unseen(reflector);
    if (!reflector->is_synced) {
        reflector->is_synced = true;
        if (reflector->options.hooks->on_synced != NULL) {
            reflector->options.hooks->on_synced(reflector->options.data);
        }
    }
    return ERR_OK;
}

/* -- Life -------------------------------------------------------------------------------------- */

enum err reflector_create(const struct reflector_options *options, struct reflector **out_reflector)
{
    static const struct list_watch_hooks hooks = {
        .on_list_begun = on_list_begun, .on_object = on_object, .on_listed = on_listed};
    struct reflector *reflector = calloc(1, sizeof *reflector);
    const struct list_watch_options watch = {.env = options->env,
        .client = options->client,
        .path = options->path,
        .query = options->query,
        .hooks = &hooks,
        .data = reflector};
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err;

    if (reflector == NULL) {
        return ERR_NO_MEMORY;
    }
    reflector->options = *options;
    env_random(options->env, seed, sizeof seed);
    map_init(&reflector->items, seed, MAP_COUNT_MAX);
    err = list_watch_create(&watch, &reflector->watch);
    if (err != ERR_OK) {
        reflector_destroy(&reflector);
        return err;
    }
    *out_reflector = reflector;
    return ERR_OK;
}

void reflector_destroy(struct reflector **pointer)
{
    struct reflector *reflector = *pointer;
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    *pointer = NULL;
    if (reflector == NULL) {
        return;
    }
    list_watch_destroy(&reflector->watch);
    while (map_next(&reflector->items, &cursor, &key, &value)) {
        (void)map_remove(&reflector->items, key);
        free_item(value);
    }
    map_deinit(&reflector->items);
    free(reflector);
}

const struct doc *reflector_get(const struct reflector *reflector, const char *key)
{
    const struct item *item = map_get(&reflector->items, bytes_of_string(key));

    return item == NULL ? NULL : &item->doc;
}

bool reflector_next(const struct reflector *reflector, uint32_t *cursor, struct bytes *out_key,
    const struct doc **out_object)
{
    void *value;

    if (!map_next(&reflector->items, cursor, out_key, &value)) {
        return false;
    }
    *out_object = &((const struct item *)value)->doc;
    return true;
}

bool reflector_is_synced(const struct reflector *reflector)
{
    return reflector->is_synced;
}
