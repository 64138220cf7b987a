/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_impl.h"

#include <stdio.h>

#include "api/kube_proto.h"
#include "base/auto.h"
#include "state/object_message.h"

enum { MESSAGE_MAX = 32 << 20, VERSION_MAX = 320 };

static enum err append_bytes(struct buffer *out, struct bytes bytes)
{
    return buffer_append(out, bytes.base, bytes.size);
}

static enum err append_message(
    struct exchange *exchange, const char *event, struct object *object, struct buffer *out)
{
    AUTO(protobuf_writer_deinit) struct protobuf_writer made = {0};
    AUTO(protobuf_writer_deinit) struct protobuf_writer head = {0};
    const struct schema_kind *kind = exchange->route.kind;
    struct bytes message;
    char version[VERSION_MAX];
    enum err err;

    protobuf_writer_init(&made, MESSAGE_MAX);
    protobuf_writer_init(&head, MESSAGE_MAX);
    err = object_message(object, kind, &made, &message);
    if (err != ERR_OK) {
        return err;
    }
    if (kind->group[0] != '\0') {
        (void)snprintf(version, sizeof version, "%s/%s", kind->group, kind->version);
    }
    kube_proto_put_envelope(&head,
        bytes_of_string(kind->group[0] == '\0' ? kind->version : version),
        bytes_of_string(kind->kind), message.size);
    if (event != NULL) {
        kube_proto_put_event(&head, event, message.size + KUBE_PROTO_END_SIZE);
    }
    err = head.err;
    if (err == ERR_OK) {
        err = append_bytes(out, protobuf_writer_bytes(&head));
    }
    if (err == ERR_OK) {
        err = append_bytes(out, message);
    }
    return err == ERR_OK ? buffer_append(out, KUBE_PROTO_END, KUBE_PROTO_END_SIZE) : err;
}

enum err exchange_append_kept(
    struct exchange *exchange, const char *event, struct object *object, struct buffer *out)
{
    enum err err = exchange_expose(exchange, object);

    if (err != ERR_OK) {
        return err;
    }
    if (exchange->media.is_protobuf) {
        return append_message(exchange, event, object, out);
    }
    if (event != NULL) {
        err = buffer_append_texts(
            out, (const char *const[]){"{\"type\":\"", event, "\",\"object\":", NULL});
    }
    if (err == ERR_OK) {
        err = exchange_append_typed(exchange, object, out);
    }
    return err == ERR_OK ? append_bytes(out, bytes_of_string(event == NULL ? "\n" : "}\n")) : err;
}
