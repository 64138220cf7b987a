/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/certificates/revocations.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/client/reflector.h"
#include "base/text.h"
#include "security/credential.h"
#include "security/node_revocation.h"
#include "security/restored_revocation.h"

struct revocations {
    struct reflector *reflector;
    void (*on_revoked)(void *data);
    void *data;
};

static void on_changed(
    void *data, struct bytes key, const struct doc *before, const struct doc *now)
{
    struct revocations *revocations = data;

    (void)key;
    if (before == NULL && now != NULL) {
        revocations->on_revoked(revocations->data);
    }
}

enum err revocations_create(struct env *env, struct api_client *client,
    void (*on_revoked)(void *data), void *data, struct revocations **out_revocations)
{
    static const struct reflector_hooks hooks = {.on_changed = on_changed};
    struct revocations *revocations = calloc(1, sizeof *revocations);
    struct reflector_options options = {.env = env,
        .client = client,
        .path = "/apis/reckon.dev/v1/revocations",
        /* Only the API checks these. */
        .query = "labelSelector=%21" NODE_REVOCATION_LABEL ",%21" RESTORED_REVOCATION_LABEL,
        .hooks = &hooks,
        .data = revocations};
    enum err err;

    if (revocations == NULL) {
        return ERR_NO_MEMORY;
    }
    revocations->on_revoked = on_revoked;
    revocations->data = data;
    err = reflector_create(&options, &revocations->reflector);
    if (err != ERR_OK) {
        free(revocations);
        return err;
    }
    *out_revocations = revocations;
    return ERR_OK;
}

void revocations_destroy(struct revocations **pointer)
{
    struct revocations *revocations = *pointer;

    *pointer = NULL;
    if (revocations != NULL) {
        reflector_destroy(&revocations->reflector);
        free(revocations);
    }
}

static bool is_revoked(void *data, struct bytes id)
{
    const struct revocations *const *revocations = data;
    char key[CREDENTIAL_ID_MAX + 1];

    snprintf(key, sizeof key, "%.*s", TEXT_OF(id));
    return reflector_get((*revocations)->reflector, key) != NULL;
}

bool revocations_has(const struct revocations *revocations, const struct pki_identity *identity)
{
    return revocations != NULL && credential_is_revoked(identity, is_revoked, &revocations);
}
