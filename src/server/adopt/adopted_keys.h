/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates a cluster's keys from those of an existing control plane, so that its certificates and
 * tokens stay valid.
 *
 * Thread   any; blocking.
 * Promise  the keys for Secrets, backups and checkpoints derive from a new root key, never from an
 *          adopted one.
 */
#ifndef SERVER_ADOPT_ADOPTED_KEYS_H
#define SERVER_ADOPT_ADOPTED_KEYS_H

#include "server/authority.h"

/* The files that adopted_keys_load() may read. NULL ends the list. */
extern const char *const adopted_keys_file_names[];

/* Fill an empty `authority` from a directory in kubeadm's layout: ca.crt and ca.key, and, if
 * present, sa.key, sa.pub, front-proxy-ca.crt and front-proxy-ca.key. The error names the file. */
MUST_USE enum err adopted_keys_load(
    struct env *env, const char *pki_dir, struct authority *authority, struct error *error);

#endif
