/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller that deletes a service account token Secret when its account no longer exists or
 * has been recreated with another UID. The API server fills in the token when the Secret is
 * written.
 */
#include "base/text.h"
#include "base/try.h"
#include "base/uuid.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "writer/secret.h"

/* Enqueue only the few Secrets whose annotations name a service account. */
static void enqueue_secret(const struct object *secret, struct reactor_touch *touch)
{
    if (lookup_mentions(secret, "metadata", "annotations", SECRET_ACCOUNT_NAME)) {
        reactor_touch(touch, object_key_encoded(secret));
    }
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_SECRET && change->after != NULL) {
        enqueue_secret(change->after, touch);
    } else if (kind->builtin == KIND_SERVICE_ACCOUNT && change->after == NULL) {
        struct object_key key = lookup_key(change->before);

        lookup_enqueue_found(touch, view, VALUE_INDEX_SECRETS_BY_ACCOUNT, key.namespace, key.name);
    }
}

static bool has_account(
    const struct reactor_input *input, struct bytes namespace, const struct doc *secret)
{
    const struct doc *annotations = GET(secret, Secret.metadata.annotations);
    struct object_key key =
        lookup_key_in(KIND_SERVICE_ACCOUNT, namespace, tree_text(annotations, SECRET_ACCOUNT_NAME));
    const struct object *account = key.name.size == 0 ? NULL : view_get(input->view, &key);
    struct bytes noted = tree_text(annotations, SECRET_ACCOUNT_UID);
    char uid[UUID_TEXT_SIZE + 1];

    if (account == NULL || noted.size == 0) {
        return account != NULL;
    }
    uuid_write(object_uid(account), uid);
    return text_is(noted, uid);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    const struct object *object;
    struct object_key key;
    struct doc secret;

    TRY(lookup_reconciled(input, &key, &secret, &object));
    if (object == NULL || !TEXT_IS(&secret, Secret.type, SECRET_OF_ACCOUNT) ||
        HAS(&secret, Secret.metadata.deletionTimestamp) ||
        has_account(input, key.namespace, &secret)) {
        return ERR_OK;
    }
    return reaction_delete(out_reaction, KIND_SECRET, secret);
}

const struct reactor account_secret_reactor = {.name = "tokens-controller",
    .version = 1,
    .user = "system:kube-controller-manager",
    .on_change = on_change,
    .react = react};
