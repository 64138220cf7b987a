/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/host_list.h"

#include <string.h>

enum err host_list_read(struct host_list *list, struct bytes text, struct error *error)
{
    char *rest = NULL;

    *list = (struct host_list){0};
    if (text.size >= sizeof list->text) {
        return error_set(
            error, ERR_TOO_BIG, "the host list is longer than %zu bytes", sizeof list->text - 1);
    }
    if (text.size > 0) {
        memcpy(list->text, text.base, text.size);
    }
    for (char *at = strtok_r(list->text, ",\n", &rest); at != NULL;
         at = strtok_r(NULL, ",\n", &rest)) {
        if (list->count == HOST_LIST_MAX) {
            return error_set(error, ERR_TOO_MANY, "the list has more than %d hosts", HOST_LIST_MAX);
        }
        list->items[list->count++] = at;
    }
    return ERR_OK;
}
