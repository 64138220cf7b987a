/* SPDX-License-Identifier: Apache-2.0 */
#include "history/compliance/node_session.h"

#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct access_request request;
static struct node_session session;

static bool find(const char *resource, const char *members)
{
    struct tree tree = {.arena = yaml_doc_arena()};

    request = access_record_request(
        yaml_doc("{resource: %s, subresource: proxy, name: n1, %s}", resource, members), 0, 0);
    return node_session_find(&tree, &request, &session);
}

static void assert_session(const char *members, const char *subresource, const char *command)
{
    assert_true(find("nodes", members));
    assert_true(text_is(request.resource, "pods") && text_is(request.subresource, subresource));
    assert_true(text_is(request.namespace, "shop") && text_is(request.name, "db"));
    assert_true(text_is(session.node, "n1"));
    yaml_doc_assert(&session.command, command);
}

TEST(the_path_names_the_pod)
{
    assert_session("options: {path: /exec/shop/db/c, query: 'command=sh&tty=1&command=a+b%2Bc'}",
        "exec", "[sh, a b+c]");
    assert_session("options: {path: '/exec/sh%6fp//db/c?command=id'}", "exec", "[id]");
    assert_session("options: {path: /portForward/shop/db}", "portforward", "[]");
    assert_session("path: /api/v1/nodes/proxy/proxy/containerLogs/shop/db/c", "log", "[]");
    assert_session("path: /api/v1/nodes/n1/proxy/run/shop/db/c", "exec", "[]");
}

TEST(other_requests_stay_as_they_are)
{
    assert_false(find("nodes", "path: /api/v1/nodes/n1/proxy/logs/shop/db"));
    assert_false(find("nodes", "options: {path: /exec/shop}"));
    assert_false(find("nodes", "verb: get"));
    assert_false(find("services", "options: {path: /exec/shop/db/c}"));
    assert_true(text_is(request.resource, "services") && text_is(request.name, "n1"));
}
