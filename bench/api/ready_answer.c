/* SPDX-License-Identifier: Apache-2.0 */
#include "api/ready_answer.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "support/limits.h"

enum { PIECE = 64 << 10, REQUEST_MAX = 4096, RECORD_SIZE = 1024, RECORDS = 1024 };

/* Returns false at the end of the connection. A body must be in the TLS record of its head. */
static bool read_request(SSL *tls)
{
    char head[REQUEST_MAX + 1];
    int size = 0;

    while (size < REQUEST_MAX) {
        int got = SSL_read(tls, head + size, REQUEST_MAX - size);

        if (got <= 0) {
            return false;
        }
        size += got;
        head[size] = '\0';
        if (strstr(head, "\r\n\r\n") != NULL) {
            return true;
        }
    }
    return false;
}

static bool send_answer(SSL *tls, struct bytes body)
{
    static char piece[PIECE];
    size_t used = (size_t)snprintf(piece, sizeof piece,
        "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n",
        body.size);

    for (size_t at = 0; used > 0 || at < body.size; used = 0) {
        const size_t size = body.size - at < PIECE - used ? body.size - at : PIECE - used;

        memcpy(piece + used, body.base + at, size);
        at += size;
        used += size;
        if (SSL_write(tls, piece, (int)used) != (int)used) {
            return false;
        }
    }
    return true;
}

static void flush_record(int file)
{
    static uint8_t record[RECORD_SIZE];
    static unsigned count;

    memset(record, (int)++count, sizeof record);
    CHECK(pwrite(file, record, sizeof record, (off_t)(count % RECORDS) * RECORD_SIZE) ==
          sizeof record);
    CHECK(fdatasync(file) == 0);
}

/* `file` is -1 if nothing is to be flushed. */
static _Noreturn void serve(int listener, SSL_CTX *context, struct bytes body, int file)
{
    int one = 1;

    CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
    for (;;) {
        int socket = accept(listener, NULL, NULL);
        SSL *tls = SSL_new(context);

        CHECK(socket >= 0);
        CHECK(tls != NULL);
        CHECK(setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one) == 0);
        CHECK(SSL_set_fd(tls, socket) == 1);
        while (SSL_is_init_finished(tls) || SSL_accept(tls) == 1) {
            if (!read_request(tls)) {
                break;
            }
            if (file >= 0) {
                flush_record(file);
            }
            if (!send_answer(tls, body)) {
                break;
            }
        }
        SSL_free(tls);
        close(socket);
    }
}

void ready_answer_create(
    struct ready_answer *answer, const char *server_dir, struct bytes body, bool flushes)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    char certificate[600], key[600];

    snprintf(certificate, sizeof certificate, "%s/pki/server.crt", server_dir);
    snprintf(key, sizeof key, "%s/pki/server.key", server_dir);
    CHECK(context != NULL);
    CHECK(SSL_CTX_use_certificate_chain_file(context, certificate) == 1);
    CHECK(SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) == 1);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    CHECK(listener >= 0);
    CHECK(bind(listener, (const struct sockaddr *)&address, sizeof address) == 0);
    CHECK(listen(listener, 16) == 0);
    CHECK(getsockname(listener, (struct sockaddr *)&address, &length) == 0);
    snprintf(
        answer->address, sizeof answer->address, "127.0.0.1:%u", (unsigned)ntohs(address.sin_port));
    answer->process = fork();
    CHECK(answer->process >= 0);
    if (answer->process == 0) {
        serve(listener, context, body, flushes ? limits_open_zeroed_file(server_dir) : -1);
    }
    close(listener);
    SSL_CTX_free(context);
}

void ready_answer_destroy(struct ready_answer *answer)
{
    CHECK(kill(answer->process, SIGKILL) == 0);
    CHECK(waitpid(answer->process, NULL, 0) == answer->process);
}
