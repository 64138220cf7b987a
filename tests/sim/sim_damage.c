/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/sim_damage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "log/journal_record.h"

enum { FILES_MAX = 64, PATH_SIZE = 64, FILE_SIZE_MAX = 256 << 20 };

enum damage_kind {
    DAMAGE_ENTRY, /* One archived entry of a running server. */
    DAMAGE_NEWEST_RECORD,
    DAMAGE_BIT,
    DAMAGE_LOST_WRITE,
    DAMAGE_MISDIRECTED_WRITE,
    DAMAGE_TRUNCATION,
    DAMAGE_DELETION,
    DAMAGE_OLD_FILE,
    DAMAGE_OLD_DIRECTORY,
    DAMAGE_KINDS
};

static const char *const kind_names[DAMAGE_KINDS] = {"a damaged entry",
    "a flipped bit in the newest record", "a flipped bit", "a lost write", "a misdirected write",
    "a truncated file", "a deleted file", "an old copy of a file", "an old copy of the directory"};

struct file_copy {
    char path[PATH_SIZE];
    struct buffer bytes;
};

struct dir_copy {
    struct file_copy files[FILES_MAX];
    uint32_t count;
};

struct sim_damage {
    struct sim_cluster *cluster;
    struct dir_copy old[SIM_IDS_MAX + 1]; /* By server ID. */
    uint64_t committed[SIM_IDS_MAX + 1];  /* What it must have again to count as repaired. */
    uint64_t terms[SIM_IDS_MAX + 1];
};

static uint64_t chance(const struct sim_damage *damage, uint64_t bound)
{
    return sim_cluster_chance(damage->cluster, bound);
}

/* Zeroes for a server that is down. */
static struct replica_status status_of(const struct sim_server *server)
{
    struct replica_status status = {0};

    if (sim_server_is_usable(server)) {
        replica_status(server->replica, &status);
    }
    return status;
}

/* -- Files ------------------------------------------------------------------------------------- */

static void dir_copy_deinit(struct dir_copy *copy)
{
    for (uint32_t i = 0; i < copy->count; i++) {
        buffer_deinit(&copy->files[i].bytes);
    }
    copy->count = 0;
}

static void add_name(void *data, const char *name)
{
    struct dir_copy *copy = data;

    if (strcmp(name, "archive") == 0 || strcmp(name, "watermark") == 0 ||
        (strncmp(name, "journal-", 8) == 0 && strchr(name, '.') == NULL)) {
        CHECK(copy->count < FILES_MAX);
        snprintf(copy->files[copy->count].path, PATH_SIZE, SIM_DIR "/%s", name);
        buffer_init(&copy->files[copy->count++].bytes, FILE_SIZE_MAX);
    }
}

static void read_dir(struct env *env, struct dir_copy *copy)
{
    dir_copy_deinit(copy);
    CHECK(env_dir_list(env, SIM_DIR, add_name, copy) == ERR_OK);
    for (uint32_t i = 0; i < copy->count; i++) {
        AUTO(env_file_close) struct env_file *file = NULL;
        struct buffer *bytes = &copy->files[i].bytes;
        uint64_t size = 0;
        size_t got = 0;

        CHECK(env_file_open(env, copy->files[i].path, ENV_FILE_READ_ONLY, &file, NULL) == ERR_OK);
        CHECK(env_file_size(file, &size) == ERR_OK);
        CHECK(env_file_read(file, 0, buffer_reserve(bytes, size + 1), size, &got) == ERR_OK);
        buffer_commit(bytes, got);
    }
}

static void write_file(struct env *env, const char *path, struct bytes bytes)
{
    AUTO(env_file_close) struct env_file *file = NULL;

    CHECK(env_file_open(env, path, ENV_FILE_CREATE, &file, NULL) == ERR_OK);
    CHECK(env_file_truncate(file, 0) == ERR_OK);
    CHECK(bytes.size == 0 || env_file_write(file, 0, &bytes, 1) == ERR_OK);
    CHECK(env_file_sync(file) == ERR_OK);
}

/* Empty if the copy does not have the file. */
static struct bytes find_file(const struct dir_copy *copy, const char *path)
{
    for (uint32_t i = 0; i < copy->count; i++) {
        if (strcmp(copy->files[i].path, path) == 0) {
            return buffer_bytes(&copy->files[i].bytes);
        }
    }
    return (struct bytes){0};
}

/* -- Kinds of damage --------------------------------------------------------------------------- */

struct place {
    struct file_copy *file;
    size_t offset;
};

static struct place find_newest_record(struct dir_copy *files)
{
    struct place place = {.file = &files->files[0]};
    uint64_t newest = 0;

    for (uint32_t i = 0; i < files->count; i++) {
        const struct buffer *bytes = &files->files[i].bytes;

        for (size_t at = JOURNAL_BLOCK; at + JOURNAL_BLOCK <= bytes->size; at += JOURNAL_BLOCK) {
            uint64_t sequence = journal_record_head_sequence(bytes->base + at);

            if (sequence > newest) {
                newest = sequence;
                place = (struct place){&files->files[i], at};
            }
        }
    }
    return place;
}

/* Half of the damage hits the last records of the journal, which the archive may lack. */
static struct place choose_place(struct sim_damage *damage, struct dir_copy *files)
{
    struct place place = find_newest_record(files);
    size_t back = chance(damage, 4) * JOURNAL_BLOCK;

    if (chance(damage, 2) == 0 && place.offset >= back) {
        place.offset -= back;
        return place;
    }
    place.file = &files->files[chance(damage, files->count)];
    place.offset = chance(damage, place.file->bytes.size / JOURNAL_BLOCK + 1) * JOURNAL_BLOCK;
    return place;
}

/* Overwrite a block with the one at `offset` of `source`, which is padded with zeroes. */
static void copy_block(struct place place, struct bytes source, size_t offset)
{
    struct buffer *bytes = &place.file->bytes;

    for (size_t i = 0; i < JOURNAL_BLOCK && place.offset + i < bytes->size; i++) {
        bytes->base[place.offset + i] = offset + i < source.size ? source.base[offset + i] : 0;
    }
}

static void change_file(struct sim_damage *damage, struct sim_server *server,
    struct dir_copy *files, enum damage_kind kind)
{
    struct env *env = env_sim_host_env(server->host);
    struct place place =
        kind == DAMAGE_NEWEST_RECORD ? find_newest_record(files) : choose_place(damage, files);
    struct place other = choose_place(damage, files);
    struct bytes old = find_file(&damage->old[server->id], place.file->path);
    struct bytes content = buffer_bytes(&place.file->bytes);
    size_t at = place.offset + chance(damage, 256);

    sim_cluster_say(damage->cluster, "the damage is in %s at byte %zu", place.file->path, at);
    if (kind == DAMAGE_DELETION) {
        CHECK(env_path_remove(env, place.file->path) == ERR_OK);
        return;
    }
    if (kind == DAMAGE_LOST_WRITE) {
        copy_block(place, old, place.offset);
    } else if (kind == DAMAGE_MISDIRECTED_WRITE) {
        copy_block(place, buffer_bytes(&other.file->bytes), other.offset);
    } else if (kind == DAMAGE_OLD_FILE) {
        content = old;
    } else if (at < content.size && kind == DAMAGE_TRUNCATION) {
        content.size = at;
    } else if (at < content.size) {
        place.file->bytes.base[at] ^= (uint8_t)(1u << chance(damage, 8));
    }
    write_file(env, place.file->path, content);
}

static void change_files(
    struct sim_damage *damage, struct sim_server *server, enum damage_kind kind)
{
    AUTO(dir_copy_deinit) struct dir_copy files = {0};
    const struct dir_copy *old = &damage->old[server->id];
    struct env *env = env_sim_host_env(server->host);

    read_dir(env, &files);
    if (kind != DAMAGE_OLD_DIRECTORY) {
        change_file(damage, server, &files, kind);
    } else {
        for (uint32_t i = 0; i < files.count; i++) {
            CHECK(env_path_remove(env, files.files[i].path) == ERR_OK);
        }
        for (uint32_t i = 0; i < old->count; i++) {
            write_file(env, old->files[i].path, buffer_bytes(&old->files[i].bytes));
        }
    }
    CHECK(env_dir_sync(env, SIM_DIR) == ERR_OK);
}

/* After a power cut, a last write that is wholly lost looks like one that never began. */
static void take_down(struct sim_damage *damage, struct sim_server *server, enum damage_kind kind)
{
    bool loses_power = kind == DAMAGE_NEWEST_RECORD || kind == DAMAGE_BIT;
    uint64_t choice = chance(damage, 4);

    env_sim_host_fail_write(server->host, 0);
    env_sim_host_fail_sync(server->host, 0);
    if (choice == 0) {
        sim_server_stop(server);
        return;
    }
    sim_server_crash(server, loses_power && choice > 1 ? ENV_SIM_POWER_LOST : ENV_SIM_KILLED);
    (void)env_sim_host_reboot(server->host);
}

/* -- When damage is safe ----------------------------------------------------------------------- */

bool sim_damage_can_spare(const struct sim_cluster *cluster, const struct sim_server *server)
{
    uint64_t needed = status_of(server).commit_index;

    for (uint32_t i = 0; i < cluster->servers_count; i++) {
        const struct sim_server *other = cluster->servers[i];
        struct replica_status status = status_of(other);

        if (other != server && !other->is_damaged && status.applied_index > 0 &&
            status.stored_index >= needed && !status.is_installing && !status.is_fetching_history &&
            !status.repair.lacks_history) {
            return sim_server_is_usable(server);
        }
    }
    return false;
}

static bool do_others_have_all(const struct sim_cluster *cluster, const struct sim_server *server)
{
    struct replica_status own = status_of(server);

    for (uint32_t i = 0; i < cluster->servers_count; i++) {
        struct replica_status status = status_of(cluster->servers[i]);

        if (status.term != own.term || status.leader_id == 0 ||
            status.applied_index < own.last_index || cluster->servers[i]->is_damaged) {
            return false;
        }
    }
    return true;
}

static bool is_safe(const struct sim_cluster *cluster, const struct sim_server *server)
{
    uint32_t damaged = 1;

    for (uint32_t i = 0; i < cluster->servers_count; i++) {
        damaged += cluster->servers[i]->is_damaged;
    }
    return damaged <= (cluster->options.servers - 1) / 2 && !server->is_damaged &&
           !server->is_full && !server->is_failing && sim_damage_can_spare(cluster, server) &&
           store_repair_state(server->store)->has_peers;
}

bool sim_damage_inflict(struct sim_damage *damage, struct sim_server *server)
{
    struct sim_cluster *cluster = damage->cluster;
    enum damage_kind kind = (enum damage_kind)chance(damage, DAMAGE_KINDS);
    struct dir_copy *old = &damage->old[server->id];
    struct replica_status status = status_of(server);

    if (!is_safe(cluster, server) || store_archived(server->store) == 0) {
        return false;
    }
    if (old->count == 0) {
        read_dir(env_sim_host_env(server->host), old);
        kind = kind >= DAMAGE_OLD_FILE ? DAMAGE_NEWEST_RECORD : kind;
    } else if (do_others_have_all(cluster, server) && chance(damage, 2) == 0) {
        kind = DAMAGE_OLD_DIRECTORY;
    } else if (kind == DAMAGE_OLD_DIRECTORY) {
        kind = DAMAGE_OLD_FILE;
    }
    if (kind == DAMAGE_ENTRY && cluster->server_options.retention_ms < cluster->options.chaos_ms) {
        kind = DAMAGE_BIT; /* The other servers may have dropped the entry. */
    }
    sim_cluster_say(cluster, "server %" PRIu64 " gets %s", server->id, kind_names[kind]);
    cluster->damages++;
    server->is_damaged = true;
    damage->committed[server->id] = status.commit_index;
    damage->terms[server->id] = status.term;
    if (kind == DAMAGE_ENTRY) {
        server->faults.corrupt_index = 1 + chance(damage, store_archived(server->store));
    } else {
        take_down(damage, server, kind);
        change_files(damage, server, kind);
    }
    return true;
}

void sim_damage_tick(struct sim_damage *damage)
{
    for (uint32_t i = 0; i < damage->cluster->servers_count; i++) {
        struct sim_server *server = damage->cluster->servers[i];
        struct replica_status status = status_of(server);

        if (!server->is_damaged || status.leader_id == 0) {
            continue;
        }
        if (server->faults.corrupt_index == 0 && !status.repair.is_damaged &&
            !status.repair.lacks_history && status.term >= damage->terms[server->id] &&
            status.applied_index >= damage->committed[server->id]) {
            sim_cluster_say(damage->cluster, "server %" PRIu64 " is repaired", server->id);
            server->is_damaged = false;
        }
    }
}

struct sim_damage *sim_damage_create(struct sim_cluster *cluster)
{
    struct sim_damage *damage = calloc(1, sizeof *damage);

    CHECK(damage != NULL);
    damage->cluster = cluster;
    return damage;
}

void sim_damage_destroy(struct sim_damage **damage)
{
    for (size_t i = 0; *damage != NULL && i <= SIM_IDS_MAX; i++) {
        dir_copy_deinit(&(*damage)->old[i]);
    }
    free(*damage);
    *damage = NULL;
}
