/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs CNI plugins for a pod, as containerd does: those of the first file of the configuration
 * directory, which is read again for each pod.
 *
 * DATA/cni/<uid> has what the plugins were given, and their result. It is written before the first
 * plugin runs, so that a pod is removed by the plugins that connected it. If their DEL fails but
 * must not hold the pod, the file moves to DATA/cni/failed/<uid> for cni_retry_deletions().
 *
 * Owner    the caller's storage.
 * Thread   any, one at a time for each pod; calls block.
 * Limit    CNI_TIMEOUT_MS for a plugin, CNI_FILE_MAX bytes of a configuration or result.
 */
#ifndef AGENT_NETWORK_CNI_CNI_LINUX_H
#define AGENT_NETWORK_CNI_CNI_LINUX_H

#include "agent/network/pod_record.h"

#define CNI_CONF_DIR "/etc/cni/net.d"
#define CNI_BIN_DIRS "/opt/cni/bin:/usr/lib/cni"
#define CNI_TIMEOUT_MS 120000
#define CNI_RETRY_SECONDS_MAX (24 * 3600)
#define CNI_RETRY_ROUND_MS 10000
#define CNI_FILE_MAX (1u << 20)

struct cni {
    char state_dir[NETWORK_PATH_MAX], conf_dir[NETWORK_PATH_MAX];
    char bin_dirs[NETWORK_PATH_MAX]; /* Separated by colons. */
};

struct cni_pod {
    char namespace[64], name[254];
};

struct cni_retries {
    uint32_t round_ms; /* The agent's exit waits for a round, so a slow plugin ends it. */
    char last_uid[65]; /* The next round starts after this pod. */
};

/* Touches no file. NULL for the default directories. ERR_TOO_BIG. */
MUST_USE enum err cni_init(struct cni *cni, const char *data_dir, const char *conf_dir,
    const char *bin_dirs, struct error *error);

/* ERR_BUSY, with the reason, while there is no valid configuration or one of its plugins is
 * missing. */
MUST_USE enum err cni_check(const struct cni *cni, struct error *error);

/* Connect the namespace at `netns` and set the addresses of `pod`. After a failure the caller must
 * call cni_delete(). */
MUST_USE enum err cni_add(const struct cni *cni, const struct cni_pod *names, const char *netns,
    struct pod_record *pod, struct error *error);

/* Whether cni_add() was called for the pod, and cni_delete() has not succeeded. */
bool cni_has_pod(const struct cni *cni, const char *pod_uid);

/* Does nothing unless cni_has_pod(). `netns` is "" if the namespace is gone. A failed DEL is left
 * to cni_retry_deletions() if ADD had failed too, or if the configuration has changed since and its
 * DEL succeeds. */
MUST_USE enum err cni_delete(
    const struct cni *cni, const char *pod_uid, const char *netns, struct error *error);

/* Repeat each DEL that cni_delete() has left, unless its pod is connected again. One that still
 * fails after CNI_RETRY_SECONDS_MAX is given up. It may run beside all other calls. A round that
 * takes too long ends early, and the next one goes on from there. */
void cni_retry_deletions(const struct cni *cni, struct cni_retries *retries);

#endif
