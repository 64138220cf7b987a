/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A log with the writes that Helm 4, Argo CD 3 and Flux 2 make, reduced to the fields that matter.
 *
 * A KEY is "RESOURCE[.GROUP]/[NAMESPACE]/NAME". Each write returns its revision.
 *
 * Owner    the test, through the fixture.
 */
#ifndef SUPPORT_RELEASE_RIG_H
#define SUPPORT_RELEASE_RIG_H

#include "support/history_rig.h"

#define ARGO_CD_USER "system:serviceaccount:argocd:controller"
#define HELM_MARKS(name)                                                                           \
    "annotations: {meta.helm.sh/release-name: " name ", meta.helm.sh/release-namespace: prod}"

extern struct history_rig release_rig;

int release_rig_set_up(void **cmocka_state);
int release_rig_tear_down(void **cmocka_state);

/* Set the author of the next writes: an authenticated user, or on a mirror a field manager, which
 * is NULL if it is unknown. */
void release_rig_as(const char *user, const char *agent);
void release_rig_as_manager(const char *manager);

/* The key's parts point into `key`. */
struct object_key release_rig_key(const char *key);

/* `yaml` is the inside of a flow mapping. */
uint64_t release_rig_put(const char *key, const char *yaml);
uint64_t release_rig_delete(const char *key);

/* Write Helm's record in the namespace "prod". A NULL status deletes it. */
uint64_t release_rig_helm(const char *name, int number, const char *status);

/* The value of the key `release` in a Helm record with this JSON, as a client sends it. */
const char *release_rig_pack(const char *json, bool is_secret);

/* Write a ConfigMap in "prod" that belongs to a Helm release. */
uint64_t release_rig_member(const char *release, const char *name, const char *value);

#endif
