/* SPDX-License-Identifier: Apache-2.0 */
#include "support/call_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "support/wire_vector.h"

struct call_rig call_rig;

int call_rig_setup(void **cmocka_state)
{
    static const uint8_t uid[OBJECT_UID_SIZE], body[] = {0x80};

    (void)cmocka_state;
    arena_init(&call_rig.arena, 1 << 20);
    call_rig.target = (struct webhook_target){.name = bytes_of_string("inject.example.com"),
        .owner = object_create(&(struct object_parts){.key = bytes_of("\0r\0\0n", 5),
            .uid = uid,
            .created_revision = 7,
            .revision = 7,
            .body = bytes_of(body, sizeof body)})};
    call_rig.content = wire_vector_json("{\"name\":\"a\"}", &call_rig.arena);
    call_rig.request = (struct webhook_request){
        .target = &call_rig.target, .content = &call_rig.content, .operation = "CREATE"};
    return 0;
}

int call_rig_teardown(void **cmocka_state)
{
    (void)cmocka_state;
    webhook_cache_deinit(&call_rig.cache);
    object_unref(call_rig.target.owner);
    arena_deinit(&call_rig.arena);
    return 0;
}

struct webhook_call *call_rig_open(void)
{
    const struct webhook_call *found;
    uint32_t cursor = 0;

    assert_int_equal(webhook_cache_find(&call_rig.cache, &call_rig.request, &found), ERR_PENDING);
    return webhook_cache_next_open(&call_rig.cache, &cursor);
}

bool call_rig_contains(const struct buffer *buffer, const char *text)
{
    return buffer->size > 0 && memmem(buffer->base, buffer->size, text, strlen(text)) != NULL;
}
