/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The child process that talks to one registry with one credential. It can write no file.
 * registry_proxy_linux.h is the agent's side.
 *
 *   agent: SETTING..., START             child: CHILD_READY, a result
 *   agent: CLONE, with a new channel     child: serves that channel on another thread
 *   agent: a request                     child: [WARNING], [BEGIN, DATA...], [STATUS], a result
 *
 * Heartbeats may come at any time during a request. The agent abandons a request by closing its
 * channel.
 */
#ifndef AGENT_IMAGES_CHILDREN_REGISTRY_CHILD_LINUX_H
#define AGENT_IMAGES_CHILDREN_REGISTRY_CHILD_LINUX_H

#include "agent/images/children/image_child_linux.h"
#include "base/arena.h"

#define REGISTRY_CHILD_NAME "reckon-pull"

enum registry_child_message {
    REGISTRY_CHILD_SETTING = IMAGE_CHILD_FIRST_TYPE, /* Its number (1 byte), and a text. */
    REGISTRY_CHILD_START,
    REGISTRY_CHILD_CLONE,
    /* Requests have a number (8 bytes), and a tag or digest with a NUL. */
    REGISTRY_CHILD_GET_MANIFEST, /* The number is the size limit. */
    REGISTRY_CHILD_GET_CONFIG,   /* The same. */
    REGISTRY_CHILD_FIND_DIGEST,
    REGISTRY_CHILD_GET_BLOB, /* The number is the offset. */
    REGISTRY_CHILD_WARNING,  /* The registry's text. */
    REGISTRY_CHILD_BEGIN,    /* The offset of the data (8 bytes). */
    REGISTRY_CHILD_DATA,
    REGISTRY_CHILD_STATUS, /* Retry-After (8 bytes), and whether it is overloaded (1 byte). */
};

enum { REGISTRY_CHILD_NUMBER_SIZE = 8, REGISTRY_CHILD_STATUS_SIZE = 9 };

/* A setting that is not sent is NULL. */
enum registry_child_setting {
    REGISTRY_CHILD_DOMAIN,
    REGISTRY_CHILD_PATH,
    REGISTRY_CHILD_USER,
    REGISTRY_CHILD_PASSWORD,
    REGISTRY_CHILD_MIRROR_URL,
    REGISTRY_CHILD_UPSTREAM,
    REGISTRY_CHILD_CA_FILE,
    REGISTRY_CHILD_CERT_FILE,
    REGISTRY_CHILD_KEY_FILE,
    REGISTRY_CHILD_SKIPS_VERIFICATION, /* Any text. */
    REGISTRY_CHILD_PLAIN_HTTP,         /* The domain. */
    REGISTRY_CHILD_SETTINGS
};

int registry_child_run(void);

/* The child sees the files for name resolution and the system's CAs. The paths are in `arena`.
 * Sets SSL_CERT_FILE and SSL_CERT_DIR to absolute paths. */
struct confinement registry_child_confinement(struct arena *arena);

#endif
