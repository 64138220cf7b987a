/* SPDX-License-Identifier: Apache-2.0 */
#include "support/limits.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <openssl/evp.h>

#include "base/check.h"
#include "support/report.h"

#define SAMPLES_MAX 2000000u
#define FILE_SIZE (16u << 20)
#define MEMORY_SIZE (64u << 20)

/* The durations of one run. */
struct timer {
    double *samples_us; /* SAMPLES_MAX of them. */
    uint32_t count;
    double start_s;
    double before_s; /* End of the last sample. */
};

static _Noreturn void give_up(const char *what)
{
    fprintf(stderr, "bench: %s: %s\n", what, strerror(errno));
    exit(1);
}

static void timer_begin(struct timer *timer)
{
    *timer = (struct timer){.samples_us = malloc(SAMPLES_MAX * sizeof *timer->samples_us)};
    CHECK(timer->samples_us != NULL);
    timer->start_s = report_now_s();
    timer->before_s = timer->start_s;
}

/* Count what was done since the last call; false once `run_s` have passed. */
static bool timer_lap(struct timer *timer, double run_s)
{
    double now_s = report_now_s();

    timer->samples_us[timer->count++] = (now_s - timer->before_s) * 1e6;
    timer->before_s = now_s;
    return timer->count < SAMPLES_MAX && now_s - timer->start_s < run_s;
}

static struct limits_timing timer_end(struct timer *timer)
{
    struct limits_timing timing = {
        .rate = timer->count / (timer->before_s - timer->start_s),
        .p50_us = report_percentile(timer->samples_us, timer->count, 50),
        .p99_us = report_percentile(timer->samples_us, timer->count, 99),
    };

    free(timer->samples_us);
    return timing;
}

int limits_open_zeroed_file(const char *beside)
{
    static const uint8_t zeros[1 << 20];
    char path[4096];
    int file;

    snprintf(path, sizeof path, "%s.data", beside);
    file = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file < 0) {
        give_up(path);
    }
    unlink(path);
    for (uint32_t written = 0; written < FILE_SIZE; written += sizeof zeros) {
        if (write(file, zeros, sizeof zeros) != (ssize_t)sizeof zeros) {
            give_up("filling a file");
        }
    }
    if (fsync(file) != 0) {
        give_up("fsync");
    }
    return file;
}

struct limits_timing limits_flush(const char *beside, uint32_t size, double run_s)
{
    static uint8_t block[LIMITS_BLOCK_MAX];
    int file = limits_open_zeroed_file(beside);
    struct timer timer;
    uint32_t offset = 0;

    CHECK(size <= sizeof block);
    timer_begin(&timer);
    do {
        memset(block, (int)timer.count, size);
        if (pwrite(file, block, size, offset) != (ssize_t)size || fdatasync(file) != 0) {
            give_up("writing and flushing");
        }
        offset = (offset + size) % FILE_SIZE;
    } while (timer_lap(&timer, run_s));
    close(file);
    return timer_end(&timer);
}

/* Two connected sockets over the loopback interface, small writes sent at once. */
static void connect_pair(int *out_near, int *out_far)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int one = 1;

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    *out_near = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (listener < 0 || *out_near < 0 ||
        bind(listener, (const struct sockaddr *)&address, sizeof address) != 0 ||
        listen(listener, 1) != 0 ||
        getsockname(listener, (struct sockaddr *)&address, &length) != 0 ||
        connect(*out_near, (const struct sockaddr *)&address, length) != 0) {
        give_up("connecting over loopback");
    }
    *out_far = accept(listener, NULL, NULL);
    if (*out_far < 0) {
        give_up("accept");
    }
    setsockopt(*out_near, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    setsockopt(*out_far, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    close(listener);
}

/* Read `size` bytes; false at the end of the stream. */
static bool read_fully(int socket, uint8_t *base, size_t size)
{
    while (size > 0) {
        ssize_t got = read(socket, base, size);

        if (got <= 0) {
            return false;
        }
        base += got;
        size -= (size_t)got;
    }
    return true;
}

static bool write_fully(int socket, const uint8_t *base, size_t size)
{
    while (size > 0) {
        ssize_t done = write(socket, base, size);

        if (done <= 0) {
            return false;
        }
        base += done;
        size -= (size_t)done;
    }
    return true;
}

struct limits_timing limits_round_trip(uint32_t size, double run_s)
{
    static uint8_t block[LIMITS_BLOCK_MAX];
    struct timer timer;
    int near, far;
    pid_t child;

    CHECK(size <= sizeof block);
    connect_pair(&near, &far);
    child = fork();
    if (child < 0) {
        give_up("fork");
    }
    if (child == 0) {
        close(near);
        while (read_fully(far, block, size) && write_fully(far, block, size)) {
        }
        _exit(0);
    }
    close(far);
    timer_begin(&timer);
    do {
        if (!write_fully(near, block, size) || !read_fully(near, block, size)) {
            give_up("a round trip");
        }
    } while (timer_lap(&timer, run_s));
    close(near);
    waitpid(child, NULL, 0);
    return timer_end(&timer);
}

double limits_copy(double run_s)
{
    uint8_t *from = malloc(MEMORY_SIZE);
    uint8_t *to = malloc(MEMORY_SIZE);
    uint32_t count = 0;
    double start_s, elapsed_s;

    CHECK(from != NULL);
    CHECK(to != NULL);
    memset(from, 1, MEMORY_SIZE);
    memset(to, 2, MEMORY_SIZE);
    start_s = report_now_s();
    do {
        from[count]++;
        memcpy(to, from, MEMORY_SIZE);
        CHECK(to[count] == from[count]);
        count++;
        elapsed_s = report_now_s() - start_s;
    } while (elapsed_s < run_s);
    free(from);
    free(to);
    return (double)MEMORY_SIZE * count / elapsed_s;
}

double limits_sha256(uint32_t size, double run_s)
{
    static uint8_t block[LIMITS_BLOCK_MAX];
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    const EVP_MD *sha256 = EVP_sha256();
    double start_s = report_now_s();
    double elapsed_s;
    uint32_t count = 0;

    CHECK(context != NULL);
    CHECK(size <= sizeof block);
    do {
        /* A hundred between two looks at the clock; each depends on the one before. */
        for (int i = 0; i < 100; i++, count++) {
            CHECK(EVP_DigestInit_ex(context, sha256, NULL) == 1);
            CHECK(EVP_DigestUpdate(context, block, size) == 1);
            CHECK(EVP_DigestFinal_ex(context, block, NULL) == 1);
        }
        elapsed_s = report_now_s() - start_s;
    } while (elapsed_s < run_s);
    EVP_MD_CTX_free(context);
    return count / elapsed_s;
}
