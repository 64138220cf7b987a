/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The user as which a controller appears to admission policies and webhooks: the one that its
 * counterpart in Kubernetes has.
 *
 * Owner    the caller's storage.
 */
#ifndef CONTROLLERS_CONTROLLER_USER_H
#define CONTROLLERS_CONTROLLER_USER_H

#include "writer/admission/dynamic/admission_request.h"

#define CONTROLLER_USER_MAX 128

/* Storage for the strings of a struct admission_caller. */
struct controller_user {
    char name[CONTROLLER_USER_MAX];
    struct bytes groups[3];
};

struct reactor;

/* The caller for a controller; it points into `user`. */
struct admission_caller controller_user_of(
    struct controller_user *user, const struct reactor *reactor);

/* The same for a name from the log, whose controller may no longer exist. */
struct admission_caller controller_user_init(struct controller_user *user, const char *name);

#endif
