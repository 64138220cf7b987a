/* SPDX-License-Identifier: Apache-2.0 */
#include "history/releases/undo/release_undo.h"

uint64_t release_undo_previous(const struct release_reader *reader, const struct release *release)
{
    const struct release_reference reference = {.tool = release->tool,
        .namespace = release->namespace,
        .name = release->name,
        .revision = release->first - 1};
    const struct release *previous = NULL;
    struct error error = {0};
    enum err err;

    if (release->tool == GITOPS_NONE || reference.revision == 0 || reader->tree->err != ERR_OK) {
        return 0;
    }
    err = release_finder_resolve(reader->finder, &reference, &previous, &error);
    if (err != ERR_OK && err != ERR_NOT_FOUND && err != ERR_GONE) {
        reader->tree->err = err;
    }
    return err == ERR_OK ? previous->first : 0;
}
