/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/service_env.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/text.h"
#include "schema/field/field.h"

/* State for generating one Service's variables. */
struct generator {
    struct arena *arena;
    bool (*on_variable)(void *data, struct bytes text);
    void *data;
    struct bytes name; /* The prefix of the variable names. */
    struct bytes address;
    struct bytes host; /* The address, in brackets if it is IPv6. */
};

bool service_env_concerns(const struct doc *service, const struct doc *pod)
{
    const struct doc *metadata = GET(service, Service.metadata);
    const struct doc *links = GET(pod, Pod.spec.enableServiceLinks);
    struct bytes namespace = GET_TEXT(metadata, ObjectMeta.namespace);
    struct bytes address = GET_TEXT(service, Service.spec.clusterIP);

    if (address.size == 0 || text_is(address, "None")) {
        return false;
    }
    return (text_is(namespace, "default") && TEXT_IS(metadata, ObjectMeta.name, "kubernetes")) ||
           ((links == NULL || links->boolean) &&
               bytes_are_equal(namespace, GET_TEXT(pod, Pod.metadata.namespace)));
}

/* Change case and replace dashes: "my-port" becomes "MY_PORT". */
static struct bytes fold(struct arena *arena, struct bytes text, bool is_upper)
{
    struct bytes copy = text_format(arena, "%.*s", TEXT_OF(text));
    uint8_t *characters = arena_copy(arena, copy);

    for (size_t i = 0; characters != NULL && i < copy.size; i++) {
        uint8_t c = characters[i];

        if (is_upper && c >= 'a' && c <= 'z') {
            characters[i] = (uint8_t)(c - 'a' + 'A');
        } else if (!is_upper && c >= 'A' && c <= 'Z') {
            characters[i] = (uint8_t)(c - 'A' + 'a');
        } else if (c == '-') {
            characters[i] = '_';
        }
    }
    return bytes_of(characters, characters == NULL ? 0 : copy.size);
}

/* Emit a variable: the Service's prefix, an underscore and the formatted text. */
__attribute__((format(printf, 2, 3))) static bool emit(
    struct generator *generator, const char *format, ...)
{
    char rest[512];
    va_list arguments;
    struct bytes text;
    int size;

    va_start(arguments, format);
    size = vsnprintf(rest, sizeof rest, format, arguments);
    va_end(arguments);
    text = text_format(generator->arena, "%.*s_%s%c", TEXT_OF(generator->name), rest, '\0');
    return size >= 0 && (size_t)size < sizeof rest && text.size > 0 &&
           generator->on_variable(generator->data, text);
}

static bool add_port(struct generator *generator, const struct doc *port, bool is_first)
{
    long long number = GET_INT(port, ServicePort.port);
    struct bytes name = fold(generator->arena, GET_TEXT(port, ServicePort.name), true);
    struct bytes protocol = fold(generator->arena, GET_TEXT(port, ServicePort.protocol), false);
    char url[128], link[64];

    (void)snprintf(
        url, sizeof url, "%.*s://%.*s:%lld", TEXT_OF(protocol), TEXT_OF(generator->host), number);
    (void)snprintf(
        link, sizeof link, "PORT_%lld_%.*s", number, TEXT_OF(GET_TEXT(port, ServicePort.protocol)));
    return (!is_first ||
               (emit(generator, "SERVICE_PORT=%lld", number) && emit(generator, "PORT=%s", url))) &&
           (name.size == 0 || emit(generator, "SERVICE_PORT_%.*s=%lld", TEXT_OF(name), number)) &&
           emit(generator, "%s=%s", link, url) &&
           emit(generator, "%s_PROTO=%.*s", link, TEXT_OF(protocol)) &&
           emit(generator, "%s_PORT=%lld", link, number) &&
           emit(generator, "%s_ADDR=%.*s", link, TEXT_OF(generator->address));
}

bool service_env_make(const struct doc *service, struct arena *arena,
    bool (*on_variable)(void *data, struct bytes text), void *data)
{
    const struct doc *ports = GET(service, Service.spec.ports);
    struct bytes address = GET_TEXT(service, Service.spec.clusterIP);
    bool is_v6 = address.size > 0 && memchr(address.base, ':', address.size) != NULL;
    struct generator generator = {.arena = arena,
        .on_variable = on_variable,
        .data = data,
        .name = fold(arena, GET_TEXT(service, Service.metadata.name), true),
        .address = address,
        .host = text_format(arena, is_v6 ? "[%.*s]" : "%.*s", TEXT_OF(address))};
    bool is_ok = emit(&generator, "SERVICE_HOST=%.*s", TEXT_OF(address));

    for (uint32_t i = 0; is_ok && i < tree_count(ports); i++) {
        is_ok = add_port(&generator, &ports->elements[i], i == 0);
    }
    return is_ok;
}
