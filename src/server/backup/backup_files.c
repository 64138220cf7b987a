/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_files.h"

#include "base/auto.h"
#include "base/try.h"

enum err backup_files_read(
    const struct backup_files *files, const struct backup_name *name, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer object = {.size_max = BACKUP_OBJECT_MAX};
    char text[BACKUP_NAME_SIZE];
    enum err err;

    backup_name_write(name, text);
    buffer_clear(out);
    TRY(files->store->ops->get(files->store, text, &object, files->error));
    err = backup_object_decode(files->key, name, buffer_bytes(&object), out);
    return err == ERR_CORRUPT
               ? error_set(files->error, err, "%s/%s is damaged: it fails authentication",
                     files->store->options.url, text)
               : err;
}

enum err backup_files_write(
    const struct backup_files *files, const struct backup_name *name, struct bytes content)
{
    AUTO(buffer_deinit) struct buffer object = {.size_max = BACKUP_OBJECT_MAX};
    char text[BACKUP_NAME_SIZE];
    enum err err = backup_object_encode(files->key, name, content, &object);

    backup_name_write(name, text);
    TRY(err);
    return files->store->ops->put(files->store, text, buffer_bytes(&object), files->error);
}

const struct backup_segment *backup_files_segment(
    const struct backup_history *history, uint64_t index)
{
    const struct backup_segment *found = NULL;

    for (size_t i = 0; i < history->segments_count; i++) {
        const struct backup_segment *segment = &history->segments[i];

        if (segment->name.number > index) {
            return found != NULL ? found : segment;
        }
        if (segment->last >= index && (found == NULL || segment->last > found->last)) {
            found = segment;
        }
    }
    return found;
}
