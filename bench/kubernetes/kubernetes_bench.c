/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The lower bound for watches: a process that only writes the same bytes to each of its TLS
 * connections. It accepts watches until another request comes, and then serves that connection
 * alone. Each POST writes one event to all watches.
 *
 *     bench_kubernetes CERTIFICATE KEY EVENT_SIZE        prints its port
 */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"

enum { WATCHES_MAX = 1000, TEXT_MAX = 16 << 10, EVENT_MAX = 8 << 10 };

static void send_text(SSL *tls, const char *text, size_t size)
{
    CHECK(SSL_write(tls, text, (int)size) == (int)size);
}

/* A request is one TLS record. False at the end of the connection. */
static bool read_request(SSL *tls, char out_text[TEXT_MAX])
{
    int size = SSL_read(tls, out_text, TEXT_MAX - 1);

    out_text[size > 0 ? size : 0] = '\0';
    return size > 0;
}

static int listen_on_loopback(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    CHECK(bind(listener, (const struct sockaddr *)&address, size) == 0);
    CHECK(listen(listener, WATCHES_MAX) == 0);
    CHECK(getsockname(listener, (struct sockaddr *)&address, &size) == 0);
    printf("%u\n", (unsigned)ntohs(address.sin_port));
    CHECK(fflush(stdout) == 0);
    return listener;
}

static SSL *accept_tls(int listener, SSL_CTX *context)
{
    const int one = 1;
    int socket = accept(listener, NULL, NULL);
    SSL *tls = SSL_new(context);

    CHECK(setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one) == 0);
    CHECK(SSL_set_fd(tls, socket) == 1);
    CHECK(SSL_accept(tls) == 1);
    return tls;
}

int main(int argc, char **argv)
{
    static const char stream[] = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    static const char done[] = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
    static SSL *watches[WATCHES_MAX];
    static char request[TEXT_MAX], event[TEXT_MAX];
    long size = argc == 4 ? strtol(argv[3], NULL, 10) : 0;
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    size_t count = 0;
    int listener;
    SSL *tls;

    if (size < 2 || size > EVENT_MAX) {
        fprintf(stderr, "usage: bench_kubernetes CERTIFICATE KEY EVENT_SIZE\n");
        return 2;
    }
    size = snprintf(event, sizeof event, "%lx\r\n%*d\n\r\n", size, (int)size - 1, 0);
    CHECK(SSL_CTX_use_certificate_chain_file(context, argv[1]) == 1);
    CHECK(SSL_CTX_use_PrivateKey_file(context, argv[2], SSL_FILETYPE_PEM) == 1);
    listener = listen_on_loopback();
    for (tls = accept_tls(listener, context);
         read_request(tls, request) && strstr(request, "watch=true") != NULL;
         tls = accept_tls(listener, context)) {
        CHECK(count < WATCHES_MAX);
        watches[count++] = tls;
        send_text(tls, stream, sizeof stream - 1);
    }
    do {
        for (size_t i = 0; i < count && request[0] == 'P'; i++) {
            send_text(watches[i], event, (size_t)size);
        }
        send_text(tls, done, sizeof done - 1);
    } while (read_request(tls, request));
    return 0;
}
