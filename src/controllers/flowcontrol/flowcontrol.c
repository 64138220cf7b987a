/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller of API Priority and Fairness: maintains the default FlowSchemas and priority
 * levels, and reports in each FlowSchema whether its priority level exists.
 */
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/roster.h"
#include "controllers/status/status_condition.h"
#include "schema/field/field.h"
#include "schema/groups/flowcontrol/flowcontrol_defaults.h"
#include "state/level.h"

#define DEFAULTS_KEY "flowcontrol defaults"
#define AUTOUPDATE "apf.kubernetes.io/autoupdate-spec"

enum { LEVEL_POLL_MS = 10000 };

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    const struct object *object = change->after != NULL ? change->after : change->before;

    if (kind->builtin == KIND_FLOW_SCHEMA) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_PRIORITY_LEVEL_CONFIGURATION) {
        lookup_enqueue_list(touch, view, KIND_FLOW_SCHEMA, bytes_of(NULL, 0));
    } else if (kind->builtin != KIND_NAMESPACE ||
               !text_is(lookup_key(object).name, "kube-system")) {
        /* Ignore other objects. kube-system is let through because it always exists, so a new
         * leader's resync always reconciles the defaults. */
        return;
    }
    reactor_touch(touch, bytes_of_string(DEFAULTS_KEY));
}

static void set_dangling(
    const struct reactor_input *input, struct tree *tree, struct doc *schema, bool is_missing)
{
    struct bytes level = GET_TEXT(schema, FlowSchema.spec.priorityLevelConfiguration.name);
    const struct status_condition condition = {.type = "Dangling",
        .is_true = is_missing,
        .reason = is_missing ? "NotFound" : "Found",
        .message = tree_format(tree, "the PriorityLevelConfiguration \"%.*s\" %s", TEXT_OF(level),
            is_missing ? "does not exist" : "exists")};

    status_condition_set(input, tree, schema, &condition);
}

/* -- Default objects --------------------------------------------------------------------------- */

/* Whether the spec is the server's to maintain. A user takes it over by setting the annotation to
 * "false", or by editing an object that has none. */
static bool is_maintained(const struct doc *object)
{
    const struct doc *metadata = GET(object, Object.metadata);
    bool is_enabled = GET_INT(metadata, ObjectMeta.generation) == 1;

    (void)text_read_bool(tree_text(GET(metadata, ObjectMeta.annotations), AUTOUPDATE), &is_enabled);
    return is_enabled;
}

static enum err sync_default(const struct reactor_input *input, struct tree *tree,
    const struct flowcontrol_default *desired, struct reaction *reaction)
{
    struct object_key key = lookup_cluster_key(desired->kind, bytes_of_string(desired->name));
    struct doc doc, metadata = doc_object(), annotations = doc_object();
    struct doc spec = flowcontrol_defaults_spec(tree, desired);
    const struct object *object;

    TRY(lookup_object(input, &key, &doc, &object));
    /* Existing mandatory objects need no update, because validation rejects changes to their
     * specs. */
    if (object != NULL && (flowcontrol_defaults_is_mandatory(key.name) || !is_maintained(&doc) ||
                              doc_is_equal(GET(&doc, Object.spec), &spec))) {
        return ERR_OK;
    }
    if (object == NULL) {
        doc = doc_object();
        tree_set(tree, &annotations, AUTOUPDATE, doc_text("true"));
        SET_FIELD(tree, &metadata, ObjectMeta.name, doc_string(key.name));
        SET_FIELD(tree, &metadata, ObjectMeta.annotations, annotations);
        SET_FIELD(tree, &doc, Object.metadata, metadata);
    }
    SET_FIELD(tree, &doc, Object.spec, spec);
    if (desired->kind == KIND_FLOW_SCHEMA) {
        set_dangling(input, tree, &doc, false);
    }
    return reaction_write(reaction, tree, desired->kind, doc, object == NULL);
}

static enum err sync_defaults(
    const struct reactor_input *input, struct tree *tree, struct reaction *reaction)
{
    if (view_level(input->view) < LEVEL_PRODUCTION) {
        reaction->again_ms = input->now_ms + LEVEL_POLL_MS;
        return ERR_OK;
    }
    for (size_t i = 0; i < FLOWCONTROL_DEFAULTS_COUNT; i++) {
        TRY(sync_default(input, tree, &flowcontrol_defaults[i], reaction));
    }
    return ERR_OK;
}

/* -- Status ------------------------------------------------------------------------------------ */

static enum err write_status(
    const struct reactor_input *input, struct tree *tree, struct reaction *reaction)
{
    const struct object *object;
    struct object_key key;
    struct doc schema;

    TRY(lookup_reconciled(input, &key, &schema, &object));
    if (object == NULL) {
        return ERR_OK;
    }
    key = lookup_cluster_key(KIND_PRIORITY_LEVEL_CONFIGURATION,
        GET_TEXT(&schema, FlowSchema.spec.priorityLevelConfiguration.name));
    set_dangling(input, tree, &schema, view_get(input->view, &key) == NULL);
    return reaction_update(reaction, tree, KIND_FLOW_SCHEMA, schema);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct tree tree = {.arena = input->arena};

    return text_is(input->key, DEFAULTS_KEY) ? sync_defaults(input, &tree, out_reaction)
                                             : write_status(input, &tree, out_reaction);
}

const struct reactor flowcontrol_reactor = {.name = "flowcontrol-controller",
    .version = 1,
    .user = REACTOR_API_SERVER_USER,
    .is_api_server = true,
    .on_change = on_change,
    .react = react};
