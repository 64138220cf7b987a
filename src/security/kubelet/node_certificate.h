/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The subject alternative names of an agent's certificate (decision 0261).
 *
 * Thread   any: a pure function.
 */
#ifndef SECURITY_KUBELET_NODE_CERTIFICATE_H
#define SECURITY_KUBELET_NODE_CERTIFICATE_H

#include "base/bytes.h"

/* Every node has this name. No real host can have it (RFC 6761, 6.4). */
#define NODE_CERTIFICATE_NAME "node.reckon.invalid"

/* Whether the PEM certificate lacks that name, or has an IP address other than `address`. Having no
 * address is no reason to renew, because the server has refused it. */
bool node_certificate_is_outdated(struct bytes certificate, const char *address);

#endif
