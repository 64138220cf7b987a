/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/validation/validate.h"

void checked_runtime_class(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const identity[] = {"key", "operator", "value", "effect", NULL};
    const struct doc *tolerations = GET(value, RuntimeClass.scheduling.tolerations);

    validate_unique_by(
        validation, tolerations, NESTED_PATH(at, RuntimeClass.scheduling.tolerations), identity);
}
