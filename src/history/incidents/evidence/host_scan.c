/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/evidence/host_scan.h"

#include "base/text.h"
#include "base/text_match.h"

enum { HOST_MAX = 253, HTTP_PORT = 80, HTTPS_PORT = 443 };

static bool is_host_byte(uint8_t byte)
{
    return ((byte | ' ') >= 'a' && (byte | ' ') <= 'z') || (byte >= '0' && byte <= '9') ||
           byte == '-' || byte == '.' || byte == '_';
}

static uint16_t read_port(struct bytes before, struct bytes after)
{
    size_t size = 1;
    uint64_t port;

    if (!text_begins(after, ":")) {
        if (text_ends_with(before, "http://")) {
            return HTTP_PORT;
        }
        return text_ends_with(before, "https://") ? HTTPS_PORT : 0;
    }
    while (size < after.size && is_host_byte(after.base[size])) {
        size++;
    }
    return text_read_uint(bytes_of(after.base + 1, size - 1), &port) && port <= UINT16_MAX
               ? (uint16_t)port
               : 0;
}

bool host_scan_next(struct host_scan *scan, struct host_mention *out_mention)
{
    const struct bytes text = scan->text;

    while (scan->at < text.size) {
        struct bytes before = bytes_of(text.base, scan->at), host, after;
        bool is_in_url = text_ends_with(before, "//") || text_ends_with(before, "@");

        while (scan->at < text.size && is_host_byte(text.base[scan->at])) {
            scan->at++;
        }
        host = bytes_of(text.base + before.size, scan->at - before.size);
        after = bytes_of(text.base + scan->at, text.size - scan->at);
        scan->at++;
        host.size -= text_ends_with(host, ".");
        /* Skip path segments, setting names and URL schemes. */
        if (host.size > 0 && host.size <= HOST_MAX && (is_in_url || !text_ends_with(before, "/")) &&
            !text_begins(after, "=") && !text_begins(after, "://")) {
            uint16_t port = read_port(before, after);

            *out_mention = (struct host_mention){host, port, is_in_url || port != 0};
            return true;
        }
    }
    return false;
}
