/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys that a cluster has adopted from another control plane. They are extra PEM blocks in
 * `pki/ca.key`, so they reach joining servers and backups with the CA key
 * (docs/internals/formats/adopted-keys.md).
 *
 * Thread   any: pure functions.
 */
#ifndef SECURITY_ADOPT_KEY_BUNDLE_H
#define SECURITY_ADOPT_KEY_BUNDLE_H

#include "base/buffer.h"
#include "base/error.h"

/* Each part is a PEM block whose content is itself PEM. */
enum key_bundle_part {
    KEY_BUNDLE_CA,              /* A copy of the adopted CA certificates. */
    KEY_BUNDLE_SERVICE_ACCOUNT, /* The key that signs tokens, then keys that only verify. */
    KEY_BUNDLE_FRONT_PROXY_CA,
    KEY_BUNDLE_FRONT_PROXY_KEY
};

/* Append `content` to the bundle as the PEM block for `part`. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err key_bundle_append(
    struct buffer *bundle, enum key_bundle_part part, struct bytes content);

/* Append the content of a part, or nothing if the bundle lacks it. ERR_MALFORMED, ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err key_bundle_decode(struct bytes bundle, enum key_bundle_part part,
    struct buffer *out_content, struct error *error);

/* Whether a PEM block is one of the parts. */
bool key_bundle_is_part(struct bytes block);

#endif
