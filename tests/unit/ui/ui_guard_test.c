/* SPDX-License-Identifier: Apache-2.0 */
#include "ui/ui_guard.h"

#include <stdio.h>

#include "base/auto.h"
#include "support/case_text.h"
#include "unit/unit.h"

#define TOKEN "0123456789abcdef0123456789abcdef"
#define KNOWN "X-Reckon-Token: " TOKEN "\r\n"
#define PORT ":8001"
#define HERE "127.0.0.1" PORT
#define HOST "Host: " HERE "\r\n"

static const struct ui_guard guard = {.token = TOKEN};

/* The access decision for a request line, such as "GET /", with these headers. */
static struct ui_decision judge(const char *line, const char *headers)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 16};
    struct http_head head;
    struct url url;
    char text[1024];

    (void)snprintf(text, sizeof text, "%s HTTP/1.1\r\n%s\r\n", line, headers);
    assert_int_equal(http_head_decode(bytes_of_string(text), &head), ERR_OK);
    assert_int_equal(url_decode(head.target, &arena, &url), ERR_OK);
    return ui_guard_check(&guard, &head, &url);
}

static void assert_refused(const char *line, const char *headers, unsigned code)
{
    struct ui_decision ruling = judge(line, headers);

    assert_int_equal(ruling.what, UI_REFUSED);
    assert_int_equal(ruling.code, code);
    assert_non_null(ruling.reason);
}

TEST(the_page_is_served_only_on_loopback)
{
    static const char *const strangers[] = {"", "Host: reckon.example.org\r\n",
        "Host: 127.0.0.1.example.org\r\n", "Host: 10.0.0.1" PORT "\r\n",
        "Host: localhost" PORT "x\r\n", "Host: localhost" PORT ":1\r\n"};

    assert_int_equal(judge("GET /", HOST).what, UI_FILE);
    assert_int_equal(judge("GET /app.js", "Host: localhost" PORT "\r\n").what, UI_FILE);
    for (size_t i = 0; i < sizeof strangers / sizeof strangers[0]; i++) {
        assert_refused("GET /", strangers[i], 403);
    }
    assert_refused("POST /", HOST, 405);
}

TEST(the_api_requires_the_token)
{
    assert_int_equal(judge("GET /record/history?limit=1", HOST KNOWN).what, UI_API);
    assert_refused("GET /record/history", HOST, 401);
    assert_refused("GET /record/history", HOST "X-Reckon-Token: " TOKEN "0\r\n", 401);
    assert_refused(
        "GET /record/history", HOST "X-Reckon-Token: 0123456789abcdef0123456789abcdee\r\n", 401);
    assert_refused("GET /record/history", HOST "Cookie: x-reckon-token=" TOKEN "\r\n", 401);
    assert_refused("GET /record/history?token=" TOKEN, HOST, 401);
}

TEST(only_the_page_learns_the_name_of_the_cluster)
{
    assert_int_equal(judge("GET /auth/user", HOST KNOWN).what, UI_SESSION);
    assert_refused("GET /auth/user", HOST, 401);
    assert_refused("GET /auth/user", HOST KNOWN "Sec-Fetch-Site: cross-site\r\n", 403);
    assert_refused("POST /auth/logout", HOST KNOWN "Origin: http://" HERE "\r\n", 405);
}

TEST(cross_origin_requests_are_refused)
{
    static const char *const others[] = {"Origin: http://example.org\r\n", "Origin: null\r\n",
        "Origin: http://" HERE "1\r\n", "Origin: https://" HERE "\r\n",
        "Sec-Fetch-Site: cross-site\r\n", "Sec-Fetch-Site: same-site\r\n"};
    char headers[512];

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        (void)snprintf(headers, sizeof headers, HOST KNOWN "%s", others[i]);
        assert_refused("GET /record/history", headers, 403);
        assert_refused("POST /record/rollback", headers, 403);
    }
    /* Browsers always send Origin with a POST, so one without it is refused. */
    assert_refused("POST /record/rollback", HOST KNOWN, 403);
    assert_int_equal(judge("POST /record/rollback", HOST KNOWN "Origin: http://" HERE "\r\n"
                                                               "Sec-Fetch-Site: same-origin\r\n")
                         .what,
        UI_API);
}

TEST(only_requests_that_the_page_needs_are_forwarded)
{
    static const char *const needed[] = {"GET /version", "GET /api", "GET /apis",
        "GET /at/4711/api/v1/namespaces/shop/configmaps", "GET /at/-15m/apis/apps/v1/deployments",
        "GET /api/v1/namespaces/shop/configmaps/settings", "GET /record/why?type=pod&name=web",
        "GET /apis/reckon.dev/v1/rollbackdeadlines", "POST /record/confirm",
        "GET /api/v1/namespaces/shop/events?fieldSelector=involvedObject.name%3Dweb",
        "GET /api/v1/namespaces/shop/pods/web/log?tailLines=20&previous=true"};
    static const char *const others[] = {"GET /api/v1/namespaces/shop/pods/web/log?follow=true",
        "GET /api/v1/namespaces/shop/pods/web/exec?command=sh",
        "GET /api/v1/namespaces/shop/services/web/proxy/", "GET /api/v1/nodes/node1/proxy/pods",
        "GET /at/4711/api/v1/nodes/node1/proxy/pods/more", "GET /api/v1/pods?watch=1",
        "GET /at/4711", "DELETE /api/v1/namespaces/shop", "PUT /api/v1/namespaces/shop",
        "POST /api/v1/namespaces", "POST /record/history", "POST /at/4711/record/rollback/x",
        "POST /record/apply", "HEAD /api/v1/namespaces"};

    for (size_t i = 0; i < sizeof needed / sizeof needed[0]; i++) {
        assert_int_equal(judge(needed[i], HOST KNOWN "Origin: http://" HERE "\r\n").what, UI_API);
    }
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        assert_refused(others[i], HOST KNOWN "Origin: http://" HERE "\r\n", 403);
    }
}

TEST(custom_resources_can_only_be_read)
{
    static const char *const allowed[] = {"GET /apis/a.io/v1", "GET /apis/a.io/v1/things/t",
        "GET /apis/a.io/v1/namespaces/one/things/t", "GET /apis/networking.k8s.io/v1/things"};
    static const char *const refused[] = {"GET /apis/a.io", "GET /api/a.io/v1",
        "GET /apis/a/v1/things", "GET /apis/a.io/v1/watch/things",
        "GET /apis/a.io/v1/things?watch=true", "GET /apis/a.io/v1/things/t/proxy",
        "GET /apis/a.io/v1/namespaces/one/things/t/proxy", "DELETE /apis/a.io/v1/things/t",
        "GET /apis/apps", "GET /at", "GET /at/1/healthz", "POST /at/1/openapi/v3/rollback",
        "POST /at/1/healthz/rollback"};

    FOR_ROWS (allowed) {
        ASSERT_ROW(judge(allowed[row], HOST KNOWN).what == UI_API);
    }
    FOR_ROWS (refused) {
        ASSERT_ROW(judge(refused[row], HOST KNOWN "Origin: http://" HERE "\r\n").code == 403);
    }
}

TEST(a_single_user_may_type_a_url_but_has_no_login)
{
    assert_int_equal(
        judge("GET /api", "Host: localhost\r\nSec-Fetch-Site: none\r\n" KNOWN).what, UI_API);
    assert_int_equal(judge("GET /auth/login", HOST).what, UI_FILE);
    assert_refused("GET /api", HOST KNOWN "Origin: file://" HERE "\r\n", 403);
}

TEST(for_a_team_only_the_login_may_come_from_another_origin)
{
    static const struct ui_guard team = {.team_origin = "https://ui.invalid"};
    static const struct {
        const char *line, *origin;
        enum ui_action action;
    } rows[] = {
        {"GET /", "", UI_FILE},
        {"GET /api", "", UI_TEAM},
        {"GET /auth/user", "", UI_TEAM},
        {"GET /api", "http://ui.invalid", UI_REFUSED},
        {"GET /auth/login", "https://other.invalid", UI_TEAM},
        {"GET /auth/callback", "https://other.invalid", UI_TEAM},
        {"POST /auth/login", "https://other.invalid", UI_REFUSED},
        {"POST /auth/logout", "https://other.invalid", UI_REFUSED},
        {"POST /auth/logout", "https://ui.invalid", UI_TEAM},
        {"DELETE /api/v1/nodes/a", "https://ui.invalid", UI_REFUSED},
    };
    struct http_head head;
    struct url url;

    FOR_ROWS (rows) {
        const char *text = PRINTED("%s HTTP/1.1\r\nHost: ui.invalid\r\nOrigin: %s\r\n\r\n",
            rows[row].line, rows[row].origin);

        assert_int_equal(http_head_decode(bytes_of_string(text), &head), ERR_OK);
        assert_int_equal(url_decode(head.target, yaml_doc_arena(), &url), ERR_OK);
        ASSERT_ROW(ui_guard_check(&team, &head, &url).what == rows[row].action);
    }
}
