/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/service_sandbox.h"

#include <string.h>

enum err service_sandbox_check(const char *path, struct error *error)
{
    static const char *const hidden[] = {"/tmp", "/var/tmp", "/home", "/root", "/run/user"};

    for (size_t i = 0; i < sizeof hidden / sizeof hidden[0]; i++) {
        size_t size = strlen(hidden[i]);

        if (strncmp(path, hidden[i], size) == 0 && (path[size] == '/' || path[size] == '\0')) {
            return error_set(error, ERR_INVALID,
                "systemd hides %s from the server; choose a directory elsewhere", hidden[i]);
        }
    }
    return ERR_OK;
}
