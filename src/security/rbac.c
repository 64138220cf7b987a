/* SPDX-License-Identifier: Apache-2.0 */
#include "security/rbac.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/map.h"
#include "base/text.h"
#include "schema/cluster_role.h"
#include "schema/tree.h"

enum { MEMORY_MAX = 768 << 20 };

struct role {
    struct bytes namespace;
    struct bytes name;
    const struct doc *doc;
    struct cluster_role_givers givers; /* Itself, or the roles that it aggregates. */
};

/* One binding, seen from one of its subjects. */
struct grant {
    struct bytes namespace; /* Empty: the whole cluster. */
    const struct role *role;
    struct grant *next; /* Of the same subject. */
};

struct binding {
    struct bytes namespace;
    const struct doc *doc;
};

struct rbac {
    struct arena arena;
    struct role *roles;
    uint32_t roles_count, roles_capacity;
    struct binding *bindings;
    uint32_t bindings_count, bindings_capacity;
    struct map by_name;    /* "namespace\0name" to struct role. */
    struct map by_subject; /* 'U', 'G' and the name, to the first struct grant. */
};

/* -- Life -------------------------------------------------------------------------------------- */

struct rbac *rbac_create(void)
{
    /* The keys are administrators' own, so the seed need not be secret. */
    static const uint8_t seed[SIPHASH_KEY_SIZE] = {1};
    struct rbac *rbac = calloc(1, sizeof *rbac);

    if (rbac != NULL) {
        arena_init(&rbac->arena, MEMORY_MAX);
        map_init(&rbac->by_name, seed, RBAC_ITEMS_MAX);
        map_init(&rbac->by_subject, seed, MAP_COUNT_MAX);
    }
    return rbac;
}

void rbac_destroy(struct rbac **pointer)
{
    struct rbac *rbac = *pointer;

    *pointer = NULL;
    if (rbac == NULL) {
        return;
    }
    map_deinit(&rbac->by_subject);
    map_deinit(&rbac->by_name);
    free(rbac->bindings);
    free(rbac->roles);
    arena_deinit(&rbac->arena);
    free(rbac);
}

/* Room for one more of `size` bytes. */
static enum err grow(void **items, uint32_t *capacity, uint32_t count, size_t size)
{
    uint32_t wanted = *capacity == 0 ? 64 : 2 * *capacity;
    void *bigger;

    if (count >= RBAC_ITEMS_MAX) {
        return ERR_TOO_MANY;
    }
    if (count < *capacity) {
        return ERR_OK;
    }
    bigger = reallocarray(*items, wanted, size);
    if (bigger == NULL) {
        return ERR_NO_MEMORY;
    }
    *items = bigger;
    *capacity = wanted;
    return ERR_OK;
}

enum err rbac_add_role(struct rbac *rbac, struct bytes namespace, const struct doc *role)
{
    void *items = rbac->roles;
    enum err err = grow(&items, &rbac->roles_capacity, rbac->roles_count, sizeof *rbac->roles);

    rbac->roles = items;
    if (err == ERR_OK) {
        rbac->roles[rbac->roles_count++] = (struct role){.namespace = namespace,
            .name = tree_text(doc_get(role, bytes_of_string("metadata")), "name"),
            .doc = role};
    }
    return err;
}

enum err rbac_add_binding(struct rbac *rbac, struct bytes namespace, const struct doc *binding)
{
    void *items = rbac->bindings;
    enum err err =
        grow(&items, &rbac->bindings_capacity, rbac->bindings_count, sizeof *rbac->bindings);

    rbac->bindings = items;
    if (err == ERR_OK) {
        rbac->bindings[rbac->bindings_count++] =
            (struct binding){.namespace = namespace, .doc = binding};
    }
    return err;
}

/* -- Sealing ----------------------------------------------------------------------------------- */

/* No name or namespace holds a zero byte. */
static struct bytes join(struct arena *arena, struct bytes first, char between, struct bytes second)
{
    uint8_t *text = arena_alloc_text(arena, first.size + 1 + second.size);

    if (text == NULL) {
        return bytes_of(NULL, 0);
    }
    if (first.size > 0) {
        memcpy(text, first.base, first.size);
    }
    text[first.size] = (uint8_t)between;
    if (second.size > 0) {
        memcpy(text + first.size + 1, second.base, second.size);
    }
    return bytes_of(text, first.size + 1 + second.size);
}

static void add_rules(struct tree *tree, struct doc *rules, const struct role *role)
{
    for (uint32_t k = 0; k < role->givers.count; k++) {
        const struct doc *own = doc_get(role->givers.roles[k], bytes_of_string("rules"));

        for (uint32_t i = 0; own != NULL && own->type == DOC_ARRAY && i < own->count; i++) {
            tree_append(tree, rules, own->elements[i]);
        }
    }
}

/* `all` are the `count` ClusterRoles, of which it may aggregate some. */
static enum err seal_role(
    struct rbac *rbac, struct role *role, const struct doc *const *all, uint32_t count)
{
    struct bytes key = join(&rbac->arena, role->namespace, '\0', role->name);
    struct cluster_role_givers givers = {.roles = &role->doc, .count = 1};
    AUTO(arena_deinit) struct arena scratch;
    size_t size;
    enum err err = key.size == 0 ? ERR_NO_MEMORY : ERR_OK;

    arena_init(&scratch, MEMORY_MAX);
    if (err == ERR_OK && role->namespace.size == 0 && tree_at(role->doc, "aggregationRule")) {
        err = cluster_role_find_givers(all, count, role->doc, &scratch, &givers);
    }
    if (err != ERR_OK) {
        return err;
    }
    /* The rules are not copied, or each role that aggregates a large one would be as large. */
    size = givers.count * sizeof *givers.roles;
    role->givers = (struct cluster_role_givers){arena_alloc(&rbac->arena, size), givers.count};
    if (role->givers.roles == NULL) {
        return arena_refusal(&rbac->arena, size);
    }
    memcpy(role->givers.roles, givers.roles, size);
    return map_set(&rbac->by_name, key, role);
}

static enum err seal_roles(struct rbac *rbac)
{
    const struct doc **all =
        arena_alloc_array(&rbac->arena, (size_t)rbac->roles_count + 1, sizeof *all);
    uint32_t count = 0;
    enum err err = all == NULL ? ERR_NO_MEMORY : ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < rbac->roles_count; i++) {
        if (rbac->roles[i].namespace.size == 0) {
            all[count++] = rbac->roles[i].doc;
        }
    }
    for (uint32_t i = 0; err == ERR_OK && i < rbac->roles_count; i++) {
        err = seal_role(rbac, &rbac->roles[i], all, count);
    }
    return err;
}

/* An account without a namespace is one of the binding's, if that has any. */
static enum err subject_key(struct arena *arena, const struct binding *binding,
    const struct doc *subject, struct bytes *out_key)
{
    struct bytes kind = tree_text(subject, "kind");
    struct bytes name = tree_text(subject, "name");
    struct bytes namespace = tree_text(subject, "namespace");

    if (namespace.size == 0) {
        namespace = binding->namespace;
    }
    if (text_is(kind, "User") || text_is(kind, "Group")) {
        *out_key = join(arena, bytes_of(NULL, 0), (char)kind.base[0], name);
    } else if (text_is(kind, "ServiceAccount") && namespace.size > 0) {
        *out_key = text_format(
            arena, "Usystem:serviceaccount:%.*s:%.*s", TEXT_OF(namespace), TEXT_OF(name));
    } else {
        *out_key = bytes_of(NULL, 0);
        return ERR_OK;
    }
    return out_key->size > 0 ? ERR_OK : ERR_NO_MEMORY;
}

/* `out_role` is NULL if the role does not exist. */
static enum err role_of(
    const struct rbac *rbac, const struct binding *binding, const struct role **out_role)
{
    const struct doc *ref = doc_get(binding->doc, bytes_of_string("roleRef"));
    bool is_cluster_role = text_is(tree_text(ref, "kind"), "ClusterRole");
    AUTO(arena_deinit) struct arena scratch = {.size_max = MEMORY_MAX};
    struct bytes key = join(&scratch, is_cluster_role ? bytes_of(NULL, 0) : binding->namespace,
        '\0', tree_text(ref, "name"));

    *out_role = key.size > 0 ? map_get(&rbac->by_name, key) : NULL;
    return key.size > 0 ? ERR_OK : ERR_NO_MEMORY;
}

static enum err seal_binding(struct rbac *rbac, const struct binding *binding)
{
    const struct doc *subjects = tree_at(binding->doc, "subjects");
    const struct role *role;
    enum err err = role_of(rbac, binding, &role);

    for (uint32_t i = 0; role != NULL && err == ERR_OK && i < tree_count(subjects); i++) {
        struct bytes key;
        struct grant *grant = arena_alloc(&rbac->arena, sizeof *grant);
        if (grant == NULL) {
            return ERR_NO_MEMORY;
        }
        err = subject_key(&rbac->arena, binding, &subjects->elements[i], &key);
        if (key.size > 0) {
            *grant = (struct grant){.namespace = binding->namespace,
                .role = role,
                .next = map_get(&rbac->by_subject, key)};
            err = map_set(&rbac->by_subject, key, grant);
        }
    }
    return err;
}

enum err rbac_seal(struct rbac *rbac)
{
    enum err err = seal_roles(rbac);

    /* The list of a subject's grants begins with the one that came last. */
    for (uint32_t i = rbac->bindings_count; err == ERR_OK && i > 0; i--) {
        err = seal_binding(rbac, &rbac->bindings[i - 1]);
    }
    return err;
}

/* -- Rules ------------------------------------------------------------------------------------- */

/* Whether the list has `word`, or "*" where that means everything. */
static bool has(const struct doc *rule, const char *list, struct bytes word, bool knows_star)
{
    const struct doc *words = doc_get(rule, bytes_of_string(list));

    for (uint32_t i = 0; i < tree_count(words); i++) {
        struct bytes text = doc_bytes(&words->elements[i]);
        if (bytes_are_equal(text, word) || (knows_star && text_is(text, "*"))) {
            return true;
        }
    }
    return false;
}

/* Whether `text` is "resource" or "resource/subresource". In an access review, both parts can
 * contain slashes themselves. */
static bool is_joined(struct bytes text, struct bytes resource, struct bytes subresource)
{
    if (subresource.size == 0) {
        return bytes_are_equal(text, resource);
    }
    return text.size == resource.size + 1 + subresource.size && text.base[resource.size] == '/' &&
           bytes_are_equal(bytes_of(text.base, resource.size), resource) &&
           bytes_are_equal(bytes_of(text.base + resource.size + 1, subresource.size), subresource);
}

/* "*" is any, "pods" one, "pods/log" its part; a star before the slash means the part of any. */
static bool has_resource(const struct doc *rule, struct bytes resource, struct bytes subresource)
{
    const struct doc *words = doc_get(rule, bytes_of_string("resources"));

    for (uint32_t i = 0; i < tree_count(words); i++) {
        struct bytes text = doc_bytes(&words->elements[i]);
        if (text_is(text, "*") || is_joined(text, resource, subresource) ||
            (subresource.size > 0 && is_joined(text, bytes_of_string("*"), subresource))) {
            return true;
        }
    }
    return false;
}

/* A path stands in the list, or begins with what stands there before a "*" at the end. */
static bool has_path(const struct doc *rule, struct bytes path)
{
    const struct doc *words = doc_get(rule, bytes_of_string("nonResourceURLs"));

    for (uint32_t i = 0; i < tree_count(words); i++) {
        struct bytes text = doc_bytes(&words->elements[i]);
        size_t size = text.size;
        while (size > 0 && text.base[size - 1] == '*') {
            size--;
        }
        if (bytes_are_equal(text, path) ||
            (size < text.size && path.size >= size && memcmp(path.base, text.base, size) == 0)) {
            return true;
        }
    }
    return false;
}

bool rbac_rule_allows(const struct doc *rule, const struct rbac_action *action)
{
    const struct doc *names = doc_get(rule, bytes_of_string("resourceNames"));

    if (!has(rule, "verbs", action->verb, true)) {
        return false;
    }
    if (action->path.size > 0) {
        return has_path(rule, action->path);
    }
    return has(rule, "apiGroups", action->group, true) &&
           has_resource(rule, action->resource, action->subresource) &&
           (tree_count(names) == 0 || has(rule, "resourceNames", action->name, false));
}

static bool rules_allow(const struct doc *rules, const struct rbac_action *action)
{
    for (uint32_t i = 0; i < tree_count(rules); i++) {
        if (rbac_rule_allows(&rules->elements[i], action)) {
            return true;
        }
    }
    return false;
}

/* -- Questions --------------------------------------------------------------------------------- */

typedef bool (*grant_fn)(void *data, const struct grant *grant);

/* Ask `on_grant` about each grant of a subject until it says true. */
static bool each_grant_of(
    const struct rbac *rbac, char kind, struct bytes name, grant_fn on_grant, void *data)
{
    struct arena scratch;
    struct bytes key;
    const struct grant *grant = NULL;

    arena_init(&scratch, 64 << 10);
    key = join(&scratch, bytes_of(NULL, 0), kind, name);
    if (key.size > 0) {
        grant = map_get(&rbac->by_subject, key);
    }
    arena_deinit(&scratch);
    for (; grant != NULL; grant = grant->next) {
        if (on_grant(data, grant)) {
            return true;
        }
    }
    return false;
}

static bool each_grant(
    const struct rbac *rbac, const struct rbac_user *user, grant_fn on_grant, void *data)
{
    if (each_grant_of(rbac, 'U', user->name, on_grant, data)) {
        return true;
    }
    for (unsigned i = 0; i < user->groups_count; i++) {
        if (each_grant_of(rbac, 'G', user->groups[i], on_grant, data)) {
            return true;
        }
    }
    return false;
}

static bool is_master(const struct rbac_user *user)
{
    for (unsigned i = 0; i < user->groups_count; i++) {
        if (text_is(user->groups[i], RBAC_SYSTEM_MASTERS)) {
            return true;
        }
    }
    return false;
}

static bool grant_allows(void *data, const struct grant *grant)
{
    const struct rbac_action *action = data;

    if (grant->namespace.size > 0 &&
        (action->path.size > 0 || !bytes_are_equal(grant->namespace, action->namespace))) {
        return false;
    }
    for (uint32_t i = 0; i < grant->role->givers.count; i++) {
        const struct doc *rules = doc_get(grant->role->givers.roles[i], bytes_of_string("rules"));

        if (rules != NULL && rules->type == DOC_ARRAY && rules_allow(rules, action)) {
            return true;
        }
    }
    return false;
}

bool rbac_allows(
    const struct rbac *rbac, const struct rbac_user *user, const struct rbac_action *action)
{
    struct rbac_action copy = *action;

    return is_master(user) || each_grant(rbac, user, grant_allows, &copy);
}

enum err rbac_rules_of_role(const struct rbac *rbac, struct bytes namespace, struct bytes name,
    struct arena *arena, struct doc *rules)
{
    struct bytes key = join(arena, namespace, '\0', name);
    const struct role *role = key.size == 0 ? NULL : map_get(&rbac->by_name, key);
    struct tree tree;

    if (role == NULL) {
        return key.size == 0 ? ERR_NO_MEMORY : ERR_NOT_FOUND;
    }
    tree_init(&tree, arena);
    add_rules(&tree, rules, role);
    return tree.err;
}

struct collection {
    struct tree tree;
    struct bytes namespace;
    struct doc *rules;
};

static bool collect(void *data, const struct grant *grant)
{
    struct collection *collection = data;

    if (grant->namespace.size == 0 || bytes_are_equal(grant->namespace, collection->namespace)) {
        add_rules(&collection->tree, collection->rules, grant->role);
    }
    return false;
}

static void add_everything(struct tree *tree, struct doc *rules)
{
    static const char *const everything[] = {"*", NULL};
    struct doc resources = doc_object();
    struct doc paths = doc_object();

    tree_set(tree, &resources, "verbs", tree_strings(tree, everything));
    tree_set(tree, &resources, "apiGroups", tree_strings(tree, everything));
    tree_set(tree, &resources, "resources", tree_strings(tree, everything));
    tree_set(tree, &paths, "verbs", tree_strings(tree, everything));
    tree_set(tree, &paths, "nonResourceURLs", tree_strings(tree, everything));
    tree_append(tree, rules, resources);
    tree_append(tree, rules, paths);
}

enum err rbac_rules_of_user(const struct rbac *rbac, const struct rbac_user *user,
    struct bytes namespace, struct arena *arena, struct doc *rules)
{
    struct collection collection = {.namespace = namespace, .rules = rules};
    struct bytes star = bytes_of_string("*");
    struct rbac_action anything = {.verb = star, .group = star, .resource = star};

    tree_init(&collection.tree, arena);
    (void)each_grant(rbac, user, collect, &collection);
    if (is_master(user) && !rules_allow(rules, &anything)) {
        add_everything(&collection.tree, rules);
    }
    return collection.tree.err;
}

/* -- Escalation -------------------------------------------------------------------------------- */

/* What is looked at of one wanted rule: a verb, and a resource or path. */
struct part {
    struct doc verb;
    struct doc group;
    struct doc resource;
    struct doc name; /* Null: all. */
    struct doc path; /* Null: a resource. */
};

static bool has_word(const struct doc *rule, const char *list, const struct doc *word)
{
    return has(rule, list, doc_bytes(word), true);
}

/* Whether a held rule gives the part; "*" itself is only given by "*". */
static bool covers(const struct doc *rule, const struct part *part)
{
    const struct doc *names = doc_get(rule, bytes_of_string("resourceNames"));
    struct bytes resource;
    struct bytes first;

    if (!has_word(rule, "verbs", &part->verb)) {
        return false;
    }
    if (part->path.type != DOC_NULL) {
        return has_path(rule, doc_bytes(&part->path));
    }
    resource = doc_bytes(&part->resource);
    if (!text_next(&resource, '/', &first) || resource.size == 0) {
        first = doc_bytes(&part->resource);
    }
    return has_word(rule, "apiGroups", &part->group) && has_resource(rule, first, resource) &&
           (tree_count(names) == 0 ||
               (part->name.type != DOC_NULL &&
                   has(rule, "resourceNames", doc_bytes(&part->name), false)));
}

static struct doc single(struct tree *tree, struct doc word)
{
    struct doc list = doc_array();

    tree_append(tree, &list, word);
    return list;
}

static void check_part(
    struct tree *tree, const struct doc *held, const struct part *part, struct doc *missing)
{
    struct doc rule = doc_object();

    for (uint32_t i = 0; i < tree_count(held); i++) {
        if (covers(&held->elements[i], part)) {
            return;
        }
    }
    if (part->path.type != DOC_NULL) {
        tree_set(tree, &rule, "nonResourceURLs", single(tree, part->path));
    } else {
        tree_set(tree, &rule, "apiGroups", single(tree, part->group));
        tree_set(tree, &rule, "resources", single(tree, part->resource));
        if (part->name.type != DOC_NULL) {
            tree_set(tree, &rule, "resourceNames", single(tree, part->name));
        }
    }
    tree_set(tree, &rule, "verbs", single(tree, part->verb));
    tree_append(tree, missing, rule);
}

static void check_names(struct tree *tree, const struct doc *held, const struct doc *rule,
    struct part *part, struct doc *missing)
{
    const struct doc *names = doc_get(rule, bytes_of_string("resourceNames"));

    part->name = doc_null();
    if (tree_count(names) == 0) {
        check_part(tree, held, part, missing);
    }
    for (uint32_t i = 0; i < tree_count(names); i++) {
        part->name = names->elements[i];
        check_part(tree, held, part, missing);
    }
}

static void check_verb(struct tree *tree, const struct doc *held, const struct doc *rule,
    struct part *part, struct doc *missing)
{
    const struct doc *groups = doc_get(rule, bytes_of_string("apiGroups"));
    const struct doc *resources = doc_get(rule, bytes_of_string("resources"));
    const struct doc *paths = doc_get(rule, bytes_of_string("nonResourceURLs"));

    part->path = doc_null();
    for (uint32_t i = 0; i < tree_count(groups); i++) {
        for (uint32_t j = 0; j < tree_count(resources); j++) {
            part->group = groups->elements[i];
            part->resource = resources->elements[j];
            check_names(tree, held, rule, part, missing);
        }
    }
    for (uint32_t i = 0; i < tree_count(paths); i++) {
        part->path = paths->elements[i];
        check_part(tree, held, part, missing);
    }
}

enum err rbac_missing(
    const struct doc *held, const struct doc *wanted, struct arena *arena, struct doc *missing)
{
    struct tree tree;

    tree_init(&tree, arena);
    for (uint32_t i = 0; i < tree_count(wanted); i++) {
        const struct doc *rule = &wanted->elements[i];
        const struct doc *verbs = doc_get(rule, bytes_of_string("verbs"));
        for (uint32_t j = 0; j < tree_count(verbs); j++) {
            struct part part = {.verb = verbs->elements[j]};
            check_verb(&tree, held, rule, &part, missing);
        }
    }
    return tree.err;
}
