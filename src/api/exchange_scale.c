/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_special.h"
#include "api/exchange_write_impl.h"

#include "api/admission/exchange_admission.h"
#include "api/answer.h"
#include "api/webhook/exchange_webhook_conversion.h"
#include "base/auto.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/groups/autoscaling/scale.h"
#include "schema/label_selector.h"
#include "schema/schema_validate.h"
#include "state/object_doc.h"

enum { SELECTOR_MAX = 64 << 10 };

/* -- From an object to its scale ----------------------------------------------------------------
 */

static struct doc selector_text(
    struct tree *tree, const struct schema_kind *kind, const struct doc *object)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    struct label_selector selector;
    enum err err = scale_selector(kind, object, tree->arena, &selector);

    buffer_init(&text, SELECTOR_MAX);
    if (err == ERR_OK) {
        err = label_selector_write(&selector, &text);
    }
    if (err != ERR_OK && tree->err == ERR_OK) {
        tree->err = err;
    }
    return tree_copy_text(tree, buffer_bytes(&text));
}

static struct doc scale_of(
    struct tree *tree, const struct schema_kind *kind, const struct doc *object)
{
    static const char *const shown[] = {
        "name", "namespace", "uid", "resourceVersion", "creationTimestamp", NULL};
    const struct doc *from = doc_get(object, bytes_of_string("metadata"));
    struct doc metadata = doc_object();
    struct doc spec = doc_object();
    struct doc status = doc_object();
    struct doc scale = doc_object();
    int64_t wanted = scale_desired(kind, object);

    for (unsigned i = 0; shown[i] != NULL; i++) {
        tree_set_some(tree, &metadata, shown[i], tree_text(from, shown[i]));
    }
    if (wanted != 0) {
        tree_set(tree, &spec, "replicas", doc_int(wanted));
    }
    tree_set(tree, &status, "replicas", doc_int(scale_observed(kind, object)));
    if (kind->custom != NULL) {
        tree_set_some(tree, &status, "selector", scale_selector_text(kind, object));
    } else {
        tree_set(tree, &status, "selector", selector_text(tree, kind, object));
    }
    tree_set(tree, &scale, "kind", doc_text("Scale"));
    tree_set(tree, &scale, "apiVersion", doc_text("autoscaling/v1"));
    tree_set(tree, &scale, "metadata", metadata);
    tree_set(tree, &scale, "spec", spec);
    tree_set(tree, &scale, "status", status);
    return scale;
}

static void answer_scale(struct exchange *exchange)
{
    struct tree tree;
    struct doc scale;

    tree_init(&tree, &exchange->arena);
    scale = scale_of(&tree, exchange->route.kind, &exchange->doc);
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
        return;
    }
    exchange->route.kind = builtin_kind(KIND_SCALE);
    exchange_answer_object(exchange, 200, &scale);
}

static void on_object_read(struct exchange *exchange)
{
    struct object *object = exchange_find_object(exchange);
    enum err err;

    if (object == NULL) {
        exchange_fail(exchange,
            failure_not_found(&exchange->arena, exchange->route.kind, exchange->route.name));
        return;
    }
    object = exchange_convert_read(exchange, object, on_object_read);
    if (object == NULL) {
        return;
    }
    err = exchange_doc_of(exchange, object, OBJECT_DOC_TYPED, &exchange->arena, &exchange->doc);
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    answer_scale(exchange);
}

/* -- A change of the scale --------------------------------------------------------------------- */

/* The scale as the client wants it. */
static bool read_wanted(struct exchange *exchange, struct doc *out_scale)
{
    const struct schema_kind *kind = builtin_kind(KIND_SCALE);
    struct tree tree;
    struct doc old;
    struct doc raw;

    if (exchange->route.verb != ROUTE_PATCH) {
        return exchange_read_doc(exchange, &raw) &&
               exchange_decode_as(exchange, kind, &raw, out_scale);
    }
    if (exchange_is_apply(exchange)) {
        return exchange_apply_scale(exchange, kind, out_scale);
    }
    tree_init(&tree, &exchange->arena);
    old = scale_of(&tree, exchange->route.kind, &exchange->doc);
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
        return false;
    }
    return exchange_patch_doc(exchange, kind, &old, &raw) &&
           exchange_decode_as(exchange, kind, &raw, out_scale);
}

static bool check_wanted(struct exchange *exchange, const struct doc *scale)
{
    struct bytes version = answer_text_at(scale, "metadata", "resourceVersion");
    struct bytes name = answer_text_at(scale, "metadata", "name");
    struct issues issues;

    if (!bytes_are_equal(name, exchange->route.name)) {
        exchange_fail(
            exchange, failure_bad(&exchange->arena,
                          "the name of the object (%.*s) does not match the name on the URL (%.*s)",
                          TEXT_OF(name), TEXT_OF(exchange->route.name)));
        return false;
    }
    issues_init(&issues, &exchange->arena);
    schema_validate(builtin_kind(KIND_SCALE), scale, NULL, &issues);
    if (!exchange_judge(exchange, builtin_kind(KIND_SCALE), &issues, name)) {
        return false;
    }
    if (version.size > 0 &&
        !bytes_are_equal(version, answer_text_at(&exchange->doc, "metadata", "resourceVersion"))) {
        exchange_fail(exchange,
            failure_modified(&exchange->arena, exchange->route.kind, exchange->route.name));
        return false;
    }
    return true;
}

static bool admit_scale(struct exchange *exchange, struct doc *scale)
{
    struct tree tree;
    struct doc old;

    tree_init(&tree, &exchange->arena);
    old = scale_of(&tree, exchange->route.kind, &exchange->doc);
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
        return false;
    }
    return exchange_admit(exchange, ADMISSION_UPDATE, scale, &old);
}

static bool change_replicas(struct exchange *exchange)
{
    const struct schema_kind *kind = exchange->route.kind;
    int64_t before = scale_desired(kind, &exchange->doc);
    struct doc scale;
    struct doc old = exchange->doc;
    struct tree tree;
    int64_t wanted;

    if (!read_wanted(exchange, &scale) || !check_wanted(exchange, &scale) ||
        !admit_scale(exchange, &scale)) {
        return false;
    }
    wanted = tree_int(doc_get(&scale, bytes_of_string("spec")), "replicas");
    if (wanted == before && tree_at(&old, scale_desired_path(kind)) != NULL) {
        return exchange_track_fields(exchange, &old);
    }
    tree_init(&tree, &exchange->arena);
    exchange->doc = scale_set(&tree, kind, &old, wanted);
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
        return false;
    }
    return exchange_track_fields(exchange, &old);
}

void exchange_scale_object(struct exchange *exchange)
{
    if (!exchange_choose_media(exchange, MEDIA_CAN_TABLE | MEDIA_CAN_METADATA | MEDIA_CAN_CODES)) {
        return;
    }
    if (exchange->route.verb == ROUTE_GET) {
        struct bytes version = url_parameter(&exchange->url, "resourceVersion");
        exchange_read(exchange, text_is(version, "0"), on_object_read);
    } else if (exchange_read_write_options(exchange)) {
        exchange_change_object(exchange, change_replicas, answer_scale);
    }
}
