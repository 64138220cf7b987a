/* SPDX-License-Identifier: Apache-2.0 */
#include "base/library.h"

#include <dlfcn.h>
#include <string.h>

enum err library_load(const char *name, const char *const *functions, size_t count,
    library_function_fn *out_functions, struct error *error)
{
    void *library = dlopen(name, RTLD_LAZY | RTLD_LOCAL);

    if (library == NULL) {
        return error_set(error, ERR_UNSUPPORTED, "a library is missing: %s", dlerror());
    }
    for (size_t i = 0; i < count; i++) {
        if (dlsym(library, functions[i]) == NULL) {
            return error_set(error, ERR_UNSUPPORTED,
                "%s has no %s(): a different version of the library is required", name,
                functions[i]);
        }
    }
    for (size_t i = 0; i < count; i++) {
        void *function = dlsym(library, functions[i]);

        memcpy(&out_functions[i], &function, sizeof function); /* ISO C has no such cast. */
    }
    return ERR_OK;
}
