/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/devices/device_message.h"

#include "base/protobuf.h"
#include "base/utf8.h"
#include "schema/tree.h"

enum { DEPTH_MAX = 4 };
enum form { TEXT, FLAG, TEXTS, MESSAGE, MESSAGES };

/* Describes one protobuf field. An array of these, terminated by field number 0, describes a
 * message. */
struct field {
    unsigned number;
    enum form form;
    const char *name;
    const struct field *inner;
};

static const struct field registration[] = {
    {1, TEXT, "version", NULL}, {2, TEXT, "endpoint", NULL}, {3, TEXT, "resource", NULL}, {0}};
static const struct field options[] = {
    {1, FLAG, "preStart", NULL}, {2, FLAG, "preferred", NULL}, {0}};
static const struct field device[] = {{1, TEXT, "id", NULL}, {2, TEXT, "health", NULL}, {0}};
static const struct field list[] = {{1, MESSAGES, "devices", device}, {0}};
static const struct field preference[] = {{1, TEXTS, "ids", NULL}, {0}};
static const struct field preferred[] = {{1, MESSAGES, "containers", preference}, {0}};
static const struct field pair[] = {{1, TEXT, "key", NULL}, {2, TEXT, "value", NULL}, {0}};
static const struct field mount[] = {{1, TEXT, "containerPath", NULL}, {2, TEXT, "hostPath", NULL},
    {3, FLAG, "readOnly", NULL}, {0}};
static const struct field node[] = {
    {1, TEXT, "path", NULL}, {2, TEXT, "hostPath", NULL}, {3, TEXT, "permissions", NULL}, {0}};
static const struct field cdi_device[] = {{1, TEXT, "name", NULL}, {0}};
static const struct field allocation[] = {{1, MESSAGES, "envs", pair},
    {2, MESSAGES, "mounts", mount}, {3, MESSAGES, "deviceNodes", node},
    {4, MESSAGES, "annotations", pair}, {5, MESSAGES, "cdi", cdi_device}, {0}};
static const struct field allocated[] = {{1, MESSAGES, "containers", allocation}, {0}};
static const struct field prepared_device[] = {
    {1, TEXTS, "requests", NULL}, {4, TEXTS, "cdi", NULL}, {0}};
static const struct field preparation[] = {
    {1, MESSAGES, "devices", prepared_device}, {2, TEXT, "error", NULL}, {0}};
static const struct field prepared_claim[] = {
    {1, TEXT, "key", NULL}, {2, MESSAGE, "value", preparation}, {0}};
static const struct field prepared[] = {{1, MESSAGES, "claims", prepared_claim}, {0}};
static const struct field outcome[] = {{1, TEXT, "error", NULL}, {0}};
static const struct field unprepared_claim[] = {
    {1, TEXT, "key", NULL}, {2, MESSAGE, "value", outcome}, {0}};
static const struct field unprepared[] = {{1, MESSAGES, "claims", unprepared_claim}, {0}};
static const struct field empty[] = {{0}};

static const struct field *const messages[DEVICE_MESSAGES] = {
    registration, options, list, preferred, allocated, prepared, unprepared, empty};

/* A message that is being read. */
struct frame {
    const struct field *parent;
    const struct field *fields;
    struct bytes rest;
    struct doc doc;
};

static void store(struct tree *tree, struct doc *doc, const struct field *field, struct doc value)
{
    if (field->form != TEXTS && field->form != MESSAGES) {
        tree_set(tree, doc, field->name, value);
        return;
    }
    if (tree_member(doc, field->name) == NULL) {
        tree_set(tree, doc, field->name, doc_array());
    }
    if (tree->err == ERR_OK) {
        tree_append(tree, tree_member(doc, field->name), value);
    }
}

/* Read one field of `*top`, which moves to the next frame if the field is a message. */
static enum err read_field(struct tree *tree, struct frame **top)
{
    const struct field *field = (*top)->fields;
    struct protobuf_item item;

    if (protobuf_read(&(*top)->rest, &item) != ERR_OK) {
        return ERR_MALFORMED;
    }
    while (field->number != 0 && field->number != item.number) {
        field++;
    }
    if (field->number == 0) {
        return ERR_OK;
    }
    if (item.wire != (field->form == FLAG ? PROTOBUF_VARINT : PROTOBUF_BYTES)) {
        return ERR_MALFORMED;
    }
    if (field->inner != NULL) {
        *++*top = (struct frame){field, field->inner, item.bytes, doc_object()};
    } else if (field->form == FLAG) {
        store(tree, &(*top)->doc, field, doc_bool(item.integer != 0));
    } else if (utf8_is_valid(item.bytes)) {
        store(tree, &(*top)->doc, field, tree_copy_text(tree, item.bytes));
    } else {
        return ERR_MALFORMED;
    }
    return tree->err;
}

enum err device_message_decode(
    struct bytes message, enum device_message type, struct arena *arena, struct doc *out_doc)
{
    struct frame frames[DEPTH_MAX] = {{NULL, messages[type], message, doc_object()}};
    struct frame *top = frames;
    struct tree tree = {.arena = arena};
    enum err err = ERR_OK;

    while (err == ERR_OK && (top->rest.size > 0 || top > frames)) {
        if (top->rest.size > 0) {
            err = read_field(&tree, &top);
        } else {
            store(&tree, &top[-1].doc, top->parent, top->doc);
            err = tree.err;
            top--;
        }
    }
    *out_doc = frames[0].doc;
    return err;
}
