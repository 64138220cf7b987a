/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the parts of a pull.
 *
 * Owner    pull_linux.h.
 */
#ifndef AGENT_IMAGES_PULL_LINUX_IMPL_H
#define AGENT_IMAGES_PULL_LINUX_IMPL_H

#include "agent/images/children/registry_proxy_linux.h"
#include "agent/images/content/image_reader.h"
#include "agent/images/pull_linux.h"

enum { PULL_ATTEMPTS_MAX = 5 };

/* Download threads only read it, except for the beacons. */
struct pull {
    struct image_store *store;
    const struct runtime_image_request *request;
    const struct registry_options *options; /* The caller's. */
    struct registry_options connection;     /* For the current endpoint and credential. */
    struct registry_proxy registry;
    struct reference reference;
    struct arena arena;
    struct image_reader reader;
    struct image_lease lease;
    struct beacon stop;    /* Ends the downloads after a failure. */
    struct beacon written; /* Bytes that this pull has on the disk. */
    struct error *error;
};

/* The download of one layer. */
struct pull_download {
    struct pull *pull;
    struct registry_options options;
    struct registry_proxy registry;
    struct env_task *task;
    size_t place;
    int fd;            /* The verified blob; -1 after a failure, or if the store has the layer. */
    uint64_t check_ms; /* When the free space is checked next. */
    struct error error, space_error;
};

/* `data` is the pull. */
bool pull_is_canceled(void *data);

/* Returns false if the pull is cancelled meanwhile. */
bool pull_wait(struct pull *pull, uint64_t wait_ms);

/* Wait before the next attempt. Returns false if there should be none. */
bool pull_back_off(
    struct pull *pull, const struct registry_proxy *registry, enum err err, unsigned failures);

/* Start downloading a layer on its own thread. The download is zeroed, or was joined. */
void pull_download_start(struct pull_download *download, struct pull *pull, size_t place);

/* Download and unpack the layers that the store lacks. */
MUST_USE enum err pull_layers(struct pull *pull);

/* Check that `bytes` more fit, after pruning the store if necessary. ERR_NO_SPACE. */
MUST_USE enum err pull_space_require(struct pull *pull, uint64_t bytes, struct error *error);

/* Account for bytes that are about to be written; `data` is the pull. With 0, only check
 * whether the pull may go on. ERR_NO_SPACE, ERR_CANCELED. */
MUST_USE enum err pull_space_claim(void *data, uint64_t bytes, struct error *error);

/* Account for bytes without a check. */
void pull_space_add(struct pull *pull, uint64_t bytes);
void pull_space_release(struct pull *pull, uint64_t bytes);

/* The space that a downloaded layer needs when it is unpacked. */
uint64_t pull_space_measure(struct pull *pull, int fd);

/* After ERR_NO_SPACE: remove the pull's data, and report the sizes. */
void pull_space_give_up(struct pull *pull, uint64_t compressed, uint64_t needed);

#endif
