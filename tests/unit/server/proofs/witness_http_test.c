/* SPDX-License-Identifier: Apache-2.0 */
#include "server/proofs/witness_http.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <netinet/in.h>

#include "base/auto.h"
#include "unit/server/proofs/cosignature_sample.h"
#include "unit/unit.h"

#define REQUEST "old 0\n\n" SAMPLE_NOTE

static char url[64];
static pid_t server;

/* Send `answer` once, and only for the expected request and path. */
static void serve(int listener, const char *answer)
{
    char request[4096] = "";
    int fd = accept(listener, NULL, NULL);
    size_t size = 0;
    ssize_t got = 1;

    while (got > 0 && strstr(request, REQUEST) == NULL && size < sizeof request - 1) {
        got = read(fd, request + size, sizeof request - 1 - size);
        size += got > 0 ? (size_t)got : 0;
    }
    if (answer == NULL || strncmp(request, "POST /log/add-checkpoint ", 25) != 0) {
        pause();
    }
    dprintf(fd, "HTTP/1.1 %s", answer);
    _exit(0);
}

static void begin(const char *answer)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/log", ntohs(address.sin_port));
    server = fork();
    assert_true(server >= 0);
    if (server == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        serve(listener, answer);
    }
    assert_int_equal(close(listener), 0);
}

static struct witness_response ask(uint64_t stop)
{
    struct witness_response answer;
    struct beacon beacon = {stop};
    AUTO(note_key_destroy) struct note_key *key = NULL;

    assert_int_equal(note_key_read(bytes_of_string(SAMPLE_KEY), &key, NULL), ERR_OK);
    witness_http_submit(url, key, bytes_of(REQUEST, strlen(REQUEST)), &beacon, &answer);
    (void)kill(server, SIGKILL);
    assert_int_equal(waitpid(server, NULL, 0), server);
    return answer;
}

TEST(the_response_of_the_witness_is_returned)
{
    begin("200 OK\r\nContent-Length: 4\r\n\r\nsig\n");
    assert_int_equal(ask(0).verdict, WITNESS_UNREACHABLE);
    begin("200 OK\r\n\r\n" SAMPLE_COSIGNATURE);
    assert_int_equal(ask(0).verdict, WITNESS_ACCEPTED);
    begin("409 Conflict\r\nContent-Type: text/x.tlog.size\r\nContent-Length: 3\r\n\r\n12\n");
    assert_int_equal(ask(0).size, 12);
    begin("302 Found\r\nLocation: http://127.0.0.1/\r\nContent-Length: 0\r\n\r\n");
    assert_int_equal(ask(0).verdict, WITNESS_UNREACHABLE);
}

TEST(an_endless_response_is_refused)
{
    static char answer[2 * WITNESS_RESPONSE_MAX] = "200 OK\r\n\r\n";
    size_t size = strlen(answer);

    memset(answer + size, 'x', sizeof answer - size - 1);
    begin(answer);
    assert_int_equal(ask(0).verdict, WITNESS_UNREACHABLE);
}

TEST(shutdown_does_not_wait_for_a_silent_witness)
{
    struct witness_response answer;

    begin(NULL);
    answer = ask(1);
    assert_int_equal(answer.verdict, WITNESS_UNREACHABLE);
    assert_int_equal(answer.error.code, ERR_CONNECTION);
}

int main(void)
{
    assert_int_equal(setenv("no_proxy", "127.0.0.1", 1), 0);
    return unit_run(NULL, NULL);
}
