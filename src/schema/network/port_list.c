/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/network/port_list.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"

static const char *const names[PORT_PROTOCOLS] = {"TCP", "UDP", "SCTP"};

uint32_t port_list_key(struct bytes protocol, int64_t number)
{
    if (text_is(protocol, names[PORT_UDP])) {
        return PORT_LIST_KEY(PORT_UDP, number);
    }
    return PORT_LIST_KEY(text_is(protocol, names[PORT_SCTP]) ? PORT_SCTP : PORT_TCP, number);
}

uint32_t port_list_service_key(const struct doc *port)
{
    return port_list_key(GET_TEXT(port, ServicePort.protocol), GET_INT(port, ServicePort.port));
}

/* Split `text` at the first `separator`. Without one, both parts are the whole text. */
static bool split(struct bytes text, char separator, struct bytes *out_head, struct bytes *out_tail)
{
    const uint8_t *at = text.size == 0 ? NULL : memchr(text.base, separator, text.size);

    *out_head = at == NULL ? text : bytes_of(text.base, (size_t)(at - text.base));
    *out_tail = at == NULL ? text : bytes_of(at + 1, text.size - out_head->size - 1);
    return at != NULL;
}

bool port_list_each(struct bytes list, void (*on_key)(void *data, uint32_t key), void *data)
{
    struct bytes item, numbers, name, from, to;

    while (text_next(&list, ',', &item)) {
        bool has_protocol = split(text_trim(item), '/', &numbers, &name);
        uint32_t protocol = port_list_key(name, 0) >> 16;
        uint32_t end = has_protocol ? protocol + 1 : PORT_PROTOCOLS;
        uint64_t first, last;

        (void)split(numbers, '-', &from, &to);
        if ((has_protocol && !text_is(name, names[protocol])) || !text_read_uint(from, &first) ||
            !text_read_uint(to, &last) || first == 0 || first > last || last > UINT16_MAX) {
            return false;
        }
        for (; protocol < end && on_key != NULL; protocol++) {
            for (uint64_t number = first; number <= last; number++) {
                on_key(data, PORT_LIST_KEY(protocol, number));
            }
        }
    }
    return true;
}

static int compare_keys(const void *a, const void *b)
{
    return (int)*(const uint32_t *)a - (int)*(const uint32_t *)b;
}

struct bytes port_list_format(struct arena *arena, uint32_t *keys, uint32_t count)
{
    const size_t room = (size_t)count * sizeof "65535/SCTP" + 1;
    char *text = arena_alloc_array(arena, room, 1);
    size_t size = 0;

    if (text == NULL || count == 0) {
        return bytes_of(text, 0);
    }
    qsort(keys, count, sizeof *keys, compare_keys);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t first = keys[i];

        while (i + 1 < count && keys[i + 1] - keys[i] <= 1 && keys[i + 1] >> 16 == first >> 16) {
            i++;
        }
        size += (size_t)snprintf(&text[size], room - size, "%u", (uint16_t)first);
        if (keys[i] != first) {
            size += (size_t)snprintf(&text[size], room - size, "-%u", (uint16_t)keys[i]);
        }
        size += (size_t)snprintf(&text[size], room - size, "/%s,", names[first >> 16]);
    }
    return bytes_of(text, size - 1);
}

bool port_list_find_held(const struct doc *conditions, struct bytes *out_list)
{
    const struct doc *condition = condition_find_in(conditions, PORT_LIST_CONDITION);
    const struct bytes message = GET_TEXT(condition, Condition.message);
    const size_t size = strlen(PORT_LIST_HELD);
    const uint8_t *at =
        message.size == 0 ? NULL : memmem(message.base, message.size, PORT_LIST_HELD, size);

    *out_list = at == NULL ? bytes_of(NULL, 0)
                           : bytes_of(at + size, message.size - (size_t)(at - message.base) - size);
    return condition != NULL;
}

static void set_bit(void *data, uint32_t key)
{
    port_bitmap_set(data, key);
}

void port_bitmap_add(struct port_bitmap *bitmap, struct bytes list)
{
    (void)port_list_each(list, set_bit, bitmap);
}

void port_list_of_pod(const struct doc *pod,
    void (*on_port)(void *data, const struct ip *ip, uint32_t key), void *data)
{
    const struct doc *lists[] = {GET(pod, Pod.spec.containers), GET(pod, Pod.spec.initContainers)};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        FOR_EACH (container, lists[i]) {
            FOR_EACH (port, GET_LIST(container, Container.ports)) {
                const int64_t number = GET_INT(port, ContainerPort.hostPort);
                struct ip ip;
                bool has_ip = ip_read(GET_TEXT(port, ContainerPort.hostIP), &ip) &&
                              ip_compare(&ip, &(struct ip){.size = ip.size}) != 0;

                if (number > 0) {
                    on_port(data, has_ip ? &ip : NULL,
                        port_list_key(GET_TEXT(port, ContainerPort.protocol), number));
                }
            }
        }
    }
}
