/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/restore/lost_volume.h"

#include <limits.h>
#include <stdio.h>

#include "agent/images/folder_linux.h"
#include "agent/restore/used_volumes.h"
#include "base/auto.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "schema/moment.h"
#include "schema/undeleted_volume.h"

enum { MS_PER_S = 1000, NUMBER_MAX = 32 };

static int64_t created_s(const struct doc *object)
{
    struct moment created;

    /* An undelete resets the timestamp, so the data may be of any age. */
    if (tree_text(GET(object, Object.metadata.annotations), UNDELETED_VOLUME_ANNOTATION).size > 0) {
        return 0;
    }
    return moment_parse(GET_TEXT(object, Object.metadata.creationTimestamp), &created) == ERR_OK
               ? created.seconds
               : INT64_MAX;
}

bool lost_volume_predates(const struct doc *object, uint64_t incarnation)
{
    return created_s(object) < (int64_t)(incarnation / MS_PER_S);
}

struct bytes lost_volume_directory(const struct doc *volume)
{
    struct bytes rest = GET_TEXT(volume, PersistentVolume.spec.local.path), part;

    return text_next(&rest, '/', &part) && text_is(part, "persistent") &&
                   text_next(&rest, '/', &part)
               ? part
               : bytes_of(NULL, 0);
}

/* The agent writes this file before it sends a restored cluster any request. */
uint64_t lost_volume_read_incarnation(struct env *env, const char *data_dir)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    char path[PATH_MAX];
    uint8_t text[NUMBER_MAX];
    struct bytes rest = {.base = text}, line;
    uint64_t number;

    (void)snprintf(path, sizeof path, "%s/incarnation", data_dir);
    return env_file_open(env, path, ENV_FILE_READ_ONLY, &file, NULL) == ERR_OK &&
                   env_file_read(file, 0, text, sizeof text, &rest.size) == ERR_OK &&
                   text_next(&rest, '\n', &line) && text_read_uint(line, &number)
               ? number
               : 0;
}

void lost_volume_note_mount(struct env *env, const char *data_dir, const struct doc *volume)
{
    const struct bytes name = lost_volume_directory(volume);

    if (name.size > 0) {
        used_volumes_add(env, data_dir, name);
    }
}

enum err lost_volume_check(
    struct env *env, const char *data_dir, const struct doc *volume, struct error *error)
{
    struct bytes name = lost_volume_directory(volume);
    char path[PATH_MAX];

    if (name.size == 0) {
        return ERR_OK;
    }
    (void)snprintf(path, sizeof path, "%s/persistent/%.*s", data_dir, TEXT_OF(name));
    if (folder_has(path) ||
        !lost_volume_predates(volume, lost_volume_read_incarnation(env, data_dir)) ||
        used_volumes_excludes(env, data_dir, name, created_s(volume))) {
        return ERR_OK;
    }
    return error_set(error, ERR_GONE,
        "the volume has no data since the cluster was restored: copy its data to %.300s, or create "
        "that directory to start empty",
        path);
}
