/* SPDX-License-Identifier: Apache-2.0 */
/* The controller that deletes AdmissionSuspensions once they have expired, which records their end
 * in the log. They have no effect after that time, whether or not it has run. */
#include "base/try.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_ADMISSION_SUSPENSION) {
        reactor_touch(touch, change_key(change));
    }
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    const struct object *object;
    struct doc suspension;
    struct object_key key;
    int64_t end_s;

    TRY(lookup_reconciled(input, &key, &suspension, &object));
    if (object == NULL) {
        return ERR_OK;
    }
    end_s = lookup_seconds(GET_TEXT(&suspension, AdmissionSuspension.expirationTimestamp));
    if (end_s > (int64_t)(input->now_ms / 1000)) {
        out_reaction->again_ms = (uint64_t)end_s * 1000;
        return ERR_OK;
    }
    return reaction_delete(out_reaction, KIND_ADMISSION_SUSPENSION, suspension);
}

const struct reactor suspension_expiry_reactor = {.name = "admission-suspension-cleaner",
    .version = 1,
    .is_api_server = true,
    .on_change = on_change,
    .react = react};
