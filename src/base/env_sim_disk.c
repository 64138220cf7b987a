/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_sim_disk.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/env_sim_impl.h"

enum { BLOCK_SIZE = 16 * 1024 };

/* Bytes of a file; blocks that are NULL are zeros. */
struct image {
    uint8_t **blocks;
    size_t blocks_count;
    uint64_t size;
};

/* Something that happened to a file's content and is not durable yet. */
struct operation {
    struct list link;
    uint64_t number;
    uint64_t offset; /* The new size, where is_size. */
    bool is_size;
    size_t size;
    uint8_t bytes[];
};

struct inode {
    struct disk *disk;
    struct list link; /* In disk.inodes. */
    uint64_t number;
    size_t refs;
    bool is_dir;
    int locks; /* The number of shared locks, or -1 for the exclusive one. */
    struct image cache;
    struct image durable;
    struct list operations;
};

struct name {
    struct list link;
    struct inode *inode;
    char path[];
};

/* Something that happened to names: `from` goes, `to` comes; one of them may be NULL. */
struct change {
    struct list link;
    uint64_t number;
    char *from;
    char *to;
    struct inode *inode; /* Of `to`. */
};

struct disk {
    uint64_t number; /* Of the last operation. */
    uint64_t inodes_count;
    struct list inodes;
    struct list names; /* As the machine sees them, in byte order of the paths. */
    struct list durable_names;
    struct list changes;
    struct list waits; /* Of struct env_sim_wait. */
};

/* -- Images ---------------------------------------------------------------------------------- */

static void image_deinit(struct image *image)
{
    for (size_t i = 0; i < image->blocks_count; i++) {
        free(image->blocks[i]);
    }
    free(image->blocks);
    *image = (struct image){0};
}

static uint8_t *block_at(struct image *image, size_t index)
{
    if (index >= image->blocks_count) {
        size_t count = index + 1 < 2 * image->blocks_count ? 2 * image->blocks_count : index + 1;

        image->blocks = realloc(image->blocks, count * sizeof image->blocks[0]);
        CHECK(image->blocks != NULL);
        memset(image->blocks + image->blocks_count, 0,
            (count - image->blocks_count) * sizeof image->blocks[0]);
        image->blocks_count = count;
    }
    if (image->blocks[index] == NULL) {
        image->blocks[index] = env_sim_alloc(BLOCK_SIZE);
    }
    return image->blocks[index];
}

static void image_write(struct image *image, uint64_t offset, const uint8_t *base, size_t size)
{
    if (offset + size > image->size) {
        image->size = offset + size;
    }
    while (size > 0) {
        size_t within = (size_t)(offset % BLOCK_SIZE);
        size_t count = BLOCK_SIZE - within < size ? BLOCK_SIZE - within : size;

        memcpy(block_at(image, (size_t)(offset / BLOCK_SIZE)) + within, base, count);
        offset += count;
        base += count;
        size -= count;
    }
}

static size_t image_read(const struct image *image, uint64_t offset, uint8_t *base, size_t size)
{
    size_t done = 0;

    if (offset >= image->size) {
        return 0;
    }
    size = image->size - offset < size ? (size_t)(image->size - offset) : size;
    while (done < size) {
        size_t index = (size_t)((offset + done) / BLOCK_SIZE);
        size_t within = (size_t)((offset + done) % BLOCK_SIZE);
        size_t count = BLOCK_SIZE - within < size - done ? BLOCK_SIZE - within : size - done;

        if (index < image->blocks_count && image->blocks[index] != NULL) {
            memcpy(base + done, image->blocks[index] + within, count);
        } else {
            memset(base + done, 0, count);
        }
        done += count;
    }
    return done;
}

/* Shorter: what is cut off is gone for good, and zeros where the file grows again. */
static void image_set_size(struct image *image, uint64_t size)
{
    for (size_t i = 0; i < image->blocks_count && size < image->size; i++) {
        uint64_t start = (uint64_t)i * BLOCK_SIZE;

        if (image->blocks[i] == NULL) {
            continue;
        }
        if (start >= size) {
            free(image->blocks[i]);
            image->blocks[i] = NULL;
        } else if (size - start < BLOCK_SIZE) {
            memset(image->blocks[i] + (size - start), 0, BLOCK_SIZE - (size_t)(size - start));
        }
    }
    image->size = size;
}

static void image_copy(struct image *to, const struct image *from)
{
    image_deinit(to);
    to->size = from->size;
    for (size_t i = 0; i < from->blocks_count; i++) {
        if (from->blocks[i] != NULL) {
            memcpy(block_at(to, i), from->blocks[i], BLOCK_SIZE);
        }
    }
}

/* -- Inodes ---------------------------------------------------------------------------------- */

static void apply(struct inode *inode, const struct operation *operation)
{
    if (operation->is_size) {
        image_set_size(&inode->durable, operation->offset);
    } else {
        image_write(&inode->durable, operation->offset, operation->bytes, operation->size);
    }
}

static void drop_operations(struct inode *inode)
{
    struct list *link;

    while ((link = list_pop_front(&inode->operations)) != NULL) {
        free(LIST_ITEM(link, struct operation, link));
    }
}

struct inode *env_sim_inode_ref(struct inode *inode)
{
    inode->refs++;
    return inode;
}

void env_sim_inode_unref(struct inode *inode)
{
    if (--inode->refs > 0) {
        return;
    }
    drop_operations(inode);
    list_remove(&inode->link);
    image_deinit(&inode->cache);
    image_deinit(&inode->durable);
    free(inode);
}

bool env_sim_inode_is_dir(const struct inode *inode)
{
    return inode->is_dir;
}

uint64_t env_sim_inode_number(const struct inode *inode)
{
    return inode->number;
}

uint64_t env_sim_inode_size(const struct inode *inode)
{
    return inode->cache.size;
}

bool env_sim_inode_lock(struct inode *inode, bool is_shared)
{
    if (is_shared ? inode->locks < 0 : inode->locks != 0) {
        return false;
    }
    inode->locks += is_shared ? 1 : -1;
    return true;
}

void env_sim_inode_unlock(struct inode *inode)
{
    inode->locks = inode->locks > 0 ? inode->locks - 1 : 0;
}

size_t env_sim_inode_read(const struct inode *inode, uint64_t offset, void *base, size_t size)
{
    return image_read(&inode->cache, offset, base, size);
}

static struct operation *add_operation(struct inode *inode, size_t size)
{
    struct operation *operation = env_sim_alloc(sizeof *operation + size);

    operation->number = ++inode->disk->number;
    operation->size = size;
    list_push_back(&inode->operations, &operation->link);
    return operation;
}

void env_sim_inode_write(struct inode *inode, uint64_t offset, struct bytes bytes)
{
    struct operation *operation;

    if (bytes.size == 0) {
        return;
    }
    operation = add_operation(inode, bytes.size);
    operation->offset = offset;
    memcpy(operation->bytes, bytes.base, bytes.size);
    image_write(&inode->cache, offset, bytes.base, bytes.size);
}

void env_sim_inode_set_size(struct inode *inode, uint64_t size)
{
    struct operation *operation = add_operation(inode, 0);

    operation->is_size = true;
    operation->offset = size;
    image_set_size(&inode->cache, size);
}

uint64_t env_sim_disk_operation(const struct disk *disk)
{
    return disk->number;
}

void env_sim_inode_flush(struct inode *inode, uint64_t until)
{
    while (!list_is_empty(&inode->operations)) {
        struct operation *operation = LIST_ITEM(inode->operations.next, struct operation, link);

        if (operation->number > until) {
            return;
        }
        apply(inode, operation);
        list_remove(&operation->link);
        free(operation);
    }
}

void env_sim_inode_forget(struct inode *inode, struct env_sim *sim)
{
    struct list *next;

    for (struct list *link = inode->operations.next; link != &inode->operations; link = next) {
        next = link->next;
        if (env_sim_random(sim, 2) == 0) {
            list_remove(link);
            free(LIST_ITEM(link, struct operation, link));
        }
    }
}

void env_sim_inode_rot(struct inode *inode, uint64_t offset)
{
    uint8_t byte;

    if (image_read(&inode->cache, offset, &byte, 1) == 1) {
        byte ^= 0x40;
        image_write(&inode->cache, offset, &byte, 1);
    }
    if (image_read(&inode->durable, offset, &byte, 1) == 1) {
        byte ^= 0x40;
        image_write(&inode->durable, offset, &byte, 1);
    }
}

/* -- Names ----------------------------------------------------------------------------------- */

static struct name *find(const struct list *names, const char *path)
{
    for (struct list *link = names->next; link != names; link = link->next) {
        struct name *name = LIST_ITEM(link, struct name, link);

        if (strcmp(name->path, path) == 0) {
            return name;
        }
    }
    return NULL;
}

static void unset(struct list *names, const char *path)
{
    struct name *name = find(names, path);

    if (name != NULL) {
        list_remove(&name->link);
        env_sim_inode_unref(name->inode);
        free(name);
    }
}

static void set(struct list *names, const char *path, struct inode *inode)
{
    size_t size = strlen(path) + 1;
    struct name *name = env_sim_alloc(sizeof *name + size);
    struct list *link;

    memcpy(name->path, path, size);
    name->inode = env_sim_inode_ref(inode);
    unset(names, path);
    for (link = names->next; link != names; link = link->next) {
        if (strcmp(LIST_ITEM(link, struct name, link)->path, path) > 0) {
            break;
        }
    }
    list_push_back(link, &name->link);
}

static void drop_names(struct list *names)
{
    while (!list_is_empty(names)) {
        unset(names, LIST_ITEM(names->next, struct name, link)->path);
    }
}

/* The length of the folder's part of `path`; 0 for what lies at the top. */
static size_t parent_size(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? 0 : (size_t)(slash - path);
}

static bool is_top(const char *path, size_t size)
{
    return size == 0 || (size == 1 && (path[0] == '.' || path[0] == '/'));
}

static bool is_inside(const char *path, const char *dir)
{
    size_t size = parent_size(path);

    if (is_top(dir, strlen(dir))) {
        return is_top(path, size);
    }
    return strlen(dir) == size && memcmp(path, dir, size) == 0;
}

static bool has_parent(const struct list *names, const char *path)
{
    size_t size = parent_size(path);

    if (is_top(path, size)) {
        return true;
    }
    for (struct list *link = names->next; link != names; link = link->next) {
        const struct name *name = LIST_ITEM(link, struct name, link);

        if (name->inode->is_dir && strlen(name->path) == size &&
            memcmp(name->path, path, size) == 0) {
            return true;
        }
    }
    return false;
}

static char *copy_or_null(const char *path)
{
    char *copy = path == NULL ? NULL : strdup(path);

    CHECK((path == NULL) == (copy == NULL));
    return copy;
}

static void add_change(struct disk *disk, const char *from, const char *to, struct inode *inode)
{
    struct change *change = env_sim_alloc(sizeof *change);

    change->number = ++disk->number;
    change->from = copy_or_null(from);
    change->to = copy_or_null(to);
    change->inode = inode == NULL ? NULL : env_sim_inode_ref(inode);
    list_push_back(&disk->changes, &change->link);
}

static void drop_change(struct change *change)
{
    list_remove(&change->link);
    free(change->from);
    free(change->to);
    if (change->inode != NULL) {
        env_sim_inode_unref(change->inode);
    }
    free(change);
}

static void apply_change(struct disk *disk, const struct change *change)
{
    if (change->from != NULL) {
        unset(&disk->durable_names, change->from);
    }
    if (change->to != NULL) {
        set(&disk->durable_names, change->to, change->inode);
    }
}

struct inode *env_sim_disk_find(const struct disk *disk, const char *path)
{
    struct name *name = find(&disk->names, path);

    return name == NULL ? NULL : name->inode;
}

bool env_sim_disk_is_dir(const struct disk *disk, const char *path)
{
    const struct name *name = find(&disk->names, path);

    return is_top(path, strlen(path)) || (name != NULL && name->inode->is_dir);
}

enum err env_sim_disk_make(
    struct disk *disk, const char *path, bool is_dir, struct inode **out_inode)
{
    struct inode *inode;

    if (find(&disk->names, path) != NULL || is_top(path, strlen(path))) {
        return ERR_EXISTS;
    }
    if (!has_parent(&disk->names, path)) {
        return ERR_NOT_FOUND;
    }
    inode = env_sim_alloc(sizeof *inode);
    inode->disk = disk;
    inode->number = ++disk->inodes_count;
    inode->is_dir = is_dir;
    list_init(&inode->operations);
    list_push_back(&disk->inodes, &inode->link);
    set(&disk->names, path, inode);
    add_change(disk, NULL, path, inode);
    *out_inode = inode;
    return ERR_OK;
}

enum err env_sim_disk_rename(struct disk *disk, const char *from, const char *to)
{
    struct name *name = find(&disk->names, from);
    struct inode *inode;

    if (name == NULL || !has_parent(&disk->names, to)) {
        return ERR_NOT_FOUND;
    }
    if (name->inode->is_dir) {
        return ERR_UNSUPPORTED; /* Nothing of ours renames folders. */
    }
    if (env_sim_disk_is_dir(disk, to)) {
        return ERR_IO;
    }
    if (strcmp(from, to) == 0) {
        return ERR_OK;
    }
    inode = env_sim_inode_ref(name->inode);
    unset(&disk->names, from);
    set(&disk->names, to, inode);
    add_change(disk, from, to, inode);
    env_sim_inode_unref(inode);
    return ERR_OK;
}

enum err env_sim_disk_remove(struct disk *disk, const char *path)
{
    if (find(&disk->names, path) == NULL) {
        return ERR_NOT_FOUND;
    }
    for (struct list *link = disk->names.next; link != &disk->names; link = link->next) {
        if (is_inside(LIST_ITEM(link, struct name, link)->path, path)) {
            return ERR_IO;
        }
    }
    unset(&disk->names, path);
    add_change(disk, path, NULL, NULL);
    return ERR_OK;
}

enum err env_sim_disk_list(const struct disk *disk, const char *path,
    void (*on_name)(void *data, const char *name), void *data)
{
    struct list copy;
    struct list *link;

    if (!env_sim_disk_is_dir(disk, path)) {
        return ERR_NOT_FOUND;
    }
    /* The callback may change the names. */
    list_init(&copy);
    for (link = disk->names.next; link != &disk->names; link = link->next) {
        const struct name *name = LIST_ITEM(link, struct name, link);

        if (is_inside(name->path, path)) {
            set(&copy, name->path, name->inode);
        }
    }
    for (link = copy.next; link != &copy; link = link->next) {
        const char *name = LIST_ITEM(link, struct name, link)->path;
        const char *slash = strrchr(name, '/');

        on_name(data, slash == NULL ? name : slash + 1);
    }
    drop_names(&copy);
    return ERR_OK;
}

void env_sim_disk_flush_names(struct disk *disk, const char *path, uint64_t until)
{
    struct list *next;

    for (struct list *link = disk->changes.next; link != &disk->changes; link = next) {
        struct change *change = LIST_ITEM(link, struct change, link);

        next = link->next;
        if (change->number <= until && ((change->from != NULL && is_inside(change->from, path)) ||
                                           (change->to != NULL && is_inside(change->to, path)))) {
            apply_change(disk, change);
            drop_change(change);
        }
    }
}

void env_sim_disk_wait(struct disk *disk, struct env_sim_wait *wait)
{
    list_push_back(&disk->waits, &wait->link);
}

void env_sim_disk_waited(struct env_sim_wait *wait)
{
    list_remove(&wait->link);
    list_init(&wait->link);
}

/* -- Losing power ---------------------------------------------------------------------------- */

/* Sector by sector, as the disk was told to write back or not. */
static void apply_torn(struct inode *inode, const struct operation *operation, struct env_sim *sim)
{
    size_t done = 0;

    while (done < operation->size) {
        uint64_t at = operation->offset + done;
        size_t count = ENV_SIM_SECTOR_SIZE - (size_t)(at % ENV_SIM_SECTOR_SIZE);

        count = count < operation->size - done ? count : operation->size - done;
        if (env_sim_random(sim, 2) == 0) {
            image_write(&inode->durable, at, operation->bytes + done, count);
        }
        done += count;
    }
}

/* Each write is lost, kept, or torn. A sector that several writes touched ends with any one of
 * their versions: the same as if they had been written back in any order. */
static void settle_content(struct inode *inode, struct env_sim *sim)
{
    for (struct list *link = inode->operations.next; link != &inode->operations;
         link = link->next) {
        const struct operation *operation = LIST_ITEM(link, struct operation, link);
        uint64_t fork_random = env_sim_random(sim, 3);

        if (fork_random == 0) {
            apply(inode, operation);
        } else if (fork_random == 1 && !operation->is_size) {
            apply_torn(inode, operation, sim);
        }
    }
    drop_operations(inode);
    image_copy(&inode->cache, &inode->durable);
    inode->locks = 0;
}

static void settle_names(struct disk *disk, struct env_sim *sim)
{
    bool is_ordered = env_sim_random(sim, 2) == 0;
    bool is_over = false;

    while (!list_is_empty(&disk->changes)) {
        struct change *change = LIST_ITEM(disk->changes.next, struct change, link);
        bool is_lost = env_sim_random(sim, 2) == 0;

        /* A journaling file system keeps the first of them; others any. */
        is_over = is_over || (is_ordered && is_lost);
        if (!is_over && !is_lost) {
            apply_change(disk, change);
        }
        drop_change(change);
    }
}

static void drop_late_operations(struct inode *inode, uint64_t until)
{
    while (!list_is_empty(&inode->operations)) {
        struct operation *last = LIST_ITEM(inode->operations.prev, struct operation, link);

        if (last->number <= until) {
            break;
        }
        list_remove(&last->link);
        free(last);
    }
}

/* What would have come behind a flush that did not end. */
static void drop_late(struct disk *disk)
{
    uint64_t until = UINT64_MAX;

    while (!list_is_empty(&disk->waits)) {
        struct env_sim_wait *wait = LIST_ITEM(disk->waits.next, struct env_sim_wait, link);

        until = wait->until < until ? wait->until : until;
        env_sim_disk_waited(wait);
    }
    while (!list_is_empty(&disk->changes) &&
           LIST_ITEM(disk->changes.prev, struct change, link)->number > until) {
        drop_change(LIST_ITEM(disk->changes.prev, struct change, link));
    }
    for (struct list *link = disk->inodes.next; link != &disk->inodes; link = link->next) {
        drop_late_operations(LIST_ITEM(link, struct inode, link), until);
    }
}

void env_sim_disk_lose_power(struct disk *disk, struct env_sim *sim)
{
    drop_late(disk);
    settle_names(disk, sim);
    drop_names(&disk->names);
    /* In byte order a folder stands before what it holds; what has no folder is lost. */
    for (struct list *link = disk->durable_names.next; link != &disk->durable_names;
         link = link->next) {
        const struct name *name = LIST_ITEM(link, struct name, link);

        if (has_parent(&disk->names, name->path)) {
            set(&disk->names, name->path, name->inode);
        }
    }
    drop_names(&disk->durable_names);
    for (struct list *link = disk->names.next; link != &disk->names; link = link->next) {
        const struct name *name = LIST_ITEM(link, struct name, link);

        set(&disk->durable_names, name->path, name->inode);
    }
    for (struct list *link = disk->inodes.next; link != &disk->inodes; link = link->next) {
        settle_content(LIST_ITEM(link, struct inode, link), sim);
    }
}

/* -- The disk -------------------------------------------------------------------------------- */

struct disk *env_sim_disk_create(void)
{
    struct disk *disk = env_sim_alloc(sizeof *disk);

    list_init(&disk->inodes);
    list_init(&disk->names);
    list_init(&disk->durable_names);
    list_init(&disk->changes);
    list_init(&disk->waits);
    return disk;
}

void env_sim_disk_destroy(struct disk *disk)
{
    drop_late(disk);
    while (!list_is_empty(&disk->changes)) {
        drop_change(LIST_ITEM(disk->changes.next, struct change, link));
    }
    drop_names(&disk->names);
    drop_names(&disk->durable_names);
    CHECK(list_is_empty(&disk->inodes));
    free(disk);
}

uint64_t env_sim_disk_used(const struct disk *disk)
{
    uint64_t used = 0;

    for (struct list *link = disk->inodes.next; link != &disk->inodes; link = link->next) {
        used += LIST_ITEM(link, struct inode, link)->cache.size;
    }
    return used;
}

size_t env_sim_disk_unsynced(const struct disk *disk)
{
    size_t count = 0;

    for (struct list *link = disk->inodes.next; link != &disk->inodes; link = link->next) {
        struct inode *inode = LIST_ITEM(link, struct inode, link);

        for (struct list *at = inode->operations.next; at != &inode->operations; at = at->next) {
            count++;
        }
    }
    return count;
}
