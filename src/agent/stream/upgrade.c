/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/upgrade.h"

#include <stdio.h>

#include "api/http/web_socket.h"
#include "base/text.h"

enum { COMMANDS = 1, PORTS = 2 };

struct protocol {
    const char *name;
    enum upgrade_transport transport;
    unsigned uses;
    unsigned version;
    bool is_base64;
};

/* The best come first. */
static const struct protocol protocols[] = {
    {"SPDY/3.1+portforward.k8s.io", UPGRADE_TUNNEL, PORTS, 0, false},
    {"v5.channel.k8s.io", UPGRADE_WEB_SOCKET, COMMANDS, 5, false},
    {"v4.channel.k8s.io", UPGRADE_WEB_SOCKET, COMMANDS | PORTS, 4, false},
    {"v4.base64.channel.k8s.io", UPGRADE_WEB_SOCKET, COMMANDS | PORTS, 4, true},
    {"v3.channel.k8s.io", UPGRADE_WEB_SOCKET, COMMANDS, 3, false},
    {"v2.channel.k8s.io", UPGRADE_WEB_SOCKET, COMMANDS, 2, false},
    {"channel.k8s.io", UPGRADE_WEB_SOCKET, COMMANDS | PORTS, 1, false},
    {"base64.channel.k8s.io", UPGRADE_WEB_SOCKET, COMMANDS | PORTS, 1, true},
    {"portforward.k8s.io", UPGRADE_SPDY, PORTS, 0, false},
    {"v4.channel.k8s.io", UPGRADE_SPDY, COMMANDS, 4, false},
    {"v3.channel.k8s.io", UPGRADE_SPDY, COMMANDS, 3, false},
    {"v2.channel.k8s.io", UPGRADE_SPDY, COMMANDS, 2, false},
    {"channel.k8s.io", UPGRADE_SPDY, COMMANDS, 1, false},
};

/* Whether one of the headers of that name has `word` in its list; `out_has`: there is one. */
static bool offers(
    const struct http_head *head, const char *name, const char *word, bool *out_has_any)
{
    for (unsigned i = 0; i < head->headers_count; i++) {
        struct bytes rest = head->headers[i].value;
        struct bytes part;
        if (!text_is_alike(head->headers[i].name, name)) {
            continue;
        }
        while (text_next(&rest, ',', &part)) {
            *out_has_any = true;
            if (text_is_alike(text_trim(part), word)) {
                return true;
            }
        }
    }
    return false;
}

static enum err choose_protocol(const struct http_head *head, const struct node_request *request,
    bool is_socket, struct upgrade *upgrade, struct error *error)
{
    const char *name = is_socket ? "Sec-WebSocket-Protocol" : "X-Stream-Protocol-Version";
    unsigned use = request->kind == NODE_REQUEST_FORWARD ? PORTS : COMMANDS;
    bool has_any = false;

    for (size_t i = 0; i < sizeof protocols / sizeof protocols[0]; i++) {
        const struct protocol *protocol = &protocols[i];
        if ((protocol->transport != UPGRADE_SPDY) == is_socket && (protocol->uses & use) != 0 &&
            offers(head, name, protocol->name, &has_any)) {
            upgrade->transport = protocol->transport;
            upgrade->protocol = protocol->name;
            upgrade->version = protocol->version;
            upgrade->is_base64 = protocol->is_base64;
            return ERR_OK;
        }
    }
    if (has_any) {
        return error_set(error, ERR_FORBIDDEN,
            "unable to upgrade: none of the protocols in %s is supported", name);
    }
    upgrade->transport = is_socket ? UPGRADE_WEB_SOCKET : UPGRADE_SPDY;
    upgrade->protocol = "";
    upgrade->version = 1;
    return ERR_OK;
}

enum err upgrade_choose(const struct http_head *head, const struct node_request *request,
    struct upgrade *out_upgrade, struct error *error)
{
    struct bytes key = http_head_value(head, "Sec-WebSocket-Key");
    struct upgrade upgrade = {0};
    bool has_any = false;
    bool is_socket = offers(head, "Upgrade", "websocket", &has_any);
    enum err err;

    if (!offers(head, "Connection", "Upgrade", &has_any) ||
        (!is_socket && !offers(head, "Upgrade", "SPDY/3.1", &has_any))) {
        return error_set(error, ERR_INVALID, "Upgrade request required");
    }
    if (is_socket && (key.size != WEB_SOCKET_KEY_SIZE || !text_is(head->method, "GET") ||
                         !text_is(http_head_value(head, "Sec-WebSocket-Version"), "13"))) {
        return error_set(
            error, ERR_INVALID, "unable to upgrade: not a valid WebSocket version 13 request");
    }
    err = choose_protocol(head, request, is_socket, &upgrade, error);
    if (err != ERR_OK) {
        return err;
    }
    if (request->kind == NODE_REQUEST_FORWARD && upgrade.transport == UPGRADE_WEB_SOCKET &&
        request->ports_count == 0) {
        return error_set(error, ERR_INVALID, "query parameter \"port\" is required");
    }
    if (is_socket) {
        snprintf(upgrade.key, sizeof upgrade.key, "%.*s", TEXT_OF(key));
    }
    *out_upgrade = upgrade;
    return ERR_OK;
}

static enum err add_accept(const struct upgrade *upgrade, struct buffer *out)
{
    enum err err = buffer_append(out, "Sec-WebSocket-Accept: ", 22);

    if (err == ERR_OK) {
        err = web_socket_accept(bytes_of_string(upgrade->key), out);
    }
    return err == ERR_OK ? buffer_append(out, "\r\n", 2) : err;
}

enum err upgrade_reply(const struct upgrade *upgrade, struct buffer *out)
{
    bool is_socket = upgrade->transport != UPGRADE_SPDY;
    char text[UPGRADE_REPLY_MAX];
    int size = snprintf(text, sizeof text,
        "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n",
        is_socket ? "websocket" : "SPDY/3.1");
    enum err err = buffer_append(out, text, (size_t)size);

    if (err == ERR_OK && is_socket) {
        err = add_accept(upgrade, out);
    }
    if (err == ERR_OK && upgrade->protocol[0] != '\0') {
        size = snprintf(text, sizeof text, "%s: %s\r\n",
            is_socket ? "Sec-WebSocket-Protocol" : "X-Stream-Protocol-Version", upgrade->protocol);
        err = buffer_append(out, text, (size_t)size);
    }
    return err == ERR_OK ? buffer_append(out, "\r\n", 2) : err;
}
