/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/openapi_paths.h"

#include "base/kubernetes_version.h"
#include "base/text.h"

#define META "io.k8s.apimachinery.pkg.apis.meta.v1."

/* -- Names ------------------------------------------------------------------------------------- */

static int upper(uint8_t c)
{
    return c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c;
}

/* Dots and hyphens separate words. */
static bool next_word(struct bytes *rest, struct bytes *out_word)
{
    size_t size = 0;

    while (size < rest->size && rest->base[size] != '.' && rest->base[size] != '-') {
        size++;
    }
    return text_next(rest, size < rest->size ? (char)rest->base[size] : '.', out_word);
}

/* "rbac.authorization.k8s.io" as "rbacAuthorization"; the core group is "core". */
static struct bytes group_word(struct tree *tree, const char *group)
{
    static const char domain[] = ".k8s.io";
    struct bytes rest = bytes_of_string(group[0] == '\0' ? "core" : group);
    struct bytes word = bytes_of_string("");
    struct bytes part;

    if (rest.size > strlen(domain) &&
        memcmp(rest.base + rest.size - strlen(domain), domain, strlen(domain)) == 0) {
        rest.size -= strlen(domain);
    }
    while (next_word(&rest, &part)) {
        word = word.size == 0 || part.size == 0
                   ? part
                   : text_format(tree->arena, "%.*s%c%.*s", TEXT_OF(word), upper(part.base[0]),
                         (int)part.size - 1, (const char *)part.base + 1);
    }
    return word;
}

/* With a capital in front. */
static struct bytes capital(struct tree *tree, struct bytes word)
{
    return word.size == 0 ? word
                          : text_format(tree->arena, "%c%.*s", upper(word.base[0]),
                                (int)word.size - 1, (const char *)word.base + 1);
}

struct bytes openapi_paths_name(struct tree *tree, const char *group, const char *version)
{
    return text_format(tree->arena, "%.*s%.*s", TEXT_OF(capital(tree, group_word(tree, group))),
        TEXT_OF(capital(tree, bytes_of_string(version))));
}

struct bytes openapi_paths_tag(struct tree *tree, const char *group, const char *version)
{
    return text_format(tree->arena, "%.*s%s%s", TEXT_OF(group_word(tree, group)),
        version[0] == '\0' ? "" : "_", version);
}

struct bytes openapi_paths_model(struct tree *tree, const struct schema_kind *kind, bool is_list)
{
    struct bytes rest = bytes_of_string(kind->group), part, name;

    if (kind->custom == NULL) {
        return bytes_of_string(is_list ? kind->list->name : kind->object->name);
    }
    name = text_format(
        tree->arena, "%s.%s", kind->version, is_list ? kind->custom->list_kind : kind->kind);
    while (name.size > 0 && text_next(&rest, '.', &part)) {
        name = text_format(tree->arena, "%.*s.%.*s", TEXT_OF(part), TEXT_OF(name));
    }
    if (name.size == 0) {
        tree->err = ERR_NO_MEMORY;
        return bytes_of_string("");
    }
    return name;
}

/* -- Parameters -------------------------------------------------------------------------------- */

struct parameter {
    const char *name, *in, *type, *doc;
};

/* Lists are sorted by name, then by where the parameter stands. */
static bool is_before(const struct doc *left, const struct doc *right)
{
    int order = bytes_compare(tree_text(left, "name"), tree_text(right, "name"));

    return order != 0 ? order < 0
                      : bytes_compare(tree_text(left, "in"), tree_text(right, "in")) < 0;
}

static void insert(struct tree *tree, struct doc *list, struct doc parameter)
{
    tree_append(tree, list, parameter);
    if (tree->err != ERR_OK) {
        return;
    }
    for (uint32_t i = list->count - 1; i > 0 && is_before(&parameter, &list->elements[i - 1]);
         i--) {
        list->elements[i] = list->elements[i - 1];
        list->elements[i - 1] = parameter;
    }
}

static void add_parameter(struct tree *tree, const struct parameter *parameter, struct doc *list)
{
    struct doc made = doc_object(), schema = doc_object();

    tree_set(tree, &schema, "type", doc_text(parameter->type));
    tree_set(tree, &schema, "uniqueItems", doc_bool(true));
    tree_set(tree, &made, "name", doc_text(parameter->name));
    tree_set(tree, &made, "in", doc_text(parameter->in));
    tree_set(tree, &made, "description", doc_text(parameter->doc));
    if (strcmp(parameter->in, "path") == 0) {
        tree_set(tree, &made, "required", doc_bool(true));
    }
    tree_set(tree, &made, "schema", schema);
    insert(tree, list, made);
}

/* The fields of `options` that a query can have: not what names the structure itself, nor those of
 * watches alone, unless `is_watched`. No options, no parameters. */
static void add_queries(
    struct tree *tree, const struct schema_struct *options, bool is_watched, struct doc *list)
{
    static const char *const types[] = {[SCHEMA_STRING] = "string",
        [SCHEMA_BOOL] = "boolean",
        [SCHEMA_INT32] = "integer",
        [SCHEMA_INT64] = "integer",
        [SCHEMA_OBJECT] = NULL};
    static const char *const own[] = {"apiVersion", "kind", NULL};
    static const char *const watched[] = {"allowWatchBookmarks", "watch", NULL};

    for (uint16_t i = 0; options != NULL && i < options->field_count; i++) {
        const struct schema_field *field = &options->fields[i];
        struct parameter parameter = {field->name, "query", types[field->type], field->doc};
        struct bytes name = bytes_of_string(field->name);
        if (parameter.type != NULL && !schema_list_has(own, name) &&
            (is_watched || !schema_list_has(watched, name))) {
            add_parameter(tree, &parameter, list);
        }
    }
}

/* Take out of an operation what is among `common`. */
static void drop_common(struct tree *tree, const struct doc *common, struct doc *operation)
{
    struct doc *list = tree_member(operation, "parameters");
    struct doc kept = doc_array();

    for (uint32_t i = 0; i < tree_count(list); i++) {
        if (!tree_has(common, &list->elements[i])) {
            tree_append(tree, &kept, list->elements[i]);
        }
    }
    if (kept.count > 0) {
        *list = kept;
    } else {
        (void)doc_object_remove(operation, bytes_of_string("parameters"));
    }
}

/* Parameters that all operations of a path have stand there once: in `common`. */
static void share_parameters(struct tree *tree, struct doc *item, struct doc *common)
{
    const struct doc *first = tree_at(&item->members[0].value, "parameters");

    for (uint32_t i = 0; i < tree_count(first); i++) {
        bool is_shared = true;
        for (uint32_t j = 1; j < item->count && is_shared; j++) {
            is_shared =
                tree_has(tree_at(&item->members[j].value, "parameters"), &first->elements[i]);
        }
        if (is_shared) {
            insert(tree, common, first->elements[i]);
        }
    }
    for (uint32_t i = 0; i < item->count; i++) {
        drop_common(tree, common, &item->members[i].value);
    }
}

/* -- Bodies ------------------------------------------------------------------------------------ */

static const char *const object_types[] = {
    "application/json", "application/yaml", "application/vnd.kubernetes.protobuf", NULL};
static const char *const list_types[] = {"application/json", "application/yaml",
    "application/vnd.kubernetes.protobuf", "application/json;stream=watch",
    "application/vnd.kubernetes.protobuf;stream=watch", NULL};
static const char *const patch_types[] = {"application/json-patch+json",
    "application/merge-patch+json", "application/strategic-merge-patch+json",
    "application/apply-patch+yaml", NULL};
/* Custom resources have no protobuf form and no strategic merge patch. */
static const char *const custom_types[] = {"application/json", "application/yaml", NULL};
static const char *const custom_patch_types[] = {"application/json-patch+json",
    "application/merge-patch+json", "application/apply-patch+yaml", NULL};
static const char *const any_type[] = {"*/*", NULL};
static const char *const log_types[] = {"text/plain", "application/json", "application/yaml",
    "application/vnd.kubernetes.protobuf", NULL};

/* A structure in each of these forms; a text where it is NULL. */
static struct doc media(struct tree *tree, const char *const *types, const char *structure)
{
    struct doc made = doc_object(), entry = doc_object(), schema = doc_object();

    if (structure == NULL) {
        tree_set(tree, &schema, "type", doc_text("string"));
    } else {
        tree_set(tree, &schema, "$ref", tree_format(tree, OPENAPI_SCHEMAS "%s", structure));
    }
    tree_set(tree, &entry, "schema", schema);
    for (; *types != NULL; types++) {
        tree_set(tree, &made, *types, entry);
    }
    return made;
}

static struct doc request_body(
    struct tree *tree, const char *const *types, const char *structure, bool is_required)
{
    struct doc made = doc_object();

    tree_set(tree, &made, "content", media(tree, types, structure));
    if (is_required) {
        tree_set(tree, &made, "required", doc_bool(true));
    }
    return made;
}

/* `codes` are those of success, besides 200; NULL ends them. */
static struct doc responses(struct tree *tree, const char *const *codes, struct doc content)
{
    static const char *const words[] = {"Created", "Accepted"};
    struct doc made = doc_object(), answer = doc_object(), refusal = doc_object();

    tree_set(tree, &answer, "description", doc_text("OK"));
    tree_set(tree, &answer, "content", content);
    tree_set(tree, &made, "200", answer);
    for (; *codes != NULL; codes++) {
        answer = doc_object();
        tree_set(tree, &answer, "description", doc_text(words[(*codes)[2] - '1']));
        tree_set(tree, &answer, "content", content);
        tree_set(tree, &made, *codes, answer);
    }
    tree_set(tree, &refusal, "description", doc_text("Unauthorized"));
    tree_set(tree, &made, "401", refusal);
    return made;
}

/* -- Operations -------------------------------------------------------------------------------- */

static const char *const no_codes[] = {NULL};
static const char *const create_codes[] = {"201", "202", NULL};
static const char *const write_codes[] = {"201", NULL};
static const char *const delete_codes[] = {"202", NULL};

static const struct operation {
    const char *verb;       /* Of the API. */
    const char *method;     /* Of HTTP. */
    const char *action;     /* As OpenAPI calls it. */
    const char *name;       /* As names of operations begin. */
    const char *options[2]; /* Structures whose fields are parameters. */
    const char *const *codes;
    bool is_collection;
} operations[] = {
    {"list", "get", "list", "list", {META "ListOptions"}, no_codes, true},
    {"create", "post", "post", "create", {META "CreateOptions"}, create_codes, true},
    {"deletecollection", "delete", "deletecollection", "delete",
        {META "ListOptions", META "DeleteOptions"}, no_codes, true},
    {"get", "get", "get", "read", {NULL}, no_codes, false},
    {"update", "put", "put", "replace", {META "UpdateOptions"}, write_codes, false},
    {"delete", "delete", "delete", "delete", {META "DeleteOptions"}, delete_codes, false},
    {"patch", "patch", "patch", "patch", {META "PatchOptions"}, write_codes, false},
};

enum { OPERATION_COUNT = sizeof operations / sizeof operations[0] };

/* Where an operation stands. */
struct place {
    const struct schema_kind *kind;
    const struct schema_subresource *subresource; /* NULL: of the resource itself. */
    bool has_namespace;                           /* In the path. */
};

static bool is_subresource(const struct place *place, const char *name)
{
    return place->subresource != NULL && strcmp(place->subresource->name, name) == 0;
}

/* Of subresources that hand the connection on. */
static bool is_connection(const struct place *place)
{
    return is_subresource(place, "attach") || is_subresource(place, "exec") ||
           is_subresource(place, "portforward") || is_subresource(place, "proxy");
}

/* "readAppsV1NamespacedDeploymentStatus": `middle` comes behind the group version, `behind` behind
 * the kind. */
static struct doc operation_id(struct tree *tree, const struct place *place, const char *name,
    const char *middle, const char *behind)
{
    const struct schema_kind *kind = place->kind;

    return tree_format(tree, "%s%.*s%.*s%s%s%.*s%s", name,
        TEXT_OF(openapi_paths_name(tree, kind->group, kind->version)),
        TEXT_OF(capital(tree, bytes_of_string(middle))), place->has_namespace ? "Namespaced" : "",
        kind->kind, TEXT_OF(capital(tree, bytes_of_string(behind))),
        kind->is_namespaced && !place->has_namespace ? "ForAllNamespaces" : "");
}

/* What every operation on a resource says of itself. */
static struct doc begin_operation(struct tree *tree, const struct place *place, struct doc id,
    const char *action, struct doc parameters)
{
    const struct schema_subresource *below = place->subresource;
    bool is_own = below == NULL || below->version[0] == '\0' || place->kind->custom != NULL;
    struct doc made = doc_object(), tags = doc_array(), gvk = doc_object();

    tree_append(
        tree, &tags, doc_string(openapi_paths_tag(tree, place->kind->group, place->kind->version)));
    tree_set(tree, &made, "tags", tags);
    tree_set(tree, &made, "operationId", id);
    tree_set(tree, &made, "parameters", parameters);
    tree_set(tree, &made, "x-kubernetes-action", doc_text(action));
    tree_set(tree, &gvk, "group", doc_text(is_own ? place->kind->group : below->group));
    tree_set(tree, &gvk, "kind",
        doc_text(below == NULL || place->kind->custom != NULL ? place->kind->kind : below->kind));
    tree_set(tree, &gvk, "version", doc_text(is_own ? place->kind->version : below->version));
    tree_set(tree, &made, "x-kubernetes-group-version-kind", gvk);
    return made;
}

static struct doc answered(struct tree *tree, const struct place *place,
    const struct operation *operation, const struct schema_kind *exchanged)
{
    bool is_delete = strcmp(operation->method, "delete") == 0;
    bool is_list = strcmp(operation->verb, "list") == 0 && exchanged->list != NULL;
    const char *const *types = place->kind->custom != NULL ? custom_types
                               : is_list                   ? list_types
                                                           : object_types;

    if (is_subresource(place, "log")) {
        return media(tree, log_types, NULL);
    }
    if (is_delete && (operation->is_collection || !place->kind->is_returned)) {
        return media(tree, types, META "Status");
    }
    return media(tree, types, (const char *)openapi_paths_model(tree, exchanged, is_list).base);
}

static struct doc make_operation(
    struct tree *tree, const struct place *place, const struct operation *operation)
{
    const struct schema_kind *exchanged =
        place->subresource == NULL ? place->kind
                                   : schema_subresource_kind(place->kind, place->subresource);
    bool is_delete = strcmp(operation->method, "delete") == 0;
    const char *middle = is_delete && operation->is_collection ? "collection" : "";
    const char *below = place->subresource == NULL ? "" : place->subresource->name;
    bool is_custom = place->kind->custom != NULL;
    const char *const *body_types = is_custom ? custom_types : any_type;
    struct doc parameters = doc_array(), made;

    for (size_t i = 0; i < 2 && operation->options[i] != NULL; i++) {
        add_queries(tree, schema_struct_find(operation->options[i]), !is_delete, &parameters);
    }
    if (is_subresource(place, "log")) {
        add_queries(
            tree, schema_struct_find("io.k8s.api.core.v1.PodLogOptions"), false, &parameters);
    }
    made = begin_operation(tree, place, operation_id(tree, place, operation->name, middle, below),
        operation->action, parameters);
    if (strcmp(operation->method, "patch") == 0) {
        tree_set(tree, &made, "requestBody",
            request_body(tree, is_custom ? custom_patch_types : patch_types, META "Patch", true));
    } else if (is_delete) {
        tree_set(tree, &made, "requestBody",
            request_body(tree, body_types, META "DeleteOptions", false));
    } else if (strcmp(operation->method, "get") != 0) {
        tree_set(tree, &made, "requestBody",
            request_body(tree, body_types,
                (const char *)openapi_paths_model(tree, exchanged, false).base, true));
    }
    tree_set(tree, &made, "responses",
        responses(tree, operation->codes, answered(tree, place, operation, exchanged)));
    return made;
}

/* -- Paths ------------------------------------------------------------------------------------- */

/* Set the path `.../[watch/][namespaces/{namespace}/]PLURAL` with `rest` behind it to its
 * operations, if it has any. */
static void set_path(struct tree *tree, const struct place *place, const char *watch,
    const char *rest, struct doc item, struct doc *paths)
{
    const struct schema_kind *kind = place->kind;
    const struct {
        struct parameter parameter;
        bool is_there;
    } all[] = {
        {{"name", "path", "string", "The name of the object."}, strstr(rest, "{name}") != NULL},
        {{"namespace", "path", "string", "The namespace of the object."}, place->has_namespace},
        {{"path", "path", "string", "The URL path of the proxied request."},
            strstr(rest, "{path}") != NULL},
        {{"pretty", "query", "string", "Whether to pretty-print the response."},
            !is_connection(place)},
    };
    struct doc common = doc_array();
    struct doc text =
        tree_format(tree, "/%s%s%s/%s/%s%s%s%s", kind->group[0] == '\0' ? "api" : "apis",
            kind->group[0] == '\0' ? "" : "/", kind->group, kind->version, watch,
            place->has_namespace ? "namespaces/{namespace}/" : "", kind->plural, rest);

    if (tree->err != ERR_OK || item.count == 0) {
        return;
    }
    share_parameters(tree, &item, &common);
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        if (all[i].is_there) {
            add_parameter(tree, &all[i].parameter, &common);
        }
    }
    tree_set(tree, &item, "parameters", common);
    tree_set_bytes(tree, paths, doc_bytes(&text), item);
}

static void add_path(
    struct tree *tree, const struct place *place, bool is_collection, struct doc *paths)
{
    const struct schema_kind *kind = place->kind;
    struct doc made = doc_object();

    for (size_t i = 0; i < OPERATION_COUNT; i++) {
        /* All namespaces can be listed, and no more. */
        bool is_offered = schema_list_has(kind->verbs, bytes_of_string(operations[i].verb)) &&
                          (place->has_namespace || !kind->is_namespaced || i == 0);

        if (operations[i].is_collection == is_collection && is_offered) {
            tree_set(
                tree, &made, operations[i].method, make_operation(tree, place, &operations[i]));
        }
    }
    set_path(tree, place, "", is_collection ? "" : "/{name}", made, paths);
}

/* The older form of watches, with a path of its own. */
static void add_watch(
    struct tree *tree, const struct place *place, bool has_name, struct doc *paths)
{
    struct doc made = doc_object(), parameters = doc_array(), get;

    add_queries(tree, schema_struct_find(META "ListOptions"), true, &parameters);
    get =
        begin_operation(tree, place, operation_id(tree, place, "watch", "", has_name ? "" : "list"),
            has_name ? "watch" : "watchlist", parameters);
    tree_set(tree, &get, "responses",
        responses(tree, no_codes, media(tree, list_types, META "WatchEvent")));
    tree_set(tree, &made, "get", get);
    set_path(tree, place, "watch/", has_name ? "/{name}" : "", made, paths);
}

/* Connections may begin with a GET or a POST; proxies hand on requests with any method, and what
 * stands behind their path. */
static void add_connection(
    struct tree *tree, const struct place *place, bool has_path, struct doc *paths)
{
    static const char *const methods[] = {
        "get", "post", "put", "delete", "patch", "head", "options"};
    const struct schema_kind *options = schema_subresource_kind(place->kind, place->subresource);
    const char *name = place->subresource->name;
    struct doc rest = tree_format(tree, "%s%s", name, has_path ? "WithPath" : "");
    struct doc made = doc_object();

    for (size_t i = 0; tree->err == ERR_OK && i < (is_subresource(place, "proxy") ? 7 : 2); i++) {
        struct doc parameters = doc_array(), operation;
        add_queries(tree, options->object, false, &parameters);
        operation = begin_operation(tree, place,
            operation_id(tree, place, "connect", methods[i], (const char *)rest.text), "connect",
            parameters);
        tree_set(
            tree, &operation, "responses", responses(tree, no_codes, media(tree, any_type, NULL)));
        tree_set(tree, &made, methods[i], operation);
    }
    rest = tree_format(tree, "/{name}/%s%s", name, has_path ? "/{path}" : "");
    if (tree->err == ERR_OK) {
        set_path(tree, place, "", (const char *)rest.text, made, paths);
    }
}

static void add_subresource(struct tree *tree, const struct place *place, struct doc *paths)
{
    struct doc made = doc_object();
    struct doc rest = tree_format(tree, "/{name}/%s", place->subresource->name);

    if (is_connection(place)) {
        add_connection(tree, place, false, paths);
        if (is_subresource(place, "proxy")) {
            add_connection(tree, place, true, paths);
        }
        return;
    }
    for (size_t i = 1; i < OPERATION_COUNT; i++) {
        if (schema_list_has(place->subresource->verbs, bytes_of_string(operations[i].verb))) {
            tree_set(
                tree, &made, operations[i].method, make_operation(tree, place, &operations[i]));
        }
    }
    if (tree->err == ERR_OK) {
        set_path(tree, place, "", (const char *)rest.text, made, paths);
    }
}

void openapi_paths_add_kind(struct tree *tree, const struct schema_kind *kind, struct doc *paths)
{
    struct place all = {.kind = kind};
    struct place place = {.kind = kind, .has_namespace = kind->is_namespaced};
    bool is_watched =
        kind->custom == NULL && schema_list_has(kind->verbs, bytes_of_string("watch"));

    if (kind->is_namespaced) {
        add_path(tree, &all, true, paths);
    }
    add_path(tree, &place, true, paths);
    add_path(tree, &place, false, paths);
    if (is_watched && kind->is_namespaced) {
        add_watch(tree, &all, false, paths);
    }
    if (is_watched) {
        add_watch(tree, &place, false, paths);
        add_watch(tree, &place, true, paths);
    }
    for (size_t i = 0; i < kind->subresource_count; i++) {
        place.subresource = &kind->subresources[i];
        add_subresource(tree, &place, paths);
    }
}

void openapi_paths_add_plain(
    struct tree *tree, const char *path, const struct openapi_plain_path *plain, struct doc *paths)
{
    const char *const only[] = {plain->type, NULL};
    struct doc made = doc_object(), get = doc_object(), tags = doc_array();

    tree_append(tree, &tags, doc_text(plain->tag));
    tree_set(tree, &get, "tags", tags);
    tree_set(tree, &get, "operationId", doc_text(plain->id));
    tree_set(tree, &get, "responses",
        responses(tree, no_codes,
            media(tree, plain->type == NULL ? object_types : only, plain->structure)));
    tree_set(tree, &made, "get", get);
    tree_set(tree, paths, path, made);
}

struct doc openapi_paths_info(struct tree *tree)
{
    struct doc made = doc_object();

    tree_set(tree, &made, "title", doc_text("Kubernetes"));
    tree_set(tree, &made, "version", doc_text(KUBERNETES_VERSION));
    return made;
}

struct doc openapi_paths_token(struct tree *tree)
{
    struct doc made = doc_object();

    tree_set(tree, &made, "type", doc_text("apiKey"));
    tree_set(tree, &made, "description", doc_text("A token of a user or service account."));
    tree_set(tree, &made, "name", doc_text("authorization"));
    tree_set(tree, &made, "in", doc_text("header"));
    return made;
}
