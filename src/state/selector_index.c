/* SPDX-License-Identifier: Apache-2.0 */
#include "state/selector_index_impl.h"

#include "base/text.h"
#include "state/object_peek.h"

enum role { ROLE_SELECTS = 1, ROLE_ADOPTABLE = 2, ROLE_SCALES = 4 };

static unsigned roles_of(const struct object *object)
{
/* The size includes the NUL that follows the resource in a key. */
#define PREFIX(text) text, sizeof text
    static const struct {
        const char *prefix;
        size_t size;
        unsigned roles;
    } kinds[] = {{PREFIX("\0replicationcontrollers"), ROLE_SELECTS},
        {PREFIX("\0services"), ROLE_SELECTS}, {PREFIX("apps\0controllerrevisions"), ROLE_ADOPTABLE},
        {PREFIX("apps\0daemonsets"), ROLE_SELECTS}, {PREFIX("apps\0deployments"), ROLE_SELECTS},
        {PREFIX("apps\0replicasets"), ROLE_SELECTS | ROLE_ADOPTABLE},
        {PREFIX("apps\0statefulsets"), ROLE_SELECTS},
        {PREFIX("autoscaling\0horizontalpodautoscalers"), ROLE_SCALES},
        {PREFIX("batch\0jobs"), ROLE_SELECTS},
        {PREFIX("policy\0poddisruptionbudgets"), ROLE_SELECTS}};
#undef PREFIX
    struct bytes key = object_key_encoded(object);

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (key.size > kinds[i].size &&
            bytes_are_equal(bytes_of(key.base, kinds[i].size - 1),
                bytes_of(kinds[i].prefix, kinds[i].size - 1)) &&
            key.base[kinds[i].size - 1] == '\0') {
            return kinds[i].roles;
        }
    }
    return 0;
}

/* Adds the entries of one version of an object, or removes them. */
struct update {
    struct object_map *entries;
    const struct object *object;
    struct object_key key;
    bool is_added;
};

/* Add or remove one index entry. Its key is the first `size` bytes of `key`, followed by the
 * object's order. */
static void update_entry(const struct update *update, uint8_t key[KEY_SIZE], size_t size)
{
    struct bytes whole = bytes_of(key, size + INDEX_ORDER_SIZE);

    index_order_write(update->object, key + size);
    if (update->is_added) {
        index_put_entry(update->entries, whole, object_key_encoded(update->object));
    } else {
        object_unref(object_map_delete(update->entries, whole));
    }
}

static void update_selector(const struct update *update)
{
    struct labels labels = read_labels(selector_index_labels(update->object));
    uint8_t key[KEY_SIZE] = {0};
    bool finds_pods;

    if (labels.left == 0 && text_is(update->key.resource, "services")) {
        /* Such a Service selects nothing. Workloads are still indexed, as they may have
         * matchExpressions. */
        return;
    }
    set_scope(key, update->key.resource, update->key.namespace);
    (void)index_selector(update->object, key + SCOPE_END, &finds_pods);
    while (next_label(&labels)) {
        mix(key + LABEL_END, labels.key);
        mix(key + KEYS_END, labels.value);
    }
    update_entry(update, key, VALUES_END);
}

static void update_orphan(const struct update *update)
{
    struct labels labels = read_labels(object_peek_value(update->object, "metadata", "labels"));
    uint8_t key[KEY_SIZE] = {ORPHANS_BY_NAMESPACE};
    struct object_owner owner;

    if (object_peek_controller(update->object, &owner)) {
        return;
    }
    (void)index_labels_all(update->key.namespace, key + 1);
    update_entry(update, key, SCOPE_END);
    key[0] = ORPHANS_BY_LABEL;
    if (labels.left > INDEX_LABELS_MAX) {
        update_entry(update, key, SCOPE_END);
        return;
    }
    while (next_label(&labels)) {
        if (selector_index_has_label(labels.key)) {
            (void)index_label(update->key.namespace, labels.key, labels.value, key + 1);
            update_entry(update, key, SCOPE_END);
        }
    }
}

static struct bytes read_target(const struct object *autoscaler, const char *field)
{
    struct pack_reader reader;

    pack_reader_init(&reader, object_peek_value(autoscaler, "spec", "scaleTargetRef"));
    return pack_enter(&reader, field) ? pack_read_str(&reader, SIZE_MAX) : bytes_of(NULL, 0);
}

static void update_autoscaler(const struct update *update)
{
    uint8_t key[KEY_SIZE] = {AUTOSCALERS_BY_TARGET};

    (void)index_label(update->key.namespace, read_target(update->object, "kind"),
        read_target(update->object, "name"), key + 1);
    update_entry(update, key, SCOPE_END);
}

static void update_all(
    struct object_map *entries, const struct object *object, unsigned roles, bool is_added)
{
    struct update update = {.entries = entries, .object = object, .is_added = is_added};

    if (object == NULL || roles == 0 ||
        object_key_decode(object_key_encoded(object), &update.key) != ERR_OK) {
        return;
    }
    if (roles & ROLE_SELECTS) {
        update_selector(&update);
    }
    if (roles & ROLE_ADOPTABLE) {
        update_orphan(&update);
    }
    if (roles & ROLE_SCALES) {
        update_autoscaler(&update);
    }
}

static bool is_same(
    const struct object *a, const struct object *b, const char *first, const char *second)
{
    return a != NULL && b != NULL &&
           bytes_are_equal(
               object_peek_value(a, first, second), object_peek_value(b, first, second));
}

void selector_index_change(
    struct object_map *entries, const struct object *before, const struct object *after)
{
    const struct object *either = after != NULL ? after : before;
    unsigned roles = either != NULL ? roles_of(either) : 0;

    if ((roles & ROLE_SELECTS) && is_same(before, after, "spec", "selector")) {
        roles &= ~(unsigned)ROLE_SELECTS;
    }
    if ((roles & ROLE_ADOPTABLE) && is_same(before, after, "metadata", "labels") &&
        is_same(before, after, "metadata", "ownerReferences")) {
        roles &= ~(unsigned)ROLE_ADOPTABLE;
    }
    if ((roles & ROLE_SCALES) && is_same(before, after, "spec", "scaleTargetRef")) {
        roles &= ~(unsigned)ROLE_SCALES;
    }
    update_all(entries, before, roles, false);
    update_all(entries, after, roles, true);
}

struct bytes selector_index_labels(const struct object *object)
{
    struct bytes selector = object_peek_value(object, "spec", "selector");
    struct pack_reader reader;

    /* In the core group, whose keys begin with a NUL, a selector is a plain map. */
    if (selector.size == 0 || object_key_encoded(object).base[0] == '\0') {
        return selector;
    }
    pack_reader_init(&reader, selector);
    return pack_enter(&reader, "matchLabels") ? pack_read_value(&reader) : bytes_of(NULL, 0);
}

/* Revision hash labels are not worth indexing: nearly every workload has a different value, and
 * selectors rarely use them alone. */
bool selector_index_has_label(struct bytes key)
{
    return !text_is(key, "pod-template-hash") && !text_is(key, "controller-revision-hash");
}
