/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/internal_form.h"
#include "schema/validation/validate.h"

/* Validate minAvailable. Its conflict with maxUnavailable is reported here too, because Kubernetes
 * lists that error first and minAvailable is the first field. */
void checked_budget_available(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *spec = GET(validation->object, PodDisruptionBudget.spec);
    int64_t share;

    if (value != NULL && HAS(spec, PodDisruptionBudgetSpec.maxUnavailable)) {
        struct doc shown = internal_form(&validation->tree,
            schema_struct_find("io.k8s.api.policy.v1.PodDisruptionBudgetSpec"), spec);

        issues_invalid_form(validation->issues, PATH_TO(NULL, Object.spec), &shown,
            "minAvailable and maxUnavailable cannot be both set");
    }
    (void)validate_int_or_percent(validation, value, at, &share);
}

void checked_budget_unavailable(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    int64_t share;

    (void)validate_int_or_percent(validation, value, at, &share);
}
