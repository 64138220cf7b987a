/* SPDX-License-Identifier: Apache-2.0 */
#include "history/compliance/node_session.h"

#include "base/percent.h"
#include "base/text.h"

enum { PROXY_SEGMENTS = 5 /* "/api/v1/nodes/NAME/proxy" */ };

static struct bytes decode(struct tree *tree, struct bytes text, bool is_query)
{
    uint8_t *copy = text.size > 0 ? arena_copy(tree->arena, text) : NULL;

    if (copy == NULL) {
        tree->err = text.size > 0 ? ERR_NO_MEMORY : tree->err;
        return bytes_of(NULL, 0);
    }
    for (size_t i = 0; is_query && i < text.size; i++) {
        copy[i] = copy[i] == '+' ? ' ' : copy[i];
    }
    return bytes_of(copy, percent_decode(bytes_of(copy, text.size), copy));
}

/* Empty at the end of the path. */
static struct bytes next_segment(struct bytes *path)
{
    struct bytes segment;

    while (text_next(path, '/', &segment)) {
        if (segment.size > 0) {
            return segment;
        }
    }
    return bytes_of(NULL, 0);
}

/* NULL unless the kubelet's route is about a pod. */
static const char *subresource_of(struct bytes route)
{
    static const char *const routes[][2] = {{"attach", "attach"}, {"checkpoint", "proxy"},
        {"containerLogs", "log"}, {"exec", "exec"}, {"portForward", "portforward"},
        {"run", "exec"}};

    for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
        if (text_is(route, routes[i][0])) {
            return routes[i][1];
        }
    }
    return NULL;
}

static struct doc read_command(struct tree *tree, struct bytes query)
{
    struct doc words = doc_array();
    struct bytes value, name;

    while (text_next(&query, '&', &value)) {
        if (text_next(&value, '=', &name) && text_is(decode(tree, name, true), "command")) {
            tree_append(tree, &words, doc_string(decode(tree, value, true)));
        }
    }
    return words;
}

bool node_session_find(
    struct tree *tree, struct access_request *request, struct node_session *out_session)
{
    const struct doc *options = tree_at(request->map, "options");
    struct bytes query = options != NULL ? tree_text(options, "path") : request->path, path;
    struct bytes namespace, name;
    const char *subresource;

    if (request->group.size > 0 || !text_is(request->resource, "nodes") ||
        !text_is(request->subresource, "proxy") || !text_next(&query, '?', &path)) {
        return false;
    }
    path = decode(tree, path, false);
    for (unsigned i = 0; options == NULL && i < PROXY_SEGMENTS; i++) {
        (void)next_segment(&path);
    }
    subresource = subresource_of(next_segment(&path));
    namespace = next_segment(&path);
    name = next_segment(&path);
    if (subresource == NULL || name.size == 0) {
        return false;
    }
    *out_session = (struct node_session){.node = request->name,
        .command = read_command(tree, query.size > 0 ? query : tree_text(options, "query"))};
    request->resource = bytes_of_string("pods");
    request->subresource = bytes_of_string(subresource);
    request->namespace = namespace;
    request->name = name;
    return true;
}
