/* SPDX-License-Identifier: Apache-2.0 */
#include "api/genesis_rights.h"

#include "api/answer.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "security/rbac.h"

#define GROUP "rbac.authorization.k8s.io"
#define AUTOUPDATE "rbac.authorization.kubernetes.io/autoupdate"

enum line_kind { LINE_ROLE, LINE_RULE, LINE_WITHDRAWN, LINE_PATHS, LINE_BIND };

/* One line of genesis_rights.def. */
struct line {
    enum line_kind kind;
    const char *first;
    const char *second;
    const char *third;
    const char *fourth;
    bool is_namespaced; /* In kube-system. */
};

#define ROLE(name, label) {LINE_ROLE, name, label, "", NULL},
#define AGGREGATE(name, part, label) {LINE_ROLE, name, label, part, NULL},
#define RULE(groups, resources, verbs) {LINE_RULE, groups, resources, verbs, NULL},
#define WITHDRAWN(groups, resources, verbs) {LINE_WITHDRAWN, groups, resources, verbs, NULL},
#define PATHS(paths, verbs) {LINE_PATHS, paths, verbs, NULL, NULL},
#define NAMED(groups, resources, verbs, names) {LINE_RULE, groups, resources, verbs, names},
#define SYSTEM_ROLE(name) {LINE_ROLE, name, "", "", NULL, true},
#define BIND(name, role, subjects) {LINE_BIND, name, role, subjects, NULL},
#define SYSTEM_BIND(name, role, subjects) {LINE_BIND, name, role, subjects, NULL, true},
static const struct line lines[] = {
#include "api/genesis_rights.def"
};

enum { LINES_COUNT = sizeof lines / sizeof lines[0] };

static bool is_object(const struct line *line)
{
    return line->kind == LINE_ROLE || line->kind == LINE_BIND;
}

unsigned genesis_rights_count(void)
{
    unsigned count = 0;

    for (unsigned i = 0; i < LINES_COUNT; i++) {
        count += is_object(&lines[i]);
    }
    return count;
}

static const char *plural_of(const struct line *line)
{
    if (line->kind == LINE_ROLE) {
        return line->is_namespaced ? "roles" : "clusterroles";
    }
    return line->is_namespaced ? "rolebindings" : "clusterrolebindings";
}

bool genesis_rights_has(const struct object_key *key)
{
    for (unsigned i = 0; i < LINES_COUNT && text_is(key->group, GROUP); i++) {
        if (is_object(&lines[i]) && text_is(key->name, lines[i].first) &&
            text_is(key->resource, plural_of(&lines[i])) &&
            text_is(key->namespace, lines[i].is_namespaced ? "kube-system" : "")) {
            return true;
        }
    }
    return false;
}

/* -- Documents --------------------------------------------------------------------------------- */

/* "a,b" as a list; "" as a list with an empty text. */
static struct doc split(struct tree *tree, const char *text)
{
    struct doc list = doc_array();
    const char *comma = strchr(text, ',');

    for (; comma != NULL; text = comma + 1, comma = strchr(text, ',')) {
        tree_append(tree, &list, doc_string(bytes_of(text, (size_t)(comma - text))));
    }
    tree_append(tree, &list, doc_text(text));
    return list;
}

static struct doc make_rule(struct tree *tree, const struct line *line)
{
    struct doc rule = doc_object();

    if (line->kind == LINE_PATHS) {
        tree_set(tree, &rule, "verbs", split(tree, line->second));
        tree_set(tree, &rule, "nonResourceURLs", split(tree, line->first));
    } else {
        tree_set(tree, &rule, "verbs", split(tree, line->third));
        tree_set(tree, &rule, "apiGroups", split(tree, line->first));
        tree_set(tree, &rule, "resources", split(tree, line->second));
    }
    if (line->fourth != NULL) {
        tree_set(tree, &rule, "resourceNames", split(tree, line->fourth));
    }
    return rule;
}

static void set_label(struct tree *tree, struct doc *labels, struct bytes part)
{
    struct bytes key = text_format(tree->arena, GROUP "/aggregate-to-%.*s", TEXT_OF(part));

    tree_set_bytes(tree, labels, key, doc_text("true"));
}

static struct doc make_metadata(struct tree *tree, const struct line *line)
{
    struct doc metadata = doc_object();
    struct doc labels = doc_object();
    struct doc annotations = doc_object();

    tree_set(tree, &labels, "kubernetes.io/bootstrapping", doc_text("rbac-defaults"));
    if (line->kind == LINE_ROLE && line->second[0] != '\0') {
        set_label(tree, &labels, bytes_of_string(line->second));
    }
    tree_set(tree, &annotations, AUTOUPDATE, doc_text("true"));
    tree_set(tree, &metadata, "name", doc_text(line->first));
    if (line->is_namespaced) {
        tree_set(tree, &metadata, "namespace", doc_text("kube-system"));
    }
    tree_set(tree, &metadata, "labels", labels);
    tree_set(tree, &metadata, "annotations", annotations);
    return metadata;
}

static struct doc make_aggregation(struct tree *tree, const char *parts)
{
    struct bytes rest = bytes_of_string(parts), part;
    struct doc selectors = doc_array();
    struct doc aggregation = doc_object();

    while (text_next(&rest, ',', &part)) {
        struct doc labels = doc_object();
        struct doc selector = doc_object();

        set_label(tree, &labels, part);
        tree_set(tree, &selector, "matchLabels", labels);
        tree_append(tree, &selectors, selector);
    }
    tree_set(tree, &aggregation, "clusterRoleSelectors", selectors);
    return aggregation;
}

/* The current or the withdrawn rules of the role in line `at`. */
static struct doc make_rules(struct tree *tree, unsigned at, bool is_withdrawn)
{
    struct doc rules = doc_array();

    for (at++; at < LINES_COUNT && !is_object(&lines[at]); at++) {
        if ((lines[at].kind == LINE_WITHDRAWN) == is_withdrawn) {
            tree_append(tree, &rules, make_rule(tree, &lines[at]));
        }
    }
    return rules;
}

static struct doc make_role(struct tree *tree, unsigned at)
{
    const struct line *line = &lines[at];
    struct doc role = doc_object();
    struct doc rules = make_rules(tree, at, false);

    tree_set(tree, &role, "metadata", make_metadata(tree, line));
    tree_set(tree, &role, "rules", rules.count > 0 ? rules : doc_null());
    if (line->third[0] != '\0') {
        tree_set(tree, &role, "aggregationRule", make_aggregation(tree, line->third));
    }
    return role;
}

/* Of "KIND/NAME". */
static struct doc make_subject(struct tree *tree, struct bytes text)
{
    struct doc subject = doc_object();
    struct bytes kind;

    (void)text_next(&text, '/', &kind);
    tree_set(tree, &subject, "kind", doc_string(kind));
    tree_set(tree, &subject, "name", doc_string(text));
    if (text_is(kind, "ServiceAccount")) {
        tree_set(tree, &subject, "namespace", doc_text("kube-system"));
    } else {
        tree_set(tree, &subject, "apiGroup", doc_text(GROUP));
    }
    return subject;
}

static struct doc make_binding(struct tree *tree, const struct line *line)
{
    struct doc binding = doc_object();
    struct doc role = doc_object();
    struct doc subjects = doc_array();
    struct bytes rest = bytes_of_string(line->third), subject;

    tree_set(tree, &role, "apiGroup", doc_text(GROUP));
    tree_set(tree, &role, "kind", doc_text(line->is_namespaced ? "Role" : "ClusterRole"));
    tree_set(tree, &role, "name", doc_text(line->second));
    while (rest.size > 0 && text_next(&rest, ',', &subject)) {
        tree_append(tree, &subjects, make_subject(tree, subject));
    }
    tree_set(tree, &binding, "metadata", make_metadata(tree, line));
    tree_set(tree, &binding, "roleRef", role);
    if (subjects.count > 0) {
        tree_set(tree, &binding, "subjects", subjects);
    }
    return binding;
}

static unsigned find_line(unsigned number)
{
    unsigned at = 0;

    for (; !is_object(&lines[at]) || number > 0; at++) {
        number -= is_object(&lines[at]);
    }
    return at;
}

const char *genesis_rights_make(struct tree *tree, unsigned number, struct doc *out_doc)
{
    const unsigned at = find_line(number);

    *out_doc = lines[at].kind == LINE_ROLE ? make_role(tree, at) : make_binding(tree, &lines[at]);
    return plural_of(&lines[at]);
}

/* -- Mending ----------------------------------------------------------------------------------- */

/* Add what `wanted` has in a list and `there` has not. */
static bool mend_list(
    struct tree *tree, const struct doc *wanted, struct doc *there, const char *name)
{
    const struct doc *old = tree_at(there, name);
    struct doc list = tree_count(old) == 0 ? doc_array() : tree_shallow(tree, old);
    const struct doc *all = tree_at(wanted, name);

    for (uint32_t i = 0; i < tree_count(all); i++) {
        if (!tree_has(&list, &all->elements[i])) {
            tree_append(tree, &list, all->elements[i]);
        }
    }
    if (list.count == tree_count(old)) {
        return false;
    }
    tree_set(tree, there, name, list);
    return true;
}

/* The single permissions in the rules `wanted` that the rules `held` do not give. */
static struct doc find_missing(struct tree *tree, const struct doc *held, const struct doc *wanted)
{
    struct doc missing = doc_array();

    if (tree->err == ERR_OK) {
        tree->err = rbac_missing(held, wanted, tree->arena, &missing);
    }
    return missing;
}

static bool mend_rules(struct tree *tree, const struct doc *wanted, struct doc *there)
{
    const struct doc *old = tree_at(there, "rules");
    struct doc rules = old == NULL ? doc_array() : tree_shallow(tree, old);
    struct doc missing = find_missing(tree, &rules, doc_get(wanted, bytes_of_string("rules")));

    for (uint32_t i = 0; i < missing.count; i++) {
        tree_append(tree, &rules, missing.elements[i]);
    }
    if (missing.count == 0) {
        return false;
    }
    tree_set(tree, there, "rules", rules);
    return true;
}

/* Add the labels or annotations that `there` lacks. Its own values stay. */
static bool mend_metadata(
    struct tree *tree, const struct doc *wanted, struct doc *there, const char *name)
{
    const struct doc *all = tree_at(GET(wanted, Object.metadata), name);
    struct doc metadata = tree_shallow(tree, GET(there, Object.metadata));
    const struct doc *old = tree_at(&metadata, name);
    struct doc merged = tree_count(old) > 0 ? tree_shallow(tree, old) : doc_object();

    for (uint32_t i = 0; i < tree_count(all); i++) {
        if (doc_get(&merged, doc_key(&all->members[i])) == NULL) {
            tree_set_bytes(tree, &merged, doc_key(&all->members[i]), all->members[i].value);
        }
    }
    if (merged.count == tree_count(old)) {
        return false;
    }
    tree_set(tree, &metadata, name, merged);
    SET_FIELD(tree, there, Object.metadata, metadata);
    return true;
}

static bool mend_aggregation(struct tree *tree, const struct doc *wanted, struct doc *there)
{
    struct doc rule = doc_object();

    if (!HAS(wanted, ClusterRole.aggregationRule)) {
        return doc_object_remove(there, bytes_of_string("aggregationRule"));
    }
    if (HAS(there, ClusterRole.aggregationRule)) {
        rule = tree_shallow(tree, GET(there, ClusterRole.aggregationRule));
    }
    if (!mend_list(tree, GET(wanted, ClusterRole.aggregationRule), &rule, "clusterRoleSelectors")) {
        return false;
    }
    SET_FIELD(tree, there, ClusterRole.aggregationRule, rule);
    return true;
}

static bool is_protected(const struct doc *there)
{
    return text_is(tree_text(tree_at(there, "metadata.annotations"), AUTOUPDATE), "false");
}

bool genesis_rights_has_other_role(const struct doc *wanted, const struct doc *there)
{
    return HAS(wanted, RoleBinding.roleRef) && !is_protected(there) &&
           !doc_is_equal(GET(wanted, RoleBinding.roleRef), GET(there, RoleBinding.roleRef));
}

/* These are the rules that kube-apiserver 1.34 was seen to apply when it starts. */
bool genesis_rights_mend(struct tree *tree, const struct doc *wanted, struct doc *there)
{
    bool is_changed;

    if (is_protected(there)) {
        return false;
    }
    is_changed = mend_metadata(tree, wanted, there, "labels");
    is_changed |= mend_metadata(tree, wanted, there, "annotations");
    if (HAS(wanted, RoleBinding.roleRef)) {
        return mend_list(tree, wanted, there, "subjects") || is_changed;
    }
    is_changed |= mend_aggregation(tree, wanted, there);
    return mend_rules(tree, wanted, there) || is_changed;
}

bool genesis_rights_withdraw(struct tree *tree, unsigned number, struct doc *there)
{
    const struct doc withdrawn = make_rules(tree, find_line(number), true), none = doc_array();
    struct doc rules = doc_array();
    bool is_changed = false;

    if (withdrawn.count == 0 || is_protected(there)) {
        return false;
    }
    FOR_EACH (rule, GET_LIST(there, ClusterRole.rules)) {
        struct doc whole = doc_array(), rest;
        bool is_reduced;

        tree_append(tree, &whole, *rule);
        rest = find_missing(tree, &withdrawn, &whole);
        is_reduced = rest.count < find_missing(tree, &none, &whole).count;
        is_changed |= is_reduced;
        FOR_EACH (kept, is_reduced ? &rest : &whole) {
            tree_append(tree, &rules, *kept);
        }
    }
    if (is_changed) {
        SET_FIELD(tree, there, ClusterRole.rules, rules);
    }
    return is_changed;
}
