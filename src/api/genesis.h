/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The objects that every cluster has from its beginning: its first namespaces, priority classes,
 * roles, bindings and Services.
 *
 * Thread   any.
 */
#ifndef API_GENESIS_H
#define API_GENESIS_H

#include "base/buffer.h"
#include "base/env.h"
#include "security/seal.h"
#include "state/view.h"

/* What the objects are made with. */
struct genesis_options {
    const char
        *range; /* Of a new cluster: where Services get addresses from; NULL: the usual network. */
    const struct seal_key *root; /* Seals the first key of Secrets (seal_keys.h); NULL: they are not
                                    sealed. */
    bool omits_dns;              /* Create only the Service of the API, as kube-apiserver does. */
};

/* Append the body of a command, salt and operations, that makes what is missing in `view`, and
 * reconciles roles and bindings; nothing where nothing is missing. Each operation expects what it
 * found. Call it again after the command: an object that is refused, for example by a quota, is
 * left out, and gives ERR_FORBIDDEN once nothing else is to be done. ERR_INVALID where the range is
 * none, ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err genesis_command(struct env *env, const struct view *view,
    const struct genesis_options *options, struct buffer *out_body);

/* Whether this is a default object that is to be created again as soon as it is deleted. */
bool genesis_is_needed(const struct object_key *key, unsigned disabled_components);

#endif
