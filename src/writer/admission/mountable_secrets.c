/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/mountable_secrets.h"

#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/places.h"
#include "schema/pod/pod_references.h"
#include "state/object_doc.h"
#include "state/view_resource.h"

#define ANNOTATION "kubernetes.io/enforce-mountable-secrets"

struct secret_check {
    struct places allowed;
    const char *use;      /* How the first refused Secret is used, or NULL. */
    struct bytes refused; /* Its name. */
};

/* Returns whether the pod's ServiceAccount exists and restricts Secrets. */
static bool read_account(
    struct tree *tree, const struct view *view, const struct doc *pod, struct doc *out_account)
{
    struct bytes name = GET_TEXT(pod, Pod.spec.serviceAccountName);
    const struct object *account = name.size == 0
                                       ? NULL
                                       : view_get_named(view, "", "serviceaccounts",
                                             GET_TEXT(pod, Pod.metadata.namespace), name);
    bool is_enforced = false;

    if (account == NULL || tree->err != ERR_OK ||
        memmem(object_body(account).base, object_body(account).size, ANNOTATION,
            sizeof ANNOTATION - 1) == NULL) {
        return false;
    }
    tree->err =
        object_doc_of(account, builtin_kind(KIND_SERVICE_ACCOUNT), 0, tree->arena, out_account);
    return tree->err == ERR_OK &&
           text_read_bool(tree_text(GET(out_account, Object.metadata.annotations), ANNOTATION),
               &is_enforced) &&
           is_enforced;
}

static void check_name(struct secret_check *check, const char *use, struct bytes name)
{
    if (check->use == NULL && name.size > 0 && places_first(&check->allowed, name) == PLACES_NONE) {
        check->use = use;
        check->refused = name;
    }
}

static void check_reference(void *data, const struct pod_reference *reference)
{
    static const char *const uses[POD_USE_OTHER + 1] = {[POD_USE_VARIABLE] = "a variable",
        [POD_USE_ENV_FROM] = "envFrom",
        [POD_USE_VOLUME] = "a volume"};

    if (reference->is_secret && uses[reference->use] != NULL) {
        check_name(data, uses[reference->use], reference->name);
    }
}

static void check_containers(struct secret_check *check, const struct doc *containers)
{
    FOR_EACH (container, containers) {
        pod_references_of_env(container, check_reference, check);
    }
}

struct bytes mountable_secrets_check(
    struct tree *tree, const struct view *view, const struct doc *pod, const struct doc *old)
{
    const struct doc *ephemeral = GET_LIST(pod, Pod.spec.ephemeralContainers);
    struct secret_check check = {0};
    struct doc account, why;

    if ((old != NULL && tree_count(ephemeral) == GET_COUNT(old, Pod.spec.ephemeralContainers)) ||
        !read_account(tree, view, pod, &account)) {
        return bytes_of(NULL, 0);
    }
    check.allowed = places_of_member(tree, GET(&account, ServiceAccount.secrets), "name");
    check_containers(&check, ephemeral);
    if (old == NULL) {
        pod_references_of_volumes(GET(pod, Pod.spec), check_reference, &check);
        check_containers(&check, GET_LIST(pod, Pod.spec.initContainers));
        check_containers(&check, GET_LIST(pod, Pod.spec.containers));
        check.allowed =
            places_of_member(tree, GET(&account, ServiceAccount.imagePullSecrets), "name");
        FOR_EACH (secret, GET_LIST(pod, Pod.spec.imagePullSecrets)) {
            check_name(&check, "imagePullSecrets", GET_TEXT(secret, LocalObjectReference.name));
        }
    }
    if (check.use == NULL) {
        return bytes_of(NULL, 0);
    }
    why = tree_format(tree,
        "the Secret \"%.*s\" in %s is not allowed, because the service account %.*s has " ANNOTATION
        " and does not list it",
        TEXT_OF(check.refused), check.use, TEXT_OF(GET_TEXT(pod, Pod.spec.serviceAccountName)));
    return tree->err == ERR_OK ? doc_bytes(&why) : bytes_of(NULL, 0);
}
