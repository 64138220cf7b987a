/* SPDX-License-Identifier: Apache-2.0 */
/* Adds and removes roles and bindings, one at a time. */
#include "security/rbac_impl.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/label_selector.h"

enum { MEMORY_MAX = 768 << 20 };

struct bytes rbac_key(
    struct arena *arena, enum rbac_key_kind kind, struct bytes namespace, struct bytes name)
{
    const size_t head = 1 + sizeof namespace.size, size = head + namespace.size + name.size;
    uint8_t *key = arena_alloc_text(arena, size);

    if (key == NULL) {
        return bytes_of(NULL, 0);
    }
    key[0] = (uint8_t)kind;
    memcpy(key + 1, &namespace.size, sizeof namespace.size);
    if (namespace.size > 0) {
        memcpy(key + head, namespace.base, namespace.size);
    }
    if (name.size > 0) {
        memcpy(key + head + namespace.size, name.base, name.size);
    }
    return bytes_of(key, size);
}

static struct bytes name_of(const struct doc *object)
{
    return GET_TEXT(object, Object.metadata.name);
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

struct rbac *rbac_create(void)
{
    /* The keys are administrators' own, so the seed need not be secret. */
    static const uint8_t seed[SIPHASH_KEY_SIZE] = {1};
    struct rbac *rbac = calloc(1, sizeof *rbac);

    if (rbac != NULL) {
        map_init(&rbac->roles, seed, RBAC_ITEMS_MAX);
        map_init(&rbac->subjects, seed, MAP_COUNT_MAX);
        list_init(&rbac->plain_roles);
        list_init(&rbac->aggregators);
        arena_init(&rbac->givers, MEMORY_MAX);
    }
    return rbac;
}

static void free_subject(struct rbac_subject *subject)
{
    for (struct list *link = subject->grants.next, *next; link != &subject->grants; link = next) {
        next = link->next;
        free(LIST_ITEM(link, struct rbac_grant, link));
    }
    free(subject);
}

void rbac_destroy(struct rbac **pointer)
{
    struct rbac *rbac = *pointer;
    struct bytes key;
    void *value;

    *pointer = NULL;
    if (rbac == NULL) {
        return;
    }
    for (uint32_t cursor = 0; map_next(&rbac->subjects, &cursor, &key, &value);) {
        free_subject(value);
    }
    for (uint32_t cursor = 0; map_next(&rbac->roles, &cursor, &key, &value);) {
        free(value);
    }
    map_deinit(&rbac->subjects);
    map_deinit(&rbac->roles);
    arena_deinit(&rbac->givers);
    free(rbac);
}

/* -- Roles ------------------------------------------------------------------------------------- */

/* Find a role's entry, or create one without a document. */
static enum err need_role(
    struct rbac *rbac, struct bytes namespace, struct bytes name, struct rbac_role **out_role)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = MEMORY_MAX};
    const struct bytes key = rbac_key(&scratch, RBAC_KEY_ROLE, namespace, name);
    struct rbac_role *role;
    enum err err;

    if (key.size == 0) {
        return ERR_NO_MEMORY;
    }
    role = map_get(&rbac->roles, key);
    if (role != NULL) {
        *out_role = role;
        return ERR_OK;
    }
    role = calloc(1, sizeof *role + key.size);
    if (role == NULL) {
        return ERR_NO_MEMORY;
    }
    list_init(&role->link);
    role->key_size = (uint32_t)key.size;
    memcpy(role->key, key.base, key.size);
    err = map_set(&rbac->roles, bytes_of(role->key, role->key_size), role);
    if (err != ERR_OK) {
        free(role);
        return err;
    }
    *out_role = role;
    return ERR_OK;
}

static void drop_role_if_unused(struct rbac *rbac, struct rbac_role *role)
{
    if (role->doc == NULL && role->grants_count == 0) {
        (void)map_remove(&rbac->roles, bytes_of(role->key, role->key_size));
        free(role);
    }
}

static bool aggregates(const struct doc *cluster_role)
{
    return GET(cluster_role, ClusterRole.aggregationRule) != NULL;
}

/* Note whether aggregation is affected by a ClusterRole that is added. */
static void note_cluster_role(struct rbac *rbac, const struct doc *doc)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = MEMORY_MAX};

    rbac->needs_aggregation = rbac->needs_aggregation || aggregates(doc);
    for (struct list *link = rbac->aggregators.next;
         link != &rbac->aggregators && !rbac->needs_aggregation; link = link->next) {
        const struct doc *aggregator = LIST_ITEM(link, struct rbac_role, link)->doc;

        arena_reset(&scratch);
        rbac->needs_aggregation =
            label_selectors_match(GET(aggregator, ClusterRole.aggregationRule.clusterRoleSelectors),
                &scratch, GET(doc, Object.metadata.labels));
    }
}

static void clear_role(struct rbac *rbac, struct rbac_role *role)
{
    if (!list_is_empty(&role->link)) {
        rbac->needs_aggregation =
            rbac->needs_aggregation || role->is_giver || aggregates(role->doc);
        list_remove(&role->link);
    }
    role->doc = NULL;
    role->givers = (struct cluster_role_givers){0};
    role->is_giver = false;
}

enum err rbac_add_role(struct rbac *rbac, struct bytes namespace, const struct doc *role)
{
    struct rbac_role *entry;

    TRY(need_role(rbac, namespace, name_of(role), &entry));
    clear_role(rbac, entry);
    entry->doc = role;
    entry->givers = (struct cluster_role_givers){.roles = &entry->doc, .count = 1};
    if (namespace.size == 0) {
        note_cluster_role(rbac, role);
        list_push_back(aggregates(role) ? &rbac->aggregators : &rbac->plain_roles, &entry->link);
    }
    return ERR_OK;
}

enum err rbac_remove_role(struct rbac *rbac, struct bytes namespace, const struct doc *role)
{
    struct rbac_role *entry;

    TRY(need_role(rbac, namespace, name_of(role), &entry));
    clear_role(rbac, entry);
    drop_role_if_unused(rbac, entry);
    return ERR_OK;
}

/* -- Aggregation ------------------------------------------------------------------------------- */

static int compare_names(const void *left, const void *right)
{
    return bytes_compare(
        name_of(*(const struct doc *const *)left), name_of(*(const struct doc *const *)right));
}

static uint32_t append_docs(const struct list *roles, const struct doc **docs, uint32_t count)
{
    for (struct list *link = roles->next; link != roles; link = link->next) {
        docs[count++] = LIST_ITEM(link, struct rbac_role, link)->doc;
    }
    return count;
}

/* `all` are the `count` ClusterRoles. */
static enum err aggregate(
    struct rbac *rbac, struct rbac_role *role, const struct doc *const *all, uint32_t count)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = MEMORY_MAX};
    struct cluster_role_givers givers;
    size_t size;

    TRY(cluster_role_find_givers(all, count, role->doc, &scratch, &givers));
    /* The rules are not copied, or each role that aggregates a large one would be as large. */
    size = givers.count * sizeof *givers.roles;
    role->givers = (struct cluster_role_givers){arena_alloc(&rbac->givers, size), givers.count};
    if (role->givers.roles == NULL) {
        return arena_refusal(&rbac->givers, size);
    }
    for (uint32_t i = 0; i < givers.count; i++) {
        struct rbac_role *giver;

        role->givers.roles[i] = givers.roles[i];
        TRY(need_role(rbac, bytes_of(NULL, 0), name_of(givers.roles[i]), &giver));
        giver->is_giver = true;
    }
    return ERR_OK;
}

enum err rbac_seal(struct rbac *rbac)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = MEMORY_MAX};
    const struct doc **all;
    uint32_t count;
    enum err err = ERR_OK;

    if (!rbac->needs_aggregation) {
        return ERR_OK;
    }
    all = arena_alloc_array(&scratch, rbac->roles.count, sizeof *all);
    if (all == NULL) {
        return ERR_NO_MEMORY;
    }
    count = append_docs(&rbac->aggregators, all, append_docs(&rbac->plain_roles, all, 0));
    qsort(all, count, sizeof *all, compare_names);
    arena_reset(&rbac->givers);
    for (struct list *link = rbac->aggregators.next; link != &rbac->aggregators && err == ERR_OK;
         link = link->next) {
        err = aggregate(rbac, LIST_ITEM(link, struct rbac_role, link), all, count);
    }
    rbac->needs_aggregation = err != ERR_OK;
    return err;
}

/* -- Bindings ---------------------------------------------------------------------------------- */

/* Build the key of a subject of a binding in `namespace`. It is empty if the subject is nobody. An
 * account without a namespace is one of the binding's, if that has any. */
static enum err subject_key(
    struct arena *arena, struct bytes namespace, const struct doc *subject, struct bytes *out_key)
{
    struct bytes kind = tree_text(subject, "kind"), name = tree_text(subject, "name");
    struct bytes home = tree_text(subject, "namespace");

    home = home.size > 0 ? home : namespace;
    if (text_is(kind, "ServiceAccount") && home.size > 0) {
        name = text_format(arena, "system:serviceaccount:%.*s:%.*s", TEXT_OF(home), TEXT_OF(name));
        if (name.size == 0) {
            return ERR_NO_MEMORY;
        }
    } else if (!text_is(kind, "User") && !text_is(kind, "Group")) {
        *out_key = bytes_of(NULL, 0);
        return ERR_OK;
    }
    *out_key =
        rbac_key(arena, text_is(kind, "Group") ? RBAC_KEY_GROUP : RBAC_KEY_USER, namespace, name);
    return out_key->size > 0 ? ERR_OK : ERR_NO_MEMORY;
}

static enum err need_subject(struct rbac *rbac, struct bytes key, struct rbac_subject **out_subject)
{
    struct rbac_subject *subject = map_get(&rbac->subjects, key);
    enum err err;

    if (subject != NULL) {
        *out_subject = subject;
        return ERR_OK;
    }
    subject = malloc(sizeof *subject + key.size);
    if (subject == NULL) {
        return ERR_NO_MEMORY;
    }
    list_init(&subject->grants);
    subject->key_size = (uint32_t)key.size;
    memcpy(subject->key, key.base, key.size);
    err = map_set(&rbac->subjects, bytes_of(subject->key, subject->key_size), subject);
    if (err != ERR_OK) {
        free(subject);
        return err;
    }
    *out_subject = subject;
    return ERR_OK;
}

static int compare_grant(struct list *link, struct bytes name)
{
    const struct rbac_grant *grant = LIST_ITEM(link, struct rbac_grant, link);

    return bytes_compare(bytes_of(grant->name, grant->name_size), name);
}

/* The link of the last grant whose name is not after `name`, or the head of the list. Bindings
 * mostly arrive in the order of their names. */
static struct list *find_grant(struct rbac_subject *subject, struct bytes name)
{
    struct list *link = subject->grants.prev;

    while (link != &subject->grants && compare_grant(link, name) > 0) {
        link = link->prev;
    }
    return link;
}

static enum err add_grant(
    struct rbac *rbac, struct bytes key, struct bytes name, struct rbac_role *role)
{
    struct rbac_subject *subject;
    struct rbac_grant *grant;

    TRY(need_subject(rbac, key, &subject));
    grant = malloc(sizeof *grant + name.size);
    if (grant == NULL) {
        return ERR_NO_MEMORY;
    }
    grant->role = role;
    grant->name_size = (uint32_t)name.size;
    if (name.size > 0) {
        memcpy(grant->name, name.base, name.size);
    }
    role->grants_count++;
    list_push_front(find_grant(subject, name), &grant->link);
    return ERR_OK;
}

static void remove_grant(struct rbac *rbac, struct bytes key, struct bytes name)
{
    struct rbac_subject *subject = map_get(&rbac->subjects, key);
    struct list *link = subject != NULL ? find_grant(subject, name) : NULL;
    struct rbac_grant *grant;

    if (subject == NULL || link == &subject->grants || compare_grant(link, name) != 0) {
        return;
    }
    grant = LIST_ITEM(link, struct rbac_grant, link);
    grant->role->grants_count--;
    list_remove(link);
    free(grant);
    if (list_is_empty(&subject->grants)) {
        (void)map_remove(&rbac->subjects, key);
        free(subject);
    }
}

static enum err change_binding(
    struct rbac *rbac, struct bytes namespace, const struct doc *binding, bool is_added)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = MEMORY_MAX};
    const struct doc *ref = GET(binding, RoleBinding.roleRef);
    const struct doc *subjects = GET(binding, RoleBinding.subjects);
    const bool is_cluster_role = text_is(tree_text(ref, "kind"), "ClusterRole");
    struct rbac_role *role;
    enum err err = ERR_OK;

    TRY(need_role(
        rbac, is_cluster_role ? bytes_of(NULL, 0) : namespace, tree_text(ref, "name"), &role));
    for (uint32_t i = 0; err == ERR_OK && i < tree_count(subjects); i++) {
        struct bytes key;

        arena_reset(&scratch);
        err = subject_key(&scratch, namespace, &subjects->elements[i], &key);
        if (err != ERR_OK || key.size == 0) {
            continue;
        }
        if (is_added) {
            err = add_grant(rbac, key, name_of(binding), role);
        } else {
            remove_grant(rbac, key, name_of(binding));
        }
    }
    drop_role_if_unused(rbac, role);
    return err;
}

enum err rbac_add_binding(struct rbac *rbac, struct bytes namespace, const struct doc *binding)
{
    return change_binding(rbac, namespace, binding, true);
}

enum err rbac_remove_binding(struct rbac *rbac, struct bytes namespace, const struct doc *binding)
{
    return change_binding(rbac, namespace, binding, false);
}
