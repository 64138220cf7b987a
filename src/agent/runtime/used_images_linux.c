/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/used_images_linux.h"

#include "agent/images/folder_linux.h"
#include "agent/runtime/runtime_record.h"
#include "base/auto.h"
#include "base/try.h"

enum { LISTING_MAX = 16 << 20 };

struct listing {
    const char *dir; /* The containers' directory. */
    struct arena *arena;
    const char **ids;
    size_t count;
    size_t capacity;
    struct error error;
};

static void add_id(struct listing *listing, const char *id)
{
    const char *copy = (const char *)arena_copy(listing->arena, bytes_of(id, strlen(id) + 1));

    if (listing->count + 1 >= listing->capacity) {
        size_t capacity = listing->capacity == 0 ? 64 : 2 * listing->capacity;
        const char **longer = arena_alloc_array(listing->arena, capacity, sizeof *longer);

        if (longer != NULL && listing->count > 0) {
            memcpy(longer, listing->ids, listing->count * sizeof *longer);
        }
        listing->ids = longer;
        listing->capacity = capacity;
    }
    if (copy == NULL || listing->ids == NULL) {
        (void)error_set(&listing->error, ERR_NO_MEMORY, "out of memory");
        return;
    }
    listing->ids[listing->count++] = copy;
    listing->ids[listing->count] = NULL;
}

/* The images of the container `name`: its own, and those that it has mounted. */
static void add_images_of(void *data, const char *name)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = RUNTIME_RECORD_SIZE_MAX * 4};
    AUTO(buffer_deinit) struct buffer text = {.size_max = RUNTIME_RECORD_SIZE_MAX};
    struct listing *listing = data;
    struct runtime_record record;
    char path[FOLDER_PATH_MAX];
    struct error error = {0};
    enum err err = folder_path(path, &error, "%s/%s/container.json", listing->dir, name);

    if (listing->error.code != ERR_OK || (err == ERR_OK && !folder_has(path))) {
        return; /* The container is partly created or removed. */
    }
    if (err == ERR_OK) {
        err = folder_read(path, &text, &error);
    }
    if (err == ERR_OK) {
        err = runtime_record_decode(buffer_bytes(&text), &arena, &record, &error);
    }
    if (err == ERR_NOT_FOUND || err == ERR_MALFORMED) {
        return; /* The container was just removed, or cannot run anyway. */
    }
    if (err != ERR_OK) {
        listing->error = error;
        return;
    }
    add_id(listing, record.status.image_id);
    for (size_t i = 0; record.images != NULL && record.images[i] != NULL; i++) {
        if (listing->error.code == ERR_OK) {
            add_id(listing, record.images[i]);
        }
    }
}

enum err used_images_list(
    const char *dir, struct arena *arena, const char *const **out_ids, struct error *error)
{
    static const char *const none[] = {NULL};
    char path[FOLDER_PATH_MAX];
    struct listing listing = {.dir = path, .arena = arena};

    TRY(folder_path(path, error, "%s/runtime/containers", dir));
    if (folder_has(path)) {
        TRY(folder_list(path, add_images_of, &listing, error));
    }
    if (listing.error.code != ERR_OK) {
        return error_set(error, listing.error.code, "images in use: %s", listing.error.text);
    }
    *out_ids = listing.count > 0 ? listing.ids : none;
    return ERR_OK;
}

enum err used_images_spare(const char *dir, struct image_store *store, uint64_t now_ms,
    uint64_t bytes_free, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = LISTING_MAX};
    AUTO(folder_close) int alone = -1;
    const char *const *used = NULL;

    TRY(image_store_enter_alone(store, &alone, error));
    TRY(used_images_list(dir, &arena, &used, error));
    return image_store_prune(store, used, now_ms, bytes_free, error);
}
