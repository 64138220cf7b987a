/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An API server on virtual time, with the namespace "one" and a fake webhook server.
 *
 * Owner    the cmocka fixtures below; any failure in here fails the running test.
 */
#ifndef SUPPORT_WEBHOOK_RIG_H
#define SUPPORT_WEBHOOK_RIG_H

#include "support/api_rig.h"
#include "support/fake_webhook.h"

struct webhook_rig {
    struct api_rig api;
    struct fake_webhook server;
    struct arena arena;
};

extern struct webhook_rig webhook_rig;

int webhook_rig_setup(void **cmocka_state);
int webhook_rig_teardown(void **cmocka_state);

/* The response must have `code` and contain `expected`. */
void webhook_rig_request(
    const char *method, const char *path, struct bytes yaml, unsigned code, const char *expected);

#endif
