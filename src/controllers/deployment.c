/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/deployment.h"

#include "base/text.h"
#include "controllers/claims.h"
#include "controllers/deployment_impl.h"
#include "controllers/lookup.h"
#include "controllers/reaction.h"
#include "schema/builtin.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

/* -- What is worth looking at ------------------------------------------------------------------ */

/* A pod that is gone lets a recreation go on. */
static void touch_of_pod(
    struct reactor_touch *touch, const struct view *view, const struct object *pod)
{
    struct object_key key = lookup_key(pod);
    struct object_owner owner;
    const struct object *set;

    if (!object_peek_controller(pod, &owner) || !text_is(owner.kind, "ReplicaSet")) {
        return;
    }
    key.group = bytes_of_string("apps");
    key.resource = bytes_of_string("replicasets");
    key.name = owner.name;
    set = view_get(view, &key);
    if (set != NULL) {
        claims_touch_owner(set, builtin_kind(KIND_DEPLOYMENT), touch);
    }
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_DEPLOYMENT) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_REPLICA_SET) {
        claims_touch(change, builtin_kind(KIND_DEPLOYMENT), view, touch);
    } else if (kind->builtin == KIND_POD && change->after == NULL) {
        touch_of_pod(touch, view, change->before);
    }
}

/* -- The decision ------------------------------------------------------------------------------ */

static struct rolling_amount amount_of(const struct doc *value)
{
    struct rolling_amount amount = {0};
    struct bytes text;
    uint64_t number;

    if (value != NULL && value->type == DOC_INT) {
        amount.value = value->integer < 0           ? 0
                       : value->integer > INT32_MAX ? INT32_MAX
                                                    : (int32_t)value->integer;
    } else if (value != NULL && value->type == DOC_STRING) {
        text = doc_bytes(value);
        amount.is_percent = true;
        if (text.size > 0 && text.base[text.size - 1] == '%' &&
            text_read_uint(bytes_of(text.base, text.size - 1), &number) && number <= INT32_MAX) {
            amount.value = (int32_t)number;
        }
    }
    return amount;
}

static void resolve(struct deployment_pass *pass)
{
    const struct doc *spec = tree_at(&pass->doc, "spec");
    const struct doc *replicas = tree_at(spec, "replicas");

    pass->is_recreate = text_is(tree_text(tree_at(spec, "strategy"), "type"), "Recreate");
    rolling_resolve(&pass->rolling, amount_of(tree_at(spec, "strategy.rollingUpdate.maxSurge")),
        amount_of(tree_at(spec, "strategy.rollingUpdate.maxUnavailable")),
        replicas == NULL ? 1 : (int32_t)tree_int(spec, "replicas"));
    if (pass->is_recreate) {
        pass->rolling.surge = 0;
        pass->rolling.unavailable = 0;
    }
}

static enum err roll(struct deployment_pass *pass)
{
    enum err err = deployment_sets_sync_newest(pass, true);

    if (err != ERR_OK) {
        return err;
    }
    if (rolling_step(&pass->rolling)) {
        err = deployment_sets_end_unavailable(pass);
        deployment_sets_resize(pass);
    } else if (deployment_status_is_complete(pass, tree_at(&pass->doc, "status"))) {
        err = deployment_sets_clean_up(pass);
    }
    deployment_status_sync(pass, true);
    return err;
}

static enum err recreate(struct deployment_pass *pass)
{
    enum err err = deployment_sets_sync_newest(pass, false);

    if (err == ERR_OK && rolling_end_old(&pass->rolling)) {
        deployment_sets_resize(pass);
        deployment_status_sync(pass, true);
        return ERR_OK;
    }
    if (err == ERR_OK && !deployment_sets_have_old_pods(pass)) {
        err = deployment_sets_sync_newest(pass, true);
        if (err == ERR_OK) {
            pass->rolling.sets[pass->rolling.newest].target = pass->rolling.replicas;
            deployment_sets_resize(pass);
        }
        if (err == ERR_OK && deployment_status_is_complete(pass, tree_at(&pass->doc, "status"))) {
            err = deployment_sets_clean_up(pass);
        }
    }
    deployment_status_sync(pass, true);
    return err;
}

/* Paused, or with another number of replicas than before: only the sizes follow. */
static enum err scale(struct deployment_pass *pass, bool is_paused)
{
    enum err err = deployment_sets_sync_newest(pass, false);

    if (err == ERR_OK && rolling_scale(&pass->rolling, pass->is_recreate)) {
        deployment_sets_resize(pass);
    }
    if (err == ERR_OK && is_paused) {
        err = deployment_sets_clean_up(pass);
    }
    deployment_status_sync(pass, false);
    return err;
}

/* A ReplicaSet may not be made, such as for a quota: nothing goes on until it may. */
static void tell_refusal(struct deployment_pass *pass)
{
    struct reactor_event event = {
        .schema = pass->kind, .about = pass->doc, .reason = "ReplicaSetCreateError"};
    struct doc message = tree_format(
        &pass->tree, "Failed to create new replica set: %.*s", TEXT_OF(pass->input->refusal));

    reaction_note(pass->reaction, pass->input->arena, &event, true, "%.*s", (int)message.count,
        message.type == DOC_STRING ? (const char *)message.text : "");
    if (deployment_status_has_deadline(pass)) {
        deployment_status_set(pass, "Progressing", "False", event.reason, message);
    }
}

static enum err decide(struct deployment_pass *pass)
{
    const struct doc *metadata = tree_at(&pass->doc, "metadata");
    const struct doc *spec = tree_at(&pass->doc, "spec");

    if (tree_at(metadata, "deletionTimestamp") != NULL) {
        deployment_status_sync(pass, false);
        return ERR_OK;
    }
    if (pass->input->refusal.size > 0) {
        tell_refusal(pass);
        return ERR_OK;
    }
    deployment_status_pause(pass);
    if (tree_is_true(spec, "paused")) {
        return scale(pass, true);
    }
    if (rolling_is_scaled(&pass->rolling)) {
        return scale(pass, false);
    }
    return pass->is_recreate ? recreate(pass) : roll(pass);
}

/* A selector without requirements selects everything: nothing is done for it. */
static bool selects_all(struct deployment_pass *pass)
{
    const struct doc *selector = tree_at(&pass->doc, "spec.selector");

    if (tree_count(tree_at(selector, "matchLabels")) > 0 ||
        tree_count(tree_at(selector, "matchExpressions")) > 0) {
        return false;
    }
    tree_set(&pass->tree, &pass->status, "observedGeneration",
        doc_int(tree_int(tree_at(&pass->doc, "metadata"), "generation")));
    reaction_note(pass->reaction, pass->input->arena,
        &(struct reactor_event){.schema = pass->kind, .about = pass->doc, .reason = "SelectingAll"},
        true, "This deployment is selecting all pods. A non-empty selector is required.");
    return true;
}

static enum err finish(struct deployment_pass *pass)
{
    const struct doc *before = tree_at(&pass->doc, "status");
    enum err err = pass->tree.err;

    if (err == ERR_OK) {
        err = deployment_sets_decide(pass);
    }
    if (err != ERR_OK ||
        (!pass->is_changed && before != NULL && doc_is_equal(before, &pass->status))) {
        return err;
    }
    tree_set(&pass->tree, &pass->doc, "status", pass->status);
    return pass->tree.err != ERR_OK
               ? pass->tree.err
               : reaction_decide(pass->reaction, DECISION_UPDATE, pass->kind, pass->doc);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct deployment_pass pass = {
        .input = input,
        .reaction = out_reaction,
        .kind = builtin_kind(KIND_DEPLOYMENT),
        .set_kind = builtin_kind(KIND_REPLICA_SET),
    };
    struct object_key key;
    const struct object *object;
    const struct doc *metadata, *status;
    enum err err = object_key_decode(input->key, &key);

    object = err == ERR_OK ? view_get(input->view, &key) : NULL;
    if (object == NULL) {
        return ERR_OK;
    }
    pass.object = object;
    tree_init(&pass.tree, input->arena);
    err = object_doc_of(object, pass.kind, OBJECT_DOC_TYPED, input->arena, &pass.doc);
    if (err != ERR_OK) {
        return err;
    }
    metadata = tree_at(&pass.doc, "metadata");
    pass.uid = tree_text(metadata, "uid");
    pass.name = tree_text(metadata, "name");
    pass.namespace = tree_text(metadata, "namespace");
    status = tree_at(&pass.doc, "status");
    pass.status = status == NULL ? doc_object() : tree_shallow(&pass.tree, status);
    resolve(&pass);
    if (!selects_all(&pass)) {
        err = deployment_sets_collect(&pass);
        /* Those that were adopted or released change first; that is a reason to look again. */
        if (err != ERR_OK || out_reaction->decisions_count > 0) {
            return err;
        }
        err = decide(&pass);
    }
    return err == ERR_OK ? finish(&pass) : err;
}

const struct reactor deployment_reactor = {
    .name = "deployment-controller",
    .version = 3,
    .simulation = REACTOR_JUMPING,
    .on_change = on_change,
    .react = react,
};
