/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A stand-in for a compromised child of the agent: a channel on which given bytes have arrived.
 */
#ifndef SUPPORT_CONFINEMENT_SCRIPTED_CHILD_H
#define SUPPORT_CONFINEMENT_SCRIPTED_CHILD_H

#include "agent/images/children/image_child_linux.h"

/* The content is a string literal. */
#define SCRIPTED(type, content)                                                                    \
    {                                                                                              \
        type, content, sizeof(content) - 1                                                         \
    }
#define SCRIPTED_SUCCESS SCRIPTED(IMAGE_CHILD_RESULT, "\0")
#define SCRIPTED_REFUSAL "the process fake sent an invalid message and was killed"

/* A script ends with a zeroed message. */
struct scripted_message {
    uint8_t type;
    const char *content;
    size_t size;
};

struct scripted_child {
    struct image_child child; /* The agent's end. Its name is "fake". */
    int peer;
};

/* Nothing follows the script or the bytes. */
struct scripted_child scripted_child_of(const struct scripted_message *script);
struct scripted_child scripted_child_of_bytes(struct bytes bytes);

void scripted_child_deinit(struct scripted_child *scripted);

#endif
