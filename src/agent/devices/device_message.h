/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The protobuf messages that device plugins (v1beta1) and DRA drivers (v1, v1beta1) send, as
 * documents. Unknown fields are skipped; missing ones are missing in the document.
 *
 * Owner    the arena; nothing points into the message.
 * Thread   any: pure functions.
 */
#ifndef AGENT_DEVICES_DEVICE_MESSAGE_H
#define AGENT_DEVICES_DEVICE_MESSAGE_H

#include "base/doc.h"

enum device_message {
    DEVICE_MESSAGE_REGISTER,   /* {version, endpoint, resource} */
    DEVICE_MESSAGE_OPTIONS,    /* {preStart, preferred} */
    DEVICE_MESSAGE_LIST,       /* {devices: [{id, health}]} */
    DEVICE_MESSAGE_PREFERRED,  /* {containers: [{ids: []}]} */
    DEVICE_MESSAGE_ALLOCATED,  /* {containers: [{envs, mounts, deviceNodes, annotations, cdi}]} */
    DEVICE_MESSAGE_PREPARED,   /* {claims: [{key, value: {devices: [{requests, cdi}], error}}]} */
    DEVICE_MESSAGE_UNPREPARED, /* {claims: [{key, value: {error}}]} */
    DEVICE_MESSAGE_EMPTY,
    DEVICE_MESSAGES
};

/* ERR_MALFORMED, also for a string that is not UTF-8; ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err device_message_decode(
    struct bytes message, enum device_message type, struct arena *arena, struct doc *out_doc);

#endif
