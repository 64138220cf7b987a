/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/ports/socket_table_linux.h"

#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WORD_DIGITS = 8, LINE_SIZE = 512 };

/* The kernel prints an address as 32-bit words in host order. */
static struct ip read_address(const char *digits)
{
    static const uint8_t mapped[IP_V6_SIZE - IP_V4_SIZE] = {[10] = 0xff, 0xff};
    struct ip ip = {.size = (uint8_t)(strlen(digits) / 2)};

    for (size_t at = 0; at + IP_V4_SIZE <= ip.size; at += IP_V4_SIZE) {
        char text[WORD_DIGITS + 1] = "";
        uint32_t word;

        memcpy(text, &digits[2 * at], WORD_DIGITS);
        word = (uint32_t)strtoul(text, NULL, 16);
        memcpy(&ip.bytes[at], &word, sizeof word);
    }
    if (ip.size == IP_V6_SIZE && memcmp(ip.bytes, mapped, sizeof mapped) == 0) {
        struct ip inner = {.size = IP_V4_SIZE};

        memcpy(inner.bytes, &ip.bytes[sizeof mapped], IP_V4_SIZE);
        return inner;
    }
    return ip;
}

static void list_table(
    const char *path, enum port_protocol protocol, listening_socket_fn on_socket, void *data)
{
    const unsigned long wanted = protocol == PORT_TCP ? TCP_LISTEN : TCP_CLOSE;
    FILE *file = fopen(path, "re");
    char line[LINE_SIZE];

    if (file == NULL) {
        return;
    }
    while (fgets(line, sizeof line, file) != NULL) {
        char address[2 * IP_V6_SIZE + 1], port[5], state[3];

        if (sscanf(line, "%*s %32[0-9A-F]:%4s %*s %2s", address, port, state) != 3) {
            continue;
        }
        if (strtoul(state, NULL, 16) == wanted) {
            const struct ip ip = read_address(address);

            on_socket(data, &ip, PORT_LIST_KEY(protocol, strtoul(port, NULL, 16)));
        } else if (protocol == PORT_TCP) {
            break; /* The listeners come first, and the connections may be millions. */
        }
    }
    (void)fclose(file);
}

void socket_table_linux_list(listening_socket_fn on_socket, void *data)
{
    list_table("/proc/thread-self/net/tcp", PORT_TCP, on_socket, data);
    list_table("/proc/thread-self/net/tcp6", PORT_TCP, on_socket, data);
    list_table("/proc/thread-self/net/udp", PORT_UDP, on_socket, data);
    list_table("/proc/thread-self/net/udp6", PORT_UDP, on_socket, data);
}
